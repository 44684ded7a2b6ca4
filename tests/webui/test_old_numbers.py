"""Cookies and answers from release 0.12.0 keep their meaning, and its addresses say what they're called."""

import re
from pathlib import Path

import pytest

from exercises.course.progress.progress_file import Progress
from exercises.course.progress.standing import Standing
from tests.exercises.own_queue_stages import STARTER
from tests.webui.course_steps import continues_with
from tests.webui.exercise_tab import Page
from webui import create_app
from webui.course.learner import migrate_cookie_progress

COOKIE_OF_0_12_0 = (
    "eJyrVipILMlQslJQSsssKi5R0lFQSkpNL80DikQrGRglKcXqgKTyMoszUlMgggYgRQbmYBKqoDyxJBkmX5Wfm5SZChbOzSwuhukyStJP"
    "K8rPjc_LLwfpLC7JL6rUh6mtBQAl7Cfd"
)
"""After the lessons 00, 07 and 02b, and wrong guesses at 02b/from_now and in the story "zombie"."""
ITS_MEANING = Standing(
    begun=["heartbeats"],
    finished=["start_here", "priorities_and_fairness", "heartbeats"],
    watched=["zombie"],
    missed=["heartbeats/from_now", "story/zombie"],
)


@pytest.fixture
def own(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return create_app({"WORK_FOLDER": str(tmp_path)}).test_client()


def list_finished_lessons(client):
    return re.findall(r'class="item done"\s+href="/lessons/(\w+)"', client.get("/lessons").text)


def test_a_shared_boards_cookie_keeps_its_ticks_and_guesses(client):
    client.set_cookie("course", COOKIE_OF_0_12_0)
    assert list_finished_lessons(client) == ["start_here", "heartbeats", "priorities_and_fairness"]
    assert "When does the lease end now?" in client.get("/review?lesson=heartbeats").text

    client.post("/progress/finished", data={"lesson": "redrive"})
    assert client.get_cookie("course").value != COOKIE_OF_0_12_0
    assert list_finished_lessons(client) == ["start_here", "heartbeats", "priorities_and_fairness", "redrive"]
    assert "2 guesses to try again" in client.get("/course").text


def test_the_cookie_goes_into_a_progress_file_by_name(own):
    Progress(Path("answers/progress.json"), course=Standing(finished=["start_here"])).write()
    own.application.before_request(migrate_cookie_progress)  # as the learner's own board below Jupyter does
    own.set_cookie("course", COOKIE_OF_0_12_0)
    own.post("/progress/watched", data={"story": "zombie"})
    assert own.get_cookie("course") is None
    assert Progress.read(Path()).course == ITS_MEANING
    assert not re.search('"(00|07|02b)', Path("answers/progress.json").read_text(encoding="utf-8"))


@pytest.mark.parametrize(
    ("finished", "address"),
    [("priorities_and_fairness", "/lessons/start_here"), ("heartbeats", "/lab/tree/00_start_here.ipynb")],
)
def test_a_choice_of_pages_lasts_until_another_lesson_is_finished(own, monkeypatch, finished, address):
    monkeypatch.setenv("JOBKIT_LESSONS", "/lab/tree/")
    Progress(Path("answers/progress.json"), course=Standing(finished=[finished])).write()
    own.set_cookie("read_here", "07")
    assert continues_with(own) == address


@pytest.mark.slow
def test_a_stub_that_has_the_exercises_number_isnt_written_yet(tmp_path):
    page = Page(tmp_path, "your_own_queue", task=1)
    result = page.run(re.sub(r'"your_own_queue, (task \d)', r'"ex18, \1', STARTER + "MINE = True"))
    assert "Next, write submit" in result
    assert "Not implemented yet: submit" in result
    assert re.findall(r"\S*ex18", result) == ['NotImplementedError("ex18']  # the learner's own line


@pytest.mark.parametrize(
    ("address", "message"),
    [
        ("/lessons/02b_heartbeats", "02b_heartbeats is now called heartbeats."),
        ("/lessons/07_priorities_and_fairness", "is now called priorities_and_fairness."),
        ("/lessons/02b_other", "There is no such lesson."),
        ("/exercises/ex18", "ex18 is now called your_own_queue."),
        ("/exercises/ex03", "ex03 was removed"),
        ("/starters/ex11.txt", "ex11 is now called skip_locked."),
        ("/build?exercise=ex19", "ex19 is now called your_queue_grows."),
    ],
)
def test_an_old_address_says_what_has_become_of_its_page(own, address, message):
    response = own.get(address)
    assert response.status_code == 404
    assert message in response.text
