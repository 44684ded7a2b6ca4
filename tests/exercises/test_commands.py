"""The loop as a learner walks through it, through the commands themselves."""

import errno
import json
from functools import cache
from pathlib import Path, PurePath
from unittest.mock import Mock

import click
import pytest
from click.testing import CliRunner, Result

from exercises import OWN_EXERCISES
from exercises.checking.hints import build_hint_output
from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.grader.judging import catalogue, runner
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.misconceptions import Misconception
from exercises.grader.judging.records import Result as Found
from tests.exercises.graded_answers import replace_grading
from tests.small_exercise import EXERCISE, OWN_ANSWER, SOLUTION, with_fail, with_mistake
from tests.systems import needs_symlinks
from webui.cli import main

pytestmark = pytest.mark.usefixtures("small_exercise")

COMMANDS = [main.commands[name] for name in ("list", "start", "check", "hint", "reset", "progress")]
JOBKIT = click.Group("jobkit", commands={str(command.name): command for command in COMMANDS})
ANSWER = Path("answers/ex60_tokens.py")


@cache
def found(name: str, text: bytes, path: PurePath) -> Found:
    """What the grader finds; a text that several learners hand in is graded once."""
    return runner.run(catalogue.find(name), text, path)


@pytest.fixture(autouse=True)
def own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Each learner works in a folder of their own, with a space and an umlaut in its name."""
    replace_grading(monkeypatch, lambda exercise, text, path: found(exercise.id, text, path))
    folder = tmp_path / "my löve of queues"
    folder.mkdir()
    monkeypatch.chdir(folder)
    return folder


def jobkit(*words: str) -> Result:
    return CliRunner().invoke(JOBKIT, words, catch_exceptions=False)


def row(name: str = "ex60") -> str:
    """One exercise's row in the table of progress."""
    return next(line for line in jobkit("progress").output.splitlines() if line.startswith(name))


def test_start_writes_the_starter_and_says_what_comes_next() -> None:
    """The file, the task beside it, and the next command."""
    said = jobkit("start", "ex60")
    assert said.exit_code == 0
    assert ANSWER.read_text(encoding="utf-8") == EXERCISE.text("starter.py")
    assert Path("answers/ex60_tokens.md").read_text(encoding="utf-8") == EXERCISE.text("task.md")
    for words in (str(ANSWER), "Task 1: submit, poll, view and complete", "jobkit check ex60"):
        assert words in said.output


def test_start_never_overwrites_an_answer() -> None:
    """The second start says so and leaves the file."""
    jobkit("start", "ex60")
    ANSWER.write_text("# mine", encoding="utf-8")
    said = jobkit("start", "ex60")
    assert "wasn't changed" in said.output
    assert ANSWER.read_text(encoding="utf-8") == "# mine"


def test_check_is_green_only_for_a_right_answer() -> None:
    """Exit code 1 for the starter, 0 for a learner's own right answer."""
    jobkit("start", "ex60")
    assert jobkit("check", "ex60").exit_code == 1
    ANSWER.write_text(OWN_ANSWER, encoding="utf-8")
    said = jobkit("check", "ex60")
    assert (said.exit_code, said.output.splitlines()[2]) == (0, "All 12 checks pass. Tokens and zombies: done.")


@pytest.mark.parametrize(
    "name",
    [
        "tenants_and_cost",
        "ten",
        "Tenants",
        "tenants-and-cost",
        "Tenants and cost",
        "answers/tenants_and_cost.py",
        "exercises/07_tenants_and_cost/",
    ],
)
def test_any_form_of_the_name_will_do(name: str) -> None:
    """All of them mean the same exercise."""
    assert catalogue.find(name).id == "tenants_and_cost"


