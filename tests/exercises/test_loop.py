"""Around the loop: solution, and the help of all commands, as a learner uses them."""

import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import catalogue
from tests.children import Child
from tests.patience import PATIENCE
from tests.small_exercise import EXERCISE, OWN_ANSWER, SOLUTION
from webui.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]

ANSWER = Path("answers/ex60_tokens.py")
BROKEN = "def broken(:\n"


@pytest.fixture(autouse=True)
def own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Each learner works in a folder of their own, with a space and an umlaut in its name."""
    folder = tmp_path / "my löve of queues"
    folder.mkdir()
    monkeypatch.chdir(folder)
    return folder


def jobkit(*words: str) -> Result:
    return CliRunner().invoke(main, words, catch_exceptions=False)


def test_the_solution_is_shown_only_after_passing() -> None:
    """Before, the report of the last check and the way to the next hint."""
    said = jobkit("solution", "ex60")
    assert (said.exit_code, said.output.splitlines()[-1]) == (1, f"First: jobkit check {EXERCISE.as_argument}")
    jobkit("start", "ex60")
    ANSWER.write_text(BROKEN, encoding="utf-8")
    jobkit("check")
    said = jobkit("solution")
    assert said.exit_code == 1
    assert said.output.startswith("The solution is shown once all checks pass: 0 of 12 points so far.\n")
    assert "Python cannot read the file" in said.output
    assert said.output.endswith(f"The next hint: jobkit hint {EXERCISE.as_argument}\n")
    assert "class TokenQueue" not in said.output


def test_after_passing_the_solution_and_the_others_can_be_read() -> None:
    """The text itself on standard output, so that it can be piped into a file."""
    progress = Progress.read(Path())
    progress.exercises["ex60_tokens"] = ExerciseProgress(points=0, best=12, possible=12)
    progress.write()
    said = jobkit("solution", "ex60")
    assert (said.exit_code, said.stdout) == (0, SOLUTION)
    assert said.stderr.startswith(
        f"For a solution with a different design: jobkit solution {EXERCISE.as_argument} --other 1"
    )
    assert jobkit("solution", "ex60", "--other", "1").stdout == EXERCISE.list_alternative_solutions()[
        0
    ].read_text(encoding="utf-8")
    assert jobkit("solution", "ex60", "--other", "99").exit_code == 2


def test_after_passing_the_way_goes_on() -> None:
    """To the first exercise that is not done, and after the last one nowhere."""
    ANSWER.parent.mkdir()
    ANSWER.write_text(OWN_ANSWER, encoding="utf-8")
    assert jobkit("check", "ex60").stdout.endswith("Next: jobkit start dead_letters_and_redrive\n")
    progress = Progress.read(Path())
    for one in catalogue():
        progress.of(one.id).best = progress.of(one.id).possible = one.points
    progress.write()
    assert jobkit("check", "ex60").stdout.endswith("All exercises are done.\n")


def test_who_begins_again_is_told_to_go_on() -> None:
    """The first task may be written long since."""
    assert "Implement task 1, then: jobkit check tenants_and_cost" in jobkit("start", "tenants_and_cost").output
    assert jobkit("start", "tenants_and_cost").output.endswith(
        "Continue your work, then: jobkit check tenants_and_cost\n"
    )


def test_a_result_is_kept_although_nobody_reads_it() -> None:
    """`jobkit check ex60 | head -1` closes the pipe after the first line."""
    ANSWER.parent.mkdir()
    ANSWER.write_text(OWN_ANSWER, encoding="utf-8")
    with Child([sys.executable, "-m", "webui.cli", "check", "ex60"], stdout=subprocess.PIPE) as check:
        assert check.stdout is not None
        check.stdout.close()
        check.wait(PATIENCE)
    assert Progress.read(Path()).of("ex60_tokens").best == EXERCISE.points


def test_names_are_shown_whole() -> None:
    """In the table of progress every name can be read, and the columns stand below each other."""
    jobkit("start", "ex60")
    head, *rows, _, _ = jobkit("progress").output.partition("\n\nYour path")[0].splitlines()
    for one in catalogue():
        (row,) = (row for row in rows if row.startswith(f"{one.id} "))
        assert row.index(f" {one.points} ") + len(f" {one.points}") == head.index(" of ") + len(" of")


@pytest.mark.parametrize("name", sorted(main.commands))
def test_the_help_of_every_command_has_an_example(name: str) -> None:
    """One that begins with its own name, so it can be typed as it stands."""
    said = jobkit(name, "--help").output
    assert f"\n  Examples:\n    jobkit {name}" in said
    assert jobkit(name, "--no-such-option").exit_code == 2


def test_help_says_that_this_is_no_sandbox() -> None:
    """Nobody should take the limits for a protection."""
    assert "a sandbox" in " ".join(jobkit("check", "--help").output.split())


def test_list_names_every_exercise() -> None:
    """With its points."""
    assert "ex60_tokens Tokens and zombies, 12 points" in " ".join(jobkit("list").output.split())


@pytest.mark.parametrize("below", ["answers", "answers/lessons", "notes/week 1"])
def test_the_answers_are_found_from_any_folder_below(below, own_folder, monkeypatch):
    jobkit("start", "ex60")
    Path(below).mkdir(parents=True, exist_ok=True)
    monkeypatch.chdir(below)
    assert "How to begin" in jobkit("hint").output
    assert jobkit("start", "tenants_and_cost").exit_code == 0
    assert list(own_folder.rglob("answers")) == [own_folder / "answers"]
    assert (own_folder / "answers/tenants_and_cost.py").exists()


def test_answers_of_a_folders_own_win_and_a_strangers_are_left_alone(own_folder, monkeypatch):
    Path("answers").mkdir()
    Path("answers/survey.txt").touch()
    Path("queues").mkdir()
    monkeypatch.chdir("queues")
    jobkit("start", "ex60")
    Path("ada/answers").mkdir(parents=True)
    monkeypatch.chdir("ada")
    jobkit("start", "tenants_and_cost")
    found = sorted(path.relative_to(own_folder).as_posix() for path in own_folder.rglob("*_*.py"))
    assert found == ["queues/ada/answers/tenants_and_cost.py", "queues/answers/ex60_tokens.py"]


def test_a_changed_view_is_named():
    jobkit("start", "ex60")
    ANSWER.write_text(
        f"{OWN_ANSWER}\n_view = TokenQueue.view\ndef view(self, job):\n    _view(self, job).attempts = 0\n"
        "TokenQueue.view = view\n"
    )
    assert "view changes a frozen record" in jobkit("check", "ex60").output
