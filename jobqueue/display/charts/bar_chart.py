"""Bar charts of shares and ages, for the board and the notebooks."""

from dataclasses import dataclass

from jobqueue.display.svg import frame, style_sheet, tag
from jobqueue.wording import truncate

# In pixels. From left to right, a row has its label, a rail with the bar on it, and its value.
_LABEL_WIDTH = 76
_RAIL_WIDTH = 220
_VALUE_WIDTH = 144
_WIDTH = _LABEL_WIDTH + _RAIL_WIDTH + _VALUE_WIDTH
_ROW_HEIGHT = 30
_BAR_HEIGHT = 14

_MAX_LABEL_CHARS = 9  # the letters that fit into `_LABEL_WIDTH`

STYLE = style_sheet("""
.ch-rail{fill:var(--sunk)}.ch-bar{fill:var(--ready)}.ch-promise{stroke:var(--ink);stroke-width:2}
.tl-text{font:13px "Inter Kit",system-ui,"DejaVu Sans",sans-serif;fill:var(--ink-2)}
.tl-name{font-weight:700;fill:var(--ink)}
""")
"""The style sheet of a chart that stands alone."""


@dataclass(frozen=True, slots=True)
class Row:
    """One bar of a bar chart.

    `words` is the `value` as text. `promised` is an optional target value, which is marked with a line.
    """

    label: str
    value: float
    words: str
    promised: float | None = None


class BarChart:
    """Horizontal bars on one scale.

    Args:
        title: names the chart in its summary.
        rows: the bars, top to bottom.
        most: the value of a full bar; by default the largest value there is.
        standalone: include a style sheet and a background, as a separate file needs.
    """

    def __init__(
        self, title: str, rows: list[Row], most: float | None = None, *, standalone: bool = False
    ) -> None:
        self._title = title
        self._standalone = standalone
        self._rows = rows
        largest = max((max(row.value, row.promised or 0) for row in rows), default=0)
        self._full_bar_value = most or largest or 1  # never 0, because it's a divisor

    def svg(self) -> str:
        """Render the chart as SVG."""
        height = _ROW_HEIGHT * max(1, len(self._rows))
        parts = [self._render_row(row, index) for index, row in enumerate(self._rows)]
        return frame(parts, _WIDTH, height, self.summary(), STYLE if self._standalone else "")

    def summary(self) -> str:
        """Describe the chart in one line, with its title and each bar's label and value."""
        values = "; ".join(f"{row.label} {row.words}" for row in self._rows)
        return f"{self._title}: {values or 'nothing yet'}"

    def _render_row(self, row: Row, index: int) -> str:
        top = _ROW_HEIGHT * index + (_ROW_HEIGHT - _BAR_HEIGHT) // 2
        bottom = top + _BAR_HEIGHT
        baseline = bottom - 3

        parts = [
            tag("title", f"{row.label} {row.words}"),
            tag("text", truncate(row.label, _MAX_LABEL_CHARS), cls="tl-text tl-name", x=0, y=baseline),
            _render_rect("ch-rail", top, _RAIL_WIDTH),
        ]
        bar_width = self._compute_bar_end_x(row.value) - _LABEL_WIDTH
        if bar_width > 0:
            parts.append(_render_rect("ch-bar", top, bar_width))
        if row.promised is not None:
            x = self._compute_bar_end_x(row.promised)
            parts.append(tag("line", cls="ch-promise", x1=x, x2=x, y1=top - 4, y2=bottom + 4))
        parts.append(tag("text", row.words, cls="tl-text", x=_LABEL_WIDTH + _RAIL_WIDTH + 8, y=baseline))
        return tag("g", raw="".join(parts))

    def _compute_bar_end_x(self, value: float) -> float:
        """Return the x coordinate at which a bar of this value ends, limited to the end of a full bar."""
        return round(_LABEL_WIDTH + _RAIL_WIDTH * min(1.0, value / self._full_bar_value), 1)


def _render_rect(cls: str, top: int, width: float) -> str:
    return tag("rect", cls=cls, x=_LABEL_WIDTH, y=top, width=width, height=_BAR_HEIGHT, rx=4)
