"""Parses Python source under a lock, and finds the lines and statements that a report shows.

CPython 3.11 shares one recursion counter among all threads that build a syntax tree, and garbage collection can
switch threads midway, which ends in a SystemError (python/cpython issue 106905). The grader checks several
answers at once, each in a thread that waits for its own process.
"""

import ast
import re
import threading
import warnings
from collections.abc import Iterator, Sequence
from functools import lru_cache

_turn = threading.Lock()
_LINE_END = re.compile(r"\r\n|\r|\n")


def parse(source: str) -> ast.Module:
    """Parse source into a syntax tree, thread-safely and without warnings; the answer's process shows those.

    Raises:
        SyntaxError: It is no Python.
        ValueError: It has a null character.
        RecursionError, MemoryError: It is nested too deeply.
    """
    with _turn, warnings.catch_warnings():
        warnings.simplefilter("ignore")
        return ast.parse(source)


@lru_cache(maxsize=8)
def lines_of(source: str) -> tuple[str, ...]:
    r"""Split source into lines as Python does: form feeds and Unicode line separators don't end a line.

    >>> lines_of("a\u2028b\r\nc\x0c\n")
    ('a\u2028b', 'c\x0c')
    """
    lines = tuple(_LINE_END.split(source))
    return lines if lines[-1] else lines[:-1]


LONGEST_TEXT = 90
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
UNREADABLE = (SyntaxError, ValueError, RecursionError, MemoryError)


def shown_line(lines: Sequence[str], number: int, before: Sequence[int] = ()) -> int:
    """Return the most informative line number to show for a call that returned at line `number`.

    A call that comes back from within a `with` was last at the line of the `with`, which gives its lock back;
    one from within a `try` was last in its `finally`. What says more is the `return` before, and without one
    the last statement that ran. It's never the head of a function, which says nothing.

    Args:
        lines: The text.
        number: The last line that ran, from 1.
        before: The lines whose code stands before that of the return, the nearest first.

    >>> text = ["def f():", "    with lock:", "        x = 1", "        return x"]
    >>> [shown_line(text, 2, [4, 3]), shown_line(text[:3], 2, [3, 1]), shown_line(text, 4, [3, 2])]
    [4, 3, 4]
    """
    found = statements(tuple(lines))

    def left_at(line: int) -> list[ast.stmt]:
        return [statement for statement in found if _is_left_at(statement, line)]

    leaving = left_at(number)
    last = next((line for line in before if not left_at(line)), 0)  # that is no cleanup
    if not any(spans(statement, last) for statement in leaving):
        return _below_the_head(found, number)
    returns = [statement for statement in found if isinstance(statement, ast.Return) and spans(statement, last)]
    return returns[0].lineno if returns else last


def _below_the_head(found: Sequence[ast.stmt], number: int) -> int:
    """If a line is in a function's signature or decorators, return its last statement's line; else the line."""
    for statement in found:
        if isinstance(statement, FUNCTIONS):
            first = min(part.lineno for part in (statement, *statement.decorator_list))
            if first <= number < statement.body[0].lineno:
                return statement.body[-1].lineno
    return number


def _is_left_at(statement: ast.stmt, number: int) -> bool:
    """Return whether a line is a statement's cleanup: its `with` line, or a line of its `finally` block."""
    if isinstance(statement, ast.With | ast.AsyncWith):
        return statement.lineno == number
    return isinstance(statement, ast.Try) and any(spans(last, number) for last in statement.finalbody)


def spans(statement: ast.stmt, number: int) -> bool:
    """Return whether a statement's lines include this line number."""
    return statement.lineno <= number <= (statement.end_lineno or statement.lineno)


def last_name(node: ast.AST) -> str:
    """Return a variable's name, or the last part of a dotted one; empty for other expressions."""
    return str(getattr(node, "id", None) or getattr(node, "attr", ""))


def statement_text(lines: Sequence[str], number: int) -> str:
    """The text of a line; if a simple statement goes on over further lines, all of it, cut to a length.

    >>> statement_text(["x = f(", "    1,", ")", "if x:", "    y = 2"], 1)
    'x = f(1,)'
    >>> statement_text(["if x:", "    y = 2"], 1)
    'if x:'
    """
    text = lines[number - 1].strip()
    parts = [
        statement
        for statement in statements(tuple(lines))
        if not hasattr(statement, "body") and spans(statement, number)
    ]
    if not parts or parts[-1].lineno == parts[-1].end_lineno:
        return text
    whole = _joined([line.strip() for line in lines[parts[-1].lineno - 1 : parts[-1].end_lineno]])
    return whole if len(whole) <= LONGEST_TEXT else f"{whole[: LONGEST_TEXT - 4]} ..."


def _joined(parts: list[str]) -> str:
    """Join source lines into one, with a space between them except just inside brackets."""
    whole = parts[0]
    for part in parts[1:]:
        is_tight = whole.endswith(("(", "[", "{")) or part.startswith((")", "]", "}"))
        whole += part if is_tight else f" {part}"
    return whole


def bare_code(source: str) -> str:
    """Return a text without its comments and docstrings; as it is, if Python cannot read it.

    >>> bare_code("'Not now().'; x = 1  # not now()").split()
    ['pass', 'x', '=', '1']
    """
    try:
        return ast.unparse(_WithoutDocstrings().visit(parse(source)))
    except UNREADABLE:
        return source


class _WithoutDocstrings(ast.NodeTransformer):
    def visit_Expr(self, node: ast.Expr) -> ast.stmt:
        return ast.Pass() if isinstance(node.value, ast.Constant) else node


@lru_cache(maxsize=8)
def statements(lines: tuple[str, ...]) -> list[ast.stmt]:
    """Return all statements in the source, each before those nested in it; empty if it can't be parsed."""
    try:
        return list(_walk(parse("\n".join(lines)).body))
    except UNREADABLE:
        return []


def _walk(body: Sequence[ast.stmt]) -> Iterator[ast.stmt]:
    for statement in body:
        yield statement
        for name in ("body", "orelse", "finalbody"):
            yield from _walk(getattr(statement, name, []))
        for handler in getattr(statement, "handlers", []):
            yield from _walk(handler.body)
        for case in getattr(statement, "cases", []):
            yield from _walk(case.body)
