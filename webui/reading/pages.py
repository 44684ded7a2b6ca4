"""Lessons and exercises to read. A lesson's page has its outputs, and guesses that can be clicked."""

import json
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from flask import Blueprint, Response, abort, current_app, make_response, render_template, url_for

from exercises.course import IDEAS, PATHS, idea_of
from exercises.grader.judging.catalogue import folders
from exercises.grader.progress.outlook import outlook
from jobqueue.simulation import Scenario
from webui.course import learner
from webui.jupyter.copies import NOTEBOOKS
from webui.jupyter.proxy import running_lesson
from webui.jupyter.terms import as_link, with_terms_marked
from webui.reading.essay import blocks, without_jupyter
from webui.reading.outputs import LessonFailedError
from webui.reading.prose import first_words, prose, split_title
from webui.security import content_policy

texts = Blueprint("texts", __name__)

_LESSONS = {idea.lesson: idea for idea in IDEAS.values()}


@dataclass(frozen=True, slots=True)
class Further:
    """The names of the lesson and the exercise that go with a scenario; empty if there is none."""

    lesson: str
    exercise: str


def further_of(scenario: Scenario) -> Further:
    """Return the lesson and the exercise of a scenario, by the names that their pages have."""
    lesson = scenario.lesson if scenario.lesson in _LESSONS else ""
    return Further(lesson, scenario.exercise if scenario.exercise in _exercises() else "")


@cache
def _exercises() -> dict[str, Path]:
    return {folder.name.partition("_")[0]: folder / "task.md" for folder in folders()}


@texts.get("/lessons/<name>")
def lesson(name: str) -> Response:
    """Show a lesson with its outputs. While they're being computed, show its text."""
    if name not in _LESSONS:
        abort(404, "There is no such lesson.")
    idea = _LESSONS[name]
    standing = learner.progress().course
    failure = ""
    try:
        results = current_app.extensions["lesson_outputs"].find(name)
        outputs = results[0] if results else None  # None while the lesson is still running
    except LessonFailedError as error:
        outputs = {}
        failure = str(error)

    cells = json.loads((NOTEBOOKS / f"{name}.ipynb").read_text(encoding="utf-8"))["cells"]
    written = with_terms_marked(cells, idea.number, as_link)
    # A lesson's first cell has its title, then a paragraph of facts about it, then its opening.
    title, first = split_title(without_jupyter("".join(written[0]["source"])))
    facts, _, opening = first.strip().partition("\n\n")
    page = render_template(
        "lesson.html",
        idea=idea,
        title=title,
        facts=prose(facts, resolve_link),
        opening=prose(opening, resolve_link),
        blocks=list(blocks(written[1:], outputs or {}, resolve_link)),
        is_running=outputs is None,
        failure=failure,
        jupyter=running_lesson(name),
        is_finished=idea.number in standing.finished,
        path=standing.path,
        all_paths=PATHS,
        ahead=outlook(learner.progress(), after=idea),
        prose=prose,
    )
    response = make_response(page)
    # The outputs are made for notebooks, so their styles are inline. They're the kit's own, so that's safe.
    response.headers["Content-Security-Policy"] = content_policy(inline_styles=True)
    if outputs is None:
        response.headers["Refresh"] = "1"
    return response


@texts.get("/exercises/<name>")
def exercise(name: str) -> str:
    """Show the task of an exercise."""
    path = _exercises().get(name)
    if path is None:
        abort(404, "There is no such exercise.")
    title, task = split_title(path.read_text(encoding="utf-8"))
    html = prose(task, resolve_link, has_anchors=True)
    return render_template(
        "exercise.html",
        jupyter="" if learner.is_shared() else running_lesson(path.parent.name),
        name=name,
        title=title,
        task=html,
        about=first_words(html),
        idea=idea_of(name),
    )


def resolve_link(address: str) -> str | None:
    """Return where a link leads: to a lesson, an exercise, the glossary, or an address on the web."""
    name = address.rpartition("/")[2].removesuffix(".ipynb")
    if address.startswith(("https://", "http://")):
        return address
    if name.startswith("glossary.md#"):
        return url_for("manual.page", name="docs/glossary", _anchor=name.partition("#")[2])
    if name in _LESSONS:
        return url_for("texts.lesson", name=name)
    return url_for("texts.exercise", name=name) if name in _exercises() else None
