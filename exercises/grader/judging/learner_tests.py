"""Grades exercises in which the learner writes the tests, by running each test on correct and on flawed queues.

A test is sound, and counts, only if it passes on every correct queue. A flaw is caught if a sound test fails on
it, and fails again on a rerun. A failure that depends on chance or on other tests proves nothing.

A check creates `Trials`, and calls one of its `demands_` methods; see break_the_queue's checks.py. Those return
if all is well, and otherwise end the check with the most helpful explanation. `learner_test_runs.py` runs the
tests.
"""

from collections.abc import Container, Iterator, Sequence
from typing import NoReturn

from exercises.grader.judging.case import Case
from exercises.grader.judging.endings import Hole, Stop, Undecided
from exercises.grader.judging.learner_test_runs import End, LearnersTests, Outcome
from exercises.grader.judging.queues_under_test import Flaw, Maker, Subjects
from exercises.grader.process.remote_objects import RemoteCallRecord
from exercises.grader.wire import Record

MAX_SHOWN_CALLS = 30
MAX_ARGUMENT_CHARS = 40  # in a trace
# The two labels for a flaw that isn't caught.
NOT_MET = "not met"  # no test makes a call at which the flaw shows
NOT_NOTICED = "not noticed"  # some test does, and passes all the same


class Trials:
    """Judges a learner's tests for one check.

    `subjects` has the exercise's correct and flawed queues.
    """

    def __init__(self, case: Case, subjects: Subjects) -> None:
        self._case = case
        self._subjects = subjects
        self._tests = LearnersTests(case, subjects)

    def demands_a_sound_test(self) -> None:
        """Require at least one test that calls the queue and passes on every correct queue."""
        if self._does_any_test_call_queue():
            return
        self._require_no_stub()
        self.demands_passing(*self._subjects.rights)  # it fails, and says why

    def demands_passing(self, *rights: str) -> None:
        """Require that every test that the learner has written passes on the correct queues of these names."""
        not_passed = self._list_runs_by_ending({End.FAILED, End.STOPPED}, queues=rights)
        if not_passed:
            self._report_wrongly_failing_test(not_passed)

        are_all_stubs = len(self._list_runs_by_ending({End.HOLE})) == len(self._tests.run_on_correct_queues())
        if are_all_stubs:
            self._require_no_stub()
        if not self._does_any_test_call_queue():
            if stopped := self._list_runs_by_ending({End.STOPPED}):  # on another correct queue
                self._report_wrongly_failing_test(stopped)
            got = f"{', '.join(self._tests.list_reliably_passing_tests())}: no call"
            self._case.broken("a test that calls a method of the queue", got, "asks nothing")
        self.demand_tried()

    def demands_caught(self, flaw: Flaw, task: int) -> None:
        """Require a test that passes on the correct queues and fails on the queue with this flaw."""
        if self.catches(flaw):
            return
        make = self._subjects.flawed(flaw)
        self._require_no_stub(task)
        differences = {
            test: self._tests.find_calls_until_difference(test, make)
            for test in self._tests.list_reliably_passing_tests()
        }
        # A test that wasn't tried, or was stopped, might have caught this flaw.
        self.demand_tried()
        if stopped := self._list_runs_by_ending({End.STOPPED}):
            raise _build_stop_error(stopped[0])

        expected = "a test that fails on this queue"
        for test, calls in differences.items():
            if calls:
                self._case.line = self._tests.get_definition_line(test)
                self._case.retell(_build_test_trace(test, calls))
                got = f"a different result than the correct queue gives, but {test} passes anyway"
                self._case.broken(expected, got, NOT_NOTICED)
        self._case.retell(tuple(self._describe_which_tests_count()))
        self._case.line = None
        got = "for every call in your tests, this queue gives the same result as the correct queue"
        self._case.broken(expected, got, NOT_MET)

    def demand_tried(self) -> None:
        """End the check as undecided if there wasn't enough time to run every test."""
        tried = len(self._tests.run_on_correct_queues())
        written = len(self._tests.first_lines)
        if tried < written:
            raise Undecided(
                f"Only {tried} of your {written} tests were run, because they had already used half of the "
                "time limit."
            )

    def catches(self, flaw: Flaw) -> bool:
        """Return whether some test passes on the correct queues and reliably fails with this flaw."""
        make = self._subjects.flawed(flaw)
        return any(self._tests.confirm_failure(test, make) for test in self.catching(make))

    def catching(self, make: Maker) -> Iterator[str]:
        """Yield the names of the tests that pass on the correct queues but fail on the queue from `make`."""
        return self._tests.find_failing_tests(make)

    def end(self, name: str, make: Maker) -> End:
        """Run the named test on the queue from `make`, and return how it ended."""
        return self._tests.run(name, make).end

    def _does_any_test_call_queue(self) -> bool:
        return any(self._tests.calls_the_queue(test) for test in self._tests.list_reliably_passing_tests())

    def _list_runs_by_ending(self, ends: Container[End], queues: Container[str] | None = None) -> list[Outcome]:
        """Return the test runs on correct queues whose ending is in `ends`.

        If `queues` is given, only runs on those queues are returned.
        """
        found = []
        for outcomes in self._tests.run_on_correct_queues().values():
            for queue, outcome in outcomes.items():
                if outcome.end in ends and (queues is None or queue in queues):
                    found.append(outcome)
        return found

    def _require_no_stub(self, task: int | None = None) -> None:
        """End the check as not attempted if the file has no test, or if a test is still a stub.

        If `task` is given, only that task's stubs count.
        """
        for stub in self._list_runs_by_ending({End.HOLE}):
            if (
                task is None or f"task {task}:" in stub.message
            ):  # as in "Not implemented yet: break_the_queue, task 2: ..."
                raise Hole(stub.message, stub.line)
        if not self._tests.run_on_correct_queues():
            raise Hole("There's no test in the file yet. A test is a function whose name starts with test_.")

    def _report_wrongly_failing_test(self, not_passed: Sequence[Outcome]) -> NoReturn:
        """End the check by reporting a test that doesn't pass on a correct queue.

        That is the first test that failed, or else the first that was stopped.
        """
        shown = next((outcome for outcome in not_passed if outcome.end is End.FAILED), not_passed[0])
        self._case.line = shown.line
        self._case.retell(_build_test_trace(shown.test, shown.queue.asked))
        if shown.end is End.STOPPED:
            raise _build_stop_error(shown)
        self._case.here = len(self._case.trace) - 1  # the test has raised at its line, and not returned
        others = sorted({outcome.test for outcome in not_passed} - {shown.test})
        also = f"; so does {', '.join(others)}" if others else ""
        expected = f"{shown.test} passes, because this queue follows every rule"
        self._case.broken(expected, shown.message + also, shown.how)

    def _describe_which_tests_count(self) -> Iterator[str]:
        """Yield trace lines that say why some tests are ignored, and how many tests remain.

        They are shown if no test makes a call that the flawed queue answers wrongly.
        """
        sound = self._tests.list_reliably_passing_tests()
        for test, outcomes in self._tests.run_on_correct_queues().items():
            is_stub = all(outcome.end is End.HOLE for outcome in outcomes.values())
            if self._tests.is_flaky(test):
                yield f"{test} -> passes once and fails the next time, so it doesn't count"
            elif test not in sound and not is_stub:
                yield f"{test} -> fails on a correct queue, so it doesn't count"
        if len(sound) == 1:
            yield "1 test that counts -> passes"
        else:
            yield f"{len(sound)} tests that count -> all pass"


