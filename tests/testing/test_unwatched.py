"""Without `auto`, a job's unwatched I/O ends the test before it happens, and all other I/O still works."""

import asyncio
import importlib
import logging
import multiprocessing
import os
import shutil
import smtplib
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import urllib.request
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import closing, suppress
from contextvars import copy_context
from functools import partial
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from multiprocessing.pool import ThreadPool
from pathlib import Path

import httpx
import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy
from jobqueue.testing import UnwatchedError, crash_test
from tests.databases import need_postgres
from tests.testing.fakes import Bank

pytestmark = pytest.mark.slow

HERE = r"test_unwatched\.py:\d+"
PYTHON = [sys.executable, "-SIc", ""]


def report_of(work, **options):
    """Crash-test a job that makes one safe charge and then calls `work(trial)`."""

    def body(trial):
        bank = trial.watch(Bank())
        trial.run(lambda: (bank.charge(17, key="17"), work(trial)))
        assert bank.total == 100

    return crash_test(body, max_switches=0, **options).report()


def assert_passes(work):
    report = report_of(work)
    assert (report.story, report.warnings) == (None, [])


def assert_rejected(work, what):
    def swallow_everything(trial):
        with suppress(BaseException):
            work(trial)

    with pytest.raises(UnwatchedError, match=rf"the job {what} at {HERE}\. .*(trial\.|watch the)"):
        report_of(swallow_everything)


@pytest.fixture
def service():
    """A real HTTP server with its `url`, and the `paths` that it was sent."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.server.paths.append(self.path)
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        server.paths = []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def database(tmp_path):
    with closing(sqlite3.connect(tmp_path / "shop.db", check_same_thread=False, isolation_level=None)) as db:
        db.executescript("PRAGMA synchronous = OFF; CREATE TABLE paid (id PRIMARY KEY)")
        yield db


def post(url):
    urllib.request.urlopen(url, data=b"").close()


async def post_async(url):
    async with httpx.AsyncClient(verify=False) as client:  # noqa: S501 - loading certificates is slow
        await client.post(url)


# -- what still works ----------------------------------------------------------------------------------------


def test_a_watched_function_reaches_a_local_server(service):
    assert_passes(lambda trial: trial.watch(post)(f"{service.url}/receipts"))
    assert set(service.paths) == {"/receipts"}


def test_a_watched_client_reaches_a_local_server(service):
    with httpx.Client() as client:
        assert_passes(lambda trial: trial.watch(client).post(f"{service.url}/receipts"))
    assert set(service.paths) == {"/receipts"}


def test_the_coroutine_that_a_watched_function_returns_is_watched_too(service):
    def send():
        return post_async(f"{service.url}/receipts")

    assert_passes(lambda trial: asyncio.run(trial.watch(send)()))
    assert set(service.paths) == {"/receipts"}


def test_a_watched_function_can_start_a_process_and_write_anywhere(tmp_path):
    def export():
        subprocess.run(PYTHON, check=True)
        (tmp_path / "export").write_text("17")

    assert_passes(lambda trial: trial.watch(export)())
    assert (tmp_path / "export").read_text() == "17"


def test_a_watched_connection_reaches_its_database(database):
    assert_passes(lambda trial: trial.watch(database).execute("REPLACE INTO paid VALUES (17)"))
    assert_passes(lambda trial: trial.watch(database).cursor().execute("REPLACE INTO paid VALUES (18)"))
    assert database.execute("SELECT id FROM paid ORDER BY id").fetchall() == [(17,), (18,)]


def test_a_connection_of_the_users_own_class_works():
    class Logged(sqlite3.Connection):
        def execute(self, sql):
            return super().execute(sql)

    assert_passes(lambda trial: trial.connect(sqlite3.connect)(":memory:", factory=Logged).execute("SELECT 1"))


def test_a_job_can_read_import_and_print(tmp_path, monkeypatch):
    (tmp_path / "late_module.py").write_text("")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", False)

    def work(_trial):
        tmp_path.mkdir(exist_ok=True)
        Path(os.devnull).write_text((tmp_path / "late_module.py").read_text())
        sys.stdout.write(importlib.import_module("late_module").__name__)

    assert_passes(work)
    assert Path(sys.modules.pop("late_module").__cached__).exists()


def test_a_job_can_log_to_files(tmp_path):
    class OwnHandler(logging.Handler):
        def emit(self, record):
            with (tmp_path / "own.log").open("a") as file:
                file.write(record.getMessage())

    logger = logging.Logger("shop")
    with closing(logging.FileHandler(tmp_path / "shop.log", delay=True)) as handler:
        logger.handlers = [handler, OwnHandler()]
        assert_passes(lambda _: logger.error("paid"))
    assert "paid" in (tmp_path / "shop.log").read_text()
    assert "paid" in (tmp_path / "own.log").read_text()


def test_a_job_can_change_what_is_in_the_trials_folder():
    def work(trial):
        with tempfile.TemporaryDirectory(dir=trial.folder) as name:
            Path(name, "a").write_text("17")
            Path(name, "a").touch()
            shutil.copy(Path(name, "a"), Path(name, "b"))
            Path(name, "b").replace(trial.folder / "receipt")

    assert_passes(work)


def test_a_write_in_the_trials_folder_is_a_step():
    def body(trial):
        done = trial.watch(set(), "done")
        trial.run(lambda: 17 in done or (done.add(17), (trial.folder / "receipt").write_text("17")))
        assert (trial.folder / "receipt").exists()

    assert "crashes before open file" in str(crash_test(body).report())


def test_a_request_that_a_mock_answers_is_a_step():
    def body(trial):
        sent = []
        transport = httpx.MockTransport(lambda request: sent.append(request) or httpx.Response(204))
        with httpx.Client(transport=transport) as client:
            trial.run(lambda: client.post("http://bank.test/charges"))
        assert len(sent) == 1

    assert ("lost_reply",) in crash_test(body).report().unsafe_with


def test_the_test_and_its_own_threads_can_do_anything(service, tmp_path):
    def body(trial):
        (tmp_path / "set-up").write_text("17")
        asked = threading.Event()
        bank = trial.watch(Bank())
        bystander = threading.Thread(target=lambda: (asked.wait(), post(f"{service.url}/bystander")))
        bystander.start()
        trial.run(lambda: (asked.set(), bystander.join(), bank.charge(17, key="17")))
        post(f"{service.url}/assertion")
        assert bank.total == 100

    assert crash_test(body).report().warnings == []
    assert set(service.paths) == {"/bystander", "/assertion"}


def test_a_watched_call_in_a_thread_pool_is_a_step():
    def body(trial):
        bank = trial.watch(Bank())
        with ThreadPoolExecutor() as pool:
            trial.run(lambda: pool.submit(bank.charge, 17).result())
        assert bank.total == 100

    assert ("lost_reply",) in crash_test(body).report().unsafe_with


@pytest.mark.parametrize(
    "submit",
    [
        lambda queue: queue.submit("receipt", "17"),
        lambda queue: queue.submit_once("17", "receipt"),
        lambda queue: queue.submit_many(["receipt"]),
    ],
)
def test_an_unwatched_queue_in_memory_works_with_a_warning(submit):
    queue = JobQueue(ManualClock(), RetryPolicy(5, 1000, 60_000))
    report = report_of(lambda _: submit(queue))
    assert queue.list_jobs()
    assert "The job sends through jobqueue" in report.warnings[0]


# -- what is rejected ----------------------------------------------------------------------------------------


@pytest.fixture
def listener():
    """A listening socket, to which nothing may connect."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()
        server.settimeout(0)
        with pytest.raises(BlockingIOError):
            server.accept()


