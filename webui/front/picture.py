"""Prepares the front page's picture: each job's place, and each worker beside the queue's record of it.

A picture is made five times a second, so it asks the queue only for the jobs that it shows.
"""

from collections.abc import Iterable
from contextlib import suppress
from typing import Any, NamedTuple

from jobqueue import EventKind, JobQueue, JobStatus, JobView, UnknownJobError
from webui.front.discoveries import BACKLOG_JOBS, TROUBLES, YOURS
from webui.front.workers import LEASE, TICK, WORK, Worker
from webui.front.world import FULL_LINE, MOST_PENDING, MOST_REDRIVES, World

CROWD_ROW, ON_SHELF, IN_DONE, IN_DEAD = 12, 4, 7, 5

# The hue of a job's place, and of a worker's face.
HUES = {"line": "ready", "crowd": "ready", "far": "ready", "shelf": "wait", "lease": "run", "done": "ok"}
HUES |= {"working": "run", "idle": "wait", "starting": "wait"}
HUES |= dict.fromkeys(("frozen", "zombie", "refused"), "ghost")
HUES |= dict.fromkeys(("dead", "crashed", "failed"), "dead")


class Chip(NamedTuple):
    """A job on the page. The style sheet turns its place and its position there into coordinates."""

    job: JobView
    place: str
    position: int
    hue: str
    icon: str
    attempt: int
    is_yours: bool
    can_redrive: bool


class Row:
    """One worker's row in the picture: its real state, and `record`, the job leased to it by the queue."""

    def __init__(self, worker: Worker, record: JobView | None) -> None:
        self.worker, self.record, lease = worker, record, worker.lease
        self.is_zombie = lease is not None and record is None
        self.progress = round(worker.worked / WORK[lease.type], 2) if lease else 0
        self.face: str = "working" if lease else worker.mood
        if self.is_zombie or worker.state != "awake":
            self.face = "zombie" if self.is_zombie else worker.state
        self.hue = HUES[self.face]

    @property
    def tether(self) -> str:
        """The style of the line from the queue's record to the worker, such as "taut"; "" for no line."""
        if self.worker.lease:
            return "taut" if self.record else "snapped"
        return "hanging" if self.record else "polling" if self.face == "idle" else ""

    @property
    def lost_job(self) -> JobView | None:
        """The job of a zombie or a refused worker, as the queue has it now. None if it's deleted."""
        lease = self.worker.lease or self.worker.refused
        return next(iter(views(self.worker.queue, [lease.job_id] if lease else [])), None)

    @property
    def fate(self) -> str:
        """A phrase for what became of the job that this worker lost, such as "went to B"."""
        if not (job := self.lost_job):
            return "is deleted"
        if job.status is JobStatus.RUNNING:
            return f"went to {job.worker_id}"
        return "is done" if job.status is JobStatus.SUCCEEDED else f"is {job.status.lower()}"


def picture_of(world: World) -> dict[str, Any]:
    """Return the variables of `templates/front/world.html`."""
    queue, stats = world.queue, world.queue.stats()
    records = {job.worker_id: job for job in queue.list_jobs(status="RUNNING")}
    rows = [Row(worker, records.get(name)) for name, worker in world.workers.items()]
    ready, held_back = views(queue, queue.next_up(FULL_LINE + 2 * CROWD_ROW)), not_ready(world)
    done = views(queue, world.latest[EventKind.COMPLETED])[:IN_DONE]
    places: dict[str, Iterable[JobView | None]] = {
        "line": ready[:FULL_LINE],
        "crowd": ready[FULL_LINE:][:CROWD_ROW],
        "far": ready[FULL_LINE + CROWD_ROW :],
        "shelf": held_back[:ON_SHELF],
        "lease": [row.record for row in rows],
        "done": done,
        "dead": latest_dead(world),
    }
    haunted = {row.worker.lease.job_id for row in rows if row.is_zombie and row.worker.lease}
    chips = [
        Chip(
            job,
            place,
            position,
            hue="ghost" if job.id in haunted else HUES[place],
            icon="broken" if job.type == "photo" and queue.payload(job.id) == "broken" else job.type,
            attempt=job.attempts,
            is_yours=job.priority == YOURS,
            can_redrive=place == "dead" and job.redrive_generation < MOST_REDRIVES,
        )
        for place, jobs in places.items()
        for position, job in enumerate(jobs)
        if job
    ]
    return {
        "world": world,
        "now": world.clock.now(),
        "counts": {
            "pending": stats.by_status["PENDING"],
            "running": stats.running,
            "done": stats.attempts_succeeded,  # the queue keeps only the latest of these jobs
            "dead": stats.by_status["DEAD"],
        },
        "held_back": len(held_back),
        "has_crowd": len(ready) > FULL_LINE,
        "is_flooded": len(ready) >= BACKLOG_JOBS and world.jobs_a_second > 1 and not world.turns_jobs_away(),
        "rows": rows,
        # Always in the same order: an element that keeps its place in the page can glide.
        "chips": sorted(chips, key=lambda chip: chip.job.id),
        "troubles": TROUBLES,
        "times": {"tick": TICK, "lease": LEASE},
    }


def not_ready(world: World) -> list[JobView]:
    """Return the pending jobs that no worker can get: they back off, or their type is paused."""
    retried = views(world.queue, world.latest[EventKind.RETRY_SCHEDULED])
    jobs = [job for job in retried if job.status is JobStatus.PENDING and job.next_run_at > world.clock.now()]
    for type in world.queue.paused():
        jobs += world.queue.list_jobs(status="PENDING", type=type, limit=2 * MOST_PENDING)
    return sorted(set(jobs), key=lambda job: (job.submitted_at, job.id))


def latest_dead(world: World) -> list[JobView]:
    """Return the dead letters to show: the most recent ones, filled up with older ones."""
    jobs = views(world.queue, world.latest[EventKind.DEAD_LETTERED])
    dead = [job for job in jobs if job.status is JobStatus.DEAD]
    if len(dead) < IN_DEAD:
        dead += [job for job in world.queue.list_jobs(status="DEAD", limit=IN_DEAD) if job not in dead]
    return dead[:IN_DEAD]


def views(queue: JobQueue, job_ids: Iterable[str]) -> list[JobView]:
    """Return these jobs, each once, without those that the queue has deleted."""
    found = []
    for job_id in dict.fromkeys(job_ids):
        with suppress(UnknownJobError):
            found.append(queue.view(job_id))
    return found
