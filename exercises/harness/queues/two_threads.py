"""Runs two threads, A and B, on an answer's queue, for the race checks.

A check describes a `Race`, which is then run in many interleavings. `require_results` lists the pairs of
results that a right queue can give. For any other rule, `require` takes a judge of the check's own:

    race = Race(before=(SUBMIT,), a=(poll("A"),), b=(poll("B"),))
    allowed = either_way("J1, attempt 1", NOTHING)
    require_results(case, race, allowed, label="one job, two workers")
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

from exercises.grader.judging.case import Case
from exercises.grader.judging.race_checks import holds
from exercises.grader.judging.records import BY_A_GAP, REJECTED, How
from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import Call, Got, Judge, Library, RaceTest, Seen, Take, Wrong
from exercises.grader.races.schedules import Bounds
from exercises.grader.wire import Record
from exercises.harness.driver import GETS_NOTHING
from exercises.harness.queues.whole_queue import QUEUE

STILL_CLOCK = Library("ManualClock")
RUNNING_CLOCK = Library("exercises.harness.interleaving.RunningClock")  # each reading adds a second
LEASE_MILLIS = 10_000
REJECTIONS = ("IllegalStateError", "UnknownJobError")
# No schedules with two thread switches, and no random ones: enough for a race test with many calls.
ONE_SWITCH = Bounds(two=0, drawn=0)
NOTHING = "None"  # how `describe` writes the result of an empty poll, or of a call without a result
WITHOUT_A_RESULT = ("complete", "fail", "cancel", "retry_dead")


def poll(worker_id: str) -> Call:
    """Return a call that polls for a job as this worker."""
    return Call(f"{worker_id} polls", "poll", (worker_id, LEASE_MILLIS))


def report(method: str, poll_index: int) -> Call:
    """Return a race-test call of `complete`, `fail` or `renew`.

    The call uses the lease that the setup's poll at `poll_index` returned.
    """
    lease = (Take(BEFORE, poll_index, "job_id"), Take(BEFORE, poll_index, "token"))
    arguments = {"complete": (), "fail": ("disk full",), "renew": (20_000,)}[method]
    return Call(f"{method}, with the token from above", method, (*lease, *arguments))


def on_job(method: str, job_id: str) -> Call:
    """Return a call of a method that takes only a job's id."""
    return Call(f"{method} {job_id}", method, (job_id,))


