"""A race on ex06's queue is right only if one call at a time could give each of its results."""

import pytest

from exercises.grader.races.race_test import Got, RaceTest, Seen
from exercises.grader.wire import Record
from exercises.harness.queues.race_tests import NO_ORDER, complete, complete_with, judge, poll, submit

pytestmark = pytest.mark.slow

LEASE = Record("Lease", {"job_id": "J1", "token": "J1:1", "attempt": 1, "worker_id": "W"})
ACCEPTED = Got("value")
REFUSED = Got("raised", error="StaleTokenError", ancestors=("StaleTokenError",))


@pytest.mark.parametrize(
    ("holder", "stranger", "how"),
    [(ACCEPTED, REFUSED, None), (REFUSED, REFUSED, NO_ORDER), (ACCEPTED, ACCEPTED, NO_ORDER)],
    ids=["right", "holder refused", "stranger accepted"],
)
def test_the_holders_report_must_be_accepted_and_a_strangers_refused(holder, stranger, how):
    threads = {"A": (complete("before", 1),), "B": (complete_with("J1", "please"),)}
    race = RaceTest("SharedQueue", threads, before=(submit(), poll("W")))
    results = {"before": (Got("value", "J1"), Got("value", LEASE)), "A": (holder,), "B": (stranger,)}
    wrong = judge(race, Seen(order="AB", switches=(), calls=results, end=None))
    assert (wrong and wrong.how) == how
