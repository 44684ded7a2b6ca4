"""How a value travels between the answer's process and the grader's: as plain JSON, never as an object.

An object of the answer could claim to equal everything, or to be of another type. So what it is gets decided by
its true type, only its fields cross the pipe, and the grader compares those.

Both processes import this module. The answer's side uses `pack` and `Channel`; the grader's uses `read_reply`
and `unpack`. Each reply starts with a nonce, a random text that tells it apart from what the answer prints.
"""

import faulthandler
import io
import json
import os
import signal
from _thread import start_new_thread
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from enum import Enum
from json import dumps, loads
from os import _exit, getpid, write
from queue import SimpleQueue
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

STATUSES = frozenset({"PENDING", "RUNNING", "SUCCEEDED", "DEAD", "CANCELLED"})
LONGEST_TEXT = 10_000
LONGEST_NAME = 100
MOST_ITEMS = 1_000
DEEPEST = 6
WIDEST_INTEGER_BITS = 4_096
ROOM = 100_000  # the size limit of a reply: each value counts 1, and a text 1 more per character
LARGEST_REPLY_BYTES = 2_000_000  # a character takes 12 bytes at most, so this is always enough for the room
CANNOT_REPLY = 97  # the exit code of an answer's process that can say nothing any more

NEVER_RUN: dict[type, str] = {
    GeneratorType: "a generator (with a yield in it, a function runs only when somebody asks for its values)",
    CoroutineType: "a coroutine (an async function runs only when somebody awaits it)",
    AsyncGeneratorType: "an async generator (it runs only when somebody asks for its values)",
}
"""Descriptions of the types that a generator or async function returns without running its body."""

# The getters of `type` itself. A plain `kind.__name__` would ask the class's metaclass, which can lie.
_name = type.__dict__["__name__"].__get__
_ancestors = type.__dict__["__mro__"].__get__


@dataclass(frozen=True, slots=True)
class Record:
    """An object of the answer, reduced to the name of its type and its fields."""

    name: str
    fields: dict[str, Any] = field(default_factory=dict)

    def __str__(self) -> str:
        inside = ", ".join(f"{name}={value!r}" for name, value in self.fields.items())
        return f"{self.name}({inside})"


@dataclass(frozen=True, slots=True, repr=False)
class Opaque:
    """A placeholder for a value that can't be sent as JSON. It never equals a value that a check expects."""

    description: str

    def __repr__(self) -> str:
        return self.description


@dataclass(frozen=True, slots=True)
class Handle:
    """A reference, by name, to an object that stays in the answer's process."""

    name: str


class TooLarge(Exception):  # noqa: N818  a verdict, not a fault
    """Raised when a value is too large to fit in a reply from the answer's process."""


def name_of(kind: type) -> str:
    """Return a type's real name, bypassing any metaclass, cut to `LONGEST_NAME` characters.

    >>> name_of(int)
    'int'
    """
    return str(_name(kind))[:LONGEST_NAME]


def ancestors_of(kind: type) -> tuple[type, ...]:
    """Return a type's real method resolution order, bypassing any metaclass."""
    return tuple(_ancestors(kind))


def pack(value: object) -> Any:
    """Turn a value into JSON.

    Subclasses of int and str lose their own methods on the way, so a text that claims to equal anything
    arrives as the text that it is.

    Raises:
        TooLarge: It would take more than a reply may carry.

    >>> pack((1, "a", None))
    [1, 'a', None]
    >>> pack(object())
    {'opaque': 'a value of type object'}
    """
    return _Packing().value(value, 0)


