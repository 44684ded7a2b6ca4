"""The overview's list of latest events, such as "12 done, 1 failed" or "bo took over J3 from anna".

`recent.py` finds out what has happened, and this module describes it. The queue isn't watched while no page is
open, so a count can cover hours. Its line then says so.
"""

from dataclasses import dataclass
from operator import attrgetter
from typing import NamedTuple

from jobqueue import Attempt, JobView, Outcome
from webui.live.instants import format_duration
from webui.live.trend import GAP_MILLIS

MAX_FEED_LINES = 30
MAX_ERROR_CHARS = 80


class Tally(NamedTuple):
    """The counts of successful and failed attempts that the feed doesn't list individually."""

    done: int
    failed: int


@dataclass(frozen=True, slots=True)
class FeedLine:
    """One event in the feed, which links to `job_id` if that is set.

    A line that only counts attempts has a `tally`.
    """

    at: int
    css_class: str
    text: str
    job_id: str = ""
    tally: Tally | None = None


class Feed:
    """The latest `MAX_FEED_LINES` events, newest first."""

    def __init__(self) -> None:
        self.lines: list[FeedLine] = []

    def add_attempt_counts(self, at: int, done: int, failed: int, since: int) -> None:
        """Add a line such as "3 done, 1 failed" to the feed.

        If the newest line is such a count too, the two are merged, unless the previous update (`since`) was
        long ago.
        """
        if done <= 0 and failed <= 0:
            return
        period = _describe_update_gap(since, at)
        if not period and self.lines and (earlier := self.lines[0].tally) is not None:
            done += earlier.done
            failed += earlier.failed
            self.lines.pop(0)
        counts = {"done": done, "failed": failed}
        text = ", ".join(f"{count:,} {outcome}" for outcome, count in counts.items() if count > 0)
        tally = None if period else Tally(done, failed)
        self._insert_line(FeedLine(at, "ok" if done > 0 else "run", text + period, tally=tally))

    def add_failure(self, at: int, job: JobView, attempt: Attempt) -> None:
        """Add a line for an attempt that failed or expired. `job` is the job as it was while it ran."""
        if attempt.outcome == Outcome.EXPIRED:
            line = FeedLine(at, "ghost", f"{job.worker_id}'s lease on {job.id} expired", job.id)
        else:
            error = attempt.error or "no error given"
            line = FeedLine(at, "run", f"{job.id} failed on {job.worker_id}: {error[:MAX_ERROR_CHARS]}", job.id)
        self._insert_line(line)

    def add_dead_letters(self, at: int, count: int, since: int) -> None:
        """Add a line that says how many jobs became dead letters, unless `count` is 0.

        The page links that line to the list of dead letters.
        """
        if count > 0:
            phrase = "job became a dead letter" if count == 1 else "jobs became dead letters"
            self._insert_line(FeedLine(at, "dead", f"{count:,} {phrase}{_describe_update_gap(since, at)}"))

    def add_takeover(self, at: int, job: JobView, successor: str) -> None:
        """Add a line for a job that the worker `successor` has leased after another worker's lease expired."""
        self._insert_line(FeedLine(at, "run", f"{successor} took over {job.id} from {job.worker_id}", job.id))

    def _insert_line(self, line: FeedLine) -> None:
        """Insert a line in order of time.

        A time from a job's history can be earlier than lines that are already in the feed.
        """
        self.lines = sorted([line, *self.lines], key=attrgetter("at"), reverse=True)[:MAX_FEED_LINES]


def _describe_update_gap(since: int, at: int) -> str:
    """Return a phrase such as " in the 2 min since the last update", or "" if the gap is short."""
    return f" in the {format_duration(at - since)} since the last update" if at - since > GAP_MILLIS else ""
