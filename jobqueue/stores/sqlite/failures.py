"""Says what an SQLite error means for the caller: what to do, and whether anything was changed."""

from jobqueue.errors import NOT_DONE, PERHAPS_DONE, UNCHANGED
from jobqueue.stores.sqlite.settings import NEEDS_LOCAL_DISK

_BAD_INDEX = (
    f"it concerns the index of the write-ahead log, so check that the disk isn't full. {NEEDS_LOCAL_DISK}"
)

# By the beginning of an error's name.
_REMEDIES = {
    "SQLITE_CANTOPEN": "check that the file's folder exists, and that you can write to it",
    "SQLITE_NOTADB": "use a queue's file or a new file name, or restore a backup if this was a queue's file",
    "SQLITE_CORRUPT": "stop every program that uses the database, and restore a backup",
    "SQLITE_READONLY": (
        "check that you can write to the file, its -wal and -shm files, and its folder. If another user has "
        "left an empty -wal file, stop every program that uses the database, and delete the -wal and -shm files"
    ),
    "SQLITE_FULL": "free some disk space",
    "SQLITE_IOERR_SHM": _BAD_INDEX,
    "SQLITE_PROTOCOL": _BAD_INDEX,
}
_TEMPORARY = ("SQLITE_BUSY", "SQLITE_LOCKED", "SQLITE_FULL", "SQLITE_IOERR", "SQLITE_NOMEM", "SQLITE_INTERRUPT")


def name_of(error: Exception) -> str:
    """Return SQLite's name for an error, such as "SQLITE_BUSY", or "" if it didn't come from SQLite."""
    return getattr(error, "sqlite_errorname", "")


def is_corruption(error: Exception) -> bool:
    """Return whether an error says that the file isn't a valid database."""
    return name_of(error).startswith(("SQLITE_CORRUPT", "SQLITE_NOTADB"))


def explain(error: Exception, *, is_commit: bool) -> str:
    """Return the end of an error message: the remedy if one is known, and the outcome of the failed call."""
    name = name_of(error)
    if is_commit and not name.startswith("SQLITE_BUSY"):
        outcome = PERHAPS_DONE  # after a commit that failed half-way, the next program may find it complete
    else:
        outcome = NOT_DONE if name.startswith(_TEMPORARY) else UNCHANGED
    for beginning, remedy in _REMEDIES.items():
        if name.startswith(beginning):
            return f"{remedy}; {outcome}"
    return outcome
