"""Adapts a learner's queue to the board's simulation, which expects the methods of a `JobQueue`.

answer_world.py puts an `AnswerQueue` into a `World`. Each method forwards its call through remote_queue.py,
converts the result to the kit's types, and has events.py record it. Any error in the answer ends the story
with an `AnswerEndedError`.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from exercises.grader.judging.case import Asks
from exercises.grader.wire import Record
from exercises.playback.events import EventWriter
from exercises.playback.interfaces import QueueInterface
from exercises.playback.remote_queue import (
    AnswerEndedError,
    RemoteQueue,
    Reply,
    has_raised,
    require_int_field,
    require_text_field,
)
from jobqueue import IllegalStateError, JobStatus, JobView, Lease, ManualClock, RetryPolicy, StaleTokenError
from jobqueue.events import Event

_STATES = tuple(str(status) for status in JobStatus)


class _SubmittedJob(NamedTuple):
    """A submitted job's type and payload, which a learner's leases and views needn't include."""

    type: str
    payload: str


class AnswerQueue:
    """A queue for the board's simulation that forwards each operation to the learner's queue.

    Args:
        ask: sends one command to the answer's process.
        clock: the story's clock.
        interface: the class, method and error names that the exercise uses.
        source: the answer's source, to quote the line that went wrong.
        policy: the retry policy that the queue is created with.
    """

    def __init__(
        self, ask: Asks, clock: ManualClock, interface: QueueInterface, source: str, policy: RetryPolicy
    ) -> None:
        self.clock = clock
        self.interface = interface
        self._remote = RemoteQueue(ask, clock, source, interface, interface.get_policy_args(policy))
        self._writer = EventWriter(self._publish, policy, leases_end=interface.leases_end)
        self._listeners: list[Callable[[Event], object]] = []
        self._jobs: dict[str, _SubmittedJob] = {}  # by id, in the order of submission
        # A cache of the views at one time. Any call that can change the queue empties it.
        self._views: dict[str, JobView] = {}
        self._views_at = 0

    def subscribe(self, listener: Callable[[Event], object]) -> Callable[[], None]:
        """Call `listener` with every event from now on. Return a function that unsubscribes it."""
        self._listeners.append(listener)
        return lambda: self._listeners.remove(listener)

    # -- what workers and producers call -----------------------------------------------------------------

    def submit(
        self, type_: str, payload: str = "", priority: int = 0, run_at: int | None = None, **_: Any
    ) -> str:
        """Submit a job and return its id. Options that this exercise's queue doesn't take are dropped."""
        given = {"priority": priority, "run_at_millis": run_at}
        extra_args = {}
        # The extra arguments are positional, so pass all that the exercise's queue takes, or none.
        if priority or run_at is not None or not self.interface.has_defaults:
            extra_args = {name: given.get(name) for name in self.interface.submit_options}

        job_id = self._remote.unpack_reply(self._call("submit", type_, payload, *extra_args.values()))
        expected_id = f"J{len(self._jobs) + 1}"
        if not isinstance(job_id, str) or job_id != expected_id:
            raise AnswerEndedError(f"submit returned {job_id!r}, but the job's id should be {expected_id}.")
        self._jobs[job_id] = _SubmittedJob(type_, payload)
        self._writer.submitted(self.clock.now(), job_id, type_, payload, **extra_args)
        return job_id

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Poll the learner's queue, and return its lease as the kit's `Lease`, or None."""
        result = self._remote.unpack_reply(self._call("poll", worker_id, lease_millis))
        if result is None:
            return None
        job_id = require_text_field(result, "job_id")
        token = require_text_field(result, "token")
        until = require_int_field(result, "lease_until")
        attempt = require_int_field(result, "attempt")
        if job_id not in self._jobs:
            raise AnswerEndedError(f"poll returned {job_id}, but no such job was submitted.")
        now = self.clock.now()
        generation = self._writer.leased(now, job_id, worker_id, token, until=until, attempt=attempt)
        return Lease(
            job_id,
            token,
            type=self._jobs[job_id].type,
            payload=self._jobs[job_id].payload,
            attempt=attempt,
            lease_until=until,
            generation=generation,
            worker_id=worker_id,
        )

    def complete(self, job_id: str, token: str) -> None:
        """Complete a job in the learner's queue. Raise `StaleTokenError` if the queue rejects the token."""
        self._call_as_worker("complete", job_id, token)
        self._writer.completed(self.clock.now(), job_id, token)

    def fail(self, job_id: str, token: str, error: object = None) -> None:
        """Fail a job in the learner's queue. Raise `StaleTokenError` if the queue rejects the token."""
        self._call_as_worker("fail", job_id, token, str(error))
        self._writer.failed(self.clock.now(), job_id, token, str(error))

    def renew(self, job_id: str, token: str, lease_millis: int) -> None:
        """Renew a lease in the learner's queue.

        That queue may return either the new expiry time, or a lease that contains it.
        """
        result = self._call_as_worker("renew", job_id, token, lease_millis)
        lease = result if isinstance(result, Record) else Record("renewed lease", {"lease_until": result})
        until = require_int_field(lease, "lease_until")
        self._writer.renewed(self.clock.now(), job_id, token, until=until)

    def redrive(self, job_id: str, *, actor: str, note: str) -> None:
        """Redrive a dead job in the learner's queue. `actor` is ignored."""
        del actor
        method = self.interface.redrive_method
        if self.interface.redrive_takes_note:
            self._call_as_operator(method, job_id, note)
        else:
            self._call_as_operator(method, job_id)
        self._writer.redriven(self.clock.now(), job_id, run_at=self.clock.now())

    def cancel(self, job_id: str) -> None:
        """Cancel a job in the learner's queue."""
        self._call_as_operator("cancel", job_id)
        self._writer.cancelled(self.clock.now(), job_id)

    # -- what a world looks at ---------------------------------------------------------------------------

    def view(self, job_id: str) -> JobView:
        """Return a job as the learner's queue shows it, with the lease holder taken from earlier polls."""
        if self._views_at != self.clock.now():
            self._views_at = self.clock.now()
            self._views.clear()
        if job_id not in self._views:
            holder = self._writer.holder(job_id)
            if holder and holder.until <= self.clock.now() and not self.interface.views_expire:
                self._remote.call("complete", job_id, "no token")  # rejected, but makes the lease expire
            shown = self._remote.unpack_reply(self._remote.call("view", job_id))
            status = require_text_field(shown, "status")
            if status not in _STATES:
                raise AnswerEndedError(
                    f"view shows {job_id} as {status!r}, but the status must be one of {', '.join(_STATES)}."
                )
            self._writer.infer_events_from_view(self.clock.now(), job_id, status, shown.fields)
            self._views[job_id] = self._build_job_view(job_id, JobStatus(status), shown)
        return self._views[job_id]

    def next_up(self, most: int) -> list[str]:
        """Return the ids of up to `most` pending jobs that are ready, in submission order."""
        jobs = [self.view(job_id) for job_id in self._jobs]
        now = self.clock.now()
        return [job.id for job in jobs if job.status is JobStatus.PENDING and job.next_run_at <= now][:most]

    def sweep(self) -> int:
        """Do nothing and return 0, because the learner's queue has to expire leases without a sweep."""
        return 0

    # -- helpers -----------------------------------------------------------------------------------------

    def _build_job_view(self, job_id: str, status: JobStatus, shown: Record) -> JobView:
        """Convert the learner's view of a job to a `JobView`, without a priority or an error."""
        run_at = self.clock.now()
        run_at_name = "run_at" if "run_at" in shown.fields else "next_run_at"  # exercises differ in this
        if status is JobStatus.PENDING and run_at_name in shown.fields:
            run_at = require_int_field(shown, run_at_name)

        holder = self._writer.holder(job_id) if status is JobStatus.RUNNING else None
        return JobView(
            id=job_id,
            type=self._jobs[job_id].type,
            priority=0,
            status=status,
            attempts=require_int_field(shown, "attempts"),
            next_run_at=run_at,
            last_error=None,
            worker_id=holder.worker if holder else None,
            lease_until=holder.until if holder else None,
            generation=self._writer.generation(job_id),
        )

    def _call_as_worker(self, method: str, job_id: str, token: str, *extra_args: str | int) -> Any:
        """Call a method that takes a lease token, and return its result.

        Raise `StaleTokenError` if the learner's queue rejects the token.
        """
        reply = self._call(method, job_id, token, *extra_args)
        if has_raised(reply, self.interface.token_error):
            self._writer.refused(self.clock.now(), method, job_id, token, reply["message"])
            raise StaleTokenError(reply["message"] or "rejected", job_id=job_id, operation=method, token=token)
        return self._remote.unpack_reply(reply)

    def _call_as_operator(self, method: str, job_id: str, *extra_args: str) -> None:
        """Call an operator's method, such as `cancel`, on the learner's queue.

        Raise `IllegalStateError` if the queue rejects the call because of the job's state.
        """
        reply = self._call(method, job_id, *extra_args)
        if has_raised(reply, self.interface.state_error):
            self._writer.refused(self.clock.now(), method, job_id, None, reply["message"])
            raise IllegalStateError(reply["message"] or "rejected", job_id=job_id, operation=method)
        self._remote.unpack_reply(reply)

    def _call(self, method: str, *args: object) -> Reply:
        """Call a method that can change the learner's queue, after clearing the cached views."""
        self._views.clear()
        return self._remote.call(method, *args)

    def _publish(self, event: Event) -> None:
        for listener in self._listeners:
            listener(event)
