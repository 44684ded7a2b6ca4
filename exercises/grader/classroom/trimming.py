"""Trims an answer down to what the exercise asks for: its classes, and what they need.

Learners leave `input()`, `sys.exit()` and experiments below a right class. Those shouldn't cost points.
"""

import ast
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.syntax import UNREADABLE, lines_of, parse

DEFINITIONS = (ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
IMPORTS = (ast.Import, ast.ImportFrom)
SAVED_ANSWER = re.compile(r"(?:answers\.)?ex\d\d")  # a module like answers.ex01_who_is_next
OF_THE_KIT = {"jobqueue", "exercises", "lesson"}
# Appended to an answer, this hides the built-in `print` and changes no line's number.
SILENT_PRINT = "def print(*_, **__): pass\n"


def trimmed(exercise: Exercise, source: str) -> str:
    """Blank the top-level statements that the answer doesn't need, and silence `print`.

    Lines keep their numbers. It returns the text unchanged if there's nothing to take out, or it isn't Python.
    """
    try:
        body = parse(source).body
    except UNREADABLE:
        return source

    wanted = {definition.name for definition in definitions_in(exercise.text("starter.py"))}
    if exercise.kind == "tests":
        wanted |= {test.name for test in definitions_in(source) if test.name.startswith("test_")}
    unneeded = _unneeded(body, wanted)

    # One line can hold several statements, and stays if any of them is needed.
    blank_lines = _line_numbers(unneeded) - _line_numbers(set(body) - unneeded)
    has_prints = re.search(r"\bprint\(", source)
    if not blank_lines and not has_prints:
        return source
    lines = ["" if number in blank_lines else line for number, line in enumerate(lines_of(source), 1)]
    return "\n".join([*lines, SILENT_PRINT if has_prints else ""])


def definitions_in(source: str) -> list[ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef]:
    """Return the classes and functions at the top level of a Python text."""
    return [statement for statement in parse(source).body if isinstance(statement, DEFINITIONS)]


def extends_its_namesake(definition: ast.stmt) -> bool:
    """Return whether a statement is like `class Queue(Queue)`, which adds to a class in a later cell."""
    return isinstance(definition, ast.ClassDef) and definition.name in map(ast.unparse, definition.bases)


def _unneeded(body: Sequence[ast.stmt], wanted: set[str]) -> set[ast.stmt]:
    """Return the statements that none of the wanted names depends on, directly or not."""
    # A star import can provide any name, and one from __future__ changes how the rest is read.
    needed = wanted | {"*", "__future__"}
    unneeded = {statement: set(_names_bound(statement)) for statement in body if not _is_docstring(statement)}
    while newly_needed := [statement for statement, names in unneeded.items() if names & needed]:
        for statement in newly_needed:
            needed |= _names_read(statement)
            del unneeded[statement]
    return set(unneeded)


def _is_docstring(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def without_try_outs(cell: str, wanted: set[str], answer: str) -> str:
    r"""Return a notebook cell's code without the statements that only try the answer out.

    Imports that would replace the answer's own names are always removed. If the cell calls the answer without
    patching it, only its imports and definitions are kept.

    Args:
        cell: The cell's Python.
        wanted: The classes or functions that the task asks for.
        answer: The answer's Python.

    Raises:
        SyntaxError: The cell isn't Python.

    >>> without_try_outs("import heapq\nfrom ex01 import Room\nheapq = Room()", {"Room"}, "class Room: ...")
    'import heapq'
    """
    body = parse(cell).body
    own_names = set(wanted)
    with suppress(*UNREADABLE):
        own_names.update(_names_bound(parse(answer)))
    dropped = {statement for statement in body if _replaces_answer(statement, own_names)}

    steps = [statement for statement in body if not isinstance(statement, (*DEFINITIONS, *IMPORTS))]
    uses_the_answer = any(_names_read(step) & wanted for step in steps)
    if uses_the_answer and not patches(cell, wanted):
        dropped.update(steps)

    # Statement by statement, because one line can hold several: `import sys; room = Room()`.
    return "\n".join(ast.unparse(statement) for statement in body if statement not in dropped)


def _replaces_answer(statement: ast.stmt, own_names: set[str]) -> bool:
    """Return whether a statement imports the saved answer, or another module's version of one of its names."""
    if not isinstance(statement, IMPORTS):
        return False
    module = statement.names[0].name
    if isinstance(statement, ast.ImportFrom) and statement.module:
        module = statement.module
    package = module.partition(".")[0]
    names = set(_names_bound(statement))

    if SAVED_ANSWER.match(module) or ("*" in names and package in OF_THE_KIT):
        return True
    return package not in sys.stdlib_module_names and bool(names & own_names)


def patches(cell: str, wanted: set[str]) -> bool:
    """Return whether a cell's Python changes one of these classes, as `Queue.poll = poll` does."""
    for node in ast.walk(parse(cell)):
        match node:
            case (
                ast.Attribute(value=ast.Name(id=name), ctx=ast.Store())  # Queue.poll = ...
                | ast.Call(ast.Name(id="setattr"), [ast.Name(id=name), *_])  # setattr(Queue, ...)
                | ast.FunctionDef(decorator_list=[ast.Call(args=[ast.Name(id=name), *_]), *_])  # @add_to(Queue)
            ) if name in wanted:
                return True
            case ast.ClassDef(name=name) if name in wanted and extends_its_namesake(node):
                return True
    return False


def _line_numbers(statements: Iterable[ast.stmt]) -> set[int]:
    """Return the numbers of the lines that statements take up, with their decorators."""
    numbers: set[int] = set()
    for statement in statements:
        first = statement.lineno
        if isinstance(statement, DEFINITIONS) and statement.decorator_list:
            first = statement.decorator_list[0].lineno
        numbers.update(range(first, (statement.end_lineno or first) + 1))
    return numbers


def _names_bound(node: ast.AST) -> Iterator[str]:
    """Yield the global names that a statement binds or changes."""
    match node:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            yield name
            yield from _decorator_arguments(node.decorator_list)
        case ast.ImportFrom(module="__future__"):
            yield "__future__"
        case ast.alias():
            yield node.asname or node.name.partition(".")[0]
        case (
            ast.Name(id=name, ctx=ast.Store())
            | ast.Attribute(value=ast.Name(id=name), ctx=ast.Store())
            | ast.Subscript(value=ast.Name(id=name), ctx=ast.Store())
            | ast.Expr(ast.Call(ast.Name(id="setattr"), [ast.Name(id=name), *_]))
            | ast.Expr(ast.Call(ast.Attribute(ast.Name(id=name), "append" | "extend" | "update" | "add")))
        ):
            yield name
        case ast.Tuple(elts=parts) | ast.List(elts=parts) | ast.Set(elts=parts):  # a, b = ...
            for part in parts:
                yield from _names_bound(part)
        case _ if not isinstance(node, ast.expr):  # a comprehension's variable isn't global
            for child in ast.iter_child_nodes(node):
                yield from _names_bound(child)


def _decorator_arguments(decorators: Sequence[ast.expr]) -> Iterator[str]:
    """Yield the names that are passed to decorators. `@add_to(Queue)` changes that class."""
    for decorator in decorators:
        if isinstance(decorator, ast.Call):
            yield from (argument.id for argument in decorator.args if isinstance(argument, ast.Name))


def _names_read(statement: ast.AST) -> set[str]:
    """Return the global names that a statement reads."""
    if isinstance(statement, ast.ClassDef):  # each method has local names of its own
        return set[str]().union(*map(_names_read, ast.iter_child_nodes(statement)))

    read = set()
    assigned = set()
    declared_global: set[str] = set()
    for node in ast.walk(statement):
        match node:
            case ast.Name(id=name, ctx=ast.Load()):
                read.add(name)
            case ast.Name(id=name, ctx=ast.Store()) | ast.arg(arg=name):
                assigned.add(name)
            case ast.Global(names=names):
                declared_global.update(names)

    if isinstance(statement, DEFINITIONS):  # what a function assigns is local to it
        return (read - assigned) | declared_global
    return read
