"""Run my answer: pages on which a learner's own queue plays a story, step by step.

Only a POST runs anything. Recent recordings are kept in memory, and viewing one runs no code.
"""

import secrets
from collections import OrderedDict
from dataclasses import dataclass
from pathlib import Path
from threading import BoundedSemaphore, Lock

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
from exercises.grader.judging.answers import AnswerFile, source_of
from exercises.grader.judging.catalogue import Exercise, find
from exercises.playback.interfaces import STORIES
from exercises.playback.player import play_check, play_scenario, shown_check
from exercises.playback.recording import Recording
from jobqueue.simulation import SCENARIOS
from jobqueue.simulation.animation.animation import Animation
from webui.answers.recording import story_of_recording
from webui.board.drawers import TITLES, render_story_drawer
from webui.board.story_page import render_story
from webui.failures import problem

answers = Blueprint("answers", __name__)

MOST_RECORDINGS = 40
MOST_AT_ONCE = 2
_WAIT_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class Run:
    """One run of a learner's answer: its animation, the exercise's name, and the printed output."""

    story: Animation
    exercise: str
    printed: str


class Recordings:
    """Keeps the most recent runs of learners' answers in memory, and drops the oldest when full."""

    def __init__(self) -> None:
        self._runs: OrderedDict[str, Run] = OrderedDict()
        self._lock = Lock()
        self.running = BoundedSemaphore(MOST_AT_ONCE)  # the route `play` holds it while an answer runs

    def keep(self, run: Run) -> str:
        """Keep a run and return its id, which nobody can guess."""
        name = secrets.token_urlsafe(9)
        with self._lock:
            self._runs[name] = run
            while len(self._runs) > MOST_RECORDINGS:
                self._runs.popitem(last=False)
        return name

    def find(self, name: str) -> Run | None:
        """Return the run with this id; None if it was dropped or never existed."""
        with self._lock:
            return self._runs.get(name)


@answers.get("/answers/<name>")
def answer(name: str) -> Response:
    """List the stories that the learner's answer can play, starting with the failing check's script."""
    exercise = _exercise(name)
    file = AnswerFile.of(exercise, _folder())
    check = shown_check(exercise, request.args.get("check", ""))
    return make_response(
        render_template(
            "answer.html",
            exercise=exercise,
            path=file.whole_path,
            is_there=file.path.is_file(),
            check=check,
            stories=[SCENARIOS[story] for story in STORIES[exercise.short]],
        )
    )


@answers.post("/answers/<name>/runs")
def play(name: str) -> Response | BaseResponse:
    """Run the learner's answer through a story or a check's script, and redirect to the recording."""
    exercise = _exercise(name)
    try:
        source = source_of(AnswerFile.of(exercise, _folder()).read(exercise))
    except ExerciseError as missing:
        return problem(404, "There is no answer yet", str(missing))
    except ValueError:
        return problem(400, "The answer cannot be read", "Save it as UTF-8, without an encoding declaration.")
    running = _recordings().running
    if not running.acquire(timeout=_WAIT_SECONDS):
        return problem(503, "Too much at once", "Other answers are playing just now. Try again in a moment.")
    try:
        recording, is_check = _play(exercise, source)
    except LookupError as unknown:
        return problem(404, "There is no such story", f"{unknown}.")
    finally:
        running.release()
    story = story_of_recording(recording)
    # Open the page at the interesting step: a check's script at its end, a story where a guarantee breaks.
    position = len(story.steps) - 1 if is_check else _first_broken_step(story)
    run_id = _recordings().keep(Run(story, exercise.short, recording.printed))
    return redirect(url_for("answers.run", run_id=run_id, position=max(position, 0)), 303)


@answers.get("/answers/runs/<run_id>")
def run(run_id: str) -> Response | str:
    """Show the animation of a recorded run of a learner's answer."""
    found = _recordings().find(run_id)
    if found is None:
        text = "Recordings live in memory. This one was dropped to make room, or the program was restarted."
        return problem(410, "This recording is no longer here", text)
    return render_story(
        "run.html",
        found.story,
        url_for("answers.run", run_id=run_id),
        exercise=found.exercise,
        printed=found.printed,
        drawers={name: TITLES[name] for name in ("log", "legend", "keys")},
    )


@answers.get("/answers/runs/<run_id>/drawers/<name>")
def drawer(run_id: str, name: str) -> str:
    """Return a side panel of a recorded run, such as its log, as an HTML fragment."""
    found = _recordings().find(run_id)
    if found is None:
        abort(410, "This recording was dropped to make room, or the program was restarted.")
    return render_story_drawer(found.story, url_for("answers.run", run_id=run_id), name)


def _first_broken_step(story: Animation) -> int:
    """Return the index of the first step that breaks a guarantee; 0 if none does."""
    for number, (beat,) in enumerate(story.steps):
        if beat is not None and beat.broken:
            return number
    return 0


def _play(exercise: Exercise, source: str) -> tuple[Recording, bool]:
    """Play the check or the story that the form names. Return the recording, and whether it's a check's."""
    if check := request.form.get("check"):
        return play_check(exercise, source, check), True
    return play_scenario(exercise, source, request.form.get("story", "")), False


def _exercise(name: str) -> Exercise:
    try:
        exercise = find(name[:60])
    except ExerciseError:
        abort(404, "There is no such exercise.")
    if exercise.short not in STORIES:
        abort(404, "The queue of this exercise cannot be shown on the board.")
    return exercise


def _folder() -> Path:
    """Return the learner's work folder. Abort with 404 on a board for many users, which runs no answers."""
    folder = current_app.config["WORK_FOLDER"]
    if folder is None:
        abort(404, "This board runs no answers. Start one where yours are: jobkit board.")
    return Path(folder)


def _recordings() -> Recordings:
    found = current_app.extensions["recordings"]
    assert isinstance(found, Recordings), "create_app puts it there"  # noqa: S101 - for the type checker
    return found
