"""Keeps each visitor's simulated world in memory, by name, up to a limit."""

from collections import OrderedDict
from threading import Lock

from jobqueue import TimeSource
from webui.front.world import FrontWorld

MAX_WORLDS = 200


class Visitors:
    """Stores the worlds that were played most recently.

    Its lock guards only the table of worlds. Each world has its own lock.

    Args:
        real_time: the clock that sets the worlds' pace while their pages are open.
    """

    def __init__(self, real_time: TimeSource) -> None:
        self.real_time = real_time
        self._worlds = OrderedDict[str, FrontWorld]()
        self._lock = Lock()

    def find(self, name: str) -> FrontWorld | None:
        """Return a world, or None if there is none of this name."""
        with self._lock:
            return self._worlds.get(name)

    def store_world(self, name: str, world: FrontWorld) -> None:
        """Store a world as the most recently played.

        If there are too many worlds, forget the one that has been idle longest.
        """
        with self._lock:
            self._worlds[name] = world
            self._worlds.move_to_end(name)
            if len(self._worlds) > MAX_WORLDS:
                self._worlds.popitem(last=False)
