"""With `crash_test(auto=True)`: suggests a fix for each effect that differs from a run without faults.

A difference (differences.py) says what is wrong, such as an extra row in "orders". The steps on that table or
service say why: one took effect twice, or overwrote another job's change. The rules read the steps' tags
(tags.py). Each returns a list with its advice, or an empty one if it doesn't apply. judge.py calls them.

    story       the record of one run; its `plan` has the faults that were injected
    step        a job's watched call, as a `Line`. `words` is its text in a report, `subject` its table or
                service, and `changed` says whether it had an effect. A write's SQL verb is one of its tags.
    difference  its `how` is "extra", "missing", "different" or `DISAGREES`. Its `values` has a pair for each
                field that differs: the value in this run, and the usual one.
    idioms      how the ORM that made a step writes each fix, such as "get_or_create" for Django
"""

from jobqueue.testing.auto.verdict import mails
from jobqueue.testing.auto.verdict.shared_tokens import DISAGREES
from jobqueue.testing.outside.effects import MAIL, TIMEOUT
from jobqueue.testing.outside.ignoring import endpoint_pattern, request_path
from jobqueue.testing.story import OVERLAP, ZOMBIE, Difference, Line, Story, faults_of
from jobqueue.testing.tags import Tag
from jobqueue.testing.verdict.advice import named
from jobqueue.testing.verdict.idioms import idioms_of
from jobqueue.testing.verdict.repeats import repeats


def cures_for_differences(story: Story, plain: Story) -> list[str]:
    """Return a suggested fix for each wrong effect of a run that has a known cause.

    `story` is the failing run, and `plain` is the run without faults.
    """
    first_of = repeats(story, plain)  # for each step that took effect again, the step that it repeats
    messages = []
    for difference in story.differences:
        steps = [step for step in story.steps if step.subject == difference.subject]
        repeated = [step for step in steps if step in first_of]
        messages += (
            _advise_on_partial_write(difference)
            or _advise_on_lost_update(story, difference, steps)
            or _advise_on_duplicate(story, difference, repeated, first_of)
        )
    return messages


def _advise_on_partial_write(difference: Difference) -> list[str]:
    """Return advice if two related writes disagree or a Redis key lacks its timeout, or else an empty list."""
    if difference.how == DISAGREES:
        fix = (
            "Store the value first, unless a value is already stored. Then read the stored value back, and "
            "use it."
        )
        return [f"Each attempt generated its own random value. {fix}"]
    if difference.subject == "redis" and TIMEOUT in difference.missing_fields:
        return [
            (
                "The key never expires. Set the value and its timeout in one step, with set(..., ex=...) or a "
                "pipeline."
            )
        ]
    return []


def _advise_on_lost_update(story: Story, difference: Difference, steps: list[Line]) -> list[str]:
    """Return advice if one of the steps on a table overwrote another job's change, or else an empty list."""
    had_two_workers = not {ZOMBIE, OVERLAP}.isdisjoint(faults_of(story.plan))
    if difference.how == "extra" or not had_two_workers:
        return []
    write = _find_stale_write(steps)
    if write is None:
        return []

    idioms = idioms_of(write)
    if any(_is_number(found) and usual is not None for found, usual in difference.values):
        fix = (
            f"Make the database do the addition, with {idioms.add}, or lock the row when you read it, with "
            f"{idioms.lock}."
        )
    elif Tag.MANY_COLUMNS in write.tags:
        fix = (
            f"Write only the columns that this job changes, with {idioms.own_columns}, or lock the row when "
            f"you read it, with {idioms.lock}."
        )
    else:
        fix = f"Lock the row when you read it, with {idioms.lock}."
    return [f"{named(write)} overwrote another job's change with data that this job had read earlier. {fix}"]


def _find_stale_write(steps: list[Line]) -> Line | None:
    """Return the first UPDATE that is based on an outdated read, or None if there is none.

    For example, job 1 reads a row without a lock, job 2 changes the table, and then job 1 updates the row.
    An UPDATE such as `SET stock = stock - 1` (`Tag.RELATIVE`) doesn't depend on the read, so it's skipped.
    """
    for index, write in enumerate(steps):
        if "UPDATE" not in write.tags or not write.changed or Tag.RELATIVE in write.tags:
            continue
        reads = [step for step in steps[:index] if Tag.READ in step.tags and step.is_same_attempt(write)]
        if not reads or Tag.LOCKS in reads[-1].tags:
            continue
        since_the_read = steps[steps.index(reads[-1]) : index]
        if any(step.changed and step.job != write.job for step in since_the_read):
            return write
    return None


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _advise_on_duplicate(
    story: Story, difference: Difference, repeated: list[Line], first_of: dict[Line, Line]
) -> list[str]:
    """Return advice if a difference was caused by a step that took effect twice, or else an empty list."""
    if not repeated:
        return []
    if difference.subject == MAIL and mails.is_only_overlap(story):
        return [f"Two overlapping jobs both sent the same email: {named(repeated[0])}. {mails.LOCK_IT}"]
    if difference.how == "missing":
        return []

    # Requests to one host share a subject, and an ignored one can be repeated too.
    on_this_path = [
        step
        for step in repeated
        if Tag.HTTP in step.tags and f" {request_path(step)} " in f"{difference.words} "
    ]
    step = on_this_path[0] if on_this_path else repeated[0]
    return [_advise_on_repeated_step(step, first_of[step], difference)]


def _advise_on_repeated_step(step: Line, first: Line, difference: Difference) -> str:
    """Return the advice for a step that repeated the effect of the earlier step `first`."""
    start = f"{named(step)} took effect again"
    has_other_arguments = step.words != first.words
    # The text of a call to AWS doesn't show its token.
    if Tag.KEYED in step.tags and (has_other_arguments or Tag.AWS in step.tags):
        message = f"{start}, with a different idempotency key. Derive the key from the job's arguments."
    elif Tag.UNKEYED in step.tags:
        message = (
            f"{start}. A retry can't know whether the first request arrived. Send an idempotency key that is "
            'the same in every attempt: headers={"Idempotency-Key": ...}. If the request only reads data, '
            f'pass ignore=["{endpoint_pattern(step)}"].'
        )
    elif step.subject == MAIL:
        message = (
            f"{start}. {mails.RECORD_IT} Check the record right before you send each email, because a "
            "zombie's list of recipients is out of date. Then a fault can repeat only the email that was "
            "being sent. If two of these jobs can overlap, they also need a lock. To test that, pass both "
            "jobs to trial.run."
        )
    elif "INSERT" in step.tags and difference.how == "extra":
        message = (
            f"{start}. Only the database can reliably reject a duplicate row, so add a UniqueConstraint, and "
            f"insert with {idioms_of(step).insert_once}. If duplicates do no harm, pass "
            f'ignore=["{step.subject}"].'
        )
    elif "UPDATE" in step.tags and difference.how == "different":
        message = (
            f"{start}. In the same transaction, record that the job is done, and skip the work if that record "
            "already exists. For example, insert a row with a UniqueConstraint, or check a flag with "
            f"{idioms_of(step).lock}."
        )
    elif (step.subject == "s3" or Tag.REPLACES in step.tags) and has_other_arguments:
        message = f"{start}, under a different name. Derive the name from the job's arguments."
    elif step.subject in {"redis", "cache"}:
        message = (
            f"{start}. A retry can't know how far the previous attempt got. If every attempt should count, as "
            f'in a rate limit, pass ignore=["{step.subject} KEY*"].'
        )
    else:
        message = f"{start}. A retry can't know how far the previous attempt got."
    return message
