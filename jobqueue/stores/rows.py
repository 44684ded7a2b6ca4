"""The columns of a job's row, their types, and the conversions between rows and records.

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
from jobqueue.model import Attempt, Job, JobStatus, Outcome, Redrive, band_of
from jobqueue.scheduling.bands import next_age_at
from jobqueue.scheduling.schedule import ticket_for
from jobqueue.stores.database import Row


class Position(NamedTuple):
    """The columns that say whether a job is ready, its lane and rank, and when it's next due.

    `is_ready` and `is_retry` are 0 or 1. The ranks order the ready jobs, smallest first: see `ticket_for`.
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
NO_POSITION = Position()


def _get_sql_type(annotation: Any) -> str:
    """Return the SQL type of a field that is annotated as a str or an int, optional or not."""
    field_type = next(iter(get_args(annotation)), annotation)
    if not issubclass(field_type, str | int):
        raise TypeError(f"a stored field must be a str or an int, found {annotation}")
    return "text" if issubclass(field_type, str) else "bigint"


COLUMN_TYPES = {
    name: _get_sql_type(annotation)
    for record in (Job, Position, Attempt)
    for name, annotation in get_type_hints(record).items()
}
"""The type of each column, taken from the field that it stores."""

_FIELDS_OF = attrgetter(*FIELDS)
_STATUSES = {status.value: status for status in JobStatus}
_OUTCOMES = {None: None} | {outcome.value: outcome for outcome in Outcome}


def position_of(
    lifecycle: Lifecycle, job: Job, now: int, aging_millis: int | None, before: Position = NO_POSITION
) -> Position:
    """Compute a job's scheduling columns at the time `now`, given their previous values."""
    if not lifecycle.is_ready(job, now):
        due_at = lifecycle.due_at(job, None, is_ready=False)
        return Position(0, before.band, before.is_retry, before.rank0, before.rank1, before.rank2, due_at)
    age_at = next_age_at(band_of(job.priority), job.ready_since, now, aging_millis)
    return ready_position(job, now, aging_millis, lifecycle.due_at(job, age_at, is_ready=True))


def ready_position(job: Job, now: int, aging_millis: int | None, due_at: int | None = None) -> Position:
    """Compute a ready job's scheduling columns at the time `now`, with this `due_at`."""
    ticket = ticket_for(job, now, aging_millis)
    rank0, rank1, rank2, _ = ticket.rank
    return Position(1, ticket.group.band, int(ticket.group.is_retry), rank0, rank1, rank2, due_at)


def values_of(job: Job, position: Position) -> dict[str, Any]:
    """Return a new job's column values by name, leaving out NULLs and a job number that isn't assigned yet."""
    columns = zip(COLUMNS, _FIELDS_OF(job) + position, strict=True)
    values = {name: value for name, value in columns if value is not None}
    if not job.number:
        del values["number"]
    return values


def attempt_values(number: int, attempt: Attempt) -> dict[str, Any]:
    """Return the SQL parameters for a row of `past_attempts`.

    Their names start with `past_`, so that they don't clash with the job's own parameters.
    """
    values = {f"past_{name}": getattr(attempt, name) for name in ATTEMPT_COLUMNS[1:]}
    values["past_outcome"] = None if attempt.outcome is None else attempt.outcome.value
    return {"past_number": number, **values}


def attempt_from(row: Row) -> Attempt:
    """Build an `Attempt` from a `past_attempts` row that omits the job number."""
    values = dict(zip(ATTEMPT_COLUMNS[1:], row, strict=True))
    values["outcome"] = None if values["outcome"] is None else Outcome(values["outcome"])
    return Attempt(**values)


def redrive_from(job_id: str, row: Row) -> Redrive:
    """Build a `Redrive` from a row of the table `redrives`."""
    redrive_count, at, run_at, actor, note, has_new_payload, deadline, batch = row
    return Redrive(job_id, redrive_count, at, run_at, actor, note, bool(has_new_payload), deadline, batch)


@dataclass(slots=True)
class StoredJob:
    """A job and its scheduling columns, as they are in the database."""

    job: Job
    position: Position


def stored_job_from(row: Row, columns: tuple[str, ...] = COLUMNS) -> StoredJob:
    """Build a `StoredJob` from a row that has these columns.

    Using a job field that wasn't read raises `AttributeError`.
    """
    if columns is COLUMNS:
        job = Job(*row[: len(FIELDS)])
        position = Position._make(row[len(FIELDS) :])
    else:
        job = Job.__new__(Job)  # without `__init__`, whose defaults would pass for stored values
        values = dict(zip(columns, row, strict=True))
        # Take the position's columns out of `values`; one that wasn't read gets its default from `NO_POSITION`.
        position = Position._make(map(values.pop, Position._fields, NO_POSITION))
        for name, value in values.items():
            setattr(job, name, value)
    job.status = _STATUSES[job.status]
    if "outcome" in columns:
        job.outcome = _OUTCOMES[job.outcome]
    return StoredJob(job, position)


def numbers_of(job_ids: Iterable[str]) -> Iterator[int]:
    """Yield the number in each job id, such as 7 for "J7", skipping malformed ids."""
    return (number for job_id in job_ids if (number := number_of(job_id)) is not None)


def identity_of(job: Job) -> dict[str, object]:
    """Return the number, generation and status that a job's row must still have when it's written."""
    return {"was_number": job.number, "was_generation": job.generation, "was_status": job.status}
