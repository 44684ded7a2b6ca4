"""Runs the test with one plan of faults, and decides whether that run passed.

exploration.py calls `play` for each plan, and `confirm` before it trusts a result. runner.py calls the test.
A run fails if the test raised, if a hook marked it as unsafe, or with `auto` if its effects differ from those
of a run without faults. A run that passed can still add warnings to the findings.

    step      a job's watched call; a *point* is the place before a step or before the worker's report
    plan      which fault to inject at which point, such as `((2, "crash"),)`; `()` is a run without faults
    story     the record of one run; a hook that finds the run unsafe puts the reason into `story.harm`
    testbed   the story, the queue and the workers of one run, to which the hooks in the libraries report
    findings  the settings and the warnings that all runs of one crash test (a *search*) share
    auto      `crash_test(auto=True)`: libraries can do real I/O, and their effects are compared
"""

from collections.abc import Callable
from contextlib import nullcontext
from typing import NamedTuple

from jobqueue.arguments import error_text
from jobqueue.testing.outside import chance, process_id
from jobqueue.testing.outside.effects import Outcome
from jobqueue.testing.outside.probe import probe_io
from jobqueue.testing.outside.testbed import RunOptions, Testbed
from jobqueue.testing.runner import Runner
from jobqueue.testing.story import CrashTestError, Plan, Story
from jobqueue.testing.story_table import story_text
from jobqueue.testing.verdict import doubts
from jobqueue.testing.workers.attempt import Profile
from jobqueue.testing.workers.run_queue import NeverCompletesError

__tracebackhide__ = True  # hides this file's frames from pytest's tracebacks

_HOW_TO_BE_DETERMINISTIC = (
    "Create the fakes and the database inside the test, and make sure that the job's steps don't depend on "
    "random values or on the clock."
)


class Run(NamedTuple):
    """The result of running the test once with one plan of faults.

    Attributes:
        story: its steps. Its `failure` is None if it passed.
        outcome: with `auto`, its effects.
        first_steps: the indexes in `story.points` at which an attempt makes its first step.
        unraised_errors: the indexes at which the planned error was provoked, but the real call succeeded.
    """

    story: Story
    outcome: Outcome
    first_steps: set[int]
    unraised_errors: set[int]

    def fits_plan(self) -> bool:
        """Return whether each planned fault and worker switch was possible at its point in this run."""
        points = self.story.points
        return all(index < len(points) and move in points[index].moves for index, move in self.story.plan)


JudgeRun = Callable[[Story, Outcome, list[int]], None]
"""Compares a run's effects with the expected ones, given the numbers of its jobs that run only once."""


class Player:
    """Runs the test with a given plan of faults, and decides whether each run passed.

    Args:
        runner: calls the test.
        probe: the profile function for the runs in which every call is inspected.

    Attributes:
        judge: with `auto`, compares each run's effects. exploration.py sets it after the first runs.
    """

    def __init__(self, runner: Runner, probe: Profile) -> None:
        self.runner = runner
        self.name = runner.name
        self.findings = runner.findings
        self.judge: JudgeRun | None = None
        self._probe = probe

    def play(self, plan: Plan, *, records_details: bool = False, probes: bool = False) -> Run:
        """Run the test function once with the faults in `plan`, and check the result.

        With `records_details`, also record what a report needs, such as each step's source line. With
        `probes`, inspect every function call of the job to find what the hooks miss, which is slow.
        """
        findings = self.findings
        testbed = self.runner.new_testbed(plan, RunOptions(), records_details=records_details or findings.auto)
        # Only the probe can tell whether the job uses a library that lacks a hook.
        if probes or (findings.missing_hooks and findings.auto):
            testbed.delivery.profile = self._probe  # each worker's thread passes it to `sys.setprofile`
        elif not (findings.auto and plan):  # too slow for all runs of an ORM, which makes many calls
            testbed.delivery.profile = probe_io
        with chance.noticed(findings) if probes else nullcontext():
            outcome = self.runner.run(testbed)

        self._judge_run(testbed, outcome)
        return Run(testbed.story, outcome, testbed.delivery.first_steps, testbed.delivery.unraised_errors)

    def _judge_run(self, testbed: Testbed, outcome: Outcome) -> None:
        """Decide whether a finished run failed in a way that the test's own assertions missed.

        If so, set `testbed.story.failure`. If the run passed, add any warnings about it.
        """
        story = testbed.story
        jobs_finished = testbed.has_outcome and not isinstance(story.failure, NeverCompletesError)
        if self.judge is not None and jobs_finished:
            self.judge(story, outcome, testbed.producers)  # it sets `story.failure` if effects differ
        if testbed.has_faults and story.harm and story.failure is None:
            story.failure = AssertionError(story.harm)
        self._check_process_id_use(testbed)
        if story.failure is None:
            self.runner.unchecked_calls.check(testbed)
            doubts.check(testbed)

    def _check_process_id_use(self, testbed: Testbed) -> None:
        """Warn if the job read back its own process id, for example from a lock file.

        If the run failed, raise `CrashTestError` instead. The simulated workers are threads with one process
        id, so the result of such a run can't be trusted.
        """
        story = testbed.story
        where = process_id.line_that_read_pid(testbed)
        if not where or not testbed.has_faults:
            return
        problem = (
            f"reads a stored process id at {where}. The crash test's workers are threads, so they all have "
            "the same process id, and a dead worker seems to be alive. Replace the lock that uses this id "
            "with a fake, or use fcntl.flock."
        )
        if story.failure is not None:
            raise CrashTestError(f"{self.name}: the job {problem}\n\n{story_text(story)}")
        testbed.findings.warn(f"The job {problem}")

    def confirm(self, story: Story, *, probes: bool = False) -> Story:
        """Repeat a run to check that it's reproducible, and return the new run's record.

        Raise `CrashTestError` if the steps or the result differ.
        """
        replay = self.play(story.plan, records_details=True, probes=probes).story
        if replay.points != story.points:
            raise self.other_steps_error()
        if (replay.failure is None) != (story.failure is None):
            failure = replay.failure or story.failure
            raise self._build_nondeterminism_error(
                f"the same run passed once and failed once ({error_text(failure)})"
            ) from failure
        return replay

    def other_steps_error(self) -> CrashTestError:
        """Return the error for a test that made different steps when a run was repeated."""
        return self._build_nondeterminism_error("the job made different steps when a run was repeated")

    def _build_nondeterminism_error(self, symptom: str) -> CrashTestError:
        cause = f"{chance.cause(self.findings)} {_HOW_TO_BE_DETERMINISTIC}".strip()
        return CrashTestError(f"{self.name} isn't deterministic: {symptom}. {cause}")
