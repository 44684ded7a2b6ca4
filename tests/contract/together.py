"""Helpers that start threads at the same time, or interrupt a call at an exact step."""

from __future__ import annotations

import dis
import sys
import threading
from typing import TYPE_CHECKING, Any

from tests.patience import PATIENCE

if TYPE_CHECKING:
    from collections.abc import Callable


def run_together(threads: int, work: Callable[[int], Any], timeout: float = PATIENCE) -> list[Any]:
    """Run `work(0)`, `work(1)`, ... in threads that meet at a barrier first, and return their results.

    The threads are daemons and are joined with a timeout, so that a deadlock fails the test, not the run.

    Raises:
        AssertionError: a thread is still running after `timeout` seconds.
        BaseException: whatever the first thread that failed raised.
    """
    barrier = threading.Barrier(threads)
    results: list[Any] = [None] * threads
    failures: list[BaseException] = []

    def run(number: int) -> None:
        try:
            barrier.wait(timeout)
            results[number] = work(number)
        except BaseException as failure:  # carried over to the thread that runs the test
            failures.append(failure)

    started = [threading.Thread(target=run, args=(number,), daemon=True) for number in range(threads)]
    for thread in started:
        thread.start()
    for thread in started:
        thread.join(timeout)
    assert not any(thread.is_alive() for thread in started), "a thread hangs: deadlock"
    if failures:
        raise failures[0]
    return results


def run_interrupted(
    step: int,
    work: Callable[[], Any],
    intruder: Callable[[], Any],
    *,
    by: str = "line",
    since: Callable[[], Any] = lambda: True,
    patience: float = 0.01,
) -> list[Any] | None:
    """Pause `work` at the given step, run `intruder` in another thread, and return both results.

    Trying step 1, 2, 3, ... until None is returned forces a thread switch at every step, which a stress
    test can't promise. If the intruder blocks on a lock that `work` holds, `work` continues.

    Args:
        step: which step, counted from 1.
        work: what this thread does.
        intruder: what the other thread does.
        by: "line" counts lines, "opcode" bytecode instructions.
        since: steps count once this is true.
        patience: seconds after which the intruder is assumed to be blocked.

    Returns:
        The two results, or None if `work` has fewer steps; then the intruder has not run.
    """
    results: list[Any] = []
    other = threading.Thread(target=lambda: results.append(intruder()), daemon=True)
    steps_left = step

    def trace(frame, what: str, _arg: object):
        nonlocal steps_left
        frame.f_trace_opcodes = by == "opcode"
        if what == by and since():
            steps_left -= 1
            if steps_left == 0:
                other.start()
                other.join(patience)
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        result = work()
    finally:
        sys.settrace(before)
    if steps_left > 0:
        return None
    other.join(20)
    assert not other.is_alive(), "the other thread hangs: deadlock"
    assert results, "the other thread raised"
    return [result, *results]


def is_struck(step: int, work: Callable[[], Any]) -> bool:
    """Run `work`, and raise KeyboardInterrupt at bytecode instruction number `step` inside `jobqueue`.

    Return whether it was interrupted, which is False if it has fewer instructions.
    """
    steps_left = step

    def trace(frame, what: str, _arg: object):
        nonlocal steps_left
        if not frame.f_globals.get("__name__", "").startswith("jobqueue"):
            return None
        frame.f_trace_opcodes, frame.f_trace_lines = True, False
        if what == "opcode" and dis.opname[frame.f_code.co_code[frame.f_lasti]] in {"NOP", "NOT_TAKEN"}:
            return trace  # no signal is handled at these, so the compiler can leave them outside of a `with`
        steps_left -= what == "opcode"
        if not steps_left:
            sys.settrace(None)
            raise KeyboardInterrupt
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        work()
    except KeyboardInterrupt:
        return True
    finally:
        sys.settrace(before)
    return False
