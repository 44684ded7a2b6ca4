"""Decides which finished jobs the store in memory deletes, for `keep_finished` and `prune`.

The oldest go first. But a job with a request key is protected for `key_life_millis` after its submit: deleting
it would delete its key, and a producer that repeats its request would get a second job.

For example, J1 (protected), J2 and J3 finish in this order, and `keep` is 1. Then J2 is deleted immediately,
and J1 when its protection ends. `SURPLUS` in `stores/statements.py` is the same rule for a database.
"""

from bisect import bisect_left
from collections import deque
from collections.abc import Iterator
from itertools import count

from jobqueue.model import Job
from jobqueue.scheduling.indexed_heap import IndexedHeap


class Retention:
    """Tracks the finished jobs by number, to decide which of them can be deleted.

    A job is "protected" from deletion while its request key is valid. Its "place" is its position in the order
    of finishing. Each job is in `_never_protected`, in `_protected`, or after that in `_once_protected`.
    """

    def __init__(self, key_life_millis: int) -> None:
        self._key_life_millis = key_life_millis
        self._places = count()
        self._place_of: dict[int, int] = {}  # of every finished job
        self._never_protected: deque[int] = deque()  # oldest first; `_find_oldest_deletable` skips dropped ones
        self._once_protected: IndexedHeap[int] = IndexedHeap()  # by place
        self._protected: IndexedHeap[int] = IndexedHeap()  # by the instant at which the protection ends
        self._protected_places: list[int] = []  # the places of the same jobs, sorted

    def __len__(self) -> int:
        return len(self._place_of)

    def newest(self) -> Iterator[int]:
        """Yield the numbers of the finished jobs, newest first."""
        return reversed(self._place_of)

    def may_forget(self, job: Job, now: int) -> bool:
        """Return whether a job can be deleted because it has no request key, or its key has expired."""
        return job.request_key is None or self._compute_key_expiry(job) <= now

    def add(self, job: Job, now: int) -> None:
        """Remember a job that has finished."""
        place = next(self._places)
        self._place_of[job.number] = place
        # The first test saves a call for the usual job.
        if job.request_key is None or self.may_forget(job, now):
            self._never_protected.append(job.number)
        else:
            self._protected.put(job.number, (self._compute_key_expiry(job), job.number))
            self._protected_places.append(place)

    def drop(self, number: int) -> None:
        """Stop tracking a job, even if its request key is still valid.

        Replaying an event log can require that.
        """
        if number in self._place_of:
            self._end_deletion_protection(number)
            self._once_protected.drop(number)
            del self._place_of[number]

    def surplus(self, keep: int, now: int) -> Iterator[int]:
        """Yield the numbers of the deletable jobs that are older than the newest `keep`.

        The caller must `drop` each job.
        """
        while first := self._protected.first():
            (protected_until, _), number = first
            if protected_until > now:
                break
            self._end_deletion_protection(number)
            self._once_protected.put(number, self._place_of[number])

        while (oldest := self._find_oldest_deletable()) is not None and self._count_newer_jobs(oldest) >= keep:
            yield oldest

    def _find_oldest_deletable(self) -> int | None:
        """Return the number of the earliest finished job without a valid request key, or None."""
        while self._never_protected and self._never_protected[0] not in self._place_of:
            self._never_protected.popleft()
        candidates = []
        if self._never_protected:
            candidates.append(self._never_protected[0])
        if first := self._once_protected.first():
            _, number = first
            candidates.append(number)
        return min(candidates, key=self._place_of.__getitem__, default=None)

    def _count_newer_jobs(self, oldest_deletable: int) -> int:
        """Return how many jobs finished after the oldest deletable job.

        Older jobs remain only because their request keys are still valid. If they counted toward the number of
        finished jobs to keep, newer jobs would be deleted in their place.
        """
        older = bisect_left(self._protected_places, self._place_of[oldest_deletable])
        return len(self) - 1 - older

    def _compute_key_expiry(self, job: Job) -> int:
        return job.submitted_at + self._key_life_millis

    def _end_deletion_protection(self, number: int) -> None:
        """Remove a job, if present, from the jobs that a request key protects from deletion."""
        if self._protected.key_of(number) is not None:
            self._protected.drop(number)
            del self._protected_places[bisect_left(self._protected_places, self._place_of[number])]
