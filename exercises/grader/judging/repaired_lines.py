"""Finds the lines of an answer that a repair has changed, and those among them that matter.

A repair changes every place of its kind, also harmless ones, and returns code without the learner's layout. So
both versions are compared as `ast.unparse` writes them, and each change is left out in turn.
"""

import ast
from collections.abc import Callable
from difflib import SequenceMatcher
from typing import NamedTuple

from exercises.grader.judging.records import RepairedLine, SourceLine
from exercises.grader.judging.shown_lines import get_statement_text
from exercises.syntax import FUNCTIONS, parse, parse_statements, split_lines

MAX_TRIES = 12  # each runs the failed check again


class _Change(NamedTuple):
    """A replacement of the unparsed answer's lines from index `start` up to `end` with the lines `new`."""

    start: int
    end: int
    new: list[str]


def find_repaired_lines(source: str, repaired: str, passes: Callable[[str], bool]) -> tuple[RepairedLine, ...]:
    r"""Return the lines of `source` whose repair is needed to make the check pass.

    Where the repair adds code, the `def` line of the function is returned.

    >>> (found,) = find_repaired_lines("a is b\n\nc is d", "a == b\nc == d", passes=lambda code: "c ==" in code)
    >>> found.line.number, found.line.text, found.repaired
    (3, 'c is d', 'c == d')
    """
    plain = ast.unparse(parse(source)).split("\n")
    changes = _diff_lines(plain, repaired.split("\n"))
    for change in changes[:MAX_TRIES]:
        others = [other for other in changes if other != change]
        if others and passes(_apply_changes(plain, others)):
            changes = others

    own_lines = split_lines(source)
    statement_pairs = list(zip(parse_statements(tuple(plain)), parse_statements(own_lines), strict=True))
    found: dict[int, RepairedLine] = {}
    for change in changes:
        is_one_line = len(change.new) == change.end - change.start
        number = 1
        for unparsed, own in statement_pairs:
            if unparsed.lineno <= change.start + 1 and (is_one_line or isinstance(own, FUNCTIONS)):
                number = max(number, own.lineno)
        text = get_statement_text(own_lines, number)
        is_part_of_a_head = is_one_line and plain[change.start].endswith(":") and ":" not in text
        if is_part_of_a_head:  # such as `if (`. The repair replaces the whole head
            text = plain[change.start].strip()
        line = SourceLine(number, "", text)
        found[number] = RepairedLine(line, change.new[0].strip() if is_one_line else "")
    return tuple(found.values())


def _diff_lines(old: list[str], new: list[str]) -> list[_Change]:
    changes = []
    for _, start, end, new_start, new_end in SequenceMatcher(a=old, b=new, autojunk=False).get_opcodes():
        lines = new[new_start:new_end]
        if len(lines) != end - start:
            changes.append(_Change(start, end, lines))
            continue
        for index, line in enumerate(lines, start):
            if line != old[index]:
                changes.append(_Change(index, index + 1, [line]))
    return changes


def _apply_changes(old: list[str], changes: list[_Change]) -> str:
    lines = list(old)
    for change in reversed(changes):
        lines[change.start : change.end] = change.new
    return "\n".join(lines)
