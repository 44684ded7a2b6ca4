"""Runs a scenario in a `World`, which holds a queue, its clock, workers and producers.

Producers and workers schedule their actions in an `Engine`, which runs them when a caller advances the time.
All randomness comes from the seed. The board, the lessons and the tests all play stories through `World`, which
also implements its workers' `Surroundings`.
"""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial, wraps
from typing import Concatenate, Generic, ParamSpec, TypeVar

from jobqueue.arguments import check_name
from jobqueue.clock import ManualClock
from jobqueue.display.notes import Note, NoteKind
from jobqueue.display.timelines.timeline import Timeline, timeline
from jobqueue.errors import AdmissionError, JobQueueError
from jobqueue.events import EventLog
from jobqueue.ids import id_of
from jobqueue.model import JobStatus, JobView, Lease
from jobqueue.queue import JobQueue
from jobqueue.simulation.chronicle import Chronicle, why_nothing
from jobqueue.simulation.engine import Engine
from jobqueue.simulation.guarantees.checker import GuaranteeChecker
from jobqueue.simulation.scenario import Poke, Promises, Scenario, Task
from jobqueue.simulation.worker import SimulatedWorker

OUTAGE_ERROR = "what it needs is down"
MANUAL_FAILURE_ERROR = "failed by hand"

P = ParamSpec("P")
R = TypeVar("R")


def _repeat_in_comparison_world(
    method: Callable[Concatenate["World", P], R],
) -> Callable[Concatenate["World", P], R]:
    """Decorate a `World` method so that a user's action is also applied to the correct comparison queue.

    The scenario's own scripted actions aren't repeated, since both worlds play those themselves.
    """

    @wraps(method)
    def call_in_both_worlds(world: "World", /, *args: P.args, **options: P.kwargs) -> R:
        if world.twin is not None and not world.is_running_script:
            with suppress(JobQueueError, LookupError):  # it may reject what the flawed queue accepts
                method(world.twin, *args, **options)
        return method(world, *args, **options)

    return call_in_both_worlds


class _Cache(Generic[R]):
    """Keeps the result of the latest computation, for as long as its key stays the same."""

    def __init__(self) -> None:
        self._results: dict[tuple[int, ...], R] = {}

    def get(self, key: tuple[int, ...], compute: Callable[[], R]) -> R:
        if key not in self._results:
            self._results = {key: compute()}
        return self._results[key]


