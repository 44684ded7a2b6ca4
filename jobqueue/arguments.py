"""Checks arguments, one function per kind. Its errors name the argument.

The checks run first, so a rejected call has changed nothing. A wrong type raises `TypeError`, a wrong value
`ValueError`. They return a plain int or str: a subclass could bring its own code, and that must not run inside
the queue's lock.

Each check takes the argument's `name`, for the message, and its `value`. A message quotes at most 40 characters
of a wrong id or status.
"""

import json
import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import fields, is_dataclass
from math import isfinite
from typing import Any

from jobqueue.ids import number_of
from jobqueue.model import JobStatus, JobView
from jobqueue.wording import truncate

MAX_INTEGER = 2**53 - 1
"""The largest integer that every reader of JSON keeps exactly."""

MAX_NAME_CHARS = 200
MAX_ERROR_CHARS = 65_536
MAX_COST = 1_000_000

Document = str | dict[str, Any] | list[Any]
"""A payload or a result: text, or a dict or list that is stored as JSON text."""

# PostgreSQL rejects a NUL, and a lone surrogate has no UTF-8 form.
# If they got past this check, another store would fail on them later.
_UNSTORABLE = re.compile("[\x00\ud800-\udfff]")

# 1 to 200 printable ASCII characters, the last not a space. Nearly every name matches and needs no other check.
_PLAIN_NAME = re.compile("[ -~]{0,199}[!-~]")


def check_integer(name: str, value: int, *, low: int = -MAX_INTEGER, high: int = MAX_INTEGER) -> int:
    """Return `value` if it is an int from `low` to `high` inclusive, and not a bool.

    >>> check_integer("priority", -3)
    -3
    >>> check_integer("lease_millis", 0, low=1)
    Traceback (most recent call last):
    ValueError: lease_millis: 0 is not between 1 and 9007199254740991
    """
    if type(value) is int and low <= value <= high:
        return value
    if isinstance(value, bool) or not isinstance(value, int):
        raise TypeError(f"{name}: expected an int, found {type(value).__name__}")
    plain = int.__index__(value)  # unlike `int(value)`, this runs none of a subclass's code
    if not low <= plain <= high:
        raise ValueError(f"{name}: {_abbreviate_integer(plain)} is not between {low} and {high}")
    return plain


def check_text(name: str, value: str) -> str:
    """Return `value` if it is text that every store can keep, of any length."""
    plain = value if type(value) is str else check_string(name, value)
    if plain.isascii() and "\x00" not in plain:  # the search is slow in a large payload
        return plain
    found = _UNSTORABLE.search(plain)
    if found:
        what = "a NUL character" if found[0] == "\x00" else "a lone surrogate"
        raise ValueError(f"{name}: contains {what} at position {found.start()}, which cannot be stored")
    return plain


def check_document(name: str, value: Document) -> str:
    """Return the text to store for a payload or a result.

    >>> check_document("payload", {"to": "Bo", "cents": [990, 10]})
    '{"cents":[990,10],"to":"Bo"}'
    """
    if isinstance(value, str):
        return check_text(name, value)
    if not isinstance(value, dict | list):
        raise TypeError(f"{name}: expected a str, a dict or a list, found {type(value).__name__}")
    return json_text(name, value)


def json_text(name: str, value: object) -> str:
    """Serialize a value as JSON with sorted keys and no spaces, as the HTTP API stores it.

    Equal values then give equal texts, which a request key relies on.
    """
    try:
        # Written and read first: that turns keys such as 1 into text, and only then can all keys be sorted.
        plain = json.loads(json.dumps(value, allow_nan=False), object_pairs_hook=_reject_duplicate_keys)
        text = json.dumps(plain, ensure_ascii=False, separators=(",", ":"), sort_keys=True)
    except (TypeError, ValueError, RecursionError) as error:
        kind = TypeError if isinstance(error, TypeError) else ValueError
        raise kind(f"{name}: can't be stored as JSON: {error}") from None
    # JSON writes a NUL as \u0000, which `check_text` wouldn't notice. But \\u0000 is a harmless backslash
    # before "u0000", so remove the escaped backslashes before looking again.
    if "\\u0000" in text and "\\u0000" in text.replace("\\\\", ""):
        raise ValueError(f"{name}: contains a NUL character, which cannot be stored")
    return check_text(name, text)


def result_text(value: object) -> str:
    """Return the text to store for whatever a handler has returned.

    A string is stored as it is, and anything else as JSON. A value that JSON can't hold becomes its `str`.

    >>> result_text({"ids": {7}, "rate": float("inf")})
    '{"ids":"{7}","rate":"inf"}'
    """
    with suppress(TypeError, ValueError):  # the usual result needs no walk through its parts
        return check_text("result", value) if isinstance(value, str) else json_text("result", value)
    if isinstance(value, str):
        return _make_storable(value)
    try:
        return json_text("result", _to_json_value(value))
    except (ValueError, RecursionError):  # it contains itself, or two keys become the same string
        return json_text("result", _make_storable(str(value)))


def _to_json_value(value: object) -> object:
    if isinstance(value, dict):
        members = {_to_json_scalar(key): _to_json_value(member) for key, member in value.items()}
        return members if len(members) == len(value) else _to_json_scalar(value)
    if isinstance(value, list | tuple):
        return [_to_json_value(item) for item in value]
    return _to_json_scalar(value)


def _to_json_scalar(value: object) -> object:
    if value is None or isinstance(value, int) or (isinstance(value, float) and isfinite(value)):
        return value
    return _make_storable(value if isinstance(value, str) else str(value))