def url_of(address):
    return f"http://127.0.0.1:{address[1]}"


def connect(address):
    with socket.socket() as client:
        client.connect_ex(address)


def connect_in_pool(pool_class, address):
    with pool_class(1) as pool:
        list(pool.map(connect, [address]))


CLIENTS = {
    "socket": connect,
    "http.client": lambda address: HTTPConnection(*address).request("POST", "/"),
    "urllib": lambda address: post(url_of(address)),
    "smtplib": lambda address: smtplib.SMTP(*address),
    "httpx": lambda address: httpx.post(url_of(address)),
    "async httpx": lambda address: asyncio.run(post_async(url_of(address))),
    "to_thread": lambda address: asyncio.run(asyncio.to_thread(connect, address)),
    "executor": lambda address: connect_in_pool(ThreadPoolExecutor, address),
    "ThreadPool": lambda address: connect_in_pool(ThreadPool, address),
}


@pytest.mark.parametrize("client", CLIENTS)
def test_a_connection_is_rejected(client, listener):
    assert_rejected(lambda _: CLIENTS[client](listener), r"opens a socket( for POST \S+)?")


def test_a_thread_is_rejected(listener):
    assert_rejected(lambda _: threading.Thread(target=connect, args=[listener]).start(), "starts a thread")


def test_a_look_up_is_rejected_because_a_client_stops_there_if_it_fails():
    assert_rejected(lambda _: socket.getaddrinfo("127.0.0.1", 0), "opens a socket")


def test_a_socket_that_was_open_before_the_job_gets_nothing():
    ours, theirs = socket.socketpair()
    with ours, theirs:
        assert_rejected(lambda _: ours.sendall(b"job"), "writes to a socket")
        ours.sendall(b"test")
        assert theirs.recv(100) == b"test"


def test_a_datagram_is_rejected():
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(("127.0.0.1", 0))
        assert_rejected(lambda _: udp.sendto(b"job", udp.getsockname()), "writes to a socket")
        udp.sendto(b"test", udp.getsockname())
        assert udp.recv(100) == b"test"


