"""Figures, lists and histories of the jobs in a database."""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from jobqueue.ids import number_of
from jobqueue.model import BANDS, PENDING, RUNNING, SUCCEEDED, Attempt, Job, Redrive, latest_attempt
from jobqueue.scheduling.schedule import LaneSchedule
from jobqueue.scheduling.strict import PlainSchedule
from jobqueue.statistics import Stats
from jobqueue.store import Search, lowered
from jobqueue.stores import statements
from jobqueue.stores.database import Row
from jobqueue.stores.rows import attempt_from, redrive_from
from jobqueue.stores.session import Session


def search_values(search: Search) -> dict[str, Any]:
    """Return the values of a search, each by the name of its column, or `text`."""
    number = None if search.text is None else number_of(search.text)
    values = {
        "status": None if search.status is None else search.status.value,
        "type": search.type,
        "tenant": search.tenant,
        "number": number,
        "text": None if search.text is None or number is not None else lowered(search.text),
    }
    return {name: value for name, value in values.items() if value is not None}


def stats_from(
    rows: Iterable[Row],
    schedule: PlainSchedule | LaneSchedule,
    refused_tokens: int,
    now: int,
) -> Stats:
    """Return the figures in the rows of `job_counts.stats`."""
    by_status = dict.fromkeys(map(str, type(PENDING)), 0)
    by_band, by_tenant, by_type = Counter[str](dict.fromkeys(BANDS, 0)), Counter[str](), Counter[str]()
    attempts, since_by_band, since_by_tenant = Counter[str](), dict[str, int](), dict[str, int]()
    dead_ages: list[int] = []
    redrives = 0
    for what, name, kind, band, figure in rows:
        match what:
            case "LIVE" if name:
                for counter, key in ((by_band, band), (by_tenant, name), (by_type, kind)):
                    counter[key] += figure
            case "ready since" if figure is not None:
                for since, key in ((since_by_band, band), (since_by_tenant, name)):
                    since[key] = min(since.get(key, figure), figure)
            case "died at":
                dead_ages.append(now - figure)
            case "attempts":
                attempts[name] += figure
            case "redrives":
                redrives = figure
            case _ if what != "ready since":
                by_status[what] = figure
    by_status[str(PENDING)] = by_status.pop("LIVE", 0) - by_status[str(RUNNING)]
    attempts["succeeded"] += by_status[str(SUCCEEDED)]  # each has one attempt that did
    running = by_status[str(RUNNING)]
    started, succeeded = attempts.total() + running, attempts["succeeded"]
    return Stats(
        at=now,
        by_status=by_status,
        by_band=dict(by_band),
        by_tenant=dict(by_tenant),
        by_type=dict(by_type),
        oldest_ready_millis_by_band=_ages(since_by_band, now),
        oldest_ready_millis_by_tenant=_ages(since_by_tenant, now),
        running=running,
        attempts_started=started,
        attempts_succeeded=succeeded,
        attempts_failed=attempts["failed"],
        attempts_expired=attempts["expired"],
        attempt_amplification=started / succeeded if succeeded else None,
        dead_ages_millis=tuple(sorted(dead_ages, reverse=True)),
        refused_tokens=refused_tokens,
        promised_share=dict(schedule.promised_share()),
        actual_share=schedule.actual_share(),
        redrives=redrives,
    )


def _ages(since: Mapping[str, int], now: int) -> dict[str, int]:
    return {name: now - instant for name, instant in since.items()}


class Histories:
    """Reads and writes the records of attempts and redrives."""

    def __init__(self, session: Session) -> None:
        self._session = session

    def attempts(self, job: Job) -> list[Attempt]:
        """Return one record for each time the job was handed out, oldest first."""
        past = [attempt_from(row) for row in self._session.read(statements.ATTEMPTS, number=job.number)]
        return past + ([] if job.worker_id is None else [latest_attempt(job)])

    def attempt(self, job: Job, generation: int) -> Attempt:
        """Return the record of one hand-out."""
        found = self._session.read(statements.ATTEMPT, number=job.number, generation=generation)
        return attempt_from(found[0]) if found else latest_attempt(job)

    def record(self, redrive: Redrive) -> None:
        """Store the record of a redrive."""
        values = {name: getattr(redrive, name) for name in Redrive.__dataclass_fields__}
        values |= {"number": number_of(redrive.job_id), "has_new_payload": int(redrive.has_new_payload)}
        self._session.write_one(statements.INSERT_REDRIVE, **values)
        if redrive.batch is not None:
            self._session.write_one(statements.REMEMBER_BATCH, batch=redrive.batch)

    def redrives(self, job: Job) -> list[Redrive]:
        """Return the records of a job, oldest first."""
        rows = self._session.read(statements.REDRIVES, number=job.number)
        return [redrive_from(job.id, row) for row in rows]
