"""Gives a schedule an id that a learner can read and replay, and finds the schedule for an id again.

"AB-A93.2-B40" means: A starts; it's interrupted two steps into line 93; B is interrupted before line 40.
A report prints the id after `jobkit check --replay`.
"""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import NamedTuple

from exercises.grader.races.play import Outcome, RaceRunner
from exercises.grader.races.schedules import Schedule, Step

LOCATION = re.compile(r"(?P<thread>[A-Z])(?P<line>\d+)(?:x(?P<visit>\d+))?(?:\.(?P<part>\d+))?")  # "A93x2.1"
ID = re.compile(rf"(?P<order>[A-Z]+)(?P<switches>(?:-{LOCATION.pattern})*)")


@dataclass(frozen=True, slots=True)
class StepLocation:
    """The position of a thread's step in the source code.

    It consists of the line, which visit to that line it is, and how many steps into the visit.

    >>> str(StepLocation("A", 93)), str(StepLocation("A", 93, visit=2, part=1))
    ('A93', 'A93x2.1')
    """

    thread: str
    line: int
    visit: int = 1
    part: int = 0

    def __str__(self) -> str:
        visit = f"x{self.visit}" if self.visit > 1 else ""
        part = f".{self.part}" if self.part else ""
        return f"{self.thread}{self.line}{visit}{part}"


class ParsedId(NamedTuple):
    """A parsed schedule id, with the order of the threads and the location of each switch."""

    order: str
    locations: list[StepLocation]


def format_schedule_id(outcome: Outcome) -> str:
    """Return the id of the schedule that an outcome came from."""
    parts = [outcome.schedule.order]
    for step in outcome.schedule.switches:
        locations = _list_step_locations(step.thread, outcome.step_lines[step.thread])
        parts.append(str(locations[step.number - 1]))
    return "-".join(parts)


def parse_schedule_id(text: str) -> ParsedId | None:
    """Parse a schedule's id. Return None if it is malformed.

    >>> parse_schedule_id("AB-A93.2")
    ParsedId(order='AB', locations=[StepLocation(thread='A', line=93, visit=1, part=2)])
    >>> parse_schedule_id("AB/93")
    """
    match = ID.fullmatch(text)
    if match is None:
        return None
    locations = [
        StepLocation(found["thread"], int(found["line"]), int(found["visit"] or 1), int(found["part"] or 0))
        for found in LOCATION.finditer(match["switches"])
    ]
    return ParsedId(match["order"], locations)


def find_schedule(runner: RaceRunner, order: str, switches: Sequence[StepLocation]) -> Schedule | StepLocation:
    """Return the schedule with switches at these locations, or else the first location that isn't reached.

    A thread's steps depend on the switches before them, so the race test is run once for each switch.
    """
    runner.warm_up(order)
    schedule = Schedule(order)
    for switch in switches:
        outcome = runner.run(schedule, all_steps=True)
        reached = _list_step_locations(switch.thread, outcome.step_lines[switch.thread])
        if switch not in reached:
            return switch
        step = Step(switch.thread, reached.index(switch) + 1)
        schedule = Schedule(order, (*schedule.switches, step))
    return schedule


def _list_step_locations(thread: str, step_lines: Sequence[int]) -> list[StepLocation]:
    """Return the source location of each of a thread's steps, given their line numbers.

    >>> [str(location) for location in _list_step_locations("A", [7, 7, 8, 7])]
    ['A7', 'A7.1', 'A8', 'A7x2']
    """
    locations = []
    visits: Counter[int] = Counter()
    for line, steps in groupby(step_lines):
        visits[line] += 1
        locations += [StepLocation(thread, line, visits[line], part) for part, _ in enumerate(steps)]
    return locations
