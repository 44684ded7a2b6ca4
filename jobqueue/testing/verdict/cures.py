"""With `auto`: suggests a fix for a failing run, in terms of the library that the job uses.

Each rule needs evidence from both the differences and the steps. A run that fits no rule gets no advice.

report.py calls `cures`. A difference is an effect that is extra, missing or different (comparison.py). The
rules read the tags that the hooks put on steps, such as "read", "keyed" or "UPDATE", and some read a line's
words.
"""

import re
from collections import Counter
from typing import NamedTuple

from jobqueue.testing.outside.effects import MAIL, TIMEOUT
from jobqueue.testing.story import (
    COMPLETES,
    CRASH,
    ERROR,
    LOST_REPLY,
    OVERLAP,
    SUB_TASK,
    UNAVAILABLE,
    ZOMBIE,
    Difference,
    Line,
    Story,
    faults_of,
)
from jobqueue.testing.verdict import mails
from jobqueue.testing.verdict.advice import caught, completed_after, if_intended, named, repeats
from jobqueue.testing.verdict.shared_tokens import DISAGREES


class _Idioms(NamedTuple):
    """How one ORM writes each cure."""

    add: str
    lock: str
    own_columns: str
    insert_once: str
    after_commit: str


_IDIOMS = {
    "django": _Idioms(
        add="update(column=F('column') + n)",
        lock="select_for_update() inside transaction.atomic()",
        own_columns="save(update_fields=[...])",
        insert_once="get_or_create",
        after_commit="transaction.on_commit",
    ),
    "sqlalchemy": _Idioms(
        add="values(column=Model.column + n)",
        lock="with_for_update()",
        own_columns="an UPDATE of those columns",
        insert_once="on_conflict_do_nothing()",
        after_commit="a call after session.commit()",
    ),
}


def cures(story: Story, plain: Story) -> list[str]:
    """Return advice for each known cause of failure that a run shows; `plain` is the run without faults."""
    # The first rule that has advice wins.
    found = (
        _ignored_a_503(story)
        or _sub_task_too_early(story)
        or _sub_task_with_other_arguments(story, plain)
        or _for_each_difference(story, plain)
        or _skipped_effect(story, plain)
        or caught(story)
    )
    return list(dict.fromkeys(found))


def _ignored_a_503(story: Story) -> list[str]:
    """Return advice if an attempt completed although a request got a 503; otherwise []."""
    for request in story.steps:
        if UNAVAILABLE in request.tags and completed_after(story, request):
            if "read" in request.tags:  # a read isn't compared, so ignoring it would change nothing
                way_out = if_intended(story)
            else:
                way_out = f'If the request can be lost, pass ignore=["{_endpoint(request)}"].'
            cure = "Call raise_for_status() on the reply, and let that error lead to a retry."
            return [f"The job completed although {named(request)} got a 503. {cure} {way_out}"]
    return []


def _sub_task_too_early(story: Story) -> list[str]:
    """Return advice if a sub-task started before the job that submitted it had committed; otherwise []."""
    for index, submit in enumerate(story.lines):
        if "uncommitted" not in submit.tags or not submit.changed:
            continue
        task_name = submit.name.split()[-1]  # the step's name is as in "submit send_receipt"
        for line in story.lines[index + 1 :]:
            if line.name == "COMMIT" and line.is_same_attempt(submit) and line.fault != ERROR:
                break
            # workers/delivery.py words a lease as in "takes J2 (send_receipt), attempt 1".
            if line.words.startswith("takes") and f"({task_name})" in line.words:
                cause = f"The sub-task is submitted at {submit.where}, inside a transaction"
                cure = f"Submit it afterwards, with {_idioms(submit).after_commit}."
                return [f"{cause}, so it can start before the commit. {cure}"]
    return []


def _sub_task_with_other_arguments(story: Story, plain: Story) -> list[str]:
    """Return advice if two attempts submitted a sub-task with different arguments; otherwise []."""
    usual_submits = Counter(step.where for step in plain.steps if SUB_TASK in step.tags)
    submits = [step for step in story.steps if SUB_TASK in step.tags and step.changed]
    for submit in submits:
        distinct_calls = {other.words for other in submits if other.where == submit.where}
        if 0 < usual_submits[submit.where] < len(distinct_calls):
            cause = f"Each attempt gave {named(submit)} other arguments, so the sub-task can't know the repeat."
            return [f"{cause} Derive them from the job's own arguments."]
    return []


