"""Parses and checks a submission. With a request key, a repeated request makes only one job."""

import json
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, NamedTuple

from jobqueue.arguments import MAX_COST, Document, check_document, check_integer, check_name
from jobqueue.errors import RequestKeyConflictError
from jobqueue.model import Job
from jobqueue.wording import message


def content_hash(**content: object) -> str:
    """Return the SHA-256 of the arguments in hexadecimal.

    They are hashed as the caller gave them, so None isn't replaced by a default.

    >>> content_hash(type="mail", payload="a") == content_hash(payload="a", type="mail")
    True
    >>> content_hash(priority=0) == content_hash(priority=None)
    False
    """
    text = json.dumps(content, sort_keys=True, ensure_ascii=True, separators=(",", ":"))
    return sha256(text.encode()).hexdigest()


class RequestKeys:
    """An index from (tenant, request key) to the id of the job that was submitted with that key."""

    def __init__(self) -> None:
        self._jobs: dict[tuple[str, str], str] = {}

    def find(self, tenant: str, request_key: str) -> str | None:
        """Return the id of the job with this tenant and request key, or None."""
        return self._jobs.get((tenant, request_key))

    def bind(self, job: Job) -> None:
        """Store a job's request key."""
        if job.request_key is not None:
            self._jobs[job.tenant, job.request_key] = job.id

    def forget(self, job: Job) -> None:
        """Remove a job's request key, so that the key can be used again."""
        if job.request_key is not None:
            self._jobs.pop((job.tenant, job.request_key), None)


def check_same(job: Job, asked: str) -> None:
    """Raise `RequestKeyConflictError` unless the job's content hash equals `asked`, the new request's hash."""
    if job.content_hash != asked:
        found = (
            f"{job.id} already has that key, with different content: {job.content_hash} instead of {asked}. "
            "If this repeats the first request, send the same arguments, with no new UUID or time in them; "
            "use a new key only for a new request"
        )
        raise RequestKeyConflictError(
            message("cannot submit with request key {key!a}: {found}", key=job.request_key, found=found),
            job_id=job.id,
            operation="submit_once",
            status=job.status,
        )


@dataclass(frozen=True, slots=True)
class Submission:
    """The result of `submit_once`. `replayed` is True if the job already existed."""

    job_id: str
    replayed: bool


class JobRequest(NamedTuple):
    """The validated arguments of one submit.

    `job_request` builds this tuple, and `JobQueue.submit` documents the arguments.
    """

    type: str
    payload: str
    priority: int
    run_at_millis: int | None
    tenant: str
    deadline_millis: int | None
    cost: int
    request_key: str | None = None

    def details(self) -> dict[str, Any]:
        """Return the submit's arguments as a dict."""
        return self._asdict()

    def content_hash(self) -> str:
        """Return the hash of all arguments except the request key and the tenant.

        Stores keep these hashes. So an argument with a default here counts only when it has another value:
        otherwise adding one would turn each repeat of a stored request into a conflict.
        """
        defaults = self._field_defaults
        content = {
            name: value
            for name, value in self._asdict().items()
            if name not in {"request_key", "tenant"} and (name not in defaults or value != defaults[name])
        }
        return content_hash(**content)

    def job(self, number: int, now: int) -> Job:
        """Return a new `Job` with this number, submitted with these arguments at the instant `now`.

        Raises:
            ValueError: the deadline is not later than now and than run_at.
        """
        run_at = now if self.run_at_millis is None else self.run_at_millis
        if self.deadline_millis is not None:
            check_deadline(self.deadline_millis, now, run_at)
        job = Job(number, self.type, self.payload, self.priority, self.tenant, self.cost, now, run_at)
        job.pending_since = now
        job.deadline = self.deadline_millis
        if self.request_key is not None:
            job.request_key = self.request_key
            job.content_hash = self.content_hash()
        return job


def check_deadline(deadline: int, now: int, run_at: int) -> None:
    """Raise `ValueError` unless the deadline is later than the job's earliest start."""
    start = max(now, run_at)
    if deadline <= start:
        raise ValueError(
            f"deadline_millis: {deadline} is not later than {start}, the earliest time at which the job can "
            "start"
        )


def job_request(  # noqa: PLR0917 - in the order of the signature of submit
    type: str,
    payload: Document | None = "",
    priority: int = 0,
    run_at_millis: int | None = None,
    tenant: str = "default",
    deadline_millis: int | None = None,
    cost: int = 1,
    request_key: str | None = None,
) -> JobRequest:
    """Validate a submit's arguments and return a `JobRequest`. Checks against the clock come later."""
    return JobRequest(
        check_name("type", type),
        check_document("payload", "" if payload is None else payload),
        check_integer("priority", priority),
        None if run_at_millis is None else check_integer("run_at_millis", run_at_millis),
        check_name("tenant", tenant),
        None if deadline_millis is None else check_integer("deadline_millis", deadline_millis),
        check_integer("cost", cost, low=1, high=MAX_COST),
        None if request_key is None else check_name("request_key", request_key),
    )
