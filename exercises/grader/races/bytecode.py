"""Reads facts from compiled code, without running it. `points.py` finds the switch points with them."""

import dis
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from types import CodeType, FunctionType, ModuleType
from typing import NamedTuple

# Code that uses one of these names can change any attribute without a STORE_ATTR instruction.
INDIRECT_WRITES = frozenset(
    ("setattr", "delattr", "vars", "globals", "exec", "__dict__", "__setattr__", "__set__")
)
COMPREHENSIONS = frozenset(("<listcomp>", "<setcomp>", "<dictcomp>"))


class ReassignedNames(NamedTuple):
    """The attribute and global names that a program may reassign.

    All other names keep their first value.
    """

    attributes: set[str]  # set or deleted outside `__init__`, on whatever object
    global_names: set[str]  # set or deleted by a function
    any_attribute: bool  # whether the program uses `setattr` or the like
    set_in_init: set[str]  # the attributes that any `__init__` sets or deletes, on whatever object


def find_reassigned_names(codes: Sequence[CodeType]) -> ReassignedNames:
    """Return the attribute and global names that these code objects assign to.

    Nested code objects must be included in `codes`.

    >>> program = compile("def poll(self): self.count = self.limit", "answer.py", "exec")
    >>> find_reassigned_names(list(walk_code_objects(program)))
    ReassignedNames(attributes={'count'}, global_names=set(), any_attribute=False, set_in_init=set())
    """
    attributes = set()
    global_names = set()
    set_in_init = set()
    for code in codes:
        for instruction in dis.get_instructions(code):
            if instruction.opname in {"STORE_ATTR", "DELETE_ATTR"}:
                if code.co_name == "__init__":
                    set_in_init.add(instruction.argval)
                else:
                    attributes.add(instruction.argval)
            elif instruction.opname in {"STORE_GLOBAL", "DELETE_GLOBAL"}:
                global_names.add(instruction.argval)
    any_attribute = any(INDIRECT_WRITES & set(code.co_names) for code in codes)
    return ReassignedNames(attributes, global_names, any_attribute, set_in_init)


def walk_code_objects(code: CodeType) -> Iterator[CodeType]:
    """Yield a code object, and the code of all functions and classes that are defined in it."""
    yield code
    constants: Iterable[object] = code.co_consts
    for constant in constants:
        if isinstance(constant, CodeType):
            yield from walk_code_objects(constant)


def list_code_in_modules(*modules: ModuleType) -> Iterator[CodeType]:
    """Yield the code of the functions and methods that these modules define."""
    for module in modules:
        members = list(vars(module).values())
        classes = [member for member in members if isinstance(member, type)]
        for cls in classes:
            members += vars(cls).values()
        for member in members:
            if isinstance(member, FunctionType) and member.__module__ == module.__name__:
                yield from walk_code_objects(member.__code__)


def list_comprehension_calls(code: CodeType) -> Iterator[dis.Instruction]:
    """Yield the instructions by which Python 3.11 calls a comprehension. Later versions have none.

    3.11 compiles `[job for job in jobs]` to a function. It loads that code, then the iterable, and calls it
    with GET_ITER, PRECALL, CALL. A generator expression is called in the same way, but in every version.
    """
    instructions = [
        instruction for instruction in dis.get_instructions(code) if instruction.opname != "PRECALL"
    ]
    not_yet_called: list[str] = []  # a stack, since the iterable can be another comprehension
    for previous, instruction in pairwise(instructions):
        if isinstance(previous.argval, CodeType) and previous.argval.co_name in COMPREHENSIONS | {"<genexpr>"}:
            not_yet_called.append(previous.argval.co_name)
        if previous.opname == "GET_ITER" and instruction.opname == "CALL" and not_yet_called:
            called = not_yet_called.pop()
            if called in COMPREHENSIONS:
                yield instruction
