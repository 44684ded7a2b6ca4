"""Without the second set of locks, as on macOS, Python code can't open an open store's files."""

import errno
import gc
import os
import shutil
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

from jobqueue import Worker, open_queue
from jobqueue.stores.sqlite import file_locks
from tests.children import in_a_child

pytestmark = [
    pytest.mark.skipif(sys.platform == "win32", reason="on Windows, closing a file drops no other locks"),
    pytest.mark.filterwarnings("ignore:This process:DeprecationWarning"),
]


def refuse_lock(*_):
    raise OSError(errno.EINVAL, "Invalid argument")


@pytest.fixture(params=["on this system", "on this file system"])
def queue(request, tmp_path, monkeypatch):
    """Return an open queue in data/jobs.db, for which there are no such locks."""
    if request.param == "on this system":
        monkeypatch.setattr(file_locks, "IS_SUPPORTED", False)
    else:
        monkeypatch.setattr(file_locks, "_lock", refuse_lock)
    monkeypatch.chdir(tmp_path)
    Path("data").mkdir()
    with open_queue("sqlite:///data/jobs.db", synchronous="off") as queue:
        queue.submit("backup")
        yield queue


def read_store():
    return Path("data/jobs.db").read_bytes()


def assert_guarded():
    with pytest.raises(PermissionError):
        read_store()


def read_through(make_link):
    make_link("data/jobs.db", "link")
    Path("link").read_bytes()


@pytest.mark.parametrize(
    "open_file",
    [
        read_store,
        lambda: Path("data/../data/jobs.db-shm").resolve().read_bytes(),
        lambda: os.open(b"data/jobs.db", os.O_RDONLY),
        lambda: read_through(os.symlink),
        lambda: read_through(os.link),
        lambda: shutil.copy("data/jobs.db", "copy.db"),
        lambda: shutil.copy(__file__, "data/jobs.db"),
        lambda: shutil.copytree("data", "copy"),
        lambda: shutil.make_archive("copy", "zip", "data"),
        lambda: shutil.make_archive("copy", "tar", "data"),
    ],
)
def test_opening_the_files_is_rejected_with_the_backup_command(queue, open_file):
    with pytest.raises(OSError, match=r"sqlite3 \S+/data/jobs\.db .VACUUM INTO"):
        open_file()
    assert queue.submit("mail") == "J2"


def test_a_job_that_copies_the_store_fails(queue):
    Worker(queue, {"backup": lambda _: read_store()}, worker_id="w", lease_millis=30_000).run_once()
    assert queue.view("J1").last_error.startswith("PermissionError: cannot open data/jobs.db while")


def test_other_files_and_sqlites_own_backup_are_allowed(queue):
    Path("jobs.db").write_text("another file with that name")
    Path("data/notes.txt").write_text("beside the store")
    with closing(sqlite3.connect("data/jobs.db")) as connection:
        connection.execute("VACUUM INTO 'data/saved.db'")
    assert Path("data/saved.db").read_bytes().startswith(b"SQLite")
    assert queue.submit("mail") == "J2"


def test_the_files_are_guarded_while_any_queue_has_them_open(queue):
    open_queue("sqlite:///data/jobs.db").close()
    assert_guarded()
    queue.close()
    assert read_store().startswith(b"SQLite")
    queue.view("J1")
    assert_guarded()


def test_a_forked_child_is_guarded_once_it_uses_the_queue(queue):
    def child():
        read_store()
        queue.submit("mail")
        assert_guarded()

    with in_a_child(child):
        pass
    assert_guarded()  # the fork has closed the connection, but any thread can reopen it


def test_a_queue_that_nobody_closed_guards_nothing_once_it_is_collected(queue):
    queue.close()
    open_queue("sqlite:///data/jobs.db")
    gc.collect()
    assert read_store().startswith(b"SQLite")
