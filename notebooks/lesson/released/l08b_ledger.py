"""The cache, the database and the slider of older copies of lesson 08b."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from lesson.display import Shown

if TYPE_CHECKING:
    from jobqueue.testing import Report, Trial


class Cache:
    """Keeps flags and locks, as Redis does.

    Args:
        now: returns the time in milliseconds.
    """

    def __init__(self, now: Callable[[], int]) -> None:
        self._now = now
        self._flags: set[str] = set()
        self._locked_until: dict[str, int] = {}

    def is_set(self, flag: str) -> bool:
        """Return whether a flag is set."""
        return flag in self._flags

    def set(self, flag: str) -> None:
        """Set a flag."""
        self._flags.add(flag)

    def lock(self, name: str, timeout_millis: int) -> bool:
        """Try to take a lock that expires, and return False if the lock is already taken."""
        if self._now() < self._locked_until.get(name, 0):
            return False
        self._locked_until[name] = self._now() + timeout_millis
        return True

    def unlock(self, name: str) -> None:
        """Release a lock."""
        self._locked_until.pop(name, None)


def shop_database(trial: "Trial") -> Callable[[], Any]:
    """Make a database with the tables `paid` and `ledger`, and return the function that connects to it."""
    import sqlite3  # noqa: PLC0415 - every lesson imports this module, and a browser's Python has no sqlite3

    def open_file() -> sqlite3.Connection:
        connection = sqlite3.connect(trial.folder / "shop.db")
        connection.execute("PRAGMA synchronous = OFF")  # the file only has to last for one run
        return connection

    connect = trial.connect(open_file)
    connect().executescript("CREATE TABLE paid (id PRIMARY KEY); CREATE TABLE ledger (amount)")
    return connect


def verdict(report: "Report") -> Shown:
    """Wrap a crash test's report as a `Shown`, so that a slider can display it."""
    return Shown(report._repr_html_(), str(report))
