"""Notices when the files of an open SQLite database are deleted, moved, replaced or overwritten.

The system lets a program keep using a deleted file, and everything that it writes there is lost. SQLite doesn't
notice either when a backup is copied over a database in use: it goes on with the pages that it remembers.
"""

import os
from pathlib import Path
from typing import NamedTuple

from jobqueue.clock import MonotonicClock

Identity = tuple[int, int]
"""What distinguishes a file from every other one that has had its name: its device and its inode."""

TICK_MILLIS = 50
"""An upper bound on the resolution of file timestamps, where those have fractions of a second."""


class FolderStamp(NamedTuple):
    """A folder's identity, and the time when a file in it was last created, deleted or renamed."""

    device: int
    inode: int
    changed_at_nanos: int


class SqliteFiles:
    """Detects when a database file, its write-ahead log or the log's index is deleted or replaced.

    `SqliteDatabase` calls `fault` in every transaction, so that has to be cheap. The first call on a connection
    records the three files in `known`. Later calls compare them only if the folder's stamp has changed, or is
    too recent or too coarse to be trusted.
    """

    def __init__(self, path: str) -> None:
        self._path = path
        self._paths = path, f"{path}-wal", f"{path}-shm"
        self._folder = str(Path(path).parent)
        self._first_opened: Identity | None = None  # the database file that was opened first
        self.known: list[Identity | None] | None = None  # the files of the present connection
        self._size = 0
        self._clock = MonotonicClock()
        self._stamp: FolderStamp | None = None
        self._stamp_seen_at = 0
        self._can_trust_stamp = False  # if so, the same stamp means that no file was deleted or renamed

    def fault_of_first_file(self) -> str | None:
        """Return a message if the database file that was first opened is gone or replaced, or else None."""
        if self._first_opened is not None and read_file_identity(self._path) != self._first_opened:
            return _describe_missing_file(self._path)
        return None

    def fault_before_connecting(self) -> str | None:
        """Return a message if the database file that was first opened is gone or replaced, or else None.

        Before returning None, forget the files that were recorded for the previous connection. SQLite deletes
        the write-ahead log when its last connection closes, so a new connection can have new files.
        """
        if fault := self.fault_of_first_file():
            return fault
        self.known = None
        self._can_trust_stamp = False
        return None

    def fault(self) -> str | None:
        """Return a message if a database file was deleted, replaced or overwritten while open, or else None."""
        try:
            folder = os.lstat(self._folder)
            size = os.lstat(self._path).st_size
        except OSError:
            return _describe_missing_file(self._path)
        # Deleting or renaming a file changes its folder's time. Asking the folder is much cheaper: after a
        # look at the log itself, Linux gives the next write a new timestamp, and the commit takes longer.
        stamp = FolderStamp(folder.st_dev, folder.st_ino, folder.st_ctime_ns)
        if (stamp != self._stamp or not self._can_trust_stamp) and (path := self._find_changed_path(stamp)):
            return _describe_missing_file(path)
        if size < self._size:  # A file in use only grows. A copy that isn't smaller looks like a checkpoint.
            return f"{self._path} was overwritten or vacuumed ({self._size} bytes became {size})"
        self._size = size
        return None

    def read_log_size(self) -> int:
        """Return the size of the write-ahead log in bytes, or 0 if it can't be opened."""
        try:
            descriptor = os.open(f"{self._path}-wal", os.O_RDONLY)  # SQLite has no locks on this file
        except OSError:
            return 0
        try:
            return os.lseek(descriptor, 0, os.SEEK_END)  # `stat` would slow down the commit: see `fault`
        finally:
            os.close(descriptor)

    def _find_changed_path(self, stamp: FolderStamp) -> str | None:
        """Return the path of the first database file that was deleted or replaced, or None.

        The first call on a connection records the files to compare with.
        """
        now = self._clock.now()
        self._can_trust_stamp = False
        if stamp != self._stamp:
            self._stamp_seen_at = now
            self._stamp = stamp
        found = [read_file_identity(path) for path in self._paths]
        if self.known is None:
            self.known = found
            self._first_opened = found[0]
            self._size = 0
        for path, file, known in zip(self._paths, found, self.known, strict=True):
            if file != known:
                return path
        # Two changes within one tick have the same time, so the folder's time counts only after that tick.
        has_fractions = stamp.changed_at_nanos % 10**9 != 0
        self._can_trust_stamp = has_fractions and now - self._stamp_seen_at >= TICK_MILLIS
        return None


def is_read_only(path: str) -> bool:
    """Return whether there is a file at this path that the process may not write."""
    effective_ids = os.access in os.supports_effective_ids
    return os.path.lexists(path) and not os.access(path, os.W_OK, effective_ids=effective_ids)


def read_file_identity(path: str | Path) -> Identity | None:
    """Return the identity of the file at a path, or None if there is no such file."""
    try:
        status = os.lstat(path)  # a link that took a file's place is another file
    except OSError:
        return None
    return status.st_dev, status.st_ino


def _describe_missing_file(path: str) -> str:
    fate = "replaced by another file" if os.path.lexists(path) else "deleted or moved"
    return f"{path} was {fate}"
