"""`jobkit mission`: moves by number, undo, hint, the card at the end, and what is kept."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from webui.cli import main


@pytest.fixture(autouse=True)
def own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each learner works in a folder of their own."""
    monkeypatch.chdir(tmp_path)


def jobkit(*words: str, typed: str = "") -> str:
    done = CliRunner().invoke(main, words, input=typed, catch_exceptions=False)
    assert done.exit_code == 0
    return done.output


def test_a_mission_is_won_and_kept_and_shown_as_progress() -> None:
    """Poll, let the lease end, report: then the card tells which rule was missing."""
    said = jobkit("mission", "zombie", typed="1\n2\n1\nn\n")
    assert "Won in 3 moves, the fewest possible." in said
    assert "The rule that was missing\n  A report must include the token of the current lease." in said
    assert "Wrong, in jobqueue/simulation/flawed/tokens.py" in said
    assert "Right, in jobqueue/lifecycle.py" in said
    assert json.loads(Path("answers/progress.json").read_text(encoding="utf-8"))["missions"] == {"zombie": 3}
    assert "Missions won: 1 of " in jobkit("progress")
    assert "Won in 3 moves, the fewest possible." in jobkit("mission")


def test_of_two_wins_the_shorter_one_is_kept() -> None:
    assert "Won in 4 moves. It can be done in 3." in jobkit("mission", "zombie", typed="2\n1\n2\n1\nn\n")
    jobkit("mission", "zombie", typed="1\n2\n1\nn\n")
    jobkit("mission", "zombie", typed="2\n1\n2\n1\nn\n")
    assert json.loads(Path("answers/progress.json").read_text(encoding="utf-8"))["missions"] == {"zombie": 3}


def test_a_hint_is_a_nudge_then_the_next_move_from_here_and_undo_goes_back() -> None:
    said = jobkit("mission", "zombie", typed="h\nh\n1\n1\nh\nu\nh\nh\nq\n")
    assert "Hint: A's lease has to expire before A reports. From here, 3 moves are enough." in said
    assert "Hint: A polls. From here, 3 moves are enough." in said
    assert "From here, you can't win within 6 moves. Undo a move (u), then ask for a hint again." in said
    assert "Hint: 10 s pass. From here, 2 moves are enough." in said


def test_the_right_queue_refuses_with_its_rule() -> None:
    said = jobkit("mission", "zombie", typed="1\n2\n1\ny\n1\n2\n1\nh\nq\n")
    assert "Here the correct queue differs: A report must include the token of the current lease." in said
    assert "There's no hint, because the search found no way to break this queue in 6 moves." in said


def test_what_is_no_move_is_said_and_changes_nothing() -> None:
    said = jobkit("mission", "zombie", typed="9\n²\n\nq\n")
    assert said.count("Type a number from 1 to 2, or u, h or q.") == 3
    assert not Path("answers").exists()


def test_wins_travel_with_the_progress() -> None:
    """The shorter of two wins counts, wherever it was."""
    jobkit("mission", "zombie", typed="1\n2\n1\nn\n")
    jobkit("progress", "--export", "mine.json")
    Path("answers/progress.json").unlink()
    jobkit("mission", "zombie", typed="2\n1\n2\n1\nn\n")
    assert "0 new, 1 better, 0 as before" in jobkit("progress", "--import", "mine.json")
    assert json.loads(Path("answers/progress.json").read_text(encoding="utf-8"))["missions"] == {"zombie": 3}


def test_a_damaged_win_is_named_and_left_out() -> None:
    Path("answers").mkdir()
    wins = {"zombie": 3, "undead": "quickly"}
    text = json.dumps({"version": 2, "last": None, "exercises": {}, "missions": wins})
    Path("answers/progress.json").write_text(text, encoding="utf-8")
    done = CliRunner().invoke(main, ["progress"])
    assert "Missions won: 1 of " in done.output
    assert "mission undead" in done.stderr


def test_an_unknown_mission_is_one_line() -> None:
    done = CliRunner().invoke(main, ["mission", "zombi"])
    assert (done.exit_code, done.output) == (1, "Error: no mission is called 'zombi'; did you mean zombie?\n")
