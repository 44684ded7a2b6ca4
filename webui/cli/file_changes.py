"""Watches a file for changes, with system notifications if available, and otherwise by polling.

An event only prompts the caller to compare the file's content. So a spurious event is harmless, and the next
comparison makes up for a missed one, as in a network folder or a folder that was replaced.
"""

import importlib.util
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from exercises.grader.judging.answers import read_regular_file
from jobqueue.installation import install_command

POLL_SECONDS = 0.3
EVENT_GROUPING_MILLIS = 200  # events that come this close together count as one
MAX_SILENCE_MILLIS = 2_000  # after this the file is read without an event: a replaced folder sends none
DEBOUNCE_SECONDS = 0.05  # between two reads of a file that may be half written
MAX_REREADS = 20

Watcher = Callable[[Path], Iterator[None]]
"""An endless generator that blocks until it's time to read the file again."""


def choose_file_watcher(*, poll: bool) -> tuple[Watcher, str]:
    """Return the function that watches a file, by polling or by notifications, and a description of it."""
    if poll:
        return watch_by_polling, f"looking every {POLL_SECONDS} s"
    if importlib.util.find_spec("watchfiles") is None:
        return (
            watch_by_polling,
            f"looking every {POLL_SECONDS} s; to notice changes at once: {install_command('watch')}",
        )
    return watch_by_notifications, "changes are noticed at once"


def watch_by_polling(_path: Path) -> Iterator[None]:
    """Yield a few times a second, forever, so that the caller rereads the file."""
    while True:
        yield
        time.sleep(POLL_SECONDS)


def watch_by_notifications(path: Path) -> Iterator[None]:
    """Yield whenever the system reports that the file changed, and every few seconds anyway."""
    from watchfiles import watch  # noqa: PLC0415  an extra

    yield  # the first read happens immediately
    while True:
        try:
            changes = watch(
                path.parent,
                watch_filter=lambda _change, file: Path(file).name == path.name,
                debounce=EVENT_GROUPING_MILLIS,
                rust_timeout=MAX_SILENCE_MILLIS,
                yield_on_timeout=True,
                recursive=False,
            )
            for _ in changes:
                yield
        except OSError:  # the folder is gone, or the system's limit on watches is reached
            yield
            time.sleep(POLL_SECONDS)


def read_when_stable(path: Path, last_content: bytes | None, max_bytes: int) -> bytes | None:
    """Return a file's content once it has stopped changing, or None if the file is missing.

    An editor may empty a file before it writes. So content that differs from `last_content` is reread until two
    reads agree, at most `MAX_REREADS` times.

    Raises:
        OSError: The file exists but can't be read.
    """
    content = _read_if_exists(path, max_bytes)
    for _ in range(MAX_REREADS):
        if content == last_content:
            break
        time.sleep(DEBOUNCE_SECONDS)
        before = content
        content = _read_if_exists(path, max_bytes)
        if content == before:
            break
    return content


def _read_if_exists(path: Path, max_bytes: int) -> bytes | None:
    try:
        return read_regular_file(path, max_bytes)
    except FileNotFoundError:
        return None
