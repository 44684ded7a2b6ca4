"""Chooses the gradebook's columns that get the points, before any grading starts.

Points in the wrong column would overwrite other grades, so a column is chosen only if the teacher named it
(column_option.py) or if it's certain. column_evidence.py examines each column, and column_checks.py checks the
chosen ones.

A `Roster` is the gradebook's file, and `roster.export` has its course system and its assignments' columns.
`exports.WORKSHEET` is Moodle's grading worksheet. A `ColumnEvidence` has these facts about one column:

    column.exercises  the assigned exercises that its title names
    has_kits_id       the title has an id like "newest_wins" or "ex51", which is surer than "Newest wins"
    names_one         the title names exactly one exercise, assigned or not; "ex51-53" doesn't
    is_only_a_name    the title has nothing else, apart from the topic or a word like "Homework"
    is_other_work     the title calls it a quiz, an exam or the like
    is_empty          no learner has a grade in it
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain

from exercises.classroom.gradebooks.column_checks import find_reason_not_to_fill_column, resolve_column_maximum
from exercises.classroom.gradebooks.column_evidence import ColumnEvidence, gather_column_evidence
from exercises.classroom.gradebooks.column_option import (
    build_no_such_column_error,
    build_unclear_column_error,
    describe_column_choices,
    find_columns_by_name,
    have_same_words,
    list_unknown_columns,
)
from exercises.classroom.rosters import exports
from exercises.classroom.rosters.exports import Column
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.table_cells import read_cell
from exercises.grader import ExerciseError, shorten_exercise_id


@dataclass(frozen=True, slots=True)
class ColumnRequest:
    """The assigned exercises, and the teacher's options for the gradebook.

    Args:
        points: The possible points of each assigned exercise, by its id.
        is_explicit: Whether `--only` named those exercises.
        column: The title of the column, or some words of it (`--column`).
        maximum: What full marks are scaled to, where the file has no maximum (`--max-points`).
        title: The assignment's title, if the download has it.
        tasks: Like "tasks 1-3", if `--tasks` assigned only those.
        filled_before: The titles of the columns that an earlier run has filled with these grades.
    """

    points: Mapping[str, int]
    is_explicit: bool = False
    column: str | None = None
    maximum: float | None = None
    title: str = ""
    tasks: str = ""
    filled_before: Collection[str] = ()


@dataclass(frozen=True, slots=True)
class ColumnChoice:
    """The columns that get the points, or why there are none.

    Args:
        columns: The columns that get points, each with its exercises and its maximum.
        to_add: The title of a column to add, where the gradebook has no assignment yet.
        doubt: Why the teacher has to decide. Then there are no columns, and no gradebook is written.
        notes: Remarks for the teacher that don't affect the choice.
    """

    columns: tuple[Column, ...] = ()
    to_add: str = ""
    doubt: str = ""
    notes: tuple[str, ...] = ()


def choose_columns(roster: Roster, request: ColumnRequest) -> ColumnChoice:
    """Decide which columns of a gradebook get the points of which exercises.

    Raises:
        ExerciseError: It's unclear which column is meant, or the column can't take points.
    """
    candidates = [
        gather_column_evidence(column, roster, request.points) for column in _list_candidate_columns(roster)
    ]

    if request.column:
        named = find_columns_by_name(request.column, roster)
        if len(named) == 1:
            return _build_validated_column_choice(
                [gather_column_evidence(named[0], roster, request.points)], candidates, roster, request
            )
        if named:
            raise build_unclear_column_error(named, roster)
        # These two systems make an assignment of a new column.
        if not candidates and roster.export.system in {exports.CANVAS, exports.BRIGHTSPACE}:
            return ColumnChoice(to_add=request.column)
        raise build_no_such_column_error(request.column, _list_columns_to_suggest(roster), roster)

    if not candidates:
        return ColumnChoice(to_add=_build_new_column_title(roster, request))
    if roster.export.system == exports.WORKSHEET:  # it's for one assignment, and has one column of grades
        return _build_validated_column_choice(candidates[:1], candidates, roster, request)
    filled_before = [evidence for evidence in candidates if evidence.column.title in request.filled_before]
    if len(filled_before) != len(request.filled_before):
        filled_before = []
    if certain := filled_before or _find_unambiguous_columns(candidates, request.title):
        return _build_validated_column_choice(certain, candidates, roster, request)
    return ColumnChoice(doubt=_describe_column_to_confirm(candidates, roster, request))


def _list_candidate_columns(roster: Roster) -> Sequence[Column]:
    """Return the assignment columns that show points.

    If there are none, return the other assignment columns, so that an error can explain why they don't fit.
    That fallback doesn't apply to Canvas.
    """
    with_points = [column for column in roster.export.assignments if column.is_points]
    # Canvas's totals are there even where a course has no assignment yet.
    if with_points or roster.export.system == exports.CANVAS:
        return with_points
    return roster.export.assignments


def _list_columns_to_suggest(roster: Roster) -> Sequence[Column]:
    assignments = roster.export.assignments
    return [column for column in assignments if column.is_points] or assignments or list_unknown_columns(roster)


def _build_new_column_title(roster: Roster, request: ColumnRequest) -> str:
    """Return the title for a new column, like "jobkit newest_wins ex51".

    Raise `ExerciseError` if no column can be added to this kind of table.
    """
    if roster.export.system == exports.WORKSHEET:
        raise ExerciseError(f"{roster.path} has no maximum grade. Set the assignment's grade type to Point.")
    if not roster.export.system:
        raise ExerciseError(
            f"{roster.path} doesn't look like a gradebook from Canvas, Moodle, Blackboard or "
            "Brightspace. Use --column to choose the column for the points, or pass the file as --roster."
        )
    return f"jobkit {' '.join(map(shorten_exercise_id, request.points))} {request.tasks}".strip()


def _find_unambiguous_columns(candidates: Sequence[ColumnEvidence], title: str) -> list[ColumnEvidence]:
    """Return the columns that are clearly meant for the points, or an empty list.

    Those are the columns named after the assignment or its exercises. Failing that, the gradebook's only
    candidate column can count if it's empty.
    """
    titled = [evidence for evidence in candidates if have_same_words(evidence.column.title, title)]
    if title and len(titled) == 1:
        return titled
    if named := _find_exercise_columns(candidates):
        return named
    if title or len(candidates) > 1:
        return []

    [sole] = candidates
    is_for_another_exercise = sole.has_kits_id and not sole.column.exercises
    return [sole] if sole.is_empty and not sole.is_other_work and not is_for_another_exercise else []


def _find_exercise_columns(candidates: Sequence[ColumnEvidence]) -> list[ColumnEvidence]:
    """Return the columns whose titles consist only of exercise names.

    Return an empty list if two of the columns name the same exercise.
    """
    named = [
        evidence
        for evidence in candidates
        if evidence.column.exercises and evidence.is_only_a_name and not evidence.is_other_work
    ]
    chosen = [evidence for evidence in named if evidence.has_kits_id]

    # "Coding round" can be the course's own. It counts only if it's empty, and there is no "coding_round".
    with_kits_id = set(_list_column_exercises(evidence.column for evidence in chosen))
    empty = [evidence for evidence in named if evidence.names_one and evidence.is_empty]
    chosen += [evidence for evidence in empty if with_kits_id.isdisjoint(evidence.column.exercises)]

    exercises = _list_column_exercises(evidence.column for evidence in chosen)
    return chosen if len(exercises) == len(set(exercises)) else []


def _describe_column_to_confirm(
    candidates: Sequence[ColumnEvidence], roster: Roster, request: ColumnRequest
) -> str:
    """Return a message that asks the teacher to confirm the most likely column.

    That is the one empty column whose title or maximum fits the exercises. Raise `ExerciseError` unless there
    is exactly one such column.
    """
    columns = [evidence.column for evidence in candidates]
    empty = [evidence.column for evidence in candidates if evidence.is_empty]
    by_title = [column for column in empty if column.exercises]
    by_maximum = [column for column in empty if column.maximum == sum(request.points.values())]

    likely = by_title or by_maximum
    if len(likely) != 1:
        raise build_unclear_column_error(columns, roster)
    hint = "its title mentions the exercise" if by_title else "its maximum equals the possible points"
    return (
        f"No gradebook is written, because it's unclear which column of {roster.path.name} gets the points. "
        f'It may be "{likely[0].title}", because {hint}. {describe_column_choices(columns, roster)}'
    )


def _build_validated_column_choice(
    found: Sequence[ColumnEvidence],
    candidates: Sequence[ColumnEvidence],
    roster: Roster,
    request: ColumnRequest,
) -> ColumnChoice:
    """Set the exercises and the maximum of each found column, and return the columns as a `ColumnChoice`.

    If there is an objection to any column, the choice has no columns, and its `doubt` gives the reason.
    """
    columns = []
    for evidence in found:
        column = replace(evidence.column, exercises=_choose_column_exercises(evidence, request))
        columns.append(resolve_column_maximum(column, request.maximum, roster))

    for evidence, column in zip(found, columns, strict=True):
        full_marks = sum(request.points[exercise] for exercise in column.exercises)
        was_named = bool(request.column) or column.title in request.filled_before
        objection = find_reason_not_to_fill_column(
            column, evidence, full_marks, was_named=was_named, has_tasks=bool(request.tasks)
        )
        if objection:
            where = f'The column "{column.title}" of {roster.path.name}'
            return ColumnChoice(
                doubt=f"{where} {objection.reason}, so no gradebook is written. {objection.advice}"
            )
    return ColumnChoice(tuple(columns), notes=tuple(_describe_unchosen_columns(columns, candidates, roster)))


def _choose_column_exercises(evidence: ColumnEvidence, request: ColumnRequest) -> tuple[str, ...]:
    """Return the ids of the exercises whose points go into a column.

    Those are either the exercises in the column's title or all assigned exercises.

    For example, with `--only` naming ex51 and ex52, `--column "Week 3"` and `--column "Exercise 51"` get the
    points of both, but `--column ex51` gets only those of ex51.
    """
    is_whole_assignment = request.column or have_same_words(evidence.column.title, request.title)
    # A course's own "Exercise 51" can be a sheet with several of the kit's exercises on it.
    may_be_a_sheet = request.is_explicit and not evidence.has_kits_id
    if is_whole_assignment and (may_be_a_sheet or not evidence.names_one):
        return tuple(request.points)
    return evidence.column.exercises or tuple(request.points)


def _describe_unchosen_columns(
    chosen: Sequence[Column], candidates: Sequence[ColumnEvidence], roster: Roster
) -> Iterator[str]:
    """Yield a note for each unchosen column that mentions an exercise whose points go elsewhere."""
    chosen_indexes = {column.index for column in chosen}
    chosen_exercises = set(_list_column_exercises(chosen))
    for evidence in candidates:
        shared = chosen_exercises.intersection(evidence.column.exercises)
        if shared and evidence.column.index not in chosen_indexes:
            heading = read_cell(roster.table.rows[0], evidence.column.index)
            yield (
                f'The column "{heading}" also mentions {shorten_exercise_id(min(shared))}, '
                "but no points are written "
                "to it."
            )


def _list_column_exercises(columns: Iterable[Column]) -> list[str]:
    return list(chain.from_iterable(column.exercises for column in columns))
