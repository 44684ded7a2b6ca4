"""Subscribers get each event once and in order. `listening` wakes an idle worker when there may be work."""

from __future__ import annotations

import sys
import threading
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy
from tests.contract.observations import outcome, polled
from tests.contract.together import run_interrupted, run_together

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator


@pytest.fixture
def eager_switching() -> Iterator[Any]:
    """Let threads switch as often as they can."""
    before = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    yield
    sys.setswitchinterval(before)


@pytest.mark.usefixtures("eager_switching")
def test_events_of_many_threads_arrive_once_and_in_order(queue: JobQueue, log: EventLog) -> None:
    received, inside, overlaps = [], threading.Lock(), []

    def listen(event) -> None:
        if not inside.acquire(blocking=False):
            overlaps.append(event)
            return
        received.append(event)
        inside.release()

    queue.subscribe(listen)

    def work(number) -> None:
        for _ in range(40):
            queue.submit("mail", tenant=f"t{number}")
            if (lease := queue.poll("w", 1_000_000)) is not None:
                outcome(queue.complete, lease.job_id, "junk")
                queue.complete(lease.job_id, lease.token)

    run_together(8, work)
    assert overlaps == []
    assert [event.seq for event in received] == list(range(1, 8 * 40 * 4 + 1))
    assert received == list(log.events)
    kinds = [event.kind for event in received if event.job_id == "J1"]
    assert kinds == ["submitted", "leased", "refused", "completed"]


@pytest.mark.one_store("tests the lock of the in-memory queue")
@pytest.mark.unmutated
def test_all_events_are_delivered_by_the_time_two_interleaved_calls_return(make_queue, clock) -> None:
    for step in count(1):
        queue, received = make_queue(clock, RetryPolicy(3, 1000, 60_000)), []  # type: ignore[var-annotated]
        queue.subscribe(received.append)
        submit = partial(queue.submit, "mail")
        interleaved = run_interrupted(
            step, submit, submit, since=lambda received=received: received, patience=1
        )  # type: ignore[misc]
        assert [event.seq for event in received] == ([1, 2] if interleaved else [1]), f"met at line {step}"
        if not interleaved:
            break
    assert step > 1, "the threads never met"


def test_a_subscriber_receives_events_until_it_unsubscribes(queue: JobQueue) -> None:
    first: list[Any] = []
    second: list[Any] = []
    unsubscribe = queue.subscribe(first.append)
    queue.subscribe(second.append)
    queue.submit("mail")
    unsubscribe()
    queue.submit("mail")
    assert [event.job_id for event in first] == ["J1"]
    assert [event.job_id for event in second] == ["J1", "J2"]


def test_an_exception_in_a_subscriber_is_logged_and_affects_nobody_else(
    queue: JobQueue, log: EventLog, caplog: pytest.LogCaptureFixture
) -> None:
    received: list[Any] = []

    def broken(event) -> None:
        raise RuntimeError(f"cannot draw event {event.seq}")

    queue.subscribe(broken)
    queue.subscribe(received.append)
    assert queue.submit("mail") == "J1"
    assert polled(queue).token == "J1:1"  # noqa: S105 - a token fences, it is no secret
    assert [event.kind for event in received] == ["submitted", "leased"]
    assert received == list(log.events)
    assert [seq for seq in (1, 2) if f"cannot draw event {seq}" not in caplog.text] == []


def test_a_subscriber_can_call_the_queue_without_deadlock(queue: JobQueue) -> None:
    received, found = [], []

    def react(event) -> None:
        received.append((event.seq, event.kind, event.job_id))
        found.append(queue.view(event.job_id).status)
        if event.kind == "submitted" and event.job_id == "J1":
            queue.submit("follow-up")
            queue.cancel("J2")

    queue.subscribe(react)
    run_together(1, lambda _n: queue.submit("mail"), timeout=20)
    assert received == [(1, "submitted", "J1"), (2, "submitted", "J2"), (3, "cancelled", "J2")]
    assert found == ["PENDING", "CANCELLED", "CANCELLED"]


def test_events_stay_in_order_when_another_subscriber_calls_the_queue(queue: JobQueue) -> None:
    received = []
    queue.subscribe(lambda event: queue.submit("follow-up") if event.seq == 1 else None)
    queue.subscribe(lambda event: received.append(event.seq))
    run_together(1, lambda _n: queue.submit("mail"), timeout=20)
    assert received == [1, 2]


