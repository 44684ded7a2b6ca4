"""The `crash_test` decorator, which checks its options, starts the search, and reports the result.

Each call of the decorated test installs the libraries' hooks, and searches the plans of faults
(exploration.py). If a run fails, it raises `UnsafeJobError`. Otherwise it prints what it has covered.
No other module outside auto/ imports that package.
"""

import sys
import warnings
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial, wraps
from typing import Any

from jobqueue.arguments import check_flag, check_integer
from jobqueue.testing.auto import midnight
from jobqueue.testing.auto.calibration import build_judge
from jobqueue.testing.auto.libraries import LIBRARIES
from jobqueue.testing.auto.probe import auto_probe
from jobqueue.testing.auto.runner import AutoRunner
from jobqueue.testing.exploration import Search
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.probe import probe
from jobqueue.testing.player import Player
from jobqueue.testing.report import Bounds, Report, UnsafeJobError, in_notebook
from jobqueue.testing.runner import Runner
from jobqueue.testing.story import ALL_FAULTS, FAULTS, CrashTestError, Plan, read_plan
from jobqueue.testing.users_test import UsersTest
from jobqueue.testing.verdict.tracebacks import keep_users_frames

__tracebackhide__ = True  # hides this file's frames from pytest's tracebacks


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
    """Turn a test that takes a `trial` into a test that injects each fault at each step of its job.

    The decorated test takes the original's other parameters, such as fixtures. If any run fails, it raises
    `UnsafeJobError` with the shortest failing run. Otherwise it prints what it tried. To get the `Report`
    instead, call the decorated test's `report` attribute.

    Args:
        test: a function that sets up the data, calls `trial.run` and checks the result. It's called again
            for each run.
        auto: whether to watch every supported library, undo each run's writes, and assert that each run has
            the same effects as a run without faults. The test's own assertions apply too.
        ignore: with `auto`, the tables, columns and calls that may differ between runs, such as "shop_log",
            "shop_export.attempts" or "POST search.test".
        faults: which of "crash", "error", "lost_reply", "zombie" and "overlap" to try. Defaults to the first
            four, or to all five with `auto`.
        max_faults: the maximum number of faults in one run.
        max_switches: how many times a zombie and the worker that holds the lease can interrupt each other
            in one run. Defaults to 2, or to 0 with `auto`.
        max_stories: the maximum number of runs to try. A test that stops there passes with a warning.
        hang_millis: if a job makes no step for this many milliseconds of real time, the test reports that
            the job hangs.
        story: a single run to replay, such as "crash@3". Copy the value from a report's Replay line.
    """
    check_flag("auto", auto)
    ignored = (ignore,) if isinstance(ignore, str) else tuple(ignore)
    if ignored and not (auto and all(isinstance(name, str) and name for name in ignored)):
        raise ValueError(
            f"ignore: expected names of tables, columns or calls, together with auto=True; got {ignore!r}"
        )
    if max_switches is None:
        max_switches = 0 if auto else 2
    bounds = Bounds(
        faults=_parse_faults_option(faults, auto=auto),
        max_faults=check_integer("max_faults", max_faults, low=1),
        max_switches=check_integer("max_switches", max_switches, low=0),
        max_stories=check_integer("max_stories", max_stories, low=2),
        auto=auto,
        ignore=ignored,
    )
    options = _Options(
        bounds=bounds,
        hang_millis=check_integer("hang_millis", hang_millis, low=1),
        plan_to_replay=None if story is None else read_plan(story),
    )
    if test is None:  # written with parentheses, as in `@crash_test(auto=True)`
        return partial(_decorate_test, options=options)
    return _decorate_test(test, options)


@dataclass(frozen=True, slots=True)
class _Options:
    """The checked arguments of `crash_test`."""

    bounds: Bounds
    hang_millis: int
    plan_to_replay: Plan | None


def _decorate_test(test: Callable[..., object], options: _Options) -> Any:
    """Return the function that the test runner calls in place of `test`."""
    users_test = UsersTest(test)
    make_report = partial(_run_crash_test, users_test, options)

    @wraps(test)
    def decorated(*args: object, **kwargs: object) -> None:
        try:
            report = make_report(*args, **kwargs)
        except CrashTestError as error:
            keep_users_frames(error)
            raise
        _raise_or_print_report(report)

    # pytest reads the fixtures from the signature.
    vars(decorated).update(__signature__=users_test.without_trial, report=make_report)
    return decorated


def _run_crash_test(test: UsersTest, options: _Options, /, *args: object, **kwargs: object) -> Report:
    """Install the hooks, search for a failing run or replay the given one, and return the report.

    `args` and `kwargs` are the test's other arguments, such as its fixtures.
    """
    bounds = options.bounds
    body = test.bind(args, kwargs)
    hooks = Hooks(Findings(auto=bounds.auto, ignore=bounds.ignore))
    with hooks.installed(LIBRARIES):
        asserts = test.has_assertion()
        if bounds.auto:
            runner = AutoRunner(test.name, body, options.hang_millis, hooks, asserts=asserts)
            player = Player(runner, auto_probe)
            search = Search(player, bounds, partial(build_judge, runner), partial(midnight.check, runner))
        else:
            player = Player(Runner(test.name, body, options.hang_millis, hooks, asserts=asserts), probe)
            search = Search(player, bounds)
        if options.plan_to_replay is not None:
            return search.replay(options.plan_to_replay)
        return search.run()


def _parse_faults_option(faults: Iterable[str] | None, *, auto: bool) -> tuple[str, ...]:
    """Validate the option `faults`, and return the fault names in the order in which they are tried."""
    if faults is None:
        return ALL_FAULTS if auto else FAULTS
    chosen = {faults} if isinstance(faults, str) else set(faults)
    if not chosen or not chosen <= set(ALL_FAULTS):
        raise ValueError(f"faults: expected some of {', '.join(ALL_FAULTS)}; got {sorted(chosen, key=str)}")
    return tuple(fault for fault in ALL_FAULTS if fault in chosen)


def _raise_or_print_report(report: Report) -> None:
    """Raise `UnsafeJobError` if the job is unsafe, or else print the report and issue its warnings.

    A notebook displays the report in both cases.
    """
    if in_notebook():
        sys.modules["IPython.display"].display(report)
    elif not report.is_unsafe:  # a failure's report is in the exception
        print(report)

    failing_run = report.story
    if failing_run is not None:
        failure = failing_run.failure
        if failure is None or failure.__traceback__ is None:
            raise UnsafeJobError(report) from None
        keep_users_frames(failure)
        raise UnsafeJobError(report) from failure

    for warning in report.warnings:  # pytest hides what a passing test prints
        warnings.warn(f"{report.name}: {warning}", stacklevel=3)
