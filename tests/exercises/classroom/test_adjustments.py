"""adjustments.csv: how it's read, whatever has saved it, and what it does to the points."""

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest
from openpyxl import load_workbook

from exercises.classroom.grading.record import Grade, Record, Scale
from exercises.classroom.owners.learners import Learner
from exercises.classroom.results.adjustments import Adjustment, build_blank_adjustments, read_adjustments
from exercises.classroom.results.marks import add_marks
from exercises.grader import ExerciseError
from tests.exercises.classroom.classes import RIGHT, table_in
from tests.exercises.classroom.weeks import (
    ANSWERS,
    RESULTS,
    adjust,
    edit,
    grade,
    read_folder,
    read_gradebook,
    regrade,
    set_up_week,
)

SCALE = Scale("Week 1", ("ex60_tokens",), possible=(12,), maximum=10)
CLASS = {
    "quillada": Learner("quillada", "0101", roster_name="Quill, Ada", roster_ids=("0101", "ada@example.edu")),
    "Zoë Tesk": Learner("Zoë Tesk"),
    "Wei Lark (7)": Learner("Wei Lark", "7"),
    "Wei Lark": Learner("Wei Lark", "8"),
    "Wei Li": Learner("Wei Li"),
    "Li Wei": Learner("Li Wei"),
    "=Bo": Learner("=Bo"),
}
HEADINGS = "student,points (out of 10),change,comment\n"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def read(content, scales=(SCALE,)):
    Path("adjustments.csv").write_bytes(content.encode() if isinstance(content, str) else content)
    found = read_adjustments(Path(), CLASS, scales)
    return {label: (row.points, row.change, row.comment) for (label, _), row in found.items()}


@pytest.mark.parametrize(
    "content",
    [
        HEADINGS + '"Quill, Ada",7.5,,\nWei Li,,,\nZoë Tesk,,-2,"Late, sorry"\n',
        "\ufeffstudent;points (out of 10);change;comment\r\nQuill, Ada;7,5;;\r\nZoë Tesk;;-2;Late, sorry\r\n",
        "Week 1\n;;;\nStudent;Points;Change;Comment\nAda Quill;7,50;;\n;;;\nzoe tesk;;\u22122,00;Late, sorry\n",
        "sep=;\nstudent;comment;change;points;why\n101;;;7,5;mine\nTesk, Zoë;Late, sorry;'-2;;\n",
        "student\tpoints\tchange\tcomment\nada@example.edu\t7.5\nZoë Tesk \t\t- 2\tLate, sorry".encode(
            "utf-16"
        ),
        HEADINGS + 'quillada,"7,5"\nZoe\u0308 Tesk,,-2,"Late, sorry"',
    ],
)
def test_the_file_reads_the_same_however_it_was_saved(content):
    assert read(content) == {"quillada": (7.5, None, ""), "Zoë Tesk": (None, -2, "Late, sorry")}


@pytest.mark.parametrize(
    ("row", "says"),
    [
        ("Ada Quil,7,,", 'There is no student "Ada Quil"'),
        ("Ada,7,,", 'There is no student "Ada"'),
        (",7,,", 'There is no student ""'),
        ("Wei Lark,7,,", r'Write "Wei Lark \(8\)" or "Wei Lark \(7\)"'),
        ("Wei Li,1,,", "Row 3 is about this student too"),
        ("101,seven,,", '"seven" isn\'t a number'),
        ("101,07.05.2027,,", "isn't a number"),
        ("101,,-10%,", "isn't a number"),
        ("101,nan,,", "isn't a number"),
        ('101,"1,000",,', "isn't a number"),
        ("101,70,,", "more than the 10 points"),
        ("101,-2,,", "put it into the column change"),
        ("101,+2,,", "put it into the column change"),
        ("101,7,5,,", "more cells than there are headings"),
        ("101,7,5", "both points and a change"),
        ("101,,,#NAME?", "an error from your spreadsheet"),
        ("Li Wei;7.5;;ok", "There is no student"),
        ("Li Wei 5", "There is no student"),
        ("101,,-1,5", "only a number"),
    ],
)
def test_a_row_that_could_be_misread_stops_the_run(row, says):
    with pytest.raises(ExerciseError, match=f"adjustments.csv, row 4: .*{says}"):
        read(f"Week 1\n{HEADINGS}Wei Li,3,,\n{row}\n")


