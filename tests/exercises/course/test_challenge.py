"""The clock of a challenge: started on request, shown with each check, and nothing depends on it."""

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path, PurePath

import pytest
from click.testing import CliRunner, Result

from exercises.course.progress import challenge, rehearsals
from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import Exercise, find
from exercises.grader.judging.records import CheckResult, Diagnosis, Verdict
from exercises.grader.judging.records import Result as Found
from exercises.grader.lines import Line
from exercises.grader.reports import interview
from tests.exercises.graded_answers import replace_grading
from webui.cli import main

pytestmark = pytest.mark.slow

JOBKIT = main
CODING_ROUND = find("coding_round")
ANSWER = Path("answers/coding_round.py")
MINE = CODING_ROUND.text("solution.py").replace("class JobQueue", "class Mine:\n    x = 1\n\n\nclass JobQueue")
BEGAN = 1_000_000


class Clock:
    """The time of day, as far as the commands know it."""

    def __init__(self) -> None:
        self.now = float(BEGAN)

    def time(self) -> float:
        """Tell it."""
        return self.now

    def set_minutes(self, minutes: float) -> None:
        """So many minutes after the beginning."""
        self.now = BEGAN + 60 * minutes


def found(exercise: Exercise, text: bytes, path: PurePath) -> Found:
    """What the grader finds, without asking it: MINE passes, and in everything else no task is begun."""
    verdict = Verdict.PASS if text.splitlines() == MINE.encode().splitlines() else Verdict.NOT_ATTEMPTED
    results = (CheckResult(one.name, one.task, one.points, one.promise, verdict) for one in exercise.checks)
    return Found(exercise.id, str(path), tuple(results))


@pytest.fixture
def clock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Clock:
    """A folder of one's own, and a clock that stands still."""
    monkeypatch.chdir(tmp_path)
    shown = Clock()
    monkeypatch.setattr(rehearsals, "time", shown)
    replace_grading(monkeypatch, found)
    monkeypatch.setattr(interview, "measure_steps_per_poll", lambda *_: ({}, "Not measured."))
    return shown


def jobkit(*words: str) -> Result:
    return CliRunner().invoke(JOBKIT, words, catch_exceptions=False)


def last(*words: str) -> str:
    """The last line of a command's output."""
    return jobkit(*words).output.splitlines()[-1]


def answer(text: str) -> None:
    ANSWER.write_text(text, encoding="utf-8")


def test_each_check_says_how_the_time_stands(clock: Clock) -> None:
    """A pass stops the clock, and a later check does not begin it anew."""
    assert last("start", "coding_round", "--clock") == "Timer: 0 of 45 minutes used."
    clock.set_minutes(12.9)
    assert last("check", "coding_round") == "Timer: 12 of 45 minutes used."
    answer(MINE)
    clock.set_minutes(44.5)
    done = "Timer: you finished in 44 of 45 minutes."
    assert done in jobkit("check", "coding_round").output
    clock.set_minutes(500)
    assert done in jobkit("check", "coding_round").output


def test_after_the_time_one_may_go_on(clock: Clock) -> None:
    """What was reached in time is kept apart from what comes later; a reset does not stop the clock."""
    jobkit("start", "coding_round", "--clock")
    clock.set_minutes(46)
    over = f"Timer: the 45 minutes are up, and you earned 0 of {CODING_ROUND.points} points in that time."
    assert last("check", "coding_round") == f"{over} You can keep working."
    jobkit("reset", "coding_round")
    answer(MINE)
    said = jobkit("check", "coding_round")
    assert said.exit_code == 0
    earned = f"earned 0 of {CODING_ROUND.points} points in the first 45 minutes."
    assert f"Timer: you finished in 46 minutes, and {earned}" in said.output
    assert last("start", "coding_round", "--clock") == "Timer: 0 of 45 minutes used."


def test_without_the_wish_there_is_no_clock(clock: Clock) -> None:
    """Neither a word of it, nor one where an exercise has no time."""
    del clock
    assert "Timer" not in jobkit("start", "coding_round").output
    assert "Timer" not in jobkit("check", "coding_round").output
    said = jobkit("start", "tenants_and_cost", "--clock")
    assert (said.exit_code, said.output) == (
        2,
        "Error: tenants_and_cost has no time limit, so take as long as you like.\n",
    )
    assert not Path("answers/tenants_and_cost.py").exists()


def test_minutes_set_the_clock_of_any_exercise(clock: Clock) -> None:
    assert last("start", "tenants_and_cost", "--minutes", "20", "--no-hints").startswith(
        "Timer: 0 of 20 minutes used."
    )
    jobkit("reset")
    clock.set_minutes(19)
    assert "jobkit start tenants_and_cost --minutes 20" in jobkit("hint").output
    clock.set_minutes(20)
    assert last("check").startswith("Timer: the 20 minutes are up")
    assert jobkit("hint").exit_code == 0


@pytest.mark.usefixtures("clock")
def test_the_clock_alone_runs_45_minutes_also_after_another_length() -> None:
    assert last("start", "coding_round", "--minutes", "60") == "Timer: 0 of 60 minutes used."
    assert last("start", "coding_round", "--clock") == "Timer: 0 of 45 minutes used."
    assert jobkit("start", "coding_round", "--minutes", "0").exit_code == 2


