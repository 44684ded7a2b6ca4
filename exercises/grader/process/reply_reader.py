"""Reads the pipe on which an answer's process replies to the grader.

It carries three kinds of lines:

    3f9c... {"number": 7, "kind": "value", "value": "J1"}   a reply, which starts with the process's nonce
      File "newest_wins.py", line 12 in poll           a line of a stack dump, from Python's faulthandler
    anything else                                           junk that the answer has written there

`answer_process.py` has one `ReplyReader` for each process.
"""

import queue
import re
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import IO, Any

from exercises.grader.replies import MAX_REPLY_BYTES, read_reply

MAX_JUNK_BYTES = 4_000_000  # stack dumps count too
MAX_FRAMES = 100
FRAME_LINE = re.compile(rb'  File "(?P<path>[ -~]+)", line (?P<line>\d{1,7}) in (?P<function>[ -~]+)')
# The main thread comes last in a dump, down to its outermost frame, or to dots if its stack is too deep.
DUMP_ENDINGS = (b"_run_module_as_main", b"  ...")


@dataclass(frozen=True, slots=True)
class StackFrame:
    """One frame of the stack of a learner's code that didn't reply in time.

    Non-ASCII letters in `path` are escaped.
    """

    path: str
    line: int
    function: str


@dataclass(slots=True)
class StackDump:
    """The stack of an answer that takes too long, innermost frame first. It's empty until it's requested."""

    is_requested: bool = False
    frames: list[StackFrame] = field(default_factory=list)
    complete: threading.Event = field(default_factory=threading.Event)  # also set if the pipe closes


class ReplyReader:
    """Reads the reply pipe in a thread of its own, so that the grader can wait for a reply with a timeout.

    Args:
        pipe: The process's stdout.
        nonce: The random text with which each real reply starts.
        kill: Ends the process. Called after a malformed reply, or too much junk.
    """

    def __init__(self, pipe: IO[bytes], nonce: str, kill: Callable[[], None]) -> None:
        self._reply_prefix = f"{nonce} ".encode()
        self._kill = kill
        self._replies: queue.SimpleQueue[dict[str, Any] | None] = queue.SimpleQueue()  # None marks the end
        self.dump = StackDump()
        self.is_flooded = False
        self.has_malformed_reply = False
        self.thread = threading.Thread(target=self._read, args=(pipe,), daemon=True)
        self.thread.start()

    def begin_command(self) -> None:
        """Forget the stack dump of an earlier command."""
        self.dump = StackDump()

    def next_reply(self, timeout: float) -> dict[str, Any] | None:
        """Return the next reply, or None if none arrives in time.

        Raises:
            EOFError: The pipe is closed, and all its replies have been returned.
        """
        try:
            reply = self._replies.get(timeout=timeout)
        except queue.Empty:
            return None
        if reply is None:
            self._replies.put(None)  # so that the next call finds the end too
            raise EOFError
        return reply

    def _read(self, pipe: IO[bytes]) -> None:
        try:
            self._read_lines(pipe)
        except Exception:
            self.has_malformed_reply = True
            self._kill()
        finally:
            self._replies.put(None)
            self.dump.complete.set()

    def _read_lines(self, pipe: IO[bytes]) -> None:
        junk_bytes = 0
        while line := pipe.readline(MAX_REPLY_BYTES):
            if line.startswith(self._reply_prefix):
                self._replies.put(read_reply(line.removeprefix(self._reply_prefix)))
                continue
            self._add_to_stack_dump(line)
            junk_bytes += len(line)
            if junk_bytes > MAX_JUNK_BYTES and not self.is_flooded:
                self.is_flooded = True
                self._kill()

    def _add_to_stack_dump(self, line: bytes) -> None:
        match = FRAME_LINE.match(line)
        if match and len(self.dump.frames) < MAX_FRAMES:
            self.dump.frames.append(
                StackFrame(match["path"].decode(), int(match["line"]), match["function"].decode())
            )
        if line.rstrip().endswith(DUMP_ENDINGS):
            self.dump.complete.set()
