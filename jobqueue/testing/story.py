"""The kinds of fault, the plan that says where to inject them, and `Story`, the record of one run.

A story is one run of the test. Before each step, and before a worker reports, the run passes a point. A move is
what can happen at a point: a fault, or a switch to the other worker. A plan says which move to make at which
point. exploration.py makes the plans, and workers/delivery.py follows one and fills in the story.
"""

import re
from dataclasses import astuple, dataclass, field
from typing import TYPE_CHECKING, Literal, NamedTuple

from jobqueue import Event, EventLog

if TYPE_CHECKING:
    from jobqueue.display.timelines.timeline import Timeline

CRASH, ERROR, LOST_REPLY, ZOMBIE = FAULTS = ("crash", "error", "lost_reply", "zombie")
OVERLAP = "overlap"
"""The fault in which a slow worker keeps its lease while another job runs; a default only with `auto`."""

ALL_FAULTS = (*FAULTS, OVERLAP)
UNAVAILABLE = "error_503"
"""A variant of the fault `error`: an HTTP request has no effect, and gets the status 503."""

SWITCH = "switch"
"""The only move in a plan that isn't a fault: control passes between the zombie and the lease holder."""

NO_RETRY = "doesn't retry"
"""Part of the error message of a task that Celery or RQ gives up on. The advice searches for this text."""

REPORT = "report"
"""The name of the point between an attempt's last step and its report to the queue."""

CHECKPOINT = "context.checkpoint"
"""The name of the step that stores a checkpoint."""

SUB_TASK = "sub-task"
"""The subject and the tag of a step that submits another job."""

COMPLETES = "completes"
"""The text of the line on which the queue accepts that an attempt has succeeded."""

# The texts of other lines that aren't steps.
TAKES = "takes"  # the start of the line on which a worker gets a job
FAILS = "fails"  # the start of the line on which a worker reports an error
FREEZES = "freezes; its lease expires"
CRASHES_BEFORE_REPORT = "crashes before it reports"
REJECTED = "reports, and is rejected"

RAISES = "raises"
"""The start of the outcome of a step that raised an error."""

Plan = tuple[tuple[int, str], ...]
"""The faults and switches to inject in one run, as (index of the point, move) pairs in order."""


class Point(NamedTuple):
    """A place in a run at which a fault can be injected, before a step or before a worker's report.

    Attributes:
        name: the next step's name, or `REPORT`.
        moves: the faults and switches that are possible there.
    """

    name: str
    moves: tuple[str, ...]


class CrashTestError(ValueError):
    """Raised if the crash test can't tell whether a job is safe.

    For example, the job makes no step, hangs, always fails or isn't deterministic.
    """


class UnwatchedError(CrashTestError):
    """Raised if the job is about to do I/O that the crash test doesn't watch or can't undo.

    The message names the source line.
    """


@dataclass(slots=True, eq=False)
class Line:
    """One entry in the record of a run, for either a step (a watched call) or an event of a worker.

    Attributes:
        words: the text that describes the call or the event, such as "bank.charge(17)".
        name: what the step calls, such as "bank.charge"; empty if the line isn't a step.
        where: the file and line of the call.
        outcome: what the call returned or raised, in words.
        changed: whether the step changed the outside world. Without `auto`, only a report's runs have this
            and `where`.
        subject: what a library's step reads or changes, as `ignore` names it: a table, "POST bank.test".
        tags: what advice needs to know about a library's step, such as "django", "read" or "keyed".
        fake: the name of the fake that the step calls, if the test watches it by hand.
        key: the idempotency key of that call, or of an accepted request. Set in the same runs as `changed`.
        doubtful_key_name: the name of a fake's `key`, if that name has other uses too, as `client_token` has.
        error_class: what the step raised, if its fault is a variant (see workers/fault_errors.py).
        has_doubtful_error: whether that variant only leads to a warning.
        content_hash: distinguishes writes to a file that have the same `words`.
        taken_job: the job's name, if this is the line on which a worker takes a job.
    """

    words: str
    name: str = ""
    where: str = ""
    worker: str = ""
    job: int = 0
    attempt: int = 0
    outcome: str = ""
    fault: str | None = None
    changed: bool = False
    subject: str = ""
    tags: frozenset[str] = frozenset()
    fake: str = ""
    key: str = ""
    doubtful_key_name: str = ""
    error_class: str = ""
    has_doubtful_error: bool = False
    content_hash: int | None = None
    taken_job: str = ""

    def is_same_attempt(self, other: "Line") -> bool:
        """Return whether both lines belong to one attempt at one job."""
        return (self.job, self.attempt) == (other.job, other.attempt)


