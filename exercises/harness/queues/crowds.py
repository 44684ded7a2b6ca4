"""Generates crowded scripts, which show whether an answer keeps its jobs and leases in order.

With three jobs, a broken heap or sorted list is still right by luck. A crowded script submits many jobs in
shuffled order, hands them all out, and then lets their leases end instant by instant. Meanwhile it disturbs the
order with one kind of call, such as `cancel`. It uses only one kind, since a method that rebuilds a heap would
hide another method's damage. Few such scripts show a given slip, so the exercises list seeds that do.

Other slips need several kinds of call to meet in a large heap. So a mixed crowd hands out all jobs, and then
makes many different calls in a rush. Its seeds are simply the first few.

After a change here, run the long tests in tests/exercises/test_mechanical.py, which build slips into each
alternative with a heap.

`_Director` chooses each step, and `_Player` makes its call and records it. Shrinking replays those steps.

Chance rarely shows a slip in removing an entry from the middle, so `removal_walks` has scripts built for that.
"""

import random
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.harness.oracle import DEAD, PENDING, RUNNING, Followed, Job
from exercises.harness.queues.whole_queue import WholeQueue
from exercises.harness.random_scripts import shortest

TICK = 500  # nearly all times are multiples of it, so that some are equal
HOUR = 3_600_000
DISTURBED_SHARE = 0.3  # of the steps: a disturbance follows them
LEAP_SHARE = 0.15  # of the times that the clock moves: past several instants, so that several things are due
REDRIVES = {"retry_dead", "redrive_many"}
FEWEST_REDRIVEN = 4  # by one redrive_many
RUSH_CALLS = 2  # for each job of a mixed crowd


@dataclass(frozen=True, slots=True)
class Crowd:
    """The settings of some crowded scripts.

    Args:
        size: How many jobs a script submits at the start.
        disturbance: The call that disturbs the order: "submit", "cancel", "complete", "fail", "renew",
            "retry_dead" or "redrive_many". With "expire", some leases end while other jobs still wait.
            With "late submit", a submit is the first call after some leases have ended.
            With "mixed", the calls of `mix` come in a rush between the polls and the ends of the leases.
        seeds: One for each script. They're fixed, so that the same answer always gets the same verdict.
        policy: The arguments of the queue and its oracle, such as the maximum number of attempts.
        later: The share of the jobs that are submitted for later, if `submit` takes a time.
        mix: The calls of a rush, each with its weight: "submit", "poll", "complete", "fail", "renew", or
            "idle renew", which is too short to extend its lease.
    """

    size: int
    disturbance: str
    seeds: tuple[int, ...]
    policy: tuple[int, ...] = ()
    later: float = 0.5
    mix: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Step:
    """One call of a crowded script. `job` is the job that it's about; for a poll, the job that it gets."""

    at: int
    act: str
    job: int | None = None
    priority: int = 0
    run_at: int | None = None
    lease_millis: int = 0


@dataclass(frozen=True, slots=True)
class Layout:
    """Jobs in a line, of which one is taken out.

    Args:
        ranks: For J1, J2 and so on, its turn: 1 is first. The ranks already form a binary heap, so an
            answer's heap holds the jobs in exactly this order.
        removed: The number of the job that is taken out.
    """

    ranks: tuple[int, ...]
    removed: int


LAYOUTS = (
    # The job is in the middle of a tie: a search by the key alone finds another job, and its bucket must stay.
    Layout((1, 2, 2, 2, 3), removed=3),
    # The heap's last entry must sink if it fills the gap. Closing the gap by a shift breaks the heap, too.
    Layout((1, 2, 5, 3, 4, 6, 7), removed=1),
    # The last entry must rise. With fewer jobs, the pops before its turn would move it, and hide the slip.
    Layout((1, 6, 2, 7, 8, 3, 5, 9, 10, 11, 12, 4), removed=4),
)

Queue = Followed | WholeQueue
NewQueue = Callable[..., Queue]


def crowded_walks(case: Case, new_queue: NewQueue, crowds: Sequence[Crowd]) -> None:
    """Run the scripts of each crowd. Shrink the first that fails, and fail the check with it.

    Args:
        case: The running check.
        new_queue: Called with `case` and a crowd's policy, creates the answer's queue beside an oracle.
        crowds: The small ones should come first, since their failures are the easiest to read.
    """
    for crowd in crowds:
        for seed in crowd.seeds:
            case.retell(())
            player = _Player(new_queue(case, *crowd.policy))
            try:
                _Director(crowd, seed, player).run()
            except Broken as broken:
                raise _shrunk(case, player.steps, partial(_replay, new_queue, crowd.policy), broken) from None


