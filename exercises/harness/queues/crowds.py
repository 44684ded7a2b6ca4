"""Generates scripts with many jobs ("crowds"), to test that an answer keeps its jobs and leases in order.

With three jobs, a broken heap or sorted list is still right by luck. A bug shows only if the script reaches
the state that the bug damages, and then looks before another call repairs the damage. So a `Crowd` lists
rounds of actions that aim at one kind of state:

    Crowd([{"submit": 20}, {"poll": 20}, {"complete": 8, "wait": 10}], policy=(1,))

This one delivers 20 jobs, and then completes 8 of them, while the clock moves on 10 times. Every
script ends with a drain: it visits each instant at which something is due, and polls every job.

The actions are the queue's methods, and these:

    submit earlier, submit later    a submit with a run_at in the past or in the future
    poll                            with a lease that ends during the script; if no job is ready, a submit first
    take                            a poll with a lease that outlasts the script
    tick                            a little time passes, and whichever call comes next has to notice
    wait                            time passes until something is due, and the script checks that it happens

An exercise needs crowds of these kinds, for its leases, its delayed jobs and its ready jobs:

    steady     As many entries come as go, for long. A heap that only shrinks repairs itself from its end.
    one call   Only one method removes entries. Another's `heapify` would hide its bug.
    mixed      All calls meet in a large heap, and a job gets a new entry while its outdated one is still there.
    ties       Few instants and priorities, so that jobs come back among equals, into a bucket that is in use.

Any seed shows most bugs; the listed ones were picked because they show rare ones too. A change to the order of
the random draws changes every script. So after a change here, run tests/exercises/test_crowds.py and the long
tests in test_mechanical.py, which build bugs into each alternative with a heap.

crowd_player.py plays the steps, and shrinks a failure. removals.py has the states that chance rarely reaches.
"""

import math
import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

from exercises.grader.judging.case import Case
from exercises.harness.oracle import DEAD, PENDING, RUNNING, Job, Oracle
from exercises.harness.queues.crowd_player import HOUR, NewQueue, Player, Queue, Step, shrunk
from exercises.harness.random_scripts import SPARE_SECONDS, Failure

FIRST_SIX_DIGIT_INSTANT = (
    100_000  # a script starts shortly before this instant, where times sort differently as text
)
LEAP_SHARE = 0.15  # of the waits: the clock passes several instants, so that several things are due
FRONT_SHARE = 0.15  # of the calls on a job: they pick the first job in order, which an answer may cache
EXTRA_POLL_SHARE = 0.25  # of the waits for a job: one more poll shows a job that is ready too early
SAME_END_SHARE = 0.3  # of the polls after a fail: the new lease ends when the failed one would have
SMALL_SHARES = (0.2, 0.35, 0.5)  # the sizes of the copies of a failed crowd
SEARCH_STEPS = 400  # how many steps are played at each of these sizes


class Times(NamedTuple):
    """How a script's times are spread.

    Every time is a multiple of `grain` milliseconds, and a lease or a delay lasts up to `span` grains.
    """

    grain: int
    span: int


SPARSE = Times(grain=10, span=1_000)  # a few instants in each second
DENSE = Times(grain=10, span=30)  # all within a second, for an answer with fine buckets
WIDE = Times(grain=100, span=600)  # over a minute, so that most buckets hold one entry
TIED = Times(grain=500, span=4)


@dataclass(frozen=True, slots=True)
class Crowd:
    """The settings from which scripts with many jobs are generated.

    Args:
        rounds: How often each round takes each action. Within a round, their order is random.
        policy: The arguments of the queue and its oracle, such as the maximum number of attempts.
        seeds: One for each script. They're fixed, so that the same answer always gets the same verdict.
        times: How the expiry times and the run_ats are spread.
        priorities: Those to choose from, if `submit` takes one.
    """

    rounds: Sequence[Mapping[str, int]]
    policy: tuple[int, ...] = ()
    seeds: Sequence[int] = (0,)
    times: Times = SPARSE
    priorities: Sequence[int] = (0,)


def crowded_walks(case: Case, new_queue: NewQueue, crowds: Sequence[Crowd]) -> None:
    """Run random scripts with many jobs, and fail the check with a shrunken copy of the first that fails.

    Args:
        case: The running check.
        new_queue: Called with `case` and a crowd's policy, creates the answer's queue beside an oracle.
        crowds: The crowds, in the order in which to run them.
    """
    for crowd in crowds:
        new_empty_queue = partial(new_queue, case, *crowd.policy)
        run = partial(_run_many_jobs_script, case, new_empty_queue)
        for seed in crowd.seeds:
            if failure := run(crowd, seed).failure:
                raise shrunk(case, new_empty_queue, _find_shorter_failing_script(case, run, crowd, failure))


