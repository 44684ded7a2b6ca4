"""Checks that need thousands of calls, which workloads.py makes in the answer's process."""

from collections.abc import Callable, Iterable
from typing import Any

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check, extend_check
from exercises.grader.wire import Handle
from exercises.harness.queues.queue_driver import TOKEN_AGAIN, QueueDriver

WORKLOADS = "exercises.harness.queues.workloads"


def result_of(case: Case, run: Handle, words: str, expected: str) -> Any:
    """Run a `LongRun` batch by batch until it ends, and return its result.

    The trace becomes a single step with the text `words`.
    """
    while True:
        case.retell(())
        if ended := case.call(words, run, "go_on", expected=expected):
            case.replace_last(f"{words} -> {ended[0]}")
            return ended[0]


def with_many_leases(
    checks: Iterable[Check], name: str, new_queue: Callable[[Case], QueueDriver]
) -> tuple[Check, ...]:
    """Return the checks, with a test for repeated tokens appended to the check called `name`.

    `new_queue` creates a queue that has no backoff, and on which no job dies.
    """

    def require_unique_tokens(case: Case) -> None:
        script = case.trace
        queue = new_queue(case)
        run = case.make(f"{WORKLOADS}.ManyLeases", queue.object, library=True)

        words = "on a new queue, A polls and fails jobs many times"
        case.is_cut = True  # the check's description is about its script
        if repeated := result_of(case, run, words, expected="a new token for each lease"):
            token, *leases = repeated
            case.retell((words, *(f"lease {number:,}, of {job} -> token {token!r}" for number, job in leases)))
            case.broken(
                "a token that was never given before", f"token {token!r} again", f"{TOKEN_AGAIN}, later"
            )
        case.is_cut = False
        case.retell(script)

    return extend_check(checks, name, require_unique_tokens)