def removal_walks(case: Case, new_queue: NewQueue, acts: Sequence[str], policy: tuple[int, ...]) -> None:
    """Take a job out of each layout with each of these calls, and require the others to keep their turns.

    Args:
        case: The running check.
        new_queue: Called with `case` and `policy`, creates the answer's queue beside an oracle.
        acts: Any of "complete", "fail", "renew" and "cancel".
        policy: The arguments of the queue and its oracle, such as the maximum number of attempts.
    """
    for layout in LAYOUTS:
        scripts = [_among_leases(layout, act) for act in acts if act != "cancel"]
        if "cancel" in acts:
            scripts += [_among_delayed_jobs(layout), _among_ready_jobs(layout)]
        for script in scripts:
            case.retell(())
            player = _Player(new_queue(case, *policy))
            try:
                for step in script:
                    player.play(step)
            except Broken as broken:
                raise _shrunk(case, player.steps, partial(_replay, new_queue, policy), broken) from None


def _among_leases(layout: Layout, act: str) -> list[Step]:
    """Return a script in which the ranks are the ends of leases. Each job is viewed at its end."""
    ends = {job: rank * TICK for job, rank in enumerate(layout.ranks, start=1)}
    return [
        *(Step(0, "submit", job) for job in ends),
        *(Step(0, "poll", lease_millis=end) for end in ends.values()),
        Step(0, act, layout.removed, lease_millis=HOUR),
        *(Step(ends[job], "view", job) for job in sorted(ends, key=lambda job: ends[job])),
    ]


def _among_delayed_jobs(layout: Layout) -> list[Step]:
    """Return a script in which the ranks are run_ats, with a poll at each."""
    run_ats = [rank * TICK for rank in layout.ranks]
    return [
        *(Step(0, "submit", job, run_at=run_at) for job, run_at in enumerate(run_ats, start=1)),
        Step(0, "cancel", layout.removed),
        *(Step(run_at, "poll", lease_millis=HOUR) for run_at in sorted(run_ats)),
    ]


def _among_ready_jobs(layout: Layout) -> list[Step]:
    """Return a script in which the ranks are priorities."""
    size = len(layout.ranks)
    poll = Step(0, "poll", lease_millis=HOUR)
    return [
        *(Step(0, "submit", job, priority=size - rank) for job, rank in enumerate(layout.ranks, start=1)),
        # Many answers fill their heap of ready jobs only in a poll. This job leaves the others in place.
        Step(0, "submit", size + 1, priority=size),
        poll,
        Step(0, "cancel", layout.removed),
        *[poll] * size,
    ]


def _replay(new_queue: NewQueue, policy: tuple[int, ...], case: Case, steps: Sequence[Step]) -> None:
    player = _Player(new_queue(case, *policy))
    for step in steps:
        player.play(step)


def _shrunk(
    case: Case, steps: list[Step], replay: Callable[[Case, Sequence[Step]], None], broken: Broken
) -> Broken:
    """Return the failure of the shortest script that still fails, and make that script the case's trace."""

    def steps_about(jobs: Sequence[int]) -> list[Step]:
        """Return the steps about these jobs or about no job, and always the last step, which failed."""
        return [step for step in steps[:-1] if step.job is None or step.job in jobs] + steps[-1:]

    # Whole jobs go first. Without a job's submit, its polls would get other jobs and change the whole script.
    for _ in range(2):
        submitted = [step.job for step in steps if step.act == "submit" and step.job is not None]
        jobs, broken, trace = shortest(case, submitted, lambda _, jobs: replay(case, steps_about(jobs)), broken)
        case.retell(trace)
        steps, broken, trace = shortest(case, steps_about(jobs), replay, broken)
        case.retell(trace)
    return broken


