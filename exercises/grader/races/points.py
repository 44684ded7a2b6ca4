"""Finds the switch points: the bytecode instructions before which a thread switch can change the outcome.

All other instructions only move values that are local to the thread. Switching before one of them equals
switching at the next switch point, so skipping them loses no outcome and saves most of the work.

The tracer asks `Points.of` about each piece of code that runs. Instructions are indexed by offset / 2, since
each has two bytes. After a change here, `self_test.py` shows whether every kind of shared access is still seen.
"""

import _collections_abc
import collections
import copy
import dataclasses
import dis
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise
from types import CodeType, FunctionType, MemberDescriptorType, ModuleType
from typing import Any

from exercises.grader.races.tracer import TRACING

# The instructions that touch nothing shared, in any supported Python: by a part of their name, or by all of it.
# An instruction that isn't listed is a switch point, so a new one can cost time, but hides no race.
LOCAL_PARTS = ("LOAD_FAST", "STORE_FAST", "DELETE_FAST", "JUMP", "BUILD_", "RETURN_", "UNARY_")
LOCAL_WORDS = """
    CACHE CALL_INTRINSIC_1 CALL_INTRINSIC_2 CHECK_EXC_MATCH CLEANUP_THROW COMPARE_OP CONVERT_VALUE COPY
    COPY_FREE_VARS END_FOR END_SEND EXTENDED_ARG FORMAT_SIMPLE FORMAT_VALUE FORMAT_WITH_SPEC GEN_START GET_ITER
    GET_YIELD_FROM_ITER IMPORT_FROM IMPORT_NAME IS_OP KW_NAMES LIST_APPEND LIST_TO_TUPLE
    LOAD_ASSERTION_ERROR LOAD_BUILD_CLASS LOAD_CLOSURE LOAD_COMMON_CONSTANT LOAD_CONST LOAD_METHOD
    LOAD_SMALL_INT LOAD_SPECIAL MAKE_CELL MAKE_FUNCTION MAP_ADD NOP NOT_TAKEN POP_EXCEPT POP_ITER POP_TOP
    PRECALL PUSH_EXC_INFO PUSH_NULL RAISE_VARARGS RERAISE RESUME SEND SET_ADD SET_FUNCTION_ATTRIBUTE SWAP
    TO_BOOL WITH_EXCEPT_START YIELD_VALUE
"""
LOCAL = frozenset(LOCAL_WORDS.split())
LOOKS_INSIDE = ("_IF_", "UNARY_NOT", "TO_BOOL")  # parts of the names of truth tests
COMPREHENSIONS = frozenset(("<listcomp>", "<setcomp>", "<dictcomp>"))
# Code that uses one of these names can change any attribute without a STORE_ATTR.
INDIRECT_WRITES = frozenset(
    ("setattr", "delattr", "vars", "globals", "exec", "__dict__", "__setattr__", "__set__")
)


def _codes(code: CodeType) -> Iterator[CodeType]:
    """Yield a code object, and all those that are nested in it."""
    yield code
    inner: Iterable[object] = code.co_consts
    for const in inner:
        if isinstance(const, CodeType):
            yield from _codes(const)


def _comprehension_calls(code: CodeType) -> Iterator[int]:
    """Yield the instruction indexes at which Python 3.11 calls a comprehension. Later versions inline it.

    The search samples among the switch points, so one point more would give that Python other verdicts.
    """
    instructions = [step for step in dis.get_instructions(code) if step.opname != "PRECALL"]
    waiting: list[str] = []  # the comprehensions and generators that are loaded, but not called yet
    for before, step in pairwise(instructions):
        if isinstance(before.argval, CodeType) and before.argval.co_name in COMPREHENSIONS | {"<genexpr>"}:
            waiting.append(before.argval.co_name)
        if before.opname == "GET_ITER" and step.opname == "CALL" and waiting:
            called = waiting.pop()
            if called in COMPREHENSIONS:
                yield step.offset // 2


def _functions(*modules: ModuleType) -> Iterator[CodeType]:
    """Yield the code of the functions and methods that these modules define."""
    for module in modules:
        values = list(vars(module).values())
        for kind in vars(module).values():
            if isinstance(kind, type):
                values += vars(kind).values()
        for value in values:
            if isinstance(value, FunctionType) and value.__module__ == module.__name__:
                yield from _codes(value.__code__)


# These modules read an object piece by piece, as `copy.deepcopy` does, and another thread can change it
# meanwhile. So their code gets switch points too. It's collected once, on import.
MODULES = (copy, dataclasses, collections, _collections_abc)
PIECE_BY_PIECE = tuple(_functions(*MODULES))


