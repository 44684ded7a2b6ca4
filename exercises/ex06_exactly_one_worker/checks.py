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
    promise="Whatever two threads do at the same time, neither may wait for the other forever.",
    needs=REPORTS,
)
def no_deadlock(case: Case) -> None:
    """Two threads call each pair of methods at the same time, and must never deadlock.

    Each pair is tried with two running jobs and one pending job, and again with a single finished job.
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
    promise="If two workers poll for one job at the same time, exactly one of them must get it.",
    needs=ALONE,
)
def one_job_two_workers(case: Case) -> None:
    """Two workers poll at the same time for the only PENDING job. Exactly one of them must get it."""
    meet(case, before=(submit(),), A=(poll("A"),), B=(poll("B"),), after=(poll("C"), counts()))


@check(
    task=2,
    points=3,
    promise="If two workers poll for two jobs, each worker must get a job and a different token.",
    needs=(*ALONE, "new_tokens"),
)
def two_jobs_two_workers(case: Case) -> None:
    """Two workers poll at the same time for two jobs. Each must get a job, and their tokens must differ."""
    before = (submit(), submit("report"))
    meet(case, before=before, A=(poll("A"),), B=(poll("B"),), after=(poll("C"), counts()), tokens=True)


@check(
    task=3,
    points=1,
    promise="poll() must return None only if no job is ready, even while other threads submit and poll.",
    needs=(one_job_two_workers, two_jobs_two_workers),
)
def never_in_vain(case: Case) -> None:
    """A polls while B submits J2 and then polls. A job is ready the whole time, so A must get one."""
    B = (submit("report"), poll("B"))  # noqa: N806  the worker's name
    meet(case, before=(submit(),), A=(poll("A"),), B=B, after=(counts(),))


@check(
    task=2,
    points=2,
    promise="If three workers poll for two jobs, two workers must get a job, and one must get None.",
    needs=(one_job_two_workers, two_jobs_two_workers),
)
def three_workers(case: Case) -> None:
    """Three workers poll at the same time for two jobs. Each job must go to exactly one worker."""
    before = (submit(), submit("report"))
    meet(case, before=before, A=(poll("A"),), B=(poll("B"),), C=(poll("C"),), after=(counts(),))


@check(
    task=3,
    points=3,
    promise="If two reports have the same token, the queue must accept only the first.",
    needs=REPORTS,
)
def completed_by_one(case: Case) -> None:
    """Two threads complete J1 with the same token at the same time. Exactly one call must be accepted."""
    lease = (submit(), poll("W"))
    report = (complete("before", 1),)
    meet(case, before=lease, A=report, B=report, after=(counts(),))


@check(
    task=3,
    points=3,
    promise="If a job is completed and failed at the same time, exactly one of the calls must succeed.",
    needs=REPORTS,
)
def complete_or_fail(case: Case) -> None:
    """One thread completes J1 while another fails it. J1 must either succeed or be retried, but not both."""
    lease = (submit(), poll("W"))
    end = (poll("C"), counts())
    meet(case, before=lease, A=(complete("before", 1),), B=(fail("before", 1),), after=end)


@check(
    task=3,
    points=1,
    promise="An old token must be rejected, even while another thread is polling for the same job.",
    needs=(one_job_two_workers, complete_or_fail),
)
def old_token_meets_poll(case: Case) -> None:
    """Worker W has failed J1. While A polls, B calls complete() with W's old token, which must be rejected."""
    before = (submit(), poll("W"), fail("before", 1))
    meet(case, before=before, A=(poll("A"),), B=(complete("before", 1),), after=(view("J1"), counts()))


@check(
    task=3,
    points=3,
    promise="Two jobs that are submitted at the same time must get different ids, and neither may be lost.",
    needs=ALONE,
)
def two_submits(case: Case) -> None:
    """Two threads submit at the same time. The jobs must get the ids J1 and J2, and polls must return both."""
    meet(case, A=(submit("mail"),), B=(submit("report"),), after=(poll("C"), poll("C"), poll("C"), counts()))


@check(
    task=3,
    points=1,
    promise="submit() must be atomic: as soon as a job has an id, poll() must be able to return it.",
    needs=(two_submits,),
)
def submitted_at_once(case: Case) -> None:
    """A and B each submit a job at the same time, and B then polls. B must get J1."""
    B = (submit("report"), poll("B"))  # noqa: N806  the worker's name
    meet(case, A=(submit("mail"),), B=B, after=(poll("C"), poll("C"), counts()))


