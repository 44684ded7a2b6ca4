"""Listens to the calls that a check makes to an answer, so that the board can replay them.

It makes no calls of its own: an extra call could make a lazy queue expire a lease, and so hide the bug.

`player.play_check` passes each command and its reply to a `CheckCallListener`. A check can run several scripts,
each on a new queue, but its trace shows only one. So the calls of all are kept, and the trace chooses among
them at the end. Only that script gets frames: a check that shortens a random script runs too many for a
playback's time.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from exercises.grader.judging.case import NO_REPLY
from exercises.playback.interfaces import QueueInterface, policy_from_args
from exercises.playback.recording import Recorder
from exercises.playback.remote_queue import Reply
from exercises.playback.script_recorder import ScriptRecorder
from jobqueue import RetryPolicy


class _Call(NamedTuple):
    method: str
    args: list[Any]
    reply: Reply


@dataclass
class _Script:
    """The calls that a check made to one queue and its clock, which starts at the time `start`."""

    start: int = 0
    steps: list[str] = field(default_factory=list)  # its lines in the trace, without their results
    actions: list[_Call | RetryPolicy] = field(default_factory=list)  # a policy stands for a new queue


class CheckCallListener:
    """Records a check's calls to the learner's queues, and picks one queue's calls for the board to replay.

    The sequence of calls to one queue is called a script.
    """

    def __init__(self, interface: QueueInterface) -> None:
        self._interface = interface
        self._scripts = [_Script()]  # the last is the current one
        self._lines_before = 0  # how many lines of the trace come before the current script's first step
        self.shown = self._convert_calls_to_recording(
            _Script()
        )  # what the board shows; empty until `choose_calls_to_replay`

    def record_command(self, command: dict[str, Any], reply: Reply, trace: Sequence[str]) -> None:
        """Record one command that was sent to the process running the learner's code, and its reply.

        `trace` is the check's log of calls so far, one line per call.
        """
        script = self._scripts[-1]
        # A call that adds no line to the trace isn't a step of the script.
        is_step = len(trace) > self._lines_before + len(script.steps)

        takes_policy = self._interface.policy_class or self._interface.class_name
        # Each script begins by making its clock, and then its queue.
        if command["do"] == "make" and command["name"] == "ManualClock":
            self._scripts.append(_Script(*command["args"]))
            self._lines_before = len(trace)
        elif command["do"] == "make" and command["name"] == takes_policy:
            policy_args = [arg for arg in command["args"] if isinstance(arg, int)]  # not the clock
            script.actions.append(policy_from_args(policy_args))
        elif command["do"] == "call" and is_step:
            if not script.steps:
                self._lines_before = len(trace) - 1  # the script can begin with a line about the queue
            trace_line = trace[-1].removesuffix(f" -> {NO_REPLY}")
            script.steps.append(trace_line)
            script.actions.append(_Call(command["method"], command["args"], reply))

    def choose_calls_to_replay(self, trace: Sequence[str]) -> None:
        """Choose the sequence of calls that the board replays, and store its recording in `self.shown`.

        `trace` is the check's final log of calls. The longest sequence that matches the log's last lines is
        chosen, and those lines become its captions.
        """
        matching = [script for script in self._scripts if _trace_ends_with_steps(trace, script.steps)]
        if not matching:
            self.shown = self._convert_calls_to_recording(self._scripts[-1])  # without captions
            return

        # A short script can fit by chance, so take the longest. `reversed` makes the latest win a tie.
        script = max(reversed(matching), key=lambda script: len(script.steps))
        captions = trace[len(trace) - len(script.steps) :]
        recorder = self._convert_calls_to_recording(script)
        frames = zip(recorder.frames, captions, strict=False)  # a recorder keeps only the first frames
        self.shown = replace(recorder, frames=[replace(frame, words=caption) for frame, caption in frames])

    def _convert_calls_to_recording(self, script: _Script) -> Recorder:
        """Return a recorder with the events and frames for a script's calls, without captions."""
        player = ScriptRecorder(self._interface, script.start)
        for action in script.actions:
            if isinstance(action, RetryPolicy):
                player.set_retry_policy(action)
            else:
                player.record_step(*action)
        return player.recorder


def _trace_ends_with_steps(trace: Sequence[str], steps: list[str]) -> bool:
    """Return whether the last lines of `trace` contain the texts in `steps`, in order and one per line."""
    if len(steps) > len(trace):
        return False
    last_lines = trace[len(trace) - len(steps) :]
    return all(step in line for step, line in zip(steps, last_lines, strict=True))
