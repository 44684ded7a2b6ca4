"""Holds the ready jobs in lanes, which are heaps with one (band, tenant, type, first attempt or retry) each.

A pause, a limit or a budget holds back a whole lane, so there's never a search.
Lanes of the same band, type and kind form a group, and each poll checks the group's limits. A tenant at its
limit leaves its groups immediately, and returns when one of its leases ends.

For example, the group ("N", "mail", first attempts) has one lane for each tenant with such jobs. A lane's head
is its best job, the one with the smallest rank (sort key). `LaneSchedule` keeps a `Lanes` up to date, and the
schedulers read it to pick a job.
"""

from bisect import bisect_right, insort
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from jobqueue.model import BANDS
from jobqueue.scheduling.indexed_heap import IndexedHeap

MANY_GROUPS = 32
"""Above this many groups, a poll for all types reads one merged summary per band instead of every group."""

_BAND_RETRY_PAIRS = [(band, is_retry) for band in BANDS for is_retry in (False, True)]
"""Every (band, is_retry) pair: the groups that one job type can have."""

NameFilter = frozenset[str] | None
"""Which types, or tenants, a poll asks for; None for all."""


class GroupKey(NamedTuple):
    """The band, job type and retry flag that all jobs in a `Group` share."""

    band: str
    type: str
    is_retry: bool


@dataclass(frozen=True, slots=True)
class Ticket:
    """The scheduler's record of one ready job.

    The job with the smallest `rank` goes first. The last element of a rank is the job's number.
    """

    number: int
    group: GroupKey
    tenant: str
    cost: int
    rank: tuple[int, ...]


class Group:
    """The ready jobs that share a band, type and retry flag, in one heap (a "lane") per tenant.

    Tenants that can be served are indexed twice: by name in `names`, and by their best job's sort key in
    `heads`.
    """

    def __init__(self) -> None:
        self.lanes: dict[str, IndexedHeap[Any]] = {}
        self.names: list[str] = []
        self.heads: IndexedHeap[str] = IndexedHeap()

    def show(self, tenant: str) -> None:
        """Let the scheduler pick this tenant's jobs, by indexing the tenant under its first job's sort key.

        If the tenant has no job in this group, remove it from the indexes instead.
        """
        head = self.lanes[tenant].first() if tenant in self.lanes else None
        if head is None:
            self.hide(tenant)
            self.lanes.pop(tenant, None)
            return
        best_rank, _ = head
        if self.heads.key_of(tenant) is None:
            insort(self.names, tenant)
        if self.heads.key_of(tenant) != best_rank:
            self.heads.put(tenant, best_rank)

    def only(self, tenants: Iterable[str]) -> "Group":
        """Return a temporary group that has only these tenants' jobs."""
        part = Group()
        for tenant in sorted(tenants):
            head = self.heads.key_of(tenant)
            if head is not None:
                part.lanes[tenant] = self.lanes[tenant]
                part.names.append(tenant)
                part.heads.put(tenant, head)
        return part

    def hide(self, tenant: str) -> None:
        """Remove a tenant from the indexes so that picks skip it, but keep its jobs."""
        if self.heads.key_of(tenant) is not None:
            self.heads.drop(tenant)
            self.names.pop(bisect_right(self.names, tenant) - 1)


