"""Loads and saves the current learner's progress, with `load_progress` and `edit_progress`.

A learner's own board keeps it in the progress file of its work folder. A shared board keeps it in two cookies:
"won" for the missions, and "course" for everything else.

The *board* is the kit's web application. A *mission* is a puzzle that is won in a number of moves, and a
`Standing` is a learner's place in the lessons. `Progress.to_json_values` returns all progress as plain values.
"""

import json
import os
import re
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict
from pathlib import Path
from threading import Lock

from flask import Response, abort, after_this_request, current_app, g, request, url_for

from exercises.course import COURSE, IDEAS, CoursePath, Idea
from exercises.course.progress import Outlook, Progress, Standing, build_outlook, record_win
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import EXERCISE_NOTEBOOKS, find_exercise_notebook
from exercises.grader.judging.catalogue import Exercise
from exercises.migration import translate_lesson
from exercises.missions import MISSIONS
from webui.jupyter.proxy import LESSONS_VARIABLE, SIGNED_IN_VARIABLE, build_jupyter_lesson_url
from webui.middleware.failures import render_error_page
from webui.middleware.prefix import get_public_root

WINS_COOKIE = "won"
COURSE_COOKIE = "course"
READ_COOKIE = "read_here"
"""Set while the learner prefers pages to notebooks. Its value is their last finished lesson at that time."""
_NEEDS_KEY = (
    "To see your code and your progress, open the link that jobkit printed in your terminal when it started."
)
_YEAR_SECONDS = 365 * 86_400
_MOVE_COUNT = re.compile(r"[1-9][0-9]{0,2}")
_MAX_DECOMPRESSED_BYTES = 20_000
"""How far the course's cookie is decompressed. Anybody can send one, and a small one could expand hugely."""
_writing = Lock()


def is_shared_board() -> bool:
    """Return whether this board serves many people, and so has no work folder with answers or progress."""
    return current_app.config["WORK_FOLDER"] is None


def lacks_key() -> bool:
    """Return whether this request has come to a server with a secret folder, but without the key."""
    return bool(current_app.config["BOARD_ID"]) and not current_app.config["HAS_KEY"]


def require_key() -> None:
    """Respond with 403 if the request lacks the board's key."""
    if lacks_key():
        abort(render_error_page(403, "This page needs your link", _NEEDS_KEY))


def jupyter_address(name: str) -> str:
    """Return the URL of a notebook in Jupyter, or "" if there is none. Under `jobkit lab`, it's a secret."""
    return "" if lacks_key() else build_jupyter_lesson_url(name)


def notebook_address(name: str) -> str:
    """Return the URL that opens a notebook such as "07_heartbeats" in Jupyter; "" if there is none."""
    lessons = current_app.config["LESSONS_FOLDER"]
    is_missing = lessons is not None and not (lessons / f"{name}.ipynb").exists()
    return "" if is_shared_board() or is_missing else build_jupyter_lesson_url(name)


def exercise_notebook_address(exercise: Exercise) -> str:
    """Return the URL that opens an exercise's notebook in Jupyter; "" if there is none."""
    lessons = current_app.config["LESSONS_FOLDER"]
    if lessons is None:  # `jobkit lab` has put them all into the subfolder
        return notebook_address(f"{EXERCISE_NOTEBOOKS}/{exercise.folder.name}")
    notebook = find_exercise_notebook(lessons, exercise.id)
    return notebook_address(notebook.removesuffix(".ipynb")) if notebook else ""


def load_progress() -> Progress:
    """Return the current learner's progress."""
    if is_shared_board():
        return Progress(Path(), missions=_read_won_missions_cookie(), course=_read_course_progress_cookie())
    saved = Progress.read(Path(current_app.config["WORK_FOLDER"]))
    if g.get("has_old_cookies"):
        saved.course.merge(_read_course_progress_cookie())
        for name, moves in _read_won_missions_cookie().items():
            record_win(saved.missions, name, moves)
    return saved


def migrate_cookie_progress() -> None:
    """Move the learner's progress from cookies into the progress file, on a POST request.

    A shared board at the same address has left the cookies. Other requests only note that they exist.
    """
    g.has_old_cookies = COURSE_COOKIE in request.cookies or WINS_COOKIE in request.cookies
    if not g.has_old_cookies or request.method != "POST":
        return
    try:
        with _writing:
            load_progress().write()
    except (ExerciseError, OSError):
        return  # the cookies stay
    g.has_old_cookies = False
    for name in COURSE_COOKIE, WINS_COOKIE:
        _set_cookie(name, "", seconds=0)


def build_next_steps(after: Idea | None = None) -> Outlook:
    """Return the steps that the current learner can take next.

    `after` is the lesson whose end the learner has reached, or None on the course map.
    """
    return build_outlook(load_progress(), after, sees_answers=not is_shared_board(), can_pay=True)


def find_chosen_shortcut() -> CoursePath | None:
    """Return the shortcut that the current learner has chosen, or None if they take the course."""
    path = load_progress().course.chosen
    return None if path is COURSE else path


def choose_path(name: str) -> None:
    """Save the current learner's choice of a path."""
    with edit_progress("Your path") as current:
        current.course.path = name


