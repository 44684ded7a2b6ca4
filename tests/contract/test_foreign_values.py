"""Misbehaving inputs: subclasses that override operators, broken exceptions, bad clocks and extreme values."""

import copy
import json
import pickle

import pytest

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy, StaleTokenError


class UnnegatableInt(int):
    """An int that raises when negated, which sorting by priority would do."""

    def __neg__(self) -> int:
        raise ArithmeticError("no")


class UnhashableStr(str):
    __slots__ = ()

    def __hash__(self) -> int:
        raise ArithmeticError("no")


class AlwaysEqualStr(str):
    __slots__ = ()
    __hash__ = str.__hash__

    def __eq__(self, other: object) -> bool:
        return True


class AlwaysInRangeInt(int):
    def __le__(self, other):
        return True

    __ge__ = __lt__ = __gt__ = __le__


def test_subclasses_of_int_and_str_are_stored_as_plain_values(queue) -> None:
    assert (
        queue.submit(
            UnhashableStr("mail"), AlwaysEqualStr("p"), UnnegatableInt(3), tenant=UnhashableStr("acme")
        )
        == "J1"
    )
    lease = queue.poll(AlwaysEqualStr("a"), UnnegatableInt(1000))
    assert [type(value) for value in (lease.type, lease.payload, lease.worker_id, lease.tenant)] == [str] * 4
    assert (type(queue.view("J1").priority), type(lease.lease_until)) == (int, int)


def test_a_token_that_compares_equal_to_everything_is_refused(queue: JobQueue) -> None:
    queue.submit("mail")
    queue.poll("a", 1000)
    with pytest.raises(StaleTokenError):
        queue.complete("J1", AlwaysEqualStr("J1:9"))


@pytest.mark.parametrize(
    ("name", "value"), [("cost", AlwaysInRangeInt(-5)), ("priority", AlwaysInRangeInt(2**60))]
)
def test_an_int_subclass_cannot_bypass_the_range_check(queue: JobQueue, name: str, value) -> None:
    with pytest.raises(ValueError, match=name):
        queue.submit("mail", **{name: value})
    assert queue.submit("mail") == "J1"


class InterruptingError(Exception):
    def __str__(self) -> str:
        raise KeyboardInterrupt


class DisguisedError(Exception):
    """An error that raises when asked for its class."""

    @property  # type: ignore[misc]
    def __class__(self) -> None:  # type: ignore[override]
        raise ArithmeticError("no")


@pytest.mark.parametrize(
    ("error", "text"),
    [
        (InterruptingError, "InterruptingError: (its text could not be read)"),
        (DisguisedError, "DisguisedError"),
    ],
)
def test_fail_accepts_an_exception_that_raises_when_inspected(queue, error, text) -> None:
    queue.submit("mail")
    lease = queue.poll("a", 1000)
    queue.fail("J1", lease.token, error())
    assert queue.view("J1").last_error == text


@pytest.mark.parametrize("instant", [1.5, True, None, "5"])
def test_an_invalid_clock_reading_is_refused(instant) -> None:
    class Broken:
        def now(self):
            return instant

    with pytest.raises(TypeError, match="now"):
        JobQueue(Broken(), RetryPolicy(1, 0, 0))


def test_a_clock_cannot_advance_past_the_largest_integer() -> None:
    clock = ManualClock(2**53 - 2)
    with pytest.raises(ValueError, match="instant"):
        clock.advance(2)
    assert clock.now() == 2**53 - 2


def test_lease_ends_and_retry_times_are_capped_at_the_largest_integer(make_queue) -> None:
    clock = ManualClock(2**53 - 1000)
    queue, log = make_queue(clock, RetryPolicy(3, 5000, 5000)), None
    queue.submit("mail")
    lease = queue.poll("a", 10_000)
    assert lease.lease_until == 2**53 - 1
    queue.fail("J1", lease.token)
    assert (queue.view("J1").next_run_at, log) == (2**53 - 1, None)


def test_an_event_can_be_copied_pickled_and_written_as_json(queue: JobQueue, log: EventLog) -> None:
    queue.submit("mail", "hello")
    event = log.events[0]
    assert copy.deepcopy(event) == pickle.loads(pickle.dumps(event)) == event
    assert json.loads(json.dumps(event.detail))["payload"] == "hello"
    for change in (lambda d: d.update(x=1), lambda d: d.pop("type"), lambda d: d.clear()):
        with pytest.raises(TypeError):
            change(event.detail)  # type: ignore[no-untyped-call]


def test_a_long_token_is_truncated_in_the_refused_event(queue: JobQueue, log: EventLog) -> None:
    """Otherwise, a client could bloat the log with junk tokens."""
    queue.submit("mail")
    queue.poll("a", 1000)
    with pytest.raises(StaleTokenError):
        queue.complete("J1", "x" * 1_000_000)
    assert len(json.dumps(log.events[-1].detail)) < 1000


def test_a_replay_to_a_time_before_the_first_event_is_an_empty_queue(queue, log, clock) -> None:
    clock.advance_to(200)
    queue.submit("mail")
    clock.advance_to(500)
    assert log.replay(150).submit("mail") == "J1"
    assert log.replay(150).sweep() == 0
    with pytest.raises(TypeError, match="now"):
        log.replay("5")


def test_a_subscriber_must_be_callable(queue) -> None:
    with pytest.raises(TypeError, match="subscriber"):
        queue.subscribe(None)
