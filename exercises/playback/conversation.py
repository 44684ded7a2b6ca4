"""Turns the calls that a check makes to an answer, and their results, into events for the board.

It makes no calls of its own: an extra call could make a lazy queue expire a lease, and so hide the bug.

`player.play_check` passes each command and its reply to a `Listener`. `Case` makes the commands, and `wire`
describes the replies. A check can run several scripts, each on a new queue, but its trace shows only one.
"""

from dataclasses import dataclass, field, replace
from typing import Any

from exercises.grader.judging.case import NO_REPLY, Case
from exercises.grader.wire import Record, unpack
from exercises.playback.events import EventWriter, Recorder, instant
from exercises.playback.interfaces import RETRY_AT_ONCE, Interface
from jobqueue import Event, RetryPolicy
from jobqueue.simulation.guarantees.checker import GuaranteeChecker
from jobqueue.simulation.scenario import Promises

UNSEEN = "failed, and not looked at since"  # shown as a job's state
_REPORTS = ("complete", "fail", "renew")  # a worker's calls, with a token
_CHANGES = ("retry_dead", "redrive", "cancel")  # an operator's calls, without one


@dataclass(slots=True)
class _Script:
    """One of a check's scripts, each of which has a queue of its own.

    Args:
        starts_at: how many lines of the check's trace come before its first step.
        steps: its lines in the trace, without their results.
    """

    recorder: Recorder
    starts_at: int
    steps: list[str] = field(default_factory=list)


