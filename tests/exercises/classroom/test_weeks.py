"""Grading a course week by week: `--tasks` in `jobkit grade` and `jobkit autograder`."""

import json
import re
import zipfile
from dataclasses import replace
from pathlib import Path, PurePosixPath

import pytest
from openpyxl import load_workbook

from exercises.classroom.autograder import grade_submission
from exercises.classroom.formats.page import render_class_page
from exercises.classroom.grading.assigned_tasks import narrow_to_tasks, parse_task_numbers
from exercises.classroom.grading.record import Course, Record, build_error_grade
from exercises.classroom.grading.single import grade
from exercises.grader.judging.catalogue import find
from tests.exercises import grown_queue_stages
from tests.exercises.classroom.classes import RIGHT, downloaded, jobkit, table_in
from tests.exercises.own_queue_stages import after_task
from tests.recipes.blocks import page

pytestmark = pytest.mark.slow

OWN_QUEUE = find("your_own_queue")
ADA = "quillada_4711_90001_your_own_queue.py"
BEN = "marshben_4712_90002_your_own_queue.py"
PLAN = re.findall(r"(?m)^\| \d+ \| (.*) \| (\d+) \| `jobkit (grade .*)` \|$", page("docs/for-teachers.md"))


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    downloaded(tmp_path, {ADA: after_task(3), BEN: after_task(1)})


def graded(source, *tasks, exercise=OWN_QUEUE):
    return grade(narrow_to_tasks(exercise, tasks), PurePosixPath("ada.py"), source.encode(), seed=0)


def export(title="Queue", adas_grade=""):
    """Write a gradebook of Canvas with one column of 10 points, and return the option that names it."""
    rows = [
        f"Student,ID,SIS User ID,SIS Login ID,Section,{title} (77)",
        "Points Possible,,,,,10",
        f'"Quill, Ada",4711,s1,aq,A,{adas_grade}',
        '"Marsh, Ben",4712,s2,bm,A,',
        '"Novak, Cleo",4713,s3,cn,A,',
    ]
    Path("export.csv").write_text("\n".join(rows))
    return "--gradebook", "export.csv"


def grade_week(tasks, *options):
    return jobkit("grade", "class.zip", "--only", "your_own_queue", "--tasks", tasks, *options)


def grid_in(html):
    """Return the texts in each row of the grid of points by task."""
    grid = re.search(r'(?s)<div class="grid".*?</div>', html)[0]
    rows = []
    for row in grid.split("<tr>")[1:]:
        cells = re.findall(r"(?s)<t[hd]\b.*?>(.*?)</t[hd]>", row)
        rows.append([" ".join(re.sub("<.*?>", "", cell).split()) for cell in cells])
    return rows


@pytest.mark.parametrize(("homework", "points", "command"), PLAN, ids=[command for _, _, command in PLAN])
def test_each_week_of_the_plan_has_its_titles_and_points(homework, points, command):
    exercises = [find(name) for name in re.findall(r"--only (\w+)", command)]
    answers = {f"quillada_4711_9_{exercise.id}.py": exercise.text("solution.py") for exercise in exercises}
    downloaded(Path(), answers).rename(command.split()[1])
    done = jobkit(*command.split(), *export(), "--dry-run")
    assert (done.exit_code, f"scaled from {points} to 10 points" in done.output) == (0, True)

    if "--tasks" in command:
        week = narrow_to_tasks(exercises[0], parse_task_numbers(command.split()[-1]))
        titles = "; ".join(task.title for task in week.tasks)
        assert homework == f"{week.title}: {titles}"
    else:
        assert homework == "; ".join(exercise.title for exercise in exercises)


@pytest.mark.parametrize("name", ["your_own_queue", "your_queue_grows"])
def test_the_plan_assigns_each_task_once(name):
    assigned = []
    for _, _, command in PLAN:
        if f"--only {name} " in command:
            assigned += parse_task_numbers(command.split()[-1])
    assert assigned == [task.number for task in find(name).tasks]


def test_a_missing_column_is_called_that_and_no_other_weeks_is_recommended():
    done = grade_week("2-3", *export("Week 1", adas_grade="10"), "--column", "Week 2")
    assert (done.exit_code, "Pass --column" in done.output) == (2, False)
    assert 'export.csv has no column "Week 2". Its columns are "Week 1".' in done.output