NoteKind = Literal["crashed", "froze", "thawed"]


@dataclass(frozen=True, slots=True)
class Note:
    """A timeline entry that says that a worker crashed, froze or thawed.

    It has the same fields as the simulator's `Note`.
    """

    at: int
    kind: NoteKind
    worker: str
    job_id: str | None = None
    times: int = 1


DifferenceKind = Literal["extra", "missing", "different", "disagrees"]


@dataclass(frozen=True, slots=True)
class Difference:
    """How one effect differs from a run without faults.

    Attributes:
        how: "extra", "missing", "different", or "disagrees" with another effect.
        subject: the table or service that the effect belongs to.
        values: for each field that is different, its value with and without the fault.
        patterns: what to put in `ignore` if this difference does no harm.
        missing_fields: the fields of a "different" effect that only the run without faults has.
    """

    how: DifferenceKind
    subject: str
    words: str
    values: tuple[tuple[object, object], ...] = ()
    patterns: tuple[str, ...] = ()
    missing_fields: tuple[str, ...] = ()


@dataclass(slots=True)
class Story:
    """The record of one run of a crash test.

    Attributes:
        log: the queue's event log.
        notes: the workers' crashes and freezes. They aren't in `log`, because a queue can't see them.
        failure: the exception that the test raised, if any.
        differences: with `auto`, how the effects differ from those of a run without faults.
        fixes: with `auto`, a suggested fix for each wrong effect that has a known cause.
        harm: a reason why this run is unsafe even if its effects are right, such as a task that used up
            its retries.
        titles: by worker, the heading of its column in a table, if that isn't the usual "worker A".
    """

    plan: Plan
    lines: list[Line] = field(default_factory=list)
    points: list[Point] = field(default_factory=list)
    log: EventLog = field(default_factory=EventLog)
    notes: list[Note] = field(default_factory=list)
    failure: BaseException | None = None
    differences: list[Difference] = field(default_factory=list)
    harm: str = ""
    titles: dict[str, str] = field(default_factory=dict)
    fixes: list[str] = field(default_factory=list)

    @property
    def steps(self) -> list[Line]:
        """The entries in `lines` that are watched calls."""
        return [line for line in self.lines if line.name]

    @property
    def workers(self) -> list[str]:
        """The workers' names, in order."""
        return sorted({line.worker for line in self.lines})

    def timeline(self) -> "Timeline":
        """Return the run's `Timeline`, which shows when each worker held each lease."""
        from jobqueue.display import notes as drawn  # noqa: PLC0415 - a test needs no timeline
        from jobqueue.display.timelines.timeline import timeline  # noqa: PLC0415

        notes = [drawn.Note(*astuple(note)) for note in self.notes]
        entries: list[Event | drawn.Note] = [*self.log, *notes]
        entries.sort(key=lambda entry: entry.at)
        return timeline(entries, self.workers, entries[-1].at)


def faults_of(plan: Plan) -> tuple[str, ...]:
    """Return the names of the faults in a plan, in order, without its worker switches."""
    return tuple(ERROR if move == UNAVAILABLE else move.partition(":")[0] for _, move in plan if move != SWITCH)


def plan_text(plan: Plan) -> str:
    """Format a plan as a value for `crash_test(story=...)`, such as "zombie@2".

    The text counts points from 1.
    """
    return " ".join(f"{move}@{point + 1}" for point, move in plan)


def read_plan(text: str) -> Plan:
    """Parse a text such as "zombie@2 switch@4" into a plan of faults.

    This is the inverse of `plan_text`.
    """
    any_move = "|".join([*ALL_FAULTS, UNAVAILABLE, SWITCH, rf"(?:{ERROR}|{LOST_REPLY}):[\w.]+"])
    words = text.split()
    moves = {}
    for word in words:
        if match := re.fullmatch(rf"(?P<move>{any_move})@(?P<point>[1-9]\d*)", word):
            moves[int(match["point"]) - 1] = match["move"]

    # Each word must be a move, and each must have a point of its own.
    if not moves or len(moves) != len(words):
        raise ValueError(
            f"story: {text!r} isn't a valid value. Copy the value from a report's Replay line, such as "
            "'zombie@2 switch@4'."
        )
    return tuple(sorted(moves.items()))
