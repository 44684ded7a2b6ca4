"""After Ctrl-C at any point of a call, the in-memory queue still serves other threads and delivers events."""

import dis
import multiprocessing
import random
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from inspect import getmembers, isfunction
from itertools import count, pairwise
from threading import RLock
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from jobqueue import Event, JobQueue, Limits, ManualClock, RetryPolicy
from jobqueue.locks import is_held
from jobqueue.memory import Delivery
from tests.cases import one_in
from tests.contract.observations import everything, outcome
from tests.contract.together import is_struck, run_together

pytestmark = pytest.mark.one_store("tests the lock of the in-memory queue")

Call = Callable[[JobQueue], object]

CALLS: dict[str, Call] = {
    "submit": lambda queue: queue.submit("mail"),
    "submit_once": lambda queue: queue.submit_once("key", "mail"),
    "submit_many": lambda queue: queue.submit_many(["mail", "fax"]),
    "poll": lambda queue: queue.poll("B"),
    "poll_many": lambda queue: queue.poll_many("B", 50, 2),
    "complete": lambda queue: queue.complete("J2", "J2:1"),
    "complete_many": lambda queue: queue.complete_many([("J2", "J2:1"), ("J1", "J1:1")]),
    "fail": lambda queue: queue.fail("J2", "J2:1"),
    "fail_many": lambda queue: queue.fail_many([("J2", "J2:1")]),
    "renew": lambda queue: queue.renew("J2", "J2:1", 50_000),
    "renew_many": lambda queue: queue.renew_many([("J2", "J2:1")], 50_000),
    "release": lambda queue: queue.release("J2", "J2:1"),
    "cancel": lambda queue: queue.cancel("J4"),
    "retry_dead": lambda queue: queue.retry_dead("J1"),
    "redrive": lambda queue: queue.redrive("J1", actor="ann", note="fixed"),
    "redrive_many": lambda queue: queue.redrive_many(["J1"], actor="ann", note="fixed"),
    "redrivable": lambda queue: queue.redrivable(["J1"]),
    "redrives": lambda queue: queue.redrives("J1"),
    "view": lambda queue: queue.view("J1"),
    "payload": lambda queue: queue.payload("J1"),
    "traceback": lambda queue: queue.traceback("J1"),
    "history": lambda queue: queue.history("J1"),
    "next_up": lambda queue: queue.next_up(2),
    "waiting_until": lambda queue: queue.waiting_until(2),
    "why_not": lambda queue: queue.why_not("J4"),
    "pause": lambda queue: queue.pause("fax"),
    "resume": lambda queue: queue.resume("fax"),
    "prune": lambda queue: queue.prune(keep=0, dead=True),
    "dead_letters": JobQueue.dead_letters,
    "list_jobs": JobQueue.list_jobs,
    "paused": JobQueue.paused,
    "stats": JobQueue.stats,
    "sweep": JobQueue.sweep,
}
OTHER_CALLS: dict[str, Call] = {
    "refused": lambda queue: outcome(queue.complete, "J1", "J1:1"),
    "subscribe": lambda queue: queue.subscribe(id)(),
    "advance": lambda queue: queue._time.advance(1),
    "advance_to": lambda queue: queue._time.advance_to(10),
}
ALL_CALLS = CALLS | OTHER_CALLS
STRIDE = 29
"""A normal run interrupts at every 29th bytecode instruction. The `long` tests cover the others."""


@contextmanager
def queue_that_must_stay_usable() -> Iterator[JobQueue]:
    """Yield a queue with J1 dead, J2 running, J3 overdue and J4 ready; then let another thread use it."""
    clock = ManualClock()
    queue = JobQueue(clock, RetryPolicy(max_attempts=1))
    queue.submit_many(["mail"] * 4)
    queue.poll_many("A", 30_000, 2)
    queue.fail("J1", "J1:1")
    queue.poll("A", 10)
    clock.advance(10)
    events: list[Event] = []
    queue.subscribe(events.append)

    def use_the_queue(_number: int) -> str:
        clock.advance(1)
        queue.subscribe(id)
        return queue.submit("later")

    with queue.listening():  # as an idle worker does
        yield queue
        (job_id,) = run_together(1, use_the_queue)

    assert (events[-1].kind, events[-1].job_id) == ("submitted", job_id)
    assert set(queue.next_up(1000)) == {view.id for view in queue.list_jobs(status="PENDING", limit=1000)}


