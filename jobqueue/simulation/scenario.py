"""The records that define a scenario: its queue, workers, jobs and planned failures.

These records only describe. `world.py` plays them. All instants and durations are integer milliseconds.
Tests that release 0.12.0 saved construct these classes, so their fields can't be renamed.
"""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields
from enum import StrEnum
from typing import Any, Literal

from jobqueue.lifecycle import Lifecycle
from jobqueue.queue import JobQueue
from jobqueue.retry import Jitter, RetryBudget, RetryPolicy
from jobqueue.scheduling import DispatchLimit, Limits, StrictPriority, WeightedBands


class FlawedQueue(JobQueue):
    """The base class for queues with a deliberate mistake.

    A subclass sets `lifecycle` to a `Lifecycle` subclass that overrides one method.
    """

    lifecycle: type[Lifecycle]

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **{"lifecycle": self.lifecycle, **options})


class MishapKind(StrEnum):
    """The kinds of failure that a simulated worker can have."""

    CRASH = "crash"
    FREEZE = "freeze"
    CRASH_BEFORE_REPORT = "crash before report"
    LOSE_REPORT = "lose report"


@dataclass(frozen=True, slots=True)
class Mishap:
    """A planned failure of a simulated worker, such as a crash during its first job.

    Args:
        kind: the type of failure. A crashed worker loses all its state. A frozen worker later continues as if
            nothing had happened. A report can get lost without the worker knowing.
        after_millis: how far into the job it happens; ignored for the two kinds that happen at the job's end.
        lasts_millis: how long until the worker is restarted, or wakes up; None for never.
        times: how many jobs it happens on.
        payload: if set, the failure happens each time the worker takes a job with this payload, and only then.
    """

    kind: MishapKind
    after_millis: int = 0
    lasts_millis: int | None = None
    times: int = 1
    payload: str | None = None


@dataclass(frozen=True, slots=True)
class Habits:
    """The settings of a simulated worker: its speed, lease, polling, and planned failure.

    Args:
        name: the worker's name, in polls and on the board.
        work_millis: how long the worker needs for one job.
        spread_millis: how much longer a job may take, drawn from the seed.
        lease_millis: the lease that it asks for.
        poll_millis: how long it waits after a poll that gave nothing.
        first_poll_at: when it starts.
        renew_millis: how long after taking or renewing a lease it renews it; None for never.
        mishap: its planned failure, if any.
        batch: how many jobs it asks for in one poll. It runs them one after another.
    """

    name: str
    work_millis: int = 3000
    spread_millis: int = 0
    lease_millis: int = 10_000
    poll_millis: int = 1000
    first_poll_at: int = 0
    renew_millis: int | None = None
    mishap: Mishap | None = None
    batch: int = 1


@dataclass(frozen=True, slots=True)
class Task:
    """One or more identical jobs that a scenario's producer submits.

    Args:
        at: when the first job is submitted.
        type: the job type.
        payload: the text for the worker.
        priority: higher goes first.
        delay_millis: how long after its submit it is due.
        tenant: the customer that the job belongs to.
        cost: how much of a worker's time it is worth.
        deadline_millis: how long after its submit the job's deadline is; None for no deadline.
        times: how many jobs to submit.
        every_millis: the time between two submits; 0 submits all jobs together.
    """

    at: int
    type: str
    payload: str = ""
    priority: int = 0
    delay_millis: int = 0
    tenant: str = "default"
    cost: int = 1
    deadline_millis: int | None = None
    times: int = 1
    every_millis: int = 0


@dataclass(frozen=True, slots=True)
class Outage:
    """A period in which all jobs of one type fail, because a service that they need is down."""

    type: str
    begins_at: int
    ends_at: int
    error: str

    def is_on(self, now: int) -> bool:
        """Return whether an instant is within the outage."""
        return self.begins_at <= now < self.ends_at


PokeVerb = Literal[
    "crash",
    "restart",
    "freeze",
    "thaw",
    "cancel",
    "redrive",
    "fail",
    "pause_type",
    "resume_type",
    "take_down",
    "bring_up",
]


@dataclass(frozen=True, slots=True)
class Poke:
    """A scripted user action, which calls the `World` method named `verb` with `target` at `at`."""

    at: int
    verb: PokeVerb
    target: str


@dataclass(frozen=True, slots=True)
class ScenarioOptions:
    """The `JobQueue` options of a scenario, apart from its retry policy.

    By default, all options are off.
    """

    scheduler: StrictPriority | WeightedBands = field(default_factory=StrictPriority)
    limits: Limits | None = None
    jitter: Jitter | None = None
    retry_budget: RetryBudget | None = None
    dispatch_limit: DispatchLimit | None = None
    max_run_millis: int | None = None

    def as_keywords(self) -> dict[str, Any]:
        """Return the options as a queue's keyword arguments."""
        return {option.name: getattr(self, option.name) for option in fields(self)}


