"""Formats times and durations for the live pages."""

from datetime import UTC, datetime, timedelta
from itertools import pairwise

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_UNITS = (("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1000))
_TEN_SECONDS = 10_000


def format_utc(millis: int) -> str:
    """Format milliseconds since 1970 as a date and time in UTC, to the second.

    >>> format_utc(1627824019123)
    '2021-08-01 13:20:19Z'
    """
    instant = _convert_to_datetime(millis)
    if instant is None:
        return f"{millis} ms"
    return f"{instant.year:04}-{instant:%m-%d %H:%M:%S}Z"  # %Y doesn't pad early years on every system


def format_iso(millis: int) -> str:
    """Format milliseconds since 1970 as ISO 8601 in UTC, or return "" if there is no such date.

    >>> format_iso(1627824019123)
    '2021-08-01T13:20:19.123Z'
    """
    instant = _convert_to_datetime(millis)
    return "" if instant is None else instant.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def format_duration(millis: int) -> str:
    """Format a duration in its two largest units.

    >>> format_duration(950), format_duration(12_400), format_duration(3_725_000), format_duration(200_000_000)
    ('0.9 s', '12 s', '1 h 2 min', '2 d 7 h')
    """
    if millis < 0:
        return f"-{format_duration(-millis)}"
    if millis < _TEN_SECONDS:
        return f"{millis // 100 / 10} s"
    for (unit, unit_millis), (small_unit, small_unit_millis) in pairwise(_UNITS):
        count, rest = divmod(millis, unit_millis)
        small_count = rest // small_unit_millis
        if count:
            return f"{count} {unit} {small_count} {small_unit}" if small_count else f"{count} {unit}"
    return f"{millis // 1000} s"


def _convert_to_datetime(millis: int) -> datetime | None:
    try:
        return _EPOCH + timedelta(milliseconds=millis)
    except OverflowError:  # the queue allows times beyond the range of `datetime`
        return None
