"""Finds events in the run of a story, and computes values from them, such as instants, durations and counts.

A story's guide uses these in place of fixed numbers. `On("lease", "J2")` selects J2's first delivery, and
`When(On("lease", "J2")).of(run)` is its instant. A *move* is one thing that happens, as
`webui/stories/animation/moves.py` writes it, and a *beat* is the moves that are shown together.

A measure is any class with a method `of(run)`. For one to be a story's answer, `answer_marks.py` must
know how to draw it.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

Move = dict[str, Any]


class Beat(Protocol):
    """The attributes of `animation.beats.Beat` that measures read.

    Importing that class would create an import cycle.
    """

    @property
    def at(self) -> int:
        """The instant of this animation step, in milliseconds."""

    @property
    def moves(self) -> Sequence[Move]:
        """The events (moves) that are animated together in this beat."""

    @property
    def line(self) -> Sequence[str]:
        """The ids of the ready jobs after the beat, in delivery order."""


Steps = Sequence[Sequence[Beat | None]]
"""An animation's steps. Each has a beat of the story's queue, and one of the comparison queue, if any."""


class Millis(int):
    """An instant or a duration, as opposed to a count."""


@dataclass(frozen=True, slots=True)
class Happening:
    """One event of a run, as its move together with the step and the beat that contain it.

    Args:
        position: how many steps have been played once it has happened.
        beat: the beat that it's part of.
        move: the move, with its job's `band` and `tenant`, and the `attempt` that it belongs to.
    """

    position: int
    beat: Beat
    move: Move


class Run:
    """All events of a story's run, in order.

    `own` has the events of the story's queue, and `twin` those of the queue that it's compared with.
    """

    def __init__(self, steps: Steps) -> None:
        self.own = list(_iter_run_events([step[0] for step in steps]))
        self.twin = list(_iter_run_events([step[1] if len(step) > 1 else None for step in steps]))


def _iter_run_events(beats: Sequence[Beat | None]) -> Iterator[Happening]:
    """Yield each event in one queue's beats, adding its job's band, tenant and attempt number."""
    labels: dict[str, Move] = {}  # by job: its band and its tenant
    deliveries = Counter[str]()  # by job
    attempt_by_holder: dict[
        tuple[str, str], int
    ] = {}  # by job and worker: the attempt that this worker got last
    for position, beat in enumerate(beats, 1):
        if beat is None:
            continue
        for move in beat.moves or ({"kind": "broken"},):  # a beat without moves reports a broken guarantee
            job = move.get("job", "")
            worker = move.get("worker", "")
            if move["kind"] == "submit":
                labels[job] = {"band": move["band"], "tenant": move.get("tenant", "")}
            elif move["kind"] == "lease":
                deliveries[job] += 1
                attempt_by_holder[job, worker] = deliveries[job]
            # A zombie's move belongs to its own attempt, and any other to the job's latest.
            attempt = attempt_by_holder.get((job, worker), deliveries[job])
            yield Happening(position, beat, labels.get(job, {}) | move | {"attempt": attempt})


@dataclass(frozen=True, slots=True)
class On:
    """A filter that selects events of a run.

    An omitted field matches anything, and a tuple matches any of its items.

    Args:
        kind: the kind of move (`animation.moves.KINDS`), or "broken" for a broken guarantee that no move shows.
        job: the job's id.
        attempt: the number of the job's delivery that the event belongs to, counted across redrives.
        worker: the worker's name.
        band: the job's band.
        tenant: the job's tenant.
        token: the token that the worker gets or passes.
        nth: which of the matching events is meant, from 1; -1 for the last.
        twin: whether to search the comparison queue's events instead of the story's own.
    """

    kind: str | tuple[str, ...]
    job: str | tuple[str, ...] = ""
    attempt: int = 0
    worker: str = ""
    band: str = ""
    tenant: str = ""
    token: str = ""
    nth: int = 1
    twin: bool = False

    def all(self, run: Run) -> list[Happening]:
        """Return every matching event, oldest first."""
        found = run.twin if self.twin else run.own
        for name in ("kind", "job", "attempt", "worker", "band", "tenant", "token"):
            if wanted := getattr(self, name):
                values = wanted if isinstance(wanted, tuple) else (wanted,)
                found = [event for event in found if event.move.get(name) in values]
        return found

    def one(self, run: Run) -> Happening:
        """Return the `nth` matching event.

        Raises:
            LookupError: the event doesn't happen in this run.
        """
        found = self.all(run)
        if len(found) < abs(self.nth):
            raise LookupError(f"{self} doesn't happen in this run")
        index = self.nth - 1 if self.nth > 0 else self.nth  # a negative one counts from the end
        return found[index]


class Measure(Protocol):
    """A value that can be computed from a run, such as an instant, a count or a worker's name."""

    def of(self, run: Run) -> int | str:
        """Compute the value from a run."""
        ...


@dataclass(frozen=True, slots=True)
class When:
    """A measure whose value is the instant of an event."""

    on: On

    def of(self, run: Run) -> Millis:
        """Return the event's instant in this run."""
        return Millis(self.on.one(run).beat.at)


