"""Loads an answer in a process of its own for one playback, within one time budget.

The *answer* is a learner's file, and a *playback* runs it to show on the board what it does. A command and its
reply are dicts. The reply's "kind" is "value" if all went well.
"""

import time
from collections.abc import Callable
from contextlib import closing
from typing import Any, NamedTuple

from exercises.grader.judging.case import Asks
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.process.answer_process import AnswerProcess, Limits, Serve, Stopped
from exercises.grader.process.workspace import working_folder
from exercises.playback.remote_queue import AnswerEndedError

LIMITS = Limits(call_seconds=1.0, total_seconds=4.0)


class PlaybackEnd(NamedTuple):
    """The result of a playback, with the learner's printed output.

    `ending` says why the playback stopped early, and is empty if it didn't.
    """

    ending: str
    printed: str = ""


def play_on_learner_code(exercise: Exercise, source: str, play: Callable[[Asks], str]) -> PlaybackEnd:
    """Load the learner's code in a new process, call `play`, and end the process.

    `play` is given a function that sends a command to that process. It must return why it stopped early, or "".
    """
    try:
        with working_folder() as folder, closing(AnswerProcess(exercise.folder, LIMITS, folder)) as process:
            ask = _TimeBudget(process, LIMITS).ask
            process.begin_output()
            reply = ask(
                {"do": "load", "source": source, "path": f"{exercise.id}.py", "threads": exercise.threads}
            )
            if reply["kind"] != "value":
                error = f"{reply.get('error', 'An error')}: {reply.get('message', '')}"
                return PlaybackEnd(f"Your file cannot be executed. {error}")
            ending = play(ask)
            return PlaybackEnd(ending, process.printed())
    except AnswerEndedError as ended:
        return PlaybackEnd(str(ended))
    except Stopped as stopped:
        return PlaybackEnd(stopped.reason)


class _TimeBudget:
    """Sends commands to the answer's process, within one time budget for the whole playback.

    The answer's and the simulation's computing time count. Waiting for a busy machine doesn't, or a correct
    answer could fail.
    """

    def __init__(self, process: AnswerProcess, limits: Limits) -> None:
        self._process = process
        self._limits = limits
        self._began = time.thread_time()

    def ask(self, command: dict[str, Any], serve: Serve | None = None, /) -> dict[str, Any]:
        """Send a command and return the reply. Raise `Stopped` if the time budget runs out.

        `serve` handles any calls that the answer makes back to this process meanwhile.
        """
        used = self._process.used_seconds + time.thread_time() - self._began
        left = self._limits.total_seconds - used
        if left <= 0:
            raise Stopped("The playback reached its time limit.")
        return self._process.ask(command, min(left, self._limits.call_seconds), serve)
