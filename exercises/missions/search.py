"""A breadth-first search for the fewest moves that win a mission, played on the real queue.

It tries every sequence of moves up to a given length, shortest first. So the first sequence that wins is a
shortest one, and if none is found, none of that length exists. A sequence that leads to a state already seen
(`fingerprint.py`) isn't extended. A play can't be copied, so each sequence is played from the start.
"""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from exercises.missions.fingerprint import fingerprint
from exercises.missions.mission import Mission, Move
from exercises.missions.play import Play, played

MAX_STATES = 20_000
Moves = tuple[Move, ...]


@dataclass(frozen=True, slots=True)
class Found:
    """The result of a search for the moves that win a mission.

    Args:
        way: a shortest list of moves that wins; None if there is none within the bound.
        bound: how many moves it looked ahead.
        states: how many different states it saw.
        is_complete: whether it searched everything up to a win or the bound; if not, it gave up before.
    """

    way: Moves | None
    bound: int
    states: int
    is_complete: bool = True


class _Branch(NamedTuple):
    """A list of moves that leads to a new state, and the moves that are possible there."""

    way: Moves
    next_moves: list[Move]


def search(
    mission: Mission,
    bound: int,
    *,
    made: Sequence[Move] = (),
    right: bool = False,
    most_states: int = MAX_STATES,
    is_over: Callable[[], bool] = lambda: False,
    tell_apart: Callable[[Play], Hashable] = fingerprint,
) -> Found:
    """Search for a shortest list of moves that wins a mission.

    Args:
        mission: the mission to solve.
        bound: how many moves to look ahead.
        made: the moves that were made already.
        right: search the correct queue instead of the flawed one.
        most_states: give up after this many states.
        is_over: called before each state; the search gives up when it returns True.
        tell_apart: returns a play's key; plays with equal keys count as one state.
    """
    start = played(mission, made, right=right)
    if start.is_won:
        return Found((), bound, 1)
    seen = {tell_apart(start)}
    frontier = [_Branch(way=(), next_moves=start.moves())]  # all have the same length
    for _ in range(bound):
        next_frontier = []
        for way, next_moves in frontier:
            for move in next_moves:
                if len(seen) >= most_states or is_over():
                    return Found(None, bound, len(seen), is_complete=False)
                longer = (*way, move)
                play = played(mission, (*made, *longer), right=right)
                if play.is_won:
                    return Found(longer, bound, len(seen) + 1)
                if (state := tell_apart(play)) not in seen:
                    seen.add(state)
                    next_frontier.append(_Branch(longer, play.moves()))
        frontier = next_frontier
    return Found(None, bound, len(seen))
