"""The workers of the lesson's puzzle, which send the learner's SQL to PostgreSQL and judge each result."""

from typing import NoReturn

from lesson.props.skip_locked.locks import Statement
from lesson.props.skip_locked.server import WAITS, PostgresSessions, Result
from lesson.puzzles.skip_locked.sql import fill_in

_SETUP = (
    """CREATE TABLE jobs (number int PRIMARY KEY, status text DEFAULT 'PENDING', worker text,
    generation int DEFAULT 0, lease_until timestamptz)""",
    "INSERT INTO jobs (number) VALUES (1), (2), (3)",
)
_LEASE_STATE = """CASE WHEN lease_until <= clock_timestamp() THEN 'expired'
WHEN lease_until < clock_timestamp() + interval '20 s' THEN '< 20 s'
WHEN lease_until <= clock_timestamp() + interval '30 s' THEN 'valid'
WHEN lease_until IS NOT NULL THEN '> 30 s' END"""
_LEASE_PROBLEMS = {
    "": "your claim left lease_until empty",
    "expired": "by the database's clock, its lease has already expired",
    "< 20 s": "by the database's clock, its lease is much shorter than 30 s",
    "> 30 s": "by the database's clock, its lease lasts longer than 30 s",
}


class RoundLostError(Exception):
    """Ends a round at its first mistake. The message says what happened."""


class BlockedError(RoundLostError):
    """A statement gave up waiting for another session's lock."""


