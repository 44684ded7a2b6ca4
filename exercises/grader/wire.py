"""Converts values to and from plain JSON, so that they can pass between the answer's process and the grader.

An object of the answer could claim to equal everything, or to be of another type. So `pack` goes by its true
type. Only its fields cross the pipe, and the grader compares what `unpack` returns:

    value                 packed                                              unpacked
    None, 1, 1.5, "a"     as it is                                            as it is
    a list or tuple       a list                                              a list
    a tuple of one item   {"tuple": [...]}                                    a list that prints as a tuple
    a dict                {"pairs": [[key, value], ...]}                      a dict
    Lease(token="J1:1")   {"record": "Lease", "fields": {"token": "J1:1"}}    `Record`
    anything else         {"opaque": "a value of type set"}                   `Opaque`

channel.py sends the replies that hold such values, and replies.py reads them.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import Enum
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

NEVER_RELEASED = "was never released"  # ends the message about a lock that an earlier call still holds
STATUSES = frozenset({"PENDING", "RUNNING", "SUCCEEDED", "DEAD", "CANCELLED"})
MAX_TEXT_CHARS = 10_000
MAX_NAME_CHARS = 100
MAX_ITEMS = 1_000
MAX_DEPTH = 6
MAX_INTEGER_BITS = 4_096
SIZE_LIMIT = 100_000  # the size limit of a reply: each value counts 1, and a text 1 more per character

NEVER_RUN: dict[type, str] = {
    GeneratorType: "a generator (a function that contains yield runs only when its result is iterated)",
    CoroutineType: "a coroutine (an async function runs only when it's awaited)",
    AsyncGeneratorType: "an async generator (it runs only when it's iterated)",
}
"""Descriptions of the types that a generator or async function returns without running its body."""

# The getters of `type` itself. A plain `kind.__name__` would ask the class's metaclass, which can lie.
_name = type.__dict__["__name__"].__get__
_ancestors = type.__dict__["__mro__"].__get__


@dataclass(frozen=True, slots=True, repr=False)
class Record:
    """An object of the answer, reduced to the name of its type and its fields."""

    name: str
    fields: dict[str, Any] = field(default_factory=dict)

    def __repr__(self) -> str:
        inside = ", ".join(f"{name}={value!r}" for name, value in self.fields.items())
        return f"{self.name}({inside})"


@dataclass(frozen=True, slots=True, repr=False)
class Opaque:
    """A placeholder for a value that can't be sent as JSON.

    It never equals a value that a check expects.
    """

    description: str

    def __repr__(self) -> str:
        return self.description


class _Tuple(list[Any]):
    """A tuple of one item, which usually comes from a stray comma.

    Checks accept it as a list, but a report shows the comma.

    Longer tuples become plain lists: a check can compare rows by their text, as `QueueDriver` does.
    """

    def __repr__(self) -> str:
        return repr(tuple(self))


def get_comparison_type(value: object) -> type:
    """Return the type by which a check compares an unpacked value."""
    return list if isinstance(value, _Tuple) else type(value)


@dataclass(frozen=True, slots=True)
class Handle:
    """A reference, by name, to an object that stays in the answer's process."""

    name: str


class TooLarge(Exception):  # noqa: N818  a verdict, not a fault
    """Raised when a value is too large to fit in a reply from the answer's process."""


def get_type_name(kind: type) -> str:
    """Return a type's real name, bypassing any metaclass, cut to `MAX_NAME_CHARS` characters.

    >>> get_type_name(int)
    'int'
    """
    return str(_name(kind))[:MAX_NAME_CHARS]


def get_mro(kind: type) -> tuple[type, ...]:
    """Return a type's real method resolution order, bypassing any metaclass."""
    return tuple(_ancestors(kind))


def pack(value: object) -> Any:
    """Convert a value to data that can be serialized as JSON.

    Subclasses of int and str lose their own methods on the way, so a text that claims to equal anything
    arrives as the text that it is.

    Raises:
        TooLarge: It would take more than a reply may carry.

    >>> pack([1, "a", None])
    [1, 'a', None]
    >>> pack(object())
    {'opaque': 'a value of type object'}
    """
    return _Packer().pack(value, depth=0)


