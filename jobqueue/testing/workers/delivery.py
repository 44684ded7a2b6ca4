"""Delivers the jobs of one run to workers that take turns, and injects the plan's faults along the way.

Each attempt has a thread (attempt.py), and only one thread runs at a time:

1. In the test's thread, `run` leases a job and gives its attempt the turn.
2. In the attempt's thread, each step calls `begin` and `end`. `begin` makes the move that the plan has for this
   point, if any: the worker crashes, gets an error, or pauses so that the other worker can run.
3. When the attempt pauses or ends, `run` has the turn again. It reports to the queue, and picks who runs next.

runner.py creates a `Delivery` for each run, and story.py explains points, moves and plans.
"""

from collections import Counter
from typing import NoReturn

from jobqueue.arguments import error_text
from jobqueue.handler_calls import deciding_error
from jobqueue.testing.story import (
    COMPLETES,
    CRASH,
    ERROR,
    FAULTS,
    OVERLAP,
    REPORT,
    SWITCH,
    UNAVAILABLE,
    ZOMBIE,
    CrashTestError,
    Line,
    Note,
    Point,
    Story,
)
from jobqueue.testing.workers import garbage
from jobqueue.testing.workers.attempt import Attempt, Profile
from jobqueue.testing.workers.live_attempts import LiveAttempts
from jobqueue.testing.workers.run_queue import MINUTE, Job, NeverCompletesError, Reported, RunQueue

WAKES_AFTER = 9
"""A zombie wakes up when this attempt fails, about four hours in: the job probably needs the zombie's lock."""
POLLS_BEFORE_YIELDING = 10
"""A worker that repeats a call this often waits for something, so the other worker gets a turn."""
MOST_POLLS = 100
MOST_STEPS = 20_000
_IMPORT_PATIENCE = 5  # times `hang_millis`: moto, for one, imports each service at its first call
_HUNG_THREAD_MILLIS = 1000  # how long to wait for a thread that hangs, and may never end


