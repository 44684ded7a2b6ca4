"""A slider that redraws a picture, as in `lesson.drag(draw, "lease", [1000, 2000, 5000], lesson.seconds)`.

Where widgets don't work, the pictures of a few values are shown below each other instead.
"""

from collections.abc import Callable, Sequence
from typing import Any

from jobqueue.display.svg import tag
from lesson.display import Shown
from lesson.kernel import widgets_work
from lesson.widgets import show_widget

_MAX_STILL_PICTURES = 4
"""How many of a slider's values are shown as still pictures where widgets don't work."""


class Drag:
    """A slider for one value, with a picture that is redrawn as the value changes.

    Args:
        draw: returns the picture for a value.
        label: what the value is.
        values: what can be chosen, in order; without a slider a few of them are shown.
        words: how a value is written.
        start: where the slider stands at first; by default in the middle.
    """

    def __init__(
        self,
        draw: Callable[[Any], Shown],
        label: str,
        values: Sequence[Any],
        words: Callable[[Any], str] = str,
        start: Any = None,
    ) -> None:
        if not callable(draw):  # or it would fail only when it's shown
            raise TypeError(f"draw: expected a function, found {type(draw).__name__}")
        self.draw = draw
        self.label = label
        self.values = list(values)
        self.words = words
        self.start = self.values[len(self.values) // 2] if start is None else start

    @property
    def has_names(self) -> bool:
        """Whether all values are strings, which get radio buttons instead of a slider."""
        return all(isinstance(value, str) for value in self.values)

    def slider(self, first: Shown | None = None) -> Any:
        """Return a widget with the slider above its picture.

        `first` is the picture for the start value, if that is already drawn.
        """
        import ipywidgets  # noqa: PLC0415 - the lessons work without it

        picture = ipywidgets.HTML((first or self.draw(self.start)).html)
        control = ipywidgets.RadioButtons if self.has_names else ipywidgets.SelectionSlider
        chosen = control(
            options=[(self.words(value), value) for value in self.values],
            value=self.start,
            description=self.label,
            style={"description_width": "initial"},
            layout={"width": "min(100%, 40em)"},
        )

        def redraw(change: Any) -> None:
            picture.add_class("jobkit-busy")
            try:
                picture.value = self.draw(change["new"]).html
            finally:
                picture.remove_class("jobkit-busy")

        chosen.observe(redraw, "value")
        return ipywidgets.VBox([chosen, picture])

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

        if widgets_work():
            title = f"{self.label}: {self.words(self.start)}"
            first = self.draw(self.start)
            show_widget(self.slider(first), Shown(tag("b", title) + first.html, f"{title}\n{first.text}"))
        else:
            stills = self._draw_still_pictures()
            display({"text/html": stills.html, "text/plain": stills.text}, raw=True)

    def some_values(self, most: int) -> list[Any]:
        """Return at most `most` of the slider's values, evenly spread, and including the start value."""
        if len(self.values) <= most:
            return self.values
        count = most - 1  # which leaves room for the start value
        spacing = (len(self.values) - 1) / (count - 1)
        # The 0.01 makes a half round up, where `round` would go to the even number.
        indexes = {round(step * spacing + 0.01) for step in range(count)}
        return [value for index, value in enumerate(self.values) if index in indexes or value == self.start]

    def _draw_still_pictures(self) -> Shown:
        """Return the pictures for a few values, each below a title, to show in place of the slider."""
        pictures = [
            (f"{self.label}: {self.words(value)}", self.draw(value))
            for value in self.some_values(_MAX_STILL_PICTURES)
        ]
        html = "".join(tag("h4", title) + shown.html for title, shown in pictures)
        return Shown(html, "\n\n".join(f"{title}\n{shown.text}" for title, shown in pictures))

    def __repr__(self) -> str:
        return self._draw_still_pictures().text

    def _repr_html_(self) -> str:
        return self._draw_still_pictures().html


def drag(
    draw: Callable[[Any], Shown],
    label: str,
    values: Sequence[Any],
    words: Callable[[Any], str] = str,
    start: Any = None,
) -> Drag:
    """Show a slider that redraws a picture as the learner changes its value.

    Without widgets, show the pictures for a few values.
    """
    return Drag(draw, label, values, words, start)
