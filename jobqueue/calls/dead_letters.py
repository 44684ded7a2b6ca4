"""The queue's redrives that record an actor and a note.

The plain `retry_dead` is in `core.py`.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter

from jobqueue.arguments import (
    MAX_INTEGER,
    Document,
    check_document,
    check_flag,
    check_integer,
    check_name,
    check_string,
    check_text,
)
from jobqueue.clock import check_run_at
from jobqueue.core import CoreQueue
from jobqueue.errors import StoreError
from jobqueue.events import EventKind
from jobqueue.model import DEAD, Job, Redrivable, Redrive, RedriveRow
from jobqueue.redrive import (
    by_place,
    check_redrive,
    check_version,
    check_versions,
    each_once,
    partly_done,
    planned,
    record_of,
)
from jobqueue.store import READING, Access, Death
from jobqueue.submission import check_deadline


class DeadLetterCalls(CoreQueue):
    """The part of `JobQueue` that deals with DEAD jobs.

    `redrive.py` has the rules.
    """

    def redrive(
        self,
        job_id: str,
        *,
        actor: str,
        note: str,
        payload: Document | None = None,
        deadline_millis: int | None = None,
        unchanged: bool = False,
        expected_redrive_generation: int | None = None,
    ) -> Redrive:
        """Redrive a DEAD job, with a record of who did it and why.

        Args:
            job_id: the job's id, which stays the same, as does its request key.
            actor: who redrives it.
            note: the reason for the redrive.
            payload: a corrected payload; None keeps the old one.
            deadline_millis: a new deadline. It's required if the old deadline has passed.
            unchanged: set this to retry a permanent failure without correcting its payload.
            expected_redrive_generation: the job's `redrive_generation` when you read it. If somebody has
                redriven the job since, this call raises `IllegalStateError`. None skips the check.
        """
        job_id = check_string("job_id", job_id)
        actor = check_name("actor", actor)
        note = check_text("note", note)
        check_flag("unchanged", unchanged)
        if payload is not None:
            payload = check_document("payload", payload)
        if deadline_millis is not None:
            deadline_millis = check_integer("deadline_millis", deadline_millis)
        expected = expected_redrive_generation
        if expected is not None:
            expected = check_integer("expected_redrive_generation", expected, low=0)
        with self._delivery, self._lock, self._transaction(Access(job_id, "redrive")):
            now = self._read_clock_and_expire()
            job = self._find(job_id)
            check_version("redrive", job, expected)
            if deadline_millis is not None and job.status is DEAD:
                check_deadline(deadline_millis, now, now)
            corrected = unchanged or payload is not None
            check_redrive(job, now, is_corrected=corrected, deadline=deadline_millis)
            return self._redrive(job, now, actor, note, payload=payload, deadline=deadline_millis)

    def redrive_many(
        self,
        ids: Iterable[str],
        *,
        actor: str,
        note: str,
        spread_millis: int = 0,
        first_run_at_millis: int | None = None,
        expected_redrive_generations: Mapping[str, int] | None = None,
    ) -> list[RedriveRow]:
        """Redrive the given jobs in submission order, and return one row per job with its outcome.

        Args:
            ids: the jobs' ids. In a database, jobs that another transaction has locked come last.
            actor: who redrives them.
            note: the reason for the redrive.
            spread_millis: the delay between one job's start and the next, to spread the load.
            first_run_at_millis: when the first job starts. A time in the past means now. To keep the spacing
                across several calls, pass the previous call's last `run_at` plus `spread_millis`.
            expected_redrive_generations: maps each job id to the `redrive_generation` that you last read. If a
                job's value has changed since then, the job is skipped with the reason `changed`.
        """
        unique_ids = each_once(ids)
        actor = check_name("actor", actor)
        note = check_text("note", note)
        spread_millis = check_integer("spread_millis", spread_millis, low=0)
        if first_run_at_millis is not None:
            first_run_at_millis = check_integer("first_run_at_millis", first_run_at_millis)
            check_run_at(self._time, first_run_at_millis, "first_run_at_millis")
        expected = check_versions(expected_redrive_generations)
        redrive = partial(
            self._redrive_in_one_transaction,
            actor=actor,
            note=note,
            spread_millis=spread_millis,
            not_before=first_run_at_millis,
            expected=expected,
        )
        # Jobs that others have locked come in a second transaction, so that the free ones needn't wait.
        rows, locked_ids = redrive(unique_ids, skips_locked=True)
        if locked_ids:
            done = [row.redrive for row in rows if row.redrive is not None]
            try:
                later_rows, _ = redrive(locked_ids, skips_locked=False, done=done)
            except StoreError as error:
                raise partly_done(len(done), len(unique_ids), locked_ids, error) from error
            rows += later_rows
        return sorted(rows, key=by_place)

    def redrivable(self, ids: Iterable[str]) -> list[Redrivable]:
        """Check which of these jobs `redrive_many` would redrive right now, without changing anything.

        Returns:
            One `(job_id, reason)` row per job, in the order of `redrive_many`. The reason says why the job
            would be skipped, or is None if the job can be redriven.
        """
        unique_ids = each_once(ids)
        with self._delivery, self._lock, self._transaction(Access(operation="redrivable", reads=True)):
            self._read_clock_and_expire()
            plan = planned(unique_ids, self._store.find(unique_ids), self._now, spread_millis=0)
            return [Redrivable(step.job_id, step.skip_reason) for step in plan]

    def redrives(self, job_id: str) -> list[Redrive]:
        """Return the job's redrives, oldest first."""
        job_id = check_string("job_id", job_id)
        with self._delivery, self._lock, self._transaction(Access(job_id, "redrives", reads=True)):
            self._read_clock_and_expire()
            return self._store.redrives(self._find(job_id))

    def _list_death_causes(self, numbers: list[int], text: str | None) -> list[Death]:
        """Return the cause of death of each DEAD job among `numbers` that matches the search `text`.

        `text` works like the `q` of `list_jobs`. The web UI uses this.
        """
        with self._delivery, self._lock, self._transaction(READING):
            self._read_clock_and_expire()
            return self._store.deaths(numbers, text)

    def _list_latest_redrive_times(self, type_: str) -> list[int]:
        """Return the two latest `run_at` times of a type's redriven jobs that are still delayed.

        The latest comes first. The web UI uses this.
        """
        with self._delivery, self._lock, self._transaction(READING):
            self._read_clock_and_expire()
            return self._store.last_redriven_starts(type_, self._now)

    def _redrive_in_one_transaction(
        self,
        ids: Iterable[str],
        *,
        actor: str,
        note: str,
        spread_millis: int,
        not_before: int | None,
        expected: Mapping[str, int],
        skips_locked: bool,
        done: Sequence[Redrive] = (),
    ) -> tuple[list[RedriveRow], list[str]]:
        """Redrive jobs in one transaction, and return their result rows and the ids of any locked jobs.

        With `skips_locked`, jobs that another transaction has locked are skipped. Otherwise this waits for
        their locks. `done` has the batch's earlier redrives.
        """
        with (
            self._delivery,
            self._lock,
            self._transaction(Access(operation="redrive", job_ids=set(ids), redrives=skips_locked)),
        ):
            self._read_clock_and_expire()
            store = self._store  # only inside the transaction: each connection has its own store
            now = self._now
            jobs = sorted(filter(None, map(store.get, ids)), key=attrgetter("number"))

            # A job that exists, but that this transaction didn't get, is locked by another one.
            missing_ids = set(ids) - {job.id for job in jobs}
            locked_ids = [job.id for job in store.find(missing_ids)] if missing_ids and skips_locked else []
            skipped_ids = set(locked_ids)
            # On Python 3.12 to 3.14, Ctrl-C in a list comprehension with an `if` can leave the lock held.
            free_ids = tuple(filter(lambda job_id: job_id not in skipped_ids, ids))

            if done:  # go on with the same batch, where it stopped
                batch = done[0].batch
                first_run_at = max(now, min(done[-1].run_at + spread_millis, MAX_INTEGER))
            else:
                batch = store.last_batch + 1 if jobs else None
                first_run_at = now if not_before is None else max(now, not_before)

            rows = []
            for step in planned(free_ids, jobs, first_run_at, spread_millis, expected):
                if step.job is None or step.skip_reason is not None:
                    rows.append(RedriveRow(step.job_id, "skipped", step.skip_reason, None))
                else:
                    record = self._redrive(step.job, now, actor, note, run_at=step.run_at, batch=batch)
                    rows.append(RedriveRow(step.job_id, "done", None, record))
        return rows, locked_ids

    def _redrive(
        self,
        job: Job,
        now: int,
        actor: str | None = None,
        note: str | None = None,
        *,
        payload: str | None = None,
        deadline: int | None = None,
        run_at: int | None = None,
        batch: int | None = None,
    ) -> Redrive:
        """Redrive a job that passed its checks, and return the record for the audit."""
        changes = self._lifecycle.redriven(job, now, payload=payload, deadline=deadline, run_at=run_at)
        record = replace(
            record_of(job, changes, now),
            actor=actor,
            note=note,
            has_new_payload=payload is not None,
            batch=batch,
        )
        self._store.record(record)
        details = {"actor": actor, "note": note, "payload": payload, "batch": batch}
        self._apply(job, changes, now, EventKind.REDRIVEN, lambda: details)
        return record
