"""What a store asks of a schedule, and what `LaneSchedule` asks of its turns.

A schedule holds the ready jobs and says which one is next. It knows nothing about leases: the store calls `add`
when a job becomes ready, and for a poll `pick`, `remove` and `started`, in this order. The implementations are
`PlainSchedule` in `strict.py` and `LaneSchedule` in `schedule.py`.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Protocol

from jobqueue.model import Job, Outcome
from jobqueue.scheduling.lanes import Group, Lanes, NameFilter, Ticket
from jobqueue.scheduling.strict import (
    IsExhausted,
)

Snapshot = Any
"""What a `save` returns. Each implementation has its own type, and only its `load` looks inside."""


class Schedule(Protocol):
    """The interface through which a store keeps its ready jobs in order and picks the next one."""

    paused: set[str]

    @property
    def aging_millis(self) -> int | None:
        """How long a job must be ready to move up one band; None if there is no aging."""
        ...

    def save(self) -> Snapshot:
        """Return a snapshot of turns, credits and dispatch limits, for `load` after a rollback."""
        ...

    def load(self, snapshot: Snapshot) -> None:
        """Restore a snapshot from `save`."""
        ...

    def add(self, job: Job, now: int) -> None:
        """Add a ready job, or move it to its new place."""
        ...

    def remove(self, job: Job) -> None:
        """Remove a job from the ready jobs; do nothing if it isn't among them."""
        ...

    def begin_instant(self, at: int) -> None:
        """Called before the store applies the timed changes (expiry, readiness, aging) due at `at`."""
        ...

    def end_instant(self) -> None:
        """Called after the store has applied all timed changes of one instant."""
        ...

    def next_age_at(self, job: Job, now: int) -> int | None:
        """Return the instant at which a ready job next moves up a band, to be added again; or None."""
        ...

    def pick(self, types: NameFilter, tenants: NameFilter) -> int | None:
        """Return the next job's number, or None, and advance the turns; the caller hands the job out."""
        ...

    def started(self, job: Job) -> None:
        """Called when the picked job starts running."""
        ...

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Called when a job stops running."""
        ...

    def ready(self) -> Iterable[int]:
        """Return the numbers of all ready jobs, eligible or not, in no order."""
        ...

    def next_up(self, most: int, is_exhausted: IsExhausted) -> list[int]:
        """Return the numbers of up to `most` jobs that polls would get next if none finished meanwhile."""
        ...

    def limits_reached(self) -> set[str]:
        """Return a message for each limit that holds ready jobs back."""
        ...

    def why_not(self, job: Job, now: int, is_exhausted: IsExhausted) -> str | None:
        """Return what holds a ready job back, or how far it is from being next; None if unknown."""
        ...

    def blocked_by_budget(self, job: Job) -> bool:
        """Return whether a ready job waits for the retry budget of its type."""
        ...

    def promised_share(self) -> Mapping[str, float]:
        """Return each band's target share of the hand-outs while all bands have work."""
        ...

    def actual_share(self) -> Mapping[str, float]:
        """Return each band's share of the hand-outs so far; empty before the first one."""
        ...


class Turns(Protocol):
    """Chooses among the jobs that nothing holds back: `BandTurns`, or `StrictTurns` under strict priority."""

    def pick(self, lanes: Lanes, open_groups: Mapping[str, Sequence[Group]]) -> Ticket | None:
        """Return the next job among these groups, which are listed by band, and advance the turns."""
        ...

    def emptied(self, band: str, tenant: str) -> None:
        """Called when a tenant has no ready jobs left in a band."""
        ...

    def changed(self, band: str, tenant: str) -> None:
        """Called when a tenant's next job in a band changes, or the tenant reaches or leaves its limit."""
        ...

    def save(self) -> Snapshot:
        """Return a snapshot of the turns and credits, for `load`."""
        ...

    def load(self, snapshot: Snapshot) -> None:
        """Restore a snapshot from `save`."""
        ...
