"""Each page leads on: the navigation, the lists' buttons, and an exercise's page."""

import re

import pytest

from exercises.course import IDEAS
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import folders, get_exercise_id
from tests.webui.pages import Parsed, words
from webui import create_app
from webui.reading import pages

pytestmark = pytest.mark.slow


@pytest.fixture
def own(tmp_path):
    return create_app({"WORK_FOLDER": str(tmp_path)}).test_client()


def buttons(client, path):
    return [
        link["href"] for link in Parsed(client.get(path).text).all("a") if "primary" in link.get("class", "")
    ]


def save_score(folder, best):
    progress = Progress.read(folder)
    record = progress.of("charge_and_receipt")
    record.best = best
    record.possible = 20
    progress.write()


def test_a_page_has_the_name_that_the_navigation_gives_it(own):
    header = own.get("/course").text.partition("<nav")[2].partition("</nav>")[0]
    links = re.findall(r'<a href="([^"]+)"[^>]*>([^<]+)', header)
    assert [name for _, name in links[:5]] == ["Play", "Course", "Notebooks", "Exercises", "Manual"]
    for address, name in links[1:]:
        title = re.search(r"<title>(.*)</title>", own.get(address, follow_redirects=True).text)[1]
        assert name.lower() in title.lower()


def test_a_list_has_one_button_which_follows_the_progress(own, tmp_path):
    assert buttons(own, "/lessons") == ["/lessons/start_here"]
    assert buttons(own, "/stories") == ["/scenarios/life_of_a_job"]
    assert buttons(own, "/exercises") == ["/build"]

    own.post("/progress/finished", data={"lesson": "start_here"})
    own.post("/progress/watched", data={"story": "life_of_a_job"})
    save_score(tmp_path, 5)
    assert buttons(own, "/lessons") == ["/lessons/life_of_a_job"]
    assert buttons(own, "/stories") == ["/scenarios/late_poll"]
    assert buttons(own, "/exercises") == ["/build?exercise=charge_and_receipt"]

    for number in IDEAS:
        own.post("/progress/finished", data={"lesson": number})
    assert buttons(own, "/lessons") == ["/course"]


def test_each_exercise_shows_its_starter_and_offers_it_as_a_file_unless_it_begins_as_a_copy():
    shared = create_app().test_client()
    without_a_starter = []
    for folder in folders():
        name = get_exercise_id(folder)
        page = Parsed(shared.get(f"/exercises/{name}").text)
        starter = (folder / "starter.py").read_text(encoding="utf-8")
        downloads = [link for link in page.all("a") if "download" in link]
        if not downloads:
            without_a_starter.append(name)
            continue
        (link,) = downloads
        assert starter.strip() in page.text
        assert (link["download"], shared.get(link["href"]).text) == (f"{name}.py", starter)
    assert without_a_starter == ["your_queue_grows"]


def test_an_exercise_shows_the_score_and_leads_on_after_a_pass(own, tmp_path):
    assert "Not started: 0 of" in words(own.get("/exercises/charge_and_receipt").text)
    save_score(tmp_path, 5)
    assert "Your best: 5 of" in words(own.get("/exercises/charge_and_receipt").text)
    save_score(tmp_path, 20)
    assert "Passed: 20 of" in words(own.get("/exercises/charge_and_receipt").text)
    assert set(buttons(own, "/exercises/charge_and_receipt")) == {"/lessons/start_here"}
    assert set(buttons(own, "/exercises/your_own_queue")) == {"/build"}


def test_a_teachers_draft_shows_its_task(own, tmp_path, monkeypatch):
    task = tmp_path / "ex51_draft" / "task.md"
    task.parent.mkdir()
    task.write_text("# ex51: a draft\n\nCount the calls.")
    task.with_name("exercise.toml").write_text("title = ")
    monkeypatch.setattr(pages, "_list_task_files", lambda: {"ex51": task})
    page = own.get("/exercises/ex51")
    assert page.status_code == 200
    assert "jobkit verify ex51 Count the calls." in words(page.text)
    assert own.get("/starters/ex51.txt").status_code == 404
