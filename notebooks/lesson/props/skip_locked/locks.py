"""Draws the lesson's SQL statements on the left, and the table with its row locks on the right.

`Sessions.table` calls `locks`, and the puzzle calls `draw_round`. Numbers are pixels from the top left;
`shapes.py` has the shapes.

A *session* is one connection to the database, named by a letter. A `look` is a list of CSS classes.
"""

import re
from collections.abc import Mapping, Sequence
from textwrap import fill, shorten
from typing import NamedTuple

from jobqueue.display.svg import tag
from lesson.display import Shown
from lesson.props.skip_locked.server import DONE, NO_ROW
from lesson.shapes import build_drawing, build_narrow_drawing, draw_box, draw_centered_text, draw_text

_LINE_HEIGHT = 24
_LINE_LENGTH = 56  # characters
_TABLE_LEFT = 520
_ROW_SPACING = 32
_MAX_ROWS = 12
_MAX_RESULT_CHARS = 300  # characters
_ROUND_COLUMNS = {"job": 16, "status": 46, "worker": 132, "generation": 184, "lease": 260}
"""The left edge of each column of the puzzle's table."""
_NORMAL_RESULT = re.compile(rf"{DONE}|[\d, ]+")
"""Matches "done", or numbers such as "1, 2". Any other result, such as "waits", is drawn in red."""
_COLUMNS = re.compile(r"^SELECT (\w+(?:, ?\w+)*) FROM |\bRETURNING (\w+(?:, ?\w+)*);?$", re.IGNORECASE)
"""Matches the columns that a statement returns, if they're plain names."""
_CLAIM = re.compile(
    r"""(?=.*\bUPDATE\b)                               # it locks or changes the row,
    .*\bWHERE\ status\ ?=\ ?'PENDING'\ ORDER\ BY\b  # and takes only a pending job, not one with an old lease
    """,
    re.IGNORECASE | re.VERBOSE,
)
_PUT_BACK = re.compile(r"\bINSERT\b|\bSET\b((?!\bWHERE\b).)*\b(PENDING|DEFAULT)\b", re.IGNORECASE)
"""Matches a statement that can make a claimed job pending again."""
_GIVE_UP = re.compile(r"\b(ROLLBACK|ABORT)\b|^crash$", re.IGNORECASE)


class Statement(NamedTuple):
    """One line of a puzzle's picture: what a session did, and with what result. Trouble is drawn in red."""

    session: str
    text: str
    is_trouble: bool = False


def find_double_claims(said: Sequence[Sequence[str]]) -> dict[str, list[str]]:
    """Return the sessions that got the same job, by the job's number.

    The table can't show this, because a row has only one worker. A claim no longer counts once its session has
    rolled back, crashed or had an error, or once a statement may have put the job back.
    """
    claims: list[tuple[str, str]] = []  # each is a session and a job's number
    for session, sql, result in said:
        has_failed = result != NO_ROW and not _NORMAL_RESULT.fullmatch(result)
        if has_failed or _GIVE_UP.search(sql):
            claims = [(holder, number) for holder, number in claims if holder != session]
        elif _PUT_BACK.search(sql):
            claims = []
        elif _CLAIM.match(sql) and (job := re.search(r"\bnumber=(\d+)", _add_column_names(sql, result))):
            claims.append((session, job[1]))

    holders: dict[str, list[str]] = {}
    for session, number in dict.fromkeys(claims):
        holders.setdefault(number, []).append(session)
    return {number: sessions for number, sessions in holders.items() if len(sessions) > 1}


def locks(
    said: Sequence[Sequence[str]], rows: Sequence[Sequence[str]], doubles: Mapping[str, Sequence[str]] = {}
) -> Shown:
    """Draw the database sessions' SQL statements beside the resulting table and its row locks.

    Args:
        said: each statement's session, SQL and result, such as ["A", "COMMIT", "done"].
        rows: each committed row's number, status and worker, and the session that holds its lock.
        doubles: the result of `find_double_claims`.
    """
    shapes = [draw_text("Statements", x=16, y=24, look="dr-bold")]
    lines = []
    y = 52
    for session, sql, result in said:
        parts = [_abbreviate_sql(sql)]
        if result not in {"", DONE}:
            parts.append(f"→ {shorten(_add_column_names(sql, result), _MAX_RESULT_CHARS, placeholder=' …')}")
        statement = "  ".join(parts)
        is_trouble = sql == "crash" or not _NORMAL_RESULT.fullmatch(result)
        shapes += _draw_session_name(session, x=16, y=y)
        # A result that doesn't fit beside its statement starts on a new line.
        drawn = (
            statement
            if len(statement) <= _LINE_LENGTH
            else "\n".join(fill(part, _LINE_LENGTH) for part in parts)
        )
        for line in drawn.splitlines():
            shapes.append(
                draw_text(line, x=50, y=y, look="dr-code dr-red dr-bold" if is_trouble else "dr-code")
            )
            y += _LINE_HEIGHT
        lines.append(f"{session}  {statement}")

    for number, sessions in doubles.items():
        warning = f"✗ Double claim: {' and '.join(sessions)} got the same job, number {number}."
        shapes.append(draw_text(warning, x=16, y=y + 4, look="dr-red dr-bold"))
        y += _LINE_HEIGHT + 4
        lines.append(warning)

    if rows:
        shapes.append(draw_text("The jobs table (committed changes only)", x=_TABLE_LEFT, y=24, look="dr-bold"))
    for index, (number, status, worker, holder) in enumerate(rows[:_MAX_ROWS]):
        label = f"{number}  {status}, worker {worker}" if worker else f"{number}  {status}"
        top = 36 + _ROW_SPACING * index
        mark = "double claim" if number in doubles else ""
        shapes += _draw_row(status, holder, mark, left=_TABLE_LEFT, top=top, width=230)
        shapes.append(draw_text(label, x=_TABLE_LEFT + 12, y=top + 18, look="dr-code"))
        lines.append(f"row {label}, locked by {holder}" if holder else f"row {label}")

    table_bottom = 44 + _ROW_SPACING * min(len(rows), _MAX_ROWS)
    if len(rows) > _MAX_ROWS:
        more = f"and {len(rows) - _MAX_ROWS:,} more"
        shapes.append(draw_text(more, x=_TABLE_LEFT, y=table_bottom + 10, look="dr-code"))
        lines.append(more)
        table_bottom += _LINE_HEIGHT
    return build_drawing(shapes, "\n".join(lines), height=max(y - 8, table_bottom))


