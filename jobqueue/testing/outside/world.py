"""The outside world of one run: what the libraries' hooks report to.

With `auto`, a library's call is a step, its effect is recorded, and what it changed is restored when the run
ends. Without `auto`, the call goes through and is only noticed.

player.py creates one for each run. A hook calls `step` around a library's call, `record` or `changing` for its
effect, and `remember` for how to undo it. It keeps its own state in `once` (for the run) or `shared` (for the
search). A producer is a job that runs only once, from `trial.run(retry=False)`.

Three context variables say who is calling. `owner` is set anywhere in an attempt. `current` is set there too,
except inside a step. `inside` is set while the hooks are off.
"""

import inspect
import threading
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from itertools import chain
from types import FrameType
from typing import Any, ClassVar, NoReturn, TypeVar

from jobqueue.arguments import error_text
from jobqueue.testing.outside.effects import Effect, Entry, Fields, Outcome
from jobqueue.testing.story import CRASH, FAULTS, ZOMBIE, CrashTestError, Line, UnwatchedError
from jobqueue.testing.workers.attempt import Attempt, current, owner
from jobqueue.testing.workers.call_sites import is_users, place, users_line
from jobqueue.testing.workers.delivery import Delivery, Job
from jobqueue.testing.workers.watching import COMPARED, Raises, Watcher

T = TypeVar("T")

inside: ContextVar[str | None] = ContextVar("inside", default=None)
"""While a library's call or the crash test's own work runs: the host that it talks to, or "". Else None."""

ORM = "orm"
"""The tag of a watched call into an ORM. Unlike a fake's method it isn't atomic: it runs several statements."""

_LIBRARY_FUNCTIONS: dict[tuple[str, str], str] = {}  # the cache of `_library_function`

WATCH_IT = 'Watch the function that does it, or a fake of it: trial.patch("module.function", fake).'


@dataclass
class Findings:
    """The state that all runs of one search share: settings, warnings, and what was noticed.

    Attributes:
        unwatched: the I/O that no fault could reach, each with its line.
        has_library_calls: whether some of that I/O could be steps.
        notes: what a verdict assumes. Like `reads_clock_at`, it's a dict that serves as an ordered set.
        warnings: why a pass may be wrong, each by what it's about.
        kept: the values of `World.shared`, such as connections, which `cleanup` closes.
        unfit: for each library whose version lacks a hook, a message that says so.
        failing: without `auto`, why each task that fails even without a fault does so.
        lines_run: the user's lines that made a call while probe.py's profile function was on.
        asks_for_pid: whether the job asks for its process id.
        chance: where the test or a job draws random data, if one does.
        has_random_data: whether the test itself draws it. A job's random data is usually only a token.
        pool_at: the line at which the job uses a thread pool, if it does.
        reads_clock_at: the lines at which the job reads the date or the time.
        draws_token_at: the first line at which the job makes a random value, if it does.
    """

    auto: bool = False
    ignore: tuple[str, ...] = ()
    unwatched: dict[str, str] = field(default_factory=dict)
    has_library_calls: bool = False
    notes: dict[str, None] = field(default_factory=dict)
    kept: dict[Hashable, Any] = field(default_factory=dict)
    cleanup: ExitStack = field(default_factory=ExitStack)
    warnings: dict[str, str] = field(default_factory=dict)
    unfit: dict[str, str] = field(default_factory=dict)
    failing: dict[str, CrashTestError] = field(default_factory=dict)
    lines_run: set[str] = field(default_factory=set)
    asks_for_pid: bool = False
    chance: str = ""
    has_random_data: bool = False
    pool_at: str = ""
    reads_clock_at: dict[str, None] = field(default_factory=dict)
    draws_token_at: str = ""


@contextmanager
def muted(host: str = "") -> Iterator[None]:
    """Turn the hooks off during the block, so that a library's inner calls don't become separate steps."""
    token = inside.set(host)
    try:
        yield
    finally:
        inside.reset(token)


