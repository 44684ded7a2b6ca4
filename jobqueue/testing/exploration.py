"""Tries every plan of faults within the bounds, the shortest first, and returns the `Report`.

It's a breadth-first search. The run without faults, called `plain`, shows the points at which a fault can be
injected. Each run that passes is then extended by one more move, at each point after its last one:

    (no fault)  ->  crash@1, crash@2, ... zombie@1, ...  ->  zombie@1 switch@2, zombie@1 switch@3, ...

story.py explains plans, points and moves. search.py calls `Search.run`, or `Search.replay` for one given plan.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

from jobqueue.testing.outside import chance
from jobqueue.testing.player import JudgeRun, Player, Run
from jobqueue.testing.report import Bounds, Report
from jobqueue.testing.story import (
    CRASH,
    ERROR,
    OVERLAP,
    SWITCH,
    UNAVAILABLE,
    ZOMBIE,
    CrashTestError,
    Plan,
    Point,
    Story,
    UnwatchedError,
    faults_of,
    plan_text,
)
from jobqueue.testing.workers.run_queue import NeverCompletesError

__tracebackhide__ = True  # hides this file's frames from pytest's tracebacks

_REPLAYS_WITH_RANDOM_DATA = 8
"""With random data, a run must fail this often, and the run without faults must pass as often."""


class _CandidatePlan(NamedTuple):
    """A plan of faults that the search has yet to try.

    `expected_points` lists the places for a fault that the run must pass, up to the plan's last fault or worker
    switch. A deterministic test always passes the same ones.
    """

    plan: Plan
    expected_points: list[Point]


class Search:
    """A breadth-first search for a plan of faults that makes one test fail.

    With `auto`, `build_judge` gets the first two runs, and `check_midnight` tries a retry on the next day.
    """

    def __init__(
        self,
        player: Player,
        bounds: Bounds,
        build_judge: Callable[[Run, Run], JudgeRun] | None = None,
        check_midnight: Callable[[Story], None] = lambda _: None,
    ) -> None:
        self.player = player
        self.bounds = bounds
        self.name = player.name
        self._build_judge = build_judge
        self._check_midnight = check_midnight

    def run(self) -> Report:
        """Run the test with every plan of faults within the bounds, and return the report.

        After a failure, the search skips plans with the same kinds of fault and continues with the others.
        """
        baseline = _play_baseline(self.player, self._build_judge)
        plain = baseline.story
        if plain.harm:  # so there is nothing to search
            return self._build_unsafe_baseline_report(plain)

        failed: dict[frozenset[str], Story] = {}  # the first failing run with each set of faults
        tried = 1
        # A branch yields the extensions of one run that passed. The loop adds branches while it drains them.
        branches = deque([self._iter_extended_fault_plans(baseline)])
        for plan, expected_points in _drain_plan_iterators(branches):
            fault_kinds = frozenset(faults_of(plan))
            has_failing_faults = any(known <= fault_kinds for known in failed)
            if has_failing_faults:  # it would only show a known failure again
                continue
            if tried == self.bounds.max_stories:
                return self._build_report(plain, list(failed.values()), tried, stopped_at=len(plan))

            run = self._play_plan(plan, expected_points)
            tried += 1
            if run.story.failure is None:
                branches.append(self._iter_extended_fault_plans(run))
            else:
                failed[fault_kinds] = run.story

        if tried == 1 and (self.bounds.auto or self.bounds.faults == (OVERLAP,)):
            raise CrashTestError(
                f"{self.name}: there is no step at which the test can inject "
                f"{' or '.join(self.bounds.faults)}. An overlap needs two jobs."
            )
        self._try_other_exception_classes(plain, failed)
        if not failed and CRASH in self.bounds.faults and self.player.findings.reads_clock_at:
            self._check_midnight(plain)
        return self._build_report(plain, list(failed.values()), tried)

    def _play_plan(self, plan: Plan, expected_points: list[Point]) -> Run:
        run = self.player.play(plan)
        if run.story.points[: len(expected_points)] != expected_points:
            raise self.player.other_steps_error()
        return run

    def _try_other_exception_classes(self, plain: Story, failed: dict[frozenset[str], Story]) -> None:
        """Repeat each single error and lost reply with the library's other exception classes.

        Add the failing runs to `failed`. These runs repeat runs that were already counted, so they aren't
        counted again.
        """
        moves = dict.fromkeys(chain.from_iterable(point.moves for point in plain.points))
        for plan, expected_points in _iter_plan_extensions(
            (), plain.points, [move for move in moves if ":" in move]
        ):
            kinds = frozenset(faults_of(plan))
            if kinds.issubset(self.bounds.faults) and kinds not in failed:
                story = self._play_plan(plan, expected_points).story
                if story.failure is None:
                    continue
                step = next((step for step in story.steps if step.has_doubtful_error), None)
                if step is None:
                    failed[kinds] = story
                else:
                    self.player.findings.warn(
                        f"If the call at {step.where} raises {step.error_class}, the job's result changes. "
                        f"Check that your `except {step.error_class}` block doesn't treat the call as "
                        "successful."
                    )

    def replay(self, plan: Plan) -> Report:
        """Run the test with one given plan of faults instead of searching, and return the report.

        An error that the real call has to raise, such as SQLite's "database is locked", is left out with a
        warning if the call succeeds.
        """
        plain = _play_baseline(self.player, self._build_judge).story
        run = self.player.play(plan)
        if not run.fits_plan():
            raise CrashTestError(
                f"{self.name}: the value of story= doesn't fit the job's steps. Run the test without story=."
            )

        story = run.story
        if run.unraised_errors:
            left_out = tuple((index, move) for index, move in plan if index in run.unraised_errors)
            self.player.findings.warn(
                f"{plan_text(left_out)} was left out, because that step can't raise that error. "
                "Run the test without story= to try the errors that can happen."
            )
            plan = tuple((index, move) for index, move in plan if index not in run.unraised_errors)
            if not plan and plain.harm:
                return self._build_unsafe_baseline_report(plain)
            story = self.player.play(plan).story

        report = self._build_report(plain, [story] if story.failure else [], tried=1)
        return replace(report, replayed=plan)

    def _build_unsafe_baseline_report(self, plain: Story) -> Report:
        plain.failure = AssertionError(plain.harm)
        return Report(self.name, self.bounds, stories=1, plain=plain, story=plain, unsafe_with=((),))

    def _iter_extended_fault_plans(self, run: Run) -> Iterator[_CandidatePlan]:
        """Return an iterator over the plans that add one fault or worker switch to this run's plan.

        The plans are built lazily.
        """
        moves = self._list_allowed_faults_and_switches(run)
        if not moves:
            return iter(())  # this keeps none of the run's points in memory
        return _iter_plan_extensions(run.story.plan, run.story.points, moves)

    def _list_allowed_faults_and_switches(self, run: Run) -> list[str]:
        """Return the faults and worker switches that can be added to a run's plan within the bounds."""
        plan = run.story.plan
        faults = faults_of(plan)
        moves: list[str] = []
        if len(faults) < self.bounds.max_faults:
            moves += self.bounds.faults
            # The 503 comes last, so that the report shows another fault if that also breaks the job.
            if ERROR in self.bounds.faults:
                moves.append(UNAVAILABLE)

        # A job that is slow before its first step only lets the next job start first. Interrupting
        # that job is an overlap with the jobs swapped, so the switch doesn't count against the limit.
        free_switches = sum(1 for index, move in plan if move == OVERLAP and index in run.first_steps)
        switches = len(plan) - len(faults)
        has_two_workers = ZOMBIE in faults or OVERLAP in faults
        if has_two_workers and switches < self.bounds.max_switches + free_switches:
            moves.append(SWITCH)
        return moves

    def _build_report(
        self, plain: Story, failed: list[Story], tried: int, stopped_at: int | None = None
    ) -> Report:
        """Build the search's report, after checking that its first failure can be reproduced."""
        player = self.player
        story = None
        if failed:
            for _ in range(_REPLAYS_WITH_RANDOM_DATA if player.findings.random_source else 1):
                player.confirm(plain)  # state that accumulates across runs must not be blamed on a fault
                story = player.confirm(failed[0])
        return Report(
            self.name,
            self.bounds,
            stories=tried,
            plain=plain,
            story=story,
            unsafe_with=tuple(faults_of(run.plan) for run in failed),
            stopped_at=stopped_at,
            notes=tuple(player.findings.notes) if player.findings.auto else (),
            doubts=tuple(player.findings.warnings.values()),
        )


