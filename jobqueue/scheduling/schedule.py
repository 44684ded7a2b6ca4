"""The schedule of a queue with bands, tenants, aging, limits or a retry budget.

A queue without any of these gets the simpler `PlainSchedule` of `strict.py`; `schedule_for` chooses. Both
follow the `Schedule` in `interface.py`. A lane is one heap of ready jobs (see `lanes.py`). `LaneSchedule`
connects three parts:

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
    """A schedule that picks among the ready jobs that no pause or limit holds back.

    It keeps them in one heap (a "lane") per band, tenant, type and retry flag.
    """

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
        """Add a ready job, or move it to another priority band if it has aged into that band by `now`."""
        moved = self._lanes.remove(job.number)
        ticket = ticket_for(job, now, self.aging_millis)
        self._lanes.add(ticket)
        if moved is not None:
            self._notify_job_left_band(moved)  # aging may have moved its tenant's last job out of a band
        if self.active.is_full(job.tenant):  # needed for a limit of 0, which `started` never sees
            self._lanes.close(job.tenant)
        self._turns.changed(ticket.group.band, job.tenant)

    def remove(self, job: Job) -> None:
        """Remove a job from the ready jobs, if it's among them."""
        ticket = self._lanes.remove(job.number)
        if ticket is not None:
            self._notify_job_left_band(ticket)

    def begin_instant(self, at: int) -> None:
        """Start a group of changes that all happen at the time `at`.

        Until `end_instant`, a tenant that runs out of ready jobs keeps its credit, because another of its jobs
        can become ready at the same time.
        """
        if at != self._instant:
            self.end_instant()
            self._instant = at

    def end_instant(self) -> None:
        """Reset the credit of tenants that ran out of ready jobs since `begin_instant` and still have none."""
        for band, tenant in self._maybe_emptied:
            if not self._lanes.ready[band, tenant]:
                self._turns.emptied(band, tenant)
        self._maybe_emptied.clear()
        self._instant = None

    def next_age_at(self, job: Job, now: int) -> int | None:
        """Return when aging next moves the job up a band, or None if it never will."""
        return next_age_at(band_of(job.priority), job.ready_since, now, self.aging_millis)

    # -- delivering --------------------------------------------------------------------------------------

    def pick(self, types: NameFilter, tenants: NameFilter) -> int | None:
        """Return the number of the next job to deliver, or None if no job is eligible.

        This advances the bands' and tenants' turns, and charges the job's cost to its tenant.
        """
        ticket = self._turns.pick(self._lanes, self._collect_eligible_groups(types, tenants))
        if ticket is None:
            return None
        self._picked[ticket.number] = ticket
        return ticket.number

    def started(self, job: Job) -> None:
        """Count a job as running, and stop picking its tenant's jobs if the tenant has reached its limit."""
        # There is no ticket when a store rebuilds its indexes. `attempts` already counts this delivery.
        ticket = self._picked.pop(job.number, None)
        group = ticket.group if ticket else GroupKey(band_of(job.priority), job.type, job.attempts > 1)
        self._handed_out[group.band] += 1
        self.active.start(job.number, group, job.tenant)
        if self.active.is_full(job.tenant):
            self._lanes.close(job.tenant)
            self._notify_tenant_limit_crossed(job.tenant)

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Stop counting a job as running, and let its tenant be picked again if it's below its limit."""
        tenant = self.active.end(job.number, outcome, permanent=permanent)
        if not self.active.is_full(tenant):
            self._lanes.open(tenant)
            self._notify_tenant_limit_crossed(tenant)

    # -- questions, which change nothing -----------------------------------------------------------------

    def ready(self) -> Iterable[int]:
        """Return the numbers of all ready jobs, eligible or not, in no order."""
        return self._lanes.tickets

    def next_up(self, most: int, is_exhausted: IsExhausted) -> list[int]:
        """Return the numbers of up to `most` jobs that would be delivered next.

        It finds them by making real picks and then undoing them.
        """
        turns_at_start = self._turns.save()
        turns_before_pick = turns_at_start
        taken: list[Ticket] = []
        skipped: list[Ticket] = []  # jobs with no attempts left: they would die, and use up no turn
        while len(taken) < most and (number := self.pick(None, None)) is not None:
            ticket = self._picked.pop(number)
            self._lanes.remove(number)
            if ticket.group.is_retry and is_exhausted(number):
                self._turns.load(turns_before_pick)
                skipped.append(ticket)
                self._notify_job_left_band(ticket)
                continue
            taken.append(ticket)
            self._notify_job_left_band(ticket)
            self.active.start(number, ticket.group, ticket.tenant)
            if self.active.is_full(ticket.tenant):
                self._lanes.close(ticket.tenant)
                self._notify_tenant_limit_crossed(ticket.tenant)
            turns_before_pick = self._turns.save()

        self._undo_trial_picks(taken, skipped)
        self._turns.load(turns_at_start)
        return [ticket.number for ticket in taken]

    def _undo_trial_picks(self, taken: list[Ticket], skipped: list[Ticket]) -> None:
        """Make the jobs that `next_up` picked ready again, and stop counting `taken` as running."""
        for ticket in skipped:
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
        """Return a message that explains why a ready job isn't delivered next.

        It names the pause or limit that holds the job back, or else says how far its band, its tenant or the
        job itself is from being next.
        """
        ticket = ticket_for(job, now, self.aging_millis)
        limit_reason = self.active.reason(ticket.group) or self.active.tenant_reason(ticket.tenant)
        if limit_reason is not None:
            return limit_reason
        original_band = band_of(job.priority)
        band = ticket.group.band
        band_label = band if original_band == band else f"{original_band}, aged to {band}"
        return self._describe_wait_for_band_turn(band, band_label) or self._describe_wait_in_band(
            ticket, band_label, is_exhausted
        )

    def _describe_wait_for_band_turn(self, band: str, label: str) -> str | None:
        """Return a message that says how far a band is from its turn in the cycle of bands.

        Return None if the band is next, or if the scheduler has no cycle.
        """
        if not isinstance(self._turns, BandTurns):
            return None
        away = self._turns.slots_away(band, self._collect_eligible_groups(None, None))
        if away is None:
            return f"band {label} has no slot, and others have work"
        slots = "slot" if away == 1 else "slots"
        return f"band {label}: {away} {slots} away" if away else None

    def _describe_wait_in_band(self, ticket: Ticket, label: str, is_exhausted: IsExhausted) -> str | None:
        """Return a message that says how many jobs are ahead of a job, or that other tenants go first."""
        before = counted(self._iter_jobs_ahead(ticket, is_exhausted))
        if before or self.is_strict:
            return place_in_line(before, "" if self.is_strict else f" of tenant {ticket.tenant}")
        return f"it is the next of tenant {ticket.tenant} in band {label}; other tenants have their turn first"

    def blocked_by_budget(self, job: Job) -> bool:
        """Return whether a ready job waits for the retry budget of its type."""
        return job.attempts > 0 and self.active.blocked_by_budget(job.type)

    def promised_share(self) -> Mapping[str, float]:
        """Return each band's target share of the deliveries, or an empty mapping under strict priority."""
        return self._promised

    def actual_share(self) -> Mapping[str, float]:
        """Return each band's share of the deliveries so far.

        An aged job counts toward its new band.
        """
        return shares(self._handed_out)

    # -- for a database, which keeps the ready jobs itself ---------------------------------------------------

    def reload(self, tickets: Iterable[Ticket]) -> None:
        """Replace the ready jobs with these from the store, and keep the turns and credits."""
        if self.keeps_credit:  # saving ends a `Race` (see `deficit.py`), which refers to the old lanes
            self._turns.load(self._turns.save())
        self._lanes = Lanes(uses_summaries=False)
        self._picked.clear()
        for ticket in tickets:
            self._lanes.add(ticket)
            if self.active.is_full(ticket.tenant):
                self._lanes.close(ticket.tenant)

    def take_turns(self, most: int) -> list[Ticket]:
        """Pick up to `most` jobs and count them as delivered, for a store that claims them afterward.

        It doesn't count them as running, so it's only for a schedule without limits.
        """
        picked: list[Ticket] = []
        while ticket := self._turns.pick(self._lanes, self._collect_eligible_groups(None, None)):
            picked.append(ticket)
            self._handed_out[ticket.group.band] += 1
            if len(picked) == most:
                break
            self._lanes.remove(ticket.number)
        return picked

    def last_served(self) -> Mapping[str, str | None] | None:
        """Return the tenant that each band served last, or None unless tenants use round robin."""
        return self._turns.last_served() if isinstance(self._turns, BandTurns) else None

    def emptied(self, band: str, tenant: str) -> None:
        """Record that a tenant has no ready jobs left in a band, which resets its credit there."""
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

    def _notify_tenant_limit_crossed(self, tenant: str) -> None:
        """Tell the scheduler that a tenant reached or left its limit, in each band where it has ready jobs."""
        for band in BANDS:
            if self._lanes.ready[band, tenant]:
                self._turns.changed(band, tenant)

    def _notify_job_left_band(self, ticket: Ticket) -> None:
        """Tell the scheduler that a ready job has left its band.

        If that was its tenant's last job in the band, the tenant loses its credit.
        """
        band_and_tenant = ticket.group.band, ticket.tenant
        if self._lanes.ready[band_and_tenant]:
            self._turns.changed(*band_and_tenant)
        elif self._instant is None:
            self._turns.emptied(*band_and_tenant)
        else:
            self._maybe_emptied.add(band_and_tenant)

    def _iter_jobs_ahead(self, ticket: Ticket, is_exhausted: IsExhausted) -> Iterator[int]:
        """Yield the numbers of the ready jobs that are ahead of the job `ticket`.

        Under strict priority, any job that no pause or limit holds back can be ahead. Otherwise only the same
        tenant's jobs in the same band count.
        """
        for key, group in self._lanes.groups():
            competes = self.is_strict or key.band == ticket.group.band
            if not competes or not self.active.is_open(key):
                continue
            tenants = group.names if self.is_strict else {ticket.tenant}.intersection(group.lanes)
            for tenant in tenants:
                earlier = group.lanes[tenant].before(ticket.rank)
                yield from (number for number in earlier if not (key.is_retry and is_exhausted(number)))

    def _collect_eligible_groups(self, types: NameFilter, tenants: NameFilter) -> Mapping[str, list[Group]]:
        """Return, by band, the groups of ready jobs that match the filters and aren't paused or limited.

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
    """Build the scheduler's record of a ready job, with its band and sort key at `now`, after aging."""
    original_band = band_of(job.priority)
    band = band_at(original_band, job.ready_since, now, aging_millis)
    # Aged jobs come first in their tenant's lane, the longest ready first: else an old one would still wait
    # behind its own tenant's flood of new ones.
    is_aged = band != original_band
    # Both kinds of key have four integers, which a database keeps as rank0, rank1, rank2 and number.
    key = (0, job.ready_since, 0, job.number) if is_aged else (1, *rank(job.priority, job.run_at, job.number))
    return Ticket(job.number, GroupKey(band, job.type, job.attempts > 0), job.tenant, job.cost, key)


def schedule_for(scheduler: Scheduler, active: ActiveLimits) -> PlainSchedule | LaneSchedule:
    """Return a `PlainSchedule` for strict priority without limits, and otherwise a `LaneSchedule`."""
    if isinstance(scheduler, StrictPriority) and not active.counts_running:
        return PlainSchedule()
    return LaneSchedule(scheduler, active)
