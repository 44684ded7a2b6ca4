"""Delivers a durable queue's events after their commit, and wakes its idle workers."""

import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, NamedTuple

from jobqueue.clock import MonotonicClock
from jobqueue.errors import StoreError
from jobqueue.events import EventDispatcher, EventKind, EventLog
from jobqueue.notifier import Notifier, WaitForChange
from jobqueue.stores.database import Database

_SLICE_MILLIS = 100
_IDLE_SLICES = 20
"""Once no worker waits, the listener stays connected for this many `_SLICE_MILLIS`: one soon waits again."""
_RETRY_MILLIS = 2000
"""How long the listener waits to reconnect after a failure; each try also makes waiting threads poll."""


class DatabaseNotifier(Notifier):
    """Wakes waiting threads when the database reports a change.

    A background thread listens for changes on its own connection.

    If that connection is lost, or a pooler keeps notices from coming, nobody is woken. Waiting threads then
    find work by polling now and then.
    """

    def __init__(self, database: Database) -> None:
        super().__init__()
        self._database = database
        self._clock = MonotonicClock()
        self._next_try = 0

    def begin_in_child(self) -> None:
        """Reset the notifier's state, at creation and in a forked child.

        A child doesn't inherit the listener thread.
        """
        super().begin_in_child()
        self._thread: threading.Thread | None = None

    @contextmanager
    def listening(self) -> Iterator[WaitForChange]:
        """Yield a function that waits for a change in the database.

        That function starts the listener thread if it isn't running.
        """
        with super().listening() as wait_for_change:

            def wait(millis: int) -> bool:
                # A new listener has missed earlier changes, so report one: the caller then polls again.
                return self._start_listener_if_needed() or wait_for_change(millis)

            yield wait

    def close(self) -> None:
        """Stop the listener thread, which closes its connection."""
        thread, self._thread = self._thread, None
        if thread is not None:
            thread.join(1)  # longer only if the server is silent; the thread closes its connection itself

    def _start_listener_if_needed(self) -> bool:
        """Start the listener thread unless it's running or has just failed, and return whether it started."""
        with self._condition:
            if (self._thread is not None and self._thread.is_alive()) or self._clock.now() < self._next_try:
                return False
            listens = threading.Event()
            self._thread = threading.Thread(
                target=self._listen_for_changes, args=(listens,), name="notices", daemon=True
            )
            self._thread.start()
        listens.wait(1)
        return True

    def _listen_for_changes(self, listens: threading.Event) -> None:
        """Wake the waiting threads whenever the database changes.

        This ends when no thread has waited for a while, when the database fails, or after `close`.
        """
        connection = self._database.new_connection()
        slices_left = _IDLE_SLICES
        try:
            # The first wait subscribes to changes. `close` ends the loop by setting `_thread` to None.
            connection.wait_for_change(0)
            listens.set()
            while slices_left and self._thread is threading.current_thread():
                if connection.wait_for_change(_SLICE_MILLIS):
                    self.notify()
                slices_left = _IDLE_SLICES if self._waiting else slices_left - 1
        except StoreError:
            self._next_try = self._clock.now() + _RETRY_MILLIS
            self.notify()  # the next poll reports the reason
        finally:
            listens.set()
            connection.close()


class Post(NamedTuple):
    """An event that is held back until its transaction commits.

    The fields are the arguments of `EventDispatcher.post`, in order.
    """

    at: int
    kind: EventKind
    job_id: str | None
    worker_id: str | None
    attempt: int
    generation: int
    detail: Mapping[str, Any]


class WaitingDispatcher(EventDispatcher):
    """An event dispatcher that holds events back until their transaction commits."""

    def __init__(self, log: EventLog | None) -> None:
        super().__init__(log)
        self._posts: list[Post] = []

    def post(  # noqa: PLR0917 - in the order of the event's own fields
        self,
        at: int,
        kind: EventKind,
        job_id: str | None,
        worker_id: str | None,
        attempt: int,
        generation: int,
        detail: Mapping[str, Any],
    ) -> None:
        """Buffer an event until the transaction ends."""
        self._posts.append(Post(at, kind, job_id, worker_id, attempt, generation, detail))

    def release(self, *, happened: bool) -> None:
        """Post the buffered events if `happened` is true, as after a commit, and otherwise discard them."""
        posts, self._posts = self._posts, []
        if happened:
            for post in posts:
                super().post(*post)
