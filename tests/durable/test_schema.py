"""What is opened as a store, what is refused, and how an older one is brought up to date."""

from __future__ import annotations

import re
import sqlite3
import sys
from functools import partial
from typing import TYPE_CHECKING

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy, StoreError, open_queue
from jobqueue.errors import NOT_DONE
from jobqueue.stores import schema
from jobqueue.stores.postgres.connection import PostgresDatabase
from jobqueue.stores.rows import ATTEMPT_COLUMNS, COLUMN_TYPES, COLUMNS
from jobqueue.stores.sqlite.connection import SqliteDatabase
from tests.contract.observations import outcome
from tests.contract.together import run_together
from tests.databases import Place, postgres_url
from tests.durable.conftest import POLICY

if TYPE_CHECKING:
    from pathlib import Path

ONE_TRY = RetryPolicy(1, 1000, 60_000)


@pytest.mark.parametrize(
    "url",
    [
        "",
        "memory",
        "memory:x",
        "sqlite:",
        "sqlite://",
        "sqlite:///",
        "sqlite://host/x.db",
        "mysql://x/y",
        "x.db",
    ],
)
def test_a_url_of_no_known_form_is_refused(url, clock: ManualClock) -> None:
    """The message names the forms."""
    with pytest.raises(ValueError, match=r"sqlite:///relative\.db"):
        open_queue(url, clock, POLICY)


@pytest.mark.parametrize(
    "url", ["sqlite:///:memory:", "sqlite:///a\0b.db", "sqlite:///\udc80.db", "postgresql://h/\0"]
)
def test_a_url_that_could_never_be_a_store_is_refused(url, clock: ManualClock) -> None:
    """A ValueError that names the argument, whatever the database would say of it."""
    with pytest.raises(ValueError, match=r"^url: "):
        open_queue(url, clock, POLICY)


def test_memory_is_the_queue_in_memory(clock: ManualClock) -> None:
    """It takes the same options, and close and with do no harm."""
    with open_queue("memory:", clock, POLICY, keep_finished=3) as queue:
        assert type(queue) is JobQueue
    assert queue.submit("mail") == "J1"


def test_a_relative_path_is_relative(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, clock: ManualClock
) -> None:
    """Three slashes for a file in this folder, four for one anywhere."""
    monkeypatch.chdir(tmp_path)
    with open_queue("sqlite:///here.db", clock, POLICY) as queue:
        queue.submit("mail")
    with open_queue(f"sqlite:///{tmp_path}/here.db", clock, POLICY) as queue:
        assert queue.view("J1").id == "J1"


@pytest.mark.parametrize(
    "option", [{"synchronous": "maybe"}, {"busy_timeout_millis": -1}, {"keep_finished": -1}]
)
def test_a_wrong_option_is_refused_before_a_file_is_made(tmp_path: Path, option, clock: ManualClock) -> None:
    """Nothing is left behind."""
    with pytest.raises(ValueError, match=next(iter(option))):
        open_queue(f"sqlite:///{tmp_path}/x.db", clock, POLICY, **option)
    assert list(tmp_path.iterdir()) == []


def test_a_folder_that_is_not_there_is_reported(tmp_path: Path, clock: ManualClock) -> None:
    """The message says which file could not be opened."""
    with pytest.raises(StoreError, match=r"no/x\.db"):
        open_queue(f"sqlite:///{tmp_path}/no/x.db", clock, POLICY)


def test_a_file_that_is_no_database_is_left_as_it_is(tmp_path: Path, clock: ManualClock) -> None:
    """Somebody's notes, for example."""
    path = tmp_path / "notes.txt"
    path.write_text("remember the milk " * 100, encoding="utf-8")
    with pytest.raises(StoreError, match=r"notes\.txt"):
        open_queue(f"sqlite:///{path}", clock, POLICY)
    assert path.read_text(encoding="utf-8") == "remember the milk " * 100


def test_a_database_of_somebody_else_is_left_as_it_is(tmp_path: Path, clock: ManualClock) -> None:
    """Not even its journal mode is changed."""
    path = tmp_path / "songs.db"
    with sqlite3.connect(path) as connection:
        connection.execute("CREATE TABLE songs (name TEXT)")
    connection.close()
    before = path.read_bytes()
    with pytest.raises(StoreError, match="doesn't belong to a job queue"):
        open_queue(f"sqlite:///{path}", clock, POLICY)
    assert path.read_bytes() == before