def _for_each_difference(story: Story, plain: Story) -> list[str]:
    """Return the advice for each difference that has a known cause."""
    first_of = repeats(story, plain)
    found = []
    for difference in story.differences:
        steps = [step for step in story.steps if step.subject == difference.subject]
        found += (
            _half_done(difference)
            or _lost_update(story, difference, steps)
            or _duplicate(story, difference, [step for step in steps if step in first_of], first_of)
        )
    return found


def _half_done(difference: Difference) -> list[str]:
    """Return advice if two related writes disagree, or a Redis key lacks its timeout; otherwise []."""
    if difference.how == DISAGREES:
        cure = "Store one first, unless one is stored already. Then read it back, and use that."
        return [f"Each attempt made its own random value. {cure}"]
    # That's how comparison.py words a field that an effect lacks.
    if difference.subject == "redis" and difference.words.endswith(f": {TIMEOUT} is untouched, not True"):
        return [
            "The key never expires. Set a value and its timeout in one step: set(..., ex=...), or a pipeline."
        ]
    return []


def _lost_update(story: Story, difference: Difference, steps: list[Line]) -> list[str]:
    """Return advice if one of a table's steps overwrote a change that another job had made; otherwise []."""
    had_two_workers = not {ZOMBIE, OVERLAP}.isdisjoint(faults_of(story.plan))
    if difference.how == "extra" or not had_two_workers:
        return []
    write = _stale_write(steps)
    if write is None:
        return []

    idioms = _idioms(write)
    if any(_is_number(found) and usual is not None for found, usual in difference.values):
        cure = f"Let the database add, with {idioms.add}, or read with {idioms.lock}."
    elif "many columns" in write.tags:
        cure = f"Write only your own columns, with {idioms.own_columns}, or read with {idioms.lock}."
    else:
        cure = f"Read with {idioms.lock}."
    return [f"{named(write)} overwrote another job's change with what it had read before. {cure}"]


def _stale_write(steps: list[Line]) -> Line | None:
    """Return the first UPDATE before which another job wrote, since its attempt's last read without a lock."""
    for index, write in enumerate(steps):
        if "UPDATE" not in write.tags or not write.changed or "relative" in write.tags:
            continue
        reads = [step for step in steps[:index] if "read" in step.tags and step.is_same_attempt(write)]
        if not reads or "locks" in reads[-1].tags:
            continue
        since_the_read = steps[steps.index(reads[-1]) : index]
        if any(step.changed and step.job != write.job for step in since_the_read):
            return write
    return None


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _duplicate(
    story: Story, difference: Difference, repeated: list[Line], first_of: dict[Line, Line]
) -> list[str]:
    """Return advice if a difference comes from one of the steps that took effect twice; otherwise []."""
    if not repeated:
        return []
    if difference.subject == MAIL and mails.is_only_overlap(story):
        return [f"Two jobs that overlap both sent {named(repeated[0])}. {mails.LOCK_IT}"]
    if difference.how == "missing":
        return []

    # Requests to one host share a subject, and an ignored one can be repeated too.
    on_this_path = [
        step for step in repeated if "http" in step.tags and f" {_path(step)} " in f"{difference.words} "
    ]
    step = on_this_path[0] if on_this_path else repeated[0]
    return [_cure_for_repeat(step, first_of[step], difference)]