def test_a_plan_without_a_column_says_so():
    done = grade_week("2-3", *export("Quiz on your_own_queue"), "--dry-run")
    assert "no column is chosen for the points of your_own_queue" in done.output
    assert 'It may be "Quiz on your_own_queue", because its title mentions the exercise.' in done.output


def test_a_learner_who_needs_a_look_is_not_said_to_have_handed_in_nothing():
    downloaded(
        Path(), {ADA: after_task(1), "marshben_4712_9_your_queue_grows.py": grown_queue_stages.after_task(1)}
    )
    options = export()
    with Path("export.csv").open("a", encoding="utf-8") as file:
        file.write('\n"Tern, Bo",4714,s4,bt,A,')
    assert "1 of 2 graded" in grade_week("2", *options).output

    html = Path("class.zip-grades-your_own_queue-task-2/class.html").read_text(encoding="utf-8")
    assert "No answer from:</strong> Novak, Cleo; Tern, Bo</p>" in html
    assert "No answer found:</strong> Novak, Cleo; Tern, Bo</p>" in html
    assert "Task 2 isn&#39;t finished." in html


@pytest.mark.parametrize("options", [[], ["--dry-run"]])
def test_jobkits_own_files_do_not_hide_the_others_that_are_not_graded(options):
    backups = {f"ada/your_own_queue.backup-{number}.py": "" for number in range(25)}
    downloaded(Path(), backups | {"ada/your_own_queue.py": after_task(1), "ada/notes.txt": ""})
    lines = [line for line in grade_week("1", *options).output.splitlines() if "not graded" in line]
    assert lines == [
        "  not graded: ada/notes.txt: it's neither a Python file nor a notebook",
        "  not graded: 25 files that jobkit wrote",
    ]
    if not options:
        assert "notes.txt" in Path(
            "class.zip-grades-your_own_queue-task-1/gradescope/ada/results.json"
        ).read_text("utf-8")


@pytest.mark.usefixtures("small_exercise")
def test_similar_answers_of_names_with_commas_are_told_apart():
    downloaded(Path(), {f"{name}/ex60.py": RIGHT for name in ("Quill, Ada", "Tern, Bo")})
    assert "Similar: ex60: Quill, Ada; Tern, Bo" in jobkit("grade", "class.zip").output


def test_a_learners_own_part_one_is_not_called_the_starter():
    your_queue_grows = find("your_queue_grows")
    assert (
        graded(after_task(3), 1, exercise=your_queue_grows).note
        == "The file has the code from the previous part, but no new method or argument."
    )
    downloaded(Path(), {"ada/hw5.py": after_task(3), "ada/notes.txt": ""})
    done = jobkit("grade", "class.zip", "--only", "your_queue_grows", "--dry-run")
    assert "ada/hw5.py is a file with no work on your_queue_grows." in done.output


def test_each_week_gets_its_own_marks_and_its_own_folder():
    assert grade_week("1", *export()).exit_code == 0
    assert 'your_own_queue tasks 2-3 into "Queue", scaled from 27 to 10' in grade_week("2,3", *export()).output

    first, second = (
        Path("class.zip-grades-your_own_queue-task-1"),
        Path("class.zip-grades-your_own_queue-tasks-2-3"),
    )
    assert [row["Queue (77)"] for row in table_in(first / "gradebook.csv")[1:]] == ["10", "10", ""]
    assert [row["Queue (77)"] for row in table_in(second / "gradebook.csv")[1:]] == ["10", "0", ""]
    assert "Below full marks" not in (first / "class.html").read_text(encoding="utf-8")

    headings = ["learner", "points", "possible", OWN_QUEUE.id, "task 2", "task 3"]
    assert [[row[heading] for heading in headings] for row in table_in(second / "grades.csv")] == [
        ["marshben", "0", "27", "0", "0", "0"],
        ["Novak, Cleo", "0", "27", "", "", ""],
        ["quillada", "27", "27", "27", "13", "14"],
    ]
    sheet = load_workbook(second / "grades.xlsx").active
    assert [cell.value for cell in sheet["H"]] == ["task 3", 0, None, 14]
    html = (second / "class.html").read_text(encoding="utf-8")
    assert "Below full marks" in html
    assert grid_in(html) == [
        ["Student", "Task 2 of 13", "Task 3 of 14", "Total of 27"],
        ["Marsh, Ben (marshben)", "0", "0", "0"],
        ["Novak, Cleo no answer", "", ""],
        ["Quill, Ada (quillada)", "13", "14", "27"],
    ]


