"""A simulated worker that polls, works and reports, and that can crash, restart, freeze and wake up.

It calls the same queue operations as a real worker, and has only the information that a real worker has. For
example, a frozen worker doesn't notice that its lease has expired.

It has no thread and no loop. Each action schedules the next one in the world's `Engine`. `_poll` schedules
`_finish_job`, and perhaps `_renew_lease` and `_crash_or_freeze`. `_finish_job` schedules `_poll` again. A
*mishap* is a failure that the scenario plans for the worker.
"""

import random
from collections.abc import Callable
from enum import StrEnum
from typing import NamedTuple, Protocol

from jobqueue.display.notes import NoteKind
from jobqueue.errors import StaleTokenError
from jobqueue.model import Lease
from jobqueue.queue import JobQueue
from jobqueue.simulation.engine import Action, Engine, Planned
from jobqueue.simulation.scenario import Habits, Mishap, MishapKind


class WorkerState(StrEnum):
    """What a worker is doing."""

    IDLE = "idle"
    WORKING = "working"
    FROZEN = "frozen"
    CRASHED = "crashed"


class Surroundings(Protocol):
    """The part of the simulated `World` that a worker uses."""

    queue: JobQueue
    engine: Engine
    seed: int

    def now(self) -> int:
        """Return the current simulated time, in milliseconds."""
        ...

    def outcome_of(self, lease: Lease) -> str | None:
        """Return the error that the leased job would fail with now, or None if it would succeed."""
        ...

    def work_millis_of(self, type: str) -> int | None:
        """Return how long a job of this type takes, or None if that depends on the worker."""
        ...

    def note(self, kind: NoteKind, worker: str, job_id: str | None = None) -> None:
        """Record an event that the queue can't see, such as a crash or a job's side effect."""
        ...

    def note_empty_poll(self, worker: str, every: int) -> None:
        """Record that a worker's poll got nothing, and that it polls again in `every` milliseconds."""
        ...


class _PostponedAction(NamedTuple):
    """An action of a frozen worker, and how long after its wake-up it will run."""

    planned: Planned
    remaining_millis: int


