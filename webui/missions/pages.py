"""The missions' routes: the list, and playing one. The moves are in the URL; only a win is saved.

In a mission, the learner makes *moves* to break a guarantee of a flawed queue. A `Play` is the state after some
moves. In a URL, `made` has their codes with dots between, `queue=right` plays them on the correct queue, and
`hint` is the level of help, from 0 to 2.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Any

from flask import Blueprint, Response, abort, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from exercises.grader.progress.exercise_progress import note_win
from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.missions import CHAPTERS, MISSIONS, Mission, Move, Play, find_mission
from jobqueue.simulation.missions.mission import as_test, codes_of, moves_of, short_name
from jobqueue.simulation.missions.proofs import proofs, won_words
from jobqueue.simulation.missions.rules import Line, is_about_tokens, rule_of
from jobqueue.simulation.missions.staged import StagedPlay, staged
from jobqueue.simulation.missions.words import (
    Refusal,
    code_of,
    job_words,
    refusal,
    words_of,
    worker_words,
)
from jobqueue.simulation.units import seconds
from webui.board.catalogue import card_of_mission
from webui.board.forms import query_number
from webui.board.payload import payload_of
from webui.course import learner
from webui.course.onward import next_mission
from webui.missions.hints import hint_of

missions = Blueprint("missions", __name__)

MOST_MOVES = 60
_SECOND = 1000
_WIDEST_RULE = 31  # letters that fit at the full size
_KEYWORD = re.compile(r"\b(def|if|else|for|in|not|with|return)\b")


@missions.get("/missions", strict_slashes=False)
def all_missions() -> str:
    """Show all missions, and which are won."""
    found = learner.progress().missions
    won = [name for name in MISSIONS if name in found]
    following = next((mission for name, mission in MISSIONS.items() if name not in found), None)
    return render_template(
        "missions/list.html",
        chapters=CHAPTERS,
        wins=found,
        won=len(won),
        total=len(MISSIONS),
        next=following,
        won_words=won_words,
        card_of=card_of_mission,
    )


@missions.get("/missions/<name>")
def mission(name: str) -> str:
    """Show a mission after the moves that the URL lists."""
    shown = _play_of(name, request.args.get("made", ""), request.args.get("queue", ""))
    level = min(query_number(request.args.get("hint", "")) or 0, 2)
    return render_template("missions/play.html", **_shown(shown, level), **_outlook(shown.play, level))


@missions.get("/missions/<name>/outlook")
def outlook(name: str) -> str:
    """Return the HTML fragment that says whether the mission can still be won from this position."""
    play = _play_of(name, request.args.get("made", ""), "").play
    return render_template("missions/outlook.html", mission=play.mission, **_outlook(play, 0, search=True))


@missions.post("/missions/<name>/moves")
def move(name: str) -> BaseResponse:
    """Make a move in a mission, record a win, and redirect to the URL that includes the move."""
    made = request.form.get("made", "")
    queue = request.form.get("queue", "")
    play = _play_of(name, made, queue).play
    chosen = {offered.code: offered for offered in play.moves()}.get(request.form.get("move", ""))
    if chosen is None:
        abort(409, "This move isn't possible now. Go back and choose one that is on the page.")
    if len(play.steps) >= MOST_MOVES:
        abort(409, f"A play has at most {MOST_MOVES} moves. Go back: far fewer are enough.")
    moves = (*(step.move for step in play.steps), chosen)
    if name in MISSIONS and not play.right and _play_of(name, codes_of(moves), queue).play.is_won:
        with learner.changing() as reached:
            note_win(reached.missions, name, len(moves))
    return redirect(_address(play, moves), 303)


@missions.get("/missions/<name>/test.py")
def save_as_test(name: str) -> Response:
    """Download the moves made in a mission as a pytest file."""
    play = _play_of(name, request.args.get("made", ""), "").play
    text = as_test(play.mission, [step.move for step in play.steps])
    headers = {"Content-Disposition": f'attachment; filename="test_{short_name(play.mission)}.py"'}
    return Response(text, mimetype="text/x-python", headers=headers)


def _outlook(play: Play, level: int, *, search: bool = False) -> dict[str, Any]:
    """Return the template variables for a position's hint. `level` is how much the learner asked to see."""
    found = hint_of(play, search=search or level > 0)
    proof = proofs().get(play.mission.name)
    return {"hint": found, "level": level, "proof": proof, "steps_made": len(play.steps)}


def _play_of(name: str, made: str, queue: str) -> StagedPlay:
    """Return the mission after the moves in `made`; abort with 404 or 400 if the name or a move is invalid."""
    try:
        find_mission(name)
    except LookupError:
        abort(404, "There's no such mission. Choose one from the list of missions.")
    if made.count(".") >= MOST_MOVES:
        abort(400, f"A play has at most {MOST_MOVES} moves. Start the mission again.")
    try:
        return _staged(name, made, right=queue == "right")
    except (LookupError, ValueError) as wrong:
        abort(400, f"This address doesn't fit this mission: {wrong}. Start the mission again.")


