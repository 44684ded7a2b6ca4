"""The write-ahead log stays small, and no checkpoint can race with a commit."""

import gc
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from jobqueue import StoreError, open_queue
from jobqueue.stores.sqlite import file_locks
from jobqueue.stores.sqlite.connection import SqliteDatabase
from jobqueue.stores.sqlite.settings import MAX_LOG_BYTES
from tests.children import in_a_child
from tests.patience import PATIENCE

PAYLOAD = "x" * 2**20
OVER_THE_LIMIT = MAX_LOG_BYTES // len(PAYLOAD) + 4
TRY_TO_WRITE = "import sqlite3, sys; sqlite3.connect(sys.argv[1], timeout=0).execute('BEGIN IMMEDIATE')"

posix_only = pytest.mark.skipif(sys.platform == "win32", reason="Windows can't fork, or delete an open file")


@pytest.fixture(params=[True, False], ids=["with the second locks", "without them"])
def path(request, tmp_path, monkeypatch):
    monkeypatch.setattr(file_locks, "IS_SUPPORTED", file_locks.IS_SUPPORTED and request.param)
    return tmp_path / "jobs.db"


@pytest.fixture
def queue(path):
    with open_store(path) as queue:
        yield queue


def open_store(path):
    return open_queue(f"sqlite:///{path}", synchronous="off")


def log_size(path):
    return Path(f"{path}-wal").stat().st_size


def fill_log(queue):
    for _ in range(OVER_THE_LIMIT):
        queue.submit("mail", PAYLOAD)


def count_intact_jobs(path):
    with closing(sqlite3.connect(path)) as connection:
        assert connection.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        return connection.execute("SELECT count(*) FROM jobs").fetchone()[0]


def test_the_log_starts_over_at_its_limit(queue, path):
    for _ in range(2 * OVER_THE_LIMIT):
        queue.submit("mail", PAYLOAD)
        assert log_size(path) < MAX_LOG_BYTES + 2 * len(PAYLOAD)
    assert count_intact_jobs(path) == 2 * OVER_THE_LIMIT


def test_the_log_shrinks_with_the_first_write_after_a_long_reader(queue, path):
    with closing(sqlite3.connect(path)) as reader:
        reader.execute("BEGIN")
        reader.execute("SELECT * FROM jobs").fetchall()
        fill_log(queue)
        assert reader.execute("SELECT * FROM jobs").fetchall() == []
        assert log_size(path) > OVER_THE_LIMIT * len(PAYLOAD)
    queue.submit("mail")
    assert log_size(path) <= MAX_LOG_BYTES
    assert count_intact_jobs(path) == OVER_THE_LIMIT + 1


def test_no_other_program_can_write_during_a_checkpoint(queue, path, monkeypatch):
    read = SqliteDatabase.read
    tries = []

    def read_after_trying_to_write(database, sql, values):
        if "wal_checkpoint" in sql:
            command = [sys.executable, "-c", TRY_TO_WRITE, path]
            tries.append(subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False))
        return read(database, sql, values)

    monkeypatch.setattr(SqliteDatabase, "read", read_after_trying_to_write)
    fill_log(queue)
    assert ["database is locked" in attempt.stderr for attempt in tries] == [True]


def test_sqlite_starts_no_checkpoint_by_itself(queue, path):
    size = path.stat().st_size
    queue.submit("mail", PAYLOAD * OVER_THE_LIMIT)
    assert path.stat().st_size == size


def test_a_poll_checkpoints_what_the_applications_connection_has_written(queue, path):
    with closing(sqlite3.connect(path)) as connection:
        connection.execute("PRAGMA wal_autocheckpoint = 0")  # as the manual advises
        queue.submit("mail", PAYLOAD * OVER_THE_LIMIT, connection=connection)
        connection.commit()
        queue.poll("w", types=["fax"])
        assert path.stat().st_size > OVER_THE_LIMIT * len(PAYLOAD)


@posix_only
def test_a_store_that_has_replaced_ours_is_not_checkpointed_under_our_lock(queue, path):
    path.unlink()
    with open_store(path) as new:
        size = path.stat().st_size
        new.submit("mail", PAYLOAD * OVER_THE_LIMIT)
        with pytest.raises(StoreError, match="replaced by another file"):
            queue.submit("mail")
        assert path.stat().st_size == size


@posix_only
@pytest.mark.filterwarnings("ignore:This process:DeprecationWarning")
def test_a_forked_child_checkpoints_too(queue, path):
    fill_log(queue)
    with in_a_child(lambda: fill_log(queue)):
        pass
    fill_log(queue)
    assert log_size(path) < MAX_LOG_BYTES + 2 * len(PAYLOAD)
    assert count_intact_jobs(path) == 3 * OVER_THE_LIMIT


@pytest.mark.parametrize("is_closed", [True, False], ids=["closed", "collected"])
def test_a_queue_that_has_checkpointed_leaves_one_file(path, is_closed):
    queue = open_store(path)
    fill_log(queue)
    if is_closed:
        queue.close()
    else:
        del queue
        gc.collect()
    assert list(path.parent.iterdir()) == [path]
    assert count_intact_jobs(path) == OVER_THE_LIMIT
