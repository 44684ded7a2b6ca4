"""`auto=True` with nothing but the standard library: files, guards, fakes and options."""

import builtins
import datetime
import json
import os
import shutil
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from multiprocessing.pool import ThreadPool
from types import SimpleNamespace
from unittest import mock

import pytest

from jobqueue.testing import CrashTestError, UnsafeJobError, UnwatchedError, crash_test
from jobqueue.testing.auto import libraries
from jobqueue.testing.outside.hooks_off import hooks_off
from tests.testing import jobs

pytestmark = pytest.mark.slow


def report_of(*work, **options):
    return crash_test(lambda trial: trial.run(*work), auto=True, **options).report()


def tree(folder):
    return {path: path.is_file() and path.read_bytes() for path in folder.rglob("*")}


@pytest.fixture
def folder(tmp_path):
    """A folder with some files, which must be the same afterwards."""
    (tmp_path / "in").mkdir()
    (tmp_path / "in/a.csv").write_text("1\n2\n")
    (tmp_path / "count").write_text("7")
    before = tree(tmp_path)
    yield tmp_path
    assert tree(tmp_path) == before


# -- files ---------------------------------------------------------------------------------------------------


def append(folder):
    with (folder / "log").open("a") as file:
        print("paid", uuid.uuid4(), file=file)


def count(folder):
    write_and_rename(folder, "count", str(int((folder / "count").read_text()) + 1))


def skip_if_it_exists(folder):
    if not (folder / "out").exists():
        (folder / "out").write_text("done")


def copy_unless_it_exists(folder):
    if not (folder / "out").exists():
        shutil.copy(folder / "count", folder / "out")


def mark_before_the_flush(folder):
    if not (folder / "mark").exists():
        with (folder / "out").open("w") as file:
            file.write("done")
            (folder / "mark").touch()


def random_name(folder):
    (folder / f"{uuid.uuid4()}.json").write_text("{}")


def lock_file(folder):
    with suppress(FileExistsError):
        (folder / "lock").touch(exist_ok=False)
        write_and_rename(folder)
        (folder / "lock").unlink()


def write_and_rename(folder, name="out", text=None):
    with tempfile.NamedTemporaryFile("w", dir=folder, delete=False) as file:
        file.write(
            text or json.dumps({"at": time.time(), "when": time.strftime("%H:%M", time.gmtime(time.time()))})
        )
    os.replace(file.name, folder / name)  # noqa: PTH105


def through_a_temporary_folder(folder):
    with tempfile.TemporaryDirectory(dir=folder) as work:
        shutil.copy(folder / "count", f"{work}/count")
        (folder / "a/b").mkdir(parents=True, exist_ok=True)
        shutil.move(f"{work}/count", folder / "a/b/out")


def archive(folder):
    with suppress(FileNotFoundError):
        (folder / "in").rename(folder / "done")


def clean_up(folder):
    with suppress(FileNotFoundError):
        shutil.rmtree(folder / "in")


@pytest.mark.parametrize(
    ("job", "words"),
    [
        (append, r"extra: file .*log \(line='paid"),
        (count, "value is 9, not 8"),
        (skip_if_it_exists, "line is '', not 'done'"),
        (copy_unless_it_exists, "out"),
        (mark_before_the_flush, "line is '', not 'done'"),
        (random_name, "extra: file"),
        (lock_file, "missing: file"),
    ],
)
def test_an_unsafe_job_on_files(job, words, folder):
    with pytest.raises(UnsafeJobError, match=words):
        crash_test(lambda trial: trial.run(lambda: job(folder)), auto=True)()


@pytest.mark.parametrize("job", [write_and_rename, through_a_temporary_folder, archive, clean_up])
def test_a_safe_job_on_files(job, folder):
    report = report_of(lambda: job(folder))
    assert report.story is None, report
    assert "These effects were compared with a run without faults: file." in report.notes


def test_a_librarys_own_scratch_file_is_no_difference(folder, monkeypatch):
    workbook = pytest.importorskip("openpyxl").Workbook
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    assert report_of(lambda: workbook().save(folder / "a.xlsx"), faults=["crash"]).story is None


def test_a_file_lock_lets_the_other_worker_go_on(folder):
    fcntl = pytest.importorskip("fcntl")

    def job():
        with (folder / "count").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            write_and_rename(folder)

    assert report_of(job).story is None


def test_the_files_that_the_body_writes_are_restored(folder):
    def body(trial):
        (folder / "count").write_text(str(int((folder / "count").read_text()) + 1))
        trial.run(lambda: write_and_rename(trial.folder, text=(folder / "count").read_text()))
        assert (trial.folder / "out").read_text() == "8"

    assert crash_test(body, auto=True).report().story is None


