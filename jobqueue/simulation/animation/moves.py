"""What moves on the stage: what happened in a world so far, as plain records that a page can draw."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from jobqueue.events import Event, EventKind
from jobqueue.ids import token_of
from jobqueue.model import band_of
from jobqueue.scheduling import StrictPriority
from jobqueue.scheduling.bands import band_at
from jobqueue.simulation.chronicle import EmptyPolls, Entry, Note
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import Sentence, narrate
from jobqueue.simulation.world import World

Move = dict[str, Any]
"""One thing for the stage to animate, as a JSON object. `kind` says what happens; no value is None."""

_KINDS = {
    EventKind.SUBMITTED: "submit",
    EventKind.LEASED: "lease",
    EventKind.RENEWED: "renew",
    EventKind.RELEASED: "release",
    EventKind.COMPLETED: "done",
    EventKind.FAILED: "fail",
    EventKind.LEASE_EXPIRED: "expire",
    EventKind.RETRY_SCHEDULED: "rest",
    EventKind.DEAD_LETTERED: "dead",
    EventKind.REDRIVEN: "redrive",
    EventKind.CANCELLED: "cancel",
    EventKind.PAUSED: "pause",
    EventKind.RESUMED: "resume",
    EventKind.DROPPED: "drop",
    EventKind.REFUSED: "refuse",
    "froze": "freeze",
    "thawed": "wake",
    "crashed": "crash",
    "restarted": "restart",
    "effect": "effect",
    "report_lost": "lost",
    "went_down": "down",
    "came_up": "up",
}
"""The kind of move for each event of the queue, and for each `Note` of what the queue can't see."""

KINDS = frozenset({*_KINDS.values(), "due", "age", "empty"})
"""Every kind of move that there is."""


def move_of(entry: Entry) -> Move:
    """Convert a queue event or a `Note` to a move.

    >>> move_of(Note(2000, "froze", "A", "J1"))
    {'kind': 'freeze', 'worker': 'A', 'job': 'J1'}
    """
    kind = _KINDS[entry.kind]
    if isinstance(entry, Note):
        # An outage's note has the job type in place of a worker.
        who = {"type": entry.worker} if kind in {"down", "up"} else {"worker": entry.worker}
        return _without_none(kind=kind, **who, job=entry.job_id, times=entry.times if entry.times > 1 else None)
    return _without_none(kind=kind, job=entry.job_id, worker=entry.worker_id, **_details(kind, entry))


def empty_move(polls: EmptyPolls) -> Move:
    """Convert a worker's series of polls that got no job into a single move of the animation."""
    return {"kind": "empty", "worker": polls.worker, "every": polls.every, "until": polls.until}


def _details(kind: str, event: Event) -> Move:  # noqa: PLR0911 - one return for each kind of move
    """Return a move's keys beside its job and worker. `move_of` drops those that are None.

    "until" is the end of the lease in "lease" and "renew". Elsewhere it's when a job that has to wait becomes
    ready.
    """
    detail = event.detail
    match kind:
        case "submit":
            return {
                "type": detail["type"],
                "until": _if_later(detail["run_at_millis"], event),
                "band": band_of(detail["priority"]),
                "tenant": detail["tenant"] if detail["tenant"] != "default" else None,
                "cost": detail["cost"] if detail.get("cost", 1) != 1 else None,
                "deadline": detail.get("deadline_millis"),
            }
        case "lease":
            return {
                "token": detail["token"],
                "until": detail["lease_until"],
                "attempt": event.attempt,
                "generation": event.generation,
            }
        case "renew":
            return {"token": token_of(str(event.job_id), event.generation), "until": detail["lease_until"]}
        case "rest":
            return {"until": _if_later(detail["run_at"], event)}
        case "redrive":
            until = _if_later(detail["run_at"], event)
            return {"until": until, "attempt": event.attempt or None}  # a flawed queue keeps the old attempts
        case "dead":
            return {"reason": detail.get("reason")}
        case "refuse":
            return {"token": detail["token"], "asked": detail["operation"]}
        case "pause" | "resume":
            return {"type": detail["type"]}
        case "done" | "fail":
            return {"token": detail.get("token", token_of(str(event.job_id), event.generation))}
    return {}


