"""Records a visitor's moves for "Try again", and compares a trouble without and with its fix.

Nothing in a world is random. So the same moves at the same instants lead to the same state, and
`FrontWorld.replay_with_fix` gets back to a trouble by playing the journal on a new queue.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from jobqueue import JobQueue
from webui.front.bank import Bank
from webui.front.caption import News, NewsKind
from webui.front.troubles import TROUBLES, TroubleKey
from webui.front.workers import Fix

# One request plays the whole journal, so a queue that is older or busier than this has no replay.
MAX_JOURNAL_MOVES = 200
MAX_JOURNAL_MILLIS = 900_000
MAX_MOVE_CHARS = 40  # a request can name a job by any text
MAX_AFTERMATH_MILLIS = 20_000  # in a backlog, a job that the replay waits for can starve

CAUSES: dict[NewsKind, TroubleKey] = {
    "woke": "twice",
    "crashed": "crash",
    "broken": "dead",
    "bank": "storm",
    "rate": "backlog",
}
"""The trouble that a move can cause, by the kind of news that responds to the move."""


class Move(NamedTuple):
    """A move that changes the simulation, such as "crash A"."""

    at: int
    text: str
    gets_invoice: bool = False  # whether its worker gets an invoice first
    adds_flaky_job: bool = False  # whether a job that fails only once arrives with it


class Aftermath(NamedTuple):
    """The last phase of a replay, which runs until the jobs that the fix delays or loses have ended."""

    news: News
    results: dict[str, float]  # as measured when that news came
    job_ids: list[str]
    deadline: int


@dataclass
class Journal:
    """A record for replaying a simulation, with the fixes that were on at its start and all moves since."""

    fixes: set[Fix]
    moves: list[Move] = field(default_factory=list)
    is_whole: bool = True

    def record(self, move: Move) -> None:
        """Add a move to the journal, or mark the journal as incomplete if it's too long or too old."""
        self.is_whole = len(self.moves) < MAX_JOURNAL_MOVES and move.at <= MAX_JOURNAL_MILLIS
        if self.is_whole:
            self.moves.append(move._replace(text=" ".join(move.text.split())[:MAX_MOVE_CHARS]))


@dataclass
class FixTrial:
    """A comparison of two runs of one trouble, without and with its fix.

    It's dropped if the visitor makes another move that changes the simulation.
    """

    trouble: TroubleKey
    moves: list[Move]  # the journal, which ends with the move that caused the trouble
    job_id: str  # the job that it's about, if any
    jobs: list[tuple[str, int, str | None]]  # the `list_job_states` right after that move
    totals: dict[str, int]  # `FrontWorld.read_running_totals` when the latest run began
    ended_at: int = 0
    without_fix: dict[str, float] | None = None  # the results, by `Measure.name`
    with_fix: dict[str, float] | None = None
    is_replaying: bool = False
    aftermath: Aftermath | None = None

    def ends_with(self, news: News) -> bool:
        """Return whether this event ends the run that is being measured.

        The event must be about the failure and the job that the trial compares.
        """
        is_under_way = self.is_replaying or not (self.without_fix or news.is_fixed)
        return is_under_way and not self.aftermath and (news.kind, news.job_id) == (self.trouble, self.job_id)

    def measure_run(self, news: News, queue: JobQueue, bank: Bank, totals: dict[str, int]) -> dict[str, float]:
        """Return a run's measurements by name, such as the numbers of payments and attempts.

        `news` is the event that ends the run. `Trouble.measures` picks the measurements to show.
        """
        added = {name: total - self.totals[name] for name, total in totals.items()}
        pending = queue.list_jobs(status="PENDING", limit=1000)
        paused = queue.paused()
        verdicts = [payment.verdict for payment in bank.ledger if payment.lease.job_id == news.job_id]
        return {
            **added,
            "payments": len(verdicts) - verdicts.count("ignored"),
            "keys": sum(payment.key is not None for payment in bank.payments.values()),
            "stuck": news.millis / 1000,
            "attempts": news.attempt,
            "calls": bank.missed_calls,
            "held": sum(job.type in paused for job in pending),
            "pending": len(pending),
            "taken": added["ended"] + queue.stats().running,
        }

    def finish_run(self, results: dict[str, float], now: int) -> None:
        """Store the results of the current run, as the run without or with the fix."""
        if self.is_replaying:
            self.with_fix = results
        else:
            self.without_fix = results
        self.ended_at = now
        self.is_replaying = False

    def list_moves_with_fix(self) -> list[Move]:
        """Return the recorded moves, plus one that switches the fix on before the failure is caused."""
        *earlier, cause = self.moves
        fix = Move(max(0, cause.at - TROUBLES[self.trouble].head_start), f"cure {self.trouble} on")
        before = [move for move in earlier if move.at <= fix.at]
        after = [move for move in earlier if move.at > fix.at and move.text != f"cure {self.trouble} off"]
        return [*before, fix, *after, cause]


def list_job_states(queue: JobQueue) -> list[tuple[str, int, str | None]]:
    """Return each job's status, attempts and worker.

    Two runs are compared only if they start with the same states.
    """
    return [(job.status, job.attempts, job.worker_id) for job in queue.list_jobs(limit=1000)]
