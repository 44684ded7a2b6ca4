"""The link from a failed check to the board: to the exercise's page, or to a story."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING
from unittest.mock import sentinel
from urllib.request import urlopen

import pytest
from click.testing import CliRunner

from exercises.grader.judging.acts import Act, Tape, attach_step_fields
from exercises.grader.judging.catalogue import Exercise, catalogue, find
from exercises.grader.judging.records import CheckResult, Diagnosis, Result, Verdict
from tests.children import Child
from webui import cli, create_app
from webui.cli.learn.board_link import format_failure_link
from webui.serving.server import listen, serve_in_background

if TYPE_CHECKING:
    from pathlib import Path

    from flask.testing import FlaskClient

pytestmark = pytest.mark.slow

EXERCISE = find("dead_letters_and_redrive")
CHECK = EXERCISE.checks[0].name


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Work in a learner's folder with a wrong answer in it."""
    wrong = EXERCISE.misconceptions[0].applied_to(EXERCISE.text("solution.py"))
    (tmp_path / "answers").mkdir()
    (tmp_path / "answers" / f"{EXERCISE.id}.py").write_text(wrong, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    return tmp_path


def run_check(*options: str) -> str:
    return CliRunner().invoke(cli.main, ["check", "dead_letters_and_redrive", *options]).output


@pytest.mark.usefixtures("no_board")
def test_the_terminal_says_where_to_watch(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With a board for this folder running, the link alone; without one, how to start it."""
    assert f"Watch it: {STARTED}/build?exercise=dead_letters_and_redrive&task=" in run_check()
    for work, has_answer in (folder, True), (folder / "somewhere else", False):
        sock = listen("127.0.0.1", 0)
        address = f"http://127.0.0.1:{sock.getsockname()[1]}"
        with serve_in_background(create_app({"WORK_FOLDER": str(work)}), sock):
            monkeypatch.setenv("JOBKIT_BOARD", address)
            before = "" if has_answer else "`jobkit board`, then "
            assert f"Watch it: {before}{address}/build?exercise=dead_letters_and_redrive&task=" in run_check()


def test_one_command_opens_the_answer_on_a_new_board_or_on_the_running_one(folder, monkeypatch):
    monkeypatch.delenv("JOBKIT_BOARD", raising=False)
    monkeypatch.setenv("XDG_DATA_HOME", str(folder / "data"))
    assert "Watch it" not in run_check()
    arguments = ["build", "dead_letters_and_redrive", "--no-browser"]
    with Child([sys.executable, "-m", "webui", *arguments], stdout=subprocess.PIPE, text=True) as board:
        try:
            printed = board.stdout.readline() + board.stdout.readline()
            address = printed.split()[-1]
            assert address.endswith("/build?exercise=dead_letters_and_redrive")
            with urlopen(address) as page:
                assert EXERCISE.title in page.read().decode()
            assert CliRunner().invoke(cli.main, arguments).output == printed
        finally:
            board.terminate()


@pytest.mark.usefixtures("folder")
def test_the_json_for_machines_has_no_link() -> None:
    report = run_check("--json")
    assert '"points"' in report
    assert "Watch it" not in report


STARTED = "`jobkit board`, then http://127.0.0.1:9"

WITH_SCENARIO = [(one, wrong.scenario) for one in catalogue() for wrong in one.misconceptions if wrong.scenario]


@pytest.fixture(scope="module")
def visitor() -> FlaskClient:
    """A client of a board."""
    return create_app({"TESTING": True}).test_client()


def failed(
    exercise: Exercise,
    check: str,
    scenario: str | None,
    verdict: Verdict = Verdict.FAIL,
    tape: Tape | None = None,
) -> Result:
    """A result in which one check ended so, with this scenario in its diagnosis."""
    step = attach_step_fields("0 ms  A polls", Act("polls", tape=tape))
    ended = CheckResult(check, 1, 1, "A promise.", verdict, trace=(step,))
    found = Diagnosis("odd", "Odd", "It is odd.", check, ("1", "2", "3"), exact=True, scenario=scenario or "")
    return Result(exercise.id, "answers/x.py", (ended,), found if scenario is not None else None)


@pytest.mark.sampled(5)
@pytest.mark.usefixtures("no_board")
@pytest.mark.parametrize("exercise", catalogue(), ids=lambda exercise: exercise.short)
def test_every_failure_leads_to_a_page_that_is_there(exercise: Exercise, visitor: FlaskClient) -> None:
    """Without calls to replay, the link leads to the exercise's scenario, or to the learner's own queue."""
    own_queues = {  # `failed` puts each check in task 1
        "your_own_queue": f"Watch your queue: {STARTED}/build?task=1",
        "your_queue_grows": f"Watch your queue: {STARTED}/build?exercise=your_queue_grows&task=1",
    }
    for check in exercise.checks:
        line = format_failure_link(exercise, failed(exercise, check.name, None))
        scenario = exercise.scenarios.get(check.name, exercise.scenario)
        story = f"Watch a story about this: {STARTED}/scenarios/{scenario}"
        assert line == own_queues.get(exercise.short, story)
        assert visitor.get(f"/scenarios/{scenario}").status_code == 200


@pytest.mark.usefixtures("no_board")
@pytest.mark.parametrize("scenario", sorted({scenario for _, scenario in WITH_SCENARIO}))
def test_every_scenario_of_a_misconception_can_be_opened(scenario: str, visitor: FlaskClient) -> None:
    """The page has the words by which a running board is known."""
    page = visitor.get(f"/scenarios/{scenario}")
    assert (page.status_code, 'id="stage"' in page.text) == (200, True)


@pytest.mark.usefixtures("no_board")
def test_a_known_mistake_leads_to_the_queue_that_makes_it() -> None:
    """If the learner's own story cannot be shown: where threads meet, and where inputs are hidden."""
    hidden = next(check.name for check in EXERCISE.checks if check.task != 1)
    line = format_failure_link(EXERCISE, failed(EXERCISE, hidden, "flawed_backoff"))
    assert line == f"Watch that common cause: {STARTED}/scenarios/flawed_backoff"


@pytest.mark.usefixtures("no_board")
@pytest.mark.parametrize(
    "address", ["http://127.0.0.1:port", "http://[", "nonsense", "http://127.0.0.1:70000/"]
)
def test_an_address_that_is_none_is_named_as_given(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A check of an answer has its report, whatever the variable holds."""
    monkeypatch.setenv("JOBKIT_BOARD", address)
    line = format_failure_link(EXERCISE, failed(EXERCISE, CHECK, "flawed_by_id"))
    assert line is not None
    assert f"`jobkit board`, then {address.rstrip('/')}/scenarios/flawed_by_id" in line


@pytest.mark.usefixtures("no_board")
def test_what_was_stopped_or_not_begun_leads_nowhere() -> None:
    assert format_failure_link(EXERCISE, Result(EXERCISE.id, "x.py", ())) is None
    assert format_failure_link(EXERCISE, failed(EXERCISE, CHECK, None, Verdict.STOPPED)) is None


@pytest.mark.usefixtures("no_board")
def test_a_check_with_calls_to_replay_leads_to_the_exercises_page_and_not_to_a_story() -> None:
    result = failed(EXERCISE, CHECK, "flawed_by_id", tape=sentinel.tape)
    assert (
        format_failure_link(EXERCISE, result)
        == f"Watch it: {STARTED}/build?exercise=dead_letters_and_redrive&task=1"
    )


@pytest.mark.usefixtures("no_board")
def test_a_running_board_is_named_without_more_words(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Any board has the scenarios, whose answers it runs."""
    sock = listen("127.0.0.1", 0)
    port = sock.getsockname()[1]
    with serve_in_background(create_app({"WORK_FOLDER": str(tmp_path)}), sock):
        monkeypatch.setenv("JOBKIT_BOARD", f"http://127.0.0.1:{port}")
        line = format_failure_link(EXERCISE, failed(EXERCISE, CHECK, "flawed_by_id"))
    assert line == f"Watch that common cause: http://127.0.0.1:{port}/scenarios/flawed_by_id"