# -- I/O that no fault can reach -----------------------------------------------------------------------------


@pytest.fixture
def outside(tmp_path_factory):
    """Return a way out of the process for each name. Each leads only to what this fixture has set up."""
    tmp_path = tmp_path_factory.mktemp("outside")
    with (
        socket.create_server(("127.0.0.1", 0), backlog=128) as server,
        socket.create_connection(address := server.getsockname()) as connected,
        closing(sqlite3.connect(tmp_path / "a.db", check_same_thread=False)) as database,
        (tmp_path / "log").open("a") as file,
        ThreadPoolExecutor(1) as pool,
    ):
        pool.submit(int).result()

        def connect():
            with socket.socket() as client:
                client.connect(address)

        yield {
            "opens a socket": connect,
            "writes to a socket": lambda: connected.sendall(b"x"),
            "starts a process": lambda: subprocess.run([sys.executable, "-SIc", ""], check=True),
            "starts a thread": lambda: threading.Thread(target=int).start(),
            "uses a thread pool": lambda: pool.submit(int).result(),
            "uses a database driver": lambda: database.execute("SELECT 1"),
            "writes to an open file": lambda: file.write("x"),
        }


WAYS_OUT = (
    "opens a socket",
    "writes to a socket",
    "starts a process",
    "starts a thread",
    "uses a thread pool",
    "uses a database driver",
    "writes to an open file",
)


@pytest.mark.parametrize("way", WAYS_OUT)
def test_with_auto_it_is_refused_even_if_the_job_catches_everything(way, outside):
    def job():
        with suppress(BaseException):
            outside[way]()

    with pytest.raises(UnwatchedError, match=rf"the job {way} at test_auto\.py:\d+"):
        report_of(job)


def test_io_that_only_an_error_leads_to_is_refused_too(folder, outside):
    def job():
        try:
            write_and_rename(folder)
        except OSError:
            outside["opens a socket"]()
            raise

    with pytest.raises(UnwatchedError, match="opens a socket"):
        report_of(job)


def test_a_step_that_no_mock_answers_is_refused():
    def job():
        with hooks_off(
            "bank.test"
        ):  # as inside a request's step; only the event is raised, and no socket is used
            sys.audit("socket.getaddrinfo", "bank.test", 80, 0, 0, 0)

    with pytest.raises(UnwatchedError, match=r"a real call goes to bank\.test"):
        report_of(job)


def test_a_mock_is_refused_unless_it_is_ignored(folder):
    stripe = mock.Mock(name="stripe")
    with pytest.raises(UnwatchedError, match=r"calls the mock stripe\.charge at"):
        report_of(lambda: (stripe.charge(), archive(folder)))
    assert report_of(lambda: (stripe.charge(), archive(folder)), ignore=["stripe"]).story is None


def test_a_function_that_is_watched_by_hand_is_a_step_and_an_effect(outside):
    report = crash_test(lambda trial: trial.run(trial.watch(outside["opens a socket"])), auto=True).report()
    assert "extra: connect" in str(report)


def test_a_database_from_connect_is_compared_and_restored(tmp_path):
    def body(trial):
        connect = trial.connect(lambda: sqlite3.connect(tmp_path / "shop.db"))
        connect().executescript("CREATE TABLE IF NOT EXISTS paid (cents); INSERT INTO paid VALUES (1)")
        trial.run(lambda: connect().executescript("INSERT INTO paid VALUES (100)"))

    assert "extra: paid (cents=100)" in str(crash_test(body, auto=True).report())
    with closing(sqlite3.connect(tmp_path / "shop.db")) as database:
        assert database.execute("SELECT * FROM paid").fetchall() == []


@pytest.mark.sampled(5)
@pytest.mark.parametrize("body", jobs.JOBS, ids=lambda body: body.__name__)
def test_auto_gives_hand_wired_tests_the_same_verdicts(body):
    report = crash_test(body, auto=True, faults=["crash", "error", "lost_reply", "zombie"]).report()
    assert {fault for (fault,) in report.unsafe_with} == jobs.JOBS[body], report


# -- the search ----------------------------------------------------------------------------------------------


def test_a_slow_worker_keeps_its_lease():
    def body(trial):
        log = trial.watch([], "log")
        trial.run(lambda: [log.append("a"), log.append("b")], lambda: log.append("c"))
        assert log != ["a", "c", "b"]

    story = crash_test(body, faults=["overlap"], max_switches=0).report().story
    assert [(bar.worker, bar.outcome) for bar in story.timeline().bars] == [
        ("A", "succeeded"),
        ("B", "succeeded"),
    ]


