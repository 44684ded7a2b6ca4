"""`World`: what the libraries' hooks report to during one run of the test.

runner.py creates one for each run, and every hook gets it as its first argument. A hook for sending mail could
be:

    world.save_for_undo("mail", save_outbox)                  # restored when the run ends
    with world.step("mail", "mail to ann", errors) as line:   # a fault can be injected here
        real(message)
        world.record_effect(line, Effect("mail", "", fields)) # compared with a run without faults

That is with `auto`. Without it, a library's call goes through, and is only listed in the report as not watched.
"""

import inspect
import threading
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, NoReturn, TypeVar

from jobqueue.arguments import error_text
from jobqueue.testing.outside.effect_log import EffectLog
from jobqueue.testing.outside.effects import Effect, Entry, Outcome
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.story import CRASH, FAULTS, ZOMBIE, CrashTestError, Line, Story, UnwatchedError
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import Attempt, calls_are_steps, in_job, running_attempt
from jobqueue.testing.workers.call_sites import called_through, place, users_line
from jobqueue.testing.workers.delivery import Delivery
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.run_queue import Job
from jobqueue.testing.workers.watching import Watcher

T = TypeVar("T")

WATCH_IT = (
    'Watch the function that makes this call, or replace it with a fake: trial.patch("module.function", fake).'
)


@dataclass(frozen=True, slots=True)
class RunOptions:
    """How a run differs from an ordinary one.

    Attributes:
        tries_unwatched_calls: without `auto`, inject crashes and zombies at library calls too.
        left_out_producers: which producers do nothing, by their indexes in `World.producers`.
        uses_unusual_ids: whether SQLite gives the jobs' new rows other ids, to show where those ids go.
    """

    tries_unwatched_calls: bool = False
    left_out_producers: frozenset[int] = frozenset()
    uses_unusual_ids: bool = False


@dataclass(slots=True)
class WatchedFakes:
    """The fakes that the test watches by hand. trial.py fills this in, and verdict/fakes.py reads it."""

    by_name: dict[str, object] = field(default_factory=dict)
    patched: set[str] = field(default_factory=set)  # those that `trial.patch` has put in place
    unread: set[str] = field(default_factory=set)  # without `auto`, those that no assertion can look at


