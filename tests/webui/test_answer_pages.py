"""Run my answer: the pages around a recording, and the links from a failed check to the board."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from typing import TYPE_CHECKING, Any
from unittest.mock import sentinel
from urllib.request import urlopen

import pytest
from click.testing import CliRunner

from exercises.grader.judging import runner
from exercises.grader.judging.acts import Act, Tape, attach_step_fields
from exercises.grader.judging.catalogue import Exercise, catalogue, find
from exercises.grader.judging.records import CheckResult, Diagnosis, Result, Verdict
from exercises.playback.interfaces import STORIES
from tests.children import Child
from tests.webui.pages import Parsed, words
from webui import cli, create_app
from webui.answers.runs import MAX_RECORDINGS, Recordings
from webui.cli.board_link import format_failure_link
from webui.server import listen, serve_in_background

if TYPE_CHECKING:
    from pathlib import Path

    from flask.testing import FlaskClient

pytestmark = pytest.mark.slow

EX03 = find("ex03")

SOLUTION = EX03.text("solution.py")

FAILING_TASK_PAGE = "/build?exercise=ex03&task=3"  # the first check that BY_ID fails is made_up_token

BY_ID = SOLUTION.replace(
    "        if job.status is not Status.RUNNING or token != job.token:", "        if job is None:"
)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a learner's folder with a wrong answer in it."""
    (tmp_path / "answers").mkdir()
    write(tmp_path, BY_ID)
    return tmp_path


def write(folder: Path, text: str) -> None:
    """Save an answer."""
    (folder / "answers" / "ex03_tokens.py").write_text(text, encoding="utf-8")


@pytest.fixture
def learner(folder: Path) -> FlaskClient:
    """Return a client of a board that runs the answers of this folder."""
    return create_app({"TESTING": True, "WORK_FOLDER": str(folder)}).test_client()


def played(learner: FlaskClient, **form: str) -> tuple[str, Any]:
    """Return address and story of a recording."""
    answer = learner.post("/answers/ex03/runs", data=form)
    assert answer.status_code == 303
    return answer.headers["Location"], story_at(learner, answer.headers["Location"])


def story_at(learner: FlaskClient, url: str):
    """Return the story that a page brings along for its script."""
    found = re.search(
        r'<script type="application/json" id="story">(.*?)</script>', learner.get(url).text, re.DOTALL
    )
    assert found is not None
    return json.loads(found[1])


def broken(story) -> list[str]:
    """Return the guarantees that the steps of a story break, in order."""
    return [name for step in story["steps"] for run in step["runs"] for name, _ in run.get("broken", [])]


def test_a_story_opens_at_the_step_where_a_guarantee_breaks(learner: FlaskClient) -> None:
    """The zombie is believed; everything before it is there to be seen."""
    url, story = played(learner, story="zombie")
    position = int(url.rpartition("=")[2])
    step = story["steps"][position]["runs"][0]
    assert step["broken"][0][0] == "current_lease"
    assert "the current lease is J1:2, held by B" in step["broken"][0][1]
    assert not any("broken" in one["runs"][0] for one in story["steps"][:position])


def test_a_right_answer_plays_at_once_under_a_heading_that_names_it(learner, folder):
    write(folder, SOLUTION)
    url, _ = played(learner, story="zombie")
    page = learner.get(url).text
    assert "play=1" in url
    assert "<h1>Your ex03 code: " in page
    assert "Nothing has happened yet" not in words(page)
    assert "Nothing has happened yet" in words(learner.get(f"{url.partition('?')[0]}?position=0").text)


def test_the_stage_shows_the_tokens_that_the_answer_gave(learner: FlaskClient, folder: Path) -> None:
    """Not those that a right queue would have given: the same one twice is what there is to see."""
    write(folder, SOLUTION.replace('job.token = f"{job.id}:{job.generation}"', 'job.token = f"key-{job.id}"'))
    _, story = played(learner, story="zombie")
    reported = json.dumps(story)
    assert reported.count("token key-J1") >= 2
    assert "J1:2" not in reported


