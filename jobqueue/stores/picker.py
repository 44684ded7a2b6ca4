"""The `Picker` interface, which chooses the next job in a database, and helpers for its two implementations.

`DurableStore` calls a picker inside its transaction. `plain_picker.py` is for strict priority, and
`lane_picker.py` for fair scheduling and limits. Both read a few candidates as `Ticket`s, which have what a
schedule needs to know about a job, and then lock the one that they choose.
"""

import json
from typing import Protocol

from jobqueue.model import Job, Outcome
from jobqueue.scheduling.lanes import GroupKey, NameFilter, Ticket
from jobqueue.stores.database import Row
from jobqueue.stores.rows import Position


class Picker(Protocol):
    """Chooses the next job to deliver.

    The store also notifies the picker when a job starts, ends or stops being ready.
    """

    def pick(self, types: NameFilter, tenants: NameFilter, most_attempts: int | None = None) -> Job | None:
        """Lock and return the next job to deliver, or None.

        A job that has already had `most_attempts` attempts doesn't use up its tenant's turn.
        """
        ...

    def next_up(self, most: int, most_attempts: int) -> list[int]:
        """Return the numbers of the next `most` jobs that polls would get, in order."""
        ...

    def limits_reached(self) -> set[str]:
        """Return a message for each limit that holds ready jobs back."""
        ...

    def why_not(self, job: Job, now: int, most_attempts: int) -> str | None:
        """Return a message that explains why a ready job isn't next, or None if the job is next."""
        ...

    def blocked_by_budget(self, job: Job) -> bool:
        """Return whether a ready job waits for the retry budget of its type."""
        ...

    def started(self, job: Job) -> None:
        """Record that the picked job has started to run."""
        ...

    def ended(self, job: Job, outcome: Outcome, *, permanent: bool) -> None:
        """Record that a job has stopped running."""
        ...

    def left(self, tenant: str, place: Position) -> None:
        """Record that one of a tenant's jobs has stopped being ready in the priority band `place.band`."""
        ...


def filter_values(types: NameFilter, tenants: NameFilter) -> dict[str, object]:
    """Return the SQL parameters that restrict a query to these job types and tenants."""
    return {
        "any_type": int(types is None),
        "types": json.dumps(sorted(types or ())),
        "tenants": json.dumps(sorted(tenants or ())),
    }


def ticket_from(row: Row) -> Ticket:
    """Build a `Ticket` from a row that begins with the `TICKET` columns."""
    number, band, type_, is_retry, tenant, cost, rank0, rank1, rank2, *_ = row
    return Ticket(number, GroupKey(band, type_, bool(is_retry)), tenant, cost, (rank0, rank1, rank2, number))
