"""Fencing tokens: only the holder of a job's current lease can complete, fail or renew it."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import IllegalStateError, JobQueue, ManualClock, RetryPolicy, StaleTokenError, UnknownJobError
from tests.contract.observations import REPORTS, assert_refused, polled, submit_as

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.over_http

pure_rule = pytest.mark.one_store("`check_token` looks at the job and the text alone, in every store")

NEAR_MISS_TOKENS = [
    *("", " ", "x", "1", ":1", "J1", "J1:", "J1-1", "j1:1", "J01:1"),
    *("J1:1x", "J1:1 ", " J1:1", "J1:1\n", "J1:1\0", "J1:1:1", "J1:1.0"),
    *("J1:0", "J1:-1", "J1:2", "J1:01", "J1:+1", "J1:\uff11", "J1:\ud800", "J1:" + "9" * 5000),
]

every_call = pytest.mark.parametrize("call", REPORTS.values(), ids=REPORTS.keys())


def test_no_token_is_ever_repeated(one_try: JobQueue) -> None:
    tokens = []
    one_try.submit("mail")
    one_try.submit("mail")
    for _ in range(20):
        for lease in (polled(one_try), polled(one_try)):
            tokens.append(lease.token)
            one_try.fail(lease.job_id, lease.token)
            one_try.retry_dead(lease.job_id)
    assert len(set(tokens)) == 40


@every_call
def test_an_old_token_is_stale_even_if_the_same_worker_holds_the_new_lease(
    queue: JobQueue, clock: ManualClock, call
) -> None:
    queue.submit("mail")
    queue.submit("mail", run_at_millis=10**9)
    old = polled(queue, "a", 1000)
    clock.advance_to(2000)
    polled(queue, "a", 1000)
    assert_refused(queue, call, "J1", old.token, "stale_generation")


@pure_rule
@every_call
def test_only_the_exact_token_works(queue, call) -> None:
    queue.submit("mail")
    queue.submit("mail")
    lease = polled(queue)
    for token in NEAR_MISS_TOKENS:
        assert_refused(queue, call, "J1", token, "stale_generation")
    assert queue.complete("J1", lease.token) is None


@pure_rule
@every_call
@pytest.mark.parametrize("status", ["PENDING", "SUCCEEDED", "DEAD", "CANCELLED"])
def test_a_made_up_token_for_a_job_that_is_not_running_is_refused_as_wrong_state(one_try, call, status) -> None:
    submit_as(one_try, status)
    for token in ("J1:7", "J2:1", "junk", ""):
        assert_refused(one_try, call, "J1", token, "wrong_state", submitted=1)


@every_call
@pytest.mark.parametrize("status", ["SUCCEEDED", "DEAD"])
@pytest.mark.not_over_http("over HTTP an exact repeat of a completion succeeds")
def test_the_token_of_an_ended_attempt_is_refused_as_wrong_state(one_try: JobQueue, call, status: str) -> None:
    submit_as(one_try, status)
    assert_refused(one_try, call, "J1", "J1:1", "wrong_state", submitted=1)


@every_call
def test_the_token_of_a_failed_attempt_is_refused_as_wrong_state_until_the_next_poll(
    queue: JobQueue, clock: ManualClock, call
) -> None:
    queue.submit("mail")
    queue.fail("J1", polled(queue).token, "x")
    assert_refused(queue, call, "J1", "J1:1", "wrong_state", submitted=1)
    clock.advance_to(1000)
    assert_refused(queue, call, "J1", "J1:1", "wrong_state", submitted=1)
    polled(queue)
    assert_refused(queue, call, "J1", "J1:1", "stale_generation", submitted=1)


@every_call
def test_an_expired_token_is_refused_as_lease_expired_until_the_next_poll(
    queue: JobQueue, clock: ManualClock, call
) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(5000)
    assert_refused(queue, call, "J1", "J1:1", "lease_expired", submitted=1)
    polled(queue, lease_millis=1000)
    assert_refused(queue, call, "J1", "J1:1", "stale_generation", submitted=1)
    clock.advance_to(6000)
    assert_refused(queue, call, "J1", "J1:1", "stale_generation", submitted=1)
    assert_refused(queue, call, "J1", "J1:2", "lease_expired", submitted=1)


@every_call
def test_an_expired_token_is_still_refused_as_lease_expired_after_a_redrive_or_cancel(
    one_try: JobQueue, clock: ManualClock, call
) -> None:
    one_try.submit("mail")
    polled(one_try, lease_millis=1000)
    clock.advance_to(1000)
    assert_refused(one_try, call, "J1", "J1:1", "lease_expired", submitted=1)
    one_try.retry_dead("J1")
    assert_refused(one_try, call, "J1", "J1:1", "lease_expired", submitted=1)
    one_try.cancel("J1")
    assert_refused(one_try, call, "J1", "J1:1", "lease_expired", submitted=1)


@every_call
@pytest.mark.not_over_http("over HTTP an exact repeat of a completion succeeds")
def test_an_old_token_stays_stale_after_a_later_attempt_succeeds(
    queue: JobQueue, clock: ManualClock, call
) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(2000)
    queue.complete("J1", polled(queue).token)
    assert_refused(queue, call, "J1", "J1:1", "stale_generation", submitted=1)
    assert_refused(queue, call, "J1", "J1:2", "wrong_state", submitted=1)


@every_call
def test_the_job_id_is_checked_before_the_token(queue: JobQueue, call) -> None:
    queue.submit("mail")
    token = polled(queue).token
    with pytest.raises(UnknownJobError):
        call(queue, "J2", token)


@pytest.mark.parametrize("name", REPORTS)
def test_a_stale_token_error_names_the_call_the_token_and_the_current_lease(
    queue: JobQueue, clock: ManualClock, name: str
) -> None:
    queue.submit("mail")
    polled(queue, "worker-a", 1000)
    clock.advance_to(2000)
    polled(queue, "worker-b", 28_000)
    with pytest.raises(StaleTokenError) as refusal:
        REPORTS[name](queue, "J1", "J1:1")
    message = str(refusal.value)
    assert [part for part in (name, "J1", "J1:1", "J1:2", "worker-b", "30000") if part not in message] == []


@pytest.mark.parametrize("status", ["PENDING", "SUCCEEDED", "DEAD", "CANCELLED"])
@pytest.mark.not_over_http("over HTTP an exact repeat of a completion succeeds")
def test_a_refused_report_names_the_state_of_a_job_that_is_not_running(one_try: JobQueue, status: str) -> None:
    submit_as(one_try, status)
    with pytest.raises(IllegalStateError, match=status):
        one_try.complete("J1", "J1:1")


def test_a_refused_call_uses_up_no_generation(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = make_queue(clock, RetryPolicy(3, 0, 0))
    queue.submit("mail")
    lease = polled(queue)
    for call in REPORTS.values():
        with pytest.raises(StaleTokenError):
            call(queue, "J1", "J1:9")  # type: ignore[no-untyped-call]
    queue.fail("J1", lease.token)
    assert polled(queue).generation == 2
