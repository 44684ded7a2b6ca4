"""The parts of a design: their invented prices, and how busy a load keeps them."""

import math
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

DOLLARS = {"worker": 10, "database": 300, "replica": 300, "API": 300}
DATABASE_JOBS_PER_SECOND = 1250
CONNECTIONS = 100
MAX_PERCENT = 80
MAX_BUSIEST_PERCENT = 90
"""A hash is only even on average. At a mean of 80%, this allows four standard deviations in a second's jobs."""


@dataclass(frozen=True)
class Design:
    """A queue's parts. `replicas` is per database, and `route(shop, key)` returns a job's database."""

    workers: int
    databases: int
    replicas: int
    api: bool = False
    route: Callable[[int, int], int] = lambda _shop, _key: 0

    @property
    def counts(self) -> dict[str, int]:
        """How many of each part in `DOLLARS` the design has."""
        replicas = self.databases * self.replicas
        return {"worker": self.workers, "database": self.databases, "replica": replicas, "API": int(self.api)}

    @property
    def bill(self) -> int:
        """The dollars that the design costs each month."""
        return sum(count * DOLLARS[part] for part, count in self.counts.items())


class Load(NamedTuple):
    """Each shop's jobs per second, and how long a job takes."""

    rates: Sequence[int]
    seconds: float


class Job(NamedTuple):
    """A submit, with the database that the learner's route chose for it."""

    shop: int
    key: int
    database: int


@dataclass(frozen=True)
class Trial:
    """A design under a load, with one second's jobs."""

    design: Design
    load: Load
    budget: int
    jobs: Sequence[Job]

    @property
    def worker_percent(self) -> int:
        """The load, in percent of what the workers can do."""
        return _compute_percent(len(self.jobs) * self.load.seconds, self.design.workers)

    @cached_property
    def database_percents(self) -> dict[int, int]:
        """The load of each database that gets any jobs, in percent of what it can do."""
        counts = Counter(job.database for job in self.jobs)
        return {number: _compute_percent(count, DATABASE_JOBS_PER_SECOND) for number, count in counts.items()}

    @property
    def mean_database_percent(self) -> int:
        """The average load of the databases that get any jobs."""
        return _compute_percent(len(self.jobs), len(self.database_percents) * DATABASE_JOBS_PER_SECOND)


def _compute_percent(demand: float, capacity: float) -> int:
    """Round up, so that a load just over a limit doesn't look equal to it."""
    return math.ceil(round(100 * demand / capacity, 9))
