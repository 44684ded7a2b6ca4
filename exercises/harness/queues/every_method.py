"""Tries the rules that ex07 and ex17 state for every method, in each method in turn.

An answer without shared helpers has a copy of such a rule in each method, and any copy can be wrong. An
exercise asks for these scripts itself, so a teacher's copy without them still fits its verdicts.toml.
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import product

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check
from exercises.harness.driver import HeldLease
from exercises.harness.oracle import CANCELLED, DEAD, PENDING, RUNNING, SUCCEEDED
from exercises.harness.queues.whole_queue import WholeQueue, made_up

LEASE_MILLIS = 1_000

Call = Callable[[WholeQueue, HeldLease], object]
WITH_A_TOKEN: tuple[Call, ...] = (
    lambda queue, held: queue.complete(held),
    lambda queue, held: queue.fail(held, "no paper"),
    lambda queue, held: queue.renew(held, 5_000),
)
WITH_AN_ID: tuple[Call, ...] = (
    lambda queue, held: queue.cancel(int(held.job_id[1:])),
    lambda queue, held: queue.retry_dead(int(held.job_id[1:])),
    lambda queue, held: queue.view(int(held.job_id[1:])),
)
WITHOUT_A_JOB: tuple[Call, ...] = (lambda queue, _: queue.poll("C"), lambda queue, _: queue.dead())


def in_every_method(families: tuple[Check, ...], kind: type[WholeQueue]) -> tuple[Check, ...]:
    """Return the families, with these scripts at the end of the one that mixes all rules."""
    anything = next(family for family in families if family.name == "anything")

    def run(case: Case) -> None:
        anything.run(case)
        case.hidden_how = "in one method"
        _sees_expiry(case, kind)
        _refuses_without_a_change(case, kind)
        _refuses_unknown_ids(case, kind)

    return tuple(replace(family, run=run) if family is anything else family for family in families)


def _sees_expiry(case: Case, kind: type[WholeQueue]) -> None:
    """Make each method the first call just before, at and after the end of two leases."""
    calls = (*WITH_A_TOKEN, *WITH_AN_ID, *WITHOUT_A_JOB)
    for call, most, late in product(calls, (2, 1), (-1, 0, 500)):
        queue, _ = _leased(case, kind, most)
        queue.submit()
        held = queue.poll("B", LEASE_MILLIS)
        queue.at(LEASE_MILLIS + late)
        call(queue, held)
        _look(queue, 2)
        _look(queue, 1)


def _refuses_without_a_change(case: Case, kind: type[WholeQueue]) -> None:
    """Call each method on a job in each state. The token is a used one, or made up while the job runs."""
    for call, status in product((*WITH_A_TOKEN, *WITH_AN_ID), (RUNNING, SUCCEEDED, PENDING, DEAD, CANCELLED)):
        queue, held = _leased(case, kind, most=1 if status == DEAD else 2)
        if status == RUNNING:
            held = made_up(1)
        elif status == SUCCEEDED:
            queue.complete(held)
        else:
            queue.fail(held, "disk full")
        if status == CANCELLED:
            queue.cancel(1)

        queue.at(500)
        call(queue, held)
        if status == RUNNING:  # the lease must still end on time
            queue.at(LEASE_MILLIS)
            queue.poll("B")
        _look(queue, 1)


def _refuses_unknown_ids(case: Case, kind: type[WholeQueue]) -> None:
    """Give each method ids that no job has, with a token that is good for another job."""
    for job_id in ("J2", "J0", "nope", ""):
        queue, held = _leased(case, kind, most=2)
        for method in ("view", "cancel", "retry_dead"):
            queue.unknown(method, job=job_id)
        queue.unknown("complete", held.token, job=job_id)
        queue.unknown("fail", held.token, "disk full", job=job_id)
        queue.unknown("renew", held.token, LEASE_MILLIS, job=job_id)


def _leased(case: Case, kind: type[WholeQueue], most: int) -> tuple[WholeQueue, HeldLease]:
    """Begin a new trace, on a queue in which A holds J1."""
    case.retell(())
    queue = kind(case, most=most)
    queue.views_changes = False
    queue.submit()
    return queue, queue.poll("A", LEASE_MILLIS)


def _look(queue: WholeQueue, number: int) -> None:
    queue.view(number)
    if queue.oracle.jobs[number].status in {PENDING, DEAD}:
        queue.view_run_at(number)
