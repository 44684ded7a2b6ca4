"""The queue's rules in a story as plain values, for the panel "Settings" and for links.

A scenario has its rules as nested objects, such as a `RetryBudget`. `RuleSettings.of` flattens them, and
`policy` and `options` build them again. So a new rule needs a `Parameter`, a field, and a line in each direction.
"""

# ruff: noqa: E501 - a table reads best with one row a line

from dataclasses import dataclass

from exercises.stories.saved_runs.parameters import MAX_SEED, Parameter, Unit
from jobqueue.retry import Jitter, JitterKind, RetryBudget, RetryPolicy
from jobqueue.scheduling import (
    DeficitRoundRobin,
    DispatchLimit,
    Limits,
    RoundRobin,
    StrictPriority,
    WeightedBands,
)
from jobqueue.simulation.scenario import Scenario, ScenarioOptions

MAX_SLOTS = 60
_MAX_JOB_LIMIT = 1000

_JITTERS = (
    ("", "none: the whole backoff"),
    ("full", "full: anything from 0 to the backoff"),
    ("equal", "equal: at least half of the backoff"),
    ("decorrelated", "decorrelated: up to three times the previous delay"),
)

# Each row is: name, unit, default, and then the range of a number or of a text's length.
# Each name is a field of `RuleSettings`, with the same default, and a key in saved links and files.
RETRIES = (
    Parameter("max_attempts", Unit.NUMBER, 3, 1, 1000, label="Attempts", help="After this many failures, a job becomes a dead letter."),
    Parameter("base_backoff_millis", Unit.SECONDS, 1000, label="Backoff", help="The delay after a job's first failure. Each further failure doubles the delay."),
    Parameter("max_backoff_millis", Unit.SECONDS, 60_000, label="Longest backoff", help="The backoff never exceeds this."),
    Parameter("jitter", Unit.CHOICE, "", choices=_JITTERS, label="Jitter", help="How much of each backoff is random, so that failed jobs don't all retry together."),
    Parameter("jitter_seed", Unit.NUMBER, 0, 0, MAX_SEED, label="Jitter seed", help="A different seed gives different random delays."),
    Parameter("retry_budget_percent", Unit.NUMBER, None, 0, 1000, label="Retry budget, %", help="How many retries can run at the same time, as a percentage of the running first attempts. Leave empty for no budget."),
    Parameter("retry_budget_floor", Unit.NUMBER, 1, 1, _MAX_JOB_LIMIT, label="Retry budget, minimum", help="This many retries can always run."),
    Parameter("dispatch_ceiling", Unit.NUMBER, None, 1, _MAX_JOB_LIMIT, label="Dispatch limit", help="How many jobs of one type can run at the same time. Failures halve this limit, and successes raise it again. Leave empty for no limit."),
    Parameter("dispatch_floor", Unit.NUMBER, 1, 1, _MAX_JOB_LIMIT, label="Dispatch limit, minimum", help="Failures never push the limit below this."),
    Parameter("max_run_millis", Unit.SECONDS, None, 100, label="Longest run", help="An attempt expires after this time, however often its lease is renewed. Leave empty for no limit."),
)  # fmt: skip

TURNS = (
    Parameter("cycle", Unit.TEXT, "", 0, MAX_SLOTS, label="Cycle of bands", help="The order of the slots for the high, normal and low bands, such as HHHNNL. Leave empty for strict priority, which ignores bands and tenants."),
    Parameter("quantum", Unit.NUMBER, None, 1, 1_000_000, label="Quantum", help="How many credits a tenant gets per turn, to pay for its jobs. If you leave this empty, a tenant gets one job per turn."),
    Parameter("aging_millis", Unit.SECONDS, None, 100, label="Aging", help="A ready job moves up one band each time this much time passes. Leave empty for no aging."),
    Parameter("max_running_per_tenant", Unit.NUMBER, None, 0, _MAX_JOB_LIMIT, label="Running per tenant", help="How many jobs of one tenant can run at the same time. Leave empty for no limit."),
    Parameter("max_running_high", Unit.NUMBER, None, 0, _MAX_JOB_LIMIT, label="Running, band H", help="How many high-priority jobs can run at the same time. Leave empty for no limit."),
    Parameter("max_running_normal", Unit.NUMBER, None, 0, _MAX_JOB_LIMIT, label="Running, band N", help="How many jobs of priority 0 can run at the same time. Leave empty for no limit."),
    Parameter("max_running_low", Unit.NUMBER, None, 0, _MAX_JOB_LIMIT, label="Running, band L", help="How many low-priority jobs can run at the same time. Leave empty for no limit."),
    Parameter("max_queued", Unit.NUMBER, None, 0, _MAX_JOB_LIMIT, label="Waiting, total", help="The queue rejects new jobs while this many jobs are pending. Leave empty for no limit."),
    Parameter("max_queued_per_tenant", Unit.NUMBER, None, 0, _MAX_JOB_LIMIT, label="Waiting per tenant", help="The queue rejects a tenant's new jobs while this many of its jobs are pending. Leave empty for no limit."),
)  # fmt: skip

