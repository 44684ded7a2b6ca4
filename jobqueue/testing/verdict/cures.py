"""Suggests a fix for a failing run, in terms of the library that the job uses.

report.py calls `advice_for`. `cures` tries a list of rules. Each looks for one known mistake in the steps,
mostly by their tags (tags.py), and returns its advice, or an empty list if it doesn't apply. To add a rule,
write such a function and put it into that list. The rules for a single wrong effect are in
auto/verdict/difference_cures.py, and their advice arrives in `story.fixes`.
"""

from collections import Counter

from jobqueue.testing.outside.effects import MAIL
from jobqueue.testing.outside.ignoring import endpoint_pattern
from jobqueue.testing.story import COMPLETES, CRASH, ERROR, LOST_REPLY, SUB_TASK, UNAVAILABLE, Line, Story
from jobqueue.testing.tags import Tag
from jobqueue.testing.verdict.advice import advice, caught, completed_after, given_up, if_intended, named
from jobqueue.testing.verdict.idioms import IDIOMS, idioms_of


def advice_for(story: Story, plain: Story) -> list[str]:
    """Return the advice for a failing run's report.

    The advice comes from `cures` if the job calls a library that the crash test hooks, and otherwise from
    `advice`.
    """
    uses_libraries = any(step.subject for step in plain.steps)  # a fake's step has no subject
    messages = cures(story, plain) if uses_libraries else advice(story, plain)
    return [*_advise_on_library_error(story), *messages]


def _advise_on_library_error(story: Story) -> list[str]:
    """Return advice if the run injected one of a library's alternative exception classes, or else []."""
    for step in story.steps:
        if step.error_class:
            when = "without any effect" if step.fault == ERROR else "after it took effect"
            return [
                f"{named(step)} can raise {step.error_class} {when}. Check how the job handles that exception."
            ]
    return []


def cures(story: Story, plain: Story) -> list[str]:
    """Return suggested fixes for the known cause of failure that a run shows.

    `story` is the failing run, and `plain` is the run without faults.
    """
    # The first rule that has advice wins.
    messages = (
        _advise_on_ignored_503(story)
        or _advise_on_early_sub_task(story)
        or _advise_on_sub_task_arguments(story, plain)
        or story.fixes
        or _advise_on_skipped_effect(story, plain)
        or caught(story)
        or given_up(story)
    )
    return list(dict.fromkeys(messages))


def _advise_on_ignored_503(story: Story) -> list[str]:
    """Return advice if an attempt completed although a request got a 503, or else an empty list."""
    for request in story.steps:
        if UNAVAILABLE in request.tags and completed_after(story, request):
            if Tag.READ in request.tags:  # a read isn't compared, so ignoring it would change nothing
                alternative = if_intended(story)
            else:
                alternative = (
                    f'If it\'s acceptable to lose this request, pass ignore=["{endpoint_pattern(request)}"].'
                )
            fix = (
                "Call raise_for_status() on the response, and let the error propagate so that the job is "
                "retried."
            )
            return [f"The job completed although {named(request)} got a 503. {fix} {alternative}"]
    return []


def _advise_on_early_sub_task(story: Story) -> list[str]:
    """Return advice if a sub-task started before the job that submitted it had committed, or else []."""
    for index, submit in enumerate(story.lines):
        if Tag.UNCOMMITTED not in submit.tags or not submit.changed:
            continue
        task_name = submit.name.split()[-1]  # the step's name is as in "submit send_receipt"
        for line in story.lines[index + 1 :]:
            if line.name == "COMMIT" and line.is_same_attempt(submit) and line.fault != ERROR:
                break
            if line.taken_job == task_name:
                cause = f"The sub-task is submitted at {submit.where}, inside a transaction"
                fix = f"Submit the sub-task after the commit, using {idioms_of(submit).after_commit}."
                return [f"{cause}, so it can start before the commit. {fix}"]
    return []


def _advise_on_sub_task_arguments(story: Story, plain: Story) -> list[str]:
    """Return advice if two attempts submitted a sub-task with different arguments, or else an empty list."""
    usual_submits = Counter(step.where for step in plain.steps if SUB_TASK in step.tags)
    submits = [step for step in story.steps if SUB_TASK in step.tags and step.changed]
    for submit in submits:
        distinct_calls = {other.words for other in submits if other.where == submit.where}
        if 0 < usual_submits[submit.where] < len(distinct_calls):
            cause = (
                f"Each attempt called {named(submit)} with different arguments, so the sub-task can't "
                "recognize a duplicate."
            )
            return [f"{cause} Derive the sub-task's arguments from the job's own arguments."]
    return []


def _advise_on_skipped_effect(story: Story, plain: Story) -> list[str]:
    """Return advice if an effect of the fault-free run happened in no attempt, or else an empty list."""
    done = {(step.name, step.where) for step in story.steps if step.changed}
    skipped = next((step for step in plain.steps if step.changed and (step.name, step.where) not in done), None)
    fault = next((line for line in story.lines if line.fault in {CRASH, ERROR, LOST_REPLY}), None)
    lacks_something = any(difference.how != "extra" for difference in story.differences)
    if skipped is None or fault is None or not lacks_something:
        return []

    jobs_lines = [line for line in story.lines if line.job == fault.job]
    retries = [line for line in jobs_lines if line.attempt > fault.attempt]
    # A mark is a write of the failed attempt, such as `sent = True`, that can make a retry skip the work.
    marks = [line for line in jobs_lines if line.changed and line.attempt == fault.attempt]
    taken_locks = [line for line in retries if Tag.FINDS_LOCK in line.tags]

    if taken_locks:
        message = (
            f'The retry found the lock or "done" flag at {taken_locks[0].where} still set, so it skipped '
            f"{named(skipped)}. If that is a lock, give it a timeout, and make the job retry instead of "
            "returning while the lock is held. The retries must last longer than the timeout. If it's a flag, "
            "set it only after the work is done."
        )
    elif retries and marks and retries[-1].words == COMPLETES:
        cause = f"The retry skipped {named(skipped)}, because {named(marks[-1])} had already taken effect."
        message = f"{cause} {_advise_on_early_done_mark(marks[-1], skipped)}"
    elif not retries and marks and SUB_TASK in skipped.tags:
        message = (
            f"{named(marks[-1])} took effect, but {named(skipped)} never happened, and nothing runs this code "
            "again. Save the job to an outbox table in the same transaction, and have a separate process (a "
            "relay) submit it from there."
        )
    elif not retries and fault.fault != CRASH and jobs_lines[-1].words == COMPLETES:
        cause = f"The job caught the error and completed, although {named(skipped)} never happened."
        message = f"{cause} Re-raise the error so that the job is retried. {if_intended(story)}"
    else:
        return []
    return [message]


def _advise_on_early_done_mark(mark: Line, skipped: Line) -> str:
    """Return the advice for a job that marks its work as done before it has done it."""
    if skipped.subject == MAIL:
        return (
            "Send the email before you record it as sent. A fault can then repeat the email, but can't lose it."
        )
    if mark.name == "open file" and skipped.name == "write file":
        return "Write to a temporary file, and rename the file when it's complete."
    if any(orm in mark.tags and orm in skipped.tags for orm in IDIOMS):
        return (
            "Make the work idempotent and do it before you record it as done, or do both writes in one "
            "transaction."
        )
    return "Make the work idempotent, and do it before you record it as done."
