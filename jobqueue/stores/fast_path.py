"""The fast path of a durable queue: decide first, then write if the assumptions hold.

The general path reads a job, asks a rule, and writes. But most submits, polls and completions go the same way,
whichever job they are about. So this asks the same rules in advance, about a blank job at instant 0, and the
database applies their answer: compare-and-set, in one round trip. Instants and counters in that answer are
offsets: `lease_until` 500 means now + 500, and `attempts` 1 means one more.

It assumes that nothing is due, nobody listens to events, and no rule would refuse; a poll for any type also
assumes that none is paused. If that's wrong, it changes nothing and the general path does the call. Only
on PostgreSQL does it answer a refused completion itself, which saves two round trips.

You can skip this file on a first reading.
"""

import json
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import lru_cache
from typing import Any, NamedTuple, TypeVar

from jobqueue import batches
from jobqueue.arguments import LARGEST_INTEGER, check_integer, check_name, check_string, check_text
from jobqueue.batches import Refusal, Report
from jobqueue.errors import UnknownJobError
from jobqueue.lifecycle import Lifecycle
from jobqueue.locks import release_all
from jobqueue.model import RUNNING, Job, Lease, band_of
from jobqueue.scheduling.strict import PlainSchedule
from jobqueue.store import SUBMITTING, Access, access_of_poll
from jobqueue.stores import fast_statements as sql
from jobqueue.stores.connections import Connection
from jobqueue.stores.database import SQLITE, Database, DeadlockError, Row
from jobqueue.stores.durable import DurableQueue
from jobqueue.stores.messages import ROWS_AT_ONCE
from jobqueue.stores.rows import COLUMNS_OF, position_of, stored_job_from, values_of
from jobqueue.submission import JobRequest, Submission, job_request
from jobqueue.tokens import stale_token

Columns = tuple[str, ...]
Values = dict[str, Any]
Poll = tuple[int, str | None, int]
"""How many jobs a poll asks for, of which types as a JSON array, and how many attempts a job has."""
Held = tuple[int, int, str | None]
"""A completion: the job's number, the generation in the token, and the result."""
T = TypeVar("T")
Writer = Callable[[Database, Columns, Values, T], list[Row]]

_TOKEN = re.compile("(J([1-9][0-9]{0,15})):([1-9][0-9]{0,15})")
_BLANK = Job(0, "", "", 0, "", 1, 0, 0)
_COMPLETING = Access(polls=True)  # like a poll, it can use any connection and locks its rows itself
_FAR = LARGEST_INTEGER // 2
"""Below this, an instant plus a duration can't reach the end of time, where the rules would cut it."""


