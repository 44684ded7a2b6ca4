"""Rosters and gradebooks as people save them, and a class's way from the download back into the gradebook."""

import csv
import io
import sys
from dataclasses import replace
from itertools import islice, product
from pathlib import PurePosixPath
from shutil import copytree

import openpyxl
import pytest
from openpyxl import load_workbook

from exercises.classroom.grading import worker_pool
from exercises.classroom.learner_work.answer_files import AnswerRecognizer
from exercises.classroom.rosters.enrolment import flag_unmatched_learners
from exercises.classroom.rosters.export_shapes import recognize_export
from exercises.classroom.rosters.matching import match_learners
from exercises.classroom.rosters.roster import read_roster
from exercises.classroom.rosters.table_cells import parse_points
from exercises.classroom.rosters.teams import share_team_submissions
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import find
from tests.exercises.classroom.classes import (
    ANSWER,
    FILES,
    OTHER,
    TENANTS,
    downloaded,
    jobkit,
    sorted_out,
    table_in,
)

pytestmark = pytest.mark.slow

STARTER = TENANTS.text("starter.py")
CLASS = {"Ada Quill/ex09.py": ANSWER, "Zoë Marrón/ex09.py": ANSWER}
NAMES = "Ada Quill\nZoë Marrón\nBo Tern\n"


def matched(tmp_path, files, roster):
    (tmp_path / "roster").write_bytes(roster if isinstance(roster, bytes) else roster.encode())
    return match_learners(sorted_out(tmp_path, files), read_roster(tmp_path / "roster"))


def workbook():
    book, content = openpyxl.Workbook(), io.BytesIO()
    book.active.append(["Read me first"])
    sheet = book.create_sheet()
    for row in (["CS 340"], [], ["No.", "Student ID", "Surname", "Given name"], [1, 7.0, "Quill", "Ada"]):
        sheet.append(row)
    sheet.append([2, 8, "Marrón", "Zoë"])
    sheet.append([3, 9, "Tern", "Bo"])
    book.save(content)
    return content.getvalue()


ROSTERS = {
    **{name: NAMES.encode(name) for name in ("utf-8-sig", "utf-16", "utf-16-le", "utf-16-be")},
    "old line ends": NAMES.replace("\n", "\r"),
    "title": f"Class list, spring 2026\n\n{NAMES}\n3 students",
    "last name first": "Quill, Ada\nMARRON, ZOE\nTern, Bo",
    "numbered": "1. Ada M. Quill\n2. Zoe\u00a0Marron Vidal\n3. Bo Tern",
    "no headings": "7;Quill;Ada;aq@example.edu\n8;Marrón;Zoë;zm@example.edu\n9;Tern;Bo;bt@example.edu",
    "German": "sep=;\nName;Vorname\nQuill;Ada\nMarrón;Zoë\n;\nTern;Bo",
    "tabs": "CS 340\t\nFirst Name\tLast Name\tRole\nAda\tQuill\tStudent\nZoë\tMarrón\t\n"
    "Bo\tTern\t\nDi\tOwl\tTeacher",
    "Canvas": 'Student,ID,SIS Login ID,Section\n,,,\n  Points Possible,,,\n"Quill, Ada",1,aq,A\n'
    '"Quill, Ada",1,aq,B\n"Marrón, Zoë",2,zm,A\n"Tern, Bo",3,bt,A\n"Student, Test",4,x,A',
    "Blackboard": '"Last Name"\t"First Name"\t"Username"\nQuill\tAda\taq\nMarrón\tZoë\tzm\nTern\tBo\tbt'.encode(
        "utf-16"
    ),
    "Moodle": "Full name,Identifier\nAda Quill,Participant 1\nZoë Marrón,Participant 2\n"
    "Bo Tern,Participant 3\n,Total",
    "xlsx": workbook(),
}


@pytest.mark.parametrize("roster", ROSTERS.values(), ids=ROSTERS)
def test_only_bo_is_missing(tmp_path, roster):
    matches = matched(tmp_path, CLASS, roster)
    assert sorted(matches.entries) == ["Ada Quill", "Zoë Marrón"]
    assert [sorted(one.name.replace(",", "").split()) for one in matches.missing] == [["Bo", "Tern"]]


