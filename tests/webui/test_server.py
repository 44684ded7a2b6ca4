"""The server around the application: its port, its threads, its end, and any prefix before its addresses."""

from __future__ import annotations

import gzip
import re
import socket
import threading
import urllib.request
from contextlib import closing
from typing import TYPE_CHECKING
from urllib.parse import urljoin, urlsplit

import pytest

from exercises.stories import SCENARIOS
from exercises.stories.saved_runs.link import encode
from exercises.stories.saved_runs.recipe import Recipe
from jobqueue import JobQueue, ManualClock, RetryPolicy
from tests.cases import one_in
from tests.webui.pages import HTMX, Parsed
from webui import create_app
from webui.live.service import Service
from webui.middleware.auth import Access
from webui.serving import server
from webui.serving.server import PortTakenError, listen, serve_in_background

if TYPE_CHECKING:
    from collections.abc import Iterator

    from flask.testing import FlaskClient

pytestmark = pytest.mark.slow

ZOMBIE = f"/b/{encode([Recipe('zombie')])}"


@pytest.fixture
def served() -> Iterator[int]:
    """Serve an application; return its port."""
    with closing(listen("127.0.0.1", 0)) as sock, serve_in_background(create_app(), sock):
        yield sock.getsockname()[1]


def half_sent(port: int, path: str, body: bytes) -> socket.socket:
    """Send a POST whose last byte is missing, and return the open connection."""
    head = f"POST {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nContent-Length: {len(body) + 1}\r\n"
    kind = "Content-Type: application/x-www-form-urlencoded\r\n\r\n"
    client = socket.create_connection(("127.0.0.1", port), timeout=10)
    client.sendall((head + kind).encode() + body)
    return client


def post(port: int, path: str) -> int:
    request = urllib.request.Request(
        f"http://127.0.0.1:{port}{path}", data=b"type=mail", headers={"Accept": "application/json"}
    )
    with urllib.request.urlopen(request, timeout=60) as answer:
        return int(answer.status)


def get(port: int, path: str = "/") -> int:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=60) as answer:
        return int(answer.status)


def test_a_port_that_is_taken_is_said_so() -> None:
    """Whoever asked for this one gets no other, and learns which it was."""
    with closing(listen("127.0.0.1", 0)) as sock:
        port = sock.getsockname()[1]
        with pytest.raises(PortTakenError, match=str(port)):
            listen("127.0.0.1", port)


def test_without_a_wish_any_free_port_will_do() -> None:
    """Also when the usual one is taken."""
    with closing(listen("127.0.0.1", None)) as one, closing(listen("127.0.0.1", None)) as other:
        assert one.getsockname()[1] != other.getsockname()[1]


