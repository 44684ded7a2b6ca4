"""Strict priority, which always delivers the highest-priority ready job next and ignores tenants.

`rank` is the order, and `PlainSchedule` keeps the ready jobs of a queue with default options in it. Neither
knows about time or leases: the store adds a job when it becomes ready, and removes it when it no longer is.
"""

import heapq
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from typing import Generic, TypeVar

from jobqueue.model import BANDS, Job, Outcome, band_of
from jobqueue.scheduling.indexed_heap import IndexedHeap
from jobqueue.scheduling.lanes import Group, Lanes, NameFilter, Ticket

Rank = tuple[int, int, int]
Key = tuple[int, int, int, Job]
"""A job's key in a heap: its `Rank`, then the job itself, so that `key[-1]` gives its type and tenant."""


def rank(priority: int, run_at: int, number: int) -> Rank:
    """Return a ready job's sort key, for highest priority, then earliest run_at, then submission order.

    >>> rank(5, 900, 2) < rank(0, 100, 1), rank(0, 100, 1) < rank(0, 100, 2)
    (True, True)
    """
    return (-priority, run_at, number)


@dataclass(frozen=True, slots=True)
class StrictPriority:
    """The default scheduler of a `JobQueue`: highest priority, then earliest run_at, then submission order."""

    aging_millis: None = None

    def begin(self) -> "StrictTurns":
        """Return the stateless object that picks jobs for one queue."""
        return StrictTurns()

    def promised_share(self) -> Mapping[str, float]:
        """Return an empty mapping: strict priority gives no band a target share."""
        return {}


Line = tuple[str, str]
"""The pair (tenant, type), which names one heap of ready jobs."""

MAX_COUNTED_JOBS = 1000
"""How many jobs ahead of a job `why_not` counts at most, so that a long line doesn't make it slow."""

IsExhausted = Callable[[int], bool]
"""Takes a ready job's number; returns whether the job has no attempts left, and so won't be delivered."""


class PlainSchedule:
    """A strict-priority schedule without limits, in which only a paused type holds a job back.

    All ready jobs are in one heap. Extra heaps ("lines") by type, or by tenant and type, are built at their
    first use, such as a filtered poll or a poll during a pause. Most queues never need them.
    """

    aging_millis = None
    keeps_credit = False
    depends_on_order = False

    def __init__(self) -> None:
        self.paused: set[str] = set()
        self._ready: IndexedHeap[int] = IndexedHeap()
        self._by_type: StrictLines[str] | None = None
        self._by_tenant: StrictLines[Line] | None = None
        self.handed_out = dict.fromkeys(BANDS, 0)

    def add(self, job: Job, now: int) -> None:  # noqa: ARG002
        """Add a ready job, ordered by highest priority, then earliest run_at, then submission order."""
        key = (*rank(job.priority, job.run_at, job.number), job)  # ranks differ, so jobs are never compared
        self._ready.put(job.number, key)
        if self._by_type is not None:
            self._by_type.add(job.number, job.type, key)
        if self._by_tenant is not None:
            self._by_tenant.add(job.number, (job.tenant, job.type), key)

    def remove(self, job: Job) -> None:
        """Remove a job that is no longer ready."""
        self._ready.drop(job.number)
        if self._by_type is not None:
            self._by_type.remove(job.number, job.type)
        if self._by_tenant is not None:
            self._by_tenant.remove(job.number, (job.tenant, job.type))

    def begin_instant(self, at: int) -> None:
        """Do nothing: under strict priority, the order of simultaneous changes doesn't matter."""

    def end_instant(self) -> None:
        """Do nothing, because `begin_instant` defers no work in this schedule."""

    def next_age_at(self, job: Job, now: int) -> int | None:  # noqa: ARG002
        """Return None: strict priority has no aging."""
        return None

    def pick(self, types: NameFilter, tenants: NameFilter) -> int | None:
        """Return the number of the best ready job of these types and tenants, skipping paused types."""
        if types is None and tenants is None and not self.paused:
            # A heap's entries are (key, job number).
            first = self._ready.first()
            return None if first is None else first[1]
        lines = self._get_heaps_by_type()
        open_types = [name for name in (lines.names() if types is None else types) if name not in self.paused]
        if tenants is None:
            return lines.pick(open_types)
        return self._get_heaps_by_tenant().pick([(tenant, name) for tenant in tenants for name in open_types])

    def _get_heaps_by_type(self) -> "StrictLines[str]":
        if self._by_type is None:
            self._by_type = StrictLines()
            for key, number in self._ready.items():
                self._by_type.add(number, key[-1].type, key)
        return self._by_type

    def _get_heaps_by_tenant(self) -> "StrictLines[Line]":
        if self._by_tenant is None:
            self._by_tenant = StrictLines()
            for key, number in self._ready.items():
                self._by_tenant.add(number, (key[-1].tenant, key[-1].type), key)
        return self._by_tenant

    def started(self, job: Job) -> None:
        """Count a delivery for the job's band."""
        self.handed_out[band_of(job.priority)] += 1

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Do nothing: this schedule doesn't count running jobs."""

    def save(self) -> None:
        """Return None, because strict priority has no state to restore after a rollback.

        The counts for the statistics aren't restored, so they include a delivery that was rolled back.
        """

    def load(self, snapshot: object) -> None:
        """Do nothing: `save` keeps no state."""

    def blocked_by_budget(self, job: Job) -> bool:  # noqa: ARG002
        """Return False: this schedule has no retry budget."""
        return False

    def promised_share(self) -> Mapping[str, float]:
        """Return an empty mapping: strict priority gives no band a target share."""
        return {}

    def actual_share(self) -> Mapping[str, float]:
        """Return each band's share of the deliveries so far."""
        return shares(self.handed_out)

    def ready(self) -> Iterable[int]:
        """Return the numbers of all ready jobs, eligible or not, in no order."""
        return self._ready.keys

    def next_up(self, most: int, is_exhausted: IsExhausted) -> list[int]:
        """Return the numbers of the next `most` jobs that polls would get, in order."""
        best = self._get_heaps_by_type().best(self.paused)
        return list(islice((number for number in best if not is_exhausted(number)), most))

    def limits_reached(self) -> set[str]:
        """Return an empty set: there are no limits on running jobs."""
        return set()

    def why_not(self, job: Job, now: int, is_exhausted: IsExhausted) -> str | None:  # noqa: ARG002
        """Return a message that says the job's type is paused, or how many jobs are ahead of it.

        Return None if the job is next.
        """
        if job.type in self.paused:
            return f"type {job.type} is paused"
        before = self._get_heaps_by_type().before(job.number, job.type, self.paused)
        return place_in_line(counted(number for number in before if not is_exhausted(number)))