def test_every_position_can_be_seen_and_changes_nothing(learner: FlaskClient) -> None:
    """Odd ones are cut to what there is; the drawers are there."""
    url, story = played(learner, story="zombie")
    address = url.partition("?")[0]
    instants = [step["at"] for step in story["steps"]]
    assert instants == sorted(instants)
    for odd in ("0", "-1", "x", "9" * 400, "٣", "1e3", str(len(instants))):
        assert story_at(learner, f"{address}?position={odd}") == story
    for name in ("log", "lamps", "keys"):
        assert learner.get(f"{address}/drawers/{name}").status_code == 200
    assert learner.get(f"{address}/drawers/submit").status_code == 404


@pytest.mark.parametrize("short", STORIES)
def test_a_link_or_a_form_that_names_a_check_leads_to_its_task(learner, folder, short):
    """Neither needs an answer, and neither writes a file."""
    files = sorted(folder.rglob("*"))
    for check in find(short).checks:
        page = f"/build?exercise={short}&task={check.task}"
        link = learner.get(f"/answers/{short}?check={check.name}")
        form = learner.post(f"/answers/{short}/runs", data={"check": check.name})
        assert (link.status_code, link.location) == (302, page)
        assert (form.status_code, form.location) == (303, page)
    assert learner.get(page).status_code == 200
    assert sorted(folder.rglob("*")) == files


def test_the_redirect_of_a_check_keeps_the_boards_prefix(learner):
    below = {"SCRIPT_NAME": "/user/ada/board"}
    link = learner.get("/answers/ex03?check=made_up_token", environ_overrides=below)
    form = learner.post("/answers/ex03/runs", data={"check": "made_up_token"}, environ_overrides=below)
    assert link.location == form.location == f"/user/ada/board{FAILING_TASK_PAGE}"


def test_the_stories_page_links_to_the_exercises_page(learner):
    links = Parsed(learner.get("/answers/ex03").text).all("a")
    assert "/build?exercise=ex03" in [link.get("href") for link in links]


def test_no_step_of_a_recording_goes_back_in_time(learner: FlaskClient, folder: Path) -> None:
    """A wait of which the board learns only when it is over is shown then."""
    (folder / "answers" / "ex07_whole_queue.py").write_text(find("ex07").text("solution.py"), encoding="utf-8")
    answer = learner.post("/answers/ex07/runs", data={"story": "late_poll"})
    instants = [step["at"] for step in story_at(learner, answer.headers["Location"])["steps"]]
    assert instants == sorted(instants)


def test_the_answer_is_read_anew_each_time(learner: FlaskClient, folder: Path) -> None:
    """What was saved since counts; a recording stays what it was."""
    url, before = played(learner, story="zombie")
    write(folder, SOLUTION)
    assert broken(before)
    assert broken(played(learner, story="zombie")[1]) == []
    assert story_at(learner, url) == before


def test_a_hostile_answer_is_reported_on_its_page(learner: FlaskClient, folder: Path) -> None:
    """With markup in what it prints, returns and raises: all of it is text."""
    evil = "<script>window.__x=1</script>"
    raising = SOLUTION.replace(
        "        job = self._held(job_id, token)\n        job.status = Status.SUCCEEDED",
        f"        print({evil!r}); raise KeyError({evil!r})",
    )
    assert raising != SOLUTION
    write(folder, raising)
    url, story = played(learner, story="zombie")
    assert "Your code raised KeyError" in story["ending"]
    html = learner.get(url).text
    assert evil in story["ending"]
    assert evil not in html


