"""Finds the classes and functions that an exercise requires, and which of them a learner's code defines.

The starter is the file that a learner begins with. A stub in it is a `raise NotImplementedError`. In an
exercise of the kind "tests" no names are required; any test that takes the fixture `make_queue` counts.
"""

import ast
import re

from exercises.classroom.answer_code.magics import convert_cell_to_python
from exercises.classroom.answer_code.trimming import extends_same_named_class, list_definitions
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.copies import dump_normalized_tree
from exercises.grader.judging.stubs import list_starter_texts
from exercises.migration import translate_text
from exercises.syntax import FUNCTIONS, UNREADABLE

TEST_DEFINITION = re.compile(r"(?m)^def (test_\w*)\( *make_queue\b")  # a learner's own tests can have any name
STUB = "raise NotImplementedError"


def list_required_names(exercise: Exercise) -> list[str]:
    """Return the names of the starter's classes and functions that the learner has to complete.

    Those are the definitions that mention `NotImplementedError`, or all definitions if none does.
    """
    definitions = list_definitions(exercise.text("starter.py"))
    to_write = [definition for definition in definitions if "NotImplementedError" in ast.unparse(definition)]
    return [definition.name for definition in to_write or definitions]


def describe_required_code(exercise: Exercise) -> str:
    """Return a phrase that lists the names that an answer has to define, for use in a message."""
    return (
        "a test, like test_order(make_queue)"
        if exercise.kind == "tests"
        else ", ".join(list_required_names(exercise))
    )


def find_defined_required_names(exercise: Exercise, cell: str) -> set[str]:
    """Return the exercise's required names that a cell defines, even if the cell has a syntax error.

    A class that extends an earlier one of the same name, like `class Queue(Queue)`, doesn't count.
    """
    if exercise.kind == "tests":
        return set(TEST_DEFINITION.findall(cell))

    mentioned = set(list_required_names(exercise)).intersection(re.findall(r"(?:def|class) +(\w+)", cell))
    if not mentioned:  # then its magics don't matter, and IPython isn't needed to read them
        return set()

    python = convert_cell_to_python(cell)
    try:
        definitions = list_definitions(python)
    except UNREADABLE:
        return mentioned.intersection(re.findall(r"(?m)^(?:async )?(?:def|class) (\w+)", python))
    return mentioned & {
        definition.name for definition in definitions if not extends_same_named_class(definition)
    }


def has_starter_shape(exercise: Exercise, source: str) -> bool:
    """Return whether a whole file differs from the starter only in names, comments and layout."""
    starters = list_starter_texts(translate_text(exercise.text("starter.py")))
    return dump_normalized_tree(translate_text(source)) in map(dump_normalized_tree, starters)


def is_unchanged_starter(exercise: Exercise, source: str) -> bool:
    """Return whether the required functions still match the starter, apart from comments and docstrings."""
    own_bodies = {_normalize_function_body(function) for function in list_required_functions(exercise, source)}
    given_bodies = {
        _normalize_function_body(function)
        for function in list_required_functions(exercise, exercise.text("starter.py"))
    }
    # Untouched means that a stub is left, and that no function has a body that the starter lacks.
    return STUB in own_bodies and own_bodies <= given_bodies


def list_required_functions(exercise: Exercise, source: str) -> list[ast.FunctionDef | ast.AsyncFunctionDef]:
    """Return the syntax nodes of the required functions and methods in `source`.

    The list is empty if the source can't be parsed.
    """
    try:
        definitions = list_definitions(source)
    except UNREADABLE:
        return []

    wanted = {*list_required_names(exercise), *TEST_DEFINITION.findall(source)}
    functions = []
    for definition in definitions:
        if definition.name in wanted:
            functions += [node for node in ast.walk(definition) if isinstance(node, FUNCTIONS)]
    return functions


def _normalize_function_body(function: ast.FunctionDef | ast.AsyncFunctionDef) -> str:
    """Return a function's body without its docstring and without any `NotImplementedError` message.

    Those two texts differ between releases.
    """
    steps = function.body if ast.get_docstring(function) is None else function.body[1:]
    return re.sub(rf"{STUB}.*", STUB, "\n".join(map(ast.unparse, steps)))
