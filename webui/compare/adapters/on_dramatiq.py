"""Dramatiq on Redis."""

import threading
from contextlib import suppress
from typing import Any

import dramatiq
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import ResultError, Results
from dramatiq.results.backends import RedisBackend

from webui.compare.job import BROKER, SETTINGS, Status, note, work

broker = RedisBroker(url=BROKER, heartbeat_timeout=3000, maintenance_chance=SETTINGS["maintenance_chance"])
broker.add_middleware(Results(backend=RedisBackend(url=BROKER)))
dramatiq.set_broker(broker)


@dramatiq.actor(
    max_retries=2, min_backoff=500, max_backoff=1000, time_limit=SETTINGS["time_limit"], store_results=True
)
def invoice() -> str:
    """Do the job."""
    return work()


def run_worker() -> None:
    """Work on one job at a time, as one process of the command `dramatiq` does."""
    note("ready")
    broker.emit_after("process_boot")
    dramatiq.Worker(broker, worker_threads=1).start()
    threading.Event().wait()


def submit(delay_seconds: int) -> Any:
    """Submit the job."""
    return invoice.send_with_options(delay=delay_seconds * 1000 or None)


def look(message: Any) -> Status:
    """Return the message's status.

    Dramatiq stores no state for a job, so this counts the messages in Redis.
    """
    counts = broker.client.pipeline()
    for name in ("default", "default.DQ", "default.XQ"):  # ready or running, delayed, dead
        counts.hlen(f"dramatiq:{name}.msgs")
    queued, delayed, dead = counts.execute()
    result = None
    with suppress(ResultError):
        result = message.get_result()
    is_kept = bool(queued or delayed)
    if dead:
        return Status("dead letter", is_kept, is_failed=True, result=result)
    return Status("unacknowledged" if is_kept else "acknowledged", is_kept, result=result)
