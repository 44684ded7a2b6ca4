"""Deficit round robin, which gives each tenant the same total job cost instead of the same number of jobs.

Each turn of a tenant adds a quantum to its credit, and its jobs are paid from that. With a quantum of 10, a job
that costs 25 is delivered in its tenant's third turn, and leaves a credit of 5.

`DeficitTurns` is the algorithm, for one band. `Race` is an optimization that picks the same jobs. It skips
the turns in which no tenant can afford its next job. In a round, every tenant has one turn.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue.arguments import check_integer
from jobqueue.scheduling.indexed_heap import IndexedHeap
from jobqueue.scheduling.lanes import Group, Lanes, Ticket

MAX_SINGLE_TURNS = 32
"""After this many turns in which no tenant can afford its job, `Race` computes the next one that can."""

MAX_CHANGED_TENANTS = 32
"""Up to this many changed tenants are updated one by one; with more, everything is computed again."""


@dataclass(frozen=True, slots=True)
class DeficitRoundRobin:
    """Gives tenants equal shares of the total job cost. Each turn earns a tenant credit to spend on jobs.

    Source: M. Shreedhar and G. Varghese, "Efficient Fair Queuing using Deficit Round Robin", SIGCOMM 1995.

    Args:
        quantum: the credit per turn, in the same unit as `cost`. Choose about the cost of a typical job. A much
            larger quantum makes turns long, and a much smaller one wastes many turns.
    """

    quantum: int = 10

    def __post_init__(self) -> None:
        """Reject a quantum that isn't a positive integer."""
        check_integer("quantum", self.quantum, low=1)

    def begin(self) -> "DeficitTurns":
        """Return new credit and turn state for the tenants of one band."""
        return DeficitTurns(self.quantum)


class DeficitSnapshot(NamedTuple):
    """The tenant whose turn it is, and each tenant's credit."""

    turn: str | None
    credit: dict[str, int]


class DeficitTurns:
    """Credits of the tenants of a band, and whose turn it is.

    Usually the quantum covers most jobs, and a pick looks at only a few tenants. Otherwise a `Race` sorts the
    tenants once by when they will have enough credit, and each later pick takes the first of them.
    """

    def __init__(self, quantum: int) -> None:
        self._quantum = quantum
        self._turn: str | None = None
        self._credit: dict[str, int] = {}
        self._race: Race | None = None

    def pick(self, band: str, lanes: Lanes, groups: Sequence[Group]) -> Ticket:  # noqa: ARG002
        """Return the next job that its tenant has enough credit for, and deduct the job's cost."""
        if self._race is not None and not self._race.goes_on_with(groups):
            self._stop_skipping_turns()
        turns_taken = 0
        while (ticket := self._find_affordable_job(lanes, groups)) is None:
            turns_taken += 1
            self._turn = self._start_next_turn(lanes, groups, turns_taken)
        self._credit[ticket.tenant] -= ticket.cost
        return ticket

    def emptied(self, tenant: str) -> None:
        """Reset the credit of a tenant that has no ready jobs left, so that idle tenants can't save credit."""
        if self._race is not None:
            self._race.withdraw(tenant)
            self._race.stale.discard(tenant)
        self._credit.pop(tenant, None)

    def changed(self, tenant: str) -> None:
        """Called when a tenant's next job changes, or the tenant reaches or leaves its limit."""
        if self._race is not None:
            self._race.stale.add(tenant)

    def save(self) -> DeficitSnapshot:
        """Return a snapshot for `load`."""
        self._stop_skipping_turns()  # which brings the credits up to date
        return DeficitSnapshot(self._turn, dict(self._credit))

    def load(self, snapshot: DeficitSnapshot) -> None:
        """Restore a snapshot from `save`."""
        self._turn = snapshot.turn
        self._credit = dict(snapshot.credit)
        self._race = None

    def _find_affordable_job(self, lanes: Lanes, groups: Sequence[Group]) -> Ticket | None:
        """Return the next job of the tenant whose turn it is, or None if its credit doesn't cover the cost."""
        ticket = None if self._turn is None else lanes.best_of(self._turn, groups)
        return ticket if ticket is not None and ticket.cost <= self._credit.get(ticket.tenant, 0) else None

    def _start_next_turn(self, lanes: Lanes, groups: Sequence[Group], turns_taken: int) -> str:
        """Add a quantum to the next tenant's credit, and return that tenant.

        After `MAX_SINGLE_TURNS` turns without a pick, skip to the first tenant that can afford its job.
        """
        if self._race is None and turns_taken <= MAX_SINGLE_TURNS:
            tenant = lanes.next_tenant(groups, self._turn)
            self._credit[tenant] = self._credit.get(tenant, 0) + self._quantum
            return tenant
        if self._race is None:
            self._race = Race(self._quantum, self._credit, self._turn, groups)
        return self._race.first(lanes, groups)

    def _stop_skipping_turns(self) -> None:
        if self._race is not None:
            self._race.end()
            self._race = None


