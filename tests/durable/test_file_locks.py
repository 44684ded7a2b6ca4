"""On Linux, an SQLite store stays locked when code in its process reads the files, as a backup job does."""

import gc
import os
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest

from jobqueue import StoreError, open_queue
from jobqueue.stores.sqlite import file_locks
from jobqueue.stores.sqlite.connection import SqliteDatabase
from tests.children import Child, in_a_child
from tests.patience import PATIENCE

pytestmark = [
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux has these locks"),
    pytest.mark.filterwarnings("ignore:This process:DeprecationWarning"),
]

ROOT = Path(__file__).parents[2]
RUN_SQL = """
import sqlite3, sys
connection = sqlite3.connect(sys.argv[1], timeout=0, isolation_level=None)
try:
    connection.executescript(sys.argv[2])
except sqlite3.OperationalError as error:
    print(error)
connection.close()
"""
LOCKED = "database is locked"


@pytest.fixture
def path(tmp_path):
    return tmp_path / "jobs.db"


@pytest.fixture
def queue(path):
    with open_store(path) as queue:
        queue.submit("mail", "first")
        yield queue


def open_store(path):
    return open_queue(f"sqlite:///{path}", synchronous="off")


def read_files(path):
    for file in path.parent.iterdir():
        file.read_bytes()


def run_python(code, *arguments):
    command = [sys.executable, "-c", code, *arguments]
    return subprocess.check_output(command, cwd=ROOT, text=True, timeout=PATIENCE).strip()


def run_elsewhere(path, sql):
    """Let another program open the database, run this SQL and close it. Return its error, or ""."""
    return run_python(RUN_SQL, path, sql)


def list_files(path):
    return sorted(file.name for file in path.parent.iterdir())


def count_descriptors(path):
    return sum(str(link.resolve()).startswith(str(path)) for link in Path("/proc/self/fd").iterdir())


def fork():
    with in_a_child(lambda: None):
        pass


def assert_index_survives_a_reading(path):
    """Another program neither deletes the log nor rebuilds its index."""
    read_files(path)
    index = Path(f"{path}-shm")
    os.truncate(index, index.stat().st_size + 1)  # a mark that a rebuilt index would lack
    assert run_elsewhere(path, "SELECT * FROM jobs") == ""
    assert {"jobs.db-shm", "jobs.db-wal"} <= {*list_files(path)}
    assert index.stat().st_size % 2 == 1


def assert_survives_a_reading(queue, path):
    assert_index_survives_a_reading(path)
    job_id = queue.submit("mail", "second")
    assert run_elsewhere(path, "UPDATE jobs SET payload = 'seen' WHERE payload = 'second'") == ""
    assert queue.payload(job_id) == "seen"


@pytest.mark.parametrize(
    "before",
    [
        lambda _queue, _path: None,
        lambda queue, _path: (fork(), queue.view("J1")),
        lambda _queue, path: open_store(path).close(),
        lambda queue, _path: (queue.close(), queue.view("J1")),
    ],
    ids=["nothing", "a fork", "another queue closes", "a reconnect"],
)
def test_the_files_stay_in_use_after_they_are_read(queue, path, before):
    before(queue, path)
    assert_survives_a_reading(queue, path)


def test_a_forked_child_protects_its_own_connection(queue, path):
    has_closed, tell_closed = os.pipe()

    def use_queue_alone():
        os.read(has_closed, 1)
        queue.view("J1")
        assert_survives_a_reading(queue, path)

    with in_a_child(use_queue_alone):
        queue.close()
        os.write(tell_closed, b".")


def test_a_write_transaction_excludes_other_writers_until_it_ends(queue, path):
    database = queue._database
    for end in database.commit, database.rollback:
        database.begin()
        read_files(path)
        assert run_elsewhere(path, "BEGIN IMMEDIATE") == LOCKED
        end()
        assert run_elsewhere(path, "BEGIN IMMEDIATE") == ""


