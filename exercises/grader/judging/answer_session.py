"""Keeps an answer loaded in a process while its checks run, and enforces its time limits.

One process serves check after check, and executes the file afresh for each. If it dies, hangs or leaves threads
behind, the next check gets a new process. So one broken method costs its own checks, and not the others.

There are three time limits: one for each call, one for all checks together, and a generous one on the wall
clock. The first two leave out waits for a processor; see process/stopwatch.py. `check_loop.py` is the caller.
"""

import math
import re
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import PurePath
from typing import Any

from exercises.grader import IN_BROWSER
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.endings import Hole, Stop, Undecided
from exercises.grader.judging.missing_imports import describe_missing_import
from exercises.grader.judging.records import UNREADABLE, How, SourceLine, Verdict
from exercises.grader.judging.replies import Reply, find_check_ending_error, source_line
from exercises.grader.process.answer_process import NoAnswer, OutOfMemory, Serve, Starved, Stopped
from exercises.grader.process.browser_answer import CALL_SLOWDOWN, PAGE, start_answer
from exercises.grader.process.stopwatch import WALL_LIMIT_FACTOR
from exercises.grader.process.watchdog import awake_seconds
from exercises.grader.process.workspace import Host
from exercises.syntax import split_lines

# Further process starts count against the answer's time. An answer that leaves threads behind needs many.
FREE_STARTS = 30
# A start is timed on the wall clock and is mostly the kit's own imports, which can be slow on other systems.
MAX_START_SECONDS = math.inf if sys.platform == "linux" else 0.1
MIN_LIMIT_SECONDS = 0.05  # each command gets at least this long, however little of the total is left
NEEDS_A_DEFAULT = (
    "Python cannot import the file: this field needs a default, because a field above it has one. "
    "Add a default after its type, such as `= 0` or `= None`."
)
_REJECTED_FIELD = re.compile(r"non-default argument '(\w+)' follows default argument")


@dataclass(frozen=True, slots=True)
class Answer:
    """The code to be graded."""

    source: str
    path: PurePath  # shown in reports, never opened
    helpers: Mapping[str, str] = field(default_factory=dict)  # the source of the learner's own modules, by path


class Unloadable(Exception):  # noqa: N818  a verdict, not a fault
    """Raised if the answer's file can't be executed, in which case all checks get the same verdict."""

    def __init__(self, verdict: Verdict, reason: str, line: SourceLine | None = None, how: str = "") -> None:
        super().__init__(reason)
        self.verdict = verdict
        self.reason = reason
        self.line = line
        self.how = how


class OutOfTime(Exception):  # noqa: N818  a verdict, not a fault
    """The time for all checks together has run out, as opposed to one call's limit."""


