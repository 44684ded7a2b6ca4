"""A hand-in or a column names an exercise by its name, or by the number that it had in release 0.12.0."""

import json
import shutil
from pathlib import Path, PurePosixPath

import pytest

from exercises import OWN_EXERCISES
from exercises.classroom.answer_code.answer_cells import Notebook
from exercises.classroom.answer_code.trimming import strip_scratch_code
from exercises.classroom.downloads.download import read_download
from exercises.classroom.downloads.file_names import NameReader
from exercises.classroom.grading.record import Record
from exercises.classroom.grading.single import UNCHANGED_STARTER_NOTE, grade
from exercises.classroom.grading.statement_bags import count_statements
from exercises.classroom.owners.submissions import sort_download_by_learner
from exercises.grader.classroom.notebook import points
from exercises.grader.judging.catalogue import EXERCISES as KIT
from exercises.grader.judging.catalogue import find, load
from tests.exercises.classroom.classes import EXERCISES, downloaded, jobkit, sorted_out, table_in
from tests.exercises.own_queue_stages import after_task
from tests.small_exercise import EXERCISE

pytestmark = pytest.mark.slow

NAMES = NameReader([exercise.id for exercise in EXERCISES])
NEWEST_WINS = find("newest_wins")
JOB = "def sync_contact(change, crm):\n    return None\n"
QUEUE = "class JobQueue:\n    def submit(self):\n        return 1\n"
OLD_STARTER = NEWEST_WINS.text("starter.py").replace("newest_wins", "ex16")


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def as_notebook(*sources, **fields):
    return json.dumps({"cells": [{"cell_type": "code", "source": text, **fields} for text in sources]}).encode()


def list_graded(found):
    return [(submission.learner, submission.exercise) for submission in found.submissions]


def write_export(*titles):
    """Write a gradebook of Canvas with these empty columns, and return the option that names it."""
    headings = "".join(f",{title} ({number})" for number, title in enumerate(titles, 70))
    rows = [
        f"Student,ID,Section{headings}",
        "Points Possible,," + ",10" * len(titles),
        "Ada,1,A" + "," * len(titles),
    ]
    Path("export.csv").write_text("\n".join(rows))
    return "--gradebook", "export.csv"


@pytest.mark.parametrize(
    ("name", "exercises", "person", "version"),
    [
        ("your_own_queue.py", ["your_own_queue"], "", 0),
        ("Ada Quill_charge_and_receipt_v2.py", ["charge_and_receipt"], "Ada Quill", 2),
        ("newest-wins (1).py", ["newest_wins"], "", 1),
        ("AdaNewestWins.py", ["newest_wins"], "Ada", 0),
        ("01_your_own_queue.ipynb", ["your_own_queue"], "", 0),
        ("ada_10_skip_locked.ipynb", ["skip_locked"], "ada", 0),
        ("4705_newest_wins.py", ["newest_wins"], "4705", 0),
        ("ex09_skip_locked.py", ["tenants_and_cost"], "", 0),
        ("ex11_skip_locked.py", ["skip_locked"], "", 0),
        ("ex12.py", ["idempotent_submit_and_receiver"], "", 0),
        ("ex12_coding_round.py", ["idempotent_submit_and_receiver"], "", 0),
        ("Exercise 3.py", [], "", 0),
        ("ex03.py", [], "", 0),
        ("decoding_rounds.py", [], "decoding_rounds", 0),
    ],
)
def test_what_a_files_name_says(name, exercises, person, version):
    parsed = NAMES.file(name)
    assert (list(parsed.exercises), parsed.person, parsed.version.number) == (exercises, person, version)


@pytest.mark.parametrize(
    "files",
    [
        ("ada/01_your_own_queue.ipynb", "bo/01_your_own_queue.ipynb"),
        ("ada_01_your_own_queue.ipynb", "bo_01_your_own_queue.ipynb"),
        ("ada_1_91_01_your_own_queue.ipynb", "bo_2_92_01_your_own_queue.ipynb"),
        ("01_your_own_queue/ada.ipynb", "01_your_own_queue/bo.ipynb"),
        ("ada/build_your_own_queue.ipynb", "bo/build_your_own_queue.ipynb"),
        ("ada_your_own_queue/queue.ipynb", "bo/ex18.ipynb"),
    ],
)
def test_a_name_tells_exercises_with_the_same_class_apart(tmp_path, files):
    found = sorted_out(tmp_path, dict.fromkeys(files, as_notebook(QUEUE)))
    assert (list_graded(found), found.flags) == ([("ada", "your_own_queue"), ("bo", "your_own_queue")], [])