def test_a_slow_subscriber_does_not_block_reads_by_other_threads(queue) -> None:
    answers = []

    def wait_for_another(event) -> None:
        other = threading.Thread(target=lambda: answers.append(queue.view(event.job_id).status), daemon=True)
        other.start()
        other.join(20)
        answers.append(other.is_alive())

    queue.subscribe(wait_for_another)
    run_together(1, lambda _n: queue.submit("mail"))
    assert answers == ["PENDING", False]


def test_an_event_is_delivered_after_its_change_is_visible(queue) -> None:
    found = []
    queue.subscribe(lambda event: found.append((event.kind, queue.view(event.job_id).status)))

    def run_one_job(_number) -> None:
        queue.submit("mail")
        queue.complete("J1", polled(queue).token)

    run_together(1, run_one_job, timeout=20)
    assert found == [("submitted", "PENDING"), ("leased", "RUNNING"), ("completed", "SUCCEEDED")]


def test_a_subscriber_can_unsubscribe_during_a_delivery(queue: JobQueue) -> None:
    received = []

    def once(event) -> None:
        received.append(("once", event.seq))
        unsubscribe()

    unsubscribe = queue.subscribe(once)
    queue.subscribe(lambda event: received.append(("always", event.seq)))
    queue.submit("mail")
    queue.submit("mail")
    assert sorted(received) == [("always", 1), ("always", 2), ("once", 1)]


def test_a_subscriber_added_during_a_delivery_gets_only_the_events_of_later_calls(
    queue: JobQueue, clock: ManualClock
) -> None:
    """It subscribes at `lease_expired`, and doesn't get the `retry_scheduled` of the same sweep."""
    late: list[Any] = []

    def listener(event) -> None:
        if event.kind == "lease_expired":
            queue.subscribe(late.append)

    queue.submit("mail")
    queue.poll("a", 1000)
    queue.subscribe(listener)
    clock.advance_to(1000)
    queue.sweep()
    assert late == []
    clock.advance_to(2000)
    queue.poll("b", 1000)
    assert [event.kind for event in late] == ["leased"]


TIMEOUT_SECONDS = 20

"""How long a test waits for a wake-up. A thread that isn't woken sleeps three times as long."""


def is_woken(queue, act: Callable[[], object], **options) -> bool:
    """Return whether a thread that waits for work wakes up early, once `act` has run."""
    listens, is_awake = threading.Event(), threading.Event()

    def wait_for_work() -> None:
        with queue.listening(**options) as wait:
            wait(1)  # a store may begin to listen only now
            wait(1)
            listens.set()
            wait(3 * TIMEOUT_SECONDS * 1000)
            is_awake.set()

    threading.Thread(target=wait_for_work, daemon=True).start()
    assert listens.wait(TIMEOUT_SECONDS)
    act()
    return is_awake.wait(TIMEOUT_SECONDS)


def fail_permanently(queue: JobQueue) -> None:
    lease = queue.poll("w", 1000)
    assert lease is not None
    queue.fail("J1", lease.token, permanent=True)


def lease_job(queue: JobQueue) -> None:
    queue.poll("w", 10**9)


CASES: dict[str, tuple[Callable[[JobQueue], object], Callable[[JobQueue], object]]] = {
    "submit": (lambda _: None, lambda queue: queue.submit("mail")),
    "release": (lease_job, lambda queue: queue.release("J1", "J1:1")),
    "retry": (lease_job, lambda queue: queue.fail("J1", "J1:1")),
    "redrive": (fail_permanently, lambda queue: queue.redrive("J1", actor="bo", note="again", unchanged=True)),
    "resume": (lambda queue: queue.pause("mail"), lambda queue: queue.resume("mail")),
}


@pytest.mark.each_over_stores
@pytest.mark.parametrize("case", CASES)
def test_a_newly_pending_job_wakes_an_idle_worker(queue: JobQueue, case: str) -> None:
    before, act = CASES[case]
    queue.submit("mail")
    before(queue)
    assert is_woken(queue, lambda: act(queue))


def test_a_job_that_becomes_due_wakes_an_idle_worker(queue: JobQueue) -> None:
    queue.submit("mail", run_at_millis=300)
    assert is_woken(queue, lambda: None)


def test_the_end_of_a_lease_wakes_an_idle_worker(queue: JobQueue) -> None:
    queue.submit("mail")
    queue.poll("w", 300)
    assert is_woken(queue, lambda: None)


@pytest.mark.one_store("the waiting thread checks is_over itself, in every store")
def test_an_idle_worker_stops_waiting_once_is_over_returns_true(make_queue) -> None:
    """A worker that is shutting down must not keep waiting for work."""
    queue, is_over = make_queue(ManualClock(), RetryPolicy(3, 1000, 60_000)), threading.Event()
    assert is_woken(queue, is_over.set, is_over=is_over.is_set)