class AnswerSession:
    """The connection to the process that runs one answer, for one pass through an exercise's checks.

    The time limits start to run when the session is created.
    """

    def __init__(self, exercise: Exercise, answer: Answer, host: Host, seed: int = 0) -> None:
        self.exercise = exercise
        self.answer = answer
        self.seed = seed
        self.host = host
        self._process_starts = 0
        self.has_stray_threads = False  # whether a call has left threads running in the current process
        self._is_racing = False  # whether the latest command was the race finder's

        self.used_seconds = 0.0
        net = (
            WALL_LIMIT_FACTOR * CALL_SLOWDOWN if IN_BROWSER else WALL_LIMIT_FACTOR
        )  # the checks themselves are slower there, too
        self._wall_deadline = _read_clock_seconds() + exercise.limits.total_seconds * net

        # Each load gets another seed, made of these two: a reload must not draw the same random values again.
        self._check_name = ""
        self._loads_in_check = 0
        self.load_seed = ""

    def begin_check(self, name: str) -> None:
        """Reload the answer for a new check, and discard what it has printed so far."""
        self._check_name = name
        self._loads_in_check = 0
        self._load_answer(keep_output=False)

    def reload(self, *, new_process: bool = False, seed: str = "") -> None:
        """Load the answer again in the middle of a check.

        A new process is used if `new_process` is true, or if the answer has left threads running. With an
        earlier `load_seed` as its `seed`, the answer draws the same random values as it did then.
        """
        if new_process or self.has_stray_threads:
            self.end_process()
        self._load_answer(keep_output=True, seed=seed)

    def end_process(self) -> None:
        """End the answer's process.

        The next load starts a new process.
        """
        self.host.end()
        self.has_stray_threads = False

    def ask(self, command: dict[str, Any], serve: Serve | None = None) -> Reply:
        """Send a check's command to the answer, and return the reply.

        Raises:
            Stopped: The command broke a limit, or the process ended.
            OutOfTime: The time for all checks has run out.
            Undecided: The command needs threads, and this is a browser.
        """
        self._is_racing = command["do"] == "meet"
        if self._is_racing and not can_run_race_finder():
            raise Undecided(PAGE.no_races)
        if command["do"] == "crash_test" and IN_BROWSER:
            raise Undecided(needs_the_kit("This check", "threads"))
        reply = self._ask_with_time_limit(command, serve)
        if reply["threads"] > 1:  # one thread is always the grader's own listener
            self.has_stray_threads = True
        return reply

    @property
    def is_racing_in_browser(self) -> bool:
        """Whether the current check is running a race test in a browser."""
        return IN_BROWSER and self._is_racing

    def seconds_left(self) -> float:
        """Return the seconds that are left for all remaining checks.

        The result is at most 0 once the wall-clock limit has passed.
        """
        left = self.exercise.limits.total_seconds - self.used_seconds
        return left if _read_clock_seconds() < self._wall_deadline else min(left, 0.0)

    @contextmanager
    def exclude_from_time_limit(self) -> Iterator[None]:
        """Run the `with` block without any effect on the time limits of later checks."""
        used_seconds = self.used_seconds
        call_slowdown = PAGE.call_slowdown  # in a browser, a stopped call lowers it
        yield
        self.used_seconds = used_seconds
        PAGE.call_slowdown = call_slowdown

    def begin_output(self) -> None:
        """Start a new output capture, so that `printed` leaves out earlier output."""
        if self.host.process is not None:
            self.host.process.begin_output()

    def printed(self) -> str:
        """Return what the answer has printed during this check.

        The result is empty after `end_process`.
        """
        try:
            return self.host.process.printed() if self.host.process is not None else ""
        except Stopped:
            self.end_process()
            return ""

    def find_stopped_line(self, stopped: Stopped) -> SourceLine | None:
        """Return the innermost line of the answer that was running when its process was stopped.

        Return None if the process simply ended.
        """
        escaped_path = str(self.answer.path).encode("ascii", "backslashreplace").decode()  # as in a stack dump
        for frame in stopped.frames:
            if frame.path == escaped_path:
                return source_line((frame.line, frame.function), split_lines(self.answer.source))
        return None

    def _load_answer(self, *, keep_output: bool, seed: str = "") -> None:
        """Execute the answer's file, starting a process if none is running.

        Raise `Unloadable` if that fails.
        """
        needs_process = self.host.process is None or self.host.process.ended
        if needs_process:
            self._start_process()
        self._loads_in_check += 1
        self.load_seed = seed or f"{self.seed} {self._check_name} {self._loads_in_check}"
        command = {
            "do": "load",
            "source": self.answer.source,
            "path": str(self.answer.path),
            "helpers": dict(self.answer.helpers),
            "threads": self.exercise.threads,
            "seed": self.load_seed,
        }
        try:
            if needs_process or not keep_output:
                self.begin_output()
            reply = self._ask_with_time_limit(command)
        except Stopped as stopped:
            reason = f"While the file was being imported: {stopped.reason}"
            raise Unloadable(
                Verdict.STOPPED, reason, self.find_stopped_line(stopped), get_stop_label(stopped)
            ) from None
        _raise_unless_loaded(reply, self.answer.source)

    def _start_process(self) -> None:
        self.end_process()
        before = _read_clock_seconds()
        try:
            self.host.process = start_answer(self.exercise.folder, self.exercise.limits, self.host.folder)
        except Stopped as stopped:
            reason = f"The grader could not start Python: {stopped.reason}"
            raise Unloadable(Verdict.GRADER_FAULT, reason) from None
        self._process_starts += 1
        if self._process_starts > FREE_STARTS:
            self.used_seconds += min(_read_clock_seconds() - before, MAX_START_SECONDS)

    def _ask_with_time_limit(self, command: dict[str, Any], serve: Serve | None = None) -> Reply:
        """Send a command with the time limits that apply now, and count the time that it takes."""
        process = self.host.process
        assert process is not None  # noqa: S101  for the type checker: each check begins with a load
        total_left = self.seconds_left()
        if total_left <= 0:  # a check of many quick calls ends here, too
            raise OutOfTime
        call_limit = self.exercise.limits.call_seconds * command.get("patience", 1)
        limit = max(MIN_LIMIT_SECONDS, min(call_limit, total_left))

        used_before = process.used_seconds
        try:
            return process.ask(command, limit, serve, net_seconds=self._wall_deadline - _read_clock_seconds())
        except NoAnswer:
            if total_left < call_limit:  # the call didn't get its full time, so it isn't to blame
                raise OutOfTime from None
            raise
        except Starved:
            raise OutOfTime from None
        finally:
            self.used_seconds += process.used_seconds - used_before


