"""Restores the dumps in stores/."""

import sqlite3
from contextlib import closing

import pytest

from jobqueue import open_queue
from jobqueue.stores.urls import database_at
from tests.databases import need_postgres
from tests.stored.stores import story


@pytest.fixture
def open_dump(tmp_path):
    """Return a function that restores a dump, or makes a new store if there is none, and opens it."""
    queues, schemas = [], []

    def opened(engine, dump, clock, before_opening=lambda _database: None, options=None):
        name = f"kept_{tmp_path.parent.name}_{len(queues)}_{id(queues)}".replace("-", "_")
        if engine == "sqlite":
            url, place = f"sqlite:///{tmp_path}/{name}.db", {}
            with closing(sqlite3.connect(tmp_path / f"{name}.db")) as connection:
                connection.executescript(dump)
        else:
            url, place = need_postgres(), {"schema": name}
            in_postgres(dump.replace(story.SCHEMA, name))
            schemas.append(name)
        before_opening(database_at(url, dict(place)))
        if options is None:
            options = {"policy": story.POLICY, **story.OPTIONS}
        queues.append(open_queue(url, clock, **place, **options))
        return queues[-1]

    yield opened
    for queue in queues:
        queue.close()
    for name in schemas:
        in_postgres(f"DROP SCHEMA IF EXISTS {name} CASCADE")


def in_postgres(script):
    import psycopg  # noqa: PLC0415 - an extra

    with psycopg.connect(need_postgres(), autocommit=True, client_encoding="UTF8") as connection:
        connection.execute(f"SET check_function_bodies = off; {script}")
