"""`listening`: waiting for work without polling for it."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from jobqueue.clock import MonotonicClock
from jobqueue.errors import StoreError
from jobqueue.steps import Steps
from jobqueue.store import READING

LOOK_MILLIS = 200
"""How long a wait takes at most until it looks whether it is over."""
_APART_MILLIS = 20
"""The ends of two waits are so far apart: a busy neighbour's changes must not make idle workers spin."""


@contextmanager
def listening(queue: Steps, is_over: Callable[[], bool] = lambda: False) -> Iterator[Callable[[int], None]]:
    """Notice new work from now on, until the end of the block.

    Yields:
        A function that lets so many milliseconds pass. It returns earlier if a job was submitted, retried,
        released or resumed since it was called last, when something becomes due, and when `is_over`.

    A notice can be lost on its way from another process. So poll now and then in any case.
    """
    time, rest = MonotonicClock(), threading.Event()
    ended_at = time.now() - _APART_MILLIS
    with queue._store.notifier.listening() as wait_for_change:

        def wait(millis: int) -> None:
            nonlocal ended_at
            rest.wait(max(0, ended_at + _APART_MILLIS - time.now()) / 1000)
            left = min(millis, _until_due(queue, millis))
            ends = time.now() + left
            while left > 0 and not wait_for_change(min(left, LOOK_MILLIS)) and not is_over():
                left = ends - time.now()
            ended_at = time.now()

        yield wait


def _until_due(queue: Steps, most: int) -> int:
    """Return in how many milliseconds a delay or a lease is over; `most` if that is not known."""
    try:
        with queue._store.transaction(READING):
            now = queue._expire_due()
            due_at = queue._store.next_due
    except StoreError:  # the next poll reports it
        return most
    return most if due_at is None else max(1, due_at - now)
