"""Generates random scripts that aim at a queue's edge cases: expiring leases, due retries, wrong tokens.

Each script runs on both the answer and the oracle, which supplies the expected results. So a script can find a
mistake that no author has thought of.

`_ScriptWriter` generates a script on an oracle alone, and `_ScriptPlayer` then runs it on the answer. Jobs
have numbers from 1, and steps have numbers from 0. random_scripts.py shrinks a script that fails.
"""

import random
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Protocol

from exercises.grader.judging.case import Case
from exercises.harness.oracle import Job, Oracle
from exercises.harness.random_scripts import Timed, around, drawn, tell_drawn

LEASES = (1, 1_000, 1_000, 4_000, 10_000)  # with different lengths, a later lease can expire first
WORKERS = ("A", "B", "C")
THEN_COMPLETED_SHARE = 0.3  # how often the holder completes its job after a report that left its lease in place
# Texts that look like something else, such as a number or None. {} stands for a job's or a step's number.
PAYLOADS = ("payload {}", "00{}", "{} ", "it's {}", "None", "", '"{}"')
ERRORS = ("error {}", "00{}", "it's {}", "None", "")
HARD_TEXT = 'it\'s "50%" {x} ü; -- \\ ?'  # special characters in SQL, a format string or a shell
REAL_INSTANT = 1_798_761_600_123  # as a real clock shows it: too large for 32 bits, and no whole second
HARD_LEASE = 250
MANY = 12  # jobs, and attempts of one job: "J1" with attempt 11 looks like "J11" with attempt 1
UNFINISHED_STATUSES = {"PENDING", "RUNNING"}
REPORTS = {"complete", "fail"}


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a random script.

    A step refers to other steps by their numbers, so it stays valid when steps are dropped.

    `job` is the number of the step that submitted the job, because job ids change when steps are dropped.
    `token_from` is the number of the poll whose token is used, or None for a made-up token. `text` replaces the
    default type, payload or error. A step that refers to a dropped step is skipped.
    """

    number: int
    at: int
    act: str
    job: int | None = None
    worker: str = ""
    lease_millis: int = 0
    token_from: int | None = None
    text: str = ""


TIMED: Timed[Step] = Timed(lambda step: step.at, lambda step, now: replace(step, at=now))


class Follows(Protocol):
    """A driver that makes each call on both the answer's queue and the oracle, and requires them to agree."""

    def at(self, instant: int) -> None:
        """Advance the clock to `instant`, in milliseconds."""

    def submit(self, type: str, payload: str) -> Job:
        """Submit a job to both queues, and return the oracle's job."""

    def poll(self, worker_id: str, lease_millis: int) -> Any:
        """Poll both queues as this worker, and return the answer's lease or None."""

    def report(self, method: str, held: Any, *args: Any, number: int) -> None:
        """Complete or fail job `number` with the token of `held`, or a made-up token if it's None."""

    def view(self, number: int) -> None:
        """View a job, and require its fields to match the oracle's."""


@dataclass(frozen=True, slots=True)
class Kind:
    """The settings from which an exercise's random scripts are generated.

    Args:
        new_oracle: Creates an empty oracle.
        acts: The possible actions and their weights. An action with no special handling, such as "dead", calls
            the driver's method of that name.
        leases: The lease lengths to choose from, in milliseconds; empty if leases never expire.
        looks: The probability that a job is viewed after a call. A view expires due leases, so a lower value
            tests whether the other calls expire them too.
    """

    new_oracle: Callable[[], Oracle]
    acts: Mapping[str, int]
    leases: tuple[int, ...] = LEASES
    looks: float = 1.0


def walk(
    case: Case, kind: Kind, follow: Callable[[Case], Follows], widths: Mapping[int, int], calls: int
) -> None:
    """Run one random script per seed, and fail the check with a shrunken copy of the first that fails.

    Args:
        case: The running check.
        kind: The settings for generating the scripts.
        follow: Creates an empty queue of the answer, paired with an oracle.
        widths: For each seed, how many unfinished jobs to keep in the queue. With few, each job is leased
            often; with many, they compete. The trace names the seed, so a script can be reproduced.
        calls: How many calls each script makes, not counting the views between them.
    """
    for seed, width in widths.items():
        tell_drawn(case, [seed], partial(draw, kind, width, calls), partial(_play_script, follow), TIMED)


