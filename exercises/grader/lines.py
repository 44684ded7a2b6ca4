"""The lines of a terminal report, their display styles (tones), and line wrapping."""

import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Literal

from exercises.escaping import escape_and_truncate

WIDTH = 100

Tone = Literal["plain", "good", "bad", "strong", "quiet", "link"]


@dataclass(frozen=True, slots=True)
class Line:
    """One line of a report.

    `tone` is its display style: plain, good, bad, strong or quiet.

    With the tone "link", an address in the text is the kit's own. The text must be clear without the style.
    """

    text: str = ""
    tone: Tone = "plain"

    def __post_init__(self) -> None:
        """Escape control characters, so that a terminal displays quoted text instead of acting on it."""
        object.__setattr__(self, "text", escape_and_truncate(self.text))


def wrap_lines(text: str, tone: Tone = "plain", indent: str = "") -> Iterator[Line]:
    """Wrap a text into report lines, without breaking a path or a long word.

    >>> [line.text for line in wrap_lines("one two", indent="  ")]
    ['  one two']
    """
    room = WIDTH - len(indent)
    for line in textwrap.wrap(text, room, break_long_words=False, break_on_hyphens=False):
        yield Line(indent + line, tone)
