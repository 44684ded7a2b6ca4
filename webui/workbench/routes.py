"""The page's routes: a GET shows a task, and a POST returns its next frame and its checks.

As on the front page, everything is one form, and htmx posts a tick five times a second. The form says which
frame of which revision it shows, so each tab plays by itself. In free play, it names one of the
board's `Plays` instead. Only a POST runs the learner's code.
"""

import math
import re
import secrets
from functools import cache, lru_cache
from pathlib import Path
from typing import Any, NamedTuple

from flask import Blueprint, abort, current_app, render_template, request
from markupsafe import Markup, escape

from exercises.course import OWN_QUEUE_ID, PATHS, PAY_ONCE, CoursePath, idea_for_task
from exercises.grader import ExerciseError
from exercises.grader.checking import Checked
from exercises.grader.judging.answer_session import can_race
from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES, AnswerFile
from exercises.grader.judging.catalogue import EXERCISES, Exercise, load
from exercises.grader.judging.records import Verdict
from exercises.grader.progress.outlook import lesson_before_task, outlook
from exercises.grader.progress.progress_file import Progress
from exercises.grader.reports import tasks
from jobqueue import JobView
from jobqueue.display.markup import excerpt
from webui.cli.pytest_setup import write_conftest
from webui.course import learner
from webui.front.picture import IN_DEAD
from webui.front.workers import TICK
from webui.jupyter.proxy import running_lesson
from webui.reading.prose import coloured, prose
from webui.workbench import pay_once
from webui.workbench.editing import ChangedElsewhereError, OpenAnswer
from webui.workbench.free_play import GOALS, MINUTE
from webui.workbench.given_types import GivenType, given_types
from webui.workbench.paying import key_words
from webui.workbench.picture import picture_of
from webui.workbench.plays import MOST_PRESSES, Plays, PlayState
from webui.workbench.race import RaceFrame
from webui.workbench.revisions import Revision, Revisions
from webui.workbench.scenes import REPLAY_SPEED, SCENES
from webui.workbench.world import STARTING_FRAME, Caption, Frame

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
FREE_PLAY = "play"
PAGE_KINDS = {PAY_ONCE: "workbench last-step", FREE_PLAY: "front-page free-play"}
"""The classes of the page's body, for the steps that aren't tasks."""
TOKENS_TASK = 3
"""The last task that "Pay once" needs."""
_ALL_BUTTONS = 99
_BACKTICKS = re.compile(r"`([^`\n]+)`")
_RECORD = re.compile(r"(\bJob\(id='\w+'), [^()]*\)")


class Playback(NamedTuple):
    """Where a tab is in its scene."""

    position: int = 0
    is_paused: bool = False
    followed: JobView | None = None  # the job that the learner has clicked
    pressed: int | None = None  # in "Pay once": how many buttons the learner has pressed, which a save replays
    is_replaying: bool = False


@workbench.get("/build")
def page() -> str:
    """Show the task that the address names, or else the learner's current one. A notebook adds `bare`."""
    if learner.is_shared():
        return render_template(
            "workbench/elsewhere.html", exercise=own_queue(), notebook=running_lesson(OWN_QUEUE_ID)
        )
    return render("workbench/page.html", None)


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
            return render("workbench/world.html", None, problem=request.form.get("problem", ""))
        stub_problem = _add_stub() if move == "add-pay" else request.form.get("stub_problem", "")
        revision = current_revision(again=move in {"start", "check"})
        return render("workbench/world.html", revision, stub_problem=stub_problem)
    except (ExerciseError, OSError) as problem:
        return render("workbench/world.html", None, problem=str(problem))


def start_answer() -> None:
    """Create the learner's file from the starter, unless it's there."""
    file = answer_file()
    if file.start(own_queue()):
        write_conftest(file.path.parent)
        with learner.changing() as progress:
            progress.note_reset(own_queue().id)


def add_stub(answer: OpenAnswer) -> None:
    """Add the stub of `pay` to the learner's file, unless it has a `pay`."""
    answer.save(pay_once.with_stub(answer.text), answer.version)


def _add_stub() -> str:
    """Add the stub for a page without the editor. Return why that has failed, if it has."""
    try:
        add_stub(OpenAnswer(own_queue(), answer_file()))
    except ChangedElsewhereError:
        return "Something else has just changed your file. Press the button again."
    except (ExerciseError, OSError) as problem:
        return f"Your file is unchanged. {problem}"
    return ""


