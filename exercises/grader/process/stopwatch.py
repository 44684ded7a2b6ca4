"""Measures the time that one call to a learner's code spends computing, sleeping or blocked.

Time spent waiting for a free processor isn't counted, so a busy machine doesn't make an answer fail.
`answer_process.py` makes a `Stopwatch` for each command, and calls `count` after each short wait for the reply.
"""

import sys
import time
from pathlib import Path

from exercises.grader.process import usage

SLICE_SECONDS = 0.1
MIN_SLICE_SECONDS = 0.001
IDLE_SHARE = 0.05  # of a slice: a process that computes more than that isn't idle
WALL_LIMIT_FACTOR = 10.0  # the default wall-clock limit, as a multiple of the time limit

# For `_SleepDetector`:
DETECTOR_SLICE_SECONDS = 0.04  # two fit into a usual slice, and each has two of Windows' ticks of CPU time
LONG_QUIET_SECONDS = 3.0
STARVED_SHARE = 0.02  # of a processor: what a process still gets if it shares one with 49 others


class Stopwatch:
    """Measures the time that an answer's process uses for one command, leaving out waits for a processor.

    Time is sampled in short slices, and each slice counts as the CPU time used in it. A slice in which the
    process slept or blocked counts in full. If the CPU time can't be read, wall time is counted.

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
        self._wall_at_sample = time.monotonic()
        self._cpu_at_sample = self._read_cpu_seconds()
        self._sleep_detector = _SleepDetector()
        self._wall_deadline = self._wall_at_sample + (
            seconds * WALL_LIMIT_FACTOR if net_seconds is None else net_seconds
        )

    @property
    def seconds_left(self) -> float:
        """The seconds left of the command's time limit."""
        return self.seconds - self.counted

    @property
    def is_past_wall_limit(self) -> bool:
        """Whether the wall-clock limit has been reached."""
        return time.monotonic() >= self._wall_deadline

    def seconds_to_next_sample(self, warning_share: float) -> float:
        """Return how long to wait before the next sample.

        That is one sampling interval, or less if the counted time is about to reach `warning_share` of the
        limit, or the limit itself.
        """
        until_warning = self.seconds * warning_share - self.counted
        until_deadline = until_warning if until_warning > 0 else self.seconds_left
        slice_seconds = DETECTOR_SLICE_SECONDS if self._clock is None else SLICE_SECONDS
        return min(slice_seconds, max(until_deadline, MIN_SLICE_SECONDS))

    def count(self, *, waited: bool) -> None:
        """Add the time that the process has used since the last sample to `counted`.

        `waited` means that no reply came in that whole interval.
        """
        wall_now = time.monotonic()
        cpu_now = self._read_cpu_seconds()
        passed = wall_now - self._wall_at_sample
        used = passed if cpu_now is None or self._cpu_at_sample is None else cpu_now - self._cpu_at_sample
        self._wall_at_sample = wall_now
        self._cpu_at_sample = cpu_now

        self.counted += used
        if not waited:
            self._sleep_detector.reset()
        elif self._clock is None:
            # Detecting a sleep can take longer than the limit. The excess must not count for other calls.
            self.counted += min(
                self._sleep_detector.measure_sleep_in_interval(passed, used), max(self.seconds_left, 0.0)
            )
        elif used < passed * IDLE_SHARE and not _has_runnable_thread(self._pid):
            # Little CPU time means either sleeping or waiting for a processor. Only the second is runnable.
            self.counted += passed - used

    def restart_sample(self) -> None:
        """Start a new sampling interval now, without counting the time since the last sample."""
        self._wall_at_sample = time.monotonic()
        self._cpu_at_sample = self._read_cpu_seconds()

    def _read_cpu_seconds(self) -> float | None:
        """Return the process's CPU time in seconds, or None if it has ended or the system doesn't report it."""
        if self._clock is None:
            return None if self._pid is None else usage.cpu_seconds(self._pid)
        try:
            return time.clock_gettime(self._clock)
        except OSError:
            return None


class _SleepDetector:
    """Detects whether a process is sleeping, or only waiting for a processor.

    On Windows and macOS, psutil reports both as "running". A process that hardly uses the CPU counts as asleep
    if a processor was idle meanwhile, or if it uses less CPU time than even a busy machine would give it.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Discard all measurements so far."""
        self._idle_at_sample: float | None = None
        self._reset_quiet_period()

    def _reset_quiet_period(self) -> None:
        self._quiet_seconds = 0.0
        self._cpu_seconds = 0.0  # used in that time

    def measure_sleep_in_interval(self, passed: float, used: float) -> float:
        """Record one sampling interval, and return the seconds of newly detected sleep, which is usually 0.

        `passed` is the interval's wall time, and `used` is its CPU time.
        """
        # The first slice has no earlier reading, because nearly all commands end before one is needed.
        idle_now = usage.idle_seconds()
        idle = 0.0 if idle_now is None or self._idle_at_sample is None else idle_now - self._idle_at_sample
        self._idle_at_sample = idle_now

        self._quiet_seconds += passed
        self._cpu_seconds += used
        if self._cpu_seconds >= self._quiet_seconds * IDLE_SHARE:
            self._reset_quiet_period()
            return 0.0
        had_idle_processor = idle > passed / 2
        if not had_idle_processor and not self._is_idle_for_long():
            return 0.0
        slept = self._quiet_seconds - self._cpu_seconds
        self._reset_quiet_period()
        return slept

    def _is_idle_for_long(self) -> bool:
        is_long = self._quiet_seconds >= LONG_QUIET_SECONDS
        return is_long and self._cpu_seconds < self._quiet_seconds * STARVED_SHARE


def _has_runnable_thread(pid: int | None) -> bool:
    """Return whether any thread of the process is running or runnable, according to /proc.

    Return False if /proc can't be read.
    """
    try:
        stats = [path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/stat")]
        # A thread's state comes after its name, which is in brackets and can contain some.
        states = [stat.rpartition(")")[2].split()[0] for stat in stats]
    except (OSError, IndexError):  # a thread has ended meanwhile
        return False
    return "R" in states


def _processor_clock(pid: int) -> int | None:
    """Return the id of the clock that counts the CPU time of all threads of a process, or None.

    Source: clock_getcpuclockid(3); Linux derives the clock id from the pid in this way.
    """
    if sys.platform != "linux":
        return None
    clock = (~pid << 3) | 2  # the low three bits choose the kind of clock; 2 is the scheduler's exact one
    try:
        time.clock_gettime(clock)
    except (OSError, OverflowError):
        return None
    return clock
