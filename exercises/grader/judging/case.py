"""`Case`, through which a check calls the learner's answer, and the exceptions that end a check early.

The answer runs in another process. `Case` sends it commands, and process/loaded_answer.py carries them out.
Both commands and replies are dicts. The `kind` of a call's reply says which other keys it has:

    "value"    `value`, packed as wire.py describes
    "raised"   `error`, `message`, and `ancestors`: the names of the error's class and its base classes
    "missing"  `name`, which the answer lacks, and `present`, the names that it has

runner.py creates one `Case` for each check, and turns `Broken`, `Hole`, `Stop` and `Undecided` into verdicts.
"""

import logging
import math
import random
import re
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any, NoReturn, Protocol

from exercises.grader.judging.records import How, SourceLine
from exercises.grader.judging.syntax import lines_of, shown_line, statement_text
from exercises.grader.process.answer_process import Serve
from exercises.grader.wire import Handle, Record, pack, unpack

LOG = logging.getLogger(__name__)
NO_REPLY = "no answer"
# Part of the message of a `WaitsForEver` error, which the answer's process raises in place of a hang.
TAKEN = re.compile(r"taken in line (\d{1,7}) was never given back")
# Errors that no answer raises on purpose, so they count as a crash. An error like KeyError can be meant as a
# refusal, so it counts as a crash only in a call that should have worked.
SLIPS = {"AttributeError", "ImportError", "NameError", "RecursionError", "TypeError"}
SLIPS_WHERE_ALL_IS_WELL = SLIPS | {"ArithmeticError", "LookupError"}
WITHOUT_ERROR = {
    How.ACCEPTED: "accepted",
    How.SILENT: "no error, and nothing changed",
    How.CHANGED: "no error, and the job changed",
    How.NO_ERROR: "no error",
}


class Broken(Exception):  # noqa: N818  a verdict, not a fault
    """Ends a check as failed: the answer did something other than the check expected.

    `gave_none` is True if the answer's last call returned None, which suggests a forgotten `return`.
    """

    def __init__(
        self, expected: str, got: str, line: SourceLine | None, how: str, *, gave_none: bool = False
    ) -> None:
        super().__init__(f"expected {expected}, got {got}")
        self.expected = expected
        self.got = got
        self.line = line
        self.how = how
        self.gave_none = gave_none


class Hole(Exception):  # noqa: N818  a verdict, not a fault
    """Ends a check as not attempted, usually because it reached a part of the answer that isn't written yet."""

    def __init__(self, reason: str, line: SourceLine | None = None) -> None:
        super().__init__(reason)
        self.reason = reason
        self.line = line


class Stop(Exception):  # noqa: N818  a verdict, not a fault
    """The answer ran out of memory or ended the program."""

    def __init__(self, reason: str, line: SourceLine | None) -> None:
        super().__init__(reason)
        self.reason = reason
        self.line = line


class Undecided(Exception):  # noqa: N818  a verdict, not a fault
    """Ends a check as inconclusive: it hit a limit before it could pass or fail the answer."""

    def __init__(self, reason: str, line: SourceLine | None = None) -> None:
        super().__init__(reason)
        self.reason = reason
        self.line = line


class Asks(Protocol):
    """A function that sends a command to the answer's process and returns the reply."""

    def __call__(self, command: dict[str, Any], serve: Serve | None = None, /) -> dict[str, Any]:
        """Send the command and return the reply. `serve` handles the answer's calls to the grader meanwhile."""


def _named(what: str, value: object) -> str:
    return f"{what} {value!r}"


