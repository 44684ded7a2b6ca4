"""Looks at a run that passed for signs of harm that no comparison can show, and warns of each.

player.py calls `check` after each such run. Each check is independent of the others, and none fails a run.

`testbed` holds the state of the run. `testbed.auto` is true with `crash_test(auto=True)`, which watches
libraries. Each watched call of a job is a *step*, and is recorded as a `Line` with these fields:

    name, words, outcome  what it calls, the whole call as text, and its result as text
    where                 its source line; `warn` keeps only the first warning `about` the same line
    job, attempt          the numbers of the job and of the attempt that made the call
    key                   its idempotency key; "" if it has none
    fake                  the name of the test's fake that it calls; "" for a library's call
    changed               whether it changed anything
"""

import re
from typing import NamedTuple

from jobqueue import PermanentError, RetryAfter
from jobqueue.testing.outside.ignoring import matches_ignore
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import ERROR, RAISES, Line
from jobqueue.testing.workers.error_handling import handler_bug_in, line_of

# These match a step's words from auto/libraries/redis.py: "redis TTL lock -> 30" and "redis EXPIRE lock 60".
_READS_TIMEOUT = re.compile(r"redis P?(?:TTL|EXPIRETIME) (?P<key>\S+) -> \d+")
_SETS_TIMEOUT = re.compile(r"\b(?:P?EXPIRE(?:AT)?|P?SETEX|SET) (?P<key>\S+)")


class _TimeoutRead(NamedTuple):
    """A record that one attempt at a job read the remaining lifetime of a Redis key."""

    job: int
    attempt: int
    key: str


def check(testbed: Testbed) -> None:
    """Check a passing run for broken error handling, reused keys and extended timeouts, and warn of each."""
    _warn_of_error_handling_bugs(testbed)
    if not testbed.auto:
        return
    if testbed.has_faults:
        _warn_of_extended_timeouts(testbed)
    else:
        _warn_of_shared_keys(testbed)


def _warn_of_shared_keys(testbed: Testbed) -> None:
    """Warn if one attempt, or two different jobs, use one idempotency key twice although nothing has failed."""
    steps = testbed.story.steps
    jobs = testbed.delivery.queue.jobs
    changed_fakes = {line.fake for line in steps if line.changed}
    first_calls: dict[tuple[str, str], Line] = {}  # by the key and the call's words
    for line in steps:
        if (
            not line.key
            or line.outcome.startswith(RAISES)
            or matches_ignore(testbed.findings.ignore, line.name)
        ):
            continue
        first = first_calls.get((line.key, line.words))
        if first is None:
            fake_keeps_nothing = line.fake and line.fake not in changed_fakes
            if line.changed or fake_keeps_nothing:  # other calls only look the key up
                first_calls[line.key, line.words] = line
        elif first.is_same_attempt(line):
            testbed.findings.warn(
                f"Even without a fault, the job repeats {line.name} ({line.where}) with the same idempotency "
                "key, so only the first call takes effect. If every call should take effect, give each call "
                "its own key.",
                about=line.where,
            )
        elif jobs[first.job].call != jobs[line.job].call:  # they have another function or other arguments
            testbed.findings.warn(
                f"Two different jobs send {line.name} ({line.where}) with the same idempotency key, so only "
                "the first call takes effect. If both calls should take effect, derive the key from the job's "
                "arguments.",
                about=line.where,
            )


def _warn_of_extended_timeouts(testbed: Testbed) -> None:
    """Warn if two attempts at one job each read a Redis key's remaining time, and then set its timeout."""
    reads: set[_TimeoutRead] = set()
    first_to_set: dict[tuple[int, str], int] = {}  # the attempt, by job and key
    for line in testbed.story.steps:
        if line.fault == ERROR or line.subject != "redis":
            continue
        if read := _READS_TIMEOUT.fullmatch(f"{line.words} {line.outcome}"):
            reads.add(_TimeoutRead(line.job, line.attempt, read["key"]))
        for key in _SETS_TIMEOUT.findall(line.words):
            is_repeat = first_to_set.setdefault((line.job, key), line.attempt) != line.attempt
            has_read = _TimeoutRead(line.job, line.attempt, key) in reads
            is_ignored = matches_ignore(testbed.findings.ignore, "redis", f"redis {key}", "redis.timeout")
            if is_repeat and has_read and not is_ignored:
                testbed.findings.warn(
                    f"After a fault, the job reads a key's timeout and sets it again ({line.where}). The test "
                    "doesn't compare the lengths of timeouts, so it wouldn't notice if the timeout were "
                    "extended twice. Use EXPIREAT to set a fixed expiry time.",
                    about=line.where,
                )


def _warn_of_error_handling_bugs(testbed: Testbed) -> None:
    """Warn if a job's `except` or `finally` block raised an error of its own, although the run passed."""
    for attempt in testbed.delivery.failed_attempts:
        error = attempt.error
        if isinstance(error, PermanentError | RetryAfter):  # a wrapper around the task's own error
            error = error.__cause__
        if error is not None and (bug := handler_bug_in(error, attempt)) and bug.is_certain:
            testbed.findings.warn(
                f"{bug.words} Fix that error, because it keeps the rest of the except or finally block from "
                "running.",
                about=line_of(error),
            )