@pytest.mark.parametrize(
    ("content", "says"),
    [
        ("student,score,comment\n101,7,\n", '"7" isn\'t in one of the columns'),
        ("student,points,change,comment,points\n101,7,,,8\n", '"8" isn\'t in one of the columns'),
        ("student,points (out of 8)\n101,7\n", "out of 8, but this run's are out of 10"),
        ("101,7\n", "no row with the headings"),
        ("student,points,change,comment;\nWei Li,,,;7\n", '";7" isn\'t in one of the columns'),
        ("student,points\nZoë Tesk,7\n".encode("cp1252"), "isn't saved as UTF-8"),
        (HEADINGS + 'Wei Li,,,"Good\nLi Wei,7,,\n', "row 2: Put quotes"),
    ],
)
def test_a_file_that_could_be_misread_stops_the_run(content, says):
    with pytest.raises(ExerciseError, match=says):
        read(content)


def test_a_newer_workbook_is_not_silently_ignored():
    Path("adjustments.xlsx").touch()
    os.utime("adjustments.xlsx", (0, 0))
    assert read(HEADINGS) == {}
    os.utime("adjustments.xlsx", (2**32, 2**32))
    with pytest.raises(ExerciseError, match=r"adjustments\.xlsx is newer"):
        read(HEADINGS)


@pytest.mark.parametrize("scales", [[SCALE], [SCALE, Scale("Other", ("newest_wins",), (20,), 5)]])
def test_every_row_of_the_blank_file_can_be_filled_in(scales):
    blank = build_blank_adjustments(CLASS, scales)
    assert read(blank, scales) == {}
    assert b"\n'=Bo," in blank
    Path("adjustments.csv").write_bytes(blank.replace(b",,,\r\n", b",1,,\r\n"))
    assert len(read_adjustments(Path(), CLASS, scales)) == len(CLASS) * len(scales)


def test_with_several_columns_a_row_has_to_name_one():
    with pytest.raises(ExerciseError, match='"ex60" or "newest_wins"'):
        read("student,points\n101,3\n", [SCALE, Scale("Other", ("newest_wins",), (20,), 5)])


GRADED = Grade("ex60_tokens", "Tokens", "a.py", points=6, possible=12, passed=False)
UNGRADED = Grade("ex60_tokens", "Tokens", "a.py", points=0, possible=12, passed=False, problem="Stopped.")


@pytest.mark.parametrize(
    ("grades", "points", "change", "final", "is_flagged"),
    [
        ([GRADED], 7.5, None, 7.5, False),
        ([GRADED], 0, None, 0, False),
        ([GRADED], None, -2, 3, False),
        ([GRADED], None, -8, 0, False),
        ([GRADED], None, 8, 10, False),
        ([GRADED], None, None, 5, False),
        ([UNGRADED], 4, None, 4, False),
        ([UNGRADED], None, -2, None, True),
        ([UNGRADED], None, None, None, True),
        ([], 4, None, 4, False),
        ([], None, 2, None, True),
    ],
)
def test_an_adjustment_settles_a_flag_unless_there_are_no_points(grades, points, change, final, is_flagged):
    record = Record("ada", tuple(grades), flags=("Which file?",), assigned=12)
    assert add_marks(record, [SCALE], {}).final is None
    marked = add_marks(record, [SCALE], {("ada", SCALE): Adjustment(2, points, change, "Seen.")})
    assert (marked.final, marked.needs_review) == (final, is_flagged)
    assert Record.read(json.loads(json.dumps(marked.as_json()))).marks == marked.marks


def test_a_row_for_one_column_settles_no_flag_in_another():
    other = Scale("Other", ("newest_wins",), (12,), 5)
    record = Record("ada", (GRADED, replace(GRADED, exercise="newest_wins", flag="It never ran.")))
    rows = {("ada", SCALE): Adjustment(2, None, None, "Good.")}
    assert add_marks(record, [SCALE, other], rows).needs_review
    assert add_marks(record, [SCALE, other], rows | {("ada", other): Adjustment(3, 1, None, "")}).final == 6


