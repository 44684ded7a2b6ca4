"""Implements `lesson.five_jobs`, which runs SQL in several PostgreSQL sessions, one statement at a time.

    sessions = lesson.five_jobs()
    sessions.say("A", "BEGIN")
    sessions.say("A", "SELECT number FROM jobs LIMIT 1 FOR UPDATE")  # returns "1"
    sessions.table()  # draws the rows and their locks

Each method asks a real server (`server.py`) if there is one, and else a recorded run (`recording.py`).
"""

import atexit
import json
import re

from exercises.system.postgres_server import INSTALL, NoServerError, url
from jobqueue.display.svg import tag
from jobqueue.installation import install_command
from lesson.display import Shown, card
from lesson.props.skip_locked.locks import find_double_claims, locks
from lesson.props.skip_locked.recording import BEGIN, TABLE, Step, find_recorded_result
from lesson.props.skip_locked.server import PostgresSessions

_INSTALL = f"To use a real server, run: {install_command('postgres')}"
_NOT_RECORDED = "not in the recorded run, so it needs a PostgreSQL server"

_SETUP = (
    "CREATE TABLE jobs (number int PRIMARY KEY, status text DEFAULT 'PENDING', worker text)",
    "INSERT INTO jobs (number) SELECT generate_series(1, 5)",
)

_STILL_OPEN: "list[Sessions]" = []
"""The latest `Sessions`. If its cell runs again, the new one closes it, or it would go on holding locks."""
_SERVER_ERRORS: list[str] = []
"""Why an installed server didn't start, or couldn't be reached, at each try."""


class Sessions:
    """Several PostgreSQL sessions that share one schema, each named by a letter such as "A".

    Attributes:
        steps: everything that has happened, as in the recording: each is [session, SQL, result]. In place of
            a session, `BEGIN` and `TABLE` mark a call of `begin` and `table`.
    """

    def __init__(self) -> None:
        self.steps: list[Step] = []
        self._server = find_server("lesson")

        while _STILL_OPEN:
            _STILL_OPEN.pop().close()
        _STILL_OPEN.append(self)
        atexit.register(self.close)  # before the server's own end, which an open transaction would hold up
        self.begin()

    def begin(self) -> None:
        """End all sessions, and set the table up again."""
        self.close()
        if self._server:
            self._server.reset(_SETUP)
        self.steps.append([BEGIN, "", ""])

    def close(self) -> None:
        """End all sessions."""
        if self._server:
            self._server.end_all_sessions()

    def say(self, who: str, sql: str) -> str:
        """Execute an SQL statement in the session `who`, and return its result as text.

        If the statement has to wait for a lock, it ends after a moment with the result "waits".
        """
        sql = join_sql_lines(sql)
        result = str(self._server.run(who, sql)) if self._server else self._look_up_recorded_result(who, sql)
        self.steps.append([who, sql, result])
        return result

    def crash(self, who: str) -> None:
        """End the session `who` abruptly, so that the server rolls back its uncommitted changes."""
        if self._server:
            self._server.end_session(who)
        self.steps.append([who, "crash", ""])

    def table(self) -> Shown:
        """Draw the committed rows of `jobs` and their locks, beside the statements since the last drawing."""
        last_drawing = max(index for index, (who, _, _) in enumerate(self.steps) if who in {BEGIN, TABLE})
        statements = self.steps[last_drawing + 1 :]
        result = (
            json.dumps(self._server.read_rows_with_locks())
            if self._server
            else self._look_up_recorded_result(TABLE, "")
        )
        self.steps.append([TABLE, "", result])
        rows = [] if result == _NOT_RECORDED else json.loads(result)

        last_setup = max(index for index, (who, _, _) in enumerate(self.steps) if who == BEGIN)
        return locks(statements, rows, find_double_claims(self.steps[last_setup + 1 :]))

    def source(self) -> Shown:
        """Show whether the results come from a real PostgreSQL server or from a recording."""
        if self._server:
            message = (
                f"A real PostgreSQL server (version {self._server.read_major_version()}) runs these statements."
            )
        else:
            message = (
                f"RECORDED: there's no PostgreSQL server here, so you see a recorded run. {get_server_advice()}"
            )
        return Shown(card([tag("b", message, style="overflow-wrap:anywhere")]), message)

    def _look_up_recorded_result(self, who: str, sql: str) -> str:
        result = find_recorded_result(self.steps, who, sql)
        return _NOT_RECORDED if result is None else result


def five_jobs() -> Sessions:
    """Return new sessions on a fresh table `jobs`, whose rows 1 to 5 are PENDING. Earlier sessions end."""
    return Sessions()


def find_server(schema_suffix: str) -> PostgresSessions | None:
    """Return sessions on a real server, or None if no server is available."""
    server_url = _find_server_url()
    return PostgresSessions(server_url, schema_suffix) if server_url else None


def get_server_advice() -> str:
    """Return a sentence on how to install a server, or on why the installed one isn't available."""
    return f"The reason: {_SERVER_ERRORS[-1]}" if _SERVER_ERRORS else _INSTALL


def _find_server_url() -> str:
    """Return the URL of a PostgreSQL server, or "" if none is available."""
    try:
        return url()
    except NoServerError as problem:
        if str(problem) != INSTALL:
            _SERVER_ERRORS.append(str(problem.__cause__ or problem))
        return ""


def join_sql_lines(sql: str) -> str:
    r"""Join an SQL statement's lines into one line.

    Its comments are removed, since on one line they would comment out the rest.

    >>> join_sql_lines("SELECT '--' -- two dashes\n  FROM /* all */ jobs")
    "SELECT '--' FROM jobs"
    """
    without_comments = re.sub(r"(?s)('[^']*')|--[^\n]*|/\*.*?\*/", lambda found: found[1] or " ", sql)
    return " ".join(without_comments.split())