def test_without_tasks_the_columns_and_the_total_are_those_of_the_whole_exercise():
    downloaded(Path(), {BEN: after_task(1)})
    assert jobkit("grade", "class.zip").exit_code == 0
    [row] = table_in(Path("class.zip-grades/grades.csv"))
    assert [*row][:6] == ["learner", "points", "possible", "final", OWN_QUEUE.id, "problems"]
    assert row["possible"] == "81"
    assert json.loads(Path("class.zip-grades/grades.json").read_bytes())["assignment"] == ""
    assert (
        "already contains the grades for whole exercises" in grade_week("1", "--out", "class.zip-grades").output
    )


def test_a_folder_with_the_marks_of_other_tasks_is_refused():
    downloaded(Path(), {BEN: after_task(1)})
    assert [grade_week("1", "--out", "marks").exit_code for _ in range(2)] == [0, 0]
    before = Path("marks/grades.json").read_bytes()
    for refused in (grade_week("2", "--out", "marks"), jobkit("grade", "class.zip", "--out", "marks")):
        assert (
            refused.exit_code,
            "already contains the grades for your_own_queue task 1" in refused.output,
        ) == (2, True)
    assert Path("marks/grades.json").read_bytes() == before


@pytest.mark.parametrize(
    ("options", "needs_a_look"),
    [(["--tasks", "2-3"], True), (["--tasks", "2-3", "--column", "your_own_queue"], False), ([], False)],
)
def test_with_tasks_a_filled_column_has_to_be_named(options, needs_a_look):
    done = jobkit(
        "grade", "class.zip", "--only", "your_own_queue", *export("your_own_queue", "7"), *options, "--dry-run"
    )
    assert (done.exit_code == 1) == ("already has grades" in done.output) == needs_a_look
    assert ('into "your_own_queue"' in done.output) != needs_a_look


def test_a_column_that_is_added_names_the_tasks():
    Path("export.csv").write_text('Student,ID,SIS User ID,SIS Login ID,Section\n"Quill, Ada",4711,s1,aq,A\n')
    assert (
        'into "jobkit your_own_queue task 1"'
        in grade_week("1", "--gradebook", "export.csv", "--dry-run").output
    )


@pytest.mark.parametrize(
    ("exercises", "tasks", "says"),
    [
        (["your_own_queue"], "7-9", "your_own_queue has no task 9. It has tasks 1-8."),
        (["your_own_queue"], "0", "your_own_queue has no task 0."),
        *(
            (["your_own_queue"], text, "like 2, 1-3 or 1,3")
            for text in ("", "3-1", "1-", "one", "1 2", "1-9999999999")
        ),
        (["your_own_queue", "your_queue_grows"], "1", "--tasks needs exactly one exercise"),
    ],
)
def test_unclear_tasks_are_refused_before_anything_is_written(exercises, tasks, says):
    only = [f"--only={name}" for name in exercises]
    for command in (["grade", "class.zip", *only], ["autograder", *exercises]):
        refused = jobkit(*command, "--tasks", tasks)
        assert (refused.exit_code, says in refused.output) == (2, True)
    assert [path.name for path in Path().iterdir()] == ["class.zip"]


def test_tasks_need_an_exercise():
    assert "--only your_own_queue --tasks 1-3" in jobkit("grade", "class.zip", "--tasks", "1").output


def test_a_failure_in_an_earlier_task_costs_only_the_random_calls_of_the_assigned_tasks():
    source = after_task(3).replace("job.id, job.type, job.priority", 'job.id, "?", job.priority')
    assert not graded(source, 1).passed
    not_passed = [check.name for check in graded(source, 2, 3).checks if check.verdict != "pass"]
    assert not_passed == ["any_calls_2", "any_calls_3"]


