"""Looks at a run that passed for signs of harm that no comparison can show, and warns of each."""

import re

from jobqueue import PermanentError, RetryAfter
from jobqueue.testing.outside.effects import is_named
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import ERROR, Line
from jobqueue.testing.workers.error_handling import line_of, slip_in


def check(world: World) -> None:
    """Check a passing run for broken error handling, reused keys and extended timeouts, and warn of each."""
    _check_error_handling(world)
    if world.auto:
        (_check_timeouts if world.delivery.story.plan else _check_shared_keys)(world)


def _check_shared_keys(world: World) -> None:
    """Warn if one attempt, or two different jobs, use one idempotency key twice although nothing has failed."""
    steps, jobs = world.delivery.story.steps, world.delivery.jobs
    changing = {line.fake for line in steps if line.changed}
    seen: dict[object, Line] = {}
    for line in steps:
        if not line.key or line.outcome.startswith("raises") or is_named(world.findings.ignore, line.name):
            continue
        first = seen.get(call := (line.key, line.words))
        if first is None:
            if line.changed or (line.fake and line.fake not in changing):  # other calls only look the key up
                seen[call] = line
        elif (first.job, first.attempt) == (line.job, line.attempt):
            world.warn(
                f"Without a fault, the job repeats {line.name} ({line.where}) with the same idempotency key, "
                "so only the first call takes effect. If each should count, give each its own key.",
                about=line.where,
            )
        elif jobs[first.job].call != jobs[line.job].call:
            world.warn(
                f"Two different jobs send {line.name} ({line.where}) with the same idempotency key, so only "
                "the first takes effect. If each should count, derive the key from the job's arguments.",
                about=line.where,
            )


def _check_timeouts(world: World) -> None:
    """Warn if two attempts at one job each read a Redis key's remaining time, and then set its timeout."""
    read, first_setter = set(), dict[object, int]()
    for line in world.delivery.story.steps:
        if line.fault == ERROR or line.subject != "redis":
            continue
        if found := re.fullmatch(r"redis P?(?:TTL|EXPIRETIME) (\S+) -> \d+", f"{line.words} {line.outcome}"):
            read.add((line.job, line.attempt, found[1]))
        for key in re.findall(r"\b(?:P?EXPIRE(?:AT)?|P?SETEX|SET) (\S+)", line.words):
            is_repeat = first_setter.setdefault((line.job, key), line.attempt) != line.attempt
            is_ignored = is_named(world.findings.ignore, "redis", f"redis {key}", "redis.timeout")
            if is_repeat and (line.job, line.attempt, key) in read and not is_ignored:
                world.warn(
                    f"After a fault, the job reads a key's timeout and sets it again ({line.where}). Timeouts' "
                    "lengths aren't compared, so it may be extended twice. Set a fixed end, with EXPIREAT.",
                    about=line.where,
                )


def _check_error_handling(world: World) -> None:
    """Warn if a job's `except` or `finally` block raised an error of its own, although the run passed."""
    for attempt in world.delivery.failed:
        error = attempt.error
        if isinstance(error, PermanentError | RetryAfter):  # it stands for a task's own error
            error = error.__cause__
        if error is not None and (slip := slip_in(error, attempt)) and slip.is_certain:
            world.warn(f"{slip.words} Mend that: the rest of that block never runs.", about=line_of(error))
