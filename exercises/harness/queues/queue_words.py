"""Formats queue values (lists, leases, attempt histories) for a check's trace, and makes near-miss tokens.

The trace is the list of steps that a report shows. The values come from a learner's queue, so they can be of
any type. A dataclass of the learner's arrives as a record, with its values in `fields`.
"""

import re
from collections.abc import Sequence
from typing import Any

_NAME = re.compile(r"\w+")


def near_misses(token: str) -> tuple[str, ...]:
    """Return slightly altered copies of a token, which a queue must reject.

    The copies are empty, truncated, extended, case-swapped, or padded with a space.

    >>> near_misses("J1:1")
    ('', 'J1:', 'J1:11', 'j1:1', ' J1:1', 'J1:1 ')
    """
    misses = ("", token[:-1], token + token[-1:], token.swapcase(), f" {token}", f"{token} ")
    return tuple(miss for miss in dict.fromkeys(misses) if miss != token)


def token_words(token: str | None) -> str:
    """Format a token for a trace, with quotes if it is empty, or starts or ends with whitespace.

    >>> token_words("J1:1"), token_words("J1:1 "), token_words("")
    ('J1:1', "'J1:1 '", "''")
    """
    return token if token and not re.search(r"^\s|\s$", token) else repr(token)


def several(gives: Any) -> Sequence[Any]:
    """Return an expected result as a sequence, wrapping a single value in a tuple."""
    return gives if isinstance(gives, tuple | list) else (gives,)


def in_words(got: Any) -> str:
    """Format a list of names, or of rows of names, as comma-separated text.

    Any other value is formatted with `repr`.

    >>> in_words(["J1", "J2"]), in_words([["J1", "done"], ["J9", "unknown"]]), in_words([])
    ('J1, J2', 'J1 done, J9 unknown', 'none')
    >>> in_words(["J1, J2"])
    "['J1, J2']"
    """
    if not isinstance(got, list):
        return repr(got)
    rows = [item if isinstance(item, list) and len(item) > 1 else [item] for item in got]
    for row in rows:
        if not all(isinstance(name, str) and _NAME.fullmatch(name) for name in row):
            return repr(got)
    return ", ".join(map(" ".join, rows)) or "none"


def lease_words(lease: Any) -> str:
    """Format a poll's result for the trace, such as "J1, token J1:1" or "nothing"."""
    fields = getattr(lease, "fields", None)
    if fields is None:
        return "nothing" if lease is None else repr(lease)
    return f"{fields.get('job_id')}, token {fields.get('token')}"


def attempts_in_words(history: Any) -> str:
    """Format a job's attempt history as one line for the trace."""
    if not isinstance(history, list):
        return repr(history)
    return "; ".join(map(_format_attempt, history)) or "no attempts"


def _format_attempt(attempt: Any) -> str:
    fields = getattr(attempt, "fields", {})
    if not {"attempt", "generation", "outcome", "error"} <= {*fields}:
        return str(attempt)
    ended = "not ended" if fields["outcome"] is None else str(fields["outcome"])
    error = "" if fields["error"] is None else f", error {fields['error']!r}"
    return f"attempt {fields['attempt']}, generation {fields['generation']}, {ended}{error}"


def quoted(notes: Any) -> str:
    """Format a list of notes as quoted, comma-separated text, or "none" if it is empty."""
    if not isinstance(notes, list):
        return repr(notes)
    return ", ".join(map(repr, notes)) or "none"


def attempt_of(text: str) -> tuple[Any, ...]:
    """Parse a script's "attempt/generation/outcome/error" into a tuple.

    The last two parts are optional.
    """
    attempt, generation, *rest = text.split("/")
    outcome, error = (*rest, None, None)[:2]
    return int(attempt), int(generation), outcome, error