class World:
    """One running simulation of a scenario.

    A world with a flawed queue has a `twin`: the same scenario on the correct queue, which gets the same user
    actions at the same instants.

    Args:
        scenario: the scenario to play.
        seed: the random seed for working times; the scenario's own by default.

    Attributes:
        log: the queue's own events.
        chronicle: those events, and what the queue can't see, such as crashes.
        effects: how many times each job's side effect has happened, by job id.
        watch: checks the queue's guarantees.
    """

    def __init__(self, scenario: Scenario, seed: int | None = None) -> None:
        self.scenario = scenario
        self.seed = scenario.seed if seed is None else seed
        self.clock = ManualClock()
        self.engine = Engine(self.clock)
        self.log = EventLog()
        self.queue = self._open_queue()
        self.twin = World(replace(scenario, flaw=None), self.seed) if scenario.flaw else None

        self.chronicle = Chronicle()
        self.effects = Counter[str]()
        self.watch = GuaranteeChecker(Promises.of(scenario))
        self.queue.subscribe(self.chronicle.add)
        self.queue.subscribe(self.watch.see)

        self.is_running_script = (
            False  # whether the scenario itself is acting; see `_repeat_in_comparison_world`
        )
        self._is_down_by_user: dict[str, bool] = {}  # by job type; overrides the scenario's outages
        self._jobs_submitted = 0
        # Cached because each step needs these values several times.
        self._next_at_cache = _Cache[int | None]()
        self._jobs_cache = _Cache[list[JobView]]()

        # Producers are scheduled first, so that a submit comes before a poll at the same instant.
        for task in scenario.tasks:
            for number in range(task.times):
                at = task.at + number * task.every_millis
                self.engine.plan(at, partial(self._submit_task, task))
        for poke in scenario.pokes:
            self.engine.plan(poke.at, partial(self._run_scripted_action, poke))
        self.workers = {habits.name: SimulatedWorker(habits, self) for habits in scenario.workers}

    def _open_queue(self) -> JobQueue:
        """Create the scenario's queue, which is a flawed queue if the scenario has a flaw."""
        queue_class = self.scenario.flaw.queue if self.scenario.flaw else JobQueue
        return queue_class(
            self.clock, self.scenario.policy, log=self.log, **self.scenario.options.as_keywords()
        )

    # -- state -------------------------------------------------------------------------------------------

    def now(self) -> int:
        """Return the current simulated time, in milliseconds."""
        return self.clock.now()

    def jobs(self) -> list[JobView]:
        """Return all jobs in submission order."""
        return list(self._jobs_cache.get((*self.state(), self._jobs_submitted), self._list_job_views))

    def _list_job_views(self) -> list[JobView]:
        return [self.queue.view(id_of(number)) for number in range(1, self._jobs_submitted + 1)]

    def outcome_of(self, lease: Lease) -> str | None:
        """Return the error that the leased job would fail with now, or None if it would succeed."""
        return self._find_outage_error(lease.type)

    def _find_outage_error(self, type: str) -> str | None:
        """Return the error message of a job type's current outage, or None if there is no outage."""
        if type in self._is_down_by_user:
            return OUTAGE_ERROR if self._is_down_by_user[type] else None
        for outage in self.scenario.outages:
            if outage.type == type and outage.is_on(self.now()):
                return outage.error
        return None

    def work_millis_of(self, type: str) -> int | None:
        """Return how long a job of this type takes, or None if that depends on the worker."""
        return self.scenario.work_millis.get(type)

    def next_at(self) -> int | None:
        """Return the instant of the next visible event, or None if nothing more will happen.

        A poll that gets no job isn't visible, so an idle worker's polls count only while there is a job for it.
        Otherwise, the steps would never end while every ready job is paused or held back by a limit.
        """
        return self._next_at_cache.get(self.state(), self._find_next_event_time)

    def state(self) -> tuple[int, ...]:
        """Return a cache key that changes whenever time moves, or anything is recorded or scheduled."""
        own = (self.now(), len(self.chronicle), self.engine.total_planned)
        return own if self.twin is None else own + self.twin.state()

    def _find_next_event_time(self) -> int | None:
        now = self.now()
        instants = [self.engine.next_at(background=False)]
        if self.twin is not None:
            instants.append(self.twin.next_at())
        for job in self.jobs():
            # Only future instants count: a flawed queue can leave an overdue job unchanged forever.
            instants += [at for at in _list_job_timers(job) if at is not None and at > now]
        # Idle workers' polls are background actions. They matter only if a poll would change something.
        if self.queue.next_up(1) or self._has_overdue_timer():
            instants.append(self.engine.next_at(background=True))
        return min((instant for instant in instants if instant is not None), default=None)

    def _has_overdue_timer(self) -> bool:
        """Return whether a lease expiry or another timed change to a job is overdue.

        Some queues apply such changes only during a poll.
        """
        due = self.queue._store.next_due  # noqa: SLF001
        return due is not None and due <= self.now()

    def timeline(self) -> Timeline:
        """Return the `Timeline` of which worker held which job when, up to now."""
        zombies = [worker.lease.token for worker in self.workers.values() if worker.lease and worker.is_zombie]
        return timeline(self.chronicle.entries, self.workers, self.now(), zombies)

    # -- moving time -------------------------------------------------------------------------------------

    def advance_to(self, instant: int) -> None:
        """Run the simulation up to and including `instant`, with each event at its own time."""
        while (at := self.next_at()) is not None and at < instant:
            self._run_until(at)
        self._run_until(instant)

    def step(self) -> bool:
        """Advance to the next instant at which something happens.

        Return False, without advancing, if nothing more will happen.
        """
        at = self.next_at()
        if at is None:
            return False
        self._run_until(at)
        return True

    def catch_up(self) -> None:
        """Run whatever is due at the current instant, such as a poll that a user's action has triggered."""
        self._run_until(self.now())

    def _run_until(self, instant: int) -> None:
        """Run all scheduled actions up to an instant, in this world and in its twin.

        Afterward, sweep the queue and check the jobs' statuses against the guarantees.
        """
        if self.twin is not None:
            self.twin.advance_to(instant)
        self.is_running_script = True
        self.engine.run_until(instant)
        self.is_running_script = False
        self.queue.sweep()
        self.watch.look(instant, {job.id: job.status for job in self.jobs()})

    # -- what a user can do; a saved `Recipe` lists these by name ---------------------------------------

    @_repeat_in_comparison_world
    def submit(
        self,
        type: str,
        payload: str = "",
        priority: int = 0,
        delay_millis: int = 0,
        *,
        tenant: str = "default",
        cost: int = 1,
        deadline_millis: int | None = None,
    ) -> str:
        """Submit a job and return its id.

        The delay and the deadline are in milliseconds from now.
        """
        run_at = self.now() + delay_millis if delay_millis else None
        deadline = None if deadline_millis is None else self.now() + deadline_millis
        job_id = self.queue.submit(
            type, payload, priority, run_at, tenant=tenant, cost=cost, deadline_millis=deadline
        )
        self._jobs_submitted += 1
        return job_id

    @_repeat_in_comparison_world
    def cancel(self, job_id: str) -> None:
        """Cancel a PENDING job."""
        self.queue.cancel(job_id)

    @_repeat_in_comparison_world
    def redrive(self, job_id: str) -> None:
        """Redrive a dead letter."""
        self.queue.redrive(job_id, actor="operator", note="looked at it, and wants it tried again")

    @_repeat_in_comparison_world
    def pause_type(self, type: str) -> None:
        """Pause a job type, so that none of its jobs is delivered."""
        self.queue.pause(type)

    @_repeat_in_comparison_world
    def resume_type(self, type: str) -> None:
        """Resume a paused job type."""
        self.queue.resume(type)

    @_repeat_in_comparison_world
    def crash(self, worker: str) -> bool:
        """Crash a worker, or return False if it had already crashed."""
        return self._get_worker(worker).crash()

    @_repeat_in_comparison_world
    def restart(self, worker: str) -> bool:
        """Restart a crashed worker."""
        return self._get_worker(worker).restart()

    @_repeat_in_comparison_world
    def freeze(self, worker: str) -> bool:
        """Freeze a worker, or return False if it's already frozen or has crashed."""
        return self._get_worker(worker).freeze()

    @_repeat_in_comparison_world
    def thaw(self, worker: str) -> bool:
        """Wake a frozen worker, or return False if it wasn't frozen."""
        return self._get_worker(worker).thaw()

    @_repeat_in_comparison_world
    def fail(self, job_id: str) -> bool:
        """Make the worker that holds a job report the job as failed now.

        Return whether any worker did.
        """
        self.queue.view(job_id)  # raises if there is no such job
        has_failed = False
        for worker in self.workers.values():
            is_holder = worker.lease is not None and worker.lease.job_id == job_id and not worker.is_zombie
            if is_holder and worker.give_up(MANUAL_FAILURE_ERROR):
                has_failed = True
        return has_failed

    def is_down(self, type: str) -> bool:
        """Return whether a job type is in an outage, in which all its jobs fail."""
        return self._find_outage_error(type) is not None

    @_repeat_in_comparison_world
    def take_down(self, type: str) -> bool:
        """Start an outage, in which all jobs of this type fail until `bring_up` is called.

        Return False if the type is already in an outage.
        """
        return self._set_outage(type, down=True)

    @_repeat_in_comparison_world
    def bring_up(self, type: str) -> bool:
        """End a job type's outage, or return False if the type isn't in one.

        Once an outage is ended this way, the scenario's scripted outages for that type are ignored.
        """
        return self._set_outage(type, down=False)

    def _set_outage(self, type: str, *, down: bool) -> bool:
        check_name("type", type)
        if self.is_down(type) is down:
            return False
        self._is_down_by_user[type] = down
        self.note("went_down" if down else "came_up", type)
        return True

    # -- what the workers and the scenario's script call -------------------------------------------------

    def note(self, kind: NoteKind, worker: str, job_id: str | None = None) -> None:
        """Record an event that the queue can't see, such as a crash or a job's side effect."""
        times = 1
        if kind == "effect" and job_id is not None:
            self.effects[job_id] += 1
            times = self.effects[job_id]
        self.chronicle.add(Note(self.now(), kind, worker, job_id, times))

    def note_empty_poll(self, worker: str, every: int) -> None:
        """Record that a worker's poll got nothing, and that it polls again in `every` milliseconds."""
        now = self.now()
        self.chronicle.add_empty_poll(
            worker,
            now,
            every,
            why=lambda: why_nothing(self.queue, self.jobs(), now),
            is_held=any(self.watch.ledger.ready(now)),
        )

    def _run_scripted_action(self, poke: Poke) -> None:
        """Run one of the scenario's scripted user actions.

        If the queue rejects the action, as it can after a user's change, the simulation continues without it.
        """
        with suppress(JobQueueError):
            getattr(self, poke.verb)(poke.target)

    def _submit_task(self, task: Task) -> None:
        with suppress(AdmissionError):  # the rejection is logged, and a story's producer doesn't retry
            self.submit(
                task.type,
                task.payload,
                task.priority,
                task.delay_millis,
                tenant=task.tenant,
                cost=task.cost,
                deadline_millis=task.deadline_millis,
            )

    def _get_worker(self, name: str) -> SimulatedWorker:
        if name not in self.workers:
            raise LookupError(f"no worker is called {name[:40]!a}; there are {', '.join(self.workers)}")
        return self.workers[name]


def _list_job_timers(job: JobView) -> list[int | None]:
    """Return the instants at which a job's lease expires, its delay ends or its deadline passes."""
    if job.status is JobStatus.RUNNING:
        return [job.lease_until]
    if job.status is JobStatus.PENDING:
        return [job.next_run_at, job.deadline]
    return []


def run(scenario: Scenario, seed: int | None = None, most_steps: int = 10_000) -> World:
    """Play a scenario until nothing more happens, and return its world."""
    world = World(scenario, seed)
    for _ in range(most_steps):
        if not world.step():
            return world
    raise RuntimeError(f"{scenario.name}: still not over after {most_steps} steps")
