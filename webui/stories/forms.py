"""Builds form fields from tables of `Parameter`s, and parses what a user submitted.

Throughout, `form` maps each field's name to its text, and `errors` maps a field's name to its error message.
A form shows times in seconds, while the parameters' values are milliseconds.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from exercises.stories.saved_runs.parameters import Parameter, Unit
from exercises.stories.saved_runs.rule_settings import OPTION_FIELDS, RuleSettings
from jobqueue.wording import format_seconds

_PLAIN_DECIMAL = re.compile(r"[+-]?[0-9]+(\.[0-9]+)?")
_MAX_NUMBER_CHARS = 20  # parsing a number with a million digits would be slow
_MAX_QUERY_NUMBER_DIGITS = 9
_DEFAULT_MAX_LENGTH = 40  # of a field; a text parameter has a limit of its own

_FIELD_OF_RULE = {"base_backoff_millis": "max_backoff_millis", "cycle": "cycle", "ceiling": "dispatch_floor"}
"""The field that shows an error of `RuleSettings`, by the name that the error begins with."""


class BadFormError(ValueError):
    """The submitted form has invalid values.

    `errors` has a message for each invalid field.
    """

    def __init__(self, errors: Mapping[str, str]) -> None:
        super().__init__(f"{len(errors)} fields have an invalid value")
        self.errors = dict(errors)


@dataclass(frozen=True, slots=True)
class Field:
    """One form field, as `templates/partials/_fields.html` renders it.

    Each of the `choices` is a value and its label.
    """

    name: str
    label: str
    help: str
    value: str
    error: str
    unit: str
    max_length: int
    choices: tuple[tuple[str, str], ...]


# -- from values to a form ---------------------------------------------------------------------------------


def build_fields(
    parameters: Iterable[Parameter], form: Mapping[str, str], errors: Mapping[str, str]
) -> list[Field]:
    """Return a form field for each parameter, with the submitted value and its error message."""
    return [
        Field(
            name=parameter.name,
            label=parameter.label,
            help=parameter.help,
            value=form.get(parameter.name, ""),
            error=errors.get(parameter.name, ""),
            unit=parameter.unit.value,
            max_length=parameter.high if parameter.unit is Unit.TEXT else _DEFAULT_MAX_LENGTH,
            choices=parameter.choices,
        )
        for parameter in parameters
    ]


def format_as_form(record: object, parameters: Iterable[Parameter]) -> dict[str, str]:
    """Return a record's values as the texts of form fields, by field name.

    `record` has an attribute for each parameter.
    """
    form = {}
    for parameter in parameters:
        value = getattr(record, parameter.name)
        if value is None:
            text = ""
        elif parameter.unit is Unit.SECONDS:
            text = format_seconds(value)
        else:
            text = str(value)
        form[parameter.name] = text
    return form


# -- from a form to values ---------------------------------------------------------------------------------


def parse_rules(form: Mapping[str, str]) -> RuleSettings:
    """Parse the fields of the panel "Settings". Raise `BadFormError` with the errors of all invalid fields."""
    values: dict[str, Any] = {}
    errors = {}
    for parameter in OPTION_FIELDS:
        try:
            values[parameter.name] = _parse_field(parameter, form.get(parameter.name, ""))
        except ValueError as error:
            # `Parameter.check` starts its message with the name. The page has the field's label instead.
            errors[parameter.name] = str(error).removeprefix(f"{parameter.name}: ")
    if errors:
        raise BadFormError(errors)

    try:
        return RuleSettings(**values)
    except ValueError as error:
        name, _, message = str(error).partition(": ")
        raise BadFormError({_FIELD_OF_RULE.get(name, "max_attempts"): message}) from error


def _parse_field(parameter: Parameter, text: str) -> object:
    if parameter.unit in {Unit.TEXT, Unit.CHOICE}:
        return parameter.check(text.strip())

    is_seconds = parameter.unit is Unit.SECONDS
    if not text.strip():
        if parameter.default is None:  # the parameter is optional
            return None
        expected = "seconds, such as 5 or 1.5" if is_seconds else "a whole number, such as 5"
        raise ValueError(f"expected {expected}, found nothing")
    number = parse_millis(text, parameter.low, parameter.high) if is_seconds else parse_integer(text)
    return parameter.check(number)


def parse_integer(text: str) -> int:
    """Parse a form field as an integer.

    A blank field is 0. Raise `ValueError` with a message for the user if the text is invalid.

    >>> parse_integer(" -1 "), parse_integer("")
    (-1, 0)
    """
    if not text.strip():
        return 0
    if not _is_plain_decimal(text) or "." in text:
        raise ValueError(f"expected a whole number, such as 5 or -1, found {text[:30]!r}")
    return int(text.strip())


def parse_millis(text: str, low: int, high: int) -> int:
    """Parse a form field that holds seconds, and return milliseconds from `low` to `high`.

    A blank field is 0.

    Raises:
        ValueError: the text isn't a time in that range. The message is for the user.

    >>> parse_millis("1.5", 0, 60_000)
    1500
    """
    if not text.strip():
        return 0
    if _is_plain_decimal(text):
        millis = round(float(text.strip()) * 1000)
        if low <= millis <= high:
            return millis
    expected = f"seconds from {format_seconds(low)} to {format_seconds(high)}, such as 5 or 1.5"
    raise ValueError(f"expected {expected}, found {text[:30]!r}")


def _is_plain_decimal(text: str) -> bool:
    """Return whether a text is a short decimal number, such as "-1.5".

    Unlike `float`, this rejects "1e9" and "inf".
    """
    return len(text) <= _MAX_NUMBER_CHARS and _PLAIN_DECIMAL.fullmatch(text.strip()) is not None


def parse_query_number(text: str) -> int | None:
    """Parse a URL parameter as a non-negative integer, or return None if it's invalid.

    >>> parse_query_number("12"), parse_query_number("-1"), parse_query_number("")
    (12, None, None)
    """
    is_number = text.isascii() and text.isdigit() and len(text) <= _MAX_QUERY_NUMBER_DIGITS
    return int(text) if is_number else None
