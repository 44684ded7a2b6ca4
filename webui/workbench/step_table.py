"""Lays out the steps of a check's run in a table, with a column for each worker.

An `Act` is one recorded step, such as a call or an SQL statement. Routine steps are *folded* (hidden until a
click) until the table fits.
"""

import math
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from enum import IntEnum
from itertools import groupby
from typing import Literal, NamedTuple

from exercises.checking import Act, ActKind, CheckResult
from jobqueue.wording import truncate

RowMark = Literal["", "ghost", "dead"]  # a CSS class
FAULT_MARK: RowMark = "ghost"  # a fault, a wait or a thread switch
DAMAGE_MARK: RowMark = "dead"  # the step at which the check failed
MAX_TABLE_LINES = 21
# The columns' widths on a laptop's screen.
FIRST_COLUMN_CHARS = 82
OTHER_COLUMN_CHARS = 56
MAX_RESULT_CHARS = 60
MAX_CALL_CHARS = 120

# A long statement is abbreviated in this order, until it fits. Its conditions and locking clause always stay.
_NO_CLAUSE = r"(?:(?!\b(?:SELECT|FROM|WHERE|FOR)\b).)"
_SQL_ABBREVIATIONS = (
    (r"\bRETURNING [\w\s,.*]{12,}", "RETURNING …"),
    (rf"\bSELECT {_NO_CLAUSE}{{16,}} FROM\b", "SELECT … FROM"),
    (r"\b(INTO \w+) ?\([\w\s,]+\)", r"\1 …"),
)
_RACE_SQL_ABBREVIATION = (rf"\b(SET [^,()]+),{_NO_CLAUSE}+ (WHERE|FROM)\b", r"\1, … \2")


class StepImportance(IntEnum):
    """How much a step helps to explain the result.

    The least important steps are folded first.
    """

    ROUTINE = 0
    USEFUL = 1
    FINDS_ROWS = 2
    DECIDING = 3


@dataclass(frozen=True)
class StepRow:
    """One row of the step table.

    A click shows its `details`, which are the whole SQL statement, or the statements of a call.
    """

    text: str
    who: str = ""
    result: str = ""
    mark: RowMark = ""
    is_code: bool = False
    line: int = 0  # in the learner's file
    is_after_gap: bool = False
    details: tuple[str, ...] = ()
    weight: StepImportance = StepImportance.ROUTINE
    takes: int | None = None  # the number of the job that the worker takes in this step


class RowGroup(NamedTuple):
    """Consecutive rows that are all shown, or all folded."""

    turns: list[StepRow]
    is_folded: bool = False

    @property
    def workers(self) -> list[str]:
        """The sorted names of the workers that act in these rows."""
        return sorted({turn.who for turn in self.turns} - {""})


class StepTable(NamedTuple):
    """A table of steps. Without workers, it's a plain list."""

    workers: Sequence[str]
    stretches: list[RowGroup]
    title: str = "Worker"


def get_failing_step_index(check: CheckResult) -> int:
    """Return the index of the step at which a check has failed."""
    return len(check.rows or check.trace) - 1 if check.here is None else check.here


def build_step_rows(acts: Sequence[Act], damage: int | None, deciding: Collection[int] = ()) -> list[StepRow]:
    """Return the table rows for a run's recorded steps.

    `damage` is the index in `acts` of the failing step. `deciding` has the indexes of the steps that decided
    the result.
    """
    opened = _choose_calls_to_expand(acts, damage)
    rivals = [index for index, act in enumerate(acts) if act.kind == ActKind.BEGIN][1:]
    # Two more steps are decisive: the interrupted worker's last statement, and the other worker's first rows.
    deciding = list(deciding)
    for begin in rivals[:1]:
        deciding += [index for index in range(begin) if acts[index].kind == ActKind.SQL][-1:]
        deciding += [index for index in range(begin, len(acts)) if acts[index].rows][:1]

    turns = []
    for index, act in enumerate(acts):
        turns += [
            _build_step_row(part, is_race=bool(rivals))
            for part in (act.expand_statements() if index in opened else [act])
        ]
        if index in deciding:
            turns[-1] = replace(turns[-1], weight=StepImportance.DECIDING)
        if index == damage:
            turns[-1] = replace(turns[-1], mark=DAMAGE_MARK)
    return turns


def _choose_calls_to_expand(acts: Sequence[Act], damage: int | None) -> set[int]:
    """Return the indexes of the calls whose SQL statements each get a row.

    If the run has an interrupted call, return none, because that call's statements already have rows.
    """
    if any(act.kind == ActKind.BEGIN for act in acts):
        return set()
    calls = [index for index, act in enumerate(acts) if act.inside]
    troubled = {ActKind.FAULT, ActKind.WAIT, ActKind.ROLLBACK}
    opened = [index for index in calls if any(part.kind in troubled for part in acts[index].inside)][-1:]
    # The data after a power cut depends on the call before it, and a locked row affects the call after it.
    faults = {index for index, act in enumerate(acts) if act.kind == ActKind.FAULT}
    opened = opened or [index for index in calls if {index - 1, index + 1} & faults][:1]
    if damage is None:
        stale = [index for index in calls if acts[index].kind == ActKind.STALE]
        return set(stale[:1] or opened or calls[-1:])
    return {*opened, *(calls[-1:] if opened else calls[-2:])}


