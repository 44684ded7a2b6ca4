"""Fills a class's points into the gradebook file that the course system exported, ready to upload.

Sources: Canvas, lib/gradebook_importer.rb; Moodle, mod/assign/feedback/offline; Brightspace, "Importing grades"
in D2L's knowledge base.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from exercises.grader import ExerciseError
from exercises.grader.classroom.file_names import NameReader, spaced
from exercises.grader.classroom.record import Record
from exercises.grader.classroom.roster import Entry, Roster, letters

FILE = "gradebook.csv"
NUMBER = re.compile(r"\d+(?:[.,]\d+)?")
ASSIGNMENTS = {
    "Canvas": re.compile(r"(?P<title>.+) \(\d+\)"),
    "Brightspace": re.compile(r"(?i)(?P<title>.+) Points Grade(?: <(?:.*MaxPoints: ?(?P<most>[\d.,]+))?.*>)?"),
    "Moodle's gradebook": re.compile(r"(?!.* total \()(?P<title>.+) \(Real\)"),
}
NO_GRADE = {"", "-", "N/A"}
EXCUSED = "EX"
KITS_ID = re.compile(r"(?i)(?<![a-z])ex\d\d(?!\d)")  # any course can have an "Exercise 1" of its own
ROUND_POINTS = 5  # many assignments have a multiple of this as their maximum


@dataclass(frozen=True, slots=True)
class Column:
    """An assignment's column. `most` is its maximum as written, if the file has one."""

    place: int
    title: str
    most: str = ""
    exercises: tuple[str, ...] = ()  # whose points go into it

    @property
    def maximum(self) -> float:
        """The maximum as a number; 0 if there is none."""
        return float(self.most.replace(",", ".")) if NUMBER.fullmatch(self.most) else 0


@dataclass(slots=True)
class Filled:
    """A gradebook with points in it; `left` names who handed in and got none, with the reason."""

    content: bytes = b""
    rows: int = 0
    replaced: int = 0
    left: dict[str, str] = field(default_factory=dict)


