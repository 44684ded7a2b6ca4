"""`crash_test`: runs a test once for each plan of faults, starting with the shortest plans."""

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
from jobqueue.handler_threads import finished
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

_FRESH = (
    "Build the fakes and the database inside the test, and keep chance and the clock out of the job's path."
)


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
    if faults is None:
        faults = ALL_FAULTS if auto else FAULTS
    if max_switches is None:
        max_switches = 0 if auto else 2
    chosen = {faults} if isinstance(faults, str) else set(faults)
    if not chosen or not chosen <= set(ALL_FAULTS):
        raise ValueError(f"faults: expected some of {', '.join(ALL_FAULTS)}; got {sorted(chosen, key=str)}")
    bounds = Bounds(
        tuple(fault for fault in ALL_FAULTS if fault in chosen),
        check_integer("max_faults", max_faults, low=1),
        check_integer("max_switches", max_switches, low=0),
        check_integer("max_stories", max_stories, low=2),
        auto,
    )
    check_integer("hang_millis", hang_millis, low=1)
    only = None if story is None else read_plan(story)

    def decorate(test: Callable[..., object]) -> Any:
        name, signature = getattr(test, "__name__", "test"), inspect.signature(test)
        trial_name = _trial_parameter(name, signature)
        others = signature.replace(
            parameters=[p for p in signature.parameters.values() if p.name != trial_name]
        )

        def report(*args: object, **kwargs: object) -> Report:
            # A decorator below, such as `mock.patch`, adds the arguments that are missing here.
            given = (others.bind_partial if hasattr(test, "__wrapped__") else others.bind)(
                *args, **kwargs
            ).arguments

            def body(trial: Trial) -> None:
                call = signature.bind_partial()
                call.arguments.update(given, **{trial_name: trial})
                call.apply_defaults()
                finished(test(*call.args, **call.kwargs))

            hooks = Hooks(Findings(auto, ignored))
            with hooks.installed(LIBRARIES):
                player = Player(name, body, hang_millis, hooks, asserts=_has_assertion(test))
                if only is not None:
                    player.steps_unwatched = str(story).startswith(UNWATCHED)
                    return Search(player, bounds).replay(only)
                found = Search(player, bounds).run()
                return found if found.story else _among_unwatched(player, bounds) or found

        @functools.wraps(test)
        def run(*args: object, **kwargs: object) -> None:
            try:
                found = report(*args, **kwargs)
            except CrashTestError as error:
                keep_users_frames(error)
                raise
            _show(found)
            if found.story is not None:
                failure = found.story.failure
                if failure is None or failure.__traceback__ is None:
                    raise UnsafeJobError(found) from None
                keep_users_frames(failure)
                raise UnsafeJobError(found) from failure
            for warning in found.warnings:  # pytest hides what a passing test prints
                warnings.warn(f"{name}: {warning}", stacklevel=2)
            if auto and found.stopped_at:
                warnings.warn(f"{name}: the search stopped at max_stories={max_stories}.", stacklevel=2)

        vars(run).update(__signature__=others, report=report)  # pytest reads the fixtures from the signature
        return run

    return decorate if test is None else decorate(test)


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


def _among_unwatched(player: Player, bounds: Bounds) -> Report | None:
    """Search again, with crashes and zombies at the library calls that the test doesn't watch.

    Returns:
        The report, if a run breaks the test's own assertion: then the first search's pass was wrong.
    """
    faults = tuple(fault for fault in bounds.faults if fault in {CRASH, ZOMBIE})
    if not player.findings.has_library_calls or not faults:
        return None
    player.steps_unwatched, player.usual = True, None
    try:
        report = Search(player, replace(bounds, faults=faults, max_switches=0)).run()
    except Exception:  # nothing resets what those calls write, so this search can be impossible
        return None
    return report if report.story else None


def _show(report: Report) -> None:
    """Show a report as a picture in a notebook. Elsewhere print a pass; a failure is in the exception."""
    if in_notebook():
        sys.modules["IPython.display"].display(report)
    elif report.story is None:
        print(report)


