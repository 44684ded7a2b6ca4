"""The race tests of ex06, and its single-thread checks that need code. The others are in exercise.toml."""

from functools import partial
from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import check
from exercises.grader.judging.race_checks import all_hold, none_waits, pairs_of
from exercises.grader.races.race_test import Call
from exercises.harness.queues.crowds import Crowd, crowded_walks
from exercises.harness.queues.long_runs import with_many_leases
from exercises.harness.queues.queue_scripts import hard_walk, walk
from exercises.harness.queues.race_tests import (
    ONE_SWITCH,
    complete,
    complete_with,
    counts,
    fail,
    judge,
    meet,
    poll,
    submit,
    tell,
    view,
)
from exercises.harness.queues.shared_queue import DRAWN, KIND, FollowedAlone, SharedQueue
from exercises.harness.scripts import checks

WIDTHS = {1: 1, 2: 3, 3: 12}  # of drawn scripts: how many jobs are open at any time, by seed
CROWDS = (
    Crowd(
        [
            {"submit": 16},
            {"take": 16},
            {"fail": 14, "submit": 3},
            {"fail": 10, "take": 14, "submit": 3, "complete": 2},
        ],
        seeds=(0, 1),
    ),
    Crowd(
        [{"submit": 24}, {"take": 24}, {"fail": 22, "take": 6}, {"take": 12, "fail": 8, "submit": 6}],
        seeds=(0, 1),
    ),
    Crowd([{"submit": 8}, {"take": 8}, {"fail": 7, "take": 2, "submit": 2}], seeds=(10,)),
)


def two_queues(case: Case) -> None:
    """Require two queues to share no state: each starts its ids at J1, and counts only its own jobs."""
    mail, print_ = SharedQueue(case, "the mail queue"), SharedQueue(case, "the print queue")
    mail.submit(gives="J1")
    print_.counts(0, 0, 0)
    print_.submit(gives="J1")
    mail.poll("A", gives="J1")
    print_.counts(1, 0, 0)


def any_story(case: Case) -> None:
    """Run random scripts of calls from one thread, and compare each result with the oracle's."""
    walk(case, DRAWN, FollowedAlone, WIDTHS, calls=60)
    hard_walk(case, DRAWN, FollowedAlone)
    crowded_walks(case, FollowedAlone, CROWDS)


CHECKS = with_many_leases(
    checks(Path(__file__).parent, SharedQueue, two_queues, any_story), "new_tokens", SharedQueue
)


# What one thread must be able to do before several do it. No more than that: one mistake costs what it breaks.
ALONE = ("counted",)
REPORTS = ("counted", "refused")
RETRIES = ("counted", "failed_and_ready")


@check(
    task=4,
    points=2,
    promise="Whatever two threads do at the same time, neither waits for the other forever.",
    needs=REPORTS,
)
def no_deadlock(case: Case) -> None:
    """Two threads call each pair of methods at the same time, and must never deadlock.

    Each pair runs from two states: with two jobs running and one pending, and with a single finished job.
    """
    busy = (submit(), submit("report"), submit(), poll("W"), poll("V"))
    over = (submit(), poll("W"), complete("before", 1))
    stories = pairs_of(KIND, _each(3, "J1"), _each(4, "J2"), "busy", before=busy, tell=tell)
    stories |= pairs_of(KIND, _each(1, "J1"), _each(1, "J1"), "over", before=over, tell=tell)
    none_waits(case, stories)


def _each(lease: int, job_id: str) -> dict[str, Call]:
    """Return one call of each queue method. Reports use the lease from setup call number `lease`."""
    reports = {"complete": complete("before", lease), "fail": fail("before", lease)}
    return {"submit": submit(), "poll": poll("B"), **reports, "view": view(job_id), "counts": counts()}


@check(
    task=2,
    points=4,
    promise="Of two workers that ask for one job at the same time, exactly one gets it.",
    needs=ALONE,
)
def one_job_two_workers(case: Case) -> None:
    """Two workers poll at the same time for the only PENDING job. Exactly one of them must get it."""
    meet(case, before=(submit(),), A=(poll("A"),), B=(poll("B"),), after=(poll("C"), counts()))


