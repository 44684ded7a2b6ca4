"""The overview and `why_not` name what holds ready jobs back."""

import pytest

from jobqueue import DispatchLimit, JobQueue, Limits, RetryBudget, RetryPolicy, StrictPriority, WeightedBands
from tests.databases import opened_places
from tests.live.conftest import Live

HOLDS = {
    "type mail is paused": {},
    "tenant default is at its limit, 2 of 2": {"limits": Limits(max_running_per_tenant=2)},
    "tenant default is at its limit, 0 of 0": {"limits": Limits(max_running_per_tenant=0)},
    "band N is at its limit, 2 of 2": {"limits": Limits(max_running_per_band={"N": 2})},
    "type mail is at its dispatch limit, 2 of 2": {"dispatch_limit": DispatchLimit(4)},
    "the retry budget of type mail is used up": {"retry_budget": RetryBudget()},
}


@pytest.fixture(params=["memory", "sqlite", pytest.param("postgres", marks=pytest.mark.slow)])
def make_queue(request, tmp_path):
    if request.param == "memory":
        yield JobQueue
        return
    for place in opened_places(request.param, tmp_path):
        yield place.open


@pytest.mark.parametrize("scheduler", [StrictPriority(), WeightedBands()], ids=["strict", "fair"])
@pytest.mark.parametrize("hold", HOLDS)
def test_the_limit_or_the_pause_is_named(make_queue, clock, scheduler, hold):
    queue = make_queue(clock, RetryPolicy(9, 0, 0), scheduler=scheduler, **HOLDS[hold])
    queue.submit_many(["mail"] * 7 + [{"type": "mail", "run_at_millis": clock.now() + 1}] * 60)
    queue.fail_many((lease.job_id, lease.token) for lease in queue.poll_many("w", 1000, 7))
    queue.pause("fax" if HOLDS[hold] else "mail")
    queue.poll_many("w", 1000, 7)

    page = Live(queue, clock).page()
    assert queue.why_not("J7").startswith(hold)
    assert f"Held back: {queue.why_not('J7')}." in page
    assert page.count("Held back") == 1
    assert "No job is ready" not in page


def test_a_full_limit_without_ready_jobs_holds_nothing_back(make_queue, clock):
    queue = make_queue(clock, limits=Limits(max_running_per_tenant=1))
    queue.submit("mail")
    queue.poll("w")
    assert "No job is ready" in Live(queue, clock).page()
