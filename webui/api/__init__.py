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

from webui.api.calls import ANYBODY, Call, Route, json_response
from webui.api.dispatch import view_of
from webui.api.openapi import description
from webui.api.problems import problem_of
from webui.api.table import PREFIX, ROUTES

__all__ = ["is_api", "problem_of", "register"]


@cache
def document() -> dict[str, Any]:
    """Return the API's OpenAPI document, which includes the route that serves the document."""
    return description((*ROUTES, DESCRIPTION), PREFIX, version("jobkit"))


def _describe(_call: Call) -> Response:
    # Behind --prefix a client must put that folder before each path.
    return json_response(document() | {"servers": [{"url": request.script_root or "/"}]})


DESCRIPTION = Route(
    method="GET",
    path="/openapi.json",
    name="describe",
    summary="Get this OpenAPI description.",
    handler=_describe,
    roles=ANYBODY,
    responses={200: dict},
    problems=frozenset({400, 403}),
)
_AT_THE_ROOT = ("metrics", "healthz")
"""The routes that are also served without the API prefix, where scrapers and load balancers look for them."""


class AnyName(PathConverter):
    """A URL converter that matches any non-empty name, including slashes and line breaks."""

    part_isolating = False
    regex = "(?s:.+)"


def register(app: Flask) -> None:
    """Add the API's routes to a Flask application that serves a queue."""
    app.url_map.converters["name"] = AnyName
    app.url_map.merge_slashes = False  # an empty id is not found, rather than redirected to another route
    api = Blueprint("api", __name__, url_prefix=PREFIX)
    for route in (*ROUTES, DESCRIPTION):
        view = view_of(route)
        api.add_url_rule(route.path, route.name, view, methods=[route.method])
        if route.name in _AT_THE_ROOT:
            app.add_url_rule(route.path, f"root_{route.name}", view, methods=[route.method])
    app.register_blueprint(api)


def is_api() -> bool:
    """Return whether the current request's path is under the API prefix, even if no route matches it."""
    return request.path == PREFIX or request.path.startswith(f"{PREFIX}/")
