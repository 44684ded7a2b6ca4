"""Batch calls: many submits, reports or polls at once, with a separate outcome for each item."""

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
from tests.contract.observations import (
    bands_served,
    everything,
    fill_bands,
    fill_tenants,
    polled,
    queue_with_bands,
)

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.over_http

POLICY = RetryPolicy(3, 1000, 60_000)


def with_error_types(rows):
    """Return the rows, with each error replaced by its type."""
    return [type(row) if isinstance(row, Exception) else row for row in rows]


@pytest.mark.not_over_http("a producer's token is for one tenant")
def test_submit_many_returns_an_outcome_for_each_item_in_order(queue: JobQueue) -> None:
    """An item is a type, or a dict of submit's arguments. A refused item uses up no id."""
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
    assert with_error_types(rows) == ["J1", "J2", *refused, "J4"]
    assert (queue.payload("J2"), queue.view("J2").tenant, queue.view("J2").priority) == ("text", "acme", 2)


@pytest.mark.not_over_http("a producer's token is for one tenant")
def test_queue_limits_count_the_earlier_jobs_of_the_same_batch(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, POLICY, limits=Limits(max_queued=3, max_queued_per_tenant=2))
    jobs = [{"type": "mail", "tenant": tenant} for tenant in "aaabb"]
    assert with_error_types(queue.submit_many(jobs)) == ["J1", "J2", AdmissionError, "J3", AdmissionError]


def test_a_refused_item_of_complete_many_does_not_undo_the_others(queue: JobQueue, clock: ManualClock) -> None:
    """Its row holds the error that a single `complete` would raise."""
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
    assert with_error_types(rows) == [None, StaleTokenError, UnknownJobError, StaleTokenError, ValueError, None]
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


def test_fail_many_retries_or_dead_letters_each_job_separately(queue: JobQueue) -> None:
    """The fourth value of an item is `permanent`."""
    queue.submit_many(["mail"] * 4)
    queue.poll_many("w", 1000, 4)
    failures = [("J2", "J2:1", ValueError("x")), ("J1", "J1:1"), ("J3", "J3:1", "no", True), ("J4", "J4:7")]
    assert with_error_types(queue.fail_many(failures)) == [None, None, None, StaleTokenError]
    views = [queue.view(f"J{n}") for n in (1, 2, 3, 4)]
    assert [view.last_error for view in views] == ["failed", "ValueError: x", "no", None]
    assert [view.status for view in views] == ["PENDING", "PENDING", "DEAD", "RUNNING"]