ONLY_THE_ORDER = "A folder's number gives only the order, so pass the name."
NAMES = (
    "The exercises are your_own_queue, your_queue_grows, charge_and_receipt, resumable_import, newest_wins, "
    "dead_letters_and_redrive, tenants_and_cost, durable_claim, idempotent_submit_and_receiver, skip_locked, "
    "break_the_queue, coding_round.\n"
)


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (("start", "your"), "Error: 'your' could mean your_own_queue or your_queue_grows.\n"),
        (
            ("check", "ex51"),
            (
                "Error: There is no exercise 'ex51'. For a teacher's exercise, add --exercises with its "
                f"folder. {NAMES}"
            ),
        ),
        (("check", "ex18"), f"Error: There is no exercise 'ex18'. ex18 is now called your_own_queue. {NAMES}"),
        (("start", "12"), f"Error: There is no exercise '12'. {ONLY_THE_ORDER} {NAMES}"),
        (
            ("start", "newst_wins"),
            f"Error: There is no exercise 'newst_wins'. Did you mean newest_wins? {NAMES}",
        ),
        (("start", "import"), f"Error: There is no exercise 'import'. Did you mean resumable_import? {NAMES}"),
        (("start", ""), f"Error: There is no exercise ''. {NAMES}"),
        (("start", "zebra"), f"Error: There is no exercise 'zebra'. {NAMES}"),
    ],
)
def test_a_mistake_is_answered_in_one_line(
    words: tuple[str, ...], says: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Exit code 2, no traceback, and what to do instead."""
    monkeypatch.delenv(OWN_EXERCISES)
    said = jobkit(*words)
    assert (said.exit_code, said.output) == (2, says)


def test_check_before_start_says_how_to_begin() -> None:
    """No file yet is no failure."""
    said = jobkit("check", "tenants_and_cost")
    assert said.exit_code == 2
    assert said.output.endswith("To create it, run: jobkit start tenants_and_cost\n")


def test_hints_come_one_by_one_and_end() -> None:
    """After the third, `hint` says what was found, which is all there is."""
    jobkit("start", "ex60")
    ANSWER.write_text(with_mistake("late_by_one"), encoding="utf-8")
    assert "For a hint: jobkit hint" in jobkit("check").output
    first, second, third, last = (jobkit("hint").output for _ in range(4))
    assert "Hint 1 of 3" in first
    assert "Hint 2 of 3" not in first
    assert "Hint 2 of 3" in second
    assert "Hint 3 of 3" not in second
    assert "Hint 3 of 3" in third
    assert "Those are all the hints" not in third
    assert "Those are all the hints. What the last check found:\nThe lease on J1 expired" in last
    assert "If these hints don't apply" in third
    debugger = f"jobkit check {EXERCISE.as_argument} --debug"
    assert debugger in " ".join(third.split())
    assert "jobkit check" not in " ".join(last.split()).replace(debugger, "")
    assert jobkit("hint").output == last


def test_without_a_known_misconception_the_hint_says_what_the_story_is_about() -> None:
    """Where nothing is diagnosed, the check's own words are the hint; for a hole the task's first step."""
    jobkit("start", "ex60")
    assert jobkit("hint").output.startswith("How to begin: Start with `submit`, which stores a job")
    jobkit("check")
    assert "Start with `submit`, which stores a job" in jobkit("hint").output
    ANSWER.write_text(SOLUTION.replace("job.attempts += 1", "job.attempts += 2"), encoding="utf-8")
    assert "common cause" not in jobkit("check").output
    said = jobkit("hint").output
    assert "this rule: poll() must return a Lease with a token" in said
    assert "`attempts` is `2`, but it should be `1`" in said
    assert "Two jobs are submitted. Worker A must get J1" in said
    assert "What the check is about" in said


def test_a_new_misconception_begins_at_the_first_hint() -> None:
    """Hints that were shown for another mistake don't count."""
    jobkit("start", "ex60")
    ANSWER.write_text(with_mistake("late_by_one"), encoding="utf-8")
    jobkit("check")
    jobkit("hint")
    ANSWER.write_text(with_mistake("fail_unchecked"), encoding="utf-8")
    jobkit("check")
    said = jobkit("hint").output
    assert "`fail` accepts a zombie's token." in said
    assert "Hint 1 of 3" in said
    assert "Hint 2 of 3" not in said


def test_another_faulty_version_begins_at_the_first_hint() -> None:
    """Hints are counted for each answer, and an answer that comes back finds its own count again."""
    jobkit("start", "ex60")
    first, second = with_mistake("late_by_one"), with_mistake("late_by_one") + "# another try\n"
    for text, newest in ((first, 1), (second, 1), (first, 2)):
        ANSWER.write_text(text, encoding="utf-8")
        jobkit("check")
        said = jobkit("hint").output
        assert said.count("Hint ") == newest
        assert f"Hint {newest} of 3" in said


def test_a_hint_before_the_start_says_how_to_start_and_writes_nothing() -> None:
    """Asking is not beginning."""
    said = jobkit("hint", "ex60")
    assert said.exit_code == 2
    assert (
        said.output
        == f"Error: There is no {ANSWER} yet. To create it, run: jobkit start {EXERCISE.as_argument}\n"
    )
    assert not Path("answers").exists()
    assert row().split()[-1] == "-"


def test_a_hint_before_the_first_check_writes_nothing_either() -> None:
    """There is nothing to remember yet."""
    jobkit("start", "ex60")
    before = Path("answers/progress.json").read_bytes()
    assert jobkit("hint").output.startswith("How to begin: Start with `submit`, which stores a job")
    assert Path("answers/progress.json").read_bytes() == before


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (SOLUTION + "\ndef broken(:\n", ["Python cannot read the file: SyntaxError", ":122: def broken(:"]),
        (SOLUTION + "\n1 / 0\n", ["Python cannot import the file: ZeroDivisionError", ":122: 1 / 0"]),
        (
            SOLUTION.replace("token != job.token", "token != job.tokn"),
            ["AttributeError: '_Job' object has no attribute 'tokn'", "token != job.tokn:"],
        ),
        (with_fail("import os\nos._exit(3)"), ["ended the Python process itself (exit code 3)"]),
    ],
    ids=["syntax error", "import error", "crash", "exit"],
)
@pytest.mark.slow
def test_a_hint_repeats_what_the_check_found(text: str, says: list[str]) -> None:
    """Where no misconception is known the hint speaks of the same fault as the report, and of no story."""
    jobkit("start", "ex60")
    ANSWER.write_text(text, encoding="utf-8")
    report = " ".join(jobkit("check").output.split())
    said = " ".join(jobkit("hint").output.split())
    for words in says:
        assert words in said
        assert words.partition(": ")[2] in report
    assert "What the check is about" not in said


