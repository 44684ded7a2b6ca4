"""A search in its own process: `python -m exercises.missions.hint zombie a-polls 6 3`.

The arguments are the mission's name, the codes of the moves made so far, how many moves to look ahead, and the
time limit in seconds. It prints a JSON object. `way` has the codes of a shortest win, or null if none was
found. `is_complete` is false if the search gave up early.

`webui/missions/hints.py` starts the process, keeps running in the meantime, and can stop the process.
"""

import json
import os
import sys
from contextlib import suppress

from exercises.missions import find_mission
from exercises.missions.mission import moves_of
from exercises.missions.search import search
from jobqueue.clock import SystemClock

MAX_MEMORY_BYTES = 1_000_000_000


def main(name: str, move_codes: str, bound: str, seconds: str) -> None:
    """Search for the moves that win a mission, and print the result as JSON.

    The process lowers its own priority, so that the board's pages stay fast.
    """
    if hasattr(os, "nice"):  # Windows has none
        os.nice(10)
    mission = find_mission(name)
    moves_made = moves_of(mission, move_codes)

    clock = SystemClock()
    ends_at = clock.now() + int(seconds) * 1000
    found = search(mission, int(bound), made=moves_made, is_over=lambda: clock.now() > ends_at)

    way = None if found.way is None else [move.code for move in found.way]
    sys.stdout.write(json.dumps({"way": way, "is_complete": found.is_complete}))


def _limit_memory() -> None:
    """Limit this process's memory, so that a search that needs too much fails.

    This has no effect on Windows and macOS.
    """
    with suppress(ImportError, ValueError, OSError):
        import resource  # noqa: PLC0415

        resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))


if __name__ == "__main__":
    _limit_memory()
    main(*sys.argv[1:])