@pytest.mark.unmutated
def test_every_call_holds_the_lock() -> None:
    public = {name for name, _ in getmembers(JobQueue, isfunction) if not name.startswith("_")}
    queue = JobQueue(ManualClock())
    holds = []

    def now() -> int:
        holds.append(is_held(queue._lock))
        return 0

    queue._time = SimpleNamespace(now=now)
    for name in sorted(public - {"close", "listening", "subscribe"}):
        holds.clear()
        outcome(CALLS[name], queue)
        assert holds == [True], name


@pytest.mark.unmutated
def test_ctrl_c_in_a_loop_cannot_skip_releasing_the_lock() -> None:
    """Python handles signals where a loop jumps back, so the `with` block's cleanup must cover each jump.

    Python 3.12 to 3.14 compile some of these jumps without an exception handler.
    """
    for name, method in getmembers(JobQueue, isfunction):
        if "_lock" not in method.__code__.co_names:
            continue
        code = dis.Bytecode(method)
        handled = [range(entry.start, entry.end) for entry in code.exception_entries]
        for before, step in pairwise(code):
            # After POP_TOP, it's the jump from a `with` that has ended to the code below it.
            if step.opname == "JUMP_BACKWARD" and before.opname != "POP_TOP":
                assert any(step.offset in offsets for offsets in handled), (name, step.positions)


@pytest.mark.slow
@pytest.mark.parametrize("first", one_in(STRIDE, range(1, STRIDE + 1)))
@pytest.mark.parametrize("name", ALL_CALLS)
@pytest.mark.unmutated
def test_other_threads_can_use_the_queue_after_ctrl_c_at_any_step(name: str, first: int) -> None:
    def interrupt_at_each_step(_number: int) -> None:
        for step in count(first, STRIDE):
            with queue_that_must_stay_usable() as queue:
                if not is_struck(step, partial(ALL_CALLS[name], queue)):
                    return

    # In its own thread: an interrupt at the end of an `except` leaves its error in the thread's `exc_info`.
    run_together(1, interrupt_at_each_step)


def interrupt_each_call(times: int) -> None:
    """Interrupt each call with a real signal after a random delay. The test must pass wherever it arrives."""
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    sys.unraisablehook = lambda _: None  # a signal can arrive in a finalizer
    delays = random.Random(1)  # noqa: S311 - no secret

    def repeat(call: Call, queue: JobQueue) -> None:
        signal.setitimer(signal.ITIMER_REAL, delays.uniform(1e-5, 3e-4))
        for _ in range(300):
            outcome(call, queue)
        signal.setitimer(signal.ITIMER_REAL, 0)

    for call in [*ALL_CALLS.values()] * times:
        with queue_that_must_stay_usable() as queue:
            try:
                repeat(call, queue)
            except KeyboardInterrupt as error:
                sys.last_value = error  # as a notebook does, which keeps the call's frames alive


@pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="there is no timer that sends signals")
@pytest.mark.parametrize("times", [20, pytest.param(1000, marks=pytest.mark.long)])
@pytest.mark.unmutated
def test_other_threads_can_use_the_queue_after_real_signals(times: int) -> None:
    """Python versions handle signals at different places. This runs in a child, since pytest uses the timer."""
    child = multiprocessing.get_context("spawn").Process(target=interrupt_each_call, args=(times,), daemon=True)
    child.start()
    try:
        child.join()
    finally:
        child.kill()
    assert child.exitcode == 0


STEPS = 120
# All in strict order, because a repair starts a fair scheduler's turns again.
OPTIONS = {
    "defaults": {},
    "limits on waiting jobs": {"limits": Limits(6, max_queued_per_tenant=4, max_queued_per_band={"H": 2})},
    "a limit on running jobs": {"limits": Limits(max_running_per_tenant=1)},
    "a short memory": {"keep_finished": 2, "key_life_millis": 30},
}


