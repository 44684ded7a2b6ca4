"""`jobkit mission`: plays a mission in the terminal, move by move, and records wins.

The rules are in `exercises/missions/`, and the output is in `mission_lines.py`. A game's only state
is its list of moves: `played` replays that each turn, so an undo only drops the last move. `right` means that
the moves are played against the correct queue, instead of the flawed one.
"""

import time
from collections.abc import Iterator

import click

from exercises.course.progress import Progress, record_win
from exercises.grader.judging.answers import find_relative_work_folder
from exercises.grader.lines import Line, wrap_lines
from exercises.missions import Mission, Move, find_mission, played
from exercises.missions.proofs import proofs
from exercises.missions.search import search
from webui.cli.common import with_one_line_errors
from webui.cli.learn import mission_lines
from webui.cli.learn.current import save_progress_or_warn
from webui.cli.terminal import format_examples, say, show

HINT_SECONDS = 5.0  # how long the search for a hint can take

_UNDO = {"u", "undo"}
_HINT = {"h", "hint"}
_QUIT = {"q", "quit", "exit"}


@click.command(epilog=format_examples("jobkit mission           list all", "jobkit mission zombie    play one"))
@click.argument("name", required=False)
@with_one_line_errors
def mission(name: str | None) -> None:
    """Be the adversary: break a flawed queue in as few moves as possible.

    You decide who polls, who crashes, whose report is lost, and how time passes.
    """
    if name is None:
        show(mission_lines.list_missions(Progress.read(find_relative_work_folder()).missions))
        return
    try:
        found = find_mission(name)
    except LookupError as error:
        raise click.ClickException(str(error)) from error
    show(mission_lines.introduce_mission(found))
    try:
        won = _play_mission(found, right=False)
        if won is not None:
            _record_win(found, won)
    except click.Abort:  # Ctrl-C, or the input is closed
        say()


def _play_mission(mission: Mission, *, right: bool) -> tuple[Move, ...] | None:
    """Prompt for moves until the learner wins or quits.

    Return the winning moves, or None if the learner quit. If `right` is true, the moves are played on the
    correct queue instead of the mission's flawed queue.
    """
    moves: list[Move] = []
    previous_input = ""
    while True:
        play = played(mission, moves, right=right)
        if play.is_won:
            return tuple(moves)
        offered = play.moves()
        show(mission_lines.describe_game_state(play, offered))

        typed = str(click.prompt(">", prompt_suffix=" ", default="", show_default=False)).strip().lower()
        if typed in _QUIT:
            return None
        if typed in _UNDO:
            moves = moves[:-1]
        elif typed in _HINT:
            show(_build_hint_lines(mission, moves, right=right, is_first=previous_input not in _HINT))
        elif typed.isascii() and typed.isdigit() and 1 <= int(typed) <= len(offered):
            moves.append(offered[int(typed) - 1])
            show(mission_lines.describe_last_move(mission, moves, right=right))
        else:
            say(f"Type a number from 1 to {len(offered)}, or u, h or q.")
        previous_input = typed


def _build_hint_lines(mission: Mission, moves: list[Move], *, right: bool, is_first: bool) -> Iterator[Line]:
    """Yield the lines of a hint, after searching for a way to win from the current position.

    The first request describes the situation to aim for. A repeated request names the next move.
    """
    if right and mission.name in proofs():
        bound = proofs()[mission.name].bound
        yield Line(f"There's no hint, because the search found no way to break this queue in {bound} moves.")
        return
    deadline = time.monotonic() + HINT_SECONDS
    found = search(mission, mission.bound, made=moves, right=right, is_over=lambda: time.monotonic() > deadline)
    if found.way:  # the moves that win from here
        hint = mission.nudge if is_first and mission.nudge else f"{found.way[0].text}."
        moves_phrase = "1 move is" if len(found.way) == 1 else f"{len(found.way)} moves are"
        yield from wrap_lines(f"Hint: {hint} From here, {moves_phrase} enough.", "strong")
    elif found.is_complete:
        yield Line(
            f"From here, you can't win within {found.bound} moves. Undo a move (u), then ask for a hint again.",
            "strong",
        )
    else:
        yield Line(f"The search found no way to win within {HINT_SECONDS:g} s.")


def _record_win(mission: Mission, winning_moves: tuple[Move, ...]) -> None:
    """Record a win, print its summary, and offer to replay the mission against the correct queue."""
    progress = Progress.read(find_relative_work_folder())
    if record_win(progress.missions, mission.name, len(winning_moves)):
        save_progress_or_warn(progress)
    show(mission_lines.summarize_win(mission, winning_moves))
    if click.confirm("Play the mission against the correct queue?", default=False):
        show(
            wrap_lines(
                "This is the same mission, but the bug is fixed. Try any moves you like, and type q to quit."
            )
        )
        _play_mission(mission, right=True)
