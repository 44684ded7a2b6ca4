"""Measures the times that a story's layout needs: its outages, its longest delay and its longest wait.

`plan.py` calls these functions. A move is a dict such as `{"kind": "lease", "job": "J1", ...}`;
`webui/stories/animation/moves.py` lists the kinds. All times are milliseconds.
"""

from collections.abc import Collection, Iterable, Sequence
from itertools import chain
from typing import NamedTuple

from jobqueue.simulation.scenario import Outage
from webui.stories.animation.animation import Animation
from webui.stories.animation.moves import Move, begins_delay, types_down

_SCALES_MILLIS = (
    1000,
    2000,
    3000,
    4000,
    6000,
    8000,
    10_000,
    12_000,
    16_000,
    20_000,
    30_000,
    60_000,
    120_000,
    300_000,
)
"""The possible lengths, in milliseconds, of the time scale on which delayed jobs are drawn."""

_MIN_WAIT_MILLIS = 500  # shorter waits are just the gaps between polls


class TimedMove(NamedTuple):
    """One event of an animation, with its time in milliseconds."""

    at: int
    move: Move


QueueRun = Sequence[TimedMove]
"""All moves of one queue, in order."""


class Period(NamedTuple):
    """A span of time. An `end` of None means forever. In JSON it's a pair."""

    start: int
    end: int | None


def list_moves_per_queue(story: Animation) -> list[QueueRun]:
    """Return a list of timed moves for each queue that a story shows."""
    runs: list[QueueRun] = []
    for queue_index in range(len(story.names)):
        run: list[TimedMove] = []
        for beat in story.beats(queue_index=queue_index):
            run += [TimedMove(beat.at, move) for move in beat.moves]
        runs.append(run)
    return runs


def choose_delay_scale(runs: Iterable[QueueRun]) -> int:
    """Return the length of the shortest time scale that fits every delay and backoff.

    Return 0 if no job is ever delayed.
    """
    delays = [move["until"] - at for at, move in chain.from_iterable(runs) if begins_delay(move)]
    if not delays:
        return 0
    return next((scale for scale in _SCALES_MILLIS if scale >= max(delays)), _SCALES_MILLIS[-1])


def measure_longest_wait(runs: Iterable[QueueRun], job_ids: Collection[str]) -> int:
    """Return the longest time that any of these jobs was ready before its first lease.

    Return 0 if that time is negligible.
    """
    longest = 0
    for run in runs:
        ready_since: dict[str, int] = {}
        for at, move in run:
            if move["kind"] == "submit" and move["job"] in job_ids:
                ready_since[move["job"]] = move.get("until", at)
            elif move["kind"] == "lease" and move["job"] in ready_since:
                longest = max(longest, at - ready_since.pop(move["job"]))
    return longest if longest >= _MIN_WAIT_MILLIS else 0


def list_outage_periods(planned: Sequence[Outage], run: QueueRun) -> list[Period]:
    """Return the periods in which any job type is down.

    They include the scenario's planned outages and those that the user switched on.
    """
    switches = [timed for timed in run if timed.move["kind"] in {"down", "up"}]
    instants = {switch.at for switch in switches}
    for outage in planned:
        instants |= {outage.begins_at, outage.ends_at}

    periods = []
    down_since = None
    for now in sorted(instants):
        switches_so_far = [switch.move for switch in switches if switch.at <= now]
        is_down = bool(types_down(planned, switches_so_far, now))
        if is_down and down_since is None:
            down_since = now
        elif not is_down and down_since is not None:
            periods.append(Period(down_since, now))
            down_since = None
    if down_since is not None:
        periods.append(Period(down_since, None))
    return periods
