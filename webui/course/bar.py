"""Lists the steps of the course bar, which stands above a lesson in Jupyter and above an exercise's page.

The bar shows one part of the course. Each topic is a column, with its lesson above the work that follows it.
`templates/course/_bar.html` draws the bar. Jupyter's server imports this module, so it must not need Flask.
"""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from exercises.course import (
    COURSE,
    EXERCISE_TITLES,
    FINALE,
    FREE_PLAY,
    OWN_QUEUE,
    PART_TWO,
    STEP_LABELS,
    CoursePath,
    CourseStep,
    Idea,
    get_part_title,
)
from exercises.course.progress import Progress

_CLOSING_STEPS = {OWN_QUEUE: FREE_PLAY, PART_TWO: FINALE}  # they follow the last task, and no path needs them


class BarLink(NamedTuple):
    """One step in the bar.

    Attributes:
        label: A few words, or a task's number.
        title: The tooltip.
        step: The step of the course that the link opens. None for a step of the page that shows the bar.
        name: The name of a step of that page, as in its URL.
        sign: "✓" if the step is done, "✕" if an edit has broken it, or "?" if its checks couldn't decide.
        mark: "ok" if the step is done, or "earlier" if only an earlier version of the answer passed it.
    """

    label: str
    title: str
    step: CourseStep | None = None
    name: str = ""
    sign: str = ""
    mark: Literal["", "ok", "earlier"] = ""
    is_current: bool = False
    is_broken: bool = False


class BarTopic(NamedTuple):
    """A column of the bar.

    The tasks of an exercise outside the course have no lesson. Neither do a topic's side tasks, which have a
    plain `heading` in its place.
    """

    lesson: BarLink | None
    work: Sequence[BarLink]
    heading: str = ""


class CourseBar(NamedTuple):
    """The bar's columns, and the title of their part of the course. That title is empty outside the course."""

    part: str
    topics: Sequence[BarTopic]


def build_lesson_bar(progress: Progress, lesson: Idea, *, is_open: bool = True) -> CourseBar:
    """Return the bar for the part of the course that has this lesson, which is marked if it `is_open`."""
    path = progress.course.chosen if lesson in progress.course.chosen.ideas else COURSE
    return _build_bar(progress, path, lesson, CourseStep(lesson) if is_open else None)


def build_exercise_bar(progress: Progress, exercise: str, tabs: Sequence[BarLink]) -> CourseBar:
    """Return the bar for the page of an exercise, such as "charge_and_receipt", whose own steps are `tabs`.

    If the exercise isn't a step of the course, the bar has only those.
    """
    for path in progress.course.chosen, COURSE:
        if step := next((step for step in path.steps if step.exercise == exercise), None):
            return _build_bar(progress, path, step.idea, step, tabs)
    return build_task_bar(tabs)


def build_task_bar(tabs: Sequence[BarLink]) -> CourseBar:
    """Return a bar that has only the steps of one exercise's page."""
    return CourseBar("", [BarTopic(None, tabs)])


def _build_bar(
    progress: Progress, path: CoursePath, idea: Idea, here: CourseStep | None, tabs: Sequence[BarLink] = ()
) -> CourseBar:
    """Return the bar for the part of `path` that has the topic `idea`.

    The `tabs` belong to the exercise of the step `here`. They know the checks' latest results, so they
    replace its tasks.
    """
    part = get_part_title(idea, path)
    steps = _add_closing_steps(path.steps)
    tabs_by_name = {tab.name: tab for tab in tabs}

    topics = []
    for topic in path.parts[part]:
        work: list[BarLink] = []
        side_work: list[BarLink] = []
        for step in steps:
            if step.idea != topic or not step.exercise:
                continue
            column = side_work if step.exercise == OWN_QUEUE and step.task in topic.side_tasks else work
            if here is None or step.exercise != here.exercise:
                column.append(_build_link(progress, step))
            elif step.task:
                column.append(tabs_by_name[str(step.task)])
            else:
                column += [_build_link(progress, step)._replace(is_current=True), *tabs]
        lesson = CourseStep(topic)
        topics.append(BarTopic(_build_link(progress, lesson)._replace(is_current=lesson == here), work))
        if side_work:
            topics.append(BarTopic(None, side_work, topic.side_title))
    return CourseBar(part, topics)


def _add_closing_steps(steps: list[CourseStep]) -> list[CourseStep]:
    last_tasks = {step.exercise: step for step in steps if step.task}.values()
    return steps + [CourseStep(step.idea, step.exercise, _CLOSING_STEPS[step.exercise]) for step in last_tasks]


def _build_link(progress: Progress, step: CourseStep) -> BarLink:
    if not step.exercise:
        link = BarLink(step.idea.short_title or step.idea.title, f"Lesson: {step.idea.title}", step)
    elif isinstance(step.task, int):
        link = BarLink(str(step.task), step.name.capitalize(), step)
    elif step.task:
        link = BarLink(STEP_LABELS[step.task], STEP_LABELS[step.task], step)
    else:
        link = BarLink(EXERCISE_TITLES[step.exercise], f"Exercise: {EXERCISE_TITLES[step.exercise]}", step)

    if step.task != FREE_PLAY and progress.has_done(step):
        return link._replace(title=f"{link.title}, done", sign="✓", mark="ok")
    return link
