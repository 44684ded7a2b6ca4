"""Simplified listings of each mission's flawed rule, shown during play; the real code is in `flawed`."""

import tomllib
from dataclasses import dataclass
from functools import cache
from importlib.resources import files

from jobqueue.simulation.missions import MISSIONS
from jobqueue.simulation.missions.mission import Mission
from jobqueue.simulation.missions.staged import StagedPlay
from jobqueue.simulation.missions.words import code_of


@dataclass(frozen=True, slots=True)
class Line:
    """One line of a rule.

    Args:
        text: the line, indented.
        change: after a win, "wrong" for a line that has to go and "missing" for one that has to come.
        has_run: whether the last move ran it.
    """

    text: str
    change: str = ""
    has_run: bool = False


@cache
def rules() -> dict[str, str]:
    """Return the listing of each mission's rule from `rules.toml`, by mission name."""
    return tomllib.loads(files(__package__).joinpath("rules.toml").read_text(encoding="utf-8"))


def _listing(mission: Mission) -> list[str]:
    """Return the listed lines of the built-in mission that has the same flaw; [] if there is none."""
    names = (name for name, one in MISSIONS.items() if one.flaw.changed is mission.flaw.changed)
    return next((rules()[name].splitlines() for name in names), [])


def is_about_tokens(mission: Mission) -> bool:
    """Return whether a mission's flaw concerns tokens: whether its wrong or missing lines mention one.

    If the mission has no listing, the flawed method's whole source is searched.
    """
    changed = [line for line in _listing(mission) if line.startswith(("+", "-"))]
    return "token" in ("".join(changed) or code_of(mission.flaw.wrong).text)


def rule_of(shown: StagedPlay) -> list[Line]:
    """Return the lines of the rule to show beside a play, marking those that the last move ran.

    If no built-in mission has the same flaw, the lines are the real source code.
    """
    play = shown.play
    flaw = play.mission.flaw
    if not (listing := _listing(play.mission)):
        return [Line(text) for text in code_of(flaw.right if play.right else flaw.wrong).text.splitlines()]
    beats = [beat for (beat,) in shown.story.steps[shown.begins :] if beat and play.steps]
    happened = {move["kind"] for beat in beats for move in beat.moves} | {s.move.verb for s in play.steps[-1:]}
    lines = []
    for written in listing:
        text, _, runs_on = written[2:].partition(" | ")
        change = {"-": "wrong", "+": "missing"}.get(written[0], "")
        is_part = change != ("wrong" if play.right else "missing")
        if is_part or play.is_won:
            has_run = is_part and any(happened >= set(cause.split("&")) for cause in runs_on.split())
            lines.append(Line(text.rstrip(), change if play.is_won else "", has_run))
    return lines
