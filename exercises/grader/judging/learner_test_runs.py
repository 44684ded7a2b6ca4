"""Runs the tests that a learner has written, on one queue at a time, and caches the results.

The tests run in the answer's process, but their queues run here, so `RemoteObjects` can record each call.
Replaying those calls on a flawed queue shows whether a test reaches the flaw, without running the test again.

A test is *sound*, and counts, only if it passes on every correct queue, each time. `learner_tests.py` turns
these findings into verdicts.

    case      the running check. It has the learner's source and the time left, and calls the answer's process.
    subjects  the exercise's queues. `rights` has the correct ones by name, the main one first.
    flaw      a deliberate bug in a copy of the main queue, which a good test should catch
    make      a `Maker`: the function that creates one of those queues. A test gets it as `make_queue`.
    Asked     one recorded call of a test to its queue
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import lru_cache

from exercises.grader.judging.case import Case
from exercises.grader.judging.endings import Stop, Stub, Undecided
from exercises.grader.judging.queues_under_test import Maker, Subjects
from exercises.grader.judging.records import SourceLine
from exercises.grader.judging.replies import find_check_ending_error, source_line
from exercises.grader.process.answer_process import Stopped
from exercises.grader.process.remote_objects import RemoteCallRecord, RemoteObjects
from exercises.grader.wire import NEVER_RUN, Opaque, unpack
from exercises.syntax import FUNCTIONS, parse

MAX_TESTS = 60
# What a test returns if it's a generator or a coroutine, whose body a plain call never runs.
NOTHING_RAN = tuple(map(Opaque, NEVER_RUN.values()))


class End(Enum):
    """How a test ended on one queue."""

    PASSED = auto()
    FAILED = auto()
    STOPPED = auto()  # it broke a limit, such as on time or memory, or asked Python to exit
    HOLE = auto()  # it's still a stub, which raises NotImplementedError


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of one run of a test on one queue."""

    test: str
    end: End
    queue: RemoteObjects  # it has recorded the test's calls
    message: str = ""  # why it didn't pass
    line: SourceLine | None = None
    how: str = ""  # a short label for a failure, such as "fails with AssertionError"


@dataclass(slots=True)
class _Findings:
    """The results of the learner's tests so far, which all checks of one answer share."""

    reserved_seconds: float  # for the flawed queues: with less time left, no further test is tried
    on_correct_queues: dict[str, dict[str, Outcome]] = field(default_factory=dict)  # by test, then by queue
    repeatable: set[str] = field(default_factory=set)  # the tests whose reruns gave the same results
    flaky: set[str] = field(default_factory=set)  # those whose reruns didn't


