"""The batch routes: submit, complete or fail many jobs in one transaction, with one result row for each.

Each route has two inner functions, which `_answer` calls. The first turns one item into the queue's arguments.
The second calls the queue once with all valid items, and yields a row or a refusal for each. A refusal is an
exception that is passed along as a value, so that one bad item doesn't stop the others.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from flask import Response

from jobqueue import JobQueueError, StaleTokenError, StoreError, Submission
from jobqueue.ids import token_of
from webui.api.calls import Call, answer
from webui.api.problems import ProblemError, problem_of
from webui.api.producers import submission_of
from webui.api.records import BatchRow, BatchRows, Problem
from webui.api.workers import was_completed_so

Asked = Mapping[str, Any]
"""One item's validated fields, by the names that `table.py` gives them."""


def submit(call: Call) -> Response:
    """Submit a batch of jobs. An item whose request key was used before gets the existing job's id."""

    def submission(asked: Asked) -> dict[str, Any]:
        return {**submission_of(call.grant, asked), "request_key": asked["requestKey"]}

    def submitted(submissions: list[dict[str, Any]]) -> Iterator[BatchRow | Exception]:
        for done in call.queue.submit_many(submissions):
            if isinstance(done, Submission):  # the item has a request key; without one, `done` is the job's id
                yield BatchRow(done.job_id, done.replayed)
            elif isinstance(done, str):
                yield BatchRow(done)
            else:
                yield done

    return _answer(call.asked["jobs"], submission, submitted)


def complete(call: Call) -> Response:
    """Complete a batch of jobs. Repeating an identical completion counts as a replay, not as an error."""

    def report(asked: Asked) -> tuple[Any, ...]:
        return (*_id_and_token(call, asked), asked["result"])

    def completed(reports: list[tuple[Any, ...]]) -> Iterator[BatchRow | Exception]:
        for (job_id, token, result), refusal in zip(reports, call.queue.complete_many(reports), strict=True):
            if refusal is None:
                yield BatchRow(job_id)
            elif isinstance(refusal, StaleTokenError) and was_completed_so(call, job_id, token, result):
                yield BatchRow(job_id, replayed=True)
            else:
                yield refusal

    return _answer(call.asked["items"], report, completed)


def fail(call: Call) -> Response:
    """Fail the current attempt of each job in a batch."""

    def failed(reports: list[tuple[Any, ...]]) -> Iterator[BatchRow | Exception]:
        for (job_id, *_), refusal in zip(reports, call.queue.fail_many(reports), strict=True):
            yield BatchRow(job_id) if refusal is None else refusal

    def report(asked: Asked) -> tuple[Any, ...]:
        return (
            *_id_and_token(call, asked),
            asked["error"],
            asked["permanent"],
            asked["retryAfterMillis"],
            asked["traceback"],
        )

    return _answer(call.asked["items"], report, failed)


def _id_and_token(call: Call, asked: Asked) -> tuple[str, str]:
    """Return an item's job id and lease token, after checking that the caller can access the job."""
    job_id = call.covered(asked["jobId"])
    return job_id, token_of(job_id, asked["generation"])


def _answer(
    items: Iterable[Asked | ValueError],
    prepare: Callable[[Asked], Any],
    act: Callable[[list[Any]], Iterable[BatchRow | Exception]],
) -> Response:
    """Prepare each item, pass the valid ones to `act` in one call, and respond with a row for each item.

    The status is 207 if any item was refused, else 200.
    """
    prepared = [_prepared(prepare, item) for item in items]
    results = iter(act([item for item in prepared if not isinstance(item, Exception)]))

    rows = []
    for item in prepared:
        # The results are in the order of the valid items.
        outcome = item if isinstance(item, Exception) else next(results)
        if isinstance(outcome, Exception):
            outcome = BatchRow(None, problem=_problem_details(outcome))
        rows.append(outcome)
    return answer(BatchRows(rows), 200 if all(row.problem is None for row in rows) else 207)


def _prepared(prepare: Callable[[Asked], Any], item: Asked | ValueError) -> Any:
    """Return the queue's arguments for a batch item, or the exception that refuses the item."""
    try:
        return item if isinstance(item, ValueError) else prepare(item)
    except StoreError:  # not this item's fault, so the whole request fails
        raise
    except (ProblemError, JobQueueError) as refusal:
        return refusal


def _problem_details(refusal: Exception) -> Problem:
    """Return the problem details that this error would get as the response to a single request."""
    return Problem(problem_of(refusal).get_json())