def test_it_serves_many_at_once_and_stops() -> None:
    """Eight at one moment are answered; after the end of the block nobody listens any more."""
    with closing(listen("127.0.0.1", 0)) as sock:
        port = sock.getsockname()[1]
        with serve_in_background(create_app(), sock):
            barrier, codes = threading.Barrier(8), []

            def ask() -> None:
                barrier.wait()
                codes.append(get(port))

            threads = [threading.Thread(target=ask) for _ in range(8)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            assert codes == [200] * 8
            names = [thread.name for thread in threading.enumerate()]
    assert len(threading.enumerate()) < len(names)


def test_nobody_listens_after_the_end() -> None:
    """A page that asks then is refused at once, instead of waiting for an answer that never comes."""
    sock = listen("127.0.0.1", 0)
    port = sock.getsockname()[1]
    with closing(sock):
        with serve_in_background(create_app(), sock):
            assert get(port) == 200
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", port), timeout=2).close()


def test_a_half_sent_form_holds_up_nobody_else(served: int) -> None:
    """While one client has not sent its last byte, others act on the same board and look at it."""
    with closing(half_sent(served, f"{ZOMBIE}/submit", b"type=mai")) as slow:
        assert post(served, f"{ZOMBIE}/submit") == 200
        assert get(served, ZOMBIE) == 200
        slow.sendall(b"1")
        assert slow.recv(12).startswith(b"HTTP/1.")


def test_a_client_that_never_finishes_is_let_go(served: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """After the handler's timeout the connection is closed."""
    assert server._QuietRequestHandler.timeout == 30
    monkeypatch.setattr(server._QuietRequestHandler, "timeout", 0.2)
    with closing(half_sent(served, f"{ZOMBIE}/submit", b"type=mail")) as slow:
        while slow.recv(4096):
            pass  # an error page may come first; then the end


def test_the_server_writes_no_lines(
    served: int, capfd: pytest.CaptureFixture[str], caplog: pytest.LogCaptureFixture
) -> None:
    """Neither for a request nor for one that makes no sense: a playing board would fill the terminal."""
    caplog.set_level("INFO")  # what would be written, had not pytest a handler of its own
    assert get(served) == 200
    assert post(served, f"{ZOMBIE}/submit") == 200
    with closing(socket.create_connection(("127.0.0.1", served), timeout=10)) as client:
        client.sendall(b"nonsense\r\n\r\n")
        while client.recv(4096):
            pass
    assert [record.getMessage() for record in caplog.records if record.name == "werkzeug"] == []
    assert capfd.readouterr() == ("", "")


def test_an_address_that_is_not_ours_names_no_port_none() -> None:
    """The message names the host, and the port only if one was asked for."""
    with pytest.raises(PortTakenError) as failure:
        listen("192.0.2.1", None)  # an address for documentation, which no machine has
    assert "192.0.2.1" in str(failure.value)
    assert "None" not in str(failure.value)
    with pytest.raises(PortTakenError, match=r"port 8123 of 192\.0\.2\.1"):
        listen("192.0.2.1", 8123)


PREFIXES = ["/user/ada/proxy/8888", "", "/lab"]

ADDRESSES = ("href", "src", "action", "formaction", "hx-get", "hx-post", "data-base")

REDIRECTS = {302, 303, 308}

FINE = {200, 303, 400, 409, 422}

"""An empty form is refused with words, which is as good as an answer here."""


def shape(address: str) -> str:
    """Return an address without what differs from board to board: boards of one sort are alike."""
    parts = urlsplit(address)
    drawer = re.search(r"drawer=\w+", parts.query)
    return re.sub(r"/b/[^/]+", "/b/*", parts.path) + (f"?{drawer[0]}" if drawer else "")


class Crawler:
    """Follows every sort of address on every page, as a browser would, through a proxy at a prefix."""

    def __init__(self, client: FlaskClient, prefix: str, *, cuts: bool) -> None:
        self.client = client
        self.prefix = prefix
        self.cuts = cuts
        self.answers: dict[tuple[str, str], int] = {}

    def go(self, method: str, address: str, headers: dict[str, str] | None = None) -> None:
        """Ask for an address, and for all that its answer leads to."""
        assert address.startswith(f"{self.prefix}/"), f"{address} leaves the prefix"
        key = (f"{method} as fragment" if headers else method, shape(address))
        if key in self.answers:
            return
        path = address.partition("#")[0]
        path = path.removeprefix(self.prefix) if self.cuts else path
        form = {"type": "mail"} if method == "POST" else None
        answer = self.client.open(path, method=method, data=form, headers=headers)
        self.answers[key] = answer.status_code
        for name in ("Location", "HX-Redirect"):
            if name in answer.headers:
                self.go("GET", urljoin(address, answer.headers[name]))
        if answer.mimetype == "text/html" and answer.status_code not in REDIRECTS:
            self.follow(address, answer.text)
        answer.close()

    def follow(self, address: str, html: str) -> None:
        """Go on to everything that a page names."""
        for tag, attributes in Parsed(html).elements:
            is_post = tag == "form" and attributes.get("method") == "post"
            for name in ADDRESSES:
                if name not in attributes or attributes[name].startswith("#"):
                    continue
                if tag == "a" and attributes[name].startswith("https://"):  # a source that a lesson cites
                    continue
                found = urljoin(address, attributes[name])
                if name == "hx-post":
                    self.go("POST", found, HTMX)
                else:
                    self.go("POST" if is_post and name == "action" else "GET", found)


@pytest.mark.parametrize("cuts", one_in(2, [True, False]), ids=["cuts", "hands on"])
@pytest.mark.parametrize("prefix", one_in(3, PREFIXES))
def test_no_address_leaves_the_prefix_or_leads_nowhere(prefix: str, cuts: bool) -> None:
    """All pages, styles, scripts, forms and redirects: none is 404, none begins elsewhere."""
    app = create_app({"TESTING": True, "PREFIX": prefix})
    crawler = Crawler(app.test_client(), prefix, cuts=cuts)
    crawler.go("GET", f"{prefix}/")
    assert {key: status for key, status in crawler.answers.items() if status not in FINE} == {}
    posted = {address.removeprefix(prefix) for method, address in crawler.answers if method == "POST"}
    assert posted >= {"/boards", "/b/*/submit", "/b/*/rules"}
    assert len(crawler.answers) >= len(SCENARIOS) + 50


@pytest.mark.parametrize("path", ["/user/ada/jobkit", "/user/ada/jobkit/", "/"])
def test_the_first_page_is_there_with_and_without_a_slash(path: str) -> None:
    """Whatever a proxy makes of the bare prefix."""
    client = create_app({"TESTING": True, "PREFIX": "user/ada/jobkit/"}).test_client()
    answer = client.get(path)
    assert answer.status_code == 200
    assert 'href="/user/ada/jobkit/static/tokens.css"' in answer.text


def test_a_name_that_only_begins_like_the_prefix_is_another() -> None:
    """/laboratory is not below /lab."""
    client = create_app({"TESTING": True, "PREFIX": "/lab"}).test_client()
    assert client.get("/laboratory").status_code == 404
    assert client.get("/lab/stories").status_code == 200


@pytest.mark.parametrize("path", ["/", "/scenarios/zombie", "/static/stage.css", "/missions"])
def test_what_is_sent_compressed_is_the_same(client: FlaskClient, path: str) -> None:
    """Who can't unpack gets it plain; a copy that is still good isn't sent again."""
    plain, packed = (client.get(path, headers={"Accept-Encoding": way}) for way in ("identity", "gzip"))
    assert gzip.decompress(packed.data) == plain.data
    assert len(packed.data) < len(plain.data) / 2
    assert packed.headers["Vary"] == plain.headers.get("Vary", "Accept-Encoding")
    if tag := packed.headers.get("ETag"):
        again = client.get(path, headers={"Accept-Encoding": "gzip", "If-None-Match": tag})
        assert (again.status_code, again.data) == (304, b"")


def test_pages_with_secrets_are_not_compressed() -> None:
    """The size of a page would help to guess a secret that stands beside a visitor's words."""
    service = Service(JobQueue(ManualClock(), RetryPolicy(1, 0, 0)), Access([], is_configured=False))
    answer = (
        create_app({"HAS_KEY": True}, service).test_client().get("/live/", headers={"Accept-Encoding": "gzip"})
    )
    assert (answer.status_code, answer.headers.get("Content-Encoding")) == (200, None)
