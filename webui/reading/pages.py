"""The routes for the lessons, the playground, and the exercises' tasks.

A lesson's page shows the lesson's notebook with its outputs, and guesses that can be clicked. The first request
runs the notebook in the background (`outputs.py`); until it has ended, the page has only the text up to the
first guess, and reloads itself. An `Idea` is a lesson's entry in the course.
"""

import json
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path

from flask import Blueprint, Response, abort, current_app, make_response, render_template, url_for

from exercises.course import IDEAS, OWN_QUEUE, find_topic_for_exercise
from exercises.grader import BadExerciseError, shorten_exercise_id
from exercises.grader.judging.catalogue import folders, get_exercise_id, load
from exercises.migration import describe_change, translate_exercise, translate_lesson
from exercises.stories.story import Story
from jobqueue.installation import jobkit, with_programs
from jobqueue.simulation import Scenario
from webui.course import learner
from webui.jupyter.copies import NOTEBOOKS
from webui.jupyter.terms import format_glossary_link, mark_glossary_terms
from webui.middleware.security import build_content_policy
from webui.reading.essay import build_lesson_blocks
from webui.reading.notebook_cleanup import strip_jupyter_only_text
from webui.reading.outputs import LessonFailedError, Outputs
from webui.reading.prose import extract_description, highlight_python, render_markdown, split_title

texts = Blueprint("texts", __name__)

# With the number, since the exercise skip_locked has a notebook too.
_LESSONS_BY_NOTEBOOK = {idea.notebook: idea.lesson for idea in IDEAS.values()}
_PLAYGROUND = "playground"
_WEB_SCHEMES = ("https://", "http://")
_DRAFT = "This exercise can't be checked yet. If it's yours, find out why by running: {jobkit} verify {name}"


@dataclass(frozen=True, slots=True)
class FurtherReading:
    """The names of the lesson and the exercise that go with a scenario.

    A name is empty if there is no such lesson or exercise.
    """

    lesson: str
    exercise: str


@dataclass(frozen=True, slots=True)
class LessonRun:
    """The state of the background run that computes a lesson's outputs.

    `outputs` is empty while the lesson is running, or if it has failed.
    """

    outputs: Outputs
    is_running: bool = False
    failure: str = ""


def find_further_reading(scenario: Scenario) -> FurtherReading:
    """Return the names of the lesson and the exercise that go with a scenario."""
    if not isinstance(scenario, Story):
        return FurtherReading("", "")
    lesson = scenario.lesson if scenario.lesson in IDEAS else ""
    return FurtherReading(lesson, scenario.exercise if scenario.exercise in _list_task_files() else "")


def _list_task_files() -> dict[str, Path]:
    """Return each exercise's task.md by its name in URLs, such as "newest_wins" or a teacher's "ex51"."""
    return {shorten_exercise_id(get_exercise_id(folder)): folder / "task.md" for folder in folders()}


@texts.get("/lessons/<name>")
def lesson(name: str) -> Response:
    """Show a lesson with its outputs, or only its text while the outputs are being computed."""
    if name not in IDEAS:
        renamed = translate_lesson(name)
        abort(404, f"{name} is now called {renamed}." if renamed in IDEAS else "There is no such lesson.")
    idea = IDEAS[name]
    standing = learner.load_progress().course
    run = _start_or_get_lesson_run(name)

    cells = json.loads((NOTEBOOKS / f"{idea.notebook}.ipynb").read_text(encoding="utf-8"))["cells"]
    title_cell, *body = mark_glossary_terms(cells, idea.lesson, format_glossary_link)
    if run.is_running:  # the text below a guess gives its answer away
        body = list(takewhile(lambda cell: "lesson.predict(" not in "".join(cell["source"]), body))
    # A lesson's first cell has its title, then a paragraph of facts about it, then its opening.
    title, below_title = split_title(strip_jupyter_only_text("".join(title_cell["source"])))
    facts, _, opening = below_title.strip().partition("\n\n")
    page = render_template(
        "lesson.html",
        idea=idea,
        title=title,
        facts=render_markdown(facts, _resolve_link_to_page),
        opening=render_markdown(opening, _resolve_link_to_page),
        blocks=list(build_lesson_blocks(body, run.outputs, _resolve_link_to_page)),
        is_running=run.is_running,
        failure=run.failure,
        jupyter=learner.jupyter_address(idea.notebook),
        is_finished=idea.lesson in standing.finished,
        path=standing.path,
        ahead=learner.build_next_steps(after=idea),
        is_shared=learner.is_shared_board(),
        prose=render_markdown,
    )
    response = make_response(page)
    # The outputs are made for notebooks, so their styles are inline. They're the kit's own, so that's safe.
    response.headers["Content-Security-Policy"] = build_content_policy(inline_styles=True)
    if run.is_running:
        response.headers["Refresh"] = "1"  # for a browser that doesn't run lesson.js
    return response


