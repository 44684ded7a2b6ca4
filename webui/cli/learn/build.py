"""`jobkit build`: opens an exercise's page, with its task, an editor and the results."""

import time
from contextlib import ExitStack

import click

from exercises.checking import describe_kit_queue_offer, is_original_unfinished
from exercises.course import OWN_QUEUE, PART_TWO
from exercises.course.progress import Progress
from exercises.grader.judging.answers import AnswerFile, can_start_from_kit, find_relative_work_folder
from exercises.grader.judging.catalogue import Exercise, find
from webui.cli.common import NO_SANDBOX, with_migrated_answers, with_one_line_errors
from webui.cli.learn.board_link import FIRST_PAGE_SECONDS, board_with, get_editor_path
from webui.cli.learn.current import find_current_exercise, save_progress_or_warn
from webui.cli.learn.pytest_setup import write_conftest
from webui.cli.own_exercises import own_exercises
from webui.cli.serve import PORT, serve_board, wait_for_ctrl_c
from webui.cli.terminal import format_examples, say
from webui.jupyter.proxy import is_in_a_notebook, own_board_path
from webui.serving import browser
from webui.serving.running_boards import with_key

_REDIRECT_SECONDS = 10  # for the browser to read the file with a secret link, before this program removes it


@click.command(epilog=format_examples("jobkit build", "jobkit build tenants_and_cost", note=NO_SANDBOX))
@click.argument("name", required=False)
@PORT
@click.option("--no-browser", is_flag=True, help="Only print the link; don't open it.")
@own_exercises
@with_one_line_errors
@with_migrated_answers
def build(*, name: str | None = None, port: int | None, no_browser: bool) -> None:
    """Build your own queue, or solve any exercise, in the browser.

    The command opens a page with your task, an editor and the results. NAME defaults to the exercise in
    progress, or else the course's next. If no board is running, the command serves one until you press
    Ctrl-C.

    Keep the link private, because other users of this machine could use it to run code as you.
    """
    exercise = find(name) if name else find_current_exercise()
    answer = AnswerFile.of(exercise, find_relative_work_folder())
    progress = Progress.read(find_relative_work_folder())
    origin = exercise.origin
    if origin and not answer.read_learner_code(exercise) and is_original_unfinished(exercise, answer):
        say(f"“{exercise.title}” starts as a copy of your code for {origin.short}, so finish that first.")
        if can_start_from_kit(exercise) and (offer := describe_kit_queue_offer(progress)):
            say(offer)
        exercise = origin
        answer = answer.get_sibling_answer(origin)
    if answer.start(exercise):
        progress.record_reset(exercise.id)
    write_conftest(answer.path.parent)
    progress.record_start(exercise.id)
    save_progress_or_warn(progress)

    say(
        f"Edit {answer.path} on the page, or in your own editor. Each save reruns the animation and the checks."
    )
    _open_board_page(exercise, answer, port, no_browser=no_browser)


def _open_board_page(exercise: Exercise, answer: AnswerFile, port: int | None, *, no_browser: bool) -> None:
    """Open the exercise's page on the board that runs this answer.

    If no such board is running, serve a new board until Ctrl-C.
    """
    page = get_editor_path(exercise)
    with ExitStack() as running:
        board = board_with(exercise, answer, FIRST_PAGE_SECONDS) if port is None else None
        url = f"{board}/" if board else running.enter_context(serve_board("127.0.0.1", port)).public
        link = url + page if is_in_a_notebook() else with_key(url + page)  # a notebook would save the key
        is_a_queue = exercise.id in {OWN_QUEUE, PART_TWO}
        say(f"Your queue:   {link}" if is_a_queue else f"Your page:    {link}")
        if not is_in_a_notebook() and (path := own_board_path(find_relative_work_folder())):
            say(
                "If that link doesn't open (on JupyterHub, for example), Jupyter serves the same page at "
                f"{path}/{page}"
            )

        if not no_browser and browser.can_open_browser():
            running.enter_context(browser.open_secret_address(link, answer.path.parent.resolve()))
            if board:
                time.sleep(_REDIRECT_SECONDS)
        if not board:
            wait_for_ctrl_c()
