"""Fixed scripts that take jobs out of the middle of a heap, a sorted list or a bucket.

A removal that leaves a heap half repaired is right in most states, so a random script rarely shows it. Each
`Layout` is a state in which one such bug must show. It is built from leases, delayed jobs and ready jobs.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import cycle

from exercises.grader.judging.case import Case
from exercises.harness.queues.crowd_player import HOUR, NewQueue, Player, Step, shrunk
from exercises.harness.random_scripts import Failure

RANK_MILLIS = 500  # the time between one rank and the next


@dataclass(frozen=True, slots=True)
class Layout:
    """The order of some jobs in an answer's heap, and which of them a script removes.

    Args:
        ranks: For J1, J2 and so on, its turn: 1 is first. The ranks already form a binary heap, so an
            answer's heap holds the jobs in exactly this order.
        removed: The numbers of the jobs that are taken out, in this order.
    """

    ranks: tuple[int, ...]
    removed: tuple[int, ...]


SINGLE_REMOVALS = (
    # The job is in the middle of a tie: a search by the key alone finds another job, and its bucket must stay.
    Layout((1, 2, 2, 2, 3), removed=(3,)),
    # The heap's last entry must sink if it fills the gap. Closing the gap by a shift breaks the heap, too.
    Layout((1, 2, 5, 3, 4, 6, 7), removed=(1,)),
    # The last entry must rise. With fewer jobs, the pops before its turn would move it, and hide the bug.
    Layout((1, 6, 2, 7, 8, 3, 5, 9, 10, 11, 12, 4), removed=(4,)),
)
MAX_REMOVED_JOBS = 68  # enough for a limit of 64 outdated entries, whichever of three calls checks it
SMALLER_REMOVAL_COUNTS = (6, 12, 20, 36)  # a failure is reported with the first of these that shows it too

Build = Callable[[Layout], list[Step]]


def removal_walks(case: Case, new_queue: NewQueue, acts: Sequence[str], policy: tuple[int, ...]) -> None:
    """Remove jobs from each `Layout` with the calls in `acts`, and require the rest to stay in order.

    Args:
        case: The running check.
        new_queue: Called with `case` and `policy`, creates the answer's queue beside an oracle.
        acts: Any of "complete", "fail" and "cancel".
        policy: The arguments of the queue and its oracle, such as the maximum number of attempts.
    """
    new_empty_queue = partial(new_queue, case, *policy)

    def find_script_failure(script: list[Step]) -> Failure[Step] | None:
        return Player(case, new_empty_queue).play(script)

    reports = [act for act in acts if act != "cancel"]
    by_one_report: list[Build] = [partial(_build_leased_jobs_script, acts=[act]) for act in reports]
    by_cancel: list[Build] = [_build_delayed_jobs_script, _build_ready_jobs_script] if "cancel" in acts else []
    for layout in SINGLE_REMOVALS:
        for build in (*by_one_report, *by_cancel):
            if failure := find_script_failure(build(layout)):
                raise shrunk(case, new_empty_queue, failure)

    # The reports take turns, so that one script reaches whichever of them filters the heap.
    by_all_reports: Build = partial(_build_leased_jobs_script, acts=reports)
    for build in (by_all_reports, *by_cancel):
        if failure := find_script_failure(build(_build_mass_removal_layout(MAX_REMOVED_JOBS))):
            smaller = (
                find_script_failure(build(_build_mass_removal_layout(count)))
                for count in SMALLER_REMOVAL_COUNTS
            )
            raise shrunk(case, new_empty_queue, next(filter(None, smaller), failure))


def _build_mass_removal_layout(count: int) -> Layout:
    """Return a layout that removes `count` jobs, to test an answer that purges its heap in bulk.

    Such an answer leaves outdated entries in its heap, and filters them out when there are too many.

    J1 stays on top, so no outdated entry is popped early. Once J2 and J3 are filtered out, J4 to J7 move up,
    and they are in descending order. All later jobs are removed too, except for the last.
    """
    later_jobs = range(8, count + 7)
    later_ranks = [job + 3 for job in later_jobs]
    return Layout((1, 2, 3, 10, 8, 6, 4, *later_ranks), removed=(2, 3, *later_jobs[:-1]))


def _build_leased_jobs_script(layout: Layout, acts: Sequence[str]) -> list[Step]:
    """Return a script that leases the layout's jobs, with expiry times in the order of their ranks.

    The calls in `acts` remove jobs. Each remaining job is viewed at its expiry time.
    """
    ends = {job: rank * RANK_MILLIS for job, rank in enumerate(layout.ranks, start=1)}
    viewed = [job for job in ends if job not in layout.removed[1:]]  # and one that must not expire
    return [
        *(Step(0, "submit", job) for job in ends),
        *(Step(0, "poll", job, millis=end) for job, end in ends.items()),
        *(Step(0, act, job) for job, act in zip(layout.removed, cycle(acts))),
        *(Step(ends[job], "view", job) for job in sorted(viewed, key=lambda job: ends[job])),
    ]


def _build_delayed_jobs_script(layout: Layout) -> list[Step]:
    """Return a script that submits the layout's jobs, with run_at times in the order of their ranks.

    It cancels the removed jobs, and then polls at each remaining job's run_at.
    """
    run_ats = {job: rank * RANK_MILLIS for job, rank in enumerate(layout.ranks, start=1)}
    polled_at = [run_at for job, run_at in run_ats.items() if job not in layout.removed[1:]]
    return [
        *(Step(0, "submit", job, run_at=run_at) for job, run_at in run_ats.items()),
        *(Step(0, "cancel", job) for job in layout.removed),
        *(Step(run_at, "poll", millis=HOUR) for run_at in sorted(polled_at)),
    ]


def _build_ready_jobs_script(layout: Layout) -> list[Step]:
    """Return a script that submits the layout's jobs as ready, with priorities set by their ranks.

    Many answers move jobs to their heap of ready jobs only in a poll, by run_at. So the run_ats ascend, and
    a poll comes before the removals. It gets an extra job, which leaves the others in place.
    """
    size = len(layout.ranks)
    now = (size + 1) * RANK_MILLIS
    poll = Step(now, "poll", millis=HOUR)
    submits = [
        Step(now, "submit", job, priority=size - rank, run_at=job * RANK_MILLIS)
        for job, rank in enumerate((*layout.ranks, 0), start=1)
    ]
    cancels = [Step(now, "cancel", job) for job in layout.removed]
    return [*submits, poll, *cancels, *[poll] * (size - len(layout.removed) + 1)]