class Gradebook:
    """An export, and the columns that the points go into. They're chosen before anything is graded.

    Args:
        roster: The export, read as a roster.
        points: What each assigned exercise gives, by its id.
        column: The title of the column, or a part of it; by default the one that is certain.

    Raises:
        ExerciseError: It's no course system's export, or it's unclear which column is meant.
    """

    def __init__(self, roster: Roster, points: Mapping[str, int], column: str | None = None) -> None:
        self.roster, self._points = roster, points
        self._rows = [list(row) for row in roster.table.rows]
        self._headings = [spaced(cell) for cell in self._rows[0]]
        self._possible = next((row for row in self._rows if "pointspossible" in map(letters, row)), None)
        self.system = self._system()
        self.columns = self._chosen(list(self._assignments()), column)
        for one in self.columns:
            if one.most and not NUMBER.fullmatch(one.most):
                raise ExerciseError(
                    f'The maximum of "{one.title}" in {roster.path} is {one.most!r}, not a number.'
                )

    def _system(self) -> str:
        known = {*map(letters, self._headings)}
        if self.roster.system:
            return self.roster.system
        if "endoflineindicator" in known or "orgdefinedid" in known:
            return "Brightspace"
        if any(map(ASSIGNMENTS["Moodle's gradebook"].fullmatch, self._headings)):
            return "Moodle's gradebook"
        raise ExerciseError(
            f"{self.roster.path} isn't a gradebook from Canvas, Moodle or Brightspace. Export it again and "
            "leave its headings as they are, or pass it as --roster."
        )

    def _assignments(self) -> Iterator[Column]:
        if self.system == "Moodle":
            yield self._worksheet_column()
            return
        for place, heading in enumerate(self._headings):
            most = "".join(self._possible[place : place + 1]).strip() if self._possible else ""
            if found := ASSIGNMENTS[self.system].fullmatch(heading):
                yield Column(place, found["title"], found.groupdict().get("most") or most)
            elif NUMBER.fullmatch(most):  # added by hand: Canvas makes an assignment of it
                yield Column(place, heading, most)

    def _worksheet_column(self) -> Column:
        """Find Moodle's grade in any language: the maximum follows it, the same number in every row."""
        rows = [self._rows[entry.row] for entry in self.roster.entries]
        known = [*map(letters, self._headings)]
        for place in range(2, len(known)):
            values = {"".join(row[place : place + 1]).strip() for row in rows}
            is_maximum = known[place] == "maximumgrade" or (
                "maximumgrade" not in known and len(values) == 1 and re.fullmatch(r"\d+[.,]\d\d", min(values))
            )
            if is_maximum:
                grade = known.index("grade") if "grade" in known else place - 1
                return Column(grade, self._headings[grade], max(values))
        raise ExerciseError(
            f"{self.roster.path} has no maximum grade. Set the assignment's grade type to Point."
        )

    def _chosen(self, columns: list[Column], wanted: str | None) -> list[Column]:
        everything = tuple(self._points)
        if not columns:
            return [self._added(wanted or f"jobkit {' '.join(one[:4] for one in everything)}")]
        if wanted:
            fitting = [one for one in columns if letters(wanted) in letters(self._headings[one.place])]
            fitting = [one for one in fitting if letters(wanted) == letters(one.title)] or fitting
        else:
            names = NameReader(everything)
            named = [replace(one, exercises=names.folder(one.title).exercises) for one in columns]
            counted = [exercise for one in named for exercise in one.exercises]
            is_certain = all(self._is_named_clearly(one, names) for one in named if one.exercises)
            if counted and len(counted) == len({*counted}) and is_certain:
                return [one for one in named if one.exercises]
            fitting = columns if self.system == "Moodle" else self._only_possible(named)  # a worksheet has one
        if len(fitting) != 1:
            titles = ", ".join(f'"{one.title}"' for one in columns)
            raise ExerciseError(
                f"Which column of {self.roster.path} gets the points? Pass --column with one of: {titles}."
            )
        return [replace(fitting[0], exercises=everything)]

    def _is_named_clearly(self, column: Column, names: NameReader) -> bool:
        """Whether a column whose title names an exercise is that exercise's. One sign alone can be chance."""
        signs = (KITS_ID.search(column.title), not names.folder(column.title).person, self._is_empty(column))
        return sum(map(bool, signs)) > 1

    def _only_possible(self, columns: list[Column]) -> list[Column]:
        """Return the only column, or the only one whose maximum is the exercises' total, if it's empty.

        Being the only empty column proves nothing: an exam is empty until the end of term.
        """
        total = sum(self._points.values())
        if len(columns) > 1:
            columns = [one for one in columns if one.maximum == total and total % ROUND_POINTS]
        if len(columns) != 1 or not self._is_empty(columns[0]):
            return []
        is_for_another_exercise = KITS_ID.search(columns[0].title) and not columns[0].exercises
        return [] if is_for_another_exercise else columns

    def _is_empty(self, column: Column) -> bool:
        cells = (
            "".join(self._rows[entry.row][column.place : column.place + 1]) for entry in self.roster.entries
        )
        return all(cell.strip() in {*NO_GRADE, EXCUSED} for cell in cells)

    def _added(self, title: str) -> Column:
        """Add a column. Canvas and Brightspace offer to make an assignment of it during the import."""
        known, total = [*map(letters, self._headings)], str(sum(self._points.values()))
        place = known.index("endoflineindicator") if "endoflineindicator" in known else len(known)
        for row in filter(None, self._rows):
            row.extend([""] * (len(known) - len(row)))
            row.insert(place, total if row is self._possible else "")
        self._rows[0][place] = f"{title} Points Grade" if self.system == "Brightspace" else title
        return Column(place, title, total, tuple(self._points))

    def total(self, column: Column) -> int:
        """Return the points of the exercises that go into a column."""
        return sum(self._points[one] for one in column.exercises)

    def plan(self) -> Iterator[str]:
        """Say which points go where."""
        for column in self.columns:
            total = self.total(column)
            scaled = (
                f", scaled from {total} to {column.maximum:g} points"
                if column.maximum not in {0, total}
                else ""
            )
            scaled = scaled if column.most else ", not scaled: the file gives no maximum"
            yield f'{" + ".join(one[:4] for one in column.exercises)} into "{column.title}"{scaled}'
        placed = {exercise for column in self.columns for exercise in column.exercises}
        yield from (f"{exercise[:4]} has no column" for exercise in self._points if exercise not in placed)

    def filled(self, records: Sequence[Record], entries: Mapping[str, Entry]) -> Filled:
        """Fill in the points. A cell stays as it is if nothing was handed in, or the teacher has to decide."""
        rows, filled = [list(row) for row in self._rows], Filled()
        for record in (one for one in records if one.grades or one.flags):
            if record.needs_a_look or record.label not in entries:
                filled.left[record.label] = "it needs a look" if record.needs_a_look else "no row fits"
                continue
            row, has_points = rows[entries[record.label].row], False
            row.extend([""] * (len(rows[0]) - len(row)))
            for column in self.columns:
                earned = [grade.points for grade in record.grades if grade.exercise in column.exercises]
                if earned and row[column.place].strip().upper() == EXCUSED:
                    filled.left[record.label] = "excused"
                elif earned:
                    filled.replaced += row[column.place].strip() not in NO_GRADE
                    row[column.place], has_points = self._written(sum(earned), column), True
            filled.rows += has_points
        # An importer takes an empty row for a learner that it can't find.
        filled.content = replace(self.roster.table, rows=[row for row in rows if any(row)]).as_bytes()
        return filled

    def _written(self, points: int, column: Column) -> str:
        total = self.total(column)
        text = f"{points * (column.maximum or total) / total:.2f}".rstrip("0").rstrip(".")
        return text.replace(".", ",") if "," in column.most else text
