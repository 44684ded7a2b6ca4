"""Grades exercises in which the learner writes the tests, by running each test on correct and on flawed queues.

A test is sound, and counts, only if it passes on every correct queue. A flaw is caught if a sound test fails on
it, and fails again on a rerun. A failure that depends on chance or on other tests proves nothing.

A check creates `Trials`, and calls one of its `demands_` methods. The tests run in the answer's process, but
their queues run here, so `RemoteObjects` can record each call. Replaying those calls on a flawed queue shows
whether a test meets the flaw, without running the test again. `right` is the name of a correct queue.
"""

import ast
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import lru_cache
from typing import Any, NoReturn

from exercises.grader.judging.case import Case, Hole, Stop, Undecided, problem_of, source_line
from exercises.grader.judging.queues_under_test import Flaw, Maker, Subjects
from exercises.grader.judging.records import SourceLine
from exercises.grader.judging.syntax import parse
from exercises.grader.process.answer_process import Stopped
from exercises.grader.process.remote_objects import Asked, RemoteObjects
from exercises.grader.wire import NEVER_RUN, Opaque, Record, unpack

SHOWN_CALLS = 30
MOST_TESTS = 60
NOT_MET = "not met"  # no test makes a call at which the flaw shows
NOT_NOTICED = "not noticed"  # some test does, and passes all the same
# What a test returns if it's a generator or a coroutine, whose body a plain call never runs.
NOTHING_RAN = tuple(map(Opaque, NEVER_RUN.values()))


class End(Enum):
    """How a test ended on one queue."""

    PASSED = auto()
    FAILED = auto()
    STOPPED = auto()
    HOLE = auto()


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of one learner's test on one queue. `how` is a short label, and `words` a full message."""

    end: End
    how: str = ""
    words: str = ""
    line: SourceLine | None = None
    remote: RemoteObjects | None = None

    @property
    def asked(self) -> tuple[Asked, ...]:
        """The calls that the test made."""
        return tuple(self.remote.asked) if self.remote else ()


@dataclass(slots=True)
class Survey:
    """The result of each learner's test on each correct queue, shared by all checks of one answer.

    More tests are run only while `kept_seconds` are left; that time is reserved for the flawed queues.
    """

    kept_seconds: float
    outcomes: dict[str, dict[str, Outcome]] = field(default_factory=dict)  # by test, then by correct queue
    steady: set[str] = field(default_factory=set)  # the tests whose reruns gave the same results
    unsteady: set[str] = field(default_factory=set)  # those whose reruns didn't; they don't count


