"""Decides whether an answer's module can carry state from one run of a race test into the next.

Each run gets a new object of the answer's class. But a global list, or a counter on the class, would survive
the run and change the next one. For such an answer, `service.py` executes the file again before each run. That
is slower, so it's only done where needed.
"""

from collections.abc import Mapping
from enum import Enum
from types import BuiltinFunctionType, FunctionType, MemberDescriptorType, ModuleType

from exercises.grader.races.bytecode import Reassigned
from exercises.grader.races.patched_locks import Lock

ANSWER_MODULE = "answer"  # the name under which process/loaded_answer.py executes the file
# `Lock` is among them because `RaceRunner.run` first opens every lock.
STATELESS_TYPES = (
    int, str, bytes, float, type(None), frozenset, Lock, FunctionType, BuiltinFunctionType, ModuleType,
    property, staticmethod, classmethod, MemberDescriptorType, type, Enum,
)  # fmt: skip
# Their objects hold no state of a queue: type hints, `from __future__ import`, loggers and compiled patterns.
STATELESS_MODULES = frozenset({"typing", "__future__", "logging", "re"})


def keeps_state(module_globals: Mapping[str, object], reassigned: Reassigned) -> bool:
    """Return whether a global or a class attribute of the answer is reassigned, or holds something mutable."""
    if reassigned.global_names & set(module_globals):
        return True
    for value in module_globals.values():
        if isinstance(value, type) and value.__module__ == ANSWER_MODULE:
            if _class_attributes(value) & reassigned.attributes:
                return True
            if not issubclass(value, Enum) and _holds_mutable_value(vars(value)):
                return True
    return _holds_mutable_value(module_globals)


def _class_attributes(cls: type) -> set[str]:
    """Return the attributes that all objects of a class share, so no slots and no dataclass fields."""
    names = {name for name, value in vars(cls).items() if not isinstance(value, MemberDescriptorType)}
    return names - set(getattr(cls, "__dataclass_fields__", ()))


def _holds_mutable_value(namespace: Mapping[str, object]) -> bool:
    return any(not name.startswith("__") and not _is_stateless(value) for name, value in namespace.items())


def _is_stateless(value: object) -> bool:
    if type(value) is tuple:
        return all(_is_stateless(item) for item in value)
    return isinstance(value, STATELESS_TYPES) or type(value).__module__ in STATELESS_MODULES
