"""Records the calls of one of a check's scripts as events and frames for the board.

A script is a series of calls to one queue, such as: submit, poll, advance the clock, poll again.
conversation.py creates a `ScriptRecorder` for the script that the board shows.

The queue is a learner's, so only its calls and their replies can be seen. Three objects turn those into a
recording:

    self._writer         infers events from the calls, such as an expiry that a later poll reveals
    self.recorder        keeps those events, and a *frame* with each job's state after each call
    self.recorder.watch  checks the events against the queue's guarantees

A `QueueInterface` describes the exercise's queue, such as the names of its errors. A `Record` is a dataclass
that the queue has returned, with its values in `fields`.
"""

from typing import Any

from exercises.grader.wire import Record, unpack
from exercises.playback.events import EventWriter, get_int_or_default
from exercises.playback.interfaces import RETRY_IMMEDIATELY, QueueInterface
from exercises.playback.recording import Recorder
from exercises.playback.remote_queue import Reply, has_raised
from jobqueue import Event, RetryPolicy
from jobqueue.simulation.guarantees.checker import GuaranteeChecker
from jobqueue.simulation.scenario import Promises

UNSEEN = "failed, and not viewed since"  # shown as a job's state
_WORKER_CALLS = ("complete", "fail", "renew")  # these take a token
_OPERATOR_CALLS = ("retry_dead", "redrive", "cancel")


class ScriptRecorder:
    """Converts a check's calls to one queue into events and frames for the board.

    `now` is the time at which the script's clock starts.

    Attributes:
        recorder: the events so far, and a frame for each step.
    """

    def __init__(self, interface: QueueInterface, now: int = 0) -> None:
        self._interface = interface
        self._now = now
        self._statuses: dict[str, str] = {}  # each job's state, as far as the calls have shown it
        # The clock is made before the queue, so the policy is unknown until `set_retry_policy`.
        self._writer = EventWriter(self._on_event)
        self.recorder = Recorder(GuaranteeChecker(Promises(policy=RETRY_IMMEDIATELY)))

    def set_retry_policy(self, policy: RetryPolicy) -> None:
        """Set the retry policy that the script's queue was created with."""
        leases_end = self._interface.leases_end
        self.recorder.watch = GuaranteeChecker(Promises(policy=policy, leases_end=leases_end))
        self._writer = EventWriter(self._on_event, policy, leases_end=leases_end)

    def record_step(self, method: str, args: list[Any], reply: Reply) -> None:
        """Record a call to the queue or the clock, and add a frame that has no caption yet."""
        if method == "advance_to":
            self._now = args[0]
        elif reply["kind"] == "raised":
            self._record_rejection(method, args, reply)
        elif reply["kind"] == "value":
            self._record_result(method, args, unpack(reply["value"]))
        self.recorder.add_frame(self._now, words="", statuses=self._statuses)

    def _on_event(self, event: Event) -> None:
        self.recorder.add(event)
        self.recorder.watch.see(event)

    def _record_rejection(self, method: str, args: list[Any], reply: Reply) -> None:
        """Record a rejection if a call raised the exercise's error for a stale token or a wrong state."""
        if method in _WORKER_CALLS and has_raised(reply, self._interface.token_error):
            job_id, token, *_ = args
            self._writer.refused(self._now, method, job_id, token, reply["message"])
        elif method in _OPERATOR_CALLS and has_raised(reply, self._interface.state_error):
            job_id, *_ = args
            self._writer.refused(self._now, method, job_id, None, reply["message"])

    def _record_result(self, method: str, args: list[Any], result: Any) -> None:
        """Record the events for a call that returned a value.

        A result of the wrong type is ignored, because the check reports it.
        """
        match method, args:
            case "submit", _ if isinstance(result, str):
                self._record_submit(result, *args)
            case "poll", [worker, *_] if isinstance(result, Record):
                self._record_lease(worker, result.fields)
            case "complete", [job_id, token, *_]:
                self._writer.completed(self._now, job_id, token)
                self._statuses[job_id] = "SUCCEEDED"
            case "fail", [job_id, token, error, *_]:
                self._writer.failed(self._now, job_id, token, str(error))
                # A failed job is retried or dead. If the writer can't tell which, a later call will show it.
                self._statuses[job_id] = UNSEEN if self._writer.is_undecided(job_id) else "PENDING"
            case "renew", [job_id, token, *_]:
                self._record_renewal(job_id, token, result)
            case "retry_dead" | "redrive", [job_id, *_]:
                self._record_redrive(job_id, self._now)
            case "cancel", [job_id, *_]:
                self._writer.cancelled(self._now, job_id)
                self._statuses[job_id] = "CANCELLED"
            case "redrive_many", [_ids, _note, *spread] if isinstance(result, list):
                self._record_bulk_redrive(result, spread[0] if spread else 0)
            case "view", [job_id, *_] if isinstance(result, Record):
                self._record_view(job_id, result.fields)

    def _record_submit(self, job_id: str, type_: str, payload: str = "", *more: int | None) -> None:
        options = dict(zip(self._interface.submit_options, more, strict=False))
        self._writer.submitted(self._now, job_id, type_, payload, **options)
        self._statuses[job_id] = "PENDING"

    def _record_lease(self, worker: str, fields: dict[str, Any]) -> None:
        job_id = str(fields.get("job_id"))
        token = str(fields.get("token"))
        until = get_int_or_default(fields.get("lease_until"), self._now)
        attempt = get_int_or_default(fields.get("attempt"), 0)
        self._writer.leased(self._now, job_id, worker, token, until=until, attempt=attempt)
        self._statuses[job_id] = "RUNNING"

    def _record_renewal(self, job_id: str, token: str, result: Any) -> None:
        until = result.fields.get("lease_until") if isinstance(result, Record) else result
        self._writer.renewed(self._now, job_id, token, until=get_int_or_default(until, self._now))
        self._statuses[job_id] = "RUNNING"

    def _record_redrive(self, job_id: str, run_at: int) -> None:
        self._writer.redriven(self._now, job_id, run_at)
        self._statuses[job_id] = "PENDING"

    def _record_bulk_redrive(self, rows: list[Any], spread: int) -> None:
        """Record a redrive for each row that the answer reports as done, `spread` milliseconds apart."""
        run_at = self._now
        for row in rows:
            match row:
                case [str(job_id), "done"] if job_id in self._statuses:
                    self._record_redrive(job_id, run_at)
                    run_at += spread

    def _record_view(self, job_id: str, fields: dict[str, Any]) -> None:
        status = str(fields.get("status"))
        self._writer.infer_events_from_view(self._now, job_id, status, fields)
        self._statuses[job_id] = status
        # The checker learns only this job's state: the others may have changed unseen.
        self.recorder.watch.glance(self._now, job_id, status)
