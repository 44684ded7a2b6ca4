"""Hints for missions: finds the next move of a shortest win, by a search in a subprocess.

At most two searches run at once, each bounded in time and states. Only one of them can be for a learner's own
mission, whose search can take long. Results are cached for each position along the winning moves, so most
learners don't wait.
"""

import json
import subprocess
from collections.abc import Hashable
from dataclasses import dataclass, field
from threading import Lock, Timer

from flask import current_app

from jobqueue.simulation.missions import MISSIONS, Mission, Move, Play, played
from jobqueue.simulation.missions.mission import codes_of, moves_of
from jobqueue.simulation.missions.proofs import proofs
from jobqueue.simulation.missions.search import fingerprint
from webui.background import IN_BROWSER, Background, output_of

MOST_CACHED = 5000
SEARCH_SECONDS = 5
_START_SECONDS = 10  # a busy machine takes a while to start a program
_GAVE_UP_SECONDS = 60  # how long the cache remembers that a search gave up


@dataclass(frozen=True, slots=True)
class Hint:
    """The result of a search from one position of a mission: the fewest moves that win, if any were found.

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
    def of(cls, play: Play) -> "_Position":
        return cls(
            (play.mission.name, fingerprint(play)), play.mission, tuple(step.move for step in play.steps)
        )


class Hints:
    """A cache of hint searches: each position is searched once, however many learners ask."""

    def __init__(self) -> None:
        # One pool for the kit's missions and one for learners' own, so a long search can't hold up the others.
        self._ours, self._learners = (
            Background(self._search, at_once=1, most_cached=MOST_CACHED) for _ in range(2)
        )
        self._proven = dict(proofs())  # the recorded shortest wins that aren't in the cache yet
        self._lock = Lock()

    def find(self, play: Play) -> Hint:
        """Return the hint for a position, starting a search if needed; `NOT_YET` until that finishes."""
        self._keep_proof(play.mission)
        (hint,) = self._searches(play.mission).find(_Position.of(play)) or [NOT_YET]
        return hint

    def known(self, play: Play) -> Hint:
        """Return the cached hint for a position, or `NOT_YET`. No search is started."""
        self._keep_proof(play.mission)
        return self._searches(play.mission).known(_Position.of(play)) or NOT_YET

    def _searches(self, mission: Mission) -> Background[_Position, Hint]:
        return self._ours if mission.name in MISSIONS else self._learners

    def _keep_proof(self, mission: Mission) -> None:
        """Put a mission's recorded shortest win into the cache, the first time that the mission is played."""
        with self._lock:
            if (proof := self._proven.pop(mission.name, None)) is not None:
                known = {move.text: move for move in mission.moves}
                self._keep(mission, (), tuple(known[text] for text in proof.way))

    def _search(self, position: _Position) -> Hint:
        hint = searched(position.mission, position.made)
        self._keep(position.mission, position.made, hint.way or ())
        if not hint.is_complete and hint.way is None and not IN_BROWSER:  # later, asking starts a new search
            later = Timer(_GAVE_UP_SECONDS, self._searches(position.mission).forget, [position])
            later.daemon = True
            later.start()
        return hint

    def _keep(self, mission: Mission, made: tuple[Move, ...], way: tuple[Move, ...]) -> None:
        """Cache the remaining moves of a shortest win as the hint for each position along it."""
        for number in range(len(way)):
            position = _Position.of(played(mission, (*made, *way[:number])))
            self._searches(mission).keep(position, Hint(way[number:]))


def hint_of(play: Play, *, search: bool = True) -> Hint | None:
    """Return the hint for a play's position; None after a win, or in a play against the correct queue.

    Args:
        play: the position.
        search: begin a search if nobody has asked for this position.
    """
    if play.is_won or play.right:
        return None
    hints = current_app.extensions["hints"]
    assert isinstance(hints, Hints), "create_app puts it there"  # noqa: S101 - for the type checker
    return hints.find(play) if search else hints.known(play)


def searched(mission: Mission, made: tuple[Move, ...]) -> Hint:
    """Search in a subprocess for a shortest win after the moves `made`; return `GAVE_UP` after a timeout."""
    module = "jobqueue.simulation.missions.hint"
    asked = [mission.name, codes_of(made), str(mission.bound), str(SEARCH_SECONDS)]
    try:
        printed = output_of(module, *asked, seconds=SEARCH_SECONDS + _START_SECONDS)
    except (subprocess.SubprocessError, OSError):
        return GAVE_UP
    answer = json.loads(printed)
    way = None if answer["way"] is None else moves_of(mission, ".".join(answer["way"]))
    return Hint(way, answer["is_complete"])
