"""Watches a file for changes: with system notifications where there are any, otherwise by polling.

An event only prompts the caller to compare the file's content. So a spurious event is harmless, and the next
comparison makes up for a missed one, as in a network folder or a folder that was replaced.
"""

import importlib.util
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from exercises.grader.judging.answers import read_regular
from jobqueue.installation import install_command

POLL_SECONDS = 0.3
SURE_MILLIS = 2_000  # even without an event: a folder that was replaced sends none
DEBOUNCE_SECONDS = 0.05
MOST_REREADS = 20
DEBOUNCE_MILLIS = 200

Looks = Callable[[Path], Iterator[None]]
"""`polled` or `notified`: an endless generator that blocks until it's time to look at the file again."""


def way(*, poll: bool) -> tuple[Looks, str]:
    """Return the function that watches a file, by polling or by notifications, and a description of it."""
    if poll:
        return polled, f"looking every {POLL_SECONDS} s"
    if importlib.util.find_spec("watchfiles") is None:
        return (
            polled,
            f"looking every {POLL_SECONDS} s; to notice changes at once: {install_command('watch')}",
        )
    return notified, "changes are noticed at once"


def polled(path: Path) -> Iterator[None]:
    """Yield a few times a second, forever. Each yield prompts the caller to read the file."""
    del path
    while True:
        yield
        time.sleep(POLL_SECONDS)


def notified(path: Path) -> Iterator[None]:
    """Yield whenever the system reports that the file changed, and every few seconds anyway."""
    from watchfiles import watch  # noqa: PLC0415  an extra

    yield  # the first look comes at once
    while True:
        try:
            changes = watch(
                path.parent,
                watch_filter=lambda _, changed: Path(changed).name == path.name,
                debounce=DEBOUNCE_MILLIS,
                rust_timeout=SURE_MILLIS,
                yield_on_timeout=True,
                recursive=False,
            )
            for _ in changes:
                yield
        except OSError:  # the folder is gone, or the system has no more watches to give
            yield
            time.sleep(POLL_SECONDS)


def changed(path: Path, seen: bytes | None, most_bytes: int) -> bytes | None:
    """Return a file's bytes, or None if it's missing. If they differ from `seen`, reread until they're stable.

    An editor may empty a file before it writes.

    Raises:
        OSError: It is there and cannot be read.
    """
    now = _contents(path, most_bytes)
    for _ in range(MOST_REREADS):
        if now == seen:
            break
        time.sleep(DEBOUNCE_SECONDS)
        before, now = now, _contents(path, most_bytes)
        if now == before:
            break
    return now


def _contents(path: Path, most_bytes: int) -> bytes | None:
    try:
        return read_regular(path, most_bytes)
    except FileNotFoundError:
        return None
