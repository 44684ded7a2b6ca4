"""What a call costs is bounded: in round trips, in statements, and in steps of SQLite's machine."""

from __future__ import annotations

import re
import threading
from functools import partial
from itertools import groupby
from typing import TYPE_CHECKING, Any

import psycopg
import pytest

from jobqueue import (
    AdmissionError,
    JobQueue,
    Limits,
    ManualClock,
    RetryPolicy,
    StoreError,
    SystemClock,
    WeightedBands,
    store,
)
from jobqueue.store import CHANGING, READING
from tests.contract.observations import outcome, polled
from tests.databases import sqlite_place
from tests.durable.conftest import POLICY, fill
from tests.durable.store_work import FAR, POLLS, steps_of
from tests.durable.stranger import stranger

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.databases import Place

FEW, MANY = 500, 10_000
READS_PAYLOAD = re.compile(r"\s*(SELECT|WITH).*\bpayload\b", re.DOTALL)
WHO = {"actor": "ann", "note": "", "unchanged": True}


def every_call(queue, sent: list[str], key: str) -> dict[str, list[str]]:
    """Make each call with each kind of outcome while nothing is due; return what each has sent."""
    calls: dict[str, list[str]] = {}

    def call(name: str, *args, **options):
        sent.clear()
        answer = outcome(getattr(queue, name.partition(",")[0]), *args, **options)
        assert isinstance(answer, Exception) is ("refused" in name), (name, answer)
        calls[name] = sent[:]
        return answer

    def held(*leases) -> list[tuple[str, str]]:
        return [(lease.job_id, lease.token) for lease in leases]

    call("submit", "mail"), call("submit, delayed", "mail", run_at_millis=FAR)
    call("submit, deadline", "mail", deadline_millis=FAR), call("submit, refused", "mail", deadline_millis=-1)
    call("submit_once", key, "mail"), call("submit_once, again", key, "mail")
    call("submit_once, refused", key, "fax")
    call("submit_many", ["mail"] * 60)
    keyed = [{"type": key, "request_key": f"{key}{n % 2}", "deadline_millis": n * FAR} for n in range(4)]
    call("submit_many, keys", keyed)
    (stale,) = held(call("poll", "w", FAR))
    call("renew", *stale, FAR), call("complete", *stale)
    for why, report in {"stale": stale, "unknown": ("J999", "J999:1"), "no id": ("", "")}.items():
        for name in ("complete", "fail", "release"):
            call(f"{name}, refused: {why}", *report)
        call(f"renew, refused: {why}", *report, 1), call(f"cancel, refused: {why}", report[0])
    reports = held(*call("poll_many", "w", FAR, 4))
    call("renew_many", reports, FAR), call("complete_many", reports[:2])
    call("complete_many, mixed", [stale, reports[2], ("J999", "J999:1")])
    call("fail_many", [stale, (*reports[3], "", True), ("J999", "J999:1")])
    call("poll, no such type", "w", FAR, types=["fax"])
    call("release", *held(call("poll, behind other types", "w", FAR, types=[key, "fax"]))[0])
    one, two = held(*call("poll_many, again", "w", FAR, 2, types=[key], enough_characters=99))
    call("fail", *one, permanent=True), queue.fail(*two)
    for name in ("view", "history", "payload", "traceback", "redrives", "why_not"):
        call(name, one[0]), call(f"{name}, refused", "J999")
    call("retry_dead, refused", one[0]), call("redrivable", [one[0]]), call("redrive", one[0], **WHO)
    call("why_not, ready", one[0]), call("cancel", one[0])
    call("redrive_many", [reports[3][0], two[0], "J999"], actor="ann", note="")
    call("redrive_many, unknown", ["J999"], actor="ann", note="")
    call("pause", "fax"), call("poll, beside a pause", "w", FAR, types=["mail"]), call("resume", "fax")
    call("next_up", 3), call("waiting_until", 3)
    for name in ("paused", "stats", "list_jobs", "dead_letters", "sweep"):
        call(name)
    return calls


