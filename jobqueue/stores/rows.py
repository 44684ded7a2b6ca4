"""A job as a row: the columns, their types, and which of them each operation reads.

A row has the fields of a `Job` and of its `Position`. The position is what an index can find: whether the job
is ready, in which lane and where in it, and the next instant at which time alone moves it. It follows from the
job and the instant, by the same rules as in memory.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, NamedTuple, get_args, get_type_hints

from jobqueue.ids import number_of
from jobqueue.lifecycle import Lifecycle
from jobqueue.model import Attempt, Job, JobStatus, JobView, Lease, Outcome, Redrive, band_of
from jobqueue.scheduling.bands import next_age_at
from jobqueue.scheduling.schedule import ticket_for
from jobqueue.stores.database import Row


class Position(NamedTuple):
    """A job's scheduling columns: whether it is ready, its lane and rank, and when it is next due.

    A job that isn't ready keeps its last lane, because limits count running jobs by lane.
    """

    is_ready: int = 0
    band: str | None = None
    is_retry: int = 0
    rank0: int = 0
    rank1: int = 0
    rank2: int = 0
    due_at: int | None = None

    def rank(self, number: int) -> dict[str, int]:
        """Return the columns that order a job in its lane, with their values."""
        return {"rank0": self.rank0, "rank1": self.rank1, "rank2": self.rank2, "number": number}


FIELDS = Job.__slots__
COLUMNS = (*FIELDS, *Position._fields)
ATTEMPT_COLUMNS = ("number", *Attempt.__dataclass_fields__)
NOWHERE = Position()


def _sql_type(annotation: Any) -> str:
    """Return the SQL type of a field that is annotated as a str or an int, optional or not."""
    kind = next(iter(get_args(annotation)), annotation)
    if not issubclass(kind, str | int):
        raise TypeError(f"a stored field must be a str or an int, found {annotation}")
    return "text" if issubclass(kind, str) else "bigint"


COLUMN_TYPES = {
    name: _sql_type(annotation)
    for record in (Job, Position, Attempt)
    for name, annotation in get_type_hints(record).items()
}
"""The type of each column, taken from the field that it stores."""

_COLUMN_OF = {"attempt": "attempts", "next_run_at": "run_at", "redrive_generation": "redrive_count"}
"""Maps a public record's field to its database column, where their names differ."""


def _columns_behind(record: type[Lease | JobView]) -> list[str]:
    """Return the columns that a record's fields are copied from."""
    columns = (_COLUMN_OF.get(name, name) for name in record.__dataclass_fields__)
    return [name for name in columns if name in FIELDS]


LEASE_COLUMNS = [
    name for name in _columns_behind(Lease) if name not in {"lease_until", "generation", "worker_id"}
]
"""The columns that a `Lease` copies from its job, apart from the worker, generation and expiry."""

# The columns that each operation reads, by `Access.operation`. If a rule starts to use another field, add it
# here: a field that wasn't read raises `AttributeError`.
_HOLDER = "generation worker_id lease_until outcome ended_at"  # to check a token, and to say why it's stale
_ATTEMPT = "attempts generation worker_id started_at ended_at outcome last_error redrive_count"
_LEASE = " ".join(LEASE_COLUMNS)
_RANK = "is_ready rank0 rank1 rank2"
_BACK_IN_LINE = f"type priority tenant cost attempts deadline band is_retry {_RANK}"
_USED = {
    "submit": "tenant request_key content_hash",
    "poll": f"{_ATTEMPT} {_LEASE} {_RANK} priority run_at pending_since",
    "complete": _HOLDER,
    "renew": f"{_HOLDER} {_LEASE} started_at",
    "fail": f"{_HOLDER} {_BACK_IN_LINE} rest_millis",
    "release": f"{_HOLDER} {_BACK_IN_LINE} run_at pending_since",
    "cancel": "generation tenant is_ready",
    "redrive": f"{_ATTEMPT} {_BACK_IN_LINE} dead_reason",
    "view": " ".join(_columns_behind(JobView)),
    "why_not": f"type run_at attempts worker_id lease_until finished_at failed_at dead_reason {_RANK}",
    "redrivable": "dead_reason deadline",
    "prune": "request_key submitted_at failed_at redrive_count",
    "history": _ATTEMPT,
    "payload": "payload",
    "traceback": "traceback",
    "redrives": "",
}
COLUMNS_OF = {
    name: tuple(dict.fromkeys(f"number status due_at {used}".split())) for name, used in _USED.items()
}
"""The columns that each operation reads, with default options and no event listeners."""

