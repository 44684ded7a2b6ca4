"""The load lab's settings, with their bounds and presets.

The load lab simulates a busy queue whose jobs all call one service, the *bank* (`bank.py`).
"""

from dataclasses import dataclass

from jobqueue.arguments import check_integer

SECONDS = 120
"""How long a run lasts."""
TROUBLE_SECOND = 20
"""When the outage begins, and when the burst arrives."""
BANK_CAPACITY = 20
"""How many calls the bank serves at full speed. More calls share that capacity."""
TIMEOUT_MILLIS = 1000
"""How long a worker waits for the bank before it reports a failure."""
DEADLINE_MILLIS = 5000
"""How long after its submit a job's deadline is, if deadlines are on."""

BOUNDS = {
    "arrivals": range(5, 81),
    "workers": range(1, 201),
    "work_millis": range(100, 1001, 50),
    "outage_millis": range(0, 30_001, 1000),
    "attempts": range(1, 11),
    "backoff_millis": range(0, 10_001, 500),
    "burst": range(2001),
}
"""The range of each number in `LoadSettings`. Only its ends are enforced; the step is for the page's slider."""


@dataclass(frozen=True, slots=True)
class LoadSettings:
    """The settings of one load simulation.

    Args:
        arrivals: new jobs per second, at random instants.
        workers: how many jobs can run at the same time.
        work_millis: how long the bank takes for a call when it isn't overloaded, give or take a quarter.
        outage_millis: how long the bank is down.
        attempts: a job's maximum attempts.
        backoff_millis: the first backoff; it doubles.
        jitter: whether backoffs get full jitter.
        budget: whether the queue has a retry budget.
        deadline: whether each job has a deadline.
        turns: whether tenants take turns.
        burst: how many extra jobs arrive together.
        neighbour: whether the burst is tenant acme's. The steady jobs are bo's, and only their waits count.
    """

    arrivals: int = 30
    workers: int = 20
    work_millis: int = 400
    outage_millis: int = 0
    attempts: int = 5
    backoff_millis: int = 1000
    jitter: bool = False
    budget: bool = False
    deadline: bool = False
    turns: bool = False
    burst: int = 0
    neighbour: bool = False

    def __post_init__(self) -> None:
        for name, bounds in BOUNDS.items():
            check_integer(name, getattr(self, name), low=bounds[0], high=bounds[-1])

    @property
    def outage(self) -> range:
        """The range of instants, in milliseconds, during which the bank is down."""
        return range(TROUBLE_SECOND * 1000, TROUBLE_SECOND * 1000 + self.outage_millis)


@dataclass(frozen=True, slots=True)
class Preset:
    """Settings to start from, and the question to explore with them."""

    title: str
    question: str
    settings: LoadSettings


PRESETS = {
    "steady": Preset("Steady", "How few workers can keep up?", LoadSettings()),
    "burst": Preset("Burst", "Do more workers clear the backlog sooner?", LoadSettings(burst=1000)),
    "outage": Preset(
        "Outage", "How few attempts are enough for every job?", LoadSettings(outage_millis=10_000)
    ),
    "storm": Preset(
        "The storm that doesn't end",
        "Can one switch end the storm?",
        LoadSettings(workers=100, outage_millis=10_000),
    ),
    "noisy": Preset(
        "Noisy neighbor", "Can one switch help bo?", LoadSettings(arrivals=5, burst=2000, neighbour=True)
    ),
}