class Listener:
    """Records a check's calls and their results as board events, with one recorder per script in the check."""

    def __init__(self, interface: Interface) -> None:
        self._interface = interface
        self._scripts: list[_Script] = []
        self._begin_script(starts_at=0)

    @property
    def recorder(self) -> Recorder:
        """The recorder of the current script; after `conclude`, of the one that the board will show."""
        return self._script.recorder

    def heard(self, command: dict[str, Any], reply: dict[str, Any], case: Case) -> None:
        """Record one command to the answer's process, and its reply."""
        script = self._script
        # A call that adds no line to the trace isn't a step of the script.
        is_step = len(case.trace) > script.starts_at + len(script.steps)

        # Each script begins by making its clock, and then its queue.
        if command["do"] == "make" and command["name"] == "ManualClock":
            self._begin_script(len(case.trace), *command["args"])
        elif command["do"] == "make" and command["name"] == self._interface.kind:
            self._use_policy(self._interface.policy(command["args"][1:]))  # the first argument is the clock
        elif command["do"] == "call" and is_step:
            if not script.steps:
                script.starts_at = len(case.trace) - 1  # the script can begin with a line about the queue
            script.steps.append(case.trace[-1].removesuffix(f" -> {NO_REPLY}"))
            self._record_call(command["method"], command["args"], reply)
            self.recorder.frame(self._now, words="", statuses=self._statuses)  # `conclude` adds the words

    def conclude(self, case: Case) -> None:
        """Select the script that matches the check's final trace, and caption its frames from that trace."""
        fitting = [script for script in self._scripts if _ends_with(case.trace, script.steps)]
        if not fitting:
            return  # the last script is shown, without captions

        # A short script can fit by chance, so take the longest. `reversed` makes the latest win a tie.
        self._script = max(reversed(fitting), key=lambda script: len(script.steps))
        captions = case.trace[len(case.trace) - len(self._script.steps) :]
        frames = zip(self.recorder.frames, captions, strict=False)  # a recorder keeps only the first frames
        self.recorder.frames = [replace(frame, words=caption) for frame, caption in frames]

    def _begin_script(self, starts_at: int, now: int = 0) -> None:
        """Reset the time, the jobs and the writer. The policy is a stand-in until `_use_policy` sets it."""
        self._now = now
        self._statuses: dict[str, str] = {}
        self._script = _Script(Recorder(GuaranteeChecker(Promises(policy=RETRY_AT_ONCE))), starts_at)
        self._scripts.append(self._script)
        self._writer = EventWriter(self._on_event)

    def _use_policy(self, policy: RetryPolicy) -> None:
        leases_end = self._interface.leases_end
        self.recorder.watch = GuaranteeChecker(Promises(policy=policy, leases_end=leases_end))
        self._writer = EventWriter(self._on_event, policy, leases_end=leases_end)

    def _on_event(self, event: Event) -> None:
        self.recorder.add(event)
        self.recorder.watch.see(event)

    def _record_call(self, method: str, args: list[Any], reply: dict[str, Any]) -> None:
        if method == "advance_to":
            self._now = args[0]
        elif reply["kind"] == "raised":
            self._record_refusal(method, args, reply)
        elif reply["kind"] == "value":
            self._record_result(method, args, unpack(reply["value"]))

    def _record_refusal(self, method: str, args: list[Any], reply: dict[str, Any]) -> None:
        """Record an error if it's the one with which the exercise's queue refuses this call."""
        if method in _REPORTS and self._interface.error in reply["ancestors"]:
            job_id, token, *_ = args
            self._writer.refused(self._now, method, job_id, token, reply["message"])
        elif method in _CHANGES and self._interface.state_error in reply["ancestors"]:
            job_id, *_ = args
            self._writer.refused(self._now, method, job_id, None, reply["message"])

    def _record_result(self, method: str, args: list[Any], result: Any) -> None:
        match method, args:
            case "submit", _ if isinstance(result, str):
                self._submitted(result, *args)
            case "poll", [worker, *_] if isinstance(result, Record):
                self._leased(worker, result.fields)
            case "complete", [job_id, token, *_]:
                self._writer.completed(self._now, job_id, token)
                self._statuses[job_id] = "SUCCEEDED"
            case "fail", [job_id, token, error, *_]:
                self._writer.failed(self._now, job_id, token, str(error))
                self._statuses[job_id] = UNSEEN if self._writer.waits(job_id) else "PENDING"
            case "renew", [job_id, token, *_]:
                self._renewed(job_id, token, result)
            case "retry_dead" | "redrive", [job_id, *_]:
                self._redriven(job_id, self._now)
            case "cancel", [job_id, *_]:
                self._writer.cancelled(self._now, job_id)
                self._statuses[job_id] = "CANCELLED"
            case "redrive_many", [_ids, _note, *spread] if isinstance(result, list):
                self._redriven_many(result, spread[0] if spread else 0)
            case "view", [job_id, *_] if isinstance(result, Record):
                self._seen(job_id, result.fields)

    def _submitted(self, job_id: str, type_: str, payload: str = "", *more: int | None) -> None:
        options = dict(zip(self._interface.submits, more, strict=False))
        self._writer.submitted(self._now, job_id, type_, payload, **options)
        self._statuses[job_id] = "PENDING"

    def _leased(self, worker: str, fields: dict[str, Any]) -> None:
        job_id = str(fields.get("job_id"))
        token = str(fields.get("token"))
        until = instant(fields.get("lease_until"), self._now)
        attempt = instant(fields.get("attempt"), 0)
        self._writer.leased(self._now, job_id, worker, token, until=until, attempt=attempt)
        self._statuses[job_id] = "RUNNING"

    def _renewed(self, job_id: str, token: str, got: Any) -> None:
        until = got.fields.get("lease_until") if isinstance(got, Record) else got
        self._writer.renewed(self._now, job_id, token, until=instant(until, self._now))
        self._statuses[job_id] = "RUNNING"

    def _redriven(self, job_id: str, run_at: int) -> None:
        self._writer.redriven(self._now, job_id, run_at)
        self._statuses[job_id] = "PENDING"

    def _redriven_many(self, rows: list[Any], spread: int) -> None:
        """Record a redrive for each row that the answer reports as done, `spread` milliseconds apart."""
        run_at = self._now
        for row in rows:
            match row:
                case [str(job_id), "done"] if job_id in self._statuses:
                    self._redriven(job_id, run_at)
                    run_at += spread

    def _seen(self, job_id: str, fields: dict[str, Any]) -> None:
        status = str(fields.get("status"))
        self._writer.seen(self._now, job_id, status, fields)
        self._statuses[job_id] = status
        # The checker learns only this job's state: the others may have changed unseen.
        self.recorder.watch.glance(self._now, job_id, status)


def _ends_with(trace: tuple[str, ...], steps: list[str]) -> bool:
    """Return whether the trace's last lines contain these steps, one step in each line."""
    if len(steps) > len(trace):
        return False
    last_lines = trace[len(trace) - len(steps) :]
    return all(step in line for step, line in zip(steps, last_lines, strict=True))
