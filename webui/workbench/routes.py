"""The page's routes: a GET shows a task, and a POST returns its next frame and its checks.

As on the front page, everything is one form, and htmx posts a tick five times a second. The form says which
frame of which revision it shows, so each tab plays by itself. Only a POST runs the learner's code.
"""

from functools import cache
from pathlib import Path
from typing import NamedTuple

from flask import Blueprint, abort, current_app, render_template, request
from markupsafe import Markup

from exercises.course import OWN_QUEUE_ID, idea_for_task
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import EXERCISES, Exercise, load
from exercises.grader.judging.records import Verdict
from exercises.grader.progress.outlook import lesson_before_task
from exercises.grader.reports import tasks
from jobqueue import JobView
from jobqueue.display.markup import excerpt
from webui.cli.pytest_setup import write_conftest
from webui.course import learner
from webui.front.workers import TICK
from webui.jupyter.proxy import running_lesson
from webui.reading.prose import coloured, prose
from webui.workbench.picture import picture_of
from webui.workbench.race import RaceFrame
from webui.workbench.revisions import Revision, Revisions
from webui.workbench.scenes import SCENES
from webui.workbench.world import Caption, Frame

workbench = Blueprint("workbench", __name__)


class Playback(NamedTuple):
    """Where a tab is in its scene."""

    position: int = 0
    is_paused: bool = False
    followed: JobView | None = None  # the job that the learner has clicked


@workbench.get("/build")
def page() -> str:
    """Show the task that the address names, or else the learner's current one. A notebook adds `bare`."""
    if learner.is_shared():
        return render_template("workbench/elsewhere.html", exercise=_exercise())
    return _render("workbench/page.html", None)


@workbench.post("/build/moves")
def move() -> str:
    """Notice a save, make a move in the scene, and return the form's new content."""
    if learner.is_shared():
        abort(404, "This board runs no answers. Start one where yours are: jobkit build.")
    exercise = _exercise()
    file = _file()
    move = request.form.get("move")
    revisions: Revisions = current_app.extensions["revisions"]
    try:
        if move == "start" and file.start(exercise):
            write_conftest(file.path.parent)
            with learner.changing() as progress:
                progress.note_reset(exercise.id)
        if not file.path.exists():
            return _render("workbench/world.html", None, problem=request.form.get("problem", ""))
        revision = revisions.current(
            exercise, file, in_cell="bare" in request.args, again=move in {"start", "check"}
        )
        return _render("workbench/world.html", revision)
    except (ExerciseError, OSError) as problem:
        return _render("workbench/world.html", None, problem=str(problem))


def _render(template: str, revision: Revision | None, problem: str = "") -> str:
    exercise = _exercise()
    task = _task()
    frames = revision.frames(task) if revision else None
    scene_id = revision.id if revision and frames else ""
    if not frames:
        is_race = task not in SCENES
        frames = [
            RaceFrame(Caption("Looking for a race…")) if is_race else Frame(Caption("Starting your queue…"))
        ]
    playback = _playback(frames) if scene_id and scene_id == request.form.get("scene") else Playback()

    checked = revision.checked() if revision else None  # before the verdicts, which are complete by then
    verdicts = dict(revision.verdicts) if revision else {}
    open_tasks = {check.task for check in exercise.checks if verdicts.get(check.name) is not Verdict.PASS}
    return render_template(
        template,
        exercise=exercise,
        task=exercise.tasks[task - 1],
        text=_text_of(task),
        idea=idea_for_task(task),
        next_lesson=lesson_before_task(learner.progress(), task + 1) if task < len(exercise.tasks) else None,
        file=_file(),
        has_file=revision is not None or _file().path.exists(),
        problem=problem,
        notebook=running_lesson(exercise.id),
        is_bare="bare" in request.args,
        scene_id=scene_id,
        frames=frames,
        checked=checked,
        verdicts=verdicts,
        open_tasks=open_tasks,
        tick=TICK,
        coloured=coloured,
        excerpt=excerpt,
        **playback._asdict(),
        **picture_of(frames, playback.position),
    )


def _playback(frames: list[Frame]) -> Playback:
    """Return where the form's move leads."""
    position = request.form.get("position", 0, type=int)
    position = min(max(position, 0), len(frames) - 1)
    is_paused = "paused" in request.form
    followed = request.form.get("followed", "")
    after_buttons = {str(index): index + 1 for index, frame in enumerate(frames) if frame.button}

    match request.form.get("move", "").split():
        case ["tick"] if not is_paused and not frames[position].button:
            position = min(position + 1, len(frames) - 1)
        case ["press", index] if index in after_buttons:
            position = after_buttons[index]
            is_paused = False
        case ["pause" | "play" as verb]:
            is_paused = verb == "pause"
        case ["show", job_id]:
            followed = "" if job_id == followed else job_id
    return Playback(position, is_paused, frames[position].views.get(followed))


def _task() -> int:
    """Return the number of the task that the address names, or else of the furthest one so far."""
    numbers = {str(task.number): task.number for task in _exercise().tasks}
    if "task" not in request.args:
        state = learner.progress().of(_exercise().id)
        furthest = len(numbers) if state.passed else max(state.task_shown, state.open_task)
        return min(furthest, len(numbers))
    if request.args["task"] not in numbers:
        abort(404, f"There is no such task. They are numbered from 1 to {len(numbers)}.")
    return numbers[request.args["task"]]


def _file() -> AnswerFile:
    return AnswerFile.of(_exercise(), Path(current_app.config["WORK_FOLDER"]))


@cache
def _exercise() -> Exercise:
    return load(EXERCISES / OWN_QUEUE_ID)


@cache
def _text_of(task: int) -> Markup:
    return prose(tasks.task_text(_exercise(), task))
