"""Derives advice for a failing run by comparing its effects with those of the run without a fault.

An effect is a step that changed a fake, or a committed row. A run that fits no known pattern gets no advice.

cures.py calls `advice` if the job uses no hooked library. Otherwise it has its own rules, and shares some from
here. In both, `story` is the failing run and `plain` is the run without a fault.
"""

import json
from collections import Counter

from jobqueue.testing.story import CHECKPOINT, COMPLETES, ERROR, LOST_REPLY, NO_RETRY, Line, Story, faults_of
from jobqueue.testing.verdict.repeats import get_call_site_key, repeats


def advice(story: Story, plain: Story) -> list[str]:
    """Return a sentence or two of advice for the known failure pattern that a failing run shows.

    `story` is the failing run, and `plain` is the run without faults.
    """
    # The first rule that has advice wins.
    return (
        _advise_on_duplicates(story, plain)
        or _advise_on_missing_effect(story, plain)
        or _advise_on_late_older_job(story)
        or given_up(story)
        or caught(story)
    )


def _advise_on_duplicates(story: Story, plain: Story) -> list[str]:
    """Return advice if a side effect was repeated, or else an empty list."""
    repeated = repeats(story, plain)
    identical = [line for line, first in repeated.items() if line.words == first.words]
    with_other_arguments = [line for line in repeated if line not in identical]
    after_a_check = [line for line in identical if _both_read_before_writing(story, repeated[line], line)]

    messages = []
    if after_a_check:
        messages.append(
            f"Both workers checked before either called {named(*after_a_check)}. A check can't stop a zombie, "
            "because a worker can freeze right after the check. Make the receiving service detect the "
            "duplicate: send it an idempotency key, or use a unique constraint."
        )
    elif identical:
        messages.append(
            f"{named(*identical)} took effect again. A retry can't know how far the previous attempt got. "
            "Make the receiving service detect the duplicate: send it an idempotency key, or use a unique "
            "constraint. An email server doesn't accept idempotency keys, so you must risk either a duplicate "
            "or a lost email. To allow duplicates, assert that at least one email was sent."
        )
    if with_other_arguments:
        messages.append(
            f"{named(*with_other_arguments)} took effect again, with a different argument. If that argument "
            "is an idempotency key, derive it from the job, so that every attempt sends the same key."
        )
    return messages


def completed_after(story: Story, step: Line) -> bool:
    """Return whether the attempt that made a step went on to complete its job."""
    return any(line.words == COMPLETES and line.is_same_attempt(step) for line in story.lines)


def caught(story: Story) -> list[str]:
    """Return advice if a job caught an injected error and still completed, or else an empty list."""
    for line in story.steps:
        if line.fault in {ERROR, LOST_REPLY} and completed_after(story, line):
            cause = f"The job caught the error from {named(line)} and completed, so the job wasn't retried."
            return [f"{cause} Re-raise the error so that the job is retried. {if_intended(story)}"]
    return []


def if_intended(story: Story) -> str:
    """Return a sentence that explains how to make the test accept a job's intended fallback result."""
    patterns: list[str] = []
    for difference in story.differences:
        patterns += difference.patterns
    if not patterns:
        return "If that fallback is intended, change your assertions to accept its result."
    ignore = json.dumps(list(dict.fromkeys(patterns)), ensure_ascii=False)
    return f"If that fallback is intended, pass ignore={ignore}, and assert the results that you accept."


def given_up(story: Story) -> list[str]:
    """Return advice if Celery stopped retrying a failed task, or else an empty list."""
    if story.harm or not any(f"Celery {NO_RETRY}" in line.words for line in story.lines):
        return []
    # Each fault explains one more attempt. Any others have failed by themselves.
    if max(line.attempt for line in story.lines) > len(faults_of(story.plan)) + 1:
        return [
            (
                "The task used up its retries, because something that an earlier attempt did makes every later "
                "attempt fail."
            )
        ]
    return [
        (
            "The task failed permanently. Celery retries a task only if the error is listed in autoretry_for, "
            "or if the task calls self.retry()."
        )
    ]


def _both_read_before_writing(story: Story, first: Line, second: Line) -> bool:
    """Return whether two steps are from different attempts that both read something before `first`."""
    before = story.steps[: story.steps.index(first)]
    readers = {line.attempt for line in before if line.job == first.job and not line.changed and not line.fault}
    return first.attempt != second.attempt and {first.attempt, second.attempt} <= readers


def _advise_on_missing_effect(story: Story, plain: Story) -> list[str]:
    """Return advice if the job completed although one of its effects never happened, or else an empty list."""
    call_counts = Counter(get_call_site_key(line) for line in story.steps if line.fault != ERROR)
    lacking = Counter(map(get_call_site_key, _list_effect_steps(plain))) - call_counts
    missing = [line for line in _list_effect_steps(plain) if get_call_site_key(line) in lacking]
    if not missing:
        return []
    jobs_lines = [line for line in story.lines if line.job == missing[0].job]
    if not any(line.words == COMPLETES for line in jobs_lines):
        return []

    last_attempt = max(line.attempt for line in jobs_lines)
    if any(line.fault in {ERROR, LOST_REPLY} and line.attempt == last_attempt for line in jobs_lines):
        return [
            (
                f"The job caught the error and completed, although {named(*missing)} never happened. Re-raise "
                "the error so that the job is retried."
            )
        ]

    # A mark is a write of an earlier attempt, such as `sent = True`, that can make a retry skip the work.
    earlier_lines = [line for line in jobs_lines if line.attempt < last_attempt]
    marks = [line for line in earlier_lines if line.changed or line.name == CHECKPOINT]
    if not marks:
        return []
    cause = f"The retry skipped {named(*missing)}, after {named(marks[-1])} had already taken effect."
    return [
        (
            f"{cause} Make the work idempotent and do it before you record it as done, or do both in the same "
            "transaction."
        )
    ]


def _advise_on_late_older_job(story: Story) -> list[str]:
    """Return advice if an older job made a call after a newer job had made it, or else an empty list."""
    newest_job: dict[str, int] = {}  # by the call's name
    for line in _list_effect_steps(story):
        if line.job < newest_job.get(line.name, line.job):
            cause = (
                f"An older job called {line.name} after a newer job did, because a retry or a zombie can run "
                "late."
            )
            return [
                (
                    f"{cause} Send a version number with each write, and make the receiving service reject "
                    "older versions atomically."
                )
            ]
        newest_job[line.name] = line.job
    return []


def _list_effect_steps(story: Story) -> list[Line]:
    return [line for line in story.lines if line.changed]


def named(*steps: Line) -> str:
    """Format the steps' names and source lines, as in "bank.charge (shop.py:7) and mail (shop.py:8)"."""
    names = [f"{step.name} ({step.where})" if step.where else step.name for step in steps]
    return " and ".join(dict.fromkeys(names))