@pytest.mark.parametrize(
    ("files", "roster", "pairs"),
    [
        (["quillada_1_9_ex09.py"], "Ada M. Quill\nBo Tern", ["Ada M. Quill"]),
        (["Juergen Mueller/ex09.py"], "Jürgen Müller", ["Jürgen Müller"]),
        (["aquill/ex09.py"], "Name,Email\nAda Quill,aquill@example.edu", ["Ada Quill"]),
        (["Kim Lee/ex09.py", "Lee Kim/ex09.py"], "Lee Kim\nKim Lee", ["Kim Lee", "Lee Kim"]),
        (["Zoe Lark/ex09.py", "Zoë Lark/ex09.py"], "Zoë Lark\nZoe Lark", ["Zoe Lark", "Zoë Lark"]),
        (["newname_1_9_ex09.py"], "Student,ID\nOld Name,1\nNew Name,2", [None]),
        (
            ["Participant_7_assignsubmission_file/ex09.py"],
            "Identifier,Grade\nParticipant 7,",
            ["Participant 7"],
        ),
        (["4712_Lark_Bo/ex09.py"], "Name,ID\nBo Lark,4711\nBo Lark,4712", ["Bo Lark"]),
        (["Franz List/ex09.py", "Anna Class/ex09.py"], "Franz List\nAnna Class", ["Anna Class", "Franz List"]),
        (["Franz List/ex09.py"], "List, Franz\nTern, Bo", ["List, Franz"]),
        (
            [f"HW_{user}_attempt_2026-03-01-12-00-00_ex09.py" for user in ("a.quill", "a_quill", "bo")],
            "Name,Username\nAda,a_quill\nAl,a.quill\nBo,bo",
            ["Al", "Ada", "Bo"],
        ),
        (["ada/ex09.py"], "Name,Email\nAda Quill,aq@example.edu\nAda Moss,ada@example.edu", [None]),
        (
            ["ada/ex09.py", "aq/ex09.py"],
            "Name,Email\nAda Quill,aq@example.edu\nAda Moss,ada@example.edu",
            ["Ada Moss", "Ada Quill"],
        ),
        (["larkwei_1_9_ex09.py"], "Student,ID\nWei Lark,2", [None]),
        (["1-8 - Ada Quill - Mar 1, 2026 215 PM/ex09.py"], "OrgDefinedId,Name\n#1,Bo Tern", [None]),
        (["Ada Quill/ex09.py"], "Ada M. Quill\nAda K. Quill", [None]),
        (["Ada M Quill/ex09.py"], "Ada K. Quill", [None]),
        (["newname_1_9_ex09.py"], "Student,ID\nOld Name,1", [None]),
        (["quillada_1_9_ex09.py"], 'Student,ID\n"Quill, Ada M.",1', ["Quill, Ada M."]),
        (["1-8 - Ana Ruiz - Mar 1, 2026 215 PM/ex09.py"], "OrgDefinedId,Name\n#51,Ana Ruiz Vidal", [None]),
        (["1-8 - Ana Ruiz - Mar 1, 2026 215 PM/ex09.py"], "Name\nAna Ruiz Vidal", ["Ana Ruiz Vidal"]),
        (["Taak 1_aq_poging_2026-03-01-12-00-00_ex09.py"], "Name,Username\nAda Quill,aq", ["Ada Quill"]),
        (["HW/Quill, Ada(a.q)/ex09.py"], "Name,Username\nAda Quill,a.q\nAl Quill,al", ["Ada Quill"]),
        (["Quill_Ada_aquill_4711/ex09.py"], "Name,Email\nAda Quill,aquill@example.edu", ["Ada Quill"]),
        (["Quill, Ada(bt)/ex09.py"], "Name,Username\nAda Quill,aq\nBo Tern,bt", [None]),
        (["Quill, Ada(aq)/ex09.py"], "ID,Name\naq,Ada Quill", ["Ada Quill"]),
        (["_1_9_ex09.py"], "Student,ID\n李伟,1", ["李伟"]),
        (["quillada_71_9_ex09.py"], "ID,Email\n71,u1@example.edu\n72,u2@example.edu", ["u1@example.edu"]),
        (["quillada_71_9_ex09.py"], "Student ID\n0071\n0072", ["0071"]),
        (["quillada_71_9_ex09.py"], "71\n72", ["71"]),
        (["Ada Quill_71_assignsubmission_file/ex09.py"], "ID,Username\n71,u1", ["u1"]),
        (["HW_aq_attempt_2026-03-01-12-00-00_ex09.py"], "ID,Email\naq,u1@example.edu", ["u1@example.edu"]),
        (["4712_Lark_Bo/ex09.py"], "ID\n4711\n4712", ["4712"]),
        (["Quill, Ada(aq)/ex09.py"], "Username\naq\nbt", ["aq"]),
        (["quillada_71_9_ex09.py", "ternbo_85_8_ex09.py"], "ID\n70\n71\n72", [None, None]),
        (["1-8 - Ada Quill - Mar 1, 2026 215 PM/ex09.py"], "OrgDefinedId,Username\n#1,#bt", [None]),
        (["Ada Lark/ex09.py"], "Name,Username\nAda Quill,ada", [None]),
        (["Wei Lark/ex09.py"], "Name,ID\nWei Lark,1\nWei Lark,2", [None]),
        (["ada/ex09.py", "Ada Quill/ex09.py"], "Ada Quill\nAda Tern", ["Ada Quill", None]),
    ],
)
def test_people_are_matched_only_where_there_is_no_choice(tmp_path, files, roster, pairs):
    matches = matched(tmp_path, dict.fromkeys(files, ANSWER), roster)
    names = [entry.name for _, entry in sorted(matches.entries.items())]
    assert [*names, *[None] * len([*matches.unclear, *matches.disputed, *matches.unknown])] == pairs


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("name", ["Bo", "李伟", "Łukasz Żak", "Nguyễn Thị Ánh", "Иван O\u2019Brien-Çelik"])
def test_a_short_roster_keeps_its_letters(tmp_path, name, encoding):
    assert [entry.name for entry in matched(tmp_path, CLASS, name.encode(encoding)).missing] == [name]


@pytest.mark.parametrize(
    ("content", "says"),
    [
        (b"\n\n", "contains no names"),
        (b"PK\x03\x04", "isn't an .xlsx"),
        (b"\xd0\xcf\x11\xe0\xa1", "neither text nor an .xlsx workbook"),
        *[
            (names.encode(code_page), 'isn.t saved as UTF-8 or UTF-16. Save it as .xlsx or "CSV UTF-8"')
            for names, code_page in [
                (NAMES, "cp1252"),
                (NAMES, "mac_roman"),
                ("Zoë\n", "cp1252"),  # its four bytes are also valid UTF-16
                ("Łukasz Żak\n", "cp1250"),
                ("Иван Петров\n", "cp1251"),
                ("李伟", "gb18030"),
            ]
        ],
    ],
)
def test_what_is_no_roster_names_its_cause(tmp_path, content, says):
    with pytest.raises(ExerciseError, match=says):
        matched(tmp_path, CLASS, content)


def test_a_roster_without_names_that_fits_nobody_asks_for_names(tmp_path):
    (tmp_path / "roster").write_text("ID\n71\n72", encoding="utf-8")
    download = sorted_out(tmp_path, CLASS)
    roster = read_roster(tmp_path / "roster")
    flag_unmatched_learners(download, roster, match_learners(download, roster), needs_all=True)
    assert "add a column with the heading Name" in download.learners["Ada Quill"].flags[-1]


