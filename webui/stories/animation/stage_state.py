"""The state of each job and worker on the stage, computed by applying the moves of beats in order.

`moves.py` describes the moves. The JavaScript in `webui/static/js/stage/` must apply them in the same way,
to draw them. This version serves pages without JavaScript, the text for screen readers, and the questions.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Final, Literal

from jobqueue.display.icons import kind_of
from jobqueue.display.units import seconds
from jobqueue.model import BANDS
from webui.stories.animation.beats import Beat
from webui.stories.animation.moves import Move

# The states of a job on the stage.
StagedJobState = Literal["waiting", "ready", "running", "succeeded", "dead", "cancelled"]
WAITING: Final = "waiting"
READY: Final = "ready"
RUNNING: Final = "running"
SUCCEEDED: Final = "succeeded"
DEAD: Final = "dead"
CANCELLED: Final = "cancelled"

# The states of a worker.
StagedWorkerState = Literal["idle", "working", "frozen", "crashed", "zombie"]
IDLE: Final = "idle"
WORKING: Final = "working"
FROZEN: Final = "frozen"
CRASHED: Final = "crashed"
ZOMBIE: Final = "zombie"


@dataclass(frozen=True, slots=True)
class StagedJob:
    """A job as the animation shows it, with its state and its latest lease."""

    id: str
    type: str
    band: str
    tenant: str = ""
    state: StagedJobState = READY
    due: int = 0
    attempts: int = 0
    worker: str = ""
    token: str = ""
    lease_until: int = 0

    @property
    def noun(self) -> str:
        """What pictures call a job of this type, such as "email" for the type "mail"."""
        return kind_of(self.type).noun

    @property
    def state_word(self) -> str:
        """What pictures call the job's state, such as "backing off" or "done"."""
        if self.state == WAITING:
            return "backing off" if self.attempts else "scheduled"
        return "done" if self.state == SUCCEEDED else self.state


@dataclass(frozen=True, slots=True)
class StagedTask:
    """A job that a worker is holding, as far as the worker knows.

    `lost` is true if the queue has taken the job away without the worker knowing.
    """

    job: str
    token: str
    lost: bool = False


_NO_TASK = StagedTask("", "")


@dataclass(frozen=True, slots=True)
class StagedWorker:
    """A worker as the animation shows it.

    `tasks` are the jobs that the worker holds, as far as it knows. It works on the first of them.
    """

    name: str
    tasks: tuple[StagedTask, ...] = ()
    frozen: bool = False
    crashed: bool = False
    refused: str = ""  # the token that the queue last rejected, until the worker gets another job

    @property
    def task(self) -> StagedTask:
        """The job that the worker is working on, or a placeholder with an empty job id."""
        return self.tasks[0] if self.tasks else _NO_TASK

    @property
    def state(self) -> StagedWorkerState:
        """The worker's state: idle, working, frozen, crashed or zombie."""
        if self.crashed:
            return CRASHED
        if self.frozen:
            return FROZEN
        if self.tasks:
            return ZOMBIE if self.task.lost else WORKING
        return IDLE


@dataclass(slots=True)
class StageState:
    """The state of all jobs and workers at one point in an animation.

    `effects` counts how many times each job's side effect has happened.
    """

    jobs: dict[str, StagedJob] = field(default_factory=dict)
    workers: dict[str, StagedWorker] = field(default_factory=dict)
    effects: dict[str, int] = field(default_factory=dict)
    line: tuple[str, ...] = ()  # the ready jobs that polls would get, in that order

    @classmethod
    def after(cls, workers: Iterable[str], beats: Iterable[Beat]) -> "StageState":
        """Build the state that results from playing these beats, starting with idle workers and no jobs."""
        stage_state = cls(workers={name: StagedWorker(name) for name in workers})
        for beat in beats:
            stage_state.play(beat)
        return stage_state

    def play(self, beat: Beat) -> None:
        """Update the jobs and workers with the events of one animation step."""
        for move in beat.moves:
            self._update_workers(move)  # first, since it needs the jobs as they were before the move
            self._update_job(move, beat.at)
            if move["kind"] == "effect":
                self.effects[move["job"]] = self.effects.get(move["job"], 0) + 1
        self.line = beat.line

    def in_state(self, state: str) -> list[StagedJob]:
        """Return the jobs that are in a state.

        Ready jobs are in delivery order, and others in submission order.
        """
        jobs = [job for job in self.jobs.values() if job.state == state]
        if state != READY:
            return jobs
        places = {job_id: place for place, job_id in enumerate(self.line)}
        # Jobs that are held back aren't in the line. They come last, by band and then by age.
        return sorted(jobs, key=lambda job: (places.get(job.id, len(places)), BANDS.index(job.band), job.due))

    def words(self) -> str:
        """Describe the state of all jobs and workers in sentences.

        Jobs are described as the queue sees them, and workers with the jobs that they believe they hold.
        """
        pending = ", ".join(
            f"{job.id} {job.state_word}" for job in self.in_state(READY) + self.in_state(WAITING)
        )
        running = ", ".join(f"{job.id} on {job.worker}" for job in self.in_state(RUNNING)) or "none"
        sentences = [
            f"Pending: {pending or 'none'}.",
            f"Running: {running}.",
            *(_describe_worker(worker) for worker in self.workers.values()),
            f"Dead: {_format_job_ids(self.in_state(DEAD))}.",
            f"Done: {_format_job_ids(self.in_state(SUCCEEDED))}.",
            f"Work done in the outside world: {sum(self.effects.values())}.",
        ]
        return " ".join(sentences)

    def _update_job(self, move: Move, at: int) -> None:
        """Update the job that an animation event (move) is about, if there is one."""
        job_id = move.get("job", "")
        if move["kind"] == "submit":
            job = StagedJob(job_id, move["type"], move["band"], move.get("tenant", ""))
            self.jobs[job_id] = _copy_job_as_pending(job, move, at)
        elif move["kind"] == "drop":
            self.jobs.pop(job_id, None)
        elif job_id in self.jobs:
            self.jobs[job_id] = _apply_move_to_job(self.jobs[job_id], move, at)

    def _update_workers(self, move: Move) -> None:
        """Update the worker that an animation event is about, and any worker whose job it takes away."""
        if self._takes_job_from_its_workers(move):
            for name, worker in self.workers.items():
                self.workers[name] = _set_lease_lost(worker, move["job"], lost=True)

        name = move.get("worker", "")
        if name in self.workers:
            self.workers[name] = _apply_move_to_worker(self.workers[name], move)

    def _takes_job_from_its_workers(self, move: Move) -> bool:
        """Return whether an event takes its job away from any worker that is still working on it.

        That is an expiry, a completion, or a delivery of a running job to another worker.
        """
        if move["kind"] == "lease":  # a flawed queue gives one job to two workers
            job = self.jobs[move["job"]]
            return job.state == RUNNING and job.worker != move.get("worker")
        return move["kind"] in {"expire", "done"}


