"""Delivers jobs through a real queue on a manual clock, and injects a plan's faults along the way.

At most two attempts are alive: the lease holder and one zombie. A slow worker takes the zombie's place, but
keeps its lease. The test's thread decides whose turn it is.
The attempt's own thread calls `begin` and `end` around each step, so most steps need no thread switch.

An attempt starts as `_holder`. The faults "zombie" and "overlap" move it to `_zombie`, which frees `_holder`
for the next lease. It leaves its place when it ends. Only one thread runs at a time, so no field needs a
lock. player.py creates a `Delivery` for each run, and story.py explains points, moves and plans.
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import NoReturn

from jobqueue import JobQueue, ManualClock, PermanentError, RetryAfter, RetryPolicy, StaleTokenError
from jobqueue.arguments import error_text
from jobqueue.handler_calls import deciding_error
from jobqueue.heartbeat import Heartbeat, HeldLease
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

LEASE_MILLIS = 30_000
MINUTE = 60_000
POLICY = RetryPolicy(max_attempts=500, base_backoff_millis=MINUTE, max_backoff_millis=1440 * MINUTE)
"""The retry policy of a run's queue. Only a job that counts its own retries gets all 500 attempts."""
USUAL_ATTEMPTS = 12
"""A job's default attempt limit. The backoffs add up to over a day, so a fake lock's timeout passes."""
WAKES_AFTER = 9
"""A zombie wakes up when this attempt fails, about four hours in: the job probably needs the zombie's lock."""
POLLS_BEFORE_YIELDING = 10
"""A worker that repeats a call this often waits for something, so the other worker gets a turn."""
MOST_POLLS = 100
MOST_STEPS = 20_000
_IMPORT_PATIENCE = 5  # times `hang_millis`: moto, for one, imports each service at its first call


class NeverCompletesError(BaseException):
    """Raised if a job becomes a dead letter or waits forever.

    It isn't a subclass of `Exception`, so the test's `except Exception` can't swallow it.
    """


@dataclass(frozen=True, slots=True)
class Job:
    """What to submit, and the function that runs an attempt at it.

    Attributes:
        name: what a report calls it, beside its id.
        retries: whether it's delivered again after an error or a crash.
        call: the function and its arguments. It's equal for two deliveries of the same work.
    """

    type: str
    payload: str
    work: Callable[[HeldLease, Heartbeat], object]
    name: str = ""
    retries: bool = True
    delay_millis: int = 0
    max_attempts: int = USUAL_ATTEMPTS
    call: object = None


