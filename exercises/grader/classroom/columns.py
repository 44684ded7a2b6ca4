"""Chooses the gradebook's columns that get the points, before anything is graded.

`Evidence` gathers what a column's title and cells say about it, and `choose_columns` decides on that alone.
docs/reference/grading.md has the rules.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import NamedTuple

from exercises.grader import ExerciseError
from exercises.grader.classroom import exports
from exercises.grader.classroom.exports import AMBIGUOUS, NUMBER, Column, cell, is_grade, number_in
from exercises.grader.classroom.file_names import EXERCISE, KITS_ID, NameReader, short_name, spaced
from exercises.grader.classroom.roster import Roster

OTHER_WORK = re.compile(
    r"(?i)\b(?:quiz|test|exam|midterm|final|forum|klausur|cuestionario|resub|redo|late\b|draft)"
)
"""Words in a title that suggest other work than the assignment, whatever else the title says."""
SELF_FILLED = re.compile(
    r"""
    roll[ ]call | attendance | anwesenheit | asistencia | pr[ée]sences?\b | aanwezigheid
    | ^(?:(?:weighted|course|category|running|grand)[ ])?total$ | ^overall[ ]grade$
    | ^kurs[ ]gesamt$ | ^cursustotaal$ | ^totale?[ ](?:d\w+[ ])?c[ou]\w+$  # "Total du cours", "Totale corso"
    | ^(?:lesson|workshop|scorm[ ]package|h5p|interactive[ ]content|external[ ]tool):[ ]
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""Titles of columns that a course system fills itself: attendance, totals, Moodle's self-grading activities."""
# A second number behind an exercise's, as in "ex01-03" or "Exercise 3.1"; but no date, and no "- 10 points".
MORE_NUMBERS = re.compile(r"(?i)\d ?(?:[-\u2013+&,./]|and|to) ?\d\d?(?![\d/.-]| ?p)")
MOST_WITH_BONUS = 1.2  # a grade beyond this multiple of the possible points is on another scale
IMPLAUSIBLE_MAXIMUM = 10_000  # no assignment has as many points, so 10.000 is ten with three decimals


@dataclass(frozen=True, slots=True)
class Evidence:
    """What a column's title and cells say about it.

    Args:
        column: The column. Its `exercises` are the assigned ones that its title names.
        has_kits_id: Whether the title has an id like `ex03`. Any course can have an "Exercise 3" of its own.
        is_only_a_name: Whether the title has nothing else but the exercise's topic or a word like "Homework".
        names_one: Whether the title names exactly one exercise, assigned or not.
        is_other_work: Whether the title calls it a quiz, an exam or the like.
        is_self_filled: Whether the title is that of a column which the course system fills.
        numbers: The grades in it that are numbers.
        words: The other grades in it, such as `complete`, `B+` or `85%`.
    """

    column: Column
    has_kits_id: bool
    is_only_a_name: bool
    names_one: bool
    is_other_work: bool
    is_self_filled: bool
    numbers: tuple[float, ...]
    words: tuple[str, ...]

    @property
    def is_empty(self) -> bool:
        """Whether no learner has a grade in it."""
        return not self.numbers and not self.words


@dataclass(frozen=True, slots=True)
class Request:
    """The assigned exercises, and the teacher's options for the gradebook.

    Args:
        points: What each assigned exercise gives, by its id.
        is_explicit: Whether `--only` named those exercises.
        column: The title of the column, or some words of it (`--column`).
        maximum: What full marks are scaled to, where the file has no maximum (`--max-points`).
        title: The assignment's title, if the download has it.
    """

    points: Mapping[str, int]
    is_explicit: bool = False
    column: str | None = None
    maximum: float | None = None
    title: str = ""


@dataclass(frozen=True, slots=True)
class Chosen:
    """The columns that get the points, or why there are none.

    Args:
        columns: The columns that get points, each with its exercises and its maximum.
        to_add: The title of a column to add, where the gradebook has no assignment yet.
        doubt: Why the teacher has to decide. Then there are no columns, and no gradebook is written.
        notes: What the teacher should know, although it changes nothing.
    """

    columns: tuple[Column, ...] = ()
    to_add: str = ""
    doubt: str = ""
    notes: tuple[str, ...] = ()


