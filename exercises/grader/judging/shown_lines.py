"""Chooses which line of the learner's file a report shows for a call, and formats its text.

Python says in which line a call ended, but that line often tells the learner nothing:

    def poll(self):
        with self._lock:      <- the call ends here, since releasing the lock comes last
            return self._job  <- this is the line to show
"""

import ast
from collections.abc import Sequence

from exercises.syntax import FUNCTIONS, contains_line, parse_statements
from jobqueue.wording import truncate

MAX_QUOTED_CODE_CHARS = 2_000  # generous, because the mistake can be at the end of the quoted code
BRANCHING = ast.If | ast.For | ast.While | ast.Match | ast.Try


def choose_line_to_show(
    lines: Sequence[str], number: int, earlier_lines: Sequence[int] = (), function: str = ""
) -> int:
    """Return the number of the line to show for a call that ended in line `number`.

    If that is cleanup code (a `with` line or a `finally` block), show what ran before the cleanup. If it's the
    head of a function, show the function's last statement.

    Args:
        lines: The source.
        number: The last line that ran, from 1.
        earlier_lines: The lines whose bytecode comes before that of the return, the nearest first.
        function: What was running, if known. In a class or a module, a function's head is itself the place.

    >>> text = ["def f():", "    with lock:", "        x = 1", "        return x"]
    >>> choose_line_to_show(text, 2, [4, 3])
    4
    >>> choose_line_to_show(text[:3], 2, [3, 1])
    3
    >>> choose_line_to_show(text, 4, [3, 2])
    4
    """
    all_statements = parse_statements(tuple(lines))
    before_cleanup = _find_line_before_cleanup(all_statements, number, earlier_lines)
    if before_cleanup is not None:
        # A `return` can have several lines; show its first.
        for statement in all_statements:
            if isinstance(statement, ast.Return) and contains_line(statement, before_cleanup):
                return statement.lineno
        return _find_enclosing_branch_line(all_statements, before_cleanup, number)

    for statement in all_statements:
        if isinstance(statement, FUNCTIONS) and function in {"", statement.name}:
            head_start = min(part.lineno for part in (statement, *statement.decorator_list))
            if head_start <= number < statement.body[0].lineno:
                return statement.body[-1].lineno
    return number


def _find_line_before_cleanup(
    all_statements: Sequence[ast.stmt], number: int, earlier_lines: Sequence[int]
) -> int | None:
    """Return the last line that ran in the block that line `number` cleans up after, or None.

    Cleanup code is a `with` line or a `finally` block.
    """
    blocks = [statement for statement in all_statements if _is_cleanup_line(statement, number)]
    for line in earlier_lines:
        is_cleanup_too = any(_is_cleanup_line(statement, line) for statement in all_statements)
        if not is_cleanup_too:
            return line if any(contains_line(block, line) for block in blocks) else None
    return None


def _find_enclosing_branch_line(all_statements: Sequence[ast.stmt], line: int, cleanup: int) -> int:
    """Return the first line of the outermost branch or loop around `line`, or `line` itself if there is none.

    Only that first line has run for certain. Statements that also contain the line `cleanup` are ignored.
    """
    heads = [
        statement.lineno
        for statement in all_statements
        if isinstance(statement, BRANCHING)
        and contains_line(statement, line)
        and not contains_line(statement, cleanup)
    ]
    return min(heads, default=line)


def _is_cleanup_line(statement: ast.stmt, number: int) -> bool:
    """Return whether a line is a statement's `with` line, or a line of its `finally` block."""
    if isinstance(statement, ast.With | ast.AsyncWith):
        return statement.lineno == number
    return isinstance(statement, ast.Try) and any(
        contains_line(cleanup, number) for cleanup in statement.finalbody
    )


def get_statement_text(lines: Sequence[str], number: int) -> str:
    """Return the text of a line, or of the whole simple statement if that spans several lines.

    >>> get_statement_text(["x = f(", "    1,", ")", "if x:", "    y = 2"], 1)
    'x = f(1,)'
    >>> get_statement_text(["if x:", "    y = 2"], 1)
    'if x:'
    """
    simple_statements = [
        statement for statement in parse_statements(tuple(lines)) if not hasattr(statement, "body")
    ]
    statement = next(
        (statement for statement in reversed(simple_statements) if contains_line(statement, number)), None
    )
    if statement is None or statement.lineno == statement.end_lineno:
        return lines[number - 1].strip()
    text = _join_source_lines([line.strip() for line in lines[statement.lineno - 1 : statement.end_lineno]])
    return truncate(text, MAX_QUOTED_CODE_CHARS, " ...")


def _join_source_lines(lines: list[str]) -> str:
    """Join source lines into one, with a space between them except just inside brackets."""
    text = lines[0]
    for line in lines[1:]:
        is_tight = text.endswith(("(", "[", "{")) or line.startswith((")", "]", "}"))
        text += line if is_tight else f" {line}"
    return text
