"""The scripts with many jobs, for the check "many_jobs" of coding_round and part one.

crowds.py explains a `Crowd`. A policy is the maximum number of attempts, the base of the backoff, and its cap.
"""

from exercises.grader.judging.case import Case
from exercises.harness.queues.coding_round import CodingRound
from exercises.harness.queues.crowds import DENSE, TIED, WIDE, Crowd, Times, crowded_walks
from exercises.harness.queues.removals import removal_walks

MANY_PRIORITIES = range(-12, 13)  # some are negative or have two digits, and so sort differently as text

CROWDS = (
    # Leases.
    Crowd(
        [{"submit": 10}, {"poll": 10}, {"complete": 3, "fail": 3, "wait": 3}],
        policy=(1,),
        seeds=(5,),
        times=WIDE,
    ),
    Crowd([{"poll": 12}, {"poll": 20, "wait": 10, "complete": 3}], policy=(1,), seeds=(13,), times=WIDE),
    # Delayed jobs.
    Crowd([{"submit later": 16, "cancel": 2, "tick": 2}], seeds=(6,), times=TIED, priorities=MANY_PRIORITIES),
    Crowd(
        [{"submit later": 12}, {"submit later": 22, "wait": 10, "cancel": 6}],
        seeds=(18,),
        times=WIDE,
        priorities=MANY_PRIORITIES,
    ),
    # Ready jobs: by priority, and by run_at.
    Crowd(
        [{"submit earlier": 14}, {"submit earlier": 24, "take": 16, "cancel": 6}],
        seeds=(4,),
        priorities=MANY_PRIORITIES,
    ),
    Crowd([{"submit earlier": 14}, {"submit earlier": 20, "take": 14, "cancel": 5}], seeds=(1,)),
    # Retries among delayed jobs.
    Crowd(
        [{"submit": 8}, {"poll": 8}, {"submit later": 8, "poll": 6, "fail": 4, "wait": 4, "tick": 3}],
        policy=(2, 50),
        seeds=(14,),
        times=DENSE,
        priorities=(-1, 0, 1),
    ),
    Crowd(
        [{"submit": 10}, {"poll": 10}, {"submit later": 10}, {"fail": 5, "wait": 10, "cancel": 2}],
        policy=(2, 300),
        seeds=(13,),
        times=Times(grain=100, span=100),
    ),
    Crowd(
        [
            {"submit": 12},
            {"poll": 12},
            {"fail": 8, "poll": 10, "tick": 6, "submit": 4, "submit later": 6, "cancel": 3},
        ],
        policy=(4, 500),
        seeds=(10, 18),
        times=TIED,
    ),
    # Retries and redrives among ready jobs.
    Crowd(
        [{"submit": 18}, {"poll": 8}, {"fail": 6, "poll": 10, "tick": 10, "submit": 4, "retry_dead": 5}],
        policy=(2, 0, 0),
        seeds=(20,),
        times=Times(grain=500, span=8),
        priorities=MANY_PRIORITIES,
    ),
    Crowd(
        [
            {"submit": 14},
            {"take": 14},
            {"fail": 14},
            {"submit later": 4, "submit earlier": 3},
            {"retry_dead": 12, "dead": 3, "submit": 4, "take": 6, "fail": 4, "tick": 2},
        ],
        policy=(1,),
        seeds=(1,),
        times=TIED,
        priorities=(0, 1),
    ),
    # Leases that come and go for long.
    Crowd(
        [{"submit": 14}, {"poll": 14}, {"poll": 20, "wait": 8, "complete": 5, "fail": 12}],
        policy=(9, 0, 0),
        seeds=(3,),
    ),
)


def many_jobs(case: Case) -> None:
    """Require the answer to keep many jobs and leases in order."""
    removal_walks(case, CodingRound, ("complete", "fail", "cancel"), policy=(1,))
    crowded_walks(case, CodingRound, CROWDS)
