"""Argument validation: which values the queue accepts, and what it checks first."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

import pytest

from jobqueue import EventLog, JobQueue, JobQueueError, ManualClock, RetryPolicy, UnknownJobError
from tests.contract.observations import everything, outcome, polled

checked_first = pytest.mark.one_store("arguments are checked before any store is asked")

Call = Callable[[JobQueue, Any], Any]

LARGEST = 2**53 - 1

INTEGER_ARGUMENTS: dict[str, Call] = {
    "priority": lambda queue, value: queue.submit("mail", "", value),
    "run_at_millis": lambda queue, value: queue.submit("mail", "", 0, value),
    "cost": lambda queue, value: queue.submit("mail", cost=value),
    "lease_millis of poll": lambda queue, value: queue.poll("w", value),
    "lease_millis of renew": lambda queue, value: queue.renew("J1", "J1:1", value),
}
NAME_ARGUMENTS: dict[str, Call] = {
    "type": lambda queue, value: queue.submit(value),
    "tenant": lambda queue, value: queue.submit("mail", tenant=value),
    "worker": lambda queue, value: queue.poll(value, 1000),
    "types": lambda queue, value: queue.poll("w", 1000, types=["mail", value]),
}
FILTER: dict[str, Call] = {"types": lambda queue, value: queue.poll("w", 1000, types=value)}
PAYLOAD: dict[str, Call] = {"payload": lambda queue, value: queue.submit("mail", value)}


@pytest.fixture
def busy_queue(queue: JobQueue) -> JobQueue:
    """Return a queue where J1 is running and J2 is ready."""
    queue.submit("mail")
    polled(queue, lease_millis=5000)
    queue.submit("mail")
    return queue


def is_refused(queue: JobQueue, error: type[Exception], call: Call, value, word: str = "") -> bool:
    """Return whether the call raises `error` with `word` in its message, and changes no job."""
    before = everything(queue, submitted=2)
    refusal = outcome(call, queue, value)
    is_argument_error = isinstance(refusal, error) and not isinstance(refusal, JobQueueError)
    return is_argument_error and word in str(refusal) and everything(queue, submitted=2) == before


def not_refused(
    queue: JobQueue,
    error: type[Exception],
    calls: dict[str, Call],
    values: Iterable[Any],
    names_field: bool = False,
) -> list[tuple[str, Any]]:
    """Try each value in each call, and return the (argument, value) pairs that aren't properly refused."""
    found = [
        (name, value)
        for name, call in calls.items()
        for value in values
        if not is_refused(queue, error, call, value, name.removesuffix("s") if names_field else "")
    ]
    assert found or queue.submit("next") == "J3", "a refused call uses up no id"
    return found


@checked_first
def test_a_non_integer_is_a_type_error(busy_queue: JobQueue) -> None:
    assert not_refused(busy_queue, TypeError, INTEGER_ARGUMENTS, [True, False, 1.0, 1.5, "1", b"1", [1]]) == []


@checked_first
def test_none_is_a_type_error_for_a_required_integer(busy_queue: JobQueue) -> None:
    arguments = {name: call for name, call in INTEGER_ARGUMENTS.items() if name != "run_at_millis"}
    assert not_refused(busy_queue, TypeError, arguments, [None]) == []


@checked_first
def test_an_integer_beyond_the_range_of_json_is_a_value_error(busy_queue: JobQueue) -> None:
    """A client that parses JSON numbers as doubles is only safe within +-(2**53 - 1)."""
    assert not_refused(busy_queue, ValueError, INTEGER_ARGUMENTS, [LARGEST + 1, -LARGEST - 1, 10**30]) == []


@pytest.mark.each_over_stores
@pytest.mark.parametrize("value", [LARGEST, -LARGEST])
@pytest.mark.parametrize("argument", ["priority", "run_at_millis"])
def test_the_largest_and_the_smallest_integer_are_accepted(
    busy_queue: JobQueue, argument: str, value: int
) -> None:
    assert INTEGER_ARGUMENTS[argument](busy_queue, value) == "J3"
    view = busy_queue.view("J3")
    assert value in (view.priority, view.next_run_at)


def test_the_longest_lease_is_accepted(queue: JobQueue) -> None:
    queue.submit("mail")
    assert polled(queue, lease_millis=LARGEST).lease_until == LARGEST


@checked_first
def test_a_cost_outside_one_to_a_million_is_refused(busy_queue: JobQueue) -> None:
    assert not_refused(busy_queue, ValueError, {"cost": INTEGER_ARGUMENTS["cost"]}, [0, -1, 1_000_001]) == []


def test_the_smallest_and_the_largest_cost_are_accepted(queue: JobQueue) -> None:
    assert [queue.view(queue.submit("mail", cost=cost)).cost for cost in (1, 1_000_000)] == [1, 1_000_000]


@checked_first
def test_a_name_that_is_not_a_string_is_a_type_error(busy_queue: JobQueue) -> None:
    assert not_refused(busy_queue, TypeError, NAME_ARGUMENTS, [None, 3, b"mail", ["mail"], True]) == []


@checked_first
def test_a_name_that_is_blank_or_too_long_is_refused(busy_queue: JobQueue) -> None:
    assert (
        not_refused(busy_queue, ValueError, NAME_ARGUMENTS, ["", " ", "\t\n", "\u2003\u00a0", "x" * 201]) == []
    )