class Delivery:
    """The queue and the workers of one run.

    Args:
        story: holds the plan, and records what happens.
        usual_calls: how often each call occurs without a fault; None while that isn't known yet.
        hang_millis: how long a worker can run without a step.
        explains: whether to keep the event log, and where each step is and whether it changes something.
            Only a report needs that, so the runs that it shows are repeated with this on.

    Attributes:
        final_errors: the errors that ended a job for good.
        failed_attempts: the attempts whose failure the queue has accepted.
        first_steps: the indexes in `story.points` at which an attempt was about to make its first step.
        open_steps: how many steps are in progress. watching.py counts them.
        profile: a function for `sys.setprofile` in the workers' threads, or None.
    """

    def __init__(
        self, story: Story, usual_calls: Counter[str] | None, hang_millis: int, *, explains: bool
    ) -> None:
        self.story = story
        self.explains = explains
        self.queue = RunQueue(story.log if explains else None)
        self.live = LiveAttempts()
        self.final_errors: list[BaseException] = []
        self.failed_attempts: list[Attempt] = []
        self.first_steps: set[int] = set()
        self.open_steps = 0
        self.profile: Profile | None = None

        self._planned_moves = dict(story.plan)
        self._usual_calls = usual_calls
        self._hang_millis = hang_millis
        self._running: Attempt | None = None  # whose turn it is
        self._stop_error: BaseException | None = None  # the error that ends the run
        self._progress = 0  # counts steps and reports, to tell whether anything has happened
        self._waited_millis = 0  # spent in sleeps and polls; the queue's clock leaves it out

    def now(self) -> int:
        """Return the simulated time that jobs see, in milliseconds.

        It includes the time that jobs spent sleeping or polling. That time doesn't count against a lease,
        because a live worker would renew it.
        """
        return self.queue.clock.now() + self._waited_millis

    def sleep(self, millis: int) -> None:
        """Advance the time that jobs see by `millis`, without using up any lease."""
        self._waited_millis += millis

    @property
    def is_contested(self) -> bool:
        """Whether two attempts are alive, so that one can hold a lock that the other needs."""
        return self.live.holder is not None and self.live.set_aside is not None

    # -- in the test's thread ----------------------------------------------------------------------------

    def run(self, jobs: list[Job]) -> None:
        """Submit the jobs, and deliver them until each is finished and no worker is left."""
        garbage.collect()  # the test's own, or it would count as the first attempt's
        self.queue.unfinished = 0  # an earlier `run` can have ended with an error
        for job in jobs:
            self.queue.submit(job)

        attempt = self._start_attempt()
        try:
            while attempt is not None:
                self._give_turn(attempt)
                if attempt.has_ended:
                    self._finish(attempt)
                attempt = self._next_to_run(attempt)
        finally:
            for survivor in self.live.all():
                hangs = survivor is self._running
                millis = min(_HUNG_THREAD_MILLIS, self._hang_millis) if hangs else self._hang_millis
                survivor.kill(millis, is_running=hangs)

    def _next_to_run(self, previous: Attempt) -> Attempt | None:
        """Return who gets the turn after `previous`. An attempt that is set aside waits as long as possible."""
        live = self.live
        if previous is live.holder:  # it has paused, to let the other worker run
            return live.set_aside
        keeps_failing = previous.has_ended and previous.error and previous.lease.attempt >= WAKES_AFTER
        if keeps_failing and live.set_aside:
            return live.set_aside
        return live.holder or self._start_attempt() or live.set_aside

    def _start_attempt(self) -> Attempt | None:
        """Lease the next job, and return its attempt, which is the new holder; None if no job is due."""
        # The clock must not pass the end of a slow worker's lease. That worker goes on first.
        lease = self.queue.lease(self.live.next_worker(), before=self.live.slow_lease_until())
        if lease is None:
            return None
        attempt = Attempt(lease, self.queue.number_of(lease), self.queue.work_for(lease), self.profile)
        self.live.holder = attempt

        has_several_jobs = len(self.queue.jobs) > 1
        if has_several_jobs or lease.attempt > 1:
            name = self.queue.job_of(lease).name
            label = f" ({name})" if name and has_several_jobs else ""
            # verdict/cures.py reads these words.
            self._record_event(attempt, f"takes {lease.job_id}{label}, attempt {lease.attempt}")
        return attempt

    def _give_turn(self, attempt: Attempt) -> None:
        """Let an attempt run until it pauses or ends; raise if it makes no step for `hang_millis`."""
        self._running = attempt
        last_progress = self._progress
        patience = _IMPORT_PATIENCE
        attempt.resume()
        while not attempt.wait(self._hang_millis):
            if patience and attempt.is_importing():
                patience -= 1
            elif self._progress == last_progress:
                raise self._hang_error(attempt)
            last_progress = self._progress
        self._running = None
        if self._stop_error is not None:
            raise self._stop_error

    def _hang_error(self, attempt: Attempt) -> CrashTestError:
        advice = "If it's only slow, raise hang_millis."
        if self.is_contested:
            advice = "If it waits for a lock that the frozen worker holds, watch it: trial.watch(lock)."
        seconds = self._hang_millis / 1000
        return CrashTestError(f"the job hangs at {attempt.position()}: no step for {seconds} s. {advice}")

    def _finish(self, attempt: Attempt) -> None:
        """Handle an attempt that has ended: its worker reports to the queue, unless it crashes."""
        self._progress += 1
        has_lease = self.live.has_lease(attempt)
        if has_lease and not attempt.is_dead and self._reach_point(REPORT, (CRASH,)) == CRASH:
            attempt.is_dead = True
            self._record_event(attempt, "crashes before it reports", CRASH)

        self.live.remove(attempt)
        if attempt.is_dead:
            self._note(attempt, "crashed")
            if has_lease:
                self._lose_worker(attempt)
        else:
            self._report(attempt)

    def _report(self, attempt: Attempt) -> None:
        """Tell the queue that an attempt has succeeded or failed, and record its answer."""
        error = None if attempt.error is None else deciding_error(attempt.error)
        reported = self.queue.report(attempt.lease, error)
        if reported is Reported.REFUSED:
            self._record_event(attempt, "reports, and is refused")
            return
        if error is None:
            self._record_event(attempt, COMPLETES)
            return

        self._record_event(attempt, f"fails: {error_text(error)}")
        self.failed_attempts.append(attempt)
        if reported is Reported.FAILED_FOR_GOOD:
            self.final_errors.append(error)
        elif reported is Reported.OUT_OF_ATTEMPTS:
            words = (
                f"after {attempt.lease.attempt} attempts it's a dead letter. Last error: {error_text(error)}"
            )
            raise NeverCompletesError(words) from error

    # -- in an attempt's thread --------------------------------------------------------------------------

    def begin(self, attempt: Attempt, line: Line, faults: tuple[str, ...] = FAULTS) -> None:
        """Before a step, inject the fault or switch workers, if the plan says so for this step.

        An error or a lost reply is only stored in `line.fault`, for the caller to raise.
        A 503 is an error with the tag `UNAVAILABLE`.

        Args:
            attempt: the attempt that makes the step.
            line: the step.
            faults: the faults that can be injected at a step of this kind.
        """
        if attempt.is_dead:
            attempt.die()
        if attempt is self.live.holder and not attempt.has_reached_a_step:
            attempt.has_reached_a_step = True
            self.first_steps.add(len(self.story.points))

        # A worker that has paused comes back to the same step, which is then a new point.
        while True:
            move = self._reach_point(line.name, self._possible_moves(attempt, faults))
            if move == CRASH:
                self._record_event(attempt, f"crashes before {line.name}", CRASH, line.where)
                attempt.die()
            if move == ZOMBIE:
                self._freeze(attempt)
            elif move == OVERLAP:
                self._slow_down(attempt)
            elif move == SWITCH:
                attempt.pause()
            else:
                break

        if move is not None:
            attempt.got_injected_error = True
        if move == UNAVAILABLE:
            line.fault = ERROR
            line.tags |= {UNAVAILABLE}
        else:
            line.fault = move

    def _possible_moves(self, attempt: Attempt, faults: tuple[str, ...]) -> tuple[str, ...]:
        """Return the faults and switches that are possible before a step, given those that its kind allows."""
        moves = faults
        if self.live.set_aside is not None:  # only one worker is frozen or slow at a time
            moves = tuple(fault for fault in faults if fault != ZOMBIE)
        if ZOMBIE in moves and self.queue.unfinished > 1:
            moves += (OVERLAP,)
        # Switching back without a step in between would only repeat another story.
        has_stepped_in_this_turn = bool(attempt.repeats)
        if self._other_can_run(attempt) and (has_stepped_in_this_turn or attempt is self.live.holder):
            moves += (SWITCH,)
        return moves

    def end(self, attempt: Attempt, line: Line) -> None:
        """Record a finished step. If it repeats as in a polling loop, advance time and let others run."""
        self._record(attempt, line)
        self._progress += 1
        call = line.words, line.outcome
        times = attempt.repeats.get(call, 0) + 1
        attempt.repeats[call] = times
        if self._progress > MOST_STEPS:
            self.give_up(attempt, f"it's still running after {MOST_STEPS:,} steps, with {line.words}")
        if times == 1 or self._usual_calls is None:
            return

        # A repeat counts as a poll only if a run without faults doesn't make the call that often.
        polls = times - max(1, self._usual_calls[line.name])
        if polls > 0:
            self._waited_millis += MINUTE
        if polls > POLLS_BEFORE_YIELDING and self._other_can_run(attempt):
            self.wait_for_other(attempt)
        elif polls > MOST_POLLS:
            self.give_up(attempt, f"it repeats {line.words} forever")

    def wait_for_other(self, attempt: Attempt) -> bool:
        """Let the other worker run, since it may hold a lock. Return False if it can't: that's a deadlock."""
        if not self._other_can_run(attempt):
            return False
        attempt.blocked_at = self._progress
        self._record_event(attempt, "waits for the other worker")
        attempt.pause()
        return True

    def give_up(self, attempt: Attempt, why: str) -> NoReturn:
        """End the run with `NeverCompletesError`, because the attempt would never end."""
        self.stop(attempt, NeverCompletesError(why))

    def stop(self, attempt: Attempt, error: BaseException) -> NoReturn:
        """End the run with an error, which the test's thread raises: the job can't catch it."""
        self._stop_error = error
        attempt.die()

    def _freeze(self, attempt: Attempt) -> None:
        """Turn the holder into the zombie, and block its thread until it gets another turn."""
        self._record_event(attempt, "freezes; its lease expires", ZOMBIE)
        self._note(attempt, "froze")
        self.live.put_aside(attempt)
        self._lose_worker(attempt)
        attempt.pause()
        self._note(attempt, "thawed")

    def _slow_down(self, attempt: Attempt) -> None:
        """Like `_freeze`, but the attempt keeps its lease."""
        self._record_event(attempt, "is slow, but keeps its lease", OVERLAP)
        self.live.put_aside(attempt)
        attempt.is_slow = True
        self.live.workers_replaced += 1  # so the next job goes to another worker
        attempt.pause()

    # -- in either ---------------------------------------------------------------------------------------

    def _other_can_run(self, attempt: Attempt) -> bool:
        """Return whether another attempt is alive, unless it waits for a lock and nothing has happened."""
        other = self.live.other_than(attempt)
        return other is not None and other.blocked_at != self._progress

    def _reach_point(self, what: str, moves: tuple[str, ...]) -> str | None:
        """Record that these faults or worker switches are possible here; return the planned one, or None."""
        move = self._planned_moves.get(len(self.story.points))
        self.story.points.append(Point(what, moves))
        return move if move in moves else None  # the search notices a plan that doesn't fit

    def _lose_worker(self, attempt: Attempt) -> None:
        """Let the lease of a crashed or frozen worker run out. A new worker takes its place."""
        self.live.workers_replaced += 1
        for other in self.live.all():
            if self.live.has_lease(other):
                other.lease = self.queue.renew(other.lease)
        self.queue.expire(attempt.lease)

    def _record_event(self, attempt: Attempt, words: str, fault: str | None = None, where: str = "") -> None:
        """Add a line to the story that isn't a step, such as "takes J1, attempt 2"."""
        self._record(attempt, Line(words, where=where, fault=fault))

    def _record(self, attempt: Attempt, line: Line) -> None:
        line.worker = attempt.lease.worker_id
        line.job = attempt.job
        line.attempt = attempt.lease.attempt
        self.story.lines.append(line)

    def _note(self, attempt: Attempt, kind: str) -> None:
        """Record a crash, a freeze or a thaw for the story's timeline."""
        self.story.notes.append(
            Note(self.queue.clock.now(), kind, attempt.lease.worker_id, attempt.lease.job_id)
        )
