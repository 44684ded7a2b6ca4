"""Files: opening one for writing, writing, renaming and deleting are steps, and each path is restored.

A write is a step when Python's buffer goes to the operating system. So a crash can leave an empty or half
file, and it loses what was still in the buffer, as a real one does.

There are two ways in. guards.py passes Python's audit events to `audit`, just before a path is opened,
renamed or deleted. Writes have no audit event, so `open` is hooked too, and gives a job a `_SteppingFile`.
"""

import builtins
import importlib
import inspect
import io
import os
import shutil
import stat
import sys
import tempfile
import traceback
import weakref
from collections.abc import Callable, Iterable
from contextlib import suppress
from itertools import product
from pathlib import Path
from types import FrameType
from typing import Any, NamedTuple

from jobqueue.testing.outside.effects import Effect, Fields, Outcome, content
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World, inside, is_plumbing, muted
from jobqueue.testing.story import CRASH, ERROR, ZOMBIE
from jobqueue.testing.workers.attempt import Attempt, owner
from jobqueue.testing.workers.call_sites import is_users, users_line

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
}
"""Python's audit events, and which of their arguments are paths that change."""

PLUMBING = ("logging.", "importlib._bootstrap", "_frozen_importlib", "_pytest.assertion", "warnings.", "pdb.")
"""Modules whose file writes, such as logs and compiled modules, don't count as effects."""

FILE = "file"
_FAULTS = (CRASH, ERROR, ZOMBIE)  # a disk loses no reply
_MOST_WRITE_STEPS = 3  # of one file: a fault at a later write would tell the same story


class _State(NamedTuple):
    """What is at a path: a file's bytes, a link's target, or None for a folder."""

    data: bytes | Path | None
    mode: int


class _Files:
    """The paths that one run changes: it saves their contents, reports the effects, and restores them."""

    def __init__(self, world: World) -> None:
        self._original: dict[Path, _State | None] = {}  # before the test or a job changed it
        self._before_job: dict[Path, tuple[_State | None, str]] = {}  # with the call site that changed it
        # Creating this object registers it: the world asks for the effects, and restores when the run ends.
        world.readers.append(self._add_effects)
        world.remember(FILE, lambda: self._restore)

    def save(self, paths: Iterable[Path], site: str) -> None:
        """Remember what is at these paths, before they change."""
        for path in paths:
            if path not in self._original:
                self._original[path] = _state(path)
            if owner.get() is not None and path not in self._before_job:
                self._before_job[path] = _state(path), site

    def _add_effects(self, outcome: Outcome) -> None:
        """Add an effect to `outcome` for each file or link that the jobs have changed."""
        for path, (old, site) in self._before_job.items():
            new = _state(path)
            if old is None and new is None:  # created and removed again, so it was a temporary file
                outcome.scratch_sites.add(site)
                continue
            old_data = old.data if old else None
            new_data = new.data if new else None
            if new_data != old_data:
                created_at = site if old is None else ""
                outcome.effects += [
                    Effect(FILE, str(path), part, created_at) for part in _content_fields(new_data)
                ]

    def _restore(self) -> None:
        """Delete what has changed, a folder's contents first. Then put back what was there, a folder first."""
        changed = sorted(path for path, old in self._original.items() if _state(path) != old)
        for path in reversed(changed):
            if path.is_symlink() or path.is_file():
                path.unlink()
            elif path.is_dir():
                with suppress(OSError):  # it holds a file that isn't ours to delete
                    path.rmdir()

        for path in changed:
            if (old := self._original[path]) is not None:
                _put_back(path, old)


def _content_fields(data: bytes | Path | None) -> list[Fields]:
    """Return the fields of the effects that stand for a path's new content."""
    if isinstance(data, bytes):
        return content(data)
    if isinstance(data, Path):
        return [{"link": str(data)}]
    return [{"deleted": True}]


def _put_back(path: Path, state: _State) -> None:
    if isinstance(state.data, Path):
        path.symlink_to(state.data)
        return
    if state.data is None:
        path.mkdir(exist_ok=True)
    else:
        path.write_bytes(state.data)
    path.chmod(state.mode)


