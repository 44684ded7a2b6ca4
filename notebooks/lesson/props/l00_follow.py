"""Lesson 00's live picture: one job in the queue, beside the worker's process."""

import time
from typing import Any, NamedTuple

from jobqueue import Attempt, JobQueue, JobStatus, JobView
from jobqueue.simulation.drawing.svg import tag
from lesson.cell_errors import LessonError
from lesson.display import PRE, Shown, card, rich, shell
from lesson.props.l00_worker import WORKERS
from lesson.scenes import setup

_LOOK_SECONDS = 0.05
_LONGEST_SECONDS = 300
_MOST_LOG_LINES = 60
_PLACES = {
    JobStatus.PENDING: ("pending", "ready"),
    JobStatus.RUNNING: ("running", "run"),
    JobStatus.SUCCEEDED: ("done", "ok"),
    JobStatus.DEAD: ("dead", "dead"),
    JobStatus.CANCELLED: ("cancelled", "wait"),
}
"""For each status, its name in pictures and its colour."""
_BACKOFFS: dict[Attempt, int] = {}
"""The backoff after each failed attempt, in milliseconds. The queue keeps only the latest."""


class Moment(NamedTuple):
    """One frame of lesson 00's live picture of a job and its worker. It's plain data, so it can be recorded.

    Attributes:
        remark: what stands beside the job's id, such as its result.
        worker: its state as `lesson.setup` draws it, a title and a remark.
        attempts: a sentence for each attempt that has ended.
        log: what the workers have printed about the job.
    """

    job: str
    status: str
    remark: str
    worker: list[str]
    attempts: list[str]
    log: list[str]


def follow(queue: JobQueue, job: str, until: str = "") -> None:
    """Show a job live, and return when it has ended, or when no worker is left to run it.

    Args:
        queue: the queue that has the job.
        job: its id.
        until: return earlier, as soon as these words appear below the picture or in the worker's log.

    Raises:
        LessonError: the worker has exited by itself, has no handler for the job, or takes too long.
    """
    from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

    deadline = time.monotonic() + _LONGEST_SECONDS
    output = None  # IPython's handle on the picture, to redraw it in place
    drawn = None  # the moment that the picture shows
    while True:
        has_worker = any(worker.is_running for worker in WORKERS.values())
        view = queue.view(job)
        moment = _moment(queue, view)
        has_ended = view.status not in {JobStatus.PENDING, JobStatus.RUNNING}
        is_stuck = view.status is JobStatus.PENDING and not has_worker
        has_said_it = bool(until) and until in "\n".join([*moment.attempts, *moment.log])
        is_over = has_ended or is_stuck or has_said_it

        if shell() is None:  # outside a notebook nothing can be redrawn, so print only the last moment
            if is_over:
                print(draw(moment).text)
        elif moment != drawn:
            for_recording: dict[str, Any] = {"metadata": {"jobkit": {"moment": moment._asdict()}}}
            if output is None:
                output = display(draw(moment), display_id=True, **for_recording)
            else:
                output.update(draw(moment), **for_recording)
            drawn = moment
        if not has_ended:
            _raise_for_trouble(view)
        if is_over:
            return
        if time.monotonic() > deadline:
            raise LessonError(
                f"{job} hasn't ended after {_LONGEST_SECONDS} s. Does its handler have an endless loop? "
                "Fix it, and run `worker.restart()`."
            )
        time.sleep(_LOOK_SECONDS)


def _raise_for_trouble(view: JobView) -> None:
    """Raise `LessonError` with the worker's log if the worker has exited, or has no handler for the job."""
    running = [worker for worker in WORKERS.values() if worker.is_running]
    for worker in WORKERS.values():
        if not running and not worker.was_killed:
            raise LessonError(
                "The worker has stopped. Fix what it says below, and run `worker.restart()`.",
                worker.log[-_MOST_LOG_LINES:],
            )
    # The words of the worker's log for a job that it can't run.
    refusal = f"no handler for its type {view.type!a}"
    if running and all(any(refusal in line for line in worker.log) for worker in running):
        raise LessonError(
            "The name in `@handler(...)` has to be the one in `queue.submit(...)`. Fix it, run the cell "
            "that you changed, and start the worker again.",
            [line for line in running[0].log if refusal in line],
        )


