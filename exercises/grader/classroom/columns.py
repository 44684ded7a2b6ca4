"""Chooses the gradebook's columns that get the points, before anything is graded.

`Evidence` gathers what a column's title and cells say about it, and `choose_columns` decides on that alone.
docs/reference/grading.md has the rules.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from exercises.grader import ExerciseError
from exercises.grader.classroom import exports
from exercises.grader.classroom.exports import AMBIGUOUS, NUMBER, Column, cell, is_grade, number_in
from exercises.grader.classroom.file_names import EXERCISE, KITS_ID, NameReader, spaced
from exercises.grader.classroom.roster import Roster

OTHER_WORK = re.compile(
    r"(?i)\b(?:quiz|test|exam|midterm|final|forum|klausur|cuestionario|resub|redo|late\b|draft)"
)
"""Words in a title that suggest other work than the assignment, whatever else the title says."""
SELF_FILLED = re.compile(
    r"(?i)roll call|attendance|anwesenheit|asistencia|pr[ée]sences?\b|aanwezigheid"
    r"|^(?:(?:weighted|course|category|running|grand) )?total$|^overall grade$|^kurs gesamt$|^cursustotaal$"
    r"|^totale? (?:d\w+ )?c[ou]\w+$|^(?:lesson|workshop|scorm package|h5p|interactive content|external tool): "
)
"""Titles of columns that a course system fills itself: attendance, totals, Moodle's self-grading activities."""
MORE_NUMBERS = re.compile(
    r"(?i)\d ?(?:[-\u2013+&,./]|and|to) ?\d\d?(?![\d/.-]| ?p)"
)  # "ex01-03", "Exercise 3.1"
MOST_WITH_BONUS = 1.2  # a grade beyond this multiple of the possible points is on another scale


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


