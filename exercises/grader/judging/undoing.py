"""Finds the edit that broke a check, by undoing one change at a time and running the check again.

A pass alone doesn't prove a line wrong. If `poll` now rightly waits for `run_at`, and the new backoff sets
`run_at` wrongly, then undoing either change helps. So a change is the cause only if undoing it loses none of
the learner's new work, or if no other change can be behind it.
"""

import builtins
import keyword
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from difflib import SequenceMatcher
from itertools import groupby
from typing import NamedTuple

from exercises.grader.judging.edits import CodeLine, parse_code_lines
from exercises.grader.judging.records import Edit, SourceLine, Undo
from exercises.grader.judging.syntax import parse_statements, split_lines

MAX_TRIES = 30
MAX_CHANGE_LINES = 6  # a longer change wouldn't show the learner where to look
MAX_SUSPECTS = 3
MIN_SIMILARITY = 0.8  # between a line and its replacement
_RESERVED_NAMES = {"self", *keyword.kwlist, *dir(builtins)}


class _Change(NamedTuple):
    """A replacement of the lines `old` with the lines `new`, either of which can be empty.

    If `new` is empty, the old lines came after the line `place`.
    """

    old: list[CodeLine]
    new: list[CodeLine]
    place: CodeLine

    @property
    def adds_new_logic(self) -> bool:
        """Whether the change only adds lines, or uses names that the old lines didn't use.

        A deletion or a changed operator does neither.
        """
        return not self.old or bool(_find_variable_names(self.new) - _find_variable_names(self.old))


def find_breaking_changes(
    before: str, after: str, edit: Edit, passes: Callable[[str], bool | None]
) -> tuple[Undo, ...]:
    """Return the changes that make the failed check pass when they are undone.

    `passes` runs the check on a source. It returns None if the time is up.
    """
    if not edit.labeled_line_lists:
        return ()
    old_code = parse_code_lines(before)
    new_code = parse_code_lines(after)
    changes = sorted(
        _find_relevant_changes(old_code, new_code, edit),
        key=lambda change: (change.adds_new_logic, len(change.new)),
    )

    helpful: list[_Change] = []
    has_tried_all = len(changes) <= MAX_TRIES
    for change in changes[:MAX_TRIES]:
        if any(other.place in change.new for other in helpful):  # a part of it is enough
            continue
        outcomes = [passes(source) for source in _undo_change(change, after)]
        if any(outcomes) and not change.adds_new_logic:
            helper = _find_new_helper(change, old_code, new_code)
            return (replace(_build_undo(change), is_cause=True, helper=helper),)
        if any(outcomes):
            helpful.append(change)
        if None in outcomes:
            has_tried_all = False
            break

    if has_tried_all and len(helpful) == 1 and _is_independent_change(helpful[0], old_code, new_code, edit):
        return (replace(_build_undo(helpful[0]), is_cause=True),)
    helpful.sort(key=lambda change: not change.place.text.startswith("if "))  # a condition decides the rest
    return tuple(
        replace(_build_undo(change), helper=_find_new_helper(change, old_code, new_code))
        for change in helpful[:MAX_SUSPECTS]
    )


def _find_new_helper(change: _Change, old_code: list[CodeLine], new_code: list[CodeLine]) -> SourceLine | None:
    """Return the first line of a newly added function that is called at or next to a change, or None.

    That function may be meant to replace the old lines.
    """
    helpers = {line.function_name for line in new_code} - {line.function_name for line in old_code}
    position = new_code.index(change.place)
    for line in change.new or reversed(new_code[position : position + 2]):
        call = re.match(r"(?:\w+\.)?(\w+)\(", line.text)  # for its effect, unlike `job = self._find(...)`
        if call and call[1] in helpers:
            return next(code.source_line for code in new_code if code.function_name == call[1])
    return None


def _is_independent_change(
    change: _Change, old_code: list[CodeLine], new_code: list[CodeLine], edit: Edit
) -> bool:
    """Return whether a change is one line that depends on no other new code, such as a helper with a bug."""
    if not change.old:  # a new line can be right, and only bring out a fault elsewhere
        return len(edit.changed) == 1
    new_names = _find_variable_names(
        [line for line in new_code if line != change.place]
    ) - _find_variable_names(old_code)
    new_methods = {line.function_name for line in new_code} - {line.function_name for line in old_code}
    new_names.update(f".{name}" for name in new_methods)
    return len(change.new) == 1 and new_names.isdisjoint(_find_variable_names(change.new))