def _moment(queue: JobQueue, view: JobView) -> Moment:
    history = queue.history(view.id)[: view.generation]  # the worker may have gone on since `view`
    ended = history[:-1] if view.status is JobStatus.RUNNING else history
    attempts = [_sentence(attempt, is_last=attempt is history[-1], view=view) for attempt in ended]
    remark = {
        JobStatus.PENDING: "backing off" if view.attempts else "ready",
        JobStatus.RUNNING: f"attempt {view.attempts}",
        JobStatus.SUCCEEDED: f"result {view.result}",
    }.get(view.status, "")
    log = [line for worker in WORKERS.values() for line in _log_since_lease(view.id, worker.log)]
    return Moment(view.id, str(view.status), remark, _worker_row(view), attempts, log[-_MOST_LOG_LINES:])


def _sentence(attempt: Attempt, *, is_last: bool, view: JobView) -> str:
    """Return a sentence on how an attempt ended, and what the queue did next.

    It saves the latest attempt's backoff in `_BACKOFFS`, so that the sentence stays the same after the retry.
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
    return f"{failed} Next try in {_BACKOFFS[attempt] / 1000:g} s." if attempt in _BACKOFFS else failed


def _worker_row(view: JobView) -> list[str]:
    """Return the worker process's real state for the picture: an icon or state, a title and a remark."""
    running = [worker for worker in WORKERS.values() if worker.is_running]
    is_leased = view.status is JobStatus.RUNNING
    if not running:
        if any(worker.log for worker in WORKERS.values()):
            return ["crashed", "The worker crashed", "start a new one with `worker.start()`"]
        return ["clock", "No worker", "has been started"]
    leased = f"{view.id} leased: {view.type}, attempt {view.attempts},"
    if is_leased and any(line.startswith(leased) for worker in running for line in worker.log):
        return ["working", "The worker is working", "it runs your function"]
    return ["idle", "The worker is idle", "it waits for a lease to expire" if is_leased else "it polls"]


def _log_since_lease(job: str, log: list[str]) -> list[str]:
    """Return the lines of a worker's log from its first lease of this job onwards."""
    lines = list(log)  # the worker may be writing
    for place, line in enumerate(lines):
        if line.startswith(f"{job} leased"):
            return lines[place:]
    return []


def draw(moment: Moment) -> Shown:
    """Draw a job's state beside its worker, with the attempts and the worker's log on a card below."""
    now = JobStatus(moment.status)
    place, look = _PLACES[now]
    box, state = f"{look}: **{place}**", f"{moment.job} is {place}"
    if moment.remark:
        box += f" · {moment.remark}"
        state += f" ({moment.remark})"

    boxes = []
    for status, (other_place, _) in _PLACES.items():
        if status is now:
            boxes.append(box)
        elif status is not JobStatus.CANCELLED:
            boxes.append(f"open: {other_place}")
    html = setup({"left": [["report", f"Job {moment.job}", *boxes]], "right": [moment.worker]}).html

    below = [tag("div", raw=rich(sentence)) for sentence in moment.attempts]
    if moment.log:
        below.append(_folded_log(moment.log))
    if below:
        html += card(below)
    return Shown(html, "\n".join([f"{state}. {moment.worker[1]}.", *moment.attempts, *moment.log]))


def _folded_log(log: list[str]) -> str:
    """Return the worker's log as HTML. It starts open, unless a traceback makes it long."""
    has_traceback = any(line.lstrip().startswith("Traceback") for line in log)
    lines = tag("pre", "\n".join(log), style=f"{PRE};overflow-wrap:anywhere")
    summary = tag("summary", "The worker's own log")
    is_open = "" if has_traceback else " open"
    return f'<details class="tex2jax_ignore mathjax_ignore"{is_open}>{summary}{lines}</details>'
