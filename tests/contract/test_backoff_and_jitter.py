"""Exponential backoff, and the jitter that spreads retries over time."""

from __future__ import annotations

import dataclasses
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import EventLog, Jitter, JobQueue, ManualClock, RetryPolicy
from tests.contract.observations import polled

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.mark.parametrize(
    ("attempt", "millis"),
    [
        (1, 1000),
        (2, 2000),
        (3, 4000),
        (4, 8000),
        (5, 16_000),
        (6, 32_000),
        (7, 60_000),
        (8, 60_000),
        (9, 60_000),
    ],
)
def test_the_backoff_doubles_from_base_to_cap(attempt, millis) -> None:
    assert RetryPolicy(3, 1000, 60_000).backoff_millis(attempt) == millis


@pytest.mark.parametrize("attempt", [62, 63, 64, 65, 66, 1000, 1024, 1075, 100_000, 10**9, 2**53 - 1])
def test_a_huge_attempt_number_gives_the_cap_without_overflow(attempt) -> None:
    assert RetryPolicy(3, 1, 60_000).backoff_millis(attempt) == 60_000
    assert RetryPolicy(3, 1, 2**53 - 1).backoff_millis(attempt) == 2**53 - 1


def test_the_backoff_is_an_exact_integer_even_for_a_huge_base() -> None:
    base = 2**50 + 1
    assert RetryPolicy(3, base, 2**53 - 1).backoff_millis(2) == 2**51 + 2
    assert RetryPolicy(3, base, 2**53 - 1).backoff_millis(3) == 2**52 + 4
    assert RetryPolicy(3, base, 2**53 - 1).backoff_millis(4) == 2**53 - 1
    assert type(RetryPolicy(3, 1000, 60_000).backoff_millis(1)) is int


@pytest.mark.parametrize("attempt", [1, 2, 64, 100_000, 2**53 - 1])
def test_a_base_of_zero_means_no_backoff(attempt) -> None:
    assert RetryPolicy(3, 0, 60_000).backoff_millis(attempt) == 0
    assert RetryPolicy(3, 0, 0).backoff_millis(attempt) == 0


@pytest.mark.parametrize("attempt", [1, 2, 64])
def test_a_base_equal_to_the_cap_gives_a_constant_backoff(attempt) -> None:
    assert RetryPolicy(3, 500, 500).backoff_millis(attempt) == 500


def test_max_attempts_does_not_affect_the_backoff() -> None:
    assert [RetryPolicy(n, 10, 99).backoff_millis(4) for n in (1, 3, 10**6)] == [80, 80, 80]


@pytest.mark.parametrize(
    "values",
    [
        (0, 1, 2),
        (-1, 1, 2),
        (3, -1, 2),
        (3, 0, -1),
        (3, -2, -1),
        (3, 3, 2),
        (3, 1, 0),
        (3, 0, 2**53),
        (2**53, 0, 0),
    ],
)
def test_a_policy_with_a_value_out_of_range_is_refused(values) -> None:
    """A policy needs at least one attempt, 0 <= base <= cap, and no value above 2**53 - 1."""
    with pytest.raises(ValueError, match=r"\d"):
        RetryPolicy(*values)


@pytest.mark.parametrize("value", [2.5, 3.0, True, "3", None, b"3"])
@pytest.mark.parametrize("position", [0, 1, 2])
def test_a_policy_accepts_only_integers(position, value) -> None:
    values = [3, 1, 60_000]
    values[position] = value
    with pytest.raises(TypeError):
        RetryPolicy(*values)


@pytest.mark.parametrize(
    ("attempt", "error"), [(0, ValueError), (-1, ValueError), (1.0, TypeError), (True, TypeError)]
)
def test_backoff_needs_a_positive_attempt_number(attempt, error) -> None:
    with pytest.raises(error):
        RetryPolicy(3, 1000, 60_000).backoff_millis(attempt)


