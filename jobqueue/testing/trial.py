"""`Trial`, the object that a crash test's function uses to watch the outside world and run jobs.

player.py creates one for each run, and calls `_join` before the test gets it. `watch` and `connect` return
proxies from workers/watching.py and databases/connections.py, and `run` hands the jobs to
workers/delivery.py.
"""

import inspect
import tempfile
import traceback
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import cached_property, partial
from itertools import dropwhile, takewhile
from pathlib import Path
from types import FrameType, FunctionType, MethodType, ModuleType
from typing import Any, TypeVar, cast
from unittest import mock

from jobqueue import Context
from jobqueue.arguments import error_text, json_text
from jobqueue.handler_lookup import by_type, handlers_in
from jobqueue.heartbeat import Heartbeat, HeldLease
from jobqueue.testing.databases.connections import Connection, Session, database_of, engine_of
from jobqueue.testing.databases.database import restore_later
from jobqueue.testing.outside import pools
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import ORM, Findings, World, muted
from jobqueue.testing.story import CHECKPOINT, CrashTestError, Story
from jobqueue.testing.verdict import reach
from jobqueue.testing.workers.attempt import current, owner
from jobqueue.testing.workers.delivery import Delivery, Job
from jobqueue.testing.workers.watching import TIMED, Proxy, Raises, Watcher, watched
from jobqueue.testing.workers.wording import call_words

T = TypeVar("T")