def shares(handed_out: Mapping[str, int]) -> dict[str, float]:
    """Return each band's share of the deliveries, or an empty dict before the first delivery."""
    total = sum(handed_out.values())
    return {band: handed_out.get(band, 0) / total for band in BANDS} if total else {}


def counted(numbers: Iterable[int]) -> int:
    """Return how many job numbers there are, but stop counting at `MAX_COUNTED_JOBS` + 1."""
    return sum(1 for _ in islice(numbers, MAX_COUNTED_JOBS + 1))


def place_in_line(before: int, whose: str = "") -> str | None:
    """Return a message that says how many jobs are ahead of a job, or None if `before` is 0.

    >>> place_in_line(2), place_in_line(1001, " of tenant acme")
    ('2 jobs come before it', 'more than 1000 jobs of tenant acme come before it')
    """
    if not before:
        return None
    if before > MAX_COUNTED_JOBS:
        return f"more than {MAX_COUNTED_JOBS} jobs{whose} come before it"
    if before == 1:
        return f"1 job{whose} comes before it"
    return f"{before} jobs{whose} come before it"


class StrictTurns:
    """The stateless job picker for a `LaneSchedule` under strict priority."""

    def pick(self, lanes: Lanes, open_groups: Mapping[str, Sequence[Group]]) -> Ticket | None:
        """Return the job that ranks first in the open groups, or None if there is no job."""
        groups = [group for band in open_groups.values() for group in band]
        return lanes.best(groups) if groups else None

    def emptied(self, band: str, tenant: str) -> None:
        """Do nothing: strict priority keeps no state per tenant."""

    def changed(self, band: str, tenant: str) -> None:
        """Do nothing: strict priority keeps no state per tenant."""

    def save(self) -> None:
        """Return None: there is no state to save."""

    def load(self, snapshot: object) -> None:
        """Do nothing: there is no state to restore."""


Name = TypeVar("Name", bound=Hashable)


class StrictLines(Generic[Name]):
    """Ready jobs in one heap ("line") per name, so that a poll for some types reads only their lines.

    The caller chooses what a name is: a type, or a (tenant, type) pair. No line is empty.
    """

    def __init__(self) -> None:
        self._lines: dict[Name, IndexedHeap[int]] = {}

    def add(self, number: int, name: Name, key: Key) -> None:
        """Add a job that became ready."""
        self._lines.setdefault(name, IndexedHeap()).put(number, key)

    def remove(self, number: int, name: Name) -> None:
        """Remove a job that was delivered or canceled, or isn't ready for another reason."""
        line = self._lines.get(name)
        if line is not None:
            line.drop(number)
            if line.first() is None:
                del self._lines[name]

    def names(self) -> Iterable[Name]:
        """Return the names of the heaps that contain a ready job."""
        return self._lines.keys()

    def pick(self, names: Iterable[Name]) -> int | None:
        """Return the number of the job that ranks first in the named heaps, without removing it.

        Return None if these heaps have no ready job.
        """
        heads = [self._lines[name].first() for name in names if name in self._lines]
        best = min((head for head in heads if head is not None), default=None)
        if best is None:
            return None
        _key, number = best
        return number

    def best(self, paused: Iterable[Name]) -> Iterator[int]:
        """Yield the numbers of the ready jobs in priority order, skipping paused types."""
        lines = (line.ordered() for name, line in self._lines.items() if name not in paused)
        return (number for _, number in heapq.merge(*lines))

    def before(self, number: int, name: Name, paused: Iterable[Name]) -> Iterator[int]:
        """Yield the numbers of the ready jobs ahead of job `number`, unordered, skipping paused types."""
        own = self._lines[name].key_of(number)
        return chain.from_iterable(
            line.before(own) for other, line in self._lines.items() if other not in paused
        )
