"""Finds a long time in which nothing happens, so that `time_axis.py` can give its room to the rest."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from jobqueue.simulation.drawing.rows import Row

_LEAST_SHARE = 2 / 3  # of the axis


class Lull(NamedTuple):
    """A stretch of time that is drawn as if it took only `drawn_millis`."""

    start: int
    end: int
    drawn_millis: int

    def left_out_before(self, at: int) -> int:
        """Return how many milliseconds the axis leaves out before an instant."""
        length = self.end - self.start
        passed = min(max(at - self.start, 0), length)
        return passed - passed * self.drawn_millis // length


def find_lull(rows: Sequence[Row], begin: int, end: int) -> Lull | None:
    """Return the lull that would take most of an axis, if there is one. It gets a third instead."""
    busy_until = begin
    for start, stop in sorted(_busy_times(rows)):
        length = start - busy_until
        if length > _LEAST_SHARE * (end - begin):
            return Lull(busy_until, start, drawn_millis=max(1, (end - begin - length) // 2))
        busy_until = max(busy_until, stop)
    return None


def _busy_times(rows: Sequence[Row]) -> Iterator[tuple[int, int]]:
    """Yield the start and end of all that must be drawn to scale. That's all but a job's wait for a poll."""
    for row in rows:
        yield from ((flag.start, flag.end) for flag in row.flags)
        yield from ((outage.start, outage.end) for outage in row.outages)
        for lane in row.lanes:
            yield from ((span.start, span.end) for span in lane.spans if span.look not in {"ready", "overdue"})
            yield from ((pin.at, pin.at) for pin in lane.pins)
