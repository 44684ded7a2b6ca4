"""The interface for choosing a band's next tenant, and its round robin implementation.

A `TenantOrder` is the setting that a user passes to `WeightedBands`. Its `begin` returns the `TenantTurns`, the
changing state of one band in one queue. `deficit.py` has the second implementation.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol, TypeVar

from jobqueue.scheduling.lanes import Group, Lanes, Ticket

Snapshot = TypeVar("Snapshot")


class TenantTurns(Protocol[Snapshot]):
    """The state that decides which tenant is served next, in one band of one queue."""

    def pick(self, band: str, lanes: Lanes, groups: Sequence[Group]) -> Ticket:
        """Return the next tenant's job that ranks first, and advance the turn.

        `groups` must contain a job.
        """
        ...

    def emptied(self, tenant: str) -> None:
        """Called when a tenant has no ready jobs left in this band."""
        ...

    def changed(self, tenant: str) -> None:
        """Called when a tenant's next job changes, or the tenant reaches or leaves its limit."""
        ...

    def save(self) -> Snapshot:
        """Return a snapshot of the turn state, for `load`."""
        ...

    def load(self, snapshot: Snapshot, /) -> None:
        """Restore a snapshot from `save`."""
        ...


class TenantOrder(Protocol):
    """A policy for sharing a band among tenants, such as `RoundRobin` or `DeficitRoundRobin`."""

    def begin(self) -> TenantTurns[Any]:
        """Return new turn state for the tenants of one band in one queue."""
        ...


@dataclass(frozen=True, slots=True)
class RoundRobin:
    """Tenants take turns in the order of their names, and each gets one job per turn."""

    def begin(self) -> "RoundRobinTurns":
        """Return new turn state for the tenants of one band."""
        return RoundRobinTurns()


class RoundRobinTurns:
    """Remembers which tenant was served last. An idle tenant gets nothing for the turns that it missed."""

    def __init__(self) -> None:
        self.last: str | None = None

    def pick(self, band: str, lanes: Lanes, groups: Sequence[Group]) -> Ticket:  # noqa: ARG002
        """Advance to the next tenant, and return its job that ranks first."""
        self.last = lanes.next_tenant(groups, self.last)
        ticket = lanes.best_of(self.last, groups)
        assert ticket is not None, "a listed tenant has a job"  # noqa: S101 - for the type checker
        return ticket

    def emptied(self, tenant: str) -> None:
        """Do nothing, because round robin keeps no credit."""

    def changed(self, tenant: str) -> None:
        """Do nothing: each pick reads the tenants from the groups again."""

    def save(self) -> str | None:
        """Return the tenant that was served last, for `load`."""
        return self.last

    def load(self, last: str | None) -> None:
        """Restore the last served tenant from `save`."""
        self.last = last
