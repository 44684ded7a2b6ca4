"""Declares ex03's `TokenQueue` for the grader, and its random check. The others are in exercise.toml."""

from functools import partial
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.harness.driver import AnswerClass
from exercises.harness.oracle import Followed, Oracle
from exercises.harness.queues.crowds import DENSE, TIED, WIDE, Crowd, crowded_walks
from exercises.harness.queues.long_runs import with_many_leases
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.queues.queue_scripts import Kind, hard_walk, walk
from exercises.harness.queues.removals import removal_walks
from exercises.harness.scripts import checks

QUEUE = AnswerClass(
    "TokenQueue",
    clock=True,
    error="StaleTokenError",
    view=("status", "attempts", "last_error"),
    lease=("attempt", "lease_until", "type", "payload", "worker_id"),
)
# By seed, and fixed: the same answer gets the same verdict tomorrow.
WIDTHS = {1: 1, 2: 2, 3: 3, 4: 4, 5: 12, 6: 2, 7: 2, 8: 1}
new_oracle = partial(Oracle, keeps_place=True)
KIND = Kind(new_oracle, {"poll": 5, "complete": 2, "fail": 3, "view": 3}, looks=0.5)
CROWDS = (
    # Leases.
    Crowd([{"submit": 12}, {"poll": 12}, {"complete": 4, "wait": 2}], times=WIDE),
    Crowd([{"poll": 12}, {"poll": 24, "wait": 12}], seeds=(14,), times=WIDE),
    Crowd([{"submit": 16}, {"poll": 16}, {"poll": 24, "wait": 8, "fail": 14, "complete": 6}], seeds=(18, 0)),
    Crowd(
        [{"submit": 14}, {"poll": 14}, {"poll": 14, "tick": 6, "submit": 8, "fail": 6, "complete": 2}],
        seeds=(7,),
        times=TIED,
    ),
    # Jobs that come back among waiting ones.
    Crowd([{"submit": 18}, {"poll": 18}, {"tick": 16, "submit": 8, "poll": 8}], seeds=(8,), times=DENSE),
    Crowd([{"submit": 16}, {"take": 16}, {"fail": 14, "submit": 3}, {"fail": 10, "take": 14, "submit": 3}]),
    # A few jobs that fail or expire.
    Crowd([{"submit": 12}, {"poll": 12}, {"fail": 6, "wait": 3, "poll": 6}], seeds=(14,)),
)


def any_story(case: Case) -> None:
    """Run random scripts with calls at and around lease expiries, and compare the results with the oracle's."""
    walk(case, KIND, _followed, WIDTHS, calls=40)
    hard_walk(case, KIND, _followed)
    removal_walks(case, _followed, ("complete", "fail"), policy=())
    crowded_walks(case, _followed, CROWDS)


def _followed(case: Case) -> Followed:
    return Followed(QueueDriver(QUEUE, case), new_oracle(), token_is_text=False)


new_queue = partial(QueueDriver, QUEUE)
CHECKS = with_many_leases(checks(Path(__file__).parent, new_queue, any_story), "any_story", new_queue)
