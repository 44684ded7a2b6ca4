"""Finds the switch points: the bytecode instructions before which a thread switch can change the outcome.

`self.count += 1` has about seven instructions, but another thread can only make a difference to those that read
or write something shared. The rest move values that are local to the thread. A switch before one of those
equals a switch at the next switch point, so leaving them out loses no outcome and saves most of the work.

`scheduled_run.py` asks `Points.of` about each piece of code that runs. After a change here, `self_test.py`
shows whether every kind of shared access is still seen.
"""

import _collections_abc
import collections
import copy
import dataclasses
import dis
from collections.abc import Iterable
from types import CodeType

from exercises.grader.races.bytecode import (
    find_reassigned_names,
    list_code_in_modules,
    list_comprehension_calls,
    walk_code_objects,
)
from exercises.grader.races.tracer import INSTRUCTION_BYTES, TRACING, Instructions

# The instructions that touch nothing shared, in any supported Python: by a part of their name, or by all of it.
# An instruction that isn't listed is a switch point, so a new one can cost time, but hides no race.
LOCAL_NAME_PARTS = ("LOAD_FAST", "STORE_FAST", "DELETE_FAST", "JUMP", "BUILD_", "RETURN_", "UNARY_")
_LOCAL_NAMES = """
    CACHE CALL_INTRINSIC_1 CALL_INTRINSIC_2 CHECK_EXC_MATCH CLEANUP_THROW COMPARE_OP CONVERT_VALUE COPY
    COPY_FREE_VARS END_FOR END_SEND EXTENDED_ARG FORMAT_SIMPLE FORMAT_VALUE FORMAT_WITH_SPEC GEN_START GET_ITER
    GET_YIELD_FROM_ITER IMPORT_FROM IMPORT_NAME IS_OP KW_NAMES LIST_APPEND LIST_TO_TUPLE
    LOAD_ASSERTION_ERROR LOAD_BUILD_CLASS LOAD_CLOSURE LOAD_COMMON_CONSTANT LOAD_CONST LOAD_METHOD
    LOAD_SMALL_INT LOAD_SPECIAL MAKE_CELL MAKE_FUNCTION MAP_ADD NOP NOT_TAKEN POP_EXCEPT POP_ITER POP_TOP
    PRECALL PUSH_EXC_INFO PUSH_NULL RAISE_VARARGS RERAISE RESUME SEND SET_ADD SET_FUNCTION_ATTRIBUTE SWAP
    TO_BOOL WITH_EXCEPT_START YIELD_VALUE
"""
LOCAL_NAMES = frozenset(_LOCAL_NAMES.split())
TRUTH_TEST_NAME_PARTS = ("_IF_", "UNARY_NOT", "TO_BOOL")

# These modules read an object piece by piece, as `copy.deepcopy` does, and another thread can change it
# meanwhile. So their code gets switch points too. The rest of the standard library counts as atomic.
TRACED_LIBRARY_CODE = tuple(list_code_in_modules(copy, dataclasses, collections, _collections_abc))


class Points:
    """Finds the instructions in a learner's code before which a thread switch can matter.

    Creating an instance also prepares the tracer for that code.

    Args:
        outermost: The modules or functions that will run. The code nested in them is included.
    """

    def __init__(self, outermost: Iterable[CodeType]) -> None:
        answers_code: list[CodeType] = []
        for code in outermost:
            answers_code += walk_code_objects(code)
        self.paths = frozenset(code.co_filename for code in answers_code)
        self.reassigned = find_reassigned_names(answers_code)
        self._calls_sort = any("sort" in code.co_names for code in answers_code)

        # Both are keyed by `id`, because code objects from different files can be equal.
        self._traced_code = {id(code): code for code in (*answers_code, *TRACED_LIBRARY_CODE)}
        self._analysed: dict[int, Instructions] = {}
        TRACING.prepare(self._traced_code.values())

    def of(self, code: CodeType) -> Instructions | None:
        """Return the switch points and line numbers of a code object, or None if it isn't traced."""
        key = id(code)
        if key not in self._traced_code:
            return None
        if key not in self._analysed:
            self._analysed[key] = Instructions(
                is_switch_point=self._find_switch_points(code), lines=self._list_instruction_lines(code)
            )
        return self._analysed[key]

    def _find_switch_points(self, code: CodeType) -> list[bool]:
        is_point = [False] * _count_instructions(code)
        follows_constant_attribute = False
        for instruction in dis.get_instructions(code):
            # In `if self.jobs:`, the attribute may never be reassigned, but the test still reads a shared list.
            tests_attribute = follows_constant_attribute and _opname_contains_any(
                instruction, TRUTH_TEST_NAME_PARTS
            )
            is_shared = tests_attribute or self._is_switch_point(instruction)
            is_point[_get_instruction_index(instruction)] = is_shared
            follows_constant_attribute = instruction.opname == "LOAD_ATTR" and not is_shared

        # Only Python 3.11 calls a comprehension as a function. The search tries a sample of the switch points,
        # so counting those calls would give 3.11 other verdicts than later versions.
        for instruction in list_comprehension_calls(code):
            is_point[_get_instruction_index(instruction)] = False

        # A list looks empty to other threads while `sort` calls its key function. So allow a switch at the
        # start of any lambda. Index 0 is Python's own set-up instruction.
        if self._calls_sort and code.co_name == "<lambda>":
            is_point[1] = True
        return is_point

    def _is_switch_point(self, instruction: dis.Instruction) -> bool:
        """Return whether an instruction may read or write something that another thread can change."""
        match instruction.opname:
            case "LOAD_ATTR":
                # From Python 3.12 on, LOAD_ATTR also does the work of LOAD_METHOD; `dis` marks it like this.
                if "NULL|self" in instruction.argrepr:
                    return False
                return self.reassigned.any_attribute or instruction.argval in self.reassigned.attributes
            case "LOAD_GLOBAL" | "LOAD_NAME":
                return instruction.argval in self.reassigned.global_names
            case "BINARY_OP":
                # `+=` and the like may change a shared list. From Python 3.14 on, "[]" reads an item.
                return instruction.argrepr.endswith("=") or instruction.argrepr == "[]"
        return instruction.opname not in LOCAL_NAMES and not _opname_contains_any(instruction, LOCAL_NAME_PARTS)

    def _list_instruction_lines(self, code: CodeType) -> list[int]:
        """Return the source line of each instruction, with 0 for one that has no line in the learner's file."""
        if code.co_filename not in self.paths:
            return [0] * _count_instructions(code)
        lines = [code.co_firstlineno] * _count_instructions(code)
        for instruction in dis.get_instructions(code):
            line = instruction.positions.lineno if instruction.positions else None
            lines[_get_instruction_index(instruction)] = line or 0
        return lines


def _count_instructions(code: CodeType) -> int:
    return len(code.co_code) // INSTRUCTION_BYTES


def _get_instruction_index(instruction: dis.Instruction) -> int:
    return instruction.offset // INSTRUCTION_BYTES


def _opname_contains_any(instruction: dis.Instruction, parts: Iterable[str]) -> bool:
    return any(part in instruction.opname for part in parts)
