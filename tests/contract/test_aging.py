"""Aging: a job moves up one band, from L to N to H, for each `aging_millis` that it has been ready."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import JobQueue, Limits, ManualClock, StrictPriority, WeightedBands
from tests.contract.observations import polled, polled_ids, queue_with_bands

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.fixture
def aging_queue(make_queue: Callable[..., JobQueue], clock: ManualClock):
    """Return a queue that always serves the highest band first, and ages a job by one band each minute."""
    return queue_with_bands(make_queue, clock, WeightedBands("H", aging_millis=60_000))


def next_job(queue: JobQueue):
    """Return the id that the next poll would hand out."""
    return queue.next_up(1)[0]


def test_a_low_job_overtakes_a_normal_one_after_a_minute(aging_queue, clock: ManualClock) -> None:
    """After a minute J1 is in band N too, where aged jobs go first."""
    aging_queue.submit("mail", priority=-1)
    clock.advance_to(59_999)
    aging_queue.submit("mail")
    assert next_job(aging_queue) == "J2"
    clock.advance_to(60_000)
    assert next_job(aging_queue) == "J1"


def test_a_delayed_job_starts_aging_at_its_run_at(aging_queue, clock: ManualClock) -> None:
    aging_queue.submit("mail", run_at_millis=100_000)
    clock.advance_to(159_999)
    aging_queue.submit("mail", priority=1)
    assert next_job(aging_queue) == "J2"
    clock.advance_to(160_000)
    assert next_job(aging_queue) == "J1"


def test_a_job_with_a_past_run_at_starts_aging_at_its_submit(aging_queue, clock: ManualClock) -> None:
    clock.advance_to(50_000)
    aging_queue.submit("mail", run_at_millis=-500_000)
    clock.advance_to(109_999)
    aging_queue.submit("mail", priority=1)
    assert next_job(aging_queue) == "J2"
    clock.advance_to(110_000)
    assert next_job(aging_queue) == "J1"


@pytest.mark.parametrize("how", ["retry", "redrive"])
def test_a_retry_or_a_redrive_restarts_aging(
    make_queue: Callable[..., JobQueue], clock: ManualClock, how
) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands("H", aging_millis=60_000))
    queue.submit("mail")
    clock.advance_to(59_000)
    queue.fail("J1", polled(queue).token, permanent=how == "redrive")
    if how == "redrive":
        queue.redrive("J1", actor="ann", note="", unchanged=True)
    clock.advance_to(118_999)
    queue.submit("mail", priority=1)
    assert next_job(queue) == "J2"
    clock.advance_to(119_000)
    assert next_job(queue) == "J1"


def test_an_aged_job_counts_in_its_new_band_only(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """J1 and J2 have aged into band N, so the slots of band L go to J3 and J4."""
    queue = queue_with_bands(make_queue, clock, WeightedBands("NL", aging_millis=60_000))
    for _ in range(2):
        queue.submit("mail", priority=-1)
    clock.advance_to(60_000)
    for _ in range(2):
        queue.submit("mail", priority=-1)
    assert polled_ids(queue) == ["J1", "J3", "J2", "J4"]


def test_aged_jobs_go_first_within_a_tenant_longest_ready_first(aging_queue, clock: ManualClock) -> None:
    """J1 to J3 have aged into band H. They go before J4 to J6, which have higher priorities."""
    aging_queue.submit("mail", priority=0)
    clock.advance_to(10)
    aging_queue.submit("mail", priority=-1)
    aging_queue.submit("mail", priority=0)
    clock.advance_to(120_010)
    for priority in (9, 5, 9):
        aging_queue.submit("mail", priority=priority)
    assert polled_ids(aging_queue) == ["J1", "J2", "J3", "J4", "J6", "J5"]


def test_aging_keeps_a_stream_of_high_jobs_from_starving_a_low_job(make_queue, clock) -> None:
    """A new high job arrives before each poll. The low job reaches band H after two minutes."""
    served: dict[Any, Any] = {}
    for name, bands in (("strict", StrictPriority()), ("ageing", WeightedBands("H", aging_millis=60_000))):
        queue = queue_with_bands(make_queue, type(clock)(), bands)
        queue.submit("mail", priority=-1)
        served[name] = []
        for instant in range(0, 200_000, 7000):
            queue._time.advance_to(instant)  # type: ignore[attr-defined]
            queue.submit("mail", priority=1)
            lease = polled(queue)
            queue.complete(lease.job_id, lease.token)
            served[name] += [instant] if lease.job_id == "J1" else []
    assert served == {"strict": [], "ageing": [126_000]}


def test_an_aged_job_still_obeys_max_running_per_tenant(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    bands = WeightedBands(aging_millis=60_000)
    queue = queue_with_bands(make_queue, clock, bands, limits=Limits(max_running_per_tenant=1))
    queue.submit("mail", priority=1, tenant="a")
    queue.submit("mail", priority=-1, tenant="a")
    polled(queue, lease_millis=900_000)
    clock.advance_to(120_000)
    queue.submit("mail", priority=-1, tenant="b")
    assert polled_ids(queue) == ["J3"]


def test_an_aged_job_keeps_its_priority_and_why_not_names_both_bands(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands(aging_millis=60_000))
    queue.submit("mail", priority=-1)
    queue.submit("mail", priority=-1)
    clock.advance_to(120_000)
    polled(queue)
    for _ in range(2):
        queue.submit("mail", priority=0)
        queue.submit("mail", priority=1, tenant="aa")
    assert "L, aged to H" in queue.why_not("J2")
    assert queue.view("J2").priority == -1


def test_aging_stops_at_the_highest_band(aging_queue, clock: ManualClock) -> None:
    """J1 starts in band H and can't age. J2 ages into H, where aged jobs go first."""
    aging_queue.submit("mail", priority=1)
    aging_queue.submit("mail", priority=0)
    clock.advance_to(900_000)
    assert polled_ids(aging_queue) == ["J2", "J1"]


def test_without_aging_a_job_stays_in_its_band(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands("H"))
    queue.submit("mail", priority=-1)
    clock.advance_to(10**12)
    queue.submit("mail", priority=1)
    assert polled_ids(queue) == ["J2", "J1"]


@pytest.mark.parametrize(
    ("aging", "error"), [(0, ValueError), (-1, ValueError), (True, TypeError), (0.5, TypeError)]
)
def test_aging_millis_must_be_a_positive_integer(aging, error) -> None:
    with pytest.raises(error, match="aging_millis"):
        WeightedBands(aging_millis=aging)
