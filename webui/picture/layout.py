"""Sorts jobs and workers into their places in the picture.

A *chip* is a job's small box, and a *place* is an area of the picture. The places are the keys of `PLACE_HUES`.
Ready jobs fill the "line", then the small rows "crowd" and "far". The "shelf" has the pending jobs that no
worker can get yet, and "lease" has one position for each worker.
"""

from collections import Counter
from collections.abc import Callable, Container, Iterable
from typing import TYPE_CHECKING, Literal, NamedTuple, cast

from jobqueue import JobQueue, JobStatus, JobView
from webui.picture.workers import Mood, SimulatedWorker, WorkerState

if TYPE_CHECKING:
    from jobqueue.memory import MemoryStore

# How many jobs each place shows. Ready jobs that don't fit the line stand behind it in two small rows.
READY_LINE_JOBS = 7  # the front page's backpressure rejects any more
JOBS_PER_SMALL_ROW = 12
MAX_READY_SHOWN = READY_LINE_JOBS + 2 * JOBS_PER_SMALL_ROW
MAX_HELD_BACK_SHOWN = 3
MAX_DONE_SHOWN = 3
MAX_DEAD_SHOWN = 5
MAX_PAYMENTS_SHOWN = 4

Face = Literal[Mood, "working", "frozen", "crashed", "zombie"]
LeaseLineStyle = Literal["taut", "snapped", "hanging", "polling", ""]

# A hue is the CSS class of a color; `static/picture.css` defines them.
PLACE_HUES = {
    "line": "ready", "crowd": "ready", "far": "ready", "shelf": "wait",
    "lease": "run", "done": "ok", "dead": "dead",
}  # fmt: skip
FACE_HUES: dict[Face, str] = {
    "working": "run", "idle": "wait", "starting": "wait",
    "frozen": "ghost", "zombie": "ghost", "refused": "ghost",
    "crashed": "dead", "failed": "dead",
}  # fmt: skip


class Chip(NamedTuple):
    """A job's small box in the picture.

    The style sheet turns its `place` and `position` into coordinates.
    """

    job: JobView
    place: str
    position: int
    hue: str
    icon: str
    is_yours: bool


class WorkerRow:
    """One worker's row in the picture.

    Args:
        worker: its real state.
        record: the job that the queue has leased to it.
        lost_job: the job of a zombie or a rejected worker, as the queue has it now; None if it's deleted.
    """

    has_own_tokens = False  # True for a learner's own queue class, which can reject an unexpired token
    compares_tokens = True  # whether a rejection shows the current holder's token beside the rejected one
    is_hung = False  # whether a frozen worker's heartbeats continue
    has_endless_lease = False  # whether the queue runs without leases
    held_token = ""  # the token of the job in the worker's hand, for pictures that show it

    def __init__(self, worker: WorkerState, record: JobView | None, lost_job: JobView | None) -> None:
        self.worker = worker
        self.record = record
        self.lost_job = lost_job
        self.is_simulated = isinstance(worker, SimulatedWorker)  # if so, it has buttons
        self.is_zombie = worker.lease is not None and record is None
        self.progress = round(worker.progress, 2)
        self.hue = FACE_HUES[self.face_icon]

    @property
    def face_icon(self) -> Face:
        """The name of the face icon that shows the worker's state, such as "frozen"."""
        if self.is_zombie:
            return "zombie"
        if self.worker.state != "awake":
            return self.worker.state
        return "working" if self.worker.lease else self.worker.mood

    @property
    def lease_line_style(self) -> LeaseLineStyle:
        """The style of the line drawn between the worker and its leased job, or "" for no line."""
        if self.worker.lease:
            return "taut" if self.record else "snapped"
        if self.record:
            return "hanging"
        return "polling" if self.face_icon == "idle" and self.is_simulated else ""

    @property
    def lost_job_phrase(self) -> str:
        """A phrase for what became of the job that this worker lost, such as "went to B"."""
        if not (job := self.lost_job):
            return "is deleted"
        if job.status is JobStatus.RUNNING:
            return f"went to {job.worker_id}"
        return "is done" if job.status is JobStatus.SUCCEEDED else f"is {job.status.lower()}"


def count_submitted_jobs(queue: JobQueue) -> Counter[JobStatus]:
    """Count all jobs that a queue in memory has ever had, by status. A deleted job keeps its last status."""
    store = cast("MemoryStore", queue._store)  # noqa: SLF001 - `stats` leaves out the deleted jobs
    return Counter(store.peek_counts()) + store.dropped


def name_counts(counts: Counter[JobStatus]) -> dict[str, int]:
    """Return the count of each status, under the word that the picture has for that status."""
    return {"done" if status is JobStatus.SUCCEEDED else status.lower(): counts[status] for status in JobStatus}


def split_ready_jobs_into_rows(ready: list[JobView]) -> dict[str, list[JobView]]:
    """Split the ready jobs into the picture's main row and the two small rows behind it."""
    behind_line = ready[READY_LINE_JOBS:]
    return {
        "line": ready[:READY_LINE_JOBS],
        "crowd": behind_line[:JOBS_PER_SMALL_ROW],
        "far": behind_line[JOBS_PER_SMALL_ROW:],
    }


def choose_job_icon(type: str, payload: str) -> str:
    """Return the name of a job's icon."""
    return "broken" if payload == "broken" else {"video": "film", "score": "report"}.get(type, type)


def build_job_chips(
    places: dict[str, Iterable[JobView | None]],
    rows: Iterable[WorkerRow],
    icon: Callable[[JobView], str],
    yours: Container[int],
) -> list[Chip]:
    """Return a `Chip` to draw for each job in these areas of the picture.

    None in place of a job leaves that position empty.
    """
    held_by_zombies = {row.worker.lease.job_id for row in rows if row.is_zombie and row.worker.lease}
    chips = []
    for place, jobs in places.items():
        for position, job in enumerate(jobs):
            if job is None:
                continue
            chip = Chip(
                job,
                place,
                position,
                hue="ghost" if job.id in held_by_zombies else PLACE_HUES[place],
                icon=icon(job),
                is_yours=job.priority in yours,
            )
            chips.append(chip)

    # Always in the same order: an element's move is animated only if it keeps its place in the HTML.
    return sorted(chips, key=lambda chip: chip.job.id)


def describe_delay(attempts: Iterable[int]) -> str:
    """Return the words for some pending jobs that aren't due yet, given the attempts that each has had.

    >>> describe_delay([0, 0]), describe_delay([1, 2]), describe_delay([0, 1])
    ('scheduled', 'backing off', 'not ready')
    """
    labels = {"backing off" if count else "scheduled" for count in attempts}
    return labels.pop() if len(labels) == 1 else "not ready"
