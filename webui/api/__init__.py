"""The JSON HTTP API, whose routes are all defined in one table.

table.py     every route, with its fields and its handler. Read it first
dispatch.py  takes a request to its handler: checks the token, then the fields
calls.py     what a handler gets and returns
bodies.py    parses a body; fields.py checks its fields, and kinds.py each value
producers.py, claims.py, workers.py, operators.py, batches.py   the handlers
long_poll.py lets a claim wait for a job; metrics.py formats the statistics for Prometheus
records.py   what handlers respond with; problems.py turns an exception into a response
openapi.py   the OpenAPI document, made from the table; record_schemas.py describes the records
"""

from functools import cache
from importlib.metadata import version
from typing import Any

from flask import Blueprint, Flask, Response, request
from werkzeug.routing import PathConverter

from webui.api.calls import ANYBODY, ApiCall, Route, json_response
from webui.api.dispatch import build_flask_view
from webui.api.openapi import build_document
from webui.api.problems import build_error_response
from webui.api.table import PREFIX, ROUTES

__all__ = ["build_error_response", "is_api_request", "register"]


@cache
def build_openapi_document() -> dict[str, Any]:
    """Return the API's OpenAPI document, which includes the route that serves the document."""
    return build_document((*ROUTES, OPENAPI_ROUTE), PREFIX, version("jobkit"))


def _serve_openapi_document(_call: ApiCall) -> Response:
    # Behind --prefix a client must put that folder before each path.
    return json_response(build_openapi_document() | {"servers": [{"url": request.script_root or "/"}]})


OPENAPI_ROUTE = Route(
    method="GET",
    path="/openapi.json",
    name="describe",
    summary="Get this OpenAPI description.",
    handler=_serve_openapi_document,
    roles=ANYBODY,
    responses={200: dict},
    problems=frozenset({400, 403}),
)
_ROOT_ROUTE_NAMES = ("metrics", "healthz")
"""The routes that are also served without the API prefix, where scrapers and load balancers look for them."""


class AnyNameConverter(PathConverter):
    """A URL converter that matches any non-empty name, including slashes and line breaks."""

    part_isolating = False
    regex = "(?s:.+)"


def register(app: Flask) -> None:
    """Add the API's routes to a Flask application that serves a queue."""
    app.url_map.converters["name"] = AnyNameConverter
    app.url_map.merge_slashes = False  # an empty id is not found, rather than redirected to another route
    api = Blueprint("api", __name__, url_prefix=PREFIX)
    for route in (*ROUTES, OPENAPI_ROUTE):
        view = build_flask_view(route)
        api.add_url_rule(route.path, route.name, view, methods=[route.method])
        if route.name in _ROOT_ROUTE_NAMES:
            app.add_url_rule(route.path, f"root_{route.name}", view, methods=[route.method])
    app.register_blueprint(api)


def is_api_request() -> bool:
    """Return whether the current request's path is under the API prefix, even if no route matches it."""
    return request.path == PREFIX or request.path.startswith(f"{PREFIX}/")
