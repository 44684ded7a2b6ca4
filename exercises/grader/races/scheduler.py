"""Runs several real threads so that only one of them executes at a time.

That thread "has the turn". The others sleep on their own `wakeup` lock. The thread with the turn also does the
scheduler's work, so the state here needs no lock. It passes the turn on in three cases:

    `interrupt`  it could continue, but `scheduled_run.py` has decided on a thread switch
    `wait`       it needs a lock that is taken, or it sleeps; see `patched_locks.py`
    `_finish`    its function has ended

A run can also end early, for example in a deadlock. Then `Scheduler.failure` is set, and each thread raises
`Abort` on its next turn, until all have unwound.

The threads call the learner's code, the *answer*, to look for races. Its locks and clocks are patched, so that
they call `Thread.wait` and never really block. They find the calling thread in the global `CONTROL`. No real
time passes in a wait: the scheduler adds to `CONTROL.skipped_seconds` instead.

A *switch point* is an instruction of the answer that touches shared data, and reaching one is a *step*.
`Condition.wait` sleeps on a lock of its own, which has `is_condition_waiter` set.
"""

from collections.abc import Callable, Container, Mapping
from sys import _getframe  # bound now: an answer may patch modules

from exercises.grader.races.events import Event, EventKind, Wait
from exercises.grader.races.patched_locks import CONTROL, NO_LIMIT, Lock
from exercises.grader.races.schedules import NO_SECTION
from exercises.grader.races.threads import allocate_lock, get_ident, start_new_thread

OWN_THREADS = "your code starts its own threads, which the race finder can't control"


class Abort(BaseException):
    """Raised in a thread to unwind it after the run has been stopped."""


class Undecided(Exception):  # noqa: N818  a verdict, not a fault
    """The run can't be judged, because a thread seems to loop forever or is outside the scheduler's control."""

    def __init__(self, why: str, *, is_endless_loop: bool = False) -> None:
        super().__init__(why)
        self.is_endless_loop = is_endless_loop


class Deadlock(Exception):  # noqa: N818  a verdict, not a fault
    """All unfinished threads are blocked."""

    def __init__(self, waits: list[Wait]) -> None:
        super().__init__("no thread can continue")
        self.waits = waits


class Thread:
    """The scheduler's record of one thread. The patched locks use it as their `ScheduledThread`."""

    def __init__(self, scheduler: "Scheduler", name: str, body: Callable[[], None]) -> None:
        self._scheduler = scheduler
        self.name = name
        self.body = body
        self.wakeup = allocate_lock()  # released to give this thread the turn
        self.wakeup.acquire()
        self.is_done = False
        self.is_muted = False  # `play.py` sets it while the thread's steps are to be ignored
        self.was_refused = False  # a lock sets it when an acquire without waiting fails

        # Where it is in the answer's code. `ScheduledRun` also moves `line` on between steps.
        self.line = 0
        self.step_lines: list[int] = []  # the line of each switch point that it has reached
        self.step_sections: list[int] = []  # the critical section that each of those was in

        self._locks_held = 0
        self._lock_operations = 0  # acquires and releases so far

        # Its current or latest wait.
        self.is_blocked = False
        self.waits_for: Lock | None = None  # None in a sleep
        self.wakes_at: float | None = None  # on the clock `CONTROL.skipped_seconds`; None without a timeout
        self.has_timed_out = False

    def record_step(self, line: int) -> int:
        """Record that this thread has reached a switch point, and return the step's number, from 1."""
        self.line = line
        self.step_lines.append(line)
        # Each acquire and each release begins a new section, so their count serves as its number.
        self.step_sections.append(self._lock_operations if self._locks_held > 0 else NO_SECTION)
        return len(self.step_lines)

    def wait(self, lock: Lock | None, seconds: float) -> bool:
        """Let other threads run until the lock is released or `seconds` pass. Return False on a timeout."""
        return self._scheduler.wait(self, lock, seconds)

    def on_acquired(self, lock: Lock) -> None:
        """Record that this thread has acquired a lock."""
        self._locks_held += 1
        self._lock_operations += 1
        if not lock.is_condition_waiter:
            self._scheduler.record_event(Event(EventKind.ACQUIRES, self.name, line=lock.taken_in_line))

    def on_released(self, lock: Lock) -> None:
        """Record that this thread has released a lock, and let the threads that wait for it try again."""
        self._locks_held -= 1
        self._lock_operations += 1
        for other in self._scheduler.threads:
            if other.waits_for is lock:
                other.is_blocked = False
        if not lock.is_condition_waiter:
            self._scheduler.record_event(Event(EventKind.RELEASES, self.name))

    def yield_to_next_thread(self) -> None:
        """Let the next runnable thread run, if there is one."""
        self.line = self.current_line()
        self._scheduler.interrupt(self)

    def current_line(self) -> int:
        """Return the line of the answer's code that the calling thread is executing, or 0 if there is none."""
        frame = _getframe(1)
        while frame.f_code.co_filename not in self._scheduler.answer_paths:
            if frame.f_back is None:
                return 0
            frame = frame.f_back
        return frame.f_lineno

    def build_wait_record(self) -> Wait:
        """Return what this blocked thread waits for."""
        wait: Wait = {"thread": self.name, "line": self.line, "holder": "", "since": 0, "for": "time"}
        if self.waits_for is not None:
            wait["for"] = "a notify" if self.waits_for.is_condition_waiter else "a lock"
            wait["holder"] = self.waits_for.holder
            wait["since"] = self.waits_for.taken_in_line
        return wait


