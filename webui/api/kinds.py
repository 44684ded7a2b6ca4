"""The types of the API's body and query fields. Each type validates a value and gives its JSON Schema.

Both are in one place, so that the OpenAPI document can't drift from the validation. A wrong type is a
`TypeError`, a wrong value a `ValueError`, each naming the field, as everywhere in the library.
`problems.py` turns the first into a 400 and the second into a 422. Values come from `bodies.py`, so a number
arrives as a `JsonNumber`, which holds its source text. A new type needs only the two methods of `FieldType`.

A malformed id, instant or choice counts as a wrong type, and so does a number that isn't whole.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any, Protocol

from jobqueue.arguments import MAX_INTEGER, MAX_NAME_CHARS, check_integer, check_name, check_text
from jobqueue.ids import ID_PATTERN, number_of
from webui.api.bodies import JsonNumber, format_canonical_json

Schema = dict[str, Any]

_INTEGER = re.compile(r"-?(0|[1-9][0-9]*)")
_MAX_NUMBER_CHARS = 25  # characters
_INSTANT = r"\d{4}-\d{2}-\d{2}[Tt ]\d{2}:\d{2}(:\d{2}(\.\d{1,9})?)?([Zz]|[+-]\d{2}:\d{2})"
"""Matches "2026-03-29T01:30:00.5Z" or "2026-03-29 01:30+02:00": seconds are optional, the offset isn't."""
_WITHOUT_NUL = r"^[^\u0000]*$"
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class FieldType(Protocol):
    """The type of an API field, which validates a JSON value and provides its JSON Schema."""

    def read(self, name: str, value: Any) -> Any:
        """Validate the JSON value of the field `name`, and return it as the Python value for the queue."""
        ...

    def schema(self) -> Schema:
        """Return the JSON Schema of this field type."""
        ...


@dataclass(frozen=True, slots=True)
class Integer:
    """The type of a field that holds an integer from `low` to `high`."""

    low: int = -MAX_INTEGER
    high: int = MAX_INTEGER

    def read(self, name: str, value: Any) -> int:
        """Return the value as an int within the bounds. As in JSON Schema, 5.0 is an integer and 5.5 isn't."""
        if not isinstance(value, JsonNumber):
            raise TypeError(f"{name}: expected an integer, found {_describe_json_value(value)}")
        shown = value.text[:_MAX_NUMBER_CHARS]
        out_of_range = ValueError(f"{name}: {shown} is not between {self.low} and {self.high}")
        try:
            number = Decimal(value.text)
            is_whole = number == number.to_integral_value()
        except ArithmeticError:  # its exponent is too large even for Decimal
            raise out_of_range from None
        if not is_whole:
            raise TypeError(f"{name}: expected an integer, found {shown}")
        if abs(number) > 2 * MAX_INTEGER:  # far out of range: int() of a huge number is slow
            raise out_of_range
        return check_integer(name, int(number), low=self.low, high=self.high)

    def schema(self) -> Schema:
        """Return the JSON Schema of an integer within the bounds."""
        return {"type": "integer", "minimum": self.low, "maximum": self.high}


@dataclass(frozen=True, slots=True)
class Flag:
    """The type of a field that holds true or false."""

    def read(self, name: str, value: Any) -> bool:
        """Return the value if it is a boolean, else raise `TypeError`."""
        if not isinstance(value, bool):
            raise TypeError(f"{name}: expected true or false, found {_describe_json_value(value)}")
        return value

    def schema(self) -> Schema:
        """Return the JSON Schema of a boolean."""
        return {"type": "boolean"}


@dataclass(frozen=True, slots=True)
class Name:
    """The type of a field that holds a non-blank name of 1 to 200 characters."""

    def read(self, name: str, value: Any) -> str:
        """Return the value if it is a valid name, else raise `TypeError` or `ValueError`."""
        return check_name(name, _require_string(name, value))

    def schema(self) -> Schema:
        """Return the JSON Schema of a name.

        `read` is stricter than the schema, and also rejects lone surrogates and blank names.
        """
        return {"type": "string", "minLength": 1, "maxLength": MAX_NAME_CHARS, "pattern": _WITHOUT_NUL}


@dataclass(frozen=True, slots=True)
class Text:
    """The type of a field that holds storable text, of at most `longest` characters if that is set."""

    longest: int | None = None

    def read(self, name: str, value: Any) -> str:
        """Return the value if it is storable text within the limit, else raise `TypeError` or `ValueError`."""
        text = check_text(name, _require_string(name, value))
        if self.longest is not None and len(text) > self.longest:
            raise ValueError(f"{name}: has {len(text)} characters, at most {self.longest} are allowed")
        return text

    def schema(self) -> Schema:
        """Return the JSON Schema of a string without NUL, with the length limit if there is one."""
        longest = {} if self.longest is None else {"maxLength": self.longest}
        return {"type": "string", "pattern": _WITHOUT_NUL, **longest}