class Case:
    """A check's interface to the learner's answer: makes calls in its process, and records them as a trace.

    Each step is added to the trace before the call is made, so a call that hangs is the last step shown.
    """

    def __init__(self, ask: Asks, source: str, replay: str | None = None, seed: int = 0) -> None:
        self._ask = ask
        self.source = lines_of(source)
        self._trace: list[str] = []
        self.here: int | None = None  # which step of the trace is the broken one; None for the last
        self.line: SourceLine | None = None
        self._gave_none = False  # see `Broken`
        self.stray_threads = False
        self.replay = replay  # the id of the one thread schedule to replay; None to search for one
        self.schedule = ""  # the id of the schedule that was reported
        self.note = ""  # what was searched, and how far
        self.hidden = ""  # for a hidden check, the only description that a report may show
        self.shows_hidden = False  # whether the trace is free of hidden inputs, and so can be shown
        self.hidden_how = "hidden"  # a hidden check's failure label; a check can add what gives no input away
        self._seed = seed
        # The runner replaces these four with its own; see `_run_check` in runner.py.
        self.begin_again: Callable[..., None] = _nowhere  # executes the answer's file afresh
        self.seconds_left: Callable[[], float] = lambda: math.inf  # for all checks together
        self.begin_output: Callable[[], None] = lambda: None  # only what is printed from now on is shown
        self.memory: dict[str, Any] = {}  # what earlier checks of this answer found out

    @property
    def trace(self) -> tuple[str, ...]:
        """The steps so far, one line of text each."""
        return tuple(self._trace)

    def make(self, name: str, *args: Any, library: bool = False, called: str = "") -> Handle:
        """Instantiate the answer's class `name`, or the kit's if `library`, and return a handle to the object.

        The object stays in the answer's process. A second object of one class needs its own handle name,
        `called`.
        """
        handle = Handle(called or name)
        command = {"do": "make", "name": name, "handle": handle.name, "from_library": library}
        packed = [pack(arg) for arg in args]
        if library and (reply := self._ask({**command, "args": packed}))["kind"] != "value":
            raise RuntimeError(f"the kit's own {name} cannot be made: {reply.get('message')}")
        if not library:
            steps = len(self._trace)
            if steps:  # in the middle of a script it's a step of its own, if it goes wrong
                self._trace.append(f"{name} is created -> {NO_REPLY}")
            self._outcome_of({**command, "args": packed}, expected=f"{name} can be created")
            del self._trace[steps:]
        return handle

    def call(
        self,
        words: str,
        target: Handle,
        method: str,
        *args: Any,
        expected: str = "an answer",
        tell: Callable[[Any], str] = str,
        **options: Any,
    ) -> Any:
        """Call a method in the answer's process, record the call in the trace, and return its result.

        Args:
            words: The description of the step, for the trace.
            target: The object to call.
            method: The method's name.
            *args: Plain values, or handles.
            expected: A description of what should happen; shown if the call raises.
            tell: Formats the returned value for the trace.
            **options: Keyword arguments of the call.

        Raises:
            Broken: The call raised.
            Hole: The method is not written yet.
        """
        command = self._step(words, target, method, args, options)
        self._gave_none = False
        value = self._outcome_of(command, expected=expected)
        self._gave_none = value is None
        self._end_step(tell(value))
        return value

    def refuses(
        self,
        words: str,
        target: Handle,
        method: str,
        *args: Any,
        error: str | tuple[str, ...],
        effect: Callable[[], How],
    ) -> None:
        """Call a method that must raise a given error, and fail the check if it doesn't.

        Args:
            words: The description of the step, for the trace.
            target: The object to call.
            method: The method's name.
            *args: Plain values, or handles.
            error: The name of the expected error, or several accepted names. Reports show the first.
            effect: Called if nothing was raised, to find out what the call did instead.

        Raises:
            Broken: Nothing was raised, or another error.
        """
        self._gave_none = False
        reply = self._ask(self._step(words, target, method, args, {}))
        self._note(reply)
        agreed = (error,) if isinstance(error, str) else error
        expected = f"refused with {agreed[0]}"
        if reply["kind"] == "raised" and not set(agreed).isdisjoint(reply["ancestors"]):
            self._end_step(f"refused: {reply['message'] or reply['error']}")
            return
        if reply["kind"] == "value":
            self._end_step(WITHOUT_ERROR[How.NO_ERROR])  # written first, because `effect` can hang
            how = effect()
            self._trace[-1] = self._trace[-1].removesuffix(WITHOUT_ERROR[How.NO_ERROR]) + WITHOUT_ERROR[how]
            returned = "" if reply["value"] is None else f" (it returned {unpack(reply['value'])!r})"
            self.broken(expected, WITHOUT_ERROR[how] + returned, how)
        self._raise_for(reply, expected, How.OTHER_ERROR)

    def call_with_objects(self, function: str, name: str, serve: Serve) -> dict[str, Any]:
        """Call a function of the answer with a factory for objects in the grader. Return the raw reply.

        Args:
            function: The function's name.
            name: The factory's name, such as "make_queue". See `remote_objects`.
            serve: Executes the answer's calls to the factory and its objects.
        """
        command = {"do": "make", "name": function, "handle": function, "from_library": False}
        reply = self._ask({**command, "args": [{"remote": name}]}, serve)
        self._note(reply)
        return reply

    lend = call_with_objects  # its name in release 056418b

    def glance(self, target: Handle, method: str, *args: Any) -> Any:
        """Call a method without adding to the trace, to inspect a failure. Return None if the call fails."""
        reply = self._ask(_call(target, method, args, {}))
        return unpack(reply["value"]) if reply["kind"] == "value" else None

    def hide(self, family: str, what: str = "script") -> random.Random:
        """Make reports name only this family of hidden checks. Return a seeded generator for its inputs."""
        self.hidden = f"a hidden {what} of the family {family!r}"
        LOG.info("hidden family %s is drawn with seed %d", family, self._seed)
        return random.Random(f"{family} {self._seed}")  # noqa: S311  a script, no secret

    def meet(self, ask: str, *args: Any) -> dict[str, Any]:
        """Send a command to the race finder in the answer's process, and return the raw reply."""
        reply = self._ask({"do": "meet", "ask": ask, "args": args})
        self._note({**reply, "line": None})
        if (problem := problem_of(reply, None)) is not None:
            raise problem
        return reply

    def crash_test(self, words: str, patience: int, **order: Any) -> Any:
        """Crash-test a job of the answer as one step of the trace, and return the test's finding.

        Args:
            words: The description of the step, for the trace.
            patience: The time limit, as a multiple of the limit for one call.
            **order: The arguments for `exercises.harness.jobs.search`.
        """
        self.retell((f"{words} -> {NO_REPLY}",))
        command = {"do": "crash_test", "order": order, "patience": patience}
        return self._outcome_of(command, expected="a job that runs")

    def broken(self, expected: str, got: object, how: str) -> NoReturn:
        """Fail the check by raising `Broken`. `how` classifies the failure; see `How`."""
        raise Broken(expected, str(got), self.line, how, gave_none=self._gave_none)

    def same(
        self, what: str, expected: object, got: object, tell: Callable[[str, object], str] = _named
    ) -> None:
        """Fail the check unless `got` equals `expected` and has the same type, so True and 1.0 aren't 1.

        `what` names the value, and `tell` formats it for the report.
        """
        if type(expected) is not type(got) or expected != got:
            found = tell(what, got) if not isinstance(got, Record) else str(got)
            how = How.MISSING if got is None else How.WRONG
            self.broken(tell(what, expected), found, f"{how} {what}")

    def field(self, record: Any, name: str) -> Any:
        """Read one field of a record that the answer returned."""
        if not isinstance(record, Record):
            self.broken(f"a record with the field {name}", repr(record), How.NO_RECORD)
        if name not in record.fields:
            self.broken(f"a record with the field {name}", record, How.NO_RECORD)
        return record.fields[name]

    def retell(self, trace: tuple[str, ...]) -> None:
        """Replace the whole trace. A check that runs several scripts uses this to show only one of them."""
        self._trace = list(trace)
        self.here = None

    def replace_last(self, words: str) -> None:
        """Rewrite the last step of the trace: some steps are known in full only afterwards."""
        self._trace[-1] = words

    def _step(
        self, words: str, target: Handle, method: str, args: tuple[Any, ...], options: dict[str, Any]
    ) -> dict[str, Any]:
        self._trace.append(f"{words} -> {NO_REPLY}")
        return _call(target, method, args, options)

    def _end_step(self, outcome: str) -> None:
        self._trace[-1] = self._trace[-1].removesuffix(NO_REPLY) + outcome

    def _outcome_of(self, command: dict[str, Any], expected: str) -> Any:
        """Send a command and return its value. If the answer raises, end the check."""
        reply = self._ask(command)
        self._note(reply)
        if reply["kind"] == "value":
            return unpack(reply["value"])
        return self._raise_for(reply, expected, How.RAISED)

    def _note(self, reply: dict[str, Any]) -> None:
        """Keep a reply's source line for the report, and note whether the answer has left threads running."""
        self.line = source_line(reply.get("line"), self.source)
        self.stray_threads = self.stray_threads or reply.get("threads", 1) > 1

    def _raise_for(self, reply: dict[str, Any], expected: str, how: How) -> NoReturn:
        """Raise the exception that ends the check after a failed call. `how` classifies an ordinary error."""
        problem = problem_of(reply, self.line)
        if problem is not None:
            raise problem
        got = f"{reply['error']}: {reply['message']}".rstrip(": ")
        if self._trace:
            waits = "WaitsForEver" in reply["ancestors"]
            self._end_step(NO_REPLY if waits else f"raised {reply['error']}")
        if "WaitsForEver" in reply["ancestors"]:
            taken = TAKEN.search(reply["message"])
            if taken:
                self.line = source_line((int(taken[1]), ""), self.source)  # blame the line that took the lock
            how_long = How.OWN_LOCK if "WaitsForItself" in reply["ancestors"] else How.WAITS
            self.broken(expected, f"it waits forever: {reply['message']}", how_long)
        slips = SLIPS if how is How.OTHER_ERROR else SLIPS_WHERE_ALL_IS_WELL
        self.broken(expected, got, How.CRASHED if slips & set(reply["ancestors"]) else how)


