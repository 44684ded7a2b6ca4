"""A heap that can also remove items from its middle; the smallest key comes first.

To remove an item from the middle of a heap, you would have to search for it. Instead the heap forgets its
key, and skips the stale entry when it reaches the top. Stale entries never outnumber the others by more than
a constant, so the heap stays small, however long it's used.
"""

from collections.abc import Iterable, Iterator
from heapq import heapify, heappop, heappush
from typing import Any, Generic, TypeVar

T = TypeVar("T")

_STALE_ALLOWED = 16


class IndexedHeap(Generic[T]):
    """Items with comparable keys, smallest key first; O(log n) for each operation, averaged over many.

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
        """Add an item, or move it to the place of its new key."""
        self.keys[item] = key
        heappush(self.heap, (key, item))
        if len(self.heap) > 2 * len(self.keys) + _STALE_ALLOWED:
            self._rebuild()

    def drop(self, item: T) -> None:
        """Remove an item; if it isn't in the heap, nothing happens."""
        if self.keys.pop(item, None) is not None and (len(self.heap) > 2 * len(self.keys) + _STALE_ALLOWED):
            self._rebuild()

    def key_of(self, item: T) -> Any:
        """Return the key of an item; None if it isn't in the heap."""
        return self.keys.get(item)

    def items(self) -> Iterable[tuple[Any, T]]:
        """Return all keys with their items, in no order."""
        return ((key, item) for item, key in self.keys.items())

    def before(self, key: Any) -> Iterator[T]:
        """Yield the items with smaller keys, in no order, without looking at the others.

        No entry of a heap is smaller than its parent, so whole subtrees are skipped. An item that was removed
        and added again is yielded only once.
        """
        places = [0]
        yielded = set()
        while places:
            place = places.pop()
            if place >= len(self.heap) or not self.heap[place][0] < key:
                continue
            found, item = self.heap[place]
            if item not in yielded and self.keys.get(item) == found:
                yielded.add(item)
                yield item
            places += [2 * place + 1, 2 * place + 2]  # its two children

    def ordered(self) -> Iterator[tuple[Any, T]]:
        """Yield the items in order with their keys; the first few cost little, however many there are."""
        # A second heap has the entries whose parents have been yielded, each with its place in the first.
        coming = [(*self.heap[0], 0)] if self.heap else []
        yielded = set()
        while coming:
            key, item, place = heappop(coming)
            if item not in yielded and self.keys.get(item) == key:
                yielded.add(item)
                yield key, item
            for below in (2 * place + 1, 2 * place + 2):
                if below < len(self.heap):
                    heappush(coming, (*self.heap[below], below))

    def first(self) -> tuple[Any, T] | None:
        """Return the smallest key with its item, without removing them; None if the heap is empty."""
        heap = self.heap
        # An entry is (key, item). It's stale if the item was dropped, or has another key now.
        while heap and self.keys.get(heap[0][1]) != heap[0][0]:
            heappop(heap)
        return heap[0] if heap else None

    def _rebuild(self) -> None:
        """Rebuild the heap once most of it is stale: n steps, after at least n changes."""
        self.heap = [(key, item) for item, key in self.keys.items()]
        heapify(self.heap)
