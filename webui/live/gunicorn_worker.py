"""Fits a `Service` to the gunicorn process that serves it.

Event streams and waiting claims each hold a thread for long. So they must leave threads for other requests, and
end when the process stops: gunicorn waits for them, and serves nobody meanwhile. Blocked submits must leave
threads free too.

WSGI tells an application neither fact, and gunicorn's hooks need a configuration file. So this reads both from
gunicorn's worker object. A signal handler of our own would miss `--max-requests`, and be lost with `--preload`.
"""

import inspect
import logging
import os
import threading
import traceback
from typing import Any

from webui.live.service import Service
from webui.live.slots import MAX_CLAIMS, MAX_STREAMS, Slots, SubmitSlots

_logger = logging.getLogger(__name__)

_POLL_SECONDS = 0.2


def configure_for_gunicorn(service: Service) -> None:
    """Limit a service's open requests to fit gunicorn's threads, and stop it when gunicorn stops.

    Call this during gunicorn's first request.
    """
    from gunicorn.workers.base import Worker  # noqa: PLC0415 - needed only under gunicorn
    from gunicorn.workers.base_async import AsyncWorker  # noqa: PLC0415

    callers = [frame.f_locals.get("self") for frame, _ in traceback.walk_stack(inspect.currentframe())]
    worker = next((caller for caller in callers if isinstance(caller, Worker)), None)
    if worker is None:
        _logger.warning(
            "gunicorn's worker wasn't found, so waiting requests can take all threads and delay a restart. "
            "Does a middleware move requests to another thread? If so, serve webui.wsgi:application without it."
        )
        return
    if not isinstance(worker, AsyncWorker):  # which has no fixed number of threads
        service.claims = Slots(min(MAX_CLAIMS, worker.cfg.threads // 2))
        service.streams = Slots(min(MAX_STREAMS, worker.cfg.threads // 4))
        reserved = max(1, worker.cfg.threads // 8)
        service.submits = SubmitSlots(worker.cfg.threads - reserved, beside=(service.claims, service.streams))
    threading.Thread(
        target=_stop_when_worker_exits, args=(worker, service), name="gunicorn", daemon=True
    ).start()


def _stop_when_worker_exits(worker: Any, service: Service) -> None:
    while not service.health.wait_for_stop(_POLL_SECONDS):
        if worker.ppid != os.getppid():  # if its master dies, gunicorn stops serving but leaves `alive` set
            worker.alive = False
        if not worker.alive:
            service.health.stop()