def _play_baseline(player: Player, build_judge: Callable[[Run, Run], JudgeRun] | None) -> Run:
    """Run the test without faults, prepare `player` for the runs with faults, and return the run.

    Raise an error if the test fails without a fault, makes no step, or isn't deterministic.
    """
    auto = player.findings.auto

    first = _play_without_fault(player)
    # The first run has filled the program's caches, so with `auto` it can have more steps than later ones.
    plain = _play_without_fault(player, probes=True) if auto else first
    if not plain.story.steps:
        raise _build_no_steps_error(player)
    if build_judge is not None:
        player.judge = build_judge(first, plain)
    player.confirm(plain.story, probes=not auto)  # probing is slow, so only one run does it

    player.runner.usual_calls = Counter(step.name for step in plain.story.steps)
    return plain


def _play_without_fault(player: Player, *, probes: bool = False) -> Run:
    """Run the test once without faults, and return the run.

    If the run fails, raise its failure or the likely cause.
    """
    run = player.play((), records_details=True, probes=probes)
    failure = run.story.failure
    if failure is None:
        return run
    if isinstance(failure, NeverCompletesError):
        reason = f"the job never completes, even without a fault: {failure}"
        raise _build_no_verdict_error(player, reason) from failure.__cause__

    findings = player.findings
    # A Celery or RQ task that fails without a fault is the real cause.
    if findings.task_errors:
        task_error = next(iter(findings.task_errors.values()))
        raise _build_no_verdict_error(player, str(task_error)) from task_error.__cause__

    if cause := chance.cause(findings):  # a sentence about random data, if the run has drawn any
        failure.add_note(cause)
    for warning in findings.warnings.values():
        failure.add_note(warning)
    failure.add_note(f"{player.name} fails without any fault. Fix that first.")
    raise failure


