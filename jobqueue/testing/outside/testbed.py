"""`Testbed`, the object to which the libraries' hooks report during one run of the test.

runner.py creates one for each run, and every hook gets it as its first argument. A hook for sending email could
be:

    testbed.save_for_undo("mail", save_outbox)                  # restored when the run ends
    with testbed.step("mail", "mail to ann", errors) as line:   # a fault can be injected here
        real(message)
        testbed.record_effect(line, Effect("mail", "", fields)) # compared with a run without faults

Without `auto`, nothing is compared or restored. So the call must stay in this process, as it does if a mock
answers it, and the guards reject any I/O inside the block.
"""

import inspect
import threading
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, TypeVar

from jobqueue.arguments import error_text
from jobqueue.testing.outside.effect_log import EffectLog
from jobqueue.testing.outside.effects import Effect, Entry, Outcome
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.story import FAULTS, CrashTestError, Line, Story, UnwatchedError
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import Attempt, calls_are_steps, in_job, running_attempt
from jobqueue.testing.workers.call_sites import called_through, place, users_line
from jobqueue.testing.workers.delivery import Delivery
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.run_queue import Job
from jobqueue.testing.workers.watching import Watcher

if TYPE_CHECKING:
    from pathlib import Path

T = TypeVar("T")

WATCH_IT = (
    "Pass the client or the function that makes this call to trial.watch, or replace it with a fake: "
    'trial.patch("module.function", fake).'
)

