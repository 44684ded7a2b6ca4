"""Runs the lesson's mock design interview, which times each stage, checks estimates and shows worked answers.

    interview = lesson.DesignRound()
    interview.begin(1)  # starts a countdown
    interview.finish(1, million_jobs_a_day=864, ...)  # checks the estimates, and shows the worked answer
    interview.score()

Stages, numbers and answers are data in `feedback/worked/`, so that nobody reads them before answering.
`stages.py` has their types, and judges an estimate.
"""

import time
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from exercises.course import IDEAS, LESSON_ORDER
from jobqueue.display.svg import tag
from lesson.cell_errors import LessonError, WrongNameError
from lesson.display import Shown, card, rich
from lesson.kernel import widgets_work
from lesson.props.the_design_round.architecture import architecture
from lesson.props.the_design_round.stages import Estimate, StageText
from lesson.questions import find_feedback_files
from lesson.widgets import show_widget

WORKED = find_feedback_files("worked/the_design_round.toml")[0]
DEPTHS = ("foundation", "senior", "staff")

_LISTING = (
    "font:12px/1.45 'Mono Kit',ui-monospace,'DejaVu Sans Mono',monospace;"
    "white-space:pre;overflow-x:auto;margin:6px 0"
)
_CELL = "text-align:left;padding:3px 14px 3px 0"
_COUNTDOWN = """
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
_STOP_COUNTDOWN = "this.stopped ??= window.jobkitStopClock?.() ?? true"
"""JavaScript that stops the countdown, only once: a notebook reloads an output that scrolls into view."""


class WrongValueError(LessonError, ValueError):
    """The learner has passed a number that is out of range for this lesson.

    A notebook shows this error without a traceback.
    """


@dataclass(slots=True)
class InterviewStage:
    """One stage of the design interview: its texts, and the learner's time and results.

    Attributes:
        right: whether the learner's first try at each estimate was right. Later tries don't count, since they
            may be copied from the worked answer.
        covered: the numbers of the worked answer's points that the learner has checked.
    """

    text: StageText
    began_at: float | None = None
    took_minutes: int | None = None
    right: dict[str, bool] = field(default_factory=dict)
    covered: set[int] = field(default_factory=set)

    @property
    def time_used(self) -> str:
        """The time used as text, such as "7 of 10 min"."""
        return "not timed" if self.took_minutes is None else f"{self.took_minutes} of {self.text.minutes} min"

    @property
    def right_estimate_count(self) -> int:
        """How many of the learner's first estimates were right."""
        return list(self.right.values()).count(True)


class FinishedStage(Shown):
    """The output of a finished stage, with its worked answer and a checkbox for each point."""

    def __init__(self, answer: Shown, number: int, stage: InterviewStage) -> None:
        how = f"Which points did you make? To select points 1 and 3, run: interview.covered({number}, 1, 3)"
        super().__init__(answer.html + tag("small", how), f"{answer.text}\n{how}")
        self._answer = answer
        self._stage = stage

    def build_checklist(self) -> Any:
        """Return a widget with a checkbox for each point of the worked answer."""
        import ipywidgets  # noqa: PLC0415 - the lessons work without it

        boxes = [
            ipywidgets.Checkbox(
                number in self._stage.covered, description=point.title, indent=False, layout={"width": "auto"}
            )
            for number, point in enumerate(self._stage.text.points, start=1)
        ]

        def record_checked_points(_change: object) -> None:
            self._stage.covered = {number for number, box in enumerate(boxes, start=1) if box.value}

        for box in boxes:
            box.observe(record_checked_points, "value")
        return ipywidgets.VBox([ipywidgets.HTML(tag("b", "Select the points that you made:")), *boxes])

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

        has_widgets = widgets_work()
        shown = self._answer if has_widgets else self
        display({"text/html": shown.html, "text/plain": shown.text}, raw=True)
        if has_widgets:
            show_widget(self.build_checklist(), self.html.removeprefix(self._answer.html))


