"""Plays a mission's moves, given as text."""

from collections.abc import Sequence

from exercises.missions import MISSIONS, Move, Play, played


def moves(name: str, texts: Sequence[str]) -> list[Move]:
    """Return the moves of a mission that say this."""
    known = {move.text: move for move in MISSIONS[name].moves}
    return [known[text] for text in texts]


def play(name: str, *texts: str, right: bool = False) -> Play:
    """Return a play after these moves."""
    return played(MISSIONS[name], moves(name, texts), right=right)
