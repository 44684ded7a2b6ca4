"""The lesson's puzzle, in which `next_limit(limit, paid, failed)` limits the payments started each second."""

import math
from collections.abc import Callable, Iterator
from itertools import pairwise
from typing import NamedTuple

from jobqueue import JobQueue, ManualClock, RetryPolicy
from jobqueue.display.charts import plot
from lesson.display import Shown
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Curve, Round, draw_curves, draw_time_chart, format_count

_WORKERS = 100
_POLICY = RetryPolicy(max_attempts=12, base_backoff_millis=1000, max_backoff_millis=1000)
_DOWN_AT = 10
_SECONDS_TO_CATCH_UP = 120


class Outage(NamedTuple):
    """One round's settings, in which the bank is down until second `back`.

    `arrivals` payments arrive each second. With more than `capacity` calls in a second, the bank fails them
    all.
    """

    title: str
    arrivals: int
    back: int
    capacity: int


_OUTAGES = (
    Outage("Round 1 of 3: 11 payments a second, with the bank down for 20 s", 11, back=30, capacity=70),
    Outage("Round 2 of 3: 3 payments a second, with the bank down for a minute", 3, back=70, capacity=40),
    Outage(
        "Round 3 of 3: 2 payments a second, with a bank that comes back with little capacity",
        2,
        back=55,
        capacity=10,
    ),
)


class SecondStats(NamedTuple):
    """The rate limit and the bank calls in one second, and the payments waiting or dead at its end."""

    limit: int
    paid: int
    failed: int
    waiting: int
    dead: int


def play(next_limit: Callable[..., object]) -> Iterator[Round]:
    """Test the learner's rate limit function `next_limit` on three bank outages, and yield each result.

    A constant limit can't pass both the first outage and the last.
    """
    for outage in _OUTAGES:
        run = list(_simulate_outage(next_limit, outage))
        took = len(run) - outage.back
        failed = format_count(sum(second.failed for second in run), "call")
        success = f"The backlog was gone {took} s after the bank came back. In total, {failed} failed."
        yield Round(
            outage.title, _list_recovery_mistakes(run, outage), success, _draw_recovery_chart(run, outage)
        )


def _simulate_outage(next_limit: Callable[..., object], outage: Outage) -> Iterator[SecondStats]:
    """Run a queue until the bank is back and no payment waits, or until time is up."""
    clock = ManualClock()
    queue = JobQueue(clock, _POLICY)
    limit: float = _WORKERS  # it keeps its fraction, so that a rule like `limit * 1.1` can grow from 1
    for second in range(outage.back + _SECONDS_TO_CATCH_UP):
        queue.submit_many(["payment"] * outage.arrivals)
        leases = queue.poll_many("A", 5000, int(limit)) if limit >= 1 else []
        clock.advance(1000)

        is_down = _DOWN_AT <= second < outage.back
        failed = len(leases) if is_down or len(leases) > outage.capacity else 0
        paid = len(leases) - failed
        for lease in leases:
            if failed:
                queue.fail(lease.job_id, lease.token, "timeout")
            else:
                queue.complete(lease.job_id, lease.token)

        jobs = queue.stats().by_status
        yield SecondStats(int(limit), paid, failed, waiting=jobs["PENDING"], dead=jobs["DEAD"])
        if second >= outage.back and not jobs["PENDING"]:
            return
        limit = _validate_and_clamp_limit(call_learner_code(next_limit, limit, paid, failed))


def _validate_and_clamp_limit(result: object) -> float:
    if not isinstance(result, int | float) or not -math.inf < result:  # which also catches NaN
        raise Stop(
            f"Your function returned {result!r}. "
            "It must return the number of payments that can start in the next second."
        )
    return max(0, min(result, _WORKERS))


def _list_recovery_mistakes(run: list[SecondStats], outage: Outage) -> list[str]:
    last = run[-1]
    faults = []
    if last.dead:
        faults.append(
            f"{format_count(last.dead, 'payment')} died after {_POLICY.max_attempts} failed attempts."
        )
    if last.waiting:
        faults.append(
            "Two minutes after the bank came back, "
            f"the backlog still had {format_count(last.waiting, 'payment')}."
        )
    if faults:
        faults.append(_explain_failed_recovery(run, outage))
    return faults


def _explain_failed_recovery(run: list[SecondStats], outage: Outage) -> str:
    """Explain why payments became dead letters, or why the backlog wasn't cleared in time."""
    after_return = run[outage.back :]
    if all(second.failed for second in after_return):
        return "After the bank came back, your calls overloaded it every second. This is called a retry storm."

    failed_while_down = sum(second.failed for second in run[: outage.back])
    failed = sum(second.failed for second in after_return)
    paid = sum(second.paid for second in after_return)
    has_deaths = run[-1].dead > 0
    if has_deaths and failed_while_down > failed:
        return (
            f"Your workers called the bank {failed_while_down:,} times while it was down. "
            "Each of those calls used up one of a payment's attempts."
        )
    if has_deaths or failed > paid:
        return _describe_bank_overloads(after_return)
    if not any(second.limit for second in after_return):
        return (
            "Your limit stayed below 1, so no payment could start. "
            "If you never call the bank, you can't find out that it's back."
        )
    arrived = outage.arrivals * len(after_return)
    explanation = (
        "Your workers didn't catch up fast enough. "
        f"When the bank came back, the backlog had {format_count(run[outage.back - 1].waiting, 'payment')}. "
        "In the next two minutes, "
        f"{format_count(paid, 'payment')} succeeded while {arrived:,} new ones arrived."
    )
    if len({second.limit for second in after_return}) == 1:
        explanation += f" Rounded down, your limit stayed at {run[-1].limit} the whole time."
    return explanation


def _describe_bank_overloads(after_return: list[SecondStats]) -> str:
    """Describe how many calls overloaded the bank, and the limit's largest jump before an overload."""
    failed = sum(second.failed for second in after_return)
    calls = failed + sum(second.paid for second in after_return)
    explanation = (
        f"After the bank came back, {failed:,} of your {calls:,} calls failed because they overloaded it. "
        "Each failed call used up one of a payment's attempts."
    )
    jumps = [
        (before.limit, after.limit)
        for before, after in pairwise(after_return)
        if after.failed and after.limit > before.limit + 1
    ]
    if jumps:
        low, high = max(jumps, key=lambda jump: jump[1] - jump[0])
        explanation += f" For example, the bank was overloaded when your limit jumped from {low} to {high}."
    return explanation


def _draw_recovery_chart(run: list[SecondStats], outage: Outage) -> Shown:
    shade = plot.shade(_DOWN_AT / (len(run) - 1), outage.back / (len(run) - 1))
    limit = Curve(
        f"your limit, rounded down and clamped to 0-{_WORKERS}", "typical", [second.limit for second in run]
    )
    failed = Curve("calls that failed", "bad", [second.failed for second in run])
    paid = Curve("paid", "good", [second.paid for second in run])
    waiting = Curve("waiting payments", "plain", [second.waiting for second in run])
    dead = Curve("dead letters", "bad", [second.dead for second in run])
    plots = [
        draw_curves([limit], shade),
        draw_curves([failed, paid], shade, threshold=(f"the bank can take {outage.capacity}", outage.capacity)),
        draw_curves([waiting, dead], shade),
    ]
    return draw_time_chart("Each second of the round (the outage is shaded gray)", plots, len(run), "s")
