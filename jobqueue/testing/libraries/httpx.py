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


def install(hooks: Hooks) -> None:
    """Hook httpx."""
    hooks.errors["httpx"] = httpx.ConnectError, httpx.ReadTimeout
    hooks.wrap(httpx.Client, "send", _send)
    hooks.wrap(httpx.AsyncClient, "send", _send_async)


def _send(world: World, real: Callable[..., Any], client: Any, request: Any, **options: Any) -> Any:
    with _step(world, client, request) as exchange:
        if exchange.gets_503:
            response = _unavailable(request)
            for hook in client.event_hooks["response"]:
                hook(response)
        else:
            response = real(client, request, **options)
        exchange.replied(response)
    return response


async def _send_async(world: World, real: Callable[..., Any], client: Any, request: Any, **options: Any) -> Any:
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
    response = httpx.Response(httpx.codes.SERVICE_UNAVAILABLE.value, content=http.OUTAGE_PAGE, request=request)
    response.elapsed = datetime.timedelta()
    return response


def _step(world: World, client: Any, request: Any) -> AbstractContextManager[http.Exchange]:
    try:
        body = request.content
    except httpx.RequestNotRead:
        body = request.stream
    errors = (
        httpx.ConnectError("no connection", request=request),
        httpx.ReadTimeout("no reply", request=request),
    )
    retries = guesses.is_retrying_transport(type(getattr(client, "_transport", None)).__name__)
    return http.request(
        world, request.method, str(request.url), request.headers, body, errors=errors, retries_503=retries
    )
