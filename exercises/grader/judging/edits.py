"""Compares two versions of an answer to find the lines that were added, changed, moved or removed.

Comments, docstrings, blank lines and the kind of quotes don't count. Nor does indentation, as under a new
`with`, unless nothing else has changed. But a line that has entered or left a branch or a loop does something
else now, so it counts as moved. `closer_look.py` supplies the lines that ran in a check.
"""

import ast
import tokenize
from collections import Counter
from collections.abc import Iterator
from difflib import SequenceMatcher
from functools import lru_cache
from io import StringIO
from itertools import pairwise
from typing import NamedTuple

from exercises.grader.judging.records import Edit, SourceLine
from exercises.grader.judging.syntax import FUNCTIONS, parse_statements, split_lines

BRANCHING = (ast.If, ast.For, ast.While, ast.Match)
STUB = "raise NotImplementedError"
Function = ast.FunctionDef | ast.AsyncFunctionDef


class CodeLine(NamedTuple):
    """One line of code in an answer.

    `function` is the innermost function that contains the line.
    """

    number: int
    text: str  # without its indentation and its comment
    indent: int
    depth: int  # how many branches and loops are around it
    function: Function | None

    @property
    def function_name(self) -> str:
        """The name of the function that contains this line, or "" if there is none."""
        return self.function.name if self.function else ""

    @property
    def source_line(self) -> SourceLine:
        """This line as a `SourceLine`, for a report."""
        return SourceLine(self.number, self.function_name, self.text)

    @property
    def key(self) -> str:
        """The line's text with uniform quotes, which is used to compare lines between versions."""
        return self.text.replace("'", '"')


_Pair = tuple[CodeLine | None, CodeLine | None]  # a line in the old and in the new version


def compare_versions(before: str, after: str, ran: set[int] | None) -> Edit:
    """Return the differences between two versions of an answer that can affect one check.

    Args:
        before: The earlier source.
        after: The source now.
        ran: The numbers of the lines of `after` that ran in the check; None if they aren't known.
    """
    if not parse_statements(split_lines(before)) or not parse_statements(
        split_lines(after)
    ):  # Python can't read one of them
        return Edit()
    old_code = _parse_code_lines(before)
    new_code = _parse_code_lines(after)
    reach = _Coverage(after, new_code, ran)
    pairs = _align_diff_to_blocks(list(_pair_matching_lines(old_code, new_code)))
    twins = [(old, new) for old, new in pairs if old and new and reach.has_function_run(new.function_name)]
    added = [new for old, new in pairs if new and not old]
    dropped = [old for old, new in pairs if old and not new and reach.has_function_run(old.function_name)]

    old_names = {line.function_name for line in old_code}
    changed = []
    moved = [new for old, new in twins if old.depth != new.depth]  # at fault, perhaps, because it didn't run
    for line in added:
        is_new_head = line.text.startswith("def ") and line.function_name not in old_names
        if any((old.key, old.function_name) == (line.key, line.function_name) for old in dropped):
            moved.append(line)
        elif reach.has_line_run(line) and not is_new_head:
            changed.append(line)

    still_there = {line.key for line in (*changed, *moved)}
    removed = [line for line in dropped if line.key not in still_there and not line.text.startswith(STUB)]
    if not (changed or moved or removed):
        moved = [new for old, new in twins if old.indent != new.indent]
    return Edit(
        _to_sorted_source_lines(changed),
        _to_sorted_source_lines(moved),
        _to_sorted_source_lines(removed),
        ran is not None,
    )


def _to_sorted_source_lines(code: list[CodeLine]) -> tuple[SourceLine, ...]:
    in_order = sorted(code, key=lambda line: line.number)
    return tuple(line.source_line for line in in_order)


def _pair_matching_lines(old_code: list[CodeLine], new_code: list[CodeLine]) -> Iterator[_Pair]:
    """Yield pairs of matching old and new lines, with None for a line that only one version has.

    Unchanged functions are left out.
    """
    unchanged = _dump_functions(old_code) & _dump_functions(new_code)  # wherever they stand now
    old_code = [line for line in old_code if _dump_function(line.function) not in unchanged]
    new_code = [line for line in new_code if _dump_function(line.function) not in unchanged]

    # With the function's name, a line that has moved into a helper counts as gone from where it was.
    old_keys = [(line.function_name, line.key) for line in old_code]
    new_keys = [(line.function_name, line.key) for line in new_code]
    matcher = SequenceMatcher(None, old_keys, new_keys, autojunk=False)
    for kind, old_start, old_end, new_start, new_end in matcher.get_opcodes():
        old_lines = old_code[old_start:old_end]
        new_lines = new_code[new_start:new_end]
        if kind == "equal":
            yield from zip(old_lines, new_lines, strict=True)
        else:
            yield from ((line, None) for line in old_lines)
            yield from ((None, line) for line in new_lines)


