"""A min-heap that can also remove any item, not only the smallest.

To remove an item from the middle of a heap, you would have to search for it. Instead the heap forgets its
key, and skips the stale entry when it reaches the top. Stale entries never outnumber the others by more than
a constant, so the heap stays small, however long it's used.
"""

from collections.abc import Iterable, Iterator
from heapq import heapify, heappop, heappush
from typing import Any, Generic, TypeVar

T = TypeVar("T")

_EXTRA_STALE_ENTRIES = 16


class IndexedHeap(Generic[T]):
    """A min-heap of items with comparable keys, in which each operation takes amortized O(log n) time.

    `keys` has the key of each item in it. `heap` may have stale entries, too, none smaller than its first.

    >>> line = IndexedHeap()
    >>> line.put("b", 2)
    >>> line.put("a", 1)
    >>> line.first()
    (1, 'a')
    >>> line.drop("a")
    >>> line.first()
    (2, 'b')
    """

    def __init__(self) -> None:
        self.heap: list[tuple[Any, T]] = []
        self.keys: dict[T, Any] = {}

    def __len__(self) -> int:
        return len(self.keys)

    def put(self, item: T, key: Any) -> None:
        """Add an item with this key, or change its key if it's already in the heap."""
        self.keys[item] = key
        heappush(self.heap, (key, item))
        if len(self.heap) > 2 * len(self.keys) + _EXTRA_STALE_ENTRIES:
            self._rebuild()

    def drop(self, item: T) -> None:
        """Remove an item if it's in the heap."""
        if self.keys.pop(item, None) is not None and (
            len(self.heap) > 2 * len(self.keys) + _EXTRA_STALE_ENTRIES
        ):
            self._rebuild()

    def key_of(self, item: T) -> Any:
        """Return an item's key, or None if the item isn't in the heap."""
        return self.keys.get(item)

    def items(self) -> Iterable[tuple[Any, T]]:
        """Return all keys with their items, in no order."""
        return ((key, item) for item, key in self.keys.items())

    def before(self, key: Any) -> Iterator[T]:
        """Yield the items with smaller keys, in no order, without looking at the others.

        No entry of a heap is smaller than its parent, so whole subtrees are skipped. An item that was removed
        and added again is yielded only once.
        """
        indexes = [0]
        yielded = set()
        while indexes:
            index = indexes.pop()
            if index >= len(self.heap) or not self.heap[index][0] < key:
                continue
            entry_key, item = self.heap[index]
            if item not in yielded and self.keys.get(item) == entry_key:
                yielded.add(item)
                yield item
            indexes += [2 * index + 1, 2 * index + 2]  # its two children

    def ordered(self) -> Iterator[tuple[Any, T]]:
        """Yield (key, item) pairs in ascending order.

        The first few are cheap, however large the heap is.
        """
        # A second heap has the entries whose parents have been yielded, each with its place in the first.
        candidates = [(*self.heap[0], 0)] if self.heap else []
        yielded = set()
        while candidates:
            key, item, index = heappop(candidates)
            if item not in yielded and self.keys.get(item) == key:
                yielded.add(item)
                yield key, item
            for child in (2 * index + 1, 2 * index + 2):
                if child < len(self.heap):
                    heappush(candidates, (*self.heap[child], child))

    def first(self) -> tuple[Any, T] | None:
        """Return the smallest key and its item without removing them, or None if the heap is empty."""
        heap = self.heap
        # An entry is (key, item). It's stale if the item was dropped, or has another key now.
        while heap and self.keys.get(heap[0][1]) != heap[0][0]:
            heappop(heap)
        return heap[0] if heap else None

    def _rebuild(self) -> None:
        """Rebuild the heap without its stale entries.

        This takes n steps, but happens only after at least n changes.
        """
        self.heap = [(key, item) for item, key in self.keys.items()]
        heapify(self.heap)
