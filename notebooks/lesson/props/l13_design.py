"""Lesson 13's interviewer: it times each stage, checks the learner's numbers, and shows worked answers.

Stages, numbers and answers are data in `feedback/worked/`, so that nobody reads them before answering.

A stage's `words` are its table there: a `title`, its `minutes`, the `numbers` to estimate and the `points` of
its worked answer. A number's table (`wanted`) has the `answer`, the `working` and the `lesson` that teaches it.
It can also list pairs of a value and a remark: `also` for other right values, and `slips` for likely mistakes.
"""

import math
import time
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from jobqueue.simulation.drawing.svg import tag
from lesson.cell_errors import LessonError
from lesson.display import Shown, card, rich, show_widget, widgets_work
from lesson.props.l13_architecture import architecture
from lesson.questions import FEEDBACK

WORKED = FEEDBACK / "worked" / "13_the_design_round.toml"
TOLERANCE = 0.1
"""The relative error within which an estimate counts as right: in an interview you round."""
DEPTHS = ("foundation", "senior", "staff")

_LISTING = (
    "font:12px/1.45 ui-monospace,'DejaVu Sans Mono',monospace;white-space:pre;overflow-x:auto;margin:6px 0"
)
_CELL = "text-align:left;padding:3px 14px 3px 0"
_TICKS = """
const face = this.parentNode.querySelector("[role=timer]")
face.endsAt ??= Date.now() + 60000 * face.dataset.minutes
face.ticks ??= setInterval(() => {
  const left = Math.round((face.endsAt - Date.now()) / 1000), all = Math.abs(left)
  const seconds = String(all % 60).padStart(2, "0")
  face.textContent = `${Math.floor(all / 60)}:${seconds} ${left < 0 ? "over" : "left"}`
}, 500)
window.jobkitStopClock?.(face)
window.jobkitStopClock = next => next === face || clearInterval(face.ticks)
"""
"""JavaScript for a stage's countdown, so that the kernel stays free. Only one countdown runs at a time."""
_STOPS = "this.stopped ??= window.jobkitStopClock?.() ?? true"
"""JavaScript that stops the countdown, only once: a notebook reloads an output that scrolls into view."""


class WrongValueError(LessonError, ValueError):
    """A number that this lesson has no place for. A notebook shows it without a traceback."""


class WrongNameError(LessonError, TypeError):
    """A name that a stage doesn't ask for. A notebook shows it without a traceback."""


@dataclass(slots=True)
class Stage:
    """One stage of the design interview: its texts, and the learner's time and results.

    Attributes:
        right: for each number, whether the first one given was right. Later ones were read, not worked out.
        covered: the places of the worked answer's points that the learner has ticked.
    """

    words: Mapping[str, Any]
    began_at: float | None = None
    took_minutes: int | None = None
    right: dict[str, bool] = field(default_factory=dict)
    covered: set[int] = field(default_factory=set)

    @property
    def time_used(self) -> str:
        """The time used as text, such as "7 of 10 min"."""
        return (
            "not timed" if self.took_minutes is None else f"{self.took_minutes} of {self.words['minutes']} min"
        )


class Finished(Shown):
    """A finished stage: its worked answer, and below it a checkbox for each point."""

    def __init__(self, answer: Shown, number: int, stage: Stage) -> None:
        how = f"Which points did you make? To tick 1 and 3, run: interview.covered({number}, 1, 3)"
        super().__init__(answer.html + tag("small", how), f"{answer.text}\n{how}")
        self._answer = answer
        self._stage = stage

    def checklist(self) -> Any:
        """Return the checkboxes as a widget."""
        import ipywidgets  # noqa: PLC0415 - the lessons work without it

        boxes = [
            ipywidgets.Checkbox(
                place in self._stage.covered, description=point["title"], indent=False, layout={"width": "auto"}
            )
            for place, point in enumerate(self._stage.words["points"], start=1)
        ]

        def note(_change: object) -> None:
            self._stage.covered = {place for place, box in enumerate(boxes, start=1) if box.value}

        for box in boxes:
            box.observe(note, "value")
        return ipywidgets.VBox([ipywidgets.HTML(tag("b", "Tick the points that you made:")), *boxes])

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

        has_widgets = widgets_work()
        shown = self._answer if has_widgets else self
        display({"text/html": shown.html, "text/plain": shown.text}, raw=True)
        if has_widgets:
            show_widget(self.checklist(), self.html.removeprefix(self._answer.html))


