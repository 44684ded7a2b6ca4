"""Another right answer: a book of payments."""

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
    """Requests in a list; a repeat is found by looking through it."""

    def __init__(self) -> None:
        self._requests: list[tuple[str, str, str, str]] = []
        self._finished: set[str] = set()

    def submit_once(
        self, request_key: str, type: str, payload: str = "", tenant: str = "default"
    ) -> Submission:
        """Make a job, or find the one that this request already made."""
        request = (tenant, request_key, type, payload)
        for number, other in enumerate(self._requests, start=1):
            if request == other:
                return Submission(f"J{number}", replayed=True)
            if request[:2] == other[:2]:
                raise RequestKeyConflictError(request_key)
        self._requests.append(request)
        return Submission(f"J{len(self._requests)}", replayed=False)

    def finish(self, job_id: str) -> None:
        """Note that a job is done."""
        self._finished.add(job_id)

    def waiting(self) -> list[str]:
        """List the ids of the jobs that are not done."""
        ids = [f"J{number}" for number, _ in enumerate(self._requests, start=1)]
        return [job_id for job_id in ids if job_id not in self._finished]


class Receiver:
    """A receiver that stores a ledger of payments, and computes each balance as a sum over it."""

    def __init__(self, store: Store) -> None:
        self._store = store

    def handle(self, job_id: str, token: str, account: str, amount: int) -> int:  # noqa: ARG002  new each time
        """Add the payment to the ledger unless this job is in it. Return the balance after that payment."""
        book = self._book()
        for place, line in enumerate(book):
            if line[0] == job_id:
                if line[1:] != (account, amount):
                    raise KeyConflictError(job_id)
                return self._sum(book[: place + 1], account)
        longer = [*book, (job_id, account, amount)]
        if self._sum(longer, account) < 0:
            raise RefusedError(account)
        self._store.commit({"book": longer})
        return self._sum(longer, account)

    def balance(self, account: str) -> int:
        """Return the sum of the account's payments in the ledger."""
        return self._sum(self._book(), account)

    def _book(self) -> list[tuple[str, str, int]]:
        return self._store.get("book") or []

    @staticmethod
    def _sum(book: list[tuple[str, str, int]], account: str) -> int:
        return sum(amount for _, name, amount in book if name == account)
