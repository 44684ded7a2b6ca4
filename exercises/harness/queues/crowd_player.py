"""Plays a script with many jobs on an answer, and shrinks a script that fails.

A script is a list of `Step`s. It holds no expected results, since the queue's oracle supplies them. So any part
of a script is a script too, and shrinking only has to leave steps out. crowds.py and removals.py generate the
scripts.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.harness.oracle import Followed
from exercises.harness.queues.whole_queue import WholeQueue
from exercises.harness.random_scripts import Failure, Shrinker

HOUR = 3_600_000  # as a lease, it outlasts every script
MAX_SHRINKING_STEPS = 2_500  # how many steps are replayed at most: about a second's worth
READS = {"view", "dead"}

Queue = Followed | WholeQueue
NewQueue = Callable[..., Queue]
"""Called with a case and a policy, creates the answer's queue beside an oracle."""


@dataclass(frozen=True, slots=True)
class Step:
    """One call of a script, made at the time `at`.

    `act` is the name of a method of `Queue`.
    """

    at: int
    act: str
    job: int | None = None  # the job that it's about; for a poll that was played, the job that it got
    priority: int = 0
    run_at: int | None = None
    millis: int = 0  # the length of a lease, or the spread of a redrive_many
    jobs: tuple[int, ...] = ()  # of a redrive_many


class Player:
    """Makes the calls of a script on a new queue, and records them in `steps`.

    In a shrunken script, the jobs get other numbers, and a step is skipped if its job or its lease is missing.
    """

    def __init__(self, case: Case, new_empty_queue: Callable[[], Queue]) -> None:
        case.retell(())
        self.queue = new_empty_queue()
        self.steps: list[Step] = []
        self._case = case
        self._numbers: dict[int | None, int] = {}  # of the jobs in this queue, by their number in the script
        self._leases: dict[int, Any] = {}  # each job's latest, by its number in this queue
        if isinstance(self.queue, WholeQueue):
            self.queue.views_changes = False  # a view can expire a lease that the call before it has missed

    def play(self, steps: Iterable[Step]) -> Failure[Step] | None:
        """Play the steps until one fails, and return that failure or None.

        Each step is played before the next is taken from `steps`.
        """
        try:
            for step in steps:
                self._play_step(step)
        except Broken as broken:
            return Failure(self.steps, broken, self._case.trace)
        return None

    def _play_step(self, step: Step) -> None:
        needs_a_job = step.job is not None and step.act not in {"submit", "poll"}
        if needs_a_job and step.job not in self._numbers:
            return
        self.steps.append(step)
        if step.at > self.queue.now:
            self.queue.at(step.at)

        if step.act == "submit":
            self._play_submit(step)
        elif step.act == "poll":
            self._play_poll(step)
        elif step.act in {"complete", "fail"}:
            self._play_report(step)
        elif step.act == "redrive_many" and isinstance(self.queue, Followed):
            job_ids = [f"J{self._numbers[job]}" for job in step.jobs if job in self._numbers]
            self.queue.redrive_many(job_ids, step.millis)
        elif needs_a_job:
            getattr(self.queue, step.act)(self._numbers[step.job])
        elif self._numbers:  # the others read a queue, and an empty one has nothing to show
            getattr(self.queue, step.act)()

    def _play_submit(self, step: Step) -> None:
        if isinstance(self.queue, WholeQueue):
            self.queue.submit(priority=step.priority, run_at=step.run_at)
        else:
            self.queue.submit()
        self._numbers[step.job] = len(self.queue.oracle.jobs)

    def _play_poll(self, step: Step) -> None:
        self.steps[-1] = replace(step, job=None)
        lease = self.queue.poll("A", step.millis)
        if lease is not None and lease.job_id:
            number = int(lease.job_id.removeprefix("J"))
            self._leases[number] = lease
            self.steps[-1] = replace(step, job=list(self._numbers)[number - 1])

    def _play_report(self, step: Step) -> None:
        lease = self._leases.get(self._numbers[step.job])
        if lease is None:
            return
        arguments = ("disk full",) if step.act == "fail" else ()
        if isinstance(self.queue, WholeQueue):
            getattr(self.queue, step.act)(lease, *arguments)
        else:
            self.queue.report(step.act, lease, *arguments)


def shrunk(case: Case, new_empty_queue: Callable[[], Queue], failure: Failure[Step]) -> Broken:
    """Shrink a failing script, and return the error of the shortest version.

    Drop the reads, then whole jobs, then single steps, and repeat while the script gets shorter. That version's
    trace becomes the check's trace.
    """
    steps_played = 0

    def play(steps: list[Step]) -> Failure[Step] | None:
        nonlocal steps_played
        player = Player(case, new_empty_queue)
        found = player.play(steps)
        steps_played += len(player.steps)
        return found

    def drop(indexes: set[int]) -> None:
        *earlier, last = shrinker.kept  # the last step stays, because it shows the failure
        remaining = [step for index, step in enumerate(earlier) if index not in indexes]
        if len(remaining) < len(earlier) and steps_played < MAX_SHRINKING_STEPS:
            shrinker.keep_if_still_failing([*remaining, last])

    shrinker = Shrinker(case, play, failure)
    length = None
    while length != len(shrinker.kept):
        length = len(shrinker.kept)
        drop({index for index, step in enumerate(shrinker.kept) if step.act in READS})

        # Without a job's submit alone, its polls would get other jobs and change the whole script.
        submitted = [step.job for step in shrinker.kept if step.act == "submit"]
        for jobs in _split_into_smaller_chunks(submitted):
            drop({index for index, step in enumerate(shrinker.kept) if step.job in jobs})

        for index in reversed(range(len(shrinker.kept))):
            drop({index})
    return shrinker.finish().broken


def _split_into_smaller_chunks(jobs: Sequence[int | None]) -> Iterator[Sequence[int | None]]:
    """Yield a list's halves, then its quarters, and so on down to single items, each from the end.

    >>> list(_split_into_smaller_chunks([1, 2, 3, 4]))
    [[3, 4], [1, 2], [4], [3], [2], [1]]
    """
    size = len(jobs) // 2
    while size:
        for start in reversed(range(0, len(jobs), size)):
            yield jobs[start : start + size]
        size //= 2
