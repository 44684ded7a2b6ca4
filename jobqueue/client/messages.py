"""Converts between a `QueueClient`'s arguments and the HTTP API, where the two differ by more than a name.

The API has a generation in place of a token, limits the size of a request, and reports an error as a JSON
object ("problem"). So these functions build paths, cut long error texts, and turn a problem back into the
exception that the server's queue raised. The server's side of each is in `webui/api/`.

A *generation* counts a job's leases, and a token is the job's id with that count: "J1:4" has the generation 4.
"""

import json
import re
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any
from urllib.parse import quote

from jobqueue import errors
from jobqueue.arguments import (
    LARGEST_INTEGER,
    check_string,
)
from jobqueue.batches import Report
from jobqueue.client.wire import JsonObject, from_wire, reference, snake
from jobqueue.ids import generation_in, token_of
from jobqueue.model import Lease
from jobqueue.submission import Submission
from jobqueue.tokens import token_advice

_NO_GENERATION = LARGEST_INTEGER  # sent for a token that isn't the job's: no lease has this generation
_LARGEST_ERROR = 240_000  # bytes of a request body that errors can take
_LONGEST_ESCAPE = 6  # bytes of one \uXXXX in JSON

_ERROR_OF_STATUS: dict[int, type[Exception]] = {
    HTTPStatus.BAD_REQUEST: TypeError,
    HTTPStatus.UNAUTHORIZED: PermissionError,
    HTTPStatus.FORBIDDEN: PermissionError,
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: ValueError,
    HTTPStatus.UNPROCESSABLE_ENTITY: ValueError,
}
"""The exception for a problem that names none of the queue's own. Any other status is a `StoreError`."""


# -- writing requests ----------------------------------------------------------------------------------------


def failure_fields(report: Report, reports: int) -> dict[str, Any]:
    """Return the JSON fields for one failure, cut to fit a request that carries `reports` failures.

    An older server knows only `error` and `permanent`.
    """
    error = _cut_to_fit(str(report.text), reports)
    fields: dict[str, Any] = {"error": error, "permanent": report.permanent}
    if report.retry_after_millis is not None:
        fields["retryAfterMillis"] = report.retry_after_millis
    # The traceback gets the room that the error leaves, and keeps its end, which says most. One character can
    # take two escapes, if it's outside the Basic Multilingual Plane.
    bytes_left = _LARGEST_ERROR // reports - len(json.dumps(error))
    characters_left = bytes_left // (2 * _LONGEST_ESCAPE)
    if report.traceback is not None and characters_left > 0:
        fields["traceback"] = report.traceback[-characters_left:]
    return fields


def _cut_to_fit(error: str, parts: int) -> str:
    """Return an error's text, cut if its JSON would overflow its share of a request with `parts` errors.

    Reporting a failure must not fail because its text is long.
    """
    room = _LARGEST_ERROR // parts
    if len(json.dumps(error)) <= room:
        return error
    note = f" [cut: {len(error)} characters in total]"
    return error[: max(0, room - len(note)) // _LONGEST_ESCAPE] + note


def generation_of(job_id: str, token: str) -> int:
    """Return the generation in a token; if it isn't this job's token, a number too large to match any.

    >>> generation_of("J1", "J1:4")
    4
    >>> generation_of("J1", "J2:4") == _NO_GENERATION  # another job's token
    True
    >>> generation_of("J1", "J1:04") == _NO_GENERATION  # no queue writes a token like this
    True
    """
    return min(generation_in(token, job_id) or _NO_GENERATION, _NO_GENERATION)


def path_of(job_id: str, place: str, *verb: str) -> str:
    """Return the URL path of a job. `place` is the part before its id, and `verb` has any parts after it.

    Raises:
        UnknownJobError: no URL can hold the id, because proxies and servers decode and normalise paths.

    >>> path_of("J1", "jobs", "cancel")
    '/jobs/J1/cancel'
    """
    if "/" in check_string("job_id", job_id) or job_id in {"", ".", ".."}:
        raise errors.UnknownJobError.of(job_id, None)
    return "/".join(["", place, quote(job_id, safe=""), *verb])


# -- reading answers -----------------------------------------------------------------------------------------


def about_token(refusal: errors.StaleTokenError, job_id: str, token: str) -> None:
    """Change a `StaleTokenError` in place, so that it names the caller's token.

    The server saw only a generation. If that was `_NO_GENERATION`, its message names a token that the caller
    never had, so the first 40 characters of the real one replace it.
    """
    refusal.token = token
    message = str(refusal).replace(token_of(job_id, _NO_GENERATION), ascii(token[:40]))
    refusal.args = (message + token_advice(job_id, token),)


def row_of(row: Mapping[str, Any]) -> Submission | errors.JobQueueError | ValueError:
    """Parse one row of a batch response into a `Submission`, or into the error that refused the item."""
    problem = row["problem"]
    if problem is None:
        return from_wire(Submission, row)
    refusal = refusal_of(int(problem["status"]), problem)
    if isinstance(refusal, errors.StoreError) or not isinstance(refusal, errors.JobQueueError | ValueError):
        raise refusal
    return refusal


def refusal_of(status: int, problem: Mapping[str, Any]) -> Exception:
    """Turn an HTTP error response into the exception that the server's queue raised."""
    message = str(problem.get("detail", ""))
    job_id = str(problem.get("jobId", ""))
    state = {
        "job_id": job_id,
        "operation": str(problem.get("operation", "")),
        "status": str(problem.get("jobStatus", "")),
    }
    match problem.get("error"):
        case "StaleTokenError":
            lost = {"token": str(problem.get("token", "")), "reason": str(problem.get("reason", ""))}
            return errors.StaleTokenError(message, **state, **lost)
        case "RequestKeyConflictError":
            return errors.RequestKeyConflictError(message, **state)
        case "IllegalStateError":
            return errors.IllegalStateError(message, **state)
        case "UnknownJobError":
            return errors.UnknownJobError(message, job_id=job_id)
        case "AdmissionError":
            return errors.AdmissionError(message, retry_after_millis=int(problem.get("retryAfterMillis", 0)))
    field = str(problem.get("field", ""))
    # The message begins with the API's name for the field. Use Python's: `leaseMillis` becomes `lease_millis`.
    message = re.sub(f"^{re.escape(field)}", snake(field), message) if field else message
    return _ERROR_OF_STATUS.get(status, errors.StoreError)(message)


def lease_of(row: Mapping[str, Any]) -> Lease:
    """Build a `Lease` from its JSON object in a response."""
    return from_wire(Lease, JsonObject(row, payload=payload_of(row)))


def payload_of(row: Mapping[str, Any]) -> str:
    """Return the payload as the queue stores it; an external payload is stored as a reference."""
    where = row["payloadRef"]
    return str(row["payload"]) if where is None else reference(where)