def current_revision(*, again: bool) -> Revision:
    """Return the revision of what is in the file now. With `again`, even an unchanged file is checked."""
    revisions: Revisions = current_app.extensions["revisions"]
    return revisions.current(own_queue(), answer_file(), in_cell="bare" in request.args, again=again)


def render(template: str, revision: Revision | None, problem: str = "", stub_problem: str = "") -> str:
    """Render the page, or its form's content, for the request's step. Without a revision, nothing has run."""
    exercise = own_queue()
    step = current_step()
    checked = revision.checked() if revision else None  # before the verdicts, which are complete by then
    verdicts = dict(revision.verdicts) if revision else {}
    open_tasks = {check.task for check in exercise.checks if verdicts.get(check.name) is not Verdict.PASS}
    if step == PAY_ONCE:
        variables = _pay_once(revision, open_tasks)
    elif step == FREE_PLAY:
        variables = _free_play(revision)
    else:
        variables = _task(int(step), revision, checked)

    progress = learner.progress()
    return render_template(
        template,
        exercise=exercise,
        step=step,
        kind=PAGE_KINDS.get(step, "workbench"),
        main_output=revision.main_output() if revision else None,
        most_bytes=LARGEST_ANSWER_BYTES,
        file=answer_file(),
        has_file=revision is not None or answer_file().path.exists(),
        problem=problem,
        stub_problem=stub_problem,
        in_jupyter=running_lesson,
        revision=revision,
        is_bare="bare" in request.args,
        checked=checked,
        verdicts=verdicts,
        open_tasks=open_tasks,
        is_inconclusive=_lacks_only_races(checked),
        earned_tasks=earned_tasks(progress),
        has_paid_once=progress.of(exercise.id).has_paid_once,
        path_to_take=_path_to_take(progress),
        tick=TICK,
        coloured=coloured,
        excerpt=excerpt,
        sentence=_sentence,
        **variables,
    )


def _task(number: int, revision: Revision | None, checked: Checked | None) -> dict[str, Any]:
    """Return the variables of a task's page."""
    exercise = own_queue()
    is_race = number not in SCENES
    waiting = RaceFrame(Caption("Looking for a race…")) if is_race else STARTING_FRAME
    shows_example = "example" in request.form or request.form.get("move") == "example"
    is_last = number == len(exercise.tasks)
    return {
        "task": exercise.tasks[number - 1],
        "rules": _rules_of(number, _method_to_write(checked)),
        "example": coloured(tasks.example(exercise, number).rstrip()),
        "shows_example": shows_example,
        "example_output": revision.example_output(number) if revision and shows_example else None,
        "types": revision.types if revision else _starter_types(),
        "first_method": FIRST_METHODS[number],
        "idea": idea_for_task(number),
        "next_lesson": None if is_last else lesson_before_task(learner.progress(), number + 1),
        **_scene(revision, revision.frames(number) if revision else None, waiting),
    }


def _pay_once(revision: Revision | None, open_tasks: set[int]) -> dict[str, Any]:
    """Return the variables of the last step's page. Once it has shown a good end, note that in the progress."""
    exercise = own_queue()
    # Somebody who comes back has pressed each button already.
    pressed = _ALL_BUTTONS if learner.progress().of(exercise.id).has_paid_once else 0
    pressed = request.form.get("pressed", pressed, type=int)
    scene = _scene(revision, revision.pay_frames() if revision else None, STARTING_FRAME, pressed)

    has_held = scene["frames"][scene["position"]].caption.hue == "ok"
    if has_held and all(task > TOKENS_TASK for task in open_tasks):
        with learner.changing() as progress:
            progress.of(exercise.id).has_paid_once = True
    return {
        "task": exercise.tasks[TOKENS_TASK - 1],
        "rules": _rules_of_last_step(),
        "first_method": "pay",
        "stub": pay_once.STUB,
        "promises": pay_once.PARTS,
        "pay_hints": pay_once.HINTS,
        "cures": pay_once.CURES,
        "key_words": key_words,
        **scene,
    }


