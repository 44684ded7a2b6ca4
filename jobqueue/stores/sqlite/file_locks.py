"""Keeps an SQLite database locked when other code in the process reads its files, as a backup job does.

You can skip this file on a first reading.

SQLite uses POSIX locks, and a process loses all of those on a file when it closes *any* descriptor of that
file. Another process then believes that it's alone, and deletes the write-ahead log or writes over a commit.
Linux also has *open file description* (OFD) locks, which only their own descriptor can drop, and which conflict
with POSIX locks. So `FileLocks` holds an OFD lock beside each lock that SQLite relies on.
Where it can't, `open_guard.py` keeps Python code from opening the files.

The *index* is the `-shm` file. The locks' meanings are in https://sqlite.org/walformat.html.
"""

import os
import sqlite3
import struct
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from jobqueue.locks import FORK_LOCK
from jobqueue.stores.sqlite.files import Identity, read_file_identity
from jobqueue.stores.sqlite.open_guard import end_guard, guard

# Elsewhere there are no OFD locks, or we have found no promise that they conflict with POSIX locks.
IS_SUPPORTED = sys.platform == "linux" and Path("/proc/self").exists()
if sys.platform == "linux":
    import fcntl

MAX_SPARES = 8
"""How many closed stores keep their descriptors while only other processes use those stores."""

LOCKED = "database is locked"
"""SQLite's own message for a lock that another connection holds."""


class _Bytes(NamedTuple):
    start: int
    length: int = 1


_WHOLE_FILE = _Bytes(0, 0)
_CONNECTING = _Bytes(0x40000000)  # a connection needs this for a moment, before it gets any other lock
_DATABASE_IN_USE = _Bytes(0x40000002, 510)  # keeps others from deleting the log
# The other bytes are in the index.
_TURN = _Bytes(119)  # SQLite doesn't lock this one: see `secure_write_lock`
_WRITING = _Bytes(120)
_READING_DATABASE = _Bytes(123)  # keeps a checkpoint from changing the database file
_READING_LOG = _Bytes(124)  # limits a checkpoint to old commits, and keeps others from restarting the log
_INDEX_IN_USE = _Bytes(128)  # keeps others from truncating the index
_TRANSACTION = _Bytes(119, 6)  # from `_TURN` to `_READING_LOG`
_INDEX_HEADER_BYTES = 48
_JOURNAL_MODE_OFFSET = 18  # in the database file
_WAL_MODE = b"\x02"
_TRIES_TO_MARK = 5

_FLOCK = struct.Struct("hhqqi0q")  # C's `struct flock`: kind, whence, start, length and pid
_MAPPINGS = Path("/proc/self/maps")


@dataclass(eq=False)
class _Files:
    """Descriptors of a database file and, if it has a write-ahead log, of its index."""

    database: int
    index: int | None = None

    def close(self) -> None:
        try:
            _OPEN.remove(self)
            if self.index is not None:
                os.close(self.index)
        finally:  # even after Ctrl-C, because this descriptor can hold a lock that blocks every program
            os.close(self.database)


_OPEN: set[_Files] = set()
"""All of this module's descriptors."""
_SPARES: set[_Files] = set()
"""The unused descriptors. They stay open while closing them could drop another connection's locks."""


