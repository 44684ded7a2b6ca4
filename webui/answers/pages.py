"""Run my answer: pages on which a learner's own queue plays a story, step by step.

`answer` lists the stories. Its form posts to `play`, the only route that runs the learner's code. That keeps
the recording in memory (`runs.py`) and redirects to `run`, which shows it.

A request that names a check is redirected to the exercise's page, which replays a failing check.
"""

from pathlib import Path

from flask import (
    Blueprint,
    Response,
    abort,
    current_app,
    make_response,
    redirect,
    render_template,
    request,
    url_for,
)
from werkzeug.wrappers import Response as BaseResponse

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile, EncodingError, source_of
from exercises.grader.judging.catalogue import Exercise, find
from exercises.playback.interfaces import STORIES
from exercises.playback.player import play_scenario
from jobqueue.simulation import SCENARIOS
from webui.answers.recording import build_recording_animation
from webui.answers.runs import AnswerRun, Recordings
from webui.board.drawers import TITLES, render_story_drawer
from webui.board.story_page import render_story
from webui.course import learner
from webui.failures import render_error_page

answers = Blueprint("answers", __name__)

_MAX_WAIT_SECONDS = 10.0
"""How long a request waits to start while other answers are running."""


@answers.get("/answers/<name>")
def answer(name: str) -> Response | BaseResponse:
    """Show the page that lists the stories that can be played on the learner's own queue.

    If the query names a check, redirect to the exercise's page instead.
    """
    exercise = _get_exercise_or_404(name)
    file = AnswerFile.of(exercise, _get_work_folder_or_404())
    if address := _find_check_address(exercise, request.args.get("check", "")):
        return redirect(address)
    return make_response(
        render_template(
            "answer.html",
            exercise=exercise,
            path=file.absolute_path,
            is_there=file.path.is_file(),
            stories=[SCENARIOS[story] for story in STORIES[exercise.short]],
        )
    )


@answers.post("/answers/<name>/runs")
def play(name: str) -> Response | BaseResponse:
    """Run the learner's queue through a story, and redirect to the animation.

    If the form names a check, run nothing, and redirect to the exercise's page.
    """
    exercise = _get_exercise_or_404(name)
    file = AnswerFile.of(exercise, _get_work_folder_or_404())
    if check_name := request.form.get("check"):
        address = _find_check_address(exercise, check_name)
        if address is None:
            abort(404, f"{exercise.short} has no check with this name.")
        return redirect(address, 303)

    try:
        source = source_of(file.read(exercise))
    except EncodingError as problem:
        return render_error_page(400, "Your file can't be read", str(problem))
    except ExerciseError as missing:
        return render_error_page(404, "Your file doesn't exist yet", str(missing))

    running = _get_recordings().running
    if not running.acquire(timeout=_MAX_WAIT_SECONDS):
        return render_error_page(
            503, "The board is busy", "Other stories are running right now. Try again in a moment."
        )
    try:
        recording = play_scenario(exercise, source, request.form.get("story", ""))
    except LookupError as unknown:
        return render_error_page(404, "There is no such story", f"{unknown}.")
    finally:
        running.release()

    story = build_recording_animation(recording)
    position = story.first_broken_step() or 0
    # A story that breaks nothing plays by itself. It starts after its first step, since the stage begins empty.
    autoplay = None if position > 0 else 1
    run_id = _get_recordings().add(AnswerRun(story, exercise.short, recording.printed))
    return redirect(url_for("answers.run", run_id=run_id, play=autoplay, position=max(position, 1)), 303)


@answers.get("/answers/runs/<run_id>")
def run(run_id: str) -> Response | str:
    """Show the animation of a recorded run of a learner's answer."""
    answer_run = _get_recordings().find(run_id)
    if answer_run is None:
        text = (
            "Recordings are only kept in memory. This one was deleted to make room, or the board was restarted."
        )
        return render_error_page(410, "This recording is no longer here", text)
    return render_story(
        "run.html",
        answer_run.story,
        url_for("answers.run", run_id=run_id),
        exercise=answer_run.exercise,
        printed=answer_run.printed,
        drawers={name: TITLES[name] for name in ("log", "legend", "keys")},
    )


@answers.get("/answers/runs/<run_id>/drawers/<name>")
def drawer(run_id: str, name: str) -> str:
    """Return a side panel of a recorded run, such as its log, as an HTML fragment."""
    answer_run = _get_recordings().find(run_id)
    if answer_run is None:
        abort(410, "This recording was deleted to make room for newer ones, or the board was restarted.")
    return render_story_drawer(answer_run.story, url_for("answers.run", run_id=run_id), name)


def _get_exercise_or_404(name: str) -> Exercise:
    """Return the exercise with this name.

    Abort with 404 if there is no such exercise, or if the board can't show its queue.
    """
    try:
        exercise = find(name[:60])
    except ExerciseError:
        abort(404, "There is no such exercise.")
    if exercise.short not in STORIES:
        abort(404, "The board can't show this exercise's queue.")
    return exercise


def _find_check_address(exercise: Exercise, name: str) -> str | None:
    """Return the URL of the exercise's page at the named check's task, or None if there is no such check."""
    for check in exercise.checks:
        if check.name == name:
            return url_for("workbench.page", exercise=exercise.short, task=check.task)
    return None


def _get_work_folder_or_404() -> Path:
    """Return the learner's work folder.

    Abort with 404 on a board for many users, which doesn't run learners' code.
    """
    learner.require_key()
    folder = current_app.config["WORK_FOLDER"]
    if folder is None:
        abort(404, "This board doesn't run your code. Run jobkit board on the computer that has your files.")
    return Path(folder)


def _get_recordings() -> Recordings:
    recordings = current_app.extensions["recordings"]
    assert isinstance(recordings, Recordings), "create_app puts it there"  # noqa: S101 - for the type checker
    return recordings
