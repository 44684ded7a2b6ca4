"""Runs an answer in a process of its own, with limits, and ends it with all processes that it started.

This is the grader's side; `child.py` is the answer's, and `wire.py` has the format. There are three pipes:

    stdin   commands, one at a time, each with a number
    stdout  replies, and the stack dump of an answer that is taking too long
    stderr  everything that the answer prints

Each pipe has a thread here, so an answer that stops reading or floods a pipe can't block the grader.
"""

import json
import os
import queue
import re
import secrets
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from exercises.grader.process.interpreter import close_quietly, has_ended, signal_group, signal_name, spawn
from exercises.grader.process.process_tree import end_process_tree
from exercises.grader.process.stopwatch import Stopwatch
from exercises.grader.wire import (
    CANNOT_REPLY,
    LARGEST_REPLY_BYTES,
    TELL_WHERE,
    WATCHDOG_SHARE,
    read_reply,
)

START_SECONDS = 20.0  # Python itself may start slowly on a busy machine; that is not the answer's fault
CHUNK_BYTES = 65_536
JUNK_BYTES = 4_000_000  # the most that the reply pipe can carry besides replies
FLOOD_MEGABYTES = 16  # printed in one call: no debug output is that long, an endless loop is
LONGEST_MARK_BYTES = 64  # of a marker in the output; see `_write_mark`
SHORT_BYTES = 4_096  # a write of this size to an empty pipe doesn't block
KEPT_OUTPUT_BYTES = 4_000
MARK_SECONDS = 1.0
# A line of faulthandler's stack dump, such as `  File "ex03_tokens.py", line 12 in poll`.
FRAME = re.compile(rb'  File "([ -~]+)", line (\d{1,7}) in ([ -~]+)')
MOST_FRAMES = 100
# How a dump ends: the main thread comes last, down to its outermost frame, or to dots if it's too deep.
OUTERMOST = (b"_run_module_as_main", b"  ...")
FAREWELL_SECONDS = 5.0  # the longest wait for a stack dump, or for a killed process to end
Serve = Callable[[dict[str, Any]], dict[str, Any]]  # answers a request that the answer makes in mid-command
KILLED = -9  # the exit code after SIGKILL, as a number because Windows has no such signal


@dataclass(frozen=True, slots=True)
class Limits:
    """The time, memory and output limits of an answer. Seconds are counted by a `Stopwatch`, not wall time."""

    call_seconds: float = 1.0
    total_seconds: float = 4.0
    memory_megabytes: int = 512
    output_kilobytes: int = 256  # held in memory; beyond that the output is cut, and costs no points


@dataclass(frozen=True, slots=True)
class Frame:
    """Where the answer was when it did not reply: a file (non-ASCII letters escaped), line and function."""

    path: str
    line: int
    function: str


class Stopped(Exception):  # noqa: N818  a verdict, not a fault
    """The answer was ended, or ended itself, before it replied."""

    def __init__(self, reason: str, frames: Iterable[Frame] = ()) -> None:
        super().__init__(reason)
        self.reason = reason
        self.frames = tuple(frames)


class NoAnswer(Stopped):
    """The answer's process didn't reply within the time limit of a command."""


class Starved(Stopped):
    """The wall-clock limit passed before the answer had used its time, because the machine was too busy."""


