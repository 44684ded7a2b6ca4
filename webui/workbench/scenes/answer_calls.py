"""Forwards the simulated workers' calls to the learner's class, and records the results.

A half-written queue has few rules, so nothing here expires, retries or rejects anything. `playback.AnswerQueue`
can't be used instead, because it infers events from the kit's rules.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal, NamedTuple, TypeVar

from exercises.checking import SourceLine
from exercises.grader.running import (
    Answer,
    AnswerSession,
    Opaque,
    Record,
    Serve,
    Stopped,
    find_check_ending_error,
    source_line,
    unpack,
)
from exercises.syntax import split_lines
from jobqueue import JobStatus, JobView, Lease, ManualClock, RetryPolicy, StaleTokenError
from jobqueue.arguments import MAX_INTEGER
from jobqueue.display.markup import excerpt
from jobqueue.ids import token_of
from webui.picture.controls import NewJob
from webui.workbench.scenes.payers import Fate
from webui.workbench.scenes.remote_queue import RemoteQueue, Reply

T = TypeVar("T")

TOKEN_ERROR = "IllegalStateError"  # noqa: S105 - what the learner's queue raises for an invalid token
MAX_VALUE_CHARS = 60  # in a caption


class CallError(Exception):
    """A call to the learner's code has failed, or returned something that ends the scene.

    `raised` has the class names of the learner's exception and its bases, if there was an exception.
    """

    def __init__(
        self, headline: str, text: str, line: SourceLine | None = None, raised: tuple[str, ...] = ()
    ) -> None:
        super().__init__(headline)
        self.headline = headline
        self.text = text
        self.line = line
        self.raised = raised


class LoggedCall(NamedTuple):
    """A line in the page's list "Calls to your code"."""

    words: str
    result: str
    hue: str = ""


ReportMethod = Literal["complete", "fail"]


@dataclass
class Delivery:
    """A poll that returned a job.

    `token` came from the learner's queue, and needn't be unique yet. So `lease` has a token that the kit made.
    """

    at: int
    lease: Lease
    token: str
    accepted: ReportMethod | Literal[""] = ""  # the report that the queue has accepted, if any
    reported_at: int = 0
    heartbeats: tuple[int, ...] = ()  # when it was renewed

    def is_valid(self, now: int) -> bool:
        """Return whether the lease hasn't expired, and the queue hasn't accepted a report for it."""
        return not self.accepted and now < self.lease.lease_until


