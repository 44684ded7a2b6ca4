"""Warns of a repeated email that the job could have avoided.

No order of steps sends an email exactly once, so the comparison allows one duplicate for each fault. But in two
kinds of run, no email is being sent when the fault happens, so a job can avoid the duplicate. In the first, two
jobs only overlap. In the second, the worker crashes after its last step, before it reports.
"""

from collections import Counter

from jobqueue.testing.outside.effects import MAIL
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.story import CRASH, OVERLAP, REPORT, Story, faults_of

RECORD_IT = "Record each email right after it's sent, and skip the emails that are already recorded."
LOCK_IT = (
    "Hold a lock from the moment you check whether the email was sent until you have recorded it. Either lock "
    "the row in a transaction, or use a lock with a timeout and retry while another worker holds it."
)


def warn_if_avoidable(story: Story, findings: Findings) -> None:
    """Warn if the job could have avoided the duplicate email in a run that passed."""
    mails = [line for line in story.steps if line.subject == MAIL and line.changed]
    if not mails:
        return
    times_sent = Counter(mail.words for mail in mails)
    where = max(mails, key=lambda mail: times_sent[mail.words]).where

    if is_only_overlap(story):
        findings.warn(
            f"Two overlapping jobs both send the email at {where}, even though nothing fails. {LOCK_IT}",
            about=f"mail race {where}",
        )
    elif all(move == CRASH and story.points[index].name == REPORT for index, move in story.plan):
        findings.warn(
            f"If a job is delivered again after its last step, the email at {where} is sent again. "
            f'{RECORD_IT} If a second email does no harm, pass ignore=["mail"], and assert that at least one '
            "email was sent.",
            about=f"mail without a guard {where}",
        )


def is_only_overlap(story: Story) -> bool:
    """Return whether a run's only injected fault is that jobs run at the same time."""
    return set(faults_of(story.plan)) == {OVERLAP}
