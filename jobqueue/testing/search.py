"""`crash_test`: runs a test once for each plan of faults, starting with the shortest plans.

It starts with a run without faults, called `plain`, which shows the points at which a fault can strike. Each
run that passes is then extended by one more move. story.py explains those words, and player.py plays each
run.
"""

import functools
import inspect
import re
import sys
import warnings
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any

from jobqueue.arguments import check_flag, check_integer, error_text
from jobqueue.handler_calls import finished
from jobqueue.testing import midnight
from jobqueue.testing.libraries import LIBRARIES
from jobqueue.testing.outside import chance
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import Findings
from jobqueue.testing.player import Player
from jobqueue.testing.report import Bounds, Report, UnsafeJobError, in_notebook
from jobqueue.testing.story import (
    ALL_FAULTS,
    CRASH,
    ERROR,
    FAULTS,
    OVERLAP,
    SWITCH,
    UNAVAILABLE,
    UNWATCHED,
    ZOMBIE,
    CrashTestError,
    Plan,
    Point,
    Story,
    UnwatchedError,
    faults_of,
    read_plan,
)
from jobqueue.testing.trial import Trial
from jobqueue.testing.verdict.tracebacks import keep_users_frames
from jobqueue.testing.workers.delivery import NeverCompletesError

__tracebackhide__ = True  # pytest shows the story, not the search

_REPLAYS_AGAINST_CHANCE = 8
"""With random data, a run must fail this often, and the run without faults must pass as often."""

_HOW_TO_BE_DETERMINISTIC = (
    "Build the fakes and the database inside the test, and keep chance and the clock out of the job's path."
)


_Candidate = tuple[Plan, list[Point]]
"""A plan to try, and the points that its run must repeat up to its last move if the test is deterministic."""


def crash_test(
    test: Callable[..., object] | None = None,
    *,
    auto: bool = False,
    ignore: Iterable[str] = (),
    faults: Iterable[str] | None = None,
    max_faults: int = 1,
    max_switches: int | None = None,
    max_stories: int = 3000,
    hang_millis: int = 10_000,
    story: str | None = None,
) -> Any:
    """Turn a test that takes a `trial` into one that tries each fault at each step of its job.

    The new function takes the test's other parameters. It raises `UnsafeJobError` with the shortest run that
    fails, or prints what it has covered. Its attribute `report` runs the same search and returns the `Report`.

    Args:
        test: arranges, calls `trial.run` and asserts. It's called again for each run.
        auto: watch each supported library, restore what a run writes, and assert the same effects as in a
            run without faults. The test's own assertions apply too.
        ignore: with `auto`, the tables, columns and calls that can differ: "shop_log", "shop_export.attempts",
            "POST search.test".
        faults: which of "crash", "error", "lost_reply", "zombie" and "overlap" to try. By default the first
            four, and with `auto` all five.
        max_faults: how many faults one run can have.
        max_switches: how often a zombie and the lease holder can interrupt each other. By default 2, and with
            `auto` 0.
        max_stories: the search stops after this many runs.
        hang_millis: a job that makes no step for this long, in real time, hangs.
        story: replay only this run, as a report names it.
    """
    check_flag("auto", auto)
    ignored = (ignore,) if isinstance(ignore, str) else tuple(ignore)
    if ignored and not (auto and all(isinstance(name, str) and name for name in ignored)):
        raise ValueError(f"ignore: expected names of tables, columns or calls, and auto=True; got {ignore!r}")
    if max_switches is None:
        max_switches = 0 if auto else 2
    bounds = Bounds(
        _chosen_faults(faults, auto=auto),
        check_integer("max_faults", max_faults, low=1),
        check_integer("max_switches", max_switches, low=0),
        check_integer("max_stories", max_stories, low=2),
        auto,
    )
    check_integer("hang_millis", hang_millis, low=1)
    plan_to_replay = None if story is None else read_plan(story)

    def search(player: Player) -> Report:
        if plan_to_replay is not None:
            player.steps_unwatched = str(story).startswith(UNWATCHED)
            return Search(player, bounds).replay(plan_to_replay)
        report = Search(player, bounds).run()
        if report.story is not None:
            return report
        return _search_unwatched_calls(player, bounds) or report

    def decorate(test: Callable[..., object]) -> Any:
        function = _TestFunction(test)

        def report(*args: object, **kwargs: object) -> Report:
            body = function.bind(args, kwargs)
            hooks = Hooks(Findings(auto, ignored))
            with hooks.installed(LIBRARIES):
                return search(Player(function.name, body, hang_millis, hooks, asserts=_has_assertion(test)))

        @functools.wraps(test)
        def run(*args: object, **kwargs: object) -> None:
            _give_verdict(functools.partial(report, *args, **kwargs))

        # pytest reads the fixtures from the signature.
        vars(run).update(__signature__=function.without_trial, report=report)
        return run

    return decorate if test is None else decorate(test)


