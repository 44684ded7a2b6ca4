"""The state of each job and worker on the stage, computed by applying the moves of beats in order.

The page's JavaScript applies the same moves to draw them. This version serves pages without JavaScript, the
text for screen readers, and the questions.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from jobqueue.model import BANDS
from jobqueue.simulation.animation.beats import Beat
from jobqueue.simulation.animation.moves import Move
from jobqueue.simulation.units import seconds

# The states of a job on the stage.
WAITING = "waiting"
READY = "ready"
RUNNING = "running"
SUCCEEDED = "succeeded"
DEAD = "dead"
CANCELLED = "cancelled"
_STATE_AFTER = {"due": READY, "done": SUCCEEDED, "dead": DEAD, "cancel": CANCELLED}

# The states of a worker.
IDLE = "idle"
WORKING = "working"
FROZEN = "frozen"
CRASHED = "crashed"
ZOMBIE = "zombie"


@dataclass(frozen=True, slots=True)
class StagedJob:
    """A job on the stage: its state, and the worker, token and expiry of its latest lease."""

    id: str
    type: str
    band: str
    tenant: str = ""
    state: str = READY
    due: int = 0
    attempts: int = 0
    worker: str = ""
    token: str = ""
    lease_until: int = 0


@dataclass(frozen=True, slots=True)
class StagedTask:
    """A job as a worker sees it; `lost` if the queue has taken it away, which the worker doesn't know."""

    job: str
    token: str
    lost: bool = False


_NO_TASK = StagedTask("", "")


@dataclass(frozen=True, slots=True)
class StagedWorker:
    """One worker. `tasks` are the jobs that it holds as far as it knows; it works on the first."""

    name: str
    tasks: tuple[StagedTask, ...] = ()
    frozen: bool = False
    crashed: bool = False
    refused: str = ""  # the token that the queue last refused, until the worker gets another job

    @property
    def task(self) -> StagedTask:
        """The task that the worker is working on; a task with an empty job id if it has none."""
        return self.tasks[0] if self.tasks else _NO_TASK

    @property
    def state(self) -> str:
        """The worker's state: idle, working, frozen, crashed or zombie."""
        if self.crashed:
            return CRASHED
        if self.frozen:
            return FROZEN
        if self.tasks:
            return ZOMBIE if self.task.lost else WORKING
        return IDLE


