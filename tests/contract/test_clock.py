"""The manual and system clocks, and how the queue keeps its time monotonic when a clock goes back."""

from __future__ import annotations

import time
from functools import partial
from itertools import count
from typing import TYPE_CHECKING

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy, SystemClock
from tests.contract.observations import polled
from tests.contract.together import run_interrupted, run_together

if TYPE_CHECKING:
    from collections.abc import Callable


def test_a_manual_clock_starts_at_zero_or_at_the_given_time() -> None:
    assert ManualClock().now() == 0
    assert ManualClock(250).now() == 250
    assert ManualClock(start=-5).now() == -5


def test_a_manual_clock_moves_only_when_advanced() -> None:
    clock = ManualClock(10)
    clock.advance(5)
    assert (clock.now(), clock.now()) == (15, 15)
    clock.advance_to(100)
    assert clock.now() == 100
    clock.advance(0)
    clock.advance_to(100)
    assert clock.now() == 100


@pytest.mark.parametrize(
    "move", [lambda c: c.advance(-1), lambda c: c.advance_to(9), lambda c: c.advance_to(-10)]
)
def test_a_manual_clock_refuses_to_go_back(move) -> None:
    clock = ManualClock(10)
    with pytest.raises(ValueError, match=r"-?\d"):
        move(clock)
    assert clock.now() == 10


@pytest.mark.parametrize("value", [1.0, "1", None, True])
@pytest.mark.parametrize(
    "move", [ManualClock, lambda v: ManualClock().advance(v), lambda v: ManualClock().advance_to(v)]
)
def test_a_manual_clock_accepts_only_integers(move, value) -> None:
    with pytest.raises(TypeError):
        move(value)


def test_concurrent_advances_of_a_manual_clock_all_count() -> None:
    clock = ManualClock()
    run_together(8, lambda _n: [clock.advance(1) for _ in range(2000)])  # type: ignore[func-returns-value]
    assert clock.now() == 16_000


def test_two_advances_both_count_wherever_the_threads_switch() -> None:
    # CPython 3.12 reports no instruction of a function on the first run under a tracer.
    run_interrupted(1, partial(ManualClock().advance, 1), partial(ManualClock().advance, 2), by="opcode")
    for step in count(1):
        clock = ManualClock()
        if run_interrupted(step, partial(clock.advance, 1), partial(clock.advance, 2), by="opcode") is None:
            break
        assert clock.now() == 3, f"met at instruction {step}"
    assert step > 5, "the threads never met"


def test_concurrent_advance_to_calls_never_set_a_clock_back() -> None:
    def jump(clock: ManualClock, instant):
        try:
            clock.advance_to(instant)
        except ValueError:
            return "refused"
        return "moved"

    for step in count(1):
        clock = ManualClock()
        results = run_interrupted(step, partial(jump, clock, 5), partial(jump, clock, 9), by="opcode")
        if results is None:
            break
        assert clock.now() == 9, f"met at instruction {step}"
    assert step > 5, "the threads never met"


def test_readings_never_decrease_while_other_threads_advance_the_clock() -> None:
    """Thread 0 reads the clock, and the other two advance it."""
    clock = ManualClock()

    def work(number):
        if number:
            return [clock.advance(1) for _ in range(1000)]  # type: ignore[func-returns-value]
        return [clock.now() for _ in range(1000)]

    readings = run_together(3, work)[0]
    assert readings == sorted(readings)
    assert clock.now() == 2000


def test_the_system_clock_returns_integer_milliseconds_since_the_epoch() -> None:
    before = int(time.time() * 1000)
    now = SystemClock().now()
    after = int(time.time() * 1000) + 1
    assert type(now) is int
    assert before - 1 <= now <= after


class SettableClock:
    """A clock that can be set to any time, including an earlier one."""

    def __init__(self) -> None:
        self.instant = 10_000

    def now(self) -> int:
        return self.instant


@pytest.fixture
def settable_clock():
    return SettableClock()


@pytest.fixture
def queue(make_queue: Callable[..., JobQueue], settable_clock) -> JobQueue:
    return make_queue(settable_clock, RetryPolicy(3, 1000, 60_000))


def test_a_submit_uses_the_latest_time_seen_if_the_clock_goes_back(queue: JobQueue, settable_clock) -> None:
    queue.sweep()
    settable_clock.instant = 4000
    queue.submit("mail")
    assert (queue.view("J1").submitted_at, queue.view("J1").next_run_at) == (10_000, 10_000)
    assert polled(queue, lease_millis=500).lease_until == 10_500


def test_a_ready_job_stays_ready_if_the_clock_goes_back(queue: JobQueue, settable_clock) -> None:
    queue.submit("mail", run_at_millis=10_000)
    settable_clock.instant = 0
    assert polled(queue).job_id == "J1"


def test_a_lease_still_expires_at_lease_until_if_the_clock_goes_back(queue: JobQueue, settable_clock) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    settable_clock.instant = 2000
    assert queue.sweep() == 0
    settable_clock.instant = 10_999
    assert queue.sweep() == 0
    settable_clock.instant = 11_000
    assert queue.sweep() == 1
    assert [row.ended_at for row in queue.history("J1")] == [11_000]


def test_a_failure_uses_the_latest_time_seen_if_the_clock_goes_back(queue: JobQueue, settable_clock) -> None:
    """Otherwise, the attempt would end before it started."""
    queue.submit("mail")
    token = polled(queue).token
    settable_clock.instant = 0
    queue.fail("J1", token)
    (row,) = queue.history("J1")
    assert (row.started_at, row.ended_at, queue.view("J1").next_run_at) == (10_000, 10_000, 11_000)
