"""The lease queue of ex02. What an answer must promise is in exercise.toml."""

from functools import partial
from pathlib import Path
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.staging.oracle import Followed, Oracle
from exercises.staging.queue_driver import DEAD_ALREADY, QueueDriver
from exercises.staging.queue_stories import Kind, walk
from exercises.staging.story_tables import checks

ACTS = {"poll": 7, "complete": 2, "renew": 3, "view": 3, "sweep": 3, "submit": 3}
LEASE = ("token", "attempt", "lease_until", "type", "payload", "worker_id")
VIEW = ("status", "attempts", "run_at", "last_error", "failed_at")
LIMITS = {
    (2, 1_000): {1: 2, 2: 3},
    (3, 0): {3: 2, 4: 3, 5: 4, 6: 4},
    (1, 1_000): {7: 3},
    (5, 2_000): {8: 2, 9: 4, 10: 12},
}
"""By attempts and rest: how many jobs are open at any time, by seed."""


class LeaseQueue(QueueDriver):
    """A `LeaseQueue` of the answer: two attempts, and three seconds of rest."""

    def __init__(self, case: Case, most: int = 2, rest: int = 3_000) -> None:
        super().__init__(case, "LeaseQueue", "LeaseOverError", max_attempts=most, rest_millis=rest)

    def view(self, job_id: str, **wanted: Any) -> None:
        """Look at a job; to die too early breaks more than the promise of one field."""
        try:
            super().view(job_id, **wanted)
        except Broken as broken:
            if broken.got == "status 'DEAD'":
                broken.how = DEAD_ALREADY
            raise


def any_story(case: Case) -> None:
    """Tell calls drawn at random, at and around the ends of leases."""
    for (most, rest), widths in LIMITS.items():
        rules = partial(Oracle, most, rest, rest)

        def follow(case: Case, most: int = most, rest: int = rest) -> Followed:
            return Followed(LeaseQueue(case, most, rest), Oracle(most, rest, rest), view=VIEW, lease=LEASE)

        walk(case, Kind(rules, ACTS, looks=0.4), follow, widths, turns=40)


CHECKS = checks(Path(__file__).parent, LeaseQueue, any_story=any_story)
