"""Parses and validates a reply from the answer's process, for process/reply_reader.py.

The answer can write to the pipe too, so a reply is untrusted until every field has the right type. A reply is
one line of JSON, and its `number` is that of the command that it answers:

    {"number": 7, "kind": "value", "value": "J1", "line": [12, "submit"], "threads": 1}
"""

import json
from typing import Any

from exercises.grader.wire import unpack

MAX_REPLY_BYTES = 2_000_000  # enough for `wire.SIZE_LIMIT`, since a character takes 12 bytes at most
MAX_LOCATION_ITEMS = 20  # the most items in a reply's `line`

# The fields that each kind of reply must have.
REQUIRED_FIELDS: dict[str, set[str]] = {
    "ready": {"number"},
    "value": {"number", "value"},
    "missing": {"number", "name", "present"},
    "raised": {"number", "error", "message", "ancestors"},
    "too large": {"number"},
    "asks": {"number", "name", "value"},
    "begun": {"number"},  # this kind and the following ones are the race finder's replies
    "explored": {"number", "outcomes", "tried", "finished", "nested"},
    "retold": {"number", "outcome", "events", "id"},
    "lost": {"number", "place"},
}
# Fields that can have any value here. Those of the second line are the race finder's.
UNCHECKED_FIELDS = {
    "value", "peeked", "at_breakpoint",
    "blind", "outcomes", "tried", "finished", "nested", "outcome", "events", "id", "place",
}  # fmt: skip


def read_reply(line: bytes) -> dict[str, Any]:
    """Parse and validate one reply line from the answer's process.

    Raises:
        ValueError: The reply is malformed, so the grader's own code didn't write it.
    """
    try:
        reply = json.loads(line)
        if not _is_valid_reply(reply):
            raise ValueError("a reply has a missing or invalid field")
        unpack(reply.get("value"))  # only to raise now if it can't be unpacked
    except (LookupError, TypeError, AttributeError, RecursionError) as problem:
        raise ValueError(f"a reply cannot be read: {problem}") from problem
    return {"threads": 1, "line": None, **reply}


def _is_valid_reply(reply: object) -> bool:
    """Return whether a reply has all the fields that its kind requires, and no invalid field.

    An unknown kind raises `KeyError`.
    """
    if not isinstance(reply, dict) or not all(_is_valid_field(name, value) for name, value in reply.items()):
        return False
    return REQUIRED_FIELDS[reply["kind"]] <= reply.keys()


def _is_valid_field(name: str, value: object) -> bool:
    match name:
        case "number" | "threads" | "top_line":
            return type(value) is int
        case "kind" | "error" | "message" | "name":
            return isinstance(value, str)
        case "ancestors" | "present":
            return isinstance(value, list) and all(isinstance(item, str) for item in value)
        case "ran":
            return isinstance(value, list) and all(type(item) is int for item in value)
        case "line" | "clock_moved_at":
            return value is None or _is_location(value)
    return name in UNCHECKED_FIELDS


def _is_location(value: object) -> bool:
    """Return whether a value is a source location, as a list `[line number, function name, *line numbers]`."""
    if not isinstance(value, list) or len(value) > MAX_LOCATION_ITEMS:
        return False
    types = [type(item) for item in value]
    return types[:2] == [int, str] and set(types[2:]) <= {int}
