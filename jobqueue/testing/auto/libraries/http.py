"""Turns each HTTP request from requests or httpx into a step, and records its effect on the server.

requests.py and httpx.py send each request inside `request`. The server can't be inspected, so this assumes:

    GET, HEAD, OPTIONS        no effect
    PUT, DELETE               of those to one URL, only the last counts
    with an idempotency key   of those with one key, only the first counts
    any other                 each one counts

The report states each assumption that it needed, and http_warnings.py looks for signs that one is wrong.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, NamedTuple

from jobqueue.testing import guesses
from jobqueue.testing.auto.databases.sqlite_emulation import warn_of_uncommitted_id
from jobqueue.testing.auto.flattening import flat
from jobqueue.testing.auto.keys import FirstUses, warn_of_possible_reuse
from jobqueue.testing.auto.libraries import http_warnings
from jobqueue.testing.auto.libraries.http_request import Request
from jobqueue.testing.outside.effects import Effect
from jobqueue.testing.outside.ignoring import matches_ignore, without_ignored
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import FAULTS, UNAVAILABLE, Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.wording import call_words

OUTAGE_PAGE = b"Service Unavailable"
UNKNOWN_URL = "http://unknown.invalid/"
"""The URL in the errors of a client under `trial.watch`, which fails before it has built a request."""

_FIRST_ERROR_STATUS = 400
_MAX_CALL_CHARS = 150


class Exchange(NamedTuple):
    """The state of an HTTP request that is in progress.

    Attributes:
        gets_503: whether to return a simulated 503 response instead of sending the request.
        replied: to be called with the response, from requests or httpx.
    """

    gets_503: bool
    replied: Callable[[Any], None]


@contextmanager
def request(
    testbed: Testbed,
    method: str,
    url: str,
    headers: Mapping[str, str],
    body: object,
    *,
    errors: FaultErrors,
    retries_503: bool,
) -> Iterator[Exchange]:
    """Run the block that sends an HTTP request as a step, and record the request's effect.

    If `retries_503` is true, the client retries a 503 by itself, so no 503 is injected.
    """
    sent = Request(method, url, headers, body, testbed.findings.ignore)
    with testbed.step(
        sent.subject,
        sent.words(),
        errors,
        subject=sent.subject,
        tags={Tag.HTTP, sent.tag()},
        faults=FAULTS if retries_503 else (*FAULTS, UNAVAILABLE),
        host=sent.host,
    ) as line:
        yield Exchange(UNAVAILABLE in line.tags, partial(_record_response, testbed, line, sent))


def _record_response(testbed: Testbed, line: Line, sent: Request, response: Any) -> None:
    """Record a response's status and the request's effect, and warn if a repeat may do hidden harm."""
    # The first reply counts, because a redirect's target can fail after the effect.
    status = (response.history[0] if response.history else response).status_code
    line.outcome = f"-> {status}"
    if sent.reads:
        testbed.findings.note(f"The test assumes that a {sent.method} to {sent.host} changes nothing.")
    if status >= _FIRST_ERROR_STATUS:  # the receiver has rejected the request
        return

    is_ignored = matches_ignore(testbed.findings.ignore, sent.subject, sent.endpoint)
    if _is_job_step_in_auto_mode(testbed, line) and not is_ignored:
        # Both libraries keep a body here once it has been read. Reading it ourselves would use up a stream.
        http_warnings.check(testbed, line, sent, getattr(response, "_content", None))
    if not sent.reads:
        _record_effect(testbed, line, sent)


def _is_job_step_in_auto_mode(testbed: Testbed, line: Line) -> bool:
    """Return whether a job made this request as a step, in a test with `crash_test(auto=True)`.

    The test's own requests have no `where`.
    """
    return testbed.auto and bool(line.where)


def _record_effect(testbed: Testbed, line: Line, sent: Request) -> None:
    """Record a request's effect on the server.

    Only the last PUT or DELETE to a URL counts, and only the first request with each idempotency key. Every
    other request counts each time.
    """
    key = sent.key
    query = flat(sent.query, "query") if sent.query else {}
    effect = Effect(sent.subject, sent.parts.path, query | sent.fields)
    own_content = None  # set if the key seems to be a credential, so that only content tells requests apart
    if key and _is_job_step_in_auto_mode(testbed, line):
        warn_of_uncommitted_id(testbed, key.value, line.where)
        own_content = _check_key_reuse(testbed, line, sent.parts.netloc, key, effect)

    if sent.replaces:
        testbed.findings.note(f"The test assumes that repeating a {sent.method} to {sent.host} does no harm.")
        testbed.record_effect(line, effect, ("url", sent.url), replaces=True)
    elif key:
        testbed.findings.note(f"The test assumes that {sent.host} honors {key.name}.")
        line.key = key.value
        testbed.record_effect(line, effect, (sent.parts.netloc, sent.parts.path, key.value, own_content))
    else:
        testbed.record_effect(line, effect)


def _check_key_reuse(
    testbed: Testbed, line: Line, receiver: str, key: guesses.Key, effect: Effect
) -> str | None:
    """Mark the run as unsafe, or warn, if an idempotency key was sent with a different request before.

    Returns:
        The request's content, if the key seems to be a credential and only the content tells requests apart.
    """
    not_ignored = without_ignored([effect], testbed.findings.ignore)
    if not not_ignored:
        return None

    (effect,) = not_ignored
    call = call_words(f"{effect.subject}{effect.label} ", (), effect.fields)
    description = f"{call[:_MAX_CALL_CHARS]} at {line.where}"
    conflict = testbed.per_run("keys", FirstUses).conflict(receiver, key.value, effect, description)
    if key.is_certain:
        testbed.mark_unsafe(conflict)
    elif conflict and warn_of_possible_reuse(testbed, receiver, key.name, conflict):
        return repr(effect.fields)
    return None
