"""The learner's project: whose queue it has, what it never overwrites, and its README."""

# ruff: noqa: F811 - imported fixtures

import json
import re
import runpy
import shutil
import subprocess
import sys
from contextlib import closing

import lesson
import pytest
from lesson.cell_errors import LessonError
from lesson.props.your_queue_for_real import project as for_real_project
from lesson.puzzles.your_queue_for_real import worker as worker_puzzle
from lesson.runner import NotebookSession

from exercises.course.progress.built import count_puzzle_rounds_won, digest
from exercises.course.progress.progress_file import Progress, hash_answer
from tests.notebooks.for_real import CELLS, PART_TWO_FOLDER, QUEUE, SOLUTION, STARTER, answer, answers, edited  # noqa: F401
from tests.patience import PATIENCE
from webui.cli.learn.pytest_setup import write_conftest

BETTER = SOLUTION + "# better\n"


def text_of(name):
    return (lesson.Project().folder / name).read_text(encoding="utf-8")


def test_a_commit_waits_for_the_disk_on_macos_too(tmp_path):
    store = runpy.run_path(str(for_real_project.GIVEN / "store.py"))["Store"](str(tmp_path / "queue.db"))
    with closing(store.db) as db:
        assert db.execute("PRAGMA fullfsync").fetchone() == (1,)


def test_without_an_answer_a_stand_in_runs_and_shows_no_solution(answers):
    project = lesson.Project()
    assert project.folder == answers / "my-queue"
    assert "uses a stand-in, which needs jobkit" in project.text
    assert "class JobQueue" not in text_of("my_queue.py")
    assert "appears when you run the puzzle" in project.summary().text


@pytest.mark.slow
def test_the_checks_decide_whether_the_answer_is_finished(answers):
    """It has all of the last task, but its submit returns nothing."""
    path = answers / "your_queue_grows.py"
    path.write_text(edited(QUEUE, "return job.id", "return None"), encoding="utf-8")
    assert "uses a stand-in" in lesson.Project().text


@pytest.mark.slow
@pytest.mark.weekly
def test_an_answer_with_a_module_counts_although_its_races_are_undecided(answers):
    band_of = re.search(r"(?s)def band_of.*?\n\n\n", QUEUE)[0]
    (answers / "bands.py").write_text(band_of.replace(": Job", ""))
    source = edited(QUEUE, band_of, "from bands import band_of\n\n\n")
    (answers / "your_queue_grows.py").write_text(source, encoding="utf-8")
    with lesson.Project().run() as run:
        run.start("server")
    assert run.error is None
    assert "def band_of" in text_of("bands.py")


def test_a_saved_pass_counts_for_exactly_that_text(answers):
    path = answers / "your_queue_grows.py"
    path.write_bytes(QUEUE.encode())
    progress = Progress.read(answers.parent)
    state = progress.exercises["your_queue_grows"] = progress.of("your_queue_grows")
    state.answer = hash_answer(QUEUE.encode())
    state.passed = True
    progress.write()
    assert "`my_queue.py` is your queue from part two." in lesson.Project().text


def test_a_changed_answer_is_brought_in_only_if_it_passes(answer):
    assert "`my_queue.py` is your queue from part two." in lesson.Project().text
    assert "jobqueue" not in text_of("my_queue.py")
    answer.write_text(QUEUE + "# new\n", encoding="utf-8")
    assert "# new" in text_of("my_queue.py")
    answer.write_text(QUEUE + "# unfinished\n", encoding="utf-8")
    assert "hasn't passed its checks, so `my_queue.py` wasn't updated" in lesson.Project().text
    assert "# new" in text_of("my_queue.py")


def test_an_answers_own_modules_come_along(answer):
    answer.with_name("bands.py").write_text("import jobqueue as kit\nCLOCK = kit.ManualClock\n")
    answer.with_name("unused.py").write_text("")
    answer.write_text(QUEUE + "import bands\n", encoding="utf-8")
    assert text_of("bands.py") == "import clocks as kit\nCLOCK = kit.ManualClock\n"
    assert not (lesson.Project().folder / "unused.py").exists()

    (lesson.Project().folder / "bands.py").write_text("# mine")
    answer.write_text(QUEUE + "from bands import NEW\n", encoding="utf-8")
    assert "NEW" not in text_of("my_queue.py")

    answer.with_name("store.py").write_text("")
    answer.write_text(QUEUE + "import store\n", encoding="utf-8")
    with pytest.raises(LessonError, match=r"imports `store\.py`, but the project needs that name"):
        lesson.Project()


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", ["my_queue.py", "server.py", "README.md"])
@pytest.mark.parametrize("digests", ["as written", "damaged"])
def test_an_edited_file_stays_until_it_is_deleted(answer, name, digests):
    folder = lesson.Project().folder
    (folder / name).write_text("mine")
    if digests == "damaged":
        (folder / ".written.json").write_text("[1")
    answer.write_text(QUEUE + "# new\n", encoding="utf-8")
    assert re.search(f"edited `{name}`", lesson.Project().text)
    assert text_of(name) == "mine"
    (folder / name).unlink()
    assert text_of(name) != "mine"


