"""Runs an exercise's checks on an answer, and gives each check a verdict.

One process serves check after check. When it dies, hangs or leaves threads behind, that check has its verdict
and a fresh process takes the next one: one broken method costs its own checks, not the others.

`run` is the entry point. There are three time limits: one for each call, one for all checks together, and a
safety net on the wall clock. The first two leave out waits for a processor; see process/stopwatch.py.
"""

import secrets
import time
from collections.abc import Callable, Container, Mapping
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import PurePath
from typing import Any

from exercises import postgres_server
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES, source_of
from exercises.grader.judging.case import Broken, Case, Hole, Stop, Undecided, problem_of, source_line
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check import Check
from exercises.grader.judging.diagnosis import cause_of, diagnose, with_task_to_write
from exercises.grader.judging.provenance import objection
from exercises.grader.judging.records import WITHOUT_END, CheckResult, Diagnosis, Result, SourceLine, Verdict
from exercises.grader.judging.repairs import LOCK_REPAIRS, REPAIRS, Repairs, repaired
from exercises.grader.judging.syntax import lines_of
from exercises.grader.process.answer_process import AnswerProcess, NoAnswer, Serve, Starved, Stopped
from exercises.grader.process.stopwatch import NET
from exercises.grader.process.workspace import Host, host

LARGEST_SEED = 1_000_000
REFUTING = {Verdict.FAIL, Verdict.STOPPED}
# Further process starts count against the answer's time. An answer that leaves threads behind needs many.
FREE_STARTS = 30
# In an exercise with threads, this replaces the promise of any check in which a call hangs.
COMES_BACK = "Every call comes back: nobody waits forever."


class Unloadable(Exception):  # noqa: N818  a verdict, not a fault
    """The file cannot even be executed, so no check can run."""

    def __init__(self, verdict: Verdict, reason: str, line: SourceLine | None = None) -> None:
        super().__init__(reason)
        self.verdict = verdict
        self.reason = reason
        self.line = line


def run(
    exercise: Exercise,
    answer: bytes,
    path: PurePath,
    tell: Callable[[str], None] = lambda _: None,
    *,
    copies: bool = True,
    at: Host | None = None,
    seed: int | None = None,
    helpers: Mapping[str, str] | None = None,
) -> Result:
    """Run an exercise's checks on one answer, and return the result with its diagnosis.

    Args:
        exercise: The exercise.
        answer: The file's bytes, read once, so that saving during the run changes nothing.
        path: The file's path; shown, never opened.
        tell: Called with each check's name as it begins.
        copies: True for a learner's answer: a copy of the kit's solution is refused, and a task that isn't
            begun is no mistake. False when the kit verifies itself.
        at: A `Host` (folder and process) to reuse; by default a new one, as a learner's answer needs.
        seed: The seed for hidden inputs and for the answer's own random values; by default a new one.
        helpers: The source of the learner's own modules that the answer imports, by path, like `helpers.py`.
    """
    helpers = helpers or {}
    diagnosis = None
    try:
        source = _decode(answer)
        _demand_own_work(exercise, source, helpers, copies=copies)
        _demand_server(exercise)
    except Unloadable as problem:
        results = [_unloaded(check, problem) for check in exercise.checks]
    else:
        with nullcontext(at) if at else host() as place:
            drawn = secrets.randbelow(LARGEST_SEED) if seed is None else seed
            first = _Run(exercise, source, path, place, seed=drawn, helpers=helpers)
            results = first.all(tell)
            if exercise.misconceptions:
                diagnosis = _diagnose(first, results)
    found = Result(exercise.id, str(path), tuple(results), diagnosis)
    if not copies:
        return found
    return with_task_to_write(found, {task.number: task.looks_like for task in exercise.tasks})


def _diagnose(first: "_Run", results: list[CheckResult]) -> Diagnosis | None:
    """Name the mistake behind the first failure. A repair that helps is better evidence than a likeness."""
    failed = next((result for result in results if result.verdict is Verdict.FAIL), None)
    if failed is None:
        return None
    if by_repair := _found_by_repair(first, failed, REPAIRS):
        return by_repair

    code = "\n".join([first.source, *first.helpers.values()])
    by_likeness = diagnose(results, first.exercise.misconceptions, code)
    is_race = bool(failed.schedule)
    if is_race and not (by_likeness and by_likeness.exact):
        return _found_by_repair(first, failed, LOCK_REPAIRS) or by_likeness
    return by_likeness


