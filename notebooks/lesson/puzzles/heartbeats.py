"""The lesson's puzzle, in which `should_renew(now, last_sent, last_progress)` times a worker's heartbeats.

The worker never learns whether a heartbeat arrived. So the learner's function is asked once for each export,
and a round replays on a queue the export that those heartbeats serve worst.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

from jobqueue import EventLog, IllegalStateError, JobQueue, ManualClock, RetryPolicy
from lesson.display import Shown
from lesson.lanes import Bar, EndLabel, Lane, LaneMarker
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import (
    Round,
    add_result_label,
    build_timeline_rows,
    draw_titled_timeline,
    format_count,
    format_duration,
)
from lesson.puzzles.variables import remember_variables

_TICK_MILLIS = 1000
_LEASE_MILLIS = 10_000
_EXPORT_MILLIS = 60_000
_QUERY_MILLIS = 15_000
_WATCHED_MILLIS = 120_000  # how long the puzzle watches a hung export
_MAX_STUCK_MILLIS = 40_000
_MAX_HEARTBEATS = 30
_STAR_STUCK_MILLIS = 25_000
_STAR_HEARTBEATS = 15


class Export(NamedTuple):
    """An export that makes progress at every tick, except for a pause from `paused_at` to `resumes_at`.

    `resumes_at` is None if the work hangs.
    """

    paused_at: int
    resumes_at: int | None

    @property
    def end(self) -> int:
        """The time at which the run stops."""
        return _EXPORT_MILLIS if self.resumes_at else _WATCHED_MILLIS

    def find_last_progress(self, now: int) -> int:
        """Return the last time that the export made progress."""
        if self.resumes_at and now >= self.resumes_at:
            return now
        return min(now, self.paused_at)


class Plan(NamedTuple):
    """The times of the heartbeats that A sends during an export, and of the one that gets lost."""

    export: Export
    sent: Sequence[int]
    lost: int | None = None

    @property
    def arrivals(self) -> list[int]:
        """The times of the heartbeats that reach the queue."""
        return [at for at in self.sent if at != self.lost]

    @property
    def expires_at(self) -> int:
        """When the lease would expire if A never completed the job."""
        for earlier, later in pairwise([0, *self.arrivals]):
            if later - earlier >= _LEASE_MILLIS:
                return earlier + _LEASE_MILLIS
        return max(self.arrivals, default=0) + _LEASE_MILLIS

    @property
    def stuck_millis(self) -> int:
        """For a hung export, the time from the hang until the lease expires."""
        return self.expires_at - self.export.paused_at


class Run(NamedTuple):
    """A plan as it went on a queue. `taken_at` is when B got the job."""

    plan: Plan
    queue: JobQueue
    taken_at: int | None


def play(should_renew: Callable[..., object]) -> Iterator[Round]:
    """Yield rounds that test the learner's heartbeats on a slow query, a bad network and hung work."""
    # A pause in the first third comes first, because its picture is the easiest to read.
    pauses = sorted(range(0, _EXPORT_MILLIS, _TICK_MILLIS), key=lambda at: abs(at - _EXPORT_MILLIS // 3))
    slow_exports = [Export(at, at + _QUERY_MILLIS) for at in pauses if at + _QUERY_MILLIS <= _EXPORT_MILLIS]
    healthy = _collect_plans(should_renew, slow_exports)
    if not any(plan.sent for plan in healthy):
        raise Stop("Your function never returned True, so A sent no heartbeats. Is a return statement missing?")
    success = f"A kept the job in all {len(healthy)} exports, each with its slow query at a different time."
    yield _judge_healthy_plans("Round 1 of 4: a slow query", healthy, success)

    lossy = []
    for plan in healthy:
        lossy += [plan._replace(lost=at) for at in plan.sent]
    yield _judge_healthy_plans(
        "Round 2 of 4: a lost heartbeat", lossy, "A kept the job, whichever one was lost."
    )

    hung = _collect_plans(should_renew, [Export(at, None) for at in pauses])
    yield _judge_hung_plans("Round 3 of 4: hung work", hung)

    yield _judge_load("Round 4 of 4: the queue's load", healthy, hung)


def _collect_plans(should_renew: Callable[..., object], exports: Sequence[Export]) -> list[Plan]:
    """Ask the learner's function at every tick of each export, and note when it chose to renew."""
    reset_variables = remember_variables(should_renew)
    plans = []
    for export in exports:
        reset_variables()
        plans.append(Plan(export, call_learner_code(_collect_heartbeats, should_renew, export)))
    reset_variables()
    return plans


def _collect_heartbeats(should_renew: Callable[..., object], export: Export) -> list[int]:
    sent: list[int] = []
    for now in range(_TICK_MILLIS, export.end, _TICK_MILLIS):
        choice = should_renew(now, sent[-1] if sent else 0, export.find_last_progress(now))
        # None counts as False, so that a function can end without a `return`.
        if choice not in (True, False, None):
            raise Stop(f"Your function returned {choice!r}. It must return True or False.")
        if choice:
            sent.append(now)
    return sent


def _replay(plan: Plan) -> Run:
    """Run an export on a new queue, on which A renews as planned while B polls at every tick."""
    clock = ManualClock()
    queue = JobQueue(clock, RetryPolicy(2, 0, 0), log=EventLog())
    job = queue.submit("export", "The job")
    lease = queue.poll("A", _LEASE_MILLIS)
    assert lease is not None  # noqa: S101 - for the type checker

    taken_at = None
    while clock.now() < plan.export.end:
        clock.advance(_TICK_MILLIS)
        if clock.now() in plan.arrivals:
            with suppress(IllegalStateError):
                queue.renew(job, lease.token, _LEASE_MILLIS)
        if queue.poll("B", lease_millis=_WATCHED_MILLIS):
            taken_at = clock.now()
    if not taken_at and plan.export.resumes_at:
        queue.complete(job, lease.token)
    return Run(plan, queue, taken_at)


def _judge_healthy_plans(title: str, plans: Sequence[Plan], success: str) -> Round:
    plan = next((plan for plan in plans if plan.expires_at <= _EXPORT_MILLIS), plans[0])
    run = _replay(plan)
    if not run.taken_at:
        return Round(title, [], success, _draw_run(run, "1 run", "A kept the job", is_right=True))

    renewed_at = run.taken_at - _LEASE_MILLIS
    cause = f"The last heartbeat to arrive in time was at {format_duration(renewed_at)}."
    if not renewed_at:
        cause = "No heartbeat arrived before that."
    if plan.lost:
        cause += f" The one at {format_duration(plan.lost)} was lost."
    if silence := _describe_silence(plan, run.taken_at):
        cause += f" {silence}"
    if run.taken_at in plan.arrivals:
        cause += " A sent a heartbeat exactly at the expiry time, which is already too late."
    fault = (
        f"The export was healthy, but A's lease expired at {format_duration(run.taken_at)}, "
        f"so B started the export again. {cause}"
    )
    return Round(title, [fault], success, _draw_run(run, "2 runs", "A lost the job", is_right=False))


def _describe_silence(plan: Plan, expired_at: int) -> str:
    """Return a sentence if A paused its heartbeats during the slow query, as its lease ran out, or else ""."""
    gaps = list(pairwise([0, *plan.sent]))
    usual_millis = min((later - earlier for earlier, later in gaps), default=0)
    for earlier, later in gaps:
        is_in_query = plan.export.paused_at < later and earlier < plan.export.paused_at + _QUERY_MILLIS
        is_before_expiry = expired_at - _LEASE_MILLIS < later and earlier < expired_at
        if is_in_query and is_before_expiry and later - earlier > usual_millis:
            period = f"between {format_duration(earlier)} and {format_duration(later)}"
            return f"During the slow query, your function chose to send nothing {period}."
    return ""


def _judge_hung_plans(title: str, plans: Sequence[Plan]) -> Round:
    too_slow = [plan for plan in plans if plan.stuck_millis > _MAX_STUCK_MILLIS]
    slowest = max(plans, key=lambda plan: plan.stuck_millis)
    run = _replay(too_slow[0] if too_slow else slowest)

    hung_at = run.plan.export.paused_at
    stuck_millis = (run.taken_at or _WATCHED_MILLIS) - hung_at
    stuck = format_duration(stuck_millis)
    limit = format_duration(_MAX_STUCK_MILLIS)
    hang = f"The work hung at {format_duration(hung_at)}"

    label = f"stuck for {stuck}"
    faults = []
    if not run.taken_at:
        label = "still stuck"
        faults.append(f"{hang}, but A kept renewing its lease. {stuck} later, B still didn't have the job.")
    elif stuck_millis > _MAX_STUCK_MILLIS:
        faults.append(f"{hang}, and B got the job {stuck} later. B must get it within {limit}.")
    success = f"Whenever the work hung, B got the job within {stuck}."
    return Round(title, faults, success, _draw_run(run, label, f"limit: {limit}", is_right=not faults))


def _judge_load(title: str, healthy: Sequence[Plan], hung: Sequence[Plan]) -> Round:
    busiest = max(healthy, key=lambda plan: len(plan.sent))
    count = format_count(len(busiest.sent), "heartbeat")
    faults = []
    if len(busiest.sent) > _MAX_HEARTBEATS:
        faults.append(
            f"A sent {count} during a healthy export, but the goal is at most {_MAX_HEARTBEATS}. "
            "Each one is a write to the queue's database."
        )
    picture = _draw_run(_replay(busiest), count, f"limit: {_MAX_HEARTBEATS}", is_right=not faults)

    success = f"A needed at most {count} for an export."
    is_quick = max(plan.stuck_millis for plan in hung) <= _STAR_STUCK_MILLIS
    if is_quick and len(busiest.sent) <= _STAR_HEARTBEATS:
        success += " ★ You've earned the star. In real life, leave more room for a slow network."
    else:
        success += (
            f" For a star ★, send at most {_STAR_HEARTBEATS}, "
            f"and free a hung job within {format_duration(_STAR_STUCK_MILLIS)}."
        )
    return Round(title, faults, success, picture)


def _draw_run(run: Run, label: str, detail: str, *, is_right: bool) -> Shown:
    """Draw the job with its heartbeats, above what A's work really did."""
    (job,) = build_timeline_rows(run.queue)
    # The queue only knows who has the lease, and not whether that worker is working.
    job = replace(job, bars=[bar._replace(words=f"{bar.worker}'s lease") for bar in job.bars])
    signs = [LaneMarker(run.plan.lost, "dead", "♥ lost")] if run.plan.lost else []
    late = [at for at in run.plan.arrivals if run.taken_at and at >= run.taken_at]
    if late:
        signs.append(LaneMarker(late[0], "ghost", "♥ too late"))
    job = replace(job, signs=signs)

    export = run.plan.export
    bars = [Bar("ok", 0, export.paused_at, "progress")]
    note = ""
    if export.resumes_at:
        note = f"a slow query at {format_duration(export.paused_at)}"
        bars.append(Bar("wait", export.paused_at, export.resumes_at, "slow query"))
        bars.append(Bar("ok", export.resumes_at, export.end, "progress"))
    else:
        bars.append(Bar("dead", export.paused_at, export.end, "hangs"))

    work = Lane("person", "A's work", note, [bar for bar in bars if bar.end > bar.start], EndLabel("plain"))
    return draw_titled_timeline([add_result_label(job, label, detail, is_right=is_right), work])