def _class_attributes(kind: type) -> set[str]:
    """Return the attributes that all objects of a class share, so no slots and no dataclass fields."""
    names = {name for name, value in vars(kind).items() if not isinstance(value, MemberDescriptorType)}
    return names - set(getattr(kind, "__dataclass_fields__", ()))


class Points:
    """The switch points of an answer's code: the instructions that may touch state shared between threads.

    All the code is analysed together, to find the attributes and globals that are never reassigned.
    """

    def __init__(self, outermost: Iterable[CodeType]) -> None:
        """Analyse the code objects that will run (modules or functions), and all code nested in them."""
        codes: list[CodeType] = []
        for code in outermost:
            codes += _codes(code)
        self.paths = frozenset(code.co_filename for code in codes)
        # Both are keyed by a code object's `id`. `_known` caches the results of `of`.
        self._known: dict[int, tuple[bytes, list[int]] | None] = {}
        self._codes = {id(code): code for code in (*codes, *PIECE_BY_PIECE)}
        TRACING.prepare(self._codes.values())
        self._anything_changes = any(INDIRECT_WRITES & set(code.co_names) for code in codes)
        self._sorts = any("sort" in code.co_names for code in codes)

        # An attribute that only __init__ sets, and a global that no function sets, never changes.
        self._changing_attributes: set[str] = set()
        self._changing_globals: set[str] = set()
        for code in codes:
            for step in dis.get_instructions(code):
                if step.opname in {"STORE_ATTR", "DELETE_ATTR"} and code.co_name != "__init__":
                    self._changing_attributes.add(step.argval)
                elif step.opname in {"STORE_GLOBAL", "DELETE_GLOBAL"}:
                    self._changing_globals.add(step.argval)

    def of(self, code: CodeType) -> tuple[bytes, list[int]] | None:
        """Return a switch-point flag and a line number for each instruction of `code`, indexed by offset / 2.

        Return None for code that wasn't analysed. Line 0 means the line that ran last. It is used for the
        standard library's code, and for the cleanup that the compiler adds, which differs between Pythons.
        """
        number = id(code)
        if number not in self._known:
            self._known[number] = self._analyse(code) if number in self._codes else None
        return self._known[number]

    def rebinds(self, names: Mapping[str, Any]) -> bool:
        """Return whether the code reassigns a global in `names`, or an attribute that a class there defines."""
        # "answer" is the module name under which `LoadedAnswer` executes the file.
        classes = [
            value for value in names.values() if isinstance(value, type) and value.__module__ == "answer"
        ]
        if any(_class_attributes(kind) & self._changing_attributes for kind in classes):
            return True
        return bool(self._changing_globals & set(names))

    def _analyse(self, code: CodeType) -> tuple[bytes, list[int]]:
        size = len(code.co_code) // 2
        is_point = bytearray(size)
        lines = [code.co_firstlineno] * size
        is_fixed = False  # whether the last instruction loaded an attribute that is never reassigned
        for step in dis.get_instructions(code):
            place = step.offset // 2
            # `if self.jobs:` looks into a list all the same, and others may change that.
            looks_inside = is_fixed and any(part in step.opname for part in LOOKS_INSIDE)
            is_point[place] = looks_inside or self._is_switch_point(step)
            is_fixed = step.opname == "LOAD_ATTR" and not is_point[place]
            lines[place] = (step.positions and step.positions.lineno) or 0
        for place in _comprehension_calls(code):
            is_point[place] = False
        if self._sorts and code.co_name == "<lambda>":
            # A list looks empty to other threads while `sort` calls its key function. So allow a switch at the
            # start of any lambda. Index 0 is Python's own set-up instruction.
            is_point[1] = True
        if code.co_filename not in self.paths:
            lines = [0] * size
        return bytes(is_point), lines

    def _is_switch_point(self, step: dis.Instruction) -> bool:
        name = step.opname
        if name == "LOAD_ATTR":
            # From Python 3.12 on, LOAD_ATTR also does the work of LOAD_METHOD, and `dis` marks it like this.
            looks_up_a_method = "NULL|self" in step.argrepr
            changes = self._anything_changes or step.argval in self._changing_attributes
            return changes and not looks_up_a_method
        if name in {"LOAD_GLOBAL", "LOAD_NAME"}:
            return step.argval in self._changing_globals
        if name == "BINARY_OP":
            # In place, the object may be a shared list. From Python 3.14 on, "[]" reads an item.
            return step.argrepr.endswith("=") or step.argrepr == "[]"
        return name not in LOCAL and not any(part in name for part in LOCAL_PARTS)
