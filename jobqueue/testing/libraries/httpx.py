"""httpx: each `send` is a step. respx and `MockTransport` still work, because `send` calls them."""

import datetime
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

import httpx

from jobqueue.testing import guesses
from jobqueue.testing.libraries import http
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.workers.fault_errors import FaultErrors


def install(hooks: Hooks) -> None:
    """Hook httpx."""
    hooks.errors["httpx"] = FaultErrors(on_error=httpx.ConnectError, on_lost_reply=httpx.ReadTimeout)
    hooks.wrap(httpx.Client, "send", _send)
    hooks.wrap(httpx.AsyncClient, "send", _send_async)


def _send(world: World, real: Callable[..., Any], client: Any, request: Any, **options: Any) -> Any:
    """Stand in for `Client.send`. `real` is the original method, and http.py makes the step."""
    with _step(world, client, request) as exchange:
        if exchange.gets_503:
            response = _unavailable(request)
            for hook in client.event_hooks["response"]:  # as the real `send` does; one can raise
                hook(response)
        else:
            response = real(client, request, **options)
        exchange.replied(response)
    return response


async def _send_async(world: World, real: Callable[..., Any], client: Any, request: Any, **options: Any) -> Any:
    """Stand in for `AsyncClient.send`, in the same way as `_send`."""
    with _step(world, client, request) as exchange:
        if exchange.gets_503:
            response = _unavailable(request)
            for hook in client.event_hooks["response"]:
                await hook(response)
        else:
            response = await real(client, request, **options)
        exchange.replied(response)
    return response


def _unavailable(request: Any) -> Any:
    """Return a simulated 503 response."""
    response = httpx.Response(httpx.codes.SERVICE_UNAVAILABLE.value, content=http.OUTAGE_PAGE, request=request)
    response.elapsed = datetime.timedelta()
    return response


def _step(world: World, client: Any, request: Any) -> AbstractContextManager[http.Exchange]:
    try:
        body = request.content
    except httpx.RequestNotRead:  # a streamed upload
        body = request.stream
    errors = FaultErrors(
        on_error=httpx.ConnectError("no connection", request=request),
        on_lost_reply=httpx.ReadTimeout("no reply", request=request),
    )
    retries = guesses.is_retrying_transport(type(getattr(client, "_transport", None)).__name__)
    return http.request(
        world, request.method, str(request.url), request.headers, body, errors=errors, retries_503=retries
    )
