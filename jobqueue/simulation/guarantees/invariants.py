"""The queue's guarantees, each as a pure function of the ledger and the next event.

The board's lamps and the tests use the same checkers. They see only what anyone can see, events and job states,
and know nothing of how a queue is built. Each returns what is wrong as a plain sentence.

To add a guarantee, write an `EventCheck` or a `StatusCheck`, and give it a row in `INVARIANTS` at the end.
`checker.py` calls them, and `ledger.py` has what they know of earlier events. A *lamp* is a guarantee's
indicator on the board.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from jobqueue.arguments import MAX_INTEGER
from jobqueue.display.units import seconds
from jobqueue.events import Event, EventKind
from jobqueue.model import JobStatus
from jobqueue.retry import RetryRule
from jobqueue.simulation.guarantees.fairness import bands_get_slots, has_limits, limits_hold, tenants_take_turns
from jobqueue.simulation.guarantees.ledger import ENDINGS, JobRecord, Ledger
from jobqueue.simulation.scenario import Promises
from jobqueue.wording import message

_REPORT_VERBS = {
    EventKind.COMPLETED: "completes",
    EventKind.FAILED: "reports a failure of",
    EventKind.RENEWED: "renews its lease on",
    EventKind.RELEASED: "releases",
}
_ENDING_VERBS = {
    EventKind.COMPLETED: "is completed",
    EventKind.FAILED: "fails",
    EventKind.LEASE_EXPIRED: "expires",
    EventKind.RELEASED: "is released",
}


EventCheck = Callable[[Ledger, Event, Promises], str | None]
"""Checks the next event against the ledger, which doesn't include it yet. None means that nothing is wrong."""
StatusCheck = Callable[[Ledger, int, Mapping[str, str]], str | None]
"""Checks the jobs' statuses, by id, at an instant against the ledger. None means that nothing is wrong."""


@dataclass(frozen=True, slots=True)
class Invariant:
    """One guarantee of the queue, with the functions that check it.

    Args:
        name: its name in tests and in the table of flaws.
        title: the label of its lamp.
        rule: the guarantee in one sentence.
        check_event: judges one event by the events before it.
        check_statuses: judges the states of all jobs at one instant, as any caller sees them.
        applies_to: whether it applies to a queue with these promises.
    """

    name: str
    title: str
    rule: str
    check_event: EventCheck | None = None
    check_statuses: StatusCheck | None = None
    applies_to: Callable[[Promises], bool] = lambda _: True


# -- leases and tokens -----------------------------------------------------------------------------------


def one_worker(ledger: Ledger, event: Event, _: Promises) -> str | None:
    """Return a message if a job is delivered while another lease on it is still valid."""
    job = ledger.job_of(event)
    if (
        event.kind is not EventKind.LEASED
        or job is None
        or not job.has_open_attempt
        or event.at >= job.lease_until
    ):
        return None
    return (
        f"{event.worker_id} gets {job.id} at {seconds(event.at)}, "
        f"but {job.worker} holds it until {seconds(job.lease_until)}"
    )


def current_lease(ledger: Ledger, event: Event, _: Promises) -> str | None:
    """Return a violation message if the queue misjudges a worker's lease.

    That is, it accepts a report without the job's current lease, or rejects a call from that lease's holder.
    """
    job = ledger.job_of(event)
    if job is None:
        return None
    token = event.detail.get("token")
    is_in_time = event.at < job.lease_until

    if event.kind is EventKind.REFUSED:
        is_the_holder = (
            job.status is JobStatus.RUNNING and job.has_open_attempt and token == job.token and is_in_time
        )
        if is_the_holder:
            return (
                f"{job.worker} holds {job.id} until {seconds(job.lease_until)}, but the queue rejects its call"
            )
    elif event.kind in _REPORT_VERBS:
        accepted = f"{event.worker_id} {_REPORT_VERBS[event.kind]} {job.id} with token {token} and is accepted"
        if job.status is not JobStatus.RUNNING:
            template = "{accepted}, but {not_held} {status}"
            return message(template, accepted=accepted, not_held="no worker holds it: it is", status=job.status)
        if token != job.token:
            return f"{accepted}, but the current lease is {job.token}, held by {job.worker}"
        if not is_in_time:
            return f"{accepted} at {seconds(event.at)}, but that lease expired at {seconds(job.lease_until)}"
    return None


