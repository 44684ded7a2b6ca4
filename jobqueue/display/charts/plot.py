"""Draws numbers on a vertical scale, as bars or curves, for the lessons and the load lab.

Each function returns a piece of markup, and the caller puts the pieces together:

    top = round_top(max(numbers))
    html = plot([curve(numbers, top, "good")], top, str, "Jobs done") + axis([label("60 s", 0.5)])

`top` is the number at the plot's upper edge. A `look` names a class of `plot_style.py`, such as "good" for
`ch-good`. A *share* is a horizontal position from 0 to 1. Positions are written as percentages and the SVG has
no view box, so a plot fits any width and its text keeps its size.
"""

import math
from collections.abc import Callable, Iterable, Sequence

from jobqueue.display.svg import tag

_WIDTHS = {"ch-narrow": 240, "ch-medium": 420, "ch-wide": 620}
"""Labels are chosen once for each of these minimum widths, in pixels. `plot_style.py` has the same numbers."""
_LETTER_PIXELS = 8
_GAP_PIXELS = 6
_ROUND_TOPS = (2, 4, 10, 16, 20, 30, 40, 60, 80, 100)
_ROUND_STEPS = (1, 2, 5, 10, 20, 30, 50, 100, 200, 500)
_BAR_SHARE = 0.8  # of the width that each bar has; the rest is the gap to its neighbors
_MAX_BAR_WIDTH_PERCENT = 16


def round_top(highest: float) -> int:
    """Round `highest` up to a round number for the top of a plot's scale.

    The number is even, because a plot also labels half of it.

    >>> [round_top(highest) for highest in (0, 2, 2.1, 60, 61, 1700)]
    [2, 2, 4, 60, 80, 2000]
    """
    # The power of ten that leaves `highest` two digits: 100 for 1700.
    digits = len(str(math.ceil(highest)))
    unit: int = 10 ** max(0, digits - 2)
    return next(top * unit for top in _ROUND_TOPS if top * unit >= highest)


