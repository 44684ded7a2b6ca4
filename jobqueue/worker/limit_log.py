"""Logs when a dispatch limit falls or recovers, to explain why a worker is idle while jobs are ready."""

import logging
import threading

from jobqueue.clock import TimeSource
from jobqueue.worker import leasing

_logger = logging.getLogger("jobqueue.worker")

QUIET_MILLIS = 60_000
"""After a logged drop, only a new low is logged for this long. Under overload, the limit drops constantly."""


class LimitLog:
    """Logs when a job type's dispatch limit drops, and once more when it's back at its ceiling."""

    def __init__(self, queue: leasing.LeasingQueue, types: list[str], time: TimeSource) -> None:
        self._queue = queue
        self._types = types
        self._time = time
        self._logged: dict[str, int] = {}  # by type, the limit that was logged last
        self._fell_to: dict[str, int] = {}  # by type, the limit in the latest message about a drop
        self._quiet_until: dict[str, int] = {}
        self._active: object = None  # the limits that those three are about
        self._lock = threading.Lock()  # handler threads poll too

    def update(self) -> None:
        """Log any change in the dispatch limits of the worker's job types, without querying the store."""
        active = leasing.active_limits_of(self._queue)
        if active is None or active.dispatch is None:
            return
        with self._lock:
            if active is not self._active:  # the rules have changed, which resets the limits
                self._active = active
                self._logged.clear()
                self._fell_to.clear()
            for type_ in self._types:
                self._log_change(type_, active.dispatch_limit(type_), active.dispatch.ceiling)

    def _log_change(self, type_: str, limit: int, ceiling: int) -> None:
        now = self._time.now()
        logged = self._logged.get(type_, ceiling)
        is_deeper = limit < self._fell_to.get(type_, ceiling)
        if is_deeper or (limit < logged and now >= self._quiet_until[type_]):
            self._logged[type_] = limit
            self._fell_to[type_] = limit
            self._quiet_until[type_] = now + QUIET_MILLIS
            _logger.warning(
                "failures have lowered the dispatch limit of type %s to %d of %d", type_, limit, ceiling
            )
        elif limit == ceiling and logged < ceiling:
            self._logged[type_] = limit
            # A warning too, or a log could show the fall without its end.
            _logger.warning("the dispatch limit of type %s has recovered to %d", type_, ceiling)
