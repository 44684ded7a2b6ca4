"""Runs one race test under one thread schedule: creates the shared object, runs the threads, collects results.

Each call's result is returned as plain values. The grader decides elsewhere whether the results are right.

`search.py` calls `Play.tell` once for each schedule. The story is the race test's calls, as `RaceTest.packed`
gives them. A step is a switch point that a thread has reached; see `points.py`.
"""

import io
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from exercises.grader.races.patched_primitives import CONTROL, LOCKS
from exercises.grader.races.points import Points
from exercises.grader.races.scheduler import MADE_CODE, OWN_THREADS, Abort, Deadlock, Run, Undecided
from exercises.grader.races.schedules import Schedule

BEFORE = "before"
AFTER = "after"
UNFINISHED = {"kind": "unfinished"}  # the run ended before this call returned
PASSED_OVER = {"kind": "passed over"}  # skipped: an earlier call didn't give its argument
MOST_EVENTS = 2_000
LOST_WAITS = 3  # timeouts forced on each thread; a thread that retries more often gets the lock

Reply = dict[str, Any]
Story = Mapping[str, Sequence[Mapping[str, Any]]]  # the calls by thread; BEFORE and AFTER run alone
Event = tuple[str, str, Any]  # what happened, to which thread, and a detail


class _Quiet(io.TextIOBase):
    """A stream that discards the answer's prints while schedules are being tried."""

    def write(self, text: str) -> int:
        """Discard the text and return its length."""
        return len(text)


@dataclass(slots=True)
class Outcome:
    """The result of running a race test under one schedule.

    Attributes:
        schedule: The schedule, with only the switches that really happened.
        calls: For each thread, one reply per call.
        end: Why the run stopped early (deadlock or undecided); None if it finished.
        trails: For each thread, the line number of each step.
        sections: For each thread, the number of the critical section that each step is in; 0 for none.
        barren: Whether the last switch had no effect, because every other thread blocked straight away.
        waited: Whether any thread had to wait.
        timed: Whether any thread waited for a lock with a timeout.
        impatient: Whether each thread's first waits with a timeout were made to time out.
        events: What happened, line by line, if that was recorded.
        number: The schedule's position in the search, from 1.
    """

    schedule: Schedule
    calls: dict[str, list[Reply]]
    end: Reply | None = None
    trails: dict[str, list[int]] = field(default_factory=dict)
    sections: dict[str, list[int]] = field(default_factory=dict)
    barren: bool = False
    waited: bool = False
    timed: bool = False
    impatient: bool = False
    events: list[Event] = field(default_factory=list)
    number: int = 0


@dataclass(slots=True)
class Play:
    """A race test with everything that is needed to run it repeatedly, under different schedules.

    Args:
        make: Creates the object that the threads share.
        story: The calls that each thread makes.
        points: Where threads may switch.
        value: Converts a call's return value to plain values.
        lasts: Returns whether a value is immutable, so that it can be converted after the run.
        error: Converts a call's exception to plain values.
    """

    make: Callable[[], Any]
    story: Story
    points: Points
    value: Callable[[Any], Reply]
    lasts: Callable[[Any], bool]
    error: Callable[[BaseException], Reply]

    @property
    def names(self) -> str:
        """The names of the concurrent threads as one string, one letter each."""
        return "".join(name for name in self.story if name not in {BEFORE, AFTER})

    def tell(
        self, schedule: Schedule, *, trails: bool = False, watch: bool = False, impatient: bool = False
    ) -> Outcome:
        """Run the race test once under a schedule, and return the outcome.

        Args:
            schedule: The order of the threads, and where they switch.
            trails: Whether to record every step of each thread, not only those up to its last switch.
            watch: Whether to record events line by line, and let the answer's prints through.
            impatient: Whether each thread's first waits with a timeout time out at once.
        """
        # Locks and `CONTROL` outlive a run, and an aborted run can leave a lock held.
        for lock in list(LOCKS):
            lock.open()
        CONTROL.skipped = 0.0
        CONTROL.started = 0
        CONTROL.timed = False
        CONTROL.impatient = dict.fromkeys(self.names, LOST_WAITS) if impatient else {}

        outcome = Outcome(schedule, {name: [] for name in self.story}, impatient=impatient)
        # These stay empty if a setup call blocks, since then no thread takes a step.
        outcome.trails = {name: [] for name in self.names}
        outcome.sections = {name: [] for name in self.names}
        execution = _Execution(self, outcome, trails=trails or watch, watch=watch)
        try:
            with _printing(shown=watch):
                execution.run()
        except Deadlock as dead:
            outcome.end = {"kind": "deadlock", "waits": dead.waits}
        except Undecided as undecided:
            outcome.end = {"kind": "undecided", "why": str(undecided), "loop": undecided.loop}
        # Some of the answer ran outside the scheduler's control, so even a deadlock proves nothing.
        if CONTROL.started or CONTROL.makes_code:
            why = OWN_THREADS if CONTROL.started else MADE_CODE
            outcome.end = {"kind": "undecided", "why": why, "loop": False}
        outcome.timed = CONTROL.timed

        for name, calls in self.story.items():
            replies = [self._plain(reply) for reply in outcome.calls[name]]
            unfinished = len(calls) - len(replies)
            outcome.calls[name] = replies + [UNFINISHED] * unfinished
        return outcome

    def _plain(self, reply: Reply) -> Reply:
        """Return a reply as plain values, converting an immutable result that was kept for after the run."""
        return self.value(reply["later"]) if "later" in reply else reply