class _Player:
    """Makes the calls of a script on a queue, and records them in `steps`.

    In a shrunken script, the jobs get other numbers, and a step is skipped if its job or its lease is missing.
    """

    def __init__(self, queue: Queue) -> None:
        self.queue = queue
        self.steps: list[Step] = []
        self._numbers: dict[int | None, int] = {}  # of the jobs in this queue, by their number in the script
        self._leases: dict[int, Any] = {}  # each job's latest
        if isinstance(queue, WholeQueue):
            queue.views_changes = False  # a view can expire a lease that the call before it has missed

    def play(self, step: Step) -> None:
        """Move the clock to the step's time, and make its call."""
        self.steps.append(step)
        if step.at > self.queue.now:
            self.queue.at(step.at)
        if step.act == "submit":
            self._submit(step)
        elif step.act == "poll":
            self._poll(step)
        elif step.job is None:
            getattr(self.queue, step.act)()
        elif step.job in self._numbers:
            self._call_on_job(step, self._numbers[step.job])

    def _submit(self, step: Step) -> None:
        if isinstance(self.queue, WholeQueue):
            self.queue.submit(priority=step.priority, run_at=step.run_at)
        else:
            self.queue.submit()
        self._numbers[step.job] = len(self.queue.oracle.jobs)

    def _poll(self, step: Step) -> None:
        lease = self.queue.poll("A", step.lease_millis)
        if lease is not None and lease.job_id:
            number = int(lease.job_id[1:])
            self._leases[number] = lease
            self.steps[-1] = replace(step, job=number)

    def _call_on_job(self, step: Step, number: int) -> None:
        arguments = {"complete": (), "fail": ("disk full",), "renew": (step.lease_millis,)}
        if step.act not in arguments:
            getattr(self.queue, step.act)(number)
        elif number not in self._leases:
            return
        elif isinstance(self.queue, WholeQueue):
            getattr(self.queue, step.act)(self._leases[number], *arguments[step.act])
        else:
            self.queue.report(step.act, self._leases[number], *arguments[step.act])


