"""Runs several threads one at a time, and switches between them where a schedule says.

The running thread "has the turn". It also does the scheduler's work, including turning tracing on and off,
while the thread that started the run sleeps.

`play.py` makes a `Run` for each schedule. Three parties call into it, always from the thread that has the turn:

    the tracer      before instructions: `knows`, `arrives` and `goes_on`; see `tracer.Traced`
    patched locks   through `Thread`, to take, free or wait for a lock; see `patched_primitives.Waiting`
    the run itself  when a thread's function ends: `_finish`

A thread is runnable, `blocked` or `done`. All but one sleep on their `wakeup` lock, so the state here needs
no lock. Once `Run.failed` is set, each thread raises `Abort` on its next turn, until all have unwound.
"""

from _thread import allocate_lock, get_ident, start_new_thread
from collections.abc import Callable, Mapping, Sequence
from sys import _getframe  # bound now: an answer may patch modules
from time import perf_counter
from types import CodeType, FrameType
from typing import Any

from exercises.grader.races.patched_primitives import CONTROL, NO_LIMIT, Lock
from exercises.grader.races.points import Points
from exercises.grader.races.tracer import TRACING

PREEMPT_AFTER = 3_000  # progress before a thread is preempted: its loop may be waiting for another thread
ENDLESS_AFTER = 60_000  # progress after which a thread counts as an endless loop
FIRST_STEPS = 2  # always recorded: `_switch` has to see whether a thread got beyond its first step
STUCK_SECONDS = 0.6  # without a step; only a wait that no patched primitive sees takes so long
LOOKS = 6  # how often progress is checked within `STUCK_SECONDS`
MADE_CODE = "your code makes code out of a text while it runs, and the checker cannot see inside it"
OWN_THREADS = "your code starts threads of its own, which the checker does not steer"
Step = tuple[str, int]  # a thread's name, and the number of one of its steps, from 1


class Abort(BaseException):
    """Raised in a thread to unwind it after the run has been stopped."""


class Undecided(Exception):  # noqa: N818  a verdict, not a fault
    """The run gives no verdict: it hit a step limit, or a thread is outside the scheduler's control.

    `loop` is True for the step limit. Another schedule may not loop, so the search can continue.
    """

    def __init__(self, why: str, *, loop: bool = False) -> None:
        super().__init__(why)
        self.loop = loop


class Deadlock(Exception):  # noqa: N818  a verdict, not a fault
    """All unfinished threads are blocked. `waits` gives each thread's line, and who holds the lock it needs."""

    def __init__(self, waits: list[dict[str, Any]]) -> None:
        super().__init__("nobody can go on")
        self.waits = waits


class Thread:
    """The scheduler's record of one thread. `steps` lists the line of each switch point that it has reached.

    Steps are recorded while `is_traced`: up to one step past the last planned switch, which shows whether the
    thread could continue there. `progress` is counted to the end, to detect endless loops.
    """

    def __init__(self, run: "Run", name: str, body: Callable[[], None]) -> None:
        self.run = run
        self.name = name
        self.body = body
        self.wakeup = allocate_lock()  # the thread sleeps on this until it gets the turn
        self.wakeup.acquire()
        self.done = False

        self.line = 0
        self.steps: list[int] = []
        self.sections: list[int] = []  # for each step, in which locked section it is; 0 for none
        self.section = 0  # goes up with each acquire and each release
        self.locks_held = 0
        self.plan: list[int] = []  # the steps at which it's still to be interrupted, the next one last
        self.traced_steps = FIRST_STEPS  # how many steps are recorded even without `trails`
        self.is_traced = True
        self.muted = False  # True while the kit converts a result, which must add no steps

        self.progress = 0
        self.preempt_at = PREEMPT_AFTER
        self.ticks = 0  # instructions traced; nothing else reveals an endless loop on a single line

        self.blocked = False
        self.waits_for: Lock | None = None  # None while it only sleeps
        self.wakes_at: float | None = None  # its timeout, on the clock `CONTROL.skipped`
        self.timed_out = False
        self.was_refused = False  # whether it has asked for a lock without waiting, and not got it

    def wait(self, lock: Lock | None, seconds: float) -> bool:
        """Let other threads run until the lock is released or `seconds` pass. Return False on a timeout."""
        return self.run.wait(self, lock, seconds)

    def took(self, lock: Lock) -> None:
        """Record that this thread has acquired a lock."""
        self.locks_held += 1
        self.section += 1
        if not lock.wakes:
            self.run.tell("takes", self, lock.since)

    def freed(self, lock: Lock) -> None:
        """Record that this thread has released a lock, and unblock the threads that wait for it."""
        self.locks_held -= 1
        self.section += 1
        self.run.freed(lock)
        if not lock.wakes:
            self.run.tell("frees", self, 0)

    def give_way(self) -> None:
        """Let the next runnable thread run, if there is one."""
        self.line = self.here()
        self.run.interrupt(self)

    def here(self) -> int:
        """Return the line of the answer's code that the calling thread is executing, or 0 if there is none."""
        frame: FrameType | None = _getframe(1)
        while frame is not None and frame.f_code.co_filename not in self.run.paths:
            frame = frame.f_back
        return frame.f_lineno if frame is not None else 0