class Delivery:
    """The queue and the workers of one run.

    Args:
        story: holds the plan, and records what happens.
        usual: how often each call occurs without a fault; None while that isn't known yet.
        hang_millis: how long a worker can run without a step.
        explains: whether to keep the event log, and where each step is and whether it changes something.
            Only a report needs that, so the runs that it shows are repeated with this on.

    Attributes:
        failures: the errors that ended a job for good.
        failed: the attempts whose failure the queue has accepted.
        first_steps: the indexes in `story.points` at which an attempt was about to make its first step.
        open_steps: how many steps are in progress.
        profile: a profile function for the workers' threads, or None.
    """

    def __init__(self, story: Story, usual: Counter[str] | None, hang_millis: int, *, explains: bool) -> None:
        self.story = story
        self.explains = explains
        self.failures: list[BaseException] = []
        self.failed: list[Attempt] = []
        self.first_steps: set[int] = set()
        self.open_steps = 0
        self.profile: Profile | None = None

        self._planned_moves = dict(story.plan)
        self._usual = usual
        self._hang_millis = hang_millis
        self._clock = ManualClock()
        self._queue = JobQueue(self._clock, POLICY, log=story.log if explains else None)
        self._jobs: dict[str, Job] = {}  # by id
        self._numbers: dict[str, int] = {}  # by id
        self._unfinished = 0  # the jobs that still need an attempt, or are in one

        self._holder: Attempt | None = None
        self._zombie: Attempt | None = None  # or the slow worker's attempt
        self._running: Attempt | None = None  # whose turn it is
        self._newest: Attempt | None = None  # the latest holder that has reached a step
        self._stop_error: BaseException | None = None  # the error that ends the run
        self._lost_workers = 0  # crashed, frozen or slow; it picks the next worker's letter
        self._progress = 0  # counts steps and reports, to tell whether anything has happened
        self._waited_millis = 0  # spent in sleeps and polls; the queue's clock leaves it out

    def now(self) -> int:
        """Return the simulated time that jobs see, in milliseconds.

        It includes the time that jobs spent sleeping or polling. That time doesn't count against a lease,
        because a live worker would renew it.
        """
        return self._clock.now() + self._waited_millis

    def sleep(self, millis: int) -> None:
        """Advance the time that jobs see by `millis`, without using up any lease."""
        self._waited_millis += millis

    def submit(self, job: Job) -> int:
        """Submit a job, and return its number. A running job can do that too."""
        run_at = self._clock.now() + job.delay_millis if job.delay_millis > 0 else None
        job_id = self._queue.submit(job.type, job.payload, run_at_millis=run_at)
        self._numbers[job_id] = len(self._jobs)
        self._jobs[job_id] = job
        self._unfinished += 1
        return self._numbers[job_id]

    @property
    def submitted(self) -> int:
        """How many jobs have been submitted."""
        return len(self._jobs)

    @property
    def jobs(self) -> list[Job]:
        """The jobs that have been submitted, in the order of their numbers."""
        return list(self._jobs.values())

    @property
    def is_contested(self) -> bool:
        """Whether two attempts are alive, so that one can hold a lock that the other needs."""
        return self._holder is not None and self._zombie is not None

    def has_lease(self, attempt: Attempt | None) -> bool:
        """Return whether an attempt still holds its lease, so that the queue will accept its report."""
        return attempt is not None and (attempt is self._holder or attempt.is_slow)

    # -- in the test's thread ----------------------------------------------------------------------------

    def run(self, jobs: list[Job]) -> None:
        """Submit the jobs, and deliver them until each is finished and no worker is left."""
        garbage.collect()  # the test's own, or it would count as the first attempt's
        self._unfinished = 0
        for job in jobs:
            self.submit(job)
        attempt = self._lease_next()
        try:
            while attempt is not None:
                self._give_turn(attempt)
                if attempt.has_ended:
                    self._finish(attempt)
                    attempt = self._next_to_run(attempt)
                elif attempt is self._holder:  # it has paused, to let the other worker run
                    attempt = self._zombie
                else:
                    attempt = self._holder or self._lease_next() or self._zombie
        finally:
            for survivor in self._alive():
                is_running = survivor is self._running  # then it hangs, and may never end
                millis = min(1000, self._hang_millis) if is_running else self._hang_millis
                survivor.kill(millis, is_running=is_running)

    def _next_to_run(self, ended: Attempt) -> Attempt | None:
        """Return the attempt to run after one has ended. A zombie stays frozen for as long as possible."""
        if self._zombie and ended.error and ended.lease.attempt >= WAKES_AFTER:
            return self._zombie
        return self._holder or self._lease_next() or self._zombie

    def _lease_next(self) -> Attempt | None:
        """Lease the next job; if all that are left are backing off, move the clock to the first retry."""
        if not self._unfinished:
            return None
        slow = self._zombie if self._zombie and self._zombie.is_slow else None
        laps, letter = divmod(self._lost_workers, 26)
        worker = chr(ord("A") + letter) * (laps + 1)  # A to Z, then AA to ZZ

        while (lease := self._queue.poll(worker, LEASE_MILLIS)) is None:
            due = self._queue.waiting_until(1)
            if slow and not (due and due[0] < slow.lease.lease_until):
                return None  # a slow worker goes on before its lease expires
            if not due:
                raise NeverCompletesError(f"its workers were lost in all {POLICY.max_attempts} attempts")
            self._clock.advance_to(due[0])

        job = self._jobs[lease.job_id]
        # No thread drives this heartbeat. A handler's context needs it, as for a checkpoint.
        heart = Heartbeat(self._queue, LEASE_MILLIS, 0, self._clock, lambda *_: None)
        work = partial(job.work, heart.add(lease, self._clock.now()), heart)
        self._holder = Attempt(lease, self._numbers[lease.job_id], work, self.profile)
        if len(self._jobs) > 1 or lease.attempt > 1:
            name = f" ({job.name})" if job.name and len(self._jobs) > 1 else ""
            self._record_event(self._holder, f"takes {lease.job_id}{name}, attempt {lease.attempt}")
        return self._holder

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
        has_lease = self.has_lease(attempt)
        if has_lease and not attempt.is_dead and self._reach_point(REPORT, (CRASH,)) == CRASH:
            attempt.is_dead = True
            self._record_event(attempt, "crashes before it reports", CRASH)

        if attempt is self._holder:
            self._holder = None
        else:
            self._zombie = None

        if attempt.is_dead:
            self._note(attempt, "crashed")
            if has_lease:
                self._expire(attempt)
        else:
            self._report(attempt)

    def _report(self, attempt: Attempt) -> None:
        """Tell the queue that an attempt has succeeded or failed."""
        lease = attempt.lease
        job = self._jobs[lease.job_id]
        error = None if attempt.error is None else deciding_error(attempt.error)
        is_final = isinstance(error, PermanentError) or not job.retries
        is_last = lease.attempt >= job.max_attempts
        try:
            if error is None:
                self._queue.complete(lease.job_id, lease.token)
            else:
                millis = error.millis if isinstance(error, RetryAfter) else None
                self._queue.fail(
                    lease.job_id, lease.token, error, permanent=is_final or is_last, retry_after_millis=millis
                )
        except StaleTokenError:
            self._record_event(attempt, "reports, and is refused")
            return

        if error is None:
            self._record_event(attempt, COMPLETES)
            self._unfinished -= 1
            return
        self._record_event(attempt, f"fails: {error_text(error)}")
        self.failed.append(attempt)
        if is_final:
            self._unfinished -= 1
            self.failures.append(error)
        elif is_last:
            words = f"after {lease.attempt} attempts it's a dead letter. Last error: {error_text(error)}"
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
        if attempt is self._holder and attempt is not self._newest:
            self._newest = attempt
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
            attempt.met_error = True
        if move == UNAVAILABLE:
            line.fault = ERROR
            line.tags |= {UNAVAILABLE}
        else:
            line.fault = move

    def _possible_moves(self, attempt: Attempt, faults: tuple[str, ...]) -> tuple[str, ...]:
        """Return the faults and switches that are possible before a step, given those that its kind allows."""
        moves = faults
        if self._zombie is not None:  # only one worker is frozen or slow at a time
            moves = tuple(fault for fault in faults if fault != ZOMBIE)
        if ZOMBIE in moves and self._unfinished > 1:
            moves += (OVERLAP,)
        # Switching back without a step in between would only repeat another story.
        # `repeats` is empty until the attempt has made a step in this turn.
        if self._other(attempt) and (attempt.repeats or attempt is self._holder):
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
        if times == 1 or self._usual is None:
            return

        # A repeat counts as a poll only if a run without faults doesn't make the call that often.
        polls = times - max(1, self._usual[line.name])
        if polls > 0:
            self._waited_millis += MINUTE
        if polls > POLLS_BEFORE_YIELDING and self._other(attempt):
            self.wait_for_other(attempt)
        elif polls > MOST_POLLS:
            self.give_up(attempt, f"it repeats {line.words} forever")

    def wait_for_other(self, attempt: Attempt) -> bool:
        """Let the other worker run, since it may hold a lock. Return False if it can't: that's a deadlock."""
        if self._other(attempt) is None:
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
        self._holder = None
        self._zombie = attempt
        self._expire(attempt)
        attempt.pause()
        self._note(attempt, "thawed")

    def _slow_down(self, attempt: Attempt) -> None:
        """Like `_freeze`, but the attempt keeps its lease."""
        self._record_event(attempt, "is slow, but keeps its lease", OVERLAP)
        self._holder = None
        self._zombie = attempt
        attempt.is_slow = True
        self._lost_workers += 1  # so the next job goes to another worker
        attempt.pause()

    # -- in either ---------------------------------------------------------------------------------------

    def _alive(self) -> list[Attempt]:
        return [attempt for attempt in (self._holder, self._zombie) if attempt is not None]

    def _other(self, attempt: Attempt) -> Attempt | None:
        """Return the other live attempt, unless it waits for a lock and nothing has happened since."""
        other = self._zombie if attempt is self._holder else self._holder
        return other if other and other.blocked_at != self._progress else None

    def _reach_point(self, what: str, moves: tuple[str, ...]) -> str | None:
        """Record that these faults or worker switches are possible here; return the planned one, or None."""
        move = self._planned_moves.get(len(self.story.points))
        self.story.points.append(Point(what, moves))
        return move if move in moves else None  # the search notices a plan that doesn't fit

    def _expire(self, holder: Attempt) -> None:
        """Let the holder's lease run out. A new worker takes its place."""
        self._lost_workers += 1
        for other in self._alive():
            if self.has_lease(other):  # a live worker renews its lease meanwhile
                other.lease = self._queue.renew(other.lease.job_id, other.lease.token, 2 * LEASE_MILLIS)
        self._clock.advance_to(max(holder.lease.lease_until, self._clock.now() + LEASE_MILLIS))
        if not self._jobs[holder.lease.job_id].retries:
            self._queue.cancel(holder.lease.job_id)
            self._unfinished -= 1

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
        self.story.notes.append(Note(self._clock.now(), kind, attempt.lease.worker_id, attempt.lease.job_id))
