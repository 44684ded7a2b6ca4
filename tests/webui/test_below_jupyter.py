"""The learner's own board below Jupyter's address: who gets its key, and what it knows of the lessons."""

import os
import re
import socket
import stat
import sys
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from unittest.mock import MagicMock, patch

import psutil
import pytest
import requests
from jupyter_server.extension.manager import ExtensionManager

from exercises.course.progress.progress_file import Progress
from tests.children import Child
from tests.jupyter_servers import TOKEN, ask, running_jupyter, wait_for
from tests.patience import until
from tests.recipes import blocks
from webui import create_app
from webui.jupyter import proxy, webui_jobkit
from webui.jupyter.copies import NOTEBOOKS, copy_lessons
from webui.jupyter.own_board import create_own_board

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.name != "posix", reason="needs Unix sockets")]

BASE_URL = "/user/ada%2B1/"
WITH_A_GUEST = """
from jupyter_server.auth import Authorizer, PasswordIdentityProvider, User

class Identities(PasswordIdentityProvider):
    def get_user(self, handler):
        return User("guest") if handler.get_cookie("guest") else super().get_user(handler)

class GuestsOnlyRead(Authorizer):
    async def is_authorized(self, handler, user, action, resource):
        return user.username != "guest" or action == "read"

c.ServerApp.identity_provider_class = Identities
c.ServerApp.authorizer_class = GuestsOnlyRead

def log_headers(handler):  # as a hub does for a request that has failed
    with open("headers.log", "a") as log:
        print(handler.request.path, dict(handler.request.headers), file=log)

c.ServerApp.tornado_settings = {"log_function": log_headers}
"""


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return tmp_path_factory.mktemp("home")


@pytest.fixture(scope="module")
def jupyter(home):
    (home / "jupyter_server_config.py").write_text(WITH_A_GUEST)
    for name in "webui", "jobqueue", "exercises":  # Jupyter has its current folder on its path
        (home / f"{name}.py").write_text("raise SystemExit('a file of the user has run')")
    with running_jupyter(home, base_url=BASE_URL, python_path=[home]) as address:
        yield address


class Browser(requests.Session):
    def __init__(self, address):
        super().__init__()
        self.address = address

    def request(self, method, url, **options):
        return super().request(method, self.address + url, **options)

    def ask_for_key(self, **headers):
        return self.post(proxy.KEY_PATH, headers={"X-XSRFToken": self.cookies["_xsrf"], **headers})

    def save(self, key, **headers):
        fields = {"text": "# typed\n", "replace": "yes"}
        return self.post("jobkit/build/save", json=fields, headers={"Editor-Key": key, **headers}).status_code


@pytest.fixture
def learner(jupyter):
    with Browser(jupyter) as browser:
        assert browser.get(f"jobkit/build?token={TOKEN}").ok
        yield browser


@pytest.fixture
def key(learner):
    return learner.ask_for_key().json()["key"]


@pytest.fixture
def stranger(jupyter):
    with Browser(jupyter) as browser:
        browser.get("login")  # which sets the XSRF cookie
        yield browser


def test_the_learner_saves_with_the_key_and_not_without(learner, key, home):
    assert learner.save("") == 403
    assert learner.save(key) == 200
    assert (home / "answers" / "your_own_queue.py").read_text() == "# typed\n"


def test_a_log_of_the_headers_does_not_get_the_key(learner, key, home):
    assert learner.save(key, Marker="this save") == 200
    until(lambda: "this save" in (home / "headers.log").read_text())
    assert key not in (home / "headers.log").read_text()