def _find_relevant_changes(old_code: list[CodeLine], new_code: list[CodeLine], edit: Edit) -> Iterator[_Change]:
    """Yield the changes that can matter to the check, function by function."""
    changed = {line.number for line in edit.changed}
    for name in dict.fromkeys(line.function for line in (*edit.removed, *edit.changed)):
        old = [line for line in old_code if line.function_name == name]
        new = [line for line in new_code if line.function_name == name]
        moved = {line.text for line in edit.moved if line.function == name}
        matcher = SequenceMatcher(a=[line.key for line in old], b=[line.key for line in new], autojunk=False)
        for kind, old_start, old_end, start, end in matcher.get_opcodes():
            if kind == "equal" or not new:
                continue
            dropped = [line for line in old[old_start:old_end] if line.text not in moved]
            for change in _find_changes_in_block(dropped, new[start:end], new[max(start - 1, 0)]):
                has_run = change.old or change.place.number in changed
                if has_run and max(len(change.old), len(change.new)) <= MAX_CHANGE_LINES:
                    yield change


def _find_changes_in_block(
    dropped: list[CodeLine], added: list[CodeLine], above: CodeLine
) -> Iterator[_Change]:
    """Yield the changes to try undoing in a block in which the lines `added` replaced the lines `dropped`.

    Changes to single lines come first, and the whole block comes last. `above` is the line before the block.
    """
    replaced_lines: dict[CodeLine, CodeLine] = {}
    for line in added:
        old = max(dropped, key=lambda old: _compute_similarity(old, line), default=None)
        if old and _compute_similarity(old, line) >= MIN_SIMILARITY:
            replaced_lines[line] = old
            yield _Change([old], [line], line)
        elif line.function and (line.text.startswith("if ") or not line.text.endswith(":")):
            yield _Change([], [line], line)

    for is_replaced, group in groupby(dropped, key=lambda line: line in replaced_lines.values()):
        deleted = [] if is_replaced else list(group)
        # The earliest place first: at a later one, the old line could just overwrite a wrong new one.
        for place in dict.fromkeys([above, *added[:1], *replaced_lines, *added[-1:]]):
            yield from (_Change([line], [], place) for line in deleted if line.depth <= deleted[0].depth)
            if len(deleted) > 1:
                yield _Change(deleted, [], place)
    is_one_replacement = len(dropped) == len(added) == len(replaced_lines) == 1
    if dropped and added and not is_one_replacement:
        yield _Change(dropped, added, added[0])


def _compute_similarity(old: CodeLine, new: CodeLine) -> float:
    """Return a similarity score for two lines of code.

    Lines that start with the same word, such as the same variable or `return`, always reach `MIN_SIMILARITY`.
    """
    if old.depth != new.depth:
        return 0
    ratio = SequenceMatcher(a=old.key, b=new.key).ratio()
    return ratio + MIN_SIMILARITY if old.key.split()[0] == new.key.split()[0] else ratio


def _undo_change(change: _Change, source: str) -> Iterator[str]:
    """Yield the source with a change undone, once for each plausible indentation that gives valid Python."""
    place = change.place
    start = place.number - 1 if change.new else place.number
    end = change.new[-1].number if change.new else start
    old = change.old or [place._replace(text="if False:" if place.text.endswith(":") else "pass")]
    indents = {place.indent} if change.new else {place.indent, old[0].indent, old[0].indent + 4}
    for indent in sorted(indents):
        lines = list(split_lines(source))
        lines[start:end] = [" " * (indent + line.indent - old[0].indent) + line.text for line in old]
        if parse_statements(tuple(lines)):
            yield "\n".join(lines)


def _build_undo(change: _Change) -> Undo:
    earlier = tuple(" " * (line.indent - change.old[0].indent) + line.text for line in change.old)
    return Undo(tuple(line.source_line for line in change.new), earlier, change.place.source_line)


def _find_variable_names(code: list[CodeLine]) -> set[str]:
    """Return the variable and attribute names in these lines, with a dot before each attribute.

    Enum members are left out, because they are only values.
    """
    names = re.findall(r"\.[a-z_]\w*|(?<![\w.])[A-Za-z_]\w*", " ".join(line.text for line in code))
    return set(names) - _RESERVED_NAMES
