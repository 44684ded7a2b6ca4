"""Turns the queue's events into a *life* for each job, which is its history as spans of time.

`templates/picture/axis.html` draws one life.

The gap between two attempts has two parts: the backoff, which doubles, and the wait for a free worker, which
doesn't. The queue's `history` can't tell them apart.
"""

from itertools import pairwise
from typing import Literal, NamedTuple

from jobqueue import Event, EventKind

PhaseKind = Literal[
    "delay", "backoff", "line",  # pending; in the "line", a job is ready and waits for a worker
    "wait",  # pending, if the events don't say which of those three it was
    "running", "succeeded", "failed", "expired", "released",  # an attempt
    "done", "dead", "cancelled",  # the job has ended
    "now",  # closes the last phase of a job that hasn't ended
]  # fmt: skip

DEAD_MILLIS = 1500  # a job can be dead for hours before a redrive, so that gets a fixed length on the axis
OUTCOMES: dict[EventKind, PhaseKind] = {
    EventKind.COMPLETED: "succeeded",
    EventKind.FAILED: "failed",
    EventKind.LEASE_EXPIRED: "expired",
    EventKind.RELEASED: "released",
}
ENDINGS: dict[EventKind, PhaseKind] = {
    EventKind.COMPLETED: "done",
    EventKind.DEAD_LETTERED: "dead",
    EventKind.CANCELLED: "cancelled",
}


class Phase(NamedTuple):
    """A period in a job's history, which lasts until the next phase starts."""

    kind: PhaseKind
    starts_at: int
    attempt: int = 0  # its number, if the phase is an attempt


class Span(NamedTuple):
    """A phase as drawn on the time axis.

    Its `start` counts from the job's submission.
    """

    kind: PhaseKind
    start: int
    millis: int
    attempt: int


class JobLife(NamedTuple):
    """A job's history as consecutive spans of time.

    A delay or a backoff has its full length as soon as it starts.
    """

    spans: list[Span]
    millis: int  # the length of all spans
    millis_ahead: int  # how much of that is still to come

    @property
    def has_doubling_backoffs(self) -> bool:
        """Whether the job had several backoffs, each twice as long as the one before."""
        backoffs = [span.millis for span in self.spans if span.kind == "backoff"]
        return len(backoffs) > 1 and all(later == 2 * earlier for earlier, later in pairwise(backoffs))


class JobLives:
    """Records the history of each job that a queue still has."""

    def __init__(self) -> None:
        self._phases: dict[str, list[Phase]] = {}  # by job id

    def __contains__(self, job_id: str) -> bool:
        """Return whether the queue still has this job."""
        return job_id in self._phases

    def on_event(self, event: Event) -> None:
        """Update a job's phases from a queue event."""
        job_id = str(event.job_id)
        phases = self._phases.get(job_id, [])
        if event.kind in OUTCOMES and phases[-1].kind == "running":
            phases[-1] = phases[-1]._replace(kind=OUTCOMES[event.kind])

        match event.kind:
            case EventKind.SUBMITTED:
                self._phases[job_id] = _build_waiting_phases("delay", event)
            case EventKind.LEASED:
                phases.append(Phase("running", event.at, event.attempt))
            case EventKind.RETRY_SCHEDULED:
                phases += _build_waiting_phases("backoff", event)
            case EventKind.REDRIVEN:
                phases += _build_waiting_phases("delay", event)
            case EventKind.RELEASED:
                phases.append(Phase("line", event.at))
            case EventKind.DROPPED:
                del self._phases[job_id]
            case kind if kind in ENDINGS and phases[-1].kind != "done":  # a zombie can complete it again
                if phases[-1].starts_at > event.at:  # it ends before it's due
                    phases.pop()
                phases.append(Phase(ENDINGS[kind], event.at))

    def list_jobs_not_yet_due(self, now: int) -> list[str]:
        """Return the ids of the jobs whose delay or backoff isn't over."""
        return [job_id for job_id, phases in self._phases.items() if phases[-1].starts_at > now]

    def build_job_timeline(self, job_id: str, now: int) -> JobLife:
        """Return a job's history up to `now`, as spans for the time axis."""
        phases = self._phases[job_id]
        last = phases[-1]
        if last.kind not in ENDINGS.values():
            phases = [*phases, Phase("now", max(now, last.starts_at))]

        spans = []
        start = 0
        for phase, following in pairwise(phases):
            millis = DEAD_MILLIS if phase.kind == "dead" else following.starts_at - phase.starts_at
            if millis or phase.attempt:
                spans.append(Span(phase.kind, start, millis, phase.attempt))
            start += millis
        return JobLife(spans, millis=start, millis_ahead=max(0, last.starts_at - now))


def _build_waiting_phases(kind: PhaseKind, event: Event) -> list[Phase]:
    """Return the phases of a job that has become pending.

    These are its delay or backoff, and then its wait for a free worker.
    """
    if "run_at" not in event.detail:  # a submit's event has the caller's `run_at_millis` instead
        due_at = event.detail["run_at_millis"] or event.at
    elif (due_at := event.detail["run_at"]) is None:  # rebuilt from records, which have only the latest run_at
        return [Phase("wait", event.at)]
    return [Phase(kind, event.at), Phase("line", max(due_at, event.at))]