unwatched_call: ContextVar[str] = ContextVar("unwatched_call", default="")
"""Without `auto`: the name of the job's library call in progress, unless that is part of a watched call."""


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The settings for a special run of the test, such as one that leaves out some jobs.

    Attributes:
        left_out_producers: which producers do nothing, by their indexes in `Testbed.producers`.
        uses_unusual_ids: whether SQLite gives the jobs' new rows other ids, to show where those ids go.
    """

    left_out_producers: frozenset[int] = frozenset()
    uses_unusual_ids: bool = False


@dataclass(slots=True)
class WatchedFakes:
    """The fakes that the test watches with `trial.watch` or `trial.patch`.

    trial.py fills this in, and verdict/fakes.py reads it.
    """

    by_name: dict[str, object] = field(default_factory=dict)
    patched: set[str] = field(default_factory=set)  # those that `trial.patch` has put in place
    unread: set[str] = field(default_factory=set)  # without `auto`, those that no assertion can look at


class Testbed:
    """Records the steps and effects of one run of the test, and undoes the run's writes afterwards."""

    active: ClassVar["Testbed | None"] = None
    """The testbed of the run in progress. The hooks are global, so they find it here."""

    def __init__(self, delivery: Delivery, findings: Findings, options: RunOptions) -> None:
        self.delivery = delivery
        self.findings = findings
        self.auto = findings.auto
        self.options = options

        # What the trial and the hooks register.
        self.fakes = WatchedFakes()
        self.folder: Path | None = None  # `trial.folder` with its links resolved, once it exists
        self.producers: list[int] = []  # the numbers of the jobs that run only once, with `retry=False`
        self.before_first_jobs: list[Callable[[], object]] = []  # called at the first `trial.run`
        self.effect_collectors: list[Callable[[Outcome], object]] = []  # called when a `trial.run` ends

        # With `auto`, auto/runner.py sets these to functions that save what is about to change.
        self.save_paths: Callable[..., None] = lambda *_: None  # files.py calls it before a file operation
        self.watch_rows: Callable[..., None] = lambda *_: None  # connections.py calls it for a new connection

        # The results, which player.py reads.
        self.outcome = Outcome()
        self.has_outcome = False  # whether the latest `trial.run` got far enough to fill `outcome`
        self.is_restored = False  # whether the run's writes have been undone
        self.reads_pid_at = ""  # the line at which a job read its own process id back, if one did
        self.abort_error: CrashTestError | None = None  # the error from `abort_search`

        self._tests_thread = threading.current_thread()
        self._jobs_have_started = False
        self._jobs_are_running = False
        self._effects = EffectLog()
        self._undo = ExitStack()
        self._cache: dict[Hashable, Any] = {}

    @property
    def story(self) -> Story:
        """The record of this run's steps and faults."""
        return self.delivery.story

    @property
    def has_faults(self) -> bool:
        """Whether this run injects any fault."""
        return bool(self.story.plan)

    # -- the course of a run -----------------------------------------------------------------------------

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Make this the active `Testbed` during the block, and afterwards undo all of the run's writes."""
        outer = Testbed.active
        Testbed.active = self
        try:
            yield
        finally:
            Testbed.active = outer
            try:
                with hooks_off():
                    self._undo.close()
                self.is_restored = True
            except CrashTestError:
                raise
            except Exception as error:  # or it would count as the job's failure
                raise CrashTestError(f"the test can't undo what a run wrote: {error_text(error)}") from error

    @contextmanager
    def running(self) -> Iterator[None]:
        """Mark the jobs of one `trial.run` call as running during the block.

        With `crash_test(auto=True)`, collect their effects in `outcome` when the block ends.
        """
        if not self._jobs_have_started:
            with hooks_off():
                for prepare in self.before_first_jobs:
                    prepare()
        self._jobs_have_started = True
        self._jobs_are_running = True
        self.has_outcome = False
        try:
            yield
        finally:
            self._jobs_are_running = False
            if self.abort_error is not None:
                raise self.abort_error

        if self.auto:
            self.outcome = self._effects.outcome()
            with hooks_off():
                for collect in self.effect_collectors:
                    collect(self.outcome)
            self.has_outcome = True

    def add_producer(self, job: Job, number: int) -> Job:
        """Register a job that runs only once (`retry=False`), and return the job to run.

        If this run's options leave that job out, the returned job does nothing.
        """
        is_left_out = len(self.producers) in self.options.left_out_producers
        self.producers.append(number)
        return replace(job, work=lambda *_: None) if is_left_out else job

    def is_tests_thread(self) -> bool:
        """Return whether the current thread is the one that runs the test function."""
        return threading.current_thread() is self._tests_thread

    def check_caller(self, function: str) -> bool:
        """Return whether the test or a job is the caller of a hooked function.

        A call from another thread is reported as unwatched if jobs are running and no step is in progress.
        """
        if in_job() or self.is_tests_thread():
            return True
        # A server that the test has started works only while a job waits for its reply.
        if self._jobs_are_running and not self.delivery.open_steps:
            if self.auto:
                self.report_unwatched(f"calls {function} in another thread", "Call it in the job's own thread.")
            # Only a warning, because the thread may have nothing to do with the job.
            self.findings.warn(
                f"Another thread calls {function} while the job runs. If it works for the job, watch it."
            )
        return False

    # -- steps -------------------------------------------------------------------------------------------

    @contextmanager
    def step(
        self,
        name: str,
        words: str,
        errors: FaultErrors,
        *,
        subject: str = "",
        tags: Iterable[str] = (),
        faults: tuple[str, ...] = FAULTS,
        host: str = "",
    ) -> Iterator[Line]:
        """Run the block that makes a library call as a step, at which a fault can be injected.

        The call is a step only if a job makes it.

        Args:
            name: the kind of call. It's the same in every run, so it has no ids.
            words: the call as a report shows it.
            errors: what an error raises, and what a lost reply raises.
            subject: the table or service that the call reads or changes.
            tags: facts about the call that advice is based on (tags.py).
            faults: the faults that can be injected here.
            host: where the call goes, unless a mock answers.
        """
        line = Line(words=words, name=name, subject=subject, tags=frozenset(tags))
        attempt = running_attempt.get()
        with ExitStack() as block:
            is_unwatched = bool(unwatched_call.get())
            if attempt is not None and not _is_called_from_logging() and self._should_record_as_step(attempt):
                is_unwatched = not self.auto and calls_are_steps()
                line.where = users_line(inspect.currentframe())
                block.enter_context(Watcher(self.delivery, errors).record_step(attempt, line, faults))
            if is_unwatched:  # the hooks stay on, so that the guards see the call's I/O
                block.callback(unwatched_call.reset, unwatched_call.set(name))
            else:
                block.enter_context(hooks_off(host))
            yield line

    def _should_record_as_step(self, attempt: Attempt) -> bool:
        """Return whether a job's library call counts as a step."""
        outer_step = attempt.open_step
        is_in_orm_call = outer_step is not None and Tag.ORM in outer_step.tags
        if calls_are_steps() or is_in_orm_call:
            return True
        if outer_step and self.auto:  # a fake's call is one step, whatever it does
            outer_step.tags |= {Tag.COMPARED}
        return False

    # -- effects -----------------------------------------------------------------------------------------

    def record_effect(
        self, line: Line, effect: Effect, key: Hashable = None, *, replaces: bool = False
    ) -> None:
        """Record a lasting change that a job made, to compare it with a run without faults.

        Of the effects with the same `key`, only the first counts, or with `replaces` the last.
        """
        if not self.auto or not in_job() or _is_called_from_logging():
            return
        if self._effects.add(effect, key, replaces=replaces):
            line.changed = True

    @contextmanager
    def tracking_changes(self, line: Line, entries: Iterable[Entry]) -> Iterator[None]:
        """Record a job's changes to these store keys during the block, and restore the keys after the run."""
        if not self.auto:
            yield
            return
        before = []
        for entry in entries:
            self.save_for_undo((entry.store, entry.label), entry.save)
            if in_job():
                before.append((entry, entry.state()))
        try:
            yield
        finally:
            for entry, old in before:
                if (new := entry.state()) != old:
                    line.changed = True
                    self._effects.add_change(entry, old, new, line.where)

    def undo_later(self, undo: Callable[[], object]) -> None:
        """Register a function to call when the run ends.

        The functions are called in reverse order of registration.
        """
        self._undo.callback(undo)

    def save_for_undo(self, key: Hashable, save: Callable[[], Callable[[], object]]) -> None:
        """Call `save` once per `key` in this run, and call the function that it returns when the run ends."""
        self.per_run(("saved", key), lambda: self.undo_later(save()))

    def per_run(self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the value cached under `key` for this run, and call `make` to create it on first use."""
        return _get_or_create(self._cache, key, make)

    def per_search(self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the value cached under `key` for all runs, and call `make` to create it on first use."""
        return _get_or_create(self.findings.cache, key, make)

    # -- verdicts ----------------------------------------------------------------------------------------

    def mark_unsafe(self, harm: str) -> None:
        """Mark this run as unsafe, whatever its effects are.

        `harm` is the reason that the report shows.
        """
        self.story.harm = self.story.harm or harm

    def report_unwatched(self, what: str, cure: str = WATCH_IT) -> NoReturn:
        """Abort the crash test, because the job is about to do I/O that the test doesn't watch.

        `what` describes the I/O, and `cure` tells the user how to fix the test.
        """
        frame = inspect.currentframe()
        where = users_line(frame) or place(frame) or "an unknown line"
        if (attempt := running_attempt.get()) is not None:
            self.delivery.record_event(attempt, "is stopped before an unwatched call", where=where)
        self.abort_search(
            UnwatchedError(f"the job {what} at {where}. The test doesn't watch that call. {cure}")
        )

    def report_unsupported(self, what: str, cure: str = WATCH_IT) -> None:
        """With `auto`, abort the crash test at a library call whose effect can't be compared or undone.

        `what` describes the call, and `cure` tells the user how to fix the test.
        """
        if self.auto:
            where = users_line(inspect.currentframe())
            problem = f"{what} at {where}" if where else what
            self.abort_search(UnwatchedError(f"{problem}. {cure}"))

    def abort_search(self, error: CrashTestError) -> NoReturn:
        """End the whole crash test with an error that neither the job nor a library can catch."""
        self.abort_error = self.abort_error or error
        if (attempt := running_attempt.get()) is not None:
            self.delivery.stop(attempt, error)
        raise error


def _is_called_from_logging() -> bool:
    """Return whether the current call comes from the `logging` module.

    What a job logs is neither a step nor an effect.
    """
    return called_through(inspect.currentframe(), ("logging.",))


def _get_or_create(cache: dict[Hashable, Any], key: Hashable, make: Callable[[], T]) -> T:
    if key not in cache:
        with hooks_off():
            cache[key] = make()
    value: T = cache[key]
    return value
