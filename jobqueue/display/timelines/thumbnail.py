"""Draws a timeline as a thumbnail without text, with a lane for each worker and a bar for each attempt.

`webui/site/preview.py` reads the `<rect>` elements back to make a PNG, so draw nothing but those.
"""

from jobqueue.display.svg import tag
from jobqueue.display.timelines.timeline import Timeline

# In pixels.
WIDTH = 150
HEIGHT = 40
_LANE_GAP = 3
_BAR_GAP = 1
_MIN_BAR_WIDTH = 1.5

# Mid-tone colors, which are visible on both light and dark backgrounds.
_GREY = "#98938a"
_RUNNING = "#c08a3a"
_ZOMBIE = "#9a78cf"
_COLOUR_BY_OUTCOME = {"succeeded": "#3f9a68", "failed": _GREY, "expired": _GREY}


def strip_of(timeline: Timeline) -> str:
    """Return a timeline as a small SVG picture.

    >>> strip_of(Timeline(("A",), (), (), (), now=0, begin=0, end=1000)).count("<rect")
    1
    """
    # Each lane's faint background comes first, so that the bars lie on top of it.
    rects = [
        _render_rect(timeline, worker, timeline.begin, timeline.end, _GREY, opacity=0.18)
        for worker in timeline.workers
    ]
    for bar in timeline.bars:
        if bar.worker not in timeline.workers:
            continue
        end = timeline.now if bar.end is None else bar.end
        color = _COLOUR_BY_OUTCOME.get(bar.outcome, _RUNNING)
        rects.append(_render_rect(timeline, bar.worker, bar.start, end, color))
        if bar.ghost_until is not None:
            rects.append(_render_rect(timeline, bar.worker, end, bar.ghost_until, _ZOMBIE))
    return tag("svg", raw="".join(rects), xmlns="http://www.w3.org/2000/svg", viewBox=f"0 0 {WIDTH} {HEIGHT}")


def _render_rect(
    timeline: Timeline, worker: str, start: int, end: int, color: str, *, opacity: float = 1
) -> str:
    """Return a rectangle on a worker's lane, from one instant to another."""
    duration = max(1, timeline.end - timeline.begin)
    x = (start - timeline.begin) / duration * WIDTH
    width = max(_MIN_BAR_WIDTH, (end - start) / duration * WIDTH - _BAR_GAP)

    height = HEIGHT / len(timeline.workers) - _LANE_GAP
    y = timeline.workers.index(worker) * (height + _LANE_GAP) + _LANE_GAP / 2
    return tag(
        "rect",
        x=round(x, 1),
        y=round(y, 1),
        width=round(width, 1),
        height=round(height, 1),
        rx=2,
        fill=color,
        opacity=opacity,
    )
