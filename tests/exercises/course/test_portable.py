"""Progress that travels: the best of both, all or nothing."""

import json
import re
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from exercises.course.progress.exercise_progress import MAX_HINT_COUNTS, ExerciseProgress
from exercises.course.progress.portable import MAX_EXERCISES, MergeResult, import_progress
from exercises.course.progress.progress_file import VERSION, Progress
from webui.cli import main

pytestmark = pytest.mark.slow

MINE = ExerciseProgress(points=39, best=39, possible=39, passed=True, answer="here", hints={"late in here": 3})
THEIRS = ExerciseProgress(
    points=5, best=20, possible=39, answer="there", hints={"late in here": 2, "early in there": 4}
)
FILE = Path("elsewhere.json")


@pytest.fixture(autouse=True)
def own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each learner works in a folder of their own."""
    monkeypatch.chdir(tmp_path)


def jobkit(*words: str) -> Result:
    return CliRunner().invoke(main, words, catch_exceptions=False)


def reached(last: str | None = None, **exercises: ExerciseProgress) -> None:
    """Write down what was reached here."""
    progress = Progress.read(Path())
    progress.last, progress.exercises = last, exercises
    progress.write()


def saved(**exercises) -> dict[str, Any]:
    exercises = {
        name: asdict(one) if isinstance(one, ExerciseProgress) else one for name, one in exercises.items()
    }
    return {"version": VERSION, "last": None, "exercises": exercises}


def elsewhere(content) -> None:
    FILE.write_text(content if isinstance(content, str) else json.dumps(content), encoding="utf-8")


def test_progress_goes_out_and_comes_back_whole() -> None:
    """What one folder exports, an empty one takes in, with hints and the last exercise."""
    reached("ex60_tokens", ex60_tokens=THEIRS)
    before = Path("answers/progress.json").read_bytes()
    assert f"Written: {FILE}" in jobkit("progress", "--export", str(FILE)).output
    Path("answers/progress.json").unlink()
    said = jobkit("progress", "--import", str(FILE))
    assert said.output.startswith(f"Imported from {FILE}: 1 new, 0 better, 0 as before.\n")
    assert Path("answers/progress.json").read_bytes() == before


def test_of_two_results_the_better_counts_and_nothing_is_lost() -> None:
    """What the last check found here stays, as it speaks of the file here; hints of both are counted."""
    reached("ex60_tokens", ex60_tokens=MINE, ex61_backoff=THEIRS)
    elsewhere(saved(ex60_tokens=THEIRS, ex61_backoff=MINE, ex99_unknown=THEIRS))
    said = jobkit("progress", "--import", str(FILE))
    assert "1 new, 1 better, 1 as before." in said.output
    found = Progress.read(Path())
    assert found.last == "ex60_tokens"
    first, second, third = (found.exercises[name] for name in ("ex60_tokens", "ex61_backoff", "ex99_unknown"))
    assert (first.best, first.points, first.answer, first.passed) == (39, 39, "here", True)
    assert first.hints == {"late in here": 3, "early in there": 4}
    assert (second.best, second.points, second.answer) == (39, 5, "there")
    assert third == THEIRS


def test_each_exercise_mission_and_lesson_is_called_new_better_or_the_same():
    progress = Progress.read(Path())
    progress.exercises = {"ex60_tokens": replace(THEIRS)}
    progress.missions = {"shorter": 5, "equal": 5}
    progress.course.finished = ["start_here"]
    missions = {"shorter": 4, "equal": 5, "unwon": 9}
    course = {"finished": ["start_here", "life_of_a_job"]}
    elsewhere(saved(ex59_other=MINE, ex60_tokens=THEIRS) | {"missions": missions, "course": course})

    assert import_progress(progress, FILE) == MergeResult(
        new=("ex59_other", "unwon", "lesson life_of_a_job"), better=("shorter",), same=("ex60_tokens", "equal")
    )
    assert (progress.missions, progress.course.finished) == (missions, ["start_here", "life_of_a_job"])


@pytest.mark.parametrize("is_done_here", [True, False])
def test_a_pass_and_paying_once_count_on_whichever_machine_they_happened(is_done_here):
    done = ExerciseProgress(best=30, possible=39, has_passed=True, has_paid_once=True)
    here, there = (done, ExerciseProgress()) if is_done_here else (ExerciseProgress(), done)
    elsewhere(saved(your_own_queue=there))
    progress = Progress.read(Path())
    progress.exercises["your_own_queue"] = replace(here)
    import_progress(progress, FILE)
    assert progress.of("your_own_queue") == done


def test_an_import_adds_no_more_hints_than_the_file_can_hold():
    """With one more, the next read would ignore them all."""
    hints = {f"mistake {number}": 2 for number in range(MAX_HINT_COUNTS)}
    reached(ex60_tokens=ExerciseProgress(hints=hints))
    elsewhere(saved(ex60_tokens=ExerciseProgress(hints={"another": 2, "mistake 0": 3})))
    jobkit("progress", "--import", str(FILE))
    assert Progress.read(Path()).of("ex60_tokens").hints == hints | {"mistake 0": 3}


@pytest.mark.parametrize(("count", "exit_code"), [(MAX_EXERCISES, 0), (MAX_EXERCISES + 1, 2)])
def test_a_file_can_have_a_thousand_exercises(count, exit_code):
    elsewhere(saved(**{f"ex51_own_{number}": THEIRS for number in range(count)}))
    assert jobkit("progress", "--import", str(FILE)).exit_code == exit_code


def test_taking_in_twice_changes_nothing_more() -> None:
    """The best of both is the same whichever way it is asked."""
    reached(ex60_tokens=THEIRS)
    elsewhere(saved(ex60_tokens=MINE))
    jobkit("progress", "--import", str(FILE))
    once = Path("answers/progress.json").read_bytes()
    jobkit("progress", "--import", str(FILE))
    assert Path("answers/progress.json").read_bytes() == once


@pytest.mark.parametrize(
    ("content", "says"),
    [
        ("", "isn't a progress file from jobkit"),
        ("{", "isn't a progress file from jobkit"),
        ("[" * 100_000, "isn't a progress file from jobkit"),
        ("\0\0", "isn't a progress file from jobkit"),
        ([], "it has no version"),
        ({"version": VERSION, "last": None}, "Problem: exercises."),
        ({**saved(), "version": VERSION + 1}, "comes from a newer jobkit"),
        (saved(ex60_tokens={**asdict(THEIRS), "points": -1}), "Problem: points of ex60_tokens."),
        (saved(ex60_tokens={**asdict(THEIRS), "hints": {"a": "b"}}), "Problem: hints of ex60_tokens."),
        (saved(ex60_tokens={**asdict(THEIRS), "best": 40}), "Problem: 40 of 39 points of ex60_tokens."),
        (saved(ex60_tokens=ExerciseProgress(best=1)), "Problem: 1 of 0 points of ex60_tokens."),
        (
            saved(ex60_tokens={**asdict(THEIRS), "points": 21}),
            "the latest result of ex60_tokens is higher than its best result",
        ),
        (saved(**{"../../etc/passwd": THEIRS}), "Problem: the name '../../etc/passwd'."),
        (saved(**{"ex60\x1b[2J": THEIRS}), r"Problem: the name 'ex60\x1b[2J'."),
        ({**saved(ex60_tokens=MINE), "last": "x\n"}, r"Problem: the name 'x\n'."),
    ],
    ids=lambda one: re.sub(r"\W+", " ", str(one))[:40],  # mutmut can't select an id with a backslash
)
def test_a_broken_or_made_up_file_is_refused_whole(content, says: str) -> None:
    """One line, code 2, and what is here stays byte for byte."""
    reached("ex60_tokens", ex60_tokens=THEIRS)
    before = Path("answers/progress.json").read_bytes()
    elsewhere(content)
    said = jobkit("progress", "--import", str(FILE))
    assert said.exit_code == 2
    assert len(said.output.splitlines()) == 1
    assert says in said.output
    assert "\x1b" not in said.output
    assert Path("answers/progress.json").read_bytes() == before


def test_a_file_that_is_not_there_or_a_folder_is_refused() -> None:
    """Nothing is made of it."""
    Path("folder").mkdir()
    for name in ("nowhere.json", "folder"):
        said = jobkit("progress", "--import", name)
        assert (said.exit_code, said.output) == (2, f"Error: There is no file {name}.\n")
    assert not Path("answers").exists()


def test_an_export_writes_over_nothing() -> None:
    """Neither over a file, nor where there is no progress yet."""
    said = jobkit("progress", "--export", str(FILE))
    assert (said.exit_code, FILE.exists()) == (2, False)
    reached(ex60_tokens=MINE)
    FILE.write_text("mine", encoding="utf-8")
    said = jobkit("progress", "--export", str(FILE))
    assert (said.exit_code, said.output) == (
        2,
        f"Error: {FILE} already exists. Choose another name.\n",
    )
    assert FILE.read_text(encoding="utf-8") == "mine"


def test_a_damaged_file_here_is_kept_when_another_is_taken_in() -> None:
    """It may be all that the learner has."""
    Path("answers").mkdir()
    Path("answers/progress.json").write_text("{", encoding="utf-8")
    elsewhere(saved(ex60_tokens=MINE))
    said = jobkit("progress", "--import", str(FILE))
    assert said.exit_code == 0
    assert Path("answers/progress.broken-1.json").read_text(encoding="utf-8") == "{"
    assert Progress.read(Path()).exercises["ex60_tokens"].best == 39
