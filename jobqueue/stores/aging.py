"""Decides which `aging_millis` applies when several programs share a store.

A ready job's band and rank are stored, so the store keeps the aging of its workers. A queue sets that at its
first poll, and never again: so two workers that disagree don't rewrite the backlog in turn. From then on it
ranks jobs with its own aging. Producers and readers use the store's, and read it in each call.

Until the first poll there are no workers to follow. Then a queue can set it to answer which job is next.
"""

import logging

from jobqueue.store import CHANGING, READING
from jobqueue.stores.connections import Connections
from jobqueue.wording import format_seconds

_logger = logging.getLogger(__name__)

_READ_AGING = "SELECT aging_millis, was_polled FROM totals"
# The WHERE is needed because a worker may have made its first poll since a reader read the setting.
_WRITE_AGING = "UPDATE totals SET aging_millis = :aging_millis, was_polled = :polls WHERE was_polled <= :polls"

# Makes ready jobs due from the instant at which they became ready, so the next sweep ranks them again. High
# jobs never age. If aging ends, only the jobs that have aged (rank0 = 0) are out of place.
_RANK_AGAIN = """
    UPDATE jobs SET due_at = {greatest}(run_at, pending_since) WHERE number IN (
        SELECT number FROM jobs WHERE is_ready = 1 AND priority <= 0 AND (:has_aging = 1 OR rank0 = 0)
        ORDER BY number {lock})
"""


class Aging:
    """Decides when a queue object writes its `aging_millis` setting to the shared store."""

    def __init__(self, connections: Connections) -> None:
        self._connections = connections
        self._session = connections.first.session
        self._own_millis = self._session.ranking.own_aging
        self._has_looked = False
        self._has_warned = False

    def on_open(self) -> None:
        """Write this queue's aging setting to a store that has none and has never been polled.

        Otherwise the first poll would have to recompute the order of all waiting jobs.
        """
        if self._own_millis is not None and self._session.ranking.stored_aging is None:
            self._save_aging_setting(polls=False)

    def before_look(self) -> None:
        """Apply this queue's aging setting to an unpolled store, before the first `next_up` or `why_not`."""
        if not self._has_looked and not self._session.ranking.has_polled:
            self._save_aging_setting(polls=False)
            self._has_looked = True

    def before_poll(self) -> None:
        """Write this queue's aging setting to the store, if the queue is about to make its first poll."""
        if not self._session.ranking.has_polled:
            self._save_aging_setting(polls=True)
            self._session.ranking.has_polled = True

    def after_poll(self) -> None:
        """Warn once if another queue has changed the store's aging since this one's first poll."""
        stored_millis = self._session.ranking.stored_aging
        if stored_millis != self._own_millis and not self._has_warned:
            self._has_warned = True
            _warn_about_aging_change("Another worker process has changed", self._own_millis, stored_millis)

    def _save_aging_setting(self, *, polls: bool) -> None:
        """Save this queue's aging setting, and mark the ready jobs to be ranked again if it has changed.

        `polls` is true if a poll follows. Otherwise, a store that has already been polled keeps its setting.
        """
        session = self._session
        # Read first, since usually nothing changes. `chosen` makes room on the server for the first connection.
        with self._connections.chosen(CHANGING), session(READING):
            ((stored_millis, was_polled),) = session.read(_READ_AGING)
        session.ranking.stored_aging = stored_millis
        differs = stored_millis != self._own_millis
        must_write = (differs or not was_polled) if polls else (differs and not was_polled)
        if not must_write:
            return

        with session(CHANGING), session.database.patiently():
            if differs:
                session.database.lock("aging")  # of workers that start together, only the first ranks the jobs
            ((stored_millis, was_polled),) = session.read(_READ_AGING)
            if was_polled and not polls:
                return
            if stored_millis != self._own_millis:
                if was_polled:
                    _warn_about_aging_change("This queue's first poll changes", stored_millis, self._own_millis)
                session.write(_RANK_AGAIN, has_aging=int(self._own_millis is not None))
            session.write_at_commit(_WRITE_AGING, aging_millis=self._own_millis, polls=int(polls))
        session.ranking.stored_aging = self._own_millis


def _warn_about_aging_change(who_changes: str, old_millis: int | None, new_millis: int | None) -> None:
    old, new = (
        "none" if millis is None else f"{format_seconds(millis)} s" for millis in (old_millis, new_millis)
    )
    _logger.warning(
        "%s the store's aging from %s to %s. Give every worker process the same --aging, or aging_millis.",
        who_changes,
        old,
        new,
    )
