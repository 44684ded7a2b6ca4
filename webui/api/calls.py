"""Defines an API route, and handles each request: authenticate, validate, call the handler, respond.

`table.py` lists the routes. `view_of` makes a route's Flask view, which passes a `Call` to its handler.
Two things are called a token: the API token in the Authorization header, and a lease's. Here it's the first.
"""

import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from flask import Response, current_app, request

from jobqueue import JobView, UnknownJobError
from jobqueue.wire import LARGEST_ANSWER, LARGEST_BODY, to_wire
from webui.api.bodies import parse
from webui.api.kinds import Field, from_query, read_fields
from webui.api.problems import ProblemError, problem_of
from webui.auth import Grant, Role
from webui.live.served_queue import ServedQueue
from webui.live.service import Service

_LARGEST_READ = 4 * LARGEST_BODY
"""How many bytes of an oversized body are still read: a client that is still sending would miss the 413."""

_VARIABLE = re.compile(r"<(?:\w+:)?(\w+)>")
"""Matches a variable in a Flask path, such as "<job_id>" or "<name:type>". The group is the variable's name."""

ANYBODY: frozenset[Role] = frozenset()
"""The `roles` of a route that needs no token."""


@dataclass(frozen=True, slots=True)
class Call:
    """A validated API request: the caller's grant, the URL's variables, and its fields (`asked`)."""

    service: Service
    grant: Grant
    path: Mapping[str, str]
    asked: Mapping[str, Any]

    @property
    def queue(self) -> ServedQueue:
        """The queue that the API serves."""
        return self.service.queue

    def job(self) -> JobView:
        """Return the job whose id is in the URL path."""
        return self.find(self.path["job_id"])

    def find(self, job_id: str) -> JobView:
        """Return a job. One outside the caller's tenants raises `UnknownJobError`, like a missing one."""
        if self.grant.tenants is None:
            return self.queue.view(job_id)

        with suppress(UnknownJobError):
            job = self.queue.view(job_id)
            if self.grant.covers(job.tenant):
                return job
        # One message for both cases, and not the queue's own: that would reveal how many jobs there are.
        raise UnknownJobError(f"no job has the id {job_id[:40]!a}", job_id=job_id)

    def job_id(self) -> str:
        """Return the job id in the URL path, after checking that the caller's tenants include the job's."""
        return self.covered(self.path["job_id"])

    def covered(self, job_id: str) -> str:
        """Return `job_id`, after checking that the caller's tenants include the job's."""
        return job_id if self.grant.tenants is None else self.find(job_id).id

    def need_all_tenants(self) -> None:
        """Refuse the request with 403 unless the caller's API token covers all tenants."""
        if self.grant.tenants is not None:
            raise ProblemError(403, "this concerns every tenant, and the token covers only some")


@dataclass(frozen=True, slots=True)
class Route:
    """One API operation: its method and path, the roles that can call it, its fields and its responses.

    Attributes:
        path: a Flask rule, below the API's prefix.
        name: the Flask endpoint, and the OpenAPI operation id.
        says: the summary in the OpenAPI document.
        answers: the handler's record class for each status; `str` for plain text. Only the document uses it.
        problems: the statuses with which a request can be refused. Only the document uses it.
    """

    method: str
    path: str
    name: str
    says: str
    handler: Callable[[Call], Response]
    roles: frozenset[Role]
    answers: Mapping[int, type]
    body: tuple[Field, ...] = ()
    query: tuple[Field, ...] = ()
    problems: frozenset[int] = field(default_factory=frozenset)

    @property
    def variables(self) -> list[str]:
        """The names of the variables in the URL path."""
        return _VARIABLE.findall(self.path)

    @property
    def template(self) -> str:
        """The URL path in OpenAPI's form, with each variable in braces."""
        return _VARIABLE.sub(r"{\1}", self.path)


