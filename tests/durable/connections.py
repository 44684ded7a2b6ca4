"""Connections to a database: a caller's own, pooled ones, frozen ones, and those that lose commits."""

import os
import shutil
import socket
import sqlite3
import tempfile
from contextlib import closing, contextmanager
from pathlib import Path

import psycopg
import pytest
from psycopg.conninfo import conninfo_to_dict

from exercises.system.installed_postgres import SERVER_USER
from tests.children import Child
from tests.contract.observations import outcome
from tests.patience import until
from tests.systems import need_program
from tests.worker.boards import lasting_port


def pooled(queue, reset):
    """Let somebody else have the queue's session of the server before each of its transactions."""
    database = queue._database
    real_begin = database.begin
    # As a pooler does, it gives the queue a process id that isn't the session's.
    settings_if = database._envelope.settings_if
    database._envelope.settings_if = lambda pid: settings_if(-pid)
    database.close()

    def begin() -> None:
        database._ensure_connection().execute(reset, prepare=False)
        real_begin()

    database.begin = begin
    return queue


def whole_life(queue):
    """Return the answers of every operation, in a story that meets all of them."""
    who = {"actor": "ann", "note": ""}
    return [
        outcome(call)
        for call in (
            lambda: [queue.submit("mail", tenant=tenant) for tenant in "aabc"],
            lambda: queue.submit_once("k", "fax", deadline_millis=10**6),
            lambda: queue.submit_once("k", "fax", deadline_millis=10**6),
            lambda: queue.poll_many("w", 1000, 2),
            lambda: queue.renew("J1", "J1:1", 2000, "half"),
            lambda: queue.complete("J1", "J1:1", "done"),
            lambda: queue.fail("J2", "J2:1", permanent=True),
            lambda: queue.poll("w", 1000, types=["mail"]),
            lambda: queue.release("J3", "J3:1"),
            lambda: queue.cancel("J3"),
            lambda: (queue.pause("mail"), queue.paused(), queue.next_up(5), queue.why_not("J4")),
            lambda: queue.resume("mail"),
            lambda: queue.poll("w", 1000, tenants=["c"]),
            lambda: (queue.redrivable(["J2", "J9"]), queue.redrive("J2", **who, unchanged=True)),
            lambda: queue.redrive_many(["J2"], **who),
            lambda: (queue.sweep(), queue.dead_letters()),
            lambda: queue.prune(keep=1, dead=True),
            lambda: [view.id for view in queue.list_jobs()],
        )
    ]


def losing_commits(queue, *, after) -> None:
    """Let the queue's connection break in its next commit: after it was made, or before."""
    database = queue._database
    connected = database._ensure_connection

    class Breaking:
        def __getattr__(self, name):
            return getattr(connected(), name)

        def execute(self, text, *args, **options):
            if not text.endswith("COMMIT"):
                return connected().execute(text, *args, **options)
            del database._ensure_connection
            if after:
                connected().execute(text, *args, **options)
            if database.dialect.name == "SQLite":
                raise sqlite3.OperationalError("disk I/O error")
            connected().close()
            raise psycopg.OperationalError("the connection is lost")

    breaking = Breaking()
    database._ensure_connection, database._cursor = lambda: breaking, breaking


def run(url, sql):
    with psycopg.connect(url, autocommit=True, prepare_threshold=None) as connection:
        cursor = connection.execute(sql)
        return cursor.fetchall() if cursor.description else None


@pytest.fixture
def database(postgres):
    """Return the settings of a new database, for what concerns a whole one."""
    name = f"own_{postgres.options['schema']}"
    run(postgres.url, f"CREATE DATABASE {name}")
    yield {"port": "5432", **conninfo_to_dict(postgres.url), "dbname": name}
    run(postgres.url, f"DROP DATABASE {name} WITH (FORCE)")


def url_of(settings, **changed):
    return "postgresql://?" + "&".join(f"{name}={value}" for name, value in (settings | changed).items())


@contextmanager
def pgbouncer(database, sessions):
    program, port = need_program("pgbouncer"), lasting_port()
    with tempfile.TemporaryDirectory() as folder:
        settings = " ".join(f"{name}={value}" for name, value in database.items())
        config = Path(folder, "pgbouncer.ini")
        config.write_text(
            f"[databases]\n{database['dbname']} = {settings}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n"
            f"listen_port = {port}\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\n"
            f"default_pool_size = {sessions}\n"
        )
        is_root = os.geteuid() == 0  # PgBouncer refuses to run as root
        if is_root:
            shutil.chown(folder, SERVER_USER)
        with Child([program, "-q", config], user=SERVER_USER if is_root else None) as process:
            try:
                until(lambda: _is_listening(port))
                yield url_of(database, host="127.0.0.1", port=port)
            finally:
                process.kill()


def _is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def freeze(queue, meanwhile):
    """Call `meanwhile` after each message of this queue to the server, as if it froze there."""
    send = queue._database._send_statements

    def send_and_freeze(*texts, **options):
        cursor = send(*texts, **options)
        meanwhile()
        return cursor

    queue._database._send_statements = send_and_freeze


def connect(place, *, autocommit=False):
    """Return a caller's connection that makes rows and text in its own way, with a table of its own."""
    if place.url.startswith("sqlite"):
        own = sqlite3.connect(place.url.removeprefix("sqlite:///"), isolation_level=None if autocommit else "")
        own.row_factory, own.text_factory = lambda _, row: {"n": row[0]}, bytes
    else:
        psycopg = pytest.importorskip("psycopg")
        factories = {"row_factory": psycopg.rows.dict_row, "cursor_factory": psycopg.ClientCursor}
        own = psycopg.connect(place.url, autocommit=autocommit, **factories)
    own.execute("CREATE TEMPORARY TABLE orders (id INTEGER)")
    own.commit()
    return closing(own)
