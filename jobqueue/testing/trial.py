"""`Trial`, the object that a crash test's function uses to watch the outside world and run jobs.

runner.py creates one for each run, and calls `_attach_to_run` before the test gets it. `watch` and `connect`
return proxies from workers/watched.py and databases/connections.py. `run` converts its arguments with
job_arguments.py, and hands the jobs to workers/turns.py.
"""

import inspect
import tempfile
import traceback
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from functools import cached_property, partial
from itertools import dropwhile, takewhile
from pathlib import Path
from types import FrameType, FunctionType, MethodType, ModuleType
from typing import TypeVar, cast
from unittest import mock

from jobqueue.arguments import error_text
from jobqueue.testing.databases.connections import open_connection
from jobqueue.testing.job_arguments import jobs_from
from jobqueue.testing.outside import pools
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.testbed import RunOptions, Testbed
from jobqueue.testing.story import CrashTestError, Story
from jobqueue.testing.tags import Tag
from jobqueue.testing.verdict import reach
from jobqueue.testing.workers.attempt import running_attempt
from jobqueue.testing.workers.delivery import Delivery
from jobqueue.testing.workers.fault_errors import FaultErrors, Raises
from jobqueue.testing.workers.proxy import Proxy
from jobqueue.testing.workers.turns import run_jobs
from jobqueue.testing.workers.watched import watched
from jobqueue.testing.workers.watching import Watcher

T = TypeVar("T")


