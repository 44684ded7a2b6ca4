"""Builds the simplified listing of a mission's flawed rule that is shown beside the play.

The real code is in `jobqueue/simulation/flawed/`.

`rules.toml` has each listing as a diff between the flawed rule and the right one:

    +   if token != job.token:    | succeeds
    +     return REFUSED          | refuse

"-" marks a line of the flawed rule only, and "+" one of the right rule only. After "|" come the *triggers* that
run the line, so that the page can highlight what the last move did. "a b" means either, and "a&b" both.
"""

import tomllib
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import NamedTuple

from exercises.missions import MISSIONS
from exercises.missions.mission import Mission
from exercises.missions.play import Play
from exercises.missions.words import code_of

_CHANGES = {"-": "wrong", "+": "missing"}


@dataclass(frozen=True, slots=True)
class Line:
    """One line of the code listing that is shown beside a mission.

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


class _ListedLine(NamedTuple):
    """A parsed line of a code listing in `rules.toml`.

    `causes` has sets of triggers. The line is highlighted as executed if all triggers of any one set occur.
    """

    text: str
    change: str
    causes: list[set[str]]


def _load_code_listing(mission: Mission) -> list[_ListedLine]:
    """Return the code listing of the built-in mission that has the same flaw, or [] if there is none."""
    for name, built_in in MISSIONS.items():
        if built_in.flaw.changed is mission.flaw.changed:
            return [_parse_listing_line(line) for line in rules()[name].splitlines()]
    return []


def _parse_listing_line(line: str) -> _ListedLine:
    mark, rest = line[0], line[2:]  # a space is between them
    text, _, causes = rest.partition(" | ")
    return _ListedLine(
        text.rstrip(), _CHANGES.get(mark, ""), [set(cause.split("&")) for cause in causes.split()]
    )


def is_about_tokens(mission: Mission) -> bool:
    """Return whether a mission's flaw concerns lease tokens.

    It does if a wrong or missing line of its listing mentions a token. If the mission has no listing, the
    flawed method's whole source is searched.
    """
    changed = [line.text for line in _load_code_listing(mission) if line.change]
    if not changed:
        return "token" in code_of(mission.flaw.wrong).text
    return any("token" in text for text in changed)


def rule_of(play: Play, triggers: set[str]) -> list[Line]:
    """Return the code listing to show beside a mission, with the lines that the last move executed marked.

    `triggers` has the verb of that move, and the kinds of event that it caused. If no built-in mission has the
    same flaw, the lines are the real source code.
    """
    flaw = play.mission.flaw
    listing = _load_code_listing(play.mission)
    if not listing:
        method = flaw.right if play.right else flaw.wrong
        return [Line(text) for text in code_of(method).text.splitlines()]

    other_queue_change = "wrong" if play.right else "missing"
    lines = []
    for text, change, causes in listing:
        is_in_this_queue = change != other_queue_change
        has_run = is_in_this_queue and any(cause <= triggers for cause in causes)
        if play.is_won:
            lines.append(Line(text, change, has_run))
        elif is_in_this_queue:  # without its change, which would give the flaw away
            lines.append(Line(text, has_run=has_run))
    return lines
