"""Builds the `Judge` for `auto` from three runs without a fault, or explains why those runs can't be used.

The runs must have the same effects, apart from ids, times and tokens. Two of them have just been played by
exploration.py. The third has its clock set ahead, which shows the values that are times.

    auto     `crash_test(auto=True)`, in which a run with faults must have the effects of a run without
    effect   something that a job leaves behind, such as a row or an email; an `Outcome` has a run's effects
    subject  the table or service that an effect belongs to
    step     a job's watched call. It's a `Line` of the run's `Story`: `name` is what it calls, `where` is its
             source line, and `changed` says whether it had an effect.

Creating a `Judge` raises `CrashTestError` if the runs that it's given differ.
"""

from collections import Counter
from functools import partial

from jobqueue.testing.auto.runner import AutoRunner
from jobqueue.testing.auto.verdict.comparison import UnsteadyError
from jobqueue.testing.auto.verdict.judge import SHIFT_SECONDS, Judge
from jobqueue.testing.outside import chance
from jobqueue.testing.outside.effects import Outcome
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.testbed import RunOptions
from jobqueue.testing.player import JudgeRun, Run
from jobqueue.testing.story import CrashTestError, Line, Story
from jobqueue.testing.story_table import story_text

__tracebackhide__ = True  # hides this file's frames from pytest's tracebacks

_LEFTOVER_STATE_ADVICE = (
    "Either some state carries over from one run to the next, such as a fake's data or a module's variable, "
    "or the test's data varies. Set that state or data in the test's body, or name the effect that differs in "
    "ignore=[...]."
)


def build_judge(runner: AutoRunner, first: Run, second: Run) -> JudgeRun:
    """Return the function that compares later runs' effects, given the test's first two runs without faults.

    Raise `CrashTestError` if the runs without faults differ, or if there is nothing to compare.
    """
    findings = runner.findings
    shifted = _play_without_fault(runner, RunOptions(), SHIFT_SECONDS)
    try:
        judge = _build_judge_from_runs(runner, first, second, shifted)
        if not judge.subjects and not runner.asserts:  # there is neither an effect nor an assertion
            raise _build_no_effects_error(findings)
    except CrashTestError as error:
        sentences = [f"{runner.name}: {error}"]
        if isinstance(error, UnsteadyError) and not findings.has_random_data:
            sentences.append(_LEFTOVER_STATE_ADVICE)
        if cause := chance.cause(findings):
            sentences.append(cause)
        raise CrashTestError(f"{' '.join(sentences)}\n\n{story_text(second.story)}") from None
    return judge.judge


def _play_without_fault(runner: AutoRunner, options: RunOptions, shift_seconds: int) -> Outcome:
    return runner.run(runner.new_testbed(plan=(), options=options), shift_seconds)


def _build_judge_from_runs(runner: AutoRunner, first: Run, second: Run, shifted: Outcome) -> Judge:
    """Build a `Judge` that expects the effects of these three runs without faults.

    If the runs differ only because the first run did extra work, a new run replaces the first. For example, a
    job can fetch an access token in the first run and keep it for the later ones.
    """
    play = partial(_play_without_fault, runner)
    new_judge = partial(Judge, plain=second.story, play=play, findings=runner.findings)
    try:
        return new_judge([second.outcome, first.outcome, shifted])
    except CrashTestError as error:
        extra_steps = _list_extra_effect_steps(first.story, second.story)
        first_only_did_more = extra_steps and not _list_extra_effect_steps(second.story, first.story)
        if not first_only_did_more or not second.outcome.effects:
            raise
        try:
            judge = new_judge([second.outcome, play(RunOptions(), shift_seconds=0), shifted])
        except CrashTestError:
            raise error from None

    for step in extra_steps:
        _report_untested_step(step, runner.findings)
    return judge


def _list_extra_effect_steps(story: Story, other: Story) -> list[Line]:
    """Return the steps with an effect that occur more often in `story` than in `other`."""
    extra_counts = _count_effects_by_call_site(story) - _count_effects_by_call_site(other)
    return [step for step in story.steps if (step.name, step.where) in extra_counts]


def _count_effects_by_call_site(story: Story) -> Counter[tuple[str, str]]:
    return Counter((step.name, step.where) for step in story.steps if step.changed)


def _report_untested_step(step: Line, findings: Findings) -> None:
    """Tell the user that no fault was injected at a step, because only the first run made that step."""
    note = f"Only the first run called {step.name} ({step.where}), so no fault was injected at that step."
    if step.where in findings.lines_run:  # the line ran again and made no step, so a library has a cache
        findings.note(note)
    else:  # the user's own state has skipped the line
        advice = "If a variable makes later runs skip that step, reset the variable in the test's body."
        findings.warnings[step.where] = f"{note} {advice}"


def _build_no_effects_error(findings: Findings) -> CrashTestError:
    problem = (
        "in a run without faults, the job changes nothing that the test compares, so no run could fail. Give "
        "the job some work to do, use a fake that records its calls, or add an assertion."
    )
    if findings.ignore:
        problem += " Also check that ignore=[...] doesn't cover all of the job's effects."
    return CrashTestError(problem)