def test_a_schema_of_somebody_else_is_left_as_it_is(postgres: Place, clock: ManualClock) -> None:
    """On PostgreSQL a schema with other tables is refused."""
    import psycopg  # noqa: PLC0415 - an extra

    with psycopg.connect(postgres_url(), autocommit=True) as connection:
        connection.execute("CREATE SCHEMA foreign_things CREATE TABLE songs (name text)")
        try:
            with pytest.raises(StoreError, match="don't belong to a job queue"):
                open_queue(postgres.url, clock, POLICY, schema="foreign_things")
        finally:
            connection.execute("DROP SCHEMA foreign_things CASCADE")


def test_a_new_store_opens_when_the_first_commit_is_due_for_upkeep(postgres, clock, monkeypatch):
    """The count towards the next upkeep starts at random, and the upkeep needs the tables."""
    monkeypatch.setattr("jobqueue.stores.postgres.envelope.UPKEEP_AFTER", 1)
    with open_queue(postgres.url, clock, POLICY, schema="upkeep_at_once") as queue:
        assert queue.submit("mail") == "J1"
        queue._database.write("DROP SCHEMA upkeep_at_once CASCADE", {})


def databases(place: Place):
    """Return a function that makes connections to a place that run no queue."""
    if place.url.startswith("sqlite"):
        return lambda: SqliteDatabase(place.url.removeprefix("sqlite:///"))
    return lambda: PostgresDatabase(place.url, schema=place.options["schema"])


def run_in(database, *statements) -> None:
    """Run statements in one transaction."""
    database.begin()
    for statement in statements:
        database.write(statement, {})
    database.commit()
    database.close()


NEWEST = len(schema.MIGRATIONS)


def set_version(place: Place, version: int) -> str:
    """Return the statement that writes down which version a store has."""
    is_sqlite = place.url.startswith("sqlite")
    return f"PRAGMA user_version = {version}" if is_sqlite else f"UPDATE jobkit_version SET version = {version}"


def test_a_store_of_a_newer_version_is_refused(place: Place, clock: ManualClock) -> None:
    """It is not touched; the message names both versions."""
    place.open(clock, POLICY).close()
    run_in(databases(place)(), set_version(place, 99))
    try:
        with pytest.raises(StoreError, match=rf"version 99.*up to version {NEWEST}"):
            open_queue(place.url, clock, POLICY, **place.options)
    finally:
        run_in(databases(place)(), set_version(place, NEWEST))


NEXT = (*schema.MIGRATIONS, ("CREATE TABLE extra (word TEXT)", "INSERT INTO extra VALUES ('{number_key}')"))
BROKEN = (*schema.MIGRATIONS, ("CREATE TABLE broken (word TEXT)", "SELECT nothing FROM nowhere"))


def version_of(place: Place):
    """Return the version that a store has, and whether the two tables of the next version are there."""
    database = databases(place)()
    database.begin()
    is_sqlite = place.url.startswith("sqlite")
    version = database.read("PRAGMA user_version" if is_sqlite else "SELECT version FROM jobkit_version", {})[
        0
    ][0]
    listing = "SELECT name FROM sqlite_master" if is_sqlite else "SELECT tablename FROM pg_tables"
    names = {row[0] for row in database.read(listing, {})}
    database.rollback()
    database.close()
    return version, "extra" in names, "broken" in names


