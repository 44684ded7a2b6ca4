"""Builds forms from tables of parameters, and parses each field into a value or an error message.

`typed` is always a form as its texts, by field name. `prefix` tells the rows of a table apart, as in
"task2_type".
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from jobqueue.simulation.saved_runs.parameters import Parameter, Unit

_NUMBER = re.compile(r"[+-]?[0-9]+(\.[0-9]+)?")
_LONGEST_NUMBER = 20  # a number of a million digits takes its time to read


def whole(typed: str) -> int:
    """Parse a form field as an integer; a blank field is 0.

    Raises:
        ValueError: the text isn't an integer; the message says what was expected and what was found.

    >>> whole(" -1 "), whole("")
    (-1, 0)
    """
    if not typed.strip():
        return 0
    try:
        return int(_checked_number(typed))
    except ValueError:
        raise ValueError(f"expected a whole number, such as 5 or -1, found {typed[:30]!r}") from None


def millis(typed: str, low: int, high: int) -> int:
    """Parse a form field of seconds into milliseconds from `low` to `high`; a blank field is 0.

    Raises:
        ValueError: the text isn't a time in range; the message says what was expected and what was found.

    >>> millis("1.5", 0, 60_000)
    1500
    """
    if not typed.strip():
        return 0
    try:
        read = round(float(_checked_number(typed)) * 1000)
    except (ValueError, OverflowError):
        read = low - 1  # out of range, so that it gets the same message
    if not low <= read <= high:
        expected = f"expected seconds from {as_seconds(low)} to {as_seconds(high)}, such as 5 or 1.5"
        raise ValueError(f"{expected}, found {typed[:30]!r}")
    return read


def as_seconds(value: int) -> str:
    """Format milliseconds as seconds for a form field, without trailing zeros.

    >>> as_seconds(1500), as_seconds(60_000), as_seconds(-20)
    ('1.5', '60', '-0.02')
    """
    sign, value = ("-", -value) if value < 0 else ("", value)
    return f"{sign}{value // 1000}.{value % 1000:03}".rstrip("0").rstrip(".")


def _checked_number(typed: str) -> str:
    """Return the text if it's a short, plain decimal, unlike "1e9" or "inf". Else raise `ValueError`."""
    if len(typed) > _LONGEST_NUMBER or not _NUMBER.fullmatch(typed.strip()):
        raise ValueError
    return typed


_MOST_CHARACTERS = 40
"""How much fits into a field that isn't for text. A text parameter has a limit of its own."""


@dataclass(frozen=True, slots=True)
class Field:
    """One form field, ready to render: its label, help text, current value and error message."""

    name: str
    label: str
    help: str
    value: str
    error: str
    unit: str
    most: int
    choices: tuple[tuple[str, str], ...]


def fields(
    parameters: Iterable[Parameter], typed: Mapping[str, str], errors: Mapping[str, str], prefix: str = ""
) -> list[Field]:
    """Return a form field for each parameter, with the submitted value and its error message."""
    return [
        Field(
            prefix + parameter.name,
            parameter.label,
            parameter.help,
            typed.get(prefix + parameter.name, ""),
            errors.get(prefix + parameter.name, ""),
            parameter.unit.value,
            parameter.high if parameter.unit is Unit.TEXT else _MOST_CHARACTERS,
            parameter.choices,
        )
        for parameter in parameters
    ]


def typed_of(record: Any, parameters: Iterable[Parameter], prefix: str = "") -> dict[str, str]:
    """Return a record's values as form texts, by field name. `record` is a mapping or has attributes."""
    found = {}
    for parameter in parameters:
        value = record[parameter.name] if isinstance(record, Mapping) else getattr(record, parameter.name)
        found[prefix + parameter.name] = _shown(parameter, value)
    return found


def _shown(parameter: Parameter, value: Any) -> str:
    if value is None:
        return ""
    return as_seconds(value) if parameter.unit is Unit.SECONDS else str(value)


def read(
    parameters: Iterable[Parameter], typed: Mapping[str, str], errors: dict[str, str], prefix: str = ""
) -> dict[str, Any]:
    """Parse the submitted form into a value per parameter. Error messages go into `errors`, by field name."""
    values = {}
    for parameter in parameters:
        try:
            values[parameter.name] = _value(parameter, typed.get(prefix + parameter.name, ""))
        except ValueError as wrong:
            errors[prefix + parameter.name] = str(wrong).removeprefix(f"{parameter.name}: ")
    return values


def _value(parameter: Parameter, typed: str) -> Any:
    if parameter.unit in {Unit.TEXT, Unit.CHOICE}:
        return parameter.check(typed.strip())
    if not typed.strip() and parameter.default is None:
        return None
    if parameter.unit is Unit.SECONDS:
        if not typed.strip():
            raise ValueError("expected seconds, such as 5 or 1.5, found nothing")
        return parameter.check(millis(typed, parameter.low, parameter.high))
    if not typed.strip():
        raise ValueError("expected a whole number, such as 5, found nothing")
    return parameter.check(whole(typed))