class Run:
    """One execution of several threads under one schedule, with only one thread running at a time.

    Args:
        bodies: Each thread's function, by name, in the order in which the threads get the turn.
        switches: The steps before which the next runnable thread takes over.
        points: The switch points of the code.
        trails: Whether to record all steps, not only those up to the last switch.
        watch: An observer, called with (kind of event, thread name, detail).
    """

    def __init__(
        self,
        bodies: Mapping[str, Callable[[], None]],
        switches: Sequence[Step],
        points: Points,
        *,
        trails: bool = False,
        watch: Callable[[str, str, Any], None] | None = None,
    ) -> None:
        self.threads = [Thread(self, name, body) for name, body in bodies.items()]
        for thread in self.threads:
            thread.plan = sorted((step for name, step in switches if name == thread.name), reverse=True)
            thread.traced_steps = max((FIRST_STEPS, *(step + 1 for step in thread.plan)))
        self.interrupts: list[Step] = []  # the planned switches that really happened
        self.barren = False  # whether every other thread blocked straight away after the last of them
        self.waited = False  # whether any thread has blocked
        self.failed: Exception | None = None  # why the run stopped early
        self.paths = points.paths
        self._points = points
        self._trails = trails
        self._watch = watch
        self._over = allocate_lock()  # the last thread to finish releases it
        self._over.acquire()
        self._active = self.threads[0]  # the thread that has the turn

    def go(self) -> None:
        """Run all threads to their end.

        Raises:
            Deadlock: All unfinished threads are blocked.
            Undecided: The scheduler can't tell whether the threads would finish.
        """
        TRACING.begin(self)
        for thread in self.threads:
            start_new_thread(self._run_thread, (thread,))
        self.threads[0].wakeup.release()
        self._await_end()
        TRACING.end()
        if self.failed is not None:
            raise self.failed

    def alone(self) -> None:
        """Run the single thread's function in the calling thread, untraced but with deadlock detection."""
        thread = self.threads[0]
        CONTROL.threads[get_ident()] = thread
        try:
            thread.body()
        except Abort:
            pass
        finally:
            del CONTROL.threads[get_ident()]
        if self.failed is not None:
            raise self.failed

    def _await_end(self) -> None:
        """Sleep until the run is over, or until no thread has made progress for `STUCK_SECONDS`."""
        interval = STUCK_SECONDS / LOOKS
        last_progress = -1
        last_look = perf_counter()
        idle_looks = 0
        while not self._over.acquire(timeout=interval):
            progress = sum(thread.progress for thread in self.threads)
            now = perf_counter()
            # A late wake-up means that the machine is busy, so the running thread may be starved, not stuck.
            is_late = now - last_look > 2 * interval
            if progress != last_progress:
                idle_looks = 0
            elif not is_late:
                idle_looks += 1
            last_progress = progress
            last_look = now

            if idle_looks >= LOOKS:
                stuck = self._active
                why = f"thread {stuck.name} waits, near line {stuck.line}, in something that no checker sees"
                self.failed = self.failed or Undecided(why)
                return

    def _run_thread(self, thread: Thread) -> None:
        """Wait for the thread's first turn, run its function with tracing, then pass the turn on."""
        thread.wakeup.acquire()
        CONTROL.threads[get_ident()] = thread
        try:
            if self.failed is None:
                TRACING.enter()
                try:
                    thread.body()
                finally:
                    TRACING.leave()
        except Abort:
            pass
        finally:
            del CONTROL.threads[get_ident()]
            self._finish(thread)

    @property
    def is_traced(self) -> bool:
        """Whether the running thread's instructions still need to be traced."""
        return self._active.is_traced

    def knows(self, code: CodeType) -> tuple[bytes, list[int]] | None:
        """Return a code object's switch points and lines; None if it isn't traced, or tracing is muted."""
        return None if self._active.muted else self._points.of(code)

    def arrives(self, counts: int, line: int, place: int) -> bool:
        """Handle the running thread reaching an instruction. Return whether to keep tracing it."""
        thread = self._active
        thread.ticks += 1
        if thread.ticks > ENDLESS_AFTER:
            raise self._stop_as_endless(line or thread.line)
        if counts:  # it's a switch point
            self._step(thread, line or thread.line)
        # Show neither the standard library's code (line 0) nor a function's `def` (place 0) in the trace.
        if self._watch is not None and line and place and self.failed is None:
            self._watch("line", self._active.name, line)
        return self._active.is_traced

    def goes_on(self, weight: int, line: int) -> None:
        """Add `weight` to the running thread's progress, and preempt or abort a thread that runs too long.

        Such a thread may be spinning until another thread acts.
        """
        thread = self._active
        thread.line = line or thread.line
        thread.progress += weight
        if thread.progress >= thread.preempt_at:
            if thread.progress >= ENDLESS_AFTER:
                raise self._stop_as_endless(line)
            thread.preempt_at += PREEMPT_AFTER
            self.interrupt(thread)
        if self.failed is not None:
            raise Abort

    def _stop_as_endless(self, line: int) -> Abort:
        why = f"thread {self._active.name} goes on and on near line {line}: does a loop never end?"
        return self._stop(Undecided(why, loop=True))

    def _step(self, thread: Thread, line: int) -> None:
        """Record that a thread has reached a switch point, and switch threads if the schedule says so."""
        thread.line = line
        thread.steps.append(line)
        thread.sections.append(thread.section if thread.locks_held > 0 else 0)
        if thread.plan and len(thread.steps) == thread.plan[-1]:
            thread.plan.pop()
            self._switch(thread)
        thread.is_traced = self._trails or len(thread.steps) < thread.traced_steps

    def _switch(self, thread: Thread) -> None:
        """Make a planned thread switch, and record whether the other threads all blocked straight away."""
        if self._next_runnable(thread) is thread:
            return
        self.interrupts.append((thread.name, len(thread.steps)))
        others = [other for other in self.threads if other is not thread and not other.done]
        # At least 1: a thread that hasn't started yet takes a first step before it can block.
        steps_before = {other: max(1, len(other.steps)) for other in others}
        self.interrupt(thread)
        self.barren = all(other.blocked and len(other.steps) <= steps_before[other] for other in others)

    def interrupt(self, thread: Thread) -> None:
        """Switch to the next runnable thread. If there is none, the current thread continues."""
        other = self._next_runnable(thread)
        if other is not None and other is not thread:
            # The last step is the one that the thread is about to take, so compare with the step before it.
            is_within_line = len(thread.steps) > 1 and thread.steps[-2] == thread.line
            self.tell("interrupted", thread, (thread.line, is_within_line))
            self._pass_turn(thread, other)

    def wait(self, thread: Thread, lock: Lock | None, seconds: float) -> bool:
        """Block a thread and run others until the lock is released or `seconds` pass; False on a timeout."""
        if self.failed is not None:
            raise Abort
        thread.blocked = True
        thread.waits_for = lock
        thread.timed_out = False
        thread.line = thread.here()
        self.waited = True
        thread.wakes_at = None if seconds == NO_LIMIT else CONTROL.skipped + seconds
        self.tell("waits", thread, self._describe_wait(thread))
        other = self._next_runnable(thread) or self._wake_earliest()
        if other is None:
            raise self._stop(self._why_all_wait())
        if other is not thread:
            self._pass_turn(thread, other)
        return not thread.timed_out

    def freed(self, lock: Lock) -> None:
        """Unblock the threads that wait for this lock, so that they can try to acquire it again."""
        for thread in self.threads:
            if thread.blocked and thread.waits_for is lock:
                thread.blocked = False

    def _next_runnable(self, thread: Thread) -> Thread | None:
        """Return the next runnable thread in round-robin order, with `thread` itself last; None if none is."""
        place = self.threads.index(thread)
        around = self.threads[place + 1 :] + self.threads[: place + 1]
        return next((other for other in around if not other.done and not other.blocked), None)

    def _wake_earliest(self) -> Thread | None:
        """Advance the clock to the earliest timeout, and return the thread that wakes; None if none has one."""
        timed = [thread for thread in self.threads if thread.blocked and thread.wakes_at is not None]
        if not timed:
            return None
        first = min(timed, key=lambda thread: thread.wakes_at or 0.0)
        CONTROL.skipped = max(CONTROL.skipped, first.wakes_at or 0.0)
        first.blocked = False
        first.timed_out = True
        return first

    def _pass_turn(self, thread: Thread, other: Thread) -> None:
        """Give `other` the turn, and sleep until `thread` gets it back."""
        self._active = other
        other.wakeup.release()
        thread.wakeup.acquire()
        if self.failed is not None:
            raise Abort

    def _stop(self, why: Exception) -> Abort:
        """Record why the run stops early, keeping any earlier reason, and return an `Abort` to raise."""
        if self.failed is None:
            self.failed = why
        return Abort()

    def _finish(self, thread: Thread) -> None:
        """Mark a thread as done and wake the next, or end the run. After a failure, threads wake to unwind."""
        thread.done = True
        thread.blocked = False
        other = self._next_runnable(thread) or self._wake_earliest()
        unfinished = [candidate for candidate in self.threads if not candidate.done]
        if other is None and unfinished:  # the rest wait for something that can't happen any more
            if self.failed is None:
                self.failed = self._why_all_wait()
            other = unfinished[0]
        if other is None:
            self._over.release()
        else:
            other.blocked = False
            self.tell("goes on", other, "")
            self._active = other
            other.wakeup.release()

    def _why_all_wait(self) -> Exception:
        """Return the verdict when all threads are blocked. A thread of the answer's own might free them."""
        if CONTROL.started:
            return Undecided(OWN_THREADS)
        return Deadlock([self._describe_wait(thread) for thread in self.threads if thread.blocked])

    @staticmethod
    def _describe_wait(thread: Thread) -> dict[str, Any]:
        """Return what a blocked thread waits for, as the JSON values that `two_column_trace.reason` reads."""
        lock = thread.waits_for
        wait = {"thread": thread.name, "line": thread.line, "holder": "", "since": 0, "for": "time"}
        if lock is not None:
            wait |= {"holder": lock.holder, "since": lock.since, "for": "a notify" if lock.wakes else "a lock"}
        return wait

    def tell(self, what: str, thread: Thread, detail: Any) -> None:
        """Pass an event to the `watch` callback, if there is one and the run hasn't failed."""
        if self._watch is not None and self.failed is None:
            self._watch(what, thread.name, detail)
