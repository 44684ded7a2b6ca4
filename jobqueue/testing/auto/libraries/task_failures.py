"""Ends an attempt at a Celery or RQ task that has failed, as the task's own queue would.

If that queue would retry the task, its hooks raise `Retry`. Otherwise they call `give_up`, which also decides
what the failure means for the verdict:

    it fails without any fault             there is no verdict; without `auto`, only a warning
    it fails on an error that we injected  no harm by itself, unless its `except` block is broken
    it has used up its retries             unsafe: something that an earlier attempt left makes it fail
    it fails for another reason            with `auto`, a warning
"""

from typing import NoReturn

from jobqueue import PermanentError, RetryAfter
from jobqueue.arguments import error_text
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import NO_RETRY, CrashTestError
from jobqueue.testing.workers.attempt import Attempt, running_attempt
from jobqueue.testing.workers.error_handling import handler_bug_in, line_of


class Retry(RetryAfter):
    """Raised when a task asks its queue for a retry in `seconds`.

    `reason` is the task's error, if it has one.
    """

    def __init__(self, seconds: float, reason: object) -> None:
        super().__init__(seconds * 1000.0)
        self._reason = reason
        self.__cause__ = reason if isinstance(reason, BaseException) else None

    def __str__(self) -> str:
        delay = f"in {self.millis / 1000:g} s"
        return f"{delay}, after {error_text(self._reason)}" if self._reason else delay


def give_up(testbed: Testbed, queue: str, name: str, error: BaseException, *, retries: int = 0) -> NoReturn:
    """End an attempt whose error Celery or RQ wouldn't retry, and record whether that makes the run unsafe.

    Args:
        testbed: the run's testbed.
        queue: "Celery" or "RQ".
        name: the task's name.
        error: its last error.
        retries: how many retries it has used up, if that is why there is no further one.
    """
    attempt = running_attempt.get()
    if not testbed.has_faults:
        _handle_failure_without_fault(testbed, name, error)
    elif attempt is not None and name not in testbed.findings.task_errors:
        if testbed.delivery.live.has_lease(attempt):  # a zombie's failure counts for nothing
            _judge_failure_after_fault(testbed, attempt, name, error, retries)
        if testbed.auto and attempt.got_injected_error and not testbed.story.harm:
            # Raising the error itself makes the run's queue retry it. Otherwise every job without automatic
            # retries would be unsafe, and its real bugs would stay hidden.
            testbed.findings.note(
                f"{queue} wouldn't retry {name} after some of the injected errors. The test ran the task "
                "again anyway, as if you had retried it by hand."
            )
            raise error
    raise PermanentError(f"{queue} {NO_RETRY} {error_text(error)}") from error


def _handle_failure_without_fault(testbed: Testbed, name: str, error: BaseException) -> None:
    """Handle a task that fails although no fault was injected.

    With `crash_test(auto=True)`, abort the crash test. Otherwise only warn.
    """
    problem = CrashTestError(f"{name} fails without any fault: {error_text(error)}")
    problem.__cause__ = error
    if testbed.auto:
        testbed.abort_search(problem)
    testbed.findings.task_errors[name] = problem
    testbed.findings.warn(
        f"{problem}, at {line_of(error)}. Check that you meant to test a failing task.", about=name
    )


def _judge_failure_after_fault(
    testbed: Testbed, attempt: Attempt, name: str, error: BaseException, retries: int
) -> None:
    """Mark the run as unsafe, or warn, when a task ends as failed after a fault."""
    if attempt.got_injected_error:
        _report_bug_in_except_block(testbed, attempt, error)
        return

    cause = f"{error_text(error)}, at {line_of(error)}"
    is_deliberate = type(error).__name__ == "Reject"  # with which a Celery task drops its message
    if retries:
        testbed.mark_unsafe(
            f"{name} fails again and again until its retries are used up: {cause}. Make a retry recognize what "
            "an earlier attempt has done. If a dead worker's lock blocks the retries, keep retrying until "
            "that lock has expired."
        )
    elif testbed.auto and not is_deliberate:
        testbed.findings.warn(
            f"After some faults, {name} ends as failed, with {cause}. The test compared only the task's "
            "effects. Make a second delivery recognize what the first delivery has done.",
            about=name,
        )


def _report_bug_in_except_block(testbed: Testbed, attempt: Attempt, error: BaseException) -> None:
    """Mark the run as unsafe, or warn, if the error came from a bug in an `except` or `finally` block."""
    bug = handler_bug_in(error, attempt)
    if bug is None:
        return
    if bug.is_certain and testbed.auto:
        testbed.mark_unsafe(
            f"{bug.words} As a result, the rest of that except or finally block never runs, and the task ends "
            "as failed."
        )
    else:
        testbed.findings.warn(
            f"{bug.words} The task ends as failed. Check that this is what you intend.", about=line_of(error)
        )