class FileLocks:
    """The OFD locks of one connection to the database at `path`.

    Until `hold` has succeeded, the other methods do nothing.
    """

    def __init__(self, path: str) -> None:
        self._path = Path(path)
        self._index_path = Path(f"{path}-shm")
        self._files: _Files | None = None
        self._index: int | None = None  # the descriptor in `_files`, while it's locked
        self._has_begun = False

    @property
    def is_held(self) -> bool:
        """Whether the files are marked as in use."""
        return self._index is not None

    def hold(self, *, is_connected: bool) -> None:
        """Mark the files as in use until `release`, if the database has a write-ahead log.

        Call this before connecting, and again afterward, because a new database has no log until then.
        """
        if IS_SUPPORTED:
            self._try_to_hold(is_connected=is_connected)
        if not self.is_held and (is_connected or not IS_SUPPORTED):
            guard(self, str(self._path))

    def _try_to_hold(self, *, is_connected: bool) -> None:
        try:
            self._files = files = self._files or self._open_database()  # a fork closes only the connection
            _mark_as_in_use(files.database, _DATABASE_IN_USE)
            # After a crash during the switch to the log, SQLite first has to roll back its journal.
            needs_rollback = not (is_connected or self.is_held) and self._has_journal()
            if os.pread(files.database, 1, _JOURNAL_MODE_OFFSET) == _WAL_MODE and not needs_rollback:
                self._hold_index(files)
            else:
                self._give_up_files()  # a lasting lock would block all writers
        except OSError:  # the file doesn't exist yet, or its file system has no such locks
            self._give_up_files()

    def _has_journal(self) -> bool:
        """Return whether there is a rollback journal. SQLite ignores an empty one."""
        try:
            return Path(f"{self._path}-journal").stat().st_size > 0
        except FileNotFoundError:
            return False

    def _hold_index(self, files: _Files) -> None:
        index = self._open_index(files)
        if index == self._index:
            return
        # An index that nobody uses can be outdated. SQLite empties such an index, but it would see our lock.
        is_unused = _try_lock(index, fcntl.F_WRLCK, _INDEX_IN_USE)
        if is_unused and os.fstat(index).st_size and not self._is_index_mapped():
            os.ftruncate(index, 0)
        _mark_as_in_use(index, _INDEX_IN_USE)
        self._index = index

    def _is_index_mapped(self) -> bool:
        """Return whether a connection of this process uses the index, even if it has lost its locks."""
        return os.fsencode(f" {self._index_path}\n") in _MAPPINGS.read_bytes()

    def _open_database(self) -> _Files:
        """Return a descriptor of the database file, which is a spare one if possible."""
        with FORK_LOCK, _taking_spares() as spares:
            for spare in spares:
                if _is_at(spare.database, self._path):
                    spares.remove(spare)
                    return spare
            files = _Files(os.open(self._path, os.O_RDWR))
            _OPEN.add(files)
            return files

    def _open_index(self, files: _Files) -> int:
        with FORK_LOCK:
            earlier = files.index
            if earlier is not None and _is_at(earlier, self._index_path):
                return earlier
            mode = os.fstat(files.database).st_mode & 0o777
            files.index = os.open(self._index_path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, mode)
            with suppress(PermissionError):  # another user has created it
                os.fchmod(files.index, mode)  # whatever the umask is; SQLite sets the owner later
            if earlier is not None:  # it has been deleted, so its locks don't matter
                os.close(earlier)
            return files.index

    # -- transactions ------------------------------------------------------------------------------------

    def before_reading(self) -> None:
        """Protect the snapshot of a read transaction that is about to begin."""
        index = self._index
        if index is not None:
            self._has_begun = True
            # A running checkpoint has the first lock. It can't harm a snapshot that is newer than itself.
            if not _try_lock(index, fcntl.F_RDLCK, _READING_DATABASE):
                _try_lock(index, fcntl.F_RDLCK, _READING_LOG)

    def read_last_commit(self) -> bytes:
        """Return a value that changes with each commit."""
        index = self._index
        return b"" if index is None else os.pread(index, _INDEX_HEADER_BYTES, 0)

    def secure_write_lock(self) -> bool:
        """Protect the write lock that SQLite has just taken, and return False if another writer has it now."""
        index = self._index
        if index is None:
            return True
        self._has_begun = True
        try:
            # An OFD lock can only join a shared POSIX lock. That blocks every later writer just as well, but
            # not a queue that has come this far too, so queues also take turns.
            _lock(index, fcntl.F_WRLCK, _TURN)
            _share_posix_lock(index, _WRITING)
            _lock(index, fcntl.F_RDLCK, _WRITING)
        except BlockingIOError:
            return False
        return True

    def after_transaction(self) -> None:
        """Release a transaction's locks."""
        index = self._index
        if index is not None and self._has_begun:
            _lock(index, fcntl.F_UNLCK, _TRANSACTION)
            self._has_begun = False

    # -- closing -----------------------------------------------------------------------------------------

    def release(self) -> None:
        """Release all locks. If no connection is left, move the log into the database file.

        After Ctrl-C, another call finishes the work.
        """
        with FORK_LOCK:
            end_guard(self)
            files = self._files
            try:
                if files is not None and files.index is not None and _is_at(files.database, self._path):
                    with suppress(OSError, sqlite3.Error):  # the log then stays, for the next connection
                        self._restore_posix_locks(files)
                        self._clean_up_if_last(files)
                self._give_up_files()
            finally:
                if self._files is not None:  # Ctrl-C must leave no lock that blocks other programs
                    self._index = None
                    _unlock(self._files)
            with suppress(OSError), _taking_spares() as spares:
                _close_unneeded(spares)

    def _restore_posix_locks(self, files: _Files) -> None:
        """Give the application's own connections their locks back, in case a job has dropped them."""
        # If this is the only connection in the process, closing it drops the locks again.
        with closing(sqlite3.connect(f"{self._path.as_uri()}?mode=rw", uri=True, timeout=0.1)) as connection:
            connection.execute("PRAGMA schema_version").fetchall()
            _share_posix_lock(files.database, _DATABASE_IN_USE)
            _share_posix_lock(self._open_index(files), _INDEX_IN_USE)

    def _clean_up_if_last(self, files: _Files) -> None:
        """Do what SQLite does when its last connection closes, but under a lock that no job can drop."""
        _unlock(files)  # first, or two queues that close at the same time would block each other
        if not _try_lock(files.database, fcntl.F_WRLCK, _DATABASE_IN_USE) or self._is_index_mapped():
            return
        # With these two settings, SQLite takes no locks and needs no index.
        uri = f"{self._path.as_uri()}?mode=rw&vfs=unix-none"
        with closing(sqlite3.connect(uri, uri=True)) as connection:
            connection.executescript("PRAGMA locking_mode = EXCLUSIVE; PRAGMA schema_version")
        self._index_path.unlink()

    def _give_up_files(self) -> None:
        files = self._files
        if files is not None:
            _unlock(files)
            self._index = None
            self._files = None
            _SPARES.add(files)

    def forget(self) -> None:
        """Stop using the descriptors without unlocking them, as a forked child must."""
        end_guard(self)
        self._index = None
        self._files = None

    @property
    def is_file_deleted(self) -> bool:
        """Whether the database file is known to be deleted, and not only moved."""
        return self._files is not None and os.fstat(self._files.database).st_nlink == 0