def test_a_dry_run_lists_learners_files_and_matches(tmp_path):
    (tmp_path / "class.txt").write_text("Ada M. Quill\nWei Lark\nWei Lark", encoding="utf-8")
    download = downloaded(
        tmp_path, {"Ada Quill/ex09.py": ANSWER, "Ada Quill/a.pdf": "", "Wei Lark/ex09.py": ANSWER}
    )
    said = jobkit("grade", download, "--roster", tmp_path / "class.txt", "--due", "2026-03-01", "--dry-run")
    assert "Late means after 2026-03-01 23:59:59" in said.output
    assert said.output.splitlines()[4:] == [
        "Ada Quill",
        "  roster: Ada M. Quill, by name, without middle names",
        "  tenants_and_cost: Ada Quill/ex09.py",
        "  not graded: Ada Quill/a.pdf: it's neither a Python file nor a notebook",
        "Wei Lark",
        "  roster: no match",
        "  tenants_and_cost: Wei Lark/ex09.py",
        "Wei Lark",
        "  handed in nothing",
        "Flagged for review: Wei Lark: In class.txt, this student matches Wei Lark or Wei Lark.",
    ]
    assert (said.exit_code, sorted(path.name for path in tmp_path.iterdir())) == (1, ["class.txt", "class.zip"])


# A grader that gives the points which the file's last line asks for, so that every row can differ.
ASKED_FOR = """
import base64, json, sys
asked = json.load(sys.stdin)
points = int(base64.b64decode(asked["content"]).split()[-1])
print(json.dumps({"exercise": "tenants_and_cost", "title": "T", "file": asked["file"], "points": points,
    "possible": 34, "passed": False, "checks": [], "report": []}))
"""
FIRST = ["Ada", "Zoë", "Wei", "Kim", "José María", "Åse", "Bo", "Anne-Marie", "Li", "Jo", "Ōta"]
LAST = ["Quill", "Marrón", "Lark", "Late", "O'Wren", "van der Tern", "Müller", "Ng", "Finch-Owl", "Łuk", "New"]
PEOPLE = [(n, *name) for n, name in enumerate(islice(product(FIRST, LAST), 123), 101)]
BOOKS = {
    "Canvas": (
        ["Student", "ID", "SIS User ID", "SIS Login ID", "Section", "Quiz (7)", "HW 1 (8)", "Final Score"],
        ["    Points Possible", "", "", "", "", "10.00", "34.00", "(read only)"],
        lambda n, first, last: [f"{last}, {first}", n, f"S{n}", f"u{n}", "A", "9.00", "", "90"],
    ),
    "Moodle": (
        ["Identifier", "Full name", "Email address", "Status", "Grade", "Maximum Grade", "Feedback comments"],
        None,
        lambda n, first, last: [
            f"Participant {n}",
            f"{first} {last}",
            f"u{n}@example.edu",
            "",
            "",
            "34.00",
            "",
        ],
    ),
    "Brightspace": (
        [
            "OrgDefinedId",
            "Last Name",
            "First Name",
            "HW 1 Points Grade <Numeric MaxPoints:34>",
            "End-of-Line Indicator",
        ],
        None,
        lambda n, first, last: [f"#S{n}", last, first, "", "#"],
    ),
}


@pytest.fixture
def asked_for(monkeypatch):
    monkeypatch.setattr(worker_pool, "COMMAND", (sys.executable, "-S", "-c", ASKED_FOR))


def written(path, rows, **dialect):
    with path.open("w", encoding="utf-8-sig", newline="") as file:
        csv.writer(file, **dialect).writerows(filter(None, rows))
    return path


@pytest.mark.sampled(1)
@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize("layout", FILES)
def test_a_class_of_120_goes_from_download_to_upload(tmp_path, layout):
    """One more is on the roster, and hands in nothing. Where ids are shared, two have the same name."""
    people = [
        *PEOPLE[:119],
        (220, *PEOPLE[0][1:]) if layout in {"Canvas", "Moodle"} else PEOPLE[119],
        PEOPLE[120],
    ]
    files = {FILES[layout](*one): f"{ANSWER}# {one[0] % 35}" for one in people[:120]}
    if layout == "Gradescope":
        files["export/submission_metadata.yml"] = "".join(
            f"submission_9{n}:\n  :submitters:\n  - :name: {first} {last}\n    :sid: S{n}\n"
            for n, first, last in people[:120]
        )
    head, second, row = BOOKS.get(layout, BOOKS["Canvas"])
    column = next(one for one in head if one.startswith(("HW 1", "Grade")))
    export = written(tmp_path / "export.csv", [head, second, *(row(*one) for one in people)])
    said = jobkit(
        "grade",
        downloaded(tmp_path, files),
        "--gradebook",
        export,
        "--out",
        tmp_path / "out",
        "--column",
        column,
    )
    assert (said.exit_code, "Points for 120 of 121 students" in said.output) == (0, True)
    wanted = [
        {name: row[name] for name in head if name not in {"Quiz (7)", "Final Score"}}
        for row in table_in(export)
    ]
    for one, cells in zip(people[:120], wanted[bool(second) :], strict=False):
        cells[column] = str(one[0] % 35)
        if layout == "Moodle":
            comment = f"Graded with jobkit: {cells[column]} of 34 points.<br>The feedback file has your report."
            cells["Feedback comments"] = comment
    assert table_in(tmp_path / "out/gradebook.csv") == wanted
    grades = table_in(tmp_path / "out/grades.csv")
    assert (len({one["id"] for one in grades}), {one["possible"] for one in grades}) == (121, {"34"})


CANVAS = ["Student", "ID", "Section"]


def filled(tmp_path, rows, *options, files=None, **dialect):
    files = files or {"Ada Quill/ex09.py": f"{ANSWER}# 9", "Bo Tern/ex09.py": f"{ANSWER}# 34"}
    export = written(tmp_path / "export.csv", rows, **dialect)
    said = jobkit(
        "grade", downloaded(tmp_path, files), "--gradebook", export, "--out", tmp_path / "out", *options
    )
    book = tmp_path / "out/gradebook.csv"
    return said, book.read_text(encoding="utf-8-sig").splitlines() if book.exists() else None


