"""Calls the methods of a learner's queue, which lives in the answer's process, and checks what comes back.

answer_calls.py uses this during a scene. In the grader, process/loaded_answer.py lists the commands, and
judging/replies.py the replies.

A command names an object in that process by a *handle*, here "clock" or "queue". A dataclass comes back as a
`Record`, with its values in `fields`. The usual replies are:

    {"kind": "value", "value": ...}
    {"kind": "raised", "error": "KeyError", "message": ..., "ancestors": [the names of its classes], ...}
"""

from typing import Any

from exercises.grader.running import Asks, Limits, find_check_ending_error, source_line, unpack
from exercises.syntax import split_lines
from jobqueue import ManualClock, RetryPolicy

Reply = dict[str, Any]

LIMITS = Limits(call_seconds=1.0, total_seconds=4.0)
"""How long the learner's code can compute for a picture."""


class AnswerEndedError(Exception):
    """The learner's queue raised or returned something unusable, so the scene ends. The message says why."""


class RemoteQueue:
    """A learner's queue in the answer's process, with a clock there that follows the scene's.

    Args:
        ask: sends one command to the answer's process.
        clock: the scene's clock.
        source: the answer's source, to quote the line that went wrong.
        policy: the queue's retry policy.
    """

    def __init__(self, ask: Asks, clock: ManualClock, source: str, policy: RetryPolicy) -> None:
        self._ask = ask
        self._clock = clock
        self._source = source
        self._remote_now = 0  # the time on the answer's clock
        self.unpack_reply(self._create_object("clock", "ManualClock", [], from_library=True))

        numbers: list[object] = [policy.max_attempts, policy.base_backoff_millis, policy.max_backoff_millis]
        reply = self._create_object("policy", "RetryPolicy", numbers, from_library=False)
        if reply["kind"] == "missing":  # as in the checks, the kit's class stands in
            reply = self._create_object("policy", "RetryPolicy", numbers, from_library=True)
        self.unpack_reply(reply)
        self.unpack_reply(self._create_queue())

    def make_queue(self, **options: object) -> Reply:
        """Create a new instance of the learner's queue in its process, and return that process's raw reply.

        The instance replaces the previous one. Keyword arguments are passed to its constructor.
        """
        self._sync_clock()
        return self._create_queue(**options)

    def call(self, method: str, *args: object, handle: str = "queue", **options: object) -> Reply:
        """Call a method of the learner's queue, and return its process's raw reply.

        Pass `handle` to call another object in that process instead.

        The remote clock is first set to the simulation's time.
        """
        self._sync_clock()
        return self._call(handle, method, list(args), **options)

    def add(self, handle: str, class_name: str, *args: object) -> None:
        """Create an instance of a jobkit class in the answer's process, and store it under `handle`."""
        self.unpack_reply(self._create_object(handle, class_name, list(args), from_library=True))

    def unpack_reply(self, reply: Reply) -> Any:
        """Return the value in a reply. Raise `AnswerEndedError` if the call didn't return one."""
        if reply["kind"] == "value":
            return unpack(reply["value"])
        line = source_line(reply.get("line"), split_lines(self._source))
        # Some replies have an explanation of their own, such as for a method that isn't written yet.
        problem = find_check_ending_error(reply, line)
        where = f" Line {line.number}: {line.text}" if line else ""
        if problem is not None:
            raise AnswerEndedError(problem.reason + where)
        raise AnswerEndedError(f"Your code raised {reply['error']}: {reply['message']}.{where}")

    def _sync_clock(self) -> None:
        now = self._clock.now()
        if now != self._remote_now:
            self._remote_now = now
            self.unpack_reply(self._call("clock", "advance_to", [now]))

    def _create_queue(self, **options: object) -> Reply:
        arguments: list[object] = [{"handle": "clock"}, {"handle": "policy"}]
        return self._create_object("queue", "JobQueue", arguments, from_library=False, **options)

    def _create_object(
        self, handle: str, class_name: str, args: list[object], *, from_library: bool, **options: object
    ) -> Reply:
        command = {
            "do": "make",
            "name": class_name,
            "handle": handle,
            "args": args,
            "options": options,
            "from_library": from_library,
        }
        return self._ask(command)

    def _call(self, handle: str, method: str, args: list[object], **options: object) -> Reply:
        return self._ask({"do": "call", "handle": handle, "method": method, "args": args, "options": options})


def has_raised(reply: Reply, error_name: str) -> bool:
    """Return whether a call raised the error of this name, or a subclass of it."""
    return reply["kind"] == "raised" and error_name in reply["ancestors"]
