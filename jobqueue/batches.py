"""Batches: many submits, polls or reports in one transaction, as if made one by one at one instant.

Each is a function that the queue has as a method, built from the same steps as everything else. A refused
item is a row with its error, and the others go on. If the store fails, nothing of the batch is kept.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from math import inf
from typing import Any, NamedTuple, TypeVar

from jobqueue.arguments import check_flag, check_integer, check_name, check_string, check_text, error_text
from jobqueue.errors import REFUSALS, JobQueueError, StoreError
from jobqueue.events import EventKind
from jobqueue.operator import accept_once
from jobqueue.steps import Steps
from jobqueue.store import Access, access_of_poll, access_of_submits
from jobqueue.submission import JobRequest, Submission, job_request
from jobqueue.views import Lease, lease_of

T = TypeVar("T")
R = TypeVar("R")
Refusal = JobQueueError | ValueError

MOST_AT_ONCE, MOST_LARGE_AT_ONCE = 100, 10
"""So many jobs a store reads at once for a poll; of large ones all but the first may be read in vain."""


class Report(NamedTuple):
    """What a worker says of one job, checked: a result or an error, and whether the failure is permanent."""

    job_id: str
    token: str
    text: str | None
    permanent: bool = False


def submit_many(queue: Steps, jobs: Iterable[str | Mapping[str, Any]]) -> list[str | Submission | Refusal]:
    """Submit jobs in order.

    Args:
        queue: the queue.
        jobs: each a mapping of the arguments of `submit` by name, such as `{"type": "mail", "priority": 1}`,
            or only a type. With a `request_key` it is a `submit_once`.

    Returns:
        For each job its id (with a request key a `Submission`), or the error that refused it.

    Raises:
        TypeError: an argument is of a wrong type, or unknown; no job is submitted.
    """
    return submit_each(queue, checked("jobs", jobs, request_of))


def submit_each(queue: Steps, requests: list[JobRequest | ValueError]) -> list[str | Submission | Refusal]:
    """Submit jobs whose arguments have been checked."""

    def submit(asked: JobRequest, now: int) -> str | Submission:
        return queue._accept(asked, now) if asked.request_key is None else accept_once(queue, asked, now)

    access = access_of_submits(*(asked for asked in requests if isinstance(asked, JobRequest)))
    return _each(queue, access, requests, submit)


def poll_many(
    queue: Steps,
    worker_id: str,
    lease_millis: int,
    limit: int,
    *,
    types: Iterable[str] | None = None,
    tenants: Iterable[str] | None = None,
    enough_characters: int | None = None,
) -> list[Lease]:
    """Poll up to `limit` times at one instant; each poll sees what the ones before took.

    With `enough_characters` it stops once payloads and checkpoints together have so many; the last job can be
    of any length.
    """
    worker_id = check_name("worker_id", worker_id)
    lease_millis = check_integer("lease_millis", lease_millis, low=1)
    limit = check_integer("limit", limit, low=1)
    leases: list[Lease] = []
    room = inf if enough_characters is None else enough_characters
    at_once = MOST_AT_ONCE if enough_characters is None else MOST_LARGE_AT_ONCE
    access = access_of_poll(types, tenants)._replace(most=min(limit, at_once))
    with queue._store.transaction(access):
        poll = partial(queue._hand_out, worker_id, lease_millis, access, queue._expire_due())
        while room > 0 and len(leases) < limit and (lease := poll()):
            leases.append(lease)
            room -= len(lease.payload) + len(lease.checkpoint or "")
    return leases


def complete_many(queue: Steps, items: Iterable[tuple[Any, ...]]) -> list[Refusal | None]:
    """Report successes in order.

    Args:
        queue: the queue.
        items: each `(job_id, token)` or `(job_id, token, result)`, as for `complete`.

    Returns:
        For each item None, or the error that refused it.

    Raises:
        TypeError: an argument is of a wrong type; nothing is reported.
    """
    return complete_each(queue, checked("items", items, success_of))


def complete_each(queue: Steps, reports: list[Report | ValueError]) -> list[Refusal | None]:
    """Report successes whose arguments have been checked."""

    def complete(report: Report, now: int) -> None:
        job = queue._held(report.job_id, report.token, "complete")
        changes = queue._lifecycle.completed(job, now, report.text)
        queue._put(job, changes, now, EventKind.COMPLETED, token=report.token)

    return _report_each(queue, reports, complete, "complete")


def fail_many(queue: Steps, items: Iterable[tuple[Any, ...]]) -> list[Refusal | None]:
    """Report failures in order.

    Args:
        queue: the queue.
        items: each `(job_id, token)`, `(job_id, token, error)` or `(job_id, token, error, permanent)`, as for
            `fail`.

    Returns:
        For each item None, or the error that refused it.

    Raises:
        TypeError: an argument is of a wrong type; nothing is reported.
    """

    def fail(report: Report, now: int) -> None:
        job = queue._held(report.job_id, report.token, "fail")
        changes = queue._lifecycle.failed(job, now, report.text or "", permanent=report.permanent)
        queue._put(job, changes, now, token=report.token)

    return _report_each(queue, checked("items", items, failure_of), fail, "fail")


def renew_many(queue: Steps, items: Iterable[tuple[Any, ...]], lease_millis: int) -> list[Lease | Refusal]:
    """Extend leases in order, each to `lease_millis` from now if that is later than it ends anyway.

    Args:
        queue: the queue.
        items: each `(job_id, token)`.
        lease_millis: for all of them.

    Returns:
        For each item its lease, or the error that refused it.

    Raises:
        TypeError: an argument is of a wrong type; nothing is renewed.
    """
    lease_millis = check_integer("lease_millis", lease_millis, low=1)

    def renew(report: Report, now: int) -> Lease:
        job = queue._held(report.job_id, report.token, "renew")
        longer = queue._lifecycle.renewed(job, now, lease_millis, None)
        return lease_of(queue._put(job, longer, now, EventKind.RENEWED, token=report.token))

    return _report_each(queue, checked("items", items, holder_of), renew, "renew")


# -- each item -------------------------------------------------------------------------------------------------


def _report_each(
    queue: Steps, reports: list[Report | ValueError], act: Callable[[Report, int], R], operation: str
) -> list[R | Refusal]:
    job_ids = {report.job_id for report in reports if isinstance(report, Report)}
    return _each(queue, Access(job_ids=job_ids, operation=operation), reports, act)


def _each(
    queue: Steps, access: Access, items: list[T | ValueError], act: Callable[[T, int], R]
) -> list[R | Refusal]:
    """Act on each item at one instant; what refuses an item is its row."""
    if not items:
        return []
    with queue._store.transaction(access):
        now = queue._expire_due()
        return [item if isinstance(item, ValueError) else _outcome(queue, item, act, now) for item in items]


def _outcome(queue: Steps, item: T, act: Callable[[T, int], R], now: int) -> R | Refusal:
    """Return what a call returned or what refused it: no rule or check refuses after something was written."""
    try:
        return act(item, now)
    except StoreError:
        raise  # it undoes the whole batch
    except (JobQueueError, ValueError) as refusal:
        if isinstance(refusal, REFUSALS):
            queue._recorder.refused(refusal, now)
        return refusal.with_traceback(None)  # a value, which should keep nothing else alive


def checked(name: str, items: Iterable[Any], read: Callable[[Any], T]) -> list[T | ValueError]:
    """Return each item with its arguments checked, or the error of a value that is wrong.

    Raises:
        TypeError: a value is of a wrong type.
    """
    if isinstance(items, str | Mapping) or not isinstance(items, Iterable):
        raise TypeError(f"{name}: expected several, such as a list, found {type(items).__name__}")
    checked: list[T | ValueError] = []
    for place, item in enumerate(items):
        try:
            checked.append(read(item))
        except ValueError as refusal:
            checked.append(refusal.with_traceback(None))
        except TypeError as error:
            raise TypeError(f"{name}[{place}]: {error}") from None
    return checked


def request_of(job: str | Mapping[str, Any]) -> JobRequest:
    """Return the request of a submit.

    >>> request_of({"type": "mail", "prio": 1})
    Traceback (most recent call last):
    TypeError: 'prio' is not an argument of submit, expected some of type, payload, priority, run_at_millis, \
