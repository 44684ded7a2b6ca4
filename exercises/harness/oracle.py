"""The oracle: a simple queue that answers are compared with. Each exercise switches on what it asks for.

It is slow and naive on purpose. An answer is never compared with another clever queue, only with these rules.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from exercises.harness.driver import HeldLease
from exercises.harness.queues.queue_driver import QueueDriver

PENDING, RUNNING, SUCCEEDED, DEAD, CANCELLED = "PENDING", "RUNNING", "SUCCEEDED", "DEAD", "CANCELLED"
EXPIRED = "lease expired"
NO_LIMIT = 1 << 40

Row = tuple[str, str]


@dataclass(slots=True)
class Job:
    """The expected state of one job in the oracle. `hand_out` identifies its current lease, if it has one."""

    number: int
    priority: int
    run_at: int
    deadline: int | None = None
    status: str = PENDING
    attempts: int = 0
    last_error: str | None = None
    failed_at: int | None = None
    dead_reason: str | None = None
    hand_out: Any = None
    lease_until: int = 0
    history: list[tuple[int, int, str | None, str | None]] = field(default_factory=list)
    ended_at: int = 0  # the instant at which the last attempt ended
    run_at_before: int = 0  # what run_at was before it last changed; these two tell why an answer errs

    @property
    def id(self) -> str:
        """The job's id, such as "J1"."""
        return f"J{self.number}"


