"""The record of a simulation, called its *chronicle*.

It holds the queue's events and the outside events (*notes*) in time order. Both are called *entries*. It also
records why polls got no job.

A simulation's `World`, or the `Play` of a learner's puzzle, writes it. The narration, the timeline and the
animation are all made from it. Instants are in milliseconds.
"""

from bisect import insort_right
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from jobqueue.display.notes import Entry
from jobqueue.display.units import seconds
from jobqueue.events import Event
from jobqueue.model import JobStatus, JobView
from jobqueue.queue import JobQueue


@dataclass(slots=True)
class EmptyPolls:
    """A series of one worker's polls that got no job.

    Such polls change nothing, so the chronicle keeps them apart from its entries.
    """

    worker: str
    at: int  # the instant of the first poll
    until: int  # the instant of the latest poll, updated while the series lasts
    every_millis: int
    entries_before: int  # how many entries the chronicle had at the first poll
    why: str  # the reason that the first poll got nothing
    is_held: bool  # whether a ready job was held back


class Chronicle:
    """A simulation's queue events and outside events (notes), oldest first.

    Entries with the same instant keep the order in which they were added. An expiry that is noticed late is
    sorted by the lease's expiry time.
    """

    def __init__(self) -> None:
        self._by_instant: list[Entry] = []
        self._by_arrival: list[Entry] = []
        self.empty_polls: list[EmptyPolls] = []
        self._latest_series: dict[str, EmptyPolls] = {}  # by worker

    def __len__(self) -> int:
        return len(self._by_instant)

    @property
    def entries(self) -> tuple[Entry, ...]:
        """All queue events and notes so far, oldest first."""
        return tuple(self._by_instant)

    @property
    def events(self) -> tuple[Event, ...]:
        """The entries that came from the queue."""
        return tuple(entry for entry in self._by_instant if isinstance(entry, Event))

    def since(self, number: int) -> list[Entry]:
        """Return all entries except the first `number`, in the order in which they were added."""
        return self._by_arrival[number:]

    def add(self, entry: Entry) -> None:
        """Add an event or a note, keeping the entries sorted by instant."""
        self._by_arrival.append(entry)
        insort_right(self._by_instant, entry, key=lambda filed: filed.at)

    def add_empty_poll(
        self, worker: str, at: int, every_millis: int, why: Callable[[], str], *, is_held: bool = False
    ) -> None:
        """Record a poll that got no job, merging a worker's consecutive polls into one `EmptyPolls`.

        Args:
            worker: the name of the worker that polled.
            at: the instant of the poll.
            every_millis: the time until the worker's next poll.
            why: returns why the poll got no job. It's called only for the first poll of a series.
            is_held: whether a ready job was held back.
        """
        series = self._latest_series.get(worker)
        if series is not None and series.until + every_millis == at and series.is_held == is_held:
            series.until = at  # it's the very next poll of that series
            return
        series = EmptyPolls(
            worker,
            at=at,
            until=at,
            every_millis=every_millis,
            entries_before=len(self._by_arrival),
            why=why(),
            is_held=is_held,
        )
        self._latest_series[worker] = series
        self.empty_polls.append(series)


def why_nothing(queue: JobQueue, jobs: Iterable[JobView], now: int) -> str:
    """Return a phrase that explains why a poll at the instant `now` got no job.

    Args:
        queue: the queue, right after the poll.
        jobs: the queue's jobs.
        now: the instant of the poll.
    """
    pending = [job for job in jobs if job.status is JobStatus.PENDING]
    if not pending:
        return "no job is ready"
    first = min(pending, key=lambda job: job.next_run_at)
    if first.next_run_at > now:
        return f"{first.id} isn't due until {seconds(first.next_run_at)}"
    return f"{first.id} is ready, but {queue.why_not(first.id)}"
