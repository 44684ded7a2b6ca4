"""Fills a class's points into the gradebook file that the course system exported, ready to upload.

`jobkit grade` creates a `Gradebook` before grading, so that a problem with the columns shows early; columns.py
chooses them. After grading it calls `Gradebook.fill_in_points`, with each learner's row from matching.py.
"""

import html
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from exercises.classroom.downloads.spelling import fold_to_alnum
from exercises.classroom.gradebooks.columns import ColumnRequest, choose_columns
from exercises.classroom.grading.record import Course, Record, Scale, format_points
from exercises.classroom.owners.learners import SortedDownload
from exercises.classroom.rosters import exports
from exercises.classroom.rosters.exports import EXCUSED, NO_GRADE, Column, find_points_possible_row, is_grade
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.roster_entry import RosterEntry
from exercises.classroom.rosters.table_cells import parse_points, read_cell
from exercises.grader import shorten_exercise_id

COMMENT_START = "Graded with jobkit: "
COMMENT_HEADING = re.compile(r"(?i)feedback|retroalimenta")  # in Moodle's worksheet, in several languages
NEEDS_GRADING = "needs grading"  # Blackboard's words in English
NEEDED_HEADINGS = {"section", "integrationid", "rootaccount", "endoflineindicator"}
"""The headings that an import needs besides those that identify learners, in lower case without spaces."""


@dataclass(slots=True)
class FilledGradebook:
    """A gradebook with the points filled in, and a summary of the changes.

    Args:
        content: The file to upload.
        rows: How many learners got points.
        replaced: A description of each earlier grade that changed, with the learner and both values.
        left: Why a learner's final points aren't in it, by the learner's label.
        known_points: For each cell, the points that an export showed, and those that jobkit has written since.
        has_conflict: Whether a cell has other points, which somebody must have entered in the course system.
    """

    content: bytes = b""
    rows: int = 0
    replaced: list[str] = field(default_factory=list)
    left: dict[str, str] = field(default_factory=dict)
    known_points: dict[str, Sequence[float | None]] = field(default_factory=dict)
    has_conflict: bool = False