class Oracle:
    """A simple reference queue that says what an answer should do. Jobs are numbered from 1.

    The caller supplies an identifier for each lease, because an answer can choose its own tokens.

    Args:
        most: the maximum number of attempts per job.
        base: the backoff after the first failure, in milliseconds; it doubles with each further failure.
        cap: the longest backoff; None for a constant backoff of `base`.
        leases: whether leases expire.
        keeps_place: whether jobs are handed out strictly in submission order, even after a retry.
    """

    def __init__(
        self,
        most: int = NO_LIMIT,
        base: int = 0,
        cap: int | None = None,
        *,
        leases: bool = True,
        keeps_place: bool = False,
    ) -> None:
        self.most, self.base, self.cap = most, base, base if cap is None else cap
        self.jobs: dict[int, Job] = {}
        self.leases_expire = leases
        self._keeps_place = keeps_place

    def submit(
        self, now: int, priority: int = 0, run_at: int | None = None, deadline: int | None = None
    ) -> Job:
        """Add a PENDING job with the next number, and return it."""
        self.expire_due(now)
        job = Job(len(self.jobs) + 1, priority, now if run_at is None else run_at, deadline)
        self.jobs[job.number] = job
        return job

    def best(self, now: int) -> Job | None:
        """Return the next ready job, or None: highest priority, then earliest run_at, then first submitted."""
        ready = [job for job in self.jobs.values() if job.status == PENDING and job.run_at <= now]
        return min(ready, key=self._place, default=None)

    def poll(self, now: int, lease_millis: int = 0, hand_out: Any = None) -> Job | None:
        """Lease the next ready job under the identifier `hand_out`, and return it; None if none is ready."""
        self.expire_due(now)
        best = self.best(now)
        if best is not None:
            best.status, best.attempts = RUNNING, best.attempts + 1
            best.hand_out, best.lease_until = hand_out, now + lease_millis
            best.history.append((best.attempts, len(best.history) + 1, None, None))
        return best

    def expire_due(self, now: int) -> int:
        """Fail each expired lease as of its expiry time, earliest first. Return how many expired."""
        due = [job for job in self.jobs.values() if job.status == RUNNING and job.lease_until <= now]
        due = due if self.leases_expire else []
        for job in sorted(due, key=lambda job: (job.lease_until, job.number)):
            self._failed(job, job.lease_until, EXPIRED)
        return len(due)

    def timers(self, now: int) -> list[int]:
        """The instants at which leases end and waiting jobs become ready."""
        ends = [job.lease_until for job in self.jobs.values() if job.status == RUNNING]
        return ends + [job.run_at for job in self.jobs.values() if job.status == PENDING and job.run_at > now]

    def is_holder(self, now: int, number: int, shown: Any) -> bool:
        """Return whether `shown` identifies the current lease of the job with this number."""
        self.expire_due(now)
        return shown is not None and self.jobs[number].hand_out == shown

    def complete(self, now: int, number: int, shown: Any) -> bool:
        """Complete the job if `shown` is its current lease. Return False if the report is refused."""
        return self._by_holder(now, number, shown, self._succeeded)

    def fail(self, now: int, number: int, shown: Any, error: str, *, permanent: bool = False) -> bool:
        """Fail the job if `shown` is its current lease, so it backs off or dies. Return False if refused."""
        return self._by_holder(
            now, number, shown, lambda job: self._failed(job, now, error, permanent=permanent)
        )

    def renew(self, now: int, number: int, shown: Any, lease_millis: int) -> bool:
        """Extend the lease `shown` to now + lease_millis, never shortening it. Return False if refused."""

        def longer(job: Job) -> None:
            job.lease_until = max(job.lease_until, now + lease_millis)

        return self._by_holder(now, number, shown, longer)

    def cancel(self, now: int, number: int) -> bool:
        """Cancel a PENDING job, even one that is backing off. Return False for any other state."""
        return self._from(now, number, PENDING, CANCELLED)

    def retry_dead(self, now: int, number: int, run_at: int | None = None) -> bool:
        """Redrive a DEAD job with its attempts reset, ready now or at `run_at`. Return False if not DEAD."""
        if not self._from(now, number, DEAD, PENDING):
            return False
        job = self.jobs[number]
        job.run_at_before, job.run_at = job.run_at, now if run_at is None else run_at
        job.attempts, job.failed_at, job.dead_reason = 0, None, None
        return True

    def redrive_many(self, now: int, job_ids: list[str], spread: int) -> list[Row]:
        """Redrive jobs in submission order, `spread` ms apart. Return (id, outcome) rows, unknown ids last."""
        rows, run_at = [], now
        for job in [job for job in self.jobs.values() if job.id in job_ids]:
            done = self.retry_dead(now, job.number, run_at)
            rows.append((job.id, "done" if done else "wrong_state"))
            run_at += spread if done else 0
        known = {job.id for job in self.jobs.values()}
        return rows + [(one, "unknown") for one in dict.fromkeys(job_ids) if one not in known]

    def dead(self, now: int) -> list[Job]:
        """Return the DEAD jobs in submission order."""
        self.expire_due(now)
        return [job for job in self.jobs.values() if job.status == DEAD]

    def _place(self, job: Job) -> tuple[int, ...]:
        return (job.number,) if self._keeps_place else (-job.priority, job.run_at, job.number)

    def _from(self, now: int, number: int, before: str, after: str) -> bool:
        self.expire_due(now)
        job = self.jobs[number]
        if job.status != before:
            return False
        job.status = after
        return True

    def _by_holder(self, now: int, number: int, shown: Any, act: Callable[[Job], None]) -> bool:
        if not self.is_holder(now, number, shown):
            return False
        act(self.jobs[number])
        return True

    def _succeeded(self, job: Job) -> None:
        job.status = SUCCEEDED
        self._ended(job, "succeeded", None)

    def _failed(self, job: Job, at: int, error: str, *, permanent: bool = False) -> None:
        self._ended(job, "failed", error)
        job.last_error, job.ended_at = error, at
        retry_at = at + min(self.cap, self.base * 2 ** (job.attempts - 1))
        reasons = {
            "permanent": permanent,
            "attempts_exhausted": job.attempts >= self.most,
            "deadline": job.deadline is not None and retry_at >= job.deadline,
        }
        job.dead_reason = next((name for name, true in reasons.items() if true), None)
        if job.dead_reason:
            job.status, job.failed_at = DEAD, at
        else:
            job.status, job.run_at_before, job.run_at = PENDING, job.run_at, retry_at

    @staticmethod
    def _ended(job: Job, outcome: str, error: str | None) -> None:
        job.hand_out = None
        job.history[-1] = (*job.history[-1][:2], outcome, error)


LATE_RENEWAL = 10_000  # the lease length, in milliseconds, of a renewal that must be refused
MADE_UP_TOKEN = "a made-up token"  # noqa: S105  nobody gets it