class LearnersTests:
    """The tests in the learner's file.

    Each test is run on the correct queues when its result is first needed.
    """

    def __init__(self, case: Case, subjects: Subjects) -> None:
        self._case = case
        self._subjects = subjects
        self._main_queue = next(iter(subjects.rights))  # the correct queue that the flaws are edits to
        # `case.memory` lasts for all checks of an answer, so only the first check's findings are stored.
        new_findings = _Findings(reserved_seconds=case.seconds_left() / 2)
        self._findings: _Findings = case.memory.setdefault("tests", new_findings)
        self.first_lines = _find_test_line_numbers(case.source)

    def run_on_correct_queues(self) -> dict[str, dict[str, Outcome]]:
        """Return each test's outcome on each correct queue, running the tests that haven't run yet.

        Tests for which no time was left are missing.
        """
        known = self._findings.on_correct_queues
        for test in self.first_lines:
            if test in known:
                continue
            if self._case.seconds_left() < self._findings.reserved_seconds:
                break
            outcomes = {}
            for queue_name, make in self._subjects.rights.items():
                outcomes[queue_name] = self.run(test, make)
                if outcomes[queue_name].end in {End.STOPPED, End.HOLE}:
                    break
            known[test] = outcomes  # stored last, so that an exception in `run` leaves no partial entry
        return known

    def list_reliably_passing_tests(self) -> list[str]:
        """Return the names of the tests that pass on every correct queue and aren't flaky."""
        sound = []
        for test, outcomes in self.run_on_correct_queues().items():
            if all(outcome.end is End.PASSED for outcome in outcomes.values()) and not self.is_flaky(test):
                sound.append(test)
        return sound

    def is_flaky(self, test: str) -> bool:
        """Return whether a rerun of this test has given another result."""
        return test in self._findings.flaky

    def calls_the_queue(self, test: str) -> bool:
        """Return whether the named test made any call to its queue.

        The test must be one that passes on the correct queues.
        """
        return bool(self._get_recorded_queue(test).asked)

    def find_calls_until_difference(self, test: str, make: Maker) -> tuple[RemoteCallRecord, ...] | None:
        """Return a test's recorded calls, up to the first that the queue from `make` answers wrongly.

        Return None if every result is correct. The test must be one that passes on the correct queues.
        """
        if self._case.seconds_left() <= 0:
            raise Undecided(f"The time limit was reached before {test} could run on this queue.")
        return self._get_recorded_queue(test).replay_until_difference(make)

    def _get_recorded_queue(self, test: str) -> RemoteObjects:
        return self._findings.on_correct_queues[test][self._main_queue].queue

    def find_failing_tests(self, make: Maker) -> Iterator[str]:
        """Yield the names of the tests that pass on the correct queues but fail on the one from `make`.

        A test is run only if one of its recorded calls gives a different result on that queue.
        """
        for test in self.list_reliably_passing_tests():
            if self.find_calls_until_difference(test, make) and self.run(test, make).end is not End.PASSED:
                yield test

    def confirm_failure(self, test: str, make: Maker) -> bool:
        """Rerun a test, and return whether it again passes on the correct queue and fails on this queue.

        If it doesn't, the test is recorded as flaky.

        A test that has proved repeatable once isn't rerun for later flaws.
        """
        if test in self._findings.repeatable:
            return True
        passes_again = self.run(test, self._subjects.rights[self._main_queue]).end is End.PASSED
        if passes_again and self.run(test, make).end is not End.PASSED:
            self._findings.repeatable.add(test)
            return True
        self._findings.flaky.add(test)
        return False

    def run(self, test: str, make: Maker) -> Outcome:
        """Run one test on one queue, in a freshly loaded copy of the learner's module."""
        self._case.begin_again()  # it executes the learner's file afresh
        queue = RemoteObjects(make, self._subjects.methods)
        try:
            reply = self._case.call_with_objects(test, "make_queue", queue.serve)
        except Stopped as stopped:
            return Outcome(test, End.STOPPED, queue, stopped.reason, self.get_definition_line(test))

        line = self._case.line
        problem = find_check_ending_error(reply, line)
        if isinstance(problem, Stop):
            self._case.begin_again(new_process=True)
            return Outcome(test, End.STOPPED, queue, problem.reason, line)
        if isinstance(problem, Stub):
            return Outcome(test, End.HOLE, queue, problem.reason, line)
        if problem is not None:  # such as an answer that opens the exercise's own files: that ends the check
            raise problem

        # The reply is a dict: of the kind "raised" with an "error" and a "message", or else with a "value".
        if reply["kind"] == "raised":
            message = f"{test} fails with {reply['error']}: {reply['message']}".rstrip(": ")
            return Outcome(test, End.FAILED, queue, message, line, how=f"fails with {reply['error']}")
        if (returned := unpack(reply["value"])) in NOTHING_RAN:
            message = f"{test} returns {returned}, so its code never ran"
            return Outcome(test, End.FAILED, queue, message, line, how="never runs")
        return Outcome(test, End.PASSED, queue)

    def get_definition_line(self, test: str) -> SourceLine | None:
        """Return the test's `def` line, which a report shows for the test as a whole."""
        return source_line((self.first_lines[test], test), self._case.source)


@lru_cache(maxsize=8)
def _find_test_line_numbers(source: tuple[str, ...]) -> dict[str, int]:
    """Return the number of the first line of each test at a file's top level, by the test's name."""
    functions = [node for node in parse("\n".join(source)).body if isinstance(node, FUNCTIONS)]
    tests = {function.name: function.lineno for function in functions if function.name.startswith("test")}
    return dict(list(tests.items())[:MAX_TESTS])
