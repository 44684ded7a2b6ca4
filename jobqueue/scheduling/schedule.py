"""`LaneSchedule`: the schedule of a queue with bands, tenants, aging, limits or a retry budget.

A queue without any of these gets the simpler `PlainSchedule` of `strict.py`; `schedule_for` chooses. Both
follow the `Schedule` in `interface.py`. `LaneSchedule` connects three parts:

    Lanes           holds the ready jobs, each as a `Ticket`
    ActiveLimits    says which of them are held back
    Turns           chooses among the rest; it's told of each change of a tenant's jobs, to keep its credit

In memory it holds every ready job. A database instead calls `reload` with the first jobs of the lanes before
each pick.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from jobqueue.model import BANDS, Job, Outcome, band_of
from jobqueue.scheduling.active_limits import ActiveLimits, DispatchSnapshot
from jobqueue.scheduling.bands import BandSnapshot, BandTurns, WeightedBands, band_at, next_age_at
from jobqueue.scheduling.lanes import Group, GroupKey, Lanes, NameFilter, Ticket
from jobqueue.scheduling.strict import (
    IsExhausted,
    PlainSchedule,
    StrictPriority,
    counted,
    place_in_line,
    rank,
    shares,
)
from jobqueue.scheduling.tenants import RoundRobin

if TYPE_CHECKING:
    from jobqueue.scheduling.interface import Turns

Scheduler = StrictPriority | WeightedBands


class LaneSnapshot(NamedTuple):
    """What a rollback must restore in a `LaneSchedule`. The ready jobs aren't part of it."""

    turns: BandSnapshot | None  # None under strict priority
    handed_out: Counter[str]
    dispatch: DispatchSnapshot


