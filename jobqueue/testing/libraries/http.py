"""What requests and httpx share: which requests are effects, and when two of them count as one.

requests.py and httpx.py send each request inside `request`. A GET is no effect. Of the PUTs and DELETEs to
one URL only the last counts, and of the requests with one idempotency key only the first. Any other counts
each time. Those are assumptions about the server, so the `_warn_of_...` functions look for signs that one is
wrong.
"""

import inspect
import re
import traceback
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import parse_qs, urlsplit

from jobqueue.testing import guesses
from jobqueue.testing.databases.statements import check_key
from jobqueue.testing.outside.effects import Effect, flat, is_named, parsed, without
from jobqueue.testing.outside.keys import FirstUses, doubt_reuse
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import FAULTS, UNAVAILABLE, Line
from jobqueue.testing.workers.call_sites import is_users
from jobqueue.testing.workers.watching import Raises
from jobqueue.testing.workers.wording import call_words

OUTAGE_PAGE = b"Service Unavailable"
_FIRST_ERROR_STATUS = 400


_READING_METHODS = {"GET", "HEAD", "OPTIONS"}
_REPLACING_METHODS = {"PUT", "DELETE"}
_LONGEST_WORDS = 150


class Exchange(NamedTuple):
    """A request that is in progress.

    Attributes:
        gets_503: whether to return a simulated 503 response instead of sending the request.
        replied: to be called with the response, from requests or httpx.
    """

    gets_503: bool
    replied: Callable[[Any], None]


class _Request:
    """A request, taken apart.

    Attributes:
        subject: its method and its host, such as "POST bank.test".
        query: the parameters in its URL.
        fields: the values in its body.
        key: its idempotency key, if it has one.
    """

    def __init__(
        self, method: str, url: str, headers: Mapping[str, str], body: object, ignore: tuple[str, ...]
    ) -> None:
        self.method = method
        self.url = url
        self.body = body
        self.parts = urlsplit(url)
        self.host = self.parts.hostname or ""
        self.subject = f"{method} {self.host}"
        self.query = _form(self.parts.query)
        self.fields = _body(headers, body)

        # A field of a nested object, such as "metadata.idempotency_key", is only data.
        top_level = [(name, value) for name, value in self.fields.items() if "." not in name]
        self.key = guesses.key_in([*headers.items(), *self.query.items(), *top_level], ignore)

    def words(self) -> str:
        """Return the request as a report shows it."""
        words = self.subject + self.parts.path
        if self.parts.query:
            words += f"?{self.parts.query}"
        if self.key:
            words += f" with key {self.key.value!r}"
        return words

    def kind(self) -> str:
        """Return the tag that says what a repeat of the request does."""
        if self.method in _READING_METHODS:
            return "read"
        if self.method in _REPLACING_METHODS:
            return "replaces"
        return "keyed" if self.key else "unkeyed"


@contextmanager
def request(
    world: World,
    method: str,
    url: str,
    headers: Mapping[str, str],
    body: object,
    *,
    errors: tuple[Raises, Raises],
    retries_503: bool,
) -> Iterator[Exchange]:
    """Make an HTTP request a step, and record its effect. With `retries_503`, no 503 is injected."""
    sent = _Request(method, url, headers, body, world.findings.ignore)
    with world.step(
        sent.subject,
        sent.words(),
        errors,
        subject=sent.subject,
        tags={"http", sent.kind()},
        faults=FAULTS if retries_503 else (*FAULTS, UNAVAILABLE),
        host=sent.host,
    ) as line:
        yield Exchange(UNAVAILABLE in line.tags, partial(_replied, world, line, sent))


def _replied(world: World, line: Line, sent: _Request, response: Any) -> None:
    """Record a request's status and its effect, and warn of what the comparison can't see."""
    # The first reply counts, because a redirect's target can fail after the effect.
    status = (response.history[0] if response.history else response).status_code
    line.outcome = f"-> {status}"
    reads = sent.method in _READING_METHODS
    if reads:
        world.note(f"It assumes that a {sent.method} to {sent.host} changes nothing.")
    if status >= _FIRST_ERROR_STATUS:  # the receiver has refused it
        return

    is_ignored = is_named(world.findings.ignore, sent.subject, sent.subject + sent.parts.path)
    if _is_judged(world, line) and not is_ignored:
        _warn_of_action(world, line, sent)
        content = getattr(response, "_content", None)  # only if the client has read it already
        _warn_of_static_mock(world, line, sent, content if reads else sent.body)
        _warn_of_repeated_delete(world, line, sent)
    if not reads:
        _record_effect(world, line, sent)


def _is_judged(world: World, line: Line) -> bool:
    """Return whether a request is a job's own step with `auto`. The test's requests have no `where`."""
    return world.auto and bool(line.where)


def _record_effect(world: World, line: Line, sent: _Request) -> None:
    """Record a request's effect: the last PUT or DELETE of a URL, the first for each key, and all others."""
    key = sent.key
    query = flat(sent.query, "query") if sent.query else {}
    effect = Effect(sent.subject, sent.parts.path, query | sent.fields)
    own_content = None  # set if requests with this key still count separately, by their content
    if key and _is_judged(world, line):
        own_content = _check_idempotency_key(world, line, sent.parts.netloc, key, effect)

    if sent.method in _REPLACING_METHODS:
        world.note(f"It assumes that repeating a {sent.method} to {sent.host} does no harm.")
        world.record(line, effect, ("url", sent.url), replaces=True)
    elif key:
        world.note(f"It assumes that {sent.host} honours {key.name}.")
        line.key = key.value
        world.record(line, effect, (sent.parts.netloc, sent.parts.path, key.value, own_content))
    else:
        world.record(line, effect)