def _found_by_repair(first: "_Run", failed: CheckResult, repairs: Repairs) -> Diagnosis | None:
    """Return the diagnosis of a mistake whose automatic repair makes the failed check pass, or None."""
    if first.exercise.kind != "code":
        return None
    check = next(replace(check, needs=()) for check in first.exercise.checks if check.name == failed.name)
    alone = replace(first.exercise, checks=(check,))
    for name, text in repaired(first.source, repairs):
        rerun = _Run(alone, text, first.path, first.at, seed=first.seed, helpers=first.helpers)
        (again,) = rerun.all(lambda _: None)
        if again.verdict is Verdict.PASS and (wrong := first.exercise.mistake(name)):
            return Diagnosis(wrong.id, wrong.title, wrong.sentence, failed.name, wrong.hints, exact=True)
    return None


def _decode(answer: bytes) -> str:
    if len(answer) > LARGEST_ANSWER_BYTES:
        most = f"{LARGEST_ANSWER_BYTES // 1_000} KB"
        raise Unloadable(Verdict.STOPPED, f"The file has more than {most}; an answer has at most that.")
    try:
        return source_of(answer)
    except ValueError:  # a coding line may name any codec
        reason = "Python cannot read the file as text. Save it as UTF-8, without a line that names a coding."
        raise Unloadable(Verdict.FAIL, reason) from None


def up_to_a_failure(exercise: Exercise, source: str, path: PurePath, at: Host) -> tuple[CheckResult, ...]:
    """Run the checks on an answer's source until one fails or is stopped, and return their results."""
    return tuple(_Run(exercise, source, path, at).all(lambda _: None, enough=REFUTING))


def replay(exercise: Exercise, answer: bytes, path: PurePath, schedule: str) -> Result:
    """Run one race check under the thread schedule with this id, like `one_job_two_workers/AB-A93`.

    Raises:
        ExerciseError: No check has this name.
    """
    name, _, way = schedule.partition("/")
    checks = tuple(replace(check, needs=()) for check in exercise.checks if check.name == name)
    if not checks or not way:
        raise ExerciseError(f"{schedule!r} names no run of {exercise.short}; a report shows its id.")
    alone = replace(exercise, checks=checks)
    with host() as place:
        results = _Run(alone, _decode(answer), path, place, replay=way).all(lambda _: None)
    return Result(exercise.id, str(path), tuple(results))


def _demand_own_work(exercise: Exercise, source: str, helpers: Mapping[str, str], *, copies: bool) -> None:
    problem = objection(exercise, source, copies=copies)
    if problem is not None:
        raise Unloadable(Verdict.NOT_ATTEMPTED, *problem)
    for name, text in helpers.items():
        if problem := objection(exercise, text, copies=copies):
            raise Unloadable(Verdict.NOT_ATTEMPTED, f"{name}: {problem[0]}")


def _demand_server(exercise: Exercise) -> None:
    """Start the exercise's PostgreSQL server if it needs one. If that fails, all checks are inconclusive."""
    problem = postgres_server.missing() if exercise.server else ""
    if problem:
        raise Unloadable(Verdict.INCONCLUSIVE, problem)


class _OutOfTime(Exception):  # noqa: N818  a verdict, not a fault
    """The time budget for all checks together has run out, as opposed to one call's limit."""