@dataclass(frozen=True, slots=True)
class Between:
    """A measure whose value is the time from one event to another."""

    first: On
    second: On

    def of(self, run: Run) -> Millis:
        """Return the milliseconds from the first event to the second in this run."""
        return Millis(self.second.one(run).beat.at - self.first.one(run).beat.at)


def wait(job: str, *, twin: bool = False) -> Between:
    """Return a measure of the time from a job's submit to its first delivery."""
    return Between(On("submit", job, twin=twin), On("lease", job, twin=twin))


@dataclass(frozen=True, slots=True)
class Until:
    """A measure whose value is the end time of the lease or the backoff that an event starts."""

    on: On

    def of(self, run: Run) -> Millis:
        """Return the instant at which the event's lease or backoff ends in this run."""
        return Millis(self.on.one(run).move["until"])


class _CountingMeasure:
    """The base class for measures that count events.

    The story's final picture numbers the same events.
    """

    __slots__ = ()

    def events(self, run: Run) -> list[Happening]:
        """Return the events that this measure counts."""
        raise NotImplementedError

    def of(self, run: Run) -> int:
        """Return the number of counted events in this run."""
        return len(self.events(run))


@dataclass(frozen=True, slots=True)
class Count(_CountingMeasure):
    """A measure whose value is the number of matching events.

    It counts in the whole run, or only in the steps after the event `after` and up to and including the event
    `by`.
    """

    on: On
    by: On | None = None
    after: On | None = None

    def events(self, run: Run) -> list[Happening]:
        """Return the matching events in the counted period.

        The period starts after the event `self.after`, and includes the step of the event `self.by`.
        """
        first = self.after.one(run).position if self.after else 0
        found = [event for event in self.on.all(run) if event.position > first]
        if self.by is None or not found:
            return found
        last = self.by.one(run).position
        return [event for event in found if event.position <= last]


@dataclass(frozen=True, slots=True)
class AtOnce(_CountingMeasure):
    """The largest number of matching events that happen at one instant."""

    on: On

    def events(self, run: Run) -> list[Happening]:
        """Return the largest group of matching events that share an instant.

        In a tie, the earliest group wins.
        """
        by_instant = defaultdict[int, list[Happening]](list)
        for event in self.on.all(run):
            by_instant[event.beat.at].append(event)
        return max(by_instant.values(), key=len)


@dataclass(frozen=True, slots=True)
class Overlap(_CountingMeasure):
    """The largest number of matching deliveries whose work is in progress at the same time."""

    on: On

    def events(self, run: Run) -> list[Happening]:
        """Return the largest group of matching deliveries whose work is in progress at the same time.

        In a tie, the earliest group wins.
        """
        found = self.on.all(run)

        def list_running_attempts(at: int) -> list[Happening]:
            return [event for event in found if event.beat.at <= at < event.beat.at + event.move["work"]]

        # The number of running attempts only rises at a delivery.
        return max((list_running_attempts(event.beat.at) for event in found), key=len)


@dataclass(frozen=True, slots=True)
class Polls:
    """The number of polls in a series of consecutive empty polls."""

    on: On

    def instants(self, run: Run) -> range:
        """Return the instant of each poll in the matching series."""
        series = self.on.one(run)
        return range(series.beat.at, series.move["until"] + 1, series.move["every"])

    def of(self, run: Run) -> int:
        """Return how many polls the matching series has in this run."""
        return len(self.instants(run))


@dataclass(frozen=True, slots=True)
class Ahead:
    """How many ready jobs are ahead of an event's job, right after the event."""

    on: On

    def of(self, run: Run) -> int:
        """Return how many ready jobs are ahead of the selected event's job, right after that event."""
        found = self.on.one(run)
        return found.beat.line.index(found.move["job"])


@dataclass(frozen=True, slots=True)
class InLine(_CountingMeasure):
    """A measure of how many of the given jobs are ready and waiting right after an event."""

    jobs: tuple[str, ...]
    on: On

    def events(self, run: Run) -> list[Happening]:
        """Return the last delivery of each job that is waiting right after the event, in queue order."""
        waiting = (job for job in self.on.one(run).beat.line if job in self.jobs)
        return [On("lease", job, nth=-1, twin=self.on.twin).one(run) for job in waiting]


@dataclass(frozen=True, slots=True)
class Which:
    """A measure whose value is an event's "job", "worker", "token", "band" or "tenant"."""

    field: str
    on: On

    def of(self, run: Run) -> str:
        """Return the selected event's job, worker or other field (`self.field`) in this run, as text."""
        return str(self.on.one(run).move[self.field])


@dataclass(frozen=True, slots=True)
class Compared:
    """A measure that compares two other measures, giving "less", "same" or "more"."""

    one: Measure
    other: Measure

    def of(self, run: Run) -> str:
        """Compare the measure `self.one` with `self.other` in this run, and return "less", "same" or "more"."""
        difference = int(self.one.of(run)) - int(self.other.of(run))
        if difference == 0:
            return "same"
        return "less" if difference < 0 else "more"