class Trials:
    """Runs a learner's tests on the exercise's correct and flawed queues, and fails the check where needed."""

    def __init__(self, case: Case, subjects: Subjects) -> None:
        self._case = case
        self._subjects = subjects
        self._names = _tests_in(case.source)
        self._first = next(iter(subjects.rights))  # the correct queue that the flaws are edits to
        self._survey: Survey = case.memory.setdefault("survey", Survey(case.seconds_left() / 2))

    def demands_a_sound_test(self) -> None:
        """Require at least one test that calls the queue and passes on every correct queue."""
        if self._any_test_calls():
            return
        self._demand_written(None)
        self.demands_passing(*self._subjects.rights)

    def _any_test_calls(self) -> bool:
        """Return whether any test that passes on the correct queues makes a call to the queue."""
        return any(self._survey.outcomes[name][self._first].asked for name in self._sound_tests())

    def demands_passing(self, *rights: str) -> None:
        """Require that every test that the learner has written passes on the named correct queues."""
        found: list[tuple[str, Outcome]] = []
        for name, outcomes in self._outcomes().items():
            for right, outcome in outcomes.items():
                if right in rights and outcome.end in {End.FAILED, End.STOPPED}:
                    found.append((name, outcome))
        if not found:
            self._demand_written(None, unless_any=True)
            if not self._any_test_calls():
                got = f"{', '.join(self._sound_tests())}: no call"
                self._case.broken("a test that calls a method of the queue", got, "asks nothing")
            self.demand_tried()
            return

        failed = [(name, outcome) for name, outcome in found if outcome.end is End.FAILED]
        name, worst = (failed or found)[0]
        others = sorted({other for other, _ in found} - {name})
        also = f"; so does {', '.join(others)}" if others else ""
        self._tell(name, worst)
        if worst.end is End.STOPPED:
            raise Stop(f"{name}, on the correct queue: {worst.words}", worst.line)
        self._case.broken(f"{name} passes, because this queue keeps every rule", worst.words + also, worst.how)

    def demands_caught(self, flaw: Flaw, task: int) -> None:
        """Require a test that passes on the correct queues and fails on the queue with this flaw."""
        if self.catches(flaw):
            return
        make = self._subjects.flawed(flaw)
        self._demand_written(task)
        meeting = [name for name in self._sound_tests() if self._first_difference(name, make)]
        self.demand_tried()
        for name, outcomes in self._outcomes().items():  # it might have caught this flaw
            if stopped := next((outcome for outcome in outcomes.values() if outcome.end is End.STOPPED), None):
                raise Stop(f"{name}, on the correct queue: {stopped.words}", stopped.line)
        if meeting:
            self._not_noticed(meeting[0], flaw)
        self._retell(self._summary())
        self._case.line = None
        got = "this queue answers every call of your tests just as the correct one does"
        self._case.broken("a test that fails on this queue", got, NOT_MET)

    def catches(self, flaw: Flaw) -> bool:
        """Return whether a test that passes on the correct queues fails repeatably on this flaw."""
        make = self._subjects.flawed(flaw)
        return any(self._is_proven(name, make) for name in self.catching(make))

    def catching(self, make: Maker) -> Iterator[str]:
        """Yield the names of the tests that pass on the correct queues and fail on the queue from `make`.

        A test isn't run if this queue answers all its calls as the correct queue did.
        """
        for name in self._sound_tests():
            if self._first_difference(name, make) and self._run(name, make).end is not End.PASSED:
                yield name

    def end(self, name: str, make: Maker) -> End:
        """Run the named test on the queue from `make`, and return how it ended."""
        return self._run(name, make).end

    def _first_difference(self, name: str, make: Maker) -> tuple[Asked, ...] | None:
        """Return a test's calls up to the first that this queue answers wrongly; None if there is none."""
        if self._case.seconds_left() <= 0:
            raise Undecided(f"The time was used up before {name} could be tried on this queue.")
        remote = self._survey.outcomes[name][self._first].remote
        return remote.difference(make) if remote else None

    def _not_noticed(self, name: str, flaw: Flaw) -> NoReturn:
        """Fail the check because the named test triggers the flaw but passes anyway."""
        got = f"another answer than from the correct queue, but {name} passes anyway"
        self._case.line = self._line(name)
        met = self._first_difference(name, self._subjects.flawed(flaw)) or ()
        self._retell([f"{name}:", *_last_calls(met)])
        self._case.broken("a test that fails on this queue", got, NOT_NOTICED)

    def _is_proven(self, name: str, make: Maker) -> bool:
        """Return whether a rerun of the test passes on the correct queue and fails on this one.

        A test that has proved repeatable once isn't rerun for later flaws.
        """
        if name in self._survey.steady:
            return True
        if (
            self._run(name, self._subjects.rights[self._first]).end is End.PASSED
            and self._run(name, make).end is not End.PASSED
        ):
            self._survey.steady.add(name)
            return True
        self._survey.unsteady.add(name)
        return False

    def _summary(self) -> Iterator[str]:
        """Yield the trace for an uncaught flaw: why some tests don't count, and how many do."""
        sound = self._sound_tests()
        for name, outcomes in self._outcomes().items():
            if name in sound:
                continue
            if name in self._survey.unsteady:
                yield f"{name} -> passes once and fails the next time, so it doesn't count"
            elif any(outcome.end is not End.HOLE for outcome in outcomes.values()):
                yield f"{name} -> fails on a correct queue, so it doesn't count"
        if len(sound) == 1:
            yield "1 test that counts -> passes"
        else:
            yield f"{len(sound)} tests that count -> all pass"

    def _sound_tests(self) -> list[str]:
        """Return the names of the tests that count: they pass on every correct queue, each time."""
        sound = []
        for name, outcomes in self._outcomes().items():
            passes = all(outcome.end is End.PASSED for outcome in outcomes.values())
            if passes and name not in self._survey.unsteady:
                sound.append(name)
        return sound

    def _outcomes(self) -> dict[str, dict[str, Outcome]]:
        """Return each test's outcome on each correct queue, running the tests not yet run while time allows."""
        known = self._survey.outcomes
        for name in [name for name in self._names if name not in known]:
            if self._case.seconds_left() < self._survey.kept_seconds:
                break
            outcomes: dict[str, Outcome] = {}
            for right, make in self._subjects.rights.items():
                outcomes[right] = self._run(name, make)
                if outcomes[right].end in {End.STOPPED, End.HOLE}:
                    break
            known[name] = outcomes  # only now: the check may have been broken off on the way
        return known

    def _run(self, name: str, make: Maker) -> Outcome:
        """Run one test on one queue, in a freshly loaded copy of the learner's module."""
        self._case.begin_again()
        remote = RemoteObjects(make, self._subjects.methods)
        try:
            reply = self._case.call_with_objects(name, "make_queue", remote.serve)
        except Stopped as stopped:
            return Outcome(End.STOPPED, "stopped", stopped.reason, self._line(name), remote)
        line = self._case.line
        problem = problem_of(reply, line)
        if isinstance(problem, Stop):
            self._case.begin_again(new_process=True)
            return Outcome(End.STOPPED, "stopped", problem.reason, line, remote)
        if problem is not None:
            if not problem.reason.startswith("Still to write"):  # how `problem_of` describes a stub
                raise problem
            return Outcome(End.HOLE, "hole", problem.reason, line)
        if reply["kind"] == "raised":
            words = f"{name} fails with {reply['error']}: {reply['message']}".rstrip(": ")
            return Outcome(End.FAILED, f"fails with {reply['error']}", words, line, remote)
        if (given := unpack(reply["value"])) in NOTHING_RAN:
            words = f"{name} returns {given}, so its code never ran"
            return Outcome(End.FAILED, "never runs", words, line, remote)
        return Outcome(End.PASSED, remote=remote)

    def _line(self, name: str) -> SourceLine | None:
        return source_line((self._names[name], name), self._case.source)

    def _demand_written(self, task: int | None, *, unless_any: bool = False) -> None:
        """End the check as not attempted if a test of this task is still a stub, or there is no test.

        With `task` None, any task's stub counts. With `unless_any`, one written test is enough to go on.
        """
        holes: list[Outcome] = []
        for outcomes in self._outcomes().values():
            holes += [outcome for outcome in outcomes.values() if outcome.end is End.HOLE]
        if unless_any and len(holes) < len(self._outcomes()):
            return
        mine = [hole for hole in holes if task is None or f"task {task}:" in hole.words]
        if mine:
            raise Hole(mine[0].words, mine[0].line)
        if not self._outcomes():
            raise Hole("There's no test in the file yet. A test is a function whose name starts with test_.")

    def demand_tried(self) -> None:
        """End the check as undecided if the time did not suffice for every test."""
        tried = len(self._outcomes())
        tests = len(self._names)
        if tried < tests:
            raise Undecided(f"Only {tried} of your {tests} tests were tried: they used up half of the time.")

    def _tell(self, name: str, outcome: Outcome) -> None:
        """Make a test's last calls the check's trace, and its failing line the line to show."""
        self._case.line = outcome.line
        self._retell([f"{name}:", *_last_calls(outcome.asked)])

    def _retell(self, steps: Iterable[str]) -> None:
        self._case.retell(tuple(steps))


