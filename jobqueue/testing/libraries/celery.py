"""Celery: a task runs through Celery's own tracer, as in a worker, and its messages go to the run's queue.

The tracer calls the task's class, its hooks and signals, and sends the next task of a chain. Nothing reaches a
broker or a result backend.

There are two ways in. `trial.run` turns a signature into jobs with `_jobs_of`, and a running task's own
messages arrive in `_send_task`. Either way a `_Message` becomes a job, and each attempt at it calls
`_deliver`. A wrapper gets the run's `World`, the library's real function, and then the call's own arguments.
"""

import inspect
import logging
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from celery import Celery, Signature, Task, chord, states, uuid
from celery.app import autoretry
from celery.app import trace as tracing
from celery.app.utils import Settings
from celery.exceptions import Reject, TaskPredicate
from kombu import serialization
from kombu.exceptions import OperationalError

from jobqueue.arguments import error_text
from jobqueue.testing.libraries import sub_tasks
from jobqueue.testing.outside.effects import Effect, flat
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import CRASH, ERROR, LOST_REPLY, CrashTestError, faults_of
from jobqueue.testing.workers.attempt import current, owner
from jobqueue.testing.workers.call_sites import users_line
from jobqueue.testing.workers.delivery import POLICY, Job
from jobqueue.testing.workers.error_handling import line_of

_ERRORS = OperationalError, OperationalError
_REQUEUE_SECONDS = 1  # without a delay, no time would pass and no lock would ever expire
_HOOK_FAILED = "hook failed"  # a state of our own: a worker only logs the error of a hook, such as `on_success`
_ON_ERROR = ("on_retry", "on_failure")
_TASK_HOOKS = ("before_start", "on_success", *_ON_ERROR, "after_return")

_delivering: ContextVar["_Message | None"] = ContextVar("delivering", default=None)
"""The message whose task is running."""

_collected: ContextVar[list[Job] | None] = ContextVar("collected", default=None)
"""While `trial.run` starts a chain or a group: the jobs that Celery sends for it."""


def install(hooks: Hooks) -> None:
    """Hook the ways in which a task sends a message."""
    hooks.wrap(Task, "retry", _retry)
    hooks.wrap(Task, "apply_async", _apply_async)
    hooks.wrap(Celery, "send_task", _send_task)
    hooks.wrap(autoretry, "get_exponential_backoff_interval", _without_jitter)
    hooks.replace(logging.getLogger("celery.app.trace"), "disabled", value=True)  # a traceback for each story
    hooks.wrap(tracing, "build_tracer", partial(_build_tracer, hooks))
    hooks.adapters.append(_jobs_of)
    if hooks.auto:
        hooks.wrap(chord, "run", _refuse_chord)
        hooks.wrap(Task, "update_state", lambda *_, **__: None)
        hooks.replace(Settings, "task_always_eager", property(_is_eager))


