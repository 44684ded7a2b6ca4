"""Who may still speak for a job: only the holder of its current lease."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import IllegalStateError, JobQueue, ManualClock, RetryPolicy, StaleTokenError, UnknownJobError
from tests.contract.observations import REPORTS, assert_refused, polled, submit_as

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.over_http

pure_rule = pytest.mark.one_store("`check_token` looks at the job and the text alone, in every store")

RESEMBLING = [
    *("", " ", "x", "1", ":1", "J1", "J1:", "J1-1", "j1:1", "J01:1"),
    *("J1:1x", "J1:1 ", " J1:1", "J1:1\n", "J1:1\0", "J1:1:1", "J1:1.0"),
    *("J1:0", "J1:-1", "J1:2", "J1:01", "J1:+1", "J1:\uff11", "J1:\ud800", "J1:" + "9" * 5000),
]

every_call = pytest.mark.parametrize("call", REPORTS.values(), ids=REPORTS.keys())


def test_no_token_is_ever_repeated(one_try: JobQueue) -> None:
    """Failures, redrives and other jobs in between never bring an old token back."""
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
def test_the_worker_name_is_no_proof(queue: JobQueue, clock: ManualClock, call) -> None:
    """A worker that polls its own job again holds a new token; its old one is as stale as anybody's."""
    queue.submit("mail")
    queue.submit("mail", run_at_millis=10**9)
    old = polled(queue, "a", 1000)
    clock.advance_to(2000)
    polled(queue, "a", 1000)
    assert_refused(queue, call, "J1", old.token, "stale_generation")


@pure_rule
@every_call
def test_only_the_exact_token_works(queue, call) -> None:
    """Whatever merely resembles the token is refused while the job runs, and the lease goes on."""
    queue.submit("mail")
    queue.submit("mail")
    lease = polled(queue)
    for token in RESEMBLING:
        assert_refused(queue, call, "J1", token, "stale_generation")
    assert queue.complete("J1", lease.token) is None


@pure_rule
@every_call
@pytest.mark.parametrize("status", ["PENDING", "SUCCEEDED", "DEAD", "CANCELLED"])
def test_a_made_up_token_is_refused_as_wrong_state(one_try, call, status) -> None:
    """On a job that does not run, a token that was never its own is refused because of the state."""
    submit_as(one_try, status)
    for token in ("J1:7", "J2:1", "junk", ""):
        assert_refused(one_try, call, "J1", token, "wrong_state", submitted=1)


@every_call
@pytest.mark.parametrize("status", ["SUCCEEDED", "DEAD"])
@pytest.mark.not_over_http("over HTTP the exact repeat of a completion is answered once more")
def test_the_token_of_an_ended_attempt_is_refused_as_wrong_state(one_try: JobQueue, call, status: str) -> None:
    """A worker that has reported cannot report again."""
    submit_as(one_try, status)
    assert_refused(one_try, call, "J1", "J1:1", "wrong_state", submitted=1)


@every_call
def test_after_a_failure_the_token_of_a_job_that_waits_for_its_retry_is_over(
    queue: JobQueue, clock: ManualClock, call
) -> None:
    """The reported attempt is over, before and after the retry is due, as long as nobody polls."""
    queue.submit("mail")
    queue.fail("J1", polled(queue).token, "x")
    assert_refused(queue, call, "J1", "J1:1", "wrong_state", submitted=1)
    clock.advance_to(1000)
    assert_refused(queue, call, "J1", "J1:1", "wrong_state", submitted=1)
    polled(queue)
    assert_refused(queue, call, "J1", "J1:1", "stale_generation", submitted=1)


@every_call
def test_after_an_expiry_the_reason_says_so_until_somebody_polls(
    queue: JobQueue, clock: ManualClock, call
) -> None:
    """The holder of the latest lease learns that it was too slow; then, that it has a successor."""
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
def test_an_expired_last_attempt_is_refused_as_expired(one_try: JobQueue, clock: ManualClock, call) -> None:
    """Dead or redriven, the job still knows that its latest lease ran out."""
    one_try.submit("mail")
    polled(one_try, lease_millis=1000)
    clock.advance_to(1000)
    assert_refused(one_try, call, "J1", "J1:1", "lease_expired", submitted=1)
    one_try.retry_dead("J1")
    assert_refused(one_try, call, "J1", "J1:1", "lease_expired", submitted=1)
    one_try.cancel("J1")
    assert_refused(one_try, call, "J1", "J1:1", "lease_expired", submitted=1)


@every_call
@pytest.mark.not_over_http("over HTTP the exact repeat of a completion is answered once more")
def test_an_old_token_stays_stale_when_its_successor_has_finished(
    queue: JobQueue, clock: ManualClock, call
) -> None:
    """After a success the zombie of an earlier attempt learns that there was a later lease."""
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    clock.advance_to(2000)
    queue.complete("J1", polled(queue).token)
    assert_refused(queue, call, "J1", "J1:1", "stale_generation", submitted=1)
    assert_refused(queue, call, "J1", "J1:2", "wrong_state", submitted=1)


@every_call
def test_an_unknown_job_is_unknown_whatever_the_token(queue: JobQueue, call) -> None:
    """The id is looked up before the token is."""
    queue.submit("mail")
    token = polled(queue).token
    with pytest.raises(UnknownJobError):
        call(queue, "J2", token)


@pytest.mark.parametrize("name", REPORTS)
def test_a_refusal_says_what_was_asked_found_and_right(queue: JobQueue, clock: ManualClock, name: str) -> None:
    """The message names the call, the job, the stale token, the current lease, its holder and its end."""
    queue.submit("mail")
    polled(queue, "worker-a", 1000)
    clock.advance_to(2000)
    polled(queue, "worker-b", 28_000)
    with pytest.raises(StaleTokenError) as refusal:
        REPORTS[name](queue, "J1", "J1:1")
    message = str(refusal.value)
    assert [part for part in (name, "J1", "J1:1", "J1:2", "worker-b", "30000") if part not in message] == []


@pytest.mark.parametrize("status", ["PENDING", "SUCCEEDED", "DEAD", "CANCELLED"])
@pytest.mark.not_over_http("over HTTP the exact repeat of a completion is answered once more")
def test_a_refusal_on_a_job_that_does_not_run_names_its_state(one_try: JobQueue, status: str) -> None:
    """The message says in which state the job was found."""
    submit_as(one_try, status)
    with pytest.raises(IllegalStateError, match=status):
        one_try.complete("J1", "J1:1")


def test_a_refused_call_uses_up_no_generation(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    """The next token after any number of refusals is the next number."""
    queue = make_queue(clock, RetryPolicy(3, 0, 0))
    queue.submit("mail")
    lease = polled(queue)
    for call in REPORTS.values():
        with pytest.raises(StaleTokenError):
            call(queue, "J1", "J1:9")  # type: ignore[no-untyped-call]
    queue.fail("J1", lease.token)
    assert polled(queue).generation == 2