def _align_diff_to_blocks(pairs: list[_Pair]) -> list[_Pair]:
    """Shift each run of added lines so that it starts at the head of a block, where the diff is ambiguous.

    A second `if ...:` with `continue` can look like a new `continue` and a new `if`, before the old `continue`.
    """
    for start, (old, first) in enumerate(pairs):
        end = next((index for index in range(start, len(pairs)) if pairs[index][0]), start)
        old_twin, new_twin = pairs[end]
        if old or not first or not new_twin or new_twin.key != first.key:
            continue
        new_lines = [line for _, line in pairs[start:end] if line]
        if any(line.indent < first.indent for line in new_lines):
            pairs[start] = (old_twin, first)
            pairs[end] = (None, new_twin)
    return pairs


class _Coverage:
    """Records which lines and functions of a source ran during a check.

    If that is unknown, everything counts as having run.
    """

    def __init__(self, source: str, code: list[CodeLine], ran: set[int] | None) -> None:
        self._functions = {line.function_name for line in code}
        self._ran = {line.number for line in code} if ran is None else set(ran)
        self._entered = {
            line.function.name
            for line in code
            if line.function and line.number in self._ran and line.number >= line.function.body[0].lineno
        }

        in_statements: set[int] = set()
        for statement in parse_statements(split_lines(source)):
            own_lines = _get_lines_without_body(statement)
            in_statements.update(own_lines)
            if isinstance(statement, FUNCTIONS):  # its head runs on import, but matters only in a call
                self._ran.difference_update(own_lines)
                if statement.name in self._entered:
                    self._ran.update(own_lines)
            elif not self._ran.isdisjoint(own_lines):  # Python reports only some lines of a long statement
                self._ran.update(own_lines)
        for line, following in pairwise(code):  # nor does it report an `else:`
            if line.number not in in_statements and following.number in self._ran:
                self._ran.add(line.number)

    def has_line_run(self, line: CodeLine) -> bool:
        return line.number in self._ran

    def has_function_run(self, function_name: str) -> bool:
        """Return whether the named function ran during the check.

        Code outside any function counts as having run. So does a deleted function, because the check may need
        it.
        """
        return not function_name or function_name in self._entered or function_name not in self._functions


def _get_lines_without_body(statement: ast.stmt) -> range:
    """Return a statement's line numbers, including its decorators but not its nested blocks."""
    first = min(part.lineno for part in (statement, *getattr(statement, "decorator_list", ())))
    if isinstance(statement, ast.Match):
        return range(first, statement.cases[0].pattern.lineno)
    if body := getattr(statement, "body", None):
        return range(first, max(_get_lines_without_body(body[0]).start, statement.lineno + 1))
    return range(first, (statement.end_lineno or first) + 1)


def _parse_code_lines(source: str) -> list[CodeLine]:
    """Return the lines of a valid Python source, without comments, docstrings and blank lines."""
    lines = list(split_lines(source))
    for token in tokenize.generate_tokens(StringIO("\n".join(lines)).readline):
        if token.type == tokenize.COMMENT:
            number, column = token.start
            lines[number - 1] = lines[number - 1][:column]

    functions: dict[int, Function] = {}
    docstrings: set[int] = set()
    depths: Counter[int] = Counter()
    for statement in parse_statements(split_lines(source)):  # the outer ones come first
        if isinstance(statement, FUNCTIONS):
            numbers = range(_get_lines_without_body(statement).start, (statement.end_lineno or 0) + 1)
            functions |= dict.fromkeys(numbers, statement)
        elif isinstance(statement, BRANCHING):
            # An `elif` is an `if` inside an `else`, but its lines stand no deeper.
            if not lines[statement.lineno - 1].lstrip().startswith("elif"):
                depths.update(range(_get_lines_without_body(statement).stop, (statement.end_lineno or 0) + 1))
        elif _is_a_docstring(statement) and not lines[statement.lineno - 1][: statement.col_offset].strip():
            docstrings.update(_get_lines_without_body(statement))

    return [
        CodeLine(number, line.strip(), len(line) - len(line.lstrip()), depths[number], functions.get(number))
        for number, line in enumerate(lines, start=1)
        if line.strip() and number not in docstrings
    ]


def _is_a_docstring(statement: ast.stmt) -> bool:
    match statement:
        case ast.Expr(value=ast.Constant(value=str())):
            return True
    return False


def _dump_functions(code: list[CodeLine]) -> set[str]:
    return {_dump_function(line.function) for line in code if line.function}


@lru_cache(maxsize=1_000)  # each line of a function asks for it
def _dump_function(function: Function | None) -> str:
    return ast.dump(function) if function else ""
