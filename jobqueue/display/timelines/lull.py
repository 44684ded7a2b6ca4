"""Finds a *lull*, a long period in which nothing happens, so that `time_axis.py` can draw it shorter."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from jobqueue.display.timelines.rows import Row

_MIN_AXIS_FRACTION = 2 / 3  # of the axis


class Lull(NamedTuple):
    """An idle period that is drawn as if it lasted only `drawn_millis`."""

    start: int
    end: int
    drawn_millis: int

    def left_out_before(self, at: int) -> int:
        """Return how many milliseconds of this idle period the axis omits before the time `at`."""
        length = self.end - self.start
        passed = min(max(at - self.start, 0), length)
        return passed - passed * self.drawn_millis // length


def find_lull(rows: Sequence[Row], begin: int, end: int) -> Lull | None:
    """Return an idle period that covers over two thirds of the time axis, or None if there is none.

    The period is shortened so that it's drawn on one third of the axis.
    """
    busy_until = begin
    for start, stop in sorted(_list_busy_periods(rows)):
        length = start - busy_until
        if length > _MIN_AXIS_FRACTION * (end - begin):
            return Lull(busy_until, start, drawn_millis=max(1, (end - begin - length) // 2))
        busy_until = max(busy_until, stop)
    return None


def _list_busy_periods(rows: Sequence[Row]) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each period or event that must be drawn to scale.

    That is everything except the periods in which a job is waiting for a poll.
    """
    for row in rows:
        yield from ((flag.start, flag.end) for flag in row.flags)
        yield from ((outage.start, outage.end) for outage in row.outages)
        for lane in row.lanes:
            yield from ((span.start, span.end) for span in lane.spans if span.look not in {"ready", "overdue"})
            yield from ((pin.at, pin.at) for pin in lane.pins)
