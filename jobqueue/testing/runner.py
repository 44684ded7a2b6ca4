"""Calls the test function once, in a fresh testbed that is restored afterwards.

This module doesn't judge the result.

search.py creates one `Runner` for a search. A run takes two calls:

    testbed = runner.new_testbed(plan)   # a new queue and new workers, with the faults to inject
    outcome = runner.run(testbed)        # `testbed.story` then has the steps, and the test's error if it failed

player.py does that for the runs that are judged. auto/runner.py has the subclass for `auto`.

A *search* is all runs of one crash test, and its `Findings` has the settings and the warnings that they share.
A `Testbed` holds the state of one run, and undoes that run's writes. A *step* is a job's watched call. `auto`
is `crash_test(auto=True)`, in which a run's *effects*, such as its rows and emails, go into an `Outcome`.
"""

from collections.abc import Callable
from contextlib import ExitStack
from typing import TYPE_CHECKING

from jobqueue.testing.outside import chance, guards, log_locks, signals
from jobqueue.testing.outside.effects import Outcome
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import RunOptions, Testbed
from jobqueue.testing.story import CrashTestError, Plan, Story
from jobqueue.testing.story_table import story_text
from jobqueue.testing.trial import Trial
from jobqueue.testing.verdict.fakes import UncheckedCalls
from jobqueue.testing.workers import garbage
from jobqueue.testing.workers.attempt import is_hit_by_fault
from jobqueue.testing.workers.delivery import Delivery
from jobqueue.testing.workers.run_queue import NeverCompletesError

if TYPE_CHECKING:
    from collections import Counter

__tracebackhide__ = True  # hides this file's frames from pytest's tracebacks


class Runner:
    """Runs one test function repeatedly.

    Args:
        name: the test's name.
        body: the test function.
        hang_millis: how long a worker can run without a step.
        hooks: the libraries' hooks, which are installed.
        asserts: whether the test has assertions of its own.

    Attributes:
        usual_calls: how often each call occurs without a fault. None until exploration.py has counted them.
        unchecked_calls: what the runs so far have shown about the test's fakes.
    """

    def __init__(
        self, name: str, body: Callable[[Trial], None], hang_millis: int, hooks: Hooks, *, asserts: bool
    ) -> None:
        self.name = name
        self.findings = hooks.findings
        self.asserts = asserts
        self.usual_calls: Counter[str] | None = None
        self.unchecked_calls = UncheckedCalls(asserts=asserts)
        self._body = body
        self._hang_millis = hang_millis
        self._hooks = hooks

        # These patch the whole process. `Hooks.installed` undoes them when the search ends.
        self.findings.cleanup.enter_context(garbage.collector_off(is_hit_by_fault))
        guards.install(hooks)
        signals.install(hooks)
        log_locks.install(hooks)
        chance.install(hooks)

    def new_testbed(
        self, plan: Plan, options: RunOptions, *, records_details: bool = True, findings: Findings | None = None
    ) -> Testbed:
        """Build the `Testbed`, with a new queue and new workers, for one run with the faults in `plan`.

        Args:
            plan: the faults to inject.
            options: how else the run differs from an ordinary one.
            records_details: whether to record what a report needs, such as each step's source line.
            findings: where the run's notes and warnings go, if not into the search's own findings.
        """
        garbage.start_run()
        delivery = Delivery(Story(plan), self.usual_calls, self._hang_millis, records_details=records_details)
        return Testbed(delivery, findings or self.findings, options)

    def run(self, testbed: Testbed) -> Outcome:
        """Call the test function once, and return the testbed's `Outcome`, which is empty without `auto`."""
        story = testbed.story
        try:
            self._call_test(testbed)
        except CrashTestError as error:  # there can be no verdict; show how far the run got
            message = f"{self.name}: {error}\n\n{story_text(story)}".strip()
            raise type(error)(message) from error.__cause__
        except BaseException as error:
            if not _is_test_failure(error):
                raise
            story.failure = error
        return testbed.outcome

    def _call_test(self, testbed: Testbed) -> None:
        # The testbed is restored after the test's connections have closed, and before its folder is deleted.
        with ExitStack() as folders, testbed.entered(), ExitStack() as cleanup:
            trial = Trial(testbed.delivery, cleanup)
            trial._attach_to_run(testbed, self._hooks, folders)  # noqa: SLF001 - kept out of the API that tests use
            try:
                self._body(trial)
            finally:
                # `Testbed.abort_search` has raised this error already. But a library can have caught it, or
                # raised its own error instead.
                if testbed.abort_error is not None:
                    raise testbed.abort_error


def _is_test_failure(error: BaseException) -> bool:
    """Return whether an error means that the test has failed, unlike `KeyboardInterrupt` or a skip."""
    is_from_pytest = type(error).__name__ == "Failed"  # `pytest.fail` and `pytest.raises` raise no `Exception`
    return isinstance(error, Exception | NeverCompletesError) or is_from_pytest
