"""Builds the link from a report to the learner's own queue on the board, if this user is running a board.

    Watch it: http://127.0.0.1:8000/build?exercise=newest_wins&task=2

The candidates are the board in JOBKIT_BOARD, or else the boards recorded by `serving/running_boards.py`. The
exercise's page is first fetched from each candidate, to see whether that board has this answer. A link has no
key, because reports get pasted and saved; see `serving/key_gate.py`.
"""

import os
import time
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from threading import Thread
from urllib.parse import urlsplit

from exercises.checking import CheckedAnswer, Result, Verdict
from exercises.course import OWN_QUEUE, PART_TWO, PAY_ONCE
from exercises.course.progress import format_pay_once_command
from exercises.grader import IN_BROWSER
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.lines import Line
from jobqueue.installation import jobkit
from webui.jupyter.proxy import ADDRESS_VARIABLE, is_in_a_notebook, own_board_path
from webui.serving.running_boards import noted_addresses, with_key

FIRST_PAGE_SECONDS = 15  # for a running board's first page of an exercise, which loads its checks
_FETCH_TIMEOUT_SECONDS = 1.0
_MAX_PAGE_BYTES = 100_000


def format_answer_link(checked: CheckedAnswer) -> str | None:
    """Return the report line with a link to an animation of the answer's failure, or None.

    There is no link while hints are off (`jobkit start --no-hints`), because it would be a hint.
    """
    if not checked.hints:
        return None
    return format_failure_link(checked.exercise, checked.result, checked.answer.path.parent.parent)


def format_failure_link(exercise: Exercise, result: Result, work: Path = Path()) -> str | None:
    """Return the report line that links a failed check to its animation on the board.

    The link preferably opens the exercise's page, which replays the failing script, on a board that runs the
    answers in the folder `work`. If the check has no calls to replay, the link leads to a story with the same
    mistake, or to a story on the exercise's topic. Return None if there is nothing to watch, or no board.
    """
    failed = result.reported_check
    if failed is None or not failed.trace or IN_BROWSER:
        return None
    board = board_with(exercise, AnswerFile.of(exercise, work))
    task = result.setback_in or failed.task
    if exercise.id == OWN_QUEUE:
        return _format_link_line("Watch your queue", board, f"build?task={task}")
    if exercise.id == PART_TWO or failed.tape is not None:
        label = "Watch your queue" if exercise.id == PART_TWO else "Watch it"
        return _format_link_line(label, board, f"{get_editor_path(exercise)}&task={task}")

    if failed.verdict is not Verdict.FAIL:
        return None
    diagnosed_story = result.diagnosis.scenario if result.diagnosis else ""
    story_on_topic = exercise.scenarios.get(failed.name, exercise.scenario)
    page = f"scenarios/{diagnosed_story or story_on_topic}"
    label = "Watch that common cause" if diagnosed_story.startswith("flawed_") else "Watch a story about this"
    if board is None and _get_configured_board_url():  # a story doesn't need the board with this answer
        board = _find_running_board_url(page, expected='id="stage"')  # from templates/partials/stage.html
    return _format_link_line(label, board, page)


def pay_once_line(exercise: Exercise, answer: AnswerFile) -> Line:
    """Return the report line that points the learner to the course step "Pay once".

    The line has the step's command, and a link if a board is running.
    """
    text = f"Next, “Pay once”: {format_pay_once_command()}"
    if board := None if IN_BROWSER else board_with(exercise, answer):
        return Line(f"{text}, or on the page: {board}/build?task={PAY_ONCE}", "link")
    return Line(text, "strong")


def get_editor_path(exercise: Exercise) -> str:
    """Return the URL path of the board's page that has an editor for this exercise."""
    return "build" if exercise.id == OWN_QUEUE else f"build?exercise={exercise.short}"


def board_with(exercise: Exercise, answer: AnswerFile, seconds: float | None = None) -> str | None:
    """Return the URL of a running board server whose editor uses this answer file, or None.

    The server is recognized by the file's path on its editor page. `seconds` limits the wait for that page.
    """
    from markupsafe import escape  # noqa: PLC0415 - Python in a browser doesn't have it

    if is_in_a_notebook() and (path := own_board_path(answer.path.parent.parent)):
        return path

    page = get_editor_path(exercise)
    return _find_running_board_url(page, expected=str(escape(answer.absolute_path)), seconds=seconds)


def _find_running_board_url(page: str, expected: str, seconds: float | None = None) -> str | None:
    """Return the URL of the first board whose `page` contains the text `expected`, or None.

    The URL has no trailing slash.
    """
    configured_url = _get_configured_board_url()
    # No port is guessed: on a shared server, a click on another user's board would write into their progress.
    pages = _fetch_page_from_boards(
        [configured_url] if configured_url else noted_addresses(), page, seconds or _FETCH_TIMEOUT_SECONDS
    )
    return next((address.rstrip("/") for address, text in pages.items() if expected in text), None)


def _get_configured_board_url() -> str:
    return os.environ.get(ADDRESS_VARIABLE, "").strip().rstrip("/")


def _format_link_line(label: str, board: str | None, page: str) -> str | None:
    if board:
        return f"{label}: {board}/{page}"
    if configured_url := _get_configured_board_url():
        return f"{label}: `{jobkit()} board`, then {configured_url}/{page}"
    return None


def _fetch_page_from_boards(addresses: list[str], page: str, seconds: float) -> dict[str, str]:
    """Fetch the same page from all boards in parallel, and return its text by address.

    The text is "" if the request failed, or took longer than `seconds`.
    """
    pages = dict.fromkeys(addresses, "")

    def fetch_and_store(address: str) -> None:
        pages[address] = _fetch_page(address, page, seconds)

    threads = [Thread(target=fetch_and_store, args=(address,), daemon=True) for address in addresses]
    for thread in threads:
        thread.start()
    deadline = time.monotonic() + seconds
    for thread in threads:
        thread.join(max(0, deadline - time.monotonic()))
    return dict(pages)  # a copy: a late thread can still write to `pages`


def _fetch_page(address: str, page: str, seconds: float) -> str:
    try:
        parts = urlsplit(with_key(f"{address.rstrip('/')}/"))
        with closing(HTTPConnection(parts.hostname or "", parts.port, timeout=seconds)) as connection:
            connection.request("GET", f"{parts.path.rstrip('/')}/{page}")
            response = connection.getresponse()
            text = response.read(_MAX_PAGE_BYTES).decode("utf-8", "replace")
            return text if response.status == HTTPStatus.OK else ""
    except (OSError, HTTPException, ValueError):
        return ""