def _lock(descriptor: int, kind: int, part: _Bytes) -> None:
    """Set or release an OFD lock, or raise `BlockingIOError` if another lock is in the way."""
    fcntl.fcntl(descriptor, fcntl.F_OFD_SETLK, _FLOCK.pack(kind, os.SEEK_SET, part.start, part.length, 0))


def _try_lock(descriptor: int, kind: int, part: _Bytes) -> bool:
    try:
        _lock(descriptor, kind, part)
    except BlockingIOError:
        return False
    return True


def _mark_as_in_use(descriptor: int, part: _Bytes) -> None:
    """Take a shared lock, or raise SQLite's error for a locked database, so that the queue connects again."""
    for _ in range(_TRIES_TO_MARK):
        if _try_lock(descriptor, fcntl.F_RDLCK, part):
            return
        threading.Event().wait(0.001)
    raise sqlite3.OperationalError(LOCKED)


def _share_posix_lock(descriptor: int, part: _Bytes) -> None:
    """Take a shared POSIX lock, which replaces this process's exclusive one if it has that."""
    fcntl.lockf(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB, part.length, part.start)


def _unlock(files: _Files) -> None:
    with suppress(OSError):  # the file system has no such locks
        if files.index is not None:
            _lock(files.index, fcntl.F_UNLCK, _WHOLE_FILE)
        _lock(files.database, fcntl.F_UNLCK, _WHOLE_FILE)


@contextmanager
def _taking_spares() -> Iterator[list[_Files]]:
    """Yield the spare descriptors, hidden from any queue that the garbage collector closes meanwhile.

    The caller must hold `FORK_LOCK`.
    """
    spares: list[_Files] = []
    try:
        with suppress(KeyError):  # none is left
            while True:
                spares.append(_SPARES.pop())
        yield spares
    finally:
        _SPARES.update(spares)


def _close_unneeded(spares: list[_Files]) -> None:
    """Close those of the spare descriptors whose closing drops no lock, and remove them from the list."""
    # Finding out whether only other processes use a file is slow and blocks them, so it's done rarely.
    has_too_many = len(spares) > MAX_SPARES
    in_use_here = _list_files_in_use(spares) if has_too_many else set()
    for spare in list(spares):
        # While the index exists, the first lock below could keep another process from cleaning up.
        is_cleaned_up = spare.index is None or os.fstat(spare.index).st_nlink == 0
        try:
            # Both locks keep a connection from getting its first lock between the check and the close.
            can_close = is_cleaned_up and _try_lock(spare.database, fcntl.F_WRLCK, _WHOLE_FILE)
            if has_too_many and not can_close and _identify(spare.database) not in in_use_here:
                is_locked = _try_lock(spare.database, fcntl.F_WRLCK, _CONNECTING)
                can_close = is_locked and _identify(spare.database) not in _list_files_in_use(spares)
            if can_close:
                spares.remove(spare)
                spare.close()
        finally:
            if spare in _OPEN:
                _unlock(spare)


def _list_files_in_use(spares: list[_Files]) -> set[Identity]:
    """Return the files that this process has open, other than through these spare descriptors."""
    descriptors = {int(name) for name in os.listdir("/proc/self/fd")}  # noqa: PTH208 - these are numbers
    in_use = set()
    for descriptor in descriptors - {spare.database for spare in spares}:
        with suppress(OSError):  # it has been closed since
            in_use.add(_identify(descriptor))
    return in_use


def _identify(descriptor: int) -> Identity:
    status = os.fstat(descriptor)
    return status.st_dev, status.st_ino


def _is_at(descriptor: int, path: Path) -> bool:
    return _identify(descriptor) == read_file_identity(path)


def _close_inherited_descriptors() -> None:
    """Close a forked child's descriptors, which would keep the parent's locks alive after its death."""
    _SPARES.clear()
    for files in list(_OPEN):
        files.close()


if IS_SUPPORTED:
    os.register_at_fork(after_in_child=_close_inherited_descriptors)