def test_an_older_store_is_migrated_in_one_step(
    place: Place, clock: ManualClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """All of a migration or nothing; the jobs are still there."""
    place.open(clock, POLICY).submit("mail")
    monkeypatch.setattr(schema, "MIGRATIONS", BROKEN)
    with pytest.raises(StoreError):
        place.open(clock, POLICY)
    assert version_of(place) == (NEWEST, False, False)
    monkeypatch.setattr(schema, "MIGRATIONS", NEXT)
    queue = place.open(clock, POLICY)
    assert version_of(place) == (NEWEST + 1, True, False)
    assert queue.view("J1").status == "PENDING"
    run_in(databases(place)(), "DROP TABLE extra", set_version(place, NEWEST))


def test_many_who_open_a_new_store_at_once_make_it_once(tmp_path: Path, clock: ManualClock) -> None:
    """8 threads, each with a queue of its own, on a file that does not exist yet."""
    url = f"sqlite:///{tmp_path}/new.db"
    queues = run_together(8, lambda _n: open_queue(url, clock, POLICY))
    assert sorted(queue.submit("mail") for queue in queues) == [f"J{n}" for n in range(1, 9)]
    for queue in queues:
        queue.close()


def test_a_store_that_stays_busy_is_an_error_within_bounds(sqlite: Place, clock: ManualClock) -> None:
    """Somebody holds the write lock for ever: a typed error, nothing changed; once it is free, all is well."""
    queue = sqlite.open(clock, POLICY, busy_timeout_millis=50)
    queue.submit("mail")
    blocker = sqlite3.connect(sqlite.url.removeprefix("sqlite:///"), isolation_level=None)
    blocker.execute("BEGIN IMMEDIATE")
    with pytest.raises(StoreError, match="busy for 50 ms"):
        queue.submit("mail")
    blocker.execute("ROLLBACK")
    blocker.close()
    assert queue.submit("mail") == "J2"


@pytest.mark.parametrize(("level", "number"), [("full", 2), ("normal", 1), ("off", 0)])
def test_what_a_power_cut_may_take_is_chosen_when_opening(tmp_path: Path, clock, level, number) -> None:
    """FULL by default: what is acknowledged is on disk."""
    options = {} if level == "full" else {"synchronous": level}
    with open_queue(f"sqlite:///{tmp_path}/x.db", clock, POLICY, **options) as queue:
        assert queue._database.read("PRAGMA synchronous", {}) == [(number,)]  # type: ignore[attr-defined]
        assert queue._database.read("PRAGMA journal_mode", {}) == [("wal",)]  # type: ignore[attr-defined]
        # On macOS only these make a sync reach the disk.
        assert queue._database.read("PRAGMA fullfsync", {}) == [(level == "full",)]
        assert queue._database.read("PRAGMA checkpoint_fullfsync", {}) == [(level != "off",)]


def test_an_old_sqlite_is_refused_before_a_file_is_made(tmp_path, clock, monkeypatch):
    """The message names both versions, and doesn't say to try again."""
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 34, 1))
    monkeypatch.setattr(sqlite3, "sqlite_version", "3.34.1")
    with pytest.raises(StoreError, match=r"has SQLite 3\.34\.1, and the queue needs 3\.35 or newer") as refusal:
        open_queue(f"sqlite:///{tmp_path}/x.db", clock, POLICY)
    assert NOT_DONE not in str(refusal.value)
    assert list(tmp_path.iterdir()) == []


def test_an_sqlite_without_json_is_refused(tmp_path, clock, monkeypatch):
    """Before 3.38 a build can leave these functions out."""

    class WithoutJson(sqlite3.Connection):
        def execute(self, sql, *values):
            return super().execute(sql.replace("json_each", "missing"), *values)

    monkeypatch.setattr(sqlite3, "connect", partial(sqlite3.connect, factory=WithoutJson))
    with pytest.raises(StoreError, match="without the JSON functions"):
        open_queue(f"sqlite:///{tmp_path}/x.db", clock, POLICY)


@pytest.mark.skipif(sys.platform == "win32", reason="its SQLite has no file system without shared memory")
def test_a_refused_wal_is_said_once_and_the_queue_works(tmp_path, clock, monkeypatch, caplog):
    """SQLite's `unix-dotfile`, which is made for network folders, has no shared memory and so no WAL."""
    connect = sqlite3.connect
    monkeypatch.setattr(
        sqlite3, "connect", lambda path, **how: connect(f"file:{path}?vfs=unix-dotfile", uri=True, **how)
    )
    for job_id in ("J1", "J2"):
        with open_queue(f"sqlite:///{tmp_path}/x.db", clock, POLICY) as queue:
            assert queue.submit("mail") == job_id
    (warning,) = caplog.messages
    assert re.search(r"couldn't enable WAL mode for .*x\.db.*network folder.*local disk", warning)