@pytest.mark.parametrize(
    ("version", "serves", "warns"),
    [
        ("4.6.0", True, False),
        ("4.10.0", True, False),
        ("4.5.0", False, True),
    ],
)
def test_an_old_proxy_leaves_the_shared_board(version, serves, warns):
    manager = ExtensionManager()
    manager.from_jpserver_extensions({"jupyter_server_proxy": True})
    manager.extensions["jupyter_server_proxy"].version = version
    server = MagicMock(extension_manager=manager, root_dir="/home/ada", base_url="/")
    with patch.dict(os.environ):
        os.environ.pop(proxy.ADDRESS_VARIABLE, None)
        webui_jobkit._link_jupyter_server_extension(server)
        webui_jobkit._load_jupyter_server_extension(server)
    assert server.web_app.add_handlers.called == serves
    warnings = [call.args[0] % call.args[1:] for call in server.log.warning.mock_calls]
    line = "jobkit's editor is off: it needs jupyter-server-proxy 4.6 or newer, and found 4.5.0."
    assert warnings == ([line] if warns else [])


def test_no_get_has_the_key_or_a_token(learner, key):
    assert learner.get(proxy.KEY_PATH).status_code == 405
    for page in "", "build", "course", "build?exercise=your_queue_grows", f"build?token={TOKEN}", "nothing":
        reply = learner.get(f"jobkit/{page}")
        assert f'href="{BASE_URL}jobkit/' in reply.text
        for secret in key, TOKEN, learner.cookies["_xsrf"]:
            assert secret not in f"{reply.headers} {reply.text}"


def test_a_missing_token_and_another_origin_are_refused(learner, key):
    assert learner.post(proxy.KEY_PATH).status_code == 403
    assert learner.ask_for_key(Origin="http://other.invalid").status_code == 404
    assert learner.save(key, Origin="http://other.invalid") == 403


def test_a_signed_out_client_is_refused_even_with_the_key(stranger, key):
    assert stranger.ask_for_key().status_code == 403
    assert stranger.save(key) == 403
    assert "/login" in stranger.get("jobkit/course").url


def test_a_read_only_user_gets_a_shared_board_that_says_why(stranger, key, home):
    stranger.cookies["guest"] = "yes"
    stranger.headers[proxy.ROLE_HEADER] = proxy.LEARNER
    assert "not authorized to execute" in stranger.ask_for_key().json()["message"]
    assert stranger.save(key) == 404
    assert stranger.post("jobkit/build/moves", data={"move": "check"}).status_code == 404
    assert "permission to run code" in stranger.get("jobkit/build").text
    assert stranger.post("jobkit/progress/path", data={"path": "safe"}).ok
    assert Progress.read(home).course.path == "all"


def board_of(folder):
    boards = psutil.process_iter(["cmdline", "cwd"])  # it passes over those that end meanwhile
    (board,) = [
        child
        for child in boards
        if child.info["cwd"] == str(folder) and "webui.jupyter.own_board" in (child.info["cmdline"] or [])
    ]
    return board


def test_a_second_user_has_another_key_and_a_private_board_that_ends_with_jupyter(jupyter, key, tmp_path):
    with running_jupyter(tmp_path, base_url="/") as address, Browser(address) as other:
        other.get(f"jobkit/build?token={TOKEN}")
        assert other.save(key) == 403
        assert other.save(other.ask_for_key().json()["key"]) == 200
        other.address = jupyter
        assert other.ask_for_key().status_code == 403

        board = board_of(tmp_path)
        assert board.net_connections("inet") == []
        assert stat.S_IMODE(Path(board.cmdline()[-1]).parent.stat().st_mode) == 0o700
        board.parent().kill()
        with suppress(psutil.NoSuchProcess):
            until(lambda: board.status() == "zombie")


def test_the_manuals_command_for_one_port_serves_the_answers_of_make_lab(tmp_path):
    copy_lessons(tmp_path / "answers" / "lessons")
    (tmp_path / ".venv").symlink_to(sys.prefix)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = [*blocks.printed(blocks.page("docs/install.md"), "jupyter lab").split(), "--allow-root"]
    environment = os.environ | dict.fromkeys(["JUPYTER_CONFIG_DIR", "JUPYTER_RUNTIME_DIR"], str(tmp_path))
    environment |= {"JUPYTER_TOKEN": TOKEN, "JUPYTER_PORT": str(port)}
    log = tmp_path / "log"
    with log.open("wb") as output, Child(command, cwd=tmp_path, env=environment, stderr=output) as process:
        # Jupyter takes the next port if another program has taken this one meanwhile.
        printed = re.compile(r"http://localhost:\d+/course/")
        until(lambda: printed.search(log.read_text(errors="replace")) or process.poll() is not None)
        address = wait_for(printed.findall(log.read_text(errors="replace"))[0], process, log)
        assert str(tmp_path / "answers" / "your_own_queue.py") in ask(f"{address}jobkit/build")[2]