def _chosen_faults(faults: Iterable[str] | None, *, auto: bool) -> tuple[str, ...]:
    """Check the option `faults`, and return its faults in the order in which they are tried."""
    if faults is None:
        return ALL_FAULTS if auto else FAULTS
    chosen = {faults} if isinstance(faults, str) else set(faults)
    if not chosen or not chosen <= set(ALL_FAULTS):
        raise ValueError(f"faults: expected some of {', '.join(ALL_FAULTS)}; got {sorted(chosen, key=str)}")
    return tuple(fault for fault in ALL_FAULTS if fault in chosen)


class _TestFunction:
    """The user's test. One parameter gets the trial, and the test runner fills the others.

    Attributes:
        without_trial: the signature that the test runner sees.
    """

    def __init__(self, test: Callable[..., object]) -> None:
        self.name = getattr(test, "__name__", "test")
        self._test = test
        self._signature = inspect.signature(test)
        self._trial_name = _trial_parameter(self.name, self._signature)
        others = [
            parameter for name, parameter in self._signature.parameters.items() if name != self._trial_name
        ]
        self.without_trial = self._signature.replace(parameters=others)

    def bind(self, args: tuple[object, ...], kwargs: dict[str, object]) -> Callable[[Trial], None]:
        """Return a function that calls the test with a trial and with these other arguments."""
        if hasattr(self._test, "__wrapped__"):
            # A decorator below ours, such as `mock.patch`, adds the arguments that are missing here.
            given = self.without_trial.bind_partial(*args, **kwargs)
        else:
            given = self.without_trial.bind(*args, **kwargs)

        def body(trial: Trial) -> None:
            call = self._signature.bind_partial()
            call.arguments.update(given.arguments)
            call.arguments[self._trial_name] = trial
            call.apply_defaults()
            finished(self._test(*call.args, **call.kwargs))

        return body


def _trial_parameter(name: str, signature: inspect.Signature) -> str:
    """Return the name of the parameter that gets the trial: `trial`, or else the first one after `self`."""
    names = [parameter for parameter in signature.parameters if parameter not in {"self", "cls"}]
    if not names:
        raise TypeError(f"{name} has no parameter for the trial. Write: def {name}(trial)")
    return "trial" if "trial" in names else names[0]


def _has_assertion(test: Callable[..., object]) -> bool:
    """Return whether a test's source asserts something. Without the source, assume that it doesn't."""
    try:
        return re.search(r"(?m)^[^#\n]*\b(assert|pytest\.fail)", inspect.getsource(test)) is not None
    except (OSError, TypeError):
        return False


def _search_unwatched_calls(player: Player, bounds: Bounds) -> Report | None:
    """Search again, with crashes and zombies at the library calls that the test doesn't watch.

    Returns:
        The report, if a run breaks the test's own assertion: then the first search's pass was wrong.
    """
    faults = tuple(fault for fault in bounds.faults if fault in {CRASH, ZOMBIE})
    if not player.findings.has_library_calls or not faults:
        return None
    player.steps_unwatched = True
    player.usual = None  # the library calls are new steps, so `Search` has to count again
    try:
        report = Search(player, replace(bounds, faults=faults, max_switches=0)).run()
    except Exception:  # nothing resets what those calls write, so this search can be impossible
        return None
    return report if report.story else None


def _give_verdict(search: Callable[[], Report]) -> None:
    """Run a search for a test runner or a notebook: raise if the job is unsafe, or else print and warn."""
    try:
        report = search()
    except CrashTestError as error:
        keep_users_frames(error)
        raise

    if in_notebook():
        sys.modules["IPython.display"].display(report)
    elif report.story is None:  # a failure's report is in the exception
        print(report)

    if report.story is not None:
        failure = report.story.failure
        if failure is None or failure.__traceback__ is None:
            raise UnsafeJobError(report) from None
        keep_users_frames(failure)
        raise UnsafeJobError(report) from failure

    for warning in report.warnings:  # pytest hides what a passing test prints
        warnings.warn(f"{report.name}: {warning}", stacklevel=3)
    if report.bounds.auto and report.stopped_at:
        limit = report.bounds.max_stories
        warnings.warn(f"{report.name}: the search stopped at max_stories={limit}.", stacklevel=3)


