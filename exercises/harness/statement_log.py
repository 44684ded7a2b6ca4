"""Records SQL statements with their results, for the picture on an exercise's page.

This module runs in the answer's process.
"""

from dataclasses import dataclass
from typing import Any

from exercises.grader.judging.acts import Act, ActKind
from jobqueue.wording import plural

MAX_TEXT_CHARS = 600
MAX_SHOWN_ROWS = 3  # of a query's result


@dataclass
class Logged:
    """A log entry for an SQL statement, or for another event during a call.

    The result is filled in later.
    """

    what: str
    who: str = ""
    result: str = ""
    kind: ActKind = ActKind.SQL
    rows: int = 0
    has_raised: bool = False

    def raised(self, error: BaseException) -> None:
        """Record that the statement raised this error."""
        self.result = f"raises {type(error).__name__}"
        self.has_raised = True

    def wrote(self, rows: int) -> None:
        """Record a cursor's `rowcount`, which is -1 for a statement like BEGIN."""
        if rows >= 0:
            self.rows = rows
            self.result = plural(rows, "row")

    def read(self, values: list[str]) -> None:
        """Record one more row of the result."""
        self.rows += 1
        row = values[0] if len(values) == 1 else f"({', '.join(values)})"
        if self.rows == 1:
            self.result = row
        elif self.rows <= MAX_SHOWN_ROWS:
            self.result += f", {row}"
        elif self.rows == MAX_SHOWN_ROWS + 1:
            self.result += ", …"

    def follow(self, cursor: Any) -> None:
        """Record the result of the statement that a SQLite cursor has just executed.

        A row count is recorded immediately. A query's rows are recorded as the answer fetches them.
        """
        if cursor.description is None:
            self.wrote(cursor.rowcount)
            return
        self.result = "no row"
        factory = cursor.row_factory
        cursor.row_factory = _RowReader(self, factory.inner if isinstance(factory, _RowReader) else factory)

    def act(self) -> Act:
        """Convert this entry to an `Act`, with its text and result truncated."""
        what = " ".join(self.what.split())[:MAX_TEXT_CHARS]
        kind = ActKind.ROLLBACK if what.upper() == "ROLLBACK" else self.kind
        return Act(what, self.who, self.result[:MAX_TEXT_CHARS], kind, self.rows)


@dataclass
class _RowReader:
    """A row factory that records each row, and passes it on to the answer's own factory."""

    statement: Logged
    inner: Any

    def __call__(self, cursor: Any, row: tuple[Any, ...]) -> Any:
        self.statement.read([repr(value) for value in row])
        return self.inner(cursor, row) if self.inner else row
