"""Measures a store's work: its statements, steps and rows."""

from collections.abc import Callable
from itertools import groupby
from typing import Any

from jobqueue import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.store import READING
from jobqueue.stores.rows import COLUMNS

FAR = 10**15


def steps_of(queue, call: Callable[[], object]) -> int:
    """Return how many steps SQLite takes for a call, in tens; a plan calls a walk SEARCH, too."""
    connection, tens = queue._database._ensure_connection(), []
    connection.set_progress_handler(lambda: tens.append(1), 10)
    try:
        call()
    finally:
        connection.set_progress_handler(None, 0)
    return len(tens)


POLLS = {
    "strict": {},
    "bands": {"scheduler": WeightedBands()},
    "credit": {"scheduler": WeightedBands(tenants=DeficitRoundRobin())},
    "limits": {"limits": Limits(max_running_per_tenant=50)},
    "full": {"scheduler": WeightedBands(), "limits": Limits(max_running_per_tenant=1)},
}


def tables(queue) -> list[Any]:
    """Return every column of every job and attempt, and the order in which jobs finished."""
    texts = (
        f"SELECT {', '.join(COLUMNS)} FROM jobs ORDER BY number",
        "SELECT * FROM past_attempts ORDER BY number, generation",
        "SELECT number FROM jobs WHERE finish_order IS NOT NULL ORDER BY finish_order",
    )
    with queue._session(READING):
        return [queue._session.read(text) for text in texts]


def rows_read(queue) -> int:
    """Return how many index entries and rows of the jobs have been read so far, by the server's statistics."""
    queue._database.read("SELECT pg_stat_force_next_flush()", {})
    text = """
        SELECT sum(pg_stat_get_tuples_returned(indexrelid)) + pg_stat_get_tuples_returned(indrelid)
        FROM pg_index WHERE indrelid = to_regclass('jobs') GROUP BY indrelid
    """
    with queue._session(READING):
        return int(queue._session.read(text)[0][0])


def statements_of(queue, call):
    """Return the statements of a call, but for BEGIN and COMMIT.

    SQLite reports each step of a trigger as a comment, or as the statement that set it off once more.
    """
    reported: list[Any] = []
    queue._database.trace(reported.append)
    try:
        call()
    finally:
        queue._database.trace(None)
    reported = [text for text, _ in groupby(reported)]
    begins = [text for text in reported if text.split()[0] in {"BEGIN", "COMMIT"}]
    assert [text.split()[0] for text in begins] == ["BEGIN", "COMMIT"], "one transaction"
    return [text for text in reported if text not in begins and not text.startswith("--")]


def due_yet(queue):
    """Return how many jobs have missed their deadline of 1000, and haven't been swept yet."""
    database = queue._database
    database.begin_reading()
    ((found,),) = database.read("SELECT count(*) FROM jobs WHERE due_at <= 1000", {})
    database.rollback()
    return found