class Race:
    """Orders a band's tenants by the round in which each can afford its next job, and then by name.

    The rounds are computed instead of played one by one. Every tenant gets one quantum per round, so the round
    in which a tenant can afford its job is known when the tenant is added. Its credit at any moment follows
    from the number of rounds since then.
    """

    def __init__(self, quantum: int, credit: dict[str, int], turn: str | None, groups: Sequence[Group]) -> None:
        self._quantum = quantum
        # Shared with `DeficitTurns`. While a tenant is in the race, its entry stays as it was when it joined.
        self._credit = credit
        self._turn = turn
        self._round = 1
        self._order: IndexedHeap[str] = IndexedHeap()  # tenants, by (the round in which it can pay, name)
        self._joined: dict[str, int] = {}  # how many turns a tenant had had when it joined
        self._groups = set(groups)
        # The tenants whose place `first` has to compute again; at the start, all of them.
        self.stale = {name for group in groups for name in group.names}

    def goes_on_with(self, groups: Sequence[Group]) -> bool:
        """Switch to these groups of eligible jobs, and return whether the current order of tenants can be kept.

        It must be rebuilt instead if the added and removed groups together have more than `MAX_CHANGED_TENANTS`
        per-tenant heaps (lanes).
        """
        toggled = self._groups.symmetric_difference(groups)
        if sum(len(group.lanes) for group in toggled) > MAX_CHANGED_TENANTS:
            return False
        for group in toggled:
            self.stale.update(group.lanes)
        self._groups.symmetric_difference_update(toggled)
        return True

    def first(self, lanes: Lanes, groups: Sequence[Group]) -> str:
        """Skip to the first turn in which a tenant can afford its job, and return that tenant.

        The quanta that the tenant earned in the skipped rounds are added to its credit.
        """
        for name in self.stale:
            self.withdraw(name)
            if (ticket := lanes.best_of(name, groups)) is not None:
                self._add_tenant(name, ticket.cost)
        self.stale = set()
        winner = self._order.first()
        assert winner is not None, "some tenant has a job"  # noqa: S101 - for the type checker
        (self._round, self._turn), tenant = winner
        self.withdraw(tenant)  # this credits its quanta, which the caller then spends
        self.stale.add(tenant)
        return tenant

    def withdraw(self, tenant: str) -> None:
        """Remove a tenant from the order, and add the quanta that it has earned meanwhile to its credit."""
        joined = self._joined.pop(tenant, None)
        if joined is not None:
            earned = (self._count_tenant_turns(tenant) - joined) * self._quantum
            self._credit[tenant] = self._credit.get(tenant, 0) + earned
            self._order.drop(tenant)

    def end(self) -> None:
        """Remove all tenants from the order, and bring their credits up to date."""
        for tenant in list(self._joined):
            self.withdraw(tenant)

    def _add_tenant(self, tenant: str, cost: int) -> None:
        """Insert a tenant into the order, at the round in which its credit will cover `cost`."""
        missing = cost - self._credit.get(tenant, 0)
        quanta = -(-missing // self._quantum)  # the division, rounded up
        turns = max(1, quanta)  # even with enough credit, it has to wait for its turn
        self._joined[tenant] = self._count_tenant_turns(tenant)
        self._order.put(tenant, (self._joined[tenant] + turns, tenant))

    def _count_tenant_turns(self, tenant: str) -> int:
        """Return how many turns a tenant has had.

        That's one per round. The current round counts only once the tenant's turn in it has come.
        """
        is_to_come = self._turn is None or tenant > self._turn
        return self._round - 1 if is_to_come else self._round
