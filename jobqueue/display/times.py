"""Formats timestamps and durations for display."""

from jobqueue.clock import utc_text
from jobqueue.wording import format_seconds

_MILLIS_IN = {"days": 86_400_000, "h": 3_600_000, "min": 60_000}
_WALL_TIMES = range(10**12, 10**13)  # the years 2001 to 2286


def duration(millis: int) -> str:
    """Format a duration in seconds, minutes, hours or days.

    A short duration is exact, because a lease with 1 ms left must not show as 0.

    >>> duration(1), duration(299_999), duration(300_000), duration(18_000_000)
    ('0.001 s', '299.999 s', '5 min', '5 h')
    """
    for unit, size in _MILLIS_IN.items():
        if millis >= 5 * size:
            return f"{round(millis / size):,} {unit}"
    return f"{format_seconds(millis, ',')} s"


def instant(millis: int) -> str:
    """Format a timestamp as a UTC date if it looks like wall-clock time, and otherwise in seconds.

    >>> instant(60_000), instant(1_800_000_000_000)
    ('60 s', '2027-01-15 08:00:00 UTC')
    """
    if millis in _WALL_TIMES:
        return utc_text(millis)
    return f"{format_seconds(millis, ',')} s"
