"""Warns of a repeated mail that the job could have avoided.

No order of steps sends a mail exactly once, so the comparison lets each fault repeat one. But two kinds of run
have no mail in flight when their fault strikes, and a job can get through those without a duplicate. In one,
two jobs only overlap. In the other, the worker crashes after its last step, before it reports.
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
    """Given a run that passed with a repeated mail, warn if the job could have avoided the repeat."""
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
    """Return whether jobs overlap in a run, and no worker or call fails."""
    return set(faults_of(story.plan)) == {OVERLAP}
