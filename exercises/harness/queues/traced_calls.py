"""Calls that are made as steps of the trace, once `Rules` has said how each must end."""

from abc import abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.records import WITH_TOKEN, How
from exercises.harness.driver import field_words, seconds
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.queues.queue_words import token_words
from exercises.harness.queues.staged_rules import PendingCall
from exercises.harness.queues.whole_queue import format_job_ids


@dataclass(slots=True)
class TracedCall(PendingCall):
    """What the traced calls of both parts share."""

    case: Case

    @abstractmethod
    def describe(self) -> str:
        """Return the trace's words for this call."""

    def may_raise(self, error: str) -> bool:
        """Return whether the call has raised this error, instead of returning."""
        trace = self.case.trace
        try:
            self.returns("accepted")
        except Broken as broken:
            if broken.how != How.RAISED:
                raise
            # `Broken` doesn't tell an error's base classes. A rejection changes nothing, so it can be repeated.
            self.case.retell(trace)
            self.raises(error)
            allowed = "rejected, which is allowed until a call has expired the lease"
            self.case.replace_last(f"{self.describe()} -> {allowed}")
            return True
        return False


@dataclass(slots=True)
class PartOneCall(TracedCall):
    """A call to the queue of part one, or of the coding round."""

    queue: QueueDriver
    method: str
    args: list[Any]
    result: Any = None

    def returns(self, expected: str, shown: Sequence[str] = ()) -> Any:
        """Return the call's result. The trace shows the fields `shown`."""
        if self.method == "poll":
            self.result = self.queue.poll_whatever(self.args[0], self.args[1], expected)
            return self.result
        tells = {"submit": str, "view": field_words(*shown), "dead_letters": format_job_ids}
        tell = tells.get(self.method, lambda _: "accepted")
        self.result = self.queue.call(self._name_call(), self.method, *self.args, expected=expected, tell=tell)
        return self.result

    def raises(self, error: str) -> None:
        """Require the call to raise this error."""
        call = (self.describe(), self.queue.object, self.method, *self.args)
        self.case.refuses(*call, error=error, effect=lambda: How.NO_ERROR)

    def describe(self) -> str:
        """Return the trace's words for this call."""
        return self.queue.words(self._name_call())

    def _name_call(self) -> str:
        match self.method, self.args:
            case "submit", (type, payload, priority, run_at):
                parts = [f"submit {type!r}"]
                if payload != "":
                    parts.append(f"payload {payload!r}")
                parts.append(f"priority {priority}")
                if run_at is not None:
                    parts.append(f"run_at {seconds(run_at)} s")
                return ", ".join(parts)
            case "poll", (worker_id, lease_millis):
                return f"worker {worker_id!r} polls, lease {lease_millis:_} ms"
            case method, (job_id, token, *error):
                words = f"{method} {job_id}{WITH_TOKEN}{token_words(token)}"
                return words + "".join(f", error {text!r}" for text in error)
        return " ".join((self.method, *self.args))
