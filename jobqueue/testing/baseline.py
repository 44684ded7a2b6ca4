"""Starts a search by running the test without a fault, and checks that it can be crash-tested.

That run is called `plain`. It must pass, make at least one step, and go the same way when it's repeated.
exploration.py then injects faults at its steps.

    search    all runs of one crash test
    step      a job's call that the crash test watches, such as a request or a fake's method
    story     the record of one run: its steps, and its `failure` if it failed
    auto      `crash_test(auto=True)`: libraries can do real I/O, and a `Judge` compares the runs' effects
    probing   inspecting every function call of the job, to find fakes and libraries that aren't watched
    findings  the settings of the search, and what its runs have noticed so far
"""

from collections import Counter
from collections.abc import Callable

from jobqueue.testing.outside import chance
from jobqueue.testing.player import JudgeRun, Player, Run
from jobqueue.testing.story import CrashTestError, UnwatchedError
from jobqueue.testing.workers.run_queue import NeverCompletesError

__tracebackhide__ = True  # hides this file's frames from pytest's tracebacks


def play_baseline(player: Player, build_judge: Callable[[Run, Run], JudgeRun] | None) -> Run:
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
