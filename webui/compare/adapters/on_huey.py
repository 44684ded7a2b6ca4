"""huey on SQLite.

`jobkit compare` runs one job on this system, and crashes or freezes its worker. `process.py` imports this
module in each process: a worker calls `run_worker`, and the producer calls `submit`, and then `look` with what
that returned.

`job.py` has the rest. `SETTINGS` are the experiment's. `work` does the job and returns the worker's name, and
`note("ready")` tells the driver that it can go on. In a `Status`, `is_kept` means that the system still has the
job.
"""

from typing import Any

from huey import SqliteHuey, signals
from huey.exceptions import TaskException

from webui.compare.job import SETTINGS, Status, note, work

huey = SqliteHuey(filename="huey.db")


@huey.task(retries=SETTINGS["retries"])
def invoice() -> str:
    """Do the job."""
    return work()


@huey.signal(signals.SIGNAL_INTERRUPTED)
def requeue_interrupted_task(_signal: str, task: Any) -> None:
    """Put a task back in the queue if the consumer is stopped.

    This isn't called in a process that is killed.
    """
    if SETTINGS["enqueue_if_interrupted"]:
        huey.enqueue(task)


def run_worker() -> None:
    """Work on one job at a time."""
    note("ready")
    kind = "process" if SETTINGS["processes"] else "thread"
    huey.create_consumer(workers=1, worker_type=kind, max_delay=0.5, health_check_interval=1).run()


def submit(delay_seconds: int) -> Any:
    """Submit the job."""
    return invoice.schedule(delay=delay_seconds) if delay_seconds else invoice()


def look(task: Any) -> Status:
    """Return the task's status and result.

    Neither a lost task nor a waiting one has a result, so this counts the queued tasks too.
    """
    is_kept = bool(huey.pending_count() or huey.scheduled_count())
    try:
        result = huey.result(task.id, preserve=True)
    except TaskException:
        return Status("error", is_kept, is_failed=True)
    return Status("has a result" if result else "no result", is_kept, result=result)
