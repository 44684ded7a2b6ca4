"""Many submits, reports or polls in one call: each has an outcome of its own."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import (
    AdmissionError,
    EventLog,
    JobQueue,
    Limits,
    ManualClock,
    RequestKeyConflictError,
    RetryPolicy,
    StaleTokenError,
    Submission,
    UnknownJobError,
)
from tests.contract.observations import banded, bands_served, everything, fill, fill_tenants, polled

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.over_http

POLICY = RetryPolicy(3, 1000, 60_000)


def kinds(rows):
    """Return rows with the kind of each error."""
    return [type(row) if isinstance(row, Exception) else row for row in rows]


@pytest.mark.not_over_http("a producer's token is for one tenant")
def test_jobs_are_submitted_in_order(queue: JobQueue) -> None:
    """Each is the arguments of submit by name, or only a type; what is refused uses up no id."""
    rows = queue.submit_many(
        [
            "mail",
            {"type": "fax", "payload": "text", "priority": 2, "tenant": "acme"},
            {"type": "mail", "deadline_millis": 0},
            {"type": " "},
            {"type": "mail", "request_key": "k"},
            {"type": "mail", "request_key": "k"},
            {"type": "fax", "request_key": "k"},
            "sms",
        ]
    )
    first, again = Submission("J3", replayed=False), Submission("J3", replayed=True)
    refused = [ValueError, ValueError, first, again, RequestKeyConflictError]
    assert kinds(rows) == ["J1", "J2", *refused, "J4"]
    assert (queue.payload("J2"), queue.view("J2").tenant, queue.view("J2").priority) == ("text", "acme", 2)


@pytest.mark.not_over_http("a producer's token is for one tenant")
def test_a_submit_sees_the_earlier_submits_of_its_batch(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Three fit; a fourth is refused as it would be alone."""
    queue = make_queue(clock, POLICY, limits=Limits(max_queued=3, max_queued_per_tenant=2))
    asked = [{"type": "mail", "tenant": tenant} for tenant in "aaabb"]
    assert kinds(queue.submit_many(asked)) == ["J1", "J2", AdmissionError, "J3", AdmissionError]


def test_reports_that_are_refused_undo_no_others(queue: JobQueue, clock: ManualClock) -> None:
    """Stale, unknown, twice, unstorable: each is a row with the error that the single call raises."""
    queue.submit_many(["mail"] * 4)
    queue.poll_many("w", 1000, 4)
    clock.advance(999)
    rows = queue.complete_many(
        [
            ("J3", "J3:1", "done"),
            ("J1", "J1:2"),
            ("J9", "J9:1"),
            ("J3", "J3:1"),
            ("J2", "J2:1", "\0"),
            ("J1", "J1:1"),
        ]
    )
    assert kinds(rows) == [None, StaleTokenError, UnknownJobError, StaleTokenError, ValueError, None]
    assert [row.reason for row in rows if isinstance(row, StaleTokenError)] == [
        "stale_generation",
        "wrong_state",
    ]
    assert [queue.view(f"J{n}").status for n in (1, 2, 3, 4)] == [
        "SUCCEEDED",
        "RUNNING",
        "SUCCEEDED",
        "RUNNING",
    ]
    assert queue.view("J3").result == "done"


def test_failures_are_retried_or_buried_each_by_itself(queue: JobQueue) -> None:
    """With an error as text or as an exception, or none; permanent if the item says so."""
    queue.submit_many(["mail"] * 4)
    queue.poll_many("w", 1000, 4)
    failures = [("J2", "J2:1", ValueError("x")), ("J1", "J1:1"), ("J3", "J3:1", "no", True), ("J4", "J4:7")]
    assert kinds(queue.fail_many(failures)) == [None, None, None, StaleTokenError]
    views = [queue.view(f"J{n}") for n in (1, 2, 3, 4)]
    assert [view.last_error for view in views] == ["failed", "ValueError: x", "no", None]
    assert [view.status for view in views] == ["PENDING", "PENDING", "DEAD", "RUNNING"]


