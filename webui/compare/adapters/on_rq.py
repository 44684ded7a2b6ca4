"""RQ, whose worker forks a process for each job."""

import time
from datetime import timedelta
from typing import Any

from redis import Redis
from rq import Queue, Retry, Worker

from webui.compare.job import BROKER, SETTINGS, STORY, Status, note, work

queue = Queue(connection=Redis.from_url(BROKER))


def run_worker() -> None:
    """Work on one job at a time. Delayed jobs need a worker with the scheduler."""
    note("ready")
    worker = Worker([queue], connection=queue.connection, job_monitoring_interval=1)
    worker.work(with_scheduler=SETTINGS["with_scheduler"])


def submit(delay_seconds: int) -> Any:
    """Submit the job."""
    options: dict[str, Any] = {
        "retry": Retry(max=SETTINGS["retries"]) if SETTINGS["retries"] else None,
        "job_timeout": SETTINGS["job_timeout"] if STORY == "slow" else None,
    }
    if delay_seconds:
        return queue.enqueue_in(timedelta(seconds=delay_seconds), work, **options)
    return queue.enqueue(work, **options)


def look(job: Any) -> Status:
    """Return the job's status, after running the cleanup that RQ's workers run periodically."""
    # Not for production: a heartbeat lasts 61 s, too long for an experiment. Looking 57 s ahead makes it 4 s.
    queue.started_job_registry.cleanup(time.time() + 57)
    state = job.get_status().value
    return Status(state, state not in {"finished", "failed"}, state == "failed", job.return_value(refresh=True))
