"""The errors that a queue raises: one base class, and one subclass for each reason.

A message says what you asked, what the queue found, and what to do. A rejected call has changed nothing.
"""

from typing import Self

from jobqueue.ids import job_id_in, number_of
from jobqueue.wording import Message


class JobQueueError(Exception):
    """The base class of all queue errors. Wrong arguments raise `TypeError` or `ValueError` instead."""


class UnknownJobError(JobQueueError, LookupError):
    """No job has this id: it was never used, or the job has been deleted."""

    def __init__(self, message: str, *, job_id: str = "") -> None:
        super().__init__(message)
        self.job_id = job_id

    @classmethod
    def of(cls, job_id: str, last_number: int | None) -> Self:
        """Return the error for an unknown id, with its likely cause.

        `last_number` is the number of the newest job, or None to hide that number from the caller.
        """
        number = number_of(job_id)
        if owner := job_id_in(job_id):
            cause = f": that is a lease's token; pass the job's id, {owner!a}, as the first argument"
        elif number is None:
            cause = ": expected an id such as 'J12', as returned by submit"
        elif last_number is None:
            cause = ""
        elif number > last_number:
            cause = f": {last_number} submitted so far; check that the job was submitted to this queue"
        else:
            cause = f": {last_number} submitted so far; if keep_finished is set, old finished jobs are deleted"
        return cls(f"no job has the id {job_id[:40]!a}{cause}", job_id=job_id)


class IllegalStateError(JobQueueError, RuntimeError):
    """The job exists, but its state does not allow the operation."""

    def __init__(self, message: str, *, job_id: str = "", operation: str = "", status: str = "") -> None:
        super().__init__(str(message) if isinstance(message, Message) else message)
        self._wording = message
        self.job_id = job_id
        self.operation = operation
        self.status = status


class StaleTokenError(IllegalStateError):
    """The token doesn't belong to the job's current lease.

    `reason` is `lease_expired` if this is the latest token, but its lease has expired. It's `stale_generation`
    if the job has been delivered again, or is running with a different token. Otherwise it's `wrong_state`.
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
    """This request key was already used for a job with different content."""


class AdmissionError(JobQueueError, RuntimeError):
    """The queue is full for this caller. Try again after `retry_after_millis`."""

    def __init__(self, message: str, *, retry_after_millis: int = 0) -> None:
        super().__init__(message)
        self.retry_after_millis = retry_after_millis


class StoreError(JobQueueError):
    """The store failed, stayed busy or didn't respond.

    The operation may have succeeded anyway, because a commit's confirmation or an HTTP response can get lost.
    The message says whether that's possible. You can safely repeat a report, or a submit with a request key.
    """


UNCHANGED = "nothing was changed"
NOT_DONE = "nothing was changed, so you can try again"
PERHAPS_DONE = "it may have gone through: check first, or repeat it with the same request key"
REPEAT_TRANSACTION = "nothing was changed; roll back, and repeat your whole transaction"
NEEDS_OPEN = "nothing was changed; pass a connection that is open and that this thread can use"
NEEDS_WRITABLE = "nothing was changed; pass a connection that can write to the queue's tables"
"""These texts end a `StoreError`'s message: whether the operation took effect, and what to do."""


REFUSALS = (IllegalStateError, AdmissionError)
"""The errors that are recorded as events: the call was valid, but not possible now."""


def get_wording(error: Exception) -> str:
    """Return an error's text, as a `Message` with its values if the queue has raised it with one."""
    wording = getattr(error, "_wording", None)
    return wording if isinstance(wording, Message) else str(error)
