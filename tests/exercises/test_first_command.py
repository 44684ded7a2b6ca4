"""Which exercise a command takes if it's given no name."""

from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from exercises.course.progress.progress_file import Progress, hash_answer
from exercises.grader.judging.catalogue import find
from webui.cli import main


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def jobkit(*words):
    return CliRunner().invoke(main, words)


def note_pass(name):
    """Start an exercise, and save what a check saves when the file passes."""
    jobkit("start", name)
    progress = Progress.read(Path())
    state = progress.of(find(name).id)
    state.passed = True
    state.has_passed = True
    state.answer = hash_answer(Path(f"answers/{find(name).id}.py").read_bytes())
    progress.write()


def note_paid_once():
    progress = Progress.read(Path())
    progress.of(find("your_own_queue").id).has_paid_once = True
    progress.write()


@pytest.fixture
def taken_by(monkeypatch):
    """Return a function that says which exercise a bare command takes. The command stops there."""

    def run(command):
        target = {
            "start": "exercises.begin_exercise",
            "watch": "watch.begin_exercise",
            "check": "check.AnswerFile",
            "hint": "exercises.AnswerFile",
            "build": "build.AnswerFile",
        }[command]
        stop = Mock(side_effect=SystemExit)
        stop.of = stop
        with monkeypatch.context() as patch:
            patch.setattr(f"webui.cli.learn.{target}", stop)
            jobkit(command)
        return stop.call_args.args[0].short

    return run


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        ("", "your_own_queue"),
        ("start:dead_letters_and_redrive", "dead_letters_and_redrive"),
        ("start:your_own_queue start:dead_letters_and_redrive", "dead_letters_and_redrive"),
        ("pass:dead_letters_and_redrive", "your_own_queue"),
        ("pass:dead_letters_and_redrive edit:dead_letters_and_redrive", "dead_letters_and_redrive"),
        (
            "start:idempotent_submit_and_receiver pass:dead_letters_and_redrive",
            "idempotent_submit_and_receiver",
        ),
        (
            "start:idempotent_submit_and_receiver start:your_own_queue pass:dead_letters_and_redrive",
            "your_own_queue",
        ),
        ("pass:your_own_queue", "your_own_queue"),  # "Pay once" is left
        ("pass:your_own_queue pay:", "your_queue_grows"),
        ("pass:your_own_queue pay: pass:your_queue_grows pass:resumable_import", "charge_and_receipt"),
        ("start:your_queue_grows", "your_own_queue"),  # there is no queue to copy yet
        ("kit: pass:your_queue_grows", "charge_and_receipt"),
        ("path:safe", "charge_and_receipt"),
        ("path:interview pass:charge_and_receipt pass:resumable_import pass:newest_wins", "coding_round"),
        ("path:safe pass:charge_and_receipt pass:resumable_import pass:newest_wins", "your_own_queue"),
    ],
)
def test_the_commands_agree_on_the_exercise_in_progress_or_else_the_next(taken_by, history, expected):
    actions = {
        "start": lambda name: jobkit("start", name),
        "pass": note_pass,
        "edit": lambda name: Path(f"answers/{find(name).id}.py").write_text("mine = 1", encoding="utf-8"),
        "pay": lambda _: note_paid_once(),
        "kit": lambda _: jobkit("start", "--from-kit", "--yes"),
        "path": lambda name: jobkit("progress", "--path", name),
    }
    for word in history.split():
        action, _, name = word.partition(":")
        actions[action](name)
    assert {taken_by(command) for command in ("start", "build", "check", "watch", "hint")} == {expected}


@pytest.mark.parametrize("command", ["check", "hint"])
def test_a_beginner_is_sent_to_the_first_exercise_of_the_course(command):
    said = jobkit(command)
    assert said.exit_code == 2
    assert said.output.endswith("yet. To create it, run: jobkit start your_own_queue\n")


def test_a_bare_start_begins_part_one_and_check_follows_it():
    assert "jobkit build" in jobkit("start").output
    assert Path("answers/your_own_queue.py").is_file()
    assert "your_own_queue" in jobkit("check").output


@pytest.mark.parametrize("command", ["start", "build", "check", "watch"])
def test_after_the_courses_exercises_a_command_asks_for_a_name(command):
    for name in "your_own_queue", "your_queue_grows", "charge_and_receipt", "resumable_import", "newest_wins":
        note_pass(name)
    said = jobkit(command)
    assert said.exit_code == 2
    assert "You've passed the course's exercises." in said.output


def test_solution_and_reset_stay_with_the_exercise_that_has_just_passed():
    jobkit("start", "your_own_queue")
    note_pass("dead_letters_and_redrive")
    assert find("dead_letters_and_redrive").text("solution.py").strip() in jobkit("solution").stdout
    assert "dead_letters_and_redrive" in jobkit("reset").output


def test_reset_picks_no_exercise_for_the_learner():
    jobkit("start", "dead_letters_and_redrive")
    progress = Progress.read(Path())
    progress.last = None
    progress.write()
    assert jobkit("reset").output == "Error: Pass the name of an exercise. `jobkit list` shows them all.\n"


@pytest.mark.parametrize(
    ("name", "last_words"),
    [
        ("your_own_queue", "For part two: jobkit start your_queue_grows"),
        ("dead_letters_and_redrive", "To see what comes next: jobkit progress"),
    ],
)
def test_starting_an_exercise_that_passes_leads_on_until_it_is_edited(name, last_words):
    note_pass(name)
    assert " ".join(jobkit("start", name).output.split()).endswith(last_words)
    Path(f"answers/{find(name).id}.py").write_text("mine = 1", encoding="utf-8")
    assert jobkit("start", name).output.endswith(f"then: jobkit check {name}\n")


@pytest.mark.parametrize("name", ["ex03", "ex03_tokens", "ex03_tokens.py"])
def test_a_removed_exercise_is_called_that(name):
    Path("ex03_tokens.py").touch()
    assert (
        "was removed, because parts one and two teach the same. "
        "Your files and your score are kept. The exercises are your_own_queue, "
    ) in jobkit("check", name).output
