"""RQ: `get_current_job()` works, and with `auto` a job that another job enqueues goes to the run's queue.

`trial.run` converts its arguments with `_jobs_of`. No RQ worker runs: each attempt calls RQ's `Job.perform`
on a `_CurrentJob`. Here `RqJob` is RQ's class, and `Job` is the crash test's. A wrapper gets the run's
`World`, the library's real function, and then the call's own arguments.
"""

import copy
import inspect
import time
from collections.abc import Callable
from typing import Any

import redis
import rq
from rq.job import Job as RqJob

from jobqueue.handler_calls import finished
from jobqueue.testing.libraries import sub_tasks
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World, is_plumbing
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.workers.attempt import owner
from jobqueue.testing.workers.delivery import POLICY, Job

_ERRORS = redis.ConnectionError, redis.TimeoutError
# The attributes of a job that has dependencies, callbacks or repeats.
_NOT_FOLLOWED = ("_dependency_ids", "_success_callback_name", "_failure_callback_name", "repeats_left")


def install(hooks: Hooks) -> None:
    """Hook RQ's queues."""
    RqJob._execute  # noqa: B018, SLF001 - a version without it is refused
    hooks.adapters.append(_jobs_of)
    if hooks.auto:
        hooks.wrap(rq.Queue, "enqueue_job", _enqueue)
        hooks.wrap(rq.Queue, "schedule_job", _schedule)
        hooks.wrap(rq.Queue, "enqueue_many", _enqueue_many)


class _NoConnection:
    """Stands in for the Redis connection of a job given as a plain function; using it is an error."""

    def __getattr__(self, name: str) -> Any:
        if name == "persist":  # older versions of `perform` call it
            return lambda _: None
        error = CrashTestError(
            "the job uses its RQ connection. Give it one: trial.run(queue.enqueue(function))."
        )
        if World.active is None:
            raise error
        return World.active.refuse(error)


class _CurrentJob(RqJob):
    """What `get_current_job()` returns in one attempt. The next attempt gets the `meta` that it has saved.

    Attributes:
        saved: stands in for the job's record in Redis. All attempts share it, and its only key is "meta".
        work: calls the job's function.
    """

    world: World
    meta: dict[str, Any]
    saved: dict[str, Any]
    work: Callable[[], object]

    def _execute(self) -> object:
        # This overrides the private method through which RQ's `perform` calls the job's function.
        return finished(self.work())

    def save_meta(self) -> None:
        with self.world.step("job.save_meta", f"job.save_meta({self.meta})", _ERRORS) as line:
            line.changed = True
            self.saved["meta"] = copy.deepcopy(self.meta)

    def save(self, *_: Any, **__: Any) -> None:
        self.save_meta()

    def refresh(self) -> None:
        self.meta = copy.deepcopy(self.saved["meta"])

    def get_meta(self, refresh: bool = True) -> dict[str, Any]:  # noqa: FBT001, FBT002 - RQ's signature
        if refresh:
            self.refresh()
        return self.meta


def _perform(world: World, job: Any, saved: dict[str, Any], work: Callable[[], object]) -> object:
    """Do `work` through RQ's `perform`, so that `get_current_job()` returns a copy of `job` meanwhile."""
    # Skip `__init__`, and copy the real job's attributes instead.
    current_job: Any = _CurrentJob.__new__(_CurrentJob)
    vars(current_job).update(vars(job), world=world, saved=saved, work=work)
    current_job.refresh()
    return current_job.perform()


def _jobs_of(world: World, job: Any, number: int) -> list[Job] | None:
    """Convert an RQ job or a plain function to a `Job`; None for anything else."""
    if isinstance(job, RqJob):
        return [_from_rq_job(world, job)]
    if not callable(job) or isinstance(job, dict):  # a Celery signature is a callable dict
        return None
    stand_in = RqJob(f"job-{number}", _NoConnection())  # type: ignore[arg-type]
    saved: dict[str, Any] = {"meta": {}}
    return [Job(type="job", payload="", work=lambda *_: _perform(world, stand_in, saved, job))]


def _from_rq_job(world: World, job: Any, delay_millis: int = 0) -> Job:
    """Convert an RQ job to the crash test's `Job`, which is retried as the job's `Retry` says."""
    if any(getattr(job, name, None) for name in _NOT_FOLLOWED):
        world.refuse(
            CrashTestError("RQ's dependencies, callbacks and repeats aren't followed. Test each job alone.")
        )
    name = job.func_name.rpartition(".")[2]
    data = job.data
    saved = {"meta": copy.deepcopy(job.meta)}
    retries = job.retries_left or 0
    returned_retries = 0  # how often the job has asked for a retry by returning `Retry`

    def work() -> object:
        job.data = data  # so each attempt unpacks its own copy of the arguments
        return job.func(*job.args, **job.kwargs)

    def deliver(*_: object) -> object:
        """Make one attempt. RQ retries after an error, and also when the function returns `Retry`."""
        nonlocal returned_retries
        try:
            result = _perform(world, job, saved, work)
        except Exception as error:
            if not job.retries_left:
                sub_tasks.give_up(world, "RQ", name, error, retries=retries)
            seconds = job.get_retry_interval()
            job.retries_left -= 1
            raise sub_tasks.Retry(seconds, error) from error

        if not isinstance(result, rq.Retry):
            return result
        if returned_retries < result.max:
            # The last interval repeats if there are more retries than intervals.
            seconds = result.intervals[min(returned_retries, len(result.intervals) - 1)]
            returned_retries += 1
            raise sub_tasks.Retry(seconds, None)
        if world.delivery.story.plan and world.delivery.has_lease(owner.get()):
            world.condemn(f"{name} returns Retry again and again, until its retries are used up.")
        return result

    return Job(
        type="job",
        payload="",
        work=deliver,
        name=name,
        delay_millis=delay_millis,
        max_attempts=POLICY.max_attempts,
        call=job.data,
    )


def _enqueue(world: World, real: Callable[..., Any], queue: Any, job: Any, *args: Any, **options: Any) -> Any:
    if owner.get() is None:
        return real(queue, job, *args, **options)
    return _submit(world, job, 0, *args, **options)


def _schedule(
    world: World, real: Callable[..., Any], queue: Any, job: Any, datetime: Any, *args: Any, **options: Any
) -> Any:
    if owner.get() is None:
        return real(queue, job, datetime, *args, **options)
    seconds = datetime.timestamp() - time.time()
    if is_plumbing(inspect.currentframe(), ("rq.queue.enqueue_in",)):  # it has read the real clock
        seconds += world.delivery.now() / 1000
    return _submit(world, job, round(seconds) * 1000, *args, **options)


def _submit(world: World, job: Any, delay_millis: int, pipeline: Any = None, *_: Any, **options: Any) -> Any:
    """Give an RQ job that a running job enqueues to the run's queue, as a step."""
    if pipeline is not None or options.get("unique"):
        world.unsupported("the job enqueues with a pipeline or unique=True, which isn't followed,")
    ours = _from_rq_job(world, job, delay_millis)
    sub_tasks.submit(world, ours, sub_tasks.words_of(ours.name, job.args, job.kwargs), _ERRORS)
    return job


def _enqueue_many(world: World, real: Callable[..., Any], *args: Any, **options: Any) -> Any:
    if owner.get() is not None:
        world.unsupported("the job calls enqueue_many, which isn't followed,", "Enqueue the jobs one by one.")
    return real(*args, **options)
