"""The page's routes: a GET shows a task, and a POST returns its next frame and its checks.

As on the front page, everything is one form, and htmx posts a tick five times a second. The form says which
frame of which revision it shows, so each tab plays by itself. Only a POST runs the learner's code.
"""

import re
from functools import cache, lru_cache
from pathlib import Path
from typing import NamedTuple

from flask import Blueprint, abort, current_app, render_template, request
from markupsafe import Markup, escape

from exercises.course import OWN_QUEUE_ID, idea_for_task
from exercises.grader import ExerciseError
from exercises.grader.checking import Checked
from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES, AnswerFile
from exercises.grader.judging.catalogue import EXERCISES, Exercise, load
from exercises.grader.judging.records import Verdict
from exercises.grader.progress.outlook import lesson_before_task
from exercises.grader.progress.progress_file import Progress
from exercises.grader.reports import tasks
from jobqueue import JobView
from jobqueue.display.markup import excerpt
from webui.cli.pytest_setup import write_conftest
from webui.course import learner
from webui.front.workers import TICK
from webui.jupyter.proxy import running_lesson
from webui.reading.prose import coloured, prose
from webui.workbench.given_types import GivenType, given_types
from webui.workbench.picture import picture_of
from webui.workbench.race import RaceFrame
from webui.workbench.revisions import Revision, Revisions
from webui.workbench.scenes import SCENES
from webui.workbench.world import Caption, Frame

workbench = Blueprint("workbench", __name__)

FIRST_METHODS = {
    1: "submit",
    2: "poll",
    3: "complete",
    4: "fail",
    5: "dead_letters",
    6: "poll",
    7: "submit",
    8: "__init__",
}
"""The method of `JobQueue` at which the editor opens, for each task."""
_BACKTICKS = re.compile(r"`([^`\n]+)`")
_RECORD = re.compile(r"(\bJob\(id='\w+'), [^()]*\)")


class Playback(NamedTuple):
    """Where a tab is in its scene."""

    position: int = 0
    is_paused: bool = False
    followed: JobView | None = None  # the job that the learner has clicked


@workbench.get("/build")
def page() -> str:
    """Show the task that the address names, or else the learner's current one. A notebook adds `bare`."""
    if learner.is_shared():
        return render_template(
            "workbench/elsewhere.html", exercise=own_queue(), notebook=running_lesson(OWN_QUEUE_ID)
        )
    return _render("workbench/page.html", None)


@workbench.post("/build/moves")
def move() -> str:
    """Notice a save, make a move in the scene, and return the form's new content."""
    if learner.is_shared():
        abort(404, "This board runs no answers. Start one where yours are: jobkit build.")
    move = request.form.get("move")
    try:
        if move == "start":
            start_answer()
        if not answer_file().path.exists():
            return _render("workbench/world.html", None, problem=request.form.get("problem", ""))
        return _render("workbench/world.html", current_revision(again=move in {"start", "check"}))
    except (ExerciseError, OSError) as problem:
        return _render("workbench/world.html", None, problem=str(problem))


def start_answer() -> None:
    """Create the learner's file from the starter, unless it's there."""
    file = answer_file()
    if file.start(own_queue()):
        write_conftest(file.path.parent)
        with learner.changing() as progress:
            progress.note_reset(own_queue().id)


def current_revision(*, again: bool) -> Revision:
    """Return the revision of what is in the file now. With `again`, even an unchanged file is checked."""
    revisions: Revisions = current_app.extensions["revisions"]
    return revisions.current(own_queue(), answer_file(), in_cell="bare" in request.args, again=again)


def _render(template: str, revision: Revision | None, problem: str = "") -> str:
    exercise = own_queue()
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
    progress = learner.progress()
    shows_example = "example" in request.form or request.form.get("move") == "example"
    return render_template(
        template,
        exercise=exercise,
        task=exercise.tasks[task - 1],
        rules=_rules_of(task, _method_to_write(checked)),
        example=coloured(tasks.example(exercise, task).rstrip()),
        shows_example=shows_example,
        example_output=revision.example_output(task) if revision and shows_example else None,
        main_output=revision.main_output() if revision else None,
        types=revision.types if revision else _starter_types(),
        most_bytes=LARGEST_ANSWER_BYTES,
        first_method=FIRST_METHODS[task],
        idea=idea_for_task(task),
        next_lesson=lesson_before_task(progress, task + 1) if task < len(exercise.tasks) else None,
        file=answer_file(),
        has_file=revision is not None or answer_file().path.exists(),
        problem=problem,
        in_jupyter=running_lesson,
        revision=revision,
        is_bare="bare" in request.args,
        scene_id=scene_id,
        frames=frames,
        checked=checked,
        verdicts=verdicts,
        open_tasks=open_tasks,
        earned_tasks=_earned_tasks(progress),
        tick=TICK,
        coloured=coloured,
        excerpt=excerpt,
        sentence=_sentence,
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
    numbers = {str(task.number): task.number for task in own_queue().tasks}
    if "task" not in request.args:
        state = learner.progress().of(own_queue().id)
        furthest = len(numbers) if state.passed else max(state.task_shown, state.open_task)
        return min(furthest, len(numbers))
    if request.args["task"] not in numbers:
        abort(404, f"There is no such task. They are numbered from 1 to {len(numbers)}.")
    return numbers[request.args["task"]]


def _earned_tasks(progress: Progress) -> set[int]:
    """Return the tasks that any version has passed since the last reset."""
    state = progress.of(own_queue().id)
    # An answer that an earlier release has checked has no first passes yet.
    in_last_check = {task.number for task in own_queue().tasks if state.passed or task.number < state.open_task}
    return in_last_check | set(answer_file().first_passes())


def _method_to_write(checked: Checked | None) -> str:
    """Return the name of the stub at which the check has stopped; empty if there is none."""
    check = checked.result.reported_check if checked else None
    if check and check.line and check.verdict is Verdict.NOT_ATTEMPTED:
        return check.line.function
    return ""


def _sentence(text: str, longest: int = 600) -> Markup:
    """Return a report's words as HTML: code between backticks as code, and a job's record by its id alone.

    >>> print(_sentence("Job(id='J1', type='mail', status=<PENDING: 1>) is not in `line`"))
    Job(id=&#39;J1&#39;, ...) is not in <code>line</code>
    """
    text = excerpt(_RECORD.sub(r"\1, ...)", text), longest)
    return Markup(_BACKTICKS.sub(r"<code>\1</code>", str(escape(text))))  # noqa: S704 - it's escaped


def answer_file() -> AnswerFile:
    """Return the paths of the learner's answer."""
    return AnswerFile.of(own_queue(), Path(current_app.config["WORK_FOLDER"]))


@cache
def own_queue() -> Exercise:
    """Return the kit's ex18, even if a teacher's exercise has taken its number."""
    return load(EXERCISES / OWN_QUEUE_ID)


@cache
def _starter_types() -> list[GivenType]:
    return given_types("", own_queue().text("starter.py"))


@lru_cache(maxsize=64)
def _rules_of(task: int, method: str) -> Markup:
    """Return a task's text without its example. The rule that begins with this method's name is marked."""
    rules, _, _example = tasks.task_text(own_queue(), task).partition("```")
    rule = Markup("<li><code>{}</code>").format(method)
    return prose(rules).replace(rule, Markup('<li class="run"><code>{}</code>').format(method))
