"""Lesson 00's opening pictures: a slow request with and without a queue, and the three parts of a system.

A `Lane` is one row on a time axis, and a `Bar` is a period in it, in milliseconds. A *look*, such as "run",
names a colour. `halves` frames a picture, and returns it as a cell's output, a `Shown`.
"""

from jobqueue.simulation.drawing.svg import tag
from lesson.display import Shown
from lesson.lanes import Bar, EndLabel, Lane, draw_lanes
from lesson.scene_parts import halves

_SAVE_MILLIS = 100


def two_requests(mail_millis: int, *, work: str = "sends the email", icon: str = "mail") -> Shown:
    """Draw a request that does slow work itself, and one that leaves it to a worker."""
    end = _SAVE_MILLIS + mail_millis
    save = Bar(look="plain", start=0, end=_SAVE_MILLIS, words="save")
    in_request = Bar(look="run", start=_SAVE_MILLIS, end=end, words=f"your site {work}")
    in_worker = Bar(look="run", start=_SAVE_MILLIS, end=end, words=f"the worker {work}")
    page = EndLabel("ok", "✓ page")
    lanes = [
        Lane(
            icon="person",
            title="No queue",
            note=f"waits {end / 1000} s",
            bars=[save, in_request],
            end_label=page,
        ),
        Lane(
            icon="person", title="With a queue", note=f"waits {save.end / 1000} s", bars=[save], end_label=page
        ),
        Lane(icon=icon, title="Meanwhile", note="nobody waits", bars=[in_worker], end_label=EndLabel("run")),
    ]
    return halves(draw_lanes(lanes), right=[], titles=["When does Ada see the next page?"])


def slow_report(report_millis: int) -> Shown:
    """Draw a request that makes a report itself, and one that leaves it to a worker."""
    return two_requests(report_millis, work="makes the report", icon="report")


def three_programs() -> Shown:
    """Draw your site, the queue and a worker, with the four calls between them."""
    rows = [
        _box("Your site", "a program of its own", look="plain"),
        _arrows("↓ 1. submits a job", "↑ 4. reads the result"),
        _box("The queue (a database)", "keeps the jobs, in a file or on a server", look="ready"),
        _arrows("↓ 2. gives a job when the worker asks", "↑ 3. the worker reports the result"),
        _box("A worker", "a program of its own", look="run"),
    ]
    text = (
        "Your site submits a job to the queue, a database. A worker asks the queue for a job, and reports the "
        "result to it. Your site reads the result there. The site and the worker are separate programs."
    )
    return halves(Shown("".join(rows), text), right=[], titles=["Three parts"])


def _box(title: str, note: str, look: str) -> str:
    content = tag("b", title) + tag("div", note, style="font-weight:400")
    return tag("div", raw=content, cls=f"jk-bar jk-{look}", style="padding:8px")


def _arrows(down: str, up: str) -> str:
    labels = "".join(tag("span", label, style="flex:1;text-align:center") for label in (down, up))
    return tag("div", raw=labels, style="display:flex;gap:12px")
