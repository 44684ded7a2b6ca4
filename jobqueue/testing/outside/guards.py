"""Detects I/O that no hook turns into a step, such as sockets, subprocesses, threads, drivers and mocks.

Python raises an audit event for most I/O (see `sys.addaudithook`). `_handle_audit_event` gets all of those, and
passes each on: a file operation to files.py, a socket to sockets.py, and any I/O that can't be a step to
unwatched_io.py. The events miss C code and what is already open; probe.py looks for that.

A *step* is a job's call at which the crash test can inject a fault. `notice` reports I/O that a job does
outside any step, which ends the crash test. The hooks are off while the crash test does its own work, and with
`crash_test(auto=True)` during a library's step.

runner.py installs these guards once for each crash test. `Testbed.active` is the run in progress, if any.
"""

import os
import sys
import tempfile
from collections.abc import Callable
from functools import cache
from typing import Any
from unittest import mock

from jobqueue.testing import guesses
from jobqueue.testing.outside import files, process_id, sockets, thread_guards
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_are_on
from jobqueue.testing.outside.ignoring import matches_ignore
from jobqueue.testing.outside.testbed import WATCH_IT, Testbed
from jobqueue.testing.outside.unwatched_io import USE_CONNECT, notice
from jobqueue.testing.workers.attempt import calls_are_steps

# Python's audit events for I/O that can't be a step, each with its description for a report.
_EVENTS = {
    "socket.connect": "opens a socket",
    "socket.sendto": "writes to a socket",
    "socket.sendmsg": "writes to a socket",
    "subprocess.Popen": "starts a process",
    "os.system": "starts a process",
    "os.exec": "starts a process",
    "os.fork": "starts a process",
    "os.forkpty": "starts a process",
    "os.spawn": "starts a process",
    "os.posix_spawn": "starts a process",
    "_winapi.CreateProcess": "starts a process",
    "sqlite3.connect": "uses a database driver",
}
_AUDITED = {*_EVENTS, *files.EVENTS, *sockets.EVENTS}


def install(hooks: Hooks) -> None:
    """Install the audit hook and the wrappers that detect sockets, threads, thread pools and mocks."""
    tempfile.gettempdir()  # its first call writes a file, which mustn't count as a job's write
    _add_audit_hook()
    sockets.install(hooks, _handle_audit_event)
    thread_guards.install(hooks)
    if hooks.auto:
        hooks.wrap(mock.CallableMixin, "__call__", _intercept_mock_call, any_thread=True)


@cache  # an audit hook can't be removed, so there is only one
def _add_audit_hook() -> None:
    sys.addaudithook(_handle_audit_event)


def _handle_audit_event(event: str, args: tuple[Any, ...]) -> None:
    """Pass one of Python's audit events to the module that handles that kind of I/O.

    Every event in the process comes here, so this function must return quickly.
    """
    if event not in _AUDITED or (testbed := Testbed.active) is None:
        return
    if event in _EVENTS and hooks_are_on():
        advice = USE_CONNECT if event == "sqlite3.connect" else WATCH_IT
        notice(testbed, _EVENTS[event], advice)
    elif event == "socket.getaddrinfo" and not testbed.auto and hooks_are_on():
        notice(testbed, "opens a socket")  # a client starts with this look-up, and gets no further if it fails
    if event in sockets.EVENTS:
        sockets.keep_local(testbed, event, args)
    elif event in files.EVENTS and hooks_are_on():
        opens_for_reading = event == "open" and not files.open_flags(args) & os.O_WRONLY
        if opens_for_reading:  # it can be a lock file that holds a process id
            path = args[0]
            process_id.notice_read(testbed, path)
        files.audit(testbed, event, args)


def _intercept_mock_call(
    testbed: Testbed, real: Callable[..., Any], fake: Any, /, *args: Any, **kwargs: Any
) -> Any:
    """Replace `Mock.__call__`, to reject a job's call to a mock that the test doesn't watch."""
    if calls_are_steps():
        name = fake._extract_mock_name()  # noqa: SLF001 - a mock has no public name
        is_harmless = name.rpartition(".")[2] in guesses.HARMLESS_MOCKS
        if not is_harmless and not matches_ignore(testbed.findings.ignore, name):
            advice = f'Set up the mock with trial.patch. If the call changes nothing, pass ignore=["{name}"].'
            notice(testbed, f"calls the mock {name}", advice)
    return real(fake, *args, **kwargs)
