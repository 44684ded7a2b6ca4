"""The errors that a queue raises: one base class, and one subclass for each reason.

A message says what you asked, what the queue found, and what to do. A refused call has changed nothing.
"""

from typing import Self


class JobQueueError(Exception):
    """The base class of all queue errors. Wrong arguments raise `TypeError` or `ValueError` instead."""


class UnknownJobError(JobQueueError, LookupError):
    """No job has this id: it was never used, or retention has deleted the job."""

    def __init__(self, message: str, *, job_id: str = "") -> None:
        super().__init__(message)
        self.job_id = job_id

    @classmethod
    def of(cls, job_id: str, last_number: int) -> Self:
        """Return the error for an unknown id, given the number of the newest job."""
        return cls(
            f"no job has the id {job_id[:40]!a}: {last_number} submitted so far; "
            "if keep_finished is set, old finished jobs are deleted",
            job_id=job_id,
        )


class IllegalStateError(JobQueueError, RuntimeError):
    """The job exists, but its state does not allow the operation."""

    def __init__(self, message: str, *, job_id: str = "", operation: str = "", status: str = "") -> None:
        super().__init__(message)
        self.job_id = job_id
        self.operation = operation
        self.status = status


class StaleTokenError(IllegalStateError):
    """The token is not that of the job's current lease.

    `reason` is `lease_expired` (the latest token, but its lease has expired), `stale_generation` (a later
    delivery has replaced the token, or the job is running under another one) or `wrong_state` (the job isn't
    running, and the token's attempt has ended or the token was never one of this job).
    """

    def __init__(
        self,
        message: str,
        *,
        job_id: str = "",
        operation: str = "",
        status: str = "",
        token: str = "",
        reason: str = "",
    ) -> None:
        super().__init__(message, job_id=job_id, operation=operation, status=status)
        self.token = token
        self.reason = reason


class RequestKeyConflictError(IllegalStateError):
    """Another submit with other content already used this request key."""


class AdmissionError(JobQueueError, RuntimeError):
    """The queue is full for this caller. Try again after `retry_after_millis`."""

    def __init__(self, message: str, *, retry_after_millis: int = 0) -> None:
        super().__init__(message)
        self.retry_after_millis = retry_after_millis


class StoreError(JobQueueError):
    """The store failed, stayed busy or did not answer.

    The operation is not acknowledged. The message says whether it may have gone through anyway: a commit or an
    HTTP answer can get lost. Repeating it is safe for a submit with a request key, and for a report, which
    counts once.
    """


NOT_DONE = "nothing was changed, so you can try again"
PERHAPS_DONE = "it may have gone through: check first, or repeat it with the same request key"
REPEAT_TRANSACTION = "nothing was changed; roll back, and repeat your whole transaction"
NEEDS_OPEN = "nothing was changed; pass a connection that is open and that this thread can use"
NEEDS_WRITABLE = "nothing was changed; pass a connection that can write to the queue's tables"
"""These five texts end a `StoreError`'s message: whether the operation took effect, and what to do."""


REFUSALS = (IllegalStateError, AdmissionError)
"""The errors that are recorded as events: the call was valid, but not possible now."""
