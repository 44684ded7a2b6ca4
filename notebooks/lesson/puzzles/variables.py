"""Resets the variables that a learner's code keeps outside its functions, as restarting its process does.

Without that, a global counter would survive a puzzle's power cut, and a wrong answer would win.
"""

import dis
import inspect
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from copy import deepcopy
from enum import EnumType
from functools import partial
from types import CodeType
from typing import Any, NamedTuple

from lesson.puzzles.guard import Stop

_NOTEBOOK_MODULES = {"__main__", "builtins", None}
"""The `__module__` of what a cell defines: in a kernel, and for a class or a function in runner.py."""


class _Variable(NamedTuple):
    name: str
    value: object
    assign: Callable[[object], None]


def remember_variables(answer: Any) -> Callable[[], None]:
    """Copy the global and class variables that an answer uses, and return a function that restores them.

    That function also empties the answer's caches.
    """
    remembered = []
    caches = []
    owners = [answer]
    for owner in owners:  # the list grows by the learner's own functions and classes that an owner uses
        for variable in _list_variables(owner):
            value: Any = variable.value
            if hasattr(value, "cache_clear"):  # from `functools.cache`
                caches.append(value)
            elif inspect.isfunction(value) or inspect.isclass(value):
                if value.__module__ in _NOTEBOOK_MODULES and value not in owners:
                    owners.append(value)
            elif not (callable(value) or inspect.ismodule(value) or hasattr(value, "__get__")):
                remembered.append(variable._replace(value=_copy(variable)))

    def restore() -> None:
        for variable in remembered:
            variable.assign(deepcopy(variable.value))
        for cache in caches:
            cache.cache_clear()

    return restore


@contextmanager
def use_hash_of_new_process(answer: object) -> Iterator[None]:
    """Make the notebook's `hash` treat strings as a restarted Python would, which picks a new seed for them."""
    notebook = getattr(answer, "__globals__", {})
    if "hash" in notebook:  # the learner's own
        yield
        return
    notebook["hash"] = _hash_with_new_seed
    try:
        yield
    finally:
        del notebook["hash"]


def _hash_with_new_seed(value: object) -> int:
    if isinstance(value, tuple):
        return hash(tuple(_hash_with_new_seed(part) if isinstance(part, str) else part for part in value))
    return hash(("new seed", value) if isinstance(value, str | bytes) else value)


def _list_variables(owner: object) -> Iterator[_Variable]:
    """Yield the attributes of a class, or the global variables that a function names."""
    if isinstance(owner, EnumType):  # its members can't change
        return
    if inspect.isclass(owner):
        for name, value in vars(owner).items():
            if inspect.isfunction(value) or not name.startswith("__"):
                yield _Variable(name, value, partial(setattr, owner, name))
    elif inspect.isfunction(owner):
        notebook = owner.__globals__
        for name in notebook.keys() & set(_list_global_names(owner.__code__)):
            yield _Variable(name, notebook[name], partial(notebook.__setitem__, name))


def _copy(variable: _Variable) -> object:
    try:
        return deepcopy(variable.value)
    except TypeError:
        raise Stop(
            f"Your code uses {variable.name}, which is defined outside its functions. That variable wouldn't "
            "survive a crash, so solve this without it."
        ) from None


def _list_global_names(code: CodeType) -> Iterator[str]:
    for instruction in dis.get_instructions(code):
        if instruction.opname in {"LOAD_GLOBAL", "STORE_GLOBAL"}:
            yield instruction.argval
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _list_global_names(constant)
