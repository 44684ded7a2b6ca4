"""The methods that the API and the live pages call on a queue. Every `JobQueue` has all of them."""

# ruff: noqa: D102  the docstrings would repeat those of JobQueue

from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager
from typing import Any, Protocol

from jobqueue import Attempt, JobQueueError, JobView, Lease, Redrive, RedriveRow, Stats, Submission
from jobqueue.model import Redrivable
from jobqueue.store import Death, Search

Refusal = JobQueueError | ValueError


class ServedQueue(Protocol):
    """A queue that a `Service` can serve. `JobQueue` documents each call."""

    # -- for producers -----------------------------------------------------------------------------------

    def submit(
        self,
        type: str,
        payload: str = ...,
        priority: int = ...,
        run_at_millis: int | None = ...,
        *,
        tenant: str = ...,
        deadline_millis: int | None = ...,
        cost: int = ...,
    ) -> str: ...
    def submit_once(
        self,
        request_key: str,
        type: str,
        payload: str = ...,
        priority: int = ...,
        run_at_millis: int | None = ...,
        *,
        tenant: str = ...,
        deadline_millis: int | None = ...,
        cost: int = ...,
    ) -> Submission: ...
    def submit_many(self, jobs: Iterable[Mapping[str, Any]]) -> list[str | Submission | Refusal]: ...
    def cancel(self, job_id: str, *, expected_redrive_generation: int | None = ...) -> None: ...

    # -- for workers -------------------------------------------------------------------------------------

    def poll_many(
        self,
        worker_id: str,
        lease_millis: int,
        limit: int,
        *,
        types: Iterable[str] | None = ...,
        tenants: Iterable[str] | None = ...,
        enough_characters: int | None = ...,
    ) -> list[Lease]: ...
    def listening(self, is_over: Callable[[], bool]) -> AbstractContextManager[Callable[[int], None]]: ...
    def renew(self, job_id: str, token: str, lease_millis: int, checkpoint: str | None = ...) -> Lease: ...
    def release(self, job_id: str, token: str) -> None: ...
    def complete(self, job_id: str, token: str, result: str | None) -> None: ...
    def complete_many(self, items: Iterable[tuple[Any, ...]]) -> list[Refusal | None]: ...
    def fail(
        self,
        job_id: str,
        token: str,
        error: object,
        *,
        permanent: bool,
        retry_after_millis: int | None = ...,
        traceback: str | None = ...,
    ) -> None: ...
    def fail_many(self, items: Iterable[tuple[Any, ...]]) -> list[Refusal | None]: ...

    # -- for operators -----------------------------------------------------------------------------------

    def redrive(
        self,
        job_id: str,
        *,
        actor: str,
        note: str,
        payload: str | None,
        deadline_millis: int | None,
        unchanged: bool,
        expected_redrive_generation: int | None = ...,
    ) -> Redrive: ...
    def redrive_many(
        self,
        ids: Iterable[str],
        *,
        actor: str,
        note: str,
        spread_millis: int,
        first_run_at_millis: int | None = ...,
        expected_redrive_generations: Mapping[str, int] | None = ...,
    ) -> list[RedriveRow]: ...
    def redrivable(self, ids: Iterable[str]) -> list[Redrivable]: ...
    def pause(self, type: str) -> None: ...
    def resume(self, type: str) -> None: ...
    def sweep(self) -> int: ...

    # -- looking at one job ------------------------------------------------------------------------------

    def view(self, job_id: str) -> JobView: ...
    def payload(self, job_id: str) -> str: ...
    def traceback(self, job_id: str) -> str | None: ...
    def history(self, job_id: str) -> list[Attempt]: ...
    def redrives(self, job_id: str) -> list[Redrive]: ...
    def why_not(self, job_id: str) -> str: ...
    def _list_job_views(self, ids: Iterable[str]) -> list[JobView]: ...

    # -- looking at the whole queue ----------------------------------------------------------------------

    @property
    def max_attempts(self) -> int: ...
    def list_jobs(
        self,
        *,
        status: str | None = ...,
        type: str | None = ...,
        tenant: str | None = ...,
        q: str | None = ...,
        after: str | None = ...,
        limit: int,
    ) -> list[JobView]: ...
    def _list_job_redrive_counts(self, search: Search) -> list[tuple[int, int]]: ...
    def _list_death_causes(self, numbers: list[int], text: str | None) -> list[Death]: ...
    def _list_latest_redrive_times(self, type_: str) -> list[int]: ...
    def stats(self) -> Stats: ...
    def paused(self) -> list[str]: ...
    def next_up(self, n: int) -> list[str]: ...
    def waiting_until(self, n: int) -> list[int]: ...