def _build_step_row(act: Act, *, is_race: bool) -> StepRow:
    is_sql = act.kind == ActKind.SQL or bool(act.in_full)
    text = shorten_sql(act.what, is_race=is_race) if is_sql else truncate(act.what, MAX_CALL_CHARS)
    result = truncate(act.result, MAX_RESULT_CHARS)
    details = [_format_step_with_result(part) for part in act.inside]
    if (text, result) != (act.what, act.result):
        details.append(_format_step_with_result(act))
    if act.in_full and "?" in text:
        details = [act.in_full]

    weight = StepImportance.FINDS_ROWS if act.rows else StepImportance.USEFUL
    if act.kind in {ActKind.BEGIN, ActKind.END, ActKind.TIME, ActKind.ROLLBACK, ActKind.NOTE}:
        weight = StepImportance.DECIDING
    return StepRow(
        "" if act.kind == ActKind.END else text,
        act.who,
        result,
        mark=FAULT_MARK if act.kind in {ActKind.FAULT, ActKind.WAIT} else "",
        is_code=is_sql or act.kind == ActKind.CODE,
        details=tuple(details),
        weight=weight,
        takes=act.takes,
    )


def _format_step_with_result(act: Act) -> str:
    return f"{act.what} → {act.result}" if act.result else act.what


def shorten_sql(statement: str, *, is_race: bool = False) -> str:
    """Shorten a long SQL statement by leaving out its lists of columns.

    With `is_race`, the SET clause is shortened too, because it matters less in a race.

    >>> shorten_sql("SELECT number, type, payload FROM jobs WHERE status = 'PENDING' FOR UPDATE")
    "SELECT … FROM jobs WHERE status = 'PENDING' FOR UPDATE"
    """
    for pattern, replacement in (
        (*_SQL_ABBREVIATIONS, _RACE_SQL_ABBREVIATION) if is_race else _SQL_ABBREVIATIONS
    ):
        if len(statement) > OTHER_COLUMN_CHARS:
            statement = re.sub(pattern, replacement, statement, flags=re.IGNORECASE)
    return statement


def build_step_table(turns: list[StepRow], max_lines: int = MAX_TABLE_LINES) -> StepTable:
    """Return a table of these rows, folded until it's about `max_lines` lines high.

    A marked row is never folded.
    """
    workers = RowGroup(turns).workers
    marked = [index for index, turn in enumerate(turns) if turn.mark]
    heights = [_count_row_lines(turn, workers) for turn in turns]
    claim_indexes = _list_claim_row_indexes(turns)
    marked_jobs = {turns[claim_indexes[index]].takes for index in marked}
    if workers:
        max_lines -= 1  # for their names

    def rank_row(index: int) -> tuple[int, bool, int]:
        job = turns[claim_indexes[index]].takes
        distance = min(abs(index - other) for other in marked or [0, len(turns)])
        return turns[index].weight, job is None or job in marked_jobs, -distance

    def group_rows(shown: set[int]) -> list[tuple[list[int], bool]]:
        """Return each group of consecutive row indexes, with whether the group is folded."""
        groups = []
        for is_shown, group in groupby(range(len(turns)), key=lambda index: index in shown):
            run = list(group)
            saves_room = sum(heights[index] for index in run) > 1
            lacks_its_job = claim_indexes[run[0]] not in {*shown, run[0]}
            groups.append((run, not is_shown and (saves_room or lacks_its_job)))
        return groups

    def count_table_lines(shown: set[int]) -> int:
        return sum(
            1 if is_folded else sum(heights[index] for index in run) for run, is_folded in group_rows(shown)
        )

    shown = {*marked, *(claim_indexes[index] for index in marked)}
    for index in sorted(range(len(turns)), key=rank_row, reverse=True)[: 3 * max_lines]:
        if count_table_lines(shown | {index, claim_indexes[index]}) <= max_lines:
            shown |= {index, claim_indexes[index]}
    stretches = [RowGroup([turns[index] for index in run], is_folded) for run, is_folded in group_rows(shown)]
    return StepTable(workers, stretches)


def _list_claim_row_indexes(turns: list[StepRow]) -> list[int]:
    """Return, for each row, the index of the row in which its worker took its current job.

    If there is no such row, use the row's own index. A step that is shown without that row would seem to belong
    to the worker's previous job.
    """
    latest: dict[str, int] = {}
    takes = []
    for index, turn in enumerate(turns):
        if turn.takes is not None:
            latest[turn.who] = index
        takes.append(latest.get(turn.who, index))
    return takes


def _count_row_lines(turn: StepRow, workers: list[str]) -> int:
    width = OTHER_COLUMN_CHARS if turn.who in workers[1:] else FIRST_COLUMN_CHARS
    return math.ceil(len(f"{turn.text} → {turn.result}") / width)