@pytest.mark.usefixtures("asked_for")
def test_points_are_scaled_to_the_columns_maximum_in_its_own_notation(tmp_path):
    head = ["ID", "Vollständiger Name", "Status", "Bewertung", "Bestwertung"]
    rows = [
        ["Teilnehmer/in1", "Ada Quill", "", "5,00", "100,00"],
        ["Teilnehmer/in2", "Bo Tern", "", "", "100,00"],
    ]
    said, lines = filled(tmp_path, [head, *rows], delimiter=";")
    assert lines[1:] == ["Teilnehmer/in1;Ada Quill;;26,47;100,00", "Teilnehmer/in2;Bo Tern;;100;100,00"]
    assert "scaled from 34 to 100 points" in said.output
    assert "They replace 1 earlier grade." in said.output


@pytest.mark.usefixtures("asked_for")
def test_an_unclear_column_is_asked_for_before_anything_is_graded(tmp_path):
    rows = [[*CANVAS, "HW 1 (7)", "HW 10 (8)"], ["Ada Quill", 1, "A", "", ""], ["Bo Tern", 2, "A", "EX", ""]]
    said, _ = filled(tmp_path, rows)
    assert (said.exit_code, (tmp_path / "out").exists()) == (2, False)
    assert 'Pass --column with one of: "HW 1", "HW 10".' in said.output
    assert filled(tmp_path, rows, "--column", "hw 1")[1][1:] == ["Ada Quill,1,A,9", "Bo Tern,2,A,EX"]


@pytest.mark.usefixtures("asked_for")
def test_a_column_is_found_by_its_exercise_or_added(tmp_path):
    rows = [
        [*CANVAS, "ex10 (7)", "ex09 (8)"],
        ["Ada Quill", 1, "A", "", "3"],
        ["Bo Tern", 2, "A", "", ""],
    ]
    assert filled(tmp_path, rows)[1][1:] == ["Ada Quill,1,A,9", "Bo Tern,2,A,34"]
    rows = [["Username", "Name", "End-of-Line Indicator"], ["#aq", "Ada Quill", "#"], ["#bt", "Bo Tern", "#"]]
    assert filled(tmp_path, rows)[1][:2] == [
        "Username,Name,jobkit tenants_and_cost Points Grade,End-of-Line Indicator",
        "#aq,Ada Quill,9,#",
    ]


@pytest.mark.usefixtures("asked_for")
def test_who_cannot_be_placed_gets_no_points_and_is_named(tmp_path):
    rows = [[*CANVAS, "HW (7)"], ["Ada Quill", 1, "A", ""], ["Ada Quill", 2, "A", ""]]
    said, lines = filled(tmp_path, rows)
    assert (said.exit_code, lines[1:]) == (1, ["Ada Quill,1,A,", "Ada Quill,2,A,"])
    assert "Ada Quill: In export.csv, this student matches Ada Quill (1) or Ada Quill (2)." in said.output
    assert "Bo Tern: This student isn't listed in export.csv." in said.output


@pytest.mark.parametrize(
    ("columns", "chosen"),
    [
        ([("Homework 1", 10, 0), ("Final exam", 100, "")], None),
        ([("Homework 1", 34, 0), ("Final exam", 34, "")], None),
        ([("Reading Exercise 9", 5, 4), ("Queue homework", 10, "")], None),
        ([("Reading Exercise 9", 5, ""), ("Queue homework", 10, "")], None),
        ([("Exercise 9", 5, 4), ("Queue homework", 10, "")], None),
        ([("ex10", 34, "")], None),
        ([("Reading Exercise 9", 5, 4), ("Queue homework", 34, "")], None),
        ([("Exercise 9", 10, ""), ("Final exam", 100, "")], "Exercise 9"),
        ([("Exercise 9", 10, ""), ("ex09", 10, 3)], "ex09"),
        ([("Exercise 9.2", 10, ""), ("Final exam", 100, "")], None),
        ([("ex09 reflection", 10, ""), ("Queue homework", 100, "")], None),
        (
            [("ex09 reflection", 10, ""), ("Homework 1: ex09 Tenants and cost", 100, 3)],
            "Homework 1: ex09 Tenants and cost",
        ),
        ([("Queue homework", 10, "")], "Queue homework"),
        ([("Safety quiz", 10, "")], None),
        ([("ex09 resubmission", 10, ""), ("Queue homework", 10, "")], None),
    ],
)
def test_a_column_is_chosen_only_if_it_is_certain(tmp_path, columns, chosen):
    titles, maximums, grades = zip(*columns, strict=True)
    head = [*CANVAS, *(f"{title} (7)" for title in titles)]
    rows = [head, ["Points Possible", "", "", *maximums], ["Ada Quill", 1, "A", *grades]]
    said, _ = filled(tmp_path, rows, "--dry-run", files={"Ada Quill/ex09.py": ANSWER})
    assert (said.exit_code == 0) == bool(chosen)
    assert (f'into "{chosen}"' if chosen else "Pass --column") in said.output


@pytest.mark.parametrize(
    "folders", [("Mon/ada", "Tue/bo", "Wed/cy"), ("ada/heap", "ada/simple", "bo/one", "bo/two", "cy/queue")]
)
def test_the_roster_tells_learners_from_sections_and_projects(tmp_path, folders):
    download = downloaded(tmp_path, {f"{folder}/ex09.py": ANSWER for folder in folders})
    (tmp_path / "class.txt").write_text("Class List\nAda Quill\nBo Tern\nCy Owl", encoding="utf-8")
    alone = jobkit("grade", download, "--dry-run")
    assert (alone.exit_code, "Pass a --roster" in alone.output) == (1, True)
    said = jobkit("grade", download, "--roster", tmp_path / "class.txt", "--dry-run")
    assert said.exit_code == 0
    assert {"ada", "bo", "cy", "Skipped as a heading in class.txt: Class List"} <= {*said.output.splitlines()}


def test_a_starter_alone_gets_a_note_and_no_flag(tmp_path):
    said = jobkit("grade", downloaded(tmp_path, {"ada/ex09.py": STARTER}), "--out", tmp_path / "out")
    note = "ada/ex09.py: The file is the unchanged starter code."
    assert (said.exit_code, f"Note: {note}" in said.output) == (0, True)
    assert table_in(tmp_path / "out/grades.csv")[0]["notes"] == note


