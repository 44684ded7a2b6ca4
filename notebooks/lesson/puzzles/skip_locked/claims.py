"""The lesson's puzzle, in which two SQL statements must claim and complete jobs on PostgreSQL.

Without a server, it replays the outcomes of the likely answers, which a test records on a real server.
"""

import json
import re
from collections.abc import Callable, Iterator
from typing import NamedTuple

from lesson.display import build_message_card
from lesson.props.skip_locked.locks import Statement, draw_round
from lesson.props.skip_locked.recording import RECORDED
from lesson.props.skip_locked.server import PostgresSessions, ServerError
from lesson.props.skip_locked.sessions import find_server, get_server_advice
from lesson.puzzles.guard import Stop
from lesson.puzzles.rounds import Round
from lesson.puzzles.skip_locked.sql import find_qualified_names, normalize, read_statement
from lesson.puzzles.skip_locked.workers import BlockedError, RoundLostError, Workers

RECORDED_OUTCOMES = RECORDED.with_name("skip_locked_claims.json")
"""Has a list of "outcomes", and under "answers", by claim and then by completion, each round's index in it.

Under the completion "" are the rounds that use only the claim.
"""


class Outcome(NamedTuple):
    """What happened in a round. `fault` is empty if the round was won."""

    fault: str
    statements: list[Statement]
    rows: list[list[str]]
    marks: dict[str, str]


def _overlap(workers: Workers) -> None:
    workers.server.run("A", "BEGIN")
    workers.note("A", "BEGIN")
    workers.claim("A", "1")
    workers.claim("B", "2", blocker="A")
    if Statement("A", "COMMIT") not in workers.statements:
        workers.server.run("A", "COMMIT")
        workers.note("A", "COMMIT")
    workers.claim("C", "3")
    workers.check_rows()


def _freeze(workers: Workers) -> None:
    workers.freeze_during_claim("A")
    waiting = []
    free_jobs = ["2", "3"]
    for session in "BC":
        try:
            workers.claim(session, free_jobs[0])
            del free_jobs[0]
        except BlockedError:
            waiting.append(session)
    if not waiting:
        return

    workers.marks["1"] = "convoy"
    if re.search(r"\bFOR SHARE\b", workers.claim_sql, re.IGNORECASE):
        advice = "Many sessions can lock one row FOR SHARE, so that lock doesn't stop them from choosing job 1."
    else:
        advice = "To handle a locked row differently, you can follow FOR UPDATE with NOWAIT or SKIP LOCKED."
    names = " and ".join(waiting)
    raise RoundLostError(f"A convoy: {names} had to wait for A, although other jobs were free. {advice}")


def _take_over(workers: Workers) -> None:
    workers.claim("A", "1")
    workers.expire_first_lease()
    workers.reap_first_job()
    workers.claim("B", "1")
    workers.complete("A")
    workers.complete("B")
    workers.let_a_minute_pass()
    workers.claim("B", "2")


def _take_over_in_a_thread(workers: Workers) -> None:
    workers.claim("A", "1")
    workers.claim("A2", "2")  # a row that only its number tells apart from A's
    workers.expire_first_lease()
    workers.reap_first_job()
    workers.claim("A2", "1")
    workers.complete("A")
    workers.complete("A2")


def _report_before_the_reaper(workers: Workers) -> None:
    workers.claim("A", "1")
    workers.claim("B", "2")
    workers.expire_first_lease()
    workers.complete("A")
    workers.server.run("C", "BEGIN; SELECT FROM jobs WHERE number = 2 FOR UPDATE")
    workers.note("C", "locks job 2 for a moment")
    workers.complete("B", blocker="C")


def _use_wrong_clocks(workers: Workers) -> None:
    workers.clock_errors = {"A": -60, "B": 60}
    workers.note("A", "has a clock that is 60 s behind")
    workers.note("B", "has a clock that is 60 s ahead")
    workers.claim("A", "1")
    workers.claim("B", "2")
    workers.check_rows()
    workers.expire_first_lease()
    workers.complete("A")
    workers.complete("B")


_PLOTS: dict[str, Callable[[Workers], None]] = {
    "A and B claim at the same time": _overlap,
    "A freezes during its claim": _freeze,
    "B takes over A's job": _take_over,
    "A2, a second thread of A, takes over": _take_over_in_a_thread,
    "the reaper is late": _report_before_the_reaper,
    "the workers' clocks are wrong": _use_wrong_clocks,
}
_SUCCESS = "No job was claimed twice, no claim waited in a convoy, and no late report counted."


def play(claim: object, complete: object) -> Iterator[Round]:
    """Yield two rounds in which claims overlap, and four in which a worker reports too late."""
    claim = read_statement("claim", claim, [":worker", ":now"])
    complete = read_statement("complete", complete, [":worker", ":now", ":number", ":generation"])
    # The rounds are over so soon that a time from Python's clock would pass for a fresh lease.
    if re.search(r"'\d{4}-\d\d-\d\d", claim):
        raise Stop("claim has a fixed date in it, but each lease must start when its job is claimed.")

    server = find_server("puzzle")
    outcomes = play_on_server(server, claim, complete) if server else replay(claim, complete)

    for place, name in enumerate(_PLOTS, start=1):
        title = f"Round {place} of {len(_PLOTS)}: {name}"
        outcome = next(outcomes, None)
        if outcome is None:
            reason = (
                "There's no PostgreSQL server here, and the recording doesn't have your SQL, so it may be "
                "right or wrong. Check it for typos, or make only the changes that the hints describe."
            )
            yield Round(title, [reason], "", build_message_card([get_server_advice()]), is_undecided=True)
            return
        yield Round(
            title if server else f"{title} (recorded)",
            [outcome.fault] if outcome.fault else [],
            _SUCCESS if place == len(_PLOTS) else "",
            draw_round(outcome.statements, outcome.rows, outcome.marks),
        )


def play_on_server(server: PostgresSessions, claim: str, complete: str) -> Iterator[Outcome]:
    """Play each round on a fresh table. No session stays open between rounds."""
    for plot in _PLOTS.values():
        try:
            _reject_other_tables(server, f"{claim} {complete}")
            outcome = _play_round(plot, Workers(server, claim, complete))
        except ServerError as error:
            raise Stop(f"The puzzle couldn't use its table. PostgreSQL says: {error}") from error
        finally:
            server.end_all_sessions()
        yield outcome


def replay(claim: str, complete: str) -> Iterator[Outcome]:
    """Yield the outcomes of as many rounds as the recording has for this answer."""
    recording = json.loads(RECORDED_OUTCOMES.read_text(encoding="utf-8"))
    by_completion = recording["answers"].get(normalize(claim), {})
    for index in by_completion.get(normalize(complete)) or by_completion.get("", []):
        fault, statements, rows, marks = recording["outcomes"][index]
        yield Outcome(fault, [Statement(*statement) for statement in statements], rows, marks)


def _play_round(plot: Callable[[Workers], None], workers: Workers) -> Outcome:
    fault = ""
    try:
        plot(workers)
    except RoundLostError as error:
        fault = str(error)
    return Outcome(fault, workers.statements, workers.read_rows(), workers.marks)


def _reject_other_tables(server: PostgresSessions, sql: str) -> None:
    """Raise `Stop` if the SQL names a table in another schema, since the server may hold real jobs there."""
    for name in find_qualified_names(sql):
        if server.query(f"SELECT to_regclass('{name}') IS NOT NULL") == [(True,)]:
            raise Stop(
                f"{name} isn't the puzzle's table, so your SQL wasn't run. Write jobs, without a schema."
            )
