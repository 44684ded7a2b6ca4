"""A mission's animation as JSON, for `static/js/stage/mission.js`.

It is a story's payload (`stories/payload.py`) with one difference. A story's layout is planned from everything
that happens in it. In a mission the future depends on the learner, so the layout is planned from the moves that
are on offer. `stories/plan.py` explains the plan's keys.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from exercises.missions.rules import Line, is_about_tokens
from webui.missions.animation import StagedPlay
from webui.stories.payload import Payload, build_player_payload
from webui.stories.plan import StageLayout, TokenCheck

_SECOND = 1000


class _MissionPlan(StageLayout):
    isMission: bool  # noqa: N815 - the page's name for it


class MissionPayload(Payload):
    """The data for the JavaScript animation player, with the extra texts that a mission needs."""

    summary: Mapping[str, str]  # a sentence on each job and each worker
    setup: str  # the caption before the first move; empty after it


def build_mission_payload(
    staged_play: StagedPlay, rule: Sequence[Line], summary: Mapping[str, str]
) -> MissionPayload:
    """Return a play's animation as JSON values.

    Args:
        staged_play: the play, with its animation.
        rule: the lines of the queue's rule, as the page shows them.
        summary: a sentence on each job and each worker.
    """
    mission = staged_play.play.mission
    animation = staged_play.animation
    # As planned tasks, the jobs that a move can submit get their rows before they exist.
    tasks = (*mission.jobs, *(move.task for move in mission.moves if move.task))
    payload = build_player_payload(replace(animation, scenario=replace(animation.scenario, tasks=tasks)))

    leases_matter = any(move.millis >= _SECOND or move.verb == "renews" for move in mission.moves)
    can_succeed = any(move.verb == "succeeds" for move in mission.moves)
    plan: _MissionPlan = {
        **payload["plan"],
        "isMission": True,
        "check": _choose_token_check_mode(rule) if is_about_tokens(mission) else "",
        "leases": leases_matter,
        "tokens": leases_matter or (can_succeed and not mission.options.limits),
        "shelf": payload["plan"]["shelf"] or mission.policy.base_backoff_millis,
        "receiver": "the customer" if mission.part == "receiver" else "",
    }
    lamps = [{"name": mission.invariant.name, "title": mission.invariant.title}]
    return {
        **payload,
        "plan": plan,
        "lamps": lamps,
        "summary": summary,
        "setup": "" if staged_play.play.steps else mission.story,
    }


def _choose_token_check_mode(rule: Sequence[Line]) -> TokenCheck:
    """Decide whether the animation draws the queue's comparison of lease tokens.

    `rule` has the displayed lines of the queue's code. The result is "always", "if wrong" (only where the queue
    misbehaves), or "" for never.
    """
    token_lines = [line for line in rule if "token" in line.text and not line.text.startswith("def ")]
    if any(line.change != "missing" for line in token_lines):
        return "always"
    # A rule that lacks the comparison shows it only at the win, when its missing lines are in `rule`.
    return "if wrong" if token_lines else ""
