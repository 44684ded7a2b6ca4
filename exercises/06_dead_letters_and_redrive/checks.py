"""Declares the queue for the grader, and the checks that need code. The others are in exercise.toml."""

import random
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.harness.driver import AnswerClass, broken_as, named_failures
from exercises.harness.oracle import Followed, Oracle
from exercises.harness.queues.crowds import DENSE, TIED, Crowd, Times, crowded_walks
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.queues.queue_scripts import MANY, Kind, hard_walk
from exercises.harness.random_scripts import BY_PLACE, drawn, tell_drawn
from exercises.harness.scripts import checks, steps_of, take

QUEUE = AnswerClass(
    "DeadLetterQueue",
    clock=True,
    settings={"max_attempts": 2, "rest_millis": 3_000},
    error="StaleTokenError",
    view=("status", "attempts", "run_at", "last_error", "failed_at", "dead_reason"),
)
queue = partial(QueueDriver, QUEUE)
ACTS = {"submit": 3, "poll": 8, "complete": 1, "fail": 4, "fail for good": 3, "retry": 2, "many": 2, "look": 4}
STEPS = 50
RECENT = 3
MANY_ATTEMPTS = 257  # CPython shares the integers up to 256, so for those `is` works like `==`
CROWDS = (
    # Retries among new jobs.
    Crowd(
        [{"submit": 14}, {"take": 14}, {"fail": 12}, {"fail": 12, "take": 12, "tick": 4, "submit": 4}],
        policy=(9, 0),
        seeds=(11, 0),
        times=TIED,
    ),
    Crowd(
        [{"submit": 14}, {"take": 14}, {"fail": 16, "take": 8, "tick": 14, "submit": 6}],
        policy=(4, 100),
        seeds=(4,),
        times=DENSE,
    ),
    Crowd(
        [
            {"submit": 16},
            {"take": 16},
            {"fail": 14, "tick": 12, "submit": 6},
            {"tick": 6, "submit": 6, "take": 12, "fail": 10},
        ],
        policy=(4, 2_000),
        seeds=(16,),
        times=Times(grain=200, span=20),
    ),
    # The wait outlasts the rounds, so that each new job has to pass the retries.
    Crowd(
        [
            {"submit": 16},
            {"take": 16},
            {"fail": 14, "tick": 8},
            {"submit": 14, "take": 8, "fail": 6, "tick": 6},
            {"wait": 4, "submit": 8},
        ],
        policy=(3, 30_000),
        seeds=(22, 0),
        times=Times(grain=500, span=8),
    ),
    # Redrives.
    Crowd(
        [
            {"submit": 20},
            {"take": 20},
            {"fail": 20},
            {"redrive_many": 6, "tick": 4, "submit": 3, "dead": 2, "wait": 4, "retry_dead": 3},
        ],
        policy=(1, 3_000),
        seeds=(6, 0),
        times=Times(grain=100, span=40),
    ),
    Crowd(
        [
            {"submit": 14},
            {"take": 14},
            {"fail": 12, "tick": 4},
            {"wait": 8},
            {"fail": 16, "take": 10, "retry_dead": 4, "redrive_many": 3, "submit": 4, "tick": 4, "complete": 2},
        ],
        policy=(2, 1_000),
        seeds=(6,),
        times=Times(grain=250, span=4),
    ),
    # Dead letters and redrives among new jobs.
    Crowd(
        [
            {"submit": 14},
            {"take": 14},
            {"fail": 14},
            {"retry_dead": 8, "redrive_many": 3, "dead": 4, "submit": 4, "take": 8, "fail": 6, "tick": 3},
        ],
        policy=(1, 3_000),
        seeds=(0, 9),
        times=TIED,
    ),
)
EXHAUSTED = """
submit -> J1; poll A 10_000 -> J1; fail A "disk full"
5_000: poll B 10_000 -> J1; fail B "no network"
20_000: retry_dead J1
"""
SPREAD = """
begin 1; submit -> J1; submit -> J2; submit -> J3
poll A 10_000 -> J1; fail A "disk full" permanent=True
poll A 10_000 -> J2; fail A "disk full" permanent=True
poll A 10_000 -> J3; fail A "disk full" permanent=True
7_000: redrive_many J1 J2 J3 spread=2_000 -> J1:done J2:done J3:done
"""
SHORT_SPREAD = """
begin 1; submit -> J1 J2; poll A -> J1; fail A "disk full"; poll A -> J2; fail A "disk full"
redrive_many J1 J2 spread=250 -> J1:done J2:done; view J2 -> run_at=250
"""
# The three ways to redrive share their rules, and so do all calls that can be refused.
REDRIVES = {
    "retry_dead J1": "first",
    "redrive J1 second": "first second",
    "redrive_many J1 note=second -> J1:done": "first second",
}
"""Each way, and the job's notes afterwards."""
THE_REST_STAYS = """
submit deadline=10_000 -> J1; poll A -> J1; fail A full permanent=True; redrive J1 first
poll A -> J1; fail A down permanent=True
8_000: submit -> J2; {redrive}; notes J1 -> {notes}; history J1 -> 1/1/failed/full 1/2/failed/down; dead ->
view J1 -> status=PENDING attempts=0 run_at=8_000 last_error=down failed_at=None dead_reason=None
poll B -> J1 token=J1:3; fail B down; view J1 -> status=DEAD dead_reason=deadline
"""
STATES = (
    ("PENDING", 1, "", ""),
    ("RUNNING", 2, "poll B -> J1;", "2/2"),
    ("SUCCEEDED", 2, "poll B -> J1; complete B;", "2/2/succeeded"),
)
"""Each status, with the job's attempts, the steps that lead there, and what those add to its history."""
REFUSALS = (
    "complete A -> refused {status}",
    "fail A -> refused {status}",
    "retry_dead J1 -> refused {status} {attempts}",
    "redrive J1 why -> refused {status} {attempts}",
    "redrive_many J1 -> J1:wrong_state",
)
NOTHING_CHANGES = """
submit -> J1; poll A -> J1; fail A full
5_000: {steps} {refusal}; view J1 -> status={status} attempts={attempts} run_at=3_000 last_error=full
history J1 -> 1/1/failed/full {history}; notes J1 ->
"""