class World:
    """The outside world of one run."""

    active: ClassVar["World | None"] = None
    """The world of the run in progress. The hooks are global, so they find it here."""

    def __init__(self, delivery: Delivery, findings: Findings, options: RunOptions) -> None:
        self.delivery = delivery
        self.findings = findings
        self.auto = findings.auto
        self.options = options

        # What the trial and the hooks register.
        self.fakes = WatchedFakes()
        self.producers: list[int] = []  # the numbers of the jobs that run only once, with `retry=False`
        self.before_first_jobs: list[Callable[[], object]] = []  # called at the first `trial.run`
        self.effect_collectors: list[Callable[[Outcome], object]] = []  # called when a `trial.run` ends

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
        self._latest_orm_step: Line | None = None  # the watched ORM call that made the latest statement

    @property
    def story(self) -> Story:
        """The record of this run."""
        return self.delivery.story

    @property
    def has_faults(self) -> bool:
        """Whether this run injects any fault."""
        return bool(self.story.plan)

    # -- the course of a run -----------------------------------------------------------------------------

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Make this `World.active` during the block, and afterwards restore everything that the run wrote."""
        outer = World.active
        World.active = self
        try:
            yield
        finally:
            World.active = outer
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
        """Wrap one `trial.run`. With `auto`, collect the effects in `outcome` at its end."""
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
        """Register a job that runs only once; return it, or an empty job if this run leaves it out."""
        is_left_out = len(self.producers) in self.options.left_out_producers
        self.producers.append(number)
        return replace(job, work=lambda *_: None) if is_left_out else job

    def is_tests_thread(self) -> bool:
        """Return whether the test's own code is running."""
        return threading.current_thread() is self._tests_thread

    def check_caller(self, function: str) -> bool:
        """Return whether the test or a job is calling a hooked function; report another thread as unwatched."""
        if in_job() or self.is_tests_thread():
            return True
        # A server that the test has started works only while a job waits for its reply.
        if self._jobs_are_running and not self.delivery.open_steps:
            self.report_unwatched(f"calls {function} in another thread", "Call it in the job's own thread.")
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
        """Make a library's call a step, if a job makes it.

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
        if attempt is None or _is_logging() or not self._becomes_step(attempt, name):
            with hooks_off(host):
                yield line
            return
        line.where = users_line(inspect.currentframe())
        possible = faults if self.auto else (CRASH, ZOMBIE)
        with Watcher(self.delivery, errors).record_step(attempt, line, possible), hooks_off(host):
            yield line

    def _becomes_step(self, attempt: Attempt, name: str) -> bool:
        """Return whether a job's library call is a step. Without `auto`, also list it as unwatched."""
        outer_step = attempt.open_step
        is_in_orm_call = outer_step is not None and Tag.ORM in outer_step.tags
        if not calls_are_steps() and not is_in_orm_call:  # a fake's call is one step, whatever it does
            if outer_step and self.auto:
                outer_step.tags |= {Tag.COMPARED}
            return False
        if self.auto:
            return True
        self._list_as_unwatched(name, outer_step)
        return self.options.tries_unwatched_calls

    def _list_as_unwatched(self, name: str, orm_step: Line | None) -> None:
        """List a library call in the report, unless it's the first statement of a watched ORM call.

        That call's step stands for its first statement. No fault can be injected before a second one.
        """
        is_first_statement = not calls_are_steps() and orm_step is not self._latest_orm_step
        if not is_first_statement:
            self.findings.has_library_calls = True
            self.report_unwatched(name)
        self._latest_orm_step = orm_step

    # -- effects -----------------------------------------------------------------------------------------

    def record_effect(
        self, line: Line, effect: Effect, key: Hashable = None, *, replaces: bool = False
    ) -> None:
        """Record a job's effect. Per `key`, only the first effect counts, or with `replaces` the last."""
        if not self.auto or not in_job() or _is_logging():
            return
        if self._effects.add(effect, key, replaces=replaces):
            line.changed = True

    @contextmanager
    def tracking_changes(self, line: Line, entries: Iterable[Entry]) -> Iterator[None]:
        """Around a call, save the keys that it can change for restoring, and record a job's changes to them."""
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
        """Call `undo` when the run ends, before those that were registered earlier."""
        self._undo.callback(undo)

    def save_for_undo(self, key: Hashable, save: Callable[[], Callable[[], object]]) -> None:
        """Call `save` once per `key` in this run, and call the undo function that it returns at the end."""
        self.per_run(("saved", key), lambda: self.undo_later(save()))

    def per_run(self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the value cached under `key` for this run; `make` creates it on first use."""
        return _cached(self._cache, key, make)

    def per_search(self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the value cached under `key` for the whole search; `make` creates it on first use."""
        return _cached(self.findings.cache, key, make)

    # -- verdicts ----------------------------------------------------------------------------------------

    def mark_unsafe(self, harm: str) -> None:
        """Mark this run as unsafe whatever its effects are; `harm` is the reason to report."""
        self.story.harm = self.story.harm or harm

    def report_unwatched(self, what: str, cure: str = WATCH_IT) -> None:
        """Handle I/O that can't be watched: with `auto` end the search, otherwise list it in the report."""
        frame = inspect.currentframe()
        where = users_line(frame) or place(frame) or "an unknown line"
        if self.auto:
            self.abort_search(
                UnwatchedError(f"the job {what} at {where}. The test can't inject a fault there. {cure}")
            )
        self.findings.unwatched.setdefault(where, what)

    def report_unsupported(self, what: str, cure: str = WATCH_IT) -> None:
        """Report a library call that can't be compared or undone; with `auto`, that ends the search."""
        if self.auto:
            where = users_line(inspect.currentframe())
            problem = f"{what} at {where}" if where else what
            self.abort_search(UnwatchedError(f"{problem}. {cure}"))
        elif calls_are_steps():
            self.report_unwatched(what)

    def abort_search(self, error: CrashTestError) -> NoReturn:
        """End the search with an error that neither the job nor a library can catch."""
        self.abort_error = self.abort_error or error
        if (attempt := running_attempt.get()) is not None:
            self.delivery.stop(attempt, error)
        raise error


def _is_logging() -> bool:
    """Return whether a logging handler makes the call. What a job logs is neither a step nor an effect."""
    return called_through(inspect.currentframe(), ("logging.",))


def _cached(cache: dict[Hashable, Any], key: Hashable, make: Callable[[], T]) -> T:
    if key not in cache:
        with hooks_off():
            cache[key] = make()
    made: T = cache[key]
    return made