class _Director:
    """Chooses the steps of a crowded script one by one, by the state of the queue's oracle."""

    def __init__(self, crowd: Crowd, seed: int, player: _Player) -> None:
        self._crowd = crowd
        self._player = player
        self._oracle = player.queue.oracle
        self._chance = random.Random(f"{crowd.disturbance} {crowd.size} {seed}")  # noqa: S311  no secret
        self._now = 0 if crowd.later == 1 else crowd.size * TICK  # so that a run_at can be in the past

    def run(self) -> None:
        """Fill the queue, hand out all jobs, and let their leases end. Then hand out the retries."""
        for _ in range(self._crowd.size):
            self._submit()
        self._hand_out_all(is_disturbed=self._crowd.disturbance not in {"complete", "renew", "mixed"})
        if self._crowd.disturbance == "mixed":
            self._rush()
            self._sweep_at_each_end()
            self._hand_out_all(is_disturbed=False)
        elif self._crowd.disturbance != "cancel":
            self._end_all_leases()
            self._hand_out_all(is_disturbed=False)
        self._poll()
        if self._crowd.disturbance in REDRIVES:
            self._play("dead")

    def _hand_out_all(self, *, is_disturbed: bool) -> None:
        for _ in range(2 * self._crowd.size):  # a limit, since a disturbance can add pending jobs
            pending = self._with_status(PENDING)
            if not pending:
                return
            if self._oracle.best(self._now) is None:
                self._advance([job.run_at for job in pending])
            is_short = is_disturbed and self._crowd.disturbance == "expire" and self._chance.random() < 1 / 2
            self._poll(TICK if is_short else 0)
            if is_disturbed:
                self._maybe_disturb()

    def _rush(self) -> None:
        """Make the calls of the mix in random order, in so little time that no lease ends."""
        mix = self._crowd.mix
        for act in self._chance.choices([*mix], [*mix.values()], k=RUSH_CALLS * self._crowd.size):
            self._now += self._chance.choice((0, 0, 0, TICK // 5))
            running = self._with_status(RUNNING)
            if act == "poll":
                self._poll()
            elif act == "submit" or not running:
                self._submit()
            else:
                self._report(act, self._chance.choice(running))

    def _report(self, act: str, job: Job) -> None:
        """Make a call of the mix on a running job. An idle renewal asks for the same end, or an earlier one."""
        left = job.lease_until - self._now
        if act == "idle renew":
            self._play("renew", job, self._chance.choice((left, TICK)))
        elif act == "renew":
            self._play("renew", job, left + self._ticks())
        else:
            self._play(act, job)

    def _sweep_at_each_end(self) -> None:
        """Sweep whenever a lease ends, and long after. Unlike a view, a count shows a lease that ends twice."""
        if not self._oracle.leases_expire:
            return
        ends = {job.lease_until for job in self._with_status(RUNNING)}
        for end in [*sorted(ends), self._now + HOUR]:
            self._now = end
            self._play("sweep")

    def _end_all_leases(self) -> None:
        for _ in range(self._crowd.size):
            self._maybe_disturb()
            running = self._with_status(RUNNING)
            if not running:
                return
            if not self._oracle.leases_expire:
                self._now += self._chance.choice((0, TICK))
                self._play("fail", self._chance.choice(running))
                continue
            self._advance([job.lease_until for job in running])
            # The last of the due leases is the one that an answer is most likely to miss.
            due = [job for job in running if job.lease_until <= self._now]
            self._play("view", max(due, key=lambda job: (job.lease_until, job.number)))

    def _maybe_disturb(self) -> None:
        """Now and then, make the crowd's disturbing call on a few jobs: all near the front, or anywhere."""
        if self._chance.random() >= DISTURBED_SHARE:
            return
        reach = self._chance.choice((1, 3, self._crowd.size, self._crowd.size))
        for _ in range(self._chance.randint(1, 3)):
            self._disturb(self._chance.randrange(reach))

    def _disturb(self, place: int) -> None:
        """Make the crowd's disturbing call on the job at this place from the front, if any job allows it."""
        running = sorted(self._with_status(RUNNING), key=lambda job: job.lease_until)
        dead = self._with_status(DEAD)
        match self._crowd.disturbance:
            case "submit":
                self._submit()
            case "late submit":
                self._now += 2 * self._ticks()
                self._submit()
            case "cancel" if pending := self._with_status(PENDING):
                pending.sort(key=self._place_in_line)
                self._play("cancel", pending[place % len(pending)])
            case "renew" if running:
                job = running[place % len(running)]
                longer = self._chance.choice((TICK // 5, TICK, self._ticks()))
                self._play("renew", job, job.lease_until + longer - self._now)
            case "complete" | "fail" if running:
                self._play(self._crowd.disturbance, running[place % len(running)])
            case "retry_dead" if dead:
                self._play("retry_dead", dead[place % len(dead)])
            case "redrive_many" if len(dead) >= FEWEST_REDRIVEN:
                self._play("redrive_many")
            case "retry_dead" | "redrive_many" if running:  # first, some jobs have to die
                self._play("fail", running[place % len(running)])

    def _place_in_line(self, job: Job) -> tuple[int, int, int]:
        """Sort the ready jobs as a poll does, and after them the delayed jobs by their time."""
        if job.run_at <= self._now:
            return 0, -job.priority, job.run_at
        return 1, job.run_at, 0

    def _submit(self) -> None:
        is_for_later = self._chance.random() < self._crowd.later
        run_at = self._now + self._ticks() if is_for_later else self._now - self._ticks()
        priority = self._chance.randint(0, self._crowd.size // 3)
        self._player.play(Step(self._now, "submit", len(self._oracle.jobs) + 1, priority, run_at))

    def _poll(self, lease_millis: int = 0) -> None:
        """Poll with a lease of this length; with 0, choose a length that suits the queue."""
        if not self._oracle.leases_expire:
            lease_millis = HOUR if self._player.queue.queue.declared.clock else 0
        elif not lease_millis:  # it lasts until all jobs are handed out, so that the leases pile up
            lease_millis = self._crowd.size * TICK + self._ticks()
        self._player.play(Step(self._now, "poll", lease_millis=lease_millis))

    def _advance(self, instants: list[int]) -> None:
        """Go to the first of these instants, or now and then to a later one."""
        ahead = sorted(instants)
        place = self._chance.randint(1, 4) if self._chance.random() < LEAP_SHARE else 0
        self._now = max(self._now, ahead[min(place, len(ahead) - 1)])

    def _ticks(self) -> int:
        """Return a random duration of 1 to `size` ticks, in milliseconds."""
        return self._chance.randint(1, self._crowd.size) * TICK

    def _with_status(self, status: str) -> list[Job]:
        return [job for job in self._oracle.jobs.values() if job.status == status]

    def _play(self, act: str, job: Job | None = None, lease_millis: int = 0) -> None:
        number = None if job is None else job.number
        self._player.play(Step(self._now, act, number, lease_millis=lease_millis))