class FastQueue(DurableQueue):
    """A durable queue that tries the fast path first, unless an option needs to see each job."""

    def __init__(self, database: Database, *args: Any, **options: Any) -> None:
        super().__init__(database, *args, **options)
        schedule, is_sqlite = self._session.schedule, database.dialect is SQLITE
        is_plain = self._session.is_plain and self._keep_finished is None and self._admits is None
        self._plain = schedule if is_plain and isinstance(schedule, PlainSchedule) else None
        self._poll = _poll_sqlite if is_sqlite else _poll_postgres
        self._complete = _complete_sqlite if is_sqlite else self._complete_postgres

    def submit(  # noqa: D102 - as in `JobQueue`, and so are the other five
        self,
        type: str,
        payload: str | None = "",
        priority: int = 0,
        run_at_millis: int | None = None,
        *,
        tenant: str = "default",
        deadline_millis: int | None = None,
        cost: int = 1,
    ) -> str:
        if self._plain is not None and run_at_millis is None and deadline_millis is None:
            asked = job_request(type, payload, priority, None, tenant, None, cost)
            decision = _submitted(self._lifecycle, asked.type, asked.priority, asked.tenant, asked.cost)
            if rows := self._apply(SUBMITTING, decision, _submit, [asked.payload]):
                return f"J{rows[0][1]}"
        return super().submit(
            type, payload, priority, run_at_millis, tenant=tenant, deadline_millis=deadline_millis, cost=cost
        )

    def submit_many(self, jobs: Iterable[str | Mapping[str, Any]]) -> list[str | Submission | Refusal]:  # noqa: D102
        requests = batches.checked("jobs", jobs, batches.request_of)
        good = [asked for asked in requests if isinstance(asked, JobRequest) and not _has_conditions(asked)]
        kinds = {(asked.type, asked.priority, asked.tenant, asked.cost) for asked in good}
        # One decision fits all jobs that differ only in their payloads.
        if self._plain is not None and len(kinds) == 1 and len(good) == len(requests) <= ROWS_AT_ONCE:
            decision = _submitted(self._lifecycle, *kinds.pop())
            if rows := self._apply(SUBMITTING, decision, _submit, [asked.payload for asked in good]):
                return [f"J{number}" for _, number in sorted(rows)]
        return self._submit_each(requests)

    def poll(  # noqa: D102
        self,
        worker_id: str,
        lease_millis: int,
        *,
        types: Iterable[str] | None = None,
        tenants: Iterable[str] | None = None,
    ) -> Lease | None:
        leases = self.poll_many(worker_id, lease_millis, 1, types=types, tenants=tenants)
        return leases[0] if leases else None

    def poll_many(  # noqa: D102
        self,
        worker_id: str,
        lease_millis: int,
        limit: int,
        *,
        types: Iterable[str] | None = None,
        tenants: Iterable[str] | None = None,
        enough_characters: int | None = None,
    ) -> list[Lease]:
        worker_id = check_name("worker_id", worker_id)
        lease_millis = check_integer("lease_millis", lease_millis, low=1)
        limit = check_integer("limit", limit, low=1)
        access = access_of_poll(types, tenants)
        # The statement doesn't count characters. That's fine for one job: the first is always handed out.
        is_small = limit <= ROWS_AT_ONCE if enough_characters is None else limit == 1 and enough_characters > 0
        is_paused = types is None and self._session.is_paused
        is_usual = is_small and tenants is None and lease_millis < _FAR and not is_paused
        if self._plain is not None and is_usual:
            decision = _leased(self._lifecycle, worker_id, lease_millis)
            max_attempts = self._lifecycle.retry.policy.max_attempts
            names = None if access.types is None else json.dumps([*access.types])
            if rows := self._apply(access, decision, self._poll, (limit, names, max_attempts)):
                # If no job is ready, there is one row with only the instant.
                return [_lease(row, decision.values, self._plain) for row in rows if row[1] is not None]
        asked: Values = {"types": access.types, "tenants": access.tenants}
        return super().poll_many(worker_id, lease_millis, limit, **asked, enough_characters=enough_characters)

    def complete(self, job_id: str, token: str, result: str | None = None) -> None:  # noqa: D102
        text = None if result is None else check_text("result", result)
        job_id, token = check_string("job_id", job_id), check_string("token", token)
        outcomes = self._complete_fast([Report(job_id, token, text)])
        if not outcomes:
            super().complete(job_id, token, result)
        elif outcomes[0] is not None:
            raise outcomes[0]

    def complete_many(self, items: Iterable[tuple[Any, ...]]) -> list[Refusal | None]:  # noqa: D102
        reports = batches.checked("items", items, batches.success_of)
        return self._complete_fast(reports) or self._complete_each(reports)

    def _complete_fast(self, reports: list[Report | ValueError]) -> list[Refusal | None]:
        """Return for each report None or its refusal; an empty list if the general path has to do them."""
        if self._plain is None or not 0 < len(reports) <= ROWS_AT_ONCE:
            return []
        held: dict[int, Held] = {}
        for report in reports:
            if isinstance(report, ValueError):
                return []
            parts = _TOKEN.fullmatch(report.token)
            if parts is None or parts[1] != report.job_id or (number := int(parts[2])) in held:
                return []
            held[number] = number, int(parts[3]), report.text
        rows = self._apply(_COMPLETING, _completed(self._lifecycle), self._complete, [*held.values()])
        return rows[0][1] if rows else []

    def _complete_postgres(
        self, database: Database, columns: Columns, values: Values, held: list[Held]
    ) -> list[Row]:
        """Return the instant and the outcomes. The same round trip brings all that a refusal has to say."""
        numbers, generations, results = zip(*held, strict=True)
        values["numbers"], values["generations"] = _array(numbers), _array(generations)
        values["results"], values["most"] = json.dumps(results, ensure_ascii=False), len(held)
        rows = database.read_last(sql.postgres_complete(columns), values)
        if not rows:
            return []
        (now, last_number, *_), found = rows[0], {row[3]: row[2:] for row in rows}
        outcomes: list[Refusal | None] = []
        for number, generation, _ in held:
            if number not in found:
                outcomes.append(UnknownJobError.of(f"J{number}", last_number))
            elif found[number][0]:
                outcomes.append(None)
            else:
                job = stored_job_from(found[number][1:], COLUMNS_OF["complete"]).job
                outcomes.append(stale_token(job, f"J{number}:{generation}", "complete"))
                self._recorder.counts["refused_tokens"] += 1
        return [(now, outcomes)]

    def _apply(self, access: Access, decision: "Decision", write: Writer[T], asked: T) -> list[Row]:
        """Write a decision in a transaction; return its rows, which begin with the instant, or none."""
        if self._dispatcher.listening:
            return []
        if self._most == 1:
            return self._apply_over(self._connections.first, access, decision, write, asked)
        with self._connections.chosen(access) as connection:
            return self._apply_over(connection, access, decision, write, asked)

    def _apply_over(
        self, connection: Connection, access: Access, decision: "Decision", write: Writer[T], asked: T
    ) -> list[Row]:
        """It needs only the session's lock: it keeps no rows, takes no turns and has no events."""
        session, database = connection.session, connection.session.database
        session.lock.acquire()
        try:
            if session.is_open or self._dispatcher.listening:  # open: the general path cleans up after Ctrl-C
                return []
            if access.needs:
                session.indexes.provide(access.needs)
            database.begin()
            now = connection.now
            if not self._asks_database:
                connection.now = now = max(now, check_integer("time.now()", self._time.now()))
            values = {**decision.values, "now": now, "asks_server": int(self._asks_database)}
            if now < _FAR and (rows := write(database, decision.columns, values, asked)):
                database.commit()
                connection.now = rows[0][0]
                return rows
        except DeadlockError:
            pass  # the general path tries again
        finally:
            try:
                database.rollback()  # whatever isn't committed
            finally:
                release_all(session.lock)
        return []


