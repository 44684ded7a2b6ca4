"""`jobkit play`: opens the page on which the learner's own queue plays the board's stories."""

import click

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile, workplace
from exercises.grader.progress.progress_file import Progress
from exercises.playback.interfaces import STORIES
from exercises.playback.player import shown_check
from webui import browser
from webui.cli.board_link import board_with
from webui.cli.common import NO_SANDBOX, named_or_last, one_line_errors, refuse_in_rehearsal
from webui.cli.own_exercises import own_exercises
from webui.cli.serve import PORT, serving_board, until_stopped
from webui.cli.terminal import examples, say

_BROWSER_SECONDS = 5  # to start the browser, before this program can end


@click.command(epilog=examples("jobkit play ex02", note=NO_SANDBOX))
@click.argument("name", required=False)
@PORT
@click.option("--no-browser", is_flag=True, help="Only print the link; don't open it.")
@own_exercises
@one_line_errors
def play(*, name: str | None, port: int | None, no_browser: bool) -> None:
    """Watch your own queue on the board.

    It uses your running board, or else serves one until Ctrl-C. Without NAME, it opens the exercise that you
    worked on last.
    """
    exercise = named_or_last(name)
    if exercise.short not in STORIES:
        raise ExerciseError(f"The board can't play {exercise.short}. It plays {', '.join(STORIES)}.")
    answer = AnswerFile.of(exercise, workplace())
    answer.read(exercise)  # only for its error, if there is no answer yet
    progress = Progress.read(workplace())
    refuse_in_rehearsal(progress, exercise, "board")

    page = f"answers/{exercise.short}"
    state = progress.of(exercise.id)
    if state.check and shown_check(exercise, state.check):
        page += f"?check={state.check}"

    def offer(address: str) -> None:
        say(f"Your queue:   {address}")
        if not no_browser and browser.can_open():
            browser.open_address(address).join(_BROWSER_SECONDS)

    if port is None and (running := board_with(exercise, answer)):
        offer(f"{running}/{page}")
        return
    with serving_board("127.0.0.1", port) as url:
        offer(url + page)
        until_stopped()