SUBMIT = Call("submit mail", "submit", ("mail", "", 0, None))
VIEW = on_job("view", "J1")
CANCEL = on_job("cancel", "J1")
RETRY_DEAD = on_job("retry_dead", "J1")
DEAD_LETTERS = Call("dead letters", "dead_letters")
# The three reports below need a setup that begins with J1_RUNNING.
J1_RUNNING = (SUBMIT, poll("W"))
COMPLETE = report("complete", poll_index=1)
FAIL = report("fail", poll_index=1)
RENEW = report("renew", poll_index=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class Race:
    """The calls of the threads A and B, and the queue that they share.

    The calls in `before` and `after` run alone. The backoff is constant, in milliseconds.
    """

    before: tuple[Call, ...] = ()
    a: tuple[Call, ...]
    b: tuple[Call, ...]
    after: tuple[Call, ...] = ()
    clock: Library = STILL_CLOCK
    max_attempts: int = 3
    backoff: int = 0


class Results(NamedTuple):
    """The results of A's last call and of B's, as `describe` writes them."""

    a: str
    b: str

    def __str__(self) -> str:
        """Return both results as a report shows them."""
        return f"A: {self.a}, B: {self.b}"


def either_way(first: str, second: str) -> list[Results]:
    """Return both ways of assigning these two results to the threads A and B."""
    return [Results(first, second), Results(second, first)]


def require_results(case: Case, race: Race, allowed: Sequence[Results], *, label: str) -> None:
    """Require every interleaving to end with one of the `allowed` results.

    `label` names a failure for the diagnosis; the exercises' verdicts.toml list these labels.
    """
    # A last poll shows in the trace which job the race has left ready.
    with_last_poll = replace(race, after=(*race.after, poll("C")))
    require(case, with_last_poll, partial(_find_disallowed_results, race, allowed, label))


def require(case: Case, race: Race, judge: Judge) -> None:
    """Run the two threads' calls in many interleavings, and fail the check if `judge` rejects a result."""
    arguments = constructor_arguments(race.clock, race.max_attempts, race.backoff)
    threads = {"A": race.a, "B": race.b}
    holds(case, RaceTest(QUEUE.name, threads, race.before, race.after, describe, arguments), judge)


def constructor_arguments(clock: Library, max_attempts: int, backoff: int = 0) -> tuple[Library, Library]:
    """Return the clock and the policy for the answer's queue."""
    policy = (max_attempts, backoff, backoff)  # the base is also the cap
    return clock, Library(QUEUE.settings_class, policy, answers_first=True)


def _find_disallowed_results(race: Race, allowed: Sequence[Results], label: str, seen: Seen) -> Wrong | None:
    results = Results(a=describe(seen.of("A")[-1]), b=describe(seen.of("B")[-1]))
    if results in allowed:
        return None
    wanted = "; or ".join(_format_results(race, pair) for pair in allowed)
    got = _format_results(race, results)
    last_of_a = ("A", len(race.a) - 1)
    last_of_b = ("B", len(race.b) - 1)

    # A poll that misses its job has a label of its own, whatever the race is about.
    if _is_wrongly_empty_poll(race.a[-1], results.a, [pair.a for pair in allowed]):
        return Wrong(wanted, got, GETS_NOTHING, by="A", calls=(last_of_a,))
    if _is_wrongly_empty_poll(race.b[-1], results.b, [pair.b for pair in allowed]):
        return Wrong(wanted, got, GETS_NOTHING, by="B", calls=(last_of_b,))
    if crashed := crash(seen, label):
        return crashed
    return Wrong(wanted, got, label + _format_race_failure_suffix(seen), calls=(last_of_a, last_of_b))


def _format_results(race: Race, results: Results) -> str:
    """Return both results for a report, which says "accepted" if a call such as `complete` returned None."""
    words = [
        "accepted" if result == NOTHING and call.method in WITHOUT_A_RESULT else result
        for call, result in zip((race.a[-1], race.b[-1]), results, strict=True)
    ]
    return str(Results(*words))


def _is_wrongly_empty_poll(call: Call, result: str, allowed: Sequence[str]) -> bool:
    return call.method == "poll" and result == NOTHING and NOTHING not in allowed


def crash(seen: Seen, label: str) -> Wrong | None:
    """Return a failure if thread A or B raised an error other than the queue's own rejections, else None.

    After a thread switch, such an error is a symptom of the race and gets the race's `label`. Without a switch,
    it is labeled as a plain error.
    """
    for thread in ("A", "B"):
        for index, got in enumerate(seen.of(thread)):
            if got.kind == "raised" and set(REJECTIONS).isdisjoint(got.ancestors):
                found = f"{thread}: {got.error}: {got.message}"
                how = label if seen.switches else How.RAISED
                return Wrong(f"{thread}: {How.NO_ERROR}", found, how, calls=((thread, index),))
    return None


def _format_race_failure_suffix(seen: Seen) -> str:
    """Return a suffix for the failure label that tells apart mistakes with the same result.

    "after a sweep": a lease expired although the clock stood still, so a sweep ran in the middle of a poll. "by
    a gap": the failure needs several thread switches, so the locking is right except for a small gap.
    """
    if any(got.field("last_error") == "lease expired" for got in seen.of(AFTER)):
        return ", after a sweep"
    return BY_A_GAP if len(seen.switches) > 1 else ""


def rejected_with(error: str) -> str:
    """Return the result of a call that the queue rejects with this error, as `describe` writes it."""
    return f"{REJECTED} with {error}"


def describe(got: Got) -> str:
    """Format a call's result or exception as the text that traces show and checks compare.

    >>> describe(Got("value", Record("Lease", {"job_id": "J1", "token": "x", "attempt": 2})))
    'J1, attempt 2'
    >>> describe(Got("value", Record("JobView", {"status": "PENDING", "attempts": 0})))
    'PENDING, attempts 0'
    """
    if got.kind == "raised":
        error = next((name for name in got.ancestors if name in REJECTIONS), None)  # a subclass will do
        return rejected_with(error) if error else f"raised {got.error}"
    if got.kind != "value":
        return got.kind
    if isinstance(got.value, Record) and "token" in got.value.fields:  # a lease
        return f"{got.field('job_id')}, attempt {got.field('attempt')}"
    if isinstance(got.value, Record):  # a view
        error = got.field("last_error")
        state = f"{got.field('status')}, attempts {got.field('attempts')}"
        return f"{state}, {error}" if error else state
    if isinstance(got.value, list):  # the dead letters
        has_a_live_job = any(getattr(view, "fields", {}).get("status") != "DEAD" for view in got.value)
        length = f"a list of {len(got.value)}"
        return f"{length}, not all DEAD" if has_a_live_job else length
    return str(got.value)
