"""Weighted bands (priority classes): high, normal and low jobs share the hand-outs.

Each hand-out takes the next slot of a cycle, by default HHHNNL. A slot whose band has no work is skipped.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import JobQueue, Limits, ManualClock, WeightedBands
from tests.contract.observations import (
    PRIORITIES,
    bands_served,
    fill_bands,
    polled,
    polled_ids,
    queue_with_bands,
)

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.mark.parametrize(("priority", "first"), [(1, "H"), (9, "H"), (0, "N"), (-1, "L"), (-9, "L")])
def test_the_sign_of_the_priority_decides_the_band(
    make_queue: Callable[..., JobQueue], clock: ManualClock, priority, first
) -> None:
    """The cycle starts with the band that J2 should be in, so J2 goes before J1."""
    other = {"H": -1, "N": 1, "L": 1}[first]
    queue = queue_with_bands(make_queue, clock, WeightedBands(first + "HNL".replace(first, "")))
    queue.submit("mail", priority=other)
    queue.submit("mail", priority=priority)
    assert polled_ids(queue) == ["J2", "J1"]


def test_a_band_orders_jobs_by_priority_then_run_at_then_submission(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    clock.advance_to(100)
    for priority, run_at in ((1, 50), (5, 90), (5, 80), (1, 50)):
        queue.submit("mail", priority=priority, run_at_millis=run_at)
    assert polled_ids(queue) == ["J3", "J2", "J1", "J4"]


@pytest.mark.parametrize("cycle", ["HN", "HL"])
def test_bands_of_equal_weight_never_differ_by_more_than_one_hand_out(make_queue, clock, cycle) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands.from_weights(**dict.fromkeys(cycle, 5)))  # type: ignore[arg-type]
    fill_bands(queue, **dict.fromkeys(cycle, 10))
    served = bands_served(queue, 20)
    differences = {abs(served[:n].count(cycle[0]) - served[:n].count(cycle[1])) for n in range(21)}
    assert (len(served), differences) == (20, {0, 1})


def test_a_band_without_a_slot_is_served_only_when_the_others_are_empty(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Serving it doesn't advance the cycle."""
    queue = queue_with_bands(make_queue, clock, WeightedBands("NNH"))
    fill_bands(queue, L=3, N=1, H=1)
    assert bands_served(queue, 3) == "NHL"
    fill_bands(queue, N=3, H=1)
    assert bands_served(queue, 6) == "NNHNLL"


def test_of_two_bands_without_a_slot_the_higher_goes_first(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands("N"))
    fill_bands(queue, L=2, H=2)
    assert bands_served(queue, 4) == "HHLL"


@pytest.mark.parametrize(
    ("cycle", "error"),
    [
        ("", ValueError),
        ("HXN", ValueError),
        ("hn", ValueError),
        ("H N", ValueError),
        (None, TypeError),
        (3, TypeError),
    ],
)
def test_an_invalid_cycle_is_refused(cycle, error) -> None:
    with pytest.raises(error, match="cycle"):
        WeightedBands(cycle)


@pytest.mark.parametrize(
    ("weights", "error"),
    [
        ({"H": -1, "N": 3}, ValueError),
        ({}, ValueError),
        ({"H": 0}, ValueError),
        ({"X": 1}, ValueError),
        ({"H": 1.5}, TypeError),
        ({"H": True}, TypeError),
    ],
)
def test_invalid_weights_are_refused(weights, error) -> None:
    with pytest.raises(error):
        WeightedBands.from_weights(**weights)


def test_queues_that_share_a_scheduler_keep_separate_cycle_positions(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    bands = WeightedBands()
    first, second = (queue_with_bands(make_queue, clock, bands) for _ in range(2))
    for queue in (first, second):
        fill_bands(queue, H=6, N=6, L=6)
    assert (bands_served(first, 4), bands_served(second, 6), bands_served(first, 2)) == ("HHHN", "HHHNNL", "NL")


def test_a_retry_stays_in_its_band(make_queue, clock) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands("HL"))
    fill_bands(queue, H=1, L=2)
    lease = queue.poll("w", 1000)
    queue.fail(lease.job_id, lease.token)  # type: ignore[union-attr]
    assert bands_served(queue, 3) == "LHL"


@pytest.mark.parametrize("before", range(6))
def test_an_empty_poll_does_not_move_the_cycle(
    make_queue: Callable[..., JobQueue], clock: ManualClock, before
) -> None:
    queue = queue_with_bands(make_queue, clock)
    for band in "HHHNNL"[:before]:
        queue.submit("mail", priority=PRIORITIES[band])
    assert len(bands_served(queue, before)) == before
    for _ in range(5):
        assert queue.poll("w", 1000) is None
    fill_bands(queue, H=9, N=9, L=9)
    assert bands_served(queue, 6) == ("HHHNNL" * 2)[before : before + 6]


def test_a_band_gets_no_extra_slots_for_the_time_it_was_empty(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock)
    fill_bands(queue, N=20, L=20)
    assert bands_served(queue, 4) == "NNLN"
    fill_bands(queue, H=20)
    assert bands_served(queue, 8) == "NLHHHNNL"


@pytest.mark.parametrize("reason", ["delayed", "paused", "at its limit", "of another type", "running"])
def test_a_band_without_an_eligible_job_is_skipped(
    make_queue: Callable[..., JobQueue], clock: ManualClock, reason
) -> None:
    limits = Limits(max_running_per_band={"H": 0}) if reason == "at its limit" else None
    queue = queue_with_bands(make_queue, clock, limits=limits)
    for _ in range(1 if reason == "running" else 5):
        queue.submit("fax", priority=1, run_at_millis=9000 if reason == "delayed" else None)
    fill_bands(queue, N=9, L=9)
    if reason == "paused":
        queue.pause("fax")
    if reason == "running":
        assert polled(queue).job_id == "J1"
    types = ["mail"] if reason == "of another type" else None
    assert bands_served(queue, 6, types=types) == "NNLNNL"
