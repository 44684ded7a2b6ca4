"""Formats instants and durations for people: in seconds, with the unit."""

import re
from collections.abc import Callable

from jobqueue.wording import DUE_IN

# Each pattern has two groups: the words that announce a time in the queue's messages, and its milliseconds.
# For example "held by B until " and "61000". If the queue rewords such a message, the pattern must follow.
_BARE_INSTANT = re.compile(
    r"\b(held by .+? until |(?:done|cancelled|given up|expired) at |its deadline |is not after )(-?\d+)\b"
)
_BARE_DURATION = re.compile(rf"\b({DUE_IN})(\d+) ms\b")


def seconds(millis: int) -> str:
    """Return a duration or an instant in seconds, with one digit or as many as it needs.

    >>> seconds(31_000), seconds(1234), seconds(250)
    ('31.0 s', '1.234 s', '0.25 s')
    """
    sign = "-" if millis < 0 else ""
    whole, fraction = divmod(abs(millis), 1000)
    digits = f"{fraction:03}".rstrip("0") or "0"
    return f"{sign}{whole}.{digits} s"


def brief(millis: int) -> str:
    """Return a duration or an instant as a picture's label has it: in seconds, without a trailing zero.

    >>> brief(31_000), brief(1250)
    ('31 s', '1.25 s')
    """
    return seconds(millis).replace(".0 s", " s")


def brief_rounded(millis: int) -> str:
    """Return a time like `brief`, but rounded to a tenth of a second, unless that would make it 0.

    >>> brief_rounded(1234), brief_rounded(20)
    ('1.2 s', '0.02 s')
    """
    return brief(round(millis, -2) or millis)


def in_seconds(text: str, instant: Callable[[int], str] = seconds) -> str:
    """Return a message of the queue with its bare milliseconds turned into seconds.

    Args:
        text: a reason of `why_not`, or the message of a refusal.
        instant: formats an instant; durable queues show dates.

    >>> in_seconds("it is RUNNING: held by B until 61000"), in_seconds("due in 3000 ms")
    ('it is RUNNING: held by B until 61.0 s', 'due in 3.0 s')
    """
    text = _BARE_INSTANT.sub(lambda found: found[1] + instant(int(found[2])), text)
    return _BARE_DURATION.sub(lambda found: found[1] + seconds(int(found[2])), text)