def choose_columns(roster: Roster, request: Request) -> Chosen:
    """Decide which columns of a gradebook get the points of which exercises.

    Raises:
        ExerciseError: It's unclear which column is meant, or the column can't take points.
    """
    return _Chooser(roster, request).choose()


class _Objection(NamedTuple):
    """What speaks against points in a column, and what the teacher can do."""

    reason: str
    advice: str


class _Chooser:
    """Chooses among the columns of one gradebook, given the teacher's options."""

    def __init__(self, roster: Roster, request: Request) -> None:
        self._roster = roster
        self._request = request
        self._system = roster.export.system
        self._headings = [spaced(heading) for heading in roster.table.rows[0]]
        self._assigned = tuple(request.points)
        self._names = NameReader(self._assigned)

        columns = roster.export.assignments
        with_points = [column for column in columns if column.is_points]
        # Canvas's totals are there even where a course has no assignment yet.
        if with_points or self._system == exports.CANVAS:
            columns = tuple(with_points)
        self._candidates = [self._evidence(column) for column in columns]

    def choose(self) -> Chosen:
        """Take the teacher's column, else a new one if there is none, else the certain ones. Otherwise ask."""
        if wanted := self._request.column:
            asked_for = self._asked_for(wanted)
            return self._checked([self._evidence(asked_for)]) if asked_for else Chosen(to_add=wanted)
        if not self._candidates:
            return Chosen(to_add=self._title_to_add())
        if certain := self._certain_columns():
            return self._checked(certain)
        return self._ask_about_likely_column()

    # -- the evidence ------------------------------------------------------------------------------------

    def _evidence(self, column: Column) -> Evidence:
        numbers = []
        words = []
        for entry in self._roster.entries:
            text = cell(self._roster.table.rows[entry.row], column.place)
            if not is_grade(text, self._system):
                continue
            number = number_in(text)
            if number is None:
                words.append(text)
            else:
                numbers.append(number)

        title = column.title
        return Evidence(
            replace(column, exercises=self._names.folder(title).exercises),
            has_kits_id=bool(KITS_ID.search(title)),
            # What a name has besides an exercise and words like "Homework" is read as a person.
            is_only_a_name=not self._names.folder(self._plain_title(column)).person,
            names_one=_names_one_exercise(title),
            is_other_work=bool(OTHER_WORK.search(title)),
            is_self_filled=bool(SELF_FILLED.search(title)),
            numbers=tuple(numbers),
            words=tuple(words),
        )

    def _plain_title(self, column: Column) -> str:
        """Return a title without punctuation, and without the `Assignment:` that Moodle puts before it."""
        name = column.title.split(": ", 1)[-1] if self._system == exports.MOODLE_GRADEBOOK else column.title
        return re.sub(r"[:,()[\]]", " ", name)

    # -- finding the columns -----------------------------------------------------------------------------

    def _asked_for(self, wanted: str) -> Column | None:
        """Find the column that the teacher names: by its whole heading, its title, or words of its title.

        Return None if a column of that name is to be added. Raise an error if several columns fit, or if none
        fits and none can be added.
        """
        assignments = self._roster.export.assignments
        with_points = [column for column in assignments if column.is_points]
        known_places = {*self._roster.people, *(column.place for column in assignments)}
        others = [Column(place, text) for place, text in enumerate(self._headings) if place not in known_places]

        words = _padded_words(wanted)
        headings = [_padded_words(heading) for heading in self._headings]
        by_heading = [column for column in (*assignments, *others) if words == headings[column.place]]
        by_title = [
            column
            for column in with_points
            if words in {_padded_words(column.title), _padded_words(self._plain_title(column))}
        ]
        by_some_words = [column for column in with_points if words in headings[column.place]]

        fitting = by_heading or by_title or by_some_words
        if len(fitting) == 1:
            return fitting[0]
        if fitting:
            raise self._which_column_error(fitting)
        if self._system in {exports.CANVAS, exports.BRIGHTSPACE} and not self._candidates:
            return None
        raise self._which_column_error(with_points or assignments or others)

    def _certain_columns(self) -> list[Evidence]:
        """Return the columns named after the assignment or its exercises, else a sole empty column, else []."""
        if self._system == exports.WORKSHEET:
            return self._candidates[:1]

        title = self._request.title
        titled = [
            evidence
            for evidence in self._candidates
            if _padded_words(evidence.column.title) == _padded_words(title)
        ]
        if title and len(titled) == 1:
            return titled
        if named := self._named_after_exercises():
            return named
        if title or len(self._candidates) > 1:
            return []

        [sole] = self._candidates
        is_for_another_exercise = sole.has_kits_id and not sole.column.exercises
        return [sole] if sole.is_empty and not sole.is_other_work and not is_for_another_exercise else []

    def _named_after_exercises(self) -> list[Evidence]:
        """Return the columns whose titles are only exercises' names; [] if two claim the same exercise."""
        named = [
            evidence
            for evidence in self._candidates
            if evidence.column.exercises and evidence.is_only_a_name and not evidence.is_other_work
        ]
        chosen = [evidence for evidence in named if evidence.has_kits_id]

        # "Exercise 3" can be the course's own. It counts only if it's empty, and there is no "ex03".
        with_kits_id = set(_exercises_of(evidence.column for evidence in chosen))
        empty = [evidence for evidence in named if evidence.names_one and evidence.is_empty]
        chosen += [evidence for evidence in empty if with_kits_id.isdisjoint(evidence.column.exercises)]

        claimed = _exercises_of(evidence.column for evidence in chosen)
        return chosen if len(claimed) == len(set(claimed)) else []

    def _ask_about_likely_column(self) -> Chosen:
        """Return a `Chosen` that asks the teacher to confirm the one likely column, or else raise."""
        columns = [evidence.column for evidence in self._candidates]
        empty = [evidence.column for evidence in self._candidates if evidence.is_empty]
        by_title = [column for column in empty if column.exercises]
        by_maximum = [column for column in empty if column.maximum == sum(self._request.points.values())]

        likely = by_title or by_maximum
        if len(likely) != 1:
            raise self._which_column_error(columns)
        hint = "title" if by_title else "maximum"
        return Chosen(
            doubt=f'Only its {hint} suggests the column "{likely[0].title}" of {self._roster.path.name}, '
            f"so no gradebook is written. {self._advice(columns)}"
        )

    def _title_to_add(self) -> str:
        path = self._roster.path
        if self._system == exports.WORKSHEET:
            raise ExerciseError(f"{path} has no maximum grade. Set the assignment's grade type to Point.")
        if not self._system:
            raise ExerciseError(
                f"{path} doesn't have the shape of a gradebook from Canvas, Moodle, Blackboard or "
                "Brightspace. Name the column for the points with --column, or pass the file as --roster."
            )
        return f"jobkit {' '.join(map(short_name, self._assigned))}"

    def _advice(self, columns: Sequence[Column]) -> str:
        """List the values for --column: each title, or the whole heading where two share a title."""
        titles = [column.title for column in columns]
        names = [
            self._headings[column.place] if titles.count(column.title) > 1 else column.title
            for column in columns
        ]
        return "Pass --column with one of: " + ", ".join(f'"{name}"' for name in names) + "."

    def _which_column_error(self, columns: Sequence[Column]) -> ExerciseError:
        advice = self._advice(columns) if columns else "It has none besides the learners' own; add one."
        return ExerciseError(f"Which column of {self._roster.path} gets the points? {advice}")

    # -- checking the columns that were found ------------------------------------------------------------

    def _checked(self, found: Sequence[Evidence]) -> Chosen:
        """Give each column its exercises and its maximum. An objection to one of them holds all back."""
        columns = []
        for evidence in found:
            column = replace(evidence.column, exercises=self._exercises_for(evidence))
            columns.append(self._with_maximum(column))

        for evidence, column in zip(found, columns, strict=True):
            if objection := self._objection(evidence, column):
                where = f'The column "{column.title}" of {self._roster.path.name}'
                return Chosen(
                    doubt=f"{where} {objection.reason}, so no gradebook is written. {objection.advice}"
                )
        return Chosen(tuple(columns), notes=tuple(self._notes_on_namesakes(columns)))

    def _exercises_for(self, evidence: Evidence) -> tuple[str, ...]:
        """Return the exercises whose points go into a column that was found."""
        request = self._request
        named = evidence.column.exercises
        if not named:
            return self._assigned

        # The column stands for the whole assignment if the teacher named it, or if it has the download's title.
        is_the_assignments = request.column or _padded_words(evidence.column.title) == _padded_words(
            request.title
        )
        # A course's own "Exercise 1" can be a sheet with several of the kit's exercises on it.
        is_sheet = request.is_explicit and not evidence.has_kits_id
        if is_the_assignments and (is_sheet or not evidence.names_one):
            return self._assigned
        return named

    def _with_maximum(self, column: Column) -> Column:
        """Return a column with the maximum to scale to; refuse one whose numbers would be misread."""
        where = f'"{column.title}" in {self._roster.path}'
        given = self._request.maximum
        if not column.is_points:
            raise ExerciseError(
                f"{where} is a total, or doesn't show points. Name another column with --column."
            )
        if column.most and not NUMBER.fullmatch(column.most):
            raise ExerciseError(f"The maximum of {where} is {column.most!r}, not a number.")
        if AMBIGUOUS.fullmatch(column.most):
            return _with_separator_settled(column, given, where)

        if column.maximum:
            if given and given != column.maximum:
                raise ExerciseError(
                    f"The maximum of {where} is {column.maximum:g}, but --max-points is {given:g}."
                )
            return column
        if given:
            return replace(column, most=f"{given:.10g}")
        if column.most:
            raise ExerciseError(f"The maximum of {where} is 0. Say what full marks are with --max-points.")
        return column

    def _objection(self, evidence: Evidence, column: Column) -> _Objection | None:
        """Return why points shouldn't go into a column without the teacher's decision, or None."""
        if evidence.is_self_filled and not self._request.column:
            return _Objection(
                "looks like one that the course system fills itself",
                "Add the assignment there and export again, or name the column with --column.",
            )
        if evidence.has_kits_id and evidence.names_one and not evidence.column.exercises:
            return _Objection(
                "is named after an exercise that isn't graded in this run", "Check --column and --only."
            )
        if evidence.words and len(evidence.words) >= len(evidence.numbers):
            return _Objection(
                f'holds grades like "{evidence.words[0]}" instead of points',
                "Let the assignment show points and export again, or enter the grades from grades.xlsx.",
            )

        full_marks = sum(self._request.points[exercise] for exercise in column.exercises)
        highest = max(evidence.numbers, default=0)
        if not column.most and highest > MOST_WITH_BONUS * full_marks:
            return _Objection(
                f"states no maximum and holds {highest:g}, but full marks here are {full_marks}",
                "Give its maximum with --max-points.",
            )
        return None

    def _notes_on_namesakes(self, chosen: Sequence[Column]) -> Iterator[str]:
        """Yield a note for each unchosen column whose title names an exercise that a chosen column gets."""
        chosen_places = {column.place for column in chosen}
        placed = set(_exercises_of(chosen))
        for evidence in self._candidates:
            shared = placed.intersection(evidence.column.exercises)
            if shared and evidence.column.place not in chosen_places:
                heading = self._headings[evidence.column.place]
                yield f'The column "{heading}" also names {short_name(min(shared))}. It gets no points.'