def test_a_maximum_that_is_no_number_is_named(tmp_path):
    said, _ = filled(
        tmp_path, [[*CANVAS, "HW (7)"], ["Points Possible", "", "", "#REF!"], ["Ada Quill", 1, "A", ""]]
    )
    assert (said.exit_code, "is '#REF!', not a number." in said.output) == (2, True)


def test_one_learners_extra_exercise_lowers_nobodys_grade(tmp_path):
    files = {f"{name}/ex09.py": STARTER for name in ("ada", "bo", "cy")} | {"ada/ex10.py": "x = 1"}
    said, _ = filled(tmp_path, [[*CANVAS, "HW (7)"], ["Ada Quill", 1, "A", ""]], files=files)
    assert (
        said.exit_code,
        "Only 1 of 3 students handed in durable_claim. Was it assigned?" in said.output,
    ) == (2, True)


@pytest.mark.usefixtures("asked_for")
def test_moodles_worksheet_says_who_is_late(tmp_path):
    files = {FILES["Moodle"](n, "Kim", "Late"): f"{ANSWER}# 34" for n in (1, 2)}
    rows = [
        ["Identifier", "Full name", "Status", "Grade", "Maximum Grade"],
        ["Participant 1", "Kim Late", "Submitted for grading", "", "34.00"],
        ["Participant 2", "Kim Late", "Submitted for grading - 2 hours 5 mins late", "", "34.00"],
    ]
    filled(tmp_path, rows, files=files)
    assert [(row["id"], row["late"]) for row in table_in(tmp_path / "out/grades.csv")] == [
        ("1", ""),
        ("2", "tenants_and_cost by 2 hours 5 mins"),
    ]


@pytest.mark.usefixtures("asked_for")
def test_moodles_draft_needs_a_look(tmp_path):
    rows = [
        ["Identifier", "Full name", "Status", "Grade", "Maximum Grade"],
        ["Participant 1", "Kim Late", "Draft (not submitted)", "", "34.00"],
    ]
    said, _ = filled(tmp_path, rows, files={FILES["Moodle"](1, "Kim", "Late"): f"{ANSWER}# 34"})
    assert (said.exit_code, "as a draft" in said.output) == (1, True)


WORKSHEETS = {
    "English": (
        "Identifier,Full name,Email address,Status,Group,Grade,Maximum Grade,Can change,Sent,Graded",
        "Participant {}",
        "Submitted for grading",
        "No submission",
    ),
    "Polish": (
        "Identyfikator,Pełna nazwa,E-mail,Stan,Grupa,Ocena,Najwyższa,Zmienna,Zadanie,Oceniono",
        "Uczestnik {}",
        "Przesłane do oceny",
        "Nie przesłano",
    ),
    "Japanese": (
        "ID,フルネーム,メール,ステータス,グループ,評点,最大評点,変更,提出,評定",
        "参加者{}",
        "提出済み",
        "提出なし",
    ),
}
TEAMS = (
    (11, "Ada Quill", "Team Red"),
    (12, "Bo Tern", "Team Red"),
    (13, "Cy Lark", "Team Blue"),
    (14, "Di Moss", ""),
)


def worksheet(language, *, submitted=(11, 12, 13)):
    head, participant, yes, no = WORKSHEETS[language]
    return [head.split(",")] + [
        [
            participant.format(n),
            name,
            f"u{n}@example.edu",
            yes if n in submitted else no,
            team,
            "",
            "34.00",
            "y",
            "-",
            "-",
        ]
        for n, name, team in TEAMS
    ]


@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize("language", WORKSHEETS)
@pytest.mark.parametrize(
    "folders",
    [("Team Red_13", "Team Blue_12"), ("Team Red-Bo Tern_12", "Team Blue-Cy Lark_13")],
    ids=["the groups' ids are participants' too", "named after who handed in"],
)
def test_each_member_gets_the_teams_points_in_any_language(tmp_path, language, folders):
    files = {
        f"{name}_assignsubmission_file/ex09.py": f"{ANSWER}# {n}"
        for name, n in zip(folders, (34, 16), strict=True)
    }
    said, lines = filled(tmp_path, worksheet(language), files=files)
    assert (said.exit_code, [line.split(",")[5] for line in lines[1:]]) == (0, ["34", "34", "16", ""])


@pytest.mark.usefixtures("asked_for")
def test_a_roster_of_groups_shares_a_teams_points_in_another_systems_gradebook(tmp_path):
    groups = written(
        tmp_path / "groups.csv", [["name", "group_name"], ["Ada Quill", "Red"], ["Bo Tern", "Red"]]
    )
    rows = [[*CANVAS, "ex09 (7)"], ["Quill, Ada", 1, "A", ""], ["Tern, Bo", 2, "A", ""]]
    files = {"red_2_9_ex09.py": f"{ANSWER}# 9"}
    said, lines = filled(tmp_path, rows, files=files)
    assert (
        said.exit_code,
        "2 belongs to someone with a different name, Tern, Bo" in said.output,
        lines[2][-1],
    ) == (1, True, ",")
    said, lines = filled(tmp_path, rows, "--roster", groups, files=files)
    assert (said.exit_code, lines[1:]) == (0, ['"Quill, Ada",1,A,9', '"Tern, Bo",2,A,9'])


@pytest.mark.parametrize("language", WORKSHEETS)
@pytest.mark.parametrize(("submitted", "code"), [((11,), 0), ((11, 12), 1)])
def test_a_submission_that_the_download_lacks_needs_a_look(tmp_path, language, submitted, code):
    files = {"Ada Quill_11_assignsubmission_file/ex09.py": ANSWER}
    said, _ = filled(tmp_path, worksheet(language, submitted=submitted), "--dry-run", files=files)
    assert (said.exit_code, said.output.count("shows a submission, but the download has none")) == (code, code)