def new_tokens(ledger: Ledger, event: Event, _: Promises) -> str | None:
    """Return a message if a token is issued twice, or a job's generation doesn't rise."""
    job = ledger.job_of(event)
    if event.kind is not EventKind.LEASED or job is None:
        return None
    token = event.detail["token"]
    if token in ledger.tokens:
        return f"{event.worker_id} gets {job.id} with token {token}, which was used before"
    if event.generation <= job.generation:
        return f"{job.id}'s generation goes from {job.generation} to {event.generation}, but it must increase"
    return None


def one_ending(ledger: Ledger, event: Event, _: Promises) -> str | None:
    """Return a message if an attempt ends twice, or the next one begins before it has ended."""
    job = ledger.job_of(event)
    if job is None:
        return None
    if event.kind in ENDINGS and not job.has_open_attempt:
        return f"{job.id} {_ENDING_VERBS[event.kind]} at {seconds(event.at)}, but no attempt was running"
    if event.kind is EventKind.LEASED and job.has_open_attempt:
        return f"{job.id} is delivered again, but {job.worker}'s attempt never ended"
    return None


def ends_in_time(ledger: Ledger, event: Event, _: Promises) -> str | None:
    """Return a message if an expiry is recorded at an instant other than the lease's expiry time."""
    job = ledger.job_of(event)
    if event.kind is not EventKind.LEASE_EXPIRED or job is None or event.at == job.lease_until:
        return None
    expired_at, recorded_at = seconds(job.lease_until), seconds(event.at)
    return (
        f"{job.worker}'s lease on {job.id} expired at {expired_at}, "
        f"but the queue recorded the expiry at {recorded_at}"
    )


def none_runs_past_its_end(ledger: Ledger, now: int, statuses: Mapping[str, str]) -> str | None:
    """Return a message if a job still shows as RUNNING after its lease has expired."""
    for job in ledger.jobs.values():
        if statuses.get(job.id) == JobStatus.RUNNING and job.has_open_attempt and now >= job.lease_until:
            template = "{job_id} still shows as {status}, but its lease expired at {expiry}"
            return message(template, job_id=job.id, status=JobStatus.RUNNING, expiry=seconds(job.lease_until))
    return None


def lease_length(ledger: Ledger, event: Event, promises: Promises) -> str | None:
    """Return a message if a lease lasts longer than requested, or a renewal shortens it."""
    job = ledger.job_of(event)
    longest = promises.longest_lease_millis
    if event.kind not in {EventKind.LEASED, EventKind.RENEWED} or job is None:
        return None
    until = event.detail["lease_until"]
    if event.kind is EventKind.RENEWED and until < job.lease_until:
        return f"a renewal shortens the lease on {job.id} from {seconds(job.lease_until)} to {seconds(until)}"
    # A renewal that asks for less than is left keeps the old expiry time, which can be later than requested.
    is_as_before = event.kind is EventKind.RENEWED and until == job.lease_until
    if longest is None or until - event.at <= longest or is_as_before:
        return None
    return (
        f"at {seconds(event.at)} {event.worker_id} gets {job.id} until {seconds(until)}, "
        f"but it asked for a lease of {seconds(longest)}"
    )


# -- attempts and backoff --------------------------------------------------------------------------------


def attempts_count(ledger: Ledger, event: Event, promises: Promises) -> str | None:
    """Return a message if a delivery isn't counted, or a job gets too many or too few attempts."""
    job = ledger.job_of(event)
    if job is None:
        return None
    if event.kind is EventKind.LEASED and event.attempt != job.attempts + 1:
        return f"{job.id} is delivered as attempt {event.attempt}, but it should be attempt {job.attempts + 1}"
    return (
        None
        if promises.policy is None
        else _describe_attempt_limit_error(job, event, promises.policy.max_attempts)
    )


def _describe_attempt_limit_error(job: JobRecord, event: Event, max_attempts: int) -> str | None:
    if event.kind is EventKind.LEASED and event.attempt > max_attempts:
        return f"{job.id} is delivered as attempt {event.attempt} of {max_attempts}"
    if event.kind is EventKind.RETRY_SCHEDULED and job.attempts >= max_attempts:
        return f"{job.id} will be retried after attempt {job.attempts} of {max_attempts}"
    exhausted = event.kind is EventKind.DEAD_LETTERED and event.detail["reason"] == "attempts_exhausted"
    if exhausted and job.attempts < max_attempts:
        return (
            f"{job.id} becomes a dead letter with {max_attempts - job.attempts} of {max_attempts} attempts left"
        )
    return None