def test_a_hint_says_that_the_file_has_changed_since_the_check() -> None:
    """What was found may be mended already."""
    jobkit("start", "ex60")
    ANSWER.write_text(with_mistake("late_by_one"), encoding="utf-8")
    jobkit("check")
    assert "has changed since" not in jobkit("hint").output
    ANSWER.write_text(OWN_ANSWER, encoding="utf-8")
    assert "your file has changed since then" in jobkit("hint").output


@pytest.mark.parametrize("wrong", EXERCISE.misconceptions, ids=lambda wrong: wrong.id)
def test_no_line_of_a_hint_is_wider_than_a_report(wrong: Misconception) -> None:
    """All three hints at once, broken into lines like the report."""
    state = ExerciseProgress(check=wrong.killed_by, misconception=wrong.id)
    for _hint in wrong.hints:
        state.increment_hints_shown(3)
    said = [line.text for line in build_hint_output(EXERCISE, state, changed=False)]
    assert max(len(text) for text in said) <= 100
    hints = [f"Hint {number} of 3: {text}" for number, text in enumerate(wrong.hints, 1)]
    guess = [f"A common cause of this failure: {wrong.title}.", "Check whether this describes your code:"]
    assert " ".join(said).split() == " ".join([*guess, f'"{wrong.sentence}"', *hints]).split()


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: command.name)
def test_the_list_of_commands_shows_each_summary_in_full(command: click.Command) -> None:
    """The first sentence is short enough for a line, so it does not end in dots."""
    first = str(command.help).partition("\n\n")[0].partition(". ")[0].rstrip(".")
    assert len(first) < 60
    assert f" {first}" in jobkit("--help").output
    assert "..." not in jobkit("--help").output.split("Commands:")[1]


def test_a_reset_that_cannot_write_the_starter_keeps_the_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    jobkit("start", "ex60")
    ANSWER.write_text("mine = 1\n")
    monkeypatch.setattr(AnswerFile, "start", Mock(side_effect=OSError(errno.ENOSPC, "No space left")))
    assert "No space left" in jobkit("reset", "ex60").output
    assert ANSWER.read_text() == "mine = 1\n"


