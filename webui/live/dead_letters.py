"""All dead letters that match a filter, in groups by cause, shared by all viewers.

Reading every error takes long, so it's done once. Only a redrive changes a dead letter, so an update reads just
each job's number and version, and then the errors of the jobs that are new. Each batch of errors is read in a
transaction of its own, which lets this process's workers in between.
"""

import threading
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache, lru_cache
from hashlib import sha256
from typing import NamedTuple

from jobqueue import JobStatus, Stats
from jobqueue.arguments import MAX_INTEGER
from jobqueue.store import Search
from webui.live.causes import mask_numbers_and_ids
from webui.live.served_queue import ServedQueue

READ_BATCH_SIZE = 2000
MAX_CACHED_FILTERS = 8
"""How many filters have their groups cached."""


class Cause(NamedTuple):
    """The reason why jobs died, made up of their `dead_reason` and the pattern of their last error."""

    reason: str
    pattern: str

    @property
    def key(self) -> str:
        """A short hash that identifies this cause in a URL, and is the same in every process."""
        return sha256(f"{self.reason} {self.pattern}".encode()).hexdigest()[:16]


@dataclass(slots=True)
class DeadLetterGroup:
    """A group of dead letters, with their job numbers in ascending order and their counts by type."""

    cause: Cause | None = None  # None for all causes together
    numbers: list[int] = field(default_factory=list)
    types: Counter[str] = field(default_factory=Counter)

    def list_numbers_before(self, before: int | None, most: int) -> list[int]:
        """Return the highest job numbers below `before`, at most `most` of them, in ascending order."""
        end = len(self.numbers) if before is None else bisect_left(self.numbers, before)
        return self.numbers[max(0, end - most) : end]


class Matches(NamedTuple):
    """The dead letters that match a filter, both as one group and grouped by cause.

    `by_cause` is keyed by `Cause.key`, and has the largest group first.
    """

    together: DeadLetterGroup
    by_cause: Mapping[str, DeadLetterGroup]

    def get_group(self, key: str | None) -> DeadLetterGroup:
        """Return the group for the cause with this key, which can be empty.

        If `key` is None, return all matching dead letters.
        """
        return self.together if key is None else self.by_cause.get(key, DeadLetterGroup())


class DeadLetters:
    """Finds and groups a queue's dead letters."""

    def __init__(self, queue: ServedQueue) -> None:
        self._queue = queue
        self._selection = lru_cache(MAX_CACHED_FILTERS)(_FilterCache)

    def matching(self, filters: Mapping[str, str], stats: Stats | None = None) -> Matches:
        """Return the dead letters that match the filters `type`, `tenant` and `q` (a search text), by cause.

        If the queue's statistics are passed as `stats`, a cached result is reused while they show no change to
        the dead letters.
        """
        selection = self._selection(filters.get("type"), filters.get("tenant"), filters.get("q"))
        state = None if stats is None else _compute_change_marker(stats)
        with selection.lock:  # a second viewer waits for the first one's result
            if state is None or state != selection.state:
                selection.update(self._queue)
                selection.state = state
            return selection.matches


def _compute_change_marker(stats: Stats) -> tuple[int, ...]:
    """Return a tuple that changes whenever a job dies, or a dead letter is redriven or deleted."""
    ages = stats.dead_ages_millis
    return len(ages), stats.redrives, stats.at - ages[-1] if ages else 0


class _FilterCache:
    """The cached dead letters that match one filter."""

    def __init__(self, type_: str | None, tenant: str | None, text: str | None) -> None:
        self.lock = threading.Lock()
        self.state: tuple[int, ...] | None = None
        self.matches = Matches(DeadLetterGroup(), {})
        self._search = Search(JobStatus.DEAD, type_, tenant, limit=MAX_INTEGER)
        self._text = text
        self._versions: dict[int, int] = {}  # by job number, also of those that don't have the text
        self._kinds: dict[int, tuple[Cause, str]] = {}  # the cause and type of each that matches

    def update(self, queue: ServedQueue) -> None:
        """Update the cached dead letters from the queue.

        If the store fails halfway, the cache is unchanged.
        """
        versions = dict(queue._list_job_redrive_counts(self._search))  # noqa: SLF001 - it isn't public
        if versions == self._versions:
            return
        new = [number for number, version in versions.items() if self._versions.get(number) != version]
        kinds = self._read_causes_and_types(queue, new)

        for number in (*new, *(self._versions.keys() - versions.keys())):
            self._kinds.pop(number, None)
        self._kinds |= kinds
        self._versions = versions
        self.matches = _group_by_cause(self._kinds)

    def _read_causes_and_types(self, queue: ServedQueue, numbers: list[int]) -> dict[int, tuple[Cause, str]]:
        pattern = lru_cache(READ_BATCH_SIZE)(mask_numbers_and_ids)
        # Equal kinds share one object, or each dead letter would keep a copy of its pattern.
        kind = cache(lambda reason, text, type_: (Cause(reason, text), type_))
        kinds = {}
        for first in range(0, len(numbers), READ_BATCH_SIZE):
            deaths = queue._list_death_causes(numbers[first : first + READ_BATCH_SIZE], self._text)  # noqa: SLF001
            for number, type_, reason, error in deaths:
                kinds[number] = kind(reason, pattern(error), type_)
        return kinds


def _group_by_cause(kinds: Mapping[int, tuple[Cause, str]]) -> Matches:
    by_kind = defaultdict(list)
    for number, kind in kinds.items():
        by_kind[kind].append(number)

    groups = {cause: DeadLetterGroup(cause) for cause, _ in by_kind}
    for (cause, type_), numbers in by_kind.items():
        groups[cause].numbers += numbers
        groups[cause].types[type_] = len(numbers)
    for group in groups.values():
        group.numbers.sort()

    largest_first = sorted(groups, key=lambda cause: (-len(groups[cause].numbers), cause))
    return Matches(
        DeadLetterGroup(numbers=sorted(kinds)), {cause.key: groups[cause] for cause in largest_first}
    )
