"""The protocols `Schedule`, which a store calls, and `Turns`, which `LaneSchedule` calls.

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
        """How long a job must be ready to move up one band, or None if there is no aging."""
        ...

    def save(self) -> Snapshot:
        """Return a snapshot of turns, credits and dispatch limits, for `load` after a rollback."""
        ...

    def load(self, snapshot: Snapshot) -> None:
        """Restore a snapshot from `save`."""
        ...

    def add(self, job: Job, now: int) -> None:
        """Add a ready job, or update its position if it was already added."""
        ...

    def remove(self, job: Job) -> None:
        """Remove a job from the ready jobs, if it's among them."""
        ...

    def begin_instant(self, at: int) -> None:
        """Called before the store applies the timed changes (expiry, readiness, aging) due at `at`."""
        ...

    def end_instant(self) -> None:
        """Called after the store has applied all timed changes of one instant."""
        ...

    def next_age_at(self, job: Job, now: int) -> int | None:
        """Return when aging next moves a ready job up a band, or None if it never will.

        The store must call `add` for the job again at that time.
        """
        ...

    def pick(self, types: NameFilter, tenants: NameFilter) -> int | None:
        """Return the number of the next job to deliver, or None if no job is eligible.

        This advances the bands' and tenants' turns. The caller delivers the job.
        """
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
        """Return a message that says what holds a ready job back, or how far it is from being next.

        Return None if no reason is known.
        """
        ...

    def blocked_by_budget(self, job: Job) -> bool:
        """Return whether a ready job waits for the retry budget of its type."""
        ...

    def promised_share(self) -> Mapping[str, float]:
        """Return each band's target share of the deliveries while all bands have work."""
        ...

    def actual_share(self) -> Mapping[str, float]:
        """Return each band's share of the deliveries so far, or an empty mapping before the first delivery."""
        ...


class Turns(Protocol):
    """The scheduler state that chooses the next job among those that no limit holds back.

    The implementations are `BandTurns`, and `StrictTurns` for strict priority.
    """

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
