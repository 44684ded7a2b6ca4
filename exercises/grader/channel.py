"""The answer process's end of the pipes to the grader.

process/child.py creates the only `Channel`.

Commands and replies are lines of JSON. Each reply starts with a nonce, a random text from the grader that
distinguishes it from whatever the answer writes to the pipe.

The answer may patch any module. So the functions that are used after it has run, such as `dumps` and `write`,
are imported by name.
"""

import faulthandler
import io
import os
import signal
from _thread import start_new_thread
from collections.abc import Callable
from faulthandler import dump_traceback
from json import dumps, loads
from os import _exit, getpid, write
from queue import SimpleQueue
from typing import Any

from exercises.grader.replies import MAX_REPLY_BYTES

STDIN = 0
STDOUT = 1
STDERR = 2
CANNOT_REPLY = 97  # the exit code of an answer's process that can't send a reply
WATCHDOG_SHARE = 0.8  # of a call's time limit; the process is then asked for a stack dump, before it's killed
STACK_DUMP_SIGNAL = getattr(
    signal, "SIGUSR1", None
)  # the signal that asks for the stack dump; Windows has none
DUMP_COMMAND = {"do": "dump"}  # asks for it where there is no such signal
_DUMP_LINE = dumps(DUMP_COMMAND) + "\n"


class Channel:
    """The answer process's end of the pipe to the grader.

    It receives commands, and sends replies that start with a nonce.
    """

    def __init__(self) -> None:
        """Take over stdin and stdout for the pipe.

        The answer gets an empty stdin, and its output goes to stderr.
        """
        # Keep private copies of the two file descriptors, and then redirect the originals.
        self._commands = io.open(os.dup(STDIN), encoding="utf-8")  # noqa: SIM115, UP020  it stays open
        self._replies = os.dup(STDOUT)
        nothing = os.open(os.devnull, os.O_RDONLY)
        os.dup2(nothing, STDIN)
        os.dup2(STDERR, STDOUT)
        os.close(nothing)

        self._inbox: SimpleQueue[str] = SimpleQueue()
        self._number = 0  # of the command that is being carried out
        self._own_pid = getpid()
        self.opening = loads(self._commands.readline())  # the first line, with the limits and folders
        self._nonce = self.opening.pop("nonce")

    def listen(self, gone: Callable[[], None]) -> None:
        """Start receiving commands, and call `gone` when the grader closes its end of the pipe.

        A separate thread receives the commands, so that an answer that sleeps doesn't outlive its grader.
        """
        if STACK_DUMP_SIGNAL is not None:  # Python's fault handler works even in an endless loop
            faulthandler.register(STACK_DUMP_SIGNAL, file=self._replies)
        start_new_thread(self._receive_commands, (gone,))

    def _receive_commands(self, on_close: Callable[[], None]) -> None:
        try:
            while line := self._commands.readline():
                if line == _DUMP_LINE:
                    dump_traceback(self._replies)
                else:
                    self._inbox.put(line)
        finally:
            on_close()

    def next_command(self) -> dict[str, Any]:
        """Wait for the next command."""
        command: dict[str, Any] = loads(self._inbox.get())
        self._number = command.get("number", self._number)
        return command

    def ask_grader(self, fields: dict[str, Any]) -> dict[str, Any]:
        """Send a request to the grader in the middle of a command, and return the grader's response."""
        if getpid() != self._own_pid:
            _exit(0)  # a copy that the answer forked: only one of the two may ask
        self.reply({"number": self._number, **fields})
        return self.next_command()

    def reply(self, fields: dict[str, Any]) -> None:
        """Send a reply to the grader as one line of JSON.

        A newline is sent first, so that stray output in the pipe can't become part of that line.
        """
        unsent = f"\n{self._nonce} {dumps(fields)}\n".encode()
        if len(unsent) > MAX_REPLY_BYTES:
            self.reply({"number": fields["number"], "kind": "too large"})
            return
        while unsent:
            sent_bytes = write(self._replies, unsent)
            unsent = unsent[sent_bytes:]
