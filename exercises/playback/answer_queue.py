"""Adapts a learner's queue to the board's simulation, by forwarding each call to the answer's process.

The answer's clock is kept in step with the story's. Any error in the answer ends the story with a message.

`player.play_scenario` puts an `AnswerQueue` into a `World`, in place of a `JobQueue`. `LoadedAnswer` carries
out the commands in the answer's process, and `wire.NEEDED` lists the kinds of reply.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from exercises.grader.judging.case import Asks, problem_of, source_line
from exercises.grader.judging.syntax import lines_of
from exercises.grader.wire import Record, unpack
from exercises.playback.events import EventWriter
from exercises.playback.interfaces import Interface
from jobqueue import IllegalStateError, JobStatus, JobView, Lease, ManualClock, RetryPolicy, StaleTokenError
from jobqueue.arguments import LARGEST_INTEGER
from jobqueue.events import Event

_STATES = tuple(str(status) for status in JobStatus)


class AnswerEndedError(Exception):
    """The learner's queue raised or returned something unusable, so the story ends. The message says why."""


@dataclass(slots=True)
class AnswerQueue:
    """A queue for the board's simulation that forwards each operation to the learner's queue.

    Args:
        ask: sends one command to the answer's process.
        clock: the story's clock.
        interface: the class, method and error names that the exercise uses.
        source: the answer's source, to quote the line that went wrong.
        policy: the retry policy that the queue is created with.
    """

    ask: Asks
    clock: ManualClock
    interface: Interface
    source: str
    policy: RetryPolicy
    writer: EventWriter = field(init=False)
    _listeners: list[Callable[[Event], object]] = field(default_factory=list)
    _now: int = 0  # the time on the answer's clock
    _submitted: int = 0  # how many jobs
    _views: dict[str, JobView] = field(default_factory=dict)  # kept until time moves or another call is made
    # By job id. A learner's leases and views needn't have these, so they are remembered from the submit.
    _types: dict[str, str] = field(default_factory=dict)
    _payloads: dict[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """Create the clock and the learner's queue in the answer's process."""
        self.writer = EventWriter(self._publish, self.policy, leases_end=self.interface.leases_end)
        self._command(
            {"do": "make", "name": "ManualClock", "handle": "clock", "args": [], "from_library": True}
        )
        args = [{"handle": "clock"}, *self.interface.args(self.policy)]
        make = {
            "do": "make",
            "name": self.interface.kind,
            "handle": "queue",
            "args": args,
            "from_library": False,
        }
        self._command(make)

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
        more = {}
        # The extra arguments are positional, so pass all that the exercise's queue takes, or none.
        if priority or run_at is not None:
            more = {name: given.get(name) for name in self.interface.submits}

        job_id = self._call("submit", type_, payload, *more.values())
        if not isinstance(job_id, str) or job_id != f"J{self._submitted + 1}":
            raise AnswerEndedError(f"submit returned {job_id!r}, and the job should be J{self._submitted + 1}.")
        self._submitted += 1
        self._types[job_id] = type_
        self._payloads[job_id] = payload
        self.writer.submitted(self.clock.now(), job_id, type_, payload, **more)
        return job_id

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Poll the learner's queue, and return its lease as the kit's `Lease`, or None."""
        got = self._call("poll", worker_id, lease_millis)
        if got is None:
            return None
        job_id = _text(got, "job_id")
        token = _text(got, "token")
        until = _number(got, "lease_until")
        attempt = _number(got, "attempt")
        if job_id not in self._types:
            raise AnswerEndedError(f"poll handed out {job_id}, and no such job was submitted.")
        now = self.clock.now()
        generation = self.writer.leased(now, job_id, worker_id, token, until=until, attempt=attempt)
        return Lease(
            job_id,
            token,
            type=self._types[job_id],
            payload=self._payloads[job_id],
            attempt=attempt,
            lease_until=until,
            generation=generation,
            worker_id=worker_id,
        )

    def complete(self, job_id: str, token: str) -> None:
        """Complete a job in the learner's queue. Raise `StaleTokenError` if the queue refuses the token."""
        self._report("complete", job_id, token)
        self.writer.completed(self.clock.now(), job_id, token)

    def fail(self, job_id: str, token: str, error: object = None) -> None:
        """Fail a job in the learner's queue. Raise `StaleTokenError` if the queue refuses the token."""
        self._report("fail", job_id, token, str(error))
        self.writer.failed(self.clock.now(), job_id, token, str(error))

    def renew(self, job_id: str, token: str, lease_millis: int) -> None:
        """Renew a lease in the learner's queue, which can return the new expiry time or a lease with it."""
        got = self._report("renew", job_id, token, lease_millis)
        lease = got if isinstance(got, Record) else Record("renewed lease", {"lease_until": got})
        until = _number(lease, "lease_until")
        self.writer.renewed(self.clock.now(), job_id, token, until=until)

    def redrive(self, job_id: str, *, actor: str, note: str) -> None:
        """Redrive a dead job in the learner's queue. `actor` is ignored."""
        del actor
        method, takes_note = self.interface.redrive
        if takes_note:
            self._change(method, job_id, note)
        else:
            self._change(method, job_id)
        self.writer.redriven(self.clock.now(), job_id, run_at=self.clock.now())

    def cancel(self, job_id: str) -> None:
        """Cancel a job in the learner's queue."""
        self._change("cancel", job_id)
        self.writer.cancelled(self.clock.now(), job_id)

    # -- what a world looks at ---------------------------------------------------------------------------

    def view(self, job_id: str) -> JobView:
        """Return a job as the learner's queue shows it, with the lease holder taken from earlier polls."""
        self._follow_clock()
        if job_id not in self._views:
            seen = self._call("view", job_id)
            status = _text(seen, "status")
            if status not in _STATES:
                raise AnswerEndedError(
                    f"view shows {job_id} as {status!r}; the states are {', '.join(_STATES)}."
                )
            self.writer.seen(self.clock.now(), job_id, status, seen.fields)
            self._views[job_id] = self._view_of(job_id, JobStatus(status), seen)
        return self._views[job_id]

    def next_up(self, most: int) -> list[str]:
        """Return the ids of up to `most` pending jobs that are ready, in submission order."""
        jobs = [self.view(f"J{number}") for number in range(1, self._submitted + 1)]
        now = self.clock.now()
        return [job.id for job in jobs if job.status is JobStatus.PENDING and job.next_run_at <= now][:most]

    def sweep(self) -> int:
        """Do nothing and return 0: the learner's queue has to expire leases without a sweep."""
        return 0

    # -- asking ------------------------------------------------------------------------------------------

    def _view_of(self, job_id: str, status: JobStatus, seen: Any) -> JobView:
        """Convert the answer's view of a job to the kit's, without a priority or an error."""
        run_at = self.clock.now()
        run_at_name = "run_at" if "run_at" in seen.fields else "next_run_at"  # exercises differ in this
        if status is JobStatus.PENDING and run_at_name in seen.fields:
            run_at = _number(seen, run_at_name)

        holder = self.writer.holder(job_id) if status is JobStatus.RUNNING else None
        worker, until = holder or (None, None)
        return JobView(
            id=job_id,
            type=self._types[job_id],
            priority=0,
            status=status,
            attempts=_number(seen, "attempts"),
            next_run_at=run_at,
            last_error=None,
            worker_id=worker,
            lease_until=until,
            generation=self.writer.generation(job_id),
        )

    def _report(self, method: str, job_id: str, token: str, *more: str | int) -> Any:
        """Make a worker's call. If the answer refuses the token, raise the kit's error for that."""
        reply = self._reply(method, job_id, token, *more)
        if reply["kind"] == "raised" and self.interface.error in reply["ancestors"]:
            self.writer.refused(self.clock.now(), method, job_id, token, reply["message"])
            raise StaleTokenError(reply["message"] or "refused", job_id=job_id, operation=method, token=token)
        return self._value(reply)

    def _change(self, method: str, job_id: str, *more: str) -> None:
        """Make an operator's call. If the answer refuses the job's state, raise the kit's error for that."""
        reply = self._reply(method, job_id, *more)
        if reply["kind"] == "raised" and self.interface.state_error in reply["ancestors"]:
            self.writer.refused(self.clock.now(), method, job_id, None, reply["message"])
            raise IllegalStateError(reply["message"] or "refused", job_id=job_id, operation=method)
        self._value(reply)

    def _call(self, method: str, *args: Any) -> Any:
        return self._value(self._reply(method, *args))

    def _reply(self, method: str, *args: Any) -> dict[str, Any]:
        """Call a method of the learner's queue at the story's time, and return the raw reply."""
        self._follow_clock()
        if method != "view":
            self._views.clear()
        command = {"do": "call", "handle": "queue", "method": method, "args": list(args), "options": {}}
        return self.ask(command)

    def _follow_clock(self) -> None:
        """Move the answer's clock to the story's time. The cached views are then out of date."""
        now = self.clock.now()
        if now != self._now:
            self._now = now
            self._views.clear()
            command = {"do": "call", "handle": "clock", "method": "advance_to", "args": [now], "options": {}}
            self._command(command)

    def _command(self, command: dict[str, Any]) -> None:
        self._value(self.ask(command))

    def _value(self, reply: dict[str, Any]) -> Any:
        """Return the value in a reply. Raise `AnswerEndedError` if the call didn't return one."""
        if reply["kind"] == "value":
            return unpack(reply["value"])
        line = source_line(reply.get("line"), lines_of(self.source))
        problem = problem_of(reply, line)
        where = f" Line {line.number}: {line.text}" if line else ""
        if problem is not None:
            raise AnswerEndedError(problem.reason + where)
        raise AnswerEndedError(f"Your code raised {reply['error']}: {reply['message']}.{where}")

    def _publish(self, event: Event) -> None:
        for listener in self._listeners:
            listener(event)


def _text(record: Any, name: str) -> str:
    """Return a record's field that must be a non-empty string, or end the story."""
    value = record.fields.get(name) if isinstance(record, Record) else None
    if not isinstance(value, str) or not value:
        raise AnswerEndedError(f"A record with a text {name!r} was expected, and {record} came.")
    return value


def _number(record: Any, name: str) -> int:
    """Return a record's field that must be an int from 0 to `LARGEST_INTEGER`, or end the story."""
    value = record.fields.get(name) if isinstance(record, Record) else None
    if type(value) is not int:
        raise AnswerEndedError(f"A record with a whole number {name!r} was expected, and {record} came.")
    if not 0 <= value <= LARGEST_INTEGER:
        raise AnswerEndedError(f"{name!r} is a number that no queue has: less than 0, or more than 2**53.")
    return value
