"""Recognizes an answer's attempts to access the exercise's own folder, which has the solution.

`child.py` passes Python's audit events to it (see `sys.addaudithook`). This stops accidents and simple tricks,
but isn't a sandbox. It uses `os.path`, because importing pathlib would slow down each start of the process.
"""

# ruff: noqa: PTH117, PTH119, PTH206

import os

FILE_EVENTS = frozenset({"open", "os.symlink", "os.link", "os.rename"})  # their first argument is a path
PROGRAM_EVENTS = frozenset({"subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.spawn"})


class ClosedFolder:
    """A folder that the answer must not open."""

    def __init__(self, path: str) -> None:
        self._path = os.path.normcase(os.path.realpath(path))
        self._name = os.path.basename(self._path)

    def is_accessed_by_event(self, event: str, args: tuple[object, ...]) -> bool:
        """Return whether an audit event accesses this folder.

        That means opening a file in the folder, or starting a program whose arguments contain the folder's
        name.
        """
        if event in PROGRAM_EVENTS:
            return self._name in repr(args)
        if event in FILE_EVENTS and isinstance(args[0], str | bytes):  # it can be a file descriptor too
            return self._may_contain_path(os.path.normcase(os.fsdecode(args[0])))
        return False

    def _may_contain_path(self, path: str) -> bool:
        # Resolve the path: a symbolic link, or a path through /proc, can lead into the folder too.
        real_path = os.path.normcase(os.path.realpath(path))
        if (real_path + os.sep).startswith(self._path + os.sep):
            return True
        # A relative path may start at any folder that was opened before: see dir_fd of os.open.
        return not os.path.isabs(path) and self._name in path.split(os.sep)
