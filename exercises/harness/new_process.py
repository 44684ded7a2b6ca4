"""Simulates a restart of the answer's process, by changing string hashes and emptying globals.

Python hashes strings differently in each process. An answer that stores `hash(key)`, or keeps its state in a
global, works until it's restarted. The checks of idempotent_submit_and_receiver and part two create a `Restart`
to show that. This module runs in the answer's process.
"""

import sys
from collections.abc import Callable
from inspect import currentframe
from itertools import count
from traceback import walk_stack
from typing import Any

NEW_PROCESS = "exercises.harness.new_process.Restart"  # for `Case.make`
_PROCESS_NUMBERS = count(1)


def hash_of_process(number: int) -> Callable[[object], int]:
    """Return a replacement for `hash` that behaves as in another process.

    Strings hash differently for each `number`, while numeric values hash as usual.
    """

    def is_numeric(value: object) -> bool:
        if isinstance(value, tuple | frozenset):
            return all(map(is_numeric, value))
        return isinstance(value, int | float)

    def salted_hash(value: object) -> int:
        # Dicts and sets that the answer has filled before the restart must still find their keys.
        serves_a_dict = any(frame.f_code.co_name == "__hash__" for frame, _line in walk_stack(currentframe()))
        return hash(value) if serves_a_dict or is_numeric(value) else hash((number, value))

    return salted_hash


class Restart:
    """A simulated process restart, which takes effect when this object is created.

    The answer gets a new `hash`, and loses its global caches. The first `Restart` records which global and
    class-level dicts, lists and sets are empty. Each later one clears them again.
    """

    def __init__(self) -> None:
        names = vars(sys.modules["answer"])  # the grader loads the learner's file under this name
        # A global `hash` hides the built-in one. Replace an earlier `Restart`'s, but never the learner's own.
        has_own_hash = getattr(names.get("hash"), "__module__", __name__) != __name__
        if not has_own_hash:
            names["hash"] = hash_of_process(next(_PROCESS_NUMBERS))

        # The record is kept in the answer's module, where the next `Restart` finds it.
        if "__empty__" not in names:
            names["__empty__"] = _list_empty_containers(names)
        for container in names["__empty__"]:
            container.clear()


def _list_empty_containers(names: dict[str, Any]) -> tuple[Any, ...]:
    """Return the empty dicts, lists and sets among the answer's globals and its classes' attributes."""
    values = list(names.values())
    for value in names.values():
        if isinstance(value, type) and value.__module__ == "answer":
            values.extend(vars(value).values())
    return tuple(value for value in values if isinstance(value, dict | list | set) and not value)