def test_a_lease_that_is_over_expires_first(queue: JobQueue, clock: ManualClock) -> None:
    """At its end each report is late."""
    queue.submit_many(["mail"] * 2)
    queue.poll_many("w", 1000, 2)
    clock.advance(1000)
    rows = queue.complete_many([("J1", "J1:1"), ("J2", "J2:1")])
    assert [row.reason for row in rows if isinstance(row, StaleTokenError)] == ["lease_expired"] * 2
    assert queue.view("J1").next_run_at == 2000


def test_events_come_in_the_order_of_the_items(queue: JobQueue, log: EventLog) -> None:
    """Refusals among them."""
    queue.submit_many(["mail", "mail"])
    queue.poll_many("w", 1000, 2)
    queue.complete_many([("J2", "J2:1"), ("J1", "J1:5"), ("J1", "J1:1")])
    details = [(event.kind.value, event.job_id) for event in log.events]
    assert details[-3:] == [("completed", "J2"), ("refused", "J1"), ("completed", "J1")]


WRONG: list[tuple[str, Any]] = [
    ("submit_many", "mail"),
    ("submit_many", {"type": "mail"}),
    ("submit_many", 5),
    ("submit_many", ["mail", 5]),
    ("submit_many", ["mail", {}]),
    ("submit_many", ["mail", {"type": "mail", "prio": 1}]),
    ("submit_many", ["mail", {"type": "mail", "priority": "1"}]),
    ("complete_many", [("J1", "J1:1"), ("J1",)]),
    ("complete_many", [("J1", "J1:1"), "J1"]),
    ("complete_many", [("J1", "J1:1"), ("J1", 1)]),
    ("complete_many", [("J1", "J1:1"), ("J1", "J1:1", 5)]),
    ("complete_many", [("J1", "J1:1"), ("J1", "J1:1", "", "")]),
    ("fail_many", [("J1", "J1:1"), (1, "J1:1")]),
    ("fail_many", [("J1", "J1:1"), ("J1", "J1:1", "", 0)]),
]


@pytest.mark.parametrize(("call", "items"), WRONG)
def test_a_wrong_type_refuses_the_whole_call(queue: JobQueue, log: EventLog, call: str, items) -> None:
    """Before anything happens, and the message says which item it is."""
    queue.submit("mail")
    queue.poll("w", 1000)
    before, events = everything(queue, 2), len(log.events)
    place = r"\[1\]" if isinstance(items, list) else "expected several"
    with pytest.raises(TypeError, match=place):
        getattr(queue, call)(items)
    assert (everything(queue, 2), len(log.events)) == (before, events)


@pytest.mark.parametrize("call", ["submit_many", "complete_many", "fail_many"])
def test_an_empty_batch_returns_no_rows(queue: JobQueue, call: str) -> None:
    """Any iterable will do, an empty one too."""
    assert getattr(queue, call)(iter([])) == []


@pytest.mark.not_over_http("the API renews one lease at a time")
def test_leases_are_renewed_together(queue: JobQueue, clock: ManualClock) -> None:
    """Each as `renew` alone would do it: extended, never shortened, or refused."""
    for _ in range(3):
        queue.submit("mail")
    short, long, done = (queue.poll("w", millis) for millis in (1000, 9000, 1000))
    assert short is not None and long is not None and done is not None  # noqa: PT018 - for the type checker
    queue.complete("J3", done.token)
    clock.advance_to(500)
    rows = queue.renew_many([(lease.job_id, lease.token) for lease in (done, short, long)], 1000)
    assert kinds(rows) == [StaleTokenError, replace(short, lease_until=1500), long]
    assert [queue.view(f"J{n}").lease_until for n in (1, 2)] == [1500, 9000]
    with pytest.raises(TypeError, match="expected 2 values"):
        queue.renew_many([("J1", "J1:1", "more")], 1000)