def test_only_a_person_keeps_the_server_alive(learner):
    def last_activity_after(source):
        assert learner.post("jobkit/build/moves", data={"move": "watch"}, headers={"HX-Source": source}).ok
        return learner.get("api/status").json()["last_activity"]

    pressed = last_activity_after("form#world")
    assert last_activity_after("i#watcher") == last_activity_after("i#ticker") == pressed
    assert last_activity_after("form#world") > pressed


@pytest.fixture
def board(tmp_path, monkeypatch):
    monkeypatch.setenv(proxy.LESSONS_VARIABLE, "")  # the board sets it
    client = create_own_board(tmp_path, "/user/ada/", "key").test_client()
    client.environ_base[f"HTTP_{proxy.ROLE_HEADER.upper()}"] = proxy.LEARNER
    return client


def test_progress_in_the_cookies_of_a_shared_board_is_carried_over_once(board, tmp_path):
    prefix = "/user/ada/jobkit/"
    shared = create_app({"PREFIX": prefix}).test_client()
    shared.post(f"{prefix}progress/finished", data={"lesson": "start_here"})
    shared.post(f"{prefix}progress/path", data={"path": "safe"})
    before = board.get(f"{prefix}course").text
    board.set_cookie("course", shared.get_cookie("course", path=prefix).value, path=prefix)
    board.set_cookie("won", "zombie-4", path=prefix)
    assert board.get(f"{prefix}course").text != before
    assert list(tmp_path.iterdir()) == []

    (tmp_path / "answers").touch()  # so that nothing can be saved
    board.post(f"{prefix}progress/finished", data={"lesson": "life_of_a_job"})
    (tmp_path / "answers").unlink()
    board.post(f"{prefix}progress/finished", data={"lesson": "life_of_a_job"})
    saved = Progress.read(tmp_path)
    assert (saved.course.finished, saved.course.path, saved.missions) == (
        ["start_here", "life_of_a_job"],
        "safe",
        {"zombie": 4},
    )
    assert board.get_cookie("course", path=prefix) is None


def test_lessons_that_arrive_later_share_their_work_folder_with_the_board(board, tmp_path, monkeypatch):
    assert "lab/tree" not in board.get("/build").text
    lessons = tmp_path / "our class" / "lessons"
    lessons.mkdir(parents=True)
    (lessons / proxy.FIRST_LESSON).touch()
    page = board.get("/build").text
    assert "/user/ada/lab/tree/our%20class/lessons/01_" in page
    assert str(lessons / "answers") in page
    assert "work in Jupyter" not in page
    (lessons / "01_your_own_queue.ipynb").touch()
    assert "work in Jupyter" in board.get("/build").text

    monkeypatch.delenv(proxy.ADDRESS_VARIABLE, raising=False)
    monkeypatch.setenv(proxy.ROOT_VARIABLE, str(tmp_path))
    monkeypatch.setenv(proxy.BASE_VARIABLE, "/user/ada/")
    monkeypatch.setenv("JUPYTERHUB_SERVICE_PREFIX", "/user/ada/")
    monkeypatch.setenv("JPY_PARENT_PID", "1")
    monkeypatch.syspath_prepend(NOTEBOOKS)
    lesson = import_module("lesson")
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.chdir(lessons)
    assert 'href="/user/ada/jobkit/build?task=1"' in lesson.finish("life_of_a_job").html
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir(tmp_path / "elsewhere")
    assert "/jobkit/" not in lesson.finish("life_of_a_job").html
