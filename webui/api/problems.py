"""Turns every error into an HTTP status and a JSON "problem details" response (RFC 9457).

The library raises `TypeError` for a wrong type and `ValueError` for a wrong value, with a message that begins
with the argument's name. They become a 400 and a 422:

    ValueError("lease_millis: 0 is too short")
    -> {"title": ..., "status": 422, "detail": "leaseMillis: 0 is too short", "field": "leaseMillis"}
"""

import json
import logging
import re
from http import HTTPStatus
from math import ceil
from typing import Any

from flask import Response, has_request_context, request
from werkzeug.exceptions import HTTPException, NotFound

from jobqueue import (
    AdmissionError,
    IllegalStateError,
    JobQueueError,
    StaleTokenError,
    StoreError,
    UnknownJobError,
)
from jobqueue.errors import PERHAPS_DONE
from webui.api.bodies import UnreadableError
from webui.middleware.failures import describe_http_error, has_own_description

_logger = logging.getLogger(__name__)

API_FIELD_NAMES = {
    "run_at_millis": "runAt",
    "first_run_at_millis": "firstRunAt",
    "deadline_millis": "deadline",
    "request_key": "requestKey",
    "worker_id": "workerId",
    "lease_millis": "leaseMillis",
    "spread_millis": "spreadMillis",
    "types": "capabilities",
    "job_id": "jobId",
}
"""The API's field name for each of the library's parameter names that differs from it."""

_FIELD = re.compile(r"(?P<name>[A-Za-z_]+)(?P<path>(?:[.\[][^:]*)?): ")
"""Matches the field at a message's start. In "jobs[2].cost: ", the name is "jobs", the path "[2].cost"."""

STORE_RETRY_SECONDS = 1


class ProblemError(Exception):
    """An error that the API itself raises, with its HTTP status, its message and the field at fault, if any."""

    def __init__(
        self, status: int, detail: str, field: str | None = None, headers: dict[str, str] | None = None
    ) -> None:
        super().__init__(detail)
        self.status = status
        self.detail = detail
        self.field = field
        self.headers = headers


def build_problem_response(
    status: int, detail: str, headers: dict[str, str] | None = None, **extras: Any
) -> Response:
    """Return an RFC 9457 problem response. Extra fields whose value is None are left out."""
    details = {"title": HTTPStatus(status).phrase, "status": status, "detail": detail, **extras}
    body = json.dumps({name: value for name, value in details.items() if value is not None}, ensure_ascii=True)
    return Response(body, status, headers, mimetype="application/problem+json")


def build_error_response(error: Exception) -> Response:
    """Return the problem response for any exception. An unexpected one is logged and becomes a 500."""
    match error:
        case ProblemError():
            response = build_problem_response(error.status, error.detail, error.headers, field=error.field)
        case UnreadableError():
            response = build_problem_response(400, f"the body {error}")
        case NotFound() if request.path.startswith("/api/v1/api/v1/"):
            response = build_problem_response(
                404, "the client adds /api/v1/ by itself, so pass it the board's URL without that part"
            )
        case NotFound() if not has_own_description(error):  # no route matches
            response = build_problem_response(
                404,
                "the API has no route at this URL; check whether an id or a name in the URL is empty. The "
                "routes are listed at /api/v1/openapi.json.",
            )
        case HTTPException():
            headers = {name: value for name, value in error.get_headers() if name != "Content-Type"}
            response = build_problem_response(error.code or 500, describe_http_error(error).text, headers)
        case JobQueueError():
            response = _handle_queue_error(error)
        case TypeError() | ValueError():
            response = _handle_invalid_field(400 if isinstance(error, TypeError) else 422, str(error))
        case _:
            response = _handle_unexpected_error(error)
    return response


def _handle_unexpected_error(error: Exception) -> Response:
    # The details go only to the log: a stack trace would tell a stranger about the server.
    _logger.error("the API failed", exc_info=error)
    outcome = f"; {PERHAPS_DONE}" if has_request_context() and request.method == "POST" else ""
    return build_problem_response(500, f"internal server error; see the server's log for details{outcome}")


def _handle_queue_error(error: JobQueueError) -> Response:
    """Return the problem response for an error of the queue, with its details, such as the job's id."""
    details: dict[str, Any] = {"error": type(error).__name__, "jobId": getattr(error, "job_id", "") or None}
    match error:
        case UnknownJobError():
            return build_problem_response(404, str(error), **details)
        case IllegalStateError():
            details |= {"operation": error.operation or None, "jobStatus": str(error.status) or None}
            if isinstance(error, StaleTokenError):
                details |= {"reason": error.reason, "token": error.token}
            return build_problem_response(409, str(error), **details)
        case AdmissionError():
            seconds = max(1, ceil(error.retry_after_millis / 1000))
            details["retryAfterMillis"] = error.retry_after_millis
            return build_problem_response(429, str(error), {"Retry-After": str(seconds)}, **details)
        case StoreError():
            return build_problem_response(503, str(error), {"Retry-After": str(STORE_RETRY_SECONDS)}, **details)
    return build_problem_response(409, str(error), **details)


def _handle_invalid_field(status: int, message: str) -> Response:
    """Return the problem response for an invalid value, with the parameter renamed to the API's field name."""
    field = _FIELD.match(message)
    if field is None:
        return build_problem_response(status, message)
    parameter = field["name"]
    name = API_FIELD_NAMES.get(parameter, parameter)
    return build_problem_response(status, name + message.removeprefix(parameter), field=name + field["path"])
