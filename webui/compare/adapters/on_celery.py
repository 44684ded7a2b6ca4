"""Celery on Redis, with the prefork pool.

`jobkit compare` runs one job on this system, and crashes or freezes its worker. `process.py` imports this
module in each process: a worker calls `run_worker`, and the producer calls `submit`, and then `look` with what
that returned.

`job.py` has the rest. `SETTINGS` are the experiment's, and `BROKER` is the address of Redis. `work` does the
job and returns the worker's name, and `note("ready")` tells the driver that it can go on. In a `Status`,
`is_kept` means that the system still has the job.
"""

from typing import Any

from celery import Celery, signals
from redis import Redis

from webui.compare.job import BROKER, SETTINGS, Status, note, work

url = BROKER.replace("unix://", "redis+socket://")
app = Celery("shop", broker=url, backend=url)
app.conf.update(
    task_acks_late=SETTINGS["task_acks_late"],
    task_reject_on_worker_lost=SETTINGS["task_reject_on_worker_lost"],
    task_retry_on_worker_lost=SETTINGS["task_retry_on_worker_lost"],
    worker_prefetch_multiplier=SETTINGS["worker_prefetch_multiplier"],
    broker_transport_options={
        "visibility_timeout": SETTINGS["visibility_timeout"],
        # Without these two, workers look for overdue messages only every 100 s.
        "unacked_restore_interval": 1,
        "unacked_restore_throttle": 1,
    },
)


@app.task(name="invoice", max_retries=2, default_retry_delay=1)
def invoice() -> str:
    """Do the job."""
    return work()


def run_worker() -> None:
    """Work on one job at a time."""
    signals.worker_ready.connect(lambda **_: note("ready"), weak=False)
    app.worker_main(["worker", "--concurrency=1", "--without-mingle", "--without-gossip"])


def submit(delay_seconds: int) -> Any:
    """Submit the job."""
    return invoice.apply_async(countdown=delay_seconds or None)


def look(task: Any) -> Status:
    """Return the task's status.

    Celery reports PENDING for a lost task as well as for a waiting one, so this asks Redis too.
    """
    with Redis.from_url(BROKER) as redis:
        # The list "celery" has the waiting messages, and the hash "unacked" those that workers have taken.
        is_kept = any(redis.pipeline().llen("celery").hlen("unacked").execute())
    state = task.state
    return Status(
        state, is_kept, is_failed=state == "FAILURE", result=task.result if state == "SUCCESS" else None
    )