@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize(
    ("head", "waiting"),
    [
        (
            ["Last Name", "First Name", "Username", "Student ID", "{} [Total Pts: {} Score] |{}"],
            "Needs Grading",
        ),
        (
            ["Achternaam", "Voornaam", "Gebruikersnaam", "Studentnummer", "{} [Totaal ptn: {} Score] |{}"],
            "Beoordelen",
        ),
    ],
)
def test_blackboards_gradebook_is_filled_in(tmp_path, head, waiting):
    *people, title = head
    rows = [
        [
            *people,
            title.format("Total", "up to 30", 1),
            title.format("Quiz", 20, 2),
            title.format("HW 1", "1,000", 3),
        ],
        ["Quill", "Ada", "aq", "007", "5", "5", waiting],
        ["Tern", "Bo", "bt", "008", "", "", waiting],
        ["Lark", "Cy", "cl", "009", "", "", ""],
    ]
    files = {"HW 1_aq_attempt_2026-03-01-12-00-00_ex09.py": f"{ANSWER}# 9"}
    said, lines = filled(tmp_path, rows, files=files, delimiter="\t")
    assert lines[1:3] == ['"Quill","Ada","aq","007","264.71"', f'"Tern","Bo","bt","008","{waiting}"']
    assert (said.exit_code, said.output.count("shows a submission")) == (1, 1)


@pytest.mark.usefixtures("asked_for")
def test_moodles_gradebook_in_another_language_is_scaled_to_a_given_maximum(tmp_path):
    head = [
        "Prénom",
        "Nom",
        "Courriel",
        "Test: Quiz (Brut)",
        "Devoir: ex09 (Brut)",
        "Devoir: ex09 (Pourcentage)",
    ]
    rows = [[*head, "Total du cours (Brut)", "Téléchargé"]]
    rows += [
        [*name.split(), f"{name[0]}@example.edu", "4", "-", "-", "4", "1772400000"]
        for name in ("Ada Quill", "Bo Tern")
    ]
    said, lines = filled(tmp_path, rows, "--max-points", "20")
    assert (said.exit_code, lines[:2]) == (
        0,
        ["Prénom,Nom,Courriel,Devoir: ex09 (Brut),Téléchargé", "Ada,Quill,A@example.edu,5.29,1772400000"],
    )
    assert [row["scaled to 20"] for row in table_in(tmp_path / "out/grades.csv")] == ["5.29", "20"]


@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize("people", ["Name", "Hallgató"])
def test_any_table_takes_points_in_the_column_that_is_named(tmp_path, people):
    rows = [[people, "Jegy"], ["Ada Quill", ""], ["Bo Tern", ""]]
    said, _ = filled(tmp_path, rows)
    assert (said.exit_code, "--column" in said.output, "again" in said.output) == (2, True, False)
    assert filled(tmp_path, rows, "--column", "Jegy")[1] == [f"{people},Jegy", "Ada Quill,9", "Bo Tern,34"]


@pytest.mark.usefixtures("asked_for")
def test_a_column_that_is_only_likely_gets_no_points(tmp_path):
    rows = [[*CANVAS, "Homework (1)", "Midterm (2)"], ["Points Possible", "", "", 10, 34]]
    said, lines = filled(tmp_path, [*rows, ["Ada Quill", 1, "A", "", ""], ["Bo Tern", 2, "A", "", ""]])
    assert (said.exit_code, lines, 'It may be "Midterm", because its maximum equals' in said.output) == (
        1,
        None,
        True,
    )


@pytest.mark.parametrize(
    ("name", "options", "words"),
    [
        (
            "mine.py",
            ["--only", "tenants_and_cost"],
            "contains an answer to durable_claim, but there is no answer to tenants_and_cost",
        ),
        ("ex09.py", [], "is named after tenants_and_cost, but it contains an answer to durable_claim"),
    ],
)
def test_a_file_for_another_exercise_needs_a_look(tmp_path, name, options, words):
    files = {"ada/ex09.py": ANSWER, f"bo/{name}": find("durable_claim").text("starter.py")}
    said = jobkit("grade", downloaded(tmp_path, files), "--dry-run", *options)
    assert (said.exit_code, words in said.output) == (1, True)


@pytest.mark.usefixtures("asked_for")
def test_excel_gets_a_workbook_in_which_names_and_ids_are_text(tmp_path):
    rows = [["Name", "ID", "Jegy"], ["=Zoë(1)", "00731", ""]]
    filled(tmp_path, rows, "--column", "Jegy", files={"=Zoë(1)/ex09.py": f"{ANSWER}# 9"})
    sheet = load_workbook(tmp_path / "out/grades.xlsx").active
    cells = {head.value: (cell.value, cell.data_type) for head, cell in zip(*sheet.rows, strict=True)}
    assert [cells[name] for name in ("learner", "points", "id")] == [("=Zoë(1)", "s"), (9, "n"), ("00731", "s")]


GRADESCOPE = "submission_{}:\n  :submitters:\n  - :name: {}\n    :sid: S{}\n    :email: {}@example.edu\n"
ATTEMPT = "{}_aq_attempt_2026-03-0{}-12-00-00_ex09.py"


@pytest.mark.parametrize(
    ("files", "rows", "words"),
    [
        (
            {"Team Red-Ada Quill_11_assignsubmission_file/ex09.py": ANSWER},
            worksheet("English", submitted=(11,)),
            "shows no submission",
        ),
        ({"ada/ex09.py": STARTER, "ada/answer.pdf": "%PDF"}, [["Name"], ["Ada"]], "may be in ada/answer.pdf"),
        (
            {ATTEMPT.format("HW 1", 1): ANSWER, ATTEMPT.format("HW 2", 2): OTHER},
            [["Name", "Username"], ["Ada Quill", "aq"]],
            "several different answers",
        ),
        (
            {
                "submission_1/ex09.py": ANSWER,
                "submission_metadata.yml": GRADESCOPE.format(1, "Ada Quill", 1, "a")
                + GRADESCOPE.format(2, "Bo Tern", 2, "b"),
            },
            [["Name"], ["Ada Quill"], ["Bo Tern"]],
            "lists submission_2",
        ),
        (
            {
                "submission_1/ex09.py": ANSWER,
                "submission_metadata.yml": GRADESCOPE.format(1, "Ada Quill", 2, "a"),
            },
            [["Name", "ID", "Email"], ["Ada Quill", "S1", "a@example.edu"], ["Bo Tern", "S2", "b@example.edu"]],
            "S2 belongs to someone with a different name, Bo Tern",
        ),
    ],
    ids=[
        "in a group, without a submission",
        "starter",
        "two assignments",
        "only in the metadata",
        "another's id",
    ],
)
def test_evidence_that_disagrees_needs_a_look(tmp_path, files, rows, words):
    said = jobkit(
        "grade", downloaded(tmp_path, files), "--roster", written(tmp_path / "class.csv", rows), "--dry-run"
    )
    assert (said.exit_code, words in said.output) == (1, True)


