"""Logs that a dispatch limit has fallen or recovered, which explains a worker that idles beside ready jobs."""

import logging
import threading

from jobqueue.clock import TimeSource
from jobqueue.worker import leasing

_logger = logging.getLogger("jobqueue.worker")

QUIET_MILLIS = 60_000
"""For this long after a logged fall, only a deeper one is logged. Under an overload, it falls all the time."""


class LimitLog:
    """Logs a type's limit when it's lower than the log last said, and once when it's back at its ceiling."""

    def __init__(self, queue: leasing.LeasingQueue, types: list[str], time: TimeSource) -> None:
        self._queue = queue
        self._types = types
        self._time = time
        self._logged: dict[str, int] = {}  # by type, the limit in its latest line
        self._fell_to: dict[str, int] = {}  # by type, the limit in its latest line about a fall
        self._quiet_until: dict[str, int] = {}
        self._lock = threading.Lock()  # handler threads poll too

    def update(self) -> None:
        """Log what has changed. It sends nothing to the store."""
        active = leasing.active_limits_of(self._queue)
        if active is None or active.dispatch is None:
            return
        with self._lock:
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