class AnswerCalls:
    """A proxy for the learner's queue, with the methods that a worker calls.

    Each method can raise `CallError`.
    """

    def __init__(self, session: AnswerSession, clock: ManualClock, policy: RetryPolicy) -> None:
        self.session = session  # free play replaces it for each request
        self._clock = clock
        self._lines = split_lines(session.answer.source)
        self._remote = RemoteQueue(self._send_command, clock, session.answer.source, policy)
        self.is_running = True  # until a stopped call ends the process, or another queue takes its place
        self.jobs: dict[str, NewJob] = {}  # by id, as submitted
        self.fixed: set[str] = set()  # the ids of the poison jobs that have been repaired
        self.hand_outs: list[Delivery] = []
        self.calls: list[LoggedCall] = []  # without the views and the empty polls

    def submit(self, job: NewJob, **options: str) -> str:
        """Submit a job that is ready now, and return its id."""
        job_id = self.call("submit", job.type, job.payload, job.priority, None, **options)
        if not isinstance(job_id, str) or not re.fullmatch(r"J[0-9]{1,6}", job_id):
            raise _build_bad_result_error(
                "submit", _format_value(job_id), "`submit` must return a job id, such as 'J1'."
            )
        if job_id in self.jobs and "request_key" not in options:
            raise _build_bad_result_error("submit", f"{job_id} twice", "Each job must have a different id.")
        self.jobs.setdefault(job_id, job)
        self.calls.append(LoggedCall(f"submit {job.type}", job_id))
        return job_id

    def view(self, job_id: str) -> JobView:
        """Return a job's status, attempts and next run time, as the learner's `view` method reports them."""
        record = self.call("view", job_id)
        status = read_record_field("view", record, "status", str)
        if status not in JobStatus.__members__:
            raise _build_bad_result_error(
                "view", f"the status {_format_value(status)}", "The status must be a member of `JobStatus`."
            )
        return JobView(
            id=job_id,
            type=self.jobs[job_id].type,
            priority=self.jobs[job_id].priority,
            status=JobStatus(status),
            attempts=read_record_field("view", record, "attempts", int),
            next_run_at=read_record_field("view", record, "next_run_at", int),
            last_error=record.fields.get("last_error"),
        )

    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Call the learner's `poll` for a worker, and return the lease or None.

        The lease must be for a submitted job, and have the requested length.
        """
        record = self.call("poll", worker_id, lease_millis)
        if record is None:
            return None
        job_id = read_record_field("poll", record, "job_id", str)
        if job_id not in self.jobs:
            raise _build_bad_result_error(
                "poll", f"the job_id {_format_value(job_id)}", "Your `submit` never returned that job id."
            )

        now = self._clock.now()
        job = self.jobs[job_id]
        for name, wanted in ("type", job.type), ("payload", job.payload), ("lease_until", now + lease_millis):
            found = read_record_field("poll", record, name, type(wanted))
            if found != wanted:
                asked = f"Worker {worker_id} polled at {now} ms with `lease_millis={lease_millis}`."
                why = asked if name == "lease_until" else f"Job {job_id} was submitted with {wanted!r}."
                raise _build_bad_result_error("poll", f"the {name} {_format_value(found)}", why)

        generation = len(self.list_deliveries(job_id)) + 1
        lease = Lease(
            job_id,
            token_of(job_id, generation),
            job.type,
            job.payload,
            attempt=read_record_field("poll", record, "attempt", int),
            lease_until=now + lease_millis,
            worker_id=worker_id,
            generation=generation,
        )
        self.hand_outs.append(Delivery(now, lease, read_record_field("poll", record, "token", str)))
        self.calls.append(LoggedCall(f"{worker_id}: poll", job_id))
        return replace(lease, payload="fine") if job_id in self.fixed else lease

    def complete(self, job_id: str, token: str) -> None:
        """Report a success. Raise `StaleTokenError` if the queue rejects a late report."""
        self._report_attempt_result("complete", job_id, token)

    def fail(self, job_id: str, token: str, error: Exception, **_: bool) -> None:
        """Report a failure.

        Keyword options are ignored, because the learner's queue has none of them.
        """
        self._report_attempt_result("fail", job_id, token, str(error))

    def dead_letters(self) -> list[str]:
        """Return the ids of the dead letters."""
        records = self.call("dead_letters")
        if not isinstance(records, list | tuple):
            raise _build_bad_result_error(
                "dead_letters", _format_value(records), "`dead_letters` must return a list."
            )
        job_ids = [read_record_field("dead_letters", record, "id", str) for record in records]
        self.calls.append(LoggedCall("dead_letters", excerpt(", ".join(job_ids), 12) or "[]"))
        return job_ids

    def retry_dead(self, job_id: str) -> None:
        """Redrive a job."""
        self.call("retry_dead", job_id)
        self.calls.append(LoggedCall(f"retry_dead {job_id}", "ok"))

    def load_pay_function(self, answer: Answer) -> None:
        """Load this answer's `pay` function into the learner's process, so that workers can call it."""
        self._remote.add("payers", "webui.workbench.scenes.payers.Payers", answer.source, str(answer.path))

    def pay(self, process: str, lease: Lease, fate: Fate, *known: object) -> Any:
        """Run the learner's `pay` function on the lease that their `poll` returned.

        `Payers.pay` explains the arguments and the result.
        """
        token = self._get_delivery(lease.token).token
        fields = [lease.job_id, token, lease.type, lease.payload, lease.attempt, lease.lease_until]
        return self.call("pay", process, fields, fate, *known, handle="payers")

    def fetch_last_bank_calls(self) -> Any:
        """Return the bank calls that the learner's `pay` made before it failed.

        The list is empty if the process had to be stopped.
        """
        return self.call("last_calls", handle="payers") if self.is_running else []

    def collect_payment_keys(self, attempts: Sequence[object]) -> Any:
        """Run the learner's `pay` for each attempt, and return the idempotency keys that it sent.

        The queue isn't involved. See `Payers` for the details.
        """
        return self.call("keys_sent", attempts, handle="payers")

    def list_deliveries(self, job_id: str) -> list[Delivery]:
        """Return a job's deliveries, oldest first."""
        return [delivery for delivery in self.hand_outs if delivery.lease.job_id == job_id]

    def _send_command(self, command: dict[str, Any], serve: Serve | None = None) -> dict[str, Any]:
        return self.session.ask(command, serve)

    def _get_delivery(self, token: str) -> Delivery:
        return next(delivery for delivery in self.hand_outs if delivery.lease.token == token)

    def _report_attempt_result(self, method: ReportMethod, job_id: str, token: str, *error: str) -> None:
        now = self._clock.now()
        delivery = self._get_delivery(token)
        label = f"{delivery.lease.worker_id}: {method} {job_id}"
        is_valid = delivery.is_valid(now)
        try:
            self.call(method, job_id, delivery.token, *error)
        except CallError as problem:
            if is_valid or TOKEN_ERROR not in problem.raised:
                raise
            self.calls[-1] = LoggedCall(label, "rejected", "ghost")
            raise StaleTokenError(problem.text) from None
        delivery.accepted = method
        delivery.reported_at = now
        self.calls.append(LoggedCall(label, "ok", "" if is_valid else "dead"))

    def call(self, name: str, *args: object, handle: str = "queue", **options: str) -> Any:
        """Call a method in the learner's process, and return its result.

        If the call fails, log the failure in `calls`, and raise `CallError`.
        """
        method = name if handle == "queue" else "pay"  # as the learner knows it
        try:
            reply = self._remote.call(name, *args, handle=handle, **options)
        except Stopped as stopped:
            self.is_running = False
            self.calls.append(LoggedCall(method, "stopped", "dead"))
            line = self.session.find_stopped_line(stopped)
            raise CallError(f"Your `{method}` didn't return.", stopped.reason, line) from None
        return self._unpack_reply(method, reply)

    def _unpack_reply(self, method: str, reply: Reply) -> Any:
        if reply["kind"] == "value":
            return unpack(reply["value"])

        line = source_line(reply.get("line"), self._lines)
        raised = tuple(reply.get("ancestors", ()))
        if "NotImplementedError" in raised:
            self.calls.append(LoggedCall(method, "to do", "run"))
            raise CallError(f"You haven't implemented `{method}` yet.", "", line, raised)
        self.calls.append(LoggedCall(method, "error", "dead"))
        if problem := find_check_ending_error(reply, line):
            raise CallError(f"The call to `{method}` failed.", problem.reason, line)
        if "WaitsForEver" in raised:  # the grader's locks raise this where Python's would hang
            raise CallError(f"Your `{method}` deadlocks:", reply["message"], line)
        if "TooManyCalls" in raised:
            raise CallError(f"Your `{method}` was stopped before it returned.", reply["message"], line)
        raise CallError(f"Your `{method}` raised `{reply['error']}`.", reply["message"], line, raised)