def test_a_grade_is_read_as_the_number_that_it_is():
    grades = {"1e2": 100, "2,7E+01": 27, "9E-1": 0.9, "0E-8": 0, "-2": -2, ".5": 0.5, "-,5": -0.5}
    grades |= {"1 000": 1000, "1.000,5": 1000.5, "Pts.5": 5, "late-5": 5, "8 extra": 8}
    assert {text: parse_points(text) for text in grades} == grades


@pytest.mark.parametrize(
    "rows",
    [
        [["Student", "ID", "ex09 (7)"], ["Points Possible", "", "1.00E+02"]],
        [["OrgDefinedId", "ex09 Points Grade <Numeric MaxPoints:1E+2>"]],
        [["Last Name", "ex09 [Total Pts: 1E+2 Score] |7"]],
    ],
)
def test_a_maximum_can_have_an_exponent(rows):
    assert [one.maximum for one in recognize_export(rows).assignments] == [100]


@pytest.mark.parametrize("most", ["1,000.00", "1.000,00", "1 000,00", "1\u202f000,00", "1'000.00"])
def test_a_maximum_can_have_a_thousands_separator(most):
    exports = (
        [["Student", "ID", "ex09 (7)"], ["Points Possible", "", most]],
        [["Last Name", f"ex09 [Total Pts: {most} Score] |7"]],
        [["ID", "Name", "Status", "Bewertung", "Bestwertung"], ["Teilnehmer/in1", "Ada", "", "", most]],
    )
    assert [recognize_export(rows).assignments[0].maximum for rows in exports] == [1000] * 3


@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize(
    ("most", "options", "points"),
    [
        ("1,000.00", [], "264.71"),
        ("1.000,00", [], "264,71"),
        ("1,000", ["--max-points", "1000"], "264.71"),
        ("1.000", ["--max-points", "1000"], "264,71"),
        ("1,000", ["--max-points", "1"], "0,26"),
        ("10.000", [], "2.65"),
    ],
)
def test_points_out_of_a_thousand_keep_the_files_decimal_mark(tmp_path, most, options, points):
    _, lines = filled(tmp_path, one_column("ex09", most=most), *options, delimiter=";")
    assert lines[2] == f"Ada Quill;1;A;{points}"


@pytest.mark.parametrize("options", [[], ["--max-points", "10"]])
def test_an_ambiguous_separator_is_named_and_not_guessed(tmp_path, options):
    said, lines = filled(tmp_path, one_column("ex09", most="1,000"), *options)
    assert (said.exit_code, lines) == (2, None)
    assert "That could mean 1000 or 1. Set the correct maximum with --max-points." in said.output


@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize(("delimiter", "line"), [(",", "Ada Quill,1,A,1.32"), (";", None)])
def test_a_dot_is_the_decimal_mark_only_between_commas(tmp_path, delimiter, line):
    said, lines = filled(tmp_path, one_column("ex09", most="5.000"), delimiter=delimiter)
    assert (lines and lines[2]) == line
    assert ("That could mean" in said.output) == (line is None)


def test_an_export_from_blackboard_can_have_fewer_than_four_columns(tmp_path):
    rows = [["Username", "ex09 [Total Pts: 34 Score] |7"], ["aquill", ""]]
    assert [entry.name for entry in read_roster(written(tmp_path / "sheet.csv", rows)).entries] == ["aquill"]


def one_column(title, *grades, most=34):
    """Return a Canvas export with one assignment, and the grades of Ada, Bo and Cy in it."""
    people = zip(("Ada Quill", "Bo Tern", "Cy Lark"), (*grades, "", "", ""), strict=False)
    rows = [[name, n, "A", grade] for n, (name, grade) in enumerate(people, 1)]
    return [[*CANVAS, f"{title} (7)"], ["Points Possible", "", "", most], *rows]


@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize(
    ("rows", "options", "words"),
    [
        (one_column("ex09", "", "", "100.00", most=""), [], "has no maximum and contains a grade of 100"),
        (one_column("ex09", "", "", "1.00E+02", most=""), [], "has no maximum and contains a grade of 100"),
        (one_column("ex09", "", "", "complete"), [], 'grades like "complete"'),
        (one_column("HW", "B+", "85%", "20"), ["--column", "HW"], 'grades like "B+"'),
        (one_column("Roll Call Attendance"), [], "fills in automatically"),
        (one_column("Total"), [], "fills in automatically"),
        (one_column("ex10"), ["--column", "ex10"], "an exercise that isn't graded"),
    ],
)
def test_a_column_that_speaks_against_points_gets_none(tmp_path, rows, options, words):
    said, lines = filled(tmp_path, rows, *options)
    assert (said.exit_code, lines, words in said.output) == (1, None, True)


@pytest.mark.parametrize(
    ("rows", "options"),
    [
        (one_column("ex09", "30", most=""), []),
        (one_column("ex09", "100", most=""), ["--max-points", "100"]),
        (one_column("ex09", "EX", "Excused", "N/A"), []),
        (one_column("ex09", "20", "21", "missing"), []),
        (one_column("Attendance"), ["--column", "Attendance"]),
    ],
)
def test_a_bonus_an_excuse_or_the_teachers_word_needs_no_look(tmp_path, rows, options):
    assert filled(tmp_path, rows, "--dry-run", *options)[0].exit_code == 0


