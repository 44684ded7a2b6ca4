"""Lists the thread schedules to try: no switch, then one at every switch point, then two, then random ones.

A schedule is an order of threads, and the steps before which the next thread takes over. Nothing else varies,
so the same schedule gives the same run.

`search.py` runs what `plan` yields. A step is a switch point that a thread reaches, counted from 1, so step n
is at index n - 1 of the thread's `trails` (its line numbers) and `sections` (its critical sections). A switch
is barren if all other threads block straight away, so that it changes nothing.
"""

import random
import re
from collections.abc import Container, Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple, Protocol, TypeVar

from exercises.grader.races.scheduler import Step

# "A93x2.1" is thread A, in its second visit to line 93, one step into that visit. See `Location`.
LOCATION = re.compile(r"(?P<thread>[A-Z])(?P<line>\d+)(?:x(?P<visit>\d+))?(?:\.(?P<part>\d+))?")
# "AB-A93.2-B40" is the order of the threads, and then the location of each switch.
ID = re.compile(r"([A-Z]+)((?:-[A-Z]\d+(?:x\d+)?(?:\.\d+)?)*)")
MOST_DRAWN_SWITCHES = 4
T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Schedule:
    """A thread schedule: the order in which threads run, and the steps before which the next takes over."""

    order: str
    switches: tuple[Step, ...] = ()

    def without(self, place: int) -> "Schedule":
        """Return a copy of this schedule without the switch at index `place`."""
        return Schedule(self.order, self.switches[:place] + self.switches[place + 1 :])


@dataclass(frozen=True, slots=True)
class Location:
    """A thread's step in terms of the source: thread, line, which visit to that line, and which step in it.

    >>> str(Location("A", 93)), str(Location("A", 93, visit=2, part=1))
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

    @classmethod
    def of(cls, step: Step, lines: Sequence[int]) -> "Location":
        """Return the location of a step, given the line number of each of its thread's steps."""
        thread, number = step
        index = number - 1
        line = lines[index]
        arrivals = [place for place in range(number) if lines[place] == line and _starts_line(lines, place)]
        return cls(thread, line, visit=len(arrivals), part=index - arrivals[-1])

    def step(self, lines: Sequence[int]) -> Step | None:
        """Return the step at this location, given the lines of the thread's steps; None if there is none."""
        for number, line in enumerate(lines, 1):
            step = (self.thread, number)
            if line == self.line and Location.of(step, lines) == self:
                return step
        return None


def _starts_line(lines: Sequence[int], place: int) -> bool:
    """Return whether the step at this index is the first of a visit to its line."""
    return place == 0 or lines[place - 1] != lines[place]


def read_id(text: str) -> tuple[str, list[Location]] | None:
    """Parse a schedule's id into the thread order and the switch locations. Return None if it is malformed.

    >>> read_id("AB-A93.2")
    ('AB', [Location(thread='A', line=93, visit=1, part=2)])
    >>> read_id("AB/93")
    """
    match = ID.fullmatch(text)
    if match is None:
        return None
    order, switches = match.groups()
    locations = [
        Location(found["thread"], int(found["line"]), int(found["visit"] or 1), int(found["part"] or 0))
        for found in LOCATION.finditer(switches)
    ]
    return order, locations


@dataclass(frozen=True, slots=True)
class Bounds:
    """Limits of the search: how many schedules to try with one switch, with two, and with random switches."""

    one: int = 300  # for each order of the threads
    two: int = 60
    drawn: int = 20
    seed: int = 1
    nested: int = 0  # a flag; 1 limits the single switches to sections that `before_another` returns


@dataclass(slots=True)
class Tried:
    """How many schedules were tried with no switch, one switch, two switches and random (`drawn`) switches.

    Attributes:
        alike: One-switch schedules that were skipped, because another switch in the same critical section
            showed that all other threads block there.
        left: One-switch schedules that were skipped because of the limit in `Bounds`.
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
    def all(self) -> int:
        """The total number of schedules tried."""
        return self.none + self.one + self.two + self.drawn


class Made(Protocol):
    """The parts of a run's `Outcome` that `plan` needs to choose the next schedules."""

    trails: dict[str, list[int]]
    sections: dict[str, list[int]]
    barren: bool
    waited: bool


Plan = Generator[Schedule, Made, None]


class Section(NamedTuple):
    """A thread's critical section, in the run with this order of threads. `number` is 0 outside any."""

    order: str
    thread: str
    number: int


def plan(names: str, bounds: Bounds, tried: Tried) -> Plan:
    """Yield the schedules to try. The caller runs each schedule and sends its outcome back into the generator.

    Switches at the start of a line come first, so the first race found is also the easiest to read. Only a run
    can show whether a thread still reaches a planned step after another thread has run.
    """
    base: dict[str, Made] = {}  # the runs without a switch, by their order of threads
    for order in _orders(names):
        base[order] = yield Schedule(order)
        tried.none += 1

    single, barren = yield from _with_one(base, bounds, tried)

    pairs = list(_pairs(base, barren))
    tried.two_in_all = len(pairs)
    yield from _with_two(_spread(pairs, bounds.two), single, tried)

    for schedule in _drawn(names, base[names], bounds):
        has_two_threads = len(names) == 2  # noqa: PLR2004 - the name says it
        if has_two_threads and _nobody_comes_in(schedule, base[schedule.order], barren):
            continue
        yield schedule
        tried.drawn += 1