def draw_round(
    statements: Sequence[Statement], rows: Sequence[Sequence[str]], marks: Mapping[str, str]
) -> Shown:
    """Draw a puzzle's statements above the table, in a picture that fits beside the learner's code.

    Args:
        statements: what the sessions did, in order.
        rows: each committed row's `_ROUND_COLUMNS`, and the session that holds its lock.
        marks: what's wrong with a row, by the row's number.
    """
    shapes = []
    lines = []
    y = 22
    for session, text, is_trouble in statements:
        shapes += _draw_session_name(session, x=8, y=y)
        shapes.append(draw_text(text, x=40, y=y, look="dr-code dr-red dr-bold" if is_trouble else "dr-code"))
        lines.append(f"{session}  {text}")
        y += 22

    shapes += [draw_text(name, x=x, y=y + 2, look="dr-quiet") for name, x in _ROUND_COLUMNS.items()]
    top = y + 8
    for *values, holder in rows:
        number, status, *_ = values
        shapes += _draw_row(status, holder, marks.get(number, ""), left=8, top=top, width=316)
        for value, x in zip(values, _ROUND_COLUMNS.values(), strict=True):
            shapes.append(draw_text(value, x=x, y=top + 18, look="dr-code"))
        row = "  ".join(value for value in values if value)
        lines.append(f"row {row}, locked by {holder}" if holder else f"row {row}")
        top += 30
    return build_narrow_drawing(shapes, "\n".join(lines), height=top + 4, width=460)


def _draw_session_name(session: str, *, x: int, y: int) -> list[str]:
    return [
        tag("rect", cls="cap-other", x=x, y=y - 15, width=24, height=20, rx=4),
        draw_centered_text(session, x=x + 12, y=y, look="on-cap"),
    ]


def _draw_row(status: str, holder: str, mark: str, *, left: int, top: int, width: int) -> list[str]:
    """Draw the box of a row of the jobs table.

    If a session holds the row's lock, add an outline and a padlock. A row with a mark is red.
    """
    look = {"PENDING": "dr-ready", "SUCCEEDED": "dr-ok"}.get(status, "dr-run")
    shapes = [draw_box(x=left, y=top, width=width, height=27, look="dr-bad" if mark else look)]
    beside = left + width + 11
    if holder:
        outline = draw_box(x=left, y=top, width=width, height=27, look="dr-locked")
        shackle = tag("path", cls="dr-locked", d=f"M{beside + 3} {top + 12}v-3a4 4 0 0 1 8 0v3")
        body = tag("rect", cls="dr-lock", x=beside, y=top + 12, width=14, height=10, rx=2)
        name = draw_text(f"locked by {holder}", x=beside + 21, y=top + 19, look="dr-bold")
        shapes += [outline, shackle, body, name]
    elif mark:
        shapes.append(draw_text(f"✗ {mark}", x=beside, y=top + 19, look="dr-red dr-bold"))
    return shapes


def _add_column_names(sql: str, result: str) -> str:
    """Label each value with its column, if the result is a single row of numbers.

    >>> _add_column_names("UPDATE jobs ... RETURNING number, generation", "1 2")
    'number=1, generation=2'
    """
    columns = _COLUMNS.search(sql)
    values = result.split()
    names = re.findall(r"\w+", columns[1] or columns[2]) if columns else []
    if len(names) != len(values) or not all(value.isdigit() for value in values):
        return result
    return ", ".join(f"{name}={value}" for name, value in zip(names, values, strict=True))


def _abbreviate_sql(sql: str) -> str:
    """Shorten an SQL statement to its verb and its locking clause.

    The cell above the picture shows the whole statement.

    >>> _abbreviate_sql("SELECT number FROM jobs LIMIT 1 FOR UPDATE"), _abbreviate_sql("COMMIT")
    ('SELECT … FOR UPDATE', 'COMMIT')
    """
    verb, _, rest = sql.partition(" ")
    clauses = re.findall(r"count\(\*\)|FOR UPDATE(?: SKIP LOCKED| NOWAIT)?", rest, re.IGNORECASE)
    return " ".join([verb, "…", *clauses]) if rest else verb