class Trial:
    """What a test function uses to watch the outside world and run jobs.

    The function is called with a new trial for each run, so build the fakes inside it.
    """

    def __init__(self, delivery: Delivery, cleanup: ExitStack) -> None:
        self._delivery = delivery
        self._cleanup = cleanup
        # `_join` replaces the world, the hooks and `_folders` with the run's own.
        self._world = World(delivery, Findings())
        self._hooks = Hooks(self._world.findings)
        self._connects: list[object] = []
        self._folders = cleanup

    def _join(self, world: World, hooks: Hooks, folders: ExitStack) -> None:
        """Attach the trial to a run's world and the search's hooks.

        `folders` deletes the temporary folders after the other clean-up, since Windows can't delete open files.
        """
        self._world = world
        self._hooks = hooks
        self._folders = folders

    def watch(self, thing: T, name: str | None = None, *, raises: Raises = None) -> T:
        """Return a stand-in for an object or function. Each call that a job makes through it is a step.

        Args:
            thing: a part of the outside world, usually a fake.
            name: what reports call it; by default its own name or its class's.
            raises: the real client's exception, as a class or an instance. By default an error raises
                `ConnectionError`, and a lost reply `TimeoutError`; requests, httpx, redis and boto3 raise
                their own.
        """
        if any(thing is connect for connect in self._connects):  # its connections make their own steps
            return thing
        name = name or str(getattr(thing, "__name__", type(thing).__name__.lower()))
        watcher = self._watcher(raises, thing)
        if watcher.root is not None and not isinstance(thing, Proxy):
            watcher = replace(watcher, fake=name)
            self._world.fakes.setdefault(name, thing)
        return cast("T", watched(thing, name, watcher))

    def patch(self, target: str, thing: T, name: str | None = None, *, raises: Raises = None) -> T:
        """Watch a thing, and put it in place of `target`, such as "shop.tasks.bank", until the run ends."""
        name = name or target.rpartition(".")[2]
        stand_in = self.watch(thing, name, raises=raises)
        self._world.patched.add(name)
        return self._cleanup.enter_context(mock.patch(target, stand_in))

    def connect(
        self, factory: Callable[..., T], name: str = "db", *, raises: Raises = None
    ) -> Callable[..., T]:
        """Return a function that opens a database connection for the worker that calls it.

        Statements and commits are steps. When the attempt ends, the connection is closed without a commit.
        The test can call the function too; its own connections are closed when the run ends.
        """
        watcher = self._watcher(raises, None)

        def connect(*args: object, **kwargs: object) -> T:
            attempt = current.get()
            with muted():
                engine = engine_of(factory(*args, **kwargs))
            if self._world.auto:
                with muted():
                    database = database_of(engine, partial(factory, *args, **kwargs))
                tables = restore_later(self._world, database)
                tables.changes_unseen = True  # these connections don't report a CREATE TABLE
                if self._world.skips_ids and attempt:
                    engine.rewrite = tables.with_unusual_id

            if attempt is None:
                self._cleanup.callback(engine.close)
            else:
                attempt.cleanup.callback(engine.close)
                engine.prepare()
            return cast("T", Connection(engine.connection, Session(engine, name, watcher)))

        self._connects.append(connect)
        return connect

    def run(self, *jobs: object, retry: bool = True) -> None:
        """Submit the jobs in order, and deliver each until an attempt completes it.

        A job is a callable without arguments, or a handler with its payload: `(send_receipt, "17")`.
        Either can be `async`. A payload that isn't text is passed as JSON. A Celery task is given as its
        signature, `send_receipt.s(17)`, and an RQ job as a function or as what `queue.enqueue` returns.

        With `retry=False` each runs only once, like a web request or a cron command. That tests a producer.
        """
        world = self._world
        ready: list[Job] = []
        submitted_before = self._delivery.submitted if world.auto else 0
        for given in _with_payloads(jobs):
            number = submitted_before + len(ready) + 1
            ready += [replace(job, call=job.call or _call_identity(given)) for job in self._jobs(given, number)]
        if not retry:
            ready = [world.producer(replace(job, retries=False), index) for index, job in enumerate(ready)]

        with muted():
            for prepare in self._hooks.before_run:
                prepare(world)
        with self._hooks.on_top(), world.running():
            self._delivery.run(ready)

        pools.check(world)
        if self.story.plan:  # the rest checks only a run without faults
            return
        if not world.auto and world.fakes:
            world.unread = reach.unread_fakes(world.fakes, _tests_frames())
        if world.auto and self._delivery.failures:
            failure = self._delivery.failures[0]
            raise CrashTestError(f"the job fails without any fault: {error_text(failure)}") from failure

    def now(self) -> int:
        """Return the run's simulated time in milliseconds, for a fake whose locks or keys expire."""
        if (attempt := owner.get()) is not None and attempt.call is not None:
            attempt.call.tags |= {TIMED}
        return self._delivery.now()

    @property
    def story(self) -> Story:
        """What the jobs have done so far in this run of the test."""
        return self._delivery.story

    @cached_property
    def folder(self) -> Path:
        """An empty folder for this run, such as for a SQLite file. It's deleted when the run ends."""
        with muted():
            return Path(self._folders.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))

    def _watcher(self, raises: Raises, root: object) -> Watcher:
        """Return the watcher for a thing: an ORM's object, a library's real client, or else a fake."""
        kind = raises if isinstance(raises, type) else type(raises)
        if raises is not None and not issubclass(kind, BaseException):
            raise TypeError(f"raises: expected an exception or its class, got {raises!r}")
        library = _library_of(root)
        if library in {"django", "sqlalchemy"}:
            return Watcher(self._delivery, raises, tags=frozenset({ORM}))
        if library in self._hooks.errors:  # a real client: its own data says nothing about its effects
            if raises is not None:
                return Watcher(self._delivery, raises)
            error, lost = self._hooks.errors[library]
            return Watcher(self._delivery, error, lost=lost)
        return Watcher(self._delivery, raises, root, ignore=self._world.findings.ignore)

    def _jobs(self, job: Any, number: int) -> list[Job]:
        """Turn an argument of `run` into jobs. It's one job, but a Celery group can be several."""
        match job:
            case tuple((handler, payload)) if callable(handler):
                return [self._handler_job(handler, payload)]
            case _ if not _needs_arguments(job):
                for adapter in self._hooks.adapters:
                    if (jobs := adapter(self._world, job, number)) is not None:
                        return jobs
                if callable(job):
                    return [Job(type="job", payload="", work=lambda *_: job())]

        if inspect.iscoroutine(job):
            job.close()  # or Python warns that it was never awaited
        advice = "Pass the job without calling it: trial.run(lambda: charge(17))."
        if any(base.__module__ == "huey.api" for base in type(job).__mro__):
            advice = "Calling a huey task only enqueues it. To run it, write: trial.run(charge.s(17).execute)."
        raise TypeError(
            f"run: expected a callable without arguments or (handler, payload), got {job!r}. {advice}"
        )

    def _handler_job(self, handler: Callable[..., Any], payload: object) -> Job:
        by_type({"job": handler})  # refuses what a worker refuses
        text = payload if isinstance(payload, str) else json_text("payload", payload)
        types = _types_of(handler)

        def work(held: HeldLease, heart: Heartbeat) -> object:
            return handler(_Context(Watcher(self._delivery), held, heart))

        return Job(types[0] if types else "job", text, work)


