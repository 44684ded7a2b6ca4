"""Processes and databases that end with their test."""

import pytest

from tests.databases import need_postgres
from tests.recipes.processes import Processes, free_ports


@pytest.fixture
def processes(tmp_path):
    with Processes(tmp_path) as started:
        yield started


@pytest.fixture
def database():
    """Return the URL of an empty database."""
    base, psycopg = need_postgres(), pytest.importorskip("psycopg")
    name = f"recipe_{free_ports(1)[0]}"
    with psycopg.connect(base, autocommit=True) as connection:
        connection.execute(f"CREATE DATABASE {name}")
        yield f"{base}{'&' if '?' in base else '?'}dbname={name}"
        connection.execute(f"DROP DATABASE {name} WITH (FORCE)")