# -- what the queue knows --------------------------------------------------------------------------------

_STATE_AFTER: dict[str, StagedJobState] = {"due": READY, "done": SUCCEEDED, "dead": DEAD, "cancel": CANCELLED}


def _apply_move_to_job(job: StagedJob, move: Move, at: int) -> StagedJob:
    """Return a job's new state after an animation event (move) at the instant `at`."""
    unheld = replace(job, worker="", token="")
    match move["kind"]:
        case "lease":
            job = replace(_copy_job_as_running(job, move), attempts=move["attempt"])
        case "renew":
            job = _copy_job_as_running(job, move)
        case "age":
            job = replace(job, band=move["band"])
        case "rest":
            job = _copy_job_as_pending(unheld, move, at)
        case "redrive":
            job = replace(_copy_job_as_pending(unheld, move, at), attempts=move.get("attempt", 0))
        case "release":
            job = replace(unheld, state=READY, attempts=job.attempts - 1)
        case kind if kind in _STATE_AFTER:
            job = replace(unheld, state=_STATE_AFTER[kind])
    return job


def _copy_job_as_running(job: StagedJob, lease: Move) -> StagedJob:
    return replace(job, state=RUNNING, worker=lease["worker"], token=lease["token"], lease_until=lease["until"])


def _copy_job_as_pending(job: StagedJob, move: Move, at: int) -> StagedJob:
    due = move.get("until", at)
    return replace(job, state=WAITING if due > at else READY, due=due)


# -- what the workers believe ----------------------------------------------------------------------------


def _apply_move_to_worker(worker: StagedWorker, move: Move) -> StagedWorker:
    """Return a worker's new state after an animation event (move) that is about this worker."""
    job_id = move.get("job", "")
    other_tasks = tuple(task for task in worker.tasks if task.job != job_id)
    match move["kind"]:
        case "lease":
            worker = replace(worker, tasks=(*worker.tasks, StagedTask(job_id, move["token"])), refused="")
        case "renew":
            worker = _set_lease_lost(worker, job_id, lost=False)
        case "done" | "release" | "fail" | "lost":
            worker = replace(worker, tasks=other_tasks)
        case "refuse" if any(task.job == job_id for task in worker.tasks):
            worker = replace(worker, tasks=other_tasks, refused=move.get("token", ""))
        case "freeze" | "wake":
            worker = replace(worker, frozen=move["kind"] == "freeze")
        case "crash" | "restart":
            worker = replace(worker, crashed=move["kind"] == "crash", frozen=False, tasks=())
    return worker


def _set_lease_lost(worker: StagedWorker, job_id: str, *, lost: bool) -> StagedWorker:
    tasks = tuple(replace(task, lost=lost) if task.job == job_id else task for task in worker.tasks)
    return replace(worker, tasks=tasks)


# -- texts -----------------------------------------------------------------------------------------------


def _describe_worker(worker: StagedWorker) -> str:
    state = "a zombie" if worker.state == ZOMBIE else worker.state
    jobs = " and ".join(task.job for task in worker.tasks)
    return f"{worker.name} is {state} with {jobs}." if jobs else f"{worker.name} is {state}."


def _format_job_ids(jobs: Iterable[StagedJob]) -> str:
    return ", ".join(job.id for job in jobs) or "none"


def where(job: StagedJob, now: int) -> str:
    """Return a short label for a job's state, such as "backing off until 5.0 s" or "A, lease 2.0 s left"."""
    if job.state == WAITING:
        return f"{job.state_word} {'until' if job.attempts else 'for'} {seconds(job.due)}"
    if job.state == RUNNING:
        left = max(0, job.lease_until - now)
        return f"{job.worker}, lease {seconds(left)} left"
    return job.state_word