@pytest.mark.usefixtures("asked_for")
def test_each_grade_that_changes_and_a_second_column_are_named(tmp_path):
    rows = one_column("ex09", "20.50", "34.00")
    rows[0].append("ex09 resubmission (8)")
    said, _ = filled(tmp_path, rows)
    named = [line for line in said.output.splitlines() if line.startswith(("Replaced", "Note"))]
    assert (said.exit_code, named) == (
        0,
        [
            (
                'Note: The column "ex09 resubmission (8)" also mentions tenants_and_cost, '
                "but no points are written to it."
            ),
            'Replaced: Ada Quill: from 20.50 to 9 in "ex09"',
        ],
    )


@pytest.mark.usefixtures("asked_for")
@pytest.mark.parametrize(("language", "no"), [("English", "No"), ("Polish", "Nie"), ("Japanese", "いいえ")])
def test_a_locked_row_is_named_and_stays(tmp_path, language, no):
    rows = worksheet(language, submitted=(11,))
    rows[1][7] = no
    said, lines = filled(tmp_path, rows, files={FILES["Moodle"](11, "Ada", "Quill"): f"{ANSWER}# 9"})
    assert (said.exit_code, lines[1].split(",")[5], "Ada Quill: the row is locked" in said.output) == (
        0,
        "",
        True,
    )


@pytest.mark.parametrize(
    ("title", "options", "goes_in"),
    [
        ("ex09 Tenants and cost", [], "tenants_and_cost"),
        ("ex09 (due 3/2)", ["--only", "tenants_and_cost", "--only", "durable_claim"], "tenants_and_cost"),
        ("Exercise 9", [], "tenants_and_cost"),
        (
            "Exercise 9",
            ["--only", "tenants_and_cost", "--only", "durable_claim"],
            "tenants_and_cost + durable_claim",
        ),
        ("ex09-10", [], "tenants_and_cost + durable_claim"),
        ("Week 1", [], "tenants_and_cost + durable_claim"),
    ],
)
def test_a_column_that_names_one_exercise_gets_that_one_alone(tmp_path, title, options, goes_in):
    files = {"Ada Quill/ex09.py": ANSWER, "Ada Quill/ex10.py": find("durable_claim").text("starter.py")}
    said, _ = filled(tmp_path, one_column(title), "--dry-run", "--column", title, *options, files=files)
    assert f'Canvas: {goes_in} into "{title}"' in said.output


@pytest.mark.parametrize(("text", "answers"), [("", "tenants_and_cost"), ("# ex51: my answer\n", "ex51_again")])
def test_a_class_that_two_exercises_ask_for_answers_only_one(tmp_path, text, answers):
    twins = [TENANTS, replace(TENANTS, folder=copytree(TENANTS.folder, tmp_path / "ex51_again"))]
    finding = AnswerRecognizer(twins).classify_file(PurePosixPath("mine.py"), f"{text}{ANSWER}".encode())
    assert list(finding.exercises) == [answers]


@pytest.mark.parametrize("language", WORKSHEETS)
def test_title_rows_above_a_worksheet_change_nothing(tmp_path, language):
    def people(rows):
        return [replace(one, row=0) for one in read_roster(written(tmp_path / "sheet.csv", rows)).entries]

    titles = [["Queues, week 3", *[""] * 9], ["Person", "", "", "Work", *[""] * 6]]
    assert people([*titles, *worksheet(language)]) == people(worksheet(language))


def test_canvas_test_student_is_skipped(tmp_path):
    rows = [*one_column("ex09"), ["Student, Test", 9, "A", ""]]
    files = {"quillada_1_91_ex09.py": ANSWER, "studenttest_9_92_ex09.py": ANSWER}
    said, _ = filled(tmp_path, rows, "--dry-run", files=files)
    assert (said.exit_code, "it's from Canvas's Test Student" in said.output) == (0, True)


@pytest.mark.usefixtures("asked_for")
def test_a_row_that_two_submissions_fit_gets_the_points_of_neither(tmp_path):
    files = {"Ada Quill/ex09.py": f"{ANSWER}# 9", "ada/ex09.py": f"{ANSWER}# 34"}
    said, lines = filled(tmp_path, one_column("ex09"), files=files)
    assert (said.exit_code, lines[2]) == (1, "Ada Quill,1,A,")


@pytest.mark.parametrize(("others", "code"), [({}, 2), ({"cy/ex10.py": "class DurableQueue: ..."}, 1)])
def test_a_wrong_only_suggests_the_right_one(tmp_path, others, code):
    download = downloaded(tmp_path, {"ada/ex09.py": ANSWER, "bo/ex09.py": ANSWER, **others})
    said = jobkit("grade", download, "--only", "durable_claim", "--dry-run")
    assert (
        said.exit_code,
        "2 students handed in tenants_and_cost. Did you mean --only tenants_and_cost?" in said.output,
    ) == (
        code,
        True,
    )


@pytest.mark.parametrize("backup", ["backup-1.py", "backup-2-1.py", "backup-1 (1).py"])
@pytest.mark.parametrize(("answer", "code"), [(ANSWER, 0), (STARTER, 1)], ids=["an answer", "the starter"])
def test_the_kits_backup_matters_only_if_it_holds_the_only_work(tmp_path, backup, answer, code):
    files = {
        "quillada_1_91_ex09_tenants_and_cost.py": answer,
        f"quillada_1_92_ex09_tenants_and_cost.{backup}": OTHER,
    }
    assert jobkit("grade", downloaded(tmp_path, files), "--dry-run").exit_code == code


def test_a_flag_on_one_member_of_a_team_leaves_the_others_alone(tmp_path):
    rows = [
        ["Identifier", "Full name", "Status", "Group", "Grade", "Maximum Grade"],
        ["Participant 1", "Ada Quill", "Submitted for grading", "Red", "", "34.00"],
        ["Participant 2", "Bo Tern", "No submission", "Red", "", "34.00"],
    ]
    found = sorted_out(tmp_path, {"Red/ex09.py": ANSWER})
    share_team_submissions(found, [read_roster(written(tmp_path / "sheet.csv", rows))])
    assert found.flags == [
        "Bo Tern: The worksheet shows no submission for this student, although their group Red has one."
    ]