@pytest.mark.parametrize("wrong", [-1, "noon", 2**60, 1.5])
def test_a_clock_that_cannot_be_is_ignored(clock: Clock, wrong: object) -> None:
    """And a file that knows none is whole."""
    jobkit("start", "coding_round")
    file = Path("answers/progress.json")
    saved = json.loads(file.read_text(encoding="utf-8"))
    del saved["exercises"]["coding_round"]["clock"]
    file.write_text(json.dumps(saved), encoding="utf-8")
    assert Progress.read(Path()).warning is None
    saved["exercises"]["coding_round"]["clock"] = wrong
    file.write_text(json.dumps(saved), encoding="utf-8")
    assert "clock of coding_round" in str(Progress.read(Path()).warning)
    clock.set_minutes(-10)
    assert jobkit("start", "coding_round", "--clock").exit_code == 0
    clock.set_minutes(-20)
    assert last("check", "coding_round") == "Timer: 0 of 45 minutes used."


MISTAKE = CODING_ROUND.misconceptions[0]
FIRST = CODING_ROUND.checks[0]
GIVEAWAYS = (MISTAKE.title, MISTAKE.hints[0][:30], "what the story is about", "Watch ", "jobkit hint")


def mistaken(exercise, text, path):
    """What the grader finds in an answer with a known mistake."""
    untouched = found(exercise, text, path)
    story = {"trace": ("poll -> J2",), "expected": "J1", "got": "J2", "about": "what the story is about"}
    checks = (replace(untouched.checks[0], verdict=Verdict.FAIL, **story), *untouched.checks[1:])
    diagnosis = Diagnosis(MISTAKE.id, MISTAKE.title, MISTAKE.sentence, FIRST.name, MISTAKE.hints, exact=True)
    return replace(untouched, checks=checks, diagnosis=diagnosis)


@pytest.mark.parametrize("command", ["check", "check --all", "check --json", "hint", "progress"])
def test_a_rehearsal_withholds_the_mistake_until_its_time_is_over(clock, monkeypatch, command):
    replace_grading(monkeypatch, mistaken)
    jobkit("start", "coding_round", "--clock", "--no-hints")
    assert "poll -> J2" in jobkit("check").output
    clock.set_minutes(44.9)
    said = jobkit(*command.split()).output
    assert [words for words in GIVEAWAYS if words in said] == []
    clock.set_minutes(45)
    assert MISTAKE.title in jobkit(*command.split()).output


@pytest.mark.usefixtures("clock")
def test_a_rehearsal_outlasts_a_reset_and_ends_with_a_pass_or_a_new_clock():
    assert (
        last("start", "coding_round", "--no-hints")
        == "Timer: 0 of 45 minutes used. You get no hints until the time is up."
    )
    jobkit("reset")
    assert "A first step" not in jobkit("check").output
    assert "jobkit start coding_round --clock" in jobkit("hint").output
    jobkit("start", "coding_round", "--clock")
    assert "A first step" in jobkit("check").output

    answer(MINE)
    jobkit("check")
    assert "jobkit reset coding_round" in jobkit("start", "coding_round", "--no-hints").output
    assert jobkit("solution").exit_code == 2
    jobkit("check")
    assert jobkit("solution").exit_code == 0


@pytest.fixture
def passing_coding_round(clock: Clock, monkeypatch: pytest.MonkeyPatch) -> None:
    """An answer that passes. Counting its work would need the real grader, so the interviewer only asks."""
    del clock

    def two_answers(*_: object, wait: Callable[[], object]) -> Iterator[Line]:
        for model_answer in ("The first answer.", "The second answer."):
            wait()
            yield Line(model_answer)

    monkeypatch.setattr("webui.cli.learn.check.build_interview_lines", two_answers)
    jobkit("start", "coding_round")
    answer(MINE)


@pytest.mark.usefixtures("passing_coding_round")
def test_the_coding_round_doesnt_lead_back_to_the_first_exercises() -> None:
    assert last("check") == "That was the last exercise. To see what comes next: jobkit progress"


def test_the_best_score_in_time_is_kept_and_not_the_latest() -> None:
    """A score at the very end of the time still counts, and one second later it doesn't."""
    state = ExerciseProgress()
    challenge.start_timer(state, CODING_ROUND, BEGAN)

    def in_time_after(seconds: int, points: int) -> int:
        checks = (CheckResult("a", 1, points, "", Verdict.PASS), CheckResult("b", 1, 1, "", Verdict.FAIL))
        challenge.record_timed_result(state, CODING_ROUND, Found(CODING_ROUND.id, "", checks), BEGAN + seconds)
        return state.in_time

    assert in_time_after(60, points=5) == 5
    assert in_time_after(120, points=3) == 5
    assert in_time_after(45 * 60, points=6) == 6
    assert in_time_after(45 * 60 + 1, points=7) == 6


@pytest.mark.usefixtures("passing_coding_round")
def test_in_a_terminal_a_model_answer_waits_for_enter(monkeypatch: pytest.MonkeyPatch) -> None:
    """One Enter shows one answer. The end of the input skips the others, and the pass stands."""
    assert "The second answer." in jobkit("check").output
    monkeypatch.setattr("webui.cli.learn.check._is_terminal", lambda: True)
    done = CliRunner().invoke(JOBKIT, ["check", "coding_round"], input="\n")
    assert done.exit_code == 0
    assert "The first answer." in done.output
    assert "The second answer." not in done.output
