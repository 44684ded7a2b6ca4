"""Queues with a deliberate mistake in scheduling: band slots, tenants' turns, credit or limits.

A scheduler such as `WeightedBands` is only settings. Its `begin` returns the object that keeps the state and
makes the choices, such as `BandTurns` (see `scheduling/`). So most flaws here are three classes:

    LendingTurns        the state, with the one wrong method; the board shows its source to learners
    _Lending            settings whose `begin` returns that state
    LendsToTheHighest   a queue that swaps the settings that it's given for those

A *band* is a priority class: H, N or L. The bands share a *cycle* of *slots*: with "HHHNNL", H gets three of
six deliveries. `_slot` is the index of the next one, and `_pick_next_band` returns the band to serve, or None.
A slot whose band has no work should pass to the next slot.

Within each band, the *tenants* (customers) take turns. Under `DeficitRoundRobin`, each turn adds a `quantum` to
a tenant's *credit*, which pays for its jobs. A tenant that runs out of jobs should lose it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from jobqueue.memory import MemoryStore
from jobqueue.model import BANDS, Lease
from jobqueue.queue import JobQueue
from jobqueue.scheduling import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.scheduling.bands import BandTurns
from jobqueue.scheduling.deficit import DeficitTurns
from jobqueue.scheduling.lanes import Group, Lanes, Ticket
from jobqueue.scheduling.schedule import LaneSchedule, Scheduler
from jobqueue.scheduling.tenants import RoundRobinTurns

Open = Mapping[str, Sequence[Group]]
"""By band, the groups of ready jobs that a poll may take from."""


class _QueueWithFlawedBands(JobQueue):
    """A base for flawed queues that replace their `WeightedBands` scheduler with the subclass `_bands`."""

    _bands: type[WeightedBands] = WeightedBands

    def __init__(self, *args: Any, scheduler: Scheduler, **options: Any) -> None:
        if isinstance(scheduler, WeightedBands):  # without bands there is nothing to be wrong about
            scheduler = self._bands(scheduler.cycle, scheduler.tenants, scheduler.aging_millis)
        super().__init__(*args, scheduler=scheduler, **options)


class LendingTurns(BandTurns):
    """Flawed band turns: a slot whose band has no work goes to the highest band that has work."""

    def _pick_next_band(self, open_groups: Open) -> str | None:
        owner = self._cycle[self._slot]
        band = owner if open_groups.get(owner) else next((b for b in BANDS if open_groups.get(b)), None)
        if band is not None:
            self._slot = (self._slot + 1) % len(self._cycle)
        return band


class _Lending(WeightedBands):
    def begin(self) -> BandTurns:
        """Return scheduler state that wrongly gives unused slots to the highest band with work."""
        return LendingTurns(self)


class LendsToTheHighest(_QueueWithFlawedBands):
    """A flawed queue that gives an unused slot to the highest band with work, not to the next slot's."""

    _bands = _Lending


class RestlessTurns(BandTurns):
    """Flawed band turns: the cycle advances even when a poll gets no job."""

    def _pick_next_band(self, open_groups: Open) -> str | None:
        band = super()._pick_next_band(open_groups)
        if band is None:
            self._slot = (self._slot + 1) % len(self._cycle)
        return band


class _Restless(WeightedBands):
    def begin(self) -> BandTurns:
        """Return scheduler state that wrongly advances the band cycle on empty polls."""
        return RestlessTurns(self)


class MovesWhileIdle(_QueueWithFlawedBands):
    """A flawed queue whose band cycle advances on empty polls, so any band may be first after idling."""

    _bands = _Restless


class NoTurns(RoundRobinTurns):
    """Flawed tenant turns: the band's best job is always next, whichever tenant owns it."""

    def pick(self, band: str, lanes: Lanes, groups: Sequence[Group]) -> Ticket:  # noqa: ARG002
        """Return the best job of all tenants."""
        return lanes.best(groups)


@dataclass(frozen=True, slots=True)
class _WithoutTurns:
    def begin(self) -> RoundRobinTurns:
        """Return scheduler state that wrongly ignores tenants' turns."""
        return NoTurns()


class NoTenants(JobQueue):
    """A flawed queue that ignores tenants: within a band, it's first come, first served."""

    def __init__(self, *args: Any, scheduler: Scheduler, **options: Any) -> None:
        if isinstance(scheduler, WeightedBands):
            scheduler = replace(scheduler, tenants=_WithoutTurns())
        super().__init__(*args, scheduler=scheduler, **options)


class SavingTurns(DeficitTurns):
    """Flawed deficit round robin: a tenant keeps its credit when it runs out of jobs."""

    def emptied(self, tenant: str) -> None:
        """Let a tenant keep its credit."""


class _Saving(DeficitRoundRobin):
    def begin(self) -> DeficitTurns:
        """Return scheduler state that wrongly lets idle tenants keep their credit."""
        return SavingTurns(self.quantum)


class KeepsCredit(JobQueue):
    """A flawed queue in which an idle tenant keeps its credit, and gets more than its share on return."""

    def __init__(self, *args: Any, scheduler: Scheduler, **options: Any) -> None:
        if isinstance(scheduler, WeightedBands) and isinstance(scheduler.tenants, DeficitRoundRobin):
            scheduler = replace(scheduler, tenants=_Saving(scheduler.tenants.quantum))
        super().__init__(*args, scheduler=scheduler, **options)


class OneTurn(BandTurns):
    """Flawed band turns: all bands share one record of which tenant was served last."""

    def __init__(self, config: WeightedBands) -> None:
        super().__init__(config)
        self._tenants = dict.fromkeys(BANDS, self._tenants[BANDS[0]])


class _OneForAll(WeightedBands):
    def begin(self) -> BandTurns:
        """Return scheduler state that wrongly uses one tenant rotation for all bands."""
        return OneTurn(self)


class OneTurnForAllBands(_QueueWithFlawedBands):
    """A flawed queue with one tenant rotation for all bands, so a turn in one band costs one in another."""

    _bands = _OneForAll


class LimitOncePerBatch(JobQueue):
    """A flawed queue that doesn't apply its limits to the jobs that it delivers within one batch."""

    def poll_many(self, worker_id: str, lease_millis: int, limit: int, **options: Any) -> list[Lease]:
        """Hand out several jobs at once."""
        store = self._store
        if not isinstance(store, MemoryStore) or not isinstance(schedule := store.schedule, LaneSchedule):
            return super().poll_many(worker_id, lease_millis, limit, **options)
        active = schedule.active
        before = active.limits
        active.limits = Limits()
        try:
            return super().poll_many(worker_id, lease_millis, limit, **options)
        finally:
            active.limits = before