@pytest.mark.slow
@pytest.mark.usefixtures("small_exercise")
def test_every_file_has_the_adjusted_points_after_every_run():
    set_up_week("Canvas", ANSWERS | {(103, "Zoë", "Tesk"): "def broken(:"})
    assert (grade().exit_code, read_gradebook()) == (1, ["24", "22", "", ""])
    adjust(["Piet Malk", "", "-2", "Late."], ["Zoë Tesk", "7.5", "", ""], ["Runa Dorr", "5", "", ""])
    typed = (RESULTS / "adjustments.csv").read_bytes()

    assert (grade().exit_code, read_gradebook()) == (0, ["24", "20", "7.5", "5"])
    row = table_in(RESULTS / "grades.csv")[1]
    assert (row["points"], row["scaled to 24"], row["final"], row["comment"]) == ("11", "22", "20", "Late.")
    assert [cell.value for cell in load_workbook(RESULTS / "grades.xlsx").active[3][3:5]] == [22, 20]
    assert '<td class="number">22</td><td class="number">20</td>' in (RESULTS / "class.html").read_text("utf-8")
    assert "20 of 24 points. Your teacher has changed that from 22." in (
        RESULTS / "learners/malkpiet.html"
    ).read_text("utf-8")
    assert json.loads((RESULTS / "gradescope/malkpiet/results.json").read_bytes())["score"] == 10
    github = json.loads((RESULTS / "github/malkpiet.json").read_bytes())
    assert sum(test["score"] for test in github["tests"]) == 10

    appeal = regrade("Piet Malk", RIGHT)
    assert (appeal.exit_code, read_gradebook()) == (0, ["24", "22", "7.5", "5"])
    assert "Orla" not in appeal.output.partition("Grading")[2]
    assert (RESULTS / "adjustments.csv").read_bytes() == typed

    edit(RESULTS / "adjustments.csv", "7.5", "")
    assert (grade().exit_code, read_gradebook()[2]) == (1, "")

    adjust(["Nobody", "1", "", ""])
    before = read_folder()
    assert (grade().exit_code, read_folder()) == (2, before)
    (RESULTS / "adjustments.csv").unlink()
    assert "adjustments.csv is missing" in grade().output


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.usefixtures("small_exercise")
@pytest.mark.parametrize(
    ("row", "new_work", "meanwhile"),
    [
        (["Runa Dorr", "0", "", "Missing."], RIGHT, ["24", "22", "24", "0"]),
        (["Piet Malk", "", "", "Missing."], "def broken(:", ["24", "", "24", ""]),
    ],
    ids=["points", "a comment"],
)
@pytest.mark.parametrize("has_run_between", [True, False])
def test_a_row_about_earlier_work_needs_a_review_until_it_is_edited(row, new_work, meanwhile, has_run_between):
    set_up_week()
    grade()
    adjust(row)
    if has_run_between:
        assert grade().exit_code == 0

    regrade(row[0], new_work)
    assert (grade().exit_code, read_gradebook()) == (1, meanwhile)
    assert f"{row[0]} has new work or a new flag since you wrote row 6" in (RESULTS / "class.html").read_text(
        "utf-8"
    )
    edit(RESULTS / "adjustments.csv", row[0], row[0].upper())
    assert grade().exit_code == 1
    edit(RESULTS / "adjustments.csv", "Missing.", "Seen.")
    assert (grade().exit_code, "0" in read_gradebook()) == (0, True)


@pytest.mark.slow
@pytest.mark.usefixtures("small_exercise")
@pytest.mark.parametrize(
    ("system", "cell", "word", "points"),
    [
        ("Blackboard", "S102,", "Zwolniony", ""),
        ("Blackboard", "S102,", "Needs Grading", "22"),
        ("Canvas", "u102,Queues,", "see me", ""),
    ],
)
def test_an_unknown_word_in_a_cell_is_a_flag(system, cell, word, points):
    set_up_week(system)
    edit("export.csv", cell, cell + word)
    edit("export.csv", cell.replace("102", "101"), cell.replace("102", "101") + "1")
    edit("export.csv", cell.replace("102", "103"), cell.replace("102", "103") + "1")
    said = grade("week1.zip", "--column", "Week 1")
    assert (said.exit_code, read_gradebook()[1]) == (0 if points else 1, points or word)
    assert (f'says "{word}"' in said.output) is (not points)


@pytest.mark.slow
@pytest.mark.usefixtures("small_exercise")
def test_the_word_that_blackboard_gives_to_most_work_is_no_flag():
    set_up_week("Blackboard")
    for number in 101, 102, 103:
        edit("export.csv", f"S{number},", f"S{number},Wymaga oceny")
    assert (grade().exit_code, read_gradebook()) == (0, ["24", "22", "24", ""])
