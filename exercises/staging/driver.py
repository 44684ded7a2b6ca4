"""Drives an object of the answer through a story: calls it, compares what comes back, puts each step in words.

Knows no method's name and no exercise.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.records import How
from exercises.grader.running.wire import Handle

# Fields that hold an instant. A story tells every instant as seconds, so that 13.0 s is never a number of jobs.
INSTANTS = {"run_at", "next_run_at", "lease_until", "failed_at", "deadline", "new end"}

# Two ways in which any poll can fail.
GETS_A_JOB = "gets a job"
GETS_NOTHING = "gets nothing"


@dataclass(frozen=True, slots=True)
class HeldLease:
    """What a worker got from a poll. In the exercises about databases, the token is the generation."""

    job_id: str
    token: Any
    worker_id: str
    record: Any = None


def handed_out(
    case: Case, worker_id: str, job_id: str | None, poll: Callable[..., Any], tell: Callable[[Any], str]
) -> Any:
    """Return what `poll` gives. That must be a lease if a job is named, and None if not."""
    wanted = f"{worker_id} gets {job_id or 'nothing'}"
    got = poll(expected=wanted)
    if job_id is None and got is not None:
        case.broken(wanted, f"{worker_id} gets {tell(got)}", GETS_A_JOB)
    if job_id is not None and got is None:
        case.broken(wanted, f"{worker_id} gets nothing (None)", GETS_NOTHING)
    return got


class Driver:
    """One object of the answer. With a clock, each step has its instant, and only the story moves time."""

    has_own_time = False
    """Whether steps have instants even without a clock, as on a server."""

    def __init__(
        self, case: Case, kind: str, *args: Any, clock: bool = False, begins: int = 0, called: str = ""
    ) -> None:
        """Create an object of the class `kind`.

        Args:
            case: The check's conversation with the answer.
            kind: The class.
            *args: What the object is created with, after the clock if it has one.
            clock: Whether it has one.
            begins: The instant that the clock shows first.
            called: What a second object of the class is called.
        """
        self.case, self.now = case, begins
        self._called = f"{called}: " if called else ""
        self._clock: Any = None
        if clock:
            self._clock = case.make("ManualClock", *(begins,) if begins else (), library=True)
        self.object = self._create(kind, args, called)

    def _create(self, kind: str, args: tuple[Any, ...], called: str) -> Handle:
        return self.case.make(kind, *(self._clock,) if self._clock else (), *args, called=called)

    def at(self, instant: int) -> None:
        """Let time pass until `instant`. Nobody calls the answer meanwhile."""
        untouched = "only the check moves the clock"
        self.case.call("time passes", self._clock, "advance_to", instant, expected=untouched)
        self.now = instant
        self.case.replace_last(self.words("time passes"))

    def words(self, words: str) -> str:
        """Return a step's words as the trace shows them: with the instant, or with the object's name."""
        timed = self._clock or self.has_own_time
        return f"{f'{seconds(self.now)} s':>9}  {words}" if timed else self._called + words

    def call(self, words: str, method: str, *args: Any, **how: Any) -> Any:
        """Call a method; see `Case.call`."""
        return self.case.call(self.words(words), self.object, method, *args, **how)

    def gives(self, words: str, method: str, *args: Any, gives: Any, what: str) -> None:
        """Call a method; what it gives back must be `gives`. `what` names that value."""
        got = self.call(words, method, *args, expected=value_words(what, gives), tell=repr)
        self.case.same(what, gives, got)

    def asks(self, words: str, method: str, *args: Any, what: str) -> Any:
        """Call a method and look at what it gives back later."""
        return self.call(words, method, *args, expected=what, tell=repr)

    def loop(self, words: str, way: str, *args: Any) -> None:
        """Let a `Caller` make many calls in one step."""
        self.case.call(
            self.words(words), self._caller(), way, *args, expected="no error", tell=lambda _: "done"
        )

    def kept(self, method: str, *args: Any, meanwhile: Callable[[], object], tell: Callable[[Any], str]) -> Any:
        """Let a `Caller` keep what a method returns, and look at it again later."""
        caller, words = self._caller(), " ".join((method, *args))
        self.case.call(self.words(f"{words}, and keep the {method}"), caller, "keep", method, *args, tell=tell)
        line = self.case.line  # of the answer: it isn't called again
        meanwhile()
        kept = self.case.call(self.words(f"the {method} from before"), caller, "kept", tell=tell)
        self.case.line = line
        return kept

    def _caller(self) -> Handle:
        return self.case.make("exercises.staging.interleaving.Caller", self.object, library=True)

    def refuses(
        self,
        words: str,
        method: str,
        *args: Any,
        error: str | tuple[str, ...],
        effect: Callable[[], How] = lambda: How.NO_ERROR,
    ) -> None:
        """Call a method that must raise the error of this name; `effect` looks what it did instead."""
        self.case.refuses(self.words(words), self.object, method, *args, error=error, effect=effect)

    def glance(self, method: str, *args: Any) -> dict[str, Any]:
        """Return the fields of a record that a method gives, behind a failure; none if it gives no record."""
        return getattr(self.case.glance(self.object, method, *args), "fields", {})

    def has(self, record: Any, wanted: dict[str, Any]) -> None:
        """Compare fields of a record that the answer gave."""
        for name, value in wanted.items():
            self.case.same(name, value, self.case.field(record, name), value_words)


def value_words(name: str, value: object) -> str:
    """Say what a field has.

    >>> value_words("run_at", 13_000), value_words("attempts", 2), value_words("run_at", 13_000.0)
    ('run_at 13.0 s', 'attempts 2', 'run_at 13000.0')
    """
    return f"{name} {seconds(value)} s" if name in INSTANTS and type(value) is int else f"{name} {value!r}"


def seconds(millis: int) -> str:
    """Write milliseconds as seconds, with at least one decimal.

    >>> seconds(30_000), seconds(9_999)
    ('30.0', '9.999')
    """
    text = f"{millis / 1_000:.3f}".rstrip("0")
    return text + "0" if text.endswith(".") else text


@contextmanager
def broken_as(circumstance: str) -> Iterator[None]:
    """Add to how a step breaks its promise what tells it from the same breach elsewhere."""
    try:
        yield
    except Broken as broken:
        broken.how = f"{broken.how}, {circumstance}"
        raise


def field_words(*names: str) -> Callable[[Any], str]:
    """Show of a record what the check looks at."""

    def words(record: Any) -> str:
        fields = getattr(record, "fields", None)
        if fields is None:
            return repr(record)
        return ", ".join(value_words(name, fields[name]) for name in names if name in fields) or str(record)

    return words
