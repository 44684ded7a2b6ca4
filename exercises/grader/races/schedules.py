"""Describes thread schedules, and how many of them a search may try and has tried.

A schedule is an order of threads, and the steps before which the next thread takes over. Nothing else varies,
so the same schedule gives the same run. In `Schedule("AB", (Step("A", 3),))`, thread A takes two steps, then B
runs until it's done or blocks, and then A continues.

`planner.py` chooses the schedules, and `scheduled_run.py` follows one.
"""

from dataclasses import dataclass
from typing import NamedTuple

NO_SECTION = 0  # in place of a critical section's number, for a step at which the thread holds no lock


class Step(NamedTuple):
    """The nth switch point that a thread reaches in a run, counted from 1.

    A switch point is an instruction that may touch something shared. `points.py` finds them.
    """

    thread: str
    number: int


@dataclass(frozen=True, slots=True)
class Schedule:
    """A plan for one run, with the order of the threads and the steps at which to switch.

    `order` has one letter for each thread. The next thread takes over just before each step in `switches`.
    """

    order: str
    switches: tuple[Step, ...] = ()

    def without(self, index: int) -> "Schedule":
        """Return a copy of this schedule without the switch at this index."""
        return Schedule(self.order, self.switches[:index] + self.switches[index + 1 :])


@dataclass(frozen=True, slots=True)
class Bounds:
    """The limits on how many thread schedules a search tries.

    Attributes:
        one: The most schedules with one switch. It applies to each order of the threads, once for switches at
            the start of a line and once for those within a line.
        two: The most schedules with two switches.
        drawn: The most schedules with random switches.
        seed: The seed for those.
        nested: Whether to try a single switch only where a thread holds one lock and goes on to another.
    """

    one: int = 300
    two: int = 60
    drawn: int = 20
    seed: int = 1
    nested: bool = False


@dataclass(slots=True)
class ScheduleCounts:
    """How many schedules were tried of each kind, and how many were skipped.

    Attributes:
        none: Schedules without a switch.
        one: Schedules with one switch.
        two: Schedules with two switches.
        drawn: Schedules with random switches.
        alike: One-switch schedules that were skipped, because another switch in the same critical section
            showed that all other threads block there.
        left: One-switch schedules that were skipped because of the limit in `Bounds`, or the planner's limit
            for one line.
        two_in_all: How many two-switch schedules exist, less those whose second switch is known to have no
            effect.
    """

    none: int = 0
    one: int = 0
    alike: int = 0
    left: int = 0
    two: int = 0
    two_in_all: int = 0
    drawn: int = 0

    @property
    def total(self) -> int:
        """The total number of schedules tried."""
        return self.none + self.one + self.two + self.drawn