def _exercises_of(columns: Iterable[Column]) -> list[str]:
    return list(chain.from_iterable(column.exercises for column in columns))


def _names_one_exercise(title: str) -> bool:
    """Return whether a title names exactly one exercise: "ex01" does, "ex01-03" and "Exercise 3.1" don't."""
    mentions = list(EXERCISE.finditer(title))
    numbers = {int(mention[1]) for mention in mentions}
    # The pattern starts at a mention's last digit.
    has_more_numbers = any(MORE_NUMBERS.match(title, mention.end() - 1) for mention in mentions)
    return len(numbers) == 1 and not has_more_numbers


def _with_separator_settled(column: Column, given: float | None, where: str) -> Column:
    """Read a maximum like 1,000 in the way that `--max-points` confirms, or else refuse to guess."""
    digits = re.sub(r"[.,]", "", column.most)
    if given == column.maximum or (given is None and int(digits) >= IMPLAUSIBLE_MAXIMUM):
        return column
    if given == int(digits):
        # The points are written with the maximum's decimal mark, which is then the other one.
        return replace(column, most=f"{digits},0" if "." in column.most else digits)
    raise ExerciseError(
        f"The maximum of {where} is {column.most!r}. Its separator is ambiguous: that can be {digits} or "
        f"{column.maximum:g}. Say which with --max-points."
    )


def _padded_words(title: str) -> str:
    """Return a title's words with a space around each, so that "HW 1" isn't found in "HW 10" or "HW 1.1"."""
    return " ".join(["", *re.findall(r"\d+(?:\.\d+)*|[^\W\d_]+", title.casefold()), ""])
