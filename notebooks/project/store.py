"""Your queue's store: a shelf in an SQLite file."""

import sqlite3
from collections.abc import Iterator, MutableMapping
from shelve import Shelf
from typing import Any


class Store(Shelf[Any]):
    """Pickles each value, as the store in part two does. A change is durable only after `store.db.commit()`.

    Loading a pickle can run code, so open only your own files.
    """

    def __init__(self, path: str) -> None:
        self.db = sqlite3.connect(path, check_same_thread=False)
        self.db.execute("PRAGMA journal_mode = WAL")  # a commit appends to a log, which is quick
        self.db.execute("PRAGMA synchronous = FULL")  # a commit waits for the disk
        self.db.execute("PRAGMA fullfsync = ON")  # on macOS, it would otherwise stop at the disk's cache
        self.db.execute("CREATE TABLE IF NOT EXISTS store (key TEXT PRIMARY KEY, value BLOB)")
        super().__init__(Rows(self.db))

    def close(self) -> None:
        """Stay open, because the server passes this store to each queue that it builds."""


class Rows(MutableMapping[bytes, bytes]):
    """The database's table, as the dict of bytes that a shelf needs."""

    def __init__(self, db: sqlite3.Connection) -> None:
        self.db = db

    def __setitem__(self, key: bytes, value: bytes) -> None:
        self.db.execute("REPLACE INTO store VALUES (?, ?)", (key.decode(), value))

    def __getitem__(self, key: bytes) -> bytes:
        row = self.db.execute("SELECT value FROM store WHERE key = ?", (key.decode(),)).fetchone()
        if row is None:
            raise KeyError(key)
        return bytes(row[0])

    def __delitem__(self, key: bytes) -> None:
        deleted = self.db.execute("DELETE FROM store WHERE key = ?", (key.decode(),))
        if deleted.rowcount == 0:
            raise KeyError(key)

    def __iter__(self) -> Iterator[bytes]:
        return iter([key.encode() for (key,) in self.db.execute("SELECT key FROM store ORDER BY key")])

    def __len__(self) -> int:
        return len(list(iter(self)))
