"""Helpers for checks in which other database clients act between two SQL statements of one call.

The checks of durable_claim and skip_locked use them to provoke a race without threads. A check calls
`each_place` with a script. For each place, the script sets up a new queue and calls `DatabaseDriver.meets` with
the other clients' actions. A place is the number of one SQL statement within the call, from 1. The actions run
just before that statement.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import count, takewhile
from typing import Any, Protocol

from exercises.grader.judging.acts import Act, ActKind, attach_step_fields, get_step_fields
from exercises.grader.judging.case import Case
from exercises.grader.wire import Handle
from exercises.harness.driver import HeldLease, seconds
from exercises.harness.interleaving import WAITS
from exercises.harness.queues.queue_driver import TOKEN_AGAIN

MAX_PLACES = 12  # a call's statements after this many aren't interrupted
AFTER_THE_LEASE = 60_000  # an instant at which a lease of the driver's default 10 s has long expired


@dataclass(frozen=True, slots=True)
class Action:
    """A call that another client makes between two SQL statements.

    Args:
        words: the call as the trace shows it, such as "B sweeps".
        target: the object to call, which is in the answer's process.
        method: the name of its method.
        args: the method's arguments.
        tell: formats the result for the trace. If it returns "", the trace shows no result.
    """

    words: str
    target: Handle
    method: str
    args: tuple[Any, ...]
    tell: Callable[[Any], str]


class ClaimDriver(Protocol):
    """The methods of `DatabaseDriver` that `expires_in_its_claim` needs.

    This is a protocol because the module of `DatabaseDriver` imports this module.
    """

    def submit(self, *, gives: str) -> None:
        """Submit a job, and require it to get this id."""

    def claimed(self, worker_id: str) -> Any:
        """Claim a job as this worker, and return the result unchecked."""

    def held_lease(self, worker_id: str, lease: Any) -> HeldLease:
        """Read the job's id and the generation from a lease that the answer returned."""

    def claiming(self, worker_id: str) -> Action:
        """Return the action in which a worker claims a job."""

    def passing(self, instant: int) -> Action:
        """Return the action in which time passes until `instant`."""

    def meets(self, by: str, place: int, call: Callable[[], Any], *actions: Action) -> tuple[bool, list[Any]]:
        """Run `call`, and interrupt it with other clients' `actions` before SQL statement number `place`.

        Return whether the call reached that statement, and the actions' results.
        """


def each_place(case: Case, tell: Callable[[int], bool]) -> None:
    """Run a script once for each SQL statement of a call, keeping only the last run's trace.

    Args:
        case: the running check.
        tell: the script. It takes a place, and returns False if the call ended before that statement.
    """
    for place in count(1):
        case.retell(())  # each run starts with an empty trace
        if place > MAX_PLACES or not tell(place):
            break
    if place == 1:
        # The call sent no SQL that we could see, so the script has tested nothing.
        case.broken(expected="a statement over the connection that was given", got="none", how="no statement")


def expires_in_its_claim(case: Case, make: Callable[[Case], ClaimDriver]) -> None:
    """Require different generations if A's lease expires in the middle of its claim, and B claims the job.

    `make` sets up the answer's queue on an empty database, and returns its driver.
    """

    def run_script(place: int) -> bool:
        queue = make(case)
        queue.submit(gives="J1")
        claims: list[Any] = []  # A's result, then B's; `meets` returns only the actions' results

        def claim_as_worker_a() -> None:
            claims.append(queue.claimed("A"))

        is_reached, results = queue.meets(
            "A", place, claim_as_worker_a, queue.passing(AFTER_THE_LEASE), queue.claiming("B")
        )
        if is_reached:
            _, claim_of_b = results
            claims.append(claim_of_b)

        # It's fine if a worker gets nothing, or if B has to wait for A's lock.
        leases = [claim for claim in claims if claim is not None and claim != WAITS]
        if len(leases) == 2:  # noqa: PLR2004  A's and B's
            of_a, of_b = (queue.held_lease(worker_id="", lease=lease).token for lease in leases)
            if of_a == of_b:
                got = f"generation {of_a} for A and for B"
                case.broken(expected="a new generation for each delivery", got=got, how=TOKEN_AGAIN)
        return is_reached

    each_place(case, run_script)


def with_actions(
    log: Iterable[Act], actions: Sequence[Action], outcomes: Sequence[Any], by: str
) -> Iterator[Act]:
    """Merge the other clients' actions into the statement log of a call by the client `by`.

    The log only marks where each action begins and ends, so this adds the action's text and result.
    """
    entries = iter(log)
    for action, outcome in zip(actions, outcomes, strict=True):
        yield from takewhile(lambda entry: entry.kind != ActKind.BEGIN, entries)
        statements = []
        while (entry := next(entries)).kind != ActKind.END:
            statements.append(entry)
        act = get_step_fields(action.words)._replace(result=entry.result or action.tell(outcome))

        if act.who:
            yield Act(act.what, act.who, kind=ActKind.BEGIN)
            yield from statements
            if outcome == WAITS:
                yield Act(f"waits for {by}'s lock", act.who, kind=ActKind.WAIT)
                ending = f"the check aborts {act.who}'s waiting call"
                if any(statement.rows for statement in statements):
                    ending += f", which frees its locks for {by}"
                yield Act(ending, kind=ActKind.NOTE)
            else:
                yield act._replace(kind=ActKind.END, result=act.result or "accepted")
        elif outcome == WAITS:
            continue  # the call's lock has kept it from happening
        elif action.method == "write":
            yield Act("has waited until now for another program's write lock", by, kind=ActKind.WAIT)
        else:
            yield act
    yield from entries


def time_words(instant: int) -> str:
    """Return the trace text for advancing the time to `instant`, such as "it is 60.0 s"."""
    words = f"it is {seconds(instant)} s"
    return attach_step_fields(words, Act(words, kind=ActKind.TIME))


def complete_words(held: HeldLease) -> str:
    """Return the trace text for completing a lease, such as "A completes J1, generation 1"."""
    return f"{held.worker_id} completes {held.job_id}, generation {held.token}"


def lease_words(lease: Any) -> str:
    """Format a claim's result for the trace, such as "J1, generation 1" or "nothing"."""
    fields = getattr(lease, "fields", None)  # a lease arrives as a `wire.Record`
    if fields is None:
        return "nothing" if lease is None else str(lease)
    return f"{fields.get('job_id')}, generation {fields.get('generation')}"