_LONG_TEXTS = {"payload", "checkpoint", "traceback"}


def _widened(used: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(name for name in COLUMNS if name in used or name not in _LONG_TEXTS)


WIDE_COLUMNS_OF = {operation: _widened(used) for operation, used in COLUMNS_OF.items()}
"""The columns that each operation reads with listeners or other options: all but unneeded long texts."""

_FIELDS_OF = attrgetter(*FIELDS)
_STATUSES = {status.value: status for status in JobStatus}
_OUTCOMES = {None: None} | {outcome.value: outcome for outcome in Outcome}


def position_of(
    lifecycle: Lifecycle, job: Job, now: int, aging_millis: int | None, before: Position = NOWHERE
) -> Position:
    """Return a job's `Position` at the instant `now`, given its previous position."""
    if not lifecycle.is_ready(job, now):
        # The slice keeps the lane and the rank: all fields between `is_ready` and `due_at`.
        return Position(0, *before[1:-1], lifecycle.due_at(job, None, is_ready=False))
    age_at = next_age_at(band_of(job.priority), job.ready_since, now, aging_millis)
    return ready_position(job, now, aging_millis, lifecycle.due_at(job, age_at, is_ready=True))


def ready_position(job: Job, now: int, aging_millis: int | None, due_at: int | None = None) -> Position:
    """Return a ready job's `Position` at the instant `now`, with this `due_at`."""
    ticket = ticket_for(job, now, aging_millis)
    rank0, rank1, rank2, _ = ticket.rank
    return Position(1, ticket.group.band, int(ticket.group.is_retry), rank0, rank1, rank2, due_at)


def values_of(job: Job, position: Position) -> dict[str, Any]:
    """Return a new job's column values by name, leaving out NULLs and an unassigned number."""
    columns = zip(COLUMNS, _FIELDS_OF(job) + position, strict=True)
    values = {name: value for name, value in columns if value is not None}
    if not job.number:
        del values["number"]
    return values


def attempt_values(number: int, attempt: Attempt) -> dict[str, Any]:
    """Return the parameters for a `past_attempts` row, prefixed `past_` to avoid the job's own names."""
    values = {f"past_{name}": getattr(attempt, name) for name in ATTEMPT_COLUMNS[1:]}
    values["past_outcome"] = None if attempt.outcome is None else attempt.outcome.value
    return {"past_number": number, **values}


def attempt_from(row: Row) -> Attempt:
    """Build an `Attempt` from a `past_attempts` row that omits the job number."""
    values = dict(zip(ATTEMPT_COLUMNS[1:], row, strict=True))
    values["outcome"] = None if values["outcome"] is None else Outcome(values["outcome"])
    return Attempt(**values)


def redrive_from(job_id: str, row: Row) -> Redrive:
    """Return the redrive in a row of `redrives`."""
    redrive_count, at, run_at, actor, note, has_new_payload, deadline, batch = row
    return Redrive(job_id, redrive_count, at, run_at, actor, note, bool(has_new_payload), deadline, batch)


@dataclass(slots=True)
class StoredJob:
    """A job and its position, as they are in the database."""

    job: Job
    position: Position


def stored_job_from(row: Row, columns: tuple[str, ...] = COLUMNS) -> StoredJob:
    """Return the job and the position in a row. Using a field that wasn't read is an `AttributeError`."""
    if columns is COLUMNS:
        job = Job(*row[: len(FIELDS)])
        position = Position._make(row[len(FIELDS) :])
    else:
        job = Job.__new__(Job)  # without `__init__`, whose defaults would pass for stored values
        values = dict(zip(columns, row, strict=True))
        # Take the position's columns out of `values`; one that wasn't read gets its default from `NOWHERE`.
        position = Position._make(map(values.pop, Position._fields, NOWHERE))
        for name, value in values.items():
            setattr(job, name, value)
    job.status = _STATUSES[job.status]
    if "outcome" in columns:
        job.outcome = _OUTCOMES[job.outcome]
    return StoredJob(job, position)


def numbers_of(job_ids: Iterable[str]) -> Iterator[int]:
    """Yield the numbers of these ids, leaving out malformed ones."""
    return (number for job_id in job_ids if (number := number_of(job_id)) is not None)


def identity_of(job: Job) -> dict[str, object]:
    """Return the number, generation and status that a job's row must still have when it's written."""
    return {"was_number": job.number, "was_generation": job.generation, "was_status": job.status}
