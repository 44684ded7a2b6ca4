"""Notices when the files of an open SQLite database are deleted, moved, replaced or overwritten.

The system lets a program keep using a deleted file, and everything that it writes there is lost. SQLite doesn't
notice either when a backup is copied over a database in use: it goes on with the pages that it remembers.
"""

import os
from pathlib import Path

from jobqueue.clock import MonotonicClock

Identity = tuple[int, int]
"""What distinguishes a file from every other one that has had its name: its device and its inode."""

TICK_MILLIS = 50
"""An upper bound on the resolution of file timestamps, where those have fractions of a second."""


class SqliteFiles:
    """The database file at an absolute path, its write-ahead log, and the log's index."""

    def __init__(self, path: str) -> None:
        self._paths = path, f"{path}-wal", f"{path}-shm"
        self._folder = str(Path(path).parent)
        self._first: Identity | None = None  # the database file that was opened first
        self.known: list[Identity | None] | None = None  # the files of the present connection
        self._size = 0
        self._clock = MonotonicClock()
        self._stamp: tuple[int, ...] | None = None  # of the folder
        self._stamp_seen_at, self._is_quiet = 0, False

    def fault_before_connecting(self) -> str | None:
        """Return a message if the file that was first opened is gone or replaced; None if it's there."""
        if self._first is not None and _identity(self._paths[0]) != self._first:
            return _gone(self._paths[0])
        self.known, self._is_quiet = None, False
        return None

    def fault(self) -> str | None:
        """Return a message if a file was deleted, replaced or overwritten while open; else None."""
        try:
            folder, size = os.lstat(self._folder), os.lstat(self._paths[0]).st_size
        except OSError:
            return _gone(self._paths[0])
        # Deleting or renaming a file changes its folder's time. Asking the folder is much cheaper: after a
        # look at the log itself, Linux gives the next write a new timestamp, and the commit takes longer.
        stamp = folder.st_dev, folder.st_ino, folder.st_ctime_ns
        if (stamp != self._stamp or not self._is_quiet) and (path := self._missing(stamp)):
            return _gone(path)
        if size < self._size:  # A file in use only grows. A copy that isn't smaller looks like a checkpoint.
            return f"{self._paths[0]} was overwritten ({self._size} bytes became {size})"
        self._size = size
        return None

    def _missing(self, stamp: tuple[int, ...]) -> str | None:
        """Return the first of the three paths whose file is no longer the one first seen; or None."""
        now, self._is_quiet = self._clock.now(), False
        if stamp != self._stamp:
            self._stamp_seen_at, self._stamp = now, stamp
        found = [_identity(path) for path in self._paths]
        if self.known is None:
            self.known, self._first, self._size = found, found[0], 0
        for path, file, known in zip(self._paths, found, self.known, strict=True):
            if file != known:
                return path
        # Two changes within one tick have the same time, so the folder's time counts only after that tick.
        self._is_quiet = now - self._stamp_seen_at >= TICK_MILLIS and stamp[-1] % 10**9 != 0
        return None


def _identity(path: str) -> Identity | None:
    try:
        status = os.lstat(path)  # a link that took a file's place is another file
    except OSError:
        return None
    return status.st_dev, status.st_ino


def _gone(path: str) -> str:
    return f"{path} was {'replaced by another file' if os.path.lexists(path) else 'deleted or moved'}"
