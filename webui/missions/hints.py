"""Hints for missions: finds the next move of a shortest win, by a search in a subprocess.

At most two searches run at once, each bounded in time and states. Only one of them can be for a learner's own
mission, whose search can take long. Results are cached for each position along the winning moves, so most
learners don't wait.

In a *mission* the learner makes moves against a flawed queue, and wins by breaking one of its guarantees.
A `Play` is a mission after some moves, and `play.right` says that it uses the correct queue, where nobody can
win. A *position* is the state that the moves have led to, and its `fingerprint` identifies it. A *way* is a
list of moves that wins, and `mission.bound` is how many moves a search looks ahead.
"""

import json
import subprocess
from collections.abc import Hashable
from dataclasses import dataclass, field
from threading import Lock, Timer

from flask import current_app

from exercises.missions import MISSIONS, Mission, Move, Play, played
from exercises.missions.fingerprint import fingerprint
from exercises.missions.mission import codes_of, moves_of
from exercises.missions.proofs import proofs
from webui.serving.background import IN_BROWSER, BackgroundCache, capture_module_output

MAX_CACHED_HINTS = 5000
SEARCH_SECONDS = 5
_START_SECONDS = 10  # a busy machine takes a while to start a program
_GAVE_UP_SECONDS = 60  # how long the cache remembers that a search gave up


@dataclass(frozen=True, slots=True)
class Hint:
    """The result of a search for the fewest moves that win a mission from one position.

    Args:
        way: the moves; None if none was found.
        is_complete: whether everything was searched; if not, the search gave up.
        is_running: whether the search is still running or waiting to start.
    """

    way: tuple[Move, ...] | None
    is_complete: bool = True
    is_running: bool = False


NOT_YET = Hint(None, is_complete=False, is_running=True)
GAVE_UP = Hint(None, is_complete=False)


@dataclass(frozen=True, slots=True)
class _Position:
    """A position in a mission, as a cache key. Different move sequences that reach it compare equal."""

    key: Hashable
    mission: Mission = field(compare=False)
    made: tuple[Move, ...] = field(compare=False)

    @classmethod
    def from_play(cls, play: Play) -> "_Position":
        made = tuple(step.move for step in play.steps)
        return cls(key=(play.mission.name, fingerprint(play)), mission=play.mission, made=made)


class Hints:
    """A cache of hint searches, so that each position is searched once, however many learners ask."""

    def __init__(self) -> None:
        # Two pools, so that a long search in a learner's own mission can't hold up the kit's missions.
        self._built_in = BackgroundCache(self._search, at_once=1, most_cached=MAX_CACHED_HINTS)
        self._custom = BackgroundCache(self._search, at_once=1, most_cached=MAX_CACHED_HINTS)
        self._recorded_wins = dict(proofs())  # those that aren't in the cache yet
        self._lock = Lock()

    def find(self, play: Play) -> Hint:
        """Return the hint for a play's position, and start a search if it isn't cached.

        Return `NOT_YET` until that search finishes.
        """
        self._cache_recorded_solution(play.mission)
        finished = self._get_search_pool(play.mission).find_or_compute(_Position.from_play(play))
        return finished[0] if finished else NOT_YET

    def get_cached(self, play: Play) -> Hint:
        """Return the cached hint for a position, or `NOT_YET`. No search is started."""
        self._cache_recorded_solution(play.mission)
        return self._get_search_pool(play.mission).find_cached(_Position.from_play(play)) or NOT_YET

    def _get_search_pool(self, mission: Mission) -> BackgroundCache[_Position, Hint]:
        return self._built_in if mission.name in MISSIONS else self._custom

    def _cache_recorded_solution(self, mission: Mission) -> None:
        """Put a mission's recorded shortest win into the cache, the first time that the mission is played."""
        with self._lock:
            if (proof := self._recorded_wins.pop(mission.name, None)) is not None:
                moves_by_text = {move.text: move for move in mission.moves}
                self._cache_hints_for_winning_moves(
                    mission, (), tuple(moves_by_text[text] for text in proof.way)
                )

    def _search(self, position: _Position) -> Hint:
        """Search for a hint from this position.

        This runs in a thread of the pool, which caches the result.
        """
        hint = search_in_subprocess(position.mission, position.made)
        self._cache_hints_for_winning_moves(position.mission, position.made, hint.way or ())
        if hint == GAVE_UP and not IN_BROWSER:  # Python in a browser has no threads for a timer
            self._schedule_cache_eviction(position)
        return hint

    def _schedule_cache_eviction(self, position: _Position) -> None:
        """Drop a position from the cache after a while, so that asking again starts a new search."""
        timer = Timer(_GAVE_UP_SECONDS, self._get_search_pool(position.mission).forget, [position])
        timer.daemon = True
        timer.start()

    def _cache_hints_for_winning_moves(
        self, mission: Mission, made: tuple[Move, ...], way: tuple[Move, ...]
    ) -> None:
        """Cache a hint for each position that the winning moves `way` pass through.

        Each hint holds the remaining moves. `made` has the moves that come before `way`.
        """
        for number in range(len(way)):
            position = _Position.from_play(played(mission, (*made, *way[:number])))
            self._get_search_pool(mission).add_result(position, Hint(way[number:]))


def find_hint(play: Play, *, search: bool = True) -> Hint | None:
    """Return the hint for the next moves in a mission.

    Return None if the mission is already won, or is being played on the correct queue.

    Args:
        play: the mission's current state.
        search: begin a search if this position's hint isn't cached.
    """
    if play.is_won or play.right:
        return None
    hints: Hints = current_app.extensions["hints"]  # `create_app` puts it there
    return hints.find(play) if search else hints.get_cached(play)


def search_in_subprocess(mission: Mission, made: tuple[Move, ...]) -> Hint:
    """Search in a subprocess for the fewest moves that win after the moves `made`.

    Return `GAVE_UP` if the subprocess times out or fails.
    """
    module = "exercises.missions.hint"
    arguments = [mission.name, codes_of(made), str(mission.bound), str(SEARCH_SECONDS)]
    try:
        printed = capture_module_output(module, *arguments, seconds=SEARCH_SECONDS + _START_SECONDS)
    except (subprocess.SubprocessError, OSError):
        return GAVE_UP
    result = json.loads(printed)  # its "way" is a list of the moves' codes, or null
    way = None if result["way"] is None else moves_of(mission, ".".join(result["way"]))
    return Hint(way, result["is_complete"])