def test_complete_many_refuses_expired_leases(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit_many(["mail"] * 2)
    queue.poll_many("w", 1000, 2)
    clock.advance(1000)
    rows = queue.complete_many([("J1", "J1:1"), ("J2", "J2:1")])
    assert [row.reason for row in rows if isinstance(row, StaleTokenError)] == ["lease_expired"] * 2
    assert queue.view("J1").next_run_at == 2000


def test_a_batch_emits_its_events_in_item_order(queue: JobQueue, log: EventLog) -> None:
    queue.submit_many(["mail", "mail"])
    queue.poll_many("w", 1000, 2)
    queue.complete_many([("J2", "J2:1"), ("J1", "J1:5"), ("J1", "J1:1")])
    events = [(event.kind.value, event.job_id) for event in log.events]
    assert events[-3:] == [("completed", "J2"), ("refused", "J1"), ("completed", "J1")]


MALFORMED_BATCHES: list[tuple[str, Any]] = [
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


@pytest.mark.parametrize(("call", "items"), MALFORMED_BATCHES)
def test_an_argument_of_the_wrong_type_refuses_the_whole_batch(
    queue: JobQueue, log: EventLog, call: str, items
) -> None:
    queue.submit("mail")
    queue.poll("w", 1000)
    before, events = everything(queue, 2), len(log.events)
    place = r"\[1\]" if isinstance(items, list) else "expected a list or another iterable"
    with pytest.raises(TypeError, match=place):
        getattr(queue, call)(items)
    assert (everything(queue, 2), len(log.events)) == (before, events)


@pytest.mark.parametrize("call", ["submit_many", "complete_many", "fail_many"])
def test_an_empty_batch_returns_no_rows(queue: JobQueue, call: str) -> None:
    assert getattr(queue, call)(iter([])) == []


@pytest.mark.not_over_http("the API renews one lease at a time")
def test_renew_many_treats_each_lease_as_renew_would(queue: JobQueue, clock: ManualClock) -> None:
    for _ in range(3):
        queue.submit("mail")
    short, long, done = (queue.poll("w", millis) for millis in (1000, 9000, 1000))
    assert short is not None and long is not None and done is not None  # noqa: PT018 - for the type checker
    queue.complete("J3", done.token)
    clock.advance_to(500)
    rows = queue.renew_many([(lease.job_id, lease.token) for lease in (done, short, long)], 1000)
    assert with_error_types(rows) == [StaleTokenError, replace(short, lease_until=1500), long]
    assert [queue.view(f"J{n}").lease_until for n in (1, 2)] == [1500, 9000]
    with pytest.raises(TypeError, match="expected 2 values"):
        queue.renew_many([("J1", "J1:1", "more")], 1000)


def test_poll_many_hands_out_what_single_polls_would(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    many, single = (queue_with_bands(make_queue, clock) for _ in range(2))
    for queue in (many, single):
        fill_bands(queue, H=4, N=4, L=4)
    assert many.poll_many("w", 1000, 9) == [single.poll("w", 1000) for _ in range(9)]
    assert many.poll_many("w", 1000, 9) == [single.poll("w", 1000) for _ in range(3)]
    assert many.poll_many("w", 1000, 9) == []


@pytest.mark.parametrize(("limit", "expected"), [(1, 1), (3, 3)])
def test_poll_many_stops_at_the_running_limit(
    make_queue: Callable[..., JobQueue], clock: ManualClock, limit, expected
) -> None:
    queue = make_queue(clock, RetryPolicy(3, 0, 0), limits=Limits(max_running_per_tenant=limit))
    fill_tenants(queue, a=10)
    assert len(queue.poll_many("w", 1000, 10)) == expected


def test_poll_many_applies_the_running_limit_to_each_tenant(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock, limits=Limits(max_running_per_tenant=2))
    fill_tenants(queue, a=10, b=10)
    assert [lease.tenant for lease in queue.poll_many("w", 1000, 10)] == ["a", "b", "a", "b"]


@pytest.mark.not_over_http("the server sets enough_characters itself")
def test_poll_many_stops_once_it_has_enough_characters(make_queue, clock) -> None:
    """Payloads and checkpoints both count: J1 has 4 + 4 characters, and J2 brings the total to 12."""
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
def test_the_limit_of_poll_many_must_be_a_positive_integer(queue: JobQueue, limit, error) -> None:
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
    """An empty filter could never match, and a bare string would be read letter by letter."""
    queue.submit("mail")
    limit = [3] if call == "poll_many" else []
    with pytest.raises(error, match="types"):
        getattr(queue, call)("w", 1000, *limit, types=types)
    assert queue.view("J1").status == "PENDING"


def test_poll_many_hands_out_only_the_requested_types(queue: JobQueue) -> None:
    for type_ in ("mail", "fax", "mail", "sms", "fax"):
        queue.submit(type_)
    leases = queue.poll_many("w", 1000, 10, types=iter(["fax", "sms"]))
    assert [lease.job_id for lease in leases] == ["J2", "J4", "J5"]


def test_a_poll_skips_a_band_without_a_job_of_the_requested_types(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    for priority, type_ in ((1, "fax"), (0, "mail"), (-1, "mail")):
        for _ in range(6):
            queue.submit(type_, priority=priority)
    assert bands_served(queue, 6, types=["mail"]) == "NNLNNL"
    assert bands_served(queue, 3) == "HHH"


def test_a_poll_skips_a_tenant_without_a_job_of_the_requested_types(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    queue.submit("fax", tenant="a")
    queue.submit("mail", tenant="b")
    queue.submit("mail", tenant="c")
    assert tenants_served_for(queue, "mail") == ["b", "c"]
    assert polled(queue).tenant == "a"


def tenants_served_for(queue: JobQueue, type_):
    """Poll for up to ten jobs of a type, and return their tenants."""
    return [lease.tenant for lease in queue.poll_many("w", 1000, 10, types=[type_])]