def _free_play(revision: Revision | None) -> dict[str, Any]:
    """Make the form's move in this tab's free play, and return the variables of its page."""
    plays: Plays = current_app.extensions["plays"]
    name = request.form.get("scene") or secrets.token_hex(8)
    move = request.form.get("move", "")
    state = plays.named(name).move(own_queue(), revision, move) if revision else PlayState()

    followed = request.form.get("followed", "")
    if move.startswith("show "):
        followed = "" if move == f"show {followed}" else move.removeprefix("show ")
    return {
        "task": own_queue().tasks[0],
        "first_method": "pay",
        "goals": GOALS,
        "reached": set(plays.goals),
        "play": state,
        "has_presses_left": state.is_replaying or state.presses < MOST_PRESSES,
        "seconds_left": math.ceil((MINUTE - state.frame.now) / 1000),
        "scene_id": name,
        "frames": [state.frame],
        **Playback(0, state.is_paused, state.frame.views.get(followed), None, state.is_replaying)._asdict(),
        **picture_of([state.frame], 0, IN_DEAD),
    }


def _scene(
    revision: Revision | None, frames: list[Frame] | None, waiting: Frame, pressed: int | None = None
) -> dict[str, Any]:
    """Return the variables of a recorded scene. Until its `frames` are there, it shows the frame `waiting`."""
    scene_id = revision.id if revision and frames else ""
    frames = frames or [waiting]
    if scene_id and scene_id == request.form.get("scene"):
        playback = _playback(frames, pressed)
    else:
        playback = Playback(pressed=pressed)
    return {
        "scene_id": scene_id,
        "frames": frames,
        **playback._asdict(),
        **picture_of(frames, playback.position),
    }


def _playback(frames: list[Frame], pressed: int | None) -> Playback:
    """Return where the form's move leads."""
    position = request.form.get("position", 0, type=int)
    position = min(max(position, 0), len(frames) - 1)
    is_paused = "paused" in request.form
    followed = request.form.get("followed", "")
    buttons = [index for index, frame in enumerate(frames) if frame.button]
    replays_up_to = max(buttons[: pressed or 0], default=-1)

    match request.form.get("move", "").split():
        case ["tick"] if not is_paused and position <= replays_up_to:
            position = min(position + REPLAY_SPEED, replays_up_to + 1)
        case ["tick"] if not is_paused and not frames[position].button:
            position = min(position + 1, len(frames) - 1)
        case ["press", index] if index in map(str, buttons):
            position = int(index) + 1
            is_paused = False
            if pressed is not None:
                pressed = max(pressed, buttons.index(int(index)) + 1)
        case ["again"]:
            position = 0
            is_paused = False
        case ["pause" | "play" as verb]:
            is_paused = verb == "pause"
        case ["show", job_id]:
            followed = "" if job_id == followed else job_id
    return Playback(
        position, is_paused, frames[position].views.get(followed), pressed, position <= replays_up_to
    )


def current_step() -> str:
    """Return the task's number or the step's name that the address has, or else the furthest one so far."""
    numbers = [str(task.number) for task in own_queue().tasks]
    if "task" not in request.args:
        state = learner.progress().of(own_queue().id)
        return PAY_ONCE if state.passed else str(min(max(state.task_shown, state.open_task), len(numbers)))
    if request.args["task"] not in {*numbers, PAY_ONCE, FREE_PLAY}:
        abort(
            404,
            f"There is no such task. There are 1 to {len(numbers)}, “pay” and “play”.",
        )
    return request.args["task"]


def _path_to_take(progress: Progress) -> CoursePath | None:
    """Return the path that follows this one, or the learner's own if that is another and still open."""
    ahead = outlook(progress)
    if not ahead.path.builds_queue and not ahead.is_done:
        return ahead.path
    return PATHS.get(ahead.then)


def earned_tasks(progress: Progress) -> set[int]:
    """Return the tasks that any version has passed since the last reset."""
    state = progress.of(own_queue().id)
    # An answer that an earlier release has checked has no first passes yet.
    in_last_check = {task.number for task in own_queue().tasks if state.passed or task.number < state.open_task}
    return in_last_check | set(answer_file().first_passes())


def _lacks_only_races(checked: Checked | None) -> bool:
    """Return whether this Python can't run races, and only the last task is open. All its checks are races."""
    return checked is not None and not can_race() and checked.result.open_task == len(own_queue().tasks)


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


@cache
def _rules_of_last_step() -> Markup:
    """Return the step's text without its last paragraph, which says where to find this page."""
    rules, _, _where = tasks.section(own_queue(), "## Last step: ").rpartition("\n\n")
    return prose(rules)