def _make_storable(text: str) -> str:
    return _UNSTORABLE.sub("\N{REPLACEMENT CHARACTER}", str.__str__(text))


def _reject_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = dict(pairs)
    if len(members) < len(pairs):
        raise ValueError("two keys become the same string in JSON")
    return members


def no_connection(where: str) -> ValueError:
    """Return the error to raise if `connection=` is passed to a queue that can't join a transaction.

    `where` describes that queue in the message, after the words "a queue".
    """
    return ValueError(
        f"connection: a queue {where} can't join your transaction; pass a database URL to open_queue instead"
    )


def check_name(name: str, value: str) -> str:
    """Return `value` if it has 1 to 200 characters and isn't blank.

    >>> check_name("worker_id", " ")
    Traceback (most recent call last):
    ValueError: worker_id: is blank, expected 1 to 200 characters
    """
    if type(value) is str and _PLAIN_NAME.fullmatch(value):
        return value
    plain = check_text(name, value)
    if not plain.strip():
        raise ValueError(f"{name}: is blank, expected 1 to {MAX_NAME_CHARS} characters")
    if len(plain) > MAX_NAME_CHARS:
        raise ValueError(f"{name}: has {len(plain)} characters, expected 1 to {MAX_NAME_CHARS}")
    return plain


def check_string(name: str, value: str) -> str:
    """Return `value` if it is a str.

    That check is enough for ids and tokens, which the queue only looks up.
    """
    if type(value) is str:
        return value
    if not isinstance(value, str):
        raise TypeError(
            f"{name}: expected a str, found {type(value).__name__}{_format_wrong_argument_hint(name, value)}"
        )
    return str.__str__(value)  # unlike `str(value)`, this runs none of a subclass's code


def _format_wrong_argument_hint(name: str, value: object) -> str:
    """Return advice such as "; pass its .token" if a whole record was passed as an id or a token.

    An example of such a record is a `Lease`. For any other value, return "".
    """
    kind = type(value)
    if name not in {"job_id", "token"} or not is_dataclass(kind):
        return ""
    wanted = "id" if name == "job_id" and kind is JobView else name
    return f"; pass its .{wanted}" if any(field.name == wanted for field in fields(kind)) else ""


def check_job_id(name: str, value: str) -> int:
    """Check that `value` has the form of a job id, and return its number. The job need not exist.

    >>> check_job_id("after", "J12")
    12
    """
    number = number_of(check_string(name, value))
    if number is None:
        raise ValueError(f"{name}: {value[:40]!a} is not a job id, expected one such as 'J12'")
    return number


def check_status(status: str) -> JobStatus:
    """Return the `JobStatus` of this name."""
    if check_string("status", status) not in set(JobStatus):
        raise ValueError(f"status: {status[:40]!a} is not a job status, expected one of {', '.join(JobStatus)}")
    return JobStatus(status)


def check_asked(name: str, values: Iterable[str] | None) -> frozenset[str] | None:
    """Validate the `types` or `tenants` argument of a poll, and return it as a set.

    None means all, and is returned unchanged.
    """
    if values is None:
        return None
    names = frozenset(check_name(name, value) for value in check_several(name, values))
    if not names:
        raise ValueError(f"{name}: is empty, so it would never match a job; leave it out to match all")
    return names


def check_several(name: str, values: Iterable[str]) -> Iterable[str]:
    """Return `values` if it is an iterable other than a str.

    A single str is rejected because it would be read letter by letter.
    """
    if isinstance(values, str):
        raise TypeError(f"{name}: expected a list of names such as [{values!a}], found a str")
    if not isinstance(values, Iterable):
        raise TypeError(f"{name}: expected a list of names, found {type(values).__name__}")
    return values


def check_flag(name: str, value: object) -> None:
    """Raise `TypeError` unless the value is True or False."""
    if value is not True and value is not False:
        raise TypeError(f"{name}: expected True or False, found {type(value).__name__}")


def check_instance(name: str, value: object, *kinds: type) -> None:
    """Raise `TypeError` unless the value is an instance of one of these classes."""
    if not isinstance(value, kinds):
        expected = " or ".join(kind.__name__ for kind in kinds)
        found = value.__name__ + " itself" if isinstance(value, type) else type(value).__name__
        raise TypeError(f"{name}: expected a {expected}, found {found}")


def error_text(error: object) -> str:
    """Return the text to store for a reported failure.

    This never raises, because reporting a failure must not fail.

    >>> error_text(ValueError("no such mailbox"))
    'ValueError: no such mailbox'
    >>> error_text(None)
    'failed'
    """
    if error is None:
        return "failed"
    text = _make_storable(_describe_error(error))
    return truncate(text, MAX_ERROR_CHARS, f" [cut: {len(text)} characters in total]")


def _describe_error(error: object) -> str:
    """Return an error as text, with an exception's class name first, even if its `__str__` raises."""
    try:
        text = str.__str__(str(error))
    except BaseException:  # foreign code can raise anything, and the failure must still be recorded
        text = "(its text could not be read)"
    # Go through `type`, because a class can override how its name and its bases are looked up.
    if BaseException in type.mro(type(error)):
        kind = type.__dict__["__name__"].__get__(type(error))
        return f"{kind}: {text}" if text else str(kind)
    return text


def _abbreviate_integer(value: int) -> str:
    """Format an integer for a message, giving only its size if it has more than 128 bits."""
    return str(value) if value.bit_length() <= 128 else f"a number of {value.bit_length()} bits"  # noqa: PLR2004