def test_a_failure_in_an_assigned_task_still_skips_what_builds_on_it():
    assert "skipped" in {check.verdict for check in graded(after_task(1), 2, 3).checks}


def test_a_report_speaks_only_of_the_assigned_tasks():
    passed, failed = (dict(graded(after_task(stage), 2, 3).report) for stage in (3, 2))
    assert "All 20 checks pass. Build your own queue, tasks 2-3: done." in passed
    assert OWN_QUEUE.why[:40] not in " ".join(passed)
    assert re.fullmatch(
        r"your_own_queue: Build your own queue, tasks 2-3 +\d+ of 27 points", next(iter(failed))
    )


@pytest.mark.parametrize(
    ("name", "source"),
    [("your_own_queue", after_task(3)), ("your_queue_grows", grown_queue_stages.after_task(1))],
    ids=["part one", "part two"],
)
def test_an_answer_that_stops_before_the_assigned_tasks_gets_its_zero(name, source):
    mark = graded(source, 5, exercise=find(name))
    assert (mark.points, mark.flag, mark.note) == (0, "", "The code doesn't implement task 5 yet.")


@pytest.mark.parametrize(
    "source",
    [
        after_task(5).replace(
            "    def submit(", "    def submit(self, *_, **__):\n        raise NotImplementedError\n    def _x("
        ),
        after_task(3).replace("class JobQueue", "class Mine"),
        after_task(3).replace("class JobQueue:", "class JobQueue(Typo):"),
        "raise NotImplementedError",
    ],
    ids=["written, behind a stub", "another class", "it fails to load", "no class"],
)
def test_work_on_the_assigned_tasks_that_never_ran_gets_no_silent_zero(source):
    mark = graded(source, 5)
    assert (mark.points, bool(mark.flag)) == (0, True)


def test_the_autograder_grades_only_its_tasks(tmp_path):
    assert "assignment worth 27 points" in jobkit("autograder", "your_own_queue", "--tasks", "2-3").output
    with zipfile.ZipFile("your_own_queue-tasks-2-3-autograder.zip") as archive:
        archive.extractall("source")
    Path("submission").mkdir()
    Path("submission/my_queue.py").write_text(after_task(3), encoding="utf-8")
    results = json.loads(grade_submission(tmp_path))
    assert results["score"] == sum(test["max_score"] for test in results["tests"]) == 27


def test_the_grid_marks_what_is_not_final_and_keeps_names_as_text():
    mark = graded(after_task(2), 1, 2)
    undecided = replace(mark.checks[-1], verdict="inconclusive", earned=0, finding=("No time.",))
    records = (
        Record("<b>ada", (build_error_grade(OWN_QUEUE, "ada.py", "It's a copy."),)),
        Record("bo", (replace(mark, points=19, checks=(*mark.checks[:-1], undecided)),)),
    )
    html = render_class_page(Course(records))
    assert grid_in(html)[1:] == [
        ["&lt;b&gt;ada flagged for review", "", ""],
        ["bo flagged for review", "8", "11?", "19"],
    ]
    assert re.findall(r'<td class="(full|partial|zero)"', html) == ["full", "partial"]
    assert "Points by task" in html
    assert "Points by task" not in render_class_page(Course(records[:1]))


@pytest.mark.slow
def test_the_summary_names_what_was_not_compared(tmp_path):
    slip = after_task(1) + "\nJobQueue.view = lambda self, job_id: None\n"
    download = downloaded(tmp_path, {"quillada_101_9001_your_own_queue.py": slip})
    roster = tmp_path / "roster.csv"
    roster.write_text("Name,ID\nAda Quill,101\n")
    out = tmp_path / "out"
    said = jobkit(
        "grade", download, "--only", "your_own_queue", "--tasks", "1-3", "--roster", roster, "--out", out
    )

    assert said.exit_code == 0
    assert "Not compared for similarity: your_own_queue: 1 of 1 answer" in said.output
    assert "be parsed:</strong> Ada Quill (quillada)" in (out / "class.html").read_text(encoding="utf-8")