class DesignRound:
    """One rehearsal of the design interview.

    Args:
        now: returns the time in seconds.
    """

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self._now = now
        self._words = tomllib.loads(WORKED.read_text(encoding="utf-8"))
        self._stages = [Stage(words) for words in self._words["stages"]]

    def begin(self, number: int) -> Shown:
        """Start a stage's clock, or restart it."""
        stage = self._stage(number)
        stage.began_at = self._now()
        stage.took_minutes = None

        title = f"Stage {number}: {stage.words['title']}"
        minutes = stage.words["minutes"]
        style = "font-size:1.8em;font-variant-numeric:tabular-nums"
        face = tag("div", f"{minutes}:00 left", role="timer", style=style, **{"data-minutes": minutes})
        html = card([tag("b", title), face, tag("style", raw=" ", onload=_TICKS)])
        return Shown(html, f"{title}. You have {minutes} minutes.", essay="")

    def finish(self, number: int, **numbers: object) -> Shown:
        """Stop a stage's clock, check the numbers, and show the worked answer.

        While a number is still `...`, the clock runs on and the worked answer stays folded.
        """
        stage = self._stage(number)
        asked = stage.words["numbers"]
        answer = _worked_answer(stage.words)
        if unknown := sorted(set(numbers) - set(asked)):
            raise WrongNameError(f"Stage {number} asks for {', '.join(asked)}, not for {', '.join(unknown)}.")
        given = {name: value for name, value in numbers.items() if isinstance(value, int | float)}
        if missing := [f"`{name}`" for name in asked if name not in given]:
            words = (
                f"Put in a number for {' and '.join(missing)}, and run this cell again. A rough guess will do."
            )
            working = "".join(_paragraph(f"`{name}`: {wanted['working']}") for name, wanted in asked.items())
            skip = _folded("Skip to the worked answer", working + answer.html)
            essay = card([_folded("The worked answer", working + answer.html)])
            return Shown(card([rich(words), skip]), words, essay=essay)
        if stage.began_at is not None and stage.took_minutes is None:
            stage.took_minutes = round((self._now() - stage.began_at) / 60)
        lines = [f"**Time:** {stage.time_used}."]
        for name, wanted in asked.items():
            stage.right.setdefault(name, _is_right(given[name], wanted))
            lines.append(_verdict(name, given[name], wanted))
        all_right = all(_is_right(given[name], wanted) for name, wanted in asked.items())
        checked = card([*map(_paragraph, lines), tag("style", raw=" ", onload=_STOPS)], right=all_right)
        text = "\n".join([*lines, "", answer.text]).replace("**", "")
        return Finished(Shown(checked + card([answer.html]), text), number, stage)

    def covered(self, number: int, *points: int) -> Shown:
        """Record which points of a stage's worked answer you made. Use this if the checkboxes don't show."""
        stage = self._stage(number)
        count = len(stage.words["points"])
        if not set(points) <= set(range(1, count + 1)):
            raise WrongValueError(f"Stage {number} has the points 1 to {count}, and you gave {points}.")
        stage.covered = set(points)
        words = f"Stage {number}: {len(stage.covered)} of {count} points."
        return Shown(card([words]), words)

    def follow_ups(self) -> Shown:
        """Show the follow-up questions, each with three folded answers."""
        cards, lines = [], []
        for follow_up in self._words["follow_ups"]:
            depths = [_folded(depth.capitalize(), _paragraph(follow_up[depth])) for depth in DEPTHS]
            cards.append(card([tag("b", follow_up["question"]), *depths]))
            lines += [follow_up["question"], *(f"  {depth}: {follow_up[depth]}" for depth in DEPTHS)]
        return Shown("".join(cards), "\n".join(lines))

    def score(self) -> Shown:
        """Add up numbers and ticked points, and name the lessons for the points that are missing."""
        rows = [("Stage", "Time", "Numbers", "Points", "Lessons to revisit")]
        reached = possible = 0
        for stage in self._stages:
            numbers = stage.words["numbers"]
            points = stage.words["points"]
            right = list(stage.right.values()).count(True)
            missed = [point for place, point in enumerate(points, start=1) if place not in stage.covered]
            missed += [wanted for name, wanted in numbers.items() if not stage.right.get(name)]
            lessons = ", ".join(sorted({topic["lesson"] for topic in missed}))
            counts = f"{right} of {len(numbers)}", f"{len(stage.covered)} of {len(points)}"
            rows.append((stage.words["title"], stage.time_used, *counts, lessons or "none"))
            reached += right + len(stage.covered)
            possible += len(numbers) + len(points)
        total = f"Your score: {reached} of {possible}."
        table = "".join(
            tag("tr", raw="".join(tag("td" if place else "th", cell, style=_CELL) for cell in row))
            for place, row in enumerate(rows)
        )
        html = card([tag("b", total), tag("div", raw=tag("table", raw=table), style="overflow-x:auto")])
        return Shown(html, "\n".join([total, *map(" | ".join, rows)]), essay="")

    def _stage(self, number: int) -> Stage:
        if number not in range(1, len(self._stages) + 1):
            raise WrongValueError(f"There is no stage {number!r}; the stages are 1 to {len(self._stages)}.")
        return self._stages[number - 1]