@dataclass
class _Message:
    """A task with its arguments and options, through all its deliveries.

    Attributes:
        task: Celery's `Task`.
        options: those of `apply_async`, such as "task_id", "countdown" and "retries".
        retry: the message that the task has sent in this delivery to retry itself.
        wants_retry: whether it has called `retry` in this delivery. If so, and the attribute `retry` is None,
            its retries are used up.
        deliveries: the attempts that have got this message.
    """

    world: World
    task: Any
    args: Any
    kwargs: Any
    options: dict[str, Any]
    retry: "_Message | None" = None
    wants_retry: bool = False
    deliveries: list[object] = field(default_factory=list)

    def job(self) -> Job:
        """Return the crash test's `Job` that delivers this message."""
        delay = round(self._delay_seconds() * 1000)
        name = self.task.name.rpartition(".")[2]
        return Job(
            type="job",
            payload="",
            work=lambda *_: self._deliver(),
            name=name,
            delay_millis=delay,
            max_attempts=POLICY.max_attempts,
            call=(self.task.name, list(self.args), self.kwargs),
        )

    def _deliver(self) -> object:
        """Run the task once, as a Celery worker would. It's delivered again only after a retry or a requeue."""
        self.deliveries.append(owner.get())
        self._note_settings()
        this_delivery = replace(self, retry=None)  # a copy: a zombie's delivery can be running too
        _delivering.set(this_delivery)
        state, value = self._trace()

        if (retry := this_delivery.retry) is not None and state != _HOOK_FAILED:
            if self.deliveries[-1] is owner.get():  # a zombie's retry is refused
                self.args = retry.args
                self.kwargs = retry.kwargs
                self.options = retry.options
            reason = None if state == states.SUCCESS else getattr(value, "exc", None)
            raise sub_tasks.Retry(retry._delay_seconds(), reason)  # noqa: SLF001
        if state == states.REJECTED and value.requeue:
            raise sub_tasks.Retry(_REQUEUE_SECONDS, value)
        if state in {states.FAILURE, states.REJECTED, states.RETRY}:
            used_up = this_delivery.options.get("retries", 0) if this_delivery.wants_retry else 0
            sub_tasks.give_up(self.world, "Celery", self.task.name, value, retries=used_up)
        return value if state == states.SUCCESS else None

    def _note_settings(self) -> None:
        """In a run with a crash, note if the task's settings would lose it instead of delivering it again."""
        lacking = [name for name in ("acks_late", "reject_on_worker_lost") if not getattr(self.task, name)]
        if lacking and CRASH in faults_of(self.world.delivery.story.plan):
            self.world.note(
                f"It assumes that {self.task.name} is delivered again after a crash, but the task doesn't set "
                f'{" or ".join(lacking)}. See "My job vanished" in the manual\'s other-queues.md.'
            )

    def _trace(self) -> tuple[str, Any]:
        """Run the task through Celery's tracer. Return its state, with its result or else its error."""
        args, kwargs = self._arguments()
        # "Eager" only keeps the tracer from storing results. The task's own request says that it isn't.
        trace = tracing.build_tracer(self.task.name, self.task, app=self.task.app, eager=True)
        try:
            result, info, *_ = trace(self.options["task_id"], args, kwargs, self._request())
        except Reject as reject:
            return states.REJECTED, reject
        except Exception as error:
            # The tracer returns the task's own errors. This one is from a hook, or from sending a message.
            has_next_task = self.options.get("chain") or self.options.get("link")
            next_task_not_sent = has_next_task and isinstance(error, OperationalError)
            if self.world.delivery.story.plan and not next_task_not_sent:
                return _HOOK_FAILED, error
            return states.FAILURE, error
        return (info.state, info.retval) if info else (states.SUCCESS, result)

    def _arguments(self) -> tuple[Any, Any]:
        """Return the arguments. With `auto` they are a fresh copy, as a broker would deliver."""
        if not self.world.auto:
            return self.args, self.kwargs
        serializer = self.options.get("serializer") or self.task.serializer
        kind, encoding, data = serialization.dumps((self.args, self.kwargs), serializer)
        args, kwargs = serialization.loads(data, kind, encoding, accept=[kind])
        return args, kwargs

    def _request(self) -> dict[str, Any]:
        """Return what the task sees as `self.request`."""
        options = self.options
        expected_deliveries = options.get("retries", 0) + 1  # any further one is a redelivery
        return {
            **{key: options.get(key) for key in ("root_id", "parent_id", "headers", "group_index")},
            "chain": list(options.get("chain") or ()),  # a copy: some versions take the next task out of it
            "callbacks": _as_list(options.get("link")),
            "errbacks": _as_list(options.get("link_error")),
            "id": options["task_id"],
            "task": self.task.name,
            "group": options.get("group_id"),
            "retries": options.get("retries", 0),
            "hostname": "crash-test",
            "delivery_info": {"redelivered": len(self.deliveries) > expected_deliveries},
        }

    def _delay_seconds(self) -> float:
        """Return how long the message waits before its delivery, from its countdown or its ETA."""
        if countdown := self.options.get("countdown"):
            return float(countdown)
        eta: Any = self.options.get("eta")
        if not hasattr(eta, "timestamp"):
            return 0
        seconds = eta.timestamp() - self.task.app.now().timestamp()
        if self.world.auto:  # the job has read the story's clock, and Celery reads the real one
            seconds -= self.world.delivery.now() / 1000
        return float(max(0, round(seconds)))


def _as_list(links: Any) -> Any:
    """Put a single signature, which is a dict, into a list. A list or None stays as it is."""
    return [links] if isinstance(links, dict) else links


def _jobs_of(world: World, signature: Any, number: int) -> list[Job] | None:
    """Convert a Celery signature to the `Job`s that it first submits; None if it isn't a signature."""
    if world.auto and isinstance(signature, Task):
        signature = signature.s()
    if not isinstance(signature, Signature):
        return None
    options = signature.options
    if not world.auto and signature.subtask_type:
        raise CrashTestError("chains and groups run only with @crash_test(auto=True).")
    if not world.auto and (options.get("link") or options.get("link_error")):
        options = {**options, "link": None, "link_error": None}
        world.warn(
            f"The tasks linked to {signature.task} ({users_line(inspect.currentframe())}) weren't tested. "
            "Links run only with @crash_test(auto=True)."
        )
    if not signature.subtask_type:
        options = {"task_id": f"task-{number}", **options}
        return [_Message(world, signature.type, signature.args, signature.kwargs, options).job()]

    # A chain or a group: let Celery work out which messages come first.
    jobs: list[Job] = []
    token = _collected.set(jobs)
    try:
        signature.clone().apply_async()
    finally:
        _collected.reset(token)
    return jobs


