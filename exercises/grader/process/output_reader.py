"""Collects what an answer prints, so that a report can show the output of one check.

Output and replies travel on different pipes, so their order says nothing. To divide the output, the grader has
the answer's process print a separator at the start of a check, and another when it wants to read:

    old output[3f9c... 17]what the check printed[3f9c... 42]

`answer_process.py` has one `OutputReader` for each process.
"""

import os
import threading
from collections.abc import Callable
from typing import IO

CHUNK_BYTES = 65_536
FLOOD_MEGABYTES = 16  # printed in one call: no debug output is that long, an endless loop is
SHOWN_BYTES = 4_000
MAX_SEPARATOR_BYTES = 64


class OutputReader:
    """Reads the answer's output in a thread of its own, so that the answer never blocks on a full pipe.

    Args:
        pipe: The process's stderr, to which its stdout is redirected too.
        nonce: A random text, which makes the separators unique.
        max_bytes: How much output is held in memory before it's cut.
        kill: Ends the process. Called if it prints more than `FLOOD_MEGABYTES` during one command.
    """

    def __init__(self, pipe: IO[bytes], nonce: str, max_bytes: int, kill: Callable[[], None]) -> None:
        self._separator_start = f"[{nonce} ".encode()
        self._max_bytes = max_bytes
        self._kill = kill
        self._output = bytearray()
        self._has_grown = threading.Condition()  # also guards `_output`
        self._bytes_in_command = 0
        self.is_flooded = False
        self.thread = threading.Thread(target=self._read, args=(pipe,), daemon=True)
        self.thread.start()

    def begin_command(self) -> None:
        """Reset the count of bytes that were printed during the current command."""
        self._bytes_in_command = 0

    def build_separator(self, number: int) -> bytes:
        """Build a marker that the process prints to divide its output.

        Each marker needs a different `number`.
        """
        return self._separator_start + f"{number}]".encode()

    def read_between_separators(self, start: bytes, end: bytes, timeout: float) -> str:
        """Wait for the separator `end`, and return the output that follows the separator `start`.

        The result stops at the next separator, and is cut to `SHOWN_BYTES`.
        """
        with self._has_grown:
            self._has_grown.wait_for(lambda: end in self._output, timeout)
            _, _, after_start = bytes(self._output).rpartition(start)
        printed, _, _ = after_start.partition(self._separator_start)  # an earlier read has left its own
        return printed[:SHOWN_BYTES].decode("utf-8", "replace")

    def after(self, start: bytes) -> str:
        """Return the output that follows the separator `start`, without waiting for more.

        The result is cut to `SHOWN_BYTES`. Use this for a process that has ended.
        """
        with self._has_grown:
            _, _, printed = bytes(self._output).partition(start)
        printed, _, _ = printed.partition(self._separator_start)
        return printed[:SHOWN_BYTES].decode("utf-8", "replace")

    def _read(self, pipe: IO[bytes]) -> None:
        while chunk := os.read(pipe.fileno(), CHUNK_BYTES):
            if self.is_flooded:
                continue  # keep draining the pipe, so that no writer blocks
            with self._has_grown:
                self._output += chunk
                if len(self._output) > self._max_bytes:
                    self._trim_output()
                self._has_grown.notify_all()
            self._bytes_in_command += len(chunk)
            if self._bytes_in_command > FLOOD_MEGABYTES * 1_000_000:
                self.is_flooded = True
                self._kill()

    def _trim_output(self) -> None:
        """Discard buffered output, except the first bytes after each of the last two separators."""
        head = MAX_SEPARATOR_BYTES + SHOWN_BYTES
        tail = MAX_SEPARATOR_BYTES  # the next separator may have arrived only in part
        kept = bytearray()
        for part in self._output.split(self._separator_start)[-2:]:
            kept += self._separator_start
            kept += part if len(part) <= head + tail else part[:head] + part[-tail:]
        self._output = kept