def lose_write_lock_once(queue, path, meanwhile):
    """Read the files and call `meanwhile` between the next BEGIN and the lock that secures it."""
    locks = queue._database._locks

    def secure_write_lock():
        del locks.secure_write_lock
        read_files(path)
        meanwhile()
        return locks.secure_write_lock()

    locks.secure_write_lock = secure_write_lock


def test_a_commit_that_slips_in_after_the_begin_is_kept(queue, path):
    lose_write_lock_once(queue, path, lambda: run_elsewhere(path, "UPDATE jobs SET payload = 'other'"))
    queue.submit("mail", "second")
    queue.close()
    assert [queue.payload("J1"), queue.payload("J2")] == ["other", "second"]


def test_a_writer_that_slips_in_after_the_begin_is_waited_for(queue, path):
    database = queue._database
    hold_lock = RUN_SQL.replace("connection.close()", "print(flush=True); input()")
    command = [sys.executable, "-c", hold_lock, path, "BEGIN IMMEDIATE"]

    def start_writer():
        Child(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE).stdout.readline()

    lose_write_lock_once(queue, path, start_writer)
    with pytest.raises(sqlite3.OperationalError, match=LOCKED):
        database._retry_begin(0, writes=True)


def test_two_queues_never_have_their_turn_together(queue, path):
    """The other queue has lost its write lock just after its BEGIN."""
    with open_store(path) as other:
        queue._database.begin()
        assert not other._database._locks.secure_write_lock()
        queue._database.rollback()
        assert other.submit("mail") == "J2"


@pytest.mark.parametrize("is_checkpoint_running", [False, True])
def test_a_read_transaction_keeps_its_snapshot(queue, path, is_checkpoint_running):
    queue.close()  # so that the job is in the database file, and not in SQLite's cache
    database = queue._database
    database.begin()
    database.write("INSERT INTO paused VALUES ('fax')", {})
    database.commit()
    with Path(f"{path}-shm").open("r+b") as index:
        if is_checkpoint_running:
            file_locks._lock(index.fileno(), file_locks.fcntl.F_WRLCK, file_locks._READING_DATABASE)
        database.begin_reading()
    assert run_elsewhere(path, "UPDATE jobs SET payload = 'newer'; PRAGMA wal_checkpoint(TRUNCATE)") == ""
    assert database.read("SELECT payload FROM jobs", {}) == [("first",)]
    database.commit()
    run_elsewhere(path, "PRAGMA wal_checkpoint(TRUNCATE)")
    assert Path(f"{path}-wal").stat().st_size == 0


def test_closing_the_queue_leaves_the_applications_write_lock(queue, path):
    with closing(sqlite3.connect(path)) as own:
        queue.submit("mail", "joined", connection=own)
        queue.close()
        assert run_elsewhere(path, "BEGIN IMMEDIATE") == LOCKED
        own.commit()
    assert list_files(path) == ["jobs.db"]
    assert queue.payload("J2") == "joined"


def test_closing_the_queue_restores_the_locks_that_the_application_has_lost(queue, path):
    with closing(sqlite3.connect(path)) as own:
        own.execute("SELECT * FROM jobs").fetchall()
        read_files(path)
        queue.close()
        index = Path(f"{path}-shm")
        os.truncate(index, index.stat().st_size + 1)
        assert run_elsewhere(path, "SELECT * FROM jobs") == ""
        assert index.stat().st_size % 2 == 1


@pytest.mark.parametrize("has_forked", [False, True])
@pytest.mark.parametrize("is_collected", [False, True])
def test_after_the_last_close_the_database_file_alone_is_whole(path, has_forked, is_collected):
    queue = open_store(path)
    queue.submit("mail", "first")
    read_files(path)
    if has_forked:
        fork()
    if is_collected:
        del queue
        gc.collect()
    else:
        queue.close()
    assert (list_files(path), count_descriptors(path)) == (["jobs.db"], 0)
    assert run_elsewhere(path, "PRAGMA journal_mode = DELETE") == ""
    with open_store(path) as reopened:
        assert reopened.payload("J1") == "first"