@check(
    task=3,
    points=2,
    promise="A job that is submitted during a poll must be returned by that poll or by the next one.",
    needs=ALONE,
)
def submit_meets_poll(case: Case) -> None:
    """A submits a job while B polls. Either B or the next poll must get that job."""
    before = (submit(), poll("W"))
    meet(case, before=before, A=(submit("report"),), B=(poll("B"),), after=(poll("C"), counts()))


@check(
    task=4,
    points=2,
    promise="fail() must be atomic: the job must become PENDING and get its error in one step.",
    needs=RETRIES,
)
def fail_meets_poll(case: Case) -> None:
    """A fails J1 while B views it and polls. B must get None before the failure, or attempt 2 after it."""
    lease, B = (submit(), poll("W")), (view("J1"), poll("B"), view("J1"))  # noqa: N806  the worker's name
    meet(case, before=lease, A=(fail("before", 1),), B=B, after=(view("J1"), counts()))


@check(
    task=4,
    points=1,
    promise="If a job is failed during a poll, that poll must still return the oldest PENDING job.",
    needs=(fail_meets_poll,),
)
def back_in_line(case: Case) -> None:
    """A polls while B fails J1 and then views J2. If B sees J2 still PENDING, A must get J1."""
    before = (submit(), submit("report"), poll("W"))
    meet(case, before=before, A=(poll("A"),), B=(fail("before", 2), view("J2")), after=(counts(),))


@check(
    task=4,
    points=1,
    promise="The counts must add up to the number of jobs, even while another thread changes a job.",
    needs=ALONE,
)
def counts_add_up(case: Case) -> None:
    """A polls and completes J1 while B calls counts(). Each result must count both jobs exactly once."""
    A = (poll("A"), complete("A", 0))  # noqa: N806  the worker's name
    meet(case, before=(submit(), submit()), A=A, B=(counts(), counts()), after=(counts(),))


@check(
    task=4,
    points=2,
    promise="The three numbers from counts() must describe the same moment, even while jobs change.",
    needs=ALONE,
)
def counts_of_one_instant(case: Case) -> None:
    """B calls counts() while A completes J1, polls and submits. B must not see any of A's calls half done."""
    before = (submit(), submit("report"), poll("W"))
    A = (complete("before", 2), poll("A"), submit())  # noqa: N806  the worker's name
    meet(case, before=before, A=A, B=(counts(),), after=(counts(),))


@check(
    task=4,
    points=1,
    promise="counts() must be right even while the queue's first job is being submitted and polled.",
    needs=ALONE,
)
def counts_of_the_first(case: Case) -> None:
    """B calls counts() while A submits J1 and polls. B must see no job, one PENDING job or one RUNNING job."""
    meet(case, A=(submit(), poll("A")), B=(counts(),), after=(counts(),))


@check(
    task=4,
    points=2,
    promise="A view must show a job either before a change or after it, never in the middle.",
    needs=ALONE,
)
def view_is_whole(case: Case) -> None:
    """B views J1 while A polls. The view must be PENDING with 0 attempts, or RUNNING with 1."""
    meet(case, before=(submit(),), A=(poll("A"),), B=(view("J1"),), after=(view("J1"),))


@check(
    task=4,
    points=2,
    promise="A call that raises an error or returns None must not leave other threads waiting.",
    needs=REPORTS,
)
def nobody_waits(case: Case) -> None:
    """A calls complete() with a wrong token, and then polls twice. B's poll and later calls must not hang."""
    A = (complete_with("J1", "please"), poll("A"), poll("A"))  # noqa: N806  the worker's name
    meet(case, before=(submit(),), A=A, B=(poll("B"),), after=(submit(), poll("C"), counts()))


@check(
    task=4,
    points=1,
    promise="Two threads that only read the queue must not block each other or any later call forever.",
    needs=("view_is_whole",),
)
def two_readers(case: Case) -> None:
    """One thread views J1 while another counts the jobs. Afterward, a poll must return J1 as usual."""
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
    promise="Any two calls at the same time must behave as if one had run after the other.",
    needs=ALL_BEFORE,
)
def any_two_calls(case: Case) -> None:
    """With two jobs running and one pending, two threads call each pair of methods at the same time."""
    before = (submit(), submit("report"), submit(), poll("W"), poll("V"))
    after = (poll("C"), counts())
    stories = pairs_of(KIND, _each(3, "J1"), _each(4, "J2"), "busy", before=before, after=after, tell=tell)
    all_hold(case, stories, partial(judge, tokens=False), ONE_SWITCH)
