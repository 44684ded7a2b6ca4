"""The options of a queue, all off by default, and the retention of finished jobs."""

from bisect import bisect_left
from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import count
from types import NoneType
from typing import Any

from jobqueue.arguments import check_instance, check_integer
from jobqueue.lifecycle import Lifecycle
from jobqueue.model import Job
from jobqueue.retry import Jitter, RetryBudget, RetryPolicy, RetryRule
from jobqueue.scheduling import DispatchLimit, Limits, StrictPriority, WeightedBands
from jobqueue.scheduling.indexed_heap import IndexedHeap
from jobqueue.scheduling.limits import ActiveLimits
from jobqueue.scheduling.schedule import LaneSchedule, Scheduler, schedule_for
from jobqueue.scheduling.strict import PlainSchedule


@dataclass(frozen=True, slots=True)
class QueueOptions:
    """The arguments of `JobQueue` apart from its clock and its log; its docstring explains each."""

    policy: RetryPolicy
    scheduler: Scheduler
    limits: Limits
    jitter: Jitter | None
    retry_budget: RetryBudget | None
    dispatch_limit: DispatchLimit | None
    max_run_millis: int | None
    keep_finished: int | None
    key_life_millis: int
    lifecycle: type[Lifecycle]

    def __post_init__(self) -> None:
        """Refuse values of the wrong type, before anything depends on them."""
        for name, value, *kinds in (
            ("policy", self.policy, RetryPolicy),
            ("scheduler", self.scheduler, StrictPriority, WeightedBands),
            ("limits", self.limits, Limits),
            ("jitter", self.jitter, Jitter, NoneType),
            ("retry_budget", self.retry_budget, RetryBudget, NoneType),
            ("dispatch_limit", self.dispatch_limit, DispatchLimit, NoneType),
        ):
            check_instance(name, value, *kinds)
        if self.keep_finished is not None:
            check_integer("keep_finished", self.keep_finished, low=0)
        if self.max_run_millis is not None:
            check_integer("max_run_millis", self.max_run_millis, low=1)
        check_integer("key_life_millis", self.key_life_millis, low=0)

    def again(self) -> Mapping[str, Any]:
        """Return these options as keyword arguments, to create another queue like this one."""
        return {name: getattr(self, name) for name in self.__slots__}

    def new_lifecycle(self) -> Lifecycle:
        """Return the rules of a queue with these options."""
        return self.lifecycle(RetryRule(self.policy, self.jitter), self.max_run_millis)

    def schedule(self) -> PlainSchedule | LaneSchedule:
        """Return the simplest schedule that supports these options."""
        return schedule_for(self.scheduler, ActiveLimits(self.limits, self.retry_budget, self.dispatch_limit))


class Retention:
    """Tracks finished jobs in finishing order, to decide which to delete first.

    A job is protected ("bound") for `key_life_millis` after its submit if it has a request key.

    Deleting the job would delete its key, and a producer that repeats its request would get a second job.

    Each job is in one of three places: `_free` if it was deletable when it finished, `_bound` while its key
    protects it, and `_freed` after that. A job's "place" is its position in the order of finishing.
    """

    def __init__(self, key_life_millis: int) -> None:
        self._key_life_millis = key_life_millis
        self._order = count()
        self._finished_as: dict[int, int] = {}  # job number -> place in the order of finishing
        self._free: deque[int] = deque()  # jobs that were never bound, oldest first; some may be gone since
        self._freed: IndexedHeap[int] = IndexedHeap()  # jobs whose key's life has ended, by their places
        self._bound: IndexedHeap[int] = IndexedHeap()  # bound jobs, by the instant at which that ends
        self._bound_places: list[int] = []  # their places, in order

    def __len__(self) -> int:
        return len(self._finished_as)

    def may_forget(self, job: Job, now: int) -> bool:
        """Return whether a job can be deleted: it has no request key, or the key's life has ended."""
        return job.request_key is None or self._free_at(job) <= now

    def add(self, job: Job, now: int) -> None:
        """Remember a job that has finished."""
        place = self._finished_as[job.number] = next(self._order)
        if job.request_key is None or self.may_forget(job, now):
            self._free.append(job.number)
        else:
            self._bound.put(job.number, (self._free_at(job), job.number))
            self._bound_places.append(place)

    def drop(self, number: int) -> None:
        """Stop tracking a job, even if its request key still protects it, as a replay requires."""
        if number in self._finished_as:
            self._unbind(number)
            self._freed.drop(number)
            del self._finished_as[number]

    def surplus(self, keep: int, now: int) -> Iterator[int]:
        """Yield the numbers of the deletable jobs beyond the newest `keep`; the caller must `drop` each."""
        while first := self._bound.first():
            (free_at, _), number = first
            if free_at > now:
                break
            self._unbind(number)
            self._freed.put(number, self._finished_as[number])
        while (oldest := self._oldest()) is not None and self._newer_than(self._finished_as[oldest]) >= keep:
            yield oldest

    def _oldest(self) -> int | None:
        """Return the number of the earliest finished job that can be deleted; None if there is none."""
        while self._free and self._free[0] not in self._finished_as:
            self._free.popleft()  # it has been deleted since
        candidates = []
        if self._free:
            candidates.append(self._free[0])
        if first := self._freed.first():
            _, number = first
            candidates.append(number)
        return min(candidates, key=self._finished_as.__getitem__, default=None)

    def _free_at(self, job: Job) -> int:
        """Return the instant at which a job's request key stops protecting it."""
        return job.submitted_at + self._key_life_millis

    def _unbind(self, number: int) -> None:
        if self._bound.key_of(number) is not None:
            self._bound.drop(number)
            del self._bound_places[bisect_left(self._bound_places, self._finished_as[number])]

    def _newer_than(self, place: int) -> int:
        """Return how many jobs finished after `place`, the position of the oldest deletable job.

        If old jobs that their keys protect counted towards `keep`, they would push out the new ones.
        """
        return len(self) - 1 - bisect_left(self._bound_places, place)