@contextmanager
def _printing(*, shown: bool) -> Iterator[None]:
    before = sys.stdout
    if not shown:
        sys.stdout = _Quiet()
    try:
        yield
    finally:
        sys.stdout = before


class _Execution:
    """The state of one run of a race test: the shared object, and the results of the calls so far."""

    def __init__(self, play: Play, outcome: Outcome, *, trails: bool, watch: bool) -> None:
        self.outcome = outcome
        self._play = play
        self._trails = trails
        self._watch = watch
        self._shared: Any = None
        self._results: dict[tuple[str, int], Any] = {}  # what each call returned, by thread and index

    def run(self) -> None:
        """Make the setup calls, run the concurrent threads, then make the final calls."""
        points = self._play.points
        outcome = self.outcome
        Run({BEFORE: self._prepare}, switches=(), points=points).alone()
        bodies = {name: self._body_of(name) for name in outcome.schedule.order}
        watch = self._note if self._watch else None
        run = Run(bodies, outcome.schedule.switches, points, trails=self._trails, watch=watch)
        try:
            run.go()
        finally:  # a deadlock's report needs the steps too
            outcome.trails = {thread.name: thread.steps for thread in run.threads}
            outcome.sections = {thread.name: thread.sections for thread in run.threads}
            outcome.barren = run.barren
            outcome.waited = run.waited
            outcome.schedule = Schedule(outcome.schedule.order, tuple(run.interrupts))
        Run({AFTER: self._body_of(AFTER)}, switches=(), points=points).alone()

    def _prepare(self) -> None:
        self._shared = self._play.make()
        self._body_of(BEFORE)()

    def _body_of(self, name: str) -> Callable[[], None]:
        """Return the function that makes one thread's calls, and records their replies."""

        def act() -> None:
            for number, call in enumerate(self._play.story.get(name, ())):
                self._note("calls", name, number)
                self.outcome.calls[name].append(self._make_call(call, (name, number)))
                self._note("returns", name, number)

        return act

    def _make_call(self, call: Mapping[str, Any], place: tuple[str, int]) -> Reply:
        """Call the shared object, and return the reply. `place` is the thread's name and the call's index."""
        try:
            args = [self._resolved(arg) for arg in call["args"]]
        except LookupError:
            return PASSED_OVER
        try:
            self._results[place] = value = getattr(self._shared, call["method"])(*args)
        except Abort:
            raise
        except BaseException as error:
            return self._describe_untraced(self._play.error, error)
        # Converting a value is slow while threads are traced. An immutable one can wait for `Play._plain`.
        return {"later": value} if self._play.lasts(value) else self._describe_untraced(self._play.value, value)

    def _resolved(self, arg: Any) -> Any:
        """Return an argument's value: a plain value as it is, or the named field of an earlier call's result.

        Raises:
            LookupError: The earlier call's result has no such field.
        """
        # A dict is a `race_test.Take`, as `Call.packed` writes it.
        if not isinstance(arg, dict):
            return arg
        thread, number, name = arg["take"]
        value = getattr(self._results.get((thread, number)), name, None)
        if value is None:
            raise LookupError(name)
        return value

    @staticmethod
    def _describe_untraced(describe: Callable[[Any], Reply], value: Any) -> Reply:
        """Return `describe(value)` with tracing muted, so that the answer's code adds no steps meanwhile."""
        thread = CONTROL.current()
        if thread is None:
            return describe(value)
        thread.muted = True
        try:
            return describe(value)
        finally:
            thread.muted = False

    def _note(self, what: str, thread: str, detail: Any) -> None:
        """Record an event if this run is watched. The untraced setup and final calls are recorded too."""
        events = self.outcome.events
        event = (what, thread, detail)
        is_repeated = bool(events) and events[-1] == event
        if self._watch and len(events) < MOST_EVENTS and not is_repeated:
            events.append(event)
