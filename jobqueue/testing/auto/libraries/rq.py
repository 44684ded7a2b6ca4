"""Runs RQ jobs in the crash test, with a working `get_current_job()`.

With `auto`, a job that another job enqueues goes to the run's queue.

`trial.run` converts its arguments with `_convert_to_jobs`. No RQ worker runs: each attempt calls RQ's
`Job.perform` on a `_CurrentJob`. Here `RqJob` is RQ's class, and `Job` is the crash test's. A wrapper gets the
run's `Testbed`, the library's real function, and then the call's own arguments.

    auto                        `crash_test(auto=True)`, which watches libraries by itself
    step                        a call at which the crash test can inject a fault
    in_job()                    whether a job is calling, and not the test's own code
    testbed.abort_search        raises its error and ends the whole crash test, so it never returns
    testbed.report_unsupported  does the same with `auto`. It appends " at FILE:LINE" to its first argument,
                                which is why those texts end with a comma.
"""

import copy
import inspect
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import redis
import rq
from rq.job import Job as RqJob

from jobqueue.testing.auto.libraries import sub_tasks, task_failures
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.workers.attempt import in_job, running_attempt
from jobqueue.testing.workers.call_sites import called_through
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.run_queue import POLICY, Job
from jobqueue.worker.handler_calls import finished

_ERRORS = FaultErrors(
    on_error=redis.ConnectionError,
    on_lost_reply=redis.TimeoutError,
    either_way=(redis.ConnectionError, redis.TimeoutError),
)
# The attributes of a job that has dependencies, callbacks or repeats.
_UNSUPPORTED_ATTRIBUTES = (
    "_dependency_ids",
    "_success_callback_name",
    "_failure_callback_name",
    "repeats_left",
)


def install(hooks: Hooks) -> None:
    """Hook RQ's queues."""
    # In a version of RQ without this method the lookup raises, and that version then counts as unsupported.
    RqJob._execute  # noqa: B018, SLF001
    hooks.adapters.append(_convert_to_jobs)
    if hooks.auto:
        hooks.wrap(rq.Queue, "enqueue_job", _intercept_enqueue_job)
        hooks.wrap(rq.Queue, "schedule_job", _intercept_schedule_job)
        hooks.wrap(rq.Queue, "enqueue_many", _intercept_enqueue_many)


class _NoConnection:
    """A placeholder for the Redis connection of a job that was given as a plain function.

    Using the connection raises an error.
    """

    def __getattr__(self, name: str) -> Any:
        if name == "persist":  # older versions of `perform` call it
            return lambda _: None
        error = CrashTestError(
            "the job uses its RQ connection, but a plain function doesn't get one. Enqueue the function "
            "instead: trial.run(queue.enqueue(function))."
        )
        if Testbed.active is None:
            raise error
        return Testbed.active.abort_search(error)


@dataclass(slots=True)
class _SavedRecord:
    """An in-memory replacement for a job's record in Redis, which all the job's attempts share."""

    meta: dict[str, Any]


class _CurrentJob(RqJob):
    """The job object that RQ's `get_current_job()` returns during one attempt.

    The next attempt gets the `meta` that this one has saved.

    Attributes:
        saved: what `save_meta` writes to, and `refresh` reads.
        work: calls the job's function.
    """

    testbed: Testbed
    meta: dict[str, Any]
    saved: _SavedRecord
    work: Callable[[], object]

    def _execute(self) -> object:
        # This overrides the private method through which RQ's `perform` calls the job's function.
        return finished(self.work())

    def save_meta(self) -> None:
        with self.testbed.step("job.save_meta", f"job.save_meta({self.meta})", _ERRORS) as line:
            line.changed = True
            self.saved.meta = copy.deepcopy(self.meta)

    def save(self, *_: Any, **__: Any) -> None:
        self.save_meta()

    def refresh(self) -> None:
        self.meta = copy.deepcopy(self.saved.meta)

    def get_meta(self, refresh: bool = True) -> dict[str, Any]:  # noqa: FBT001, FBT002 - RQ's signature
        if refresh:
            self.refresh()
        return self.meta


def _perform_as_current_job(
    testbed: Testbed, job: Any, saved: _SavedRecord, work: Callable[[], object]
) -> object:
    """Call `work` through RQ's `Job.perform`, so that `get_current_job()` returns a copy of `job`."""
    # Skip `__init__`, and copy the real job's attributes instead.
    current_job: Any = _CurrentJob.__new__(_CurrentJob)
    vars(current_job).update(vars(job), testbed=testbed, saved=saved, work=work)
    current_job.refresh()
    return current_job.perform()


def _convert_to_jobs(testbed: Testbed, job: Any, number: int) -> list[Job] | None:
    """Convert an RQ job or a plain function to a list with one `Job`.

    Return None for any other argument.
    """
    if isinstance(job, RqJob):
        return [_convert_rq_job(testbed, job)]
    if not callable(job) or isinstance(job, dict):  # a Celery signature is a callable dict
        return None
    stand_in = RqJob(f"job-{number}", _NoConnection())  # type: ignore[arg-type]
    saved = _SavedRecord(meta={})
    return [Job(type="job", payload="", work=lambda *_: _perform_as_current_job(testbed, stand_in, saved, job))]