def _cure_for_repeat(step: Line, first: Line, difference: Difference) -> str:
    """Return the advice for a step that took effect again; `first` is the step that it repeats."""
    start = f"{named(step)} took effect again"
    has_other_arguments = step.words != first.words
    # The words of a call to AWS don't show its token.
    if "keyed" in step.tags and (has_other_arguments or "aws" in step.tags):
        cure = f"{start}, with another idempotency key. Derive the key from the job's arguments."
    elif "unkeyed" in step.tags:
        cure = (
            f"{start}. A retry can't know whether the first request arrived. Send an idempotency key that each "
            'attempt derives in the same way: headers={"Idempotency-Key": ...}. '
            f'If the request only reads, pass ignore=["{_endpoint(step)}"].'
        )
    elif step.subject == MAIL:
        cure = (
            f"{start}. {mails.RECORD_IT} Read each record right before its mail, because a zombie's list of "
            "recipients is out of date. Then a fault repeats only the one in flight. "
            "If two such jobs can overlap, they need a lock too: pass both to trial.run."
        )
    elif "INSERT" in step.tags and difference.how == "extra":
        cure = (
            f"{start}. Only the database can refuse a duplicate row: add a UniqueConstraint, and insert with "
            f'{_idioms(step).insert_once}. If duplicates do no harm, pass ignore=["{step.subject}"].'
        )
    elif "UPDATE" in step.tags and difference.how == "different":
        cure = (
            f"{start}. In the same transaction, record that the job is done, and skip the work if it is: "
            f"insert a row with a UniqueConstraint, or check a flag with {_idioms(step).lock}."
        )
    elif (step.subject == "s3" or "replaces" in step.tags) and has_other_arguments:
        cure = f"{start}, under another name. Derive the name from the job's arguments."
    elif step.subject in {"redis", "cache"}:
        cure = (
            f"{start}. A retry can't know how far the last attempt got. "
            f'If each attempt should count, as in a rate limit, pass ignore=["{step.subject} KEY*"].'
        )
    else:
        cure = f"{start}. A retry can't know how far the last attempt got."
    return cure


def _skipped_effect(story: Story, plain: Story) -> list[str]:
    """Return advice if no attempt made an effect that the fault-free run has; otherwise []."""
    done = {(step.name, step.where) for step in story.steps if step.changed}
    skipped = next((step for step in plain.steps if step.changed and (step.name, step.where) not in done), None)
    fault = next((line for line in story.lines if line.fault in {CRASH, ERROR, LOST_REPLY}), None)
    lacks_something = any(difference.how != "extra" for difference in story.differences)
    if skipped is None or fault is None or not lacks_something:
        return []

    jobs_lines = [line for line in story.lines if line.job == fault.job]
    retries = [line for line in jobs_lines if line.attempt > fault.attempt]
    # A mark is a write that can make a retry think that the work is done.
    marks = [line for line in jobs_lines if line.changed and line.attempt == fault.attempt]
    taken_locks = [line for line in retries if "finds lock" in line.tags]

    if taken_locks:
        cure = (
            f"The retry found the lock or mark at {taken_locks[0].where} still taken, and gave up without "
            f"{named(skipped)}. Give a lock a timeout. While it is taken, retry instead of returning, for "
            "longer than that. Set a mark only after the work."
        )
    elif retries and marks and retries[-1].words == COMPLETES:
        cause = f"The retry skipped {named(skipped)}, because {named(marks[-1])} had gone through."
        cure = f"{cause} {_cure_for_early_mark(marks[-1], skipped)}"
    elif not retries and marks and SUB_TASK in skipped.tags:
        cure = (
            f"{named(marks[-1])} went through, but {named(skipped)} never happened, and nothing runs "
            "this code again. Write an outbox row in the same transaction, and let a relay submit the job."
        )
    elif not retries and fault.fault != CRASH and jobs_lines[-1].words == COMPLETES:
        cause = f"The job caught the error and completed without {named(skipped)}."
        cure = f"{cause} Raise it, to get a retry. {if_intended(story)}"
    else:
        return []
    return [cure]


def _cure_for_early_mark(mark: Line, skipped: Line) -> str:
    """Return the advice for a job that marks its work as done before it has done it."""
    if skipped.subject == MAIL:
        return "Send the mail first: a fault can then repeat it, but can't lose it."
    if mark.name == "open file" and skipped.name == "write file":
        return "Write to a temporary file, and rename it when it's whole."
    if any(orm in mark.tags and orm in skipped.tags for orm in _IDIOMS):
        return "Do the work first and make it idempotent, or write both in one transaction."
    return "Do the work first and make it idempotent."


def _endpoint(line: Line) -> str:
    """Return an `ignore` pattern for a request's method, host and path, with `*` for numeric ids.

    A pattern for the whole host would hide the job's other requests too.
    """
    return line.subject + re.sub(r"/\d+(?=/|$)", "/*", _path(line))


def _path(request: Line) -> str:
    """Return a request's path from its words: "/charges" for "POST bank.test/charges?a=1"."""
    return re.split(r"[? ]", request.words.removeprefix(request.subject))[0]


def _idioms(statement: Line) -> _Idioms:
    return _IDIOMS["django" if "django" in statement.tags else "sqlalchemy"]
