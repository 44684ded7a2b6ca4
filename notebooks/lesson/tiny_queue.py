"""A minimal queue whose rules a learner can override, and helpers that check the learner's changes.

Each rule of the queue is one short method, and there is no lock, store or option. It keeps the kit's own rules
until somebody edits one. What it does becomes events, so the timeline and the guarantee checks treat it like
any other queue.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from copy import deepcopy
from dataclasses import dataclass, fields
from typing import Any

from jobqueue import Event, EventKind, EventLog, RetryPolicy
from jobqueue.simulation.drawing.svg import tag
from jobqueue.simulation.drawing.time_axis import Flag
from jobqueue.simulation.guarantees.checker import GuaranteeChecker, Violation
from jobqueue.simulation.scenario import Promises
from jobqueue.simulation.timeline import timeline, waits_of
from jobqueue.simulation.units import seconds
from lesson.display import Shown, card
from lesson.views import drawn

POLICY = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)


@dataclass
class TinyJob:
    """What the tiny queue remembers of a job."""

    number: int
    priority: int
    run_at: int
    status: str = "PENDING"
    attempts: int = 0
    generation: int = 0
    worker: str | None = None
    lease_until: int = 0

    @property
    def id(self) -> str:
        """The job's id, such as "J1"."""
        return f"J{self.number}"

    @property
    def token(self) -> str:
        """The token of the latest hand-out."""
        return f"{self.id}:{self.generation}"


class TinyQueue:
    """A whole job queue in a few lines. Override a rule and see what breaks."""

    max_attempts = 3

    # -- the rules -----------------------------------------------------------------------------------------

    def rank(self, job: Any) -> Any:
        """Return a job's sort key. The ready job with the smallest key is next."""
        return (-job.priority, job.run_at, job.number)

    def is_over(self, job: Any, now: int) -> bool:
        """Has the lease of a RUNNING job ended?"""
        return bool(now >= job.lease_until)

    def failed_at(self, job: Any, now: int) -> int:  # noqa: ARG002 - an override can use it
        """Return the time at which an attempt counts as failed if its lease expires."""
        return int(job.lease_until)

    def backoff(self, attempt: int) -> int:
        """How long does a job wait after this attempt has failed?"""
        return int(min(60_000, 1000 * 2 ** (attempt - 1)))

    def is_dead(self, job: Any) -> bool:
        """Was that the last attempt?"""
        return bool(job.attempts >= self.max_attempts)

    def believes(self, job: Any, worker: str, token: str) -> bool:  # noqa: ARG002 - an override can use it
        """Is this report from the current holder?"""
        return bool(job.status == "RUNNING" and token == job.token)

    def new_end(self, job: Any, now: int, lease_millis: int) -> int:
        """Return a lease's new expiry time if it is renewed now."""
        return max(int(job.lease_until), now + lease_millis)

    def start_over(self, job: Any) -> None:
        """Reset a job's attempts when it is redriven."""
        job.attempts = 0

    # -- what uses them ------------------------------------------------------------------------------------

    def __init__(self) -> None:
        self.log = EventLog()
        self.jobs: list[TinyJob] = []

    def submit(self, now: int, priority: int = 0) -> str:
        """Add a job."""
        self.sweep(now)
        job = TinyJob(len(self.jobs) + 1, priority, now)
        self.jobs.append(job)
        self._tell(now, EventKind.SUBMITTED, job, type="mail", payload="", priority=priority, run_at_millis=now)
        return job.id

    def poll(self, now: int, worker: str, lease_millis: int) -> str | None:
        """Hand out the next ready job, and return its token."""
        self.sweep(now)
        ready = [job for job in self.jobs if job.status == "PENDING" and job.run_at <= now]
        if not ready:
            return None
        job = min(ready, key=self.rank)
        job.status = "RUNNING"
        job.worker = worker
        job.lease_until = now + lease_millis
        job.attempts += 1
        job.generation += 1
        self._tell(now, EventKind.LEASED, job, token=job.token, lease_until=job.lease_until)
        return job.token

    def complete(self, now: int, worker: str, token: str) -> bool:
        """Report success; return whether the queue accepts the report."""
        self.sweep(now)
        job = self._job_of(token)
        if not self.believes(job, worker, token):
            self._tell(now, EventKind.REFUSED, job, worker, operation="complete", token=token, message="stale")
            return False
        self._tell(now, EventKind.COMPLETED, job, worker, token=token)
        job.status = "SUCCEEDED"
        return True

    def finish(self, now: int, worker: str) -> None:
        """Complete every job that this worker currently holds."""
        held = [job.token for job in self.jobs if job.status == "RUNNING" and job.worker == worker]
        for token in held:
            self.complete(now, worker, token)

    def fail(self, now: int, worker: str, token: str) -> bool:
        """End an attempt as failed. Return whether the queue accepted the report."""
        self.sweep(now)
        job = self._job_of(token)
        if self.believes(job, worker, token):
            self._tell(now, EventKind.FAILED, job, worker, token=token, error="failed")
            self._end(job, now)
            return True
        return False

    def renew(self, now: int, worker: str, token: str, lease_millis: int) -> bool:
        """Ask for a longer lease."""
        self.sweep(now)
        job = self._job_of(token)
        if self.believes(job, worker, token):
            job.lease_until = self.new_end(job, now, lease_millis)
            self._tell(now, EventKind.RENEWED, job, worker, token=token, lease_until=job.lease_until)
            return True
        return False

    def redrive(self, now: int, job_id: str) -> None:
        """Make a DEAD job ready again."""
        self.sweep(now)
        job = self._job_of(job_id)
        job.status = "PENDING"
        job.run_at = now
        self.start_over(job)
        self._tell(now, EventKind.REDRIVEN, job, run_at=now)

    def sweep(self, now: int) -> None:
        """End the leases that have run out. Every call does this first."""
        for job in self.jobs:
            if job.status == "RUNNING" and self.is_over(job, now):
                at = max(self.failed_at(job, now), self.log.events[-1].at)
                self._tell(at, EventKind.LEASE_EXPIRED, job, token=job.token, error="lease expired")
                self._end(job, at)

    def _end(self, job: TinyJob, at: int) -> None:
        """End a failed attempt: schedule a retry after the backoff, or make the job a dead letter."""
        if self.is_dead(job):
            job.status = "DEAD"
            self._tell(at, EventKind.DEAD_LETTERED, job, reason="attempts_exhausted")
        else:
            job.run_at = at + self.backoff(job.attempts)
            job.status = "PENDING"
            self._tell(at, EventKind.RETRY_SCHEDULED, job, run_at=job.run_at)

    def _job_of(self, token: str) -> TinyJob:
        """Return the job of a token such as "J1:2", or of a plain id such as "J1"."""
        return next(job for job in self.jobs if job.id == token.partition(":")[0])

    def _tell(self, at: int, kind: EventKind, job: TinyJob, worker: str | None = None, **detail: Any) -> None:
        """Log an event about a job. `worker` is who made the call; by default the job's holder."""
        generation = job.generation
        # An event with a token has that token's generation, which for a zombie is an old one.
        if "token" in detail:
            generation = int(detail["token"].partition(":")[2])
        who = None if kind in {EventKind.SUBMITTED, EventKind.REDRIVEN} else worker or job.worker
        self.log.append(Event(len(self.log) + 1, at, kind, job.id, who, job.attempts, generation, detail))