def test_progress_of_another_version_keeps_its_scores() -> None:
    """Hints and findings of an older file may mean something else; points do not."""
    jobkit("start", "ex60")
    file = Path("answers/progress.json")
    scores = {"points": 3, "best": 9, "possible": 24, "passed": False}
    old = {"version": 1, "last": "ex60_tokens", "exercises": {"ex60_tokens": {**scores, "hints": 2}}}
    file.write_text(json.dumps(old), encoding="utf-8")
    assert row().split()[-4:] == ["3", "9", "12", "begun"]


@pytest.mark.parametrize("kind", ["file", pytest.param("dangling link", marks=needs_symlinks)])
def test_something_else_where_the_answers_belong_is_named(kind: str) -> None:
    """With what to do about it."""
    if kind == "file":
        Path("answers").write_text("x")
    else:
        Path("answers").symlink_to("nowhere")
    reported = jobkit("start", "ex60")
    assert reported.exit_code == 2
    assert "answers exists, but isn't a folder. Move that file" in reported.output


def test_reset_keeps_every_old_answer_under_a_number() -> None:
    """Nothing that somebody wrote is lost."""
    jobkit("start", "ex60")
    for words in ("# first", "# second"):
        ANSWER.write_text(words, encoding="utf-8")
        assert jobkit("reset", "ex60").exit_code == 0
    assert Path("answers/ex60_tokens.backup-1.py").read_text(encoding="utf-8") == "# first"
    assert Path("answers/ex60_tokens.backup-2.py").read_text(encoding="utf-8") == "# second"
    assert ANSWER.read_text(encoding="utf-8") == EXERCISE.text("starter.py")


def test_progress_says_which_mistakes_were_met() -> None:
    """Each once, also after a reset and once all is right."""
    jobkit("start", "ex60")
    heading = "Known mistakes that you have run into"
    assert heading not in jobkit("progress").output
    for text in (
        with_mistake("late_by_one"),
        with_mistake("late_by_one"),
        with_mistake("fail_unchecked"),
        OWN_ANSWER,
    ):
        ANSWER.write_text(text, encoding="utf-8")
        jobkit("check")
    jobkit("reset")
    said = jobkit("progress").output.partition("\nYour path")[0]
    assert said.endswith(
        f"\nChecks that you have seen fail: 2. {heading}: 2.\n"
        "  ex60: A lease expires one millisecond late\n"
        "  ex60: `fail` accepts a zombie's token\n"
    )


def test_after_a_reset_hints_begin_anew_but_the_best_result_stays() -> None:
    """The starter has no mistakes yet, and what was reached is not taken away."""
    jobkit("start", "ex60")
    ANSWER.write_text(OWN_ANSWER, encoding="utf-8")
    jobkit("check")
    jobkit("reset")
    assert "How to begin:" in jobkit("hint").output
    reported = row()
    assert reported.split()[-4:] == ["0", "12", "12", "done"]


def test_a_broken_progress_file_is_kept_under_another_name() -> None:
    """It may be all that the learner has; the report is given all the same."""
    jobkit("start", "ex60")
    file = Path("answers/progress.json")
    file.write_text("{", encoding="utf-8")
    said = jobkit("check", "ex60")
    assert said.exit_code == 1
    assert "Next: task 1" in said.output
    assert "progress.json is damaged" in said.output
    assert Path("answers/progress.broken-1.json").read_text(encoding="utf-8") == "{"


def test_check_speaks_json_on_request() -> None:
    """The output is one JSON text and nothing else."""
    jobkit("start", "ex60")
    reported = json.loads(jobkit("check", "ex60", "--json").output)
    assert (reported["exercise"], reported["passed"], reported["possible"]) == ("ex60_tokens", False, 12)


def test_no_colour_when_it_is_not_wanted(monkeypatch: pytest.MonkeyPatch) -> None:
    """NO_COLOR wins over a terminal that could show it; without it the same terminal gets colour."""
    jobkit("start", "ex60")
    monkeypatch.delenv("NO_COLOR", raising=False)
    assert "\x1b[" in CliRunner().invoke(JOBKIT, ["check", "ex60"], color=True).output
    monkeypatch.setenv("NO_COLOR", "1")
    assert "\x1b[" not in CliRunner().invoke(JOBKIT, ["check", "ex60"], color=True).output
