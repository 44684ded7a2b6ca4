"""Resets the variables that a learner's code keeps outside its functions, as restarting its process does.

Without that, a global counter would survive a puzzle's power cut, and a wrong answer would win.
"""

import ast
import dis
import inspect
import linecache
from collections.abc import Callable, Iterator
from copy import deepcopy
from functools import partial
from types import CodeType
from typing import Any, NamedTuple

from lesson.puzzles.guard import Stop, call_learner_code

_NOTEBOOK_MODULES = {"__main__", "builtins", None}
"""The `__module__` of what a cell defines: in a kernel, and for a class or a function in runner.py."""


class _Variable(NamedTuple):
    name: str
    value: object
    assign: Callable[[object], None]


def remember_variables(answer: Any) -> Callable[[], None]:
    """Copy the global and class variables that an answer uses, and return a function that restores them."""
    remembered = []
    owners = [answer]
    for owner in owners:  # the list grows by the learner's own functions and classes that an owner uses
        for variable in _list_variables(owner):
            value = variable.value
            if inspect.isfunction(value) or inspect.isclass(value):
                if value.__module__ in _NOTEBOOK_MODULES and value not in owners:
                    owners.append(value)
            elif not (callable(value) or inspect.ismodule(value) or hasattr(value, "__get__")):
                remembered.append(variable._replace(value=_copy(variable)))

    def restore() -> None:
        for variable in remembered:
            variable.assign(deepcopy(variable.value))

    return restore


def read_cell(answer: object) -> str:
    """Return the source of the cell that defines a function, or "" if the answer is no function."""
    return "".join(linecache.getlines(answer.__code__.co_filename)) if inspect.isfunction(answer) else ""


def define_again(answer: Any, **replacements: object) -> Any:
    """Run an answer's cell again, as a new process would, and return the new function.

    Unlike a reset, this draws a new value for a variable such as `RUN = uuid4()`, and empties every cache. The
    cell runs on a copy of the notebook's variables. It can override the `replacements` for built-in names.
    """
    if not inspect.isfunction(answer):
        return answer
    cell = ast.parse(read_cell(answer))
    cell.body = [statement for statement in cell.body if "lesson.puzzle(" not in ast.unparse(statement)]
    notebook = replacements | answer.__globals__
    call_learner_code(exec, compile(cell, answer.__code__.co_filename, "exec"), notebook)
    return notebook.get(answer.__name__, answer)


def _list_variables(owner: object) -> Iterator[_Variable]:
    """Yield the attributes of a class, or the global variables that a function names."""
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
