"""Pictures and a link that only older copies of the lessons show."""

from collections.abc import Callable
from typing import cast

from jobqueue.simulation import find_scenario
from jobqueue.simulation.drawing import plot
from jobqueue.simulation.drawing.svg import tag
from lesson.charts import render_chart_card, render_legend
from lesson.display import Shown
from lesson.embedding import board, board_url
from lesson.lanes import Bar, EndLabel, Lane, draw_timeline_rows
from lesson.scene_parts import draw_scene_halves
from lesson.shapes import build_drawing, draw_arrow, draw_box, draw_centered_text
from lesson.slider import Drag

_SAVE_MILLIS = 100


def two_requests(mail_millis: int, *, work: str = "sends the email", icon: str = "mail") -> Shown:
    """Draw a web request that does slow work itself, and one that leaves the work to a worker."""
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
    return draw_scene_halves(draw_timeline_rows(lanes), right=[], titles=["When does Ada see the next page?"])


def slow_report(report_millis: int) -> Shown:
    """Draw a request that makes a report itself, and one that leaves it to a worker."""
    return two_requests(report_millis, work="makes the report", icon="report")


def parts() -> Shown:
    """Draw the parts of a system with a job queue, and the calls between them."""
    jobs = [
        draw_box(job, x=256 + 58 * index, y=72, width=50, height=44, look="dr-ready")
        for index, job in enumerate(["J3", "J2", "J1"])
    ]
    shapes = [
        draw_box("Producer", x=16, y=66, width=120, height=56, look="dr-plain"),
        draw_centered_text("your web app", x=76, y=142, look="dr-quiet"),
        draw_arrow("submit", from_x=140, to_x=226, y=94),
        draw_box(x=230, y=24, width=220, height=140, look="dr-plain"),
        draw_centered_text("Queue", x=340, y=48, look="dr-bold"),
        *jobs,
        draw_centered_text("in memory or in a database", x=340, y=146, look="dr-quiet"),
        draw_arrow("poll", from_x=586, to_x=454, y=56),
        draw_arrow("job and lease", from_x=454, to_x=586, y=98),
        draw_arrow("complete or fail", from_x=586, to_x=454, y=140),
        draw_box("Worker A", x=590, y=40, width=110, height=50, look="dr-run"),
        draw_box("Worker B", x=590, y=100, width=110, height=50, look="dr-run"),
        draw_arrow("effect", from_x=704, to_x=776, y=94),
        draw_box("Receiver", x=780, y=66, width=124, height=56, look="dr-plain"),
        draw_centered_text("mail server, bank", x=842, y=142, look="dr-quiet"),
    ]
    words = (
        "A producer submits jobs to the queue. Workers poll it, get a job with a lease, and report. "
        "Their work affects an outside service, such as an email server or a bank."
    )
    return build_drawing(shapes, words, height=188)


def tiles(*intervals: tuple[str, int, int], words: Callable[[int], str] = str) -> Shown:
    """Draw half-open intervals on one axis, with a filled dot at each start and a hollow one at each end.

    Args:
        intervals: a name, the first instant, and the end, which does not belong to it any more.
        words: how an instant is written, such as `lesson.seconds`.
    """
    first = min(begin for _, begin, _ in intervals)
    last = max(end for _, _, end in intervals)
    length = (last - first) or 1  # all intervals can be empty
    parts = []
    sentences = []
    for name, begin, end in intervals:
        left = (begin - first) / length  # as shares of the axis
        right = (end - first) / length
        parts.append(render_legend({name: "plain"}))
        parts.append(plot.axis([plot.interval(left, right)]))
        parts.append(plot.axis([plot.label(words(begin), left), plot.label(words(end), right)]))
        sentences.append(f"{name}: from {words(begin)}, up to but not including {words(end)}")
    return Shown(render_chart_card("Up to, but not including, the end", parts), "\n".join(sentences))


def story_link(name: str) -> Shown | Drag:
    """Link to one of the board's stories. A lesson's page and a browser's Python show the story itself."""
    story = find_scenario(name)
    embedded = board(name)
    if not isinstance(embedded, Shown):
        return cast("Drag", embedded)
    address = board_url(f"scenarios/{story.name}")
    link = tag("a", f"Open “{story.title}” on the board", href=address, target="_blank", rel="noopener")
    return Shown(link, embedded.text, essay=embedded.html)
