"""Fills a class's points into the gradebook file that the course system exported, ready to upload."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from exercises.grader.classroom import exports
from exercises.grader.classroom.columns import Request, choose_columns
from exercises.grader.classroom.exports import (
    EXCUSED,
    NO_GRADE,
    Column,
    cell,
    is_grade,
    number_in,
    points_possible,
)
from exercises.grader.classroom.file_names import letters
from exercises.grader.classroom.record import Record, scaled
from exercises.grader.classroom.roster import Entry, Roster

FILE = "gradebook.csv"
NEEDED_HEADINGS = {"section", "integrationid", "rootaccount", "endoflineindicator"}
"""Besides the learners' own columns, an importer expects these."""


@dataclass(slots=True)
class Filled:
    """A gradebook with the points in it.

    Args:
        content: The file to upload.
        rows: How many learners got points.
        replaced: Each earlier grade that is replaced by a different one: whose, from what and to what.
        left: Why a learner who handed something in got no points, by the learner's label.
    """

    content: bytes = b""
    rows: int = 0
    replaced: list[str] = field(default_factory=list)
    left: dict[str, str] = field(default_factory=dict)


class Gradebook:
    """A course system's exported gradebook, with the columns chosen for the points.

    Attributes:
        doubt: Why the teacher has to decide on the column. Then `columns` is empty, and nothing is filled in.
        notes: What the teacher should know about the other columns.

    Raises:
        ExerciseError: It's unclear which column is meant, or the column can't take points.
    """

    def __init__(self, roster: Roster, request: Request) -> None:
        self.roster, self._points, self.system = roster, request.points, roster.export.system
        self._rows = [list(row) for row in roster.table.rows]
        chosen = choose_columns(roster, request)
        self.doubt, self.notes = chosen.doubt, chosen.notes
        self.columns = (self._added(chosen.to_add, request.maximum),) if chosen.to_add else chosen.columns

    def _added(self, title: str, maximum: float | None) -> Column:
        """Add a gradebook column and return it. Canvas and Brightspace can import it as an assignment."""
        known, possible = [*map(letters, self._rows[0])], points_possible(self._rows)
        most = f"{maximum or sum(self._points.values()):.10g}"
        place = known.index("endoflineindicator") if "endoflineindicator" in known else len(known)
        for row in filter(None, self._rows):
            row.extend([""] * (len(known) - len(row)))
            row.insert(place, most if row is possible else "")
        self._rows[0][place] = f"{title} Points Grade" if self.system == exports.BRIGHTSPACE else title
        return Column(place, title, most, exercises=tuple(self._points))

    def total(self, column: Column) -> int:
        """Return the possible points of the exercises that go into a column."""
        return sum(self._points[one] for one in column.exercises)

    def plan(self) -> Iterator[str]:
        """Yield a phrase for each column: which exercises go into it, and how their points are scaled."""
        for column in self.columns:
            total = self.total(column)
            how = (
                f", scaled from {total} to {column.maximum:g} points"
                if column.maximum not in {0, total}
                else ""
            )
            how = how if column.most else ", not scaled: the file gives no maximum (--max-points does)"
            yield f'{" + ".join(one[:4] for one in column.exercises)} into "{column.title}"{how}'
        placed = {exercise for column in self.columns for exercise in column.exercises}
        yield from (f"{exercise[:4]} has no column" for exercise in self._points if exercise not in placed)

    def awaits_grading(self, entry: Entry) -> bool:
        """Return whether Blackboard marks this learner's work as ungraded, by a word instead of points."""
        texts = [cell(self._rows[entry.row], column.place) for column in self.columns]
        is_waiting = any(text not in NO_GRADE and not is_grade(text, self.system) for text in texts)
        return self.system == exports.BLACKBOARD and is_waiting and not any(map(EXCUSED.match, texts))

    def filled(self, records: Sequence[Record], entries: Mapping[str, Entry]) -> Filled:
        """Return the gradebook with the points filled in. `entries` has each learner's row, by label."""
        width, filled = len(self._rows[0]), Filled()
        rows = [[*row, *[""] * (width - len(row))] for row in self._rows]
        for record in (one for one in records if one.grades or one.flags):
            entry = entries.get(record.label)
            if record.needs_a_look or entry is None:
                filled.left[record.label] = "it needs a look" if record.needs_a_look else "no row fits"
            elif entry.is_locked:
                filled.left[record.label] = "the row is locked: its grade can't be changed in Moodle"
            else:
                self._fill_row(rows[entry.row], record, filled)
        uploaded = self._uploaded()
        kept = ([row[place] for place in uploaded] for row in rows)
        # An importer takes an empty row for a learner that it can't find.
        table = replace(self.roster.table, rows=[row for row in kept if any(row)])
        if self.system == exports.BLACKBOARD:  # it takes a .csv file only in this form
            table = replace(table, separator=",", encoding="utf-8-sig", quotes_all=True)
        filled.content = table.as_bytes()
        return filled

    def _fill_row(self, row: list[str], record: Record, filled: Filled) -> None:
        """Write a learner's points into their row, and count in `filled` what happened."""
        has_points = False
        for column in self.columns:
            earned = [grade.points for grade in record.grades if grade.exercise in column.exercises]
            old = cell(row, column.place)
            if earned and EXCUSED.match(old):
                filled.left[record.label] = "excused"
            elif earned:
                new = self._written(sum(earned), column)
                if is_grade(old, self.system) and number_in(old) != number_in(new):
                    filled.replaced.append(f'{record.label}: from {old} to {new} in "{column.title}"')
                row[column.place], has_points = new, True
        filled.rows += has_points

    def _uploaded(self) -> list[int]:
        """Return the indexes of the columns to upload. Other assignments are left out, to keep newer grades."""
        places = range(len(self._rows[0]))
        if self.system in {"", exports.WORKSHEET}:
            return list(places)
        kept = {*self.roster.people, *(column.place for column in self.columns)}
        if self.system == exports.MOODLE_GRADEBOOK:  # by the last column, it notices grades that have changed
            graded = [one.place for one in self.roster.export.assignments]
            kept |= {*places[: min(graded)], *places[max(graded) + 1 :]}
        return [place for place in places if place in kept or letters(self._rows[0][place]) in NEEDED_HEADINGS]

    def _written(self, points: int, column: Column) -> str:
        total = self.total(column)
        text = scaled(points, total, column.maximum or total)
        return text.replace(".", ",") if "," in column.most else text