OPTION_FIELDS = (*RETRIES, *TURNS)
"""All rules that can be set, in the order of the form."""


@dataclass(frozen=True, slots=True)
class RuleSettings:
    """The retry policy and the queue's other options, as one flat record.

    `OPTION_FIELDS` describes the fields.
    """

    max_attempts: int = 3
    base_backoff_millis: int = 1000
    max_backoff_millis: int = 60_000
    jitter: str = ""
    jitter_seed: int = 0
    retry_budget_percent: int | None = None
    retry_budget_floor: int = 1
    dispatch_ceiling: int | None = None
    dispatch_floor: int = 1
    max_run_millis: int | None = None
    cycle: str = ""
    quantum: int | None = None
    aging_millis: int | None = None
    max_running_per_tenant: int | None = None
    max_running_high: int | None = None
    max_running_normal: int | None = None
    max_running_low: int | None = None
    max_queued: int | None = None
    max_queued_per_tenant: int | None = None

    def __post_init__(self) -> None:
        """Reject settings that no queue accepts, by building the policy and the options."""
        self.policy()
        self.options()

    @classmethod
    def of(cls, scenario: Scenario) -> "RuleSettings":
        """Return the settings that a scenario's queue has."""
        policy = scenario.policy
        options = scenario.options
        limits = options.limits or Limits()
        budget = options.retry_budget
        dispatch = options.dispatch_limit
        by_band = limits.max_running_per_band or {}
        bands = options.scheduler if isinstance(options.scheduler, WeightedBands) else None
        return cls(
            max_attempts=policy.max_attempts,
            base_backoff_millis=policy.base_backoff_millis,
            max_backoff_millis=policy.max_backoff_millis,
            jitter=options.jitter.kind.value if options.jitter else "",
            jitter_seed=options.jitter.seed if options.jitter else 0,
            retry_budget_percent=budget.percent if budget else None,
            retry_budget_floor=budget.floor if budget else 1,
            dispatch_ceiling=dispatch.ceiling if dispatch else None,
            dispatch_floor=dispatch.floor if dispatch else 1,
            max_run_millis=options.max_run_millis,
            cycle=bands.cycle if bands else "",
            quantum=bands.tenants.quantum if bands and isinstance(bands.tenants, DeficitRoundRobin) else None,
            aging_millis=bands.aging_millis if bands else None,
            max_running_per_tenant=limits.max_running_per_tenant,
            max_running_high=by_band.get("H"),
            max_running_normal=by_band.get("N"),
            max_running_low=by_band.get("L"),
            max_queued=limits.max_queued,
            max_queued_per_tenant=limits.max_queued_per_tenant,
        )

    def policy(self) -> RetryPolicy:
        """Return the retry policy."""
        return RetryPolicy(self.max_attempts, self.base_backoff_millis, self.max_backoff_millis)

    def options(self) -> ScenarioOptions:
        """Build the queue's options other than the retry policy.

        An option that isn't set stays off.
        """
        budget = self.retry_budget_percent
        ceiling = self.dispatch_ceiling
        return ScenarioOptions(
            scheduler=self._build_scheduler(),
            limits=self._build_limits(),
            jitter=Jitter(JitterKind(self.jitter), self.jitter_seed) if self.jitter else None,
            retry_budget=None if budget is None else RetryBudget(budget, self.retry_budget_floor),
            dispatch_limit=None if ceiling is None else DispatchLimit(ceiling, self.dispatch_floor),
            max_run_millis=self.max_run_millis,
        )

    def _build_scheduler(self) -> StrictPriority | WeightedBands:
        if not self.cycle:
            return StrictPriority()
        tenants = RoundRobin() if self.quantum is None else DeficitRoundRobin(self.quantum)
        return WeightedBands(self.cycle, tenants, self.aging_millis)

    def _build_limits(self) -> Limits | None:
        by_band = {"H": self.max_running_high, "N": self.max_running_normal, "L": self.max_running_low}
        limited_bands = {band: limit for band, limit in by_band.items() if limit is not None}
        limits = Limits(
            max_queued=self.max_queued,
            max_queued_per_tenant=self.max_queued_per_tenant,
            max_running_per_tenant=self.max_running_per_tenant,
            max_running_per_band=limited_bands or None,
        )
        return None if limits == Limits() else limits