def read_record_field(method: str, record: object, name: str, field_type: type[T]) -> T:
    """Return a field of the record that the learner's method has returned.

    Raise `CallError` if the field is missing, has the wrong type, or is too large a number.
    """
    if not isinstance(record, Record) or name not in record.fields:
        wanted = "Lease" if method in {"poll", "renew"} else "JobView"
        raise _build_bad_result_error(
            method, _format_value(record), f"The result isn't a `{wanted}`, because it has no `{name}` field."
        )
    value = record.fields[name]
    if not isinstance(value, field_type):
        what = (
            f"{_format_value(value)} as {name}"
            if isinstance(value, Opaque)
            else f"the {name} {_format_value(value)}"
        )
        raise _build_bad_result_error(method, what, f"`{name}` must be of type `{field_type.__name__}`.")
    if isinstance(value, int) and abs(value) > MAX_INTEGER:
        raise _build_bad_result_error(
            method, f"a huge {name}", "The number is too large for this page to show."
        )
    return value


def _build_bad_result_error(method: str, result_text: str, reason: str) -> CallError:
    """Return the error for an unusable result of the learner's method.

    The error names no source line, because the `return` statement is rarely at fault.
    """
    return CallError(f"Your `{method}` returned {result_text}.", reason)


def _format_value(value: object) -> str:
    return excerpt(str(value) if isinstance(value, Record) else repr(value), MAX_VALUE_CHARS)