def _nowhere(**_: bool) -> None:
    raise RuntimeError("there is no answer to begin again with")


def _call(target: Handle, method: str, args: tuple[Any, ...], options: dict[str, Any]) -> dict[str, Any]:
    packed = [pack(arg) for arg in args]
    return {"do": "call", "handle": target.name, "method": method, "args": packed, "options": options}


def source_line(place: Any, lines: Sequence[str]) -> SourceLine | None:
    """Return the learner's source line for a location in a reply; None if there is no such line.

    `place` is the line's number, its function's name, and then any `before` lines for `shown_line`.
    """
    if not place or not 1 <= place[0] <= len(lines):
        return None
    number, function, *before = place
    return _own_line(tuple(lines), number, function, tuple(before))


@lru_cache(maxsize=1_000)
def _own_line(lines: tuple[str, ...], number: int, function: str, before: tuple[int, ...]) -> SourceLine:
    """Build the `SourceLine` to show for a location. Cached: most calls return from the same few lines."""
    number = shown_line(lines, number, before)
    return SourceLine(number, function, statement_text(lines, number))


def problem_of(reply: dict[str, Any], line: SourceLine | None) -> Hole | Stop | None:
    """Return the `Hole` or `Stop` that a reply calls for; None for a value or an ordinary error."""
    if reply.get("peeked"):
        return Hole("The answer opens the exercise's own files, or uses the kit's queue. Write your own.", line)
    if reply["kind"] == "missing":
        return Hole(_missing_words(reply["name"], reply["present"]))
    ancestors = reply.get("ancestors", [])
    if "NotImplementedError" in ancestors:
        return Hole(f"Still to write: {reply['message'] or 'a part that raises NotImplementedError'}", line)
    if "MemoryError" in ancestors:
        return Stop("Your code used more memory than it may and was stopped.", line)
    if "SystemExit" in ancestors:
        return Stop("Your code asked Python to exit, with sys.exit or the like.", line)
    return None


def _missing_words(name: str, present: list[str]) -> str:
    there = f" There is {', '.join(present[:6])}." if present else ""
    return f"There is no {name} in the file yet.{there}"
