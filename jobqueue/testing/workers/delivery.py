"""Injects the faults and worker switches that a run's plan lists for the steps of its jobs.

An attempt's thread calls `begin_step` and `end_step` around each step (watching.py). Each `begin_step` is a
point, and the plan names its moves by the points' numbers: with "crash@2", the second one kills its worker.
A move that needs the other worker pauses this one, and turns.py, in the test's thread, picks who runs next.

Only one thread runs at a time, so nothing here needs a lock. runner.py creates a `Delivery` for each run.
"""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn

from jobqueue.testing.story import (
    CRASH,
    ERROR,
    FAULTS,
    FREEZES,
    OVERLAP,
    SWITCH,
    UNAVAILABLE,
    ZOMBIE,
    Line,
    Note,
    NoteKind,
    Point,
    Story,
)
from jobqueue.testing.workers.attempt import Attempt, Profile, stepping_attempt
from jobqueue.testing.workers.live_attempts import LiveAttempts
from jobqueue.testing.workers.run_queue import MINUTE, NeverCompletesError, RunQueue

POLLS_BEFORE_YIELDING = 10
"""A worker that repeats a call this often waits for something, so the other worker gets a turn."""
MAX_POLLS = 100
"""A worker that repeats a call this often, with no other worker to wait for, is assumed to never stop."""
MAX_STEPS = 20_000
"""A run with more steps than this is assumed to be an endless loop."""


