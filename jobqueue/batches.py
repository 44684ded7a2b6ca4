"""Validates the items of a batch, for the `_many` calls of `JobQueue` and of the HTTP client.

An item with a wrong value gets a `ValueError` as its result, and the other items go on. A wrong type rejects
the whole batch.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple, TypeVar

from jobqueue.arguments import check_document, check_flag, check_integer, check_string, error_text
from jobqueue.errors import JobQueueError
from jobqueue.submission import JobRequest, job_request

T = TypeVar("T")
Refusal = JobQueueError | ValueError

MAX_PREFETCH_JOBS = 100
"""The maximum number of jobs that a poll prefetches."""
MAX_PREFETCH_LARGE_JOBS = 10
"""The maximum number of prefetched jobs for a poll that also limits the payloads' total size."""


class Report(NamedTuple):
    """A worker's validated report on one job.

    It holds a result, or an error with the other arguments of `fail`.
    """

    job_id: str
    token: str
    text: str | None
    permanent: bool = False
    retry_after_millis: int | None = None
    traceback: str | None = None


def checked(name: str, items: Iterable[Any], read: Callable[[Any], T]) -> list[T | ValueError]:
    """Validate each item with `read`, and return a list of the results.

    An invalid item has its `ValueError` in place of a result.

    Raises:
        TypeError: a value is of a wrong type.
    """
    if isinstance(items, str | Mapping) or not isinstance(items, Iterable):
        raise TypeError(f"{name}: expected a list or another iterable, found {type(items).__name__}")
    results: list[T | ValueError] = []
    for index, item in enumerate(items):
        try:
            results.append(read(item))
        except ValueError as invalid:
            results.append(invalid.with_traceback(None))
        except TypeError as error:
            raise TypeError(f"{name}[{index}]: {error}") from None
    return results


def request_of(job: str | Mapping[str, Any]) -> JobRequest:
    """Validate one item of `submit_many`, a type or a mapping of arguments, and return its `JobRequest`.

    >>> request_of({"type": "mail", "prio": 1})
    Traceback (most recent call last):
    TypeError: 'prio' is not an argument of submit, expected some of type, payload, priority, run_at_millis, \
tenant, deadline_millis, cost, request_key
    """
    if isinstance(job, str):
        return job_request(job)
    if not isinstance(job, Mapping):
        raise TypeError(f"expected a job type, or a dict of submit's arguments, found {type(job).__name__}")
    for name in job:
        if name not in JobRequest._fields:
            raise TypeError(
                f"{name!a:.40} is not an argument of submit, expected some of {', '.join(JobRequest._fields)}"
            )
    # With None for a missing type, the error is the usual one for a wrong `type`.
    return job_request(**{"type": None, **job})


def holder_of(item: tuple[Any, ...]) -> Report:
    """Validate a (job_id, token) item of `renew_many`, and return it as a `Report`."""
    job_id, token = _unpack_item(item)
    return Report(check_string("job_id", job_id), check_string("token", token), None)


def success_of(item: tuple[Any, ...]) -> Report:
    """Validate a (job_id, token, result) item of `complete_many`, and return it as a `Report`."""
    job_id, token, result = _unpack_item(item, "result")
    result = None if result is None else check_document("result", result)
    return Report(check_string("job_id", job_id), check_string("token", token), result)


def failures_of(items: Iterable[tuple[Any, ...]], retry_after_millis: int | None) -> list[Report | ValueError]:
    """Validate the items of `fail_many`.

    `retry_after_millis` is the default for items that have no delay of their own.
    """
    if retry_after_millis is not None:
        retry_after_millis = check_integer("retry_after_millis", retry_after_millis, low=0)
    return checked("items", items, lambda item: failure_of(item, retry_after_millis))


def failure_of(item: tuple[Any, ...], default_millis: int | None = None) -> Report:
    """Validate one item of `fail_many`, and return it as a `Report`."""
    job_id, token, error, permanent, millis, traceback = _unpack_item(
        item, "error", "permanent", "retry_after_millis", "traceback"
    )
    permanent = False if permanent is None else permanent
    check_flag("permanent", permanent)
    job_id = check_string("job_id", job_id)
    token = check_string("token", token)
    traceback = None if traceback is None else error_text(check_string("traceback", traceback))
    millis = default_millis if millis is None else check_integer("retry_after_millis", millis, low=0)
    return Report(job_id, token, error_text(error), permanent, millis, traceback)


def _unpack_item(item: tuple[Any, ...], *more: str) -> Iterable[Any]:
    """Return a batch item's job id, token and optional values, with None for each missing value.

    `more` has the names of the optional values.
    """
    names = "job_id", "token", *more
    if not isinstance(item, tuple | list):
        raise TypeError(f"expected ({', '.join(names)}), found {type(item).__name__}")
    if not 2 <= len(item) <= len(names):  # noqa: PLR2004 - id and token
        most = f" to {len(names)}" if more else ""
        raise TypeError(f"expected 2{most} values ({', '.join(names)}), found {len(item)}")
    return (*item, *[None] * (len(names) - len(item)))