def service() -> Service:
    """Return the current Flask application's `Service`, which holds the queue."""
    found = current_app.extensions["service"]
    assert isinstance(found, Service), "create_app puts it there"  # noqa: S101 - for the type checker
    return found


def answer(record: Any, status: int = 200, headers: Mapping[str, str] | None = None) -> Response:
    """Return a JSON response for a record.

    Raises:
        ProblemError: the response would be larger than `LARGEST_ANSWER`, the most that our clients accept.
    """
    body = json.dumps(to_wire(record), ensure_ascii=False, allow_nan=False).encode()
    if len(body) > LARGEST_ANSWER:
        raise ProblemError(
            422,
            f"the answer would have {len(body)} bytes, at most {LARGEST_ANSWER} are sent: read it where the "
            "queue is, or as a file on the page of the job",
        )
    return Response(body, status, dict(headers or {}), mimetype="application/json")


def view_of(route: Route) -> Callable[..., Response]:
    """Return the Flask view function for a route. It turns every exception into a problem response."""

    def view(**path: str) -> Response:
        try:
            return route.handler(_call(route, path))
        except Exception as error:  # the one place where every failure becomes an answer
            return problem_of(error)

    return view


def _call(route: Route, path: dict[str, str]) -> Call:
    """Authenticate the current request and validate its fields, without touching the queue."""
    found = service()
    if not found.access.admits(request.remote_addr):
        raise ProblemError(403, "no tokens are configured here, so only this machine itself is answered")
    grant = _grant(found, route)
    asked = _read_query(route) if request.method in {"GET", "HEAD"} else _read_body(route)
    return Call(found, grant, path, asked)


def _grant(found: Service, route: Route) -> Grant:
    """Return the caller's grant. Refuse an invalid token (401), or a role that can't use the route (403)."""
    if not route.roles:
        return Grant("anybody", Role.OPERATOR)
    scheme, _, token = request.headers.get("Authorization", "").partition(" ")
    grant = found.access.find(token.strip()) if scheme.lower() == "bearer" else None
    if grant is None:
        words = "send a good token in a header, Authorization: Bearer TOKEN"
        raise ProblemError(401, words, WWW_Authenticate='Bearer realm="jobkit"')
    if grant.role not in route.roles:
        allowed = " or ".join(sorted(route.roles))
        raise ProblemError(403, f"this is for a token of the role {allowed}, and yours is for {grant.role}")
    return grant


def _read_query(route: Route) -> dict[str, Any]:
    """Return the validated query parameters by name. Any invalid parameter leads to a 400."""
    sent = {name: request.args.getlist(name) for name in request.args}
    twice = next((name for name, values in sent.items() if len(values) > 1), None)
    if twice is not None:
        raise ProblemError(400, f"{twice[:40]}: is there {len(sent[twice])} times, expected once", twice[:40])
    kinds = {parameter.name: parameter.kind for parameter in route.query}
    # An unknown name stays in, so that `read_fields` refuses it.
    given = {name: from_query(values[0], kinds[name]) if name in kinds else "" for name, values in sent.items()}
    try:
        return read_fields(route.query, given)
    except ValueError as error:
        raise TypeError(str(error)) from error  # `problem_of` makes a TypeError a 400, and a ValueError a 422


def _read_body(route: Route) -> dict[str, Any]:
    """Return the validated fields of the JSON body. For a route without body fields, it isn't parsed."""
    request.max_content_length = _LARGEST_READ
    try:
        body = request.get_data(cache=False)
    except OSError as error:
        raise ProblemError(400, "the body did not arrive") from error
    if len(body) > LARGEST_BODY:
        raise ProblemError(413, f"the body has {len(body)} bytes, at most {LARGEST_BODY} are read")
    if not route.body:
        return {}
    given = parse(body)
    if not isinstance(given, dict):
        raise ProblemError(400, "the body is JSON, but no object")
    return read_fields(route.body, given)
