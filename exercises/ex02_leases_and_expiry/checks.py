"""Declares ex02's `LeaseQueue` for the grader, and its random check. The others are in exercise.toml."""

from functools import partial
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.harness.driver import AnswerClass
from exercises.harness.oracle import Followed, Oracle
from exercises.harness.queues.crowds import Crowd, crowded_walks, removal_walks
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.queues.queue_scripts import MANY, Kind, hard_walk, walk
from exercises.harness.scripts import checks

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
    Crowd(6, "complete", seeds=(1, 3, 4), policy=(1, 3_000)),
    Crowd(6, "late submit", seeds=(1, 5), policy=(2, 3_000)),
    Crowd(6, "renew", seeds=(2, 5, 6), policy=(1, 3_000)),
    Crowd(6, "submit", seeds=(1, 7), policy=(2, 3_000)),
    Crowd(14, "complete", seeds=(3, 5), policy=(1, 3_000)),
    Crowd(14, "renew", seeds=(4,), policy=(1, 3_000)),
    Crowd(14, "submit", seeds=(6,), policy=(2, 3_000)),
    Crowd(20, "renew", seeds=(89, 105), policy=(1, 3_000)),
)
RUSH = {"complete": 3, "renew": 5, "idle renew": 2, "submit": 1, "poll": 1}
MIXED = Crowd(32, "mixed", seeds=(0, 1, 2), policy=(1, 3_000), mix=RUSH)


def any_story(case: Case) -> None:
    """Run random scripts with calls at and around lease expiries, and compare the results with the oracle's."""
    for (most, rest), widths in LIMITS.items():
        walk(case, _kind(most, rest), partial(_followed, most=most, rest=rest), widths, calls=40)
    hard_walk(case, _kind(MANY, 30), partial(_followed, most=MANY, rest=30))
    crowded_walks(case, _followed, CROWDS)
    removal_walks(case, _followed, ("complete", "renew"), policy=(1, 3_000))
    crowded_walks(case, _followed, [MIXED])  # last, since its scripts are the longest


def _kind(most: int, rest: int) -> Kind:
    return Kind(partial(Oracle, most, rest, rest), ACTS, looks=0.4)


def _followed(case: Case, most: int, rest: int) -> Followed:
    return Followed(QueueDriver(QUEUE, case, most, rest), Oracle(most, rest, rest))


CHECKS = checks(Path(__file__).parent, partial(QueueDriver, QUEUE), any_story)
