"""Runs a Celery task as a worker would, and sends its messages to the run's queue instead of a broker.

1. A `Message` arrives: from the test's `trial.run(task.s(17))` in `_convert_signature_to_jobs`, or from a
   running task in `_intercept_send_task`. `_QueuedTask` turns the message into a job.
2. Each attempt at that job calls `_QueuedTask.run_attempt`, which runs Celery's own tracer. The tracer calls
   the task, its handlers and signals, and sends the next task of a chain.
3. If the task calls `self.retry()`, `_intercept_apply_async` catches that message, and the same job is retried
   with it.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply. Each wrapper
here gets the run's `Testbed`, Celery's real function, and then the call's own arguments.

    step     a job's call at which a fault can be injected; `testbed.step` makes one, and can raise that fault
    auto     `crash_test(auto=True)`: sub-tasks, chains and groups run too; without it, a message is really sent
    effect   a lasting change, which is compared with those of a run without faults
    story    the record of one run; its `plan` says which faults it gets
    zombie   an attempt that goes on after its lease has expired and a later attempt has begun

`testbed.findings` collects the report's notes and warnings. With `auto`, `report_unsupported` raises and ends
the test.
"""

import inspect
import logging
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

from celery import Celery, Signature, Task, chord, states, uuid
from celery.app import autoretry
from celery.app import trace as tracing
from celery.app.utils import Settings
from celery.exceptions import Reject, TaskPredicate
from kombu import serialization
from kombu.exceptions import OperationalError

from jobqueue.testing.auto.flattening import flat
from jobqueue.testing.auto.libraries import celery_handlers, sub_tasks, task_failures
from jobqueue.testing.auto.libraries.celery_messages import Message
from jobqueue.testing.outside.effects import Effect
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import CRASH, CrashTestError, faults_of
from jobqueue.testing.workers.attempt import Attempt, calls_are_steps, in_job, running_attempt
from jobqueue.testing.workers.call_sites import users_line
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.run_queue import POLICY, Job

_ERRORS = FaultErrors.both(OperationalError)
_REQUEUE_SECONDS = 1  # without a delay, no time would pass and no lock would ever expire
_HANDLER_FAILED = "handler failed"  # a state of our own: a worker only logs an error of, say, `on_success`


@dataclass(slots=True)
class _RunningTask:
    """The message of the running attempt, and whether its task has asked for a retry.

    Attributes:
        has_called_retry: whether it has called `self.retry()`.
        retry_message: the message which that call has sent. It sends none if the retries are used up.
    """

    message: Message
    has_called_retry: bool = False
    retry_message: Message | None = None


class _TaskResult(NamedTuple):
    """A task's final Celery state, such as "SUCCESS", and its return value or exception."""

    state: str
    value: Any


_running_task: ContextVar[_RunningTask | None] = ContextVar("running_task", default=None)
"""The task that the current attempt is running; None in the test itself."""

_first_jobs: ContextVar[list[Job] | None] = ContextVar("first_jobs", default=None)
"""While `trial.run` starts a chain or a group: the jobs that Celery sends for it."""


def install(hooks: Hooks) -> None:
    """Hook the Celery functions that send, retry and run tasks."""
    hooks.wrap(Task, "retry", _intercept_retry)
    hooks.wrap(Task, "apply_async", _intercept_apply_async)
    hooks.wrap(Celery, "send_task", _intercept_send_task)
    hooks.wrap(autoretry, "get_exponential_backoff_interval", _get_backoff_without_jitter)
    # Otherwise Celery would log a traceback in each run in which a task fails.
    hooks.replace(logging.getLogger("celery.app.trace"), "disabled", value=True)
    hooks.wrap(tracing, "build_tracer", partial(_intercept_build_tracer, hooks))
    hooks.adapters.append(_convert_signature_to_jobs)
    if hooks.auto:
        hooks.wrap(chord, "run", _reject_chord)
        hooks.wrap(Task, "update_state", lambda *_, **__: None)
        hooks.replace(Settings, "task_always_eager", property(_is_eager))


# -- running a task ------------------------------------------------------------------------------------------