def finish_lesson(idea: Idea) -> None:
    """Save that the current learner has finished a lesson on its page."""
    with edit_progress(f"The lesson “{idea.title}”") as current:
        current.course.note_finished(idea.lesson)
    save_lesson_format_preference(prefers_pages=True)


def save_lesson_format_preference(*, prefers_pages: bool) -> None:
    """Remember whether this browser's links open lessons as pages, or as notebooks."""
    if not is_shared_board():
        _set_cookie(READ_COOKIE, _get_last_finished_lesson(), seconds=_YEAR_SECONDS if prefers_pages else 0)


def _get_last_finished_lesson() -> str:
    finished = load_progress().course.finished
    return finished[-1] if finished else "none"


def can_open_notebooks() -> bool:
    """Return whether this browser can open lessons as Jupyter notebooks.

    Jupyter must be running, and the browser must be signed in to it. The board must not be shared, because a
    shared board doesn't see what is done in the notebooks.
    """
    if is_shared_board() or not os.environ.get(LESSONS_VARIABLE):
        return False
    # Without this variable, the board is behind Jupyter, which lets only a signed-in browser through.
    proof = os.environ.get(SIGNED_IN_VARIABLE)
    return proof is None or proof in request.cookies.values()


def prefers_notebooks() -> bool:
    """Return whether links open lessons in Jupyter, rather than as pages.

    Finishing a lesson in Jupyter cancels an earlier preference for pages.
    """
    if not can_open_notebooks():
        return False
    return translate_lesson(request.cookies.get(READ_COOKIE, "")) != _get_last_finished_lesson()


def lesson_address(name: str) -> str:
    """Return the URL of a lesson's notebook or page, whichever the learner prefers.

    `name` is the lesson's name, such as "zombies_and_fencing".
    """
    notebook = notebook_address(IDEAS[name].notebook) if prefers_notebooks() else ""
    return notebook or url_for("texts.lesson", name=name)


def other_lesson_address(name: str) -> str:
    """Return the URL of a lesson in the form (notebook or page) that the learner doesn't prefer.

    Return "" if the lesson is available only as a page.
    """
    notebook = notebook_address(IDEAS[name].notebook) if can_open_notebooks() else ""
    return url_for("texts.lesson", name=name) if notebook and prefers_notebooks() else notebook


@contextmanager
def edit_progress(requested_change: str = "") -> Iterator[Progress]:
    """Yield the current learner's progress, and save it afterwards if the block has changed it.

    Args:
        requested_change: the change in a few words, such as "Your path", if the learner asked for it. If it
            can't be saved, the request fails and says so. For a guess and the like, that is only logged.
    """
    with _writing:  # a page reports a guess and the story's end at nearly the same time
        current = load_progress()
        before = json.dumps(current.to_json_values())
        yield current
        if json.dumps(current.to_json_values()) == before:
            return
        if is_shared_board():
            _set_progress_cookies(current)
        else:
            _write_progress_file(current, requested_change)


def _write_progress_file(current: Progress, requested_change: str) -> None:
    try:
        current.write()
    except (ExerciseError, OSError) as error:
        current_app.logger.warning("progress was not saved: %s", error)
        if requested_change:
            why = getattr(error, "strerror", None) or str(error).rstrip(".")
            abort(
                503, f"{requested_change} couldn't be saved in your progress: {why}. Fix that, and try again."
            )


def _set_progress_cookies(current: Progress) -> None:
    # Compressed, since a browser drops a cookie of more than 4 KB.
    course = urlsafe_b64encode(zlib.compress(json.dumps(asdict(current.course)).encode())).decode()
    # As in "zombie-4.no_cap-7": each mission that was won, with its number of moves.
    wins = ".".join(f"{name}-{moves}" for name, moves in current.missions.items())
    _set_cookie(WINS_COOKIE, wins)
    _set_cookie(COURSE_COOKIE, course)


def _set_cookie(name: str, text: str, seconds: int = _YEAR_SECONDS) -> None:
    @after_this_request
    def add_cookie_to_response(response: Response) -> Response:
        response.set_cookie(name, text, max_age=seconds, path=get_public_root(), httponly=True, samesite="Lax")
        return response


def _read_won_missions_cookie() -> dict[str, int]:
    """Return the missions that the learner has won, each with its number of moves, from the cookie.

    Invalid entries are skipped.
    """
    won: dict[str, int] = {}
    for part in request.cookies.get(WINS_COOKIE, "").split("."):
        name, _, moves = part.partition("-")
        if name in MISSIONS and _MOVE_COUNT.fullmatch(moves):
            won[name] = int(moves)
    return won


def _read_course_progress_cookie() -> Standing:
    """Return the learner's course progress from the cookie, or empty progress if it's missing or damaged."""
    with suppress(ValueError, zlib.error, RecursionError):
        packed = urlsafe_b64decode(request.cookies.get(COURSE_COOKIE, ""))
        text = zlib.decompressobj().decompress(packed, _MAX_DECOMPRESSED_BYTES)
        standing, _ = Standing.read(json.loads(text))
        return standing
    return Standing()