class _SteppingFile(io.FileIO):
    """The raw file beneath what `open` returns to a job. Its first few writes to the OS are steps."""

    writes = 0

    def __init__(self, *args: Any) -> None:
        self._opener = owner.get()
        self._world = World.active
        super().__init__(*args)

    def write(self, data: Any, /) -> int:
        if self._is_dead_workers_write():
            return len(data)  # a dead worker's buffer is lost
        self.writes += 1
        world = World.active
        is_jobs_own = owner.get() is not None and inside.get() is None
        if world is None or not is_jobs_own or self.writes > _MOST_WRITE_STEPS:
            return super().write(data)

        name = Path(os.fsdecode(self.name)).name if isinstance(self.name, str | bytes | Path) else "the file"
        words = f"write {len(data)} bytes to {name}"
        with world.step("write file", words, (OSError, OSError), subject=FILE, faults=_FAULTS) as line:
            line.changed = True
            return super().write(data)

    def truncate(self, size: int | None = None, /) -> int:
        if self._is_dead_workers_write():
            return size or 0  # a dead worker's `with` blocks still unwind, and ZipFile's truncates its file
        return super().truncate(size)

    def _is_dead_workers_write(self) -> bool:
        """Return whether a dead worker is writing, or a finalizer or a later run writes to its file."""
        if (attempt := owner.get()) is not None and attempt.is_dead:
            return True
        if self._opener is None or not self._opener.is_dead:
            return False
        # A dead worker opened this file. A later attempt of the same run can still use it on purpose.
        stack = traceback.walk_stack(inspect.currentframe())
        return self._world is not World.active or any(frame.f_code.co_name == "__del__" for frame, _ in stack)


def install(hooks: Hooks) -> None:
    """With `auto`, hook `open` and `flock`, so that a job's file writes become steps.

    Other file operations reach `audit` through the audit hook in guards.py.
    """
    if hooks.auto:
        tempfile.gettempdir()  # its first call writes a file, which mustn't become a job's step
        hooks.wrap(builtins, "open", _open, any_thread=True)
        hooks.wrap(io, "open", _open, any_thread=True)
        for shortcut in ("_USE_CP_SENDFILE", "_USE_CP_COPY_FILE_RANGE", "_HAS_FCOPYFILE"):
            hooks.replace(shutil, shortcut, value=False)  # these copy a file without a `write`
        with suppress(ImportError):  # Windows has none
            hooks.wrap(importlib.import_module("fcntl"), "flock", _flock, any_thread=True)


def audit(world: World, event: str, args: tuple[Any, ...]) -> None:
    """Make a step of a file operation that is about to happen, and save what it changes."""
    if isinstance(args[0], int):  # a descriptor has no path to save
        return
    only_reads = event == "open" and not open_flags(args) & (os.O_WRONLY | os.O_RDWR | os.O_CREAT)
    if only_reads:
        return
    frame = inspect.currentframe()
    if not (owner.get() or world.is_tests_thread()) or is_plumbing(frame, PLUMBING):
        return
    if event != "shutil.rmtree" and is_plumbing(frame, ("shutil.rmtree",)):
        return  # the whole tree was one step

    given = [Path(os.fsdecode(args[index])) for index in EVENTS[event]]
    # Only `open` follows a link. The others change the link itself.
    paths = [path.parent.resolve() / path.name for path in given]
    if event == "open":
        paths = [paths[0].resolve()]
        if paths[0].exists() and not paths[0].is_file():
            return  # a device, or the folder of a file that has no name
    if event == "os.mkdir" or (event != "open" and is_plumbing(frame, ("tempfile.",))):
        # Making a folder twice does no harm, and `tempfile` also cleans up whenever the garbage collector runs.
        _save(world, event, paths)
        return

    verb = event.rpartition(".")[2]
    words = f"{verb} {' to '.join(path.name for path in paths)}"
    with world.step(f"{verb} file", words, (OSError, OSError), subject=FILE, faults=_FAULTS) as line:
        line.changed = event != "open" or not paths[0].exists()
        _save(world, event, paths)


def open_flags(args: tuple[Any, ...]) -> int:
    """Return the flags, such as `os.O_WRONLY`, from the arguments of the audit event "open"."""
    _path, _mode, flags = args
    return int(flags)