@pytest.mark.parametrize("is_idle", [False, True], ids=["busy", "idle"])
def test_a_call_takes_at_most_two_round_trips(postgres: Place, monkeypatch, is_idle: bool) -> None:
    """Also a batch, a refusal, or the first call after a rest; a busy worker's usual calls take one."""
    monkeypatch.setattr("jobqueue.stores.postgres.connection.FRESH_MILLIS", 0 if is_idle else FAR)
    clock = SystemClock() if is_idle else ManualClock()
    queue: Any = postgres.open(clock, RetryPolicy(3, FAR, FAR), busy_timeout_millis=5000)
    queue._connections.first.users += 1  # as if another thread used it: with the server's clock, there are more
    sent, execute = list[str](), psycopg.Cursor.execute

    def counting(cursor, query, *values, **more):
        # A write has one statement for each set of changed columns. With the server's clock, that set depends
        # on whether two calls fall in one millisecond, so the first pass can't prepare all of them.
        is_late_preparation = is_idle and str(query).startswith("PREPARE")
        if not is_late_preparation:
            sent.append(str(cursor.connection.info.backend_pid))
        return execute(cursor, query, *values, **more)

    monkeypatch.setattr(psycopg.Cursor, "execute", counting)
    every_call(queue, sent, "a")  # what it needs is prepared now
    calls = every_call(queue, sent, "b")
    assert [name for name, sessions in calls.items() if len({*sessions}) > 1] == [], "one connection for a call"
    trips = {name: len(messages) for name, messages in calls.items()}
    assert {name: count for name, count in trips.items() if not 1 <= count <= 2} == {}
    usual = (
        "submit",
        "submit_many",
        "poll",
        "poll, behind other types",
        "poll_many",
        "complete",
        "complete_many, mixed",
    )
    assert {trips[name] for name in usual} == {1 + is_idle}
    public = {name for name in dir(JobQueue) if not name.startswith("_")}
    assert public - {name.partition(",")[0] for name in trips} == {
        "prune",
        "subscribe",
        "listening",
        "close",
        "max_attempts",
    }


@pytest.mark.parametrize("batch", [1, 20])
def test_a_fair_poll_takes_two_round_trips_and_its_report_one(postgres, monkeypatch, batch: int) -> None:
    """Also while another type is paused."""
    monkeypatch.setattr("jobqueue.stores.postgres.connection.FRESH_MILLIS", FAR)
    queue = postgres.open(ManualClock(), POLICY, scheduler=WeightedBands(aging_millis=60_000))
    queue.submit_many({"type": "mail", "tenant": f"shop {n % 5}", "priority": n % 3 - 1} for n in range(90))
    queue.pause("fax")
    sent, send = list[object](), queue._database._send_statements
    queue._database._send_statements = lambda *texts, **options: (sent.append(texts), send(*texts, **options))[
        1
    ]
    for _ in ("to prepare the statements", "to count"):
        sent.clear()
        leases = queue.poll_many("w", 1000, batch, types=["mail", "fax"])
        to_poll = len(sent)
        queue.complete_many((lease.job_id, lease.token) for lease in leases)
    assert (len(leases), to_poll, len(sent)) == (batch, 2, 3)


def test_a_call_takes_at_most_three_statements(sqlite, clock: ManualClock) -> None:
    """Beside BEGIN and COMMIT. Unusual batches go job by job; a redrive looks, then writes three tables."""
    queue, sent = sqlite.open(clock, RetryPolicy(3, FAR, FAR)), list[str]()
    every_call(queue, sent, "a")
    queue._database.trace(sent.append)
    calls = every_call(queue, sent, "b")
    counts = {
        # SQLite reports each step of a trigger as a comment, or as the statement that set it off once more.
        name: sum(not text.startswith(("BEGIN", "COMMIT", "ROLLBACK", "--")) for text, _ in groupby(texts))
        for name, texts in calls.items()
    }
    reads = {name for name, texts in calls.items() if any(map(READS_PAYLOAD.match, texts))}
    assert {name.partition(",")[0].removesuffix("_many") for name in reads} == {"poll", "renew", "payload"}
    job_by_job = {"complete_many, mixed", "fail_many", "poll_many, again", "redrive_many", "submit_many, keys"}
    assert {name: n for name, n in counts.items() if not 1 <= n <= 3 and name not in job_by_job} == {
        "redrive": 4
    }


