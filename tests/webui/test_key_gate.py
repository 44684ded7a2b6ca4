"""Without its key, a learner's board is a shared board: it shows, runs and changes nothing of theirs."""

import re
from html import unescape

import pytest

from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from jobqueue import JobQueue
from webui.jupyter.proxy import LESSONS_VARIABLE
from webui.live.service import Service
from webui.middleware.auth import Access
from webui.own.server import OwnBoards
from webui.serving.key_gate import create_gated_app
from webui.workbench.revisions import Revision

FOLDER, EARLIER, JUPYTER = (f"secret-{digit * 32}" for digit in "abc")
OWN_PAGES = ["/build", "/build?exercise=dead_letters_and_redrive", "/build?bare=1"]
OPEN_PAGES = [
    "/",
    "/course",
    "/lessons",
    "/exercises",
    "/exercises/your_own_queue",
    "/lessons/zombies_and_fencing",
]
OPEN_PAGES += [
    "/lessons/playground",
    "/stories",
    "/scenarios/life_of_a_job",
    "/missions",
    "/manual/",
    "/live/sign-in",
]


@pytest.fixture
def queue():
    queue = JobQueue()
    queue.submit("reset", "private payload")
    return queue


@pytest.fixture
def app(tmp_path, queue, monkeypatch):
    monkeypatch.setenv(LESSONS_VARIABLE, f"http://127.0.0.1:8888/{JUPYTER}/lab/tree/lessons/")
    for name in ("dead_letters_and_redrive", "your_own_queue"):
        answer = AnswerFile.of(find(name), tmp_path)
        answer.start(find(name))
        answer.path.write_text("my_own_idea = 1\n")
    return create_gated_app(
        {"WORK_FOLDER": str(tmp_path)}, FOLDER, Service(queue, Access([], is_configured=False))
    )


def read_files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.parametrize("root", ["", f"/{FOLDER[:-1]}", f"/{FOLDER}0", f"/{EARLIER}", "/secret-"])
def test_no_route_reads_runs_or_changes_anything_without_the_key(app, root, queue, tmp_path, monkeypatch):
    started = []
    monkeypatch.setattr(Revision, "__init__", lambda *arguments, **_: started.append(arguments))
    before = read_files(tmp_path)
    client = app.test_client()
    fields = {"move": "check", "path": "safe", "story": "life_of_a_job", "text": "theirs", "replace": "yes"}
    for rule in app.url_map.iter_rules():
        path = re.sub("<.*?>", "J1" if "/jobs/" in rule.rule else "dead_letters_and_redrive", rule.rule)
        for response in client.get(root + path), client.post(root + path, data=fields):
            assert not re.search(
                f"my_own_idea|private payload|{FOLDER}|{re.escape(str(tmp_path))}", response.text
            )
            response.close()
    assert (started, read_files(tmp_path), queue.view("J1").status) == ([], before, "PENDING")


def test_the_key_opens_the_code_the_progress_and_the_live_queue(app, tmp_path):
    client = app.test_client()
    assert client.post(f"/{FOLDER}/build/open", json={}).json["text"] == "my_own_idea = 1\n"
    client.post(f"/{FOLDER}/progress/path", data={"path": "safe"})
    assert Progress.read(tmp_path).course.path == "safe"
    assert "private payload" in client.get(f"/{FOLDER}/live/jobs/J1").text
    assert client.get(f"/{FOLDER}/live/sign-in").location == f"/{FOLDER}/live/"
    assert client.get(f"/{FOLDER}/api/v1/jobs/J1").status_code == 401


@pytest.mark.parametrize("path", OWN_PAGES)
def test_a_page_of_the_learners_own_says_which_link_to_open(app, path):
    response = app.test_client().get(path)
    assert response.status_code == 403
    assert "open the link that jobkit printed" in response.text


def test_the_other_pages_work_without_the_key_and_have_no_secret_even_after_the_learners_visit(app):
    for page in OPEN_PAGES:
        assert FOLDER in app.test_client().get(f"/{FOLDER}{page}", follow_redirects=True).text
        response = app.test_client().get(page, follow_redirects=True)
        assert response.status_code == 200, page
        assert "secret-" not in response.text + str(response.headers), page
    assert JUPYTER in app.test_client().get(f"/{FOLDER}/lessons/zombies_and_fencing").text


def test_without_the_key_the_progress_is_in_a_cookie(app):
    client = app.test_client()
    client.post("/progress/path", data={"path": "safe"})
    assert client.get_cookie("course") is not None


def test_no_cookie_has_the_key_and_each_outlives_it(app):
    response = app.test_client().post(f"/{FOLDER}/progress/finished", data={"lesson": "leases_and_expiry"})
    (cookie,) = response.headers.getlist("Set-Cookie")
    assert FOLDER not in cookie
    assert "Path=/;" in cookie


def test_a_link_to_share_has_no_key(app):
    page = app.test_client().get(f"/{FOLDER}/scenarios/life_of_a_job?drawer=share", follow_redirects=True).text
    link = unescape(re.search(r'id="share-link"\s+href="(.*?)"', page)[1])
    assert FOLDER not in link
    assert app.test_client().get(link).status_code == 200


def test_an_earlier_starts_link_says_what_to_do(app):
    response = app.test_client().post(f"/{EARLIER}/build/moves", headers={"HX-Request": "true"})
    assert response.status_code == 403
    assert "Open the new link" in response.text


def test_a_kernels_port_names_jupyters_address_only_to_a_caller_that_knows_it():
    boards = OwnBoards(submit=None, real_time=None)
    secret, _ = boards.watch(JobQueue())
    client = boards.create_app(f"/{JUPYTER}/proxy/absolute/1").test_client()
    assert JUPYTER in client.get(f"/{JUPYTER}/proxy/absolute/1/{secret}").text
    for path in f"/{secret}", "/static//site.css", "/other":
        response = client.get(path)
        assert JUPYTER not in response.text + str(response.headers)


def test_a_page_whose_links_have_the_key_is_not_compressed(app):
    paths = ["/course", f"/{FOLDER}/course", f"/{FOLDER}/static/site.css"]
    responses = [app.test_client().get(path, headers={"Accept-Encoding": "gzip"}) for path in paths]
    assert [response.content_encoding for response in responses] == ["gzip", None, "gzip"]