def test_poll_many_hands_out_what_single_polls_would(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """The same jobs, in the same order, with the same leases as single polls of a twin."""
    many, single = (banded(make_queue, clock) for _ in range(2))
    for queue in (many, single):
        fill(queue, H=4, N=4, L=4)
    assert many.poll_many("w", 1000, 9) == [single.poll("w", 1000) for _ in range(9)]
    assert many.poll_many("w", 1000, 9) == [single.poll("w", 1000) for _ in range(3)]
    assert many.poll_many("w", 1000, 9) == []


@pytest.mark.parametrize(("limit", "expected"), [(1, 1), (3, 3)])
def test_a_running_limit_counts_within_the_batch(
    make_queue: Callable[..., JobQueue], clock: ManualClock, limit, expected
) -> None:
    """Ten are asked for and the tenant may have so many: the second sees what the first took."""
    queue = make_queue(clock, RetryPolicy(3, 0, 0), limits=Limits(max_running_per_tenant=limit))
    fill_tenants(queue, a=10)
    assert len(queue.poll_many("w", 1000, 10)) == expected


def test_each_tenant_has_its_own_count_within_the_batch(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Two tenants at a limit of two: four of ten."""
    queue = banded(make_queue, clock, limits=Limits(max_running_per_tenant=2))
    fill_tenants(queue, a=10, b=10)
    assert [lease.tenant for lease in queue.poll_many("w", 1000, 10)] == ["a", "b", "a", "b"]


@pytest.mark.not_over_http("the API itself says how much is enough")
def test_a_batch_ends_once_it_has_enough_characters(make_queue, clock) -> None:
    """Checkpoints count, too; what is not handed out is as it was."""
    queue = make_queue(clock, RetryPolicy(3, 0, 0))
    for length in (4, 4, 4, 4):
        queue.submit("mail", "x" * length)
    lease = queue.poll("w", 1000)
    queue.renew("J1", lease.token, 1000, "half")
    queue.fail("J1", lease.token)
    assert [lease.job_id for lease in queue.poll_many("w", 1000, 9, enough_characters=9)] == ["J1", "J2"]
    assert queue.view("J3").attempts == 0
    assert [lease.job_id for lease in queue.poll_many("w", 1000, 9, enough_characters=1)] == ["J3"]


@pytest.mark.parametrize(
    ("limit", "error"),
    [(0, ValueError), (-1, ValueError), (True, TypeError), (None, TypeError), ("3", TypeError)],
)
def test_the_number_of_jobs_is_checked(queue: JobQueue, limit, error) -> None:
    """At least one, and a number."""
    queue.submit("mail")
    with pytest.raises(error, match="limit"):
        queue.poll_many("w", 1000, limit)
    assert queue.view("J1").status == "PENDING"


@pytest.mark.parametrize("call", ["poll", "poll_many"])
@pytest.mark.parametrize(
    ("types", "error"),
    [
        ([], ValueError),
        (set(), ValueError),
        ("mail", TypeError),
        ([""], ValueError),
        ([7], TypeError),
        (["a\0"], ValueError),
    ],
)
def test_types_must_be_a_collection_of_names(queue: JobQueue, call, types, error) -> None:
    """None of them would never be answered; one str would be read letter by letter."""
    queue.submit("mail")
    limit = [3] if call == "poll_many" else []
    with pytest.raises(error, match="types"):
        getattr(queue, call)("w", 1000, *limit, types=types)
    assert queue.view("J1").status == "PENDING"


def test_types_count_for_each_poll_of_the_batch(queue: JobQueue) -> None:
    """Only those asked for, in their order."""
    for type_ in ("mail", "fax", "mail", "sms", "fax"):
        queue.submit(type_)
    leases = queue.poll_many("w", 1000, 10, types=iter(["fax", "sms"]))
    assert [lease.job_id for lease in leases] == ["J2", "J4", "J5"]


def test_the_slots_of_types_not_asked_for_are_lent(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """For this poll the high band has nothing eligible, so the cycle goes on with the others."""
    queue = banded(make_queue, clock)
    for priority, type_ in ((1, "fax"), (0, "mail"), (-1, "mail")):
        for _ in range(6):
            queue.submit(type_, priority=priority)
    assert bands_served(queue, 6, types=["mail"]) == "NNLNNL"
    assert bands_served(queue, 3) == "HHH"


def test_a_tenant_without_a_job_of_these_types_is_passed_over(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Its turn is not used up by work that was not asked for."""
    queue = banded(make_queue, clock)
    queue.submit("fax", tenant="a")
    queue.submit("mail", tenant="b")
    queue.submit("mail", tenant="c")
    assert polled_for(queue, "mail") == ["b", "c"]
    assert polled(queue).tenant == "a"


def polled_for(queue: JobQueue, type_):
    """Return the tenants that are served until no job of a type is left."""
    return [lease.tenant for lease in queue.poll_many("w", 1000, 10, types=[type_])]
