"""Hooks httpx, so that each `send` is a step.

respx and `MockTransport` still work, because `send` calls them.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply. A *step* is a
job's call at which it can do that, and `Testbed` is the state of the current run. `install` is called once the
test or a job has imported httpx.

`_open_request_step` can raise an injected error in place of the request, or after it. Otherwise it yields an
`Exchange`. Its `gets_503` says that the injected fault is a server outage, and `replied` records the response.
"""

import datetime
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

import httpx

from jobqueue.testing import guesses
from jobqueue.testing.auto.libraries import http
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.fault_errors import FaultErrors


def install(hooks: Hooks) -> None:
    """Hook the `send` methods of httpx's clients."""
    hooks.errors["httpx"] = _build_fault_errors(httpx.Request("GET", http.UNKNOWN_URL))
    hooks.wrap(httpx.Client, "send", _intercept_send)
    hooks.wrap(httpx.AsyncClient, "send", _intercept_send_async)


def _intercept_send(
    testbed: Testbed, real: Callable[..., Any], client: Any, request: Any, **options: Any
) -> Any:
    """Replace `Client.send`, to run the request as a step.

    `real` is the original method.
    """
    with _open_request_step(testbed, client, request) as exchange:
        if exchange.gets_503:
            response = _build_503_response(request)
            for hook in client.event_hooks["response"]:  # as the real `send` does; one can raise
                hook(response)
        else:
            response = real(client, request, **options)
        exchange.replied(response)
    return response


async def _intercept_send_async(
    testbed: Testbed, real: Callable[..., Any], client: Any, request: Any, **options: Any
) -> Any:
    """Replace `AsyncClient.send`, to run the request as a step."""
    with _open_request_step(testbed, client, request) as exchange:
        if exchange.gets_503:
            response = _build_503_response(request)
            for hook in client.event_hooks["response"]:
                await hook(response)
        else:
            response = await real(client, request, **options)
        exchange.replied(response)
    return response


def _build_503_response(request: Any) -> Any:
    """Return a simulated 503 response."""
    response = httpx.Response(httpx.codes.SERVICE_UNAVAILABLE.value, content=http.OUTAGE_PAGE, request=request)
    response.elapsed = datetime.timedelta()
    return response


def _build_fault_errors(request: Any) -> FaultErrors:
    timeout = httpx.ReadTimeout("no reply", request=request)
    unsent_errors: list[type[httpx.TransportError]] = [
        httpx.ConnectTimeout,
        httpx.PoolTimeout,
        httpx.WriteTimeout,
    ]
    timeouts = request.extensions.get("timeout")
    if timeouts and timeouts.get("pool") is None:  # only sockets get a timeout from the OS
        unsent_errors.remove(httpx.PoolTimeout)
    broken = (httpx.ReadError, httpx.RemoteProtocolError)  # also for a reply that is cut short
    return FaultErrors(
        on_error=httpx.ConnectError("no connection", request=request),
        on_lost_reply=timeout,
        before=tuple(error_class("not sent", request=request) for error_class in unsent_errors),
        either_way=(timeout, *(error_class("no reply", request=request) for error_class in broken)),
    )


def _open_request_step(testbed: Testbed, client: Any, request: Any) -> AbstractContextManager[http.Exchange]:
    try:
        body = request.content
    except httpx.RequestNotRead:  # a streamed upload
        body = request.stream
    # A 503 is simulated above the transport, so a retrying transport couldn't handle it and gets none.
    transport_retries_503 = guesses.is_retrying_transport(type(getattr(client, "_transport", None)).__name__)
    return http.request(
        testbed,
        request.method,
        str(request.url),
        request.headers,
        body,
        errors=_build_fault_errors(request),
        retries_503=transport_retries_503,
    )
