"""The interface through which a `BeatWriter` reads a run in order to animate it.

`WorldSource` implements it for a simulated world. `webui/missions/animation.py` has the other source.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue.display.notes import Entry
from jobqueue.scheduling import StrictPriority
from jobqueue.scheduling.bands import band_at
from jobqueue.simulation.chronicle import EmptyPolls
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import Sentence, narrate
from jobqueue.simulation.world import World

MAX_JOBS_IN_LINE = 120
"""The most ready jobs that a beat lists in delivery order. A simulation has fewer jobs than this."""


class AgingJob(NamedTuple):
    """A ready job under a scheduler with aging, which moves it up one priority band after each wait."""

    id: str
    band: str  # the band that the job has reached
    ready_millis: int


class Source(ABC):
    """The interface through which a `BeatWriter` reads a run, such as a world or a mission."""

    @abstractmethod
    def now(self) -> int:
        """Return the current simulated time, in milliseconds."""

    @abstractmethod
    def entries_after(self, count: int) -> Sequence[Entry]:
        """Return the events and notes after the first `count`, in the order in which they were recorded."""

    @abstractmethod
    def violations(self) -> Sequence[Violation]:
        """Return all violations of guarantees so far."""

    @abstractmethod
    def sentence(self, entry: Entry) -> Sentence:
        """Return the sentence that narrates an event or a note."""

    # Not every run has the following information. With these defaults, the animation leaves it out.

    def empty_polls(self) -> Sequence[EmptyPolls]:
        """Return each series of consecutive polls that got no job."""
        return ()

    def work_millis(self, worker: str, job_id: str, generation: int) -> int | None:
        """Return how long an attempt takes, or None if that isn't known."""
        del worker, job_id, generation
        return None

    def next_up(self) -> list[str]:
        """Return the ids of the next ready jobs, in delivery order."""
        return []

    def aging_jobs(self) -> Iterable[AgingJob]:
        """Return each ready job with its current priority band, or nothing if aging is off."""
        return ()

    def aged_band(self, job_id: str) -> str | None:
        """Return the priority band that aging has moved a job to, or None if the job hasn't moved."""
        del job_id
        return None


@dataclass(frozen=True, slots=True)
class WorldSource(Source):
    """Adapts a simulated `World` to `Source`, so that a `BeatWriter` can animate it."""

    world: World

    def now(self) -> int:
        """Return the current simulated time, in milliseconds."""
        return self.world.now()

    def entries_after(self, count: int) -> Sequence[Entry]:
        """Return the world's recorded events and notes, skipping the first `count`."""
        return self.world.chronicle.since(count)

    def empty_polls(self) -> Sequence[EmptyPolls]:
        """Return each series of consecutive polls that got no job."""
        return self.world.chronicle.empty_polls

    def violations(self) -> Sequence[Violation]:
        """Return all violations of guarantees so far."""
        return self.world.watch.violations

    def sentence(self, entry: Entry) -> Sentence:
        """Return the sentence that narrates an event or a note."""
        return narrate(entry, self.world.scenario.policy.max_attempts, self.world.scenario.flaw)

    def work_millis(self, worker: str, job_id: str, generation: int) -> int | None:
        """Return how long an attempt takes in this world."""
        simulated_worker = self.world.workers.get(worker)
        if simulated_worker is None:
            return None
        job_type = self.world.queue.view(job_id).type
        return simulated_worker.work_millis(job_id, job_type, generation)

    def next_up(self) -> list[str]:
        """Return the ids of the queue's next ready jobs, in delivery order."""
        return self.world.queue.next_up(MAX_JOBS_IN_LINE)

    def aging_jobs(self) -> Iterable[AgingJob]:
        """Yield each ready job with its current priority band, or nothing if aging is off."""
        scheduler = self.world.scenario.options.scheduler
        now = self.world.now()
        if isinstance(scheduler, StrictPriority) or scheduler.aging_millis is None:
            return
        for job in self.world.watch.ledger.ready(now):
            band = band_at(job.band, job.ready_since, now, scheduler.aging_millis)
            yield AgingJob(job.id, band, ready_millis=now - job.ready_since)

    def aged_band(self, job_id: str) -> str | None:
        """Return the priority band that aging has moved a job to, or None if the job hasn't moved."""
        job = self.world.watch.ledger.jobs[job_id]
        aging = self.world.scenario.options.scheduler.aging_millis
        band = band_at(job.band, job.ready_since, self.world.now(), aging)
        return band if band != job.band else None
