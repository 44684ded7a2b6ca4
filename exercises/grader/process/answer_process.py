"""Runs an answer in a process of its own, with limits, and ends it with all processes that it started.

An *answer* is a learner's file. This is the grader's side, `child.py` is the answer's side, and `replies.py`
has the format. There are three pipes, and each has a thread here, so an answer that stops reading or floods a
pipe can't block the grader:

    stdin   commands, one at a time, each with a number                   command_writer.py
    stdout  replies, and the stack dump of an answer that takes too long  reply_reader.py
    stderr  everything that the answer prints                             output_reader.py
"""

import secrets
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from exercises.grader.channel import CANNOT_REPLY, DUMP_COMMAND, STACK_DUMP_SIGNAL, WATCHDOG_SHARE
from exercises.grader.process import usage
from exercises.grader.process.command_writer import CommandWriter
from exercises.grader.process.interpreter import (
    close_quietly,
    get_pipes,
    get_signal_name,
    has_ended,
    kill_with_descendants,
    spawn,
)
from exercises.grader.process.loaded_answer import find_needed_kit_module
from exercises.grader.process.output_reader import FLOOD_MEGABYTES, OutputReader
from exercises.grader.process.reply_reader import ReplyReader, StackFrame
from exercises.grader.process.stopwatch import Stopwatch

START_SECONDS = 20.0  # Python itself may start slowly on a busy machine; that is not the answer's fault
PIPE_SECONDS = 1.0  # the longest wait for something that is already on its way through a pipe
ENDING_SECONDS = 5.0  # the longest wait for a stack dump, or for a killed process to end
MEMORY_DUMP_SECONDS = 0.3  # the wait for a stack dump while the answer may still be taking more memory
SPARE_CPU_SECONDS = 10  # the system's limit is only a last resort, well above what the `Stopwatch` enforces
KILLED_EXIT_CODE = -9  # the exit code after SIGKILL, as a number because Windows has no such signal
MISUSED_PIPE = "Your code was stopped because it wrote to a pipe that the grader uses."
TOO_LARGE = "Your code returned a value that is too large to check."
TOO_MUCH_MEMORY = "Your code exceeded the memory limit and was stopped."
SYSTEM_LIMITS_MEMORY = sys.platform == "linux"  # by `limit_resources`; elsewhere the grader has to watch it

Serve = Callable[[dict[str, Any]], dict[str, Any]]  # responds to a request that the answer makes in mid-command


@dataclass(frozen=True, slots=True)
class Limits:
    """The time, memory and output limits for a learner's code.

    The seconds are counted by a `Stopwatch`, so they aren't wall time.
    """

    call_seconds: float = 1.0
    total_seconds: float = 4.0
    memory_megabytes: int = 512
    output_kilobytes: int = 256  # held in memory; beyond that the output is cut, and costs no points


class Stopped(Exception):  # noqa: N818  a verdict, not a fault
    """The process that runs the learner's code was killed, or exited, before it replied."""

    def __init__(self, reason: str, frames: Iterable[StackFrame] = ()) -> None:
        super().__init__(reason)
        self.reason = reason
        self.frames = tuple(frames)


class NoAnswer(Stopped):
    """The answer's process didn't reply within the time limit of a command."""

    @classmethod
    def within(cls, seconds: float, frames: Iterable[StackFrame]) -> Self:
        """Build the error for a call that didn't return within `seconds`."""
        return cls(f"Your code didn't return within {seconds:.1f} s and was stopped.", frames)


class Starved(Stopped):
    """The wall-clock limit passed before the answer had used its time, because the machine was too busy."""


class OutOfMemory(Stopped):
    """The grader found the answer's process above its memory limit."""


