"""Runs a script of calls on a learner's `TinyQueue` for `lesson.play`, and shows which guarantees break.

    lesson.play(Mine, [(0, "submit"), (0, "poll", "A", 10_000), (12_000, "complete", "A", "J1:1")])

The kit's own `GuaranteeChecker` judges the queue's events, and its jobs after each call.
"""

from collections.abc import Callable, Iterable
from dataclasses import fields
from operator import methodcaller
from typing import Any

from jobqueue import RetryPolicy
from jobqueue.simulation.drawing.time_axis import Flag
from jobqueue.simulation.drawing.timeline_svg import TimelinePicture
from jobqueue.simulation.guarantees.checker import GuaranteeChecker, Violation
from jobqueue.simulation.scenario import Promises
from jobqueue.simulation.timeline import timeline
from jobqueue.simulation.units import seconds
from lesson.display import Shown, build_message_card
from lesson.puzzles import guard
from lesson.tiny_queue import TinyJob, TinyQueue

POLICY = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)


def play(kind: type[TinyQueue], story: Iterable[tuple[Any, ...]]) -> Shown:
    """Run a script of calls on a `TinyQueue` class, and show the timeline and each broken guarantee.

    Args:
        kind: the queue, as you changed it.
        story: the calls, each with its instant, such as `(5000, "poll", "B", 10_000)`.
    """
    calls = sorted(story, key=lambda call: call[0])  # by their instants, since a learner can edit one
    # The last argument of a poll or a renewal is the length of the lease.
    longest_lease = max(arguments[-1] for _, method, *arguments in calls if method in {"poll", "renew"})
    checker = GuaranteeChecker(Promises(policy=POLICY, longest_lease_millis=longest_lease))
    queue = kind()
    for rule in ("failed_at", "backoff", "new_end"):  # the rules that return a time
        setattr(queue, rule, _wrap_with_millis_check(getattr(queue, rule)))

    flags: list[Flag] = []
    for now, method, *arguments in calls:
        logged_before = len(queue.log)
        try:
            guard.call_learner_code(methodcaller(method, now, *arguments), queue)
        except guard.Stop as stop:
            return build_message_card(_explain_learner_code_failure(stop, now), right=False)
        for event in queue.log.since(logged_before):
            checker.see(event)
        checker.look(now, {job.id: job.status for job in queue.jobs})
        flags += _flag_overdue_jobs(queue, now)

    workers = dict.fromkeys(event.worker_id for event in queue.log if event.worker_id)
    end = max(now, queue.log.events[-1].at)
    lanes = TimelinePicture(timeline(queue.log, workers, end), standalone=True, flags=flags)
    verdict = _build_verdict_card(checker.violations)
    return Shown(lanes.html() + verdict.html, f"{lanes.summary()}\n{verdict.text}")


def _flag_overdue_jobs(queue: TinyQueue, now: int) -> list[Flag]:
    """Return a timeline flag for each job that is still running after its lease's expiry time.

    A missed expiry logs no event, so without the flags a wrong rule would look the same as the right one.
    """
    overdue = [job.id for job in queue.jobs if job.status == "RUNNING" and job.lease_until <= now]
    return [Flag(now, now, (f"{job_id} is still running at {seconds(now)}", job_id)) for job_id in overdue]


def _build_verdict_card(violations: Iterable[Violation]) -> Shown:
    """Return a card that lists the broken guarantees, or says that all guarantees held."""
    if broken := _describe_broken_guarantees(violations):
        return build_message_card(broken, right=False)
    return build_message_card(["✓ Every guarantee held."], right=True)


def _describe_broken_guarantees(violations: Iterable[Violation]) -> list[str]:
    """Return a line for each broken guarantee, with its first violation and the number of further ones."""
    sentences: dict[str, list[str]] = {}
    for violation in violations:
        sentences.setdefault(violation.invariant.title, []).append(violation.sentence)

    lines = []
    for title, found in sentences.items():
        first, *others = dict.fromkeys(found)
        line = f"✗ {first}. That breaks the guarantee “{title}”."
        if others:
            line += f" It happens {len(others)} more {'time' if len(others) == 1 else 'times'}."
        lines.append(line)
    return lines


def _explain_learner_code_failure(stop: guard.Stop, now: int) -> list[str]:
    """Return message lines about a learner's queue method that raised an error or would never return."""
    error = stop.__cause__
    if error is None:
        return [f"✗ At {seconds(now)} the queue stops.", str(stop)]
    return [
        f"✗ At {seconds(now)} the queue stops with {type(error).__name__}: {error}.",
        _suggest_fix_for_error(error),
    ]


def _suggest_fix_for_error(error: BaseException) -> str:
    """Return advice for an exception raised in a `TinyQueue` method that the learner has overridden."""
    if isinstance(error, AttributeError) and isinstance(error.obj, TinyJob):
        names = ["id", "token", *(field.name for field in fields(TinyJob))]
        return f"A job has these fields: {', '.join(names)}."
    return "Look at the rule that you changed."


def _wrap_with_millis_check(rule: Callable[..., Any]) -> Callable[..., int]:
    """Wrap a learner's method so that it raises `TypeError` unless it returns whole milliseconds."""

    def call_and_check_result(*arguments: Any) -> int:
        millis = rule(*arguments)
        if type(millis) is not int:
            raise TypeError(f"{rule.__name__} returned {millis!r}, not a whole number of milliseconds")
        return millis

    return call_and_check_result