class _Context(Context):
    """A real context whose checkpoints are steps, and whose waits take no time."""

    def __init__(self, watcher: Watcher, held: HeldLease, heart: Heartbeat) -> None:
        super().__init__(held, heart)
        self._watcher = watcher

    def checkpoint(self, text: str) -> bool:
        words = partial(call_words, CHECKPOINT, (text,), {})
        with suppress(ConnectionError, TimeoutError):  # a real checkpoint never raises
            keep = partial(super().checkpoint, text)
            return bool(self._watcher.call(CHECKPOINT, words, keep))
        return False

    def wait(self, millis: int) -> bool:  # noqa: ARG002 - no story waits
        return self.cancelled


def _tests_frames() -> list[FrameType]:
    """Return the current stack's frames from the test function down to its call into the crash test."""
    frames = [frame for frame, _ in traceback.walk_stack(inspect.currentframe())]
    from_the_test = dropwhile(_is_ours, frames)
    return list(takewhile(lambda frame: not _is_ours(frame), from_the_test))


def _is_ours(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).startswith("jobqueue.testing.")


def _with_payloads(arguments: tuple[object, ...]) -> Iterator[object]:
    """Yield the jobs among `run`'s arguments. A marked handler needs no tuple for its payload."""
    left = list(arguments)
    while left:
        job = left.pop(0)
        if not _types_of(job):
            yield job
        elif left and not callable(left[0]) and not isinstance(left[0], tuple):
            yield job, left.pop(0)
        else:
            yield job, ""


def _types_of(job: object) -> list[str]:
    """Return the types that `@handler` has marked a function with."""
    return list(handlers_in({"job": job}))


def _library_of(thing: object) -> str:
    """Return the top-level package of a module, a function or an object; "django" for a model class."""
    if isinstance(thing, ModuleType):
        module = thing.__name__
    elif type(thing) in {FunctionType, MethodType}:
        module = thing.__module__
    else:
        module = type(thing).__module__
    return str(module).partition(".")[0]


def _call_identity(job: object) -> object:
    """Return a value that is equal for two jobs that make the same call, such as two equal lambdas.

    verdict/doubts.py uses it to tell the same work, submitted twice, from two different jobs.
    """
    if type(job) is partial:
        return job.func, _call_identity((*job.args, *job.keywords.values()))
    if type(job) is FunctionType:
        code = job.__code__
        variables = [id(cell) for cell in job.__closure__ or ()]
        return code.co_code, code.co_consts, code.co_names, _call_identity(job.__defaults__), variables
    if type(job) is tuple:
        return list(map(_call_identity, job))
    # Another object's `==` or `repr` could query a database.
    return job if type(job) in {str, bytes, int, float, dict, list, MethodType} else id(job)


def _needs_arguments(job: Callable[..., object]) -> bool:
    """Return whether a job is a plain function with required arguments; False for any other callable."""
    if type(job) is not FunctionType:
        return False
    try:
        inspect.signature(job, follow_wrapped=False).bind()
    except TypeError:
        return True
    return False
