"""Adapts the board's pages for the static site, which has no server.

A story's page includes all of its steps, and pages that need a server tell the visitor to get the kit.

`create_static_board` makes an ordinary board, and swaps some of its views for those at the end of this file.
`files.py` then requests each page from it. With `--lite`, `bridge.py` runs the same application in the
visitor's browser, so the interactive pages keep their own views.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from pathlib import Path
from tempfile import TemporaryDirectory

from flask import Blueprint, Flask, render_template, request, url_for

from exercises.course import (
    OWN_QUEUE,
    PART_ONE_LESSONS,
    PART_TWO,
    PATHS,
    WHOLE_COURSE,
    CoursePath,
    CourseStep,
    Idea,
    get_part_title,
)
from exercises.course.progress import Progress, Standing, group_exercise_folders, titled
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.answers import EXERCISE_NOTEBOOKS
from exercises.grader.judging.catalogue import Exercise, catalogue, find, get_exercise_id
from exercises.grader.running import missing_feature
from exercises.missions import MISSIONS
from exercises.stories.saved_runs.recipe import Recipe
from webui.app import create_app
from webui.course.home import render_map
from webui.course.map import can_take, load_exercises, step_address
from webui.front.troubles import SWITCHES, TROUBLES
from webui.jupyter.lite import MISSING_FEATURES
from webui.reading.outputs import Outputs
from webui.serving.background import BackgroundCache
from webui.site.addresses import ROOT
from webui.stories.boards import Board
from webui.stories.drawers import TITLES, render_drawer
from webui.stories.story_page import render_story
from webui.workbench.bench import Workbench
from webui.workbench.editing import NO_FILE, compute_version
from webui.workbench.tab import BrowserTab

LITE_FOLDER = "lite"

_DRAWERS = ("log", "rules", "about", "lamps", "legend", "keys")
"""The side panels that the static site includes: they are read-only, and the same at every step."""

_NEED_PYTHON = {
    "missions.all_missions": (
        "Missions",
        "One of the queue's rules is flawed. Find the moves that make the queue break a promise.",
    ),
    "files.open_form": ("Open a saved simulation", "Play a simulation that somebody saved as a file."),
}
"""The endpoints that only say "get the kit" on a site without `--lite`, each with a title and a description."""

_INTERACTIVE = {
    "front.page",
    "front.bare_page",
    "missions.mission",
    "files.open_form",
    "site.no_file",
}
"""The interactive pages' endpoints. With `--lite`, each is written in its initial state, until Python loads."""

site_pages = Blueprint("site", __name__)


@dataclass(frozen=True)
class Site:
    """The options of a static site.

    Templates see this object as `site`. On a served board, that name is undefined.

    Args:
        base_url: where the site will be published, with a slash at its end; empty if unknown.
        source_url: the repository from which readers get the kit; empty if unknown.
        has_lite: whether the lessons, the front page, the missions and the load lab run in the browser.
        is_running: whether this code is running in a visitor's browser.
        publishes_checks: whether a teacher's own exercises are checked in the browser too.
        static_folder: where the scripts and the kit's Python are. With `--lite`, each version has its own.
        packed_exercises: the saved `exercises_with_editor`, since the browser can't load the catalog.
    """

    base_url: str = ""
    source_url: str = ""
    has_lite: bool = False
    is_running: bool = False
    publishes_checks: bool = False
    static_folder: str = "static"
    packed_exercises: tuple[str, ...] = ()

    @cached_property
    def exercises_with_editor(self) -> tuple[str, ...]:
        """The short names of the exercises that have a page with a code editor on this site."""
        if self.is_running:
            return self.packed_exercises
        if not self.has_lite:
            return ()
        return tuple(exercise.short for exercise in catalogue() if self.can_check(exercise))

    def can_check(self, exercise: Exercise) -> bool:
        """Return whether a visitor's browser can check an exercise."""
        is_private = exercise.is_teacher_made and not self.publishes_checks
        return self.has_lite and not is_private and not missing_feature(exercise)

    def get_versioned_path(self, file: str) -> str:
        """Return a file's path with a leading "static/" replaced by the versioned `static_folder`."""
        folder, _, name = file.partition("/")
        return f"{self.static_folder}/{name}" if folder == "static" else file

    def page_needs_python(self) -> bool:
        """Return whether the page being written needs Python in the browser before it can react to a click."""
        is_interactive = request.endpoint == "load.lab" or (self.has_lite and request.endpoint in _INTERACTIVE)
        return is_interactive and not self.is_running

    def serialize_learning_paths(self) -> dict[str, object]:
        """Return each learning path as JSON values, from which next_step.js picks the next lesson or task."""
        paths = {}
        for name, path in PATHS.items():
            steps = [step for step in path.steps if can_take(step)]
            paths[name] = {
                "title": path.title,
                "href": url_for("site.path", name=name),
                "endsWith": path.ends_with,
                "lessons": [_serialize_step(CourseStep(idea), path) for idea in path.ideas],
                "steps": [_serialize_step(step, path) for step in steps],
            }
        return {
            "paths": paths,
            "whole": WHOLE_COURSE,
            "partOne": OWN_QUEUE,
            "partTwo": PART_TWO,
            "partOneLessons": [CourseStep(idea).key for idea in PART_ONE_LESSONS],
        }

    def list_exercise_titles(self) -> dict[str, str]:
        """Return the titles of the exercises that the site can check, by short name, in the course's order."""
        names = [
            shorten_exercise_id(get_exercise_id(folder)) for folder in chain(*group_exercise_folders().values())
        ]
        return {name: load_exercises()[name].title for name in names if name in self.exercises_with_editor}

    def build_lesson_url(self, idea: Idea) -> str:
        """Return the JupyterLite URL of a lesson, or "" if the lesson can't run in the browser."""
        if not self.has_lite or idea.lesson in MISSING_FEATURES:
            return ""
        return f"{ROOT}/{LITE_FOLDER}/lab/index.html?path={idea.notebook}.ipynb"

    def build_notebook_url(self, exercise: Exercise) -> str:
        """Return the JupyterLite URL of an exercise's notebook, or "" if a browser can't check the exercise."""
        if not self.can_check(exercise):
            return ""
        return f"{ROOT}/{LITE_FOLDER}/lab/index.html?path={EXERCISE_NOTEBOOKS}/{exercise.folder.name}.ipynb"


