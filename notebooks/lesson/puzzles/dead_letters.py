"""The lesson's puzzle, in which `work(queue, lease, resize)` decides which failed photos to retry."""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from http import HTTPStatus
from typing import NamedTuple

from jobqueue import EventLog, JobQueue, Lease, ManualClock, RetryPolicy
from jobqueue.wording import listed
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import (
    Round,
    add_result_label,
    build_timeline_rows,
    draw_titled_timeline,
    format_count,
)

_ATTEMPTS = 4
_CALL_MILLIS = 2000
_LEASE_MILLIS = 10_000


class ServiceError(Exception):
    """An error response from the image service.

    `status` is its HTTP status, such as 404.
    """

    def __init__(self, status: int) -> None:
        super().__init__(f"{status} {HTTPStatus(status).phrase}")
        self.status = status


class Photo(NamedTuple):
    """A photo whose resize fails with an HTTP `status` until attempt `works_from`.

    If `works_from` is None, the resize never succeeds.
    """

    status: int
    works_from: int | None = None


_BATCHES = {
    "Round 1 of 2: today's photos": {
        "cat.jpg": Photo(503, works_from=3),
        "dog.jpg": Photo(404),
        "owl.jpg": Photo(500, works_from=2),
        "elk.jpg": Photo(429, works_from=2),
        "bee.jpg": Photo(400),
        "fox.jpg": Photo(500),
    },
    "Round 2 of 2: tomorrow's photos": {
        "ant.jpg": Photo(502, works_from=2),
        "yak.jpg": Photo(410),
        "emu.jpg": Photo(429, works_from=3),
        "cod.jpg": Photo(404),
        "gnu.jpg": Photo(451),
        "hen.jpg": Photo(504, works_from=4),
    },
}
_FAULTS = {
    "lost": (
        "Your worker reported success for {photos}, although the resize hadn't succeeded. "
        "A completed job never becomes a dead letter, so nobody will notice the problem."
    ),
    "no report": (
        "Your worker let a lease expire without a report for {photos}. "
        "Without a report, the only error that the queue can record is “lease expired”."
    ),
    "not completed": "Your worker resized {photos}, but didn't report success.",
    "dead too soon": "Your worker gave up on {photos}, although a later attempt would have succeeded.",
    "needless retries": "The queue retried {photos}, although the status means that no retry can succeed.",
    "not tried": "Your worker gave up on {photos} without calling resize().",
    "cancelled": (
        "Your worker cancelled {photos}. "
        "A cancelled job isn't a dead letter, so nobody will notice the problem."
    ),
}


def play(work: Callable[..., object]) -> Iterator[Round]:
    """Yield a round for each of two batches of photos, calling the learner's `work` for each delivery.

    The second batch has other names and statuses.
    """
    for title, photos in _BATCHES.items():
        yield _Batch(photos).play(work, title)


class _Batch:
    """A queue of photos, and the image service."""

    def __init__(self, photos: dict[str, Photo]) -> None:
        self.photos = photos
        self.clock = ManualClock()
        self.queue = JobQueue(self.clock, RetryPolicy(_ATTEMPTS, 1000, 8000), log=EventLog())
        self.jobs = {name: self.queue.submit("photo", name) for name in photos}
        self.calls: Counter[str] = Counter()
        self.resized: set[str] = set()

    def play(self, work: Callable[..., object], title: str) -> Round:
        """Deliver photos to the learner's `work` until every job has ended, and return the result."""
        while unfinished := [job for job in self.queue.list_jobs() if job.status in {"PENDING", "RUNNING"}]:
            if lease := self.queue.poll("A", _LEASE_MILLIS):
                self._run_attempt(work, lease)
                continue
            next_at = min(job.lease_until or job.next_run_at for job in unfinished)
            if next_at <= self.clock.now():
                raise Stop(
                    "The queue has stopped delivering photos. "
                    "In this puzzle, call only queue.complete() and queue.fail()."
                )
            self.clock.advance_to(next_at)

        names_by_outcome: dict[str, list[str]] = {}
        lanes = []
        for lane in build_timeline_rows(self.queue):
            name = lane.title
            outcome = self._classify_photo_outcome(name)
            names_by_outcome.setdefault(outcome, []).append(f"{name} ({self.photos[name].status})")
            labelled = replace(lane, note=str(ServiceError(self.photos[name].status)))
            lanes.append(
                add_result_label(
                    labelled, outcome, format_count(self.calls[name], "call"), is_right=outcome not in _FAULTS
                )
            )
        faults = [
            _FAULTS[outcome].format(photos=listed(names))
            for outcome, names in names_by_outcome.items()
            if outcome in _FAULTS
        ]
        success = (
            f"Your worker resized {len(self.resized)} photos. "
            f"The other {len(self.queue.dead_letters())} are dead letters."
        )
        return Round(title, faults, success, draw_titled_timeline(lanes))

    def _run_attempt(self, work: Callable[..., object], lease: Lease) -> None:
        if lease.job_id not in self.jobs.values() or lease.generation > _ATTEMPTS:
            raise Stop(
                "Your code put a photo back in the queue without using up an attempt, "
                "so the queue could never give up on that photo."
            )
        calls_before = self.calls.total()

        def resize(name: str) -> None:
            if name != lease.payload:
                raise Stop("The argument of resize() must be this photo's name, which is lease.payload.")
            if self.calls.total() > calls_before:
                raise Stop(
                    f"Your code called resize() twice for {name} in the same attempt. "
                    "If a call fails, report the failure, and the queue will retry the job after a backoff."
                )
            self.calls[name] += 1
            self.clock.advance(_CALL_MILLIS)
            photo = self.photos[name]
            if photo.works_from is None or lease.generation < photo.works_from:
                raise ServiceError(photo.status)
            self.resized.add(name)

        call_learner_code(work, self.queue, lease, resize)

    def _classify_photo_outcome(self, name: str) -> str:  # noqa: PLR0911 - one for each outcome
        """Return a label for how a photo's job ended, such as "resized" or "dead too soon".

        The label doesn't depend on any other photo.
        """
        photo = self.photos[name]
        job = self.queue.view(self.jobs[name])
        if any(attempt.outcome == "expired" for attempt in self.queue.history(job.id)):
            return "no report"
        if job.status == "SUCCEEDED":
            return "resized" if name in self.resized else "lost"
        if name in self.resized:
            return "not completed"
        if job.status == "CANCELLED":
            return "cancelled"
        if not self.calls[name]:
            return "not tried"
        if photo.works_from:
            return "dead too soon"
        is_wrong_request = photo.status < HTTPStatus.INTERNAL_SERVER_ERROR
        return "needless retries" if is_wrong_request and job.attempts > 1 else "dead letter"