def test_a_folders_number_is_not_that_of_an_upload_to_canvas(tmp_path):
    found = sorted_out(tmp_path, {"ada_4711_12_coding_round.ipynb": as_notebook(QUEUE)})
    assert list_graded(found) == [("ada_4711", "coding_round")]


@pytest.mark.parametrize("folder", ["ada", "ada/answers/lessons"])
@pytest.mark.parametrize(
    ("name", "lesson"),
    [
        ("12_skip_locked.ipynb", "12_skip_locked.ipynb"),
        ("12_skip_locked (1).ipynb", "12_skip_locked.ipynb"),
        ("09_skip_locked.ipynb", "12_skip_locked.ipynb"),
        ("05_dead_letters.ipynb", "05_dead_letters.ipynb"),
    ],
)
def test_a_lesson_is_no_answer_to_the_exercise_of_its_name(tmp_path, folder, name, lesson):
    content = (KIT.parent / "notebooks" / lesson).read_bytes()
    found = sorted_out(tmp_path, {"ada/newest_wins.py": JOB, f"{folder}/{name}": content})
    assert (found.assigned, found.flags) == (["newest_wins"], [])


def test_a_courses_title_does_not_make_answers_of_helpers(tmp_path):
    files = {"Your own queue/ada/newest_wins.py": f"import keys\n{JOB}", "Your own queue/ada/keys.py": "A = 1"}
    assert list_graded(sorted_out(tmp_path, files)) == [("ada", "newest_wins")]


@pytest.mark.parametrize(
    "text",
    [
        f'"""your_own_queue, build your own queue."""\n{QUEUE}',
        f'"""ex18, build your own queue."""\n{QUEUE}',
        f"%%exercise your_own\n{QUEUE}",
        f"{QUEUE}        raise NotImplementedError('ex18, task 4')",
        f"{QUEUE}        raise NotImplementedError('your_own_queue, task 4')",
        f'"""your_own_queue, mine."""\n{QUEUE}def coding_round(): ...\ndef test_your_queue_grows(): ...',
    ],
)
def test_the_text_can_name_the_exercise(tmp_path, text):
    assert sorted_out(tmp_path, {"ada/mine.py": text}).assigned == ["your_own_queue"]


def test_a_function_with_an_exercises_name_answers_nothing(tmp_path):
    found = sorted_out(tmp_path, {"ada/mine.py": f"{JOB}def charge_and_receipt(): ..."})
    assert (found.assigned, found.flags) == (["newest_wins"], [])


def test_a_file_with_another_exercises_name_needs_a_look(tmp_path):
    [flag] = sorted_out(tmp_path, {"ada_charge_and_receipt.py": JOB}).flags
    assert "is named after charge_and_receipt, but it contains an answer to newest_wins" in flag


@pytest.mark.parametrize(
    ("argument", "is_marked"),
    [
        *((argument, True) for argument in ("your_own_queue", "your_o", "ex18", "ex18_your_own_queue", "18")),
        *((argument, False) for argument in ("coding_round", "cod", "ex17", "ex01")),
    ],
)
def test_a_cells_magic_marks_only_its_own_exercise(argument, is_marked):
    [answer] = Notebook(find("your_own_queue"), as_notebook(f"%%exercise {argument}\n{QUEUE}")).answers
    assert answer.is_marked == is_marked


@pytest.mark.parametrize("grade_id", ["newest_wins_answer", "ex16_newest_wins_answer"])
def test_nbgraders_mark_is_known(grade_id):
    content = as_notebook(JOB, metadata={"nbgrader": {"grade_id": grade_id}})
    assert Notebook(NEWEST_WINS, content).answers[0].is_marked


def test_a_notebook_that_was_handed_out_with_a_number_still_gives_points(capsys):
    assert points("ex16", [JOB]) == points("newest_wins", [JOB])
    assert capsys.readouterr().out.count(NEWEST_WINS.title) == 2


@pytest.mark.parametrize("module", ["answers.newest_wins", "newest_wins", "answers.ex16_newest_wins"])
def test_another_cells_import_of_the_saved_answer_is_dropped(module):
    assert strip_scratch_code(f"import keys\nfrom {module} import *", {"sync_contact"}, JOB) == "import keys"


