"""Turns a job's file operations into steps, such as opening for writing, renaming and deleting.

guards.py passes Python's audit events to `audit`, just before each operation happens. A fault that is raised
there prevents the operation. With `auto`, auto/saved_files.py first saves the paths that will change, also for
the test's own operations. Without `auto`, nothing is restored, so a job can only change what is in
`trial.folder`. The writes to an open file are in auto/file_writes.py.
"""

import errno
import inspect
import io
import os
import sys
import traceback
from contextlib import AbstractContextManager
from pathlib import Path
from types import FrameType
from typing import Any

from jobqueue.testing.outside.effects import FILE
from jobqueue.testing.outside.testbed import WATCH_IT, Testbed
from jobqueue.testing.outside.unwatched_io import notice
from jobqueue.testing.story import CRASH, ERROR, ZOMBIE, Line
from jobqueue.testing.workers.attempt import in_job
from jobqueue.testing.workers.call_sites import OWN_IO, called_through
from jobqueue.testing.workers.fault_errors import FaultErrors

EVENTS = {
    "open": (0,),
    "os.remove": (0,),
    "os.rename": (0, 1),
    "os.mkdir": (0,),
    "os.rmdir": (0,),
    "os.truncate": (0,),
    "os.link": (1,),
    "os.symlink": (1,),
    "shutil.rmtree": (0,),
    "os.chmod": (0,),
    "os.chown": (0,),
    "os.utime": (0,),
}
"""Python's audit events, each with the indexes of its arguments that are paths which change."""

_METADATA_EVENTS = {"os.chmod", "os.chown", "os.utime"}  # these aren't steps, and aren't undone
_EVENTS_THAT_FOLLOW_LINKS = {"open", "os.truncate", *_METADATA_EVENTS}


def audit(testbed: Testbed, event: str, args: tuple[Any, ...]) -> None:
    """Handle the audit event of a file operation that is about to happen, by making the operation a step.

    With `crash_test(auto=True)`, also save the affected paths so that they can be restored.
    """
    frame = inspect.currentframe()
    if not _is_watched_file_event(testbed, event, args, frame):
        return

    given_paths = [Path(os.fsdecode(args[index])) for index in EVENTS[event]]
    if event in _EVENTS_THAT_FOLLOW_LINKS:
        paths = [given_paths[0].resolve()]
    else:  # these change the link itself
        paths = [path.parent.resolve() / path.name for path in given_paths]
    if event == "open" and paths[0].exists() and not paths[0].is_file():
        return  # a device, or the folder of a file that has no name
    if event == "os.mkdir" and paths[0].exists():
        return

    if not testbed.auto and not all(keep_in_folder(testbed, path) for path in paths):
        return
    if event in _METADATA_EVENTS:
        return

    # Making a folder twice does no harm, and `tempfile` also cleans up whenever the garbage collector runs.
    if event == "os.mkdir" or (event != "open" and called_through(frame, ("tempfile.",))):
        testbed.save_paths(event, paths)
        return

    verb = event.rpartition(".")[2]
    call_text = f"{verb} {' to '.join(path.name for path in paths)}"  # such as "rename a.tmp to a.csv"
    errors = None if _is_rmtree_ignoring_errors(event, frame) else _build_fault_errors(event, args)
    with file_step(testbed, f"{verb} file", call_text, errors) as line:
        line.changed = event != "open" or not paths[0].exists()
        testbed.save_paths(event, paths)


def keep_in_folder(testbed: Testbed, path: Path) -> bool:
    """Return whether a path that is about to change is in `trial.folder`.

    If it isn't, abort the crash test, unless the test, a watched call or a log handler makes the change.
    """
    if testbed.folder is not None and Path(os.path.normpath(path)).is_relative_to(testbed.folder):
        return True
    # The whole stack, because a handler can be the user's own class.
    modules = (frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(inspect.currentframe()))
    if in_job() and "logging" not in modules:
        advice = "Write inside trial.folder instead."
        if called_through(inspect.currentframe(), ("tempfile.",)):
            advice += ' In pytest, call monkeypatch.setattr("tempfile.tempdir", str(trial.folder)).'
        notice(testbed, f"changes {path}", f"{advice} {WATCH_IT}")
    return False


def _is_watched_file_event(
    testbed: Testbed, event: str, args: tuple[Any, ...], frame: FrameType | None
) -> bool:
    """Return whether an audit event is a change to a path by the test or a job.

    Changes by modules such as `logging` don't count.
    """
    if isinstance(args[0], int):  # a descriptor has no path to save
        return False
    if event == "open" and not open_flags(args) & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
        return False
    if not (in_job() or testbed.is_tests_thread()) or called_through(frame, OWN_IO):
        return False
    # Deleting a tree is one step, and not one for each of its files.
    return event == "shutil.rmtree" or not called_through(frame, ("shutil.rmtree",))


def file_step(
    testbed: Testbed, name: str, words: str, errors: FaultErrors | None
) -> AbstractContextManager[Line]:
    """Return a context manager that runs a file operation as a step.

    No lost reply or timeout is injected, because a disk has neither. `errors` is None for an operation that
    can't raise an error.
    """
    faults = (CRASH, ZOMBIE) if errors is None else (CRASH, ERROR, ZOMBIE)
    return testbed.step(name, words, errors or FaultErrors(), subject=FILE, faults=faults)


def os_error(code: int, *details: object) -> OSError:
    """Return the error that the system raises for an `errno`. `details` are `OSError`'s further arguments."""
    return OSError(code, os.strerror(code), *details)


def _build_fault_errors(event: str, args: tuple[Any, ...]) -> FaultErrors:
    """Return the exceptions that injected faults raise for a file operation."""
    details: list[str | None] = [os.fsdecode(args[0])]
    if event in {"os.rename", "os.link", "os.symlink"}:
        details += [None, os.fsdecode(args[1])]  # `winerror` and `filename2`
    # A retry rarely fixes a `PermissionError`, so a safe job can give up or write elsewhere.
    return FaultErrors(on_error=os_error(errno.EIO, *details), doubtful=(os_error(errno.EACCES, *details),))


def _is_rmtree_ignoring_errors(event: str, frame: FrameType | None) -> bool:
    """Return whether an event comes from `shutil.rmtree(path, ignore_errors=True)`."""
    if event != "shutil.rmtree":
        return False
    while frame is not None and frame.f_globals.get("__name__") != "shutil":
        frame = frame.f_back
    return frame is not None and bool(frame.f_locals.get("ignore_errors"))


def open_flags(args: tuple[Any, ...]) -> int:
    """Return the flags, such as `os.O_WRONLY`, from the arguments of the audit event "open"."""
    _path, _mode, flags = args
    return int(flags)


def notice_write(testbed: Testbed, file: io.IOBase, frame: FrameType | None) -> None:
    """Check a write that isn't a step, to a regular file that is already open."""
    raw = getattr(getattr(file, "buffer", file), "raw", file)  # beneath the encoder and the buffer
    if type(raw) is not io.FileIO or isinstance(raw.name, int) or file in {sys.stdout, sys.stderr}:
        return
    path = Path(os.fsdecode(raw.name))
    if not path.is_file():
        return
    if not testbed.auto:
        keep_in_folder(testbed, path.resolve())
    elif not called_through(frame, ("tempfile.",)):
        notice(testbed, "writes to an open file", "Open the file inside the job.")
