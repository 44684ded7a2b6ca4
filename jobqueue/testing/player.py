"""Runs the test function once for a given plan of faults, and checks the result.

search.py creates one `Player` for a search, and calls `play` with each plan. Each run gets a new `Delivery`
(the queue and the workers), a new `World` (what the job changes) and a new `Trial`. `Findings` lasts for the
search. With `auto`, `learn` comes after the first two runs. From then on a `Judge` compares each run's
effects.
"""

import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack, nullcontext
from dataclasses import replace

from jobqueue.testing.outside import chance, files, guards, process
from jobqueue.testing.outside.effects import Outcome, without
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.probe import probe
from jobqueue.testing.outside.story_time import StoryTime
from jobqueue.testing.outside.world import World
from jobqueue.testing.report import story_text
from jobqueue.testing.story import CrashTestError, Line, Plan, Story
from jobqueue.testing.trial import Trial
from jobqueue.testing.verdict import doubts
from jobqueue.testing.verdict.comparison import UnsteadyError
from jobqueue.testing.verdict.fakes import Fakes
from jobqueue.testing.verdict.judge import SHIFT_SECONDS, Judge
from jobqueue.testing.workers import garbage
from jobqueue.testing.workers.attempt import is_struck
from jobqueue.testing.workers.delivery import Delivery, NeverCompletesError

__tracebackhide__ = True  # pytest shows the story, not the player

_LEFTOVER_STATE_ADVICE = (
    "Something outlives a story, such as a fake's data or a module's variable, or the test's data varies. "
    "Set it in the test's body, or name it in ignore=[...]."
)


