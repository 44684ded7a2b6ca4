"""Defines an effect, which is a flat record of a lasting change such as a row, an email or a file.

The hooks create effects, `Testbed` collects those of one run in an `Outcome`, and auto/verdict/ compares
outcomes. A new row could be `Effect(subject="shop_invoice", label="", fields={"id": "new", "total": 17})`.
"""

from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

Fields = dict[str, object]
"""An effect's values by name. Each is text, a number, a bool or None."""

LABEL = ""
"""The name under which an effect's label is compared, beside its fields."""

FILE = "file"
MAIL = "mail"
TIMEOUT = "timeout"
"""The field that says that a key expires."""


@dataclass(frozen=True, slots=True)
class Effect:
    """One lasting change that a job made, such as a row, a request or a file.

    Attributes:
        subject: its table or its kind, such as "shop_invoice", "POST bank.test" or "redis".
        label: what identifies it within its subject, such as a key or a path.
        site: the line that created it, if it could be temporary: a new file, or a key with a timeout.
        row_id: a new row's id, as text. It isn't compared.
    """

    subject: str
    label: str
    fields: Fields
    site: str = ""
    row_id: str = field(default="", compare=False)

    def labelled(self) -> Fields:
        """Return the effect's fields, plus its label under the key `LABEL`."""
        return {LABEL: self.label, **self.fields}


class Field(NamedTuple):
    """The name of a field, such as a column, together with the table or service that it belongs to."""

    subject: str
    name: str

    def __str__(self) -> str:
        return self.subject if self.name == LABEL else f"{self.subject}.{self.name}"


Values = dict[Field, set[object]]
"""For each field, the values that it has in one run."""


def values_by_field(effects: list[Effect]) -> Values:
    """Return the set of values that each field has in these effects.

    Looking up a field that no effect has gives an empty set.
    """
    values: Values = defaultdict(set)
    for effect in effects:
        for name, value in effect.labelled().items():
            values[Field(effect.subject, name)].add(value)
    return values


@dataclass(slots=True)
class Outcome:
    """All the lasting changes (effects) that the jobs made in one run.

    Attributes:
        ids: the ids of the rows that the jobs and the test have inserted, and how many tables have each.
        scratch_sites: the lines that created a file or a key that is gone again.
        started: the real time at the run's start, in seconds since 1970.
        ended: the simulated time at the run's end.
    """

    effects: list[Effect] = field(default_factory=list)
    ids: Counter[object] = field(default_factory=Counter)
    scratch_sites: set[str] = field(default_factory=set)
    started: float = 0
    ended: float = 0


@dataclass(frozen=True, slots=True)
class Entry:
    """The functions that read and restore one key of a store, such as a Redis key or an S3 object.

    Only the key's last value counts as an effect, however often it's set.

    Attributes:
        store: identifies the store that the key belongs to.
        read: returns the value, as the fields of one effect for each of its parts; none if there is no value.
        save: returns the function that restores the present value.
        expires: returns whether the key has a timeout.
    """

    subject: str
    label: str
    store: object
    read: Callable[[], list[Fields]]
    save: Callable[[], Callable[[], object]]
    expires: Callable[[], bool] = lambda: False

    def state(self) -> list[Fields]:
        """Read the key's current value as fields, and add the field `TIMEOUT` if the key expires.

        Losing a timeout counts as a change too.
        """
        parts = self.read()
        if parts and self.expires():
            return [{**part, TIMEOUT: True} for part in parts]
        return parts