def _serialize_step(step: CourseStep, path: CoursePath) -> dict[str, object]:
    idea = step.idea
    return {
        "key": step.key,
        "href": step_address(step),
        "name": titled(step),
        "exercise": step.exercise,
        "task": step.task,
        "lesson": CourseStep(idea).key,
        "number": idea.number,
        "isRequired": idea.is_required,
        "about": "your own queue" if step.task else f"{get_part_title(idea, path)} · {idea.minutes} min",
        "teaser": "Write a few lines, and watch them run." if step.task else idea.teaser,
    }


def create_static_board(site: Site, outputs: Mapping[str, Outputs]) -> Flask:
    """Create the Flask application whose pages are saved as the static site.

    It has no work folder, so it reads no learner's progress.

    Args:
        site: the site's options.
        outputs: each lesson's outputs by its name.
    """
    app = create_app({"PREFIX": ROOT, "PROPAGATE_EXCEPTIONS": True})
    app.register_blueprint(site_pages)
    app.extensions["lesson_outputs"] = BackgroundCache(compute=outputs.__getitem__, stored=outputs.get)
    # Only the views are replaced. The routes stay, so the board's templates can link to them as usual.
    app.view_functions["pages.scenario"] = _render_story_page
    if not site.has_lite:
        app.view_functions["missions.mission"] = _render_mission_placeholder
        app.view_functions |= dict.fromkeys(("front.page", "front.bare_page"), _render_front_page)
        app.view_functions |= dict.fromkeys(_NEED_PYTHON, _render_needs_python_page)
    if site.has_lite:
        app.view_functions["workbench.page"] = _render_editor_page
        # A host ignores queries, so each exercise needs a path of its own.
        app.add_url_rule("/build/<exercise>", "workbench.page")
    app.jinja_env.globals["site"] = site
    app.jinja_env.globals["missing_feature"] = missing_feature
    return app


@site_pages.get("/paths/<name>")
def path(name: str) -> str:
    """Show the course map for the learning path `name`."""
    return render_map(Progress(Path(), course=Standing(path=name)))


@site_pages.get("/get")
def get_the_kit() -> str:
    """Show the page that explains why and how to install jobkit locally."""
    about = "With the kit on your own machine, you can change the stories and write your own code."
    return render_template("site/get.html", title="Get the kit", about=about)


@site_pages.get("/404")
def no_file() -> str:
    """Render the site's 404 page, which starts Python in the browser for URLs that have no file."""
    return render_template("site/no_file.html")


# -- the views that replace the board's own ---------------------------------------------------------------


def _render_front_page() -> str:
    return render_template(
        "site/front.html",
        standing=Standing(),
        is_bare=request.endpoint == "front.bare_page",
        troubles=TROUBLES,
        switches=SWITCHES,
        built=(),
    )


def _render_editor_page(exercise: str = OWN_QUEUE) -> str:
    """Render an exercise's editor page, with each step's first picture included.

    Those pictures can be shown before Python has loaded in the browser.
    """
    with TemporaryDirectory() as folder:
        bench = Workbench(find(exercise), Path(folder))
        if bench.part.has_scenes:
            bench.create_files()
        if bench.part_one:  # else each picture would say that part one comes first
            bench.open_answer().replace("# The visitor's own queue")
        answer = bench.open_answer()
        views = {
            name: BrowserTab(bench, step).build_first_view().build_template_context()
            for name, step in bench.steps.items()
        }

    pictures = {step: render_template("workbench/world.html", **view) for step, view in views.items()}
    version = compute_version(answer.text.encode()) if bench.part.has_scenes else NO_FILE
    starter = {"text": answer.text, "version": version, "earlier": []}
    # If an answer starts as a copy of an earlier answer, its text is known only in the visitor's browser.
    initial_state = {"pictures": pictures, "file": None if bench.exercise.origin else starter}
    return render_template("site/build.html", beginning=initial_state, **next(iter(views.values())))


def _render_needs_python_page() -> str:
    title, about = _NEED_PYTHON[str(request.endpoint)]
    return render_template("site/get.html", title=title, about=about, needs_python=True)


def _render_mission_placeholder(name: str) -> str:
    mission = MISSIONS[name]
    return render_template(
        "site/get.html", title=f"Mission: {mission.title}", about=mission.goal, needs_python=True, mission=name
    )


def _render_story_page(name: str) -> str:
    """Render a story's page with all its steps and side panels, since no server can send them later."""
    board = Board.at_start((Recipe(name),))
    base = url_for("pages.scenario", name=name)
    panels = {drawer: render_drawer(board, drawer, base=base) for drawer in _DRAWERS}
    titles = {drawer: TITLES[drawer] for drawer in _DRAWERS}
    titles |= {"change": "Change the story", "share": "Share"}  # the template has these two itself
    return render_story("site/story.html", board.story, base, is_whole=True, written=panels, drawers=titles)
