"""Builds the lessons' bar charts, whose rows share one scale.

`charts/plot.py` does the drawing.
"""

from collections.abc import Iterable, Mapping, Sequence

from jobqueue.display.charts import plot, plot_style
from jobqueue.display.svg import tag
from lesson.display import Shown


def bars(
    rows: Mapping[str, Sequence[int]],
    labels: Sequence[object],
    *,
    title: str,
    axis: str = "",
    full: int = 0,
    says: str = "",
) -> Shown:
    """Draw a bar chart with one row per name, all to the same scale, with the numbers as its text form.

    Args:
        rows: the numbers by the name of their row; each row has one for each label, none below 0.
        labels: what each bar stands for, such as the second.
        title: what is counted.
        axis: what the labels are, below the last row.
        full: the value of a full-height bar, so that charts can be compared. The default is the highest value.
        says: a sentence to show below the chart.
    """
    if any(len(row) != len(labels) for row in rows.values()):
        raise ValueError(f"bars: each row needs {len(labels)} numbers, one for each label")
    names = [str(label) for label in labels]
    highest = max((max(row, default=0) for row in rows.values()), default=0)
    top = plot.round_top(max(highest, full))

    parts = []
    for name, row in rows.items():
        if len(rows) > 1:
            parts.append(render_legend({name: "plain"}))
        tooltips = [f"{name}, {label}: {number}" for label, number in zip(names, row, strict=True)]
        marks = [plot.bars(row, top, ["plain"] * len(row), tooltips), plot.numbers_on_bars(row, top)]
        parts.append(plot.plot(marks, top, str, f"{title}: {_describe_peak(name, row, names, axis)}"))

    parts.append(plot.axis_of_bars(names))
    parts.append(tag("div", axis, cls="ch-unit"))
    return Shown(render_chart_card(title, parts, says), _format_chart_as_text(title, rows, says))


def render_chart_card(title: str, parts: Iterable[str], says: str = "") -> str:
    """Return plots on a card as HTML, between a title and an optional sentence."""
    html = tag("b", title) + "".join(parts)
    if says:
        html += tag("div", says, cls="ch-says")
    return tag("div", raw=tag("style", raw=plot_style.STYLE) + html, cls="ch-card")


def render_legend(looks: Mapping[str, str]) -> str:
    """Return a plot's legend as HTML, given the color style of each name."""
    entries = (tag("span", raw=f"{plot.key(look)} {tag('span', name)}") for name, look in looks.items())
    return tag("div", raw="".join(entries), cls="ch-legend")


def _describe_peak(name: str, row: Sequence[int], labels: Sequence[str], axis: str) -> str:
    """Return a sentence for screen readers that says where a row of bars is highest."""
    if not any(row):
        return f"{name} is 0 throughout"
    where = labels[row.index(max(row))]
    if axis:
        where += f" ({axis})"
    return f"{name} is highest at {where}, with {max(row)}"


def _format_chart_as_text(title: str, rows: Mapping[str, Sequence[int]], says: str) -> str:
    width = max(map(len, rows), default=0)
    lines = [f"{name:<{width}}  {' '.join(map(str, row))}".rstrip() for name, row in rows.items()]
    return "\n".join([title, *lines, says]).rstrip("\n")