SUBMIT = "import jobqueue, os, sys; queue = jobqueue.open_queue(f'sqlite:///{sys.argv[1]}'); queue.submit('a')"


def test_a_program_that_exits_without_closing_leaves_one_file(path):
    run_python(SUBMIT, path)
    assert list_files(path) == ["jobs.db"]


def test_queues_that_come_and_go_beside_an_open_one_reuse_their_descriptors(queue, path):
    open_store(path).close()
    before = count_descriptors(path)
    for _ in range(5):
        open_store(path).close()
    assert count_descriptors(path) == before
    queue.close()
    assert count_descriptors(path) == 0


DIE_IN_A_TRANSACTION = f"""{SUBMIT}
if os.fork() == 0:
    print(flush=True)
    sys.stdin.read()
    os._exit(0)
queue._database.begin()
os.kill(os.getpid(), 9)
"""


def test_a_child_that_outlives_its_killed_parent_holds_none_of_its_locks(path):
    command = [sys.executable, "-c", DIE_IN_A_TRANSACTION, path]
    with Child(command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        parent.stdout.readline()
        assert parent.wait(PATIENCE) == -signal.SIGKILL
        assert run_elsewhere(path, "BEGIN IMMEDIATE") == ""


def test_without_a_write_ahead_log_nothing_stays_locked(path, monkeypatch, caplog):
    monkeypatch.setattr("jobqueue.stores.sqlite.settings._enable_wal", lambda *_: None)
    Path(f"{path}-shm").touch()
    with open_store(path) as queue:
        assert queue.submit("mail") == "J1"
        assert run_elsewhere(path, "DELETE FROM jobs") == ""
    assert caplog.text == ""


def test_a_connection_waits_while_another_program_cleans_up(queue, path):
    queue.close()
    with path.open("r+b") as other:
        file_locks._lock(other.fileno(), file_locks.fcntl.F_WRLCK, file_locks._DATABASE_IN_USE)
        with pytest.raises(StoreError, match="kept it busy for 20 ms"):
            open_queue(f"sqlite:///{path}", busy_timeout_millis=20)
    assert queue.payload("J1") == "first"


def test_the_files_are_in_use_from_a_connections_first_read(queue, path, monkeypatch):
    queue.close()
    Path(f"{path}-journal").touch()

    def first_read(connection, _path):
        connection.execute("SELECT * FROM jobs").fetchall()
        assert_index_survives_a_reading(path)

    monkeypatch.setattr("jobqueue.stores.sqlite.connection.check_it_is_ours", first_read)
    assert queue.submit("mail") == "J2"


def test_a_connection_that_began_without_the_locks_is_replaced(queue, path, monkeypatch):
    queue.close()
    Path(f"{path}-journal").write_bytes(bytes(512))

    def lose_the_log(connection, _path):
        monkeypatch.undo()
        connection.execute("SELECT * FROM jobs").fetchall()
        read_files(path)
        run_elsewhere(path, "SELECT * FROM jobs")

    monkeypatch.setattr("jobqueue.stores.sqlite.connection.check_it_is_ours", lose_the_log)
    queue.submit("mail", "second")
    queue.close()
    assert queue.payload("J2") == "second"


def test_an_outdated_index_is_rebuilt(queue, path, tmp_path_factory):
    """After a power cut, the index on disk can be older than the log."""
    copy = tmp_path_factory.mktemp("crashed") / "jobs.db"
    shutil.copy(f"{path}-shm", f"{copy}-shm")
    queue.submit("mail", "second")
    for ending in "", "-wal":
        shutil.copy(f"{path}{ending}", f"{copy}{ending}")
    with open_store(copy) as recovered:
        assert recovered.payload("J2") == "second"


def test_the_index_is_kept_for_an_own_connection_that_has_lost_its_locks(queue, path):
    queue.close()
    with closing(sqlite3.connect(path)) as own:
        own.execute("SELECT * FROM jobs").fetchall()
        read_files(path)
        index = Path(f"{path}-shm")
        size = index.stat().st_size
        queue._database._locks.hold(is_connected=True)
        assert index.stat().st_size == size


def test_the_index_gets_the_databases_permissions_and_owner(queue, path):
    queue.close()
    path.chmod(0o666)
    if os.geteuid() == 0:
        os.chown(path, 1234, 1234)
    queue.view("J1")
    index, database = Path(f"{path}-shm").stat(), path.stat()
    assert (index.st_mode, index.st_uid) == (database.st_mode, database.st_uid)


def test_another_programs_database_is_left_as_it_was(path):
    run_elsewhere(path, "PRAGMA journal_mode = WAL; CREATE TABLE orders (id)")
    content, database = path.read_bytes(), SqliteDatabase(str(path))
    with pytest.raises(StoreError, match="doesn't belong to a job queue"):
        database.connect()
    assert (list_files(path), count_descriptors(path), path.read_bytes()) == (["jobs.db"], 0, content)


def test_the_files_stay_in_use_while_a_fork_has_closed_the_connection(queue, path):
    """Otherwise each fork would delete the log, under locks that another thread's job can drop."""
    fork()
    assert not queue._database.is_connected
    assert run_elsewhere(path, "SELECT * FROM jobs") == ""
    assert list_files(path) == ["jobs.db", "jobs.db-shm", "jobs.db-wal"]
    queue.view("J1")
    queue.close()
    assert (list_files(path), count_descriptors(path)) == (["jobs.db"], 0)


def test_closing_writes_nothing_into_a_file_that_has_replaced_the_database(queue, path):
    with open_store(path.with_name("restored.db")):
        pass
    restored = path.with_name("restored.db").read_bytes()
    fork()
    path.with_name("restored.db").replace(path)
    queue.close()
    assert path.read_bytes() == restored


def test_nobody_connects_while_the_last_close_moves_the_log(queue, path, monkeypatch):
    connect, seen = sqlite3.connect, []

    class ReadsWhileClosing(sqlite3.Connection):
        def close(self):
            read_files(path)
            seen.append(run_elsewhere(path, "SELECT * FROM jobs"))
            super().close()

    monkeypatch.setattr(
        sqlite3, "connect", lambda *args, **options: connect(*args, **options, factory=ReadsWhileClosing)
    )
    queue.close()
    assert (seen[-1], list_files(path)) == (LOCKED, ["jobs.db"])


def test_the_log_stays_for_an_own_connection_that_loses_its_locks_during_the_close(queue, path):
    queue._database._locks._restore_posix_locks = lambda _: read_files(path)
    with closing(sqlite3.connect(path)) as own:
        own.execute("SELECT * FROM jobs").fetchall()
        queue.close()
        own.executescript("UPDATE jobs SET payload = 'later'")
        assert list_files(path) == ["jobs.db", "jobs.db-shm", "jobs.db-wal"]
    assert queue.payload("J1") == "later"


def test_a_close_that_was_interrupted_blocks_nobody_and_can_be_repeated(queue, path, monkeypatch):
    monkeypatch.setattr(file_locks, "_MAPPINGS", Mock(read_bytes=Mock(side_effect=KeyboardInterrupt)))
    with pytest.raises(KeyboardInterrupt):
        queue.close()
    monkeypatch.undo()
    with closing(sqlite3.connect(path, timeout=0)) as other:
        assert other.execute("SELECT payload FROM jobs").fetchall() == [("first",)]
    queue.close()
    assert (list_files(path), count_descriptors(path)) == (["jobs.db"], 0)


@pytest.mark.parametrize(("max_spares", "descriptors"), [(1, 2), (0, 0)])
def test_only_a_few_closed_queues_keep_descriptors_of_stores_that_other_programs_use(
    queue, path, monkeypatch, max_spares, descriptors
):
    monkeypatch.setattr(file_locks, "_SPARES", set())
    monkeypatch.setattr(file_locks, "MAX_SPARES", max_spares)
    command = [sys.executable, "-c", f"{SUBMIT}; print(flush=True); input()", path]
    with Child(command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        queue.close()
        assert count_descriptors(path) == descriptors
        assert list_files(path) == ["jobs.db", "jobs.db-shm", "jobs.db-wal"]
    open_store(path).close()
    assert count_descriptors(path) == 0


def test_a_connection_that_opens_during_the_close_keeps_its_locks(queue, path, monkeypatch):
    list_files_in_use, own = file_locks._list_files_in_use, []

    def connect_after_looking(spares):
        monkeypatch.undo()
        in_use = list_files_in_use(spares)
        own.append(sqlite3.connect(path))
        own[0].execute("BEGIN IMMEDIATE")
        return in_use

    monkeypatch.setattr(file_locks, "MAX_SPARES", 0)
    monkeypatch.setattr(file_locks, "_list_files_in_use", connect_after_looking)
    queue.close()
    with closing(own[0]):
        assert run_elsewhere(path, "SELECT * FROM jobs") == ""
        assert run_elsewhere(path, "PRAGMA journal_mode = DELETE") == LOCKED
        assert run_elsewhere(path, "BEGIN IMMEDIATE") == LOCKED


def test_a_crash_during_the_switch_to_the_log_is_rolled_back(queue, path):
    queue.close()
    crash = RUN_SQL.replace("connection.close()", "import os; os._exit(0)")
    spill = "PRAGMA cache_size = 1; BEGIN; UPDATE jobs SET payload = hex(zeroblob(100000))"
    run_python(crash, path, f"PRAGMA journal_mode = DELETE; {spill}")
    with path.open("r+b") as file:
        file.seek(18)
        file.write(b"\x02\x02")
    with open_queue(f"sqlite:///{path}", busy_timeout_millis=100) as recovered:
        assert recovered.payload("J1") == "first"
        assert_survives_a_reading(recovered, path)


def test_a_queue_that_is_collected_during_a_close_leaves_that_close_alone(queue, path, monkeypatch):
    try_lock, collected = file_locks._try_lock, file_locks.FileLocks(str(path))

    def collect_and_lock(*arguments):
        collected.release()
        return try_lock(*arguments)

    monkeypatch.setattr(file_locks, "_try_lock", collect_and_lock)
    queue.close()
    assert (list_files(path), count_descriptors(path)) == (["jobs.db"], 0)


@pytest.mark.parametrize("call", ["setuid", "seteuid"])
def test_a_process_that_has_given_up_root_still_leaves_a_whole_file(path, call):
    if os.geteuid() != 0:
        pytest.skip("only root can change its user")
    with tempfile.TemporaryDirectory() as folder:  # the new user can't enter pytest's folders
        Path(folder).chmod(0o755)
        run_python(f"{SUBMIT}; os.{call}(1234); queue.close()", f"{folder}/jobs.db")
        shutil.copy(f"{folder}/jobs.db", path)
    with open_store(path) as alone:
        assert alone.view("J1").type == "a"


@pytest.mark.parametrize("step", ["FileLocks._give_up_files", "_Files.close"])
def test_ctrl_c_late_in_a_close_leaves_no_lock(queue, path, monkeypatch, step):
    monkeypatch.setattr(f"{file_locks.__name__}.{step}", Mock(side_effect=KeyboardInterrupt))
    with pytest.raises(KeyboardInterrupt):
        queue.close()
    monkeypatch.undo()
    assert run_elsewhere(path, "SELECT * FROM jobs") == ""
    queue.view("J1")
    assert_survives_a_reading(queue, path)


def test_a_queue_is_protected_again_after_an_interrupted_close(queue, path, monkeypatch):
    monkeypatch.setattr(file_locks, "_MAPPINGS", Mock(read_bytes=Mock(side_effect=KeyboardInterrupt)))
    with pytest.raises(KeyboardInterrupt):
        queue.close()
    monkeypatch.undo()
    queue.view("J1")
    assert_survives_a_reading(queue, path)