@pytest.mark.parametrize(
    "start",
    [
        lambda _: subprocess.run(PYTHON, check=True),
        lambda _: os.system("exit"),  # noqa: S605
        lambda _: multiprocessing.get_context("spawn").Process(target=int).start(),
    ],
)
def test_a_process_is_rejected(start):
    assert_rejected(start, "starts a process")


def test_a_pool_that_cannot_run_in_the_jobs_thread_is_rejected():
    with ProcessPoolExecutor(1) as processes, ThreadPool(1) as threads:
        assert_rejected(lambda _: processes.submit(int), "uses a process pool")
        assert_rejected(lambda _: threads.apply(int), "uses a pool of multiprocessing")


def test_a_database_that_was_open_before_the_job_gets_nothing(database):
    assert_rejected(lambda _: database.execute("INSERT INTO paid VALUES (17)"), "uses a database driver")
    assert database.execute("SELECT id FROM paid").fetchall() == []


@pytest.mark.parametrize(
    "hand_over",
    [
        lambda *call: asyncio.run(asyncio.to_thread(*call)),
        lambda *call: ThreadPoolExecutor().submit(*call).result(),
        lambda *call: ThreadPoolExecutor().submit(partial(*call)).result(),
        lambda *call: ThreadPoolExecutor().submit(copy_context().run, *call).result(),
        lambda execute, sql: ThreadPool(1).map(execute, [sql]),
    ],
)
def test_a_statement_that_is_passed_to_a_pool_is_rejected(database, hand_over):
    assert_rejected(
        lambda _: hand_over(database.execute, "INSERT INTO paid VALUES (17)"), "uses a database driver"
    )
    assert database.execute("SELECT id FROM paid").fetchall() == []
    assert_passes(lambda trial: hand_over(trial.watch(database.execute), "SELECT 1"))


def test_an_unbound_method_that_is_passed_to_a_pool_is_rejected(database):
    call = (sqlite3.Connection.execute, database, "INSERT INTO paid VALUES (17)")
    assert_rejected(lambda _: ThreadPoolExecutor().submit(*call).result(), "uses a database driver")
    assert_passes(lambda _: ThreadPoolExecutor().submit(str.upper, "harmless").result())


def test_the_advice_for_a_temporary_file_works(monkeypatch):
    def use_temporary_file(_):
        tempfile.NamedTemporaryFile().close()

    def follow_advice(trial):
        monkeypatch.setattr("tempfile.tempdir", str(trial.folder))
        use_temporary_file(trial)

    with pytest.raises(UnwatchedError, match=r'monkeypatch.setattr\("tempfile.tempdir", str\(trial.folder\)\)'):
        report_of(use_temporary_file)
    assert_passes(follow_advice)


def test_a_statement_that_only_a_fault_leads_to_is_rejected(database):
    def work(trial):
        try:
            trial.watch(Bank()).has(17)
        except ConnectionError:
            database.cursor().execute("INSERT INTO paid VALUES (17)")

    assert_rejected(work, "uses a database driver")
    assert database.execute("SELECT id FROM paid").fetchall() == []


def test_a_database_in_the_trials_folder_must_be_watched_too():
    assert_rejected(lambda trial: sqlite3.connect(trial.folder / "shop.db"), "uses a database driver")


def test_psycopg_is_rejected():
    psycopg = pytest.importorskip("psycopg")
    url = need_postgres()
    assert_rejected(lambda _: psycopg.connect(url), "uses a database driver")
    with psycopg.connect(url) as connection:
        assert_rejected(lambda _: connection.execute("SELECT 1"), "uses a database driver")


def write_through_link(folder):
    (folder / "link").symlink_to(Path("old").absolute())
    (folder / "link").write_text("job")


CHANGES = {
    "write": lambda _: Path("new").write_text("job"),
    "append": lambda _: Path("old").open("a"),  # noqa: SIM115 - it never opens
    "touch": lambda _: Path("old").touch(),
    "chmod": lambda _: Path("old").chmod(0o400),
    "remove": lambda _: Path("old").unlink(),
    "mkdir": lambda _: Path("new").mkdir(),
    "rmtree": lambda _: shutil.rmtree(Path.cwd(), ignore_errors=True),
    "move in": lambda folder: Path("old").rename(folder / "old"),
    "move out": lambda folder: ((folder / "new").touch(), (folder / "new").rename("new")),
    "dots": lambda folder: (folder / os.path.relpath("old", folder)).write_text("job"),
    "link": write_through_link,
    "tempfile": lambda _: tempfile.mkstemp(dir="."),
}


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_outside_the_trials_folder_is_rejected(change, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("old").write_text("test")
    before = Path("old").stat()
    assert_rejected(lambda trial: CHANGES[change](trial.folder), r"changes \S+")
    assert list(tmp_path.iterdir()) == [tmp_path / "old"]
    assert Path("old").stat() == before


def test_a_file_that_was_open_before_the_job_gets_nothing(tmp_path):
    with (tmp_path / "ledger").open("w") as file:
        assert_rejected(lambda _: file.write("job"), r"changes \S+ledger")
    assert (tmp_path / "ledger").read_text() == ""