class _ScriptResult(NamedTuple):
    """How many steps a script has played, and its failure if it had one."""

    steps: int
    failure: Failure[Step] | None


def _run_many_jobs_script(
    case: Case, new_empty_queue: Callable[[], Queue], crowd: Crowd, seed: int
) -> _ScriptResult:
    player = Player(case, new_empty_queue)
    failure = player.play(_StepGenerator(crowd, seed, player.queue.oracle).steps())
    return _ScriptResult(len(player.steps), failure)


def _find_shorter_failing_script(
    case: Case, run: Callable[[Crowd, int], _ScriptResult], crowd: Crowd, failure: Failure[Step]
) -> Failure[Step]:
    """Run random scripts with fewer jobs, and return a shorter failure if one occurs, or else `failure`.

    Shrinking the failing script alone gets stuck: leaving a job out of a large heap moves the others, and often
    hides the bug.
    """
    for share in SMALL_SHARES:
        small = _scale_action_counts(crowd, share)
        seed = 0
        steps_played = 0
        while steps_played < SEARCH_STEPS and case.seconds_left() > SPARE_SECONDS:
            attempt = run(small, seed)
            if attempt.failure and attempt.steps < len(failure.steps):
                return attempt.failure
            steps_played += attempt.steps
            seed += 1
    return failure


def _scale_action_counts(crowd: Crowd, share: float) -> Crowd:
    """Return a copy of the script settings with each action's count multiplied by `share`, rounded up."""
    rounds = [{act: math.ceil(count * share) for act, count in actions.items()} for actions in crowd.rounds]
    return replace(crowd, rounds=rounds)


