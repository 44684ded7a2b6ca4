"""Runs one race test under one thread schedule, and collects what each call returned.

A run has three phases: the shared object is created and the setup calls (`BEFORE`) are made; the threads make
their calls concurrently; the final calls (`AFTER`) look at what is left. For example:

    {"before": [{"method": "submit", "args": ["mail"]}],
     "A": [{"method": "poll", "args": ["A"]}],
     "B": [{"method": "poll", "args": ["B"]}]}

`search.py` calls `RaceRunner.run` once for each schedule. The grader decides whether the results are right.
"""

import io
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from exercises.grader.races.events import Event, EventKind
from exercises.grader.races.patched_locks import CONTROL, LOCKS
from exercises.grader.races.points import Points
from exercises.grader.races.scheduled_run import ScheduledRun
from exercises.grader.races.scheduler import OWN_THREADS, Abort, Deadlock, Undecided, run_single_threaded
from exercises.grader.races.schedules import Schedule

BEFORE = "before"
AFTER = "after"
RESTART = "(restart)"  # in place of a method's name: replace the shared object with a new one
UNFINISHED = {"kind": "unfinished"}  # the run ended before this call returned
PASSED_OVER = {"kind": "passed over"}  # skipped: an earlier call didn't give its argument
MADE_CODE = (
    "your code imports a module of your own, or compiles code from a string while it runs. The race finder "
    "sees only the code in your answer file, so put all of your code there"
)
MAX_EVENTS = 2_000
FORCED_TIMEOUTS = 3  # for each thread; a thread that retries more often gets the lock

Reply = dict[str, Any]  # JSON values for the grader; `race_test.Got.read` and `Seen.read` read them
PackedCall = Mapping[str, Any]  # a "method" and its "args", as `race_test.Call.packed` returns them


@dataclass(slots=True)
class Outcome:
    """The result of running a race test under one schedule.

    Attributes:
        schedule: The schedule, with only the switches that really happened.
        calls: For each thread, one reply per call.
        step_lines: For each thread, the line of each step.
        sections: For each thread, the number of the critical section that each step is in.
        end: Why the run stopped early; None if it finished. Its "kind" is "deadlock" or "undecided".
        last_switch_was_futile: Whether all other threads blocked straight away after the last switch.
        any_has_waited: Whether any thread had to wait.
        has_timed_wait: Whether any thread waited for a lock with a timeout.
        impatient: Whether each thread's first waits with a timeout were made to time out.
        events: What happened, line by line, if that was recorded.
        number: The schedule's position in the search, from 1.
        others_got_through: Whether another thread ran at the last switch and didn't end up blocked.
    """

    schedule: Schedule
    calls: dict[str, list[Reply]]
    step_lines: dict[str, list[int]]
    sections: dict[str, list[int]]
    end: Reply | None = None
    last_switch_was_futile: bool = False
    any_has_waited: bool = False
    has_timed_wait: bool = False
    impatient: bool = False
    events: list[Event] = field(default_factory=list)
    number: int = 0
    others_got_through: bool = False


@dataclass(slots=True)
class RaceRunner:
    """A race test with everything that is needed to run it repeatedly, under different schedules.

    Args:
        make: Creates the object that the threads share.
        calls: The calls of each thread, and of `BEFORE` and `AFTER`.
        points: Where threads may switch.
        value_reply: Converts a call's return value to a reply.
        is_immutable: Returns whether a value can never change, so that it can be converted after the run.
        error_reply: Converts a call's exception to a reply.
        make_again: Creates another object from the very same arguments, such as a store, for a `RESTART`.
    """

    make: Callable[[], Any]
    calls: Mapping[str, Sequence[PackedCall]]
    points: Points
    value_reply: Callable[[Any], Reply]
    is_immutable: Callable[[Any], bool]
    error_reply: Callable[[BaseException], Reply]
    make_again: Callable[[], Any] = object

    @property
    def threads(self) -> str:
        """The names of the concurrent threads as one string, one letter each."""
        return "".join(name for name in self.calls if name not in {BEFORE, AFTER})

    def warm_up(self, order: str) -> None:
        """Run the race test once and discard the result.

        Python 3.12 and the learner's code may do one-time setup in the first run.
        """
        self.run(Schedule(order), all_steps=True)

    def run(
        self, schedule: Schedule, *, all_steps: bool = False, watch: bool = False, impatient: bool = False
    ) -> Outcome:
        """Run the race test once under a schedule, and return the outcome.

        Args:
            schedule: The order of the threads, and where they switch.
            all_steps: Whether to record every step of each thread, not only those up to its last switch.
            watch: Whether to record all steps and events, and let the answer's prints through.
            impatient: Whether each thread's first waits with a timeout time out at once.
        """
        for lock in list(LOCKS):  # an aborted run can leave a global lock held
            lock.force_release()
        CONTROL.begin_run(forced_timeouts=dict.fromkeys(self.threads, FORCED_TIMEOUTS) if impatient else {})

        caller = _Caller(self, records_events=watch)
        concurrent = ScheduledRun(
            {thread: partial(caller.make_calls, thread) for thread in schedule.order},
            schedule.switches,
            self.points,
            all_steps=all_steps or watch,
            on_event=caller.record_event if watch else None,
        )
        with _show_or_discard_prints(shown=watch):
            end = self._run_setup_race_and_final_calls(caller, concurrent)
        has_timed_wait = CONTROL.has_timed_wait
        return Outcome(
            schedule=Schedule(schedule.order, tuple(concurrent.switches_made)),
            calls=caller.build_replies(),
            step_lines=concurrent.step_lines,
            sections=concurrent.critical_sections,
            end=end,
            last_switch_was_futile=concurrent.last_switch_was_futile,
            others_got_through=concurrent.others_got_through,
            any_has_waited=concurrent.scheduler.any_has_waited,
            has_timed_wait=has_timed_wait,
            impatient=impatient,
            events=caller.events,
        )

    def _run_setup_race_and_final_calls(self, caller: "_Caller", concurrent: ScheduledRun) -> Reply | None:
        """Make the race test's setup calls, concurrent calls and final calls.

        Return None if the run finished normally, or else a dict that says why it deadlocked or can't be judged.
        """
        end: Reply | None = None
        try:
            run_single_threaded(BEFORE, caller.set_up, self.points.paths)
            concurrent.run()
            run_single_threaded(AFTER, partial(caller.make_calls, AFTER), self.points.paths)
        except Deadlock as deadlock:
            end = {"kind": "deadlock", "waits": deadlock.waits}
        except Undecided as undecided:
            end = {"kind": "undecided", "why": str(undecided), "loop": undecided.is_endless_loop}

        # If some of the answer ran outside the scheduler's control, even a deadlock proves nothing.
        if CONTROL.own_threads_started:
            return {"kind": "undecided", "why": OWN_THREADS, "loop": False}
        if CONTROL.has_untraced_code:
            return {"kind": "undecided", "why": MADE_CODE, "loop": False}
        return end


