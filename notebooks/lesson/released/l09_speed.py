"""Measures claims per second and the pages that a claim reads, for older copies of lesson 09.

`pages` and `claims_per_second` become methods of `Sessions`, so they use its private parts.
"""

# ruff: noqa: SLF001 - see above

import json
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lesson.cell_errors import LessonError
from lesson.props.l09_recording import PAGES
from lesson.props.l09_server import _ADMIN, PostgresSessions
from lesson.props.l09_sessions import _INSTALL, _NOT_RECORDED, Sessions

CLAIMS = Path(__file__).parents[2] / "recorded" / "09_claims.json"

_CLAIM = """UPDATE crowd SET taken = true
WHERE number = (SELECT number FROM crowd WHERE NOT taken ORDER BY number LIMIT 1 {locking})
RETURNING pg_sleep(0.005)::text || number"""
"""SQL that claims a row and holds its lock for 5 ms. `pg_sleep` as text is empty: the number remains."""


def recorded_claims() -> dict[str, dict[int, int]]:
    """Return the recorded benchmark's claims per second, by locking method and then by number of workers."""
    benchmark = json.loads(CLAIMS.read_text(encoding="utf-8"))
    return {way: {int(workers): claims for workers, claims in row.items()} for way, row in benchmark.items()}


def pages(sessions: Sessions, select: str) -> int:
    """Vacuum the table `jobs`, and return how many database pages a SELECT then reads.

    Without a server, return the recorded number.
    """
    result = (
        str(_count_pages_read(sessions._server, select))
        if sessions._server
        else sessions._look_up_recorded_result(PAGES, select)
    )
    if result == _NOT_RECORDED:
        raise LessonError(f"This is {result}")
    sessions.steps.append([PAGES, select, result])
    return int(result)


def _count_pages_read(server: PostgresSessions, select: str) -> int:
    """Vacuum the table `jobs`, and return how many database pages a SELECT then reads."""
    admin = server._get_connection(_ADMIN)
    # Autovacuum can hold the table's lock, and takes a second to yield.
    admin.execute("SET lock_timeout = '10s'")
    admin.execute("VACUUM (ANALYZE, TRUNCATE false) jobs")
    (explained,) = admin.execute(f"EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) {select}").fetchone()
    plan = explained[0]["Plan"]
    return int(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"])


def claims_per_second(sessions: Sessions, workers: int, *, skip_locked: bool) -> int:
    """Return how many rows a number of workers can claim in one second.

    Each worker has its own connection, and holds the lock on its row for 5 ms before it commits.
    """
    if sessions._server is None:
        raise LessonError(f"This needs a server. {_INSTALL}")
    return _count_claims(sessions._server, workers, skip_locked=skip_locked)


def _count_claims(server: PostgresSessions, workers: int, *, skip_locked: bool) -> int:
    """Let workers claim rows of a new table for a second, each in a thread and a session of its own."""
    admin = server._get_connection(_ADMIN)
    admin.execute("DROP TABLE IF EXISTS crowd")
    admin.execute("CREATE TABLE crowd AS SELECT generate_series(1, 50000) AS number, false AS taken")
    admin.execute("CREATE INDEX ON crowd (number) WHERE NOT taken")
    claim = _CLAIM.format(locking="FOR UPDATE SKIP LOCKED" if skip_locked else "FOR UPDATE")
    sessions = [f"worker {number}" for number in range(workers)]
    for session in sessions:  # connecting mustn't count towards the second
        server._get_connection(session)
    deadline = time.monotonic() + 1

    def claim_until_deadline(session: str) -> int:
        claimed = 0
        while time.monotonic() < deadline:
            if server.run(session, claim).isdigit():
                claimed += 1
        return claimed

    with ThreadPoolExecutor(workers) as threads:
        return sum(threads.map(claim_until_deadline, sessions))