def backoff_follows_policy(ledger: Ledger, event: Event, promises: Promises) -> str | None:
    """Return a message if a job backs off for longer or shorter than the policy says."""
    job = ledger.job_of(event)
    if event.kind is not EventKind.RETRY_SCHEDULED or job is None or promises.policy is None:
        return None
    rule = RetryRule(promises.policy, promises.jitter)
    # At least attempt 1: a flawed queue can schedule a retry for a job with no attempt counted.
    expected = rule.delay_millis(job.id, max(1, job.attempts), job.generation, job.last_backoff_millis)
    # The queue caps `run_at` at the largest integer that it can store.
    if event.detail["run_at"] == min(event.at + expected, MAX_INTEGER):
        return None
    actual = seconds(event.detail["run_at"] - event.at)
    return f"{job.id} backs off for {actual} after attempt {job.attempts}; the policy says {seconds(expected)}"


# -- nothing is lost -------------------------------------------------------------------------------------


def nothing_lost(ledger: Ledger, _: int, statuses: Mapping[str, str]) -> str | None:
    """Return a message if a job is missing, or in a different state than its events say."""
    for job in ledger.jobs.values():
        if job.id not in statuses:
            return f"{job.id} was submitted, but the queue no longer has it"
        is_in_an_attempt = job.has_open_attempt and statuses[job.id] == JobStatus.RUNNING
        if statuses[job.id] != job.status and not is_in_an_attempt:
            template = "{job_id} is {status}, but according to its events, it should be {expected}"
            return message(template, job_id=job.id, status=statuses[job.id], expected=job.status)
    expected_count = ledger.submitted - ledger.dropped
    if len(statuses) != expected_count:
        return f"jobs in the queue: {len(statuses)}, expected: {expected_count}"
    return None


INVARIANTS = (
    Invariant(
        "one_worker",
        "One worker at a time",
        "a job never has two valid leases at the same time",
        check_event=one_worker,
    ),
    Invariant(
        "current_lease",
        "Only the current holder can report",
        "the queue accepts a report only with the token of the current lease",
        check_event=current_lease,
    ),
    Invariant(
        "new_tokens",
        "Every delivery gets a new token",
        "a job's generation always increases, even after a retry or a redrive",
        check_event=new_tokens,
    ),
    Invariant(
        "one_ending",
        "Every attempt ends once",
        "an attempt has exactly one outcome: it succeeds, fails, expires or is released",
        check_event=one_ending,
    ),
    Invariant(
        "ends_in_time",
        "Leases expire on time",
        "a lease expires exactly at its expiry time, even if nobody polls until later",
        check_event=ends_in_time,
        check_statuses=none_runs_past_its_end,
    ),
    Invariant(
        "lease_length",
        "No lease is longer than requested",
        "a renewed lease is measured from the renewal, and a renewal never shortens a lease",
        check_event=lease_length,
    ),
    Invariant(
        "attempts_count",
        "Attempts are counted up to the limit",
        "a job becomes a dead letter after the policy's last attempt, and a redrive restarts the count at 1",
        check_event=attempts_count,
    ),
    Invariant(
        "rests",
        "Backoff follows the policy",
        "the backoff doubles after each failure, from the base up to the cap",
        check_event=backoff_follows_policy,
        applies_to=lambda promises: promises.policy is not None,
    ),
    Invariant(
        "nothing_lost",
        "No job is lost",
        "every job that was submitted is still there, unless it was deleted as an old finished job",
        check_statuses=nothing_lost,
    ),
    Invariant(
        "bands_get_slots",
        "Every band gets its slots",
        "a band with ready jobs never waits longer than one cycle",
        check_event=bands_get_slots,
        applies_to=lambda promises: promises.bands is not None,
    ),
    Invariant(
        "tenants_take_turns",
        "Tenants take turns",
        "no tenant gets a second turn while another one is waiting",
        check_event=tenants_take_turns,
        applies_to=lambda promises: promises.bands is not None,
    ),
    Invariant(
        "limits_hold",
        "Limits hold",
        "the number of running jobs never exceeds a limit",
        check_event=limits_hold,
        applies_to=has_limits,
    ),
)
"""All guarantees, in the order of their lamps."""