class Gradebook:
    """A course system's exported gradebook, with the columns chosen for the points.

    Attributes:
        roster: The file, read as a class list.
        system: The course system that exported it; empty if that is unknown.
        columns: The columns that get points.
        doubt: Why the teacher has to choose the column. If set, `columns` is empty and nothing is filled in.
        notes: What the teacher should know about the other columns.
        comment_index: Where Moodle's worksheet has its column for comments; None if there is none.

    Raises:
        ExerciseError: It's unclear which column is meant, or the column can't take points.
    """

    def __init__(self, roster: Roster, request: ColumnRequest) -> None:
        self.roster = roster
        self.system = roster.export.system
        self._points = request.points
        self._tasks = request.tasks
        self._rows = [list(row) for row in roster.table.rows]  # a copy, which can get a new column

        chosen = choose_columns(roster, request)
        self.doubt = chosen.doubt
        self.notes = chosen.notes
        self.columns = chosen.columns
        if chosen.to_add:
            self.columns = (self._add_column(chosen.to_add, request.maximum),)

        self.comment_index = None
        if self.system == exports.WORKSHEET:
            matching = (index for index, text in enumerate(self._rows[0]) if COMMENT_HEADING.search(text))
            self.comment_index = next(matching, None)
            if self.comment_index is None:
                self.notes += ("The worksheet has no column for comments. Turn on Moodle's Feedback comments.",)

    def _add_column(self, title: str, maximum: float | None) -> Column:
        """Add a column to the gradebook, and return it.

        Canvas and Brightspace can import the new column as an assignment.
        """
        headings = [fold_to_alnum(heading) for heading in self._rows[0]]
        # Brightspace's last column has to stay the last.
        index = headings.index("endoflineindicator") if "endoflineindicator" in headings else len(headings)
        maximum_text = f"{maximum or sum(self._points.values()):.10g}"

        row_of_maximums = find_points_possible_row(self._rows)
        for row in filter(None, self._rows):  # a blank line stays blank; a short row is padded first
            row.extend([""] * (len(headings) - len(row)))
            row.insert(index, maximum_text if row is row_of_maximums else "")
        self._rows[0][index] = f"{title} Points Grade" if self.system == exports.BRIGHTSPACE else title
        return Column(index, title, maximum_text, exercises=tuple(self._points))

    def total(self, column: Column) -> int:
        """Return the sum of the possible points of the exercises that go into a column."""
        return sum(self._points[exercise] for exercise in column.exercises)

    def list_scales(self) -> list[Scale]:
        """Return the scale of each chosen column."""
        scales = []
        for column in self.columns:
            possible = tuple(self._points[exercise] for exercise in column.exercises)
            scales.append(Scale(column.title, column.exercises, possible, column.maximum or sum(possible)))
        return scales

    def plan(self) -> Iterator[str]:
        """Yield a description of each chosen column's exercises and of how their points are scaled.

        Also yield a description of each exercise that has no column.
        """
        for column in self.columns:
            work = f"{' + '.join(map(shorten_exercise_id, column.exercises))} {self._tasks}".strip()
            phrase = f'{work} into "{column.title}"'
            total = self.total(column)
            if not column.maximum_text:
                phrase += ", not scaled: the file has no maximum (set one with --max-points)"
            elif column.maximum not in {0, total}:
                phrase += f", scaled from {total} to {column.maximum:g} points"
            yield phrase

        for exercise in self._points:
            if not any(exercise in column.exercises for column in self.columns):
                yield f"no column is chosen for the points of {shorten_exercise_id(exercise)}"

    def is_awaiting_grading(self, entry: RosterEntry) -> bool:
        """Return whether a Blackboard gradebook shows this learner's work as still to be graded.

        Blackboard then has text such as "Needs Grading" in place of the points.
        """
        if self.system != exports.BLACKBOARD:
            return False
        texts = [read_cell(self._rows[entry.row], column.index) for column in self.columns]
        if any(map(EXCUSED.match, texts)):
            return False
        return any(text not in NO_GRADE and not is_grade(text, self.system) for text in texts)

    def flag_unknown_words(self, download: SortedDownload, entries: Mapping[str, RosterEntry]) -> None:
        """Flag each learner whose cell holds a word that may mean something, such as "excused" in Polish."""
        for column in self.columns:
            cells = {label: read_cell(self._rows[entry.row], column.index) for label, entry in entries.items()}
            counts = Counter(read_cell(row, column.index) for row in self._rows)
            for label, text in cells.items():
                is_known = text in NO_GRADE or EXCUSED.match(text) or parse_points(text) is not None
                # Blackboard marks all new work, in the course's language.
                is_usual = text.casefold() == NEEDS_GRADING or counts[text] > max(len(cells) / 2, 1)
                if not is_known and not (self.system == exports.BLACKBOARD and is_usual):
                    flag = f'The student\'s cell in "{column.title}" says "{text}", which points would replace.'
                    download.learners[label].flags.append(flag)

    def fill_in_points(
        self, records: Sequence[Record], entries: Mapping[str, RosterEntry], earlier: Course
    ) -> FilledGradebook:
        """Return the gradebook with the learners' final points filled in.

        `entries` maps each learner's label to their roster entry.
        """
        width = len(self._rows[0])
        rows = [row + [""] * (width - len(row)) for row in self._rows]

        filled = FilledGradebook(known_points=dict(earlier.known_points))
        for student in entries.values():
            for column in self.columns:
                first = parse_points(read_cell(rows[student.row], column.index))
                filled.known_points.setdefault(_name_cell(student, column), [first])

        for record in records:
            if record.needs_review or (record.final is None and not record.comment):
                continue
            entry = entries.get(record.label)
            if entry is None:
                filled.left[record.label] = "no row matches this student"
            elif entry.is_locked:
                filled.left[record.label] = "the row is locked: its grade can't be changed in Moodle"
            else:
                self._fill_row(rows[entry.row], entry, record, filled)

        filled.content = self._encode_for_upload(rows)
        return filled

    def _fill_row(self, row: list[str], entry: RosterEntry, record: Record, filled: FilledGradebook) -> None:
        """Write a learner's points into their row, and record the changes in `filled`."""
        has_points = False
        for column, mark in zip(self.columns, record.marks, strict=True):
            if mark.final is None:
                continue
            old = read_cell(row, column.index)
            if EXCUSED.match(old):
                filled.left[record.label] = "excused"
                continue

            known = [*filled.known_points[_name_cell(entry, column)], mark.final]
            if parse_points(old) not in {*known, None}:
                filled.left[record.label] = (
                    f"their grade was changed to {old} in the course system. To keep it, put it into "
                    "adjustments.csv. To replace it, clear that cell in the export."
                )
                filled.has_conflict = True
                return
            if parse_points(old) is not None:  # the export shows that the values before this one are gone
                known = known[known.index(parse_points(old)) :]
            filled.known_points[_name_cell(entry, column)] = list(dict.fromkeys(known))

            new = format_points(mark.final)
            if "," in column.maximum_text:
                new = new.replace(".", ",")
            if is_grade(old, self.system) and parse_points(old) != mark.final:
                filled.replaced.append(f'{record.label}: from {old} to {new} in "{column.title}"')
            row[column.index] = new
            has_points = True

        if has_points:
            filled.rows += 1
        if self.comment_index is not None:
            row[self.comment_index] = _add_comment(row[self.comment_index], record)

    def _encode_for_upload(self, rows: Sequence[list[str]]) -> bytes:
        indexes = self._list_columns_to_upload()
        narrowed = [[row[index] for index in indexes] for row in rows]
        # An importer takes an empty row for a learner that it can't find.
        table = replace(self.roster.table, rows=[row for row in narrowed if any(row)])
        if self.system == exports.BLACKBOARD:  # it takes a .csv file only in this form
            table = replace(table, separator=",", encoding="utf-8-sig", quotes_all=True)
        return table.as_bytes()

    def _list_columns_to_upload(self) -> list[int]:
        """Return the indexes of the columns to upload.

        Other assignments are left out, so that the upload doesn't overwrite their newer grades.
        """
        headings = self._rows[0]
        indexes = range(len(headings))
        if not self.system or self.system == exports.WORKSHEET:  # no column is known to be another assignment
            return list(indexes)

        included = {*self.roster.people, *(column.index for column in self.columns)}
        included.update(index for index in indexes if fold_to_alnum(headings[index]) in NEEDED_HEADINGS)
        if self.system == exports.MOODLE_GRADEBOOK:
            # Keep the columns before and after the assignments. Moodle detects changed grades by the last one.
            assignments = [column.index for column in self.roster.export.assignments]
            included.update(index for index in indexes if index < min(assignments) or index > max(assignments))
        return [index for index in indexes if index in included]


def _name_cell(entry: RosterEntry, column: Column) -> str:
    return f"{column.title}: {entry.id or entry.name}"


def _add_comment(cell: str, record: Record) -> str:
    """Return Moodle's comment with the learner's result, behind all that it says already.

    Nothing is removed, because the teacher may have edited it in Moodle. Moodle shows the comment as HTML.
    """
    points = (
        "no points" if record.final is None else f"{format_points(record.final)} of {record.maximum:g} points"
    )
    lines = [f"{points}.", *record.comment.splitlines()]
    if record.origin.feedback_path:
        lines.append("The feedback file has your report.")
    result = "<br>".join(html.escape(line, quote=False) for line in lines)
    if cell.rpartition(COMMENT_START)[2].startswith(result):
        return cell
    return f"{cell}<br>{COMMENT_START}{result}" if cell else f"{COMMENT_START}{result}"
