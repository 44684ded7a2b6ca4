"""Rejects Python's own `open` of an open store's files, where `FileLocks` can't protect them.

Closing such a file would drop SQLite's locks, and other processes could then corrupt the store. Python reports
each `open` to an audit hook before it happens. SQLite opens its files in C, so the hook doesn't see those.
"""

import os
import sys
from functools import cache
from shlex import quote
from typing import Any

from jobqueue.stores.sqlite.files import Identity

# SQLite's documentation describes this problem only for Unix. In a browser, there is no other process.
_IS_NEEDED = sys.platform not in {"win32", "emscripten"}

_GUARDED: dict[object, str] = {}
"""The path of each guarded database, by the owner of its guard."""


def guard(owner: object, path: str) -> None:
    """Make `open` raise `PermissionError` for the database at `path` and its index, until `end_guard`."""
    if _IS_NEEDED:
        _add_audit_hook()
        _GUARDED[owner] = path


def end_guard(owner: object) -> None:
    """End the owner's guard, if it has one."""
    _GUARDED.pop(owner, None)


@cache  # a hook can't be removed, so one serves all stores
def _add_audit_hook() -> None:
    sys.addaudithook(_check_open)


def _check_open(event: str, arguments: tuple[Any, ...]) -> None:
    if event != "open" or not _GUARDED:
        return
    opened = _identify(arguments[0])
    if opened is None:
        return
    for database in set(_GUARDED.values()):
        if opened in {_identify(database), _identify(f"{database}-shm")}:
            raise PermissionError(
                f"cannot open {arguments[0]} while this process has the queue open, because closing the file "
                "would drop SQLite's locks, and the store could become corrupt. Leave the store's files out, "
                f"or close the queue first. To back up the store, run: sqlite3 {quote(database)} "
                "\"VACUUM INTO 'saved.db'\""
            )


def _identify(file: Any) -> Identity | None:
    """Return the device and inode of the file that a path leads to, even through a link, or None."""
    try:
        status = os.stat(file)  # noqa: PTH116 - it can be bytes or a descriptor
    except (OSError, ValueError):
        return None
    return status.st_dev, status.st_ino