def plot(marks: Iterable[str], top: int, words: Callable[[int], str], summary: str) -> str:
    """Render an HTML plot that shows the SVG shapes in `marks` on a vertical scale from 0 to `top`.

    Args:
        marks: the results of functions such as `bars` or `curve`, from back to front.
        top: the number at the upper edge.
        words: formats a number of the scale.
        summary: what the plot shows, for screen readers.
    """
    scale = []
    for number in (0, top // 2, top):
        y = _format_y_coordinate(number, top)
        scale.append(tag("line", cls="ch-grid", x2="100%", y1=y, y2=y))
        scale.append(tag("text", words(number), cls="ch-scale", x=-8, y=y, dy=4))
    svg = tag("svg", raw="".join([*scale, *marks]))
    return tag("div", raw=svg, cls="ch-plot", role="img", **{"aria-label": summary})


def bars(numbers: Sequence[int], top: int, looks: Sequence[str], tooltips: Sequence[str]) -> str:
    """Render an SVG bar for each number that isn't 0, with its style from `looks` and its tooltip."""
    shapes = []
    for index, number in enumerate(numbers):
        if number:
            width = min(_BAR_SHARE * 100 / len(numbers), _MAX_BAR_WIDTH_PERCENT)
            shape = tag(
                "rect",
                raw=tag("title", tooltips[index]),
                cls=f"ch-column ch-{looks[index]}",
                x=_format_percent(_compute_bar_center(index, len(numbers)) - width / 2),
                y=_format_y_coordinate(number, top),
                width=_format_percent(width),
                height=_format_percent(100 * number / top),
            )
            shapes.append(shape)
    return "".join(shapes)


def numbers_on_bars(numbers: Sequence[int], top: int) -> str:
    """Render each bar's number above the bar, as SVG text.

    At widths where the numbers don't all fit, only the first occurrence of the highest number is shown.
    """
    if not any(numbers):
        return tag("text", "none", cls="ch-label", x="50%", y="100%", dy=-6)
    texts = [
        tag(
            "text",
            str(number),
            cls="ch-number",
            x=_format_bar_x(index, len(numbers)),
            y=_format_y_coordinate(number, top),
            dy=-5,
        )
        for index, number in enumerate(numbers)
    ]
    highest = texts[numbers.index(max(numbers))]
    choices = []
    for width_class, pixels in _WIDTHS.items():
        all_fit = _choose_label_stride([str(number) for number in numbers], pixels) == 1
        choices.append(tag("g", raw="".join(texts) if all_fit else highest, cls=width_class))
    return "".join(choices)


def curve(numbers: Sequence[float], top: int, look: str) -> str:
    """Render the numbers as an SVG curve across the whole plot, with the area below it."""
    # A path can't have percentages, so it's drawn in a box of 1000 by 100 that is stretched over the plot.
    step = 1000 / (len(numbers) - 1)
    points = (f"{index * step:.1f},{100 - 100 * number / top:.1f}" for index, number in enumerate(numbers))
    path = "M" + " ".join(points)
    area = tag("path", cls=f"ch-area ch-{look}", d=f"{path}V100H0Z")
    line = tag("path", cls=f"ch-curve ch-{look}", d=path)
    return tag("svg", raw=area + line, viewBox="0 0 1000 100", preserveAspectRatio="none")


def threshold(name: str, number: int, top: int) -> str:
    """Render a dashed horizontal line across the plot at the value `number`.

    Its name is placed above the plot, where it hides no bar.
    """
    y = _format_y_coordinate(number, top)
    line = tag("line", cls="ch-threshold", x2="100%", y1=y, y2=y)
    return line + tag("text", f"- - {name}", cls="ch-alarm", x="100%", y=0, dy=-20)


def shade(start: float, stop: float) -> str:
    """Render a shaded region of the plot, such as an outage.

    `start` and `stop` are fractions of the plot's width.
    """
    return tag(
        "rect",
        cls="ch-shade",
        x=_format_percent(100 * start),
        width=_format_percent(100 * (stop - start)),
        height="100%",
    )


def key(look: str) -> str:
    """Render a legend's color swatch for the style named `look`."""
    return tag("i", cls=f"ch-key ch-{look}")


def axis(labels: Iterable[str]) -> str:
    """Render the horizontal axis below a plot as HTML, with labels made by `label`."""
    return tag("div", raw=tag("svg", raw="".join(labels)), cls="ch-axis", **{"aria-hidden": "true"})


def label(words: str, share: float) -> str:
    """Render a text label for the horizontal axis, centered at the fraction `share` of its width."""
    return tag("text", words, cls="ch-label", x=_format_percent(100 * share), y=14)


def axis_of_bars(labels: Sequence[str]) -> str:
    """Render the horizontal axis of a bar plot, with a label below each bar.

    At widths where the labels would touch, only every second label is shown, or fewer.
    """
    texts = [label(words, _compute_bar_center(index, len(labels)) / 100) for index, words in enumerate(labels)]
    choices = []
    for width_class, pixels in _WIDTHS.items():
        shown = texts[:: _choose_label_stride(labels, pixels)]
        choices.append(tag("g", raw="".join(shown), cls=width_class))
    return axis(choices)


def _choose_label_stride(labels: Sequence[str], pixels: int) -> int:
    """Return the smallest round number n such that showing every n-th label fits into `pixels`."""
    needed = len(labels) * (_LETTER_PIXELS * max(map(len, labels), default=0) + _GAP_PIXELS)
    return next((step for step in _ROUND_STEPS if needed <= step * pixels), len(labels))


def _compute_bar_center(index: int, count: int) -> float:
    """Return the center of bar number `index` out of `count`, in percent of the plot's width."""
    return 100 * (index + 0.5) / count


def _format_bar_x(index: int, count: int) -> str:
    return _format_percent(_compute_bar_center(index, count))


def _format_y_coordinate(number: float, top: int) -> str:
    return _format_percent(100 - 100 * number / top)


def _format_percent(percent: float) -> str:
    return f"{round(percent, 2):g}%"
