"""Derives advice for a failing run by comparing its effects with those of the run without a fault.

An effect is a step that changed a fake, or a committed row. A run that fits no known pattern gets no advice.
"""

import json
from collections import Counter
from collections.abc import Iterable

from jobqueue.testing.story import CHECKPOINT, ERROR, LOST_REPLY, NO_RETRY, Line, Story, faults_of


def repeats(story: Story, plain: Story) -> dict[Line, Line]:
    """Map each effect that happens again to its first occurrence; `plain` is the run without faults.

    If `auto` has found differences, only the effects that differ when the run ends count. Job numbers are
    then ignored, so a sub-task that was submitted twice counts as one job.
    """
    wrong = {difference.subject for difference in story.differences if difference.how != "missing"}

    def site(line: Line) -> object:
        return (line.name, line.where) if story.differences else _site(line)

    usual = Counter(map(site, _effects(plain)))
    usual_calls = Counter((site(line), line.words) for line in _effects(plain))
    earlier: dict[object, list[Line]] = {}
    found = {}
    for line in _effects(story):
        if story.differences and (line.subject or line.name) not in wrong:
            continue
        # In a loop, other arguments are just the next item.
        same = earlier.setdefault((site(line), line.words) if usual[site(line)] > 1 else site(line), [])
        # The words can hold ids that differ between runs. Then any call from this line is the measure.
        counts = [count for (at, _), count in usual_calls.items() if at == site(line)]
        if len(same) >= (usual_calls[site(line), line.words] or max(counts, default=1)):
            found[line] = same[0]
        same.append(line)
    return found


def advice(story: Story, plain: Story) -> list[str]:
    """Return advice for a failing run: a sentence or two for each known failure pattern that it shows."""
    again = repeats(story, plain)
    same = [line for line, first in again.items() if line.words == first.words]
    other = [line for line in again if line not in same]
    found = []
    if checked := [line for line in same if _both_checked_first(story, again[line], line)]:
        found.append(
            f"Both workers checked before either called {_names(checked)}. A check can't stop a zombie. "
            "Let the receiver decide: send it an idempotency key, or use a unique constraint."
        )
    elif same:
        found.append(
            f"{_names(same)} took effect again. A retry can't know how far the last attempt got. "
            "Let the receiver spot the duplicate: send it an idempotency key, or use a unique constraint. "
            "A mail server takes no key. There, you must choose between a duplicate and a loss. To accept "
            "duplicates, assert that at least one mail was sent."
        )
    if other:
        found.append(
            f"{_names(other)} took effect again, with a different argument. "
            "If that is an idempotency key, derive it from the job, so that each attempt sends the same one."
        )
    return found or _missing(story, plain) or _overtaken(story) or given_up(story) or caught(story)


def caught(story: Story) -> list[str]:
    """Return advice if an attempt completed although one of its calls raised; otherwise an empty list."""
    completed = {(line.job, line.attempt) for line in story.lines if line.words == "completes"}
    for line in story.steps:
        if line.fault in {ERROR, LOST_REPLY} and (line.job, line.attempt) in completed:
            cause = f"The job caught the error of {_names([line])} and completed, so no retry made up for it."
            return [f"{cause} Raise it, to get a retry. {if_intended(story)}"]
    return []


def if_intended(story: Story) -> str:
    """Return a sentence on how to accept a run in which the job fell back on another result."""
    patterns: list[str] = []
    for difference in story.differences:
        patterns += difference.patterns
    if not patterns:
        return "If that fallback is intended, let your assertions accept its result."
    ignore = json.dumps(list(dict.fromkeys(patterns)), ensure_ascii=False)
    return f"If that fallback is intended, pass ignore={ignore}, and assert the results that you accept."


def given_up(story: Story) -> list[str]:
    """Return advice if Celery or its retry limit ended a task as failed; otherwise an empty list."""
    if story.harm or not any(f"Celery {NO_RETRY}" in line.words for line in story.lines):
        return []
    if story.lines and max(line.attempt for line in story.lines) > len(faults_of(story.plan)) + 1:
        return ["The task used up its retries. What an earlier attempt did makes each later one fail."]
    return ["The task failed for good. Celery retries only the errors in autoretry_for, or after self.retry()."]


def _both_checked_first(story: Story, first: Line, second: Line) -> bool:
    """Return whether two overlapping attempts both read something before either had the effect."""
    before = story.steps[: story.steps.index(first)]
    readers = {line.attempt for line in before if line.job == first.job and not line.changed and not line.fault}
    return first.attempt != second.attempt and {first.attempt, second.attempt} <= readers


def _missing(story: Story, plain: Story) -> list[str]:
    """Return advice if the job completed although one of its effects never happened; otherwise []."""
    made = Counter(_site(line) for line in story.steps if line.fault != ERROR)
    lacking = Counter(map(_site, _effects(plain))) - made
    missing = [line for line in _effects(plain) if _site(line) in lacking]
    if not missing:
        return []
    lines = [line for line in story.lines if line.job == missing[0].job]
    if not any(line.words == "completes" for line in lines):
        return []
    last = max(line.attempt for line in lines)
    if any(line.fault in {ERROR, LOST_REPLY} and line.attempt == last for line in lines):
        return [f"The job caught the error and completed without {_names(missing)}. Raise it, to get a retry."]
    marks = [line for line in lines if line.attempt < last and (line.changed or line.name == CHECKPOINT)]
    if not marks:
        return []
    return [
        (
            f"The retry skipped {_names(missing)}, after {_names(marks[-1:])} had gone through. "
            "Do the work first and make it idempotent, or write the mark in the same transaction."
        )
    ]


def _overtaken(story: Story) -> list[str]:
    """Return advice if an older job made a call after a newer job had made it; otherwise []."""
    newest: dict[str, int] = {}
    for line in _effects(story):
        if line.job < newest.setdefault(line.name, line.job):
            return [
                (
                    f"An older job called {line.name} after a newer one. Retries and zombies arrive late. "
                    "Send a version, and let the receiver refuse an older one in the same write."
                )
            ]
        newest[line.name] = line.job
    return []


def _effects(story: Story) -> list[Line]:
    return [line for line in story.lines if line.changed]


def _site(line: Line) -> tuple[int, str, str]:
    return line.job, line.name, line.where


def _names(lines: Iterable[Line]) -> str:
    return " and ".join(
        dict.fromkeys(f"{line.name} ({line.where})" if line.where else line.name for line in lines)
    )
