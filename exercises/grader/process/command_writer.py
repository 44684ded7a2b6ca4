"""Writes the grader's commands to an answer's process, one line of JSON each, without ever blocking the grader.

A write blocks if the pipe is full, which it stays if the answer hangs. So a thread writes the long commands,
such as one with the answer's source.
"""

import json
import os
import queue
import threading
from contextlib import suppress
from typing import IO, Any

MAX_DIRECT_WRITE_BYTES = 4_096  # a write of this size to an empty pipe doesn't block
CLOSED_PIPE_ERRORS = (OSError, ValueError)  # these are ignored here: waiting for the reply shows what happened


class CommandWriter:
    """Writes commands to the stdin of the process that runs a learner's code."""

    def __init__(self, pipe: IO[bytes]) -> None:
        self._pipe = pipe
        self._long_lines: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()  # None ends the thread
        self.thread = threading.Thread(target=self._write_queued_commands, daemon=True)
        self.thread.start()

    def send(self, command: dict[str, Any]) -> None:
        """Send a command. The process must have read all earlier ones, so that the pipe is empty."""
        line = json.dumps(command).encode() + b"\n"
        if len(line) > MAX_DIRECT_WRITE_BYTES:
            self._long_lines.put(line)
            return
        with suppress(*CLOSED_PIPE_ERRORS):
            os.write(self._pipe.fileno(), line)

    def stop(self) -> None:
        """Tell the writer thread to exit."""
        self._long_lines.put(None)

    def _write_queued_commands(self) -> None:
        with suppress(*CLOSED_PIPE_ERRORS):
            while line := self._long_lines.get():
                self._pipe.write(line)
                self._pipe.flush()
