"""Hooks requests, so that each `Session.send` is a step.

The `responses` mock still works, because `send` calls it.
"""

import errno
import io
import os
from collections.abc import Callable
from http import HTTPStatus
from http.client import IncompleteRead, RemoteDisconnected
from typing import Any
from urllib.parse import urlsplit

import requests
from requests.hooks import dispatch_hook
from urllib3 import exceptions as causes
from urllib3.connectionpool import ConnectionPool

from jobqueue.testing.auto.libraries import http
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.fault_errors import FaultErrors


def install(hooks: Hooks) -> None:
    """Hook `Session.send` of the requests library."""
    hooks.errors["requests"] = _build_fault_errors(
        requests.Request("GET", http.UNKNOWN_URL).prepare(), reads_body=True
    )
    hooks.wrap(requests.Session, "send", _intercept_send)


def _intercept_send(
    testbed: Testbed, real: Callable[..., Any], session: Any, request: Any, **options: Any
) -> Any:
    """Replace `Session.send`, to run the request as a step.

    `real` is the original method.
    """
    reads_body = request.method != "HEAD" and not options.get("stream", session.stream)
    with http.request(
        testbed,
        request.method,
        request.url,
        request.headers,
        request.body,
        errors=_build_fault_errors(request, reads_body=reads_body),
        retries_503=_is_retried_after_503(session, request),
    ) as exchange:
        response = (
            _build_503_response(request, options) if exchange.gets_503 else real(session, request, **options)
        )
        exchange.replied(response)
    return response


def _build_fault_errors(request: Any, *, reads_body: bool) -> FaultErrors:
    """Return the exceptions that injected faults raise for a request.

    Each exception wraps a urllib3 error, from which a job can tell how far the request got.
    """
    pool: Any = ConnectionPool(urlsplit(request.url).hostname or "localhost")  # only for error messages

    def build_max_retry_error(reason: Exception) -> Exception:
        return causes.MaxRetryError(pool, request.path_url, reason)

    refusal = ConnectionRefusedError(errno.ECONNREFUSED, os.strerror(errno.ECONNREFUSED))
    refused = causes.NewConnectionError(pool, f"Failed to establish a new connection: {refusal}")
    refused.__cause__ = refusal
    connect_timeout = causes.ConnectTimeoutError(pool, "Connection timed out.")
    read_timeout = causes.ReadTimeoutError(pool, request.path_url, "Read timed out.")
    aborted = causes.ProtocolError("Connection aborted.", RemoteDisconnected("Remote end closed connection"))
    truncated = causes.ProtocolError("Connection broken: IncompleteRead", IncompleteRead(b""))

    timeout = requests.ReadTimeout(read_timeout, request=request)
    return FaultErrors(
        on_error=requests.ConnectionError(build_max_retry_error(refused), request=request),
        on_lost_reply=timeout,
        before=(requests.ConnectTimeout(build_max_retry_error(connect_timeout), request=request),),
        after=(requests.exceptions.ChunkedEncodingError(truncated),)
        if reads_body
        else (),  # it has no `request`
        either_way=(requests.ConnectionError(aborted, request=request), timeout),
    )


def _is_retried_after_503(session: Any, request: Any) -> bool:
    """Return whether the session's adapter is configured to retry this request after a 503."""
    # Not `get_adapter`: a mock replaces that, and its own adapter would hide the job's.
    for prefix, adapter in session.adapters.items():
        if request.url.lower().startswith(prefix.lower()):
            retry: Any = getattr(adapter, "max_retries", None)
            return hasattr(retry, "is_retry") and retry.is_retry(request.method, HTTPStatus.SERVICE_UNAVAILABLE)
    return False


def _build_503_response(request: Any, options: dict[str, Any]) -> Any:
    """Return a simulated 503 response, after calling the request's response hooks, which can raise."""
    response = requests.Response()
    response.status_code = HTTPStatus.SERVICE_UNAVAILABLE.value
    response.reason = HTTPStatus.SERVICE_UNAVAILABLE.phrase
    response.raw = io.BytesIO(http.OUTAGE_PAGE)
    response.url = request.url
    response.request = request
    options = {name: value for name, value in options.items() if name != "allow_redirects"}
    return dispatch_hook("response", request.hooks, response, **options)  # type: ignore[no-untyped-call]
