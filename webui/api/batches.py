"""The batch routes, which submit, complete or fail many jobs in one transaction.

Each route converts the items to the queue's arguments, calls the queue once with the valid ones, and responds
with a row for every item. One bad item mustn't stop the others, so its exception is passed along as a value. It
can come from the check of its fields (in `fields.py`), from the conversion, or from the queue.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, TypeVar

from flask import Response

from jobqueue import JobQueueError, StaleTokenError, StoreError, Submission
from jobqueue.ids import token_of
from webui.api.calls import Call, json_response
from webui.api.problems import ProblemError, problem_of
from webui.api.producers import submission_of
from webui.api.records import BatchRow, BatchRows, Problem
from webui.api.workers import is_repeated_completion

_Fields = Mapping[str, Any]
"""One item's validated fields, by the names that `table.py` gives them."""

_Arguments = TypeVar("_Arguments")


class _Success(NamedTuple):
    """An item for the queue's `complete_many`, which reads it by position."""

    job_id: str
    token: str
    result: str | None


class _Failure(NamedTuple):
    """An item for the queue's `fail_many`, which reads it by position."""

    job_id: str
    token: str
    error: str | None
    permanent: bool
    retry_after_millis: int | None
    traceback: str | None


def submit(call: Call) -> Response:
    """Submit a batch of jobs. An item whose request key was used before gets the existing job's id."""
    items = _convert_each(call, call.fields["jobs"], _to_submission)
    with call.service.submits.taken():
        outcomes = call.queue.submit_many(_valid(items))
    rows = []
    for outcome in outcomes:
        if isinstance(outcome, Submission):  # the item has a request key
            rows.append(BatchRow(outcome.job_id, outcome.replayed))
        elif isinstance(outcome, str):
            rows.append(BatchRow(job_id=outcome))
        else:
            rows.append(_refused_row(outcome))
    return _respond(items, rows)


def complete(call: Call) -> Response:
    """Complete a batch of jobs. Repeating an identical completion counts as a replay, not as an error."""
    items = _convert_each(call, call.fields["items"], _to_success)
    reports = _valid(items)
    rows = []
    for (job_id, token, result), error in zip(reports, call.queue.complete_many(reports), strict=True):
        if error is None:
            rows.append(BatchRow(job_id))
        elif isinstance(error, StaleTokenError) and is_repeated_completion(call, job_id, token, result):
            rows.append(BatchRow(job_id, replayed=True))
        else:
            rows.append(_refused_row(error))
    return _respond(items, rows)


def fail(call: Call) -> Response:
    """Fail the current attempt of each job in a batch."""
    items = _convert_each(call, call.fields["items"], _to_failure)
    reports = _valid(items)
    rows = [
        BatchRow(report.job_id) if error is None else _refused_row(error)
        for report, error in zip(reports, call.queue.fail_many(reports), strict=True)
    ]
    return _respond(items, rows)


def _to_submission(call: Call, fields: _Fields) -> dict[str, Any]:
    return {**submission_of(call.grant, fields), "request_key": fields["requestKey"]}


def _to_success(call: Call, fields: _Fields) -> _Success:
    job_id = call.covered(fields["jobId"])
    return _Success(job_id, token_of(job_id, fields["generation"]), fields["result"])


def _to_failure(call: Call, fields: _Fields) -> _Failure:
    job_id = call.covered(fields["jobId"])
    return _Failure(
        job_id,
        token=token_of(job_id, fields["generation"]),
        error=fields["error"],
        permanent=fields["permanent"],
        retry_after_millis=fields["retryAfterMillis"],
        traceback=fields["traceback"],
    )


def _convert_each(
    call: Call, items: Iterable[_Fields | ValueError], convert: Callable[[Call, _Fields], _Arguments]
) -> list[_Arguments | Exception]:
    """Convert each batch item to the queue's arguments, or to the exception that rejects the item."""
    converted: list[_Arguments | Exception] = []
    for item in items:
        try:
            converted.append(item if isinstance(item, ValueError) else convert(call, item))
        except StoreError:  # not this item's fault, so the whole request fails
            raise
        except (ProblemError, JobQueueError) as error:
            converted.append(error)
    return converted


def _valid(items: Iterable[_Arguments | Exception]) -> list[_Arguments]:
    return [item for item in items if not isinstance(item, Exception)]


def _respond(items: Sequence[object], rows_of_valid_items: Iterable[BatchRow]) -> Response:
    """Build a response with one row per item, in the request's order.

    The status is 207 if any item was rejected, and otherwise 200.
    """
    remaining = iter(rows_of_valid_items)
    rows = [_refused_row(item) if isinstance(item, Exception) else next(remaining) for item in items]
    return json_response(BatchRows(rows), 200 if all(row.problem is None for row in rows) else 207)


def _refused_row(error: Exception) -> BatchRow:
    """Return a row with the problem details that a single request would get for this error."""
    return BatchRow(job_id=None, problem=Problem(problem_of(error).get_json()))