@check(
    task=2,
    points=3,
    promise="Two workers and two jobs: each gets one, with a token of its own.",
    needs=(*ALONE, "new_tokens"),
)
def two_jobs_two_workers(case: Case) -> None:
    """Two workers poll at the same time for two jobs. Each must get a job, and their tokens must differ."""
    before = (submit(), submit("report"))
    meet(case, before=before, A=(poll("A"),), B=(poll("B"),), after=(poll("C"), counts()), tokens=True)


@check(
    task=3,
    points=1,
    promise="A worker gets nothing only if no job is ready, even while jobs come and go.",
    needs=(one_job_two_workers, two_jobs_two_workers),
)
def never_in_vain(case: Case) -> None:
    """A polls while B submits J2 and then polls. A job is ready the whole time, so A must get one."""
    B = (submit("report"), poll("B"))  # noqa: N806  the worker's name
    meet(case, before=(submit(),), A=(poll("A"),), B=B, after=(counts(),))


@check(
    task=2,
    points=2,
    promise="Three workers, two jobs: each job goes to one of them, and one gets nothing.",
    needs=(one_job_two_workers, two_jobs_two_workers),
)
def three_workers(case: Case) -> None:
    """Three workers poll at the same time for two jobs. Each job must be handed out exactly once."""
    before = (submit(), submit("report"))
    meet(case, before=before, A=(poll("A"),), B=(poll("B"),), C=(poll("C"),), after=(counts(),))


@check(task=3, points=3, promise="Of two reports with one token, only the first is accepted.", needs=REPORTS)
def completed_by_one(case: Case) -> None:
    """Two threads of one worker complete the same job at the same time."""
    lease = (submit(), poll("W"))
    report = (complete("before", 1),)
    meet(case, before=lease, A=report, B=report, after=(counts(),))


@check(
    task=3,
    points=3,
    promise="A job that is completed and failed at the same time ends in one of the two ways.",
    needs=REPORTS,
)
def complete_or_fail(case: Case) -> None:
    """One thread completes J1 while another fails it. J1 must end SUCCEEDED or be retried, never both."""
    lease = (submit(), poll("W"))
    end = (poll("C"), counts())
    meet(case, before=lease, A=(complete("before", 1),), B=(fail("before", 1),), after=end)


@check(
    task=3,
    points=1,
    promise="An old token stays refused, even while the job is just being handed out again.",
    needs=(one_job_two_workers, complete_or_fail),
)
def old_token_meets_poll(case: Case) -> None:
    """W has failed J1. While A polls it again, W's old token is used to complete it, and must be refused."""
    before = (submit(), poll("W"), fail("before", 1))
    meet(case, before=before, A=(poll("A"),), B=(complete("before", 1),), after=(view("J1"), counts()))


@check(
    task=3,
    points=3,
    promise="Two jobs that are submitted at the same time get two ids, and neither is lost.",
    needs=ALONE,
)
def two_submits(case: Case) -> None:
    """Two threads submit at the same time. They must get the ids J1 and J2, and later polls must get both."""
    meet(case, A=(submit("mail"),), B=(submit("report"),), after=(poll("C"), poll("C"), poll("C"), counts()))


@check(
    task=3,
    points=1,
    promise="A job that has an id can be handed out: a submit is one step.",
    needs=(two_submits,),
)
def submitted_at_once(case: Case) -> None:
    """Two jobs are submitted at the same time. A worker that polls after one of them gets J1."""
    B = (submit("report"), poll("B"))  # noqa: N806  the worker's name
    meet(case, A=(submit("mail"),), B=B, after=(poll("C"), poll("C"), counts()))


@check(
    task=3,
    points=2,
    promise="A job that is submitted while somebody polls is handed out, at once or next time.",
    needs=ALONE,
)
def submit_meets_poll(case: Case) -> None:
    """A submits a job while B polls. Either B or the next poll must get that job."""
    before = (submit(), poll("W"))
    meet(case, before=before, A=(submit("report"),), B=(poll("B"),), after=(poll("C"), counts()))


@check(
    task=4,
    points=2,
    promise="A job that has failed is PENDING, can be had, and shows its error, all at once.",
    needs=RETRIES,
)
def fail_meets_poll(case: Case) -> None:
    """A fails J1 while B views it and polls. B gets nothing before the failure, or attempt 2 after it."""
    lease, B = (submit(), poll("W")), (view("J1"), poll("B"), view("J1"))  # noqa: N806  the worker's name
    meet(case, before=lease, A=(fail("before", 1),), B=B, after=(view("J1"), counts()))