def _has_conditions(asked: JobRequest) -> bool:
    return asked.run_at_millis is not None or asked.deadline_millis is not None or asked.request_key is not None


def _lease(row: Row, decided: Values, schedule: PlainSchedule) -> Lease:
    """Return the lease of a job that was handed out, and count it."""
    now, number, type_, attempts, generation, payload, tenant, checkpoint, priority = row
    schedule.handed_out[band_of(priority)] += 1
    attempts, generation = attempts + decided["attempts"], generation + decided["generation"]
    token, until = f"J{number}:{generation}", now + decided["lease_until"]
    return Lease(
        f"J{number}",
        token,
        type_,
        payload,
        attempts,
        until,
        generation,
        decided["worker_id"],
        tenant,
        checkpoint,
    )


# -- asking the rules in advance ---------------------------------------------------------------------------


class Decision(NamedTuple):
    """The columns that a rule changes in a blank job at instant 0, and the parameters that write them."""

    columns: Columns
    values: Values


@lru_cache(maxsize=256)
def _submitted(lifecycle: Lifecycle, type_: str, priority: int, tenant: str, cost: int) -> Decision:
    job = JobRequest(type_, "", priority, None, tenant, None, cost).job(0, 0)
    return _decision(values_of(job, position_of(lifecycle, job, 0, None)))


@lru_cache(maxsize=256)
def _leased(lifecycle: Lifecycle, worker_id: str, lease_millis: int) -> Decision:
    changes = lifecycle.leased(_BLANK, 0, worker_id, lease_millis)
    after = position_of(lifecycle, replace(_BLANK, **changes), 0, None)
    return _decision({**changes, "is_ready": after.is_ready, "due_at": after.due_at})


@lru_cache(maxsize=256)
def _completed(lifecycle: Lifecycle) -> Decision:
    changes = lifecycle.completed(replace(_BLANK, status=RUNNING), 0)
    del changes["result"]  # each report brings its own
    return _decision({**changes, "due_at": position_of(lifecycle, replace(_BLANK, **changes), 0, None).due_at})


def _decision(columns: Values) -> Decision:
    # SQLite's driver is slow to bind an enum.
    plain = {name: str(value) if isinstance(value, str) else value for name, value in columns.items()}
    return Decision(tuple(columns), plain)


# -- writing their answer; no rows means that an assumption was wrong --------------------------------------


def _submit(database: Database, columns: Columns, values: Values, payloads: list[str]) -> list[Row]:
    if is_batch := len(payloads) > 1:
        values["payloads"] = json.dumps(payloads, ensure_ascii=False)
    else:
        values["payload"] = payloads[0]
    database.notify_at_commit()
    return database.read_last(sql.submit(database.dialect, columns, is_batch=is_batch), values)


def _poll_postgres(database: Database, columns: Columns, values: Values, poll: Poll) -> list[Row]:
    values["most"], values["types"], values["most_attempts"] = poll
    return database.read_last(sql.postgres_poll(columns, has_types=values["types"] is not None), values)


def _poll_sqlite(database: Database, columns: Columns, values: Values, poll: Poll) -> list[Row]:
    values["most"], values["types"], most_attempts = poll
    next_jobs, is_calm = sql.sqlite_next(has_types=values["types"] is not None)
    rows = database.read(next_jobs, values)
    if not rows:
        return database.read(is_calm, values)
    numbers, has_past = [], False
    for _, number, _, attempts, generation, *_ in rows:
        if attempts >= most_attempts:
            return []
        numbers.append(number)
        has_past = has_past or generation > 0
    values["number"], values["numbers"] = numbers[0], str(numbers)
    if has_past:
        database.write(sql.SQLITE_KEEP_ATTEMPTS, values)
    database.write(sql.sqlite_lease(columns, is_batch=len(rows) > 1), values)
    return rows


def _complete_sqlite(database: Database, columns: Columns, values: Values, held: list[Held]) -> list[Row]:
    if is_batch := len(held) > 1:
        values["reports"] = json.dumps(held, ensure_ascii=False)
    else:
        values["number"], values["generation"], values["result"] = held[0]
    completed = database.write(sql.sqlite_complete(columns, is_batch=is_batch), values)
    return [(values["now"], [None] * completed)] if completed == len(held) else []


def _array(numbers: Iterable[int]) -> str:
    return "{" + ",".join(map(str, numbers)) + "}"