class _Packer:
    """Converts one value to JSON, and tracks how much of the reply's size limit is left."""

    def __init__(self) -> None:
        self._size_left = SIZE_LIMIT

    def pack(self, value: Any, depth: int) -> Any:
        """Convert a value, or a part of one, to JSON data.

        `depth` is the number of containers around the value.
        """
        self._charge_size_limit(1)
        kind = type(value)
        if value is None or kind is bool:
            return value
        if kind is str:  # these two are a shortcut for the commonest values
            return self._pack_text(value)
        if kind is int:
            return self._pack_integer(value)
        if kind is Handle:
            return {"handle": value.name}
        return self._pack_by_base_type(value, kind, depth)

    def _pack_by_base_type(self, value: Any, kind: type, depth: int) -> Any:
        """Pack a value as the built-in type that it derives from, with that type's methods and not its own."""
        ancestors = get_mro(kind)
        if Enum not in ancestors:
            if float in ancestors:
                return float.__pos__(value)  # a plain float
            if str in ancestors:
                return self._pack_text(value)
            if int in ancestors:
                return self._pack_integer(value)
        if depth >= MAX_DEPTH:
            return _pack_opaque("a deeply nested value")
        if Enum in ancestors:
            return self.pack(_get_enum_value(value), depth + 1)
        return self._pack_container(value, kind, ancestors, depth)

    def _pack_text(self, value: str) -> Any:
        text = str.__str__(value)  # a plain str, whatever a subclass overrides
        if len(text) > MAX_TEXT_CHARS:
            return _pack_opaque(f"a string of {len(text)} characters")
        self._charge_size_limit(len(text))
        return text

    def _pack_integer(self, value: int) -> Any:
        number = int.__pos__(value)  # a plain int, whatever a subclass overrides
        if number.bit_length() > MAX_INTEGER_BITS:
            return _pack_opaque("a giant integer")
        self._charge_size_limit(number.bit_length() // 3)  # about its decimal digits
        return number

    def _pack_container(self, value: Any, kind: type, ancestors: tuple[type, ...], depth: int) -> Any:
        """Pack a record, a sequence or a dict recursively.

        Any other value, and a container with too many items, becomes an opaque placeholder.
        """
        if BaseException in ancestors:  # returned, where it should have been raised
            return _pack_opaque(BaseException.__repr__(value)[:MAX_NAME_CHARS])
        names = _find_field_names(value, kind, ancestors)
        if names is not None:
            fields = {
                self._pack_text(name): self.pack(_read_record_field(value, name), depth + 1) for name in names
            }
            return {"record": get_type_name(kind), "fields": fields}
        for sequence in (list, tuple):
            if sequence in ancestors and sequence.__len__(value) <= MAX_ITEMS:
                items = [self.pack(item, depth + 1) for item in sequence.__iter__(value)]
                return {"tuple": items} if sequence is tuple and len(items) == 1 else items
        if dict in ancestors and dict.__len__(value) <= MAX_ITEMS:
            items = list(dict.items(value))
            return {"pairs": [[self.pack(key, depth + 1), self.pack(item, depth + 1)] for key, item in items]}
        return _pack_opaque(NEVER_RUN.get(kind) or f"a value of type {get_type_name(kind)}")

    def _charge_size_limit(self, size: int) -> None:
        self._size_left -= size
        if self._size_left < 0:
            raise TooLarge


def _get_enum_value(member: Any) -> Any:
    """Return an enum member's value, or its name if it is a job status whose value isn't a string."""
    return member.name if member.name in STATUSES and not isinstance(member.value, str) else member.value


def _read_record_field(record: Any, name: str) -> Any:
    """Return the value of a record's field.

    An enum member in the field `status` or `outcome` can be replaced by its name, so that any enum with the
    right names is accepted.
    """
    value = getattr(record, name)
    if Enum not in get_mro(type(value)) or name not in {"status", "outcome"}:
        return value
    if name == "outcome":
        return value if isinstance(value.value, str) else value.name.lower()
    return value.name if value.name in STATUSES else value


def _pack_opaque(description: str) -> dict[str, str]:
    return {"opaque": description}


def _find_field_names(value: Any, kind: type, ancestors: tuple[type, ...]) -> list[str] | None:
    """Return the names of a record's fields, or None if the value isn't a record."""
    if hasattr(kind, "__dataclass_fields__"):
        return _filter_field_names(kind.__dataclass_fields__)
    if tuple in ancestors and hasattr(kind, "_fields"):
        return _filter_field_names(kind._fields)
    if kind.__module__ != "builtins" and hasattr(value, "__dict__"):
        return [name for name in _filter_field_names(vars(value)) if not name.startswith("_")]
    return None


def _filter_field_names(names: Iterable[Any]) -> list[str]:
    return [name for name in names if type(name) is str and len(name) <= MAX_NAME_CHARS][:MAX_ITEMS]


def unpack(value: Any) -> Any:
    """Turn JSON back into plain values and records.

    >>> str(unpack({"record": "Lease", "fields": {"token": "J1:1"}}))
    "Lease(token='J1:1')"
    """
    if isinstance(value, list):
        return [unpack(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "tuple" in value:
        return _Tuple(unpack(item) for item in value["tuple"])
    if "record" in value:
        return Record(str(value["record"]), {name: unpack(item) for name, item in value["fields"].items()})
    if "pairs" in value:
        return {_make_hashable(unpack(key)): unpack(item) for key, item in value["pairs"]}
    return Opaque(str(value.get("opaque", "an unknown value")))


def _make_hashable(key: Any) -> Any:
    """Return an unpacked dict key in a hashable form.

    For example, a tuple arrives as a list, and is converted back.
    """
    if isinstance(key, list):
        return tuple(_make_hashable(item) for item in key)
    return str(key) if isinstance(key, dict | Record) else key