@check(
    task=4,
    points=1,
    promise="A job that comes back while somebody polls is first in line again, for this poll too.",
    needs=(fail_meets_poll,),
)
def back_in_line(case: Case) -> None:
    """A polls while B fails J1 and then views J2. If B sees J2 still PENDING, A must get J1."""
    before = (submit(), submit("report"), poll("W"))
    meet(case, before=before, A=(poll("A"),), B=(fail("before", 2), view("J2")), after=(counts(),))


@check(
    task=4,
    points=1,
    promise="The counts add up, whatever happens at the same time.",
    needs=ALONE,
)
def counts_add_up(case: Case) -> None:
    """One job is handed out and completed while somebody counts."""
    A = (poll("A"), complete("A", 0))  # noqa: N806  the worker's name
    meet(case, before=(submit(), submit()), A=A, B=(counts(), counts()), after=(counts(),))


@check(
    task=4,
    points=2,
    promise="Counts taken while jobs arrive and move are three numbers from the same instant.",
    needs=ALONE,
)
def counts_of_one_instant(case: Case) -> None:
    """B counts while A completes J1, polls J2 and submits J3. The counts must match one of the four states."""
    before = (submit(), submit("report"), poll("W"))
    A = (complete("before", 2), poll("A"), submit())  # noqa: N806  the worker's name
    meet(case, before=before, A=A, B=(counts(),), after=(counts(),))


@check(
    task=4,
    points=1,
    promise="Counts taken while the first job arrives and is handed out know all of it or nothing.",
    needs=ALONE,
)
def counts_of_the_first(case: Case) -> None:
    """B counts while A submits J1 and polls it. B must see no job, one PENDING job or one RUNNING job."""
    meet(case, A=(submit(), poll("A")), B=(counts(),), after=(counts(),))


@check(
    task=4,
    points=2,
    promise="A view shows a job before a change or after it, never in the middle.",
    needs=ALONE,
)
def view_is_whole(case: Case) -> None:
    """B views J1 while A polls. The view must be PENDING with 0 attempts, or RUNNING with 1."""
    meet(case, before=(submit(),), A=(poll("A"),), B=(view("J1"),), after=(view("J1"),))


@check(
    task=4,
    points=2,
    promise="A caller that was refused, or got nothing, keeps nobody else waiting.",
    needs=REPORTS,
)
def nobody_waits(case: Case) -> None:
    """A reports with a wrong token, then polls until it gets nothing. Neither call can leave others blocked."""
    A = (complete_with("J1", "please"), poll("A"), poll("A"))  # noqa: N806  the worker's name
    meet(case, before=(submit(),), A=A, B=(poll("B"),), after=(submit(), poll("C"), counts()))


@check(
    task=4,
    points=1,
    promise="Two threads that only look at the queue don't disturb each other, or anybody after them.",
    needs=("view_is_whole",),
)
def two_readers(case: Case) -> None:
    """One thread views J1 while another counts the jobs. Afterwards a poll must get J1 as usual."""
    after = (poll("C"), counts())
    meet(case, before=(submit(),), A=(view("J1"),), B=(counts(),), after=after)


ALL_BEFORE = (
    "never_in_vain",
    "three_workers",
    "completed_by_one",
    "old_token_meets_poll",
    "submitted_at_once",
    "submit_meets_poll",
    "back_in_line",
    "counts_add_up",
    "counts_of_one_instant",
    "counts_of_the_first",
    "view_is_whole",
    "nobody_waits",
)


@check(
    task=4,
    points=2,
    promise="Whatever else two threads do at the same time, one call comes after the other.",
    needs=ALL_BEFORE,
)
def any_two_calls(case: Case) -> None:
    """With two jobs running and one pending, two threads call each pair of methods at the same time."""
    before = (submit(), submit("report"), submit(), poll("W"), poll("V"))
    after = (poll("C"), counts())
    stories = pairs_of(KIND, _each(3, "J1"), _each(4, "J2"), "busy", before=before, after=after, tell=tell)
    all_hold(case, stories, partial(judge, tokens=False), ONE_SWITCH)
