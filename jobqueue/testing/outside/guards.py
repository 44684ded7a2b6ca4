"""Notices what no hook turns into a step: sockets, subprocesses, threads, database drivers and mocks.

Python's audit events report most of it. They miss C code and what is already open: probe.py looks for that.

player.py installs these guards for each search. What they find goes to `notice`: with `auto` it stops the
search, since a pass would prove nothing, and otherwise it lists the call in the report as not watched.
"""

import inspect
import os
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context
from functools import cache, partial
from typing import Any
from unittest import mock

from jobqueue.testing import guesses
from jobqueue.testing.outside import files, pools, process, sockets
from jobqueue.testing.outside.effects import is_named
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import WATCH_IT, World, inside, is_plumbing, muted
from jobqueue.testing.workers.attempt import current, owner

USE_CONNECT = "Use Django's or SQLAlchemy's connection, or trial.connect(factory)."
_EVENTS = {
    "socket.connect": "opens a socket",
    "socket.sendto": "writes to a socket",
    "socket.sendmsg": "writes to a socket",
    "subprocess.Popen": "starts a process",
    "os.system": "starts a process",
    "os.exec": "starts a process",
    "os.fork": "starts a process",
    "os.spawn": "starts a process",
    "os.posix_spawn": "starts a process",
    "_winapi.CreateProcess": "starts a process",
    "sqlite3.connect": "uses a database driver",
}
_AUDITED = {*_EVENTS, *files.EVENTS, *sockets.EVENTS}
# I/O that goes through one of these functions isn't the job's own.
_PLUMBING = (
    *files.PLUMBING,
    "sqlalchemy.",  # its statements are steps; rolling back and closing needn't be
    "jobqueue.testing.databases.connections.",
    "jobqueue.testing.trial.connect",
    "django.db.backends.postgresql.base.is_usable",
    "platform.",  # these three ask a program about the machine, at their first call
    "ctypes.util.",
    "uuid.",
    *sockets.PLUMBING,
    "asyncio.base_events.shutdown_default_executor",
)


def install(hooks: Hooks) -> None:
    """Install the audit hook and the wrappers that detect sockets, threads, thread pools and mocks."""
    _add_audit_hook()
    sockets.install(hooks, _audit)
    hooks.wrap(threading.Thread, "start", _start_thread, any_thread=True)
    hooks.wrap(ThreadPoolExecutor, "submit", _submit_to_pool, any_thread=True)
    if hooks.auto:
        hooks.wrap(ThreadPoolExecutor, "shutdown", _shut_down, any_thread=True)
        hooks.wrap(mock.CallableMixin, "__call__", _call_mock, any_thread=True)


def notice(world: World, what: str, cure: str = WATCH_IT) -> None:
    """Report unwatched I/O, described by `what`, if a job does it outside any step."""
    if (attempt := owner.get()) is None or is_plumbing(inspect.currentframe(), _PLUMBING):
        return
    if world.auto and attempt.is_dead:
        attempt.die()  # a real crash wouldn't have run this `finally`
    if current.get() is not None:
        world.unwatched(what, cure)
    elif attempt.call is not None and world.auto:
        attempt.call.changed = True  # the test watches the function that does it


@cache  # an audit hook can't be removed, so there is only one
def _add_audit_hook() -> None:
    sys.addaudithook(_audit)


def _audit(event: str, args: tuple[Any, ...]) -> None:
    """Handle one of Python's audit events. Every event in the process comes here, so it must return quickly."""
    if event not in _AUDITED or (world := World.active) is None:
        return
    if event in _EVENTS and inside.get() is None:
        notice(world, _EVENTS[event], USE_CONNECT if event == "sqlite3.connect" else WATCH_IT)
    if event in sockets.EVENTS:
        sockets.keep_local(world, event, args)
    elif event in files.EVENTS and inside.get() is None:
        if event == "open" and not files.open_flags(args) & os.O_WRONLY:
            process.notice_read(world, args[0])
        files.audit(world, event, args)


def _start_thread(world: World, real: Callable[..., Any], thread: threading.Thread) -> Any:
    """Stand in for `Thread.start`."""
    cure = "Do that work in the job's own thread, or watch the function that starts it."
    notice(world, "starts a thread", cure)
    if owner.get() is not None:
        sockets.helpers(world).add(thread)
    return real(thread)


def _submit_to_pool(
    world: World, real: Callable[..., Any], pool: Any, work: Any, /, *args: Any, **kwargs: Any
) -> Any:
    """Stand in for an executor's `submit`: with `auto` run a job's work at once, and otherwise notice it."""
    # `asyncio.to_thread` takes the attempt along, so calls that the test watches by hand are steps there too.
    keeps_attempt = isinstance(work, partial) and isinstance(getattr(work.func, "__self__", None), Context)
    if is_plumbing(inspect.currentframe(), ("asgiref.",)):
        cure = "Those run in another thread: test the sync code."
        notice(world, "uses sync_to_async or Django's async ORM", cure)
    elif world.auto and current.get() is not None:
        return pools.submit(world, pool, partial(work, *args, **kwargs), partial(_call_initializer, pool))
    elif world.auto or not keeps_attempt:
        cure = "Do that work in the job's own thread, or watch the function around it."
        notice(world, "uses a thread pool", cure)

    if world.auto and owner.get() is not None:
        work = partial(_as_helper, sockets.helpers(world), work)
    with muted():
        return real(pool, work, *args, **kwargs)


def _as_helper(helpers: set[threading.Thread], work: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Do a watched function's work in a pool's thread, and mark that thread as one of the job's."""
    helpers.add(threading.current_thread())
    return work(*args, **kwargs)


def _call_initializer(pool: Any) -> None:
    """Call a `ThreadPoolExecutor`'s initializer, which is in a private attribute that Python 3.14 changed."""
    if create := getattr(pool, "_create_worker_context", None):
        create().initialize()
    elif initializer := vars(pool)["_initializer"]:
        initializer(*vars(pool)["_initargs"])


def _shut_down(world: World, real: Callable[..., Any], pool: object, wait: bool = True, **options: Any) -> Any:  # noqa: FBT001, FBT002
    """Stand in for an executor's `shutdown`, which with `wait` counts as waiting for all its work."""
    if wait:
        pools.join(world, pool)
    return real(pool, wait, **options)


def _call_mock(world: World, real: Callable[..., Any], fake: Any, /, *args: Any, **kwargs: Any) -> Any:
    """Stand in for a `Mock`'s call: refuse a job's call of a mock that the test doesn't watch."""
    if current.get() is not None:
        name = fake._extract_mock_name()  # noqa: SLF001 - a mock has no public name
        if name.rpartition(".")[2] not in guesses.HARMLESS_MOCKS and not is_named(world.findings.ignore, name):
            cure = f'Put it in place with trial.patch. If it changes nothing, pass ignore=["{name}"].'
            notice(world, f"calls the mock {name}", cure)
    return real(fake, *args, **kwargs)
