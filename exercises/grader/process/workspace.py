"""Creates the temporary folder in which an answer runs, and deletes it however the check ends."""

import os
import signal
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from exercises.grader.process.answer_process import AnswerProcess

ENDINGS = ("SIGTERM", "SIGHUP")  # Windows knows no SIGHUP


@dataclass(slots=True)
class Host:
    """A temporary working folder, and the answer process that runs in it once one has been started.

    Each learner's answer gets its own host. `jobkit verify` reuses one host for many answers, each loaded as a
    fresh module, because starting Python would take most of the time.
    """

    folder: Path
    process: "AnswerProcess | None" = None

    def end(self) -> None:
        """End the process; the next caller starts another one."""
        if self.process is not None:
            self.process.close()
            self.process = None


@contextmanager
def host() -> Iterator[Host]:
    """Yield a `Host` with a new temporary folder. Afterwards, end its process and delete the folder."""
    with working_folder() as folder:
        found = Host(folder)
        try:
            yield found
        finally:
            found.end()


@contextmanager
def working_folder() -> Iterator[Path]:
    """Yield a new temporary folder and delete it afterwards, even on Ctrl-C, SIGTERM or SIGHUP."""
    with _ending_like_ctrl_c():
        folder = tempfile.mkdtemp(prefix="jobkit-")
        try:
            yield Path(folder)
        finally:
            remove_tree(folder)


@contextmanager
def _ending_like_ctrl_c() -> Iterator[None]:
    """Make SIGTERM and SIGHUP raise `KeyboardInterrupt` during the `with` block, so that cleanup code runs.

    A signal that already has a handler, or is ignored (nohup), is left alone.
    """
    replaced = []
    if threading.current_thread() is threading.main_thread():
        known = [getattr(signal, name) for name in ENDINGS if hasattr(signal, name)]
        replaced = [number for number in known if signal.getsignal(number) is signal.SIG_DFL]
    for number in replaced:
        signal.signal(number, signal.default_int_handler)
    try:
        yield
    finally:
        for number in replaced:
            signal.signal(number, signal.SIG_DFL)


OWNER_MAY_ALL = 0o700
MANY_FOLDERS = 50
THREADS = 8


def remove_tree(folder: str) -> None:
    """Delete a folder and its contents, skipping anything that the system refuses to delete.

    Folders inside folders are first moved up to the top, so no path grows long and nothing recurses.
    """
    waiting = [folder]
    emptied = []
    while waiting:
        path = waiting.pop()
        subfolders = _folders_after_unlinking(path)
        if path != folder:
            subfolders = [_move_up(subfolder, folder) for subfolder in subfolders]
        waiting += subfolders
        emptied.append(path)
    _remove(emptied)


def _remove(folders: list[str]) -> None:
    """Remove folders that should be empty by now, in reverse order. If there are many, use threads first."""
    if len(folders) > MANY_FOLDERS:  # some file systems take milliseconds for each, but do several at a time
        from concurrent.futures import ThreadPoolExecutor  # noqa: PLC0415  slow to load, seldom needed

        with ThreadPoolExecutor(THREADS) as threads:
            removed = list(threads.map(partial(_attempt, os.rmdir), folders))
        folders = [path for path, gone in zip(folders, removed, strict=True) if not gone]
    for path in reversed(folders):
        _attempt(os.rmdir, path)


def _move_up(inner: str, folder: str) -> str:
    """Move the subfolder `inner` directly under `folder`. Return its new path, or the old one if that fails."""
    above = f"{folder}{os.sep}{os.urandom(8).hex()}"
    if _attempt(os.rename, inner, above):
        return above
    _attempt(os.chmod, inner, OWNER_MAY_ALL)  # a folder that moves has to be writable
    return above if _attempt(os.rename, inner, above) else inner


def _folders_after_unlinking(folder: str) -> list[str]:
    """Delete a folder's files and links, without following the links, and return its subfolders."""
    _attempt(os.chmod, folder, OWNER_MAY_ALL)
    found = []
    try:
        with os.scandir(folder) as entries:
            for entry in entries:
                if entry.is_dir(follow_symlinks=False):
                    found.append(entry.path)
                else:
                    _attempt(os.unlink, entry.path)
    except OSError:
        return []
    return found


def _attempt(act: Callable[..., object], *args: object) -> bool:
    """Call a function of `os`, and return whether the system allowed it."""
    try:
        act(*args)
    except OSError:
        return False
    return True
