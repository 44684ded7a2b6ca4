"""An effect is what a job leaves behind: a row, a request, a mail, a key or a file, as a flat record.

The hooks create effects, `World` collects those of one run in an `Outcome`, and verdict/comparison.py compares
outcomes. A new row could be `Effect(subject="shop_invoice", label="", fields={"id": "new", "total": 17})`.
"""

import gzip
import hashlib
import io
import json
import re
import zipfile
import zlib
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from itertools import product
from pathlib import PurePath
from typing import NamedTuple

from jobqueue.testing.workers.wording import shown

Fields = dict[str, object]
"""An effect's values by name. Each is text, a number, a bool or None."""

LABEL = ""
"""The name under which an effect's label is compared, beside its fields."""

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
    """

    subject: str
    label: str
    fields: Fields
    site: str = ""

    def labelled(self) -> Fields:
        """Return the fields, with the label as one of them."""
        return {LABEL: self.label, **self.fields}


class Field(NamedTuple):
    """One field of all effects on a subject, such as a table's column."""

    subject: str
    name: str

    def __str__(self) -> str:
        return self.subject if self.name == LABEL else f"{self.subject}.{self.name}"


Values = dict[Field, set[object]]
"""For each field, the values that it has in one run."""


def values_by_field(effects: list[Effect]) -> Values:
    """Return the values of each field. Looking up a field that no effect has gives an empty set."""
    values: Values = defaultdict(set)
    for effect in effects:
        for name, value in effect.labelled().items():
            values[Field(effect.subject, name)].add(value)
    return values


@dataclass(slots=True)
class Outcome:
    """All effects of one run.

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
    """One key of a store, such as a Redis key or an S3 object. Its last value counts, however often it's set.

    Attributes:
        store: tells two stores apart.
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
        """Return the key's fields, plus `TIMEOUT` if it expires, since losing a timeout is a change too."""
        parts = self.read()
        if parts and self.expires():
            return [{**part, TIMEOUT: True} for part in parts]
        return parts


def flat(value: object, name: str = "") -> Fields:
    """Flatten a nested value into a dict of scalars, with dotted keys such as "user.tags.0"."""
    if isinstance(value, set | frozenset):
        value = sorted(value, key=shown)
    if not isinstance(value, Mapping | list | tuple) or not value:
        return {name or "value": _scalar(value)}

    prefix = f"{name}." if name else ""
    fields: Fields = {}
    for key, item in value.items() if isinstance(value, Mapping) else enumerate(value):
        fields |= flat(item, f"{prefix}{key}")
    return fields


def _scalar(value: object) -> object:
    """Return a value as text, a number, a bool or None, in a form that is the same in each run."""
    if isinstance(value, bytes | bytearray | memoryview):
        return text_of(bytes(value))
    if isinstance(value, float) or type(value).__name__ == "Decimal":
        return round(float(value), 6)  # type: ignore[arg-type]  # a sum's last digits depend on its order
    if value is None or isinstance(value, str | int):
        return value
    return str(value) if type(value).__module__ in {"datetime", "uuid"} else shown(value)


def text_of(data: bytes) -> str:
    """Return bytes as text, or their hash and size if they aren't text."""
    with suppress(UnicodeDecodeError):
        if "\0" not in (text := data.decode()):
            return text
    # verdict/comparison.py reads the size back from this form.
    return f"binary-{hashlib.sha256(data).hexdigest()[:16]}-{len(data)}"


def parsed(data: bytes | str) -> object:
    """Parse data as a JSON object, array or number; return anything else as text."""
    text = data if isinstance(data, str) else text_of(data)
    with suppress(ValueError, RecursionError):
        if re.match(r"\s*[-\d[{]", text):
            return json.loads(text)
    return text


def content(data: bytes) -> list[Fields]:
    """Split a file's bytes into effect fields: one set per line, or a single set if it's JSON.

    An archive holds the time of its writing, so its bytes differ in every run, which would hide a double
    append. So a gzip file counts as what it unpacks to, and a zip file also by its members' names.
    """
    members: list[Fields] = []
    with suppress(OSError, EOFError, zlib.error, zipfile.BadZipFile):  # a broken archive is only bytes
        if data.startswith(b"\x1f\x8b"):  # gzip
            data = gzip.decompress(data)
        elif data.startswith(b"PK\x03\x04"):  # zip
            with zipfile.ZipFile(io.BytesIO(data)) as archive:
                members = [{"member": name} for name in archive.namelist()]

    value = parsed(data)
    if isinstance(value, str):
        lines: list[Fields] = [{"line": line} for line in value.split("\n")]
        return members + lines
    return [*members, flat(value)]


def without(effects: Iterable[Effect], ignore: tuple[str, ...]) -> list[Effect]:
    """Return the effects, leaving out each effect or field that an `ignore` pattern matches."""
    if not ignore:
        return list(effects)
    kept = []
    for effect in effects:
        subject = effect.subject
        # A pattern can name a whole store or host, a key as in "redis hits", or a path as in "POST a.test/b".
        if matches_ignore(ignore, subject, f"{subject} {effect.label}", subject + effect.label):
            continue
        fields = {
            name: value
            for name, value in effect.fields.items()
            if not matches_ignore(ignore, f"{subject}.{name}")
        }
        if fields or not effect.fields:
            kept.append(replace(effect, fields=fields))
    return kept


def ignore_patterns(effect: Effect, field_names: Iterable[str] = ()) -> tuple[str, ...]:
    """Return narrow `ignore` patterns for an effect, or for some of its fields. `*` stands for a number."""
    subject = effect.subject
    if subject == "file":  # its folder is usually a temporary one
        return ("file *" + _without_numbers(PurePath(effect.label).name),)
    if subject in {"redis", "cache", "s3", "dynamodb"}:
        return (f"{subject} {_without_numbers(effect.label)}",)
    if field_names:
        return tuple(f"{subject}.{name}" for name in field_names)
    is_request = effect.label.startswith("/")
    return (subject + _without_numbers(effect.label),) if is_request else (subject,)


def _without_numbers(label: str) -> str:
    return re.sub(r"[\d\[\]]+", "*", label)  # in a pattern, brackets have a meaning of their own


def matches_ignore(ignore: tuple[str, ...], *names: str) -> bool:
    """Return whether an `ignore` pattern matches one of the names; "bank" also matches "bank.charge"."""
    return any(
        fnmatchcase(name, pattern) or name.startswith(f"{pattern}.") for pattern, name in product(ignore, names)
    )
