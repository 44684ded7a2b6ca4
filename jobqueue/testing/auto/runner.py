"""The `Runner` for `auto`: it sets the clocks, saves what a run will change, and returns the run's effects."""

import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from jobqueue.testing.auto import file_writes, saved_files
from jobqueue.testing.auto.databases.database import watch_connection
from jobqueue.testing.auto.story_time import StoryTime
from jobqueue.testing.auto.verdict.fake_effects import effects_on_fakes
from jobqueue.testing.outside.effects import Outcome
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.ignoring import without_ignored
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.runner import Runner
from jobqueue.testing.trial import Trial

__tracebackhide__ = True  # hides this file's frames from pytest's tracebacks


class AutoRunner(Runner):
    """Runs one test function repeatedly, on simulated clocks, and collects each run's effects."""

    def __init__(
        self, name: str, body: Callable[[Trial], None], hang_millis: int, hooks: Hooks, *, asserts: bool
    ) -> None:
        self.clocks = StoryTime(hooks)
        super().__init__(name, body, hang_millis, hooks, asserts=asserts)
        file_writes.install(hooks)

    def run(self, testbed: Testbed, shift_seconds: int = 0) -> Outcome:
        """Call the test function once, with the clock set ahead by `shift_seconds`, and return the effects."""
        testbed.save_paths = partial(saved_files.save, testbed)
        testbed.watch_rows = partial(watch_connection, testbed)
        started = time.time()
        self.clocks.shift_seconds = shift_seconds
        self.clocks.patch_imported_names()

        outcome = super().run(testbed)

        simulated_seconds = testbed.delivery.now() / 1000  # how far the queue's clock has moved in this run
        ended = time.time() + shift_seconds + simulated_seconds
        effects = outcome.effects + effects_on_fakes(testbed, asserts=self.asserts)
        effects = without_ignored(effects, self.findings.ignore)
        return replace(outcome, effects=effects, started=started, ended=ended)
