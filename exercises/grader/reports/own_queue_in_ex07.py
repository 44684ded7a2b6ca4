"""Advice for a learner who has pasted their queue from ex18 into ex07, whose interface differs."""

import re

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult

LEAD = (
    "Is this your queue from ex18? ex07 needs a different constructor, so no check can start. Make these "
    "changes:"
)
CHANGES = (
    "- Write __init__(self, clock, max_attempts, base_backoff, max_backoff). Create your RetryPolicy there.",
    '- In submit, make payload default to "".',
    "- Add the field worker_id to Lease.",
    "- Define StaleTokenError, a subclass of IllegalStateError. Raise it for any token that isn't current.",
    "- Expire leases in every method that reads a job, including view (rule 5).",
    "- Add renew (rule 6).",
    "ex07 is optional practice. To reuse your queue as it is, paste it into ex17.",
)
_TWO_ARGUMENTS = re.compile(r"__init__\(\) takes (from \d to )?3 positional arguments but 5 were given")


def is_pasted_ex18_queue(check: CheckResult, exercise: Exercise) -> bool:
    """Return whether a failure in exercise 7 suggests that the learner pasted their queue from exercise 18.

    The sign is a constructor that takes two arguments, as that queue's does.
    """
    return exercise.id == "ex07_whole_queue" and _TWO_ARGUMENTS.search(check.got) is not None
