"""Trims an answer down to the classes that the exercise requires and the code that they need.

Learners leave `input()`, `sys.exit()` and experiments below a correct class. Those shouldn't cost points.
single.py grades the trimmed text if the answer as handed in can't run. answer_cells.py passes a
notebook's other cells through `strip_scratch_code` before it joins them with the answer.
"""

import ast
import re
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress

from exercises.classroom.answer_code.global_names import DEFINITIONS, find_bound_names, find_referenced_globals
from exercises.classroom.downloads.exercise_names import ANY_NAME
from exercises.grader.judging.catalogue import Exercise
from exercises.syntax import UNREADABLE, is_docstring, parse, split_lines

IMPORTS = (ast.Import, ast.ImportFrom)
SAVED_ANSWER = re.compile(rf"(?:answers\.)?(?:ex\d\d|(?:{ANY_NAME})$)")  # a module like answers.newest_wins
KIT_PACKAGES = {"jobqueue", "exercises", "lesson"}
# Appended to an answer, this hides the built-in `print` and changes no line's number.
SILENT_PRINT = "def print(*_, **__): pass\n"


def blank_unneeded_statements(exercise: Exercise, source: str) -> str:
    """Blank the top-level statements that the answer doesn't need, and silence `print`.

    Lines keep their numbers. It returns the text unchanged if there's nothing to take out, or it isn't Python.
    """
    try:
        body = parse(source).body
    except UNREADABLE:
        return source

    wanted = {definition.name for definition in list_definitions(exercise.text("starter.py"))}
    if exercise.kind == "tests":
        wanted |= {test.name for test in list_definitions(source) if test.name.startswith("test_")}
    unneeded = _find_unneeded_statements(body, wanted)

    # One line can hold several statements, and stays if any of them is needed.
    blank_lines = _collect_line_numbers(unneeded) - _collect_line_numbers(set(body) - unneeded)
    has_prints = re.search(r"\bprint\(", source)
    if not blank_lines and not has_prints:
        return source
    lines = ["" if number in blank_lines else line for number, line in enumerate(split_lines(source), 1)]
    return "\n".join([*lines, SILENT_PRINT if has_prints else ""])


def list_definitions(source: str) -> list[ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef]:
    """Return the classes and functions at the top level of a Python text."""
    return [statement for statement in parse(source).body if isinstance(statement, DEFINITIONS)]


def extends_same_named_class(definition: ast.stmt) -> bool:
    """Return whether a statement is like `class Queue(Queue)`, which adds to a class in a later cell."""
    return isinstance(definition, ast.ClassDef) and definition.name in map(ast.unparse, definition.bases)


def _find_unneeded_statements(body: Sequence[ast.stmt], wanted: set[str]) -> set[ast.stmt]:
    """Return the statements that none of the `wanted` names depends on, directly or indirectly."""
    # A star import can provide any name, and one from __future__ changes how the rest is read.
    needed = wanted | {"*", "__future__"}
    # All statements start as unneeded, with the names that they bind. Each round moves some to the needed.
    unneeded = {
        statement: set(find_bound_names(statement)) for statement in body if not is_docstring(statement)
    }
    while newly_needed := [statement for statement, names in unneeded.items() if names & needed]:
        for statement in newly_needed:
            needed |= find_referenced_globals(statement)
            del unneeded[statement]
    return set(unneeded)


def strip_scratch_code(cell: str, wanted: set[str], answer: str) -> str:
    r"""Return a notebook cell's code without the statements that only try out the answer.

    Imports that would replace the answer's own names are always removed. If the cell calls the answer without
    patching it, only its imports and definitions are kept.

    Args:
        cell: The cell's Python.
        wanted: The classes or functions that the task asks for.
        answer: The answer's Python.

    Raises:
        SyntaxError: The cell isn't Python.

    >>> strip_scratch_code("import heapq\nfrom ex51 import Shop\nheapq = Shop()", {"Shop"}, "class Shop: ...")
    'import heapq'
    """
    body = parse(cell).body
    own_names = set(wanted)
    with suppress(*UNREADABLE):
        own_names.update(find_bound_names(parse(answer)))
    dropped = {statement for statement in body if _is_import_shadowing_answer(statement, own_names)}

    actions = [statement for statement in body if not isinstance(statement, (*DEFINITIONS, *IMPORTS))]
    uses_the_answer = any(find_referenced_globals(action) & wanted for action in actions)
    if uses_the_answer and not patches_required_class(cell, wanted):
        dropped.update(actions)

    # Statement by statement, because one line can hold several: `import sys; room = Room()`.
    return "\n".join(ast.unparse(statement) for statement in body if statement not in dropped)


def _is_import_shadowing_answer(statement: ast.stmt, own_names: set[str]) -> bool:
    """Return whether a statement imports the saved answer, or another module's version of one of its names."""
    if not isinstance(statement, IMPORTS):
        return False
    module = statement.names[0].name
    if isinstance(statement, ast.ImportFrom) and statement.module:
        module = statement.module
    package = module.partition(".")[0]
    names = set(find_bound_names(statement))

    if SAVED_ANSWER.match(module) or ("*" in names and package in KIT_PACKAGES):
        return True
    return package not in sys.stdlib_module_names and bool(names & own_names)


def patches_required_class(cell: str, wanted: set[str]) -> bool:
    """Return whether a cell's code modifies one of the `wanted` classes, as `Queue.poll = poll` does."""
    for node in ast.walk(parse(cell)):
        match node:
            case (
                ast.Attribute(value=ast.Name(id=name), ctx=ast.Store())  # Queue.poll = ...
                | ast.Call(ast.Name(id="setattr"), [ast.Name(id=name), *_])  # setattr(Queue, ...)
                | ast.FunctionDef(decorator_list=[ast.Call(args=[ast.Name(id=name), *_]), *_])  # @add_to(Queue)
            ) if name in wanted:
                return True
            case ast.ClassDef(name=name) if name in wanted and extends_same_named_class(node):
                return True
    return False


def _collect_line_numbers(statements: Iterable[ast.stmt]) -> set[int]:
    """Return the numbers of the lines that statements take up, with their decorators."""
    numbers: set[int] = set()
    for statement in statements:
        first = statement.lineno
        if isinstance(statement, DEFINITIONS) and statement.decorator_list:
            first = statement.decorator_list[0].lineno
        numbers.update(range(first, (statement.end_lineno or first) + 1))
    return numbers