def _build_no_steps_error(player: Player) -> CrashTestError:
    """Return the error for a job that made no step, with advice on how to watch its calls."""
    findings = player.findings
    advice = (
        "Pass trial.run a job that calls an object or a function from trial.watch, trial.patch or "
        "trial.connect."
    )
    if findings.auto:
        advice = f"The job didn't use any of the libraries that auto=True watches. {advice}"

    problem = f"made no step (no watched call), so the test can't inject a fault. {advice}"
    if pool_line := findings.pool_at:
        return UnwatchedError(f"{player.name}: the job uses a thread pool at {pool_line}, but {problem}")
    return _build_no_verdict_error(player, " ".join([f"the job {problem}", *findings.missing_hooks.values()]))


def _build_no_verdict_error(player: Player, reason: str) -> CrashTestError:
    """Return a `CrashTestError` that says why the crash test can't tell whether the job is safe.

    The message includes the warnings so far, which may explain the problem.
    """
    return CrashTestError("\n".join([f"{player.name}: {reason}", *player.findings.warnings.values()]))


def _iter_plan_extensions(plan: Plan, points: list[Point], moves: list[str]) -> Iterator[_CandidatePlan]:
    """Yield each plan that appends one more fault or worker switch to `plan`.

    Each of `moves` is tried at each of the `points` that comes after the plan's last entry and allows that
    move.
    """
    start = max((index + 1 for index, _ in plan), default=0)
    for move in moves:
        for index in range(start, len(points)):
            if move in points[index].moves:
                yield _CandidatePlan((*plan, (index, move)), expected_points=points[: index + 1])


def _drain_plan_iterators(branches: deque[Iterator[_CandidatePlan]]) -> Iterator[_CandidatePlan]:
    """Yield all candidate plans from a queue of iterators, including iterators that are appended meanwhile."""
    while branches:
        yield from branches.popleft()
