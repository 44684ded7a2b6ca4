"""Describes each value that a learner can set, with its meaning and its range.

`free_lab.py`, `rule_settings.py` and `recipe.py` have tables of these. Forms and links both read those tables,
so they accept the same values. `packed` and `unpacked` convert a record to and from what a link stores.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from jobqueue.arguments import check_integer, check_text

HOUR = 3_600_000
MAX_SEED = 2**31 - 1


class Unit(StrEnum):
    """How a value is entered in a form.

    Milliseconds are entered as seconds, and everything else as it's stored.
    """

    SECONDS = "seconds"
    NUMBER = "number"
    TEXT = "text"
    CHOICE = "choice"


@dataclass(frozen=True, slots=True)
class Parameter:
    """The definition of one setting that a learner can change, for forms and links.

    Args:
        name: the record's field for it.
        unit: how people type it; seconds are stored as milliseconds.
        default: the value if nobody sets one; None means "off".
        low: the smallest number, or the shortest length of a text.
        high: the largest number, or the longest length of a text.
        choices: for a choice, each value with its label.
        label: its name in a form, if it has a field there.
        help: what it does, in one sentence below that field.
    """

    name: str
    unit: Unit
    default: Any
    low: int = 0
    high: int = HOUR
    choices: tuple[tuple[str, str], ...] = ()
    label: str = ""
    help: str = ""

    def check(self, value: Any) -> Any:
        """Return the value if it's allowed.

        Raises:
            ValueError: the value isn't allowed. The message starts with the name and says what is expected.
        """
        if value is None and self.default is None:
            return None
        try:
            if self.unit in {Unit.SECONDS, Unit.NUMBER}:
                return check_integer(self.name, value, low=self.low, high=self.high)
            text = check_text(self.name, value)
        except TypeError as error:
            raise ValueError(str(error)) from error
        if self.unit is Unit.CHOICE:
            self._check_choice(text)
        else:
            self._check_length(text)
        return text

    def _check_choice(self, text: str) -> None:
        values = [value for value, _ in self.choices]
        if text not in values:
            known = ", ".join(repr(value) for value in values)
            raise ValueError(f"{self.name}: expected one of {known}, found {text[:40]!a}")

    def _check_length(self, text: str) -> None:
        is_required = self.low > 0
        length = len(text.strip()) if is_required else len(text)  # spaces alone don't fill a required text
        if self.low <= length <= self.high:
            return
        expected = f"{self.low} to {self.high}" if is_required else f"at most {self.high}"
        if is_required and text.isspace():
            raise ValueError(f"{self.name}: is blank, expected {expected} characters")
        raise ValueError(f"{self.name}: has {len(text)} characters, expected {expected}")


def packed(record: Any, parameters: Iterable[Parameter]) -> dict[str, Any]:
    """Return the fields of a record that differ from their defaults, as plain values by name."""
    changed = {}
    for parameter in parameters:
        value = getattr(record, parameter.name)
        if value != parameter.default:
            changed[parameter.name] = value
    return changed


def unpacked(values: object, parameters: Iterable[Parameter]) -> dict[str, Any]:
    """Validate the values that `packed` returned, and return them with the defaults filled in.

    The result has all the fields for the record's constructor.

    Raises:
        ValueError: `values` isn't a mapping, a value isn't allowed, or a name is unknown.
    """
    if not isinstance(values, Mapping):
        raise ValueError(f"expected names with values, found {type(values).__name__}")  # noqa: TRY004 - a bad link
    known = {parameter.name: parameter for parameter in parameters}
    for name in values:
        if name not in known:
            raise ValueError(f"unknown name {str(name)[:40]!a}; the known ones are {', '.join(known)}")
    return {name: parameter.check(values.get(name, parameter.default)) for name, parameter in known.items()}


def require_list(rows: object, max_length: int) -> list[Any]:
    """Return `rows` if it's a list of at most `max_length` items, and raise `ValueError` otherwise."""
    if not isinstance(rows, list) or len(rows) > max_length:
        raise ValueError(f"expected a list of at most {max_length}")
    return rows
