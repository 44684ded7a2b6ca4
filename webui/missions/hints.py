"""Hints: the next move of a shortest way from here, searched for in processes of their own.

At most two searches run at once, each bounded in time and states. Only one of them is for a mission that a
learner made: such a search can take long. What was found is kept by position, and with it the rest of the way.
So most learners wait for nobody.
"""

import json
import subprocess
import sys
from collections import OrderedDict
from collections.abc import Hashable
from concurrent.futures import Future
from concurrent.futures import TimeoutError as NotYetError
from dataclasses import dataclass
from threading import BoundedSemaphore, Lock, Thread, Timer

from flask import current_app

from jobqueue.simulation.missions import MISSIONS, Mission, Move, Play, played
from jobqueue.simulation.missions.mission import codes_of, moves_of
from jobqueue.simulation.missions.proofs import proofs
from jobqueue.simulation.missions.search import fingerprint

MOST_WAITING = 40
MOST_CACHED = 5000
SEARCH_SECONDS = 5
_START_SECONDS = 10  # a busy machine takes a while to start a program
_PATIENCE_SECONDS = 2.5
_GAVE_UP_SECONDS = 60  # for which it is kept that a search gave up


@dataclass(frozen=True, slots=True)
class Hint:
    """What is known from a position: a shortest way to win, or that the search found none.

    Args:
        way: the moves; None if none was found.
        is_complete: whether everything was searched; if not, the search gave up.
        is_running: whether it goes on, or others come first.
    """

    way: tuple[Move, ...] | None
    is_complete: bool = True
    is_running: bool = False


NOT_YET = Hint(None, is_complete=False, is_running=True)
GAVE_UP = Hint(None, is_complete=False)


class Hints:
    """Searches for each position once, however many ask."""

    def __init__(self) -> None:
        self._cache: OrderedDict[Hashable, Future[Hint]] = OrderedDict()
        self._lock = Lock()
        self._running = {is_ours: BoundedSemaphore(1) for is_ours in (True, False)}
        self._proven = dict(proofs())  # ways that nobody has asked for yet

    def find(self, play: Play) -> Hint:
        """Return a hint for a position; `NOT_YET` if the search is still going on, or others come first."""
        key = play.mission.name, fingerprint(play)
        with self._lock:
            self._keep_proof(play.mission)
            found = self._cache.get(key)
            if found is None:
                if sum(not one.done() for one in self._cache.values()) >= MOST_WAITING:
                    return NOT_YET
                found = self._cache[key] = Future()
                made = tuple(step.move for step in play.steps)
                # A daemon: a program that is told to stop waits for no hint.
                Thread(target=self._search, args=(found, key, play.mission, made), daemon=True).start()
            self._cache.move_to_end(key)
            while len(self._cache) > MOST_CACHED:
                self._cache.popitem(last=False)
        try:
            return found.result(_PATIENCE_SECONDS)
        except NotYetError:
            return NOT_YET

    def known(self, play: Play) -> Hint:
        """Return what was found for a position before; `NOT_YET` if nobody has asked. It starts no search."""
        with self._lock:
            self._keep_proof(play.mission)
            found = self._cache.get((play.mission.name, fingerprint(play)))
        return found.result() if found is not None and found.done() else NOT_YET

    def _keep_proof(self, mission: Mission) -> None:
        """Keep the way that was proven, once somebody plays that mission."""
        if (proof := self._proven.pop(mission.name, None)) is not None:
            known = {move.text: move for move in mission.moves}
            self._keep(mission, (), tuple(known[text] for text in proof.way))

    def _search(self, found: Future[Hint], key: Hashable, mission: Mission, made: tuple[Move, ...]) -> None:
        """Search when it is this one's turn, and keep what is known then."""
        with self._running[mission.name in MISSIONS]:
            hint = searched(mission, made)
        with self._lock:
            self._keep(mission, made, hint.way or ())
        found.set_result(hint)
        if not hint.is_complete and hint.way is None:
            later = Timer(_GAVE_UP_SECONDS, self._cache.pop, (key, None))  # asking then starts a new search
            later.daemon = True
            later.start()

    def _keep(self, mission: Mission, made: tuple[Move, ...], way: tuple[Move, ...]) -> None:
        """Keep what is left of a shortest way at each of its positions."""
        for number in range(len(way)):
            rest: Future[Hint] = Future()
            rest.set_result(Hint(way[number:]))
            position = played(mission, (*made, *way[:number]))
            self._cache.setdefault((mission.name, fingerprint(position)), rest)


def hint_of(play: Play, *, search: bool = True) -> Hint | None:
    """Return this application's hint for a position; there is none after a win, nor against the right queue.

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
    """Search in another process, which is ended if it takes too long."""
    module = "jobqueue.simulation.missions.hint"
    asked = [mission.name, codes_of(made), str(mission.bound), str(SEARCH_SECONDS)]
    try:
        done = subprocess.run(  # noqa: S603 - our own program; the moves are known ones
            [sys.executable, "-P", "-m", module, *asked],
            capture_output=True,
            timeout=SEARCH_SECONDS + _START_SECONDS,
            check=True,
        )
    except (subprocess.SubprocessError, OSError):
        return GAVE_UP
    answer = json.loads(done.stdout)
    way = None if answer["way"] is None else moves_of(mission, ".".join(answer["way"]))
    return Hint(way, answer["is_complete"])