class Followed:
    """Makes each call on both the answer's queue and the oracle, and fails the check if they disagree."""

    def __init__(self, queue: QueueDriver, oracle: Oracle, *, token_is_text: bool = True) -> None:
        """Pair the two queues. `token_is_text` means that the task fixes the token format, such as J1:2."""
        self.queue, self.oracle = queue, oracle
        self.leases: list[HeldLease] = []
        self._unclear = False  # whether leases that a submit may have expired were looked at by no other call
        self._token_is_text = token_is_text

    @property
    def now(self) -> int:
        """The current time on the queue's clock, in milliseconds."""
        return self.queue.now

    def at(self, instant: int) -> None:
        """Advance the clock to `instant`, unless it is already there or later."""
        if instant > self.now:
            self.queue.at(instant)

    def job(self, number: int) -> Job:
        """Return the oracle's state of a job, after expiring the leases that are due."""
        self.oracle.expire_due(self.now)
        self._unclear = False
        return self.oracle.jobs[number]

    def submit(self, type: str = "mail", payload: str = "", **more: Any) -> Job:
        """Submit a job to both queues. The answer may expire due leases now, or at its next call."""
        self._unclear = self.oracle.expire_due(self.now) > 0 or self._unclear
        job = self.oracle.submit(self.now, **more)
        self.queue.submit(type, payload, gives=job.id, **more)
        return job

    def poll(self, worker_id: str, lease_millis: int) -> HeldLease | None:
        """Poll both queues, and require the same job from each. Return the answer's lease, or None."""
        job = self.oracle.poll(self.now, lease_millis)
        held = self.queue.poll(worker_id, lease_millis, gives=job.id if job else None)
        if job is None:
            return None
        job.hand_out = f"{job.id}:{len(job.history)}" if self._token_is_text else len(self.leases)
        self.leases.append(held)
        if not self._token_is_text:
            self.queue.differ(*self.leases)
        fields = {"attempt": job.attempts, "lease_until": job.lease_until, **self.queue.jobs[job.id]}
        fields |= {"worker_id": worker_id, "token": job.hand_out}
        self.queue.has(held.record, {name: fields[name] for name in self.queue.declared.lease})
        return held

    def report(
        self, method: str, held: HeldLease | None, *args: Any, number: int | None = None, **more: Any
    ) -> None:
        """Call "complete", "fail" or "renew" on both queues, and require that both accept or both refuse.

        `held` can be a current lease, a stale one or another job's. None stands for a made-up token.
        """
        held = held or HeldLease(f"J{number}", MADE_UP_TOKEN, "somebody")
        job = self.job(number or int(held.job_id[1:]))
        shown: Any = held.token
        if not self._token_is_text:
            shown = next((place for place, one in enumerate(self.leases) if one is held), None)
        accepted = getattr(self.oracle, method)(self.now, job.number, shown, *args, **more)
        gives: Any = "accepted" if method != "renew" else job.lease_until
        if not accepted:
            args, more, gives = (LATE_RENEWAL,) if method == "renew" else (), {}, ("refused", job.status)
        getattr(self.queue, method)(held, *args, job=job.id, gives=gives, **more)

    def sweep(self) -> None:
        """Call the answer's `sweep`, and require it to return the number of leases that it expires."""
        if self._unclear:
            self.view(1)
        self.queue.sweep(gives=self.oracle.expire_due(self.now))

    def retry_dead(self, number: int) -> None:
        """Redrive a job in both queues, and require that both accept or both refuse."""
        job = self.job(number)
        refusal = ("refused", job.status, job.attempts)
        is_accepted = self.oracle.retry_dead(self.now, number)
        self.queue.retry_dead(job.id, gives="accepted" if is_accepted else refusal)

    def redrive_many(self, job_ids: list[str] | None = None, spread: int = 1_000) -> None:
        """Redrive these jobs in both queues, by default all dead ones, and require the same rows from each."""
        if job_ids is None:
            job_ids = [job.id for job in self.oracle.dead(self.now)]
        rows = self.oracle.redrive_many(self.now, job_ids, spread)
        self.queue.redrive_many(*job_ids, spread=spread, gives=rows)

    def dead(self) -> None:
        """Require the answer's dead letters to match the oracle's."""
        self.queue.dead(gives=[job.id for job in self.oracle.dead(self.now)])

    def view(self, number: int) -> None:
        """View a job in the answer's queue, and require its fields to match the oracle's."""
        job = self.job(number)
        self.queue.view(job.id, **{name: getattr(job, name) for name in self.queue.declared.view})
