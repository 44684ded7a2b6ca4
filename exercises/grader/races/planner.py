"""Chooses the thread schedules to try: first no switch, then one, then two, and then random ones.

Simple schedules come first, so the first race that is found is also the easiest to read. Each stage learns from
the runs before it: the runs without a switch show which steps each thread takes, and so where it can be
interrupted.

Most of the work is saved by one observation. Suppose a thread is interrupted while it holds a lock, and all
other threads block straight away. That switch was *futile*, and so is any other in the same critical section.

The other threads often take a few steps before they block, for example to check an argument. Those steps might
touch shared data, so each line of that critical section is still tried. But one line can have hundreds of
steps, as with `asdict(job)`, and each run repeats them all. To try every step would square the line's cost, so
a long line gets only a sample, until some switch in its section lets another thread get through.

A *step* is a point at which a thread can be interrupted. `search.py` iterates over `Planner.outcomes`.
"""

import random
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple, TypeVar

from exercises.grader.races.play import Outcome
from exercises.grader.races.schedules import NO_SECTION, Bounds, Schedule, ScheduleCounts, Step

MAX_RANDOM_SWITCHES = 4
SAMPLED_SWITCHES_PER_LINE = 6  # switches, besides the line's last
Item = TypeVar("Item")


class CriticalSection(NamedTuple):
    """A stretch of one thread's steps during which it holds a lock.

    `number` is the section's number in the run that used the schedule `seen_in`.
    """

    seen_in: Schedule
    thread: str
    number: int


