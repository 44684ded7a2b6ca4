"""Builds a regular expression for a text that varies between runs, with wildcards for the varying words.

If two runs store "receipt 17 for Ann" and "receipt 18 for Ann", the steady words are those that both have in
the same place, and the pattern accepts any word in place of the number: that's a gap. An instant is a
timestamp. It gets a group in the pattern, so that patterns.py can check it against the run's clock.
"""

import datetime
import re
from dataclasses import dataclass

# As in 2024-01-01T09:30:00.5+01:00. The fraction and the zone are optional.
INSTANT = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?"
_WORD = re.compile(
    "|".join(
        [
            INSTANT,
            r"\d\d?:\d\d(?::\d\d)?",  # a time of day
            r"\d+\.\d+",
            r"[\w-]+",
            ".",  # any other character is a word by itself
        ]
    ),
    re.DOTALL,
)
_MAX_WILDCARDS = 10  # with more, a text's pattern accepts any text

Words = set[tuple[int, str]]
"""Words of a text, each with its index."""


@dataclass(frozen=True, slots=True)
class Varying:
    """A value that differs between runs without a fault.

    Attributes:
        text: a pattern for the whole value, with a group for each instant; None accepts any non-empty value.
        instants: the instants in the first run, in seconds.
    """

    text: re.Pattern[str] | None = None
    instants: tuple[float, ...] = ()


def words_of(values: set[object]) -> Words:
    """Return the words of all these values, each with its index in its own value."""
    words: Words = set()
    for value in values:
        words.update(enumerate(_WORD.findall(str(value))))
    return words


def with_gaps(text: str, steady: Words) -> Varying:
    """Return a pattern for a text, with a wildcard for each word that isn't in `steady`.

    A text with too many wildcards has no structure worth checking, so its pattern accepts any text.
    """
    parts = []
    instants = []
    gaps = 0
    for index, word in enumerate(_WORD.findall(text)):
        if re.fullmatch(INSTANT, word) and (seconds := seconds_of(word)) is not None:
            parts.append(f"({INSTANT})")
            instants.append(seconds)
        elif (index, word) in steady:
            parts.append(re.escape(word))
        elif word.isalpha():  # a random name can have more words next time
            parts.append(".+?")
            gaps += 2  # it counts double, because this wildcard accepts the most
        else:
            parts.append(r"[\w:.+/=-]+?")
            if not word.isdigit():  # a number doesn't count
                gaps += 1

    if gaps > _MAX_WILDCARDS:
        return Varying()
    return Varying(re.compile("".join(parts)), tuple(instants))


def seconds_of(text: str) -> float | None:
    """Convert an ISO timestamp to seconds since 1970, or return None if it's invalid.

    A timestamp without a time zone is taken as UTC.
    """
    try:
        instant = datetime.datetime.fromisoformat(text)
    except ValueError:
        return None
    return instant.replace(tzinfo=instant.tzinfo or datetime.UTC).timestamp()