def test_a_submit_that_gets_in_during_a_sweep_leaves_no_gap(postgres, clock: ManualClock) -> None:
    """The batch that sweeps draws its ids afterwards, so they're also in the order of the commits."""
    queue, between = postgres.open(clock, POLICY), []
    queue.submit_many([{"type": "mail", "run_at_millis": 5}] * 1100)
    clock.advance(5)

    def let_others_in() -> None:
        del queue._database.let_others_in
        between.append(queue.submit("other"))

    queue._database.let_others_in = let_others_in
    assert (queue.submit_many(["a", "b"]), between) == (["J1102", "J1103"], ["J1101"])


def test_a_submit_that_waited_for_its_key_is_judged_after_the_wait(postgres, clock: ManualClock) -> None:
    """Also by a clock that isn't the server's."""
    queue, answers = postgres.open(clock, POLICY), []
    submit = partial(outcome, queue.submit_once, "k", "mail", deadline_millis=500)
    thread = threading.Thread(target=lambda: answers.append(submit()), daemon=True)
    with stranger(postgres) as other:
        other._connection.execute(queue._database._envelope.locking("key:default:k"))
        thread.start()
        other.wait_for(1)
        clock.advance(1000)
    thread.join(20)
    assert [type(answer) for answer in answers] == [ValueError]


def test_a_refused_or_replayed_submit_uses_up_no_id(postgres: Place) -> None:
    """The ids are drawn with the look at the server's clock, and only for jobs that will be added."""
    queue = postgres.open(SystemClock(), POLICY)
    late = {"type": "mail", "deadline_millis": 1}
    too_early = {"type": "mail", "run_at_millis": FAR, "deadline_millis": FAR}
    keyed = {"type": "mail", "request_key": "k"}
    for _ in range(2):
        queue.submit_many([late, too_early, keyed | late, keyed, keyed, late | {"deadline_millis": FAR}])
    assert queue.submit("mail") == "J4"


def costs(folder: Path, clock: ManualClock, options: dict[str, Any], call: Callable[..., object]) -> list[int]:
    """Return what a call costs beside few jobs that wait, and beside many."""
    found = []
    for jobs in (FEW, MANY):
        queue = sqlite_place(folder).open(clock, POLICY, **options)
        queue.submit("mail")
        queue.submit("mail", priority=1)
        fill(queue, jobs)
        call(queue)  # the first call also reads the schema
        found.append(steps_of(queue, lambda: call(queue)))  # noqa: B023 - called at once
        queue.close()
    return found


ASKED = {"all": {}, "types": {"types": ["mail"]}, "tenants": {"tenants": ["default"]}}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("asked", ASKED)
@pytest.mark.parametrize("name", POLLS)
def test_a_poll_costs_the_same_beside_many_jobs(tmp_path: Path, clock, name, asked) -> None:
    """One tenant, one type: 20 times as many ready jobs take no more steps."""
    few, many = costs(tmp_path, clock, POLLS[name], lambda queue: queue.poll("w", 1000, **ASKED[asked]))  # type: ignore[arg-type]
    assert many <= few + 20


LOOKS = {
    "why_not": lambda queue: queue.why_not("J1"),
    "next_up": lambda queue: queue.next_up(5),
    "waiting_until": lambda queue: queue.waiting_until(5),
    "stats": lambda queue: queue.stats(),
    "view": lambda queue: queue.view("J1"),
    "submit": lambda queue: queue.submit("mail"),
    "newest page": lambda queue: queue.list_jobs(),
    "page of a state": lambda queue: queue.list_jobs(status="DEAD"),
    "page of a tenant": lambda queue: queue.list_jobs(tenant="acme"),
    "page of a type": lambda queue: queue.list_jobs(type="fax"),
    "search": lambda queue: queue.list_jobs(q="no job has this"),
}
LIMITS = {"limits": Limits(max_queued=10**6, max_queued_per_tenant=10**6)}


