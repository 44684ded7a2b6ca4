"""Empty places to keep queues in, of every kind of database."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from jobqueue import ManualClock, RetryPolicy
from jobqueue.stores.rows import COLUMNS
from tests.children import Child
from tests.databases import PLACES, Place, opened_places
from tests.patience import PATIENCE

if TYPE_CHECKING:
    from collections.abc import Iterator

POLICY = RetryPolicy(3, 1000, 60_000)


@pytest.fixture(params=PLACES)
def place(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Place]:
    """Return an empty place of each kind."""
    yield from opened_places(request.param, tmp_path)


@pytest.fixture
def sqlite(tmp_path: Path) -> Iterator[Place]:
    """Return an empty place in a file."""
    yield from opened_places("sqlite", tmp_path)


@pytest.fixture
def postgres(tmp_path: Path) -> Iterator[Place]:
    """Return an empty place on the server."""
    yield from opened_places("postgres", tmp_path)


@pytest.fixture
def clock() -> ManualClock:
    """Return a clock that stands at 0."""
    return ManualClock()


def fill(queue, jobs: int) -> None:
    """Let so many more jobs wait as the newest one, made by one statement in either database."""
    database = queue._database
    kept = ", ".join(name for name in COLUMNS if name not in {"number", "rank2", "request_key"})
    database.begin()
    database.write(
        f"""
        INSERT INTO jobs ({kept}, rank2)
        WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {jobs})
        SELECT {kept}, rank2 + n FROM numbers CROSS JOIN jobs WHERE number = (SELECT max(number) FROM jobs)
        """,
        {},
    )
    database.commit()


def started(place: Place, do: str, **reported) -> Child:
    """Start the program child.py on a place."""
    what = json.dumps({"url": place.url, "options": place.options, "do": do, **reported})
    command = [sys.executable, "-m", "tests.durable.child", what]
    return Child(
        command, cwd=Path(__file__).parents[2], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )


def lines_of(child: Child, timeout: float = PATIENCE) -> list[list[str]]:
    """Wait for the end of a child, and return the words that it printed."""
    out, err = child.communicate(timeout=timeout)
    assert "Traceback" not in err, err
    return [line.split() for line in out.splitlines()]


def rest_of(process: Child) -> list[list[str]]:
    """Return what a process had printed when it was killed, beyond the lines that were read already."""
    assert process.stdout is not None
    assert process.stderr is not None
    words = [line.split() for line in process.stdout]
    process.wait(60)
    process.stdout.close()
    process.stderr.close()
    return words
