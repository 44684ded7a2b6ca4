"""Parses JSON request bodies strictly, keeps numbers as they were written, and serializes them again.

Anything that two JSON parsers could read differently is rejected: a duplicate key, NaN, a number too large for
a double, and invalid Unicode.
"""

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass
from math import isinf
from typing import Any, NoReturn

MAX_DEPTH = 64
"""How deep objects and arrays may be nested, so that a recursive parser doesn't run out of stack."""

_UNSTORABLE = re.compile("[\x00\ud800-\udfff]")  # NUL, and lone surrogates


class UnreadableError(Exception):
    """The request body isn't acceptable JSON. The message completes the phrase "the body ..."."""


@dataclass(frozen=True, slots=True)
class JsonNumber:
    """A JSON number kept as its source text, so that 1, 1.0 and 1e0 stay distinct."""

    text: str


def parse_json_body(body: bytes) -> Any:
    """Parse a request body as strict JSON, and return its value with each number as `JsonNumber`.

    >>> parse_json_body(b'{"id": 1970670598291982290}')
    {'id': JsonNumber(text='1970670598291982290')}
    >>> parse_json_body(b'{"a": 1, "a": 2}')
    Traceback (most recent call last):
    webui.api.bodies.UnreadableError: has the name "a" twice
    """
    try:
        return json.loads(
            body,
            parse_int=_parse_number,
            parse_float=_parse_number,
            parse_constant=_reject_nan_or_infinity,
            object_pairs_hook=_build_dict_with_unique_keys,
        )
    except RecursionError:
        raise UnreadableError(f"is nested deeper than {MAX_DEPTH}") from None
    except (json.JSONDecodeError, UnicodeDecodeError) as error:
        raise UnreadableError(f"is not JSON: {error}") from error


def format_canonical_json(value: Any, name: str) -> str:
    """Serialize a parsed value as canonical JSON, with no spaces, sorted keys and unchanged numbers.

    Raises:
        ValueError: a string contains a NUL or a lone surrogate, which can't be stored; the message says where.

    >>> format_canonical_json(parse_json_body(b'{"b": 1.50, "a": [true, null]}'), "payload")
    '{"a":[true,null],"b":1.50}'
    """
    return "".join(_iter_json_pieces(value, name, 0))


def _iter_json_pieces(value: Any, path: str, depth: int) -> Iterable[str]:
    """Yield a value's JSON text in pieces. `path` is its path for error messages, such as "payload.to[2]"."""
    if depth > MAX_DEPTH:
        raise UnreadableError(f"is nested deeper than {MAX_DEPTH}")
    if isinstance(value, dict):
        yield "{"
        for index, key in enumerate(sorted(value)):
            if index:
                yield ","
            member_path = f"{path}.{key[:40]}"
            yield _encode_json_string(key, member_path) + ":"
            yield from _iter_json_pieces(value[key], member_path, depth + 1)
        yield "}"
    elif isinstance(value, list):
        yield "["
        for index, inner in enumerate(value):
            if index:
                yield ","
            yield from _iter_json_pieces(inner, f"{path}[{index}]", depth + 1)
        yield "]"
    elif isinstance(value, JsonNumber):
        yield value.text
    elif isinstance(value, str):
        yield _encode_json_string(value, path)
    else:  # true, false or null
        yield json.dumps(value)


def _encode_json_string(value: str, path: str) -> str:
    found = _UNSTORABLE.search(value)
    if found:
        culprit = "a NUL character" if found[0] == "\x00" else "a lone surrogate"
        shown = path.encode("ascii", "backslashreplace").decode().replace("\x00", "\\0")
        raise ValueError(f"{shown}: contains {culprit}, which cannot be stored")
    return json.dumps(value, ensure_ascii=False)


def _parse_number(text: str) -> JsonNumber:
    # This rejects an integer of a thousand digits too: a reader that parses it as a double gets infinity.
    if isinf(float(text)):
        raise UnreadableError(f"has a number that is too large: {text[:20]}...")
    return JsonNumber(text)


def _reject_nan_or_infinity(name: str) -> NoReturn:
    raise UnreadableError(f"has {name}, which is not a number in JSON")


def _build_dict_with_unique_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = {}
    for name, value in pairs:
        if name in members:
            raise UnreadableError(f"has the name {json.dumps(name[:40])} twice")
        members[name] = value
    return members
