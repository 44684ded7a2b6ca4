"""The fast path leaves the same rows as the general one, and steps aside when it can't."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import (
    EventLog,
    Lease,
    ManualClock,
    RequestKeyConflictError,
    RetryPolicy,
    StaleTokenError,
    StoreError,
    StrictPriority,
    WeightedBands,
)
from jobqueue.arguments import MAX_INTEGER
from jobqueue.stores.rows import FIELDS
from jobqueue.stores.used_columns import COLUMNS_OF
from tests.contract.observations import outcome
from tests.databases import PLACES
from tests.durable.conftest import POLICY
from tests.durable.connections import losing_commits
from tests.durable.store_work import rows_read, tables
from tests.durable.stranger import stranger

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


def drawn_call(random: Random, now: int, held: list[Any]) -> Callable[[Any], Any]:
    """Return a random call; reports are about recent leases, stale or not."""
    pick = random.choice
    job = pick("aab"), pick(["", "it's \\ é"]), pick([0, 0, 0, 1, -1]), pick([*[None] * 6, now + 300, now - 9])
    more = {"tenant": pick("xy"), "cost": pick([1, 7]), "deadline_millis": pick([None, None, None, now + 900])}
    asked = pick("vw"), pick([300, 1000, 1000, 1000, MAX_INTEGER])
    types, result, job_id = pick([None, None, ["a"], ["a", "b"]]), pick([None, '"ok"']), pick(held)[0]
    one, other = pick(held[-3:]), pick(held[-3:])
    calls: list[Callable[[Any], Any]] = [
        *[lambda queue: queue.submit(*job, **more)] * 3,
        *[lambda queue: [queue.poll(*asked, types=types)]] * 2,
        lambda queue: queue.submit_many({"type": job[0], "payload": text} for text in (job[1], "[1]", result)),
        lambda queue: queue.poll_many(*asked, 3, types=types),
        lambda queue: queue.complete(*one, result),
        lambda queue: queue.complete_many(iter([(*one, result), other])),
        lambda queue: queue.complete(job_id, one[1]),
        lambda queue: queue.complete_many([("J999", "J999:1"), one]),
        lambda queue: queue.fail(*one, result),
        lambda queue: queue.complete_and_poll(Lease(*one, "a", "", 1, 0, 1, "w"), result, 300, ["a", "b"]),
        lambda queue: queue.release(*one),
        lambda queue: queue.renew(*one, 500, result),
        lambda queue: queue.retry_dead(job_id),
        lambda queue: queue.cancel(job_id),
        lambda queue: (queue.view(job_id), queue.history(job_id), queue.payload(job_id)),
        lambda queue: queue.pause("b") if types == ["a"] else queue.resume("b"),
    ]
    return pick(calls)


@pytest.mark.slow
@pytest.mark.parametrize("kind", PLACES)
@pytest.mark.parametrize(
    "scheduler", [StrictPriority(), WeightedBands(aging_millis=2000)], ids=["strict", "fair"]
)
@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 40))])
def test_both_paths_give_the_same_answers_and_rows(kind: str, scheduler, seed: int, tmp_path: Path) -> None:
    """The same 300 calls go to two stores; one queue has a log, so it always takes the general path."""
    random, clock, held = Random(seed), ManualClock(-500), [("J1", "J1:1")]  # noqa: S311 - a story, no secret
    places = PLACES[kind](tmp_path), PLACES[kind](tmp_path)
    rules = {"policy": RetryPolicy(2, 0 if seed % 2 else 100, 100), "max_run_millis": 700 if seed % 2 else None}
    fast: Any = places[0].open(clock, **rules, scheduler=scheduler)
    general = places[1].open(clock, **rules, scheduler=scheduler, log=EventLog())
    apply, tried = fast._fast._write_decision, Counter[Any]()

    def counting(*args):
        written = apply(*args)
        tried[getattr(args[3], "func", args[3]), written is not None] += 1
        return written

    fast._fast._write_decision = counting
    for step in range(300):
        clock.advance(random.choice([0, 0, 100]))
        call = drawn_call(random, clock.now(), held)
        answer = outcome(call, fast)
        assert repr(answer) == repr(outcome(call, general)), step
        assert tables(fast) == tables(general), step
        leases = answer if isinstance(answer, list) else []
        held += [(lease.job_id, lease.token) for lease in leases if hasattr(lease, "lease_until")]
    assert fast.stats() == general.stats()
    writers = 4 if fast.saves_commits else 3
    if seed < 2:  # another seed can miss a rare branch by chance
        assert len(tried) == 2 * writers, "each kind of write took the fast path, and each stepped aside"
    for place in places:
        place.close()


def test_the_general_path_reads_only_fields_that_it_uses(sqlite, clock, monkeypatch) -> None:
    """Without any one of an operation's fields, some call of a job's story fails."""
    queue = sqlite.open(clock, RetryPolicy(2, 0, 0))
    queue._fast._write_decision = lambda *_: None

    def look(job_id: str, stale_token: str) -> None:
        queue.view(job_id), queue.history(job_id), queue.payload(job_id), queue.why_not(job_id)
        queue.traceback(job_id)
        for report in (queue.complete, queue.fail, queue.release, lambda *held: queue.renew(*held, 1)):
            with pytest.raises(StaleTokenError):
                report(job_id, stale_token)

    def story(key: str) -> None:
        job_id = queue.submit_once(key, key).job_id
        with pytest.raises(RequestKeyConflictError):
            queue.submit_once(key, "other")
        for report in (queue.release, queue.fail, lambda *_: clock.advance(1000)):
            token = queue.poll("w", 1000, types=[key]).token
            look(job_id, "wrong")
            queue.renew(job_id, token, 1000)
            report(job_id, token)
            look(job_id, token)
        queue.redrivable([job_id]), queue.retry_dead(job_id)
        queue.cancel(job_id, expected_redrive_generation=1), queue.why_not(job_id)
        queue.submit_once(f"dead {key}", key)
        lease = queue.poll("w", 1000, types=[key])
        queue.fail(lease.job_id, lease.token, permanent=True)
        clock.advance(10**9)
        queue.prune(keep=0, dead=True)

    story("all")
    unused = []
    for name, columns in COLUMNS_OF.items():
        for field in {*columns} & {*FIELDS} - {"number", "status"}:
            with monkeypatch.context() as patch, suppress(AttributeError, StoreError):
                patch.setitem(COLUMNS_OF, name, tuple(each for each in columns if each != field))
                story(f"{name} {field}")
                unused.append((name, field))
    assert unused == []


def warm(place, monkeypatch: pytest.MonkeyPatch):
    """Return a queue whose next submit is one message; it has J1."""
    monkeypatch.setattr("jobqueue.stores.postgres.connection.FRESH_MILLIS", 10**9)
    queue = place.open(ManualClock(), POLICY)
    queue.submit("mail")
    return queue


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
def test_a_lost_message_is_never_sent_again(postgres, monkeypatch, after) -> None:
    """It has the COMMIT in it, so a second one could make a second job."""
    queue = warm(postgres, monkeypatch)
    losing_commits(queue, after=after)
    with pytest.raises(StoreError, match="may have gone through"):
        queue.submit("mail")
    assert len(queue.list_jobs()) == 1 + after


def test_a_connection_that_the_server_ended_is_made_again(postgres, monkeypatch) -> None:
    """The queue notices before it sends anything, so the call succeeds."""
    queue, other = warm(postgres, monkeypatch), postgres.open(ManualClock(), POLICY)
    pid = queue._database._ensure_connection().info.backend_pid
    assert other._database.read(f"SELECT pg_terminate_backend({pid}, 20000)", {}) == [(True,)]
    assert queue.submit("mail") == "J2"


def test_a_session_that_lost_its_prepared_statements_adds_the_job_once(postgres, monkeypatch) -> None:
    """As behind a pooler that gives the queue another session for the first time."""
    queue = warm(postgres, monkeypatch)
    queue._database._ensure_connection().execute("DISCARD ALL")
    assert (queue.submit("mail"), len(queue.list_jobs())) == ("J2", 2)


@pytest.mark.parametrize("planned_at", [1, 150, 2000])
@pytest.mark.slow
def test_plans_for_a_tiny_table_read_no_more_once_it_has_grown(postgres, planned_at: int) -> None:
    """The planner knows of one job, and there are 2,000, of which 500 run: a cycle fetches only a few rows."""
    queue = postgres.open(ManualClock(), POLICY)

    def rows_of_a_cycle() -> int:
        before, queue._database._envelope.sent = rows_read(queue), 0  # no upkeep meanwhile
        queue.submit_many(["mail"] * 9)
        for asked in ({}, {"types": ["mail"]}, {"tenants": ["default"]}):
            lease = queue.poll("w", 1000, **asked)
            queue.complete(lease.job_id, lease.token)
            leases = queue.poll_many("w", 1000, 2, **asked, enough_characters=99)
            queue.fail_many([(lease.job_id, lease.token) for lease in leases])
        queue.next_up(1)
        return rows_read(queue) - before

    queue.list_jobs(), queue.stats(), queue.why_not(queue.submit("mail"))  # more indexes to choose from
    queue._database.write(f"VACUUM (FULL, ANALYZE) {postgres.options['schema']}.jobs", {})
    queue.submit_many(["mail"] * (planned_at - 1))
    rows_of_a_cycle()
    queue.submit_many(["mail"] * (2000 - planned_at))
    queue.poll_many("w", 1000, 500)
    rows_of_a_cycle()  # reads past the old versions of those 500, once
    assert 0 < rows_of_a_cycle() < 300


def test_a_poll_that_loses_a_race_does_not_walk_past_other_types(postgres, clock: ManualClock) -> None:
    """Somebody has locked the first mail, and the second one waits behind 2,000 other jobs."""
    queue = postgres.open(clock, POLICY)
    queue.poll("w", 1000, types=["mail"])
    queue.submit_many(["mail", *["bulk"] * 2000, "mail"])
    with stranger(postgres) as other:
        other.lock(1)
        before = rows_read(queue)
        assert queue.poll("w", 1000, types=["mail"]).job_id == "J2002"
        assert rows_read(queue) - before < 100
