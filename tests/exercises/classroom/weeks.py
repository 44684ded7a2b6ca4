"""A class of three with a download and a gradebook from each course system."""

import csv
import zipfile
from pathlib import Path

from tests.exercises.classroom.classes import RIGHT, WRONG, jobkit, packed, table_in

RESULTS = Path("results")
# Their answers differ, so that a test can tell whose code a report has.
ANSWERS = {
    (101, "Orla", "Venn"): RIGHT + "ORLAS_CODE = 1\n",
    (102, "Piet", "Malk"): WRONG + "PIETS_CODE = 2\n",
    (103, "Zoë", "Tesk"): RIGHT + "ZOES_CODE = 3\n",
}
FILE_NAMES = {
    "Canvas": lambda n, first, last: f"{last.lower()}{first.lower()}_{n}_9{n}_ex60_tokens.py",
    "Moodle": lambda n, first, last: f"{first} {last}_{n}_assignsubmission_file/ex60_tokens.py",
    "Brightspace": lambda n, first, last: f"5{n}-88 - {first} {last} - Mar 1, 2026 215 PM/ex60_tokens.py",
    "Blackboard": lambda n, *_: f"Week 1_u{n}_attempt_2026-03-01-12-00-00_ex60_tokens.py",
    "plain": lambda _, first, last: f"{first} {last}/ex60_tokens.py",
}
HEADINGS = {
    "Canvas": "Student,ID,SIS User ID,SIS Login ID,Section,Week 1 (501)\n    Points Possible,,,,,24\n",
    "Moodle": "Identifier,Full name,Email address,Status,Grade,Maximum Grade,Grade can be changed,"
    "Feedback comments\n",
    "Brightspace": "OrgDefinedId,Last Name,First Name,Week 1 Points Grade <Numeric MaxPoints:24>,"
    "End-of-Line Indicator\n",
    "Blackboard": "Last Name,First Name,Username,Student ID,Week 1 [Total Pts: 24 Score] |500100\n",
}
ROWS = {
    "Canvas": '"{last}, {first}",{n},S{n},u{n},Queues,\n',
    "Moodle": "Participant {n},{first} {last},u{n}@example.edu,{status},,24.00,Yes,\n",
    "Brightspace": "#S{n},{last},{first},,#\n",
    "Blackboard": "{last},{first},u{n},S{n},\n",
}


def set_up_week(system="Canvas", answers=ANSWERS):
    """Write week1.zip and export.csv. The export also lists Runa Dorr, who handed in nothing."""
    Path("week1.zip").write_bytes(packed({FILE_NAMES[system](*who): text for who, text in answers.items()}))
    exporter = "Canvas" if system == "plain" else system
    statuses = dict.fromkeys(answers, "Submitted for grading") | {(104, "Runa", "Dorr"): "No submission"}
    rows = [
        ROWS[exporter].format(n=n, first=first, last=last, status=status)
        for (n, first, last), status in statuses.items()
    ]
    Path("export.csv").write_text(HEADINGS[exporter] + "".join(rows), encoding="utf-8")


def edit(path, old, new):
    text = Path(path).read_text(encoding="utf-8")
    assert old in text
    Path(path).write_text(text.replace(old, new, 1), encoding="utf-8")


def grade(folder="week1.zip", *options):
    return jobkit("grade", folder, "--only", "ex60", "--gradebook", "export.csv", "--out", RESULTS, *options)


def regrade(student, text):
    Path("appeal").mkdir(exist_ok=True)
    Path("appeal/ex60_tokens.py").write_text(text, encoding="utf-8")
    return grade("appeal", "--learner", student)


def adjust(*rows):
    with (RESULTS / "adjustments.csv").open("a", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows(rows)


def read_gradebook():
    """Return the points that gradebook.csv has for Orla, Piet, Zoë and Runa."""
    rows = table_in(RESULTS / "gradebook.csv")[-4:]
    column = next(heading for heading in rows[0] if heading == "Grade" or heading.startswith("Week 1"))
    return [row[column] for row in rows]


def read_feedback():
    with zipfile.ZipFile(RESULTS / "feedback.zip") as archive:
        return {name: archive.read(name).decode() for name in archive.namelist()}


def read_folder():
    return {path: path.read_bytes() for path in RESULTS.rglob("*") if path.is_file()}