@dataclass(frozen=True, slots=True)
class AnyText:
    """The type of a field that accepts any string, so that a failure report is never rejected for its text."""

    def read(self, name: str, value: Any) -> str:
        """Return the value if it is a string, else raise `TypeError`."""
        return _require_string(name, value)

    def schema(self) -> Schema:
        """Return the JSON Schema of any string."""
        return {"type": "string"}


@dataclass(frozen=True, slots=True)
class Document:
    """The type of a field that holds text, or a JSON object or array that is stored as canonical JSON text."""

    def read(self, name: str, value: Any) -> str:
        """Return a string unchanged, or an object or array as canonical JSON text."""
        if isinstance(value, dict | list):
            return format_canonical_json(value, name)
        if not isinstance(value, str):
            raise TypeError(
                f"{name}: expected text, an object or an array, found {_describe_json_value(value)}"
            )
        return check_text(name, value)

    def schema(self) -> Schema:
        """Return the JSON Schema that allows a string, an object or an array."""
        return {"anyOf": [Text().schema(), {"type": "object"}, {"type": "array"}]}


@dataclass(frozen=True, slots=True)
class Instant:
    """The type of a field that holds a time, as milliseconds since 1970 UTC or as ISO 8601 with an offset."""

    def read(self, name: str, value: Any) -> int:
        """Return the time as milliseconds since 1970 UTC, dropping any finer precision."""
        if not isinstance(value, str):
            return Integer().read(name, value)
        if not re.fullmatch(_INSTANT, value, re.ASCII):
            raise TypeError(
                f"{name}: expected integer milliseconds, or ISO 8601 with an offset, such as "
                f"2026-03-29T01:30:00Z or ...+02:00, found {value[:40]!a}"
            )
        try:
            instant = datetime.fromisoformat(value.upper())
            return (instant - _EPOCH) // timedelta(milliseconds=1)
        except ValueError as error:
            raise TypeError(f"{name}: {value[:40]!a} is not a valid time: {error}") from error

    def schema(self) -> Schema:
        """Return the JSON Schema that allows an integer or a date-time string."""
        return {"anyOf": [Integer().schema(), {"type": "string", "format": "date-time"}]}


@dataclass(frozen=True, slots=True)
class JobId:
    """The type of a field that holds a job id, such as "J12"."""

    def read(self, name: str, value: Any) -> str:
        """Return the value if it has the form of a job id, else raise `TypeError`."""
        if not isinstance(value, str) or number_of(value) is None:
            raise TypeError(
                f"{name}: expected the id of a job, such as J12, found {_describe_json_value(value)}"
            )
        return value

    def schema(self) -> Schema:
        """Return the JSON Schema of a string with the pattern of a job id."""
        return {"type": "string", "pattern": f"^{ID_PATTERN}$"}


@dataclass(frozen=True, slots=True)
class OneOf:
    """The type of a field that holds one of a fixed set of strings."""

    choices: Sequence[str]

    def read(self, name: str, value: Any) -> str:
        """Return the value if it is one of the allowed strings, else raise `TypeError`."""
        if value not in self.choices:
            raise TypeError(
                f"{name}: expected one of {', '.join(self.choices)}, found {_describe_json_value(value)}"
            )
        return str(value)

    def schema(self) -> Schema:
        """Return the JSON Schema of an enum of the allowed strings."""
        return {"type": "string", "enum": list(self.choices)}


@dataclass(frozen=True, slots=True)
class ArrayOf:
    """The type of a field that holds an array of 1 to `most` values of one type."""

    kind: FieldType
    most: int

    def read(self, name: str, value: Any) -> list[Any]:
        """Validate the array's length and each of its items, and return the items as a list."""
        if not isinstance(value, list):
            raise TypeError(f"{name}: expected an array, found {_describe_json_value(value)}")
        if not 1 <= len(value) <= self.most:
            raise ValueError(f"{name}: has {len(value)} values, expected 1 to {self.most}")
        return [self.kind.read(f"{name}[{index}]", item) for index, item in enumerate(value)]

    def schema(self) -> Schema:
        """Return the JSON Schema of the array, with its item type and its length limits."""
        return {"type": "array", "items": self.kind.schema(), "minItems": 1, "maxItems": self.most}


def convert_query_value(text: str, kind: FieldType) -> Any:
    """Convert a query parameter's text to the value that `kind.read` expects.

    An integer field's number becomes a `JsonNumber`. Any other text is returned unchanged.
    """
    if isinstance(kind, Integer) and _INTEGER.fullmatch(text) and len(text) <= _MAX_NUMBER_CHARS:
        return JsonNumber(text)
    return text


def _require_string(name: str, value: Any) -> str:
    if not isinstance(value, str):
        raise TypeError(f"{name}: expected text, found {_describe_json_value(value)}")
    return value


def _describe_json_value(value: Any) -> str:
    """Describe a JSON value for an error message, such as "an object", "null" or "a number"."""
    match value:
        case None:
            return "null"
        case bool():
            return "true" if value else "false"
        case str():
            return f"the text {value[:40]!a}"
        case dict():
            return "an object"
        case list():
            return "an array"
    return "a number"