class Trial:
    """The object that a test function uses to watch calls to the outside world, and to run jobs.

    The test function is called with a new trial for each run, so create your fakes inside that function.
    """

    def __init__(self, delivery: Delivery, cleanup: ExitStack) -> None:
        self._delivery = delivery
        self._cleanup = cleanup
        # The constructor's signature is public, so these are placeholders until `_attach_to_run` sets them.
        self._testbed = Testbed(delivery, Findings(), RunOptions())
        self._hooks = Hooks(self._testbed.findings)
        self._folder_cleanup = cleanup

        self._connect_functions: list[object] = []  # the functions that `connect` has returned

    def _attach_to_run(self, testbed: Testbed, hooks: Hooks, folders: ExitStack) -> None:
        """Attach the trial to a run's testbed and the search's hooks.

        `folders` deletes the temporary folders after the other clean-up, since Windows can't delete open files.
        """
        self._testbed = testbed
        self._hooks = hooks
        self._folder_cleanup = folders

    def watch(self, thing: T, name: str | None = None, *, raises: Raises = None) -> T:
        """Return a proxy for an object or a function. Each call that a job makes through the proxy is a step.

        Args:
            thing: an object or a function that represents an outside service, usually a fake.
            name: the name to show in reports. Defaults to the name of `thing` or of its class.
            raises: the exception that the real client raises, as a class or an instance. By default, the
                fault "error" raises `ConnectionError`, and "lost_reply" raises `TimeoutError`. For requests,
                httpx, redis and boto3, the defaults are that library's own exceptions.
        """
        if any(thing is connect for connect in self._connect_functions):  # its connections make their own steps
            return thing
        name = name or str(getattr(thing, "__name__", type(thing).__name__.lower()))
        watcher = self._build_watcher(thing, raises)
        if watcher.fake_object is not None and not isinstance(thing, Proxy):
            watcher = replace(watcher, fake_name=name)
            self._testbed.fakes.by_name.setdefault(name, thing)
        return cast("T", watched(thing, name, watcher))

    def patch(self, target: str, thing: T, name: str | None = None, *, raises: Raises = None) -> T:
        """Watch `thing`, and use it to replace `target`, such as "shop.tasks.bank", until the run ends."""
        name = name or target.rpartition(".")[2]
        stand_in = self.watch(thing, name, raises=raises)
        self._testbed.fakes.patched.add(name)
        return self._cleanup.enter_context(mock.patch(target, stand_in))

    def connect(
        self, factory: Callable[..., T], name: str = "db", *, raises: Raises = None
    ) -> Callable[..., T]:
        """Return a function that opens a database connection for the worker that calls it.

        Each statement and each commit is a step. When the attempt ends, the connection is closed without
        a commit. The test can call the function too. The test's own connections are closed when the run ends.
        """
        watcher = self._build_watcher(thing=None, raises=raises)

        def connect(*args: object, **kwargs: object) -> T:
            opener = partial(factory, *args, **kwargs)
            return cast("T", open_connection(self._testbed, opener, name, watcher, self._cleanup))

        self._connect_functions.append(connect)
        return connect

    def run(self, *jobs: object, retry: bool = True) -> None:
        """Submit the jobs in order, and deliver each job until an attempt completes it.

        A job is a callable without arguments, or a handler with its payload: `(send_receipt, "17")`.
        Either can be `async`. A payload that isn't a string is passed as JSON. For a Celery task, pass its
        signature: `send_receipt.s(17)`. For an RQ job, pass the function or the result of `queue.enqueue`.

        With `retry=False`, each job runs only once, like a web request or a cron command. Use that to test
        code that submits jobs.
        """
        testbed = self._testbed
        converted_jobs = jobs_from(jobs, testbed, self._hooks.adapters)
        if not retry:
            numbered = enumerate(converted_jobs, start=len(self._delivery.queue.jobs))
            converted_jobs = [
                testbed.add_producer(replace(job, retries=False), number) for number, job in numbered
            ]

        with hooks_off():
            for prepare in self._hooks.before_run:
                prepare(testbed)
        with self._hooks.rewrapped(), testbed.running():
            run_jobs(self._delivery, converted_jobs)

        pools.check(testbed)
        if not testbed.has_faults:
            self._check_run_without_faults()

    def _check_run_without_faults(self) -> None:
        """Do the checks that apply only to a run without faults.

        Without `crash_test(auto=True)`, record the fakes that no assertion can read. With `auto`, raise
        `CrashTestError` if a job failed.
        """
        testbed = self._testbed
        if not testbed.auto and testbed.fakes.by_name:
            testbed.fakes.unread = reach.unread_fakes(testbed.fakes.by_name, _list_test_function_frames())
        if testbed.auto and self._delivery.final_errors:
            failure = self._delivery.final_errors[0]
            raise CrashTestError(f"the job fails without any fault: {error_text(failure)}") from failure

    def now(self) -> int:
        """Return the run's simulated time in milliseconds. Use it in a fake whose locks or keys expire."""
        if (attempt := running_attempt.get()) is not None and attempt.open_step is not None:
            attempt.open_step.tags |= {Tag.TIMED}
        return self._delivery.now()

    @property
    def story(self) -> Story:
        """The record of what the jobs have done so far in this run."""
        return self._delivery.story

    @cached_property
    def folder(self) -> Path:
        """An empty folder for this run's files, such as a SQLite database. It's deleted when the run ends.

        Without `auto`, it's the only place where a job can write outside a watched call.
        """
        # Asked only once, because a test can point `tempfile` at an earlier run's folder.
        parent = self._testbed.per_search(tempfile.gettempdir, tempfile.gettempdir)
        with hooks_off():
            folder = tempfile.TemporaryDirectory(dir=parent, ignore_cleanup_errors=True)
            name = self._folder_cleanup.enter_context(folder)
        self._testbed.folder = Path(name).resolve()
        return Path(name)

    def _build_watcher(self, thing: object, raises: Raises) -> Watcher:
        """Build the `Watcher` that turns the calls to `thing` into steps.

        Its settings depend on whether `thing` is an ORM's object, a library's real client, or a fake.
        """
        error_class = raises if isinstance(raises, type) else type(raises)
        if raises is not None and not issubclass(error_class, BaseException):
            raise TypeError(f"raises: expected an exception or its class, got {raises!r}")
        errors = FaultErrors.both(raises)
        library = _get_top_level_package(thing)
        if library in {"django", "sqlalchemy"}:
            return Watcher(self._delivery, errors, tags=frozenset({Tag.ORM}))
        if library in self._hooks.errors:  # a real client: its own data says nothing about its effects
            return Watcher(self._delivery, self._hooks.errors[library] if raises is None else errors)
        return Watcher(self._delivery, errors, fake_object=thing, ignore=self._testbed.findings.ignore)


def _list_test_function_frames() -> list[FrameType]:
    """Return the current stack's frames from the test function down to its call into the crash test."""
    frames = [frame for frame, _ in traceback.walk_stack(inspect.currentframe())]
    from_the_test = dropwhile(_is_crash_test_frame, frames)
    return list(takewhile(lambda frame: not _is_crash_test_frame(frame), from_the_test))


def _is_crash_test_frame(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).startswith("jobqueue.testing.")


def _get_top_level_package(thing: object) -> str:
    """Return the name of the top-level package that a module, a function or an object comes from.

    For a Django model class, that is "django".
    """
    if isinstance(thing, ModuleType):
        module = thing.__name__
    elif type(thing) in {FunctionType, MethodType}:
        module = thing.__module__
    else:
        module = type(thing).__module__
    return str(module).partition(".")[0]