class DesignRound:
    """One rehearsal of the design interview.

    Args:
        now: returns the time in seconds.
    """

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self._now = now
        data = tomllib.loads(WORKED.read_text(encoding="utf-8"))
        self._follow_ups = data["follow_ups"]
        self._stages = [InterviewStage(StageText.from_toml(table)) for table in data["stages"]]

    def begin(self, number: int) -> Shown:
        """Start or restart the countdown of the interview stage with this number."""
        stage = self._get_stage(number)
        stage.began_at = self._now()
        stage.took_minutes = None

        title = f"Stage {number}: {stage.text.title}"
        minutes = stage.text.minutes
        style = "font-size:1.8em;font-variant-numeric:tabular-nums"
        face = tag("div", f"{minutes}:00 left", role="timer", style=style, **{"data-minutes": str(minutes)})
        html = card([tag("b", title), face, tag("style", raw=" ", onload=_COUNTDOWN)])
        return Shown(html, f"{title}. You have {minutes} minutes.", essay="")

    def finish(self, number: int, **numbers: object) -> Shown:
        """Stop a stage's countdown, check the learner's estimates, and show the worked answer.

        While an estimate is still `...`, the countdown continues and the worked answer stays collapsed.
        """
        stage = self._get_stage(number)
        estimates = stage.text.estimates
        if unknown := sorted(set(numbers) - set(estimates)):
            raise WrongNameError(
                f"Stage {number} asks for {', '.join(estimates)}, not for {', '.join(unknown)}."
            )
        answer = _build_worked_answer(stage.text)
        given = {name: value for name, value in numbers.items() if isinstance(value, int | float)}
        if missing := [name for name in estimates if name not in given]:
            return _build_missing_estimates_card(missing, estimates, answer)

        if stage.began_at is not None and stage.took_minutes is None:
            stage.took_minutes = round((self._now() - stage.began_at) / 60)
        is_right = {name: estimate.is_acceptable(given[name]) for name, estimate in estimates.items()}
        stage.right = is_right | stage.right  # a first verdict stays

        lines = [f"**Time:** {stage.time_used}."]
        lines += [estimate.describe_verdict(given[name]) for name, estimate in estimates.items()]
        stop_countdown = tag("style", raw=" ", onload=_STOP_COUNTDOWN)
        verdicts = card([*map(_render_paragraph, lines), stop_countdown], right=all(is_right.values()))
        text = "\n".join([*lines, "", answer.text]).replace("**", "")
        return FinishedStage(Shown(verdicts + card([answer.html]), text), number, stage)

    def covered(self, number: int, *points: int) -> Shown:
        """Record which points of a stage's worked answer you made.

        Use this if the checkboxes don't show.
        """
        stage = self._get_stage(number)
        count = len(stage.text.points)
        if not set(points) <= set(range(1, count + 1)):
            raise WrongValueError(f"Stage {number} has the points 1 to {count}, but you passed {points}.")
        stage.covered = set(points)
        message = f"Stage {number}: {len(stage.covered)} of {count} points."
        return Shown(card([message]), message)

    def follow_ups(self) -> Shown:
        """Show the interview's follow-up questions, each with three collapsed answers."""
        cards, lines = [], []
        for follow_up in self._follow_ups:
            depths = [
                _render_collapsed_section(depth.capitalize(), _render_paragraph(follow_up[depth]))
                for depth in DEPTHS
            ]
            cards.append(card([tag("b", follow_up["question"]), *depths]))
            lines += [follow_up["question"], *(f"  {depth}: {follow_up[depth]}" for depth in DEPTHS)]
        return Shown("".join(cards), "\n".join(lines))

    def score(self) -> Shown:
        """Show the score from right estimates and checked points, and the lessons to revisit."""
        reached = sum(stage.right_estimate_count + len(stage.covered) for stage in self._stages)
        possible = sum(len(stage.text.estimates) + len(stage.text.points) for stage in self._stages)
        total = f"Your score: {reached} of {possible}."

        header = ["Stage", "Time", "Numbers", "Points", "Lessons to revisit"]
        rows = [_build_score_row(stage) for stage in self._stages]
        table = tag(
            "table", raw=_render_table_row("th", header) + "".join(_render_table_row("td", row) for row in rows)
        )
        html = card([tag("b", total), tag("div", raw=table, style="overflow-x:auto")])
        return Shown(html, "\n".join([total, *map(" | ".join, [header, *rows])]), essay="")

    def _get_stage(self, number: int) -> InterviewStage:
        if number not in range(1, len(self._stages) + 1):
            raise WrongValueError(f"There is no stage {number!r}; the stages are 1 to {len(self._stages)}.")
        return self._stages[number - 1]


def _build_missing_estimates_card(
    missing: list[str], estimates: Mapping[str, Estimate], answer: Shown
) -> Shown:
    """Return a card that asks for the missing estimates, with the worked answer collapsed."""
    names = " and ".join(f"`{name}`" for name in missing)
    message = f"Enter a number for {names}, and run this cell again. A rough guess will do."
    workings = "".join(
        _render_paragraph(f"`{name}`: {estimate.working}") for name, estimate in estimates.items()
    )
    html = card([rich(message), _render_collapsed_section("Skip to the worked answer", workings + answer.html)])
    return Shown(
        html, message, essay=card([_render_collapsed_section("The worked answer", workings + answer.html)])
    )


def _build_worked_answer(stage: StageText) -> Shown:
    html = [tag("b", "A worked answer", style="font-size:1.15em")]
    text = ["A worked answer"]
    html += map(_render_paragraph, stage.growth)
    text += stage.growth
    if stage.has_diagram:
        diagram = architecture()
        html.append(diagram.html)
        text.append(diagram.text)
    for number, point in enumerate(stage.points, start=1):
        paragraph = f"**{number}. {point.title}.** {point.text}"
        html.append(_render_paragraph(paragraph))
        text.append(paragraph)
        if point.listing:
            listing = tag("pre", point.listing, style=f"{_LISTING};contain:inline-size")
            html.append(
                _render_collapsed_section(
                    "If you're asked for details", _render_paragraph(point.detail) + listing
                )
            )
            text.append(f"{point.detail}\n{point.listing}".strip())
    return Shown("".join(html), "\n".join(text).replace("**", ""))


def _build_score_row(stage: InterviewStage) -> list[str]:
    estimates = stage.text.estimates
    points = stage.text.points
    lessons = {point.lesson for number, point in enumerate(points, start=1) if number not in stage.covered}
    lessons |= {estimate.lesson for name, estimate in estimates.items() if not stage.right.get(name)}
    return [
        stage.text.title,
        stage.time_used,
        f"{stage.right_estimate_count} of {len(estimates)}",
        f"{len(stage.covered)} of {len(points)}",
        "; ".join(IDEAS[name].title for name in LESSON_ORDER if name in lessons) or "none",
    ]


def _render_table_row(cell_tag: str, cells: list[str]) -> str:
    return tag("tr", raw="".join(tag(cell_tag, cell, style=_CELL) for cell in cells))


def _render_paragraph(text: str) -> str:
    return tag("div", raw=rich(text), style="margin:8px 0;line-height:1.5")


def _render_collapsed_section(title: str, html: str) -> str:
    return tag("details", raw=tag("summary", title, style="cursor:pointer;margin:4px 0") + html)