def test_a_policy_is_immutable_and_compares_by_value() -> None:
    policy = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)
    assert policy == RetryPolicy(3, 1000, 60_000)
    assert policy != RetryPolicy(4, 1000, 60_000)
    with pytest.raises(dataclasses.FrozenInstanceError):
        policy.max_attempts = 4  # type: ignore[misc]


KINDS = {"full": Jitter.full, "equal": Jitter.equal, "decorrelated": Jitter.decorrelated}
every_kind = pytest.mark.parametrize("kind", KINDS)


def retry_delays(make_queue: Callable[..., JobQueue], policy, jitter, jobs=1, order=None):
    """Fail every attempt but the last, and return each job's list of retry delays.

    `order` is a sort key for the order in which the jobs fail in each round.
    """
    clock = ManualClock()
    queue = make_queue(clock, policy, jitter=jitter)
    for _ in range(jobs):
        queue.submit("mail")
    delays = {f"J{number}": [] for number in range(1, jobs + 1)}  # type: ignore[var-annotated]
    for attempt in range(1, policy.max_attempts):
        leases = {lease.job_id: lease for lease in queue.poll_many("w", 1000, jobs)}
        for job_id in sorted(leases, key=order or (lambda job_id: int(job_id[1:]))):
            queue.fail(job_id, leases[job_id].token)
            delay = queue.view(job_id).next_run_at - clock.now()
            delays[job_id].append(delay)
        assert len(leases) == jobs, attempt
        clock.advance(policy.max_backoff_millis)
    return list(delays.values())