def hard_walk(case: Case, kind: Kind, follow: Callable[[Case], Follows]) -> None:
    """Run a script with realistic values that random scripts rarely contain.

    It uses real epoch times, leases under a second, text with quotes and special characters, and two-digit job
    ids and attempts. The queue must allow 12 attempts.
    """
    tell_drawn(case, [0], partial(_generate_edge_value_script, kind), partial(_play_script, follow), TIMED)


def _play_script(follow: Callable[[Case], Follows], case: Case, script: Sequence[Step]) -> None:
    player = _ScriptPlayer(follow(case))
    for step in script:
        player.play(step)


def _generate_edge_value_script(kind: Kind, chance: random.Random) -> list[Step]:
    """Generate the script for `hard_walk`, with real epoch times, special characters and 12 jobs."""
    writer = _ScriptWriter(kind, MANY, chance, kind.new_oracle(), now=REAL_INSTANT)
    poll = partial(writer.add_step, "poll", worker="O'Neil", lease_millis=HARD_LEASE if kind.leases else 0)
    writer.add_step("submit", text=HARD_TEXT)
    first = writer.submits[0]
    # J1 is delivered `MANY` times. Each attempt but the last fails or expires, and its backoff passes.
    for attempt in range(1, MANY):
        poll()
        if "fail" in kind.acts and (attempt % 2 or not kind.leases):
            writer.add_step("fail", job=first, token_from=writer.polls[1][-1], text=HARD_TEXT)
        while timers := [at for at in writer.oracle.timers(writer.now) if at > writer.now]:
            writer.now = min(timers)
            writer.oracle.expire_due(writer.now)
        writer.add_step("view", job=first)
    poll()
    # Then the other jobs are submitted and delivered, so that all `MANY` are running.
    for _ in range(1, MANY):
        writer.add_step("submit", text=HARD_TEXT)
        poll()
    # J1, J11 and J12 are each completed with J1's first token, with its eleventh, and then with the right one.
    for number in (1, MANY - 1, MANY):
        job = writer.submits[number - 1]
        for token_from in (writer.polls[1][0], writer.polls[1][-2], writer.polls[number][-1]):
            writer.add_step("complete", job=job, token_from=token_from)
        writer.add_step("view", job=job)
    return writer.script


def draw(kind: Kind, width: int, calls: int, chance: random.Random) -> list[Step]:
    """Generate a random script of `calls` calls, which ends by viewing every job."""
    writer = _ScriptWriter(kind, width, chance, kind.new_oracle())
    for act, _, job, details in drawn(
        chance, kind.acts, calls, writer.pick_step_details, writer.refill_and_advance_time
    ):
        writer.add_call(act, job, details)
    for number in writer.oracle.jobs:
        writer.add_step("view", job=writer.submits[number - 1])
    return writer.script


