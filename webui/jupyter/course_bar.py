"""Renders the course bar for a lesson in JupyterLab, without Flask. `webui/course/bar.py` lists its steps."""

from collections.abc import Callable
from pathlib import Path
from urllib.parse import urlencode

from jinja2 import Environment, FileSystemLoader
from markupsafe import Markup

from exercises.course import IDEAS, OWN_QUEUE, CourseStep
from exercises.course.progress import Progress, build_outlook
from webui.course.bar import build_lesson_bar

_TEMPLATES = Environment(
    loader=FileSystemLoader(Path(__file__).parent.parent / "templates"),
    autoescape=True,
    trim_blocks=True,
    lstrip_blocks=True,
)
_PLACES = {  # as in the menu of base.html
    "Play": "",
    "Course": "course",
    "Notebooks": "lessons",
    "Exercises": "exercises",
    "Manual": "manual",
    "Stories": "stories",
    "Missions": "missions",
    "Load lab": "load",
}


def render_course_bar(
    lesson: str, work: Path, base_url: str, lesson_url: Callable[[str], str], page_url: Callable[[str], str]
) -> str:
    """Return the bar's HTML.

    Args:
        lesson: A lesson's name, such as "zombies_and_fencing". For "playground", the bar shows the part
            of the course that has the learner's next step.
        work: The learner's work folder.
        base_url: Jupyter's base URL.
        lesson_url: Returns the address of a notebook, given its file's name without ".ipynb".
        page_url: Returns the address of a page of the board, given a path such as "build?task=3".
    """

    def render_attributes(step: CourseStep) -> Markup:
        address = page_url(_build_page_path(step)) if step.exercise else lesson_url(step.idea.notebook)
        return Markup('href="{}"').format(address)

    progress = Progress.read(work)
    if idea := IDEAS.get(lesson):
        bar = build_lesson_bar(progress, idea)
    else:
        step = build_outlook(progress).step
        bar = build_lesson_bar(progress, step.idea if step else progress.course.chosen.ideas[-1], is_open=False)

    return _TEMPLATES.get_template("course/_bar.html").render(
        bar=bar,
        title=idea.title if idea else lesson.capitalize(),
        detail=bar.part if idea else "",
        icon_url=f"{base_url}static/img/icon.svg",
        crumb=("Course", page_url("course")),
        places={words: page_url(path) for words, path in _PLACES.items()},
        step_attributes=render_attributes,
    )


def _build_page_path(step: CourseStep) -> str:
    query = {} if step.exercise == OWN_QUEUE else {"exercise": step.exercise}
    if step.task:
        query["task"] = str(step.task)
    return f"build?{urlencode(query)}"