@dataclass(slots=True)
class Scene:
    """Everything on the stage. `effects` counts how often the work of each job was done."""

    jobs: dict[str, StagedJob] = field(default_factory=dict)
    workers: dict[str, StagedWorker] = field(default_factory=dict)
    effects: dict[str, int] = field(default_factory=dict)
    line: tuple[str, ...] = ()

    @classmethod
    def after(cls, workers: Iterable[str], beats: Iterable[Beat]) -> "Scene":
        """Return the scene after these beats; after none, an empty stage with idle workers."""
        scene = cls(workers={name: StagedWorker(name) for name in workers})
        for beat in beats:
            scene.play(beat)
        return scene

    def play(self, beat: Beat) -> None:
        """Apply one beat's moves to the scene."""
        for move in beat.moves:
            self._move_workers(move)
            self._move_jobs(move, beat.at)
            if move["kind"] == "effect":
                self.effects[move["job"]] = self.effects.get(move["job"], 0) + 1
        self.line = beat.line

    def in_state(self, state: str) -> list[StagedJob]:
        """Return the jobs in a state: ready ones in the order of hand-out, others in submission order."""
        jobs = [job for job in self.jobs.values() if job.state == state]
        if state != READY:
            return jobs
        places = {job_id: place for place, job_id in enumerate(self.line)}
        return sorted(jobs, key=lambda job: (places.get(job.id, len(places)), BANDS.index(job.band), job.due))

    def words(self) -> str:
        """Return the scene as text: what the queue says of its jobs, and what the workers believe."""
        leased = ", ".join(f"{job.id} on {job.worker}" for job in self.in_state(RUNNING)) or "none"
        waiting, ready, done, dead = (_ids(self.in_state(state)) for state in (WAITING, READY, SUCCEEDED, DEAD))
        parts = [f"Waiting: {waiting}. Ready: {ready}. Running: {leased}."]
        for worker in self.workers.values():
            jobs = " and ".join(task.job for task in worker.tasks)
            state = "a zombie" if worker.state == ZOMBIE else worker.state
            parts.append(f"{worker.name} is {state}{' with ' if jobs else ''}{jobs}.")
        parts.append(f"Done: {done}. Dead letters: {dead}.")
        return " ".join([*parts, f"Work done in the outside world: {sum(self.effects.values())}."])

    # -- what the queue knows ----------------------------------------------------------------------------

    def _move_jobs(self, move: Move, at: int) -> None:
        """Apply a move to its job."""
        job = move.get("job", "")
        due = move.get("until", at)
        pending = WAITING if due > at else READY
        match move["kind"]:
            case "submit":
                self.jobs[job] = StagedJob(
                    job, move["type"], move["band"], move.get("tenant", ""), pending, due
                )
            case "lease":
                self._run(move, attempts=move["attempt"])
            case "renew":
                self._run(move)
            case "age":
                self.jobs[job] = replace(self.jobs[job], band=move["band"])
            case "rest":
                self._put(job, pending, due=due, worker="", token="")
            case "redrive":
                self._put(job, pending, due=due, worker="", token="", attempts=move.get("attempt", 0))
            case "release":
                self._put(job, READY, attempts=self.jobs[job].attempts - 1, worker="", token="")
            case "drop":
                self.jobs.pop(job, None)
            case kind if kind in _STATE_AFTER:
                self._put(job, _STATE_AFTER[kind], worker="", token="")

    def _run(self, lease: Move, **changes: object) -> None:
        """Record who holds a job, with which token, and until when."""
        held = {"worker": lease["worker"], "token": lease["token"], "lease_until": lease["until"]}
        self._put(lease["job"], RUNNING, **held, **changes)

    def _put(self, job: str, state: str, **changes: object) -> None:
        """Set a job's state and other fields. A job that isn't on the stage is ignored."""
        if job in self.jobs:
            self.jobs[job] = replace(self.jobs[job], state=state, **changes)  # type: ignore[arg-type]

    # -- what the workers believe ------------------------------------------------------------------------

    def _move_workers(self, move: Move) -> None:
        """Apply a move to the workers. The jobs must still be as they were before it."""
        job, name = move.get("job", ""), move.get("worker", "")
        match move["kind"]:
            case "lease":
                self._take(job, name, move["token"])
            case "renew":
                self._mark(job, name, lost=False)
            case "expire":
                self._lose(job)
            case "done":
                self._drop(job, name)
                self._lose(job)
            case "release" | "fail" | "lost":
                self._drop(job, name)
            case "refuse" if any(task.job == job for task in self._tasks(name)):
                self._drop(job, name)
                self._worker(name, refused=move.get("token", ""))
            case "freeze" | "wake":
                self._worker(name, frozen=move["kind"] == "freeze")
            case "crash" | "restart":
                self._worker(name, crashed=move["kind"] == "crash", frozen=False, tasks=())

    def _take(self, job: str, name: str, token: str) -> None:
        """Add a job to a worker's tasks."""
        before = self.jobs[job]
        if before.state == RUNNING and before.worker != name:
            self._lose(job)  # a flawed queue gives one job to two workers
        self._worker(name, tasks=(*self._tasks(name), StagedTask(job, token)), refused="")

    def _lose(self, job: str) -> None:
        """Mark a job as lost for every worker that still works on it, which makes those workers zombies."""
        for name in self.workers:
            self._mark(job, name, lost=True)

    def _mark(self, job: str, name: str, *, lost: bool) -> None:
        tasks = (replace(task, lost=lost) if task.job == job else task for task in self._tasks(name))
        self._worker(name, tasks=tuple(tasks))

    def _drop(self, job: str, name: str) -> None:
        """Remove a job from a worker's tasks."""
        self._worker(name, tasks=tuple(task for task in self._tasks(name) if task.job != job))

    def _tasks(self, name: str) -> tuple[StagedTask, ...]:
        return self.workers[name].tasks if name in self.workers else ()

    def _worker(self, name: str, **changes: object) -> None:
        """Change a worker's fields. A name that is no worker's, as in a move without one, is ignored."""
        if name in self.workers:
            self.workers[name] = replace(self.workers[name], **changes)  # type: ignore[arg-type]


def _ids(jobs: Iterable[StagedJob]) -> str:
    return ", ".join(job.id for job in jobs) or "none"


def where(job: StagedJob, now: int) -> str:
    """Return a short label for a job's state, such as "due at 5.0 s" or "A, lease 2.0 s left"."""
    match job.state:
        case "waiting":
            return f"due at {seconds(job.due)}"
        case "running":
            left = max(0, job.lease_until - now)
            return f"{job.worker}, lease {seconds(left)} left"
    return job.state