class _Chooser:
    """Chooses among the columns of one gradebook, given the teacher's options."""

    def __init__(self, roster: Roster, request: Request) -> None:
        self._roster, self._request, self._system = roster, request, roster.export.system
        self._headings = [spaced(heading) for heading in roster.table.rows[0]]
        self._everything, self._names = tuple(request.points), NameReader(request.points)
        # Canvas's totals are there even where a course has no assignment yet.
        self._assignments = [
            self._evidence(one)
            for one in roster.export.assignments
            if one.is_points or self._system != exports.CANVAS
        ]
        self._usable = [one for one in self._assignments if one.column.is_points] or self._assignments

    def _evidence(self, column: Column) -> Evidence:
        title, rows = column.title, self._roster.table.rows
        texts = (cell(rows[entry.row], column.place) for entry in self._roster.entries)
        grades = [(text, number_in(text)) for text in texts if is_grade(text, self._system)]
        return Evidence(
            replace(column, exercises=self._names.folder(title).exercises),
            has_kits_id=bool(KITS_ID.search(title)),
            is_only_a_name=not self._names.folder(self._plain_title(column)).person,
            names_one=len({*map(int, EXERCISE.findall(title))}) == 1
            and not any(MORE_NUMBERS.match(title, one.end() - 1) for one in EXERCISE.finditer(title)),
            is_other_work=bool(OTHER_WORK.search(title)),
            is_self_filled=bool(SELF_FILLED.search(title)),
            numbers=tuple(number for _, number in grades if number is not None),
            words=tuple(text for text, number in grades if number is None),
        )

    def _plain_title(self, column: Column) -> str:
        """Return a title without punctuation, and without the `Assignment:` that Moodle puts before it."""
        name = column.title.split(": ", 1)[-1] if self._system == exports.MOODLE_GRADEBOOK else column.title
        return re.sub(r"[:,()[\]]", " ", name)

    def choose(self) -> Chosen:
        wanted = self._request.column
        if not wanted and not self._assignments:
            return Chosen(to_add=self._title_to_add())
        found = self._asked_for(wanted) if wanted else self._certain()
        if not found:
            return Chosen(to_add=wanted) if wanted else self._only_likely()
        columns = tuple(
            self._with_maximum(replace(one.column, exercises=self._exercises(one))) for one in found
        )
        for evidence, column in zip(found, columns, strict=True):
            if objection := self._objection(evidence, column):
                where = f'The column "{column.title}" of {self._roster.path.name}'
                return Chosen(doubt=f"{where} {objection[0]}, so no gradebook is written. {objection[1]}")
        return Chosen(columns, notes=tuple(self._namesakes(columns)))

    def _asked_for(self, wanted: str) -> list[Evidence]:
        """Find the column that the teacher names: by its whole heading, its title, or words of its title.

        Return it in a list, which is empty if a column of that name is to be added. Raise an error if several
        columns fit, or if none fits and none can be added.
        """
        assignments, words = self._roster.export.assignments, _words(wanted)
        taken = {*self._roster.people, *(one.place for one in assignments)}
        others = [Column(n, heading) for n, heading in enumerate(self._headings) if n not in taken]
        usable = [one for one in assignments if one.is_points]
        for fitting in (
            [one for one in (*assignments, *others) if words == _words(self._headings[one.place])],
            [one for one in usable if words in {_words(one.title), _words(self._plain_title(one))}],
            [one for one in usable if words in _words(self._headings[one.place])],
        ):
            if len(fitting) == 1:
                return [self._evidence(fitting[0])]
            if fitting:
                raise self._which(fitting)
        if self._system in {exports.CANVAS, exports.BRIGHTSPACE} and not self._assignments:
            return []
        raise self._which(usable or assignments or others)

    def _certain(self) -> list[Evidence]:
        """Return the columns named after the assignment or its exercises, else a sole empty column, else []."""
        title, usable = self._request.title, self._usable
        if self._system == exports.WORKSHEET:
            return usable[:1]
        if len(titled := [one for one in usable if title and _words(one.column.title) == _words(title)]) == 1:
            return titled
        named = [one for one in usable if one.column.exercises and one.is_only_a_name and not one.is_other_work]
        exact = [one for one in named if one.has_kits_id]
        placed = {exercise for one in exact for exercise in one.column.exercises}
        exact += [
            one for one in named if one.names_one and one.is_empty and placed.isdisjoint(one.column.exercises)
        ]
        counted = [exercise for one in exact for exercise in one.column.exercises]
        if counted and len(counted) == len({*counted}):
            return exact
        only = usable[0]
        is_alone = len(usable) == 1 and only.is_empty and not title and not only.is_other_work
        return [only] if is_alone and (only.column.exercises or not only.has_kits_id) else []

    def _only_likely(self) -> Chosen:
        """Return a `Chosen` that asks the teacher to confirm the one likely column, or else raise."""
        columns = [one.column for one in self._usable]
        empty = [one.column for one in self._usable if one.is_empty]
        similar = [one for one in empty if one.exercises]
        likely = similar or [one for one in empty if one.maximum == sum(self._request.points.values())]
        if len(likely) != 1:
            raise self._which(columns)
        return Chosen(
            doubt=f'Only its {"title" if similar else "maximum"} suggests the column "{likely[0].title}" of '
            f"{self._roster.path.name}, so no gradebook is written. {self._ask(columns)}"
        )

    def _exercises(self, one: Evidence) -> tuple[str, ...]:
        """Return the exercises whose points go into a column that was found."""
        named, request = one.column.exercises, self._request
        if not request.column and _words(one.column.title) != _words(request.title):
            return named or self._everything
        # A course's own "Exercise 1" can be a sheet with several of the kit's exercises on it.
        is_sheet = request.is_explicit and not one.has_kits_id
        return named if named and one.names_one and not is_sheet else self._everything

    def _objection(self, one: Evidence, column: Column) -> tuple[str, str] | None:
        """Return what speaks against points in a column, and what the teacher can do; None if nothing does."""
        total = sum(self._request.points[exercise] for exercise in column.exercises)
        if one.is_self_filled and not self._request.column:
            return (
                "looks like one that the course system fills itself",
                "Add the assignment there and export again, or name the column with --column.",
            )
        if one.has_kits_id and one.names_one and not one.column.exercises:
            return "is named after an exercise that isn't graded in this run", "Check --column and --only."
        if one.words and len(one.words) >= len(one.numbers):
            return (
                f'holds grades like "{one.words[0]}" instead of points',
                "Let the assignment show points and export again, or enter the grades from grades.xlsx.",
            )
        if not column.most and max(one.numbers, default=0) > MOST_WITH_BONUS * total:
            return (
                f"states no maximum and holds {max(one.numbers):g}, but full marks here are {total}",
                "Give its maximum with --max-points.",
            )
        return None

    def _namesakes(self, columns: Sequence[Column]) -> Iterator[str]:
        """Yield a note for each unchosen column whose title names an exercise that a chosen column gets."""
        chosen, placed = {one.place for one in columns}, {name for one in columns for name in one.exercises}
        for other in (one.column for one in self._usable if one.column.place not in chosen):
            if shared := placed.intersection(other.exercises):
                heading = self._headings[other.place]
                yield f'The column "{heading}" also names {min(shared)[:4]}. It gets no points.'

    def _title_to_add(self) -> str:
        path = self._roster.path
        if self._system == exports.WORKSHEET:
            raise ExerciseError(f"{path} has no maximum grade. Set the assignment's grade type to Point.")
        if not self._system:
            raise ExerciseError(
                f"{path} doesn't have the shape of a gradebook from Canvas, Moodle, Blackboard or "
                "Brightspace. Name the column for the points with --column, or pass the file as --roster."
            )
        return f"jobkit {' '.join(one[:4] for one in self._everything)}"

    def _with_maximum(self, column: Column) -> Column:
        """Return a column with the maximum to scale to; refuse one whose numbers would be misread."""
        where, given = f'"{column.title}" in {self._roster.path}', self._request.maximum
        if not column.is_points:
            raise ExerciseError(
                f"{where} is a total, or doesn't show points. Name another column with --column."
            )
        if column.most and not NUMBER.fullmatch(column.most):
            raise ExerciseError(f"The maximum of {where} is {column.most!r}, not a number.")
        if AMBIGUOUS.fullmatch(column.most):
            return _with_separator_settled(column, given, where)
        if column.most and not column.maximum and not given:
            raise ExerciseError(f"The maximum of {where} is 0. Say what full marks are with --max-points.")
        if column.maximum and given and column.maximum != given:
            raise ExerciseError(f"The maximum of {where} is {column.maximum:g}, but --max-points is {given:g}.")
        return column if column.maximum else replace(column, most=f"{given:.10g}" if given else "")

    def _ask(self, columns: Sequence[Column]) -> str:
        titles = [one.title for one in columns]
        shown = (self._headings[one.place] if titles.count(one.title) > 1 else one.title for one in columns)
        return "Pass --column with one of: " + ", ".join(f'"{title}"' for title in shown) + "."

    def _which(self, columns: Sequence[Column]) -> ExerciseError:
        advice = self._ask(columns) if columns else "It has none besides the learners' own; add one."
        return ExerciseError(f"Which column of {self._roster.path} gets the points? {advice}")


def _with_separator_settled(column: Column, given: float | None, where: str) -> Column:
    """Read a maximum like 1,000 in the way that `--max-points` confirms, or else refuse to guess."""
    digits = re.sub(r"[.,]", "", column.most)
    if given == column.maximum:
        return column
    if given == int(digits):
        # The points are written with the maximum's decimal mark, which is then the other one.
        return replace(column, most=f"{digits},0" if "." in column.most else digits)
    raise ExerciseError(
        f"The maximum of {where} is {column.most!r}. Its separator is ambiguous: that can be {digits} or "
        f"{column.maximum:g}. Say which with --max-points."
    )


def _words(title: str) -> str:
    """Return a title's words with a space around each, so that "HW 1" isn't found in "HW 10" or "HW 1.1"."""
    return " ".join(["", *re.findall(r"\d+(?:\.\d+)*|[^\W\d_]+", title.casefold()), ""])