@pytest.mark.sampled(5)
@pytest.mark.parametrize("scheduler", [None, WeightedBands()], ids=["strict", "bands"])
@pytest.mark.parametrize("look", LOOKS)
@pytest.mark.slow
def test_a_page_and_a_submit_cost_the_same_beside_many_jobs(
    tmp_path: Path, clock: ManualClock, look, scheduler, monkeypatch: pytest.MonkeyPatch
) -> None:
    """20 times as many jobs wait, before J1 and behind it, and nobody counts or reads them all."""
    monkeypatch.setattr(store, "MAX_SEARCHED_JOBS", 400)
    few, many = costs(tmp_path, clock, {"scheduler": scheduler, **LIMITS}, LOOKS[look])
    assert many <= few * 3 + 100


def test_finished_jobs_that_their_keys_keep_cost_nothing(tmp_path: Path, clock: ManualClock) -> None:
    """Beyond what is to be kept there are 20 times as many, and no end of a job looks at them again."""
    found = []
    for jobs in (FEW, MANY):
        queue = sqlite_place(tmp_path).open(clock, POLICY, keep_finished=2)
        queue.cancel(queue.submit_once("key", "mail").job_id)
        fill(queue, jobs)
        queue._database.write("UPDATE jobs SET request_key = 'key-' || number, finish_order = number", {})  # type: ignore[attr-defined]
        for _ in range(4):
            queue.submit("mail")
        queue.cancel(f"J{jobs + 2}")
        found.append(steps_of(queue, lambda: queue.cancel(f"J{jobs + 3}")))  # noqa: B023 - called at once
        assert sum(queue.stats().by_status.values()) == jobs + 5
        queue.close()
    assert found[1] <= found[0] + 20


def test_what_only_reads_waits_for_nobody_who_writes(sqlite, clock) -> None:
    """Somebody is in the middle of a transaction: every page is answered, as things were before it."""
    queue, other = (sqlite.open(clock, POLICY, busy_timeout_millis=0) for _ in range(2))
    queue.submit("mail")
    reads = [lambda: queue.view("J1"), queue.stats, queue.list_jobs, lambda: queue.why_not("J1"), queue.paused]
    reads += [queue.dead_letters, lambda: queue.history("J1"), lambda: queue.payload("J1")]
    reads += [lambda: queue.redrives("J1"), lambda: queue.next_up(3), lambda: queue.redrivable(["J1"])]
    before = [read() for read in reads]
    with other._session(CHANGING):
        job = other._store.get("J1")
        other._store.put(job, other._lifecycle.cancelled(job, 0), 0)
        assert [read() for read in reads] == before
        with pytest.raises(StoreError):
            queue.submit("mail")
    assert queue.view("J1").status == "CANCELLED"


def test_who_reads_holds_up_nobody_who_writes(sqlite, clock) -> None:
    """While one is in the middle of reading another one submits."""
    queue, other = (sqlite.open(clock, POLICY, busy_timeout_millis=0) for _ in range(2))
    queue.submit("mail")
    with queue._session(READING):
        assert queue._store.get("J1") is not None
        assert other.submit("mail") == "J2"
        assert queue._store.get("J2") is None, "it sees the store as it was when it began"


def test_a_submit_under_limits_counts_no_jobs(postgres: Place, clock: ManualClock) -> None:
    """What is live is counted as it changes, also by a queue without limits."""
    plain = postgres.open(clock, POLICY)
    for tenant in ("a", "b", "b"):
        plain.submit("mail", tenant=tenant)
    queue = postgres.open(clock, POLICY, limits=Limits(max_queued=5, max_queued_per_tenant=3))
    plain.submit("mail", tenant="b")  # one without limits is counted, too
    with pytest.raises(AdmissionError, match="tenant b has 3 of 3 allowed jobs waiting"):
        queue.submit("mail", tenant="b")
    queue.submit("mail", tenant="a")
    with pytest.raises(AdmissionError, match="the queue has 5 of 5 allowed jobs waiting"):
        queue.submit("mail", tenant="c")
    lease = polled(queue)
    queue.cancel("J2")
    queue.submit("mail", tenant="c")
    queue.complete(lease.job_id, lease.token)
    queue.prune(keep=0)
    queue.submit("mail", tenant="c")
    with pytest.raises(AdmissionError, match="the queue has 5 of 5 allowed jobs waiting"):
        queue.submit("mail", tenant="c")
