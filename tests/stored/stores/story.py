"""The story that each kept store has lived through, and the program that lets a release write one.

    python tests/stored/stores/story.py NAME POSTGRES_URL CHECKOUT [CHECKOUT]

writes NAME.sqlite.sql and NAME.postgres.sql into this folder; it needs `pg_dump`. The first checkout plays the
first chapter. A second one upgrades the store and plays the next. Keep a store of each schema version this way.
Don't change a chapter: the stores here were written with it.
"""

import os
import re
import sqlite3
import subprocess
import sys
import tempfile
from contextlib import closing
from pathlib import Path

from jobqueue import Limits, ManualClock, RetryPolicy, StrictPriority, open_queue

POLICY = RetryPolicy(2, 10, 100)
OPTIONS = {
    "scheduler": StrictPriority(),
    "limits": Limits(max_queued=100),
}  # with a limit, a store keeps counts
SCHEMA = "kept_store"
LATER = 10_000


def take(queue, clock, kind, lease_millis=100):
    """Poll for one type a moment later; return the job's id and token."""
    clock.advance(20)
    lease = queue.poll(f"worker-{kind}", lease_millis, types=[kind])
    return lease.job_id, lease.token


def redrive(queue, clock, job_id, lives_millis=None):
    """Redrive a job a moment later, with a new deadline if asked."""
    clock.advance(1)
    deadline = lives_millis and clock.now() + lives_millis
    queue.redrive(job_id, actor="operator", note="it's up again", deadline_millis=deadline, unchanged=True)


def first(queue, clock):
    """Leave jobs in every state. Each type has one job, and is named for what becomes of it."""
    for kind in ("pruned", "succeeded"):
        queue.submit(kind, "Grüße, 'quoted' \\ \N{ENVELOPE}", priority=3, tenant="acme", cost=7)
        queue.fail(*take(queue, clock, kind), "no route")
        queue.complete(*take(queue, clock, kind), "sent")
    queue.prune(keep=1)
    queue.cancel(queue.submit("cancelled"))
    queue.submit_once("order-1", "ready", "Grüße", -1, tenant="acme", cost=2)
    queue.submit_once("order-2", "delayed", None, 0, LATER, deadline_millis=9 * LATER)
    queue.submit("paused")
    queue.pause("paused")
    queue.submit("released")
    queue.release(*take(queue, clock, "released"))
    queue.submit("missed", deadline_millis=clock.now() + 5)
    queue.submit("permanent")
    queue.fail(*take(queue, clock, "permanent"), "no such mailbox", permanent=True)
    ids = {}
    for kind in ("exhausted", "waits", "runs-again", "redriven-cancelled", "redriven-twice", "released-again"):
        ids[kind] = queue.submit(kind)
        queue.release(*take(queue, clock, kind))
        queue.fail(*take(queue, clock, kind), "down")
        take(queue, clock, kind, lease_millis=5)
        clock.advance(5)
    queue.redrive_many([ids["waits"], ids["runs-again"]], actor="operator", note="both", spread_millis=3)
    queue.retry_dead(ids["redriven-cancelled"])
    queue.cancel(ids["redriven-cancelled"])
    redrive(queue, clock, ids["released-again"])
    queue.release(*take(queue, clock, "released-again"))
    redrive(queue, clock, ids["redriven-twice"], lives_millis=5)
    clock.advance(5)
    redrive(queue, clock, ids["redriven-twice"], lives_millis=9 * LATER)
    for kind in ("released-late", "released-late-runs-again"):
        job_id = queue.submit(kind, deadline_millis=clock.now() + 30)
        held = take(queue, clock, kind)
        clock.advance(10)
        queue.release(*held)
        redrive(queue, clock, job_id, lives_millis=9 * LATER)
    queue.submit("running")
    queue.renew(*take(queue, clock, "running"), LATER, "half done")
    queue.submit("backs-off")
    queue.fail(*take(queue, clock, "backs-off"), "busy")
    queue.stats()


def second(queue, clock):
    """Hand out some of the redriven jobs, which moves their last attempts into the history."""
    queue.complete(*take(queue, clock, "runs-again"))
    queue.fail(*take(queue, clock, "released-late-runs-again"), "down again")


CHAPTERS = (first, second)


def play(url, chapter):
    """Play one chapter, with the release that is on the path. It begins at a whole second of its own."""
    clock = ManualClock(1000 * chapter)
    place = {"schema": SCHEMA} if url.startswith("postgres") else {}
    with open_queue(url, clock, POLICY, **place, **OPTIONS) as queue:
        CHAPTERS[chapter](queue, clock)


def written(url, checkouts):
    """Let each checkout play its chapter."""
    for chapter, checkout in enumerate(checkouts):
        paths = os.pathsep.join((checkout, str(Path(__file__).parent)))
        command = [sys.executable, "-P", "-c", f"import story; story.play({url!r}, {chapter})"]
        subprocess.run(command, check=True, env={**os.environ, "PYTHONPATH": paths})


def sqlite_dump(checkouts):
    """Return the SQL that makes the file that these checkouts write."""
    with tempfile.TemporaryDirectory() as folder:
        written(f"sqlite:///{folder}/jobs.db", checkouts)
        with closing(sqlite3.connect(f"{folder}/jobs.db")) as connection:
            marks = [
                f"PRAGMA {name} = {connection.execute(f'PRAGMA {name}').fetchone()[0]};"
                for name in ("application_id", "user_version")
            ]
            return "\n".join([*connection.iterdump(), *marks])


def postgres_dump(url, checkouts):
    """Return the SQL that makes the schema that these checkouts write, without psql's own commands."""
    written(url, checkouts)
    dump = subprocess.check_output(["pg_dump", "--no-owner", "--rows-per-insert=99", "-n", SCHEMA, url])
    subprocess.run(["psql", "-qc", f"DROP SCHEMA {SCHEMA} CASCADE", url], check=True, capture_output=True)
    return re.sub(r"(?m)^(--.*|\\.*|SET .*|)\n", "", dump.decode())


if __name__ == "__main__":
    name, postgres_url, *folders = sys.argv[1:]
    for engine, text in (("sqlite", sqlite_dump(folders)), ("postgres", postgres_dump(postgres_url, folders))):
        Path(__file__).with_name(f"{name}.{engine}.sql").write_text(text.strip() + "\n", encoding="utf-8")
