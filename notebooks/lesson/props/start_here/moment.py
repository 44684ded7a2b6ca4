"""Draws one frame of the lesson's live picture: a job's state beside its worker.

`follow.py` makes the frames from a real worker, and `recording.py` from a recorded run.
"""

from typing import NamedTuple

from jobqueue import JobStatus
from jobqueue.display.svg import tag
from lesson.display import PRE, Shown, card, rich
from lesson.scene_parts import setup

_STATUS_STYLES = {
    JobStatus.PENDING: ("pending", "ready"),
    JobStatus.RUNNING: ("running", "run"),
    JobStatus.SUCCEEDED: ("done", "ok"),
    JobStatus.DEAD: ("dead", "dead"),
    JobStatus.CANCELLED: ("cancelled", "wait"),
}
"""For each status, its name in pictures and its color."""


class Moment(NamedTuple):
    """One frame of the lesson's live picture of a job and its worker.

    It's plain data, so it can be recorded.

    Attributes:
        remark: the text beside the job's id, such as its result.
        worker: the worker's state, title and remark. The state, such as "idle", selects the icon.
        attempts: a sentence for each attempt that has ended.
        log: what the workers have printed about the job.
    """

    job: str
    status: str
    remark: str
    worker: list[str]
    attempts: list[str]
    log: list[str]


def draw_job_snapshot(moment: Moment) -> Shown:
    """Draw a job's state beside its worker, with the attempts and the worker's log on a card below."""
    status = JobStatus(moment.status)
    job_row = [
        "report",
        f"Job {moment.job}",
        *_build_status_boxes(status, moment.remark),
    ]  # an icon, a title, boxes
    html = setup({"left": [job_row], "right": [moment.worker]}).html

    below = [tag("div", raw=rich(sentence)) for sentence in moment.attempts]
    if moment.log:
        below.append(_render_collapsible_log(moment.log))
    if below:
        html += card(below)

    name, _look = _STATUS_STYLES[status]
    state = f"{moment.job} is {name} ({moment.remark})" if moment.remark else f"{moment.job} is {name}"
    _icon, worker_title, _remark = moment.worker
    return Shown(html, "\n".join([f"{state}. {worker_title}.", *moment.attempts, *moment.log]))


def _build_status_boxes(current: JobStatus, remark: str) -> list[str]:
    """Return a box for each job status, in the format "color: text" that `setup` takes.

    Only the current status is filled, as in "run: **running**". The others have the color "open".
    """
    boxes = []
    for status, (name, look) in _STATUS_STYLES.items():
        if status is current:
            boxes.append(f"{look}: **{name}** · {remark}" if remark else f"{look}: **{name}**")
        elif status is not JobStatus.CANCELLED:
            boxes.append(f"open: {name}")
    return boxes


def _render_collapsible_log(log: list[str]) -> str:
    """Return the worker's log as a collapsible HTML section.

    The section starts open, unless a traceback makes the log long.
    """
    has_traceback = any(line.lstrip().startswith("Traceback") for line in log)
    lines = tag("pre", "\n".join(log), style=f"{PRE};overflow-wrap:anywhere")
    summary = tag("summary", "The worker's own log")
    is_open = "" if has_traceback else " open"
    return f'<details class="tex2jax_ignore mathjax_ignore"{is_open}>{summary}{lines}</details>'