@checked_first
def test_a_name_with_a_nul_or_a_lone_surrogate_is_refused(busy_queue: JobQueue) -> None:
    """The error names the field, which is more helpful than a database error later."""
    names = ["m\0", "\0", "a\ud800b", "\udfff", "\ud83d\ude00"]
    assert not_refused(busy_queue, ValueError, NAME_ARGUMENTS, names, names_field=True) == []


def test_a_valid_name_is_stored_unchanged(queue: JobQueue) -> None:
    """Names aren't trimmed, and their length is counted in code points."""
    for name in ["x", "x" * 200, "\U0001f600" * 200, " mail ", "naïve"]:
        job_id = queue.submit(name, tenant=name)
        lease = queue.poll(name, 1000, types=[name])
        assert lease is not None
        assert (lease.job_id, lease.type, lease.worker_id, lease.tenant) == (job_id, name, name, name)


@checked_first
def test_a_payload_with_a_nul_or_a_lone_surrogate_is_refused(busy_queue: JobQueue) -> None:
    assert (
        not_refused(busy_queue, ValueError, PAYLOAD, ["a\0b", "\ud800", '["x", "\0"]'], names_field=True) == []
    )


@checked_first
def test_a_payload_that_is_not_text_or_a_json_container_is_a_type_error(busy_queue: JobQueue) -> None:
    assert not_refused(busy_queue, TypeError, PAYLOAD, [3, b"x", {"a": b"x"}, True]) == []


def test_a_text_payload_is_handed_out_unchanged(queue: JobQueue) -> None:
    for payload in ["", " ", "\n", "\\u0000", '{"n": 1e400}', "\U0001f600", "x" * 100_000]:
        assert queue.payload(queue.submit("mail", payload)) == payload
        assert polled(queue).payload == payload


@checked_first
def test_an_empty_types_filter_is_refused(busy_queue: JobQueue) -> None:
    """It could never match a job."""
    assert not_refused(busy_queue, ValueError, FILTER, [[], (), set()]) == []


@checked_first
def test_a_types_filter_must_be_a_collection(busy_queue: JobQueue) -> None:
    """A bare string would be read letter by letter."""
    assert not_refused(busy_queue, TypeError, FILTER, ["mail", 3]) == []


@checked_first
def test_a_token_that_is_not_a_string_is_a_type_error(busy_queue: JobQueue) -> None:
    """A missing token is a mistake in the caller's code, not a stale lease."""
    calls: dict[str, Call] = {
        "complete": lambda queue, token: queue.complete("J1", token),
        "fail": lambda queue, token: queue.fail("J1", token, "x"),
        "renew": lambda queue, token: queue.renew("J1", token, 1000),
    }
    assert not_refused(busy_queue, TypeError, calls, [None, 1, b"J1:1", ["J1:1"], True]) == []


@pytest.mark.parametrize(
    "call",
    [
        lambda queue, job_id: queue.view(job_id),
        lambda queue, job_id: queue.payload(job_id),
        lambda queue, job_id: queue.history(job_id),
        lambda queue, job_id: queue.cancel(job_id),
        lambda queue, job_id: queue.retry_dead(job_id),
        lambda queue, job_id: queue.complete(job_id, "J1:1"),
        lambda queue, job_id: queue.fail(job_id, "J1:1"),
        lambda queue, job_id: queue.renew(job_id, "J1:1", 1000),
    ],
    ids=["view", "payload", "history", "cancel", "retry_dead", "complete", "fail", "renew"],
)
def test_an_id_that_submit_never_returned_is_unknown(busy_queue: JobQueue, call: Call) -> None:
    before = everything(busy_queue, submitted=2)
    for job_id in ["J3", "J0", "J01", "j1", "J1 ", " J1", "1", "", "J-1", "J1:1", "J" + "9" * 5000]:
        refusal = outcome(call, busy_queue, job_id)
        assert isinstance(refusal, UnknownJobError), f"{job_id:.20}: {refusal}"
        assert job_id[:20] in str(refusal)
    assert everything(busy_queue, submitted=2) == before


@checked_first
@pytest.mark.parametrize(
    ("value", "error"),
    [(-1, ValueError), (True, TypeError), (1.0, TypeError), ("1", TypeError), (2**53, ValueError)],
)
def test_an_invalid_keep_finished_is_refused(make_queue, value, error: type[Exception]) -> None:
    with pytest.raises(error):
        make_queue(ManualClock(), RetryPolicy(3, 1000, 60_000), keep_finished=value)


@pytest.mark.parametrize(
    "call",
    [
        lambda queue: queue.poll("w", 0),
        lambda queue: queue.poll("", 1000),
        lambda queue: queue.poll("w", 1000, types=[]),
        lambda queue: queue.submit("mail", cost=0),
        lambda queue: queue.submit("mail", "\0"),
        lambda queue: queue.renew("J1", "J1:1", 0),
        lambda queue: queue.renew("J1", None, 1000),
        lambda queue: queue.complete("J1", None),
        lambda queue: queue.fail("J1", None),
    ],
)
@checked_first
def test_arguments_are_checked_before_anything_expires(
    queue: JobQueue, clock: ManualClock, log: EventLog, call: Callable[[JobQueue], Any]
) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(1000)
    with pytest.raises((TypeError, ValueError)):
        call(queue)
    assert [event.kind for event in log.events] == ["submitted", "leased"]


def test_a_call_with_an_unknown_id_still_expires_overdue_leases(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(1000)
    with pytest.raises(UnknownJobError):
        queue.complete("J9", "J9:1")
    assert [event.kind for event in log.events][2:] == ["lease_expired", "retry_scheduled"]
