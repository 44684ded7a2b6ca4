"""Implements `lesson.follow`, which shows a live picture of one job in the lesson's real queue.

Twenty times a second it reads the job from the queue and the workers' logs (`worker.py`) into a `Moment`,
which `moment.py` draws. It returns when the job has ended, and raises if the job can't end.
"""

import time
from typing import Any

from jobqueue import Attempt, JobQueue, JobStatus, JobView
from jobqueue.display.units import brief
from jobqueue.wording import NO_HANDLER_FOR
from lesson.cell_errors import LessonError
from lesson.kernel import find_ipython_shell
from lesson.props.start_here.moment import Moment, draw_job_snapshot
from lesson.props.start_here.worker import WORKERS, WorkerProcess

_POLL_SECONDS = 0.05
_MAX_WAIT_SECONDS = 300
_MAX_LOG_LINES = 60
_BACKOFFS: dict[Attempt, int] = {}
"""The backoff after each failed attempt, in milliseconds. The queue keeps only the latest."""


def follow(queue: JobQueue, job: str, until: str = "") -> None:
    """Show a job live, and return when it has ended, or when no worker is left to run it.

    Args:
        queue: the queue that has the job.
        job: its id.
        until: return earlier, as soon as these words appear below the picture or in the worker's log.

    Raises:
        LessonError: the worker has exited by itself, has no handler for the job, or takes too long.
    """
    deadline = time.monotonic() + _MAX_WAIT_SECONDS
    picture = _LivePicture()
    while True:
        # Before the job is read: a worker that exits in between can still have finished it.
        has_worker = bool(_list_running_workers())
        view = queue.view(job)
        moment = _build_job_snapshot(queue, view)
        has_ended = view.status not in {JobStatus.PENDING, JobStatus.RUNNING}
        is_stuck = view.status is JobStatus.PENDING and not has_worker
        has_reached_until = bool(until) and until in "\n".join([*moment.attempts, *moment.log])
        is_over = has_ended or is_stuck or has_reached_until

        picture.show(moment, is_last=is_over)
        if not has_ended:
            _check_worker_can_run_job(view)
        if is_over:
            return
        if time.monotonic() > deadline:
            raise LessonError(
                f"{job} hasn't finished after {_MAX_WAIT_SECONDS} s. Does its handler have an endless loop? "
                "Fix it, and run `worker.restart()`."
            )
        time.sleep(_POLL_SECONDS)


class _LivePicture:
    """A cell's output that is redrawn in place.

    Outside a notebook, only the last picture is printed.
    """

    def __init__(self) -> None:
        self._handle: Any = None  # IPython's handle on the output
        self._shown: Moment | None = None

    def show(self, moment: Moment, *, is_last: bool) -> None:
        if find_ipython_shell() is None:
            if is_last:
                print(draw_job_snapshot(moment).text)
            return
        if moment == self._shown:
            return
        from IPython.display import display  # noqa: PLC0415 - only a notebook gets here

        metadata = {"jobkit": {"moment": moment._asdict()}}  # the lesson's recording is made from this
        if self._handle is None:
            self._handle = display(draw_job_snapshot(moment), display_id=True, metadata=metadata)
        else:
            self._handle.update(draw_job_snapshot(moment), metadata=metadata)
        self._shown = moment


def _list_running_workers() -> list[WorkerProcess]:
    return [worker for worker in WORKERS.values() if worker.is_running]


def _check_worker_can_run_job(view: JobView) -> None:
    """Raise `LessonError` with the worker's log if the worker has exited, or has no handler for the job."""
    running = _list_running_workers()
    for worker in WORKERS.values():
        if not running and not worker.was_killed:
            raise LessonError(
                "The worker has stopped. Fix the error in its log below, and then run `worker.restart()`.",
                worker.log[-_MAX_LOG_LINES:],
            )
    no_handler_text = f"{NO_HANDLER_FOR}{view.type!a}"
    if running and all(any(no_handler_text in line for line in worker.log) for worker in running):
        raise LessonError(
            "The job type in `@handler(...)` must match the type in `queue.submit(...)`. Fix the type, "
            "run the cell that you changed, and start the worker again.",
            [line for line in running[0].log if no_handler_text in line],
        )


def _build_job_snapshot(queue: JobQueue, view: JobView) -> Moment:
    history = queue.history(view.id)[: view.generation]  # the worker may have gone on since `view`
    ended = history[:-1] if view.status is JobStatus.RUNNING else history
    attempts = [_describe_attempt(attempt, is_last=attempt is history[-1], view=view) for attempt in ended]
    remark = {
        JobStatus.PENDING: "backing off" if view.attempts else "ready",
        JobStatus.RUNNING: f"attempt {view.attempts}",
        JobStatus.SUCCEEDED: f"result {view.result}",
    }.get(view.status, "")
    log = []
    for worker in WORKERS.values():
        log += _list_log_lines_since_lease(view.id, worker.log)
    worker_row = _build_worker_row(history[-1] if view.status is JobStatus.RUNNING else None)
    return Moment(view.id, str(view.status), remark, worker_row, attempts, log[-_MAX_LOG_LINES:])


def _describe_attempt(attempt: Attempt, *, is_last: bool, view: JobView) -> str:
    """Return a sentence on how an attempt ended, and what the queue did next.

    The latest attempt's retry delay is cached, so that the sentence stays the same after the retry.
    """
    if attempt.error is None:
        return f"attempt {attempt.attempt} {attempt.outcome}."
    failed = f"attempt {attempt.attempt} failed: {attempt.error.partition(':')[0]}."
    if is_last and view.status is JobStatus.DEAD:
        if view.dead_reason == "permanent":
            return f"{failed} The job is dead."
        return (
            f"{failed} The job is dead. The worker's log below has the whole error."
            f' Fix the cause, and run `worker.restart()` and `queue.retry_dead("{view.id}")`.'
        )
    if is_last and attempt.ended_at is not None:
        _BACKOFFS[attempt] = view.next_run_at - attempt.ended_at
    return f"{failed} Next try in {brief(_BACKOFFS[attempt])}." if attempt in _BACKOFFS else failed


def _build_worker_row(attempt: Attempt | None) -> list[str]:
    """Return the picture's row for the worker process, as an icon or state, a title and a remark.

    `attempt` is the job's running attempt, if it has one.
    """
    if not _list_running_workers():
        if any(worker.log for worker in WORKERS.values()):
            return ["crashed", "The worker crashed", "start a new one with `worker.start()`"]
        return ["clock", "No worker", "has been started"]
    if attempt is None:
        return ["idle", "The worker is idle", "it's waiting for the next job"]
    if any(worker.has_taken(attempt) for worker in _list_running_workers()):
        return ["working", "The worker is working", "it's running your handler"]
    return ["idle", "The worker is idle", "it's waiting for a lease to expire"]


def _list_log_lines_since_lease(job: str, log: list[str]) -> list[str]:
    """Return the lines of a worker's log from its first lease of this job onward."""
    lines = list(log)  # the worker may be writing
    for index, line in enumerate(lines):
        if line.startswith(f"{job} ") and NO_HANDLER_FOR not in line:
            return lines[index:]
    return []
