"""idempotent_submit_and_receiver: your answer.

The rules are in idempotent_submit_and_receiver.md.

Write the parts that raise NotImplementedError, in the order of the tasks.
After each one:  jobkit check idempotent_submit_and_receiver
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


class RequestKeyConflictError(RuntimeError):
    """Another request with other content already used this key."""


class KeyConflictError(RuntimeError):
    """This job was already handled, with other content."""


class RefusedError(RuntimeError):
    """The account doesn't have enough money."""


class PowerCutError(RuntimeError):
    """The power failed during a commit. Nobody can tell whether it was written."""


@dataclass(frozen=True, slots=True)
class Submission:
    """What submit_once returns: the job's id, and whether it already existed."""

    job_id: str
    replayed: bool


class Store:
    """A small database that outlives the receiver. It's given: leave it as it is."""

    def __init__(self) -> None:
        self._values: dict[str, Any] = {}
        self._cut = ""

    def get(self, name: str) -> Any:
        """Read one value; None if there is none."""
        return self._values.get(name)

    def commit(self, changes: Mapping[str, Any]) -> None:
        """Write all of these values or, if the power fails, perhaps none.

        Raises:
            PowerCutError: The power has failed.
        """
        cut, self._cut = self._cut, ""
        if cut != "before":
            self._values.update(changes)
        if cut:
            raise PowerCutError("the power failed")

    def cut_power(self, when: str) -> None:
        """Make the power fail in the next commit, "before" or "after" it writes. The checks do that."""
        self._cut = when


class KeyedQueue:
    """A queue that recognizes repeated requests."""

    def __init__(self) -> None:
        pass  # Add what your queue has to remember.

    def submit_once(
        self, request_key: str, type: str, payload: str = "", tenant: str = "default"
    ) -> Submission:
        """Make a job, or find the one that this request already made.

        Raises:
            RequestKeyConflictError: This tenant has used the key for another type or payload. Nothing changes.
        """
        raise NotImplementedError("idempotent_submit_and_receiver, task 1: submit_once")

    def finish(self, job_id: str) -> None:
        """Mark a job as done. Its key stays in use."""
        raise NotImplementedError("idempotent_submit_and_receiver, task 1: finish")

    def waiting(self) -> list[str]:
        """List the ids of the jobs that are not done, in the order of submission."""
        raise NotImplementedError("idempotent_submit_and_receiver, task 1: waiting")


class Receiver:
    """A bank that pays each job once, however often it is delivered."""

    def __init__(self, store: Store) -> None:
        self._store = store

    def handle(self, job_id: str, token: str, account: str, amount: int) -> int:
        """Add the amount to the account and return the new balance; for a repeat, return the first answer.

        Raises:
            KeyConflictError: The job was handled before, with another account or amount. Nothing changes.
            RefusedError: The balance would be below 0. Nothing changes, and the job may come again.
            PowerCutError: The power has failed in the middle. The job may come again.
        """
        raise NotImplementedError("idempotent_submit_and_receiver, task 3: handle")

    def balance(self, account: str) -> int:
        """Return the account's balance; 0 if nothing was ever paid."""
        raise NotImplementedError("idempotent_submit_and_receiver, task 3: balance")
