"""Finds the lines of the learner's code that test a field or set it, for a hint to point to."""

import ast
from collections.abc import Collection, Iterator
from typing import Literal

from exercises.syntax import FUNCTIONS, contains_line, parse

Use = Literal["tests", "sets"]


def find_lines(source: str, use: Use, name: str) -> list[int]:
    r"""Return the numbers of the lines that test or set the field or variable with this name.

    >>> code = "job.status = 1\nif job['status'] > 1: pass\nprint(job.status)"
    >>> find_lines(code, "sets", "status"), find_lines(code, "tests", "status")
    ([1], [2])
    """
    numbers: set[int] = set()
    for node in ast.walk(parse(source)):
        for part in _list_tested(node) if use == "tests" else _list_assigned(node):
            numbers.update(_find_mentions(part, name))
    return sorted(numbers)


def is_searched(source: str, name: str, numbers: Collection[int]) -> bool:
    """Return whether one of these lines tests a container, or loops over it."""
    lines = find_lines(source, "tests", name)
    for node in ast.walk(parse(source)):
        if isinstance(node, ast.For | ast.comprehension):
            lines.extend(_find_mentions(node.iter, name))
    return any(line in numbers for line in lines)


def find_sorting_lines(source: str) -> list[int]:
    """Return the numbers of the lines that pass a `key`, as to `min` or `sorted`."""
    return [
        node.lineno for node in ast.walk(parse(source)) if isinstance(node, ast.keyword) and node.arg == "key"
    ]


def find_dropped_rankings(source: str) -> dict[int, str]:
    r"""Return the calls of `sorted`, `min` or `max` whose result isn't used, by line.

    >>> find_dropped_rankings("sorted(jobs)\nbest = min(jobs)\njobs.sort()")
    {1: 'sorted'}
    """
    calls: dict[int, str] = {}
    for node in ast.walk(parse(source)):
        match node:
            case ast.Expr(ast.Call(ast.Name("sorted" | "min" | "max" as function))):
                calls[node.lineno] = function
    return calls


def list_attributes(source: str, numbers: Collection[int]) -> list[str]:
    """Return the names of the attributes in these lines, sorted."""
    nodes = [node for node in ast.walk(parse(source)) if isinstance(node, ast.Attribute)]
    return sorted({node.attr for node in nodes if node.lineno in numbers})


def find_loop(source: str, number: int) -> int:
    """Return the first line of the innermost loop that has this line in its body, or 0."""
    loops = [node for node in ast.walk(parse(source)) if isinstance(node, ast.For | ast.While)]
    around = [loop for loop in loops if any(contains_line(statement, number) for statement in loop.body)]
    return max((loop.lineno for loop in around), default=0)


def group_by_function(source: str, numbers: Collection[int]) -> dict[str, list[int]]:
    """Return these line numbers by the name of their function, in the file's order."""
    functions = [node for node in ast.walk(parse(source)) if isinstance(node, FUNCTIONS)]
    groups: dict[str, list[int]] = {}
    for number in sorted(numbers):
        names = [function.name for function in functions if contains_line(function, number)]
        groups.setdefault(names[-1] if names else "your file", []).append(number)
    return groups


def _list_tested(node: ast.AST) -> list[ast.expr]:
    match node:
        case ast.If(test) | ast.While(test) | ast.IfExp(test):
            return [test]
        case ast.Compare():
            return [node]
    return []


def _list_assigned(node: ast.AST) -> list[ast.expr]:
    match node:
        case ast.Assign(targets):
            return targets
        case ast.AugAssign(target):
            return [target]
    return []


def _find_mentions(expression: ast.expr, name: str) -> Iterator[int]:
    for node in ast.walk(expression):
        match node:
            case ast.Attribute(attr=found) | ast.Name(id=found) | ast.Constant(value=found) if found == name:
                yield node.lineno