@pytest.mark.parametrize(
    ("record", "rounds"),
    [
        ({"solved": digest("mine")}, 7),
        ({"solved": digest("mine"), "solved_eight": digest("mine")}, 8),
        ({"solved": digest("mine"), "solved_eight": digest("another")}, 7),
        ({"solved": digest("another"), "solved_eight": digest("another")}, 0),
        ([1], 0),
    ],
)
def test_a_pass_claims_only_the_rounds_that_this_worker_played(tmp_path, record, rounds):
    (tmp_path / "worker.py").write_text("mine")
    (tmp_path / ".written.json").write_text(json.dumps(record))
    assert count_puzzle_rounds_won(tmp_path) == rounds


def test_the_puzzles_cell_is_the_starter():
    assert for_real_project.build_starter_code() == STARTER


def save(cell):
    return lesson.Project().save_worker(cell)


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
def test_the_cell_replaces_what_it_wrote_itself():
    for cell in [STARTER, SOLUTION, BETTER, SOLUTION]:
        assert save(cell) == ""
        assert text_of("worker.py") == cell
    assert "was saved as `worker.backup-1.py`" in save(STARTER)
    assert (text_of("worker.py"), text_of("worker.backup-1.py")) == (STARTER, SOLUTION)


@pytest.mark.usefixtures("answer")
def test_a_worker_that_was_edited_outside_stays():
    save(STARTER)
    (lesson.Project().folder / "worker.py").write_text(SOLUTION)
    assert "so the rounds run that file" in save(STARTER)
    with pytest.raises(LessonError, match="nothing was saved or run"):
        save(BETTER)
    assert text_of("worker.py") == SOLUTION
    assert save(SOLUTION) == save(BETTER) == ""


@pytest.mark.usefixtures("answer")
def test_a_fresh_copy_of_the_lesson_loses_no_earlier_worker():
    save(SOLUTION)
    for_real_project._saved_by_this_kernel.clear()
    assert "so the rounds run that file" in save(STARTER)
    assert text_of("worker.py") == SOLUTION
    assert "was saved as `worker.backup-1.py`" in save(BETTER)
    assert text_of("worker.backup-1.py") == SOLUTION


@pytest.mark.parametrize(("place", "words"), [("browser", "jobkit lab"), ("no folder", "can't be written")])
def test_where_it_cant_run_it_says_so_once_and_no_cell_fails(answers, monkeypatch, place, words):
    monkeypatch.setattr(for_real_project, "IN_BROWSER", place == "browser")
    if place == "no folder":
        (answers / "my-queue").write_text("")
    session = NotebookSession()
    for cell, source in CELLS.items():
        if cell != "worker":
            session.run(f"real {cell}", source)  # under another id, or the recording would answer
    assert session.failed == {}
    assert [cell for cell in session.shown if words in session.text(cell)] == ["real new-project"]
    assert "Your run" not in session.text("real restart-reveal")
    assert worker_puzzle.worker("", STARTER).text.startswith("Skipped.")
    assert not (answers / "my-queue").is_dir()


@pytest.mark.slow
def test_pytest_leaves_the_project_out_unless_it_is_named(answers, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # they only slow it down
    lesson.Project()
    write_conftest(answers)

    def collected(path):
        command = [sys.executable, "-m", "pytest", "--collect-only", "-q", path]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=PATIENCE).stdout

    assert "no tests collected" in collected("answers")
    assert "1 test collected" in collected("answers/my-queue")


@pytest.mark.usefixtures("answer")
def test_a_file_waits_only_for_an_edit_of_an_older_version(monkeypatch):
    folder = lesson.Project().folder
    (folder / "serving.py").write_text("# mine")
    given = for_real_project.read_project_template_files()
    monkeypatch.setattr(for_real_project, "read_project_template_files", lambda: given)
    given["server.py"] = "# second"
    assert text_of("server.py") == "# second"
    given["server.py"] = given["serving.py"] = "# third"
    assert text_of("server.py") == "# second"
    (folder / "server.py").unlink()
    assert text_of("server.py") == "# third"


@pytest.mark.skipif(shutil.which("git") is None, reason="needs git")
@pytest.mark.usefixtures("answer")
def test_git_stages_the_code_but_no_secret_and_no_database():
    folder = lesson.Project().folder
    (folder / "uv.lock").touch()
    code = {path.name for path in folder.iterdir()}
    for server in "queue", "bank":
        for suffix in "sock", "lock", "db", "db-wal", "db-shm", "db-journal":
            (folder / f"{server}.{suffix}").touch()

    subprocess.run(["git", "init", "--quiet"], cwd=folder, check=True)
    command = ["git", "ls-files", "--others", "--exclude-per-directory=.gitignore"]
    assert set(subprocess.check_output(command, cwd=folder, text=True).split()) == code


@pytest.mark.parametrize(
    ("own", "gets_advice"),
    [(b"", True), (b"notes.txt\n# *.sock\n", True), (b"notes.txt\r\n*.sock \r\n", False)],
)
@pytest.mark.usefixtures("answer")
def test_a_learners_gitignore_stays_and_gets_advice_if_it_lacks_the_secret(own, gets_advice):
    path = lesson.Project().folder / ".gitignore"
    path.write_bytes(own)
    project = lesson.Project()
    assert (path.read_bytes(), project.edited) == (own, [])
    assert ("Add the line `*.sock`" in project.text) == gets_advice
    assert ("Add the line `*.sock`" in project.summary().text) == gets_advice
