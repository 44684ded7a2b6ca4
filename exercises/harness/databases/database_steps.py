"""Helpers for checks in which other database clients act between two SQL statements of one call."""

from collections.abc import Callable
from dataclasses import dataclass
from itertools import count
from typing import Any

from exercises.grader.judging.case import Case
from exercises.grader.wire import Handle
from exercises.harness.driver import HeldLease
from exercises.harness.interleaving import WAITS
from exercises.harness.queues.queue_driver import TOKEN_AGAIN

MOST_PLACES = 12  # other clients act only before a call's first so many statements


@dataclass(frozen=True, slots=True)
class Action:
    """A call that another client makes between two SQL statements, with its text for the trace."""

    words: str
    target: Handle
    method: str
    args: tuple[Any, ...]
    tell: Callable[[Any], str]


def each_place(case: Case, tell: Callable[[int], bool]) -> None:
    """Run a script once per SQL statement of a call. `tell(n)` returns False if there is no n-th statement.

    Only the trace of the run that fails is shown.
    """
    for place in count(1):
        case.retell(())
        if place > MOST_PLACES or not tell(place):
            break
    if place == 1:
        case.broken("a statement over the connection that was given", "none", "no statement")


def expires_in_its_claim(case: Case, make: Callable[[Case], Any]) -> None:
    """Require different generations if A's lease expires in the middle of its claim, and B claims the job."""

    def tell(place: int) -> bool:
        queue = make(case)
        queue.submit(gives="J1")
        results: list[Any] = []
        meanwhile = (queue.passing(60_000), queue.claiming("B"))
        reached, others = queue.meets("A", place, lambda: results.append(queue.claimed("A")), *meanwhile)
        results += others[1:]  # B's claim; the first is only the time that passes
        leases = [result for result in results if result is not None and result != WAITS]
        if len(leases) == 2:  # noqa: PLR2004  A's and B's
            mine, theirs = (queue.held_lease("", lease).token for lease in leases)
            if mine == theirs:
                found = f"generation {mine} for A and for B"
                case.broken("a generation for each hand-out", found, TOKEN_AGAIN)
        return bool(reached)

    each_place(case, tell)


def complete_words(held: HeldLease) -> str:
    """Return the trace text for completing a lease, such as "A completes J1, generation 1"."""
    return f"{held.worker_id} completes {held.job_id}, generation {held.token}"


def lease_words(lease: Any) -> str:
    """Format a claim's result for the trace, such as "J1, generation 1" or "nothing"."""
    fields = getattr(lease, "fields", None)
    if fields is None:
        return "nothing" if lease is None else str(lease)
    return f"{fields.get('job_id')}, generation {fields.get('generation')}"
