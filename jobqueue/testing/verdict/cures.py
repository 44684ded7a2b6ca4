"""With `auto`: suggests a fix for a failing run, in terms of the library that the job uses.

Each rule needs evidence from both the differences and the steps. A run that fits no rule gets no advice.
"""

import re
from collections.abc import Iterator

from jobqueue.testing.outside.effects import MAIL, TIMEOUT
from jobqueue.testing.story import (
    CRASH,
    ERROR,
    LOST_REPLY,
    OVERLAP,
    UNAVAILABLE,
    ZOMBIE,
    Difference,
    Line,
    Story,
    faults_of,
)
from jobqueue.testing.verdict import mails
from jobqueue.testing.verdict.advice import caught, if_intended, repeats
from jobqueue.testing.verdict.shared_tokens import DISAGREES

_WORDS = {
    "django": {
        "add": "update(column=F('column') + n)",
        "lock": "select_for_update() inside transaction.atomic()",
        "columns": "save(update_fields=[...])",
        "unique": "get_or_create",
        "after": "transaction.on_commit",
    },
    "sqlalchemy": {
        "add": "values(column=Model.column + n)",
        "lock": "with_for_update()",
        "columns": "an UPDATE of those columns",
        "unique": "on_conflict_do_nothing()",
        "after": "a call after session.commit()",
    },
}


def cures(story: Story, plain: Story) -> list[str]:
    """Return advice for each known cause of failure that a run shows; `plain` is the run without faults."""
    again = repeats(story, plain)
    found = _took_a_503(story) or list(_too_early(story)) or _other_arguments(story, plain)
    for difference in [] if found else story.differences:
        lines = [line for line in story.steps if line.subject == difference.subject]
        repeated = [line for line in lines if line in again]
        # Requests to one host share a subject, and an ignored one can be repeated too.
        repeated.sort(key=lambda line: "http" in line.tags and f" {_path(line)} " not in f"{difference.words} ")
        found += (
            _half_done(difference)
            or _lost_update(story, difference, lines)
            or _mail_race(story, difference, repeated)
            or _duplicate(difference, repeated, again)
        )
    return list(dict.fromkeys(found or _skipped(story, plain) or caught(story)))


def _took_a_503(story: Story) -> list[str]:
    """Return advice if an attempt completed although a request got a 503; otherwise []."""
    for reply in (line for line in story.steps if UNAVAILABLE in line.tags):
        if any(line.words == "completes" and _is_one_attempt(line, reply) for line in story.lines):
            if "read" in reply.tags:  # a read isn't compared, so ignoring it would change nothing
                way_out = if_intended(story)
            else:
                way_out = f'If the request can be lost, pass ignore=["{_endpoint(reply)}"].'
            cure = "Call raise_for_status() on the reply, and let that error lead to a retry."
            return [f"The job completed although {_named(reply)} got a 503. {cure} {way_out}"]
    return []


def _too_early(story: Story) -> Iterator[str]:
    """Yield advice if a sub-task started before the job that submitted it had committed."""
    for at, submit in enumerate(story.lines):
        if "uncommitted" not in submit.tags or not submit.changed:
            continue
        for line in story.lines[at + 1 :]:
            if line.name == "COMMIT" and _is_one_attempt(line, submit) and line.fault != ERROR:
                break
            if line.words.startswith("takes") and f"({submit.name.split()[-1]})" in line.words:
                yield (
                    f"The sub-task is submitted at {submit.where}, inside a transaction, so it can start "
                    f"before the commit. Submit it afterwards, with {_words(submit)['after']}."
                )
                return


def _other_arguments(story: Story, plain: Story) -> list[str]:
    """Return advice if two attempts submitted a sub-task with different arguments; otherwise []."""
    submits = [line for line in story.steps if "sub-task" in line.tags and line.changed]
    for line in submits:
        words = {one.words for one in submits if one.where == line.where}
        if len(words) > sum(one.where == line.where and "sub-task" in one.tags for one in plain.steps) > 0:
            return [
                (
                    f"Each attempt gave {_named(line)} other arguments, so the sub-task can't know the repeat. "
                    "Derive them from the job's own arguments."
                )
            ]
    return []


def _half_done(difference: Difference) -> list[str]:
    """Return advice if two related writes disagree, or a Redis key lacks its timeout; otherwise []."""
    if difference.how == DISAGREES:
        return [
            (
                "Each attempt made its own random value. Store one first, unless one is stored already. "
                "Then read it back, and use that."
            )
        ]
    if difference.subject == "redis" and difference.words.endswith(f": {TIMEOUT} is untouched, not True"):
        return [
            "The key never expires. Set a value and its timeout in one step: set(..., ex=...), or a pipeline."
        ]
    return []


def _lost_update(story: Story, difference: Difference, lines: list[Line]) -> list[str]:
    """Return advice if an UPDATE overwrote a change that another job made after the read; otherwise []."""
    if difference.how == "extra" or not {ZOMBIE, OVERLAP} & set(faults_of(story.plan)):
        return []
    for at, write in enumerate(lines):
        reads = [one for one in lines[:at] if "read" in one.tags and _is_one_attempt(one, write)]
        if "UPDATE" not in write.tags or not write.changed or not reads or "relative" in write.tags:
            continue
        between = lines[lines.index(reads[-1]) : at]
        if "locks" in reads[-1].tags or not any(one.changed and one.job != write.job for one in between):
            continue
        words, start = (
            _words(write),
            f"{_named(write)} overwrote another job's change with what it had read before.",
        )
        if any(
            isinstance(now, int | float) and not isinstance(now, bool) and was is not None
            for now, was in difference.values
        ):
            return [f"{start} Let the database add, with {words['add']}, or read with {words['lock']}."]
        if "many columns" in write.tags:
            return [
                f"{start} Write only your own columns, with {words['columns']}, or read with {words['lock']}."
            ]
        return [f"{start} Read with {words['lock']}."]
    return []