class SimulatedWorker:
    """A simulated worker whose behavior is set by its `Habits`.

    Its future actions are scheduled in the engine. A crash cancels them all; a freeze postpones them until the
    worker wakes up.

    Attributes:
        lease: the job that it's working on, as far as it knows; None if it has none.
        refusal: why the queue rejected its last report; None again once it gets a job or restarts.
    """

    def __init__(self, habits: Habits, world: Surroundings) -> None:
        self.habits = habits
        self.lease: Lease | None = None
        self.state = WorkerState.IDLE
        self.refusal: str | None = None
        self._world = world
        self._jobs_taken = 0
        self._batch: list[Lease] = []  # the leases of its last poll that it hasn't started yet
        self._plans: list[Planned] = []
        self._postponed: list[_PostponedAction] = []  # its scheduled actions, while it's frozen
        self._recovery: Planned | None = None  # the restart or wake-up that ends a mishap
        self._schedule_action(habits.first_poll_at - world.now(), self._poll, background=True)

    @property
    def name(self) -> str:
        """The worker's name."""
        return self.habits.name

    @property
    def is_zombie(self) -> bool:
        """Whether the worker still thinks it holds a job that the queue has taken from it."""
        if self.lease is None:
            return False
        job = self._world.queue.view(self.lease.job_id)
        return job.worker_id != self.name or job.generation != self.lease.generation

    # -- failures and recoveries; each method returns whether it changed anything ------------------------

    def crash(self) -> bool:
        """Crash the worker, so that it forgets its jobs without informing the queue.

        Return False if the worker had already crashed.
        """
        if self.state is WorkerState.CRASHED:
            return False
        self._cancel_recovery()
        self._cancel_scheduled_actions()
        self._postponed.clear()
        self._batch.clear()
        self._record_worker_event("crashed")
        self.lease = None
        self.state = WorkerState.CRASHED
        return True

    def restart(self) -> bool:
        """Restart a crashed worker without a job, or return False if it hadn't crashed."""
        if self.state is not WorkerState.CRASHED:
            return False
        self._cancel_recovery()
        self._record_worker_event("restarted")
        self.state = WorkerState.IDLE
        self.refusal = None
        self._schedule_action(0, self._poll, background=True)
        return True

    def freeze(self) -> bool:
        """Freeze the worker while time goes on, as in a long VM pause.

        Return False if the worker is already frozen or has crashed.
        """
        if self.state not in {WorkerState.IDLE, WorkerState.WORKING}:
            return False
        self._cancel_recovery()
        now = self._world.now()
        self._postponed = [
            _PostponedAction(planned, planned.at - now) for planned in self._plans if not planned.over
        ]
        self._cancel_scheduled_actions()
        self._record_worker_event("froze")
        self.state = WorkerState.FROZEN
        return True

    def thaw(self) -> bool:
        """Wake a frozen worker, which resumes where it stopped.

        Return False if the worker wasn't frozen.
        """
        if self.state is not WorkerState.FROZEN:
            return False
        self._cancel_recovery()
        self._record_worker_event("thawed")
        self.state = WorkerState.WORKING if self.lease else WorkerState.IDLE
        for planned, remaining_millis in self._postponed:
            self._schedule_action(remaining_millis, planned.action, background=planned.background)
        self._postponed.clear()
        return True

    def give_up(self, error: str) -> bool:
        """Stop the current job and report it as failed.

        Return False if the worker isn't working.
        """
        if self.state is not WorkerState.WORKING:
            return False
        lease = self._require_lease()
        self._try_queue_call(lambda: self._world.queue.fail(lease.job_id, lease.token, error))
        self._drop_job()
        return True

    # -- working -----------------------------------------------------------------------------------------

    def _poll(self) -> None:
        lease = self._take_next_lease()
        if lease is None:
            self._world.note_empty_poll(self.name, self.habits.poll_millis)
            self._schedule_action(self.habits.poll_millis, self._poll, background=True)
            return
        self.lease = lease
        self.state = WorkerState.WORKING
        self.refusal = None
        self._jobs_taken += 1
        self._schedule_action(self.work_millis(lease.job_id, lease.type, lease.generation), self._finish_job)
        self._schedule_renewal()
        self._schedule_crash_or_freeze()

    def _take_next_lease(self) -> Lease | None:
        """Return the next lease of the worker's batch, polling the queue if the batch is empty.

        Return None if the queue has no job for the worker.
        """
        queue = self._world.queue
        habits = self.habits
        if habits.batch == 1:
            return queue.poll(self.name, habits.lease_millis)
        if not self._batch:
            self._batch = queue.poll_many(self.name, habits.lease_millis, habits.batch)
        return self._batch.pop(0) if self._batch else None

    def _finish_job(self) -> None:
        """Report the current job as completed or failed, and then poll for the next job.

        A planned failure can lose the report, or crash the worker before it reports.
        """
        lease = self._require_lease()
        queue = self._world.queue
        error = self._world.outcome_of(lease)
        if error is not None:
            self._try_queue_call(lambda: queue.fail(lease.job_id, lease.token, error))
            self._drop_job()
            return

        # The effect comes before the report: that order is what makes a lost report repeat the effect.
        self._record_worker_event("effect")
        mishap = self._find_planned_failure_for_job()
        if mishap is not None and mishap.kind is MishapKind.CRASH_BEFORE_REPORT:
            self._crash_or_freeze(mishap)
            return
        if mishap is not None and mishap.kind is MishapKind.LOSE_REPORT:
            self._record_worker_event("report_lost")
        else:
            self._try_queue_call(lambda: queue.complete(lease.job_id, lease.token))
        self._drop_job()

    def _try_queue_call(self, call: Callable[[], object]) -> bool:
        """Make a call to the queue, and return whether the queue accepted the token.

        If the token is stale, the error message is stored in `self.refusal`.
        """
        try:
            call()
        except StaleTokenError as error:
            self.refusal = str(error)
            return False
        return True

    def _renew_lease(self) -> None:
        lease = self._require_lease()
        queue = self._world.queue
        if self._try_queue_call(lambda: queue.renew(lease.job_id, lease.token, self.habits.lease_millis)):
            self._schedule_renewal()
        else:
            # The worker has lost the job, so continuing would waste time and repeat the side effect.
            self._drop_job()

    def _drop_job(self) -> None:
        """Drop the current job, become idle, and poll again immediately."""
        self._cancel_scheduled_actions()
        self.lease = None
        self.state = WorkerState.IDLE
        self._schedule_action(0, self._poll, background=True)

    # -- planning ----------------------------------------------------------------------------------------

    def _schedule_action(self, after_millis: int, action: Action, *, background: bool = False) -> None:
        at = self._world.now() + max(0, after_millis)
        self._plans = [planned for planned in self._plans if not planned.over]
        self._plans.append(self._world.engine.plan(at, action, background=background))

    def _schedule_renewal(self) -> None:
        if self.habits.renew_millis is not None:
            self._schedule_action(self.habits.renew_millis, self._renew_lease)

    def _schedule_crash_or_freeze(self) -> None:
        mishap = self._find_planned_failure_for_job()
        if mishap is not None and mishap.kind in {MishapKind.CRASH, MishapKind.FREEZE}:
            self._schedule_action(mishap.after_millis, lambda: self._crash_or_freeze(mishap))

    def _find_planned_failure_for_job(self) -> Mishap | None:
        """Return the planned failure that applies to the current job, or None."""
        mishap = self.habits.mishap
        if mishap is None or self.lease is None:
            return None
        if mishap.payload is not None:
            return mishap if self.lease.payload == mishap.payload else None
        return mishap if self._jobs_taken <= mishap.times else None

    def _crash_or_freeze(self, mishap: Mishap) -> None:
        """Freeze or crash the worker now, and schedule its recovery if the failure is temporary."""
        if mishap.kind is MishapKind.FREEZE:
            recover: Action = self.thaw
            self.freeze()
        else:
            recover = self.restart
            self.crash()
        if mishap.lasts_millis is not None:
            # Scheduled directly in the engine: a freeze or a crash cancels the worker's own plans.
            at = self._world.now() + mishap.lasts_millis
            self._recovery = self._world.engine.plan(at, recover)

    def _cancel_recovery(self) -> None:
        """Cancel the scheduled restart or wake-up, because the worker's state has changed in another way."""
        if self._recovery is not None:
            self._recovery.cancel()
            self._recovery = None

    def _cancel_scheduled_actions(self) -> None:
        for planned in self._plans:
            planned.cancel()
        self._plans.clear()

    def work_millis(self, job_id: str, type: str, generation: int) -> int:
        """Return how many milliseconds an attempt at a job takes this worker.

        Any random extra time depends only on the seed, the job and the generation.
        """
        fixed = self._world.work_millis_of(type)
        if fixed is not None:
            return fixed
        rng = random.Random(f"{self._world.seed}:{job_id}:{generation}")  # noqa: S311 - a simulation
        return self.habits.work_millis + rng.randint(0, self.habits.spread_millis)

    def _record_worker_event(self, kind: NoteKind) -> None:
        self._world.note(kind, self.name, self.lease.job_id if self.lease else None)

    def _require_lease(self) -> Lease:
        assert self.lease is not None, "only a worker with a job finishes or renews one"  # noqa: S101
        return self.lease