class Scheduler:
    """Runs the threads of one race test one at a time, and switches between them.

    Args:
        bodies: Each thread's function, by name, in the order in which the threads get the turn.
        answer_paths: The files of the code under test. Only their line numbers are reported.
        on_event: Called with each event until the run fails; None if nobody needs the events.
    """

    def __init__(
        self,
        bodies: Mapping[str, Callable[[], None]],
        answer_paths: Container[str],
        on_event: Callable[[Event], None] | None = None,
    ) -> None:
        self.threads = [Thread(self, name, body) for name, body in bodies.items()]
        self.answer_paths = answer_paths
        self.on_event = on_event
        self.active = self.threads[0]  # the thread that has the turn
        self.failure: Deadlock | Undecided | None = None
        self.any_has_waited = False
        self._all_done = allocate_lock()  # the last thread to finish releases it
        self._all_done.acquire()

    def start(self) -> None:
        """Start all threads, and let the first one run."""
        for thread in self.threads:
            start_new_thread(self.run_thread, (thread,))
        self.active.wakeup.release()

    def join(self, seconds: float) -> bool:
        """Wait up to `seconds` for all threads to finish, and return whether they have."""
        return self._all_done.acquire(timeout=seconds)

    def run_thread(self, thread: Thread) -> None:
        """Wait until a thread is first scheduled, run its function, and then wake the next thread."""
        thread.wakeup.acquire()
        CONTROL.threads[get_ident()] = thread
        try:
            if self.failure is None:
                thread.body()
        except Abort:
            pass
        finally:
            del CONTROL.threads[get_ident()]
            self._finish(thread)

    def interrupt(self, thread: Thread) -> None:
        """Switch to the next runnable thread. If there is none, the current thread continues."""
        other = self.find_next_runnable(thread)
        if other is None or other is thread:
            return
        # The last step is the one that the thread is about to take, so compare with the step before it.
        is_within_line = len(thread.step_lines) > 1 and thread.step_lines[-2] == thread.line
        self.record_event(
            Event(EventKind.IS_INTERRUPTED, thread.name, line=thread.line, is_within_line=is_within_line)
        )
        self._switch_to_thread(thread, other)

    def wait(self, thread: Thread, lock: Lock | None, seconds: float) -> bool:
        """Block a thread, and run the others until the lock is released or `seconds` pass.

        Return False on a timeout.
        """
        if self.failure is not None:
            raise Abort
        self.any_has_waited = True
        thread.line = thread.current_line()
        thread.is_blocked = True
        thread.waits_for = lock
        thread.wakes_at = None if seconds == NO_LIMIT else CONTROL.skipped_seconds + seconds
        thread.has_timed_out = False
        self.record_event(Event(EventKind.WAITS, thread.name, wait=thread.build_wait_record()))

        other = self.find_next_runnable(thread) or self._skip_to_next_timeout()
        if other is None:
            self.fail(self._build_all_blocked_error())
            raise Abort
        if other is not thread:
            self._switch_to_thread(thread, other)
        return not thread.has_timed_out

    def _finish(self, thread: Thread) -> None:
        """Mark a thread as done, and wake the next thread or end the run."""
        thread.is_done = True
        thread.is_blocked = False
        unfinished = [other for other in self.threads if not other.is_done]
        if not unfinished:
            self._all_done.release()
            return

        other = self.find_next_runnable(thread) or self._skip_to_next_timeout()
        if other is None:
            self.fail(self._build_all_blocked_error())
            other = unfinished[0]  # it wakes only to raise `Abort`
            other.is_blocked = False
        self.record_event(Event(EventKind.RESUMES, other.name))
        self.active = other
        other.wakeup.release()

    def _switch_to_thread(self, thread: Thread, other: Thread) -> None:
        """Wake `other`, and block `thread` until it's scheduled again."""
        self.active = other
        other.wakeup.release()
        thread.wakeup.acquire()
        if self.failure is not None:
            raise Abort

    def find_next_runnable(self, thread: Thread) -> Thread | None:
        """Return the next runnable thread in round-robin order, or None.

        `thread` itself is considered last.
        """
        after = self.threads.index(thread) + 1
        for other in self.threads[after:] + self.threads[:after]:
            if not other.is_done and not other.is_blocked:
                return other
        return None

    def _skip_to_next_timeout(self) -> Thread | None:
        """Advance the clock to the earliest timeout, and return the thread that wakes up.

        Return None if no blocked thread has a timeout.
        """
        timeouts = {
            thread: thread.wakes_at
            for thread in self.threads
            if thread.is_blocked and thread.wakes_at is not None
        }
        if not timeouts:
            return None
        first = min(timeouts, key=lambda thread: timeouts[thread])
        CONTROL.skipped_seconds = max(CONTROL.skipped_seconds, timeouts[first])
        first.is_blocked = False
        first.has_timed_out = True
        return first

    def _build_all_blocked_error(self) -> Deadlock | Undecided:
        if CONTROL.own_threads_started:  # one of those might still release a lock
            return Undecided(OWN_THREADS)
        return Deadlock([thread.build_wait_record() for thread in self.threads if thread.is_blocked])

    def fail(self, failure: Deadlock | Undecided) -> None:
        """Record why the run ends early, unless it has failed already."""
        if self.failure is None:
            self.failure = failure

    def record_event(self, event: Event) -> None:
        """Pass an event to `on_event`, unless the run has already failed."""
        if self.on_event is not None and self.failure is None:
            self.on_event(event)


def run_single_threaded(name: str, body: Callable[[], None], answer_paths: Container[str]) -> None:
    """Call `body` in this thread, under a scheduler of its own, so that an endless wait raises `Deadlock`."""
    scheduler = Scheduler({name: body}, answer_paths)
    scheduler.active.wakeup.release()
    scheduler.run_thread(scheduler.active)
    if scheduler.failure is not None:
        raise scheduler.failure