def _if_later(at: int | None, event: Event) -> int | None:
    """Return an instant if it's after the event, so that the job has to wait for it; else None."""
    return at if at is not None and at > event.at else None


def _without_none(**values: Any) -> Move:
    return {name: value for name, value in values.items() if value is not None}


MOST_IN_LINE = 120
"""The most ready jobs that a beat lists in hand-out order. A simulation has fewer jobs than this."""


class Source(Protocol):
    """What a `BeatWriter` reads from a running simulation, such as a world or a mission."""

    def now(self) -> int:
        """Return the present instant."""
        ...

    def since(self, number: int) -> Sequence[Entry]:
        """Return the events and notes after the first `number`, in the order in which they were recorded."""
        ...

    def empty_polls(self) -> Sequence[EmptyPolls]:
        """Return each series of consecutive polls that got no job."""
        ...

    def violations(self) -> Sequence[Violation]:
        """Return all violations of guarantees so far."""
        ...

    def sentence(self, entry: Entry) -> Sentence:
        """Return the sentence that narrates an event or a note."""
        ...

    def work_millis(self, worker: str, job_id: str, generation: int) -> int | None:
        """Return how long an attempt takes; None if that isn't known."""
        ...

    def next_up(self) -> list[str]:
        """Return the first ready jobs in the order of hand-out."""
        ...

    def bands(self) -> Iterable[tuple[str, str, int]]:
        """Return (id, effective band, milliseconds ready) for each ready job; nothing without aging."""
        ...

    def aged(self, job_id: str) -> str | None:
        """Return the band that aging has moved a job to; None if the job is in its original band."""
        ...


@dataclass(frozen=True, slots=True)
class WorldSource:
    """Adapts a simulated `World` to `Source`, so that a `BeatWriter` can animate it."""

    world: World

    def now(self) -> int:
        """Return the present instant."""
        return self.world.now()

    def since(self, number: int) -> Sequence[Entry]:
        """Return the events and notes after the first `number`."""
        return self.world.chronicle.since(number)

    def empty_polls(self) -> Sequence[EmptyPolls]:
        """Return each series of consecutive polls that got no job."""
        return self.world.chronicle.empty_polls

    def violations(self) -> Sequence[Violation]:
        """Return all violations of guarantees so far."""
        return self.world.watch.violations

    def sentence(self, entry: Entry) -> Sentence:
        """Return the sentence that narrates an event or a note."""
        return narrate(entry, self.world.scenario.policy.max_attempts, self.world.scenario.flaw)

    def work_millis(self, worker: str, job_id: str, generation: int) -> int | None:
        """Return how long an attempt takes in this world."""
        known = self.world.workers.get(worker)
        if known is None:
            return None
        return known.work_millis(job_id, self.world.queue.view(job_id).type, generation)

    def next_up(self) -> list[str]:
        """Return the first ready jobs in the order of hand-out, as the queue says."""
        return self.world.queue.next_up(MOST_IN_LINE)

    def bands(self) -> Iterable[tuple[str, str, int]]:
        """Yield (id, effective band, milliseconds ready) for each ready job; nothing without aging."""
        scheduler = self.world.scenario.options.scheduler
        now = self.world.now()
        if isinstance(scheduler, StrictPriority) or scheduler.aging_millis is None:
            return
        for job in self.world.watch.ledger.ready(now):
            yield job.id, band_at(job.band, job.ready_since, now, scheduler.aging_millis), now - job.ready_since

    def aged(self, job_id: str) -> str | None:
        """Return the band that aging has moved a job to by now; None if the job is in its original band."""
        job = self.world.watch.ledger.jobs[job_id]
        aging = self.world.scenario.options.scheduler.aging_millis
        band = band_at(job.band, job.ready_since, self.world.now(), aging)
        return band if band != job.band else None
