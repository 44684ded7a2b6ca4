"""Formats instants and durations as seconds, with the unit."""

from collections.abc import Callable
from typing import Any

from jobqueue.wording import format_seconds, replace_values


def seconds(millis: int) -> str:
    """Format milliseconds as seconds, with at least one decimal place.

    >>> seconds(31_000), seconds(1234), seconds(250)
    ('31.0 s', '1.234 s', '0.25 s')
    """
    return brief(millis) if millis % 1000 else f"{millis // 1000}.0 s"


def brief(millis: int) -> str:
    """Format milliseconds as seconds without a trailing ".0", for a label in a picture.

    >>> brief(31_000), brief(1250)
    ('31 s', '1.25 s')
    """
    return f"{format_seconds(millis)} s"


def brief_rounded(millis: int) -> str:
    """Format milliseconds like `brief`, rounded to a tenth of a second unless that would give 0.

    >>> brief_rounded(1234), brief_rounded(20)
    ('1.2 s', '0.02 s')
    """
    return brief(round(millis, -2) or millis)


def in_seconds(text: str, instant: Callable[[int], str] = seconds) -> str:
    """Return a queue's message with its times converted from milliseconds to seconds.

    Args:
        text: a `Message`. Any other text is returned as it is.
        instant: formats an instant; durable queues show dates.

    >>> from jobqueue.wording import message
    >>> in_seconds(message("held until {lease_until}, for {left_millis}", lease_until=61_000, left_millis=3000))
    'held until 61.0 s, for 3.0 s'
    """

    def format_time(name: str, value: Any) -> Any:
        if name.endswith(("_at", "_until")) and value is not None:
            return instant(value)
        return seconds(value) if name.endswith("_millis") else value

    return replace_values(text, format_time)
