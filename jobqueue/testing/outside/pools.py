"""Runs a job's thread pool work immediately in the job's own thread.

The work's calls are then steps. That's realistic only if the job waits for the work, so a job that doesn't wait
is rejected.

thread_guards.py and auto/libraries/thread_pool.py call `submit` in place of the pool's own.
trial.py calls `check` when the jobs have ended.
"""

import asyncio
import inspect
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import UnwatchedError
from jobqueue.testing.workers.attempt import Attempt, stepping_attempt
from jobqueue.testing.workers.call_sites import called_through, users_line

# The functions through which a job waits for a future.
_WAITING_FUNCTIONS = (
    *(f"concurrent.futures._base.{name}" for name in ("result", "exception", "wait", "as_completed")),
    "asyncio.futures.",
)


class Work(Future[Any]):
    """A `Future` for pool work that ran in the job's thread, which records whether the job waits for it.

    Attributes:
        where: the line that gave the work to the pool.
        ended_at: how many lines the story had when the work ended.
    """

    def __init__(self, testbed: Testbed, attempt: Attempt, pool: object) -> None:
        self.testbed = testbed
        self.attempt = attempt
        self.pool = pool
        self.where = users_line(inspect.currentframe())
        self.is_awaited = False
        self.ended_at = 0
        self._counts_waits = False  # off while the lock is taken for another reason
        super().__init__()

    @property
    def _condition(self) -> Any:
        # This property replaces a private attribute of `Future`, its lock. `wait` and `as_completed` call
        # no method of a future, but each way to wait takes this lock.
        if self._counts_waits and called_through(inspect.currentframe(), _WAITING_FUNCTIONS):
            self.awaited()
        return vars(self)["condition"]

    @_condition.setter
    def _condition(self, condition: Any) -> None:
        vars(self)["condition"] = condition

    def add_done_callback(self, fn: Callable[[Future[Any]], object]) -> None:
        """Add a callback to the future.

        This counts as waiting for the work only if asyncio adds the callback for an `await`.
        """
        self._counts_waits = called_through(inspect.currentframe(), _WAITING_FUNCTIONS)
        super().add_done_callback(fn)
        self._counts_waits = True

    def run(self, work: Callable[[], object]) -> None:
        """Call `work`, and store its result or exception in this future.

        As in a pool's thread, the call happens outside any event loop.
        """
        loop = asyncio._get_running_loop()  # noqa: SLF001 - exported
        asyncio._set_running_loop(None)  # noqa: SLF001 - exported
        try:
            self.set_result(work())
        except Exception as error:
            self.set_exception(error)
        finally:
            asyncio._set_running_loop(loop)  # noqa: SLF001 - exported
        self.ended_at = len(self.testbed.story.lines)
        self._counts_waits = True

    def awaited(self) -> None:
        """Record that the job has waited for this work.

        Warn if the job changed something before it waited, because a real pool could finish later.
        """
        if self.is_awaited:
            return
        self.is_awaited = True
        story = self.testbed.story
        if story.plan:
            return

        work_ended_at = max(work.ended_at for work in _get_submitted_work(self.testbed))
        early = [line for line in story.lines[work_ended_at:] if line.changed]
        if early:
            self.testbed.findings.warn(
                f"The job calls {early[0].name} ({early[0].where}) before it waits for the thread pool at "
                f"{self.where}. The test ran the pool's work first, but a real pool may finish later. Wait "
                "for the pool before you make that call."
            )


def submit(testbed: Testbed, pool: object, work: Callable[[], object], set_up: Callable[[], object]) -> Work:
    """Run one task of a thread pool immediately in the job's thread, and return its finished future.

    `set_up` is the pool's initializer, which runs once in each attempt.
    """
    attempt = stepping_attempt.get()
    assert attempt is not None  # noqa: S101 - only a job gets here
    future = Work(testbed, attempt, pool)
    is_first = not any(
        earlier.pool is pool and earlier.attempt is attempt for earlier in _get_submitted_work(testbed)
    )
    _get_submitted_work(testbed).append(future)
    if is_first:
        testbed.findings.pool_at = future.where
        testbed.findings.note(
            f"The thread pool's tasks ({future.where}) ran in the job's own thread, one after another, and "
            "used the job's connections. The test didn't try races between those tasks."
        )
        set_up()
    future.run(work)
    return future


def join(testbed: Testbed, pool: object) -> None:
    """Record that the running job has waited for all the work that it submitted to a pool."""
    for work in _get_submitted_work(testbed):
        if work.pool is pool and work.attempt is stepping_attempt.get():
            work.awaited()


def check(testbed: Testbed) -> None:
    """Raise `UnwatchedError` if, in a run without faults, a job completed without waiting for its pool."""
    if testbed.has_faults:
        return
    for work in _get_submitted_work(testbed):
        if not work.is_awaited and work.attempt.error is None:
            raise UnwatchedError(
                f"the job uses a thread pool at {work.where}, and doesn't wait for that work. If the worker "
                "crashed after reporting success, the work would be lost. Wait for the result, or submit the "
                "work as a separate job."
            )


def _get_submitted_work(testbed: Testbed) -> list[Work]:
    """Return the work that this run's jobs have given to pools."""
    return testbed.per_run("pools' work", list[Work])