@pytest.mark.parametrize(
    ("kind", "least"), [("full", lambda _backoff: 0), ("equal", lambda backoff: backoff // 2)]
)
@pytest.mark.one_store("all stores use the same jitter function")
def test_full_and_equal_jitter_cover_exactly_their_ranges(
    make_queue: Callable[..., JobQueue], kind, least
) -> None:
    """Full jitter ranges from 0 to the capped backoff, and equal jitter from half of it. Both ends count."""
    policy = RetryPolicy(5, 3, 12)
    delays = retry_delays(make_queue, policy, KINDS[kind](seed=1), jobs=600)
    for attempt, backoff in enumerate((3, 6, 12, 12)):
        assert {job[attempt] for job in delays} == set(range(least(backoff), backoff + 1))


@pytest.mark.long_over_stores
def test_decorrelated_jitter_grows_from_the_previous_backoff(make_queue: Callable[..., JobQueue]) -> None:
    """Each delay is between the base and three times the previous delay, up to the cap."""
    delays = retry_delays(make_queue, RetryPolicy(6, 10, 100), Jitter.decorrelated(seed=1), jobs=400)
    assert {job[0] for job in delays} == set(range(10, 31))
    for job in delays:
        for before, delay in pairwise(job):
            assert 10 <= delay <= max(10, min(100, 3 * before))
    assert max(max(job) for job in delays) > 90


def test_a_redrive_resets_decorrelated_jitter_to_the_base(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = make_queue(clock, RetryPolicy(2, 10, 10_000), jitter=Jitter.decorrelated(seed=1))
    queue.submit("mail")
    delays = []
    for _ in range(60):
        queue.fail("J1", polled(queue).token)
        delays.append(queue.view("J1").next_run_at - clock.now())
        clock.advance(10_000)
        queue.fail("J1", polled(queue).token)
        queue.retry_dead("J1")
    assert (min(delays) >= 10, max(delays) <= 30, len(set(delays)) > 5) == (True, True, True)


@every_kind
@pytest.mark.one_store("all stores use the same jitter function")
def test_jitter_never_exceeds_the_cap(make_queue: Callable[..., JobQueue], kind) -> None:
    for seed in range(40):
        for job in retry_delays(make_queue, RetryPolicy(12, 1000, 60_000), KINDS[kind](seed), jobs=2):
            assert [delay for delay in job if not 0 <= delay <= 60_000] == []


@every_kind
@pytest.mark.parametrize(("base", "cap"), [(0, 0), (0, 1000)])
def test_a_zero_backoff_stays_zero_with_jitter(make_queue: Callable[..., JobQueue], kind, base, cap) -> None:
    assert retry_delays(make_queue, RetryPolicy(4, base, cap), KINDS[kind](seed=3), jobs=5) == [[0, 0, 0]] * 5


@every_kind
def test_jitter_on_a_backoff_of_one_millisecond_gives_zero_or_one(
    make_queue: Callable[..., JobQueue], kind
) -> None:
    delays = retry_delays(make_queue, RetryPolicy(2, 1, 1), KINDS[kind](seed=2), jobs=50)
    assert {job[0] for job in delays} <= {0, 1}


@every_kind
def test_jitter_does_not_depend_on_the_order_in_which_jobs_fail(
    make_queue: Callable[..., JobQueue], kind
) -> None:
    policy, jitter = RetryPolicy(4, 1000, 60_000), KINDS[kind](seed=5)
    forwards = retry_delays(make_queue, policy, jitter, jobs=20)
    backwards = retry_delays(make_queue, policy, jitter, jobs=20, order=lambda job_id: -int(job_id[1:]))
    assert forwards == backwards


@every_kind
@pytest.mark.one_store("all stores use the same jitter function")
def test_jitter_differs_between_jobs_attempts_and_seeds(make_queue: Callable[..., JobQueue], kind) -> None:
    """Otherwise, jobs that failed together would all be retried together."""
    policy = RetryPolicy(4, 10_000, 60_000)
    delays = retry_delays(make_queue, policy, KINDS[kind](seed=5), jobs=20)
    assert len({job[0] for job in delays}) >= 19
    assert [job for job in delays if len(set(job)) < 3] == []
    assert retry_delays(make_queue, policy, KINDS[kind](seed=6), jobs=20) != delays


@pytest.mark.one_store("all stores use the same jitter function")
def test_full_jitter_is_uniformly_distributed(make_queue: Callable[..., JobQueue]) -> None:
    """Of 4,000 delays from 0 to 9, each value should occur about 400 times."""
    delays = [job[0] for job in retry_delays(make_queue, RetryPolicy(2, 9, 9), Jitter.full(seed=11), jobs=4000)]
    assert sorted(set(delays)) == list(range(10))
    assert all(320 <= delays.count(number) <= 480 for number in range(10))


def test_each_generation_draws_its_own_jitter(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """All three delays follow an attempt number 1 of J1. Only the generation differs."""
    queue = make_queue(clock, RetryPolicy(2, 60_000, 60_000), jitter=Jitter.full(seed=1))
    delays: list[Any] = []
    for releases in (0, 1, 2):
        for _ in range(releases):
            queue.release("J1", polled(queue).token)
        if not delays:
            queue.submit("mail")
        queue.fail("J1", polled(queue).token)
        delays.append(queue.view("J1").next_run_at - clock.now())
        clock.advance(60_000)
        queue.fail("J1", polled(queue).token)
        queue.retry_dead("J1")
    assert len(set(delays)) == 3


@every_kind
def test_a_replayed_queue_draws_the_same_jitter(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog, kind
) -> None:
    queue = make_queue(clock, RetryPolicy(5, 1000, 60_000), jitter=KINDS[kind](seed=4), log=log)
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    clock.advance_to(60_000)
    token = polled(queue).token
    copy = log.replay()
    copy.fail("J1", token)
    queue.fail("J1", token)
    assert copy.view("J1") == queue.view("J1")


@pytest.mark.parametrize(
    ("seed", "error"), [("x", TypeError), (1.5, TypeError), (True, TypeError), (2**53, ValueError)]
)
def test_an_invalid_jitter_seed_is_refused(seed, error) -> None:
    with pytest.raises(error, match="seed"):
        Jitter.full(seed)


@pytest.mark.parametrize("make", [Jitter.full, Jitter.equal, Jitter.decorrelated])
def test_the_default_seed_is_zero(make):
    assert make() == make(seed=0)