def test_a_search_without_any_story_is_no_pass(folder):
    with pytest.raises(CrashTestError, match="needs two jobs"):
        report_of(lambda: archive(folder), faults=["overlap"])


@pytest.mark.weekly
def test_a_slow_worker_and_a_second_fault():
    def body(trial):
        done = trial.watch(set(), "done")
        trial.run(*(lambda name=name: [done.add((name, step)) for step in range(2)] for name in "ab"))
        assert len(done) == 4

    report = crash_test(body, auto=True, max_faults=2).report()
    assert (report.story, report.stopped_at) == (None, None)


def test_a_sleep_takes_the_storys_time(folder):
    def job():
        start = time.time()
        time.sleep(3600)
        write_and_rename(folder, text=f"waited: {time.time() - start >= 3600}")
        assert (folder / "out").read_text() == "waited: True"

    assert report_of(job).story is None


def test_nothing_stays_patched(folder):
    def state():
        return time.time, builtins.open, threading.Thread.start, dict(vars(socket.socket)), list(sys.meta_path)

    before, threads = state(), set(threading.enumerate())
    report_of(lambda: archive(folder))
    with pytest.raises(CrashTestError, match="made no step"):
        report_of(lambda: None)
    assert state() == before
    assert set(threading.enumerate()) <= threads


@pytest.mark.parametrize("is_imported_by_the_job", [False, True])
def test_a_version_without_its_hook_is_refused(is_imported_by_the_job, tmp_path, monkeypatch):
    (tmp_path / "old_library.py").write_text("")
    (tmp_path / "its_hooks.py").write_text(
        "import old_library\ndef install(hooks): hooks.wrap(old_library, 'send', None)"
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(libraries.LIBRARIES, "old_library", "its_hooks")
    if not is_imported_by_the_job:
        __import__("old_library")
    try:
        with pytest.raises(CrashTestError, match="this version of old_library lacks a hook"):
            report_of(lambda: __import__("old_library"))
    finally:
        del sys.modules["old_library"], sys.modules["its_hooks"]


@pytest.mark.parametrize("options", [{"ignore": ["log"]}, {"ignore": [3], "auto": True}, {"auto": "yes"}])
def test_a_wrong_option_is_refused_by_name(options):
    with pytest.raises((ValueError, TypeError), match=next(iter(options))):
        crash_test(**options)


# -- stand-ins behave like what they replace -----------------------------------------------------------------


def use_a_thread_pool():
    with ThreadPool(1) as pool:
        numbers, late = pool.imap(int, "1x3"), []
        first = next(numbers)
        with suppress(ValueError):
            next(numbers)
        results = first, list(numbers), pool.apply(int, ["11"], {"base": 2}), pool.starmap(pow, [(2, 3)], 1)
        pool.apply_async(late.append, ["joined"])
        pool.close()
        pool.join()
        return *results, *late


def use_datetime():
    now = datetime.datetime.now(datetime.UTC)
    return [
        isinstance(one, kind) for one in (now, now.date(), 1) for kind in (datetime.datetime, datetime.date)
    ]


@pytest.mark.parametrize("use", [use_a_thread_pool, use_datetime])
def test_a_job_gets_the_same_results_as_outside_a_crash_test(use):
    results = []

    def body(trial):
        note = trial.watch(lambda **_: None, "note")
        trial.run(lambda: (note(idempotency_key="k"), results.append(use())))

    crash_test(body, auto=True)()
    assert results[0] == use()


def test_assigning_to_a_watched_object_is_a_step():
    def body(trial):
        account = SimpleNamespace(cents=0)
        watched = trial.watch(account, "account")
        assert (bool(watched), str(watched)) == (True, str(account))
        trial.run(lambda: setattr(watched, "cents", account.cents + 5))
        assert account.cents == 5

    with pytest.raises(UnsafeJobError, match=r"account\.cents = 10"):
        crash_test(body)()


def test_what_a_job_rolls_back_is_no_effect():
    @crash_test(auto=True, faults=["crash"])
    def body(trial):
        connect = trial.connect(lambda: sqlite3.connect(trial.folder / "shop.db"))
        connect().executescript("CREATE TABLE paid (cents)")

        def job():
            database = connect()
            database.execute("INSERT INTO paid VALUES (1)")
            database.rollback()
            database.execute("REPLACE INTO paid (rowid, cents) VALUES (7, 100)").connection.commit()

        trial.run(job)
        assert next(connect().execute("SELECT sum(cents) FROM paid")) == (100,)

    body()
