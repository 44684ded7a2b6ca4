"""The students' reports, in the zip file that each course system takes back, and Moodle's comments."""

import re
import shutil
from pathlib import Path, PurePosixPath

import pytest

from tests.exercises.classroom.classes import RIGHT, WRONG, packed, table_in
from tests.exercises.classroom.weeks import ANSWERS, RESULTS, adjust, edit, grade, read_feedback, set_up_week

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def find_in_moodle(name):
    """The rule of `is_valid_filename_for_import`, in mod/assign/feedback/file/importziplib.php."""
    _, participant, *plugin, _ = name.split("_", 4)
    assert plugin == ["assignsubmission", "file"]
    return int(participant)


def find_in_canvas(name):
    """The rule of `infer_comment_context_from_filename`, in app/models/abstract_assignment.rb."""
    user, attachment, *_ = filter(str.isdigit, name.split("_"))
    assert attachment == f"9{user}"
    assert name.endswith(".txt")
    return int(user)


def find_in_brightspace(name):
    """The folder is named as in the download."""
    return int(re.fullmatch(r"5(\d+)-88 - \w+ \w+ - Mar 1, 2026 215 PM", str(PurePosixPath(name).parent))[1])


@pytest.mark.parametrize(
    ("system", "find"),
    [("Moodle", find_in_moodle), ("Canvas", find_in_canvas), ("Brightspace", find_in_brightspace)],
)
def test_each_student_gets_their_own_report_and_nothing_of_a_classmate(system, find):
    set_up_week(system)
    grade()
    adjust(["Piet Malk", "", "-2", "Use <= here."])
    assert "Reports for 3 students" in grade().output
    reports = {find(name): text for name, text in read_feedback().items()}
    assert reports.keys() == {101, 102, 103}

    for (number, first, last), answer in ANSWERS.items():
        for own in first, last, answer.splitlines()[-1]:
            assert [reader for reader, text in reports.items() if own in text] == [number]
    assert "20 of 24 points. Your teacher has changed that from 22." in reports[102]
    assert ("Use <= here." if system == "Canvas" else "Use &lt;= here.") in reports[102]
    assert "Task 2" in reports[102]
    assert "Use " not in reports[101]


@pytest.mark.parametrize("system", ["Blackboard", "plain"])
def test_no_zip_is_invented_for_a_system_that_takes_none(system):
    set_up_week(system)
    assert "jobkit knows no upload of feedback" in grade().output
    assert not (RESULTS / "feedback.zip").exists()
    assert len(list(RESULTS.glob("learners/*.html"))) == 3


def test_a_student_whose_points_are_not_uploaded_gets_no_report():
    set_up_week("Canvas", ANSWERS | {(103, "Zoë", "Tesk"): "def broken(:"})
    edit("export.csv", "u102,Queues,", "u102,Queues,EX")
    grade()
    assert list(read_feedback()) == ["vennorla_101_9101_feedback.txt"]


def test_moodles_comments_are_html_and_keep_what_the_teacher_wrote_there():
    set_up_week("Moodle")
    edit("export.csv", "Yes,\n", "Yes,<p>See me.</p>\n")
    grade()
    adjust(["Piet Malk", "20", "", "=if a <b\nthen"], ["Runa Dorr", "", "", "Are you well?"])
    shutil.copy(RESULTS / "gradebook.csv", "export.csv")  # as after an upload and a new export
    edit("export.csv", "your report.", "your report. Well done.")

    assert grade().exit_code == 0
    ending = "<br>The feedback file has your report."
    assert [
        row["Feedback comments"].split("Graded with jobkit: ") for row in table_in(RESULTS / "gradebook.csv")
    ] == [
        ["<p>See me.</p><br>", f"24 of 24 points.{ending} Well done."],
        ["", f"22 of 24 points.{ending}<br>", f"20 of 24 points.<br>=if a &lt;b<br>then{ending}"],
        ["", f"24 of 24 points.{ending}"],
        ["", "no points.<br>Are you well?"],
    ]


def test_a_group_gets_one_report_unless_its_members_results_differ():
    files = {
        "Red_7_assignsubmission_file/ex60_tokens.py": RIGHT,
        "Blue_8_assignsubmission_file/ex60_tokens.py": WRONG,
    }
    Path("week1.zip").write_bytes(packed(files))
    members = [("Orla Venn", "Red"), ("Piet Malk", "Red"), ("Runa Dorr", "Blue"), ("Sami Tesk", "Blue")]
    rows = [f"Participant {n},{name},Submitted,{team},,24.00\n" for n, (name, team) in enumerate(members, 101)]
    Path("export.csv").write_text("Identifier,Full name,Status,Group,Grade,Maximum Grade\n" + "".join(rows))
    assert "The worksheet has no column for comments." in grade().output
    adjust(["Runa Dorr", "", "", "Only for you."])

    assert "Not in feedback.zip: Sami Tesk: the results differ within their group" in grade().output
    [(name, report)] = read_feedback().items()
    assert name == "Red_7_assignsubmission_file_feedback.html"
    assert "Your group" in report
    assert not re.search("Orla|Piet", report)
