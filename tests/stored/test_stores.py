"""Stores that releases wrote open whole, and work on.

Each file in stores/ is the dump of a store, named for its schema version and the commit that wrote it. A name
with two of them is a store that the second commit has upgraded. stores/story.py says how to make one.
"""

from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import pytest

from jobqueue import JobQueue, ManualClock
from jobqueue.stores import schema, secondary_indexes
from jobqueue.stores.snapshot_query import read_snapshot
from jobqueue.submission import JobRequest, job_request
from tests.stored.stores import story

FOLDER = Path(story.__file__).parent
KEPT = sorted(path.stem for path in FOLDER.glob("*.sql"))

PARTS = {
    "sqlite": "SELECT name FROM sqlite_master UNION ALL SELECT name FROM pragma_table_info('jobs')",
    "postgres": """
        SELECT relname FROM pg_class WHERE relnamespace = to_regnamespace(current_schema())
        UNION ALL SELECT proname FROM pg_proc WHERE pronamespace = to_regnamespace(current_schema())
        UNION ALL SELECT tgname FROM pg_trigger WHERE tgrelid = to_regclass('jobs') AND NOT tgisinternal
        UNION ALL SELECT attname FROM pg_attribute WHERE attrelid = to_regclass('jobs')""",
}


def everything(queue):
    """Return all that a queue says about its jobs."""
    jobs = {
        view.type: (view, queue.payload(view.id), queue.history(view.id), queue.redrives(view.id))
        for view in queue.list_jobs()
    }
    return {**jobs, "stats": replace(queue.stats(), actual_share={}), "paused types": queue.paused()}


def work_on(queue, clock):
    """Use each thing that was stored: keys, a lease, pauses, dead letters, numbers. Return the answers."""
    (running,) = queue.list_jobs(status="RUNNING")
    answers = [
        queue.submit_once("order-1", "ready", "Grüße", -1, tenant="acme", cost=2),
        queue.submit_once("order-2", "delayed", None, 0, story.LATER, deadline_millis=9 * story.LATER),
        queue.submit("new"),
        queue.fail(running.id, f"{running.id}:{running.generation}"),
        queue.redrive_many([view.id for view in queue.dead_letters()], actor="operator", note="all"),
        queue.resume("paused"),
    ]
    clock.advance(story.LATER)
    leases = queue.poll_many("last", 100, 100)
    answers += [leases, queue.complete_many([(lease.job_id, lease.token) for lease in leases])]
    return [*answers, everything(queue), queue.prune(keep=5, dead=True), everything(queue)]


def parts_of(queue, engine):
    """Return the names of a store's tables, indexes, triggers and columns, once it has all of them."""
    for need in secondary_indexes.NEEDS:
        queue._session.indexes.provide(need)
    queue._database.begin()
    return sorted(queue._database.read(PARTS[engine], {}))


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", KEPT)
def test_a_kept_store_opens_whole_and_works_on(name, open_dump):
    """It answers like a queue in memory that has lived through the same story, and has a new store's schema."""
    writers, engine = name.split(".")
    twin_clock, clock = ManualClock(), ManualClock(2000)
    twin = JobQueue(twin_clock, story.POLICY, **story.OPTIONS)
    for chapter in story.CHAPTERS[: len(writers.split("+"))]:
        chapter(twin, twin_clock)
        twin_clock.advance(1000 - twin_clock.now() % 1000)
    twin_clock.advance_to(clock.now())

    def is_shown_without_an_upgrade(database):
        assert read_snapshot(database, clock.now()).counts == twin.stats().by_status
        with database.looking() as (_read, version):
            assert writers.split("+")[-1].startswith(f"{version}-")

    dump = (FOLDER / f"{name}.sql").read_text(encoding="utf-8")
    queue = open_dump(engine, dump, clock, is_shown_without_an_upgrade)
    assert all(queue.stats().by_status.values()), "it has jobs in every state"
    assert everything(queue) == everything(twin)
    assert work_on(queue, clock) == work_on(twin, twin_clock)
    assert parts_of(queue, engine) == parts_of(open_dump(engine, "", clock), engine)


@pytest.mark.parametrize("engine", PARTS)
def test_a_store_of_each_older_version_is_kept(engine):
    """Before you add a migration, let today's code write a store."""
    versions = {int(name.partition("-")[0]) for name in KEPT if name.endswith(engine) and "+" not in name}
    assert versions >= set(range(1, len(schema.MIGRATIONS)))


def test_a_new_argument_of_submit_changes_no_stored_hash():
    """Otherwise repeating a stored request would be a conflict. Once it's used, the key is bound to it, too."""
    request = job_request("ready", "Grüße", -1, tenant="acme", cost=2, request_key="order-1")
    assert request.content_hash() in (FOLDER / "1-056418b.sqlite.sql").read_text(encoding="utf-8")
    wider = NamedTuple("wider", [(name, object) for name in (*request._fields, "added_later")])
    wider._field_defaults = {**request._field_defaults, "added_later": None}
    assert JobRequest.content_hash(wider(*request, None)) == request.content_hash()
    assert JobRequest.content_hash(wider(*request, "urgent")) != request.content_hash()