class LaneSchedule:
    """Ready jobs in lanes, the limits in force, and a scheduler that takes turns among the open lanes."""

    def __init__(self, scheduler: Scheduler, active: ActiveLimits) -> None:
        self.active = active
        self.paused = active.paused
        self.aging_millis = scheduler.aging_millis
        self.is_strict = isinstance(scheduler, StrictPriority)
        self.keeps_credit = isinstance(scheduler, WeightedBands) and not isinstance(
            scheduler.tenants, RoundRobin
        )
        # With credits, a dispatch limit or a retry budget, the next pick depends on the order of earlier
        # events.
        self.depends_on_order = self.keeps_credit or active.dispatch is not None or active.budget is not None
        self._lanes = Lanes()
        self._turns: Turns = scheduler.begin()
        self._picked: dict[int, Ticket] = {}  # between `pick` and `started`, by job number
        # Between `begin_instant` and `end_instant`: the instant, and each (band, tenant) that ran out of jobs.
        self._instant: int | None = None
        self._maybe_emptied: set[tuple[str, str]] = set()
        self._handed_out = Counter[str]()
        self._promised = scheduler.promised_share()

    # -- the ready jobs ----------------------------------------------------------------------------------

    def add(self, job: Job, now: int) -> None:
        """Add a ready job to its lane, or move it if aging has changed its band by `now`."""
        moved = self._lanes.remove(job.number)
        ticket = ticket_for(job, now, self.aging_millis)
        self._lanes.add(ticket)
        if moved is not None:
            self._notify_job_left(moved)  # it may have aged out of a band, and been its tenant's last there
        if self.active.is_full(job.tenant):  # also a limit of 0, which nobody ever reaches by starting
            self._lanes.close(job.tenant)
        self._turns.changed(ticket.group.band, job.tenant)

    def remove(self, job: Job) -> None:
        """Remove a job from its lane, if it is in one."""
        ticket = self._lanes.remove(job.number)
        if ticket is not None:
            self._notify_job_left(ticket)

    def begin_instant(self, at: int) -> None:
        """Defer resetting tenants that run out of jobs: another job can become ready at this instant."""
        if at != self._instant:
            self.end_instant()
            self._instant = at

    def end_instant(self) -> None:
        """Reset the credit of each tenant that ran out of ready jobs in this instant and still has none."""
        for band, tenant in self._maybe_emptied:
            if not self._lanes.ready[band, tenant]:
                self._turns.emptied(band, tenant)
        self._maybe_emptied.clear()
        self._instant = None

    def next_age_at(self, job: Job, now: int) -> int | None:
        """Return the instant at which the job next moves up a band; None if it never will."""
        return next_age_at(band_of(job.priority), job.ready_since, now, self.aging_millis)

    # -- handing out -------------------------------------------------------------------------------------

    def pick(self, types: NameFilter, tenants: NameFilter) -> int | None:
        """Return the next eligible job's number, or None; advance the turns and charge the job's cost."""
        ticket = self._turns.pick(self._lanes, self._open_groups(types, tenants))
        if ticket is None:
            return None
        self._picked[ticket.number] = ticket
        return ticket.number

    def started(self, job: Job) -> None:
        """Count a job as running, and hide its tenant's lanes if the tenant has reached its limit."""
        # There is no ticket when a store rebuilds its indexes. `attempts` already counts this hand-out.
        ticket = self._picked.pop(job.number, None)
        group = ticket.group if ticket else GroupKey(band_of(job.priority), job.type, job.attempts > 1)
        self._handed_out[group.band] += 1
        self.active.start(job.number, group, job.tenant)
        if self.active.is_full(job.tenant):
            self._lanes.close(job.tenant)
            self._notify_tenant_changed(job.tenant)

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Stop counting a job as running, and reopen its tenant's lanes if it is now below its limit."""
        tenant = self.active.end(job.number, outcome, permanent=permanent)
        if not self.active.is_full(tenant):
            self._lanes.open(tenant)
            self._notify_tenant_changed(tenant)

    # -- questions, which change nothing -----------------------------------------------------------------

    def ready(self) -> Iterable[int]:
        """Return the numbers of all ready jobs, eligible or not, in no order."""
        return self._lanes.tickets

    def next_up(self, most: int, is_exhausted: IsExhausted) -> list[int]:
        """Return the numbers of the next `most` jobs, by making real picks and then undoing them."""
        turns_at_start = self._turns.save()
        turns_before_pick = turns_at_start
        taken: list[Ticket] = []
        passed: list[Ticket] = []  # jobs with no attempts left: they would die, and use up no turn
        while len(taken) < most and (number := self.pick(None, None)) is not None:
            ticket = self._picked.pop(number)
            self._lanes.remove(number)
            if ticket.group.is_retry and is_exhausted(number):
                self._turns.load(turns_before_pick)
                passed.append(ticket)
                self._notify_job_left(ticket)
                continue
            taken.append(ticket)
            self._notify_job_left(ticket)
            self.active.start(number, ticket.group, ticket.tenant)
            if self.active.is_full(ticket.tenant):
                self._lanes.close(ticket.tenant)
                self._notify_tenant_changed(ticket.tenant)
            turns_before_pick = self._turns.save()

        self._put_back(taken, passed)
        self._turns.load(turns_at_start)
        return [ticket.number for ticket in taken]

    def _put_back(self, taken: list[Ticket], passed: list[Ticket]) -> None:
        """Return the jobs of a trial run to their lanes, and stop counting the `taken` ones as running."""
        for ticket in passed:
            self._lanes.add(ticket)
        for ticket in reversed(taken):
            self.active.undo(ticket.number)
            self._lanes.add(ticket)
            if not self.active.is_full(ticket.tenant):
                self._lanes.open(ticket.tenant)

    def limits_reached(self) -> set[str]:
        """Return a message for each limit that holds ready jobs back."""
        active = self.active
        lanes = [(group, tenant) for group, tenant in self._lanes.all() if group.type not in self.paused]
        reasons = (active.reason(group) or active.tenant_reason(tenant) for group, tenant in lanes)
        return set(filter(None, reasons))

    def why_not(self, job: Job, now: int, is_exhausted: IsExhausted) -> str | None:
        """Return what holds a job back, or else how far its band, its tenant or the job is from being next."""
        ticket = ticket_for(job, now, self.aging_millis)
        kept_back = self.active.reason(ticket.group) or self.active.tenant_reason(ticket.tenant)
        if kept_back is not None:
            return kept_back
        label = band_of(job.priority)
        band = ticket.group.band
        shown = band if label == band else f"{label}, aged to {band}"
        return self._slot_reason(band, shown) or self._line_reason(ticket, shown, is_exhausted)

    def _slot_reason(self, band: str, shown: str) -> str | None:
        """Return a message on how long a band must wait for its slot; None if it's next or has no cycle."""
        if not isinstance(self._turns, BandTurns):
            return None
        away = self._turns.slots_away(band, self._open_groups(None, None))
        if away is None:
            return f"band {shown} has no slot, and others have work"
        slots = "slot" if away == 1 else "slots"
        return f"band {shown}: {away} {slots} away" if away else None

    def _line_reason(self, ticket: Ticket, shown: str, is_exhausted: IsExhausted) -> str | None:
        """Return a message on what is ahead of a job in its band: other jobs, or other tenants' turns."""
        before = counted(self._before(ticket, is_exhausted))
        if before or self.is_strict:
            return place_in_line(before, "" if self.is_strict else f" of tenant {ticket.tenant}")
        return f"it is the next of tenant {ticket.tenant} in band {shown}; other tenants have their turn first"

    def blocked_by_budget(self, job: Job) -> bool:
        """Return whether a ready job waits for the retry budget of its type."""
        return job.attempts > 0 and self.active.blocked_by_budget(job.type)

    def promised_share(self) -> Mapping[str, float]:
        """Return each band's target share of the hand-outs; empty under strict priority."""
        return self._promised

    def actual_share(self) -> Mapping[str, float]:
        """Return each band's share of the hand-outs so far; aged jobs count in their new band."""
        return shares(self._handed_out)

    # -- for a database, which keeps the ready jobs itself ---------------------------------------------------

    def reload(self, tickets: Iterable[Ticket]) -> None:
        """Replace the ready jobs with these from the store; turns and credits stay."""
        if self.keeps_credit:  # saving ends a `Race` (see `deficit.py`), which refers to the old lanes
            self._turns.load(self._turns.save())
        self._lanes = Lanes(uses_summaries=False)
        self._picked.clear()
        for ticket in tickets:
            self._lanes.add(ticket)
            if self.active.is_full(ticket.tenant):
                self._lanes.close(ticket.tenant)

    def take_turns(self, most: int) -> list[Ticket]:
        """Pick up to `most` jobs and count their hand-outs, for a store that claims them afterwards.

        It doesn't count them as running, so it's only for a schedule without limits.
        """
        picked: list[Ticket] = []
        while ticket := self._turns.pick(self._lanes, self._open_groups(None, None)):
            picked.append(ticket)
            self._handed_out[ticket.group.band] += 1
            if len(picked) == most:
                break
            self._lanes.remove(ticket.number)
        return picked

    def last_served(self) -> Mapping[str, str | None] | None:
        """Return the tenant that each band served last; None unless tenants take turns by round robin."""
        return self._turns.last_served() if isinstance(self._turns, BandTurns) else None

    def emptied(self, band: str, tenant: str) -> None:
        """Called when a tenant has no ready jobs left in a band."""
        self._turns.emptied(band, tenant)

    def save(self) -> LaneSnapshot:
        """Return a snapshot for `load` after a rollback."""
        return LaneSnapshot(self._turns.save(), self._handed_out.copy(), self.active.save())

    def load(self, snapshot: LaneSnapshot) -> None:
        """Restore a snapshot from `save`."""
        self._turns.load(snapshot.turns)
        self._handed_out = snapshot.handed_out
        self.active.load(snapshot.dispatch)

    # -- shared steps ------------------------------------------------------------------------------------

    def _notify_tenant_changed(self, tenant: str) -> None:
        """Tell the turns that a tenant's lanes were closed or opened, in each band where it has ready jobs."""
        for band in BANDS:
            if self._lanes.ready[band, tenant]:
                self._turns.changed(band, tenant)

    def _notify_job_left(self, gone: Ticket) -> None:
        """Tell the turns that a job left its band. If it was its tenant's last, the tenant loses its credit."""
        place = gone.group.band, gone.tenant
        if self._lanes.ready[place]:
            self._turns.changed(*place)
        elif self._instant is None:
            self._turns.emptied(*place)
        else:
            self._maybe_emptied.add(place)

    def _before(self, ticket: Ticket, is_exhausted: IsExhausted) -> Iterator[int]:
        """Yield the numbers of the jobs ahead of `ticket`.

        Under strict priority these come from all open lanes; otherwise from its tenant's lanes in its band.
        """
        for key, group in self._lanes.groups():
            competes = self.is_strict or key.band == ticket.group.band
            if not competes or not self.active.is_open(key):
                continue
            tenants = group.names if self.is_strict else {ticket.tenant}.intersection(group.lanes)
            for tenant in tenants:
                earlier = group.lanes[tenant].before(ticket.rank)
                yield from (number for number in earlier if not (key.is_retry and is_exhausted(number)))

    def _open_groups(self, types: NameFilter, tenants: NameFilter) -> Mapping[str, list[Group]]:
        """Return the groups that can be served now, by band.

        Their number grows with the types, not with jobs or tenants. If there are many and no limit depends on
        the type, each band has one merged group instead.
        """
        is_all_open = self.active.is_all_open()
        # `is_band_open` is None for every band or for none, so asking about one is enough.
        is_same_for_all_types = is_all_open or self.active.is_band_open("N") is not None
        if types is None and tenants is None and is_same_for_all_types:
            summaries = self._lanes.summaries()
            if summaries is not None:
                return {
                    band: [summary]
                    for band, summary in summaries.items()
                    if summary.names and self.active.is_band_open(band)
                }
        groups: dict[str, list[Group]] = {}
        for key, group in self._lanes.groups(types):
            if is_all_open or self.active.is_open(key):
                part = group if tenants is None else group.only(tenants)
                if part.names:
                    groups.setdefault(key.band, []).append(part)
        return groups


def ticket_for(job: Job, now: int, aging_millis: int | None) -> Ticket:
    """Return a ready job's ticket: its lane at the instant `now`, after aging, and its rank there."""
    label = band_of(job.priority)
    band = band_at(label, job.ready_since, now, aging_millis)
    # Aged jobs come first in their tenant's lane, the longest ready first: else an old one would still wait
    # behind its own tenant's flood of new ones.
    is_aged = band != label
    # Both kinds of key have four integers, which a database keeps as rank0, rank1, rank2 and number.
    key = (0, job.ready_since, 0, job.number) if is_aged else (1, *rank(job.priority, job.run_at, job.number))
    return Ticket(job.number, GroupKey(band, job.type, job.attempts > 0), job.tenant, job.cost, key)


def schedule_for(scheduler: Scheduler, active: ActiveLimits) -> PlainSchedule | LaneSchedule:
    """Return a `PlainSchedule` for strict priority without limits, and otherwise a `LaneSchedule`."""
    if isinstance(scheduler, StrictPriority) and not active.counts_running:
        return PlainSchedule()
    return LaneSchedule(scheduler, active)