def brought_back(case: Case) -> None:
    """Require a redriven job to be ready at once. An old run_at and a backoff get their own failure labels."""
    dead = take(partial(queue, case), steps_of(EXHAUSTED))
    with named_failures({"the old run_at": "got run_at 3.0 s", "rests": "got run_at 23.0 s"}):
        dead.view("J1", status="PENDING", run_at=20_000)
    dead.poll("C", 10_000, gives="J1")


def spread_out(case: Case) -> None:
    """Require `redrive_many` to make three jobs ready 2 s apart, and not all at once."""
    dead = take(partial(queue, case), steps_of(SPREAD))
    with named_failures({"at once": "got run_at 7.0 s"}):
        for name, run_at in {"J1": 7_000, "J2": 9_000, "J3": 11_000}.items():
            dead.view(name, run_at=run_at)


Step = tuple[str, int, int]


def any_story(case: Case) -> None:
    """Run random scripts of calls on the answer, and compare each result with the oracle's."""
    tell_drawn(case, (4, 15), _draw, _tell, BY_PLACE)
    oracle = partial(Oracle, MANY, 30, 30, leases=False)
    hard_walk(case, Kind(oracle, ACTS, leases=()), partial(_followed, most=MANY, rest=30))
    case.retell(())
    take(partial(queue, case), steps_of(SHORT_SPREAD))
    for script in _scripts_for_each_method():
        case.retell(())
        with broken_as("in one method"):
            take(partial(queue, case), steps_of(script))
    crowded_walks(case, _followed, CROWDS)
    _use_up_many_attempts(case)


def _use_up_many_attempts(case: Case) -> None:
    case.retell(())
    dead = queue(case, MANY_ATTEMPTS, 0)
    dead.submit(gives="J1")
    for _ in range(MANY_ATTEMPTS):
        dead.poll("A", gives="J1")
        dead.fail("A", "disk full")
    with broken_as("after many attempts"):
        dead.view("J1", status="DEAD")


def _scripts_for_each_method() -> Iterator[str]:
    for redrive, notes in REDRIVES.items():
        yield THE_REST_STAYS.format(redrive=redrive, notes=notes)
    for status, attempts, steps, history in STATES:
        job = {"status": status, "attempts": attempts}
        for refusal in REFUSALS:
            yield NOTHING_CHANGES.format(steps=steps, refusal=refusal.format(**job), history=history, **job)


def _followed(case: Case, most: int, rest: int) -> Followed:
    return Followed(queue(case, most, rest), Oracle(most, rest, leases=False))


def _draw(chance: random.Random) -> Iterator[Step]:
    """Generate a random script. Each step is an action, its time, and a number that picks its job or worker."""
    gaps = (0, 0, 1, 1_000, 2_000)
    return drawn(
        chance, ACTS, STEPS, lambda _: [chance.randrange(1_000)], lambda now: now + chance.choice(gaps)
    )


def _tell(case: Case, story: Sequence[Step]) -> None:
    both = _followed(case, most=2, rest=2_000)
    for act, now, number in story:
        both.at(now)
        jobs = both.oracle.jobs
        chosen = number % max(len(jobs), 1) + 1
        match act:
            case "submit":
                both.submit(deadline=now + 2_000 + number % 3 if number % 2 else None)
            case "poll":
                both.poll("ABC"[number % 3], 10_000)
            case "complete" | "fail" | "fail for good" if both.leases:
                _report(both, act, number)
            case "retry" if jobs:
                both.retry_dead(chosen)
            case "many" if jobs:
                ids = [f"J{(number * factor) % (len(jobs) + 3) + 1}" for factor in (1, 3, 5, 7)]
                both.redrive_many(ids, spread=number % 3 * 1_000)
            case "look" if jobs:
                both.view(chosen)
                both.queue.history(f"J{chosen}", gives=jobs[chosen].history)
                both.dead()


def _report(both: Followed, act: str, number: int) -> None:
    """Let somebody who holds a job, or once held it, complete or fail it."""
    held = both.leases[-1 - number % min(len(both.leases), RECENT)]
    if act == "complete":
        both.report("complete", held)
    else:
        more = {"permanent": True} if act == "fail for good" else {}
        both.report("fail", held, f"error of {held.token}", **more)


CHECKS = checks(Path(__file__).parent, queue, brought_back, spread_out, any_story)