def test_a_wal_index_that_fails_is_explained(tmp_path, clock, monkeypatch):
    """Some network folders accept WAL mode, and then can't map its index."""

    class WithoutIndex(sqlite3.Connection):
        def execute(self, sql, *values):
            if sql.startswith("BEGIN"):
                error = sqlite3.OperationalError("disk I/O error")
                error.sqlite_errorname = "SQLITE_IOERR_SHMMAP"
                raise error
            return super().execute(sql, *values)

    monkeypatch.setattr(sqlite3, "connect", partial(sqlite3.connect, factory=WithoutIndex))
    with pytest.raises(StoreError, match=r"disk I/O error.*network folder.*local disk"):
        open_queue(f"sqlite:///{tmp_path}/x.db", clock, POLICY)


def test_each_field_has_a_column_of_its_type(place, clock):
    """A field needs a migration that adds its column; a batch on PostgreSQL sends it as the field's type."""
    database = place.open(clock, POLICY)._database
    listing = (
        "SELECT name, type FROM pragma_table_info('{}')"
        if place.url.startswith("sqlite")
        else "SELECT attname, format_type(atttypid, NULL) FROM pg_attribute WHERE attrelid = to_regclass('{}')"
    )
    for table, columns in (("jobs", COLUMNS), ("past_attempts", ATTEMPT_COLUMNS)):
        database.begin()
        found = dict(database.read(listing.format(table), {}))
        database.rollback()
        types = {name: re.sub("smallint|integer", "bigint", found.get(name, "").lower()) for name in columns}
        assert types == {name: COLUMN_TYPES[name] for name in columns}


def test_a_full_disk_is_a_store_error_and_nothing_is_lost(sqlite) -> None:
    """The file may grow no more: submits are refused whole, and once there is room all goes on."""
    queue = sqlite.open(ManualClock(), RetryPolicy(3, 1000, 60_000))
    queue.submit("mail", "first")
    pages = queue._database.read("PRAGMA page_count", {})[0][0]
    # What SQLite answers is the same as on a full disk; a quota would need rights that not every machine gives.
    queue._database.read(f"PRAGMA max_page_count = {pages + 8}", {})
    accepted = ["J1"]
    while isinstance(answer := outcome(queue.submit, "mail", "x" * 3000), str):
        accepted.append(answer)
    assert isinstance(answer, StoreError)
    assert "full" in str(answer)
    assert [view.id for view in reversed(queue.list_jobs())] == accepted
    queue._database.read("PRAGMA max_page_count = 100000", {})
    assert queue.submit("mail") == f"J{len(accepted) + 1}"
    assert sqlite.open(ManualClock(), POLICY).payload("J1") == "first"


@pytest.mark.parametrize("name", ["a:b", "$user"])
def test_a_schema_name_that_sql_would_misread_is_refused(
    postgres: Place, clock: ManualClock, name: str
) -> None:
    """Before anything is made."""
    with pytest.raises(ValueError, match="name can't contain"):
        open_queue(postgres.url, clock, ONE_TRY, schema=name)


def test_a_role_that_can_create_nothing_uses_a_store(postgres, clock: ManualClock, monkeypatch) -> None:
    """It needs only the schema, its tables and its sequences; also for a migration that only changes rows."""
    owner, name = postgres.open(clock, POLICY)._database, postgres.options["schema"]
    role = f"{name}_worker"
    owner.write(
        f"""CREATE ROLE {role}; GRANT USAGE ON SCHEMA {name} TO {role};
        GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {name} TO {role};
        GRANT USAGE ON ALL SEQUENCES IN SCHEMA {name} TO {role}""",
        {},
    )
    monkeypatch.setattr(schema, "MIGRATIONS", (*schema.MIGRATIONS, ("DELETE FROM paused",)))
    try:
        url = f"{postgres.url}{'&' if '?' in postgres.url else '?'}options=-crole%3D{role}"
        with open_queue(url, clock, POLICY, schema=name) as queue:
            assert queue._database.read("SELECT current_user", {}) == [(role,)]  # type: ignore[attr-defined]
            queue.submit_once("k", "mail"), queue.poll("w", 1000)
            done, unknown = queue.complete_many([("J1", "J1:1"), ("J9", "J9:1")])
            assert (done, "1 submitted so far" in str(unknown)) == (None, True)
    finally:
        run_in(owner, f"DROP OWNED BY {role}; DROP ROLE {role}", set_version(postgres, NEWEST))
