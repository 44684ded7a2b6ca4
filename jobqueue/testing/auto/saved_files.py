"""Saves what is at a path before a run changes it, to report the jobs' effects and to restore it afterwards.

`save` is called just before each change. When the jobs have ended, each path that differs from before
them gives effects, such as `Effect("file", "/tmp/out.csv", {"line": "17,paid"})` for each line of a text.

A *run* is one call of the test, and `testbed` holds its state. A *site* is the source line of a call, such as
"tasks.py:12". The sites that create temporary files are recorded, so that the comparison can excuse such a file
if a crashed worker leaves it behind.
"""

import inspect
import stat
from collections.abc import Iterable
from contextlib import suppress
from itertools import product
from pathlib import Path
from types import FrameType
from typing import NamedTuple

from jobqueue.testing.auto.flattening import content
from jobqueue.testing.outside.effects import FILE, Effect, Fields, Outcome
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import in_job
from jobqueue.testing.workers.call_sites import is_users, users_line


class _PathState(NamedTuple):
    """The contents and permissions of a path.

    `data` is a file's bytes, a link's target, or None for a folder.
    """

    data: bytes | Path | None
    mode: int


class _StateBeforeJobs(NamedTuple):
    """A path's state before a job first changed it, and the call site that changed it.

    `state` is None if the path didn't exist.
    """

    state: _PathState | None
    site: str


def save(testbed: Testbed, event: str, paths: list[Path]) -> None:
    """Save the paths that an audit event is about to change, with all that is in a moved or deleted folder."""

    def create_saved_files() -> _SavedFiles:
        saved = _SavedFiles()
        testbed.effect_collectors.append(saved.add_effects)  # called whenever `trial.run` has finished its jobs
        testbed.undo_later(saved.restore)  # called at the end of the run
        return saved

    site = _format_call_site(inspect.currentframe()) if event == "open" else ""
    with hooks_off():
        if event in {"os.rename", "shutil.rmtree"} and paths[0].is_dir():
            contents = [path.relative_to(paths[0]) for path in paths[0].rglob("*")]
            paths = [*paths, *(folder / path for folder, path in product(paths, contents))]
        saved_files = testbed.per_run(FILE, create_saved_files)  # only a run's first call creates it
        saved_files.save_paths(paths, site)


def _format_call_site(frame: FrameType | None) -> str:
    """Return a string that identifies a call by the user's source line and the libraries' line numbers.

    One line of the user's can make a library create both a temporary file and a lasting one.
    """
    lines = []
    while frame is not None and not is_users(frame.f_code.co_filename):
        lines.append(frame.f_lineno)
        frame = frame.f_back
    return f"{users_line(frame)} {lines}"


class _SavedFiles:
    """The original contents of the paths that one run changes."""

    def __init__(self) -> None:
        self._original: dict[Path, _PathState | None] = {}  # before the test or a job changed it
        self._before_jobs: dict[Path, _StateBeforeJobs] = {}

    def save_paths(self, paths: Iterable[Path], site: str) -> None:
        for path in paths:
            if path not in self._original:
                self._original[path] = _read_path_state(path)
            if in_job() and path not in self._before_jobs:
                self._before_jobs[path] = _StateBeforeJobs(_read_path_state(path), site)

    def add_effects(self, outcome: Outcome) -> None:
        """Add an effect to `outcome` for each file or link that the jobs have changed."""
        for path, (old, site) in self._before_jobs.items():
            new = _read_path_state(path)
            if old is None and new is None:  # created and removed again, so it was a temporary file
                outcome.scratch_sites.add(site)
                continue
            old_data = old.data if old else None
            new_data = new.data if new else None
            if new_data != old_data:
                created_at = site if old is None else ""
                outcome.effects += [
                    Effect(FILE, str(path), part, created_at) for part in _build_content_fields(new_data)
                ]

    def restore(self) -> None:
        """Restore every changed path to its original state.

        Changed paths are deleted first, with a folder's contents before the folder. Then the originals are
        recreated, with a folder before its contents.
        """
        changed = sorted(path for path, old in self._original.items() if _read_path_state(path) != old)
        for path in reversed(changed):
            if path.is_symlink() or path.is_file():
                path.unlink()
            elif path.is_dir():
                with suppress(OSError):  # it holds a file that isn't ours to delete
                    path.rmdir()

        for path in changed:
            if (old := self._original[path]) is not None:
                _restore_path(path, old)


def _read_path_state(path: Path) -> _PathState | None:
    """Return a path's current contents and permissions, or None if the path doesn't exist."""
    try:
        mode = path.lstat().st_mode
    except OSError:
        return None
    permissions = stat.S_IMODE(mode)
    if stat.S_ISLNK(mode):
        return _PathState(path.readlink(), permissions)
    if stat.S_ISREG(mode):
        return _PathState(path.read_bytes(), permissions)
    return _PathState(None, permissions)


def _build_content_fields(data: bytes | Path | None) -> list[Fields]:
    """Convert a path's new contents to the fields of its effects."""
    if isinstance(data, bytes):
        return content(data)
    if isinstance(data, Path):
        return [{"link": str(data)}]
    return [{"deleted": True}]


def _restore_path(path: Path, state: _PathState) -> None:
    if isinstance(state.data, Path):
        path.symlink_to(state.data)
        return
    if state.data is None:
        path.mkdir(exist_ok=True)
    else:
        path.write_bytes(state.data)
    path.chmod(state.mode)