def play(
    kind: type[TinyQueue],
    story: Iterable[tuple[Any, ...]],
    policy: RetryPolicy = POLICY,
    *,
    by: str = "",
    follow: Collection[str] = (),
) -> Shown:
    """Run a script of calls on a `TinyQueue` class, and show the timeline and each broken guarantee.

    Args:
        kind: the queue, as you changed it.
        story: the calls, each with its instant, such as `(5000, "poll", "B", 10_000)`.
        policy: what the backoff and the number of attempts should be.
        by: "band", to mark each bar with it.
        follow: the ids of jobs whose wait is drawn too.
    """
    calls = sorted(story, key=lambda call: call[0])  # by their instants, since a learner can edit one
    # The last argument of a poll or a renewal is the length of the lease.
    longest = max(arguments[-1] for _, name, *arguments in calls if name in {"poll", "renew"})
    checker = GuaranteeChecker(Promises(policy=policy, longest_lease_millis=longest))
    queue = kind()
    for rule in ("failed_at", "backoff", "new_end"):  # the rules that return a time
        setattr(queue, rule, _in_millis(getattr(queue, rule)))

    overdue: list[Flag] = []
    for now, name, *arguments in calls:
        seen = len(queue.log)
        # A rule can be anything while somebody edits it; a sentence helps more than a traceback.
        try:
            getattr(queue, name)(now, *arguments)
        except Exception as error:
            stop = f"✗ At {seconds(now)} the queue stops with {type(error).__name__}: {error}."
            return _verdict_card([stop, _advice(error)], right=False)
        for event in queue.log.since(seen):
            checker.see(event)
        checker.look(now, {job.id: job.status for job in queue.jobs})
        # No event says that a lease wasn't ended, so the log alone would draw the same as for the right rule.
        late = (job.id for job in queue.jobs if job.status == "RUNNING" and job.lease_until <= now)
        overdue += [Flag(now, now, (f"{job} is still running at {seconds(now)}", job)) for job in late]

    workers = dict.fromkeys(event.worker_id for event in queue.log if event.worker_id)
    end = max(now, queue.log.events[-1].at)
    lanes = drawn(timeline(queue.log, workers, end), queue.log.events, by, follow, overdue)
    starved = [wait for wait in waits_of(queue.log, follow) if wait.end is None]
    complaints = _broken_lines(checker.violations)
    if not complaints:
        complaints = [f"{lanes.wait_words(wait)}. No guarantee forbids that." for wait in starved]
    verdict = _verdict_card(complaints or ["✓ Every guarantee held."], right=not complaints)
    return Shown(lanes.html() + verdict.html, f"{lanes.summary()}\n{verdict.text}")