@lru_cache(maxsize=1000)
def _staged(name: str, made: str, *, right: bool) -> StagedPlay:
    """Play a mission's moves, and return the state after them with its animation.

    `made` has the moves as the page's address spells them. With `right`, they are played on the correct queue
    instead of the flawed one. The result is cached, so don't change it.
    """
    mission = find_mission(name)
    return staged(mission, moves_of(mission, made), right=right)


def _address(play: Play, moves: Sequence[Move], *, right: bool | None = None, hint: int = 0) -> str:
    """Return the URL of the same mission after these moves."""
    is_right = play.right if right is None else right
    return url_for(
        "missions.mission",
        name=play.mission.name,
        made=codes_of(moves) or None,
        queue="right" if is_right else None,
        hint=hint or None,
    )


def _shown(shown: StagedPlay, level: int) -> dict[str, Any]:
    """Return the template variables for a mission's page."""
    play = shown.play
    story = shown.story
    mission = play.mission
    made = tuple(step.move for step in play.steps)
    summary = {job.id: job_words(play, job) for job in play.jobs()}
    summary |= {f"Worker {worker}": worker_words(play, worker) for worker in play.hands}
    possible, refused = _on_right_queue(mission.name, made) if play.is_won or play.right else ((), None)
    lamp = {"name": mission.invariant.name, "title": mission.invariant.title}
    rule = rule_of(shown)
    payload = _payload(story, mission, rule)
    payload |= {"lamps": [lamp], "summary": summary, "setup": "" if made else mission.story}

    last_beat = story.steps[-1][0] if made else None
    codes = []
    if play.is_won:
        codes = [("Wrong", code_of(mission.flaw.wrong)), ("Right", code_of(mission.flaw.right))]

    return {
        "mission": mission,
        "play": play,
        "story": story,
        "scene": story.scene(len(story.steps)),
        "begins": shown.begins,
        # Each line in parts, with its keywords at the odd indexes. A line with a comment stays whole.
        "rule": [(line, _KEYWORD.split(line.text) if "#" not in line.text else [line.text]) for line in rule],
        "is_long": any(len(line.text) > _WIDEST_RULE for line in rule),
        "payload": payload,
        "steps": [
            {"text": step.move.text, "url": _address(play, made[:number])}
            for number, step in enumerate(play.steps, 1)
        ],
        "made": codes_of(made),
        "offered": play.moves(),
        "now": seconds(play.now()),
        "said": last_beat.text if last_beat else mission.story,
        "summary": summary,
        "undo": _address(play, made[:-1]) if made else None,
        "again": _address(play, ()),
        "ask": _address(play, made, hint=level + 1),
        "outlook": url_for("missions.outlook", name=mission.name, made=codes_of(made)),
        "words": words_of(mission),
        "against_right": _address(play, (), right=True),
        "same_on_right": _address(play, possible, right=True) if play.is_won else "",
        "against_flawed": _address(play, (), right=False),
        "refusal": refused,
        "codes": codes,
        "following": _following(mission),
    }


def _payload(story: Animation, mission: Mission, rule: Sequence[Line]) -> dict[str, Any]:
    """Return a mission's animation as JSON values, laid out with room for every job that a move can add."""
    tasks = (*mission.jobs, *(move.task for move in mission.moves if move.task))
    payload = payload_of(replace(story, scenario=replace(story.scenario, tasks=tasks)))
    has_leases = any(move.millis >= _SECOND or move.verb == "renews" for move in mission.moves)
    can_succeed = any(move.verb == "succeeds" for move in mission.moves)
    payload["plan"] |= {  # `board/plan.py` explains these keys
        "isMission": True,
        "check": _token_check(rule) if is_about_tokens(mission) else "",
        "leases": has_leases,
        "tokens": has_leases or (can_succeed and not mission.options.limits),
        "shelf": payload["plan"]["shelf"] or mission.policy.base_backoff_millis,
        "receiver": "the customer" if mission.part == "receiver" else "",
    }
    return payload


def _token_check(rule: Sequence[Line]) -> str:
    """Return when the stage shows two tokens being compared: "always", "if wrong", or never ("")."""
    of_tokens = [line for line in rule if "token" in line.text and not line.text.startswith("def ")]
    if any(line.change != "missing" for line in of_tokens):
        return "always"
    # A rule that lacks the comparison shows it only at the win, when its missing lines are in `rule`.
    return "if wrong" if of_tokens else ""


@lru_cache(maxsize=1000)
def _on_right_queue(name: str, made: tuple[Move, ...]) -> tuple[tuple[Move, ...], Refusal | None]:
    """Return the moves that the correct queue allows, and where it first differs from the flawed queue."""
    mission = find_mission(name)
    return _possible(mission, made), refusal(mission, made)


def _possible(mission: Mission, made: Sequence[Move]) -> tuple[Move, ...]:
    """Return the moves up to the first one that the correct queue doesn't allow."""
    play = Play(mission, right=True)
    for number, tried in enumerate(made):
        if tried not in play.moves():
            return tuple(made[:number])
        play.make(tried)
    return tuple(made)


def _following(mission: Mission) -> Mission | None:
    """Return the next mission on the learner's path; None after the last, and after a learner's own."""
    name = next_mission(mission, learner.progress().course.chosen) if mission.name in MISSIONS else None
    return MISSIONS[name] if name else None
