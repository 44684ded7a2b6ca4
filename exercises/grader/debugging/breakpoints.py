"""Finds the breakpoints in an answer's text."""

import ast

from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES, source_of
from exercises.grader.judging.syntax import parse


def first_breakpoint(answer: bytes) -> int | None:
    r"""Return the number of the first line that calls `breakpoint` or `set_trace`; None if there is none.

    >>> first_breakpoint(b"# breakpoint()\nimport pdb; pdb.set_trace()")
    2
    """
    if len(answer) > LARGEST_ANSWER_BYTES:
        return None
    try:
        tree = parse(source_of(answer))
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return None
    return min(
        (node.lineno for node in ast.walk(tree) if isinstance(node, ast.Call) and _stops(node)), default=None
    )


def _stops(call: ast.Call) -> bool:
    match call.func:
        case ast.Name("breakpoint" | "set_trace") | ast.Attribute(attr="set_trace"):
            return True
    return False
