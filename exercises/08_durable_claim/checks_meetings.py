"""Checks in which B acts between two SQL statements of A's call. Results must match a serial order."""

import re
from functools import partial
from typing import TYPE_CHECKING, Any

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import check
from exercises.harness.databases.database_driver import sqlite_queue
from exercises.harness.databases.database_steps import Action, each_place
from exercises.harness.driver import HeldLease, by_worker
from exercises.harness.interleaving import WAITS
from exercises.harness.oracle import Oracle
from exercises.harness.queues.queue_driver import TOO_LATE

if TYPE_CHECKING:
    from collections.abc import Callable

_LOCKS = re.compile(r"\s*(UPDATE|BEGIN\s+(IMMEDIATE|EXCLUSIVE))", re.IGNORECASE)
NO_ORDER = "no order gives this"
HELD, EXPIRED, READY = "held", "expired", "ready"
MEETINGS = {
    HELD: dict.fromkeys(("claim", "view"), ("fail", "claim")),
    EXPIRED: dict.fromkeys(("claim", "fail", "view"), ("claim", "submit")),
    READY: {"claim": ("claim and fail",)},
}
"""For each starting state of J1: A's calls, each with the calls that B makes between its statements."""
INSTANTS = {HELD: (5_000, 5_000), EXPIRED: (12_000, 20_000), READY: (5_000, 5_000)}
"""For each starting state of J1: the time of J2's submit, and the time of A's and B's concurrent calls."""


class _Model:
    """Computes the calls' expected results on an oracle with two jobs. J1 is leased unless `begin` is READY."""

    def __init__(self, begin: str) -> None:
        self._oracle = Oracle(base=1_000, cap=1_000)
        second, self._now = INSTANTS[begin]
        self._oracle.submit(0)
        if begin != READY:
            self._oracle.poll(0, 10_000, "the first")
        self._oracle.submit(second)

    def call(self, act: str) -> Any:
        """Make the call `act` on the oracle, and return its result in the form used to compare the answer's."""
        if act in {"claim", "claim and fail"}:
            job = self._oracle.poll(self._now, 10_000, act)
            if job and act == "claim and fail":
                self._oracle.fail(self._now, job.number, act, TOO_LATE)
            return job and (job.id, job.attempts)
        if act == "submit":
            return self._oracle.submit(self._now).id
        if act == "view":
            return self.view(1)
        return self._oracle.fail(self._now, 1, "the first", TOO_LATE)

    def view(self, number: int) -> tuple[Any, ...]:
        """Look at a job."""
        self._oracle.expire_due(self._now)
        job = self._oracle.jobs[number]
        return job.status, job.attempts, job.run_at, job.last_error


def _meet(case: Case, begin: str, mine: str, theirs: tuple[str, ...], place: int) -> bool:
    queue = sqlite_queue(case)
    queue.submit(gives="J1")
    held = HeldLease("J1", 0, "A") if begin == READY else queue.claim("B" if begin == HELD else "A", gives="J1")
    second, now = INSTANTS[begin]
    queue.at(second)
    queue.submit(gives="J2")
    if now > second:
        queue.at(now)

    def lease(got: Any) -> Any:
        return got and (case.field(got, "job_id"), case.field(got, "attempt"))

    def view(job_id: str) -> tuple[Any, ...]:
        seen = queue.look(job_id)
        return tuple(seen.get(name) for name in ("status", "attempts", "run_at", "last_error"))

    def claim_and_fail(by: str) -> Any:
        got = queue.claimed(by)
        if got:
            queue.reports(queue.held_lease(by, got), "fail")
        return lease(got)

    calls: dict[str, Callable[[str], Any]] = {
        "claim": lambda by: lease(queue.claimed(by)),
        "claim and fail": claim_and_fail,
        "submit": queue.submitted,
        "view": lambda _: view("J1"),
        "fail": lambda _: queue.reports(held, "fail"),
    }
    failing = (held.job_id, held.token, TOO_LATE)
    actions = {
        "claim": queue.claiming("B"),
        "claim and fail": queue.failing_at_once("B", TOO_LATE),
        "submit": queue.submitting("B"),
        "fail": Action(by_worker("B", "B fails J1"), queue.queue("B"), "fail", failing, lambda got: got or ""),
    }
    got: list[Any] = []
    meeting = [actions[act] for act in theirs]
    reached, others = queue.meets("A", place, lambda: got.append(calls[mine]("A")), *meeting)
    if not reached:
        return False
    for act, other in zip(theirs, others, strict=True):
        if other == WAITS:
            got.append(calls[act]("B"))
        else:
            got.append({"submit": str, "fail": lambda _: True}.get(act, lease)(other))
    allowed = [_in_order(begin, mine, theirs, before) for before in range(len(theirs) + 1)]
    found = f"A: {got[0]}; B: {', '.join(map(str, got[1:]))}"
    _require_an_order(case, got, allowed, found)
    for job_id in ("J1", "J2"):
        got.append(view(job_id))
        found += f"; then {job_id} is {got[-1]}"
        _require_an_order(case, got, allowed, found)
    return True


def _require_an_order(case: Case, got: list[Any], allowed: list[list[Any]], found: str) -> None:
    """Judge the results so far, so that a trace ends as soon as no order explains them."""
    if got not in [results[: len(got)] for results in allowed]:
        case.broken("the results of running the calls one after another", found, NO_ORDER)


def _in_order(begin: str, mine: str, theirs: tuple[str, ...], before: int) -> list[Any]:
    """Return the expected results, and J1's and J2's final views, if `before` of B's calls precede A's."""
    model = _Model(begin)
    first = [model.call(act) for act in theirs[:before]]
    own = model.call(mine)
    return [own, *first, *[model.call(act) for act in theirs[before:]], model.view(1), model.view(2)]


@check(
    task=4,
    points=2,
    promise="When A and B make calls at the same time, the results must be as if one call had run first.",
    needs=(
        "one_job_two_claims", "two_jobs_two_claims", "claim_meets_its_end", "two_submits_meet",
        "complete_meets_the_end", "two_sweeps_meet", "zombie_fails", "to_the_millisecond",
    ),
)  # fmt: skip
def any_meeting(case: Case) -> None:
    """Each of A's calls is paused between two SQL statements. Meanwhile, B claims, submits or fails a job."""
    for begin, meetings in MEETINGS.items():
        for mine, theirs in meetings.items():
            each_place(case, partial(_meet, case, begin, mine, theirs))


@check(
    task=4,
    points=1,
    promise="If sweep or view has to wait for the lock, it must notice the leases that expired meanwhile.",
    needs=("swept", "dated_at_the_end", "waited_and_late"),
)
def waited_and_swept(case: Case) -> None:
    """A sweeps or views at 9.0 s, but gets the write lock only at 12.0 s, after J1's lease has expired."""

    def story(place: int, *, sweeps: bool) -> bool:
        queue = sqlite_queue(case)
        queue.submit(gives="J1")
        queue.claim("B", gives="J1")
        queue.at(9_000)
        got: list[Any] = []

        def call() -> None:
            got.append(queue.swept("A") if sweeps else queue.look("J1")["status"])

        reached, others = queue.meets("A", place, call, queue.passing(12_000), queue.writing())
        # A call that only reads waits for nobody, so its answer can be that of 9.0 s.
        if reached and others[1] != WAITS and any(_LOCKS.match(text) for text in queue.after):
            case.same("expired leases" if sweeps else "status", 1 if sweeps else "PENDING", got[0])
        return reached

    for sweeps in (True, False):
        each_place(case, partial(story, sweeps=sweeps))