def _start_or_get_lesson_run(name: str) -> LessonRun:
    """Return the state of a lesson's background run, and start it if needed.

    The first request doesn't wait, so that the learner can read the text while the page's reload waits.
    `create_app` sets up the `BackgroundCache` that runs the lessons.
    """
    try:
        finished = current_app.extensions["lesson_outputs"].find_or_compute(name, has_preview=True)
    except LessonFailedError as error:
        return LessonRun({}, failure=str(error))
    return LessonRun(finished[0]) if finished else LessonRun({}, is_running=True)


@texts.get("/lessons/playground")
def playground() -> str:
    """Show the playground notebook's text and code.

    The page has no outputs, because the playground's board needs a kernel.
    """
    title_cell, *body = json.loads((NOTEBOOKS / f"{_PLAYGROUND}.ipynb").read_text(encoding="utf-8"))["cells"]
    title, opening = split_title(strip_jupyter_only_text("".join(title_cell["source"])))
    every_line: Outputs = {cell["id"]: [("whole", None)] for cell in body}
    return render_template(
        "playground.html",
        title=title,
        opening=opening.strip(),
        blocks=list(build_lesson_blocks(body, every_line, resolve_link)),
        jupyter=learner.jupyter_address(_PLAYGROUND),
    )


@texts.get("/exercises/<name>")
def exercise(name: str) -> str:
    """Show an exercise's page, with the learner's score, the task, the starter code and how to begin."""
    path = _list_task_files().get(name)
    if path is None:
        abort(404, describe_change(name) or "There is no such exercise.")
    title, task = split_title(path.read_text(encoding="utf-8-sig"))
    html = render_markdown(with_programs(task), resolve_link, has_anchors=True)
    try:
        loaded_exercise = load(path.parent)
    except BadExerciseError:  # a teacher's draft
        return render_template(
            "problem.html", title=title, text=_DRAFT.format(jobkit=jobkit(), name=name), task=html
        )
    return render_template(
        "exercise.html",
        exercise=loaded_exercise,
        record=learner.load_progress().exercises.get(loaded_exercise.id),
        starter=loaded_exercise.text("starter.py"),
        coloured=highlight_python,
        jupyter=learner.exercise_notebook_address(loaded_exercise),
        name=name,
        title=title,
        task=html,
        about=extract_description(html),
        idea=find_topic_for_exercise(name),
        is_own_queue=name == OWN_QUEUE,
        is_shared=learner.is_shared_board(),
    )


@texts.get("/starters/<name>.txt")
def starter(name: str) -> Response:
    """Send an exercise's starter code as plain text.

    The URL ends in .txt, because some hosts of a static site would run a .py file.
    """
    path = _list_task_files().get(name)
    if path is None or not (file := path.with_name("starter.py")).is_file():
        abort(404, describe_change(name) or "There is no such exercise.")
    return Response(file.read_bytes(), mimetype="text/plain")


def resolve_link(address: str) -> str | None:
    """Return the URL for a Markdown link to a lesson, an exercise, the glossary or the web.

    Return None for any other target.
    """
    name = _parse_link_target_name(address)
    if name in _LESSONS_BY_NOTEBOOK and not address.startswith(_WEB_SCHEMES):
        return learner.lesson_address(_LESSONS_BY_NOTEBOOK[name])
    return _resolve_link_to_page(address)


def _parse_link_target_name(address: str) -> str:
    """Return a link's last part. A teacher's task can name its target as release 0.12.0 did."""
    name = address.rpartition("/")[2].removesuffix(".ipynb")
    lesson = translate_lesson(name)
    return IDEAS[lesson].notebook if lesson != name and lesson in IDEAS else translate_exercise(name)


def _resolve_link_to_page(address: str) -> str | None:
    """Return the URL for a Markdown link, or None if its target has no page.

    Unlike with `resolve_link`, a link to a lesson always leads to that lesson's web page, never to Jupyter.
    """
    name = _parse_link_target_name(address)
    if address.startswith(_WEB_SCHEMES):
        return address
    if address.startswith("attachment:"):  # a notebook's picture, of which the site has a copy
        stem = address.removeprefix("attachment:").removesuffix(".png")
        return url_for("static", filename=f"img/{stem}.webp")
    if name.startswith("glossary.md#"):
        return url_for("manual.page", name="docs/glossary", _anchor=name.partition("#")[2])
    if name == _PLAYGROUND:
        return url_for("texts.playground")
    if name in _LESSONS_BY_NOTEBOOK:
        return url_for("texts.lesson", name=_LESSONS_BY_NOTEBOOK[name])
    return url_for("texts.exercise", name=name) if name in _list_task_files() else None
