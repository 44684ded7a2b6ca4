"""The missions' routes: the list, and playing one. The moves are in the URL; only a win is saved.

In a mission, the learner makes *moves* to break a guarantee of a flawed queue. A `Play` is the state after some
moves. In a URL, `made` has their codes with dots between, `queue=right` plays them on the correct queue, and
`hint` is the level of help, from 0 to 2. `play_page.py` renders a play.
"""

from functools import lru_cache

from flask import Blueprint, Response, abort, redirect, render_template, request
from markupsafe import Markup
from werkzeug.wrappers import Response as BaseResponse

from exercises.course.progress import record_win
from exercises.missions import CHAPTERS, MISSIONS, Mission, find_mission
from exercises.missions.mission import as_test, codes_of, moves_of, short_name
from exercises.missions.proofs import won_words
from webui.course import learner
from webui.missions.animation import StagedPlay, staged
from webui.missions.play_page import (
    build_mission_url,
    list_moves_made,
    render_can_still_win_note,
    render_mission_page,
)
from webui.reading.prose import highlight_python
from webui.stories.forms import parse_query_number

missions = Blueprint("missions", __name__)

MAX_MOVES = 60
_MAX_HINT_LEVEL = 2


@missions.get("/missions", strict_slashes=False)
def all_missions() -> str:
    """Show all missions, and which are won."""
    wins = learner.load_progress().missions
    still_open = [mission for name, mission in MISSIONS.items() if name not in wins]
    return render_template(
        "missions/list.html",
        chapters=CHAPTERS,
        wins=wins,
        won=len(MISSIONS) - len(still_open),
        total=len(MISSIONS),
        next=still_open[0] if still_open else None,
        won_words=won_words,
        highlight_rule=_highlight_rule,
    )


def _highlight_rule(mission: Mission) -> Markup:
    """Return the flawed rule that a mission opens with, as HTML."""
    lines = _replay_with_cache(mission.name, "", right=False).rule()
    return highlight_python("\n".join(line.text for line in lines))


@missions.get("/missions/<name>")
def mission(name: str) -> str:
    """Show a mission after the moves that the URL lists."""
    staged_play = _replay_or_abort(
        name, request.args.get("made", ""), right=request.args.get("queue") == "right"
    )
    hint_level = min(parse_query_number(request.args.get("hint", "")) or 0, _MAX_HINT_LEVEL)
    return render_mission_page(staged_play, hint_level)


@missions.get("/missions/<name>/outlook")
def outlook(name: str) -> str:
    """Return the HTML fragment that says whether the mission can still be won from this position."""
    return render_can_still_win_note(_replay_or_abort(name, request.args.get("made", "")).play)


@missions.post("/missions/<name>/moves")
def move(name: str) -> BaseResponse:
    """Make a move in a mission, and redirect to the URL that includes the move.

    If the move wins, the win is saved in the learner's progress.
    """
    play = _replay_or_abort(name, request.form.get("made", ""), right=request.form.get("queue") == "right").play
    offered = {offer.code: offer for offer in play.moves()}
    chosen = offered.get(request.form.get("move", ""))
    if chosen is None:
        abort(409, "That move isn't possible at this point. Go back, and choose one of the moves on the page.")
    if len(play.steps) >= MAX_MOVES:
        abort(
            409,
            (
                f"You can make at most {MAX_MOVES} moves. Go back and undo some, because you need far fewer "
                "to win."
            ),
        )

    moves = (*list_moves_made(play), chosen)
    counts_for_progress = name in MISSIONS and not play.right  # a learner's own mission doesn't
    if counts_for_progress and _replay_or_abort(name, codes_of(moves)).play.is_won:
        with learner.edit_progress() as progress:
            record_win(progress.missions, name, len(moves))
    return redirect(build_mission_url(play.mission, moves, right=play.right), 303)


@missions.get("/missions/<name>/test.py")
def save_as_test(name: str) -> Response:
    """Download the moves made in a mission as a pytest file."""
    play = _replay_or_abort(name, request.args.get("made", "")).play
    text = as_test(play.mission, [step.move for step in play.steps])
    headers = {"Content-Disposition": f'attachment; filename="test_{short_name(play.mission)}.py"'}
    return Response(text, mimetype="text/x-python", headers=headers)


def _replay_or_abort(name: str, made: str, *, right: bool = False) -> StagedPlay:
    """Replay the moves in `made`, and return the mission's state after them.

    Abort with 404 if the mission's name is unknown, and with 400 if a move is invalid.
    """
    try:
        find_mission(name)
    except LookupError:
        abort(404, "There's no such mission. Choose one from the list of missions.")
    if made.count(".") >= MAX_MOVES:
        abort(400, f"You can make at most {MAX_MOVES} moves. Start the mission again.")
    try:
        return _replay_with_cache(name, made, right=right)
    except (LookupError, ValueError) as error:
        abort(400, f"This link isn't valid for this mission: {error}. Start the mission again.")


@lru_cache(maxsize=1000)
def _replay_with_cache(name: str, made: str, *, right: bool) -> StagedPlay:
    """Play a mission's moves, and return the state after them with its animation.

    `made` has the moves in the format of the page's URL. With `right`, they are played on the correct queue
    instead of the flawed one. The result is cached, so don't change it.
    """
    mission = find_mission(name)
    return staged(mission, moves_of(mission, made), on_right_queue=right)
