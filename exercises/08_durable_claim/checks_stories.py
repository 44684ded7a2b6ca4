"""Random scripts for durable_claim, in which several clients share one SQLite file and sometimes restart."""

from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.check import check
from exercises.harness.databases.database_driver import closed_after_errors, sqlite_queue
from exercises.harness.driver import HeldLease, broken_as
from exercises.harness.oracle import Job, Oracle
from exercises.harness.queues.queue_driver import TOKEN_AGAIN
from exercises.harness.queues.queue_scripts import Kind, hard_walk, walk
from exercises.harness.scripts import steps_of, take

ACTS = {"poll": 7, "complete": 2, "fail": 3, "view": 3, "sweep": 2, "submit": 1, "restart": 1}
new_oracle = partial(Oracle, base=1_000, cap=1_000)
DRAWN = Kind(new_oracle, ACTS, looks=0.4)
WIDTHS = {1: 1, 2: 2, 3: 3, 4: 4, 5: 12}  # by seed, and fixed: the same answer gets the same verdict tomorrow
VIEW = ("status", "attempts", "run_at", "last_error")
PROCESSES = ("A", "B", "C")
EXPIRED_BEFORE_A_REPORT = """
submit -> J1 J2 J3; claim A -> J1; claim B -> J2; claim C 60_000 -> J3
12_000: {report} B -> refused; {report} C; view J2 -> status=PENDING run_at=11_000 last_error="lease expired"
"""


class Followed:
    """Makes each call on both the answer's queue and the oracle. Clients take turns unless a call names one."""

    def __init__(self, case: Case) -> None:
        self._queue = sqlite_queue(case)
        self._case, self._oracle, self._now, self._turn = case, new_oracle(), 0, 0
        self._given: dict[int, list[Any]] = {}  # the generations of each job, the latest last
        self._noticed: set[int] = set()  # expired since the last sweep, and perhaps already written down

    def at(self, instant: int) -> None:
        """Let time pass until an instant."""
        if instant > self._now:
            self._queue.at(instant)
            self._now = instant

    def submit(self, type: str, payload: str) -> Job:
        """Submit a job."""
        self._expire_due()
        job = self._oracle.submit(self._now)
        self._queue.submit(type, payload, gives=job.id, by=self._next())
        return job

    def poll(self, worker_id: str, lease_millis: int) -> HeldLease | None:
        """Let a worker claim, and require the oracle's job, with a generation that this job has never had."""
        self._expire_due()
        job = self._oracle.poll(self._now, lease_millis, "held")
        gives = job.id if job else None
        held = self._queue.claim(worker_id, lease_millis, gives=gives)
        if job is None:
            return None
        self._queue.lease(held, attempt=job.attempts, lease_until=job.lease_until)
        given = self._given.setdefault(job.number, [])
        if held.token in given:
            found = f"generation {held.token} again"
            self._case.broken("a generation that this job has never had", found, TOKEN_AGAIN)
        given.append(held.token)
        self._noticed.discard(job.number)
        return held

    def report(self, method: str, held: HeldLease | None, *args: Any, number: int) -> None:
        """Complete or fail a job, and require the oracle's outcome. Without `held`, use a future generation."""
        self._expire_due()
        job, given = self._oracle.jobs[number], self._given.get(number, [])
        shown = held.token if held else max(given, default=0) + 1
        held = replace(held, job_id=job.id, token=shown) if held else HeldLease(job.id, shown, "somebody")
        hand_out = "held" if given and given[-1] == shown else "not held"
        accepted = getattr(self._oracle, method)(self._now, number, hand_out, *args)
        gives = "accepted" if accepted else ("refused", job.status)
        getattr(self._queue, method)(held, *(args if accepted else ()), gives=gives)

    def sweep(self) -> None:
        """Sweep, and check the count. It can include or omit expiries that an earlier call already saw."""
        due = self._due()
        most = len(due | self._noticed)
        got = self._queue.swept(self._next())
        if not len(due) <= got <= most:
            wanted = f"{len(due)}" if most == len(due) else f"{len(due)} to {most}"
            self._case.broken(f"{wanted} expired leases", f"{got} expired leases", "wrong ended leases")
        self._oracle.expire_due(self._now)
        self._noticed.clear()

    def restart(self) -> None:
        """Close all connections and open new ones."""
        self._queue.restart()

    def view(self, number: int) -> None:
        """Look at a job."""
        self._expire_due()
        job = self._oracle.jobs[number]
        wanted = {name: getattr(job, name) for name in VIEW}
        by = self._next()
        if job.status == "SUCCEEDED" and job.last_error is not None:
            seen = self._case.glance(self._queue.queue(by), "view", job.id)
            if getattr(seen, "fields", {}).get("last_error") is None:  # task 3 lets `complete` clear it
                wanted["last_error"] = None
        self._queue.view(job.id, by, **wanted)

    def _expire_due(self) -> None:
        self._noticed |= self._due()
        self._oracle.expire_due(self._now)

    def _due(self) -> set[int]:
        jobs = self._oracle.jobs.items()
        return {number for number, job in jobs if job.status == "RUNNING" and job.lease_until <= self._now}

    def _next(self) -> str:
        self._turn += 1
        return PROCESSES[self._turn % len(PROCESSES)]


@check(
    task=3,
    points=1,
    promise="A method must not leave a transaction open, whatever exception it raises.",
    needs=("refused_and_closed", "any_text"),
)
def broken_and_closed(case: Case) -> None:
    """A fails J1 with a string that SQLite can't encode. Later runs make each query raise an exception."""
    queue = sqlite_queue(case)
    queue.submit(gives="J1")
    held = queue.claim("A", gives="J1")
    with suppress(Broken):
        queue.fail(held, "no such file: photo-\udce9.txt")
    queue.submit(gives="J2", by="B")
    closed_after_errors(case, sqlite_queue, "submit", "claim", "view", "complete", "fail", "sweep")


@check(
    task=4,
    points=2,
    promise="In a random sequence of calls, every result must follow the rules.",
    needs=(
        "opened_anew", "two_submit", "equals_by_number", "to_the_millisecond", "any_text", "all_that_ended",
        "zombie_completes", "made_up", "zombie_fails", "too_late", "ended_once", "no_other_job",
        "refused_and_closed", "in_order", "ends_at_the_instant",
    ),
)  # fmt: skip
def any_story(case: Case) -> None:
    """The check runs many sequences of calls. Compare each step of this sequence with the task's rules."""
    walk(case, DRAWN, Followed, WIDTHS, calls=40)
    for report in ("complete", "fail"):  # each can have its own copy of the expiry
        case.retell(())
        with broken_as("in one method"):
            take(partial(sqlite_queue, case), steps_of(EXPIRED_BEFORE_A_REPORT.format(report=report)))
    hard_walk(case, DRAWN, Followed)
