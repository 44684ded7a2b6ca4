"""Proves that each mission can be won, and only against its flawed queue, and keeps the results.

The search takes too long for a page, so `jobkit verify missions --write` stores what `prove` finds in
`proofs.toml`. Pages read it with `proofs`, for example to say how few moves are enough.
"""

import json
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from exercises.missions.mission import Mission
from exercises.missions.search import search
from jobqueue.wording import plural

FILE = Path(__file__).with_name("proofs.toml")
_FILE_HEADER = """\
# What the search has proven of each mission. `jobkit verify missions --write` writes it, and `jobkit verify`
# proves it again. way: a shortest list of moves that wins. bound: no list of so many moves breaks the right
# queue. states: to how many different states such lists lead. seconds: how long both searches took that time.
"""


class NotProvenError(Exception):
    """Raised if the search can't prove that a mission can be won, and only against its flawed queue."""


@dataclass(frozen=True, slots=True)
class Proof:
    """What the search has proven about a mission.

    `way` is a shortest win against the flawed queue. The correct queue can't be broken within `bound` moves,
    which lead to `states` different states.
    """

    way: tuple[str, ...]
    bound: int
    states: int

    @property
    def fewest(self) -> int:
        """The minimum number of moves that win the mission."""
        return len(self.way)


def prove(mission: Mission) -> Proof:
    """Verify by search that a mission can be won against its flawed queue, but not against the correct one.

    Raises:
        NotProvenError: the flawed queue can't be broken within the bound, or the correct one can.
    """
    flawed = search(mission, mission.bound)
    if flawed.way is None:
        raise NotProvenError(f"the mission can't be won in {mission.bound} moves")
    right = search(mission, mission.bound, right=True)
    if right.way is not None:
        raise NotProvenError(f"the correct queue breaks too: {', '.join(move.text for move in right.way)}")
    if not right.is_complete:
        raise NotProvenError(
            f"the correct queue has more than {right.states} states within {mission.bound} moves"
        )
    return Proof(tuple(move.text for move in flawed.way), mission.bound, right.states)


@cache
def proofs() -> Mapping[str, Proof]:
    """Return the proofs stored in `proofs.toml`, by mission name."""
    rows = tomllib.loads(FILE.read_text(encoding="utf-8")) if FILE.is_file() else {}
    return {name: Proof(tuple(row["way"]), row["bound"], row["states"]) for name, row in rows.items()}


def won_words(mission: Mission, moves: int | None) -> str:
    """Return a message with the number of moves in which a mission was won, and the proven minimum.

    >>> from exercises.missions import MISSIONS
    >>> won_words(MISSIONS["zombie"], None)
    'You can win in 3 moves.'
    >>> won_words(MISSIONS["zombie"], 5)
    'Won in 5 moves. It can be done in 3.'
    """
    proof = proofs().get(mission.name)
    if proof is None:  # nothing was searched, so nothing is claimed
        if moves is None:
            return ""
        return f"Won in {plural(moves, 'move')}."
    if moves is None:
        return f"You can win in {proof.fewest} moves."
    if moves <= proof.fewest:
        return f"Won in {moves} moves, the fewest possible."
    return f"Won in {moves} moves. It can be done in {proof.fewest}."


def as_toml(proven: Mapping[str, tuple[Proof, float]]) -> str:
    """Format the contents of `proofs.toml` from each mission's proof and the seconds that it took."""
    parts = [
        f"[{name}]\nfewest = {proof.fewest}\nway = {json.dumps(proof.way)}\n"
        f"bound = {proof.bound}\nstates = {proof.states}\nseconds = {seconds:.1f}\n"
        for name, (proof, seconds) in proven.items()
    ]
    return "\n".join([_FILE_HEADER, *parts])
