"""`jobkit grade` over a whole class: right and wrong answers, hostile ones, and a grader that breaks."""

import ast
import json
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from exercises.classroom.downloads.download import read_download
from exercises.classroom.downloads.file_names import NameReader
from exercises.classroom.grading import worker_pool
from exercises.classroom.grading.class_run import NOT_REACHED, ClassRun
from exercises.classroom.grading.similarity import SimilarityGroup, SubmittedAnswer, find_similar_answers
from exercises.classroom.grading.worker_pool import WorkerPool
from exercises.classroom.owners.submissions import sort_download_by_learner
from exercises.grader.judging import catalogue
from tests.exercises.classroom.classes import RIGHT, list_isolation_options, table_in
from tests.patience import PATIENCE
from tests.small_exercise import EXERCISE, OWN_ANSWER
from tests.systems import needs_symlinks
from webui.cli.teach.grade import grade

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]

ROOT = Path(__file__).parents[3]
EXERCISES = {EXERCISE.id: EXERCISE}
# A grader that breaks in the learner's way: named by the file, it ends, hangs, or gives a grade.
FAKE = """
import json, os, signal, sys, time
asked = json.load(sys.stdin)
who = asked["file"].partition("_")[0]
checks = []
if who.startswith("open") and (who == "open" or asked["patience"] < 4):
    checks = [{"name": "order", "task": 1, "promise": "P.", "verdict": "inconclusive", "earned": 0, "points": 6,
               "finding": ["No time."]}]
if who == "crash":
    os._exit(3)
if who == "still":
    os.kill(os.getpid(), signal.SIGSTOP)
if who == "noise":
    print("{")
    sys.exit()
if who == "ctrlc":
    until = time.monotonic() + 20
    while not os.path.exists(sys.argv[1]):
        assert time.monotonic() < until
        time.sleep(0.01)
    os.kill(os.getppid(), signal.SIGINT)
if who in {"hang", "ctrlc"}:
    time.sleep(60)
print(json.dumps({"exercise": "ex60_tokens", "title": "T", "file": asked["file"], "points": 1, "possible": 12,
  "passed": False, "problem": "", "misconception": "", "checks": checks, "report": []}))
"""
FAKE_COMMAND = (sys.executable, "-c", FAKE)


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder for submissions, with a space and an umlaut in its name, beside where the teacher works."""
    folder = tmp_path / "löve of queues" / "handed in"
    folder.mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    return folder


def grade_as_typed(*words: object) -> Result:
    return CliRunner().invoke(grade, [str(word) for word in words], catch_exceptions=False)


def jobkit_grade(*words: object) -> Result:
    return grade_as_typed(*words, *list_isolation_options())


def a_run(folder: Path, pool: WorkerPool, *learners: str) -> ClassRun:
    for learner in learners:
        (folder / f"{learner}_ex60.py").touch()
    found = sort_download_by_learner(read_download(folder), [EXERCISE])
    return ClassRun(found, EXERCISES, pool)


def list_problems(run):
    return {
        record.label: record.problems[0].problem for record in run.build_course().records if record.problems
    }


def test_a_class_is_graded_and_written_down_the_same_each_time(folder: Path) -> None:
    """A right answer, one that Python cannot read, one that never ends; in any number of processes the same."""
    (folder / "ada").mkdir()
    (folder / "ada" / "ex60_tokens.py").write_text(OWN_ANSWER, encoding="utf-8")
    (folder / "Böb_ex60.py").write_text("def broken(:\n", encoding="utf-8")
    (folder / "cy_ex60.ipynb").write_text(json.dumps({"cells": []}), encoding="utf-8")
    (folder / "eve_ex60.py").write_text("import time\ntime.sleep(1000)\n", encoding="utf-8")
    (folder / "notes.txt").touch()
    Path("class.txt").write_text("Ada\nZoe\n", encoding="utf-8")
    options = ("--only", "ex60", "--roster", "class.txt", "--seed", 7)
    said = jobkit_grade(folder, *options, "--jobs", 2)
    assert said.exit_code == 1
    assert "No grade: cy_ex60.ipynb: No cell of the notebook defines TokenQueue.\n" in said.output
    assert (
        "Recognized: 4 submissions from 4 students.\n"
        "  not graded: notes.txt: it's neither a Python file nor a notebook\n" in said.output
    )
    assert "\nAda    12 of 12    ex60 12/12\n" in said.output
    assert "3 of 4 graded by the checks. Review what" in said.output
    out = folder.with_name("handed in-grades")
    written = {path.relative_to(out).as_posix(): path.read_bytes() for path in out.rglob("*") if path.is_file()}
    assert written.pop(".written.json")  # it has the workbook's hash
    ada = json.loads(written["learners/ada.json"])
    assert (ada["points"], ada["grades"][0]["file"]) == (12, "ada/ex60_tokens.py")
    assert "didn't return within" in str(json.loads(written["learners/eve.json"])["grades"][0]["report"])
    assert {"grades.csv", "junit.xml", "learners/Böb.html", "gradescope/eve/results.json"} <= set(written)
    assert {Path(name).suffix for name in written} == {".csv", ".html", ".json", ".output", ".xlsx", ".xml"}
    assert "\nZoe,0,12,,,,,,,,,,\n" in written["grades.csv"].decode()
    assert written["grades.csv"].startswith(b"learner,")
    assert "No answer from:</strong> Zoe<" in written["class.html"].decode()
    again = jobkit_grade(folder, *options, "--jobs", 1, "--out", "again")
    assert again.exit_code == 1
    assert written.pop("grades.xlsx")  # a workbook notes when it was made
    assert {
        path.relative_to("again").as_posix(): path.read_bytes()
        for path in Path("again").rglob("*")
        if path.is_file() and path.name not in {"grades.xlsx", ".written.json"}
    } == written


def test_a_grader_that_breaks_costs_only_its_own_submission(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Crash, hang and nonsense each are a problem by name; all the others have their grades."""
    monkeypatch.setattr(worker_pool, "COMMAND", FAKE_COMMAND)
    run = a_run(folder, WorkerPool(EXERCISES, most_seconds=3.0), "ada", "crash", "hang", "noise", "zoe")
    run.go(5, lambda _: None)
    assert [record.learner for record in run.build_course().records] == ["ada", "crash", "hang", "noise", "zoe"]
    assert list_problems(run) == {
        "crash": "The grader itself failed: exit code 3: ",
        "hang": "The grader gave no result within 3 s.",
        "noise": "The grader itself failed: its grade cannot be read",
    }
    assert not run.stopped


