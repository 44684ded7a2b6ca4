"""Makes one SQL statement of an answer's call raise, so that a check can see whether the call rolls back."""

import re

from exercises.grader.judging.acts import ActKind
from exercises.harness.interleaving import Interleaving
from exercises.harness.statement_log import Logged

# A statement that begins or ends a transaction never fails, so a rollback always works.
READS_OR_WRITES = re.compile(r"\b(select|insert|update|delete|replace)\b", re.IGNORECASE)


class FailingStatement(Interleaving):
    """The base of both databases. Their cursors call `raise_if_due` before each statement."""

    error_class: type[Exception]  # of the database's driver
    _error: Exception | None = None
    _statements_left = 0

    def fail_at(self, place: int, source: str) -> None:
        """Let the read or write with this number raise, once. The error's `source` is "database" or "other"."""
        self._statements_left = place
        self._error = self.error_class("disk I/O error") if source == "database" else TimeoutError("timed out")

    def raise_if_due(self, statement: object, client: str = "") -> None:
        """Count a statement, and raise if it's the chosen one."""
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
