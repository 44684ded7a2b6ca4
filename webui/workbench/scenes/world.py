"""Simulates the front page's workers and bank on a learner's queue.

A scene function controls this world, and each tick of its clock adds a frame.
"""

from collections.abc import Callable
from copy import copy, deepcopy
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import NamedTuple, cast

from exercises.checking import SourceLine
from jobqueue import JobQueue, JobStatus, JobView, ManualClock
from webui.picture.bank import Bank
from webui.picture.controls import NewJob
from webui.picture.workers import TICK, Worker, WorkerState
from webui.workbench.scenes.answer_calls import AnswerCalls, CallError, Delivery, LoggedCall

LEASE_MILLIS = 5000
WORKERS = "ABC"


class Ending(Enum):
    """How a scene, or one of its events, has turned out for the learner's queue."""

    NONE = auto()
    HELD = auto()
    FAILED = auto()
    UNFINISHED = auto()  # for example, because a method isn't written yet


_HUES = {Ending.NONE: "", Ending.HELD: "ok", Ending.FAILED: "dead", Ending.UNFINISHED: "run"}


class Caption(NamedTuple):
    """The headline and text above the picture."""

    headline: str
    text: str = ""
    ending: Ending = Ending.NONE
    line: SourceLine | None = None

    @property
    def hue(self) -> str:
        """The CSS class that colors the headline."""
        return _HUES[self.ending]


def _create_bank() -> Bank:
    return Bank(on_repeat=lambda _earlier, _again: None)


@dataclass(frozen=True)
class Frame:
    """One instant of a scene.

    If the frame has a `button`, playback stops there until the learner presses it.
    """

    caption: Caption
    button: str = ""
    now: int = 0
    workers: list[WorkerState] = field(default_factory=lambda: [WorkerState(name) for name in WORKERS])
    bank: Bank = field(default_factory=_create_bank)
    views: dict[str, JobView] = field(default_factory=dict)
    broken: frozenset[str] = frozenset()  # job ids
    hand_outs: list[Delivery] = field(default_factory=list)
    calls: list[LoggedCall] = field(default_factory=list)
    held: int = 0  # in "Pay once": how many of its cases have passed
    has_paid_once: bool = False  # in the last frame of "Pay once": whether all cases passed, and not by luck
    printed: str = ""  # in the last frame: everything that the answer printed during the scene


STARTING_FRAME = Frame(Caption("Starting your queue…"))


class SceneWorld:
    """The queue, clock, workers and bank of one run of a scene.

    Any method that calls the learner's queue can raise `CallError`.
    """

    def __init__(
        self, queue: AnswerCalls, clock: ManualClock, bank: Bank | None = None, worker: type[Worker] = Worker
    ) -> None:
        self.queue = queue
        self.clock = clock
        self.bank = bank or _create_bank()
        as_queue = cast("JobQueue", queue)  # without fixes, a worker calls only poll, complete and fail
        self.workers = {
            name: worker(name, as_queue, clock, lambda _lease, _error: None, LEASE_MILLIS, self.bank, set())
            for name in WORKERS
        }
        self.views: dict[str, JobView] = {}
        self.caption = Caption("Three workers are using your queue.")
        self.frames: list[Frame] = []

    def submit(self, type: str, payload: str = "fine", priority: int = 0) -> str:
        """Submit a job, and return its id."""
        job_id = self.queue.submit(NewJob(type, payload, priority))
        self.refresh_job_views()
        self.add_frame()
        return job_id

    def set_caption(self, headline: str, text: str = "") -> None:
        """Set the caption of the frames that follow."""
        self.caption = Caption(headline, text)

    def wait_for(self, button: str, headline: str, text: str = "") -> None:
        """Set the caption, and add a frame at which playback waits for the learner to press `button`."""
        self.set_caption(headline, text)
        self.add_frame(button)

    def run_workers(self, millis: int, until: Callable[[], object] = lambda: False) -> bool:
        """Advance the simulation by up to `millis`, and record a frame for each tick.

        Stop as soon as `until` returns true, and return whether it did.
        """
        for _ in range(millis // TICK):
            if until():
                break
            self.tick()
            self.add_frame()
        return bool(until())

    def tick(self) -> None:
        """Advance the clock by one tick, and let each worker act once."""
        self.clock.advance(TICK)
        for worker in self.workers.values():
            worker.step()
            self._require_no_double_delivery(worker)
        self.refresh_job_views()
        self._require_leased_jobs_running()

    def refresh_job_views(self) -> None:
        """Refresh `views` by calling the learner's `view` method for each job."""
        for job_id in self.queue.jobs:
            self.views[job_id] = self.queue.view(job_id)

    def get_job_status(self, job_id: str) -> JobStatus:
        """Return a job's status, as the learner's `view` method last reported it."""
        return self.views[job_id].status

    def add_frame(self, button: str = "") -> None:
        """Append a snapshot of the current state to `frames`."""
        self.frames.append(self.build_frame(button))

    def build_frame(self, button: str) -> Frame:
        """Return a snapshot of the current state."""
        broken = {job_id for job_id, job in self.queue.jobs.items() if job.payload == "broken"}
        bank = deepcopy(self.bank)
        return Frame(
            self.caption,
            button,
            self.clock.now(),
            workers=[replace(worker, bank=bank) for worker in self.workers.values()],
            bank=bank,
            views=dict(self.views),
            broken=frozenset(broken - self.queue.fixed),
            hand_outs=[copy(delivery) for delivery in self.queue.hand_outs],
            calls=list(self.queue.calls),
        )

    # The captions of every scene rely on these two rules of task 1.

    def _require_no_double_delivery(self, worker: Worker) -> None:
        """Raise `CallError` if this worker has just received a job that is leased or already completed."""
        if not worker.lease or worker.worked:
            return
        job_id = worker.lease.job_id
        for earlier in self.queue.list_deliveries(job_id)[:-1]:
            holder = earlier.lease.worker_id
            gave = f"Your `poll` gave the job to worker {worker.name}"
            if earlier.is_valid(self.clock.now()):
                raise CallError(
                    f"Two workers have job {job_id}.", f"{gave}, but {holder}'s lease is still valid."
                )
            if earlier.accepted == "complete":
                raise CallError(f"Job {job_id} ran again.", f"{gave}, but {holder} had already completed it.")

    def _require_leased_jobs_running(self) -> None:
        """Raise `CallError` if a job has a valid lease, but the learner's `view` says that it isn't RUNNING.

        A job is exempt if any worker has reported on it since its latest delivery.
        """
        for job_id, job in self.views.items():
            deliveries = self.queue.list_deliveries(job_id)
            if not deliveries or job.status is JobStatus.RUNNING:
                continue
            latest = deliveries[-1]
            has_report = any(delivery.reported_at > latest.at for delivery in deliveries)
            if latest.is_valid(self.clock.now()) and not has_report:
                raise CallError(
                    f"Your `view` says that job {job_id} is {job.status}.",
                    f"But your `poll` gave the job to {latest.lease.worker_id}, whose lease is still valid.",
                )