def test_an_old_starter_is_nobodys_work(tmp_path):
    assert "ex16, task 1" in OLD_STARTER
    assert grade(NEWEST_WINS, PurePosixPath("ex16.py"), OLD_STARTER.encode(), 0).note == UNCHANGED_STARTER_NOTE
    assert count_statements(OLD_STARTER) == count_statements(NEWEST_WINS.text("starter.py"))

    found = sorted_out(tmp_path, {"ada/ex16_final.py": OLD_STARTER, "ada/mine.py": JOB})
    assert ([submission.path.name for submission in found.submissions], found.flags) == (["mine.py"], [])


def test_exercises_are_listed_in_the_courses_order(tmp_path):
    files = {"ada/ex60.py": "", "ada/newest_wins.py": JOB, "ada/your_own_queue.py": QUEUE}
    assert sorted_out(tmp_path, files).assigned == ["your_own_queue", "newest_wins", EXERCISE.id]


@pytest.mark.parametrize(
    ("title", "work"),
    [
        *((title, "newest_wins") for title in ("jobkit newest_wins", "newest wins", "ex16", "Exercise 16")),
        ("ex16: Newest wins", "newest_wins"),
        ("05_newest_wins", "newest_wins"),
        ("jobkit your_own_queue newest_wins", "your_own_queue + newest_wins"),
        ("jobkit ex16 ex18", "your_own_queue + newest_wins"),
        ("Exercise 5", None),
        ("ex01", None),
        ("ex51 newest wins", None),
    ],
)
def test_a_column_is_found_by_its_title(tmp_path, title, work):
    download = downloaded(tmp_path, {"ada_1_91_newest_wins.py": JOB, "ada_1_92_your_own_queue.py": QUEUE})
    done = jobkit("grade", download, *write_export("Essay", title), "--dry-run")
    assert (f'{work} into "{title}"' if work else "Which column") in done.output


@pytest.mark.parametrize("title", ["jobkit ex18 tasks 1-3", "jobkit your_own_queue tasks 1-3"])
def test_a_column_that_jobkit_added_is_not_added_again(tmp_path, title):
    download = downloaded(tmp_path, {"ada_1_91_ex18.py": after_task(3)})
    jobkit("grade", download, "--only", "your_own", "--tasks", "1-3", *write_export(title), "--out", "out")
    assert table_in(Path("out/gradebook.csv"))[-1] == {
        "Student": "Ada",
        "ID": "1",
        "Section": "A",
        f"{title} (70)": "10",
    }


def test_an_old_results_folder_takes_only_the_same_tasks_again(tmp_path):
    command = ("grade", downloaded(tmp_path, {"ada/ex18.py": after_task(1)}), "--only", "your_own_queue")
    Path("out").mkdir()
    Path("out/grades.json").write_text('{"version": 1, "learners": [], "assignment": "ex18 task 1"}')
    assert "the grades for your_own_queue task 1" in jobkit(*command, "--tasks", "2", "--out", "out").output
    assert "moved aside" in jobkit(*command, "--tasks", "1", "--out", "out").output
    assert jobkit(*command, "--tasks", "1", "--out", "out").exit_code == 0


def test_an_old_record_is_read_with_names():
    mark = {"title": "", "file": "ex16.py", "points": 4, "possible": 20, "passed": False}
    record = Record.read(
        {
            "learner": "ada",
            "possible": 40,
            "grades": [{"exercise": "ex16_newest_wins", "checks": [], "report": [], **mark}],
            "late": ["ex16 by 3 h"],
            "missing": ["ex03_tokens", "ex14_charge_and_receipt", "ex51_rate_limit"],
        }
    )
    assert (record.grades[0].exercise, record.late) == ("newest_wins", ("newest_wins by 3 h",))
    assert record.missing == ("ex03_tokens", "charge_and_receipt", "ex51_rate_limit")


def test_a_teachers_exercise_keeps_its_number(tmp_path, monkeypatch):
    own = load(Path(shutil.copytree(EXERCISE.folder, tmp_path / "own/ex18_mine")))
    download = downloaded(tmp_path, {"ada_1_91_ex18.py": "", "bo_2_92_your_own_queue.py": QUEUE})
    found = sort_download_by_learner(read_download(download), [*EXERCISES, own])
    assert list_graded(found) == [("ada", "ex18_mine"), ("bo", "your_own_queue")]

    monkeypatch.setenv(OWN_EXERCISES, str(own.folder.parent))
    done = jobkit("grade", download, "--only", "your_own_queue", *write_export("ex18"), "--dry-run")
    assert 'into "ex18"' not in done.output
