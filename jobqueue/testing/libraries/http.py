"""What requests and httpx share: which requests are effects, and when two of them count as one."""

import inspect
import re
import traceback
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import NamedTuple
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


class Exchange(NamedTuple):
    """A request that is in progress.

    Attributes:
        gets_503: whether to return a simulated 503 response instead of sending the request.
        replied: to be called with the reply's status, and its body if the client has read that already.
    """

    gets_503: bool
    replied: Callable[[int, object], None]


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
    parts, reads = urlsplit(url), method in {"GET", "HEAD", "OPTIONS"}
    host, replaces = parts.hostname or "", method in {"PUT", "DELETE"}
    query, fields = _form(parts.query), _body(headers, body)
    # A field of a nested object, such as "metadata.idempotency_key", is only data.
    named = [*headers.items(), *query.items(), *(item for item in fields.items() if "." not in item[0])]
    found = guesses.key_in(named, world.findings.ignore)
    key_name, key, _ = found or ("", "", False)
    subject = f"{method} {host}"
    words = f"{subject}{parts.path}{'?' * bool(parts.query)}{parts.query}{f' with key {key!r}' if key else ''}"
    tags = {"http", "read" if reads else "replaces" if replaces else "keyed" if key else "unkeyed"}
    faults = FAULTS if retries_503 else (*FAULTS, UNAVAILABLE)
    with world.step(subject, words, errors, subject=subject, tags=tags, faults=faults, host=host) as line:

        def replied(status: int, content: object) -> None:
            line.outcome = f"-> {status}"
            if reads:
                world.note(f"It assumes that a {method} to {host} changes nothing.")
            if status >= _FIRST_ERROR_STATUS:  # the receiver has refused it
                return
            if world.auto and line.where and not is_named(world.findings.ignore, subject, subject + parts.path):
                if not key:
                    _doubt_method(world, line, method, url, [*query, *fields])
                _doubt_mock(world, line, method, url, content if reads else body)
                if method == "DELETE":
                    _doubt_delete(world, line, url)
            if reads:
                return
            effect = Effect(subject, parts.path, (flat(query, "query") if query else {}) | fields)
            own_content = (
                _check(world, line, parts.netloc, found, effect)
                if found and world.auto and line.where
                else None
            )
            if replaces:
                world.note(f"It assumes that repeating a {method} to {host} does no harm.")
                world.record(line, effect, ("url", url), replaces=True)
                return
            if key:
                world.note(f"It assumes that {host} honours {key_name}.")
                line.key = key
            world.record(line, effect, (parts.netloc, parts.path, key, own_content) if key else None)

        yield Exchange(UNAVAILABLE in line.tags, replied)


def _check(world: World, line: Line, receiver: str, key: guesses.Key, effect: Effect) -> str | None:
    """Check an idempotency key that a job has sent: for an uncommitted row id in it, and for reuse.

    Returns:
        The request's content, if the key seems to be a credential and only the content tells requests apart.
    """
    check_key(world, key.value, line.where)
    for kept in without([effect], world.findings.ignore):
        words = f"{call_words(f'{kept.subject}{kept.label} ', (), kept.fields)[:150]} at {line.where}"
        conflict = world.once("keys", FirstUses).conflict(receiver, key.value, kept, words)
        if key.is_certain:
            world.condemn(conflict)
        elif conflict and doubt_reuse(world, receiver, key.name, conflict):
            return repr(kept.fields)
    return None


def _doubt_method(world: World, line: Line, method: str, url: str, names: list[str]) -> None:
    """Warn of a GET, PUT or DELETE whose URL or field names suggest that repeating it does harm."""
    parts = urlsplit(url)
    if guesses.looks_like_action(f"{parts.path}?{parts.query}", names) and method in {"GET", "PUT", "DELETE"}:
        world.warn(
            f"{line.name}{parts.path} ({line.where}) looks like an action, but a repeated {method} counts as "
            "harmless. Use trial.patch on the function that sends it, with a fake that keeps its calls. "
            f'If it is harmless, pass ignore=["{line.name}{parts.path}"].',
            about=line.where,
        )


def _doubt_mock(world: World, line: Line, method: str, url: str, data: object) -> None:
    """Warn if a static HTTP mock may hide a double update.

    The sign is a retry that writes again after a GET returned the same data as before the first write. A real
    server would have returned the updated data.
    """
    parts = urlsplit(url)
    path = f"{parts.path.rstrip('/')}/"
    # This run's successful requests to the host, with what each has read or written.
    seen = world.once(("requests", parts.netloc), list[tuple[str, str, object]])
    first = next((at for at, one in enumerate(seen) if one[:2] == (method, path)), len(seen))
    stale = [one for one in seen[first:] if one[0] == "GET" and one in seen[:first]]
    seen.append((method, path, data))
    if not world.delivery.story.plan or not (method in {"PUT", "DELETE"} or "keyed" in line.tags):
        return
    for _, read_path, content in stale:
        if not isinstance(content, bytes):
            continue
        is_near = path.startswith(read_path) or read_path.startswith(path)
        read, written = _by_last_name(content), _by_last_name(data)
        if (is_near and "replaces" in line.tags) or any(
            isinstance(value, int | float) and read.get(name, value) != value for name, value in written.items()
        ):
            world.warn(
                f"After a fault, {line.name} ({line.where}) is repeated after a GET that didn't show the first "
                f"{method}. A change such as stock - 1 would be made twice unnoticed. Let the mock answer with "
                f"what the {method} left, and start it from a value that the job changes.",
                about=line.where,
            )


def _doubt_delete(world: World, line: Line, url: str) -> None:
    """Warn if a retry's DELETE succeeds again, and the code that sends it doesn't mention the status 404."""
    first = world.once(("deleted", url), lambda: line)
    if first is line or not world.delivery.story.plan:
        return
    stack = [frame.f_code for frame, _ in traceback.walk_stack(inspect.currentframe())]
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
    if not isinstance(body, str | bytes):  # a stream can be read only once, and that is the request's turn
        return {"body": body and "a stream"}
    if boundary := re.search(r'boundary="?([^";]+)', str(headers.get("Content-Type", ""))):  # it's random
        body = (body.encode() if isinstance(body, str) else body).replace(boundary[1].encode(), b"")
    value = parsed(body)
    if isinstance(value, str) and "x-www-form-urlencoded" in str(headers.get("Content-Type", "")):
        value = _form(value)
    return flat(value) if isinstance(value, dict) else flat(value, "body")


def _form(text: str) -> dict[str, str]:
    return {name: ",".join(values) for name, values in parse_qs(text, keep_blank_values=True).items()}
