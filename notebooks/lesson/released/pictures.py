"""Pictures and a link that only older copies of the lessons show."""

from collections.abc import Callable
from math import ceil
from typing import cast

from jobqueue.simulation import find_scenario
from jobqueue.simulation.drawing import plot
from jobqueue.simulation.drawing.svg import tag
from lesson.charts import render_chart_card, render_legend
from lesson.display import Shown
from lesson.embedding import board, board_url
from lesson.lanes import Bar, EndLabel, Lane, draw_timeline_rows
from lesson.scene_parts import draw_scene_halves
from lesson.shapes import build_drawing, draw_arrow, draw_box, draw_centered_text, draw_text
from lesson.slider import Drag

_SAVE_MILLIS = 100
_SLOT_SPACING = 60
_ROUND_SPACING = 56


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


def rounds(cycle: str, bands: str, yours: int | None = None) -> Shown:
    """Draw deliveries in the slots of a priority cycle, with one row for each round.

    A skipped slot is dashed.

    Args:
        cycle: the slots, such as "HHHNNL".
        bands: the band of each job that the queue delivered, in order.
        yours: the index in `bands` of a job to highlight.
    """
    if not set(bands) <= set(cycle):
        raise ValueError(f"rounds: the cycle {cycle} must have a slot for each of {bands}")
    slots = _assign_jobs_to_slots(cycle, bands)
    row_width = _SLOT_SPACING * len(cycle)

    shapes = []
    for slot, job_index in enumerate(slots):
        row, column = divmod(slot, len(cycle))
        x = 100 + _SLOT_SPACING * column
        y = 14 + _ROUND_SPACING * row
        if column == 0:
            shapes.append(draw_text(f"round {row + 1}", x=16, y=y + 28, look="dr-quiet"))
        shapes += _draw_priority_slot(cycle[column], job_index, x, y)
        if yours is not None and job_index == yours:
            shapes.append(draw_box(x=x - 3, y=y - 3, width=56, height=52, look="dr-ring"))
            shapes.append(draw_text("yours", x=104 + row_width, y=y + 28, look="dr-bold dr-pink"))
    height = 18 + _ROUND_SPACING * ceil(len(slots) / len(cycle))
    return build_drawing(shapes, f"Deliveries: {' '.join(bands)}", height=height, width=170 + row_width)


def _assign_jobs_to_slots(cycle: str, bands: str) -> list[int | None]:
    """Return the job that took each slot of a repeating priority cycle, or None for a skipped slot.

    `bands` has one priority letter for each delivered job, and a job is given as its index in `bands`.

    >>> _assign_jobs_to_slots("HHL", "HLH")
    [0, None, 1, 2]
    """
    slots: list[int | None] = []
    for job_index, band in enumerate(bands):
        while cycle[len(slots) % len(cycle)] != band:
            slots.append(None)
        slots.append(job_index)
    return slots


def _draw_priority_slot(band: str, job_index: int | None, x: int, y: int) -> list[str]:
    if job_index is None:
        return [
            draw_box(x=x, y=y, width=50, height=46, look="dr-never"),
            draw_centered_text(f"no {band}", x=x + 25, y=y + 28, look="dr-quiet"),
        ]
    return [
        draw_box(x=x, y=y, width=50, height=46, look="dr-ok"),
        tag("rect", cls=f"cap-{band}", x=x + 2, y=y + 2, width=46, height=19, rx=4),
        draw_centered_text(band, x=x + 25, y=y + 17, look=f"on-cap on-{band}"),
        draw_centered_text(f"#{job_index + 1}", x=x + 25, y=y + 39, look="dr-code"),
    ]