class Search:
    """A breadth-first search over plans: each plan is extended by one more fault or switch after its last."""

    def __init__(self, player: Player, bounds: Bounds) -> None:
        self.player = player
        self.bounds = bounds
        self.name = player.name

    def run(self) -> Report:
        """Try every plan within the bounds, and return the report.

        After a failure, it skips plans with the same kinds of fault and goes on with the others.
        """
        plain = self._start()
        if plain.harm:  # unsafe even without a fault, so there is nothing to search
            plain.failure = AssertionError(plain.harm)
            return Report(self.name, self.bounds, 1, plain, plain, ((),))

        failed: dict[frozenset[str], Story] = {}  # the first failing run with each set of faults
        tried = 1
        # A branch yields the extensions of one run that passed. The loop adds branches while it drains them.
        branches = deque([self._extensions(plain)])
        for plan, expected_points in _drain(branches):
            kinds = frozenset(faults_of(plan))
            has_failing_faults = any(known <= kinds for known in failed)
            if has_failing_faults:  # it would only show a known failure again
                continue
            if tried == self.bounds.max_stories:
                return self._report(plain, list(failed.values()), tried, stopped_at=len(plan))

            story = self.player.play(plan)
            tried += 1
            if story.points[: len(expected_points)] != expected_points:
                raise self._not_deterministic("it took other steps when a story was repeated")
            if story.failure is None:
                branches.append(self._extensions(story))
            else:
                failed[kinds] = story

        if tried == 1 and (self.bounds.auto or self.bounds.faults == (OVERLAP,)):
            raise CrashTestError(
                f"{self.name}: {' or '.join(self.bounds.faults)} can strike nowhere, so the test can't fail. "
                "An overlap needs two jobs."
            )
        if not failed and CRASH in self.bounds.faults and self.player.findings.reads_clock_at:
            midnight.check(self.player, plain)
        return self._report(plain, list(failed.values()), tried)

    def replay(self, plan: Plan) -> Report:
        """Run one given plan instead of searching, and return its report."""
        plain = self._start()
        story = self.player.play(plan)
        for index, move in plan:
            if index >= len(story.points) or move not in story.points[index].moves:
                raise CrashTestError(
                    f"{self.name}: the story doesn't fit the job's steps. Run it without story=."
                )
        return replace(self._report(plain, [story] if story.failure else [], 1), replayed=plan)

    def _start(self) -> Story:
        """Run the test without faults and return that run; raise if it fails, has no steps or can't repeat."""
        player = self.player
        plain = self._without_fault()
        first_story = plain
        first_outcome = player.outcome
        if self.bounds.auto:  # the first run has filled the program's caches, so it can have more steps
            plain = self._without_fault(probes=True)
        if not plain.steps:
            raise self._no_steps()
        if self.bounds.auto:
            player.learn(first_story, first_outcome, plain)
        self._confirm(plain, probes=not self.bounds.auto)
        player.usual = Counter(step.name for step in plain.steps)
        return plain

    def _without_fault(self, *, probes: bool = False) -> Story:
        """Play a run without faults and return it. If it fails, raise its failure or the likely cause."""
        plain = self.player.play((), explains=True, probes=probes)
        if plain.failure is None:
            return plain
        if isinstance(plain.failure, NeverCompletesError):
            why = f"the job never completes, even without a fault: {plain.failure}"
            raise self._no_verdict(why) from plain.failure.__cause__

        findings = self.player.findings
        if findings.failing:  # the test's assertion fails only because a task does
            refusal = next(iter(findings.failing.values()))
            raise self._no_verdict(str(refusal)) from refusal.__cause__

        if cause := chance.cause(findings):
            plain.failure.add_note(cause)
        for warning in findings.warnings.values():
            plain.failure.add_note(warning)
        plain.failure.add_note(f"{self.name} fails without any fault. Fix that first.")
        raise plain.failure

    def _moves_left(self, plan: Plan) -> list[str]:
        """Return the faults and switches that the plan of the latest run can get within the bounds."""
        faults = faults_of(plan)
        moves: list[str] = []
        if len(faults) < self.bounds.max_faults:
            moves += self.bounds.faults
            # The 503 comes last: a job that other faults break too is shown with one of those.
            if ERROR in self.bounds.faults:
                moves.append(UNAVAILABLE)

        # A job that is slow before its first step only lets the next job start first. Interrupting
        # that one is the mirror image of an overlap, so the switch is free.
        free_switches = sum(1 for index, move in plan if move == OVERLAP and index in self.player.first_steps)
        switches = len(plan) - len(faults)
        has_two_workers = ZOMBIE in faults or OVERLAP in faults
        if has_two_workers and switches < self.bounds.max_switches + free_switches:
            moves.append(SWITCH)
        return moves

    def _extensions(self, latest: Story) -> Iterator[_Candidate]:
        """Return the plans that extend the latest run's by one move. Each is made when its turn comes."""
        moves = self._moves_left(latest.plan)
        if not moves:
            return iter(())  # this keeps none of the run's points in memory
        return _extended(latest.plan, latest.points, moves)

    def _confirm(self, story: Story, *, probes: bool = False) -> Story:
        """Replay a run and return the replay; raise `CrashTestError` if its steps or its result differ."""
        again = self.player.play(story.plan, explains=True, probes=probes)
        if again.points != story.points:
            raise self._not_deterministic("it took other steps when a story was repeated")
        if (again.failure is None) != (story.failure is None):
            failure = again.failure or story.failure
            raise self._not_deterministic(
                f"the same story passed and failed ({error_text(failure)})"
            ) from failure
        return again

    def _report(self, plain: Story, failed: list[Story], tried: int, stopped_at: int | None = None) -> Report:
        """Return the search's report, after making sure that its first failure can be repeated."""
        player = self.player
        story = None
        if failed:
            for _ in range(_REPLAYS_AGAINST_CHANCE if player.findings.chance else 1):
                self._confirm(plain)  # state that piles up from story to story must not be blamed on a fault
                story = self._confirm(failed[0])
        return Report(
            self.name,
            self.bounds,
            tried,
            plain,
            story,
            tuple(faults_of(run.plan) for run in failed),
            stopped_at,
            unwatched=player.unwatched(),
            notes=tuple(player.findings.notes) if player.findings.auto else (),
            counts_unwatched=player.steps_unwatched,
            doubts=tuple(player.findings.warnings.values()),
        )

    def _no_steps(self) -> CrashTestError:
        """Return the error for a job that made no step, with advice on how to watch its calls."""
        findings = self.player.findings
        cure = "Give trial.run a job that calls something from trial.watch, trial.patch or trial.connect."
        if self.bounds.auto:
            cure = f"It used none of the libraries that auto=True watches. {cure}"
        elif unwatched := self.player.unwatched():
            cure = f"Not watched: {'; '.join(unwatched)}. Use @crash_test(auto=True), or trial.patch."

        problem = f"made no step, so no fault can strike and the test can't fail. {cure}"
        if findings.pool_at:
            return UnwatchedError(
                f"{self.name}: the job uses a thread pool at {findings.pool_at}, but {problem}"
            )
        return self._no_verdict(" ".join([f"the job {problem}", *findings.unfit.values()]))

    def _not_deterministic(self, sign: str) -> CrashTestError:
        cause = f"{chance.cause(self.player.findings)} {_HOW_TO_BE_DETERMINISTIC}".strip()
        return CrashTestError(f"{self.name} isn't deterministic: {sign}. {cause}")

    def _no_verdict(self, why: str) -> CrashTestError:
        """Return a `CrashTestError` that gives the reason and the warnings so far, which may explain it."""
        return CrashTestError("\n".join([f"{self.name}: {why}", *self.player.findings.warnings.values()]))


def _extended(plan: Plan, points: list[Point], moves: list[str]) -> Iterator[_Candidate]:
    """Yield the plan with each of the moves added, at each later point where that move is possible."""
    start = max((index + 1 for index, _ in plan), default=0)
    for move in moves:
        for index in range(start, len(points)):
            if move in points[index].moves:
                yield (*plan, (index, move)), points[: index + 1]


def _drain(branches: deque[Iterator[_Candidate]]) -> Iterator[_Candidate]:
    """Yield the candidates of each branch in turn, also of the branches that are added meanwhile."""
    while branches:
        yield from branches.popleft()
