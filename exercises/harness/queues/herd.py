"""The goal of jitter, for the checks and the page's picture. A *herd* is many jobs that fail together."""

from bisect import bisect_left
from collections.abc import Iterable

HERD = 200
MOST_ALIKE = HERD // 4  # the maximum number of those jobs with the same delay
MOST_IN_A_WINDOW = HERD // 2  # the maximum number whose delays are within `WINDOW_MILLIS`
WINDOW_MILLIS = 10
SPREAD = "spread"  # the name of a `Mismatch` whose `got` lists the delays of the few jobs on the tape


def windows(waits: Iterable[int]) -> list[list[int]]:
    """Return, for each retry delay, all delays in the 10 ms window that starts at that delay.

    The windows overlap, because a fixed grid could split a cluster of delays.

    >>> windows([1_005, 995, 1_004])
    [[995, 1004], [1004, 1005], [1005]]
    """
    ordered = sorted(waits)
    return [ordered[first : bisect_left(ordered, wait + WINDOW_MILLIS)] for first, wait in enumerate(ordered)]