def can_run_race_finder() -> bool:
    """Return whether the race finder can run here."""
    return PAGE.can_race or not IN_BROWSER


def _read_clock_seconds() -> float:
    return awake_seconds() if IN_BROWSER else time.monotonic()


def get_stop_label(stop: Stop | Stopped) -> str:
    """Return the label for why the answer was stopped, such as `How.OUT_OF_MEMORY`, or "" if none applies.

    A report chooses its advice by this label.
    """
    if isinstance(stop, Stop):
        return stop.how
    if isinstance(stop, OutOfMemory):
        return How.OUT_OF_MEMORY
    return How.NO_ANSWER if isinstance(stop, NoAnswer) else ""


def needs_the_kit(what: str, feature: str) -> str:
    """Return a message that says that `what` needs `feature`, which Python in a browser lacks."""
    return (
        f"{what} needs {feature}, which Python in a browser doesn't have. To run it, install jobkit on your "
        "computer."
    )


def _raise_unless_loaded(reply: Reply, source: str) -> None:
    line = source_line(reply["line"], split_lines(source))
    caller = _describe_failed_top_level_call(reply, line, source)
    problem = find_check_ending_error(reply, line)
    if problem is not None:
        verdict = Verdict.NOT_ATTEMPTED if isinstance(problem, Hole) else Verdict.STOPPED
        raise Unloadable(verdict, problem.reason + caller, problem.line, problem.how)
    if reply["kind"] == "raised":
        if field_line := _find_field_without_default(reply, line, source):
            raise Unloadable(Verdict.FAIL, NEEDS_A_DEFAULT, field_line)
        # For a null byte, Debian 12's Python 3.11.2 raises a ValueError instead.
        is_unreadable = "SyntaxError" in reply["ancestors"] or "\0" in source
        finding = UNREADABLE if is_unreadable else "Python cannot import the file"
        reason = f"{finding}: {reply['error']}: {reply['message']}"
        if advice := describe_missing_import(reason, line, split_lines(source)):
            raise Unloadable(Verdict.FAIL, f"{reason}. {advice}", line)
        raise Unloadable(Verdict.FAIL, reason + caller, line)


def _find_field_without_default(reply: Reply, line: SourceLine | None, source: str) -> SourceLine | None:
    """Return the line of a dataclass field that Python rejected for lacking a default, or None.

    Python's own error points only to the decorator's line.
    """
    rejected = _REJECTED_FIELD.match(reply["message"])
    if rejected is None or line is None:
        return None
    lines = split_lines(source)
    for number, text in enumerate(lines[line.number :], start=line.number + 1):
        if re.match(rf"\s+{rejected[1]}\s*:", text):
            return source_line((number, line.function), lines)
    return None


def _describe_failed_top_level_call(reply: Reply, line: SourceLine | None, source: str) -> str:
    """Return a note that names the top-level line whose call failed while the answer was imported, or "".

    The line that raised the error can be correct, for example if it rejects an invalid call.
    """
    caller = source_line((reply.get("top_line", 0), ""), split_lines(source))
    if line is None or caller is None or caller.text == line.text or caller.text.startswith(("class ", "@")):
        return ""
    return (
        f" (Line {caller.number} calls this code when the file is imported: `{caller.text}`. If that line is "
        'only for trying out your code, remove it, or indent it under `if __name__ == "__main__":`.)'
    )