def _broken_lines(violations: Iterable[Violation]) -> list[str]:
    """Return a line for each broken guarantee: its first violation, and the number of further ones."""
    sentences: dict[str, list[str]] = {}
    for violation in violations:
        sentences.setdefault(violation.invariant.title, []).append(violation.sentence)

    lines = []
    for title, found in sentences.items():
        first, *others = dict.fromkeys(found)
        line = f"✗ {first}. That breaks the guarantee “{title}”."
        if others:
            line += f" It happens {len(others)} more {'time' if len(others) == 1 else 'times'}."
        lines.append(line)
    return lines


def _advice(error: Exception) -> str:
    """Return advice for an exception that the learner's rule raised."""
    if isinstance(error, AttributeError) and isinstance(error.obj, TinyJob):
        names = ["id", "token", *(field.name for field in fields(TinyJob))]
        return f"A job has these fields: {', '.join(names)}."
    return "Look at the rule that you changed."


def _in_millis(rule: Callable[..., Any]) -> Callable[..., int]:
    """Wrap a learner's rule so that it raises an error unless it returns a time in milliseconds."""

    def checked(*arguments: Any) -> int:
        millis = rule(*arguments)
        if type(millis) is not int:
            raise TypeError(f"{rule.__name__} returned {millis!r}, not a whole number of milliseconds")
        return millis

    return checked


def own(answer: Callable[..., Any], key: Callable[..., Any], cases: Mapping[str, tuple[Any, ...]]) -> Shown:
    """Compare a learner's function with the queue, case by case, and show the first one that differs.

    Args:
        answer: what the learner wrote; as long as it returns None for every case it counts as not written.
        key: asks a queue for what is right, and never returns None.
        cases: arguments for both, by a few words that say what is special about them.
    """
    tried = {name: _result(answer, arguments) for name, arguments in cases.items()}
    if all(result is None for result in tried.values()):
        return _verdict_card(
            ["Not written yet. Fill in your function above, run its cell, and then run this one again."]
        )
    for number, (name, arguments) in enumerate(cases.items()):
        result, right = tried[name], key(*deepcopy(arguments))
        if type(result) is not type(right) or result != right:
            call = f"{answer.__name__}({', '.join(map(repr, arguments))})"
            found = result if isinstance(result, _Raised) else f"gives {result!r}"
            parts = [f"✗ Not yet. Case “{name}”:", f"Yours: {call} {found}.", f"The queue says: {right!r}."]
            return _verdict_card([*parts, f"That's case {number + 1} of {len(cases)}."], right=False)
    return _verdict_card([f"✓ All {len(cases)} cases match the queue. Well done."], right=True)


class _Raised(str):
    """The description of an exception that a learner's function raised, used in place of its result."""

    __slots__ = ()


def _result(answer: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
    """Call the learner's function on a copy of the arguments. Return its result, or `_Raised` on an error."""
    # Whatever goes wrong in there is the learner's to see, and in a sentence.
    try:
        return answer(*deepcopy(arguments))
    except Exception as error:
        return _Raised(f"stops with {type(error).__name__}: {error}")


def _verdict_card(lines: list[str], *, right: bool | None = None) -> Shown:
    return Shown(card([tag("div", line) for line in lines], right=right), "\n".join(lines))
