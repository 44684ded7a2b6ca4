"""Wakes the claims that wait for a job, and only those that could get one.

If each claim listened to the queue itself, every submit would make all of them poll. So one thread listens.
Claims that want the same jobs stand in one line, and it wakes only the first. If that gets a job, it wakes the
next.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import chain
from typing import NamedTuple

from jobqueue import StoreError
from webui.live.served_queue import ServedQueue

_MAX_SLEEP_MILLIS = 2000
"""How long the listener sleeps at most, since a notification can get lost."""


class ClaimFilter(NamedTuple):
    """The job types and tenants that a worker's claim accepts.

    None means any.
    """

    types: frozenset[str] | None
    tenants: frozenset[str] | None


class WaitingClaims:
    """The workers' claims that are waiting for a job in this process.

    Its listener thread runs only while a claim is waiting.
    """

    def __init__(self, queue: ServedQueue) -> None:
        self._queue = queue
        self._lock = threading.Lock()  # guards the fields below
        self._lines: dict[ClaimFilter, list[threading.Event]] = {}
        self._listener: threading.Thread | None = None

    @contextmanager
    def join_line(self, wanted: ClaimFilter) -> Iterator[threading.Event]:
        """Add a claim to the line of waiting claims, and yield an event that is set when it should poll.

        If the event is still set when the block ends, the next claim in line polls.
        """
        turn = threading.Event()
        with self._lock:
            if self._listener is None or not self._listener.is_alive():
                self._listener = threading.Thread(target=self._listen_for_jobs, name="claims", daemon=True)
                self._listener.start()
            line = self._lines.setdefault(wanted, [])
            if not line:  # nobody has watched for these jobs since the claim's first poll
                turn.set()
            line.append(turn)
        try:
            yield turn
        finally:
            with self._lock:
                line.remove(turn)
                if not line:
                    del self._lines[wanted]
                elif turn.is_set():
                    line[0].set()

    def _listen_for_jobs(self) -> None:
        with self._queue.listening(lambda: not self._lines) as sleep:
            while True:
                with self._lock:
                    if not self._lines:
                        self._listener = None
                        return
                    types = {*chain.from_iterable(wanted.types or () for wanted in self._lines)}
                self._wake_first_claims(self._filter_ready_types(types))
                sleep(_MAX_SLEEP_MILLIS)

    def _filter_ready_types(self, types: set[str]) -> set[str]:
        """Return those of the job types that may have a ready job.

        For a queue in memory that is all of them, because a poll is cheap there.
        """
        if types and hasattr(self._queue, "ready_types"):
            with suppress(StoreError):  # the claims' own polls report it
                return set(self._queue.ready_types(types))
        return types

    def _wake_first_claims(self, ready_types: set[str]) -> None:
        with self._lock:
            for wanted, line in self._lines.items():
                if wanted.types is None or wanted.types & ready_types:
                    line[0].set()