class Planner:
    """Chooses and runs the thread schedules of one race test.

    The counts in `self.tried` include a schedule once the caller asks for the outcome after it.

    Args:
        threads: The threads' names, one letter each.
        bounds: How many schedules to try.
        run: Runs the race test under a schedule. For at most one switch, it must record all steps.
    """

    def __init__(self, threads: str, bounds: Bounds, run: Callable[[Schedule], Outcome]) -> None:
        self._threads = threads
        self._bounds = bounds
        self._run = run
        self.tried = ScheduleCounts()
        self._earlier_runs: dict[Schedule, Outcome] = {}  # those with at most one switch
        self._futile_sections: set[CriticalSection] = set()
        self._open_sections: set[CriticalSection] = set()  # sections that don't block the other threads
        # Each thread starts once: "ABC", "BCA", "CAB". Only random schedules have other orders.
        self._serial_schedules = [Schedule(threads[first:] + threads[:first]) for first in range(len(threads))]

    def outcomes(self) -> Iterator[Outcome]:
        """Run one schedule after another, and yield each outcome."""
        yield from self._try_no_switch()
        yield from self._try_one_switch(within_line=False)
        yield from self._try_one_switch(within_line=True)
        yield from self._try_two_switches()
        yield from self._try_random_switches()

    def _try_no_switch(self) -> Iterator[Outcome]:
        for serial in self._serial_schedules:
            self._earlier_runs[serial] = self._run(serial)
            yield self._earlier_runs[serial]
            self.tried.none += 1

    def _try_one_switch(self, *, within_line: bool) -> Iterator[Outcome]:
        for serial in self._serial_schedules:
            candidates = self._list_switch_candidates(serial, within_line=within_line)
            chosen = _sample_evenly(candidates, self._bounds.one)
            self.tried.left += len(candidates) - len(chosen)
            sample = self._sample_switches_per_line(serial, chosen)

            for switch in chosen:
                section = self._get_critical_section(serial, switch)
                if section in self._futile_sections:
                    self.tried.alike += 1
                    continue
                keeps_others_out = section.number != NO_SECTION and section not in self._open_sections
                if keeps_others_out and switch not in sample:
                    self.tried.left += 1
                    continue
                schedule = Schedule(serial.order, (switch,))
                outcome = self._run(schedule)
                self._earlier_runs[schedule] = outcome
                self._record_futile_section(section, outcome)
                if outcome.others_got_through:
                    self._open_sections.add(section)
                yield outcome
                self.tried.one += 1

    def _sample_switches_per_line(self, serial: Schedule, switches: list[Step]) -> set[Step]:
        """Return a sample of `switches`, with a few for each source line in each critical section.

        The sample includes each line's first and last switch.
        """
        step_lines = self._earlier_runs[serial].step_lines
        by_line = defaultdict(list)
        for switch in switches:
            line = step_lines[switch.thread][switch.number - 1]
            by_line[self._get_critical_section(serial, switch), line].append(switch)

        sample: set[Step] = set()
        for *earlier, last in by_line.values():
            sample.update(_sample_evenly(earlier, SAMPLED_SWITCHES_PER_LINE), [last])
        return sample

    def _list_switch_candidates(self, serial: Schedule, *, within_line: bool) -> list[Step]:
        """Return the steps at which a single thread switch is worth trying, based on a run without switches."""
        outcome = self._earlier_runs[serial]
        switches = []
        for thread in serial.order[:-1]:  # the last thread has nobody left to switch to
            steps = _list_thread_steps(outcome, thread, within_line=within_line)
            if self._bounds.nested:
                outer = find_outer_lock_sections(outcome.sections[thread])
                steps = [step for step in steps if self._get_critical_section(serial, step).number in outer]
            switches += steps
        return switches

    def _try_two_switches(self) -> Iterator[Outcome]:
        candidates = list(self._list_two_switch_schedules())
        self.tried.two_in_all = len(candidates)
        for schedule in _sample_evenly(candidates, self._bounds.two):
            if self._is_second_switch_pointless(schedule):
                self.tried.two_in_all -= 1
                continue
            outcome = self._run(schedule)
            first_only = schedule.without(index=1)
            second = schedule.switches[1]
            if first_only in self._earlier_runs and self._is_step_reached(first_only, second):
                self._record_futile_section(self._get_critical_section(first_only, second), outcome)
            yield outcome
            self.tried.two += 1

    def _list_two_switch_schedules(self) -> Iterator[Schedule]:
        """Yield schedules that interrupt the first thread and then another, each at the start of a line."""
        # A thread's steps are taken from the run in which it went first.
        line_starts = {}
        for serial in self._serial_schedules:
            starter = serial.order[0]
            line_starts[starter] = _list_thread_steps(self._earlier_runs[serial], starter, within_line=False)

        for serial in self._serial_schedules:
            starter, *others = list(serial.order)
            for first in line_starts[starter]:
                if self._get_critical_section(serial, first) in self._futile_sections:
                    continue
                for other in others:
                    for second in line_starts[other]:
                        yield Schedule(serial.order, (first, second))

    def _is_second_switch_pointless(self, schedule: Schedule) -> bool:
        """Return whether a schedule's second thread switch is known to have no effect.

        That is judged from the earlier run that had only the first switch.
        """
        first_only = schedule.without(index=1)
        second = schedule.switches[1]
        if first_only not in self._earlier_runs:
            return False
        if not self._is_step_reached(first_only, second):
            return True
        return self._get_critical_section(first_only, second) in self._futile_sections

    def _try_random_switches(self) -> Iterator[Outcome]:
        step_lines = self._earlier_runs[Schedule(self._threads)].step_lines
        steps = []
        for thread in self._threads:
            steps += [Step(thread, index + 1) for index in range(len(step_lines[thread]))]
        if not steps:
            return

        rng = random.Random(self._bounds.seed)  # noqa: S311  a search, no secret
        for _ in range(self._bounds.drawn):
            order = "".join(rng.sample(self._threads, len(self._threads)))
            count = min(rng.randint(2, MAX_RANDOM_SWITCHES), len(steps))
            schedule = Schedule(order, tuple(sorted(rng.sample(steps, count))))
            if not self._equals_serial_run(schedule):
                yield self._run(schedule)
                self.tried.drawn += 1

    def _equals_serial_run(self, schedule: Schedule) -> bool:
        """Return whether a two-thread schedule would behave like one without switches.

        That is the case if the other thread would block immediately each time that the first thread is
        interrupted.
        """
        starter, *others = list(schedule.order)
        if len(others) != 1:
            return False
        serial = Schedule(schedule.order)
        if self._earlier_runs[serial].any_has_waited:
            return False
        switches = [
            step for step in schedule.switches if step.thread == starter and self._is_step_reached(serial, step)
        ]
        return all(self._get_critical_section(serial, step) in self._futile_sections for step in switches)

    def _is_step_reached(self, seen_in: Schedule, step: Step) -> bool:
        return step.number <= len(self._earlier_runs[seen_in].sections[step.thread])

    def _get_critical_section(self, seen_in: Schedule, step: Step) -> CriticalSection:
        """Return the critical section that a step was in during an earlier run."""
        sections = self._earlier_runs[seen_in].sections[step.thread]
        return CriticalSection(seen_in, step.thread, sections[step.number - 1])

    def _record_futile_section(self, section: CriticalSection, outcome: Outcome) -> None:
        """Remember a critical section in which a thread switch only made all other threads block."""
        if outcome.last_switch_was_futile and section.number != NO_SECTION:
            self._futile_sections.add(section)


def find_outer_lock_sections(sections: Sequence[int]) -> set[int]:
    """Return the critical sections that are directly followed by another one, as with nested locks.

    `sections` has the section number of each step.

    A deadlock of two locks needs a switch in one of them, between taking one lock and the other.

    >>> find_outer_lock_sections([0, 1, 1, 2, 2, 3, 0, 5, 0])
    {1, 2}
    """
    return {
        section
        for section, following in pairwise(sections)
        if section != NO_SECTION and following not in {NO_SECTION, section}
    }


def _list_thread_steps(outcome: Outcome, thread: str, *, within_line: bool) -> list[Step]:
    """Return a thread's steps that start a source line, or with `within_line`, all its other steps."""
    steps = []
    previous_line = None
    for number, line in enumerate(outcome.step_lines[thread], start=1):
        is_within_line = line == previous_line
        if is_within_line == within_line:
            steps.append(Step(thread, number))
        previous_line = line
    return steps


def _sample_evenly(items: Sequence[Item], limit: int) -> list[Item]:
    """Return at most `limit` evenly spaced items.

    >>> _sample_evenly("abcdef", 3)
    ['a', 'c', 'e']
    """
    if len(items) <= limit:
        return list(items)
    return [items[number * len(items) // limit] for number in range(limit)]