def is_unwatched(file: io.IOBase, frame: FrameType) -> bool:
    """Return whether this is a real file that a job writes to, but that it didn't open."""
    raw = getattr(getattr(file, "buffer", file), "raw", file)
    if type(raw) is not io.FileIO or isinstance(raw.name, int) or file in {sys.stdout, sys.stderr}:
        return False
    return Path(os.fsdecode(raw.name)).is_file() and not is_plumbing(frame, ("tempfile.",))


def _save(world: World, event: str, paths: list[Path]) -> None:
    """With `auto`, remember what is at these paths, and inside a folder that is moved or deleted."""
    if not world.auto:
        return
    site = _call_site(inspect.currentframe()) if event == "open" else ""
    with muted():
        if event in {"os.rename", "shutil.rmtree"} and paths[0].is_dir():
            contents = [path.relative_to(paths[0]) for path in paths[0].rglob("*")]
            paths = [*paths, *(folder / path for folder, path in product(paths, contents))]
        world.once(FILE, lambda: _Files(world)).save(paths, site)


def _call_site(frame: FrameType | None) -> str:
    """Return a key for the call site: the user's line, plus the line numbers inside libraries below it.

    One line of the user's can make a library create both a temporary file and a lasting one.
    """
    lines = []
    while frame is not None and not is_users(frame.f_code.co_filename):
        lines.append(frame.f_lineno)
        frame = frame.f_back
    return f"{users_line(frame)} {lines}"


def _state(path: Path) -> _State | None:
    """Return what is at a path now; None if nothing is."""
    try:
        mode = path.lstat().st_mode
    except OSError:
        return None
    permissions = stat.S_IMODE(mode)
    if stat.S_ISLNK(mode):
        return _State(path.readlink(), permissions)
    if stat.S_ISREG(mode):
        return _State(path.read_bytes(), permissions)
    return _State(None, permissions)


def _flock(world: World, real: Callable[..., Any], file: object, operation: int) -> Any:
    """Stand in for `fcntl.flock`: while the other worker holds the lock, let that worker run."""
    attempt = owner.get()
    without_waiting = sys.modules["fcntl"].LOCK_NB
    while attempt is not None and not operation & without_waiting:
        with suppress(BlockingIOError):
            return real(file, operation | without_waiting)
        if not world.delivery.wait_for_other(attempt):
            where = users_line(inspect.currentframe())
            world.delivery.give_up(attempt, f"it waits forever for a lock, at {where}")
    return real(file, operation)


def _open(_world: World, real: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Stand in for `open`: a file that a job opens for writing uses `_SteppingFile`, so writes are steps."""
    names = ("file", "mode", "buffering", "encoding", "errors", "newline", "closefd", "opener")
    given = {"mode": "r", "buffering": -1, "closefd": True, **dict(zip(names, args, strict=False)), **kwargs}
    mode = given["mode"]
    attempt = owner.get()
    if attempt is None or set(mode).isdisjoint("wax+") or is_plumbing(inspect.currentframe(), PLUMBING):
        return real(*args, **kwargs)

    # The same layers as `open` builds: the raw file, a buffer, and for text an encoder.
    file = given["file"] if isinstance(given["file"], int) else os.fspath(given["file"])
    raw = _SteppingFile(file, mode.replace("t", ""), given["closefd"], given.get("opener"))
    if given["buffering"] == 0:
        return raw
    buffered = io.BufferedRandom(raw) if "+" in mode else io.BufferedWriter(raw)
    if "b" in mode:
        return _lost_in_a_crash(attempt, buffered)
    options: dict[str, Any] = {name: given.get(name) for name in ("encoding", "errors", "newline")}
    text = io.TextIOWrapper(buffered, line_buffering=given["buffering"] == 1, **options)
    vars(text)["mode"] = mode  # the real `open` sets this too
    return _lost_in_a_crash(attempt, text)


def _lost_in_a_crash(attempt: Attempt, file: io.IOBase) -> io.IOBase:
    """Return the file, after arranging that its unflushed buffer is discarded if the worker crashes."""
    reference = weakref.ref(file)  # a file that the job drops must still close at once

    def lose_buffer() -> None:
        if attempt.is_dead and (still_open := reference()) is not None:
            with suppress(ValueError):  # it's closed
                still_open.flush()  # `_SteppingFile` drops what a dead worker writes

    attempt.cleanup.callback(lose_buffer)
    return file