class InterruptingClock(ManualClock):
    is_pressed = False

    def now(self):
        if self.is_pressed:
            self.is_pressed = False
            raise KeyboardInterrupt
        return super().now()


def random_call(draw, twin):
    """Return a method's name, its arguments and its options."""
    now = twin._time.now()
    request = {
        "priority": draw.choice([-1, 0, 1]),
        "tenant": draw.choice("AB"),
        "run_at_millis": now + draw.choice([0, 0, 20]),
        "deadline_millis": draw.choice([None, now + 40]),
    }
    calls = [
        ("submit", [draw.choice(["mail", "fax"])], request),
        ("submit_once", [draw.choice("xyz"), "mail"], {"tenant": request["tenant"]}),
        ("poll", ["A", 15], {}),
        ("poll", ["B", 60], {}),
        (draw.choice(["pause", "resume"]), ["fax"], {}),
    ]
    for job in twin.list_jobs(status="RUNNING", limit=2):
        report = draw.choice(["complete", "fail", "release"])
        calls.append((report, [job.id, f"{job.id}:{job.generation}"], {}))
    calls += [("cancel", [job.id], {}) for job in twin.list_jobs(status="PENDING", limit=1)]
    calls += [("retry_dead", [job.id], {}) for job in twin.list_jobs(status="DEAD", limit=1)]
    return draw.choice(calls)


def seen(queue):
    return (
        queue.list_jobs(),
        queue.next_up(STEPS),
        queue.waiting_until(STEPS),
        queue.dead_letters(),
        repr(queue),
    )


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("options", OPTIONS)
def test_a_repaired_queue_behaves_like_an_untouched_twin(options, seed):
    draw = random.Random(seed)  # noqa: S311 - no secret
    clock = InterruptingClock()
    queue = JobQueue(clock, RetryPolicy(2, 10, 10), **OPTIONS[options])
    twin = JobQueue(clock, RetryPolicy(2, 10, 10), **OPTIONS[options])

    for step in range(STEPS):
        clock.advance(draw.choice([0, 1, 10]))
        if step % 3 == 0:
            clock.is_pressed = True
            with pytest.raises(KeyboardInterrupt):
                queue.sweep()

        name, arguments, keywords = random_call(draw, twin)
        result = outcome(getattr(queue, name), *arguments, **keywords)
        expected = outcome(getattr(twin, name), *arguments, **keywords)
        assert repr(result) == repr(expected)
        assert seen(queue) == seen(twin)

    assert everything(queue, STEPS) == everything(twin, STEPS)


@pytest.mark.parametrize("report", ["complete", "fail"])
def test_a_second_ctrl_c_during_the_repair_keeps_the_order_in_which_jobs_ended(report):
    clock = InterruptingClock()
    queue = JobQueue(clock, RetryPolicy(max_attempts=1))
    queue.submit_many(["mail"] * 3)
    queue.poll_many("A", 1000, 3)
    for job_id in "J3", "J1", "J2":
        getattr(queue, report)(job_id, f"{job_id}:1")
        clock.advance(1)

    clock.is_pressed = True
    with pytest.raises(KeyboardInterrupt):
        queue.sweep()
    with (
        patch.object(queue._store, "_index_job", side_effect=KeyboardInterrupt),
        pytest.raises(KeyboardInterrupt),
    ):
        queue.sweep()

    queue.sweep()
    assert [job.id for job in queue._store.sample(3, also=())] == ["J2", "J1", "J3"]


@pytest.mark.parametrize(
    ("error", "is_freed"), [(KeyboardInterrupt(), True), (ValueError(), False), (None, False)]
)
def test_only_an_interrupt_frees_a_lock_that_a_call_has_left_behind(error, is_freed):
    """Python 3.14 can interrupt a call between taking the lock and the block that would release it."""
    lock = RLock()
    delivery = Delivery(JobQueue()._dispatcher, lock)
    lock.acquire()
    delivery.__exit__(None, error, None)
    assert is_held(lock) != is_freed