@dataclass(slots=True)
class _Run:
    """Runs an exercise's checks on one answer, and tracks its process and its time budget."""

    exercise: Exercise
    source: str
    path: PurePath
    at: Host
    used: float = 0.0  # of the time for all checks, as a `Stopwatch` counts it
    net_at: float = 0.0  # the deadline on the wall clock, as `time.monotonic` counts
    replay: str | None = None  # the id of the one thread schedule to run
    seed: int = 0
    helpers: Mapping[str, str] = field(default_factory=dict)
    memory: dict[str, Any] = field(default_factory=dict)  # shared by all checks, as `Case.memory`
    starts: int = 0  # of the answer's process
    check_name: str = ""  # of the check that is running
    loads: int = 0  # of the file, in that check

    def all(self, tell: Callable[[str], None], enough: Container[Verdict] = ()) -> list[CheckResult]:
        """Run the checks in order and return their results. Stop after a verdict that is in `enough`."""
        self.net_at = time.monotonic() + self.exercise.limits.total_seconds * NET
        results: list[CheckResult] = []
        try:
            for check in self.exercise.checks:
                tell(check.name)
                results.append(self._run_check(check, results))
                if results[-1].verdict in enough:
                    break
        except Unloadable as problem:
            # Executing the file fails the same way each time; repeating it would only cost the learner time.
            results += [_unloaded(check, problem) for check in self.exercise.checks[len(results) :]]
        return results

    def _run_check(self, check: Check, before: list[CheckResult]) -> CheckResult:
        passed = {result.name for result in before if result.verdict is Verdict.PASS}
        if missing := [need for need in check.needs if need not in passed]:
            return _result(check, Verdict.SKIPPED, f"It waits for {', '.join(missing)}.")
        if self._seconds_left() <= 0:
            return self._out_of_time(check, before)
        self.check_name = check.name
        self.loads = 0
        case = Case(self._ask, self.source, self.replay, self.seed)
        case.begin_again = partial(self._begin_again, case)
        case.memory = self.memory
        case.seconds_left = self._seconds_left
        case.begin_output = self._begin_output
        try:
            self._load()
            result = self._verdict(check, case)
        except _OutOfTime:
            self.at.end()
            return self._out_of_time(check, before, case.trace)
        if case.stray_threads:
            self.at.end()  # a thread that goes on could disturb the next check
        if case.hidden:
            return _veiled(result, case)
        return replace(result, schedule=case.schedule, note=case.note)

    def _out_of_time(self, check: Check, before: list[CheckResult], trace: tuple[str, ...] = ()) -> CheckResult:
        run = sum(result.verdict not in {Verdict.SKIPPED, Verdict.INCONCLUSIVE} for result in before)
        bound = f"The {self.exercise.limits.total_seconds:.1f} s for all checks together are used up"
        if self.used < self.exercise.limits.total_seconds:
            bound = "The machine was too busy to run your code"
        reason = f"{bound}: {run} of {len(self.exercise.checks)} checks were run."
        return _result(check, Verdict.INCONCLUSIVE, reason, trace=trace)

    def _verdict(self, check: Check, case: Case) -> CheckResult:
        """Run a check's function, and turn how it ends into a result."""
        try:
            check.run(case)
        except Broken as broken:
            return self._failure(check, case, broken)
        except Hole as hole:
            return _result(check, Verdict.NOT_ATTEMPTED, hole.reason, line=hole.line)
        except Undecided as undecided:
            return _result(check, Verdict.INCONCLUSIVE, undecided.reason, trace=case.trace, line=undecided.line)
        except (Stop, Stopped) as stop:
            self.at.end()  # it may still hold all the memory that it asked for
            line = stop.line if isinstance(stop, Stop) else self._line_of(stop)
            return _result(check, Verdict.STOPPED, stop.reason, trace=case.trace, line=line)
        except (_OutOfTime, Unloadable):
            raise
        except Exception as fault:  # a broken check is our fault and must never look like the learner's
            reason = f"The check itself is broken, your answer is not to blame: {type(fault).__name__}: {fault}"
            self.at.end()
            return _result(check, Verdict.GRADER_FAULT, reason, trace=case.trace)
        return _result(check, Verdict.PASS, trace=case.trace if self.replay else ())

    def _failure(self, check: Check, case: Case, broken: Broken) -> CheckResult:
        if self.exercise.threads and broken.how.startswith(WITHOUT_END):
            check = replace(check, promise=COMES_BACK)
        solution = self.exercise.text("solution.py").splitlines()
        return _result(
            check,
            Verdict.FAIL,
            expected=broken.expected,
            got=broken.got,
            line=broken.line,
            how=str(broken.how),
            cause=cause_of(broken, lines_of(self.source), solution),
            trace=case.trace,
            here=case.here,
            printed=self._printed(),
        )

    def _begin_again(self, case: Case, *, new_process: bool = False) -> None:
        """Reload the answer during a check; in a new process if asked to, or if it has left threads running."""
        if new_process or case.stray_threads:
            self.at.end()
            case.stray_threads = False
        self._load(goes_on=True)

    def _load(self, *, goes_on: bool = False) -> None:
        """Load the answer afresh, starting a process if needed. Unless `goes_on`, drop old output."""
        if self.at.process is not None and self.at.process.ended:
            self.at.end()  # the process died, and the check that used it carried on
        goes_on = goes_on and self.at.process is not None
        try:
            if self.at.process is None:
                before = time.monotonic()
                self.at.process = AnswerProcess(self.exercise.folder, self.exercise.limits, self.at.folder)
                self.starts += 1
                if self.starts > FREE_STARTS:
                    self.used += time.monotonic() - before
        except Stopped as problem:
            reason = f"The grader could not start Python: {problem.reason}"
            raise Unloadable(Verdict.GRADER_FAULT, reason) from None
        try:
            if not goes_on:
                self.at.process.begin_output()
            load = {"do": "load", "source": self.source, "path": str(self.path), "helpers": dict(self.helpers)}
            self.loads += 1  # a restart in the middle of a check must not draw the same values again
            seed = f"{self.seed} {self.check_name} {self.loads}"
            reply = self._ask({**load, "threads": self.exercise.threads, "seed": seed})
        except Stopped as stopped:
            reason = f"While the file was being imported: {stopped.reason}"
            raise Unloadable(Verdict.STOPPED, reason, self._line_of(stopped)) from None
        line = source_line(reply["line"], lines_of(self.source))
        problem_found = problem_of(reply, line)
        if problem_found is not None:
            verdict = Verdict.NOT_ATTEMPTED if isinstance(problem_found, Hole) else Verdict.STOPPED
            raise Unloadable(verdict, problem_found.reason, problem_found.line)
        if reply["kind"] == "raised":
            what = "read" if "SyntaxError" in reply["ancestors"] else "import"
            reason = f"Python cannot {what} the file: {reply['error']}: {reply['message']}"
            raise Unloadable(Verdict.FAIL, reason, line)

    def _ask(self, command: dict[str, Any], serve: Serve | None = None) -> dict[str, Any]:
        """Send a command to the answer's process, and count its time against the limit for all checks.

        If the answer stays silent for less than a call's full limit, the total time ran out, and the call isn't
        to blame.
        """
        assert self.at.process is not None  # noqa: S101  for the type checker: _load made it
        left = self._seconds_left()
        call_seconds = self.exercise.limits.call_seconds * command.get("patience", 1)
        if left <= 0:  # a check of many quick calls ends here, too
            raise _OutOfTime
        process = self.at.process
        before = process.used_seconds
        try:
            net_seconds = self.net_at - time.monotonic()
            return process.ask(command, max(0.05, min(call_seconds, left)), serve, net_seconds)
        except NoAnswer:
            if left < call_seconds:
                raise _OutOfTime from None
            raise
        except Starved:
            raise _OutOfTime from None
        finally:
            self.used += process.used_seconds - before

    def _seconds_left(self) -> float:
        """Return the seconds left for all checks; at most 0 once the wall-clock limit has passed."""
        left = self.exercise.limits.total_seconds - self.used
        return left if time.monotonic() < self.net_at else min(left, 0.0)

    def _line_of(self, stopped: Stopped) -> SourceLine | None:
        """The innermost line of the answer's file that was running; None if the process just ended."""
        own = str(self.path).encode("ascii", "backslashreplace").decode()
        place = next(((frame.line, frame.function) for frame in stopped.frames if frame.path == own), None)
        return source_line(place, lines_of(self.source))

    def _begin_output(self) -> None:
        if self.at.process is not None:
            self.at.process.begin_output()

    def _printed(self) -> str:
        try:
            return self.at.process.printed() if self.at.process is not None else ""
        except Stopped:
            self.at.end()
            return ""


def _result(check: Check, verdict: Verdict, reason: str = "", **details: Any) -> CheckResult:
    return CheckResult(
        check.name, check.task, check.points, check.promise, verdict, check.about, reason, **details
    )


def _veiled(result: CheckResult, case: Case) -> CheckResult:
    """Return a hidden check's result with its inputs removed, so that it shows only verdict and family."""
    if result.verdict in {Verdict.PASS, Verdict.NOT_ATTEMPTED}:
        return replace(result, hidden=True)
    how = case.hidden_how if result.verdict is Verdict.FAIL else result.how
    if case.shows_hidden:
        return replace(result, hidden=True, how=how)
    return replace(
        result, hidden=True, how=how, line=None, trace=(case.hidden,), expected="", got="", printed="", cause=""
    )


def _unloaded(check: Check, problem: Unloadable) -> CheckResult:
    return _result(check, problem.verdict, problem.reason, line=problem.line)