def _check_idempotency_key(
    world: World, line: Line, receiver: str, key: guesses.Key, effect: Effect
) -> str | None:
    """Check an idempotency key that a job has sent: for an uncommitted row id in it, and for reuse.

    Returns:
        The request's content, if the key seems to be a credential and only the content tells requests apart.
    """
    check_key(world, key.value, line.where)
    not_ignored = without([effect], world.findings.ignore)
    if not not_ignored:
        return None

    (effect,) = not_ignored
    call = call_words(f"{effect.subject}{effect.label} ", (), effect.fields)
    words = f"{call[:_LONGEST_WORDS]} at {line.where}"
    conflict = world.once("keys", FirstUses).conflict(receiver, key.value, effect, words)
    if key.is_certain:
        world.condemn(conflict)
    elif conflict and doubt_reuse(world, receiver, key.name, conflict):
        return repr(effect.fields)
    return None


def _warn_of_action(world: World, line: Line, sent: _Request) -> None:
    """Warn of a GET, PUT or DELETE whose URL or field names suggest that repeating it does harm."""
    if sent.key or sent.method not in {"GET", "PUT", "DELETE"}:
        return
    if guesses.looks_like_action(f"{sent.parts.path}?{sent.parts.query}", [*sent.query, *sent.fields]):
        endpoint = sent.subject + sent.parts.path
        world.warn(
            f"{endpoint} ({line.where}) looks like an action, but a repeated {sent.method} counts as "
            "harmless. Use trial.patch on the function that sends it, with a fake that keeps its calls. "
            f'If it is harmless, pass ignore=["{endpoint}"].',
            about=line.where,
        )


class _Transfer(NamedTuple):
    """A successful request, with the data that it has read or written. Its path ends in a slash."""

    method: str
    path: str
    data: object


def _warn_of_static_mock(world: World, line: Line, sent: _Request, data: object) -> None:
    """Warn if a static HTTP mock may hide a double update.

    The sign is a retry that writes again after a GET returned the same data as before the first write. A real
    server would have returned the updated data.
    """
    this = _Transfer(sent.method, f"{sent.parts.path.rstrip('/')}/", data)
    transfers = world.once(("requests", sent.parts.netloc), list[_Transfer])
    stale_reads = _unchanged_reads(transfers, this)
    transfers.append(this)
    repeat_counts_once = sent.kind() in {"replaces", "keyed"}
    if not world.delivery.story.plan or not repeat_counts_once:
        return

    if any(_builds_on(this, read) for read in stale_reads):
        world.warn(
            f"After a fault, {line.name} ({line.where}) is repeated after a GET that didn't show the first "
            f"{sent.method}. A change such as stock - 1 would be made twice unnoticed. Let the mock answer "
            f"with what the {sent.method} left, and start it from a value that the job changes.",
            about=line.where,
        )


def _unchanged_reads(transfers: list[_Transfer], write: _Transfer) -> list[_Transfer]:
    """Return the GETs that got the same answer before and after the first request like `write`."""
    for index, earlier in enumerate(transfers):
        if (earlier.method, earlier.path) == (write.method, write.path):
            before = transfers[:index]
            return [read for read in transfers[index:] if read.method == "GET" and read in before]
    return []


def _builds_on(write: _Transfer, read: _Transfer) -> bool:
    """Return whether a write replaces what was read, or sends another number in a field that was read."""
    if not isinstance(read.data, bytes):
        return False
    is_related_path = write.path.startswith(read.path) or read.path.startswith(write.path)
    if is_related_path and write.method in _REPLACING_METHODS:
        return True
    old_values = _by_last_name(read.data)
    return any(
        isinstance(value, int | float) and old_values.get(name, value) != value
        for name, value in _by_last_name(write.data).items()
    )


def _warn_of_repeated_delete(world: World, line: Line, sent: _Request) -> None:
    """Warn if a retry's DELETE succeeds again, and the code that sends it doesn't mention the status 404."""
    if sent.method != "DELETE":
        return
    first = world.once(("deleted", sent.url), lambda: line)
    if first is line or not world.delivery.story.plan:
        return

    stack = [frame.f_code for frame, _ in traceback.walk_stack(inspect.currentframe())]
    # A function's constants and names show a `404` or a `NOT_FOUND` without its source.
    used = [(code.co_consts, code.co_names) for code in stack if is_users(code.co_filename)]
    if not guesses.mentions_404(repr(used)):
        world.warn(
            f"After a fault, {line.name} ({line.where}) is repeated, and succeeds again. A real server may "
            "answer 404, and then every retry fails. Treat a 404 as success.",
            about=line.where,
        )


def _by_last_name(data: object) -> dict[str, object]:
    """Return the values in a JSON body by their innermost names: "stock" for "item.stock"."""
    fields = flat(parsed(data)) if isinstance(data, str | bytes) else {}
    return {name.rpartition(".")[2]: value for name, value in fields.items()}


def _body(headers: Mapping[str, str], body: object) -> dict[str, object]:
    """Return the fields of a body that is JSON or a form. Any other body is one field, "body"."""
    if not isinstance(body, str | bytes):  # a stream can be read only once, and that is the request's turn
        return {"body": "a stream" if body else body}

    content_type = str(headers.get("Content-Type", ""))
    if boundary := re.search(r'boundary="?([^";]+)', content_type):  # it's random, so take it out
        data = body.encode() if isinstance(body, str) else body
        body = data.replace(boundary[1].encode(), b"")

    value = parsed(body)
    if isinstance(value, str) and "x-www-form-urlencoded" in content_type:
        value = _form(value)
    return flat(value) if isinstance(value, dict) else flat(value, "body")


def _form(text: str) -> dict[str, str]:
    return {name: ",".join(values) for name, values in parse_qs(text, keep_blank_values=True).items()}
