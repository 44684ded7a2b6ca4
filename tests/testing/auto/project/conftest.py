"""The services around the jobs. Each is a mock, or a server on this machine that the test starts."""

import itertools
import json
import os
import shutil
import socket
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
import responses

os.environ.update(
    AWS_ACCESS_KEY_ID="testing",
    AWS_SECRET_ACCESS_KEY="testing",  # noqa: S106
    AWS_DEFAULT_REGION="us-east-1",
    AWS_EC2_METADATA_DISABLED="true",
)


@pytest.fixture
def api():
    """A bank that honors Idempotency-Key, and remembers its charges from story to story."""
    charges, numbers = {}, itertools.count(1)

    def charge(request):
        key = request.headers.get("Idempotency-Key") or object()
        return (
            200,
            {},
            json.dumps(charges.setdefault(key, {"id": f"ch_{next(numbers)}", **json.loads(request.body)})),
        )

    def find(request):
        return (
            200,
            {},
            json.dumps([one for one in charges.values() if str(one.get("order")) == request.params["order"]]),
        )

    with responses.RequestsMock(assert_all_requests_are_fired=False) as mock:
        mock.add_callback("POST", "http://bank.test/charges", charge)
        mock.add_callback("GET", "http://bank.test/charges", find)
        mock.post("http://search.test/query", json=[3])
        mock.put("http://crm.test/people/1")
        yield charges


@pytest.fixture
def server():
    """Return the address of a real HTTP server."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as http:
        threading.Thread(target=http.serve_forever, args=(0.01,), daemon=True).start()
        yield http.server_address
        http.shutdown()


@pytest.fixture
def cutting_server():
    """Return a real HTTP server with its `url`. While its `cuts` is true, it sends only half of each reply."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response(200)
            self.send_header("Content-Length", "2")
            self.end_headers()
            self.wfile.write(b"{" if self.server.cuts else b"{}")

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as http:
        http.url = f"http://127.0.0.1:{http.server_port}"
        http.cuts = True
        threading.Thread(target=http.serve_forever, args=(0.01,), daemon=True).start()
        yield http
        http.shutdown()


@pytest.fixture(scope="session")
def redis_socket(tmp_path_factory):
    if not shutil.which("redis-server"):
        (pytest.fail if os.environ.get("CI") else pytest.skip)("no redis-server")
    folder = tmp_path_factory.mktemp("redis")
    with subprocess.Popen(
        ["redis-server", "--port", "0", "--unixsocket", "r", "--save", ""], cwd=folder
    ) as process:
        try:
            while process.poll() is None:
                with socket.socket(socket.AF_UNIX) as probe:
                    if probe.connect_ex(str(folder / "r")) == 0:
                        break
                time.sleep(0.01)
            yield str(folder / "r")
        finally:
            process.terminate()