def _convert_rq_job(testbed: Testbed, job: Any, delay_millis: int = 0) -> Job:
    """Convert an RQ job to the crash test's `Job`."""
    if any(getattr(job, name, None) for name in _UNSUPPORTED_ATTRIBUTES):
        testbed.abort_search(
            CrashTestError(
                "the test doesn't support RQ's dependencies, callbacks or repeats. Test each job on its own."
            )
        )
    queued = _QueuedJob(testbed, job)
    return Job(
        type="job",
        payload="",
        work=lambda *_: queued.run_attempt(),
        name=queued.name,
        delay_millis=delay_millis,
        max_attempts=POLICY.max_attempts,
        call=job.data,
    )


class _QueuedJob:
    """One RQ job across all its attempts.

    RQ retries a job after an error, and when the job returns `rq.Retry`.
    """

    def __init__(self, testbed: Testbed, job: Any) -> None:
        self.name = job.func_name.rpartition(".")[2]
        self._testbed = testbed
        self._job = job
        self._pickled_call = job.data
        self._saved = _SavedRecord(copy.deepcopy(job.meta))
        self._max_retries_after_errors = job.retries_left or 0
        self._times_returned_retry = 0

    def run_attempt(self) -> object:
        """Run the RQ job once, and raise `Retry` if RQ would retry it."""
        job = self._job
        try:
            result = _perform_as_current_job(self._testbed, job, self._saved, self._call_function)
        except Exception as error:
            if not job.retries_left:  # `give_up` always raises, and decides what this means for the verdict
                task_failures.give_up(
                    self._testbed, "RQ", self.name, error, retries=self._max_retries_after_errors
                )
            seconds = job.get_retry_interval()
            job.retries_left -= 1
            raise task_failures.Retry(seconds, reason=error) from error
        if isinstance(result, rq.Retry):
            self._handle_returned_retry(result)
        return result

    def _call_function(self) -> object:
        job = self._job
        job.data = self._pickled_call  # so each attempt unpacks its own copy of the arguments
        return job.func(*job.args, **job.kwargs)

    def _handle_returned_retry(self, retry: Any) -> None:
        """Raise `Retry` for a job that has returned `rq.Retry`.

        If the job has no retries left after a fault, mark the run as unsafe instead.
        """
        if self._times_returned_retry < retry.max:
            # The last interval repeats if there are more retries than intervals.
            seconds = retry.intervals[min(self._times_returned_retry, len(retry.intervals) - 1)]
            self._times_returned_retry += 1
            raise task_failures.Retry(seconds, reason=None)
        # The result of a worker that has lost its lease counts for nothing, so it can't make the run unsafe.
        attempts = self._testbed.delivery.live
        if self._testbed.has_faults and attempts.has_lease(running_attempt.get()):
            self._testbed.mark_unsafe(
                f"{self.name} returns Retry again and again, until its retries are used up."
            )


# -- what a running job enqueues -----------------------------------------------------------------------------


def _intercept_enqueue_job(
    testbed: Testbed, real: Callable[..., Any], queue: Any, job: Any, *args: Any, **options: Any
) -> Any:
    """Replace `Queue.enqueue_job`, to send a running job's sub-task to the run's queue."""
    if not in_job():
        return real(queue, job, *args, **options)
    delay_millis = 0
    return _submit_sub_task(testbed, job, delay_millis, *args, **options)


def _intercept_schedule_job(
    testbed: Testbed, real: Callable[..., Any], queue: Any, job: Any, datetime: Any, *args: Any, **options: Any
) -> Any:
    """Replace `Queue.schedule_job`, to send a running job's delayed sub-task to the run's queue.

    `datetime` is the time at which the sub-task is due.
    """
    if not in_job():
        return real(queue, job, datetime, *args, **options)
    seconds = datetime.timestamp() - time.time()
    # `enqueue_in` has added its delay to the real clock, but `time.time()` is ahead by the simulated time.
    if called_through(inspect.currentframe(), ("rq.queue.enqueue_in",)):
        seconds += testbed.delivery.now() / 1000
    return _submit_sub_task(testbed, job, round(seconds) * 1000, *args, **options)


def _submit_sub_task(
    testbed: Testbed, job: Any, delay_millis: int, pipeline: Any = None, *_: Any, **options: Any
) -> Any:
    """Submit an RQ job that a running job has enqueued to the run's queue, as a step."""
    if pipeline is not None or options.get("unique"):
        testbed.report_unsupported(
            "the job enqueues with a pipeline or unique=True, which the test doesn't support,"
        )
    converted = _convert_rq_job(testbed, job, delay_millis)
    sub_tasks.submit(testbed, converted, sub_tasks.words_of(converted.name, job.args, job.kwargs), _ERRORS)
    return job


def _intercept_enqueue_many(testbed: Testbed, real: Callable[..., Any], *args: Any, **options: Any) -> Any:
    if in_job():
        testbed.report_unsupported(
            "the job calls enqueue_many, which the test doesn't support,", "Enqueue the jobs one by one."
        )
    return real(*args, **options)