class AnswerProcess:
    """A child process that runs one learner's answer, and takes commands from the grader over a pipe.

    This class knows nothing about the exercise. Only lines that start with this process's nonce count as
    replies.
    """

    def __init__(self, closed_folder: Path, limits: Limits, working_folder: Path) -> None:
        self._limits = limits
        self._nonce = secrets.token_hex(16)
        self._mark = secrets.token_hex(16)  # in the environment of every process that the answer starts
        self._command_number = 0  # 0 while the process starts
        self.used_seconds = 0.0  # by all commands so far
        self._exit_code: int | None = None  # None until `close`
        self._frames: list[Frame] = []  # of the current command's stack dump
        self._dump_ended = threading.Event()  # the stack dump is complete, or the process has ended
        self._flooded = threading.Event()  # it has printed too much
        self._spoiled = threading.Event()  # it has sent a malformed reply
        self._output = bytearray()
        self._printed_bytes = 0  # during the current command
        self._begin_marker: bytes | None = None  # the marker that `begin_output` wrote
        self._output_changed = threading.Condition()  # guards `_output`, and tells when it grows
        # In both queues, None marks the end.
        self._replies: queue.SimpleQueue[dict[str, Any] | None] = queue.SimpleQueue()
        self._commands: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        self._process = spawn(working_folder, self._mark)
        self._threads = [
            threading.Thread(target=self._read_replies, args=(self._process.stdout,), daemon=True),
            threading.Thread(target=self._read_output, args=(self._process.stderr,), daemon=True),
            threading.Thread(target=self._write_commands, args=(self._process.stdin,), daemon=True),
        ]
        for thread in self._threads:
            thread.start()
        self._send(
            {
                "nonce": self._nonce,
                "mark": self._mark,
                "memory_bytes": limits.memory_megabytes * 1_000_000,
                # Only a last resort, well above the limit that the `Stopwatch` enforces.
                "cpu_seconds": int(limits.total_seconds) + 10,
                "closed_folder": str(closed_folder),
                "working_folder": str(working_folder),
            }
        )
        self._await_reply(0, Stopwatch(self._process.pid, START_SECONDS), "Python itself didn't start in time.")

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
        """Send one command and return its reply. If this raises, the process has ended.

        Args:
            command: The command to send.
            seconds: The time limit for the whole command, as a `Stopwatch` counts it.
            serve: Handles the calls that the answer makes to the grader's objects during the command.
            net_seconds: The wall-clock limit; by default a generous multiple of `seconds`.

        Raises:
            NoAnswer: There was no reply within the time limit.
            Starved: The wall-clock limit was reached first.
            Stopped: Too much output, too large a reply, or the process ended.
        """
        self._command_number += 1
        self._printed_bytes = 0
        self._frames.clear()
        self._dump_ended.clear()
        self._send_at_once({**command, "number": self._command_number})
        too_late = f"Your code gave no answer within {seconds:.1f} s and was stopped."
        watch = Stopwatch(self._process.pid, seconds, net_seconds)
        try:
            reply = self._await_reply(self._command_number, watch, too_late)
            while reply["kind"] == "asks":
                before = time.thread_time()
                self._send_at_once(self._served(reply, serve))
                watch.counted += time.thread_time() - before  # serving counts as the answer's time
                watch.begin_again()
                reply = self._await_reply(self._command_number, watch, too_late)
        finally:
            self.used_seconds += watch.counted
        if reply["kind"] == "too large":
            self.close()
            raise Stopped("What your code answered is too large to be looked at.")
        return reply

    def _served(self, request: dict[str, Any], serve: Serve | None) -> dict[str, Any]:
        if serve is None:
            self.close()
            raise Stopped("Your code wrote into the grader's own pipe and was stopped.")
        try:
            return serve(request)
        except Stopped:
            self.close()
            raise

    def begin_output(self) -> None:
        """Mark the current position in the answer's output. `printed` returns what follows the mark."""
        self._begin_marker = self._write_mark()

    def printed(self) -> str:
        """Return the first `KEPT_OUTPUT_BYTES` of what the answer has printed since `begin_output`."""
        begin = self._begin_marker
        end = self._write_mark()
        if begin is None or end is None:
            return ""  # the answer has closed its output
        with self._output_changed:
            self._output_changed.wait_for(lambda: end in self._output, timeout=MARK_SECONDS)
            since = bytes(self._output).rpartition(begin)[2]
        return since.partition(end)[0][:KEPT_OUTPUT_BYTES].decode("utf-8", "replace")

    def _write_mark(self) -> bytes | None:
        """Have the process print a unique marker, and return the marker; None if it couldn't be printed.

        Replies use another pipe, so only a marker shows which output belongs to which command.
        """
        mark = f"[{self._nonce} {self._command_number}]"
        reply = self.ask({"do": "mark", "text": mark}, MARK_SECONDS)
        return mark.encode() if reply["kind"] == "value" else None

    def close(self) -> int:
        """End the process and every process it started; return its exit code."""
        if self._exit_code is None:
            self._end_tree()
            self._exit_code = self._wait()
            self._commands.put(None)
            for thread in self._threads:
                thread.join(timeout=1)
            # A thread that still waits holds its pipe open for a process that escaped: closing would block.
            if not any(thread.is_alive() for thread in self._threads):
                for pipe in (self._process.stdin, self._process.stdout, self._process.stderr):
                    close_quietly(pipe)
        return self._exit_code

    def _wait(self) -> int:
        try:
            return self._process.wait(timeout=FAREWELL_SECONDS)
        except subprocess.TimeoutExpired:  # stuck inside the system: it is killed as soon as it comes back
            return KILLED

    def _send(self, command: dict[str, Any]) -> None:
        self._commands.put(json.dumps(command).encode() + b"\n")

    def _send_at_once(self, command: dict[str, Any]) -> None:
        """Send a command to a waiting process. A line too short to block bypasses the writer thread."""
        line = json.dumps(command).encode() + b"\n"
        if len(line) > SHORT_BYTES or self._process.stdin is None:
            self._commands.put(line)
            return
        try:
            os.write(self._process.stdin.fileno(), line)
        except (OSError, ValueError):  # the process has gone; waiting for the reply tells how
            return

    def _await_reply(self, number: int, watch: Stopwatch, too_late: str) -> dict[str, Any]:
        """Wait for the reply to this command. Between short waits, count the time and look at the process.

        Near the time limit, request a stack dump, so that the report can say where the answer was. If the
        process has ended, wait once more: its last reply may still be in the pipe.
        """
        dump_requested = False
        has_gone = False
        while True:
            try:
                reply = self._replies.get(timeout=1.0 if has_gone else watch.next_look(WATCHDOG_SHARE))
            except queue.Empty:
                if has_gone:
                    raise Stopped(self._why_it_ended()) from None
                has_gone = has_ended(self._process)
                if has_gone:
                    self._end_tree()  # else a fork of the answer could keep the pipe open
                    continue
                watch.count(waited=True)
                if watch.left <= 0 or watch.starved:
                    raise self._end_late_process(watch, too_late, dump_requested=dump_requested) from None
                if not dump_requested and watch.counted >= WATCHDOG_SHARE * watch.seconds:
                    dump_requested = self._request_dump()
                continue

            watch.count(waited=False)
            if reply is None:
                raise self._end_of_pipe(too_late, dump_requested=dump_requested)
            if reply["number"] == number:
                return reply

    def _end_late_process(self, watch: Stopwatch, too_late: str, *, dump_requested: bool) -> Stopped:
        """End a process whose time is over, once it has said where it is. Return the error to raise."""
        if TELL_WHERE is not None and (dump_requested or self._request_dump()):
            self._dump_ended.wait(FAREWELL_SECONDS)
        self.close()
        if watch.left > 0:
            return Starved("The machine was too busy to run your code.", self._frames)
        return NoAnswer(too_late, self._frames)

    def _end_of_pipe(self, too_late: str, *, dump_requested: bool) -> Stopped:
        """Close a process whose replies have ended. Return the error to raise."""
        self._replies.put(None)  # so that the next caller finds the end too
        why = self._why_it_ended()
        if dump_requested and self._exit_code == -signal.SIGSEGV:
            # The dump reads frames while they change, which can crash Python. The answer was only slow.
            return NoAnswer(too_late, self._frames)
        return Stopped(why)

    def _request_dump(self) -> bool:
        """Signal the process to dump its stack, which works in an endless loop too. False if it's starting."""
        if (
            TELL_WHERE is not None and self._command_number
        ):  # the signal would end a Python that isn't ready yet
            with suppress(OSError):
                self._process.send_signal(TELL_WHERE)
        return self._command_number > 0

    def _why_it_ended(self) -> str:
        code = self.close()
        if self._flooded.is_set():
            return f"Your code printed more than {FLOOD_MEGABYTES} MB in one call and was stopped."
        if self._spoiled.is_set():
            return "Your code wrote into the grader's own pipe and was stopped."
        if code == CANNOT_REPLY:
            return "Your code cut the pipe to the grader, or broke a part of Python that the grader needs."
        if code == KILLED:
            return "Your code cut the pipe to the grader, or the system killed it."
        if code < 0:
            return f"Your code crashed Python ({signal_name(-code)})."
        return f"Your code ended the Python process itself (exit code {code})."

    def _write_commands(self, pipe: IO[bytes]) -> None:
        """Write queued commands to the pipe. This has its own thread, so a full pipe can't block the grader."""
        try:
            while command := self._commands.get():
                pipe.write(command)
                pipe.flush()
        except (OSError, ValueError):  # the process has gone; waiting for the reply tells how
            return

    def _read_replies(self, pipe: IO[bytes]) -> None:
        """Queue the process's replies until the pipe closes. Kill the process if a reply is malformed."""
        try:
            self._read_lines(pipe)
        except Exception:
            self._spoiled.set()
            self._end_tree()
        finally:
            self._replies.put(None)
            self._dump_ended.set()

    def _read_lines(self, pipe: IO[bytes]) -> None:
        """Sort the pipe's lines into replies and the frames of a stack dump. All but replies count as junk."""
        junk_bytes = 0
        mark = self._nonce.encode() + b" "
        while line := pipe.readline(LARGEST_REPLY_BYTES):
            if line.startswith(mark):
                self._replies.put(read_reply(line[len(mark) :]))
                continue
            frame = FRAME.match(line)
            if frame and len(self._frames) < MOST_FRAMES:
                self._frames.append(Frame(frame[1].decode(), int(frame[2]), frame[3].decode()))
            if line.rstrip().endswith(OUTERMOST):
                self._dump_ended.set()
            junk_bytes += len(line)
            if junk_bytes > JUNK_BYTES:
                self._stop_flood()

    def _read_output(self, pipe: IO[bytes]) -> None:
        while chunk := os.read(pipe.fileno(), CHUNK_BYTES):
            if self._flooded.is_set():
                continue  # keep draining the pipe, so that no writer blocks
            with self._output_changed:
                self._output += chunk
                if len(self._output) > self._limits.output_kilobytes * 1_000:
                    self._cut_output()
                self._output_changed.notify_all()
            self._printed_bytes += len(chunk)
            if self._printed_bytes > FLOOD_MEGABYTES * 1_000_000:
                self._stop_flood()

    def _cut_output(self) -> None:
        """Keep only what `printed` can still ask for: the start of the output after the last two marks."""
        mark = f"[{self._nonce} ".encode()
        room = KEPT_OUTPUT_BYTES + LONGEST_MARK_BYTES
        kept = bytearray()
        for part in self._output.split(mark)[-2:]:
            is_short = len(part) <= room + LONGEST_MARK_BYTES
            # The end of each part stays too: the next mark may have arrived only in part.
            kept += mark + (part if is_short else part[:room] + part[-LONGEST_MARK_BYTES:])
        self._output = kept

    def _stop_flood(self) -> None:
        if not self._flooded.is_set():
            self._flooded.set()
            self._end_tree()

    def _end_tree(self) -> None:
        """Kill the process and all processes that it started. This is safe to call after they have exited."""
        alive = self._process.returncode is None  # else its pid may belong to another process by now
        if alive and sys.platform != "win32":
            signal_group(self._process, signal.SIGSTOP)  # stopped processes can't start new ones
        end_process_tree(self._mark, self._process.pid if alive else None)
        if alive and sys.platform == "win32":
            taskkill = ["taskkill", "/PID", str(self._process.pid), "/T", "/F"]
            subprocess.run(taskkill, check=False, capture_output=True)  # noqa: S603  ships with Windows
            self._process.kill()  # in case taskkill was refused
        elif alive:
            signal_group(self._process, signal.SIGKILL)