def _build_stop_error(outcome: Outcome) -> Stop:
    return Stop(f"{outcome.test}, on the correct queue: {outcome.message}", outcome.line)


def _build_test_trace(test: str, calls: Sequence[RemoteCallRecord]) -> tuple[str, ...]:
    """Return a trace with a test's name and its last calls to the queue."""
    trace = [f"{test}:"]
    if len(calls) > MAX_SHOWN_CALLS:
        trace.append(f"({len(calls) - MAX_SHOWN_CALLS} earlier calls)")
    trace += [_format_call(call) for call in calls[-MAX_SHOWN_CALLS:]]
    return tuple(trace)


def _format_call(call: RemoteCallRecord) -> str:
    """Format a call to the queue as a trace line with its time, method, arguments and result.

    >>> _format_call(RemoteCallRecord(1_500, "submit", ("mail",), "J1"))
    "      1.5 s  submit('mail') -> 'J1'"
    """
    arguments = ", ".join(repr(argument)[:MAX_ARGUMENT_CHARS] for argument in call.args)
    result = f"raises {call.error}" if call.error else _format_value(call.value)
    return f"{call.at / 1_000:>9,} s  {call.method}({arguments}) -> {result}"


def _format_value(value: object) -> str:
    if isinstance(value, Record):
        return ", ".join(f"{name} {_format_value(part)}" for name, part in value.fields.items())
    if isinstance(value, list):
        return f"[{'; '.join(map(_format_value, value))}]"
    return repr(value)
