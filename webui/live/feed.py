"""The overview's list of latest events, such as "12 done, 1 failed" or "bo took over J3 from anna".

`recent.py` finds out what has happened, and this module words it.
"""

from collections import deque
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue import Attempt, JobView, Outcome

MOST_LINES = 30
SHOWN_ERROR = 80  # characters


class Tally(NamedTuple):
    """Successful and failed attempts that have no line of their own."""

    done: int
    failed: int


@dataclass(frozen=True, slots=True)
class Line:
    """One event, which links to `job_id` if that is set. A line that only counts attempts has a `tally`."""

    at: int
    css_class: str
    text: str
    job_id: str = ""
    tally: Tally | None = None


class Feed:
    """The latest `MOST_LINES` events, newest first."""

    def __init__(self) -> None:
        self.lines: deque[Line] = deque(maxlen=MOST_LINES)

    def count_attempts(self, at: int, done: int, failed: int) -> None:
        """Add attempts to the newest line if that is a tally, or else start a new tally."""
        if done <= 0 and failed <= 0:
            return
        if self.lines and (earlier := self.lines[0].tally) is not None:
            done += earlier.done
            failed += earlier.failed
            self.lines.popleft()
        counts = {"done": done, "failed": failed}
        text = ", ".join(f"{count:,} {outcome}" for outcome, count in counts.items() if count > 0)
        self.lines.appendleft(Line(at, "ok" if done > 0 else "run", text, tally=Tally(done, failed)))

    def add_failure(self, at: int, job: JobView, attempt: Attempt) -> None:
        """Add a line for an attempt that failed or expired. `job` is the job as it was while it ran."""
        if attempt.outcome == Outcome.EXPIRED:
            line = Line(at, "ghost", f"{job.worker_id}'s lease on {job.id} expired", job.id)
        else:
            error = attempt.error or "no error given"
            line = Line(at, "run", f"{job.id} failed on {job.worker_id}: {error[:SHOWN_ERROR]}", job.id)
        self.lines.appendleft(line)

    def add_dead_letters(self, at: int, count: int) -> None:
        """Add a line for new dead letters, if there are any. The template links a "dead" line to their page."""
        if count > 0:
            what = "job became a dead letter" if count == 1 else "jobs became dead letters"
            self.lines.appendleft(Line(at, "dead", f"{count:,} {what}"))

    def add_takeover(self, at: int, job: JobView, successor: str) -> None:
        """Add a line for a job that the worker `successor` has leased after its lease expired."""
        self.lines.appendleft(Line(at, "run", f"{successor} took over {job.id} from {job.worker_id}", job.id))
