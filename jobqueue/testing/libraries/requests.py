"""requests: each `Session.send` is a step. The `responses` mock still works, because `send` calls it."""

import io
from collections.abc import Callable
from http import HTTPStatus
from typing import Any

import requests
from requests.hooks import dispatch_hook

from jobqueue.testing.libraries import http
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.workers.fault_errors import FaultErrors

_ERRORS = FaultErrors(
    on_error=requests.ConnectionError,
    on_lost_reply=requests.ReadTimeout,
    before=(requests.ConnectTimeout,),
    either_way=(requests.ConnectionError, requests.ReadTimeout),
)


def install(hooks: Hooks) -> None:
    """Hook requests."""
    hooks.errors["requests"] = _ERRORS
    hooks.wrap(requests.Session, "send", _send)


def _send(world: World, real: Callable[..., Any], session: Any, request: Any, **options: Any) -> Any:
    """Stand in for `Session.send`. `real` is the original method, and http.py makes the step."""
    with http.request(
        world,
        request.method,
        request.url,
        request.headers,
        request.body,
        errors=_ERRORS._replace(before=(requests.ConnectTimeout("not sent", request=request),)),
        retries_503=_retries_503(session, request),
    ) as exchange:
        response = _unavailable(request, options) if exchange.gets_503 else real(session, request, **options)
        exchange.replied(response)
    return response


def _retries_503(session: Any, request: Any) -> bool:
    """Return whether the session's adapter is configured to retry this request after a 503."""
    # Not `get_adapter`: a mock replaces that, and its own adapter would hide the job's.
    for prefix, adapter in session.adapters.items():
        if request.url.lower().startswith(prefix.lower()):
            retry: Any = getattr(adapter, "max_retries", None)
            return hasattr(retry, "is_retry") and retry.is_retry(request.method, HTTPStatus.SERVICE_UNAVAILABLE)
    return False


def _unavailable(request: Any, options: dict[str, Any]) -> Any:
    """Return a simulated 503 response, after calling the request's response hooks, which can raise."""
    response = requests.Response()
    response.status_code = HTTPStatus.SERVICE_UNAVAILABLE.value
    response.reason = HTTPStatus.SERVICE_UNAVAILABLE.phrase
    response.raw = io.BytesIO(http.OUTAGE_PAGE)
    response.url = request.url
    response.request = request
    options = {name: value for name, value in options.items() if name != "allow_redirects"}
    return dispatch_hook("response", request.hooks, response, **options)  # type: ignore[no-untyped-call]
