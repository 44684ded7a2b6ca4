"""Runs threads once, and switches between them exactly where a schedule says.

`play.py` makes a `ScheduledRun` for each schedule. The tracer reports each instruction to it. It counts the
switch points that each thread reaches, its "steps", and asks the scheduler for a switch at the planned ones.
With `Step("A", 3)`, thread A takes two steps, and the next thread takes over just before A's third.

It also ends runs that would never end: a thread that loops, or that blocks in something that isn't patched.

    switch point      an instruction that may touch something shared; `Points` finds them
    turn              only one thread runs at a time, and `scheduler.active` is the one that has the turn
    critical section  the steps of a thread that holds a lock, up to its next acquire or release
    muted             a thread is muted while the grader converts a call's result, so that this adds no steps
    futile            a switch is futile if every other thread blocks at once, so that it changes nothing

`scheduler.interrupt` gives the turn to the next runnable thread. `scheduler.fail` records why the run ends, and
`Abort` then unwinds a thread's stack.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from time import perf_counter  # bound now: an answer may patch modules
from types import CodeType
from typing import NoReturn

from exercises.grader.races.events import Event, EventKind
from exercises.grader.races.points import Points
from exercises.grader.races.scheduler import Abort, Scheduler, Thread, Undecided
from exercises.grader.races.schedules import Step
from exercises.grader.races.tracer import TRACING, Instructions

# Both are in the tracer's units of progress, which are about one for each instruction.
PREEMPT_AFTER = 3_000  # a thread that runs this long may be spinning until another thread acts
ENDLESS_AFTER = 60_000

MIN_TRACED_STEPS = 2  # `_switch_threads` has to see whether a thread got beyond its first step
STUCK_SECONDS = 0.6  # without any progress
STUCK_CHECKS = 6  # how often the progress is checked within `STUCK_SECONDS`


@dataclass(slots=True)
class _ThreadCounters:
    """The planned switches and the progress counters of one thread during a run.

    Tracing is slow, so it can be turned off one step past the last planned switch. That step is enough to
    show whether the thread could continue there. `progress` is counted to the end.
    """

    switch_steps: set[int]
    last_traced_step: int
    is_traced: bool = True
    instruction_count: int = 0  # nothing else reveals an endless loop on a single line
    progress: int = 0
    preempt_at_progress: int = PREEMPT_AFTER


class ScheduledRun:
    """One execution of several threads under one schedule.

    It's the tracer's `TraceListener` while it runs.

    Args:
        bodies: Each thread's function, by name, in the order in which the threads get the turn.
        switches: The steps before which the next runnable thread takes over.
        points: The switch points of the code.
        all_steps: Whether to record all steps, not only those up to each thread's last switch.
        on_event: Called with each event; None if nobody needs the events.
    """

    def __init__(
        self,
        bodies: Mapping[str, Callable[[], None]],
        switches: Sequence[Step],
        points: Points,
        *,
        all_steps: bool = False,
        on_event: Callable[[Event], None] | None = None,
    ) -> None:
        traced_bodies = {name: partial(_call_traced, body) for name, body in bodies.items()}
        self.scheduler = Scheduler(traced_bodies, points.paths, on_event)
        self._points = points
        self._records_all_steps = all_steps
        self._tracking: dict[Thread, _ThreadCounters] = {}
        for thread in self.scheduler.threads:
            switch_steps = {step.number for step in switches if step.thread == thread.name}
            last_traced_step = max(MIN_TRACED_STEPS, max(switch_steps, default=0) + 1)
            self._tracking[thread] = _ThreadCounters(switch_steps, last_traced_step)

        self.switches_made: list[Step] = []  # the planned switches that really happened
        self.last_switch_was_futile = False  # whether all other threads blocked straight away
        self.others_got_through = False  # whether another thread ran and didn't end up blocked

    @property
    def step_lines(self) -> dict[str, list[int]]:
        """For each thread, the line of each recorded step."""
        return {thread.name: thread.step_lines for thread in self._tracking}

    @property
    def critical_sections(self) -> dict[str, list[int]]:
        """For each thread, the number of the critical section that each recorded step is in."""
        return {thread.name: thread.step_sections for thread in self._tracking}

    def run(self) -> None:
        """Run all threads to their end.

        Raises:
            Deadlock: All unfinished threads are blocked.
            Undecided: The scheduler can't tell whether the threads would finish.
        """
        TRACING.begin(self)
        self.scheduler.start()
        if not self._join_unless_stuck():
            stuck = self.scheduler.active
            why = (
                f"thread {stuck.name} is blocked near line {stuck.line}, in a call that the race finder can't "
                "observe"
            )
            self.scheduler.fail(Undecided(why))
        TRACING.end()
        if self.scheduler.failure is not None:
            raise self.scheduler.failure

    def _join_unless_stuck(self) -> bool:
        """Wait for all threads to finish. Return False once none has made progress for `STUCK_SECONDS`."""
        interval = STUCK_SECONDS / STUCK_CHECKS
        last_progress = -1
        last_check = perf_counter()
        idle_checks = 0
        while idle_checks < STUCK_CHECKS:
            if self.scheduler.join(interval):
                return True
            progress = sum(tracking.progress for tracking in self._tracking.values())
            now = perf_counter()
            # A late wake-up means that the machine is busy, so the running thread may be starved, not stuck.
            is_late = now - last_check > 2 * interval
            if progress != last_progress:
                idle_checks = 0
            elif not is_late:
                idle_checks += 1
            last_progress = progress
            last_check = now
        return False

    # The tracer calls the next four, in the thread that has the turn.

    @property
    def wants_instructions(self) -> bool:
        """Whether the tracer should keep reporting each instruction of the running thread."""
        return self._tracking[self.scheduler.active].is_traced

    def find_instructions(self, code: CodeType) -> Instructions | None:
        """Return a code object's switch points and line numbers.

        Return None if the code isn't traced, or the running thread's steps are being ignored.
        """
        return None if self.scheduler.active.is_muted else self._points.of(code)

    def on_instruction(self, instructions: Instructions, index: int) -> None:
        """Count the instruction that the running thread is about to execute, and switch if that is planned."""
        thread = self.scheduler.active
        tracking = self._tracking[thread]
        line = instructions.lines[index]
        tracking.instruction_count += 1
        if tracking.instruction_count > ENDLESS_AFTER:
            self._abort_endless_loop(line or thread.line)
        if instructions.is_switch_point[index]:
            self._handle_switch_point(thread, line or thread.line)
        # Show neither the standard library's code (line 0) nor a function's `def` (index 0) in the trace.
        if self.scheduler.on_event is not None and line != 0 and index != 0:
            self.scheduler.record_event(Event(EventKind.RUNS_LINE, thread.name, line=line))

    def on_progress(self, amount: int, line: int) -> None:
        """Add to the running thread's progress, and preempt or abort a thread that runs too long."""
        thread = self.scheduler.active
        tracking = self._tracking[thread]
        thread.line = line or thread.line
        tracking.progress += amount
        if tracking.progress >= tracking.preempt_at_progress:
            if tracking.progress >= ENDLESS_AFTER:
                self._abort_endless_loop(line)
            tracking.preempt_at_progress += PREEMPT_AFTER
            self.scheduler.interrupt(thread)
        if self.scheduler.failure is not None:
            raise Abort

    def _handle_switch_point(self, thread: Thread, line: int) -> None:
        """Record that a thread has reached a switch point, and switch threads if the schedule says so."""
        tracking = self._tracking[thread]
        number = thread.record_step(line)
        if number in tracking.switch_steps:
            self._switch_threads(thread)
        tracking.is_traced = self._records_all_steps or number < tracking.last_traced_step

    def _switch_threads(self, thread: Thread) -> None:
        """Make a planned thread switch, and record how far the other threads got."""
        if self.scheduler.find_next_runnable(thread) is thread:  # no other thread can run
            return
        self.switches_made.append(Step(thread.name, len(thread.step_lines)))
        others = [other for other in self.scheduler.threads if other is not thread and not other.is_done]
        # At least 1: a thread that hasn't started yet takes a first step before it can block.
        steps_before = {other: max(1, len(other.step_lines)) for other in others}
        self.scheduler.interrupt(thread)  # returns when this thread has the turn again
        self.others_got_through = not all(other.is_blocked for other in others)
        self.last_switch_was_futile = all(
            other.is_blocked and len(other.step_lines) <= steps_before[other] for other in others
        )

    def _abort_endless_loop(self, line: int) -> NoReturn:
        why = f"thread {self.scheduler.active.name} keeps running near line {line}. Is there an infinite loop?"
        self.scheduler.fail(Undecided(why, is_endless_loop=True))
        raise Abort


def _call_traced(body: Callable[[], None]) -> None:
    TRACING.enter_thread()
    try:
        body()
    finally:
        TRACING.leave_thread()
