"""Normalizes names, so that different spellings of one name compare as equal."""

import re
import unicodedata

# Letters that Unicode doesn't split into a plain letter and an accent.
PLAIN_LETTERS = str.maketrans(
    {"ø": "o", "ł": "l", "đ": "d", "ð": "d", "\u0131": "i", "æ": "ae", "œ": "oe", "þ": "th"}
)


def normalize_spaces(text: str) -> str:
    r"""Replace each run of whitespace with one plain space, and remove invisible characters.

    >>> normalize_spaces("2:15\u202fPM \u00a0x\u200b")
    '2:15 PM x'
    """
    if not text.isascii():
        text = "".join(character for character in text if unicodedata.category(character) != "Cf")
    return " ".join(text.split())


def normalize_case_and_spaces(name: str) -> str:
    """Return a name in lower case, with single spaces in place of underscores and whitespace."""
    return " ".join(name.replace("_", " ").casefold().split())


def fold_to_alnum(text: str) -> str:
    """Return only the letters and digits of a text, without case and accents.

    >>> fold_to_alnum("Łukasz O'Marrón")
    'lukaszomarron'
    """
    # NFKD splits a letter from its accent, which then isn't alphanumeric.
    decomposed = unicodedata.normalize("NFKD", text.casefold().translate(PLAIN_LETTERS))
    return "".join(filter(str.isalnum, decomposed))


def split_name(name: str) -> list[str]:
    """Split a person's name into lowercase words, with the given names first.

    For example, "Quill, Ada" gives ["ada", "quill"].
    """
    last, _, first = name.casefold().partition(",")
    return [word for word in re.split(r"[\s_.,]+", f"{first} {last}") if any(map(str.isalnum, word))]
