"""Supplies recorded results for the lesson's SQL statements where there is no PostgreSQL server.

The recording is the `steps` of each `Sessions` in a run on a real server. A test compares it with a fresh run,
and can rewrite it. Each step is three strings:

    ["begin", "", ""]                       the table was set up
    ["A", "SELECT ... FOR UPDATE", "1"]     a session, its statement and the result
    ["A", "crash", ""]                      a session was ended
    ["table", "", "[[...], ...]"]           the table was drawn; the result is its rows, as JSON
"""

import json
from collections.abc import Sequence
from pathlib import Path

RECORDED = Path(__file__).parents[3] / "recorded" / "skip_locked.json"

Step = list[str]

# What a step has in place of a session, if it isn't a session's statement.
BEGIN = "begin"
TABLE = "table"


def find_recorded_result(earlier_steps: Sequence[Step], session: str, sql: str) -> str | None:
    """Return a statement's recorded result.

    Return None unless the recording has this statement after the same earlier steps.
    """
    recording: list[Step] = json.loads(RECORDED.read_text(encoding="utf-8"))
    context = _list_statements_since_setup(earlier_steps)
    for index, (recorded_session, recorded_sql, result) in enumerate(recording):
        is_same_statement = recorded_session == session and recorded_sql == sql
        if is_same_statement and _list_statements_since_setup(recording[:index]) == context:
            return result
    return None


def _list_statements_since_setup(steps: Sequence[Step]) -> list[tuple[str, str]]:
    """Return the session and SQL of each step that can have changed the table since it was last set up."""
    statements: list[tuple[str, str]] = []
    for session, sql, _result in steps:
        if session == BEGIN:
            statements = []
        elif session != TABLE:
            statements.append((session, sql))
    return statements