@dataclass(frozen=True, slots=True)
class Flaw:
    """A common mistake that is built into a queue by overriding a single method.

    Args:
        queue: the flawed queue.
        changed: the class that overrides the method, such as a `Lifecycle` subclass.
        breaks: what the mistake breaks, in one sentence.
        lamp: the guarantee that it breaks, by its name in `guarantees/invariants.py`; empty if the queue
            only behaves differently and breaks no guarantee.
        method: the overridden method's name; by default the first method that `changed` defines.
    """

    queue: type[JobQueue]
    changed: type
    breaks: str
    lamp: str = ""
    method: str = ""

    @property
    def wrong(self) -> Callable[..., Any]:
        """The overriding method that contains the mistake."""
        defined = {name: value for name, value in vars(self.changed).items() if inspect.isfunction(value)}
        first_name = next(iter(defined))
        method: Callable[..., Any] = defined[self.method or first_name]
        return method

    @property
    def right(self) -> Callable[..., Any]:
        """The correct method that the flaw overrides."""
        # `super(cls, cls)` finds the method in the next base class.
        inherited: Callable[..., Any] = getattr(super(self.changed, self.changed), self.wrong.__name__)
        method: Callable[..., Any] = inspect.unwrap(inherited)
        return method


@dataclass(frozen=True, slots=True)
class Scenario:
    """The complete input of a simulation that illustrates one idea.

    Args:
        name: its name on the command line and in URLs.
        title: its heading for people.
        question: the one question to answer before watching.
        story: what goes on, in two or three sentences.
        watch: what to look at, one line each.
        policy: the queue's retry policy.
        options: the queue's other options.
        work_millis: how long jobs of some types take, whichever worker does them.
        workers: the settings of each worker.
        tasks: the jobs to submit.
        outages: the periods in which jobs of a type fail.
        pokes: the scripted user actions.
        seed: the random seed for the spread of working times.
        teaser_at: an instant that shows what the story is about, without giving away the end.
        flaw: what is wrong with the queue in this story; None for the correct queue.
    """

    name: str
    title: str
    question: str
    story: str
    watch: tuple[str, ...]
    policy: RetryPolicy
    workers: tuple[Habits, ...]
    tasks: tuple[Task, ...]
    outages: tuple[Outage, ...] = ()
    pokes: tuple[Poke, ...] = ()
    options: ScenarioOptions = field(default_factory=ScenarioOptions)
    work_millis: Mapping[str, int] = field(default_factory=dict)
    seed: int = 1
    teaser_at: int = 0
    flaw: Flaw | None = None


@dataclass(frozen=True, slots=True)
class Promises:
    """The settings that determine which guarantees a queue must keep.

    A checker judges a queue only by these settings.

    Args:
        policy: the retry policy; None promises nothing about backoff and the number of attempts.
        jitter: the random variation in the backoff.
        scheduler: decides which job is delivered next.
        limits: how many jobs can run at once.
        has_limits: whether something other than a pause can hold ready jobs back. If so, no turn is certain.
        longest_lease_millis: the longest lease that any worker asks for; None if unknown.
    """

    policy: RetryPolicy | None = None
    jitter: Jitter | None = None
    scheduler: StrictPriority | WeightedBands = field(default_factory=StrictPriority)
    limits: Limits = field(default_factory=Limits)
    has_limits: bool = False
    longest_lease_millis: int | None = None

    @classmethod
    def of(cls, scenario: Scenario) -> "Promises":
        """Build the `Promises` for a scenario's queue."""
        options = scenario.options
        limits = options.limits or Limits()
        limiting = (options.retry_budget, options.dispatch_limit, limits.max_running_per_tenant)
        return cls(
            policy=scenario.policy,
            jitter=options.jitter,
            scheduler=options.scheduler,
            limits=limits,
            has_limits=any(limit is not None for limit in limiting) or bool(limits.max_running_per_band),
            longest_lease_millis=max((habits.lease_millis for habits in scenario.workers), default=None),
        )

    @property
    def bands(self) -> WeightedBands | None:
        """The `WeightedBands` scheduler if its fairness can be checked, or else None.

        Fairness can be checked only if the queue has no limits and no aging.
        """
        if self.has_limits or not isinstance(self.scheduler, WeightedBands):
            return None
        return self.scheduler if self.scheduler.aging_millis is None else None