def test_what_is_not_there_is_said(learner: FlaskClient, folder: Path) -> None:
    """An exercise, a story, a check, a recording, an answer; none of it is a fault of the server."""
    assert learner.get("/answers/ex99").status_code == 404
    assert learner.get("/answers/runs/gone").status_code == 410
    assert learner.get("/answers/ex03?check=<b>").status_code == 200
    for form in ({}, {"story": "aging"}, {"check": "nothing"}):
        assert learner.post("/answers/ex03/runs", data=form).status_code == 404
    (folder / "answers" / "ex03_tokens.py").unlink()
    assert "jobkit start ex03" in words(learner.get("/answers/ex03").text)
    assert learner.post("/answers/ex03/runs", data={"story": "zombie"}).status_code == 404
    (folder / "answers" / "ex03_tokens.py").write_bytes(b"# coding: no-such-codec\n")
    assert learner.post("/answers/ex03/runs", data={"story": "zombie"}).status_code == 400


def test_a_board_for_others_runs_nobodys_files(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Without a folder of its own, as on a board that other machines can reach, nothing is run."""
    monkeypatch.chdir(folder)
    client = create_app({"TESTING": True}).test_client()
    assert client.get("/answers/ex03").status_code == 404
    assert client.get("/answers/ex03?check=made_up_token").status_code == 404
    assert client.post("/answers/ex03/runs", data={"check": "made_up_token"}).status_code == 404
    assert client.post("/answers/ex03/runs", data={"story": "zombie"}).status_code == 404


def test_only_our_own_pages_may_run_an_answer(learner: FlaskClient) -> None:
    """A page of another site may not, and no reading request does."""
    foreign = learner.post(
        "/answers/ex03/runs", data={"story": "zombie"}, headers={"Origin": "http://evil.example"}
    )
    assert foreign.status_code == 403
    assert learner.get("/answers/ex03/runs").status_code == 405


def test_recordings_are_bounded() -> None:
    """The oldest goes."""
    shelf = Recordings()
    names = [shelf.add(object()) for _ in range(MAX_RECORDINGS + 3)]  # type: ignore[arg-type]
    assert [shelf.find(name) is None for name in names].count(True) == 3
    assert shelf.find(names[0]) is None


@pytest.mark.usefixtures("no_board")
def test_the_terminal_says_where_to_watch(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With a board running the link alone; without one, how to start it."""
    monkeypatch.chdir(folder)
    reported = CliRunner().invoke(cli.main, ["check", "ex03"]).output
    assert f"`jobkit board`, then http://127.0.0.1:9{FAILING_TASK_PAGE}" in reported
    app = create_app({"WORK_FOLDER": str(folder)})
    sock = listen("127.0.0.1", 0)
    port = sock.getsockname()[1]
    with serve_in_background(app, sock):
        monkeypatch.setenv("JOBKIT_BOARD", f"http://127.0.0.1:{port}")
        result = runner.run(EX03, BY_ID.encode(), folder, copies=False)
        line = format_failure_link(EX03, result)
        assert line == f"Watch it: http://127.0.0.1:{port}{FAILING_TASK_PAGE}"
        other = format_failure_link(EX03, result, folder / "somewhere else")
        assert other is not None
        assert "`jobkit board`, then" in other


@pytest.mark.usefixtures("no_board")
def test_other_queues_play_as_well(learner: FlaskClient, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The terminal leads to the failing step, and each step of a story can be seen."""
    ex02 = find("ex02")
    wrong = next(one for one in ex02.misconceptions if one.id == "no_rest")
    text = wrong.applied_to(ex02.text("solution.py"))
    (folder / "answers" / f"{ex02.id}.py").write_text(text, encoding="utf-8")
    monkeypatch.chdir(folder)
    reported = CliRunner().invoke(cli.main, ["check", "ex02"]).output
    task = next(check.task for check in ex02.checks if check.name == "handed_out_again")
    assert f"http://127.0.0.1:9/build?exercise=ex02&task={task}" in reported
    answer = learner.post("/answers/ex02/runs", data={"story": "crash_loop"})
    assert "rests" in broken(story_at(learner, answer.headers["Location"]))


def test_one_command_opens_the_answer_on_a_new_board_or_on_the_running_one(folder, monkeypatch):
    monkeypatch.chdir(folder)
    monkeypatch.delenv("JOBKIT_BOARD", raising=False)
    monkeypatch.setenv("XDG_DATA_HOME", str(folder / "data"))
    assert "Watch it: jobkit build ex03" in CliRunner().invoke(cli.main, ["check", "ex03"]).output
    with Child([sys.executable, "-m", "webui", "play"], stdout=subprocess.PIPE, text=True) as board:
        try:
            line = board.stdout.readline()
            address = line.split()[-1]
            assert address.endswith("/answers/ex03")
            with urlopen(address) as page:
                assert b"The zombie" in page.read()
            assert CliRunner().invoke(cli.main, ["play", "ex03"]).output == line

            write(folder, SOLUTION.replace("is not the token of a current lease on", "does not open"))
            plain_address = re.sub(r"/secret-\w+", "", address)
            offer = f"Watch your own queue on the board: {plain_address}\n"
            assert offer in CliRunner().invoke(cli.main, ["check"]).output
        finally:
            board.terminate()
    assert (
        "It can animate ex02, ex03, ex05, ex07, ex17." in CliRunner().invoke(cli.main, ["play", "ex01"]).output
    )


def test_a_right_answer_is_not_sent_anywhere(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Nor is the JSON for machines disturbed."""
    monkeypatch.chdir(folder)
    assert '"points"' in CliRunner().invoke(cli.main, ["check", "ex03", "--json"]).output
    assert "Watch it" not in CliRunner().invoke(cli.main, ["check", "ex03", "--json"]).output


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
        "ex18": f"Watch your queue: {STARTED}/build?task=1",
        "ex19": f"Watch your queue: {STARTED}/build?exercise=ex19&task=1",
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
    ex07 = find("ex07")
    hidden = next(check.name for check in ex07.checks if check.task != 1)
    line = format_failure_link(ex07, failed(ex07, hidden, "flawed_backoff"))
    assert line == f"Watch that common cause: {STARTED}/scenarios/flawed_backoff"


@pytest.mark.usefixtures("no_board")
@pytest.mark.parametrize(
    "address", ["http://127.0.0.1:port", "http://[", "nonsense", "http://127.0.0.1:70000/"]
)
def test_an_address_that_is_none_is_named_as_given(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A check of an answer has its report, whatever the variable holds."""
    monkeypatch.setenv("JOBKIT_BOARD", address)
    ex06 = find("ex06")
    line = format_failure_link(ex06, failed(ex06, ex06.checks[0].name, "flawed_by_id"))
    assert line is not None
    assert f"`jobkit board`, then {address.rstrip('/')}/scenarios/flawed_by_id" in line


@pytest.mark.usefixtures("no_board")
def test_what_was_stopped_or_not_begun_leads_nowhere() -> None:
    ex06, ex03 = find("ex06"), find("ex03")
    assert format_failure_link(ex06, failed(ex06, ex06.checks[0].name, None, Verdict.STOPPED)) is None
    assert format_failure_link(ex03, Result(ex03.id, "x.py", ())) is None
    assert format_failure_link(ex03, failed(ex03, ex03.checks[0].name, None, Verdict.STOPPED)) is None


@pytest.mark.usefixtures("no_board")
def test_a_check_with_calls_to_replay_leads_to_the_exercises_page_and_not_to_a_story() -> None:
    result = failed(EX03, "made_up_token", "flawed_by_id", tape=sentinel.tape)
    assert format_failure_link(EX03, result) == f"Watch it: {STARTED}/build?exercise=ex03&task=1"


@pytest.mark.usefixtures("no_board")
def test_a_running_board_is_named_without_more_words(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Any board has the scenarios, whose answers it runs."""
    sock = listen("127.0.0.1", 0)
    port = sock.getsockname()[1]
    ex06 = find("ex06")
    with serve_in_background(create_app({"WORK_FOLDER": str(tmp_path)}), sock):
        monkeypatch.setenv("JOBKIT_BOARD", f"http://127.0.0.1:{port}")
        line = format_failure_link(ex06, failed(ex06, ex06.checks[0].name, "flawed_by_id"))
    assert line == f"Watch that common cause: http://127.0.0.1:{port}/scenarios/flawed_by_id"
