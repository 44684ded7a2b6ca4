"""Decides whether an answer's module can carry state from one run of a race test into the next.

Each run gets a new object of the answer's class. But a global list, or a counter on the class, would survive
the run and change the next one. For such an answer, `service.py` executes the file again before each run. That
is several times slower, so it's only done where needed.

Not noticed: state in a closure, an attribute that a class or function only gets later, and `globals()[...]`.
"""

from collections.abc import Mapping
from enum import Enum
from types import BuiltinFunctionType, FunctionType, MemberDescriptorType, ModuleType

from exercises.grader.races.bytecode import ReassignedNames
from exercises.grader.races.patched_locks import Lock

ANSWER_MODULE = "answer"  # the name under which process/loaded_answer.py executes the file
# `Lock` is among them because `RaceRunner.run` first releases every lock.
STATELESS_TYPES = (
    int, str, bytes, float, type(None), frozenset, Lock, FunctionType, BuiltinFunctionType, ModuleType,
    property, staticmethod, classmethod, MemberDescriptorType, type, Enum,
)  # fmt: skip
# Their objects hold no state of a queue: type hints, `from __future__ import`, loggers, compiled patterns, and
# the marker that stands for a `default_factory` among the default arguments of a dataclass.
STATELESS_MODULES = frozenset({"typing", "__future__", "logging", "re", "dataclasses"})


def has_mutable_global_state(module_globals: Mapping[str, object], reassigned: ReassignedNames) -> bool:
    """Return whether a global, a class attribute or a default argument of the answer may change."""
    if reassigned.global_names & set(module_globals):
        return True
    assigned_attributes = reassigned.attributes | reassigned.set_in_init
    for cls in _list_answer_classes(module_globals):
        if _list_class_attributes(cls) & assigned_attributes:
            return True
        if issubclass(cls, Enum):
            continue
        if _holds_mutable_value(vars(cls)) or (reassigned.any_attribute and _has_class_variable(cls)):
            return True
    return _holds_mutable_value(module_globals)


def _list_answer_classes(module_globals: Mapping[str, object]) -> list[type]:
    """Return the classes that the answer defines, also those inside other classes."""
    classes: list[type] = []
    unvisited = list(module_globals.values())
    while unvisited:
        value = unvisited.pop()
        if isinstance(value, type) and value.__module__ == ANSWER_MODULE and value not in classes:
            classes.append(value)
            unvisited += vars(value).values()
    return classes


def _list_class_attributes(cls: type) -> set[str]:
    """Return the names of the attributes that all instances share, without slots and dataclass fields."""
    names = {name for name, value in vars(cls).items() if not isinstance(value, MemberDescriptorType)}
    return names - set(getattr(cls, "__dataclass_fields__", ()))


def _has_class_variable(cls: type) -> bool:
    """Return whether a class has a class variable that `setattr` could replace.

    Methods and properties don't count.
    """
    values = [vars(cls)[name] for name in _list_class_attributes(cls) if not name.startswith("__")]
    return any(not hasattr(value, "__get__") for value in values)


def _holds_mutable_value(namespace: Mapping[str, object]) -> bool:
    for name, value in namespace.items():
        is_pythons_own = name.startswith("__")  # such as `__annotations__`
        if not is_pythons_own and not _is_stateless(value):
            return True
        if not _is_stateless(_get_default_arguments(value)):
            return True
    return False


def _get_default_arguments(value: object) -> tuple[object, ...]:
    """Return the default arguments of a function or method in the learner's code, or () for other values."""
    function = value.__func__ if isinstance(value, staticmethod | classmethod) else value
    if not isinstance(function, FunctionType) or function.__module__ != ANSWER_MODULE:
        return ()
    positional = function.__defaults__ or ()
    keyword_only = function.__kwdefaults__ or {}
    return (*positional, *keyword_only.values())


def _is_stateless(value: object) -> bool:
    if type(value) is tuple:
        return all(_is_stateless(item) for item in value)
    return isinstance(value, STATELESS_TYPES) or type(value).__module__ in STATELESS_MODULES