def _retry(_world: World, real: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    """Stand in for `Task.retry`: record that the running task asks for a retry."""
    if message := _delivering.get():
        message.wants_retry = True
    return real(*args, **kwargs)


def _build_tracer(
    hooks: Hooks, _world: World, real: Callable[..., Any], name: str, task: Any, *args: Any, **options: Any
) -> Any:
    """Stand in for Celery's `build_tracer`: first wrap the hooks that the task's class overrides."""
    for hook in _TASK_HOOKS:
        if getattr(task.__class__, hook, None) is not getattr(Task, hook, None):
            hooks.wrap(task.__class__, hook, partial(_task_hook, hook))
    return real(name, task, *args, **options)


def _task_hook(name: str, world: World, real: Callable[..., Any], task: Any, *args: Any, **kwargs: Any) -> Any:
    """Run a task hook such as `on_success`; warn or fail the run if it raises without an injected error."""
    story = world.delivery.story
    attempt = owner.get()
    start = len(story.lines)
    try:
        return real(task, *args, **kwargs)
    except Exception as error:
        is_our_doing = any(line.fault in {ERROR, LOST_REPLY} for line in story.lines[start:])
        if attempt is None or is_our_doing or isinstance(error, TaskPredicate):
            raise

        words = f"The hook {name} of {task.name} raises {error_text(error)}, at {line_of(error)}."
        broken = world.shared("hooks that always raise", set[object])
        if not story.plan:
            broken.add((task.name, name))
        if world.auto and name in _ON_ERROR and world.delivery.has_lease(attempt):
            world.condemn(f"{words} So the task's error handling never finishes.")
        world.warn(f"{words} Mend it, or replace what it uses with a fake.", about=f"{task.name}.{name}")
        # Without `auto`, the task goes on regardless. But a `before_start` that usually works can stop it.
        if world.auto or (name == "before_start" and (task.name, name) not in broken):
            raise
        return None


def _apply_async(
    world: World,
    real: Callable[..., Any],
    task: Any,
    args: Any = None,
    kwargs: Any = None,
    *rest: Any,
    **options: Any,
) -> Any:
    """Stand in for `apply_async`: capture a task's own retry, which `_deliver` then schedules."""
    message = _delivering.get()
    # `Task.retry` sends the same task id again, with a higher count of retries.
    if (
        message
        and options.get("task_id") == message.options["task_id"]
        and options.get("retries", 0) > message.options.get("retries", 0)
    ):
        message.retry = _Message(world, task, args or (), kwargs or {}, options)
        return task.AsyncResult(options["task_id"])
    if not world.auto and current.get() is not None and task.app.conf.task_always_eager:
        world.unwatched(f"runs {task.name} eagerly")
    return real(task, args, kwargs, *rest, **options)


def _send_task(world: World, real: Callable[..., Any], app: Any, name: str, *given: Any, **named: Any) -> Any:
    """Stand in for `send_task`, through which every message goes: with `auto`, give it to the run's queue."""
    options = dict(zip(("args", "kwargs", "countdown", "eta", "task_id"), given, strict=False)) | named
    args = options.pop("args", None)
    kwargs = options.pop("kwargs", None)
    words = sub_tasks.words_of(name.rpartition(".")[2], args, kwargs)
    collected = _collected.get()
    if not world.auto or (owner.get() is None and collected is None):
        with world.step(f"submit {name}", words, _ERRORS):
            return real(app, name, *given, **named)

    if options.get("chord"):
        _refuse_chord(world)
    options["task_id"] = options.get("task_id") or uuid()
    if (task := app.tasks.get(name)) is None:  # another program runs it, so the message is the effect
        with world.step(f"submit {name}", words, _ERRORS, subject=name) as line:
            world.record(line, Effect(name, "", flat({"args": args, "kwargs": kwargs})))
    else:
        message = _Message(world, task, args or (), kwargs or {}, options)
        message.args, message.kwargs = message._arguments()  # noqa: SLF001 - the sender can change its own later
        if collected is None:
            sub_tasks.submit(world, message.job(), words, _ERRORS)
        else:
            collected.append(message.job())
    return app.AsyncResult(options["task_id"])


def _refuse_chord(world: World, *_: Any, **__: Any) -> None:
    world.unsupported("a chord starts", "It needs a result backend. Test its tasks one by one.")


def _is_eager(settings: Any) -> bool:
    """Return `task_always_eager`, but False inside a job, since eager sub-tasks would hide races."""
    return owner.get() is None and _collected.get() is None and bool(settings["task_always_eager"])


def _without_jitter(_world: World, real: Callable[..., Any], **options: Any) -> Any:
    return real(**{**options, "full_jitter": False})  # or a story wouldn't repeat