class Lanes:
    """All ready jobs of a queue, in one heap (a "lane") per band, tenant, type and retry flag.

    This class doesn't track time, limits or turns. Its caller closes and opens tenants.

    Args:
        uses_summaries: whether many polls will come, so that one merged index per band pays off.
    """

    def __init__(self, *, uses_summaries: bool = True) -> None:
        self._uses_summaries = uses_summaries
        self.tickets: dict[int, Ticket] = {}
        self.ready = Counter[tuple[str, str]]()  # by band and tenant
        self._groups: dict[GroupKey, Group] = {}
        self._groups_of: dict[str, set[GroupKey]] = {}  # by tenant, where it has jobs
        self._closed: set[str] = set()
        # By band, all its groups merged into one; None until `summaries` builds them. There, a tenant's lane
        # doesn't hold jobs: it holds the keys of the tenant's groups, each ranked by its best job.
        self._summaries: dict[str, Group] | None = None

    def add(self, ticket: Ticket) -> None:
        """Add a ready job to the heap for its band, tenant, type and retry flag."""
        self.tickets[ticket.number] = ticket
        self.ready[ticket.group.band, ticket.tenant] += 1
        group = self._groups.setdefault(ticket.group, Group())
        group.lanes.setdefault(ticket.tenant, IndexedHeap()).put(ticket.number, ticket.rank)
        self._groups_of.setdefault(ticket.tenant, set()).add(ticket.group)
        if ticket.tenant not in self._closed:
            self._index_tenant(ticket.group, ticket.tenant)

    def remove(self, number: int) -> Ticket | None:
        """Remove a ready job and return its `Ticket`, or None if no ready job has this number."""
        ticket = self.tickets.pop(number, None)
        if ticket is None:
            return None
        band_and_tenant = (ticket.group.band, ticket.tenant)
        self.ready[band_and_tenant] -= 1
        if not self.ready[band_and_tenant]:
            del self.ready[band_and_tenant]
        group = self._groups[ticket.group]
        lane = group.lanes[ticket.tenant]
        lane.drop(number)
        if not lane:
            self._delete_empty_lane(group, ticket)
        elif ticket.tenant not in self._closed:
            self._index_tenant(ticket.group, ticket.tenant)
        return ticket

    def close(self, tenant: str) -> None:
        """Exclude a tenant's jobs from picks until `open` is called."""
        self._closed.add(tenant)
        for key in self._groups_of.get(tenant, ()):
            self._groups[key].hide(tenant)
            self._update_merged_band_index(key, tenant)

    def open(self, tenant: str) -> None:
        """Make a closed tenant's jobs available to picks again."""
        if tenant not in self._closed:
            return
        self._closed.remove(tenant)
        for key in self._groups_of.get(tenant, ()):
            self._index_tenant(key, tenant)

    def _index_tenant(self, key: GroupKey, tenant: str) -> None:
        """Index a tenant by its first job's sort key, both in the group `key` and in the whole band's index."""
        self._groups[key].show(tenant)
        self._update_merged_band_index(key, tenant)

    def _update_merged_band_index(self, key: GroupKey, tenant: str) -> None:
        """Update the merged index of a band's jobs after a tenant's jobs in the group `key` have changed.

        Do nothing if `summaries` hasn't built that index.
        """
        if self._summaries is None:
            return
        summary = self._summaries.setdefault(key.band, Group())
        head = self._groups[key].heads.key_of(tenant)
        if head is not None:
            summary.lanes.setdefault(tenant, IndexedHeap()).put(key, head)
        elif tenant in summary.lanes:
            summary.lanes[tenant].drop(key)
        summary.show(tenant)

    # -- finding -----------------------------------------------------------------------------------------

    def all(self) -> Iterator[tuple[GroupKey, str]]:
        """Yield (group key, tenant) for every heap of ready jobs, even for tenants excluded from picks."""
        for key, group in self._groups.items():
            for tenant in group.lanes:
                yield key, tenant

    def groups(self, types: NameFilter = None) -> list[tuple[GroupKey, Group]]:
        """Return the groups that have jobs of a tenant that isn't excluded from picks, with their keys.

        If `types` is given, return only the groups of those job types.
        """
        found: Iterable[tuple[GroupKey, Group]] = self._groups.items()
        # Look up the groups that these types could have, if that's less work than checking every group.
        if types is not None and len(types) * len(_BAND_RETRY_PAIRS) < len(self._groups):
            keys = (GroupKey(band, type_, is_retry) for band, is_retry in _BAND_RETRY_PAIRS for type_ in types)
            found = ((key, self._groups[key]) for key in keys if key in self._groups)
        return [(key, group) for key, group in found if group.names and (types is None or key.type in types)]

    def summaries(self) -> Mapping[str, Group] | None:
        """Return one merged group per band, which makes picks faster when there are many groups.

        Return None if `uses_summaries` is off, or until there are more than `MANY_GROUPS` groups.
        """
        if self._summaries is None and self._uses_summaries and len(self._groups) > MANY_GROUPS:
            self._summaries = {}
            for key, group in self._groups.items():
                for tenant in group.names:
                    self._update_merged_band_index(key, tenant)
        return self._summaries

    @staticmethod
    def next_tenant(groups: Iterable[Group], after: str | None) -> str:
        """Return the tenant whose name follows `after`, wrapping around. Every group must have a tenant."""
        following = []
        first = []
        for group in groups:
            index = 0 if after is None else bisect_right(group.names, after)
            if index < len(group.names):
                following.append(group.names[index])
            first.append(group.names[0])
        return min(following or first)

    def best(self, groups: Iterable[Group]) -> Ticket:
        """Return the job that ranks first in these groups, which must contain a job."""
        heads = [head for group in groups if (head := group.heads.first()) is not None]
        best_rank, _tenant = min(heads)
        return self.tickets[best_rank[-1]]  # a rank ends in the job's number

    def best_of(self, tenant: str, groups: Iterable[Group]) -> Ticket | None:
        """Return the tenant's job that ranks first in these groups, or None if none is available."""
        ranks = [rank for group in groups if (rank := group.heads.key_of(tenant)) is not None]
        return self.tickets[min(ranks)[-1]] if ranks else None

    def _delete_empty_lane(self, group: Group, ticket: Ticket) -> None:
        """Delete a tenant's empty heap and its index entries, so that past tenants and types use no memory."""
        group.hide(ticket.tenant)
        self._update_merged_band_index(ticket.group, ticket.tenant)
        del group.lanes[ticket.tenant]
        if not group.lanes:
            del self._groups[ticket.group]
        group_keys = self._groups_of[ticket.tenant]
        group_keys.discard(ticket.group)
        if not group_keys:
            del self._groups_of[ticket.tenant]
            self._closed.discard(ticket.tenant)  # adding a job of this tenant closes it again if necessary
