"""Warns if repeating a request may do harm, although http.py assumes that it's harmless.

A test's server is usually a mock, so its real behavior can't be seen. These are guesses, and never make a run
unsafe. http.py calls `check` with each of a job's requests that succeeds.
"""

import inspect
import traceback
from typing import NamedTuple

from jobqueue.testing import guesses
from jobqueue.testing.auto.flattening import flat, parsed
from jobqueue.testing.auto.libraries.http_request import Request
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.call_sites import is_users


def check(testbed: Testbed, line: Line, sent: Request, reply: bytes | None) -> None:
    """Warn if there are signs that repeating a successful request would do harm on a real server.

    `line` is the request's step, and `reply` is the response's body, if that has been read.
    """
    _warn_if_not_idempotent(testbed, line, sent)
    _warn_of_static_mock(testbed, line, sent, reply if sent.reads else sent.body)
    _warn_of_repeated_delete(testbed, line, sent)


def _warn_if_not_idempotent(testbed: Testbed, line: Line, sent: Request) -> None:
    """Warn of a GET, PUT or DELETE whose URL or field names suggest that repeating it does harm."""
    if sent.key or sent.method not in {"GET", "PUT", "DELETE"}:
        return
    if guesses.looks_like_action(f"{sent.parts.path}?{sent.parts.query}", [*sent.query, *sent.fields]):
        testbed.findings.warn(
            f"{sent.endpoint} ({line.where}) looks like an action, but the test treats a repeated "
            f"{sent.method} as harmless. Use trial.patch to replace the function that sends the request with "
            "a fake that records its calls. If repeating the request is harmless, pass "
            f'ignore=["{sent.endpoint}"].',
            about=line.where,
        )


class _Transfer(NamedTuple):
    """A successful request, with the data that it read or wrote.

    `path` always ends in a slash.
    """

    method: str
    path: str
    data: object


def _warn_of_static_mock(testbed: Testbed, line: Line, sent: Request, data: object) -> None:
    """Warn if a static HTTP mock may hide a double update.

    The sign is a retry that writes again after a GET returned the same data as before the first write:

        GET stock -> 5, PUT stock 4, crash, GET stock -> 5 again, PUT stock 4

    A real server would have answered 4, and the retry would have written 3.
    """
    current = _Transfer(sent.method, f"{sent.parts.path.rstrip('/')}/", data)
    transfers = testbed.per_run(("requests", sent.parts.netloc), list[_Transfer])
    stale_reads = _list_stale_reads(transfers, current)
    transfers.append(current)
    repeat_counts_once = sent.tag() in {Tag.REPLACES, Tag.KEYED}
    if not testbed.has_faults or not repeat_counts_once:
        return

    if any(_is_write_based_on_read(current, read) for read in stale_reads):
        testbed.findings.warn(
            f"After a fault, {line.name} ({line.where}) is repeated after a GET whose response didn't reflect "
            f"the first {sent.method}. So the test wouldn't notice if a change such as stock - 1 were applied "
            f"twice. Make the mock return what the {sent.method} stored, and give the mock a starting value "
            "that the job changes.",
            about=line.where,
        )


def _list_stale_reads(transfers: list[_Transfer], write: _Transfer) -> list[_Transfer]:
    """Return the GETs that got the same data before and after the first write to the path of `write`.

    Only a write with the same method counts.
    """
    for index, earlier in enumerate(transfers):
        if (earlier.method, earlier.path) == (write.method, write.path):
            before = transfers[:index]
            return [read for read in transfers[index:] if read.method == "GET" and read in before]
    return []


def _is_write_based_on_read(write: _Transfer, read: _Transfer) -> bool:
    """Return whether a write seems to be computed from the data of an earlier read.

    That is so if the write replaces the resource that was read, or sends a different number in a field that was
    read.
    """
    if not isinstance(read.data, bytes):
        return False
    is_related_path = write.path.startswith(read.path) or read.path.startswith(write.path)
    if is_related_path and write.method in {"PUT", "DELETE"}:
        return True
    old_values = _index_values_by_leaf_name(read.data)
    return any(
        isinstance(value, int | float) and old_values.get(name, value) != value
        for name, value in _index_values_by_leaf_name(write.data).items()
    )


def _warn_of_repeated_delete(testbed: Testbed, line: Line, sent: Request) -> None:
    """Warn if a retry's DELETE succeeds again, and the code that sends it doesn't mention the status 404."""
    if sent.method != "DELETE":
        return
    first = testbed.per_run(("deleted", sent.url), lambda: line)
    if first is line or not testbed.has_faults:
        return

    stack = [frame.f_code for frame, _ in traceback.walk_stack(inspect.currentframe())]
    # A function's constants and names show a `404` or a `NOT_FOUND` without its source.
    used = [(code.co_consts, code.co_names) for code in stack if is_users(code.co_filename)]
    if not guesses.mentions_404(repr(used)):
        testbed.findings.warn(
            f"After a fault, {line.name} ({line.where}) is repeated, and succeeds again. A real server may "
            "respond with 404 instead, and then every retry would fail. Treat a 404 as success.",
            about=line.where,
        )


def _index_values_by_leaf_name(data: object) -> dict[str, object]:
    """Return the values in a JSON body, keyed by their innermost names, such as "stock" for "item.stock"."""
    fields = flat(parsed(data)) if isinstance(data, str | bytes) else {}
    return {name.rpartition(".")[2]: value for name, value in fields.items()}