class _StepGenerator:
    """Generates the steps of one script, choosing each by the current state of the oracle.

    Each step must be played before the next is asked for, since playing it is what changes the oracle.
    """

    def __init__(self, crowd: Crowd, seed: int, oracle: Oracle) -> None:
        self._crowd = crowd
        self._grain = crowd.times.grain
        self._oracle = oracle
        self._chance = random.Random(seed)  # noqa: S311  no secret
        self._now = FIRST_SIX_DIGIT_INSTANT - crowd.times.span // 2 * self._grain
        self._old_ends: dict[int, int] = {}  # by job: when a lease would have ended that got a report

    def steps(self) -> Iterator[Step]:
        """Yield the steps of each round, and then the final steps that drain the queue."""
        for actions in self._crowd.rounds:
            acts = [act for act, count in actions.items() for _ in range(count)]
            self._chance.shuffle(acts)
            for act in acts:
                yield from self._generate_action_steps(act)
        yield from self._generate_drain_steps()

    def _generate_action_steps(self, act: str) -> Iterator[Step]:
        """Yield the steps of one action, or nothing if no job is in the state that the action needs."""
        match act:
            case "submit" | "submit earlier" | "submit later":
                yield self._build_submit_step(act)
            case "poll":
                yield from self._poll_with_short_lease()
            case "take":
                yield self._build_poll_step(HOUR)
            case "tick":
                self._now += self._chance.randint(1, 3) * self._grain
            case "wait":
                yield from self._advance_to_next_due_time()
            case "complete" | "fail":
                yield from self._generate_report_step(act)
            case "cancel":
                yield from self._generate_cancel_step()
            case "retry_dead" | "redrive_many":
                yield from self._generate_redrive_step(act)
            case _:  # a method without arguments, such as "dead"
                yield Step(self._now, act)

    def _build_submit_step(self, act: str) -> Step:
        run_at = None
        if act == "submit earlier":
            run_at = self._now - self._pick_duration_millis()
        elif act == "submit later":
            run_at = self._pick_later_time(self._now)
        priority = self._chance.choice(self._crowd.priorities)
        return Step(self._now, "submit", len(self._oracle.jobs) + 1, priority, run_at)

    def _poll_with_short_lease(self) -> Iterator[Step]:
        if self._oracle.best(self._now) is None:
            yield self._build_submit_step("submit")
        yield self._build_poll_step(self._pick_lease_expiry() - self._now)

    def _build_poll_step(self, lease_millis: int) -> Step:
        return Step(self._now, "poll", millis=lease_millis)

    def _pick_lease_expiry(self) -> int:
        """Pick the expiry time of the next poll's lease.

        Sometimes this is the job's previous expiry time, so that it equals an outdated entry in the answer's
        heap.
        """
        job = self._oracle.best(self._now)
        old_end = self._old_ends.get(job.number, 0) if job else 0
        if self._now < old_end < HOUR and self._chance.random() < SAME_END_SHARE:
            return old_end
        return self._pick_later_time(self._now)

    def _generate_report_step(self, act: str) -> Iterator[Step]:
        held = [job for job in self._list_jobs_with_status(RUNNING) if job.lease_until > self._now]
        if not held:
            return
        job = self._pick_job(sorted(held, key=lambda job: job.lease_until))
        self._old_ends[job.number] = job.lease_until
        yield Step(self._now, act, job.number)

    def _generate_cancel_step(self) -> Iterator[Step]:
        if pending := sorted(self._list_jobs_with_status(PENDING), key=self._poll_order_key):
            yield Step(self._now, "cancel", self._pick_job(pending).number)

    def _generate_redrive_step(self, act: str) -> Iterator[Step]:
        dead = [job.number for job in self._list_jobs_with_status(DEAD)]
        self._chance.shuffle(dead)
        if dead and act == "retry_dead":
            yield Step(self._now, act, dead[0])
        elif dead:
            chosen_jobs = tuple(dead[: self._chance.randint(2, 6)])
            spread = self._chance.choice((0, self._grain, self._pick_duration_millis()))
            yield Step(self._now, act, jobs=chosen_jobs, millis=spread)

    def _generate_drain_steps(self) -> Iterator[Step]:
        """Yield steps that poll every job as soon as it's ready, and let every short lease expire."""
        while True:
            yield from self._generate_expiry_checks()
            while self._oracle.best(self._now) is not None:
                yield self._build_poll_step(HOUR)
            if not self._list_upcoming_due_times():
                break
            yield from self._advance_to_next_due_time()

        # By now every outdated entry is due as well, and none may make a job pending again.
        self._now += HOUR // 2
        yield self._build_poll_step(HOUR)
        if self._list_jobs_with_status(DEAD):
            yield Step(self._now, "dead")

    def _advance_to_next_due_time(self) -> Iterator[Step]:
        """Advance to the next time at which something is due, and yield steps that check that it happens.

        Sometimes a few due times are skipped, so that several things are due together.
        """
        ahead = self._list_upcoming_due_times()
        if not ahead:
            return
        leap = self._chance.randint(1, 4) if self._chance.random() < LEAP_SHARE else 0
        before = self._now
        self._now = ahead[min(leap, len(ahead) - 1)]
        newly_ready = [job for job in self._list_jobs_with_status(PENDING) if before < job.run_at <= self._now]
        yield from self._generate_expiry_checks()
        for _ in newly_ready:
            yield self._build_poll_step(HOUR)
        if newly_ready and self._chance.random() < EXTRA_POLL_SHARE:
            yield self._build_poll_step(HOUR)

    def _generate_expiry_checks(self) -> Iterator[Step]:
        """Yield steps that check that due leases have expired, and that no lease has expired early.

        A lease could expire early at its old expiry time, from before a failure.
        """
        running = self._list_jobs_with_status(RUNNING) if self._oracle.leases_expire else []
        due = [job for job in running if job.lease_until <= self._now]
        if not due:
            return
        # The last of the due leases is the one that an answer is most likely to miss.
        yield Step(self._now, "view", max(due, key=lambda job: (job.lease_until, job.number)).number)
        for job in running:
            if job.status == RUNNING and self._old_ends.get(job.number, HOUR) <= self._now:
                del self._old_ends[job.number]
                yield Step(self._now, "view", job.number)
                return

    def _list_upcoming_due_times(self) -> list[int]:
        """Return the times at which a short lease will expire or a job will become ready, sorted."""
        return sorted({instant for instant in self._oracle.timers(self._now) if self._now < instant < HOUR})

    def _pick_later_time(self, earliest: int) -> int:
        """Return a random time after `earliest`.

        Half of the results are at or just before a time at which something else is due.
        """
        anywhere = earliest + self._pick_duration_millis()
        in_use = [instant for instant in self._list_upcoming_due_times() if instant > earliest + self._grain]
        if not in_use:
            return anywhere
        tie = self._chance.choice(in_use)
        same_bucket = tie - self._grain
        new_first = in_use[0] - self._grain
        return self._chance.choice((tie, same_bucket, new_first, anywhere, anywhere, anywhere))

    def _pick_duration_millis(self) -> int:
        return self._chance.randint(1, self._crowd.times.span) * self._grain

    def _pick_job(self, jobs: Sequence[Job]) -> Job:
        return jobs[0] if self._chance.random() < FRONT_SHARE else self._chance.choice(jobs)

    def _poll_order_key(self, job: Job) -> tuple[int, int, int]:
        """Return a sort key that puts ready jobs in poll order, followed by delayed jobs by run_at."""
        if job.run_at <= self._now:
            return 0, -job.priority, job.run_at
        return 1, job.run_at, 0

    def _list_jobs_with_status(self, status: str) -> list[Job]:
        return [job for job in self._oracle.jobs.values() if job.status == status]