tenant, deadline_millis, cost, request_key
    """
    if isinstance(job, str):
        return job_request(job)
    if not isinstance(job, Mapping):
        raise TypeError(f"expected a type, or the arguments of submit by name, found {type(job).__name__}")
    for name in job:
        if name not in JobRequest._fields:
            raise TypeError(
                f"{name!a:.40} is not an argument of submit, expected some of {', '.join(JobRequest._fields)}"
            )
    return job_request(**{"type": None, **job})


def holder_of(item: tuple[Any, ...]) -> Report:
    """Return who a lease is held by."""
    job_id, token = _parts(item)
    return Report(check_string("job_id", job_id), check_string("token", token), None)


def success_of(item: tuple[Any, ...]) -> Report:
    """Return the report of a success."""
    job_id, token, result = _parts(item, "result")
    result = None if result is None else check_text("result", result)
    return Report(check_string("job_id", job_id), check_string("token", token), result)


def failure_of(item: tuple[Any, ...]) -> Report:
    """Return the report of a failure."""
    job_id, token, error, permanent = _parts(item, "error", "permanent")
    permanent = False if permanent is None else permanent
    check_flag("permanent", permanent)
    return Report(check_string("job_id", job_id), check_string("token", token), error_text(error), permanent)


def _parts(item: tuple[Any, ...], *more: str) -> Iterable[Any]:
    """Return job id, token and what may follow them; None for what was left out."""
    names = "job_id", "token", *more
    if not isinstance(item, tuple | list):
        raise TypeError(f"expected ({', '.join(names)}), found {type(item).__name__}")
    if not 2 <= len(item) <= len(names):  # noqa: PLR2004 - id and token
        most = f" to {len(names)}" if more else ""
        raise TypeError(f"expected 2{most} values ({', '.join(names)}), found {len(item)}")
    return (*item, *[None] * (len(names) - len(item)))