@pytest.mark.skipif(not hasattr(os, "waitid"), reason="the system doesn't tell that a process stands still")
def test_an_answer_that_stops_its_grader_keeps_nobody_waiting(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It is noticed at once, not after the minutes that a grader has."""
    monkeypatch.setattr(worker_pool, "COMMAND", FAKE_COMMAND)
    run = a_run(folder, WorkerPool(EXERCISES), "still")
    run.go(1, lambda _: None)
    assert list_problems(run) == {"still": "The grader itself failed: the answer stopped its process"}


def test_what_stays_undecided_is_no_silent_zero(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It is run once more at the end; what stays open has a column, a line, a place on the page, and exit 1."""
    monkeypatch.setattr(worker_pool, "COMMAND", FAKE_COMMAND)
    for learner in ("open", "openfirst", "ada"):
        (folder / f"{learner}_ex60.py").touch()
    said = grade_as_typed(folder, "--jobs", 2, "--no-isolation")
    words = "open_ex60.py: 6 of 12 points undecided (order): No time."
    assert said.exit_code == 1
    assert f"Undecided: {words}\n" in said.output
    assert said.output.count("Undecided") == 1
    out = folder.with_name("handed in-grades")
    assert f"open,1,12,,1,,{words},,,,,,\nopenfirst,1,12,1,1,,,,,,,,\n" in (out / "grades.csv").read_text(
        encoding="utf-8"
    )
    assert "6 of 12 points undecided" in (out / "learners" / "open.html").read_text(encoding="utf-8")


def test_ctrl_c_leaves_what_is_done(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The rest is named as not reached, in the records too, and no grader process stays."""
    monkeypatch.setattr(worker_pool, "COMMAND", FAKE_COMMAND)
    run = a_run(folder, WorkerPool(EXERCISES), "ada", "hang")

    def ctrl_c(_: object) -> None:
        raise KeyboardInterrupt

    run.go(2, ctrl_c)
    assert run.stopped
    assert list_problems(run) == {"hang": NOT_REACHED}
    assert [record.points for record in run.build_course().records] == [1, 0]


@pytest.mark.skipif(os.name == "nt", reason="Windows has no SIGINT for one process")
def test_the_command_ends_at_ctrl_c_with_a_summary(folder: Path) -> None:
    """The signal itself, sent while one grader is at work: code 130, and no traceback."""
    (folder / "ada_ex60.py").touch()
    (folder / "ctrlc_ex60.py").touch()
    code = (
        # Who runs the tests in the background has Ctrl-C ignored, and so would what they start.
        "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
        "from exercises.classroom.grading import worker_pool\n"
        f"worker_pool.COMMAND = {(*FAKE_COMMAND, f'{folder}-first')!r}\n"
        # The progress bar's first step shows that the first grade has arrived.
        "import click._termui_impl, pathlib\n"
        f"click._termui_impl.ProgressBar.update = lambda *_: pathlib.Path({f'{folder}-first'!r}).touch()\n"
        "from webui.cli.teach.grade import grade\n"
        f"grade([{str(folder)!r}, '--jobs', '2', '--no-isolation'])\n"
    )
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONUTF8": "1"}
    ended = subprocess.run(
        [sys.executable, "-c", code],
        env=environment,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert ended.returncode == 130
    assert "Stopped. 1 of 2 graded" in ended.stdout
    assert "Traceback" not in ended.stdout + ended.stderr


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (("nowhere",), "Error: There is no folder nowhere."),
        (("empty",), "Error: No submission in empty was recognized."),
        (
            ("full", "--out", "full"),
            "Error: full already contains other files. Choose an empty or new folder with --out.",
        ),
        (("full", "--only", "zebra"), "Error: There is no exercise 'zebra'."),
    ],
)
def test_a_mistake_is_answered_in_one_line(folder: Path, words: tuple[str, ...], says: str) -> None:
    """Exit code 2, what is wrong, and nothing written."""
    del folder
    Path("empty").mkdir()
    Path("full").mkdir()
    Path("full/ada_ex60.py").touch()
    said = jobkit_grade(*words)
    assert said.exit_code == 2
    assert said.output.splitlines()[-1].startswith(says)
    assert sorted(path.name for path in Path().rglob("*.*")) == ["ada_ex60.py"]


def test_every_exercise_can_be_graded() -> None:
    """The names by which submissions are recognised are different for each exercise."""
    ids = [exercise.id for exercise in catalogue.catalogue()]
    assert [NameReader(ids).file(f"{name}.py").exercises for name in ids] == [(name,) for name in ids]


def test_a_copy_of_the_solution_is_no_silent_zero(folder: Path) -> None:
    """The teacher reads why it has no grade."""
    (folder / "ada_ex60.py").write_text(EXERCISE.text("solution.py"), encoding="utf-8")
    result = jobkit_grade(folder)
    assert result.exit_code == 1
    assert "No grade: ada_ex60.py: This is the exercise's solution" in result.output


SPY = """
import os, pathlib, socket
def fails(act):
    try:
        act()
    except OSError:
        return True
    return False
pathlib.Path("scratch.txt").write_text("allowed")
IS_ISOLATED = [
    fails(pathlib.Path({classmate!r}).read_text),
    fails(lambda: pathlib.Path(os.__file__).open("a").close()),
    fails(lambda: socket.create_connection(("127.0.0.1", {port})).close()),
    "GRADEBOOK_PASSWORD" not in os.environ,
]
"""


def test_an_isolated_answer_reaches_no_classmate_network_or_environment(folder, monkeypatch):
    """The spy's answer is right only if all four are out of reach; without isolation it isn't."""
    if (obstacle := WorkerPool({}).obstacle) and not (os.environ.get("CI") and sys.platform == "linux"):
        pytest.skip(obstacle)
    monkeypatch.setenv("GRADEBOOK_PASSWORD", "secret")
    (folder / "bo_ex60.py").write_text(RIGHT, encoding="utf-8")
    with socket.create_server(("127.0.0.1", 0)) as server:
        spy = SPY.format(classmate=str(folder / "bo_ex60.py"), port=server.getsockname()[1])
        answer = spy + RIGHT.replace('"J"', '("J" if all(IS_ISOLATED) else str(IS_ISOLATED[::2]))')
        (folder / "spy_ex60.py").write_text(answer, encoding="utf-8")
        inside, outside = jobkit_grade(folder), jobkit_grade(folder, "--no-isolation", "--out", "outside")
    assert "Students' code runs isolated by bubblewrap" in inside.output
    assert "\nspy    12 of 12" in inside.output
    assert "with your permissions, and isn't isolated." in outside.output
    assert "[False, False]" in Path("outside/learners/spy.json").read_text(encoding="utf-8")


@needs_symlinks
def test_a_python_behind_links_is_isolated_too(tmp_path, monkeypatch):
    if obstacle := WorkerPool({}).obstacle:
        pytest.skip(obstacle)
    (tmp_path / "python3").symlink_to(sys.executable)
    (tmp_path / "python").symlink_to("python3")
    monkeypatch.setattr(sys, "executable", str(tmp_path / "python"))
    monkeypatch.setattr(worker_pool, "COMMAND", (sys.executable, *worker_pool.COMMAND[1:]))
    assert WorkerPool({}).obstacle == ""


@pytest.mark.parametrize("bwrap", ["missing", "broken"])
def test_without_a_sandbox_nothing_runs_unless_the_teacher_says_so(folder, tmp_path, monkeypatch, bwrap):
    monkeypatch.setenv("PATH", str(tmp_path))
    if bwrap == "broken":
        (tmp_path / "bwrap").write_text(f"#!/bin/sh\necho {'no namespaces ' * 50} >&2\nexit 1\n")
        (tmp_path / "bwrap").chmod(0o755)
    mark = tmp_path / "has run"
    (folder / "ada_ex60.py").write_text(f"open({str(mark)!r}, 'w').close()\n{RIGHT}", encoding="utf-8")

    refused = grade_as_typed(folder, "--out", "out")
    assert (refused.exit_code, "add --no-isolation" in refused.output) == (2, True)
    assert not mark.exists()
    assert not Path("out").exists()
    assert grade_as_typed(folder, "--dry-run").exit_code == 0

    assert grade_as_typed(folder, "--no-isolation").exit_code == 0
    assert mark.exists()


def test_the_teachers_server_stops_only_an_exercise_that_needs_it(folder, monkeypatch):
    if list_isolation_options():
        pytest.skip("there is no sandbox")
    monkeypatch.setenv("JOBKIT_PG_DSN", f"postgresql:///none?host={folder}")
    (folder / "ada_ex60.py").write_text(RIGHT, encoding="utf-8")
    assert grade_as_typed(folder).exit_code == 0

    (folder / "ada_skip_locked.py").write_text("def claim(): ...", encoding="utf-8")
    refused = grade_as_typed(folder)
    assert refused.exit_code == 2
    assert re.search("skip_locked needs the server in JOBKIT_PG_DSN.*--no-isolation", refused.output)


def test_an_answer_without_isolation_gets_none_of_the_teachers_variables(folder, tmp_path, monkeypatch):
    for name in "GRADEBOOK_PASSWORD", "JOBKIT_PG_DSN", "HOME", "PATH":
        monkeypatch.setenv(name, str(tmp_path / "teacher-only"))
    seen = tmp_path / "seen"
    spy = f"import os, pathlib\npathlib.Path({str(seen)!r}).write_text(ascii(dict(os.environ)))\n"
    (folder / "ada_ex60.py").write_text(spy + RIGHT, encoding="utf-8")
    monkeypatch.setattr("site.USER_BASE", str(tmp_path / "packages"))
    assert grade_as_typed(folder, "--no-isolation").exit_code == 0
    assert "teacher-only" not in seen.read_text()


def disguised(source):
    """Rename every name of the author's, reverse the methods, and add junk to each and below."""
    tree = ast.parse(source)
    for node in ast.walk(tree):
        for field in ("id", "arg", "attr", "name"):
            if isinstance(name := getattr(node, field, None), str):
                setattr(node, field, f"my_{name}")
        if isinstance(node, ast.ClassDef):
            node.body.reverse()
    for node in [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]:
        node.body[-1:-1] = ast.parse("unused = [n * 3 for n in range(7)]").body
    return f"{ast.unparse(tree)}\ndef junk(a, b):\n    return {{k: a ** b for k in b}}\n"


@pytest.mark.parametrize("exercise", catalogue.catalogue(), ids=lambda one: one.short)
def test_a_disguised_copy_of_the_kits_solution_is_noticed_and_a_starter_is_not(exercise):
    starter = exercise.text("starter.py")
    answers = [
        SubmittedAnswer(("ada",), disguised(exercise.text("solution.py"))),
        *(SubmittedAnswer((n,), starter) for n in "bc"),
    ]
    assert find_similar_answers(exercise, answers).whose == {"ada": "the exercise's solution"}


def test_a_disguised_copy_of_a_classmate_is_noticed_and_a_group_is_no_copy():
    mine = [SubmittedAnswer(("ada", "al"), RIGHT), SubmittedAnswer(("cy",), EXERCISE.text("solution.py"))]
    assert find_similar_answers(EXERCISE, mine).whose == {"cy": "the exercise's solution"}
    assert find_similar_answers(EXERCISE, mine).groups == [SimilarityGroup(("cy",), has_the_kits=True)]
    found = find_similar_answers(EXERCISE, [*mine, SubmittedAnswer(("bo",), disguised(RIGHT))])
    assert found.whose == {"ada": "bo", "al": "bo", "bo": "ada, al", "cy": "the exercise's solution"}
    assert found.groups == [
        SimilarityGroup(("ada", "al", "bo"), has_the_kits=False),
        SimilarityGroup(("cy",), has_the_kits=True),
    ]


def test_a_similar_answer_keeps_its_points_and_only_the_teacher_reads_of_it(folder):
    for name in ("ada", "bo"):
        (folder / f"{name}_ex60.py").write_text(RIGHT, encoding="utf-8")
    said, out = jobkit_grade(folder), folder.with_name("handed in-grades")
    assert (said.exit_code, re.findall("Similar.*", said.output)) == (0, ["Similar: ex60: ada, bo"])
    assert (out / "class.html").read_text(encoding="utf-8").count("each other") == 1
    assert [(row["points"], row["similar to"]) for row in table_in(out / "grades.csv")] == [
        ("12", "ex60: bo"),
        ("12", "ex60: ada"),
    ]
    assert not [path for path in out.glob("*/ada*.*") if re.search(r"\bbo\b", path.read_text(encoding="utf-8"))]
