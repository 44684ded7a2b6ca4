"""Formats instants and durations as seconds, with the unit."""

import re
from collections.abc import Callable

from jobqueue.wording import DUE_IN, format_seconds

# Each pattern has two groups: the words that announce a time in the queue's messages, and its milliseconds.
# For example "held by B until " and "61000". If the queue rewords such a message, the pattern must follow.
_BARE_INSTANT = re.compile(
    r"\b(held by .+? until |(?:done|cancelled|given up|expired) at |its deadline |is not after )(-?\d+)\b"
)
_BARE_DURATION = re.compile(rf"\b({DUE_IN})(\d+) ms\b")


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
        text: a reason of `why_not`, or the message of a rejected call.
        instant: formats an instant; durable queues show dates.

    >>> in_seconds("it is RUNNING: held by B until 61000"), in_seconds("due in 3000 ms")
    ('it is RUNNING: held by B until 61.0 s', 'due in 3.0 s')
    """
    text = _BARE_INSTANT.sub(lambda match: match[1] + instant(int(match[2])), text)
    return _BARE_DURATION.sub(lambda match: match[1] + seconds(int(match[2])), text)
