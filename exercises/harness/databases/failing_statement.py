"""Makes one SQL statement of an answer's call raise, so that a check can see whether the call rolls back."""

import re
from typing import Literal

from exercises.grader.judging.acts import ActKind
from exercises.harness.interleaving import Interleaving
from exercises.harness.statement_log import Logged

# A statement that begins or ends a transaction never fails, so a rollback always works.
READS_OR_WRITES = re.compile(r"\b(select|insert|update|delete|replace)\b", re.IGNORECASE)

ErrorSource = Literal["database", "other"]


class FailingStatement(Interleaving):
    """The base class of the SQLite and PostgreSQL databases, which can make one statement raise.

    Their cursors call `raise_if_due` before each statement.
    """

    error_class: type[Exception]  # of the database's driver
    _error: Exception | None = None
    _statements_left = 0

    def fail_at(self, place: int, source: ErrorSource) -> None:
        """Make the SQL read or write with the number `place` raise, once.

        The error is the database driver's own if `source` is "database", and otherwise a `TimeoutError`.
        """
        self._statements_left = place
        self._error = self.error_class("disk I/O error") if source == "database" else TimeoutError("timed out")

    def raise_if_due(self, statement: object, client: str = "") -> None:
        """Count a read or write, and raise if it's the statement that `fail_at` chose."""
        if self._error is None or not READS_OR_WRITES.search(str(statement)):
            return
        self._statements_left -= 1
        if self._statements_left == 0:
            self.note(Logged(str(statement), client, f"raises {type(self._error).__name__}", ActKind.FAULT))
            raise self._error

    def stop_failing(self) -> bool:
        """Undo `fail_at`, and return whether a statement has raised."""
        self._error = None
        return self._statements_left <= 0
