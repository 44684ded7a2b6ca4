"""Reads and updates `Progress.missions`, which has the fewest moves in which each mission was won."""

from collections.abc import Collection
from typing import Any

from exercises.grader.lines import Line
from jobqueue.installation import jobkit

MAX_WINS = 500
MAX_MOVES = 1_000
MAX_NAME_CHARS = 100


def read_wins(saved: Any) -> tuple[dict[str, int], list[str]]:
    """Return the valid mission wins (moves by mission) in untrusted JSON, and a list of the invalid ones.

    >>> read_wins({"zombie": 3, "undead": -1})
    ({'zombie': 3}, ['mission undead'])
    """
    if not isinstance(saved, dict) or len(saved) > MAX_WINS:
        return {}, ["missions"]
    valid = {
        name: moves
        for name, moves in saved.items()
        if type(moves) is int and 1 <= moves <= MAX_MOVES and len(name) <= MAX_NAME_CHARS
    }
    return valid, [f"mission {name[:MAX_NAME_CHARS]}" for name in saved if name not in valid]


def record_win(wins: dict[str, int], name: str, moves: int) -> bool:
    """Record a mission win if it's the first or has the fewest moves so far.

    Return whether the win was recorded.
    """
    is_best = moves < wins.get(name, MAX_MOVES + 1)
    if is_best:
        wins[name] = moves
    return is_best


def build_missions_won_line(wins: Collection[str]) -> Line:
    """Return the report line that says how many missions the learner has won."""
    from exercises.missions import MISSIONS  # noqa: PLC0415 - a check would wait for all the stories

    won = len([name for name in MISSIONS if name in wins])
    begin = "" if won else f"  Begin with: {jobkit()} mission zombie"
    return Line(f"Missions won: {won} of {len(MISSIONS)}.{begin}", "strong")
