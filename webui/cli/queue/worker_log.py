"""The log of `jobkit worker`, which has one line for each step of a job.

    2026-03-02T18:00:00+01:00 w1: J7 leased: mail, attempt 1, token J7:1
    2026-03-02T18:00:01+01:00 w1: J7 failed: the line went dead (will be retried)

`Worker` calls `WorkerLog.tell` from several threads, and that must not block, so lines go through `backlog.py`.
The steps' names, such as "leased", come from `jobqueue/worker/`.
"""

import sys
from contextlib import suppress

from exercises.escaping import escape_and_truncate
from jobqueue import JobQueueError, JobStatus, Lease, MonotonicClock
from jobqueue.client import QueueClient
from webui.cli.queue.backlog import BACKLOG, StreamRoom, format_timestamp, print_log_line, probe_stream_room
from webui.cli.queue.worker_output import replace_broken_streams
from webui.live.served_queue import ServedQueue

OUTAGE_REMINDER_MILLIS = 60_000
"""How often, in milliseconds, the log repeats that the queue is unreachable."""

_QUEUE_RESPONDED_STEPS = frozenset({"answered", "leased", "renewed", "done", "failed", "released"})
"""The worker's steps that show that the queue has responded, and so end an outage."""

_SILENT_STEPS = frozenset({"answered", "result not kept"})
"""Steps that aren't logged. Every poll is "answered", and the worker itself warns of "result not kept"."""


class WorkerLog:
    """Prints what a worker does, one line per event, with the time and the worker's name."""

    def __init__(self, name: str, queue: ServedQueue | QueueClient) -> None:
        self._name = name
        self._queue = queue
        self._out = sys.stdout  # kept here, because a handler can redirect `sys.stdout` for its own output
        self._clock = MonotonicClock()
        self._outage_logged_at: int | None = None  # None while the queue responds

    @property
    def is_queue_down(self) -> bool:
        """Whether a call to the queue got no response, and no later call has had one."""
        return self._outage_logged_at is not None

    @property
    def would_block(self) -> bool:
        """Whether a write to the standard streams would block."""
        return StreamRoom.FULL in (probe_stream_room(self._out), probe_stream_room(sys.stderr))

    def tell(self, step: str, lease: Lease | None, detail: str) -> None:
        """Log one of the worker's steps, such as "leased" or "done".

        This is the `tell` callback of `Worker`. `lease` is None if the step concerns no job.
        """
        if step == "unanswered":
            self._log_outage(lease, detail)
            return
        if step in _QUEUE_RESPONDED_STEPS and self.is_queue_down:
            self._outage_logged_at = None
            self.say("the queue is responding again")
        if step in _SILENT_STEPS:
            return

        if lease is not None and step == "leased":
            replace_broken_streams()  # before the job's handler can start a child process
            self.say(f"{lease.job_id} leased: {lease.type}, attempt {lease.attempt}, token {lease.token}")
        elif lease is not None and step == "failed":
            self.say(_describe_step(step, lease, detail) + self._format_retry_note(lease.job_id))
        else:
            self.say(_describe_step(step, lease, detail))

    def say(self, text: str) -> None:
        """Print a log line that starts with the time and the worker's name."""
        line = f"{format_timestamp()} {self._name}: {text}"
        print_log_line(escape_and_truncate(line, len(line)), self._out)  # escaped, but not shortened

    def flush(self) -> None:
        """Wait until the log's lines and the handlers' output are written, which can take forever."""
        BACKLOG.wait_until_printed()
        for stream in (self._out, sys.stdout, sys.stderr):
            with suppress(Exception):  # a handler may have replaced the stream with any object
                stream.flush()

    def _log_outage(self, lease: Lease | None, detail: str) -> None:
        """Log that the queue didn't respond, at most once per `OUTAGE_REMINDER_MILLIS` of an outage."""
        now = self._clock.now()
        logged_at = self._outage_logged_at
        if logged_at is None or now >= logged_at + OUTAGE_REMINDER_MILLIS:
            self._outage_logged_at = now
            self.say(f"{_describe_step('unanswered', lease, detail)} (the worker keeps trying)")

    def _format_retry_note(self, job_id: str) -> str:
        """Return a note on whether a failed job will be retried or is a dead letter.

        Return "" if that is unknown.
        """
        try:
            status = self._queue.view(job_id).status
        except (JobQueueError, PermissionError):
            return ""
        return {JobStatus.PENDING: " (will be retried)", JobStatus.DEAD: " (now a dead letter)"}.get(status, "")


def _describe_step(step: str, lease: Lease | None, detail: str) -> str:
    """Return the log text for a worker's event, such as "J7 failed: connection lost"."""
    text = step if lease is None else f"{lease.job_id} {step}"
    return f"{text}: {escape_and_truncate(detail)}" if detail else text
