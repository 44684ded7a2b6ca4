"""Keeps track of the free pixels on one line of a picture, so that no label is drawn over another.

>>> room = Room(0, 100)
>>> room.take(40, 60)
>>> room.is_free(0, 40), room.is_free(30, 50)
(True, False)
>>> room.take_nearest(20, near=55)  # it gets the pixels from 60 to 80
70.0
"""

from math import inf
from typing import NamedTuple


class _PixelRange(NamedTuple):
    left: float
    right: float


class Room:
    """Tracks which pixels on one line of a picture are still free for labels.

    At first, all pixels from `left` to `right` are free.
    """

    def __init__(self, left: float, right: float) -> None:
        self._free = [_PixelRange(left, right)]

    def is_free(self, left: float, right: float) -> bool:
        """Return whether all pixels from `left` to `right` are free."""
        return any(free.left <= left and right <= free.right for free in self._free)

    def take(self, left: float, right: float) -> None:
        """Mark the pixels from `left` to `right` as used, whether or not they were free."""
        remains = []
        for free in self._free:
            before = _PixelRange(free.left, min(free.right, left))
            after = _PixelRange(max(free.left, right), free.right)
            remains += [part for part in (before, after) if part.left < part.right]
        self._free = remains

    def take_nearest(
        self, width: float, *, near: float, left: float = -inf, right: float = inf
    ) -> float | None:
        """Reserve `width` adjacent free pixels and return their center, or None if they don't fit.

        The pixels lie between `left` and `right`, with their center as close to `near` as possible.
        """
        candidates = []
        for free in self._free:
            leftmost_middle = max(free.left, left) + width / 2
            rightmost_middle = min(free.right, right) - width / 2
            if leftmost_middle <= rightmost_middle:
                candidates.append(min(max(near, leftmost_middle), rightmost_middle))
        if not candidates:
            return None

        middle = min(candidates, key=lambda candidate: abs(candidate - near))
        self.take(middle - width / 2, middle + width / 2)
        return middle
