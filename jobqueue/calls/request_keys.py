"""The queue's `submit_once`, whose request key (idempotency key) makes a repeated submit harmless."""

from jobqueue.arguments import Document, check_name
from jobqueue.core import CoreQueue
from jobqueue.store import access_of_submits
from jobqueue.submission import JobRequest, Submission, check_same, job_request


class KeyCalls(CoreQueue):
    """The part of `JobQueue` that submits with a request key."""

    def submit_once(
        self,
        request_key: str,
        type: str,
        payload: Document | None = "",
        priority: int = 0,
        run_at_millis: int | None = None,
        *,
        tenant: str = "default",
        deadline_millis: int | None = None,
        cost: int = 1,
        connection: object = None,
    ) -> Submission:
        """Submit a job, unless an earlier request with the same key already created it.

        Each tenant has its own keys. The queue remembers a key for as long as it keeps the job. The other
        arguments are the same as for `submit`.

        Raises:
            RequestKeyConflictError: the key was already used for a job with different content.
        """
        request_key = check_name("request_key", request_key)
        request = job_request(
            type, payload, priority, run_at_millis, tenant, deadline_millis, cost, request_key
        )
        if connection is not None:
            return self._submit_in_transaction(connection, request)
        with self._delivery, self._lock, self._transaction(access_of_submits(request)):
            self._read_clock_and_expire()
            return self._accept_once(request, self._now)

    def _accept_once(self, request: JobRequest, now: int) -> Submission:
        """Add the requested job unless a job with its request key exists, and return the `Submission`."""
        job_id = self._store.find_key(request.tenant, request.request_key or "")
        job = None if job_id is None else self._store.get(job_id)
        if job is None:
            return Submission(self._accept_request(request, now), replayed=False)
        check_same(job, request.content_hash())
        return Submission(job.id, replayed=True)
