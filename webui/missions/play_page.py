"""Renders a mission's page: `templates/missions/play.html`, and the hint inside it, `outlook.html`.

A `Play` is a mission after some moves, on the flawed queue or, if `play.right`, on the correct one. The
*hint level* is how much help the learner has asked for: 0 for none, 1 for a nudge and the number of moves that
are needed, 2 for the next move.

In a mission, the learner wins by breaking a guarantee of the flawed queue. The *rule* is the listing of the
queue's code that the page shows. The *outlook* says whether the mission can still be won.
"""

import re
from collections.abc import Sequence
from functools import lru_cache, partial
from itertools import pairwise
from typing import NamedTuple

from flask import render_template, url_for

from exercises.missions import MISSIONS, Mission, Move, Play, find_mission
from exercises.missions.mission import codes_of
from exercises.missions.proofs import proofs
from exercises.missions.rules import Line
from exercises.missions.words import Refusal, code_of, job_words, refusal, terms_of, worker_words
from jobqueue.display.units import seconds
from webui.course import learner
from webui.course.onward import find_next_mission
from webui.missions.animation import StagedPlay
from webui.missions.hints import find_hint
from webui.missions.payload import build_mission_payload

_MAX_RULE_LINE_CHARS = 31  # as many as fit at the full font size
_KEYWORD = re.compile(r"\b(def|if|else|for|in|not|with|return)\b")


class CorrectQueueReplay(NamedTuple):
    """The result of replaying the learner's moves on the correct queue.

    `allowed` has the moves that this queue allows, and `refusal` says where it first acts differently.
    """

    allowed: tuple[Move, ...] = ()
    refusal: Refusal | None = None


def build_mission_url(mission: Mission, moves: Sequence[Move], *, right: bool, hint: int = 0) -> str:
    """Return the URL of a mission after these moves."""
    return url_for(
        "missions.mission",
        name=mission.name,
        made=codes_of(moves) or None,
        queue="right" if right else None,
        hint=hint or None,
    )


def list_moves_made(play: Play) -> tuple[Move, ...]:
    """Return the moves that the learner has made so far in a mission."""
    return tuple(step.move for step in play.steps)


def render_mission_page(staged_play: StagedPlay, hint_level: int) -> str:
    """Render a mission's whole page."""
    play = staged_play.play
    rule = staged_play.rule()
    return render_template(
        "missions/play.html",
        mission=play.mission,
        play=play,
        words=terms_of(play.mission),
        rule=[(line, _split_at_keywords(line.text)) for line in rule],
        is_long=any(len(line.text) > _MAX_RULE_LINE_CHARS for line in rule),
        **_build_stage_context(staged_play, rule),
        **_build_move_context(play, hint_level),
        **_build_result_context(play),
        **_build_hint_context(play, hint_level, search=hint_level > 0),
    )


def render_can_still_win_note(play: Play) -> str:
    """Render the note on whether the mission can still be won, and start the search for that if needed."""
    return render_template(
        "missions/outlook.html", mission=play.mission, **_build_hint_context(play, 0, search=True)
    )


def _split_at_keywords(line: str) -> list[str]:
    """Split a line of code into parts, so that its keywords are at the odd indexes.

    A line with a comment isn't split.
    """
    return [line] if "#" in line else _KEYWORD.split(line)


def _build_stage_context(staged_play: StagedPlay, rule: Sequence[Line]) -> dict[str, object]:
    """Return the template variables for the picture, its caption, and its text-only fallback."""
    play = staged_play.play
    animation = staged_play.animation
    summary = {job.id: job_words(play, job) for job in play.jobs()}
    summary |= {f"Worker {worker}": worker_words(play, worker) for worker in play.mission.workers}
    return {
        "story": animation,
        "stage_state": animation.stage_state(len(animation.steps)),
        "begins": staged_play.beats_before_last_move,
        "payload": build_mission_payload(staged_play, rule, summary),
        "summary": summary,
        "now": seconds(play.now()),
        "said": animation.beats()[-1].text if list_moves_made(play) else play.mission.story,
    }


def _build_move_context(play: Play, hint_level: int) -> dict[str, object]:
    """Return the template variables for the move buttons and the links to other positions."""
    mission = play.mission
    made = list_moves_made(play)
    on_same_queue = partial(build_mission_url, mission, right=play.right)
    return {
        "made": codes_of(made),
        "offered": play.moves(),
        "steps": [
            {"text": move.text, "url": on_same_queue(made[:count])} for count, move in enumerate(made, 1)
        ],
        "undo": on_same_queue(made[:-1]) if made else None,
        "again": on_same_queue(()),
        "ask": on_same_queue(made, hint=hint_level + 1),
        "outlook": url_for("missions.outlook", name=mission.name, made=codes_of(made)),
        "against_right": build_mission_url(mission, (), right=True),
        "against_flawed": build_mission_url(mission, (), right=False),
    }


def _build_result_context(play: Play) -> dict[str, object]:
    """Return the template variables for the comparison with the correct queue, and the next mission."""
    mission = play.mission
    on_right = (
        _replay_on_correct_queue(mission.name, list_moves_made(play))
        if play.is_won or play.right
        else CorrectQueueReplay()
    )
    variables: dict[str, object] = {"refusal": on_right.refusal, "following": _find_next_mission(mission)}
    if play.is_won:
        variables["same_on_right"] = build_mission_url(mission, on_right.allowed, right=True)
        variables["codes"] = [("Wrong", code_of(mission.flaw.wrong)), ("Correct", code_of(mission.flaw.right))]
    return variables


def _build_hint_context(play: Play, level: int, *, search: bool) -> dict[str, object]:
    return {
        "hint": find_hint(play, search=search),
        "level": level,
        "proof": proofs().get(play.mission.name),  # the recorded shortest win
        "steps_made": len(play.steps),
    }


@lru_cache(maxsize=1000)
def _replay_on_correct_queue(name: str, moves: tuple[Move, ...]) -> CorrectQueueReplay:
    mission = find_mission(name)
    play = Play(mission, right=True)
    allowed = []
    for move in moves:
        if move not in play.moves():
            break
        play.make(move)
        allowed.append(move)
    return CorrectQueueReplay(tuple(allowed), refusal(mission, moves))


def _find_next_mission(mission: Mission) -> Mission | None:
    """Return the next mission on the learner's shortcut, or else in the list of missions.

    Return None after the last mission, and for a mission that the learner built.
    """
    if mission.name not in MISSIONS:
        return None
    path = learner.find_chosen_shortcut()
    name = find_next_mission(mission, path) if path else dict(pairwise(MISSIONS)).get(mission.name)
    return MISSIONS[name] if name else None