class Delivery:
    """The queue and the workers of one run, and the plan of faults that they follow.

    Args:
        story: holds the plan, and records what happens.
        usual_calls: how often each call occurs without a fault; None while that isn't known yet.
        hang_millis: how long a worker can run without a step.
        records_details: whether to keep the event log, each step's place, and whether it changes something.
            Only a report needs that, so the runs that it shows are repeated with this on.
    """

    def __init__(
        self, story: Story, usual_calls: Counter[str] | None, hang_millis: int, *, records_details: bool
    ) -> None:
        self.story = story
        self.records_details = records_details
        self.hang_millis = hang_millis
        self.queue = RunQueue(story.log if records_details else None)
        self.live = LiveAttempts()
        self.profile: Profile | None = None  # a function for `sys.setprofile` in the workers' threads
        self._planned_moves = dict(story.plan)
        self._usual_calls = usual_calls

        # The run's state.
        self.progress = 0  # counts steps and reports, to tell whether anything has happened
        self.open_steps = 0  # how many steps are in progress
        self.stop_error: BaseException | None = None  # set by `stop`, for the test's thread to raise
        self._waited_millis = 0  # spent in sleeps and polls; the queue's clock leaves it out

        # Its results, beside the story.
        self.first_steps: set[int] = set()  # the indexes in `story.points` of each attempt's first step
        self.unraised_errors: set[int] = set()  # the points at which a provoked error didn't happen
        self.failed_attempts: list[Attempt] = []  # the attempts whose failure the queue has accepted
        self.final_errors: list[BaseException] = []  # the errors that ended a job permanently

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

    # -- steps -------------------------------------------------------------------------------------------

    def begin_step(self, attempt: Attempt, line: Line, faults: tuple[str, ...] = FAULTS) -> None:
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
            move = self.reach_point(line.name, self._list_possible_faults_and_switches(attempt, faults))
            if move == CRASH:
                self.record_event(attempt, f"crashes before {line.name}", fault=CRASH, where=line.where)
                attempt.die()
            if move == ZOMBIE:
                self._freeze_worker(attempt)
            elif move == OVERLAP:
                self._pause_and_keep_lease(attempt)
            elif move == SWITCH:
                attempt.pause()
            else:
                break

        if move is None:
            return
        attempt.got_injected_error = True
        if move == UNAVAILABLE:
            line.fault = ERROR
            line.tags |= {UNAVAILABLE}
        else:
            line.fault, _, line.error_class = move.partition(":")

    def _list_possible_faults_and_switches(self, attempt: Attempt, faults: tuple[str, ...]) -> tuple[str, ...]:
        """Return the faults and worker switches that are possible before this attempt's next step.

        `faults` lists the faults that this kind of step allows.
        """
        moves = faults
        if self.live.set_aside is not None:  # only one worker is frozen or slow at a time
            moves = tuple(fault for fault in faults if fault != ZOMBIE)
        if ZOMBIE in moves and self.queue.unfinished > 1:
            moves += (OVERLAP,)
        # Switching back without a step in between would only repeat another run.
        has_stepped_in_this_turn = bool(attempt.calls_this_turn)
        if self._can_other_worker_run(attempt) and (has_stepped_in_this_turn or attempt is self.live.holder):
            moves += (SWITCH,)
        return moves

    @contextmanager
    def inside_step(self, attempt: Attempt, line: Line) -> Iterator[None]:
        """Mark a step as in progress during the block, so that nested calls count as part of that step."""
        token = stepping_attempt.set(None)
        outer_step = attempt.open_step
        attempt.open_step = line
        self.open_steps += 1
        try:
            yield
        finally:
            stepping_attempt.reset(token)
            attempt.open_step = outer_step
            self.open_steps -= 1

    def end_step(self, attempt: Attempt, line: Line) -> None:
        """Record a finished step.

        If the call repeats as in a polling loop, advance the simulated time and let the other worker run.
        """
        self._add_line_to_run_record(attempt, line)
        self.progress += 1
        call = line.words, line.outcome
        times = attempt.calls_this_turn.get(call, 0) + 1
        attempt.calls_this_turn[call] = times
        if self.progress > MAX_STEPS:
            self.give_up(
                attempt, f"it's still running after {MAX_STEPS:,} steps, and its latest step is {line.words}"
            )
        if times == 1 or self._usual_calls is None:
            return

        # A repeat counts as a poll only if a run without faults doesn't make the call that often.
        polls = times - max(1, self._usual_calls[line.name])
        if polls > 0:
            self._waited_millis += MINUTE
        if polls > POLLS_BEFORE_YIELDING and self._can_other_worker_run(attempt):
            self.wait_for_other(attempt)
        elif polls > MAX_POLLS:
            self.give_up(attempt, f"it repeats {line.words} forever")

    def wait_for_other(self, attempt: Attempt) -> bool:
        """Pause this attempt to let the other worker run, since that worker may hold a lock.

        Return False if the other worker can't run, which means a deadlock.
        """
        if not self._can_other_worker_run(attempt):
            return False
        attempt.blocked_at_progress = self.progress
        self.record_event(attempt, "waits for the other worker")
        attempt.pause()
        return True

    def give_up(self, attempt: Attempt, why: str) -> NoReturn:
        """End the run with `NeverCompletesError`, because the attempt would never end."""
        self.stop(attempt, NeverCompletesError(why))

    def stop(self, attempt: Attempt, error: BaseException) -> NoReturn:
        """Kill the attempt, and end the run with `error`.

        The test's thread raises the error, so the job can't catch it.
        """
        self.stop_error = error
        attempt.die()

    def _freeze_worker(self, attempt: Attempt) -> None:
        """Turn the lease holder into a zombie by expiring its lease, and pause it until it's resumed."""
        self.record_event(attempt, FREEZES, fault=ZOMBIE)
        self.add_to_timeline(attempt, "froze")
        self.live.put_aside(attempt)
        self.lose_worker(attempt)
        attempt.pause()
        self.add_to_timeline(attempt, "thawed")

    def _pause_and_keep_lease(self, attempt: Attempt) -> None:
        """Pause an attempt without expiring its lease, so that another job can overlap with it."""
        self.record_event(attempt, "is slow, but keeps its lease", fault=OVERLAP)
        self.live.put_aside(attempt)
        attempt.is_slow = True
        self.live.workers_replaced += 1  # so the next job goes to another worker
        attempt.pause()

    def _can_other_worker_run(self, attempt: Attempt) -> bool:
        """Return whether there is another live attempt that can make progress.

        An attempt that waits for a lock can't, unless something has happened since it began to wait.
        """
        other = self.live.other_than(attempt)
        return other is not None and other.blocked_at_progress != self.progress

    # -- what turns.py uses too --------------------------------------------------------------------------

    def reach_point(self, what: str, moves: tuple[str, ...]) -> str | None:
        """Record a point at which these faults or worker switches are possible, and return the planned move.

        Return None if the plan has no possible move here. `what` is the name of the next step, or `REPORT`.
        """
        move = self._planned_moves.get(len(self.story.points))
        self.story.points.append(Point(what, moves))
        return move if move in moves else None  # the search notices a plan that doesn't fit

    def lose_worker(self, attempt: Attempt) -> None:
        """Expire the lease of a crashed or frozen worker, and replace that worker with a new one."""
        self.live.workers_replaced += 1
        for other in self.live.all():
            if self.live.has_lease(other):
                other.lease = self.queue.renew(other.lease)
        self.queue.expire(attempt.lease)

    def record_event(
        self, attempt: Attempt, words: str, fault: str | None = None, where: str = "", *, taken_job: str = ""
    ) -> None:
        """Add a worker's event that isn't a step to the run's record, such as "takes J1, attempt 2"."""
        self._add_line_to_run_record(attempt, Line(words, where=where, fault=fault, taken_job=taken_job))

    def _add_line_to_run_record(self, attempt: Attempt, line: Line) -> None:
        line.worker = attempt.lease.worker_id
        line.job = attempt.job
        line.attempt = attempt.lease.attempt
        self.story.lines.append(line)

    def add_to_timeline(self, attempt: Attempt, kind: NoteKind) -> None:
        """Record for the run's timeline that a worker crashed, froze or thawed."""
        self.story.notes.append(
            Note(self.queue.clock.now(), kind, attempt.lease.worker_id, attempt.lease.job_id)
        )