class _UnconvertedValue(NamedTuple):
    """An immutable return value that is converted to a reply only after the run.

    Converting is slow while threads are traced.
    """

    value: object


class _Caller:
    """Makes the calls of one run on a new shared object, and keeps their results and the run's events."""

    def __init__(self, runner: RaceRunner, *, records_events: bool) -> None:
        self._runner = runner
        self._records_events = records_events
        self._shared: Any = None  # created by `set_up`
        self._returned: dict[tuple[str, int], object] = {}  # by thread and index, for later calls' arguments
        self._results: dict[str, list[Reply | _UnconvertedValue]] = {thread: [] for thread in runner.calls}
        self.events: list[Event] = []

    def set_up(self) -> None:
        """Create the shared object, and make the setup calls."""
        self._shared = self._runner.make()
        self.make_calls(BEFORE)

    def make_calls(self, thread: str) -> None:
        """Make all calls of one thread."""
        for index, call in enumerate(self._runner.calls.get(thread, ())):
            self.record_event(Event(EventKind.CALLS, thread, call=index))
            self._results[thread].append(self._make_call(call, thread, index))
            self.record_event(Event(EventKind.RETURNS, thread, call=index))

    def _make_call(self, call: PackedCall, thread: str, index: int) -> Reply | _UnconvertedValue:
        try:
            args = [self._resolve_argument(arg) for arg in call["args"]]
        except LookupError:
            return PASSED_OVER
        try:
            if call["method"] == RESTART:
                self._shared = self._runner.make_again()
                return _UnconvertedValue(None)
            value = getattr(self._shared, call["method"])(*args, **call.get("options", {}))
        except Abort:
            raise
        except BaseException as error:
            return _convert_without_tracing(self._runner.error_reply, error)
        self._returned[thread, index] = value
        if self._runner.is_immutable(value):
            return _UnconvertedValue(value)
        return _convert_without_tracing(self._runner.value_reply, value)

    def _resolve_argument(self, arg: object) -> object:
        """Return a call's argument, replacing a reference to an earlier call's result with its value.

        Such a reference is a packed `race_test.Take`.

        Raises:
            LookupError: The earlier call's result has no such field.
        """
        if not isinstance(arg, dict):
            return arg
        thread, index, field_name = arg["take"]
        value = getattr(self._returned.get((thread, index)), field_name, None)
        if value is None:
            raise LookupError(field_name)
        return value

    def record_event(self, event: Event) -> None:
        """Record an event, if recording is on and `MAX_EVENTS` isn't reached.

        Each instruction reports its line, so consecutive duplicates are dropped.
        """
        if not self._records_events or len(self.events) >= MAX_EVENTS:
            return
        if not self.events or self.events[-1] != event:
            self.events.append(event)

    def build_replies(self) -> dict[str, list[Reply]]:
        """Return a reply for each call of each thread, once the run is over."""
        replies = {}
        for thread, results in self._results.items():
            finished = [
                self._runner.value_reply(result.value) if isinstance(result, _UnconvertedValue) else result
                for result in results
            ]
            unfinished = [UNFINISHED] * (len(self._runner.calls[thread]) - len(results))
            replies[thread] = finished + unfinished
        return replies


def _convert_without_tracing(convert: Callable[[Any], Reply], value: object) -> Reply:
    """Return `convert(value)`, without counting the conversion as steps of the calling thread.

    Converting can run the learner's properties or `__str__`.
    """
    thread = CONTROL.current_thread()
    if thread is None:
        return convert(value)
    thread.is_muted = True
    try:
        return convert(value)
    finally:
        thread.is_muted = False


class _NullStream(io.TextIOBase):
    def write(self, text: str) -> int:
        """Discard the text and return its length."""
        return len(text)


@contextmanager
def _show_or_discard_prints(*, shown: bool) -> Iterator[None]:
    """Discard printed output during the `with` block, unless `shown` is true.

    `sys.stdout` is restored in either case, because the learner's code may replace it.
    """
    original = sys.stdout
    if not shown:
        sys.stdout = _NullStream()
    try:
        yield
    finally:
        sys.stdout = original