class _QueuedTask:
    """One call of a Celery task, across all its attempts.

    A retry replaces the stored message.
    """

    def __init__(self, testbed: Testbed, message: Message) -> None:
        self._testbed = testbed
        self._message = message
        self._attempts: list[Attempt | None] = []  # one for each delivery so far, oldest first

    def build_job(self) -> Job:
        """Build the crash test's `Job` that runs this Celery task."""
        message = self._message
        return Job(
            type="job",
            payload="",
            work=lambda *_: self.run_attempt(),
            name=message.task.name.rpartition(".")[2],
            delay_millis=round(message.delay_seconds(self._testbed) * 1000),
            max_attempts=POLICY.max_attempts,
            call=(message.task.name, list(message.args), message.kwargs),
        )

    def run_attempt(self) -> object:
        """Run the task once, as a Celery worker would.

        The task is delivered again only after a retry or a requeue.
        """
        testbed = self._testbed
        message = self._message
        attempt = running_attempt.get()
        self._attempts.append(attempt)
        _note_if_crash_loses_task(testbed, message.task)

        running = _RunningTask(message)
        _running_task.set(running)  # each attempt has its own context, so a zombie keeps its own value
        state, value = _run_task_as_worker(testbed, message, deliveries=len(self._attempts))

        if (retry := running.retry_message) is not None and state != _HANDLER_FAILED:
            is_zombie = attempt is not self._attempts[-1]
            if not is_zombie:  # the queue rejects a zombie's report, so its message mustn't count either
                self._message = replace(retry, task=message.task)
            # Celery's `Retry` exception has the error that caused it in `exc`.
            reason = None if state == states.SUCCESS else getattr(value, "exc", None)
            raise task_failures.Retry(retry.delay_seconds(testbed), reason)
        if state == states.REJECTED and value.requeue:
            raise task_failures.Retry(_REQUEUE_SECONDS, value)
        if state in {states.FAILURE, states.REJECTED, states.RETRY}:
            used_up = message.retries if running.has_called_retry else 0
            # This always raises. Usually the job becomes a dead letter, but with `auto` an error that the crash
            # test has injected is retried.
            task_failures.give_up(testbed, "Celery", message.task.name, value, retries=used_up)
        return value if state == states.SUCCESS else None


def _note_if_crash_loses_task(testbed: Testbed, task: Any) -> None:
    """Add a note to the report if the task's settings would make Celery lose it in a crash.

    Only a run with a crash adds the note.
    """
    lacking = [name for name in ("acks_late", "reject_on_worker_lost") if not getattr(task, name)]
    if lacking and CRASH in faults_of(testbed.story.plan):
        testbed.findings.note(
            f"The test assumes that {task.name} is delivered again after a crash, but the task doesn't set "
            f'{" or ".join(lacking)}. See "My job vanished" in docs/other-queues.md.'
        )


def _run_task_as_worker(testbed: Testbed, message: Message, deliveries: int) -> _TaskResult:
    """Run a message's task with Celery's `build_tracer`, as a worker does, and return its result."""
    if testbed.auto:
        message = _copy_through_serializer(message)
    task = message.task
    # "Eager" only keeps the tracer from storing results. The task's own request says that it isn't.
    trace = tracing.build_tracer(task.name, task, app=task.app, eager=True)
    try:
        result, failure, *_ = trace(message.task_id, message.args, message.kwargs, message.request(deliveries))
    except Reject as reject:
        return _TaskResult(states.REJECTED, reject)
    except Exception as error:
        # The tracer returns the task's own errors. This one is from a handler, or from sending a message.
        next_task_not_sent = message.has_next_task and isinstance(error, OperationalError)
        if testbed.has_faults and not next_task_not_sent:
            return _TaskResult(_HANDLER_FAILED, error)
        return _TaskResult(states.FAILURE, error)
    return _TaskResult(failure.state, failure.retval) if failure else _TaskResult(states.SUCCESS, result)


def _copy_through_serializer(message: Message) -> Message:
    """Return a copy of a message whose arguments were serialized and deserialized, as with a real broker."""
    serializer = message.options.get("serializer") or message.task.serializer
    content_type, encoding, data = serialization.dumps((message.args, message.kwargs), serializer)
    args, kwargs = serialization.loads(data, content_type, encoding, accept=[content_type])
    return replace(message, args=args, kwargs=kwargs)


def _intercept_build_tracer(
    hooks: Hooks, _testbed: Testbed, real: Callable[..., Any], name: str, task: Any, *args: Any, **options: Any
) -> Any:
    """Replace Celery's `build_tracer`, to wrap the task's handlers before the task runs."""
    celery_handlers.watch(hooks, task.__class__, base=Task, deliberate=TaskPredicate)
    return real(name, task, *args, **options)


# -- sending messages ----------------------------------------------------------------------------------------


