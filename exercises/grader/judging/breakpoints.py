"""Finds the breakpoints in an answer's text."""

import ast

from exercises.syntax import parse


def find_first_breakpoint(source: str) -> int | None:
    r"""Return the number of the first line that calls `breakpoint` or `set_trace`, or None.

    >>> find_first_breakpoint("# breakpoint()\nimport pdb; pdb.set_trace()")
    2
    """
    try:
        tree = parse(source)
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return None
    return min(
        (node.lineno for node in ast.walk(tree) if isinstance(node, ast.Call) and _is_breakpoint_call(node)),
        default=None,
    )


def _is_breakpoint_call(call: ast.Call) -> bool:
    match call.func:
        case ast.Name("breakpoint" | "set_trace") | ast.Attribute(attr="set_trace"):
            return True
    return False
