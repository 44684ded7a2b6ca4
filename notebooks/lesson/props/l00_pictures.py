"""The opening picture of lesson 00's older copies: the three parts of a system.

A *look*, such as "run", names a color. `draw_scene_halves` frames a picture, and returns it as a cell's output.
"""

from jobqueue.simulation.drawing.svg import tag
from lesson.display import Shown
from lesson.scene_parts import draw_scene_halves


def three_programs() -> Shown:
    """Draw your site, the queue and a worker, with the four calls between them."""
    rows = [
        _render_box("Your site", "your web application", look="plain"),
        _render_arrow_labels("↓ 1. your site submits a job", "↑ 4. your site reads the result"),
        _render_box("The queue (a database)", "stores the jobs in a file or on a server", look="ready"),
        _render_arrow_labels(
            "↓ 2. the worker asks for a job and gets it", "↑ 3. the worker reports the result"
        ),
        _render_box("A worker", "a separate program", look="run"),
    ]
    text = (
        "Your site submits a job to the queue, which is a database. A worker asks the queue for a job, runs "
        "the job, and reports the result. Your site then reads the result from the queue. The site and the "
        "worker are separate programs."
    )
    return draw_scene_halves(Shown("".join(rows), text), right=[], titles=["Three parts"])


def _render_box(title: str, note: str, look: str) -> str:
    content = tag("b", title) + tag("div", note, style="font-weight:400")
    return tag("div", raw=content, cls=f"jk-bar jk-{look}", style="padding:8px")


def _render_arrow_labels(down: str, up: str) -> str:
    labels = "".join(tag("span", label, style="flex:1;text-align:center") for label in (down, up))
    return tag("div", raw=labels, style="display:flex;gap:12px")