@dataclass(slots=True)
class _ScriptWriter:
    """Builds a random script.

    It runs each step on an oracle, so that the next step can aim at an edge case.
    """

    kind: Kind
    width: int
    chance: random.Random
    oracle: Oracle
    now: int = 0
    script: list[Step] = field(default_factory=list)
    submits: list[int] = field(default_factory=list)  # the step that submitted each job; job 1 is at index 0
    polls: dict[int, list[int]] = field(default_factory=dict)  # the steps that leased each job, by its number

    def refill_and_advance_time(self, now: int) -> int:
        """Submit jobs until `width` are unfinished, then pick and return the time of the next call."""
        while sum(job.status in UNFINISHED_STATUSES for job in self.oracle.jobs.values()) < self.width:
            self.add_step("submit")
        if self.kind.leases:
            self.now = around(self.chance, now, self.oracle.timers(now))
        return self.now

    def pick_step_details(self, act: str) -> tuple[int, dict[str, Any]]:
        """Pick a random job for an action, and return its number with the step's other fields."""
        job = self._pick_job_number()
        details = dict[str, Any]()
        if act == "poll" and self.kind.leases:
            details["lease_millis"] = self.chance.choice(self.kind.leases)
        if act == "poll":
            details["worker"] = self.chance.choice(WORKERS)
        if act in REPORTS:
            details |= {"job": self.submits[job - 1], "token_from": self._pick_poll_to_take_token_from(job)}
        return job, details

    def add_call(self, act: str, job: int, details: Mapping[str, Any]) -> None:
        """Append a call to the script, sometimes followed by the holder's `complete` or by a view of a job."""
        held = self.oracle.jobs[job].hand_out
        if act != "view":  # views come only from the last branch below
            self.add_step(act, **details)
        still_held = held is not None and self.oracle.jobs[job].hand_out == held
        if act in REPORTS and still_held and self.chance.random() < THEN_COMPLETED_SHARE:
            self.add_step("complete", job=self.submits[job - 1], token_from=held)
        if self.chance.random() < self.kind.looks:
            looked_at = self.chance.choice([job, job, *self.oracle.jobs])
            self.add_step("view", job=self.submits[looked_at - 1])

    def add_step(self, act: str, **details: int | str | None) -> None:
        """Append one step to the script, and apply it to the oracle."""
        step = Step(len(self.script), self.now, act, **details)  # type: ignore[arg-type]
        self.script.append(step)
        match act:
            case "submit":
                self.oracle.submit(self.now)
                self.submits.append(step.number)
            case "poll":
                job = self.oracle.poll(step.at, step.lease_millis, step.number)
                if job is not None:
                    self.polls.setdefault(job.number, []).append(step.number)
            case "complete":
                self.oracle.complete(step.at, self._find_job_number(step), step.token_from)
            case "fail":
                self.oracle.fail(step.at, self._find_job_number(step), step.token_from, "")

    def _find_job_number(self, step: Step) -> int:
        """Return the number of the job that a step is about."""
        return self.submits.index(step.job or 0) + 1

    def _pick_job_number(self) -> int:
        """Pick a random job's number, preferring running jobs, including those whose lease has just expired."""
        jobs = self.oracle.jobs
        held = [number for number, job in jobs.items() if job.status == "RUNNING"]
        due = [number for number in held if self.kind.leases and jobs[number].lease_until <= self.now]
        others = [number for number in held if number not in due]
        chosen = self.chance.choices([others, due, []], [5, 2, 2])[0]  # an empty list stands for any job
        return self.chance.choice(chosen or list(jobs))

    def _pick_poll_to_take_token_from(self, job: int) -> int | None:
        """Return the number of a random poll step whose token a report will use.

        That is the job's latest poll, an older one, or another job's. None stands for a made-up token.
        """
        own = self.polls.get(job, [])
        foreign = [poll for number, polls in self.polls.items() if number != job for poll in polls]
        kinds: list[list[int]] = [own[-1:], own[:-1], foreign, []]
        chosen = self.chance.choices(kinds, [6, 1, 1, 1])[0]
        return self.chance.choice(chosen) if chosen else None


class _ScriptPlayer:
    """Runs a script's steps on one queue, and maps step numbers to the jobs and leases that they produced."""

    def __init__(self, queue: Follows) -> None:
        self._queue = queue
        self._leases: dict[int, Any] = {}  # by the number of the poll step
        self._numbers: dict[int, int] = {}  # each job's number in this queue, by the number of its submit step

    def play(self, step: Step) -> None:
        """Run one step, or skip it if the submit or poll that it refers to was dropped from the script."""
        lacks_job = step.job is not None and step.job not in self._numbers
        lacks_lease = step.token_from is not None and step.token_from not in self._leases
        if lacks_job or lacks_lease:
            return
        self._queue.at(step.at)
        number = self._numbers.get(step.job or 0, 0)
        match step.act:
            case "submit":
                number = len(self._numbers) + 1
                payload = step.text or PAYLOADS[number % len(PAYLOADS)].format(number)
                self._numbers[step.number] = self._queue.submit(step.text or f"type-{number}", payload).number
            case "poll":
                held = self._queue.poll(step.worker, step.lease_millis)
                if held is not None:
                    self._leases[step.number] = held
            case "view":
                self._queue.view(number)
            case "complete" | "fail":
                held = None if step.token_from is None else self._leases[step.token_from]
                error = step.text or ERRORS[step.number % len(ERRORS)].format(step.number)
                more = (error,) if step.act == "fail" else ()
                self._queue.report(step.act, held, *more, number=number)
            case act:
                getattr(self._queue, act)()
