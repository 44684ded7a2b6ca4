"""A number within the limits gets the same answer from every store, also where 32 bits can't hold it."""

from itertools import product

import pytest

from jobqueue import DeficitRoundRobin, DispatchLimit, JobQueue, Limits, RetryBudget, RetryPolicy, WeightedBands
from jobqueue.arguments import MAX_INTEGER
from tests.contract.observations import outcome


def answers(queue, large):
    """Return the answers of every call that takes a number."""
    who = {"actor": "ann", "note": ""}
    calls = [
        lambda: queue.submit_many(["mail"] * 4),
        lambda: queue.submit("mail", priority=large),
        lambda: queue.submit("mail", priority=-large, run_at_millis=-large, deadline_millis=large),
        lambda: queue.submit_once("key", "mail", run_at_millis=large),
        lambda: (queue.next_up(large), queue.waiting_until(large), queue.why_not("J4")),
        lambda: queue.list_jobs(after=f"J{large}"),
        lambda: queue.list_jobs(q=f"J{large}"),
        lambda: queue.poll("w", large),
        lambda: queue.poll_many("w", large, large, types=["mail"], enough_characters=large),
        lambda: queue.poll_many("w", large, large, tenants=["default"]),
        lambda: queue.renew("J1", "J1:1", large),
        lambda: queue.complete("J1", f"J1:{large}"),
        lambda: queue.complete(f"J{large}", f"J{large}:1"),
        lambda: queue.complete("J1", "J1:1"),
        lambda: queue.fail("J2", "J2:1", retry_after_millis=large),
        lambda: queue.fail_many([("J3", "J3:1", "boom", True), ("J4", "J4:1", "boom", True)]),
        lambda: queue.redrive("J3", **who, deadline_millis=large, unchanged=True),
        lambda: queue.redrive_many(["J4", f"J{large}"], **who, spread_millis=large),
        lambda: queue.prune(keep=large, dead=True),
        queue.list_jobs,
    ]
    return [repr(outcome(call)) for call in calls]


def options_with(large):
    return {
        "defaults": {},
        "fair": {"scheduler": WeightedBands(aging_millis=large), "max_run_millis": large},
        "limits": {
            "scheduler": WeightedBands(tenants=DeficitRoundRobin(large)),
            "limits": Limits(large, large, large, {"N": large}),
            "retry_budget": RetryBudget(floor=large),
            "dispatch_limit": DispatchLimit(large),
            "keep_finished": large,
            "key_life_millis": large,
        },
    }


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("large", "name"), list(product([2**31, MAX_INTEGER], options_with(1))))
def test_a_large_number_gets_the_answer_of_the_queue_in_memory(place, clock, large, name):
    policy, options = RetryPolicy(large, large, large), options_with(large)[name]
    expected = answers(JobQueue(clock, policy, **options), large)
    assert answers(place.open(clock, policy, **options), large) == expected