class Player:
    """Runs one test function repeatedly, each time with a given plan of faults.

    Args:
        name: the test's name.
        body: the test function.
        hang_millis: how long a worker can run without a step.
        hooks: the libraries' hooks, which are installed.
        asserts: whether the test has assertions of its own.

    Attributes:
        usual: how often each call occurs without a fault; None while that isn't known yet.
        steps_unwatched: without `auto`, whether faults are also injected at library calls.
        outcome: with `auto`, the latest run's effects.
        first_steps: the indexes in the latest run's `points` at which an attempt makes its first step.
    """

    def __init__(
        self, name: str, body: Callable[[Trial], None], hang_millis: int, hooks: Hooks, *, asserts: bool
    ) -> None:
        self.name = name
        self.findings = hooks.findings
        self.usual: Counter[str] | None = None
        self.steps_unwatched = False
        self.outcome = Outcome()
        self.first_steps: set[int] = set()
        self._body = body
        self._hang_millis = hang_millis
        self._hooks = hooks
        self._asserts = asserts
        self._judge: Judge | None = None
        self._fakes = Fakes(asserts=asserts)
        self._time = StoryTime(hooks) if hooks.auto else None

        # These patch the whole process. `Hooks.installed` undoes them when the search ends.
        self.findings.cleanup.enter_context(garbage.collector_off(is_struck))
        guards.install(hooks)
        files.install(hooks)
        process.install(hooks)
        chance.install(hooks)

    def play(self, plan: Plan, *, explains: bool = False, probes: bool = False) -> Story:
        """Run the test function once with the faults in `plan`, and return the record of that run.

        With `explains`, also record the details that a report needs, such as each step's source line. With
        `probes`, inspect every function call of the job to find I/O that the hooks miss, which is slow.
        """
        garbage.start_run()
        delivery = Delivery(Story(plan), self.usual, self._hang_millis, explains=explains or self.findings.auto)
        # Only the probe can tell whether the job uses a library that lacks a hook.
        if probes or (self.findings.unfit and self.findings.auto):
            delivery.profile = probe
        world = World(delivery, self.findings, steps_unwatched=self.steps_unwatched)
        with chance.noticed(self.findings) if probes else nullcontext():
            self._play(world)

        story = delivery.story
        outcome = self.outcome
        jobs_finished = world.has_outcome and not isinstance(story.failure, NeverCompletesError)
        if self._judge is not None and jobs_finished:
            self._judge.judge(story, outcome, world.producers)
        if plan and story.harm and story.failure is None and not self.steps_unwatched:
            story.failure = AssertionError(story.harm)
        self._check_pid(world)
        if story.failure is None:
            self._fakes.check(world)
            doubts.check(world)

        self.outcome = outcome  # the judge can have played other runs meanwhile
        self.first_steps = delivery.first_steps
        return story

    def play_at(self, start_seconds: float, plan: Plan) -> tuple[Story, Counter[str] | None]:
        """Run the test function with the clock starting at `start_seconds`, without judging the result.

        Returns:
            The run, and its count of effects per table or service, or None if the jobs didn't finish.
        """
        garbage.start_run()
        if self._time is not None:
            self._time.patch_calendar()
        delivery = Delivery(Story(plan), self.usual, self._hang_millis, explains=True)
        # This run isn't judged, so its notes and warnings must stay out of the report.
        world = World(delivery, replace(self.findings, notes={}, warnings={}))
        try:
            self._play(world, round(start_seconds - time.time()))
        except CrashTestError:
            if not world.is_restored:  # then no later run could be trusted
                raise
            return delivery.story, None
        if not world.has_outcome:
            return delivery.story, None
        return delivery.story, Counter(effect.subject for effect in self.outcome.effects)

    def learn(self, first: Story, first_outcome: Outcome, plain: Story) -> None:
        """With `auto`: build the `Judge`, which compares all later runs with the runs without a fault.

        Args:
            first: the first run.
            first_outcome: its effects.
            plain: the second run, which has just been played.
        """
        plain_outcome = self.outcome
        shifted_outcome = self._without_fault(left_out=frozenset(), shift_seconds=SHIFT_SECONDS)
        try:
            self._judge = self._new_judge(first, plain, [plain_outcome, first_outcome, shifted_outcome])
        except CrashTestError as error:
            sentences = [f"{self.name}: {error}"]
            if isinstance(error, UnsteadyError) and not self.findings.has_random_data:
                sentences.append(_LEFTOVER_STATE_ADVICE)
            if cause := chance.cause(self.findings):
                sentences.append(cause)
            raise CrashTestError(f"{' '.join(sentences)}\n\n{story_text(plain)}") from None

    def _new_judge(self, first: Story, plain: Story, runs: list[Outcome]) -> Judge:
        """Return a `Judge`; raise `CrashTestError` if the runs differ, or have nothing to compare."""
        judge: Judge | None
        try:
            judge = Judge(runs, self._without_fault, self.findings)
        except CrashTestError:
            judge = self._without_first_run(runs, first, plain)
            if judge is None:
                raise

        if not judge.subjects and not self._asserts:
            problem = (
                "without a fault the job changes nothing that is compared, so no story could fail. "
                "Give it work to do, give it a fake that keeps its calls, or add an assertion."
            )
            if self.findings.ignore:
                problem += " Check that ignore=[...] doesn't name all its effects."
            raise CrashTestError(problem)
        return judge

    def _without_first_run(self, runs: list[Outcome], first: Story, plain: Story) -> Judge | None:
        """Return a `Judge` that ignores the first run, if that run only did extra work; otherwise None.

        For example, a job can fetch an access token in the first run and keep it for the later ones.
        """
        plain_outcome, _, shifted_outcome = runs
        only_first = _only_in(first, plain)
        if not only_first or _only_in(plain, first) or not plain_outcome.effects:
            return None
        try:
            another_outcome = self._without_fault(left_out=frozenset(), shift_seconds=0)
            judge = Judge([plain_outcome, another_outcome, shifted_outcome], self._without_fault, self.findings)
        except CrashTestError:
            return None

        for line in only_first:
            note = f"Only the first run made {line.name} ({line.where}), so no fault struck there."
            # If the user's line ran again and made no step, a library has cached the result: that's only
            # a note. If it didn't run, the user's own state has skipped it.
            if line.where in self.findings.lines_run:
                self.findings.notes[note] = None
            else:
                cure = "If a variable remembers that step, reset it in the test's body."
                self.findings.warnings[line.where] = f"{note} {cure}"
        return judge

    def _check_pid(self, world: World) -> None:
        """Warn if the job read its process id back, as from a lock file; raise instead if the run failed.

        The simulated workers are threads with one process id, so the result of such a run can't be trusted.
        """
        story = world.delivery.story
        where = world.reads_pid_at
        if not where and self.findings.asks_for_pid:
            reads = (step for step in story.steps if process.has_pid(step.outcome))
            where = next((step.where or step.name for step in reads), "")
        if not where or not story.plan:
            return
        words = (
            f"reads a process id back at {where}. The crash test's workers are threads, so they all have one "
            "id, and a dead worker seems to be alive. Replace that lock with a fake, or use fcntl.flock."
        )
        if story.failure is not None:
            raise CrashTestError(f"{self.name}: the job {words}\n\n{story_text(story)}")
        world.warn(f"The job {words}")

    def unwatched(self) -> tuple[str, ...]:
        """Return a description and source line for each I/O call at which no fault could be injected."""
        return tuple(f"{what} ({where})" for where, what in self.findings.unwatched.items())

    def _without_fault(
        self, left_out: frozenset[int], shift_seconds: int, *, skips_ids: bool = False
    ) -> Outcome:
        """Play a run without a fault for the judge, and return its effects."""
        garbage.start_run()
        delivery = Delivery(Story(()), self.usual, self._hang_millis, explains=True)
        self._play(World(delivery, self.findings, left_out=left_out, skips_ids=skips_ids), shift_seconds)
        return self.outcome

    def _play(self, world: World, shift_seconds: int = 0) -> None:
        """Call the test in `world`. Keep its error in the story, and with `auto` its effects in `outcome`."""
        story = world.delivery.story
        started = time.time()
        if self._time is not None:
            self._time.shift_seconds = shift_seconds
            self._time.patch_imported_names()
        try:
            # The world is restored after the test's own connections have closed, and before its folder goes.
            with ExitStack() as folders, world.entered(), ExitStack() as cleanup:
                trial = Trial(world.delivery, cleanup)
                trial._join(world, self._hooks, folders)  # noqa: SLF001 - no part of what a test gets
                try:
                    self._body(trial)
                finally:
                    if world.refusal is not None:  # a library can have caught it, or raised its own error
                        raise world.refusal
        except CrashTestError as error:
            words = f"{self.name}: {error}\n\n{story_text(story)}".strip()
            raise type(error)(words) from error.__cause__
        except BaseException as error:
            # What `pytest.fail` and `pytest.raises` raise is no Exception.
            if not isinstance(error, Exception | NeverCompletesError) and type(error).__name__ != "Failed":
                raise
            story.failure = error
        if self.findings.auto:
            ended = time.time() + shift_seconds + world.delivery.now() / 1000
            effects = without(world.outcome.effects + self._fakes.effects(world), self.findings.ignore)
            self.outcome = replace(world.outcome, effects=effects, started=started, ended=ended)


def _only_in(story: Story, other: Story) -> list[Line]:
    """Return the steps with an effect that one run has made more often than another."""
    more = _count_effects(story) - _count_effects(other)
    return [step for step in story.steps if (step.name, step.where) in more]


def _count_effects(story: Story) -> Counter[tuple[str, str]]:
    return Counter((step.name, step.where) for step in story.steps if step.changed)