class Search:
    """A breadth-first search over plans: each plan is extended by one more fault or switch after its last."""

    def __init__(self, player: Player, bounds: Bounds) -> None:
        self.player, self.bounds, self.name = player, bounds, player.name

    def run(self) -> Report:
        """Try every plan within the bounds, and return the report.

        After a failure, it skips plans with the same kinds of fault and goes on with the others.
        """
        plain = self._start()
        if plain.harm:
            plain.failure = AssertionError(plain.harm)
            return Report(self.name, self.bounds, 1, plain, plain, ((),))
        branches = deque([self._children(plain.plan, plain.points, 0)])
        failed: dict[frozenset[str], Story] = {}
        tried = 1
        while branches:
            for plan, expected in branches.popleft():
                kinds = frozenset(faults_of(plan))
                if any(known <= kinds for known in failed):
                    continue
                if tried == self.bounds.max_stories:
                    return self._report(plain, list(failed.values()), tried, stopped_at=len(plan))
                story, tried = self.player.play(plan), tried + 1
                if story.points[: len(expected)] != expected:
                    raise self._not_deterministic("it took other steps when a story was repeated")
                # A job that is slow before its first step only lets the next job start first. Interrupting
                # that one is the mirror image of an overlap, so the switch is free.
                free = sum(move == OVERLAP and at in self.player.first_steps for at, move in plan)
                if story.failure is not None:
                    failed[kinds] = story
                elif self._moves_left(plan, free):
                    branches.append(self._children(plan, story.points, free))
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
        plain, story = self._start(), self.player.play(plan)
        if any(at >= len(story.points) or move not in story.points[at][1] for at, move in plan):
            raise CrashTestError(f"{self.name}: the story doesn't fit the job's steps. Run it without story=.")
        return replace(self._report(plain, [story] if story.failure else [], 1), replayed=plan)

    def _start(self) -> Story:
        """Run the test without faults and return that run; raise if it fails, has no steps or can't repeat."""
        player = self.player
        plain = self._without_fault()
        first = plain, player.outcome
        if self.bounds.auto:  # the first run has filled the program's caches, so it can have more steps
            plain = self._without_fault(probes=True)
        if not plain.steps:
            cure = "Give trial.run a job that calls something from trial.watch, trial.patch or trial.connect."
            if self.bounds.auto:
                cure = f"It used none of the libraries that auto=True watches. {cure}"
            elif unwatched := player.unwatched():
                cure = f"Not watched: {'; '.join(unwatched)}. Use @crash_test(auto=True), or trial.patch."
            words = f"made no step, so no fault can strike and the test can't fail. {cure}"
            if where := player.findings.pool_at:
                raise UnwatchedError(f"{self.name}: the job uses a thread pool at {where}, but {words}")
            raise self._no_verdict(" ".join([f"the job {words}", *player.findings.unfit.values()]))
        if self.bounds.auto:
            player.learn(first, plain)
        self._confirm(plain, probes=not self.bounds.auto)
        player.usual = Counter(step.name for step in plain.steps)
        return plain

    def _without_fault(self, *, probes: bool = False) -> Story:
        plain = self.player.play((), explains=True, probes=probes)
        if isinstance(plain.failure, NeverCompletesError):
            words = f"the job never completes, even without a fault: {plain.failure}"
            raise self._no_verdict(words) from plain.failure.__cause__
        if plain.failure is not None:
            for refusal in self.player.findings.failing.values():
                raise self._no_verdict(str(refusal)) from refusal.__cause__
            for cause in filter(
                None, [chance.cause(self.player.findings), *self.player.findings.warnings.values()]
            ):
                plain.failure.add_note(cause)
            plain.failure.add_note(f"{self.name} fails without any fault. Fix that first.")
            raise plain.failure
        return plain

    def _moves_left(self, plan: Plan, free_switches: int) -> tuple[str, ...]:
        """Return the faults and worker switches that can be added to a plan without exceeding the bounds."""
        faults = faults_of(plan)
        has_two_workers = ZOMBIE in faults or OVERLAP in faults
        can_switch = has_two_workers and len(plan) - len(faults) < self.bounds.max_switches + free_switches
        # The 503 comes last: a job that other faults break too is shown with one of those.
        moves = self.bounds.faults + (UNAVAILABLE,) * (ERROR in self.bounds.faults)
        return moves * (len(faults) < self.bounds.max_faults) + (SWITCH,) * can_switch

    def _children(self, plan: Plan, points: list[Point], free: int) -> Iterator[tuple[Plan, list[Point]]]:
        """Yield each plan that extends this one by a fault or a worker switch.

        Each comes with the steps that its run must repeat up to there, to check that the test is deterministic.
        """
        start = plan[-1][0] + 1 if plan else 0
        for move in self._moves_left(plan, free):
            for at, (_, possible) in enumerate(points[start:], start):
                if move in possible:
                    yield (*plan, (at, move)), points[: at + 1]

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
        story, player = None, self.player
        if failed:
            for _ in range(_REPLAYS_AGAINST_CHANCE if player.findings.chance else 1):
                self._confirm(plain)  # state that piles up from story to story must not be blamed on a fault
                story = self._confirm(failed[0])
        unsafe = tuple(faults_of(each.plan) for each in failed)
        return Report(
            self.name,
            self.bounds,
            tried,
            plain,
            story,
            unsafe,
            stopped_at,
            unwatched=player.unwatched(),
            notes=tuple(player.findings.notes) if player.findings.auto else (),
            counts_unwatched=player.steps_unwatched,
            doubts=tuple(player.findings.warnings.values()),
        )

    def _not_deterministic(self, sign: str) -> CrashTestError:
        cause = f"{chance.cause(self.player.findings)} {_FRESH}".strip()
        return CrashTestError(f"{self.name} isn't deterministic: {sign}. {cause}")

    def _no_verdict(self, why: str) -> CrashTestError:
        """Return a `CrashTestError` that gives the reason and the warnings so far, which may explain it."""
        return CrashTestError("\n".join([f"{self.name}: {why}", *self.player.findings.warnings.values()]))
