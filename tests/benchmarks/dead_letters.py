"""What grouping 100,000 dead letters costs: `python tests/benchmarks/dead_letters.py [sqlite] [postgres]`.

Each time is compared with that of a plain list of the newest 50 dead letters. The aims: at most ten times as
long for the first view, at most twice as long for a refresh, and no worker is blocked.
"""

import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2]))

from jobqueue import ManualClock, RetryPolicy
from tests.databases import PLACES
from webui import create_app
from webui.live.service import Service
from webui.middleware.auth import Access

DEAD = 100_000
PLAIN, GROUPED = "/live/jobs?status=DEAD", "/live/dead"
_DEAD_LETTERS = f"""
    INSERT INTO jobs (
        type, priority, tenant, cost, submitted_at, run_at, status, attempts, generation, redrive_count,
        worker_id, started_at, ended_at, outcome, failed_at, dead_reason, pending_since, is_ready, is_retry,
        rank0, rank1, rank2, payload, last_error)
    WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {DEAD})
    SELECT 'webhook', 0, 'default', 1, 0, 0, 'DEAD', 1, 1, 0, 'w', 0, n, 'failed', n, 'attempts_exhausted',
        0, 0, 0, 0, 0, 0, 'text', CASE n % 3
            WHEN 0 THEN 'HTTPError: 503 Server Error: Service Unavailable for url: https://shop.example/' || n
            WHEN 1 THEN 'TimeoutError: no answer for request 3f2a9c' || n || ' after ' || n || ' ms'
            ELSE 'ValueError: unknown currency' END
    FROM numbers
"""


def fill(queue, kind: str) -> None:
    """Put the dead letters in by SQL: through the queue's calls, that would take minutes."""
    database = queue._database
    database.begin()
    database.write(_DEAD_LETTERS, {})
    database.commit()
    if kind == "postgres":
        database.write("VACUUM ANALYZE", {})


def millis_of(call, *arguments) -> float:
    """Return how long a call takes."""
    begin = time.perf_counter()
    call(*arguments)
    return (time.perf_counter() - begin) * 1000


class Board:
    """A server's pages, whose snapshot only expires when the benchmark says so."""

    def __init__(self, queue) -> None:
        self.queue = queue
        self.app = create_app({"HAS_KEY": True}, self.new_service())

    def new_service(self) -> Service:
        """Return a service that has cached nothing."""
        return Service(self.queue, Access([], is_configured=False), monotonic=ManualClock())

    def restart(self) -> None:
        """Forget all that is cached."""
        self.app.extensions["service"] = self.new_service()

    def add_deaths(self) -> None:
        """Make a few more jobs die, and let the snapshot expire."""
        for _ in range(10):
            self.queue.fail(self.queue.submit("webhook"), self.queue.poll("w").token, "no answer")
        self.app.extensions["service"].snapshots.clear_cache()

    def get(self, url: str) -> None:
        """Load a page."""
        assert self.app.test_client().get(url).status_code == 200

    def median_millis(self, url: str, prepare, times: int) -> float:
        """Return how long a page takes after `prepare`."""
        self.get(url)
        spent = []
        for _ in range(times):
            prepare()
            spent.append(millis_of(self.get, url))
        return statistics.median(spent)

    def longest_job_millis(self, url: str, worker) -> float:
        """Return the longest that a submit, a poll and a completion take together during a first view."""

        def run_job() -> None:
            worker.complete(worker.submit("mail"), worker.poll("w").token)

        self.restart()
        with ThreadPoolExecutor(1) as pool:
            view = pool.submit(self.get, url)
            spent = [millis_of(run_job)]
            while not view.done():
                spent.append(millis_of(run_job))
            view.result()
        return max(spent)


def compare(kind: str, folder: Path) -> None:
    """Print each time for both pages, and their ratio."""
    place = PLACES[kind](folder)
    queue = place.open(policy=RetryPolicy(1, 0, 0))
    fill(queue, kind)
    board = Board(queue)
    measures = {
        "first view": lambda url: board.median_millis(url, board.restart, 5),
        "refresh, nothing new": lambda url: board.median_millis(url, lambda: None, 50),
        "refresh after new deaths": lambda url: board.median_millis(url, board.add_deaths, 9),
        "slowest job, own connection": lambda url: board.longest_job_millis(url, place.open()),
        "slowest job, through the board": lambda url: board.longest_job_millis(url, queue),
    }
    for name, measure in measures.items():
        plain, grouped = measure(PLAIN), measure(GROUPED)
        print(
            f"{kind}: {name:<31} plain {plain:6.1f} ms, grouped {grouped:6.1f} ms: {grouped / plain:.1f} times"
        )
    place.close()


def main() -> None:
    """Measure for each kind that was named, or all."""
    for kind in sys.argv[1:] or PLACES:
        with tempfile.TemporaryDirectory() as folder:
            compare(kind, Path(folder))


if __name__ == "__main__":
    main()