class AnswerProcess:
    """A child process that runs one learner's answer.

    This class knows nothing about the exercise.

    Args:
        closed_folder: The folder that the answer must not open, because it has the solution.
        limits: The memory and output limits. The caller passes a time limit with each command.
        working_folder: The process's current folder.

    Raises:
        Stopped: Python didn't start.
    """

    def __init__(self, closed_folder: Path, limits: Limits, working_folder: Path) -> None:
        self.used_seconds = 0.0  # by all commands so far
        self._command_number = 0  # the process's first reply, which says that it has started, has number 0
        self._exit_code: int | None = None  # None until `close`
        self._output_start: bytes | None = None  # the separator that `begin_output` had printed
        self._max_memory_bytes = limits.memory_megabytes * 1_000_000
        self._imported_modules = {"jobqueue"}  # the kit's modules that the process has imported

        self._tree_mark = secrets.token_hex(16)  # identifies the answer's processes; see `process_tree.py`
        self._process = spawn(working_folder, self._tree_mark)
        stdin, stdout, stderr = get_pipes(self._process)
        nonce = secrets.token_hex(16)  # distinguishes the grader's messages from the answer's output
        self._commands = CommandWriter(stdin)
        self._replies = ReplyReader(stdout, nonce, self.kill)
        self._output = OutputReader(stderr, nonce, limits.output_kilobytes * 1_000, self._stop_flood)

        settings = {  # `child.main` reads them
            "nonce": nonce,
            "mark": self._tree_mark,
            "memory_bytes": self._max_memory_bytes,
            "cpu_seconds": int(limits.total_seconds) + SPARE_CPU_SECONDS,
            "closed_folder": str(closed_folder),
            "working_folder": str(working_folder),
        }
        self._commands.send(settings)
        self._await_reply(Stopwatch(self._process.pid, START_SECONDS))

    @property
    def ended(self) -> bool:
        """Whether the process has been closed, after it exited, broke a limit or was no longer needed."""
        return self._exit_code is not None

    def ask(
        self,
        command: dict[str, Any],
        seconds: float,
        serve: Serve | None = None,
        net_seconds: float | None = None,
    ) -> dict[str, Any]:
        """Send one command to the process, and return its reply.

        If this raises, the process has ended.

        Args:
            command: The command to send; `loaded_answer.py` lists them.
            seconds: The time limit for the whole command, as a `Stopwatch` counts it.
            serve: Handles the calls that the answer makes to the grader's objects during the command.
            net_seconds: The wall-clock limit; by default a generous multiple of `seconds`.

        Raises:
            NoAnswer: There was no reply within the time limit.
            Starved: The wall-clock limit was reached first.
            Stopped: Too much output or memory, too large a reply, or the process ended.
        """
        self._import_needed_module(command)
        self._command_number += 1
        self._output.begin_command()
        self._replies.begin_command()
        self._commands.send({**command, "number": self._command_number})
        stopwatch = Stopwatch(self._process.pid, seconds, net_seconds)
        try:
            reply = self._await_reply(stopwatch)
            while reply["kind"] == "asks":
                self._respond_to_request(reply, serve, stopwatch)
                reply = self._await_reply(stopwatch)
            if reply["kind"] == "too large":
                raise Stopped(TOO_LARGE)  # noqa: TRY301
        except Stopped:
            self.close()
            raise
        finally:
            self.used_seconds += stopwatch.counted
        return reply

    def _import_needed_module(self, command: dict[str, Any]) -> None:
        """Make the process import the kit module that a command needs.

        The import doesn't count toward the answer's time limit.
        """
        module = find_needed_kit_module(command)
        if module is None or module in self._imported_modules:
            return
        self._imported_modules.add(module)
        used_seconds = self.used_seconds
        self.ask({"do": "import", "module": module}, START_SECONDS)  # if it raises, so will the command
        self.used_seconds = used_seconds

    def _respond_to_request(self, request: dict[str, Any], serve: Serve | None, stopwatch: Stopwatch) -> None:
        """Respond to a call that the learner's code makes to one of the grader's objects.

        The time that the grader needs for that counts toward the answer's time limit.
        """
        if serve is None:
            raise Stopped(MISUSED_PIPE)
        before = time.thread_time()
        self._commands.send(serve(request))
        stopwatch.counted += time.thread_time() - before
        stopwatch.restart_sample()

    def begin_output(self) -> None:
        """Make `printed` return only what the answer prints from now on."""
        self._output_start = self._print_output_separator()

    def printed(self) -> str:
        """Return the first part of the output that the learner's code has printed since `begin_output`.

        This also works after the process was stopped.
        """
        if self.ended:
            return "" if self._output_start is None else self._output.after(self._output_start)
        end = self._print_output_separator()
        if self._output_start is None or end is None:
            return ""
        return self._output.read_between_separators(self._output_start, end, PIPE_SECONDS)

    def _print_output_separator(self) -> bytes | None:
        """Make the process print a new output separator, and return the separator.

        Return None if the answer has closed its output.
        """
        separator = self._output.build_separator(self._command_number)
        reply = self.ask({"do": "print", "text": separator.decode()}, PIPE_SECONDS)
        return separator if reply["kind"] == "value" else None

    def close(self) -> int:
        """Kill the process and its descendants, and return its exit code."""
        if self._exit_code is not None:
            return self._exit_code
        self.kill()
        try:
            self._exit_code = self._process.wait(timeout=ENDING_SECONDS)
        except subprocess.TimeoutExpired:  # stuck inside the system: it is killed as soon as it comes back
            self._exit_code = KILLED_EXIT_CODE

        self._commands.stop()
        threads = (self._replies.thread, self._output.thread, self._commands.thread)
        for thread in threads:
            thread.join(timeout=PIPE_SECONDS)
        # A thread that still waits holds its pipe open for a process that escaped: closing would block.
        if not any(thread.is_alive() for thread in threads):
            for pipe in get_pipes(self._process):
                close_quietly(pipe)
        return self._exit_code

    def kill(self) -> None:
        """Kill the process and its descendants. Unlike `close`, any thread can call this."""
        kill_with_descendants(self._process, self._tree_mark)

    def _stop_flood(self) -> None:
        """Kill a process that prints too much, once it has said which line it's running."""
        self._request_stack_dump()
        self._replies.dump.complete.wait(PIPE_SECONDS)
        self.kill()

    def _await_reply(self, stopwatch: Stopwatch) -> dict[str, Any]:
        """Wait for the reply to the current command.

        If the process ends or breaks a limit first, close it and raise `Stopped`.
        """
        try:
            while True:
                reply = self._replies.next_reply(timeout=stopwatch.seconds_to_next_sample(WATCHDOG_SHARE))
                if reply is None and has_ended(self._process):
                    return self._read_final_reply(stopwatch)
                stopwatch.count(waited=reply is None)
                self._enforce_memory_limit(reply)
                if reply is None:
                    self._enforce_time_limit(stopwatch)
                elif reply["number"] == self._command_number:
                    return reply
        except EOFError:
            exit_code = self.close()
            if self._replies.dump.is_requested and exit_code == -signal.SIGSEGV:
                # The dump reads frames while they change, which can crash Python. The answer was only slow.
                raise self._build_timeout_error(stopwatch) from None
            raise Stopped(self._describe_exit(exit_code), self._replies.dump.frames) from None

    def _read_final_reply(self, stopwatch: Stopwatch) -> dict[str, Any]:
        """Return the reply that a process sent just before it ended. Raise `EOFError` if it sent none."""
        self.kill()  # else a fork of the answer could keep the pipe open
        stopwatch.count(waited=False)
        while reply := self._replies.next_reply(timeout=PIPE_SECONDS):
            if reply["number"] == self._command_number:
                return reply
        raise EOFError

    def _enforce_time_limit(self, stopwatch: Stopwatch) -> None:
        """Close the process and raise `Stopped` if the command has reached its time limit.

        Shortly before the limit, request a stack dump for the report.
        """
        is_over = stopwatch.seconds_left <= 0 or stopwatch.is_past_wall_limit
        if is_over or stopwatch.counted >= WATCHDOG_SHARE * stopwatch.seconds:
            self._request_stack_dump()
        if not is_over:
            return
        self._close_after_stack_dump(ENDING_SECONDS)
        if stopwatch.seconds_left > 0:
            raise Starved("The machine was too busy to run your code.", self._replies.dump.frames)
        raise self._build_timeout_error(stopwatch)

    def _enforce_memory_limit(self, reply: dict[str, Any] | None) -> None:
        """Close the process and raise `OutOfMemory` if it uses too much memory.

        `reply` is None while the command is still running.
        """
        if SYSTEM_LIMITS_MEMORY or (usage.memory_bytes(self._process.pid) or 0) <= self._max_memory_bytes:
            return
        if reply is None:
            self._request_stack_dump()
        self._close_after_stack_dump(MEMORY_DUMP_SECONDS)
        raise OutOfMemory(TOO_MUCH_MEMORY, self._replies.dump.frames)

    def _close_after_stack_dump(self, max_wait_seconds: float) -> None:
        if self._replies.dump.is_requested:
            self._replies.dump.complete.wait(max_wait_seconds)
        self.close()

    def _request_stack_dump(self) -> None:
        """Ask the process to dump its stack, at most once per command.

        This works even during an endless loop.
        """
        # The signal would end a Python that is still starting.
        if self._is_starting or self._replies.dump.is_requested:
            return
        self._replies.dump.is_requested = True
        if STACK_DUMP_SIGNAL is None:
            self._commands.send(DUMP_COMMAND)
            return
        with suppress(OSError):
            self._process.send_signal(STACK_DUMP_SIGNAL)

    @property
    def _is_starting(self) -> bool:
        return self._command_number == 0

    def _build_timeout_error(self, stopwatch: Stopwatch) -> NoAnswer:
        if self._is_starting:
            return NoAnswer("Python itself didn't start in time.")
        return NoAnswer.within(stopwatch.seconds, self._replies.dump.frames)

    def _describe_exit(self, exit_code: int) -> str:
        if self._output.is_flooded or self._replies.is_flooded:
            return f"Your code printed more than {FLOOD_MEGABYTES} MB in one call and was stopped."
        if self._replies.has_malformed_reply:
            return MISUSED_PIPE
        if exit_code == CANNOT_REPLY:
            return "Your code closed the pipe to the grader, or broke a part of Python that the grader needs."
        if exit_code == KILLED_EXIT_CODE:
            return "Your code closed the pipe to the grader, or the operating system killed the process."
        if exit_code < 0:
            return f"Your code crashed Python ({get_signal_name(-exit_code)})."
        return f"Your code ended the Python process itself (exit code {exit_code})."