class Workers:
    """Sends the learner's statements to a fresh table, and keeps track of who really holds each lease.

    A session's first letter is its worker's name, so "A2" is a second thread of worker A.

    Attributes:
        statements: the lines of the round's picture.
        marks: what's wrong with a row, by its number.
        clock_errors: by how many seconds a session's clock is ahead of the database's.
    """

    def __init__(self, server: PostgresSessions, claim: str, complete: str) -> None:
        server.reset(_SETUP)
        self.server = server
        self.claim_sql = claim
        self.statements: list[Statement] = []
        self.marks: dict[str, str] = {}
        self.clock_errors: dict[str, int] = {}
        self._complete_sql = complete
        self._latest_claims: dict[str, tuple[str, str]] = {}  # by session, its job's number and generation
        self._holders: dict[str, str] = {}  # by a job's number, the session whose lease is valid
        self._finished: set[str] = set()

    def note(self, session: str, text: str) -> None:
        """Add a line to the picture."""
        self.statements.append(Statement(session, text))

    def claim(self, session: str, expected: str, *, blocker: str = "") -> None:
        """Claim the job `expected`. If the claim waits for the session `blocker`, that session commits."""
        result = self._send(session, "claims", self._fill_in(self.claim_sql, session), blocker)
        number, generation = self._read_claim(session, result, expected)
        self._show_result(f"job {number}, generation {generation}")
        if holder := self._holders.get(number):
            fault = f"{holder} and {session} both got job {number}, so it runs twice."
            if result.has_waited:
                fault += f" {session} had chosen its row before it began to wait, and didn't choose again."
            self._lose(fault, number, "double claim")
        if number in self._finished:
            self._lose(f"{session} got job {number}, which had already SUCCEEDED.", number, "runs again")
        if number != expected:
            self._lose(
                f"{session} got job {number}, but the first free job was job {expected}.",
                expected,
                "passed over",
            )
        self._latest_claims[session] = number, generation
        self._holders[number] = session

    def freeze_during_claim(self, session: str) -> None:
        """Start a claim, and stop it when it has chosen its row but hasn't changed the row yet."""
        # PostgreSQL evaluates a CHECK at that point. Before a row trigger, it would lock the row itself.
        pause = f"CASE WHEN worker = '{session}' THEN pg_sleep(60) IS NOT NULL END"
        self.server.query(f"ALTER TABLE jobs ADD CHECK ({pause})")
        self.server.run_until_asleep(session, self._fill_in(self.claim_sql, session))
        self.note(session, "starts to claim job 1, and freezes")

    def expire_first_lease(self) -> None:
        """Move the expiry time of job 1's lease to a moment ago, so that the round needn't wait for it."""
        self.server.query("UPDATE jobs SET lease_until = clock_timestamp() - interval '1 ms' WHERE number = 1")
        self.note(self._holders.pop("1"), "is too slow: its lease expires")

    def let_a_minute_pass(self) -> None:
        """Move every expiry time a minute back, so that a finished job's old lease is in the past."""
        self.server.query("UPDATE jobs SET lease_until = lease_until - interval '1 minute'")
        self.note("B", "rests for a minute")

    def reap_first_job(self) -> None:
        """Make job 1 available again."""
        self.server.query("UPDATE jobs SET status = 'PENDING', worker = NULL WHERE number = 1")
        self.note("R", "makes job 1 PENDING again")

    def complete(self, session: str, *, blocker: str = "") -> None:
        """Report on the session's latest job. The row must change if, and only if, the lease is valid."""
        number, generation = self._latest_claims[session]
        sql = fill_in(
            self._fill_in(self._complete_sql, session), {":number": number, ":generation": generation}
        )
        all_rows = "SELECT number::text, jobs::text FROM jobs ORDER BY number"
        before = self.server.query(all_rows)
        self._send(session, f"completes job {number}, generation {generation}", sql, blocker)
        after = self.server.query(all_rows)
        changed = [row[0] for row in before if row not in after]
        self._show_result("accepted" if changed else "rejected")

        if others := [other for other in changed if other != number]:
            self._lose(
                f"{session} reported on job {number}, but job {others[0]} changed.", others[0], "wrong job"
            )
        if self._holders.get(number) != session:
            if changed:
                self._lose(self._describe_late_report(session), number, "late report")
        elif [number, "SUCCEEDED"] in [row[:2] for row in self.read_rows()]:
            del self._holders[number]
            self._finished.add(number)
        else:
            fault = f"{session}'s lease was valid, but its report didn't make job {number} SUCCEEDED."
            if blocker:
                fault += " The row was locked for a moment, and a report has to wait for that."
            self._lose(fault + self._describe_clock(session), number, "not completed")

    def check_rows(self) -> None:
        """End the round unless the table has each claim, with a lease."""
        rows = {row[0]: row for row in self.read_rows()}
        for number, holder in self._holders.items():
            if rows.get(number, [])[1:3] != ["RUNNING", holder[0]]:
                self.marks[number] = "not saved"
                raise RoundLostError(
                    f"{holder} got job {number}, so its row must be RUNNING, worker {holder[0]}."
                )
            if problem := _LEASE_PROBLEMS.get(rows[number][4]):
                self.marks[number] = "wrong lease"
                raise RoundLostError(
                    f"{holder} just got job {number}, but {problem}.{self._describe_clock(holder)}"
                )

    def read_rows(self) -> list[list[str]]:
        """Return each row's number, status, worker, generation, state of the lease and locking session."""
        return self.server.read_rows_with_locks("generation", _LEASE_STATE)

    def _fill_in(self, sql: str, session: str) -> str:
        now = f"(statement_timestamp() + interval '{self.clock_errors.get(session, 0)} s')"
        return fill_in(sql, {":worker": f"'{session[0]}'", ":now": now})

    def _send(self, session: str, text: str, sql: str, blocker: str) -> Result:
        result = (
            self.server.run_and_unblock(session, sql, blocker) if blocker else self.server.run(session, sql)
        )
        if result.has_waited:
            self.note(session, f"{text} → waits")
            self.note(blocker, "COMMIT")
            text = "continues"
        self.note(session, text)
        if result.error == WAITS:
            self._show_result(WAITS, is_trouble=True)
            raise BlockedError(f"{session} had to wait for another session's lock.")
        if result.error:
            self._show_result("error")
            fault = f"{session}'s statement failed. PostgreSQL says: {result.error}"
            if "could not obtain lock" in result.error:
                fault += ". At a locked row, NOWAIT gives up instead of trying the next one."
            self._lose(fault)
        return result

    def _read_claim(self, session: str, result: Result, expected: str) -> tuple[str, str]:
        if "number" not in result.columns or "generation" not in result.columns:
            returned = ", ".join(result.columns) or "nothing"
            self._lose(f"Your claim must return the columns number and generation, but it returned {returned}.")
        if not result.rows:
            self._show_result("no job")
            self._lose(f"{session} got no job, although job {expected} was free.", expected, "passed over")
        if len(result.rows) > 1:
            self._show_result(f"{len(result.rows)} rows")
            self._lose(f"{session}'s claim returned {len(result.rows)} rows, but it must take only one job.")

        # After a join, `RETURNING *` can have a name twice. The updated row's columns come first.
        number, generation = (result.rows[0][result.columns.index(name)] for name in ("number", "generation"))
        if not isinstance(number, int) or not isinstance(generation, int):
            self._lose("The number and the generation that your claim returns must both be integers.")
        return str(number), str(generation)

    def _describe_late_report(self, session: str) -> str:
        number, generation = self._latest_claims[session]
        fault = f"{session}'s lease had expired, but its report changed job {number}"
        holder = self._holders.get(number)
        if not holder:
            return f"{fault}. The reaper hadn't run yet.{self._describe_clock(session)}"
        fault += f", which {holder} is running."
        if holder[0] == session[0]:
            fault += f" Both threads send '{session[0]}' as :worker."
        if self._latest_claims[holder][1] == generation:
            fault += f" Both claims returned generation {generation}."
        return fault

    def _describe_clock(self, session: str) -> str:
        if session not in self.clock_errors:
            return ""
        return f" :now comes from {session}'s clock. The database's own clock is clock_timestamp()."

    def _show_result(self, result: str, *, is_trouble: bool = False) -> None:
        session, text, _ = self.statements.pop()
        self.statements.append(Statement(session, f"{text} → {result}", is_trouble))

    def _lose(self, fault: str, number: str = "", mark: str = "") -> NoReturn:
        """End the round, with the latest statement in red, and a mark on the row with this number."""
        self.statements[-1] = self.statements[-1]._replace(is_trouble=True)
        if number:
            self.marks[number] = mark
        raise RoundLostError(fault)
