"""No -wal or -shm file that is left behind keeps somebody from using an SQLite store."""

import os
import sqlite3
import sys
import tempfile
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from subprocess import PIPE

import pytest

from jobqueue import ManualClock, StoreError, open_queue
from jobqueue.stores.snapshot_query import read_snapshot
from jobqueue.stores.sqlite import file_locks, settings
from jobqueue.stores.urls import database_at
from tests.children import Child
from tests.patience import PATIENCE

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="Windows lets nobody delete a file in use")

HOLD = """
import sys, jobqueue
queue = jobqueue.open_queue(sys.argv[1])
queue.submit("old")
print(flush=True)
sys.stdin.read()
queue.close()
"""


@pytest.fixture(params=[True, False], ids=["with the second locks", "without them"])
def path(request, monkeypatch):
    monkeypatch.setattr(file_locks, "IS_SUPPORTED", file_locks.IS_SUPPORTED and request.param)
    with tempfile.TemporaryDirectory() as folder:  # another user can't enter pytest's folders
        Path(folder).chmod(0o777)
        yield Path(folder, "jobs.db")


def open_store(path):
    return open_queue(f"sqlite:///{path}", synchronous="off")


def list_types(path):
    with open_store(path) as queue:
        return [job.type for job in queue.list_jobs()]


@pytest.mark.parametrize("deleted", [[""], ["", "-wal"], ["", "-shm"], ["", "-wal", "-shm"]], ids=str)
def test_deleting_the_file_starts_over_while_earlier_queues_are_open(path, deleted):
    earlier = []
    for _ in range(3):
        earlier.append(open_store(path))
        assert earlier[-1].submit("old") == "J1"
        for ending in deleted:
            Path(f"{path}{ending}").unlink()

    with open_store(path) as queue:
        assert queue.submit("new") == "J1"
        for old in earlier:
            with pytest.raises(StoreError, match="replaced by another file"):
                old.submit("old")
            old.close()
        queue.submit("new")
        assert list_types(path) == ["new", "new"]
    assert list_types(path) == ["new", "new"]


def test_deleting_the_file_starts_over_beside_another_program(path):
    command = [sys.executable, "-c", HOLD, f"sqlite:///{path}"]
    with Child(command, stdin=PIPE, stdout=PIPE, cwd=Path(__file__).parents[2]) as holder:
        holder.stdout.readline()
        path.unlink()
        with open_store(path) as queue:
            assert queue.submit("new") == "J1"
            holder.communicate(timeout=PATIENCE)
            queue.submit("new")
    assert list_types(path) == ["new", "new"]


@pytest.mark.parametrize("isolation_level", ["DEFERRED", None])
def test_a_connection_to_the_deleted_file_submits_nothing(path, isolation_level):
    with open_store(path) as old, closing(sqlite3.connect(path, isolation_level=isolation_level)) as connection:
        with connection:
            assert old.submit("old", connection=connection) == "J1"
        path.unlink()
        with open_store(path) as queue:
            with pytest.raises(StoreError, match="start over, open the queue again"):
                old.submit("lost", connection=connection)
            with pytest.raises(ValueError, match=r"deleted or replaced.*connect again"):
                queue.submit("lost", connection=connection)
            assert queue.submit("new") == "J1"


def test_another_writers_lock_is_not_taken_for_that_of_the_old_connection(path):
    with open_queue(f"sqlite:///{path}", ManualClock(0)) as old, closing(sqlite3.connect(path)) as connection:
        with connection:
            old.submit("old", connection=connection)
        path.unlink()
        with open_store(path) as queue, closing(sqlite3.connect(path)) as writer:
            queue.submit("new")
            writer.execute("BEGIN IMMEDIATE")
            with pytest.raises(ValueError, match="deleted or replaced"):
                queue.submit("lost", connection=connection)
            assert queue.submit("new", connection=writer) == "J2"


def test_an_old_connection_that_was_missed_once_is_checked_again(path):
    with open_store(path), closing(sqlite3.connect(path)) as connection:
        connection.execute("SELECT * FROM jobs").fetchall()
        path.unlink()
        with open_store(path) as queue, closing(sqlite3.connect(path)) as writer:
            with writer, connection:
                queue.submit("new", connection=writer)
                queue.submit("missed, as the manual says", connection=connection)
            with pytest.raises(ValueError, match="deleted or replaced"):
                queue.submit("lost", connection=connection)


def test_a_connection_with_its_own_converters_is_not_taken_for_an_old_one(path, monkeypatch):
    monkeypatch.setitem(sqlite3.converters, "INTEGER", bytes.decode)
    with open_store(path) as queue, closing(sqlite3.connect(path, detect_types=sqlite3.PARSE_DECLTYPES)) as own:
        queue.submit("first")
        assert queue.submit("second", connection=own) == "J2"


def test_the_index_of_a_store_that_was_created_meanwhile_stays(path, monkeypatch):
    index = Path(f"{path}-shm")
    index.touch()
    connect = sqlite3.connect
    with closing(connect(path)) as other:

        def connect_after_the_other_program(*arguments):
            other.executescript("PRAGMA journal_mode = WAL; CREATE TABLE orders (id)")
            return connect(*arguments)

        monkeypatch.setattr(sqlite3, "connect", connect_after_the_other_program)
        settings.remove_leftover_index(str(path))
        assert index.stat().st_size > 0


@contextmanager
def as_a_reader(path):
    """Act as a user who may only read this file or folder."""
    user = os.geteuid()
    mode = path.stat().st_mode
    path.chmod(mode & 0o555)
    os.seteuid(user or 54002)  # root could still write
    try:
        yield
    finally:
        os.seteuid(user)
        path.chmod(mode)


def read_status(path):
    return read_snapshot(database_at(f"sqlite:///{path}", {}), 0)


def test_a_user_who_may_not_write_is_rejected_and_leaves_nothing(path):
    open_store(path).close()
    with as_a_reader(path), pytest.raises(StoreError, match="you don't have permission to write"):
        open_store(path)
    assert list(path.parent.iterdir()) == [path]


def test_such_a_user_can_read_the_status_and_leaves_nothing(path):
    with open_store(path) as queue:
        queue.submit("mail")
        expected = read_status(path)
        with as_a_reader(path):
            assert read_status(path) == expected
    with as_a_reader(path):
        assert read_status(path) == expected
    assert list(path.parent.iterdir()) == [path]


def test_a_user_who_may_not_write_to_the_folder_can_read_the_status(path):
    open_store(path).close()
    expected = read_status(path)
    path.chmod(0o666)
    with as_a_reader(path.parent):
        assert read_status(path) == expected


def test_such_a_user_gets_no_status_from_a_file_that_changes_meanwhile(path):
    open_store(path).close()
    with ExitStack() as looking:
        with as_a_reader(path):
            looking.enter_context(database_at(f"sqlite:///{path}", {}).looking())
        os.utime(path, (0, 0))  # as a checkpoint would, whatever the resolution of timestamps is
        with pytest.raises(StoreError, match="it changed while it was being read"):
            looking.close()
