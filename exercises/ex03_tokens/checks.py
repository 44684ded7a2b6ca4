"""Declares ex03's `TokenQueue` for the grader, and its random check. The others are in exercise.toml."""

from functools import partial
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.harness.driver import AnswerClass
from exercises.harness.oracle import Followed, Oracle
from exercises.harness.queues.crowds import Crowd, crowded_walks, removal_walks
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.queues.queue_scripts import Kind, hard_walk, walk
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
    Crowd(6, "complete", seeds=(3, 4)),
    Crowd(6, "fail", seeds=(2, 3, 5)),
    Crowd(6, "submit", seeds=(1,)),
    Crowd(14, "complete", seeds=(3, 6)),
    Crowd(14, "fail", seeds=(5,)),
    Crowd(28, "fail", seeds=(19,)),
)


def any_story(case: Case) -> None:
    """Run random scripts with calls at and around lease expiries, and compare the results with the oracle's."""
    walk(case, KIND, _followed, WIDTHS, calls=40)
    hard_walk(case, KIND, _followed)
    crowded_walks(case, _followed, CROWDS)
    removal_walks(case, _followed, ("complete", "fail"), policy=())


def _followed(case: Case) -> Followed:
    return Followed(QueueDriver(QUEUE, case), new_oracle(), token_is_text=False)


CHECKS = checks(Path(__file__).parent, partial(QueueDriver, QUEUE), any_story)