def _with_one(
    base: Mapping[str, Made], bounds: Bounds, tried: Tried
) -> Generator[Schedule, Made, tuple[dict[Schedule, Made], set[Section]]]:
    """Yield the one-switch schedules. Return their runs, and the critical sections that proved barren.

    A section is barren if a switch in it only makes all other threads block. Its other steps are skipped.
    """
    single: dict[Schedule, Made] = {}
    barren: set[Section] = set()
    for inside in (False, True):  # first at the starts of lines, then within lines
        for order, made in base.items():
            # The last thread has nobody left to switch to.
            steps = list(_steps(order[:-1], made, inside=inside))
            if bounds.nested:  # a deadlock of two locks needs a switch between taking one and the other
                outer = {name: before_another(made.sections[name]) for name in order}
                steps = [
                    (name, number) for name, number in steps if made.sections[name][number - 1] in outer[name]
                ]
            chosen = _spread(steps, bounds.one)
            tried.left += len(steps) - len(chosen)

            for step in chosen:
                section = _section(order, step, made)
                if section in barren:
                    tried.alike += 1
                    continue
                schedule = Schedule(order, (step,))
                single[schedule] = yield schedule
                if single[schedule].barren and section.number != 0:
                    barren.add(section)
                tried.one += 1
    return single, barren


def _with_two(pairs: Iterable[Schedule], single: Mapping[Schedule, Made], tried: Tried) -> Plan:
    """Yield the two-switch schedules whose second switch can change the outcome.

    The run with only the first switch shows what the second thread does. The second switch has no effect if the
    thread never reaches it, or reaches it in a critical section that blocks all other threads.
    """
    barren: set[tuple[Schedule, str, int]] = set()  # the first switch, the second thread, and its section
    for schedule in pairs:
        first = schedule.without(1)
        name, number = schedule.switches[1]
        section = 0  # also if the first switch wasn't tried alone, so that nothing is known
        if first in single:
            sections = single[first].sections[name]
            is_reached = number <= len(sections)
            if not is_reached or (first, name, sections[number - 1]) in barren:
                tried.two_in_all -= 1
                continue
            section = sections[number - 1]
        made = yield schedule
        if made.barren and section != 0:
            barren.add((first, name, section))
        tried.two += 1


def _nobody_comes_in(schedule: Schedule, made: Made, barren: Container[Section]) -> bool:
    """Return whether the first of two threads is interrupted only where the second would block at once.

    The first thread then finishes as if it ran alone, so the schedule equals one without switches.
    """
    first = schedule.order[0]
    last_step = len(made.sections[first])
    steps = [(name, number) for name, number in schedule.switches if name == first and number <= last_step]
    return not made.waited and all(_section(schedule.order, step, made) in barren for step in steps)


def _section(order: str, step: Step, made: Made) -> Section:
    name, number = step
    return Section(order, name, made.sections[name][number - 1])


def before_another(sections: Sequence[int]) -> set[int]:
    """Return the critical sections that lead straight into another while a lock is held. 0 means no section.

    >>> before_another([0, 1, 1, 2, 2, 3, 0, 5, 0])
    {1, 2}
    """
    return {section for section, following in pairwise(sections) if section and following not in {0, section}}


def _orders(names: str) -> list[str]:
    """Return the rotations of the thread names, so that each thread starts once. Other orders aren't tried.

    >>> _orders("ABC")
    ['ABC', 'BCA', 'CAB']
    """
    return [names[place:] + names[:place] for place in range(len(names))]


def _steps(threads: Iterable[str], made: Made, *, inside: bool) -> Iterator[Step]:
    """Yield the threads' steps that are in the middle of a line if `inside`, else those that start a line."""
    for name in threads:
        lines = made.trails[name]
        for place in range(len(lines)):
            is_inside = not _starts_line(lines, place)
            if is_inside == inside:
                yield name, place + 1


def _pairs(base: Mapping[str, Made], barren: Container[Section]) -> Iterator[Schedule]:
    """Yield schedules that interrupt the first thread and then another thread, each at the start of a line."""
    # A thread's steps are taken from the run in which it went first.
    first = {order[0]: made for order, made in base.items()}
    for order, made in base.items():
        for first_switch in _steps(order[:1], made, inside=False):
            if _section(order, first_switch, made) in barren:
                continue
            for name in order[1:]:
                for second_switch in _steps(name, first[name], inside=False):
                    yield Schedule(order, (first_switch, second_switch))


def _spread(found: Sequence[T], most: int) -> list[T]:
    """Return at most `most` items, evenly spaced over the sequence.

    >>> _spread("abcdef", 3)
    ['a', 'c', 'e']
    """
    if len(found) <= most:
        return list(found)
    return [found[number * len(found) // most] for number in range(most)]


def _drawn(names: str, made: Made, bounds: Bounds) -> Iterator[Schedule]:
    """Yield schedules with a random order of threads and two or more random switches."""
    chance = random.Random(bounds.seed)  # noqa: S311  a search, no secret
    places: list[Step] = []
    for name in names:
        places += [(name, number) for number in range(1, len(made.trails[name]) + 1)]
    if not places:
        return
    for _ in range(bounds.drawn):
        order = "".join(chance.sample(names, len(names)))
        count = min(chance.randint(2, MOST_DRAWN_SWITCHES), len(places))
        yield Schedule(order, tuple(sorted(chance.sample(places, count))))