def _is_near(given: float, answer: float) -> bool:
    return math.isclose(given, answer, rel_tol=0, abs_tol=TOLERANCE * answer)


def _is_right(given: float, wanted: Mapping[str, Any]) -> bool:
    others = (value for value, _ in wanted.get("also", []))
    return any(_is_near(given, value) for value in (wanted["answer"], *others))


def _verdict(name: str, given: float, wanted: Mapping[str, Any]) -> str:
    """Return feedback on an estimate: whether it's right, the likely slip if not, and how to work it out."""
    if _is_right(given, wanted):
        why = next((f"{words} " for value, words in wanted.get("also", []) if _is_near(given, value)), "")
        return f"✓ `{name}`: {why}{wanted['working']}"
    slips = [*wanted.get("slips", [])]
    for factor in (10**3, 10**6, 10**9):
        units = f"That's off by a factor of {factor:,}: check the units."
        slips += [(wanted["answer"] * factor, units), (wanted["answer"] / factor, units)]
    why = next((f"{words} " for value, words in slips if _is_near(given, value)), "")
    return f"✗ `{name}`: you said {given:,}. {why}{wanted['working']}"


def _worked_answer(stage: Mapping[str, Any]) -> Shown:
    html, text = [tag("b", "A worked answer", style="font-size:1.15em")], ["A worked answer"]
    if stage.get("diagram"):
        drawn = architecture()
        html.append(drawn.html)
        text.append(drawn.text)
    for place, point in enumerate(stage["points"], start=1):
        words = f"**{place}. {point['title']}.** {point['text']}"
        html.append(_paragraph(words))
        text.append(words)
        if listing := point.get("listing"):
            html.append(tag("pre", listing, style=f"{_LISTING};contain:inline-size"))
            text.append(listing)
    return Shown("".join(html), "\n".join(text).replace("**", ""))


def _paragraph(words: str) -> str:
    return tag("div", raw=rich(words), style="margin:8px 0;line-height:1.5")


def _folded(title: str, html: str) -> str:
    return tag("details", raw=tag("summary", title, style="cursor:pointer;margin:4px 0") + html)
