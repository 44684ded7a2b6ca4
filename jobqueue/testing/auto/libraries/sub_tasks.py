"""Submits a sub-task, which is a job that a running Celery or RQ job submits.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply. A *step* is a
job's call at which it can do that, and a `line` is that step's entry in the record of the run.

The sub-task goes to the run's own queue, so no broker is needed. Submitting it is a step, so a fault can
prevent or repeat it. task_failures.py has what the two hooks share for a task that fails.
"""

from collections.abc import Iterable

from jobqueue.testing.auto.databases.orm_connection import connections_of, early_sub_tasks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import SUB_TASK
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import running_attempt
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.run_queue import Job
from jobqueue.testing.workers.wording import call_words


def submit(testbed: Testbed, job: Job, words: str, errors: FaultErrors) -> None:
    """Submit a sub-task to the run's queue, as a step of the running job.

    Args:
        testbed: the state of the current run.
        job: the sub-task.
        words: what a report shows for the step.
        errors: what the step raises if an error or a lost reply is injected.
    """
    attempt = running_attempt.get()  # None if the test itself submits
    orms_with_open_writes = [
        connection.library for connection in connections_of(testbed, attempt) if connection.transaction.writes
    ]
    # A sub-task that is submitted before the commit can start too early. verdict/cures.py reads these tags.
    tags = {SUB_TASK}
    if orms_with_open_writes:
        tags |= {Tag.UNCOMMITTED, *orms_with_open_writes}

    with testbed.step(f"submit {job.name}", words, errors, subject=SUB_TASK, tags=tags) as line:
        job_number = testbed.delivery.queue.submit(job)
        line.changed = True  # the step has had a lasting effect
        if attempt is not None and orms_with_open_writes:
            early_sub_tasks(testbed)[job_number] = attempt  # the sub-task can start before this attempt commits


def words_of(name: str, args: Iterable[object] | None, kwargs: dict[str, object] | None) -> str:
    """Format the submission of a sub-task for a report, such as "submit send(17)"."""
    return f"submit {call_words(name, tuple(args or ()), kwargs or {})}"
