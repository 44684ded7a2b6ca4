"""Lesson 02's puzzle, in which `lease_for(past)` chooses the length of a lease.

The lease must outlast a slow job, but expire soon after a worker crashes.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import NamedTuple

from jobqueue import EventLog, IllegalStateError, JobQueue, ManualClock, RetryPolicy
from lesson.display import Shown
from lesson.puzzles.guard import call_for_millis
from lesson.puzzles.rounds import Round, counted, draw, duration, lanes_of, stacked, with_outcome


class JobType(NamedTuple):
    """A type of job in the puzzle, with its durations in milliseconds.

    `past` has the durations of earlier jobs, and `slow` is the duration of today's slow job. `patience` is the
    longest time that a job may be stuck after a crash.
    """

    name: str
    past: list[int]
    slow: int
    patience: int


_ROUNDS = {
    "Round 1 of 2: login codes and videos": [
        JobType("login code", [1000, 2000, 4000, 1000], slow=4000, patience=15_000),
        JobType("video", [40_000, 50_000, 90_000, 40_000], slow=90_000, patience=300_000),
    ],
    "Round 2 of 2: invoices and reports, on a slow day": [
        JobType("invoice", [3000, 20_000, *[2000, 3000] * 12], slow=23_000, patience=75_000),
        JobType("report", [500_000, 400_000, 600_000], slow=690_000, patience=2_000_000),
    ],
}


def play(lease_for: Callable[..., object]) -> Iterator[Round]:
    """Yield rounds that test the learner's lease length on a slow job and on a job whose worker crashes."""
    for title, job_types in _ROUNDS.items():
        faults = []
        pictures = []
        for job_type in job_types:
            (lease_millis,) = call_for_millis(lease_for, [list(job_type.past)], least=1)
            found, picture = _try_lease(job_type, lease_millis)
            faults += found
            pictures.append(picture)
        success = "Each slow job ran only once. After each crash, another worker took over in time."
        yield Round(title, faults, success, stacked(pictures))


def _try_lease(job_type: JobType, lease_millis: int) -> tuple[list[str], Shown]:
    """Simulate a slow job and a crash with this lease length, and return the faults and a picture."""
    slow = _run(job_type.name, "Slow job", lease_millis, job_type.slow)
    crashed = _run(job_type.name, "Worker crash", lease_millis, min(job_type.past), crashes="A")
    runs = slow.view("J1").attempts
    stuck_millis = crashed.history("J1")[1].started_at
    is_in_time = stuck_millis <= job_type.patience

    faults = []
    if runs > 1:
        faults.append(f"A slow {job_type.name} job ran {runs} times. {_why_too_short(job_type, lease_millis)}")
    if not is_in_time:
        faults.append(
            f"After a worker crashed, its {job_type.name} job was stuck for {duration(stuck_millis)}, "
            f"until the lease expired. This type of job may be stuck for at most {duration(job_type.patience)}."
        )

    stuck = f"stuck for {duration(stuck_millis)}"
    is_done = crashed.view("J1").status == "SUCCEEDED"
    note = f"limit: {duration(job_type.patience)}" if is_done else "then every retry's lease expired too"
    lanes = [
        with_outcome(
            lanes_of(slow)[0], counted(runs, "run"), f"needs {duration(job_type.slow)}", is_right=runs == 1
        ),
        with_outcome(lanes_of(crashed)[0], stuck, note, is_right=is_in_time and is_done),
    ]
    return faults, draw(lanes, f"Your lease for {job_type.name} jobs: {duration(lease_millis)}")


def _run(name: str, title: str, lease_millis: int, work_millis: int, crashes: str = "") -> JobQueue:
    """Run one job on a new queue until the job ends, and return the queue.

    As soon as a lease expires, the next worker takes the job. `crashes` names a worker that crashes.
    """
    clock = ManualClock()
    queue = JobQueue(clock, RetryPolicy(3, 0, 0), log=EventLog())
    queue.submit(name, title)
    for worker in "ABC":
        lease = queue.poll(worker, lease_millis)
        if lease is None:
            break
        if worker == crashes or work_millis > lease_millis:
            clock.advance_to(lease.lease_until)
            continue
        clock.advance(work_millis)
        with suppress(IllegalStateError):
            queue.complete(lease.job_id, lease.token)
    return queue


def _why_too_short(job_type: JobType, lease_millis: int) -> str:
    needs = f"The job takes {duration(job_type.slow)}"
    if lease_millis == job_type.slow:
        return (
            f"{needs}, which is exactly as long as your lease. "
            "A report that arrives exactly at the lease's expiry time is already too late."
        )
    explanation = f"{needs}, but your lease expired after {duration(lease_millis)}."
    if job_type.slow > max(job_type.past):
        explanation += f" Before today, the slowest job of this type took {duration(max(job_type.past))}."
    return explanation
