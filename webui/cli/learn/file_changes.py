"""Watches a file for changes.

An event only prompts the caller to compare the file's content. So a spurious event is harmless, and the next
comparison makes up for a missed one, as in a network folder or a folder that was replaced.
"""

import time
from collections.abc import Iterator
from pathlib import Path

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import read_regular_file

EVENT_GROUPING_MILLIS = 200  # events that come this close together count as one
MAX_SILENCE_MILLIS = 2_000  # after this the file is read without an event: a replaced folder sends none
DEBOUNCE_SECONDS = 0.05  # between two reads of a file that may be half written
MAX_REREADS = 20


def watch_file(path: Path, *, poll: bool) -> Iterator[None]:
    """Yield immediately, then whenever the file may have changed, and every few seconds anyway."""
    from watchfiles import watch  # noqa: PLC0415  a browser's Python doesn't have it

    yield
    try:
        for _ in watch(
            path.parent,
            watch_filter=None,
            debounce=EVENT_GROUPING_MILLIS,
            rust_timeout=MAX_SILENCE_MILLIS,
            yield_on_timeout=True,
            force_polling=poll or None,  # with None, it polls where it has to, as under WSL
            recursive=False,
        ):
            yield
    except OSError as problem:  # such as the system's limit on watches
        advice = "" if poll else " Try again with --poll."
        raise ExerciseError(f"{path.parent} can't be watched: {str(problem).rstrip('.')}.{advice}") from problem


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