class _Packing:
    """Converts one value to JSON, and tracks how much of the reply's size limit is left."""

    def __init__(self) -> None:
        self._left = ROOM

    def value(self, value: Any, depth: int) -> Any:  # noqa: PLR0911  one for each kind of value
        """Pack a value or one of its parts."""
        self._use_room(1)
        kind = type(value)
        if value is None or kind is bool:
            return value
        if kind is str or kind is int:  # a shortcut for the commonest values
            return self._text(value) if kind is str else self._integer(value)
        if kind is Handle:
            return {"handle": value.name}
        kinds = ancestors_of(kind)
        # A subclass is converted by the base type's own method, such as `float.__pos__`, never by its own.
        for plain, packed in ((float, float.__pos__), (str, self._text), (int, self._integer)):
            if plain in kinds and Enum not in kinds:
                return packed(value)
        if depth >= DEEPEST:
            return _opaque("a deeply nested value")
        if Enum in kinds:
            return self.value(_of_enum(value), depth + 1)
        return self._parts(value, kind, kinds, depth)

    def _text(self, value: str) -> Any:
        text = str.__str__(value)
        if len(text) > LONGEST_TEXT:
            return _opaque(f"a text of {len(text)} characters")
        self._use_room(len(text))
        return text

    def _integer(self, value: int) -> Any:
        number = int.__pos__(value)  # a plain int, whatever a subclass overrides
        if number.bit_length() > WIDEST_INTEGER_BITS:
            return _opaque("a giant integer")
        self._use_room(number.bit_length() // 3)  # about its decimal digits
        return number

    def _parts(self, value: Any, kind: type, kinds: tuple[type, ...], depth: int) -> Any:
        """Pack a record, a sequence or a dict, part by part. Anything else, or too long, becomes opaque."""
        names = _field_names(value, kind, kinds)
        if names is not None:
            fields = {self._text(name): self.value(_field(value, name), depth + 1) for name in names}
            return {"record": name_of(kind), "fields": fields}
        for sequence in (list, tuple):
            if sequence in kinds and sequence.__len__(value) <= MOST_ITEMS:
                return [self.value(item, depth + 1) for item in sequence.__iter__(value)]
        if dict in kinds and dict.__len__(value) <= MOST_ITEMS:
            items = list(dict.items(value))
            return {"pairs": [[self.value(key, depth + 1), self.value(item, depth + 1)] for key, item in items]}
        return _opaque(NEVER_RUN.get(kind) or f"a value of type {name_of(kind)}")

    def _use_room(self, room: int) -> None:
        self._left -= room
        if self._left < 0:
            raise TooLarge


def _of_enum(member: Any) -> Any:
    """Return an enum member's value, or its name if it is a job status whose value isn't a string."""
    return member.name if member.name in STATUSES and not isinstance(member.value, str) else member.value


def _field(record: Any, name: str) -> Any:
    """Return a record's field. A status can be any enum with the right names, and so can an outcome."""
    value = getattr(record, name)
    if Enum not in ancestors_of(type(value)) or name not in {"status", "outcome"}:
        return value
    if name == "outcome":
        return value if isinstance(value.value, str) else value.name.lower()
    return value.name if value.name in STATUSES else value


def _opaque(description: str) -> dict[str, str]:
    return {"opaque": description}


def _field_names(value: Any, kind: type, kinds: tuple[type, ...]) -> list[str] | None:
    """Return the names of a record's fields; None for a value that is no record."""
    if hasattr(kind, "__dataclass_fields__"):
        return _usable_names(kind.__dataclass_fields__)
    if tuple in kinds and hasattr(kind, "_fields"):
        return _usable_names(kind._fields)
    if kind.__module__ != "builtins" and hasattr(value, "__dict__"):
        return [name for name in _usable_names(vars(value)) if not name.startswith("_")]
    return None


def _usable_names(names: Iterable[Any]) -> list[str]:
    return [name for name in names if type(name) is str and len(name) <= LONGEST_NAME][:MOST_ITEMS]


def unpack(value: Any) -> Any:
    """Turn JSON back into plain values and records.

    >>> str(unpack({"record": "Lease", "fields": {"token": "J1:1"}}))
    "Lease(token='J1:1')"
    """
    if isinstance(value, list):
        return [unpack(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "record" in value:
        return Record(str(value["record"]), {name: unpack(item) for name, item in value["fields"].items()})
    if "pairs" in value:
        return {_hashable(unpack(key)): unpack(item) for key, item in value["pairs"]}
    return Opaque(str(value.get("opaque", "an unknown value")))


def _hashable(key: Any) -> Any:
    """Return an unpacked key in a form that a dict accepts: a tuple has arrived as a list."""
    if isinstance(key, list):
        return tuple(_hashable(item) for item in key)
    return str(key) if isinstance(key, dict | Record) else key


def read_reply(line: bytes) -> dict[str, Any]:
    """Parse and validate one reply line from the answer's process.

    Raises:
        ValueError: The reply is malformed, so the grader's own code didn't write it.
    """
    try:
        reply = json.loads(line)
        is_valid = isinstance(reply, dict) and all(
            _is_valid_field(name, value) for name, value in reply.items()
        )
        if not is_valid or not NEEDED[reply["kind"]] <= reply.keys():
            raise ValueError("a reply lacks something or holds something strange")
        unpack(reply.get("value"))  # only to raise now if it can't be unpacked
    except (LookupError, TypeError, AttributeError, RecursionError) as problem:
        raise ValueError(f"a reply cannot be read: {problem}") from problem
    return {"threads": 1, "line": None, **reply}


# The fields that each kind of reply must have.
NEEDED: dict[str, set[str]] = {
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
LONGEST_PLACE = 20  # the most items of a reply's `line`; see `_is_place`
WATCHDOG_SHARE = 0.8  # of a call's time limit; the process is then asked for a stack dump, before it's killed
TELL_WHERE = getattr(signal, "SIGUSR1", None)  # the signal that asks for the stack dump; Windows has none
# The fields of the race finder's replies; `races.service` writes them.
ABOUT_THREADS = {"blind", "outcomes", "tried", "finished", "nested", "outcome", "events", "id", "place"}


def _is_place(kinds: list[type]) -> bool:
    """Return whether these types describe a source location: a line, a function name, then preceding lines."""
    return kinds[:2] == [int, str] and set(kinds[2:]) <= {int} and len(kinds) <= LONGEST_PLACE


def _is_valid_field(name: str, value: Any) -> bool:
    """Return whether a reply can have a field of this name, with this value."""
    match name:
        case "number" | "threads":
            return type(value) is int
        case "kind" | "error" | "message" | "name":
            return isinstance(value, str)
        case "ancestors" | "present":
            return isinstance(value, list) and all(isinstance(item, str) for item in value)
        case "line":
            return value is None or (isinstance(value, list) and _is_place([type(item) for item in value]))
    return name in {"value", "peeked", "at_breakpoint"} | ABOUT_THREADS


class Channel:
    """The answer process's end of the pipe to the grader. Commands come in; replies go out with a nonce."""

    def __init__(self) -> None:
        """Take over stdin and stdout for the pipe. The answer gets an empty stdin and prints to stderr."""
        # Keep private copies of file descriptors 0 and 1 (stdin and stdout), then redirect the originals.
        self._commands = io.open(os.dup(0), encoding="utf-8")  # noqa: SIM115, UP020  open for the whole life
        self._replies = os.dup(1)
        self._inbox: SimpleQueue[str] = SimpleQueue()
        self._number = 0  # of the command that is being carried out
        self._owner = getpid()
        nothing = os.open(os.devnull, os.O_RDONLY)
        os.dup2(nothing, 0)
        os.dup2(2, 1)
        os.close(nothing)
        self.opening = loads(self._commands.readline())  # the first line, with the limits and folders
        self._nonce = self.opening.pop("nonce")

    def listen(self, gone: Callable[[], None]) -> None:
        """Receive commands from now on; call `gone` when the grader's end of the pipe has closed.

        A thread of its own does it, so that an answer that sleeps does not outlive its grader.
        """
        if TELL_WHERE is not None:  # Python's fault handler works even in an endless loop
            faulthandler.register(TELL_WHERE, file=self._replies)
        start_new_thread(self._receive, (gone,))

    def _receive(self, gone: Callable[[], None]) -> None:
        try:
            while line := self._commands.readline():
                self._inbox.put(line)
        finally:
            gone()

    def next_command(self) -> dict[str, Any]:
        """Wait for the next command."""
        command: dict[str, Any] = loads(self._inbox.get())
        self._number = command.get("number", self._number)
        return command

    def ask_back(self, fields: dict[str, Any]) -> dict[str, Any]:
        """Send a request to the grader in the middle of a command, and return the grader's response."""
        if getpid() != self._owner:
            _exit(0)  # a copy that the answer forked: only one of the two may ask
        self.reply({"number": self._number, **fields})
        return self.next_command()

    def reply(self, fields: dict[str, Any]) -> None:
        """Send one line. It begins with a newline, so that junk written before it cannot swallow it."""
        rest = f"\n{self._nonce} {dumps(fields)}\n".encode()
        if len(rest) > LARGEST_REPLY_BYTES:
            return self.reply({"number": fields["number"], "kind": "too large"})
        while rest:
            rest = rest[write(self._replies, rest) :]
        return None
