"""Times one call of an answer: how long it computes, and how long it sleeps or blocks.

Time spent waiting for a free processor isn't counted, so a busy machine doesn't make an answer fail.
"""

import time
from pathlib import Path

SLICE_SECONDS = 0.1
IDLE_SHARE = 0.05  # of a slice: a process that computes more than that isn't idle
NET = 10.0  # the default wall-clock limit, as a multiple of the time limit


class Stopwatch:
    """Measures the time that an answer's process uses for one command, leaving out waits for a processor.

    Time is sampled in short slices, and each slice counts as the CPU time used in it. A slice in which the
    process slept or blocked counts in full. Where the system doesn't report CPU time, wall time is counted.

    Args:
        pid: The process to measure; None counts wall time.
        seconds: The time limit of the command.
        net_seconds: The wall-clock limit, which applies however little time was counted.
    """

    def __init__(self, pid: int | None, seconds: float, net_seconds: float | None = None) -> None:
        self._pid = pid
        self._clock = None if pid is None else _processor_clock(pid)
        self.seconds = seconds
        self.counted = 0.0
        # The wall time and the process's CPU time at the last sample.
        self._wall = time.monotonic()
        self._computed = self._cpu_seconds()
        self._net_at = self._wall + (seconds * NET if net_seconds is None else net_seconds)

    @property
    def left(self) -> float:
        """The seconds left of the command's time limit."""
        return self.seconds - self.counted

    @property
    def starved(self) -> bool:
        """Whether the wall-clock limit has been reached."""
        return time.monotonic() >= self._net_at

    def next_look(self, share: float) -> float:
        """Return the seconds to the next sample: a slice, or less if `share` or all of the limit is near."""
        until_share = self.seconds * share - self.counted
        until_next_limit = until_share if until_share > 0 else self.left
        return min(SLICE_SECONDS, max(until_next_limit, 0.001))

    def count(self, *, waited: bool) -> None:
        """Add the time used since the last sample. `waited` means that no reply came in that whole interval."""
        passed = time.monotonic() - self._wall
        computed = self._cpu_seconds()
        used = passed if computed is None or self._computed is None else computed - self._computed
        # Little CPU time means either sleeping or waiting for a processor. Only the second is runnable.
        idle = waited and used < passed * IDLE_SHARE and not _wants_to_compute(self._pid)
        self.counted += passed if idle else used
        self.begin_again()

    def begin_again(self) -> None:
        """Start a new sampling interval now, without counting the time since the last sample."""
        self._wall = time.monotonic()
        self._computed = self._cpu_seconds()

    def _cpu_seconds(self) -> float | None:
        """Return the process's CPU time in seconds; None if it has ended or the system doesn't report it."""
        if self._clock is None:
            return None
        try:
            return time.clock_gettime(self._clock)
        except OSError:
            return None


def _wants_to_compute(pid: int | None) -> bool:
    """Return whether any thread of the process is running or runnable; False if /proc doesn't say."""
    try:
        stats = [path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/stat")]
        # A thread's state comes after its name, which is in brackets and can contain some.
        states = [stat.rpartition(")")[2].split()[0] for stat in stats]
    except (OSError, IndexError):  # a thread has ended meanwhile
        return False
    return "R" in states


def _processor_clock(pid: int) -> int | None:
    """Return the id of the clock that counts a process's CPU time over all its threads; None if there is none.

    Source: clock_getcpuclockid(3); Linux derives the clock id from the pid in this way.
    """
    clock = (~pid << 3) | 2  # the low three bits choose the kind of clock; 2 is the scheduler's exact one
    try:
        time.clock_gettime(clock)
    except (AttributeError, OSError, OverflowError):
        return None
    return clock
