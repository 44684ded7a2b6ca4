"""The operations of `core.py` in a database, where a transaction takes the place of the lock.

A transaction locks and reads its rows in its first statement, so it has to know them before it begins. Each
operation here only says what it will touch, and then runs as inherited.
"""

# ruff: noqa: D102 - `CoreQueue` has the docstrings

from contextlib import AbstractContextManager
from contextvars import ContextVar

from jobqueue.arguments import Document, check_string
from jobqueue.model import JobView, Lease
from jobqueue.queue import JobQueue
from jobqueue.store import CHANGING, LISTING, Access, Transactions

_PLAN = ContextVar("plan", default=CHANGING)
"""The `Access` that this thread's current operation has declared for its transaction."""


def planned_transaction(begin: Transactions, access: Access | None = None) -> AbstractContextManager[object]:
    """Return a transaction for `access`, which defaults to the `Access` that this thread declared last."""
    if access is None:
        access = _PLAN.get()
        _PLAN.set(CHANGING)  # a plan is for one transaction
    return begin(access)


def _build_job_access(job_id: str, operation: str, *, reads: bool = False) -> Access:
    return Access(check_string("job_id", job_id), operation, reads=reads)


class PlannedCalls(JobQueue):
    """The base of `DurableQueue` that declares which rows each operation will touch, before it runs.

    `DurableQueue` has its own `submit` and `poll`.
    """

    def complete(self, job_id: str, token: str, result: Document | None = None) -> None:
        _PLAN.set(_build_job_access(job_id, "complete"))
        super().complete(job_id, token, result)

    def fail(
        self,
        job_id: str,
        token: str,
        error: object = None,
        *,
        permanent: bool = False,
        retry_after_millis: int | None = None,
        traceback: str | None = None,
    ) -> None:
        _PLAN.set(_build_job_access(job_id, "fail"))
        super().fail(
            job_id,
            token,
            error,
            permanent=permanent,
            retry_after_millis=retry_after_millis,
            traceback=traceback,
        )

    def view(self, job_id: str) -> JobView:
        _PLAN.set(_build_job_access(job_id, "view", reads=True))
        return super().view(job_id)

    def dead_letters(self) -> list[JobView]:
        _PLAN.set(LISTING)
        return super().dead_letters()

    def retry_dead(self, job_id: str) -> None:
        _PLAN.set(_build_job_access(job_id, "redrive"))
        super().retry_dead(job_id)

    def cancel(self, job_id: str, *, expected_redrive_generation: int | None = None) -> None:
        _PLAN.set(_build_job_access(job_id, "cancel"))
        super().cancel(job_id, expected_redrive_generation=expected_redrive_generation)

    def renew(self, job_id: str, token: str, lease_millis: int, checkpoint: str | None = None) -> Lease:
        _PLAN.set(_build_job_access(job_id, "renew"))
        return super().renew(job_id, token, lease_millis, checkpoint)

    def release(self, job_id: str, token: str) -> None:
        _PLAN.set(_build_job_access(job_id, "release"))
        super().release(job_id, token)