def _convert_signature_to_jobs(testbed: Testbed, signature: Any, number: int) -> list[Job] | None:
    """Convert a Celery signature to the `Job`s that it submits first.

    Return None if the argument isn't a signature.
    """
    if testbed.auto and isinstance(signature, Task):
        signature = signature.s()
    if not isinstance(signature, Signature):
        return None
    options = signature.options
    is_chain_or_group = bool(signature.subtask_type)
    if not testbed.auto and is_chain_or_group:
        raise CrashTestError("chains and groups run only with @crash_test(auto=True).")
    if is_chain_or_group:
        return _start_chain_or_group(signature)

    if not testbed.auto and (options.get("link") or options.get("link_error")):
        options = {**options, "link": None, "link_error": None}
        testbed.findings.warn(
            f"The tasks linked to {signature.task} ({users_line(inspect.currentframe())}) weren't tested. "
            "Links run only with @crash_test(auto=True)."
        )
    options = {"task_id": f"task-{number}", **options}
    message = Message(signature.type, signature.args, signature.kwargs, options)
    return [_QueuedTask(testbed, message).build_job()]


def _start_chain_or_group(chain_or_group: Any) -> list[Job]:
    """Start a Celery chain or group, and return a `Job` for each task that Celery sends immediately."""
    jobs: list[Job] = []
    token = _first_jobs.set(jobs)
    try:
        chain_or_group.clone().apply_async()
    finally:
        _first_jobs.reset(token)
    return jobs


def _intercept_retry(_testbed: Testbed, real: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    """Replace `Task.retry`, to record that the running task asked for a retry."""
    if running := _running_task.get():
        running.has_called_retry = True
    return real(*args, **kwargs)


def _intercept_apply_async(
    testbed: Testbed,
    real: Callable[..., Any],
    task: Any,
    args: Any = None,
    kwargs: Any = None,
    *rest: Any,
    **options: Any,
) -> Any:
    """Replace `Task.apply_async`, to capture the message with which a task retries itself.

    `_QueuedTask.run_attempt` then schedules the retry.
    """
    if running := _running_task.get():
        sent = Message(task, args or (), kwargs or {}, options)
        # `Task.retry` sends the same task id again, with a higher count of retries.
        if options.get("task_id") == running.message.task_id and sent.retries > running.message.retries:
            running.retry_message = sent
            return task.AsyncResult(sent.task_id)
    if not testbed.auto and calls_are_steps() and task.app.conf.task_always_eager:
        testbed.findings.warn(
            f"The job runs {task.name} eagerly, as a part of itself. To test it "
            "as a separate job, use @crash_test(auto=True)."
        )
    return real(task, args, kwargs, *rest, **options)


def _intercept_send_task(
    testbed: Testbed, real: Callable[..., Any], app: Any, name: str, *given: Any, **named: Any
) -> Any:
    """Replace `Celery.send_task`, which every message goes through, to make sending a step.

    With `crash_test(auto=True)`, a job's message goes to the run's queue instead of a broker.
    """
    positional_names = ("args", "kwargs", "countdown", "eta", "task_id")  # as in Celery's signature
    options = dict(zip(positional_names, given, strict=False)) | named
    args = options.pop("args", None)
    kwargs = options.pop("kwargs", None)
    call_text = sub_tasks.words_of(name.rpartition(".")[2], args, kwargs)
    first_jobs = _first_jobs.get()
    is_sent_by_the_test = not in_job() and first_jobs is None
    if not testbed.auto or is_sent_by_the_test:
        with testbed.step(f"submit {name}", call_text, _ERRORS):
            return real(app, name, *given, **named)

    if options.get("chord"):
        _reject_chord(testbed)
    options["task_id"] = options.get("task_id") or uuid()
    if (task := app.tasks.get(name)) is None:  # another program runs it, so the message is the effect
        with testbed.step(f"submit {name}", call_text, _ERRORS, subject=name) as line:
            testbed.record_effect(line, Effect(name, label="", fields=flat({"args": args, "kwargs": kwargs})))
    else:
        # Copied now, because the sender can change its own arguments later.
        message = _copy_through_serializer(Message(task, args or (), kwargs or {}, options))
        job = _QueuedTask(testbed, message).build_job()
        if first_jobs is None:
            sub_tasks.submit(testbed, job, call_text, _ERRORS)
        else:
            first_jobs.append(job)
    return app.AsyncResult(options["task_id"])


def _reject_chord(testbed: Testbed, *_: Any, **__: Any) -> None:
    testbed.report_unsupported(
        "a Celery chord starts",
        "The test can't run a chord, because chords need a result backend. Test its tasks one by one.",
    )


def _is_eager(settings: Any) -> bool:
    """Return Celery's `task_always_eager` setting, or False inside a job.

    Eager sub-tasks would hide race conditions.
    """
    return not in_job() and _first_jobs.get() is None and bool(settings["task_always_eager"])


def _get_backoff_without_jitter(_testbed: Testbed, real: Callable[..., Any], **options: Any) -> Any:
    """Return Celery's backoff delay without jitter, so that a repeated run behaves the same."""
    return real(**{**options, "full_jitter": False})