def _mail_race(story: Story, difference: Difference, repeated: list[Line]) -> list[str]:
    """Return advice if two jobs that overlap both sent a mail; otherwise []."""
    if difference.subject == MAIL and repeated and mails.is_only_overlap(story):
        return [f"Two jobs that overlap both sent {_named(repeated[0])}. {mails.LOCK_IT}"]
    return []


def _duplicate(difference: Difference, repeated: list[Line], again: dict[Line, Line]) -> list[str]:
    """Return advice if a difference comes from an effect that happened twice; otherwise []."""
    if not repeated or difference.how == "missing":
        return []
    line = repeated[0]
    start = f"{_named(line)} took effect again"
    if "keyed" in line.tags and (line.words != again[line].words or "aws" in line.tags):
        cure = f"{start}, with another idempotency key. Derive the key from the job's arguments."
    elif "unkeyed" in line.tags:
        cure = (
            f"{start}. A retry can't know whether the first request arrived. Send an idempotency key that each "
            'attempt derives in the same way: headers={"Idempotency-Key": ...}. '
            f'If the request only reads, pass ignore=["{_endpoint(line)}"].'
        )
    elif line.subject == MAIL:
        cure = (
            f"{start}. {mails.RECORD_IT} Then a fault repeats only the one in flight. "
            "If two such jobs can overlap, they need a lock too: pass both to trial.run."
        )
    elif "INSERT" in line.tags and difference.how == "extra":
        cure = (
            f"{start}. Only the database can refuse a duplicate row: add a UniqueConstraint, and insert with "
            f'{_words(line)["unique"]}. If duplicates do no harm, pass ignore=["{line.subject}"].'
        )
    elif "UPDATE" in line.tags and difference.how == "different":
        cure = (
            f"{start}. In the same transaction, record that the job is done, and skip the work if it is: "
            f"insert a row with a UniqueConstraint, or check a flag with {_words(line)['lock']}."
        )
    elif (line.subject == "s3" or "replaces" in line.tags) and line.words != again[line].words:
        cure = f"{start}, under another name. Derive the name from the job's arguments."
    elif line.subject in {"redis", "cache"}:
        cure = (
            f"{start}. A retry can't know how far the last attempt got. "
            f'If each attempt should count, as in a rate limit, pass ignore=["{line.subject} KEY*"].'
        )
    else:
        cure = f"{start}. A retry can't know how far the last attempt got."
    return [cure]


def _skipped(story: Story, plain: Story) -> list[str]:
    """Return advice if no attempt made an effect that the fault-free run has; otherwise []."""
    done = {(line.name, line.where) for line in story.steps if line.changed}
    skipped = [line for line in plain.steps if line.changed and (line.name, line.where) not in done]
    struck = next((line for line in story.lines if line.fault in {CRASH, ERROR, LOST_REPLY}), None)
    lacks = any(difference.how != "extra" for difference in story.differences)
    if not skipped or struck is None or not lacks:
        return []
    what = _named(skipped[0])
    own = [line for line in story.lines if line.job == struck.job]
    later = [line for line in own if line.attempt > struck.attempt]
    marks = [line for line in own if line.changed and line.attempt == struck.attempt]
    cure = ""
    if locks := [line for line in later if "finds lock" in line.tags]:
        cure = (
            f"The retry found the lock or mark at {locks[0].where} still taken, and gave up without {what}. "
            "Give a lock a timeout. While it is taken, retry instead of returning, for longer than that. "
            "Set a mark only after the work."
        )
    elif later and marks and later[-1].words == "completes":
        are_rows = bool(_WORDS.keys() & skipped[0].tags & marks[-1].tags)
        remedy = f"Do the work first and make it idempotent{', or write both in one transaction' * are_rows}."
        if skipped[0].subject == MAIL:
            remedy = "Send the mail first: a fault can then repeat it, but can't lose it."
        elif (marks[-1].name, skipped[0].name) == ("open file", "write file"):
            remedy = "Write to a temporary file, and rename it when it's whole."
        cure = f"The retry skipped {what}, because {_named(marks[-1])} had gone through. {remedy}"
    elif not later and marks and "sub-task" in skipped[0].tags:
        cure = (
            f"{_named(marks[-1])} went through, but {what} never happened, and nothing runs "
            "this code again. Write an outbox row in the same transaction, and let a relay submit the job."
        )
    elif not later and struck.fault != CRASH and own[-1].words == "completes":
        cure = f"The job caught the error and completed without {what}. Raise it, to get a retry."
        cure += f" {if_intended(story)}"
    return [cure] if cure else []


def _endpoint(line: Line) -> str:
    """Return an `ignore` pattern for a request's method, host and path, with `*` for numeric ids.

    A pattern for the whole host would hide the job's other requests too.
    """
    return line.subject + re.sub(r"/\d+(?=/|$)", "/*", _path(line))


def _path(request: Line) -> str:
    return re.split(r"[? ]", request.words.removeprefix(request.subject))[0]


def _named(line: Line) -> str:
    return f"{line.name} ({line.where})" if line.where else line.name


def _is_one_attempt(one: Line, other: Line) -> bool:
    return (one.job, one.attempt) == (other.job, other.attempt)


def _words(line: Line) -> dict[str, str]:
    return _WORDS["django" if "django" in line.tags else "sqlalchemy"]
