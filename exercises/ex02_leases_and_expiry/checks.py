"""Declares ex02's `LeaseQueue` for the grader, and its random check. The others are in exercise.toml."""

from functools import partial
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.harness.driver import AnswerClass, broken_as
from exercises.harness.oracle import Followed, Oracle
from exercises.harness.queues.crowds import DENSE, TIED, WIDE, Crowd, Times, crowded_walks
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.queues.queue_scripts import MANY, Kind, hard_walk, walk
from exercises.harness.queues.removals import removal_walks
from exercises.harness.scripts import checks, steps_of, take

QUEUE = AnswerClass(
    "LeaseQueue",
    clock=True,
    settings={"max_attempts": 2, "rest_millis": 3_000},
    error="LeaseOverError",
    view=("status", "attempts", "run_at", "last_error", "failed_at"),
    lease=("token", "attempt", "lease_until", "type", "payload", "worker_id"),
    failures={"dead": "got status 'DEAD'"},  # to die too early breaks more than the promise of one field
)
ACTS = {"poll": 7, "complete": 2, "renew": 3, "view": 3, "sweep": 3, "submit": 3}
LIMITS = {
    (2, 1_000): {1: 2, 2: 3},
    (3, 0): {3: 2, 4: 3, 5: 4, 6: 4},
    (1, 1_000): {7: 3},
    (5, 2_000): {8: 2, 9: 4, 10: 12},
}
"""For each (max_attempts, rest_millis): the random scripts' seeds, and how many unfinished jobs each keeps."""
CROWDS = (
    # Leases.
    Crowd(
        [{"submit": 12}, {"poll": 12}, {"complete": 4, "wait": 2}], policy=(1, 3_000), seeds=(0, 1), times=WIDE
    ),
    Crowd([{"poll": 12}, {"poll": 24, "wait": 12}], policy=(1, 3_000), seeds=(6,), times=WIDE),
    Crowd(
        [
            {"submit": 16},
            {"poll": 16},
            {"poll": 14, "wait": 10, "renew": 12, "brief renew": 4, "complete": 8, "idle renew": 3},
        ],
        policy=(1, 3_000),
        seeds=(3, 0),
    ),
    # Retries among new jobs.
    Crowd(
        [{"submit": 12}, {"poll": 12}, {"poll": 14, "tick": 8, "submit": 8, "renew": 4, "wait": 3}],
        policy=(3, 1_000),
        seeds=(3, 0),
        times=TIED,
    ),
    Crowd(
        [{"submit": 12}, {"poll": 12}, {"poll": 12, "tick": 8, "submit": 6, "renew": 4, "complete": 2}],
        policy=(3, 50),
        seeds=(3,),
        times=DENSE,
    ),
    Crowd(
        [
            {"submit": 14},
            {"poll": 14},
            {"tick": 12, "sweep": 6, "submit": 12, "take": 4},
            {"wait": 6, "submit": 8},
        ],
        policy=(2, 6_000),
        seeds=(17,),
        times=Times(grain=200, span=20),
    ),
    Crowd(
        [{"submit": 16}, {"poll": 16}, {"tick": 22, "submit": 14, "take": 3}],
        policy=(2, 1_000),
        seeds=(16,),
        times=Times(grain=200, span=30),
    ),
    # A few jobs, with renewals and a single attempt each.
    Crowd(
        [{"submit": 12}, {"poll": 12}, {"renew": 5, "brief renew": 5, "idle renew": 4, "wait": 5}],
        policy=(1, 3_000),
        seeds=(14, 17),
    ),
)
TWO_EXPIRED = """
submit -> J1 J2; poll A -> J1; poll B -> J2
12_000: complete B -> refused PENDING; view J2 -> run_at=13_000
"""


def any_story(case: Case) -> None:
    """Run random scripts with calls at and around lease expiries, and compare the results with the oracle's."""
    for (most, rest), widths in LIMITS.items():
        walk(case, _kind(most, rest), partial(_followed, most=most, rest=rest), widths, calls=40)
    hard_walk(case, _kind(MANY, 30), partial(_followed, most=MANY, rest=30))
    removal_walks(case, _followed, ("complete", "renew"), policy=(1, 3_000))
    case.retell(())
    with broken_as("in one method"):
        take(partial(QueueDriver, QUEUE, case), steps_of(TWO_EXPIRED))
    crowded_walks(case, _followed, CROWDS, sweeps=True)


def _kind(most: int, rest: int) -> Kind:
    return Kind(partial(Oracle, most, rest, rest), ACTS, looks=0.4)


def _followed(case: Case, most: int, rest: int) -> Followed:
    return Followed(QueueDriver(QUEUE, case, most, rest), Oracle(most, rest, rest))


CHECKS = checks(Path(__file__).parent, partial(QueueDriver, QUEUE), any_story)