@lru_cache(maxsize=8)
def _tests_in(source: tuple[str, ...]) -> dict[str, int]:
    """Find the tests at a file's top level, each with its line."""
    body = parse("\n".join(source)).body
    defined = [node for node in body if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    names = {node.name: node.lineno for node in defined if node.name.startswith("test")}
    return dict(list(names.items())[:MOST_TESTS])


def _last_calls(asked: Iterable[Asked]) -> list[str]:
    """Return the trace lines of a test's last calls, after a line that counts the earlier ones."""
    calls = [_call_words(call) for call in asked]
    left_out = [f"({len(calls) - SHOWN_CALLS} earlier calls)"] if len(calls) > SHOWN_CALLS else []
    return [*left_out, *calls[-SHOWN_CALLS:]]


def _call_words(asked: Asked) -> str:
    """Format one call to the queue as a trace line: its time, method, arguments and result.

    >>> _call_words(Asked(1_500, "submit", ("mail",), "J1"))
    "      1.5 s  submit('mail') -> 'J1'"
    """
    given = ", ".join(repr(argument)[:40] for argument in asked.args)
    outcome = f"raises {asked.error}" if asked.error else _value_words(asked.value)
    return f"{asked.at / 1_000:>9,} s  {asked.method}({given}) -> {outcome}"


def _value_words(value: Any) -> str:
    if isinstance(value, Record):
        return ", ".join(f"{name} {_value_words(part)}" for name, part in value.fields.items())
    if isinstance(value, list):
        return f"[{'; '.join(map(_value_words, value))}]"
    return repr(value)