class World:
    """The outside world of one run: the libraries' hooks report steps and effects here.

    Args:
        delivery: the queue and the workers of this run.
        findings: what all runs share.
        steps_unwatched: without `auto`, inject crashes and zombies at library calls too.
        left_out: which producers do nothing in this run, by their places in `producers`.
        skips_ids: whether SQLite gives the jobs' new rows other ids than usual, to show where those ids go.

    Attributes:
        active: the world of the run that is being played.
        before_run: functions that `trial.run` calls first.
        readers: functions that add effects to an outcome when `trial.run` ends.
        outcome: the effects so far.
        producers: the numbers of the jobs that run only once.
        fakes: what the test watches by hand, by name.
        patched: the names of those that `trial.patch` has put in place.
        unread: without `auto`, the names of those that no assertion can look at.
        reads_pid_at: the line at which a job read its own process id back, if one did.
        has_run: whether `trial.run` has been called; `is_running` while it lasts.
        has_outcome: whether its latest call got far enough to fill `outcome`.
        is_restored: whether the run's writes have been undone.
        refusal: why there is no verdict, if there is none.
    """

    active: ClassVar["World | None"] = None

    def __init__(
        self,
        delivery: Delivery,
        findings: Findings,
        *,
        steps_unwatched: bool = False,
        left_out: frozenset[int] = frozenset(),
        skips_ids: bool = False,
    ) -> None:
        self.delivery = delivery
        self.findings = findings
        self.auto = findings.auto
        self.skips_ids = skips_ids
        self.before_run: list[Callable[[], object]] = []
        self.readers: list[Callable[[Outcome], object]] = []
        self.outcome = Outcome()
        self.has_run = False
        self.is_running = False
        self.has_outcome = False
        self.is_restored = False
        self.producers: list[int] = []
        self.fakes: dict[str, object] = {}
        self.patched: set[str] = set()
        self.unread: set[str] = set()
        self.reads_pid_at = ""
        self.refusal: CrashTestError | None = None

        self._steps_unwatched = steps_unwatched
        self._left_out = left_out
        self._thread = threading.current_thread()
        self._undo = ExitStack()
        self._kept: dict[Hashable, Any] = {}
        self._effects: dict[Hashable, list[Effect]] = {}  # by the key, URL or call that they belong to
        # For each key of a store: its value before a job first changed it, and the line that created it.
        self._first_changes: dict[Hashable, tuple[list[Fields], str]] = {}
        self._scratch_sites: set[str] = set()
        self._orm_call: Line | None = None  # the watched ORM call that made the latest statement

    # -- the story's course ------------------------------------------------------------------------------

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
                with muted():
                    self._undo.close()
                self.is_restored = True
            except CrashTestError:
                raise
            except Exception as error:  # or it would count as the job's failure
                raise CrashTestError(f"what a story wrote can't be restored: {error_text(error)}") from error

    @contextmanager
    def running(self) -> Iterator[None]:
        """Wrap one `trial.run`: call `before_run` first, and with `auto` collect the effects at its end."""
        with muted():
            for prepare in self.before_run:
                prepare()
        self.has_run = True
        self.has_outcome = False
        self.is_running = True
        try:
            yield
        finally:
            self.is_running = False
            if self.refusal is not None:
                raise self.refusal
        if self.auto:
            effects = list(chain.from_iterable(self._effects.values()))
            self.outcome = Outcome(effects, scratch_sites=set(self._scratch_sites))
            with muted():
                for read in self.readers:
                    read(self.outcome)
            self.has_outcome = True

    def producer(self, job: Job, place_in_run: int) -> Job:
        """Register a job that runs only once; return it, or an empty job if this run leaves it out."""
        is_left_out = len(self.producers) in self._left_out
        self.producers.append(self.delivery.submitted + place_in_run)
        return replace(job, work=lambda *_: None) if is_left_out else job

    def is_tests_thread(self) -> bool:
        """Return whether the test's own code is running."""
        return threading.current_thread() is self._thread

    def is_mine(self, what: str) -> bool:
        """Return whether the test or a job is making this call; report another thread's as unwatched."""
        if owner.get() is not None or self.is_tests_thread():
            return True
        # A server that the test has started works only while a job waits for its reply.
        if self.is_running and not self.delivery.open_steps:
            self.unwatched(f"calls {what} in another thread", "Call it in the job's own thread.")
        return False

    # -- steps -------------------------------------------------------------------------------------------

    @contextmanager
    def step(
        self,
        name: str,
        words: str,
        errors: tuple[Raises, Raises],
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
            tags: facts about the call that advice is based on, such as "read".
            faults: the faults that can be injected here.
            host: where the call goes, unless a mock answers.
        """
        line = Line(words, name, subject=subject, tags=frozenset(tags))
        attempt = self._attempt_to_step(name)
        if attempt is None:
            with muted(host):
                yield line
            return
        line.where = users_line(inspect.currentframe())
        error, lost = errors
        possible = faults if self.auto else (CRASH, ZOMBIE)
        with Watcher(self.delivery, error, lost=lost).record_step(attempt, line, possible), muted(host):
            yield line

    def _attempt_to_step(self, name: str) -> Attempt | None:
        """Return the running attempt if this library call should be a step of it; otherwise None.

        Without `auto`, also record the call as unwatched I/O for the report.
        """
        attempt = owner.get()
        if attempt is None or is_plumbing(inspect.currentframe(), ("logging.",)):
            return None

        is_in_watched_call = current.get() is None
        if is_in_watched_call and not (attempt.call and ORM in attempt.call.tags):
            if attempt.call and self.auto:
                attempt.call.tags |= {COMPARED}
            return None  # a fake's call is one step, whatever it does
        if self.auto:
            return attempt

        # A watched ORM call stands for its first statement. No fault can strike before a second one.
        if not is_in_watched_call or self._orm_call is attempt.call:
            self.findings.has_library_calls = True
            self.unwatched(name)
        self._orm_call = attempt.call
        return attempt if self._steps_unwatched else None

    # -- effects -----------------------------------------------------------------------------------------

    def record(self, line: Line, effect: Effect, key: Hashable = None, *, replaces: bool = False) -> None:
        """Record a job's effect. Per `key`, only the first effect counts, or with `replaces` the last."""
        if not self.auto or owner.get() is None or is_plumbing(inspect.currentframe(), ("logging.",)):
            return
        if key is None:
            key = object()  # equal to no other
        if key in self._effects and not replaces:
            return
        if self._effects.get(key) != [effect]:
            line.changed = True
        self._effects[key] = [effect]

    @contextmanager
    def changing(self, line: Line, entries: Iterable[Entry]) -> Iterator[None]:
        """Around a call, save the keys that it can change for restoring, and record a job's changes to them."""
        before = []
        for entry in entries if self.auto else ():
            self.remember((entry.store, entry.label), entry.save)
            if owner.get() is not None:
                before.append((entry, entry.state()))
        try:
            yield
        finally:
            for entry, old in before:
                if (new := entry.state()) != old:
                    line.changed = True
                    self._record_change(entry, old, new, line.where)

    def _record_change(self, entry: Entry, old: list[Fields], new: list[Fields], where: str) -> None:
        """Record a key's new value as the run's effect on it, in place of any earlier value."""
        key = entry.store, entry.label
        original, created_at = self._first_changes.setdefault(key, (old, "" if old else where))
        if not new:  # the key is gone again, so the line that created it makes temporary keys
            self._scratch_sites.add(created_at)
        if new == original:
            self._effects[key] = []
            return

        # Only a key that expires can be a harmless leftover, such as a dead worker's lock.
        site = created_at if entry.expires() else ""
        parts = new or [{"deleted": True}]
        self._effects[key] = [Effect(entry.subject, entry.label, part, site) for part in parts]

    def remember(self, key: Hashable, save: Callable[[], Callable[[], object]]) -> None:
        """Call `save` once per `key` in this run, and call the undo function that it returns at the end."""
        self.once(("saved", key), lambda: self._undo.callback(save()))

    def once(self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the value cached under `key` for this run; `make` creates it on first use."""
        return _once(self._kept, key, make)

    def shared(self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the value cached under `key` for the whole search; `make` creates it on first use."""
        return _once(self.findings.kept, key, make)

    # -- what a verdict has to say -----------------------------------------------------------------------

    def note(self, assumption: str) -> None:
        """Add a sentence to the report."""
        self.findings.notes[assumption] = None

    def warn(self, doubt: str, about: str = "") -> None:
        """Add a warning that names a line and a remedy; only the first with the same `about` is kept."""
        self.findings.warnings.setdefault(about or doubt, doubt)

    def condemn(self, harm: str) -> None:
        """Mark this run as unsafe whatever its effects are; `harm` is the reason to report."""
        self.delivery.story.harm = self.delivery.story.harm or harm

    def unwatched(self, what: str, cure: str = WATCH_IT) -> None:
        """Handle I/O that can't be watched: with `auto` end the search, otherwise list it in the report."""
        frame = inspect.currentframe()
        where = users_line(frame) or place(frame) or "an unknown line"
        if self.auto:
            self.refuse(UnwatchedError(f"the job {what} at {where}. No fault can reach that. {cure}"))
        self.findings.unwatched.setdefault(where, what)

    def unsupported(self, what: str, cure: str = WATCH_IT) -> None:
        """Report a library call that can't be compared or undone; with `auto`, that ends the search."""
        if self.auto:
            where = users_line(inspect.currentframe())
            problem = f"{what} at {where}" if where else what
            self.refuse(UnwatchedError(f"{problem}. {cure}"))
        elif current.get() is not None:
            self.unwatched(what)

    def refuse(self, error: CrashTestError) -> NoReturn:
        """End the search with an error that neither the job nor a library can catch."""
        self.refusal = self.refusal or error
        if (attempt := owner.get()) is not None:
            self.delivery.stop(attempt, error)
        raise error


def is_plumbing(frame: FrameType | None, modules: tuple[str, ...]) -> bool:
    """Return whether the call at `frame` came through one of these modules since it left the user's code.

    Each of `modules` is a prefix of "module.function", such as "logging." or "shutil.rmtree".
    """
    while frame is not None and (name := _library_function(frame)):
        if name.startswith(modules):
            return True
        frame = frame.f_back
    return False


def _library_function(frame: FrameType) -> str:
    """Return a frame's function as "module.name"; "" if it's in the user's code.

    The result is cached, because this is called for several stack frames at every step.
    """
    path = frame.f_code.co_filename
    function = frame.f_code.co_name
    name = _LIBRARY_FUNCTIONS.get((path, function))
    if name is None:
        name = "" if is_users(path) else f"{frame.f_globals.get('__name__')}.{function}"
        _LIBRARY_FUNCTIONS[path, function] = name
    return name


def _once(kept: dict[Hashable, Any], key: Hashable, make: Callable[[], T]) -> T:
    if key not in kept:
        with muted():
            kept[key] = make()
    made: T = kept[key]
    return made
