"""The lesson's puzzle, in which `lease_for(past)` chooses the length of a lease.

The lease must outlast a slow job, but expire soon after a worker crashes.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import NamedTuple

from jobqueue import EventLog, IllegalStateError, JobQueue, ManualClock, RetryPolicy
from lesson.display import Shown
from lesson.puzzles.guard import collect_learner_durations
from lesson.puzzles.rounds import (
    Round,
    add_result_label,
    build_timeline_rows,
    draw_titled_timeline,
    format_count,
    format_duration,
    stack_outputs,
)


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
            (lease_millis,) = collect_learner_durations(lease_for, [list(job_type.past)], least=1)
            found, picture = _evaluate_lease_length(job_type, lease_millis)
            faults += found
            pictures.append(picture)
        success = "Each slow job ran only once. After each crash, another worker took over in time."
        yield Round(title, faults, success, stack_outputs(pictures))


def _evaluate_lease_length(job_type: JobType, lease_millis: int) -> tuple[list[str], Shown]:
    """Simulate a slow job and a crash with this lease length, and return the faults and a picture."""
    slow = _simulate_one_job(job_type.name, "Slow job", lease_millis, job_type.slow)
    crashed = _simulate_one_job(job_type.name, "Worker crash", lease_millis, min(job_type.past), crashes="A")
    runs = slow.view("J1").attempts
    stuck_millis = crashed.history("J1")[1].started_at
    is_in_time = stuck_millis <= job_type.patience

    faults = []
    if runs > 1:
        faults.append(
            f"A slow {job_type.name} job ran {runs} times. {_explain_short_lease(job_type, lease_millis)}"
        )
    if not is_in_time:
        faults.append(
            f"After a worker crashed, its {job_type.name} job was stuck for {format_duration(stuck_millis)}, "
            "until the lease expired. "
            f"This type of job may be stuck for at most {format_duration(job_type.patience)}."
        )

    stuck = f"stuck for {format_duration(stuck_millis)}"
    is_done = crashed.view("J1").status == "SUCCEEDED"
    note = f"limit: {format_duration(job_type.patience)}" if is_done else "then every retry's lease expired too"
    lanes = [
        add_result_label(
            build_timeline_rows(slow)[0],
            format_count(runs, "run"),
            f"needs {format_duration(job_type.slow)}",
            is_right=runs == 1,
        ),
        add_result_label(build_timeline_rows(crashed)[0], stuck, note, is_right=is_in_time and is_done),
    ]
    return faults, draw_titled_timeline(
        lanes, f"Your lease for {job_type.name} jobs: {format_duration(lease_millis)}"
    )


def _simulate_one_job(
    name: str, title: str, lease_millis: int, work_millis: int, crashes: str = ""
) -> JobQueue:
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


def _explain_short_lease(job_type: JobType, lease_millis: int) -> str:
    needs = f"The job takes {format_duration(job_type.slow)}"
    if lease_millis == job_type.slow:
        return (
            f"{needs}, which is exactly as long as your lease. "
            "A report that arrives exactly at the lease's expiry time is already too late."
        )
    explanation = f"{needs}, but your lease expired after {format_duration(lease_millis)}."
    if job_type.slow > max(job_type.past):
        explanation += (
            f" Before today, the slowest job of this type took {format_duration(max(job_type.past))}."
        )
    return explanation
