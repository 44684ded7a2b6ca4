"""The options of a queue, checked and kept together, and the parts that are built from them."""

from collections.abc import Mapping
from dataclasses import dataclass
from types import NoneType
from typing import Any

from jobqueue.arguments import check_instance, check_integer
from jobqueue.lifecycle import Lifecycle
from jobqueue.retry import Jitter, RetryBudget, RetryPolicy, RetryRule
from jobqueue.scheduling import DispatchLimit, Limits, StrictPriority, WeightedBands
from jobqueue.scheduling.active_limits import ActiveLimits
from jobqueue.scheduling.schedule import LaneSchedule, Scheduler, schedule_for
from jobqueue.scheduling.strict import PlainSchedule

DEFAULT_KEY_LIFE_MILLIS = 86_400_000


@dataclass(frozen=True, slots=True)
class QueueOptions:
    """The arguments of `JobQueue`, apart from its clock and its log. `JobQueue` documents them."""

    policy: RetryPolicy
    scheduler: Scheduler
    limits: Limits
    jitter: Jitter | None
    retry_budget: RetryBudget | None
    dispatch_limit: DispatchLimit | None
    max_run_millis: int | None
    keep_finished: int | None
    key_life_millis: int
    lifecycle: type[Lifecycle]

    def __post_init__(self) -> None:
        """Reject invalid options before anything depends on them."""
        check_instance("policy", self.policy, RetryPolicy)
        check_instance("scheduler", self.scheduler, StrictPriority, WeightedBands)
        check_instance("limits", self.limits, Limits)
        check_instance("jitter", self.jitter, Jitter, NoneType)
        check_instance("retry_budget", self.retry_budget, RetryBudget, NoneType)
        check_instance("dispatch_limit", self.dispatch_limit, DispatchLimit, NoneType)
        if self.keep_finished is not None:
            check_integer("keep_finished", self.keep_finished, low=0)
        if self.max_run_millis is not None:
            check_integer("max_run_millis", self.max_run_millis, low=1)
        check_integer("key_life_millis", self.key_life_millis, low=0)

    def as_keywords(self) -> Mapping[str, Any]:
        """Return these options as keyword arguments, to create another queue like this one."""
        return {name: getattr(self, name) for name in self.__slots__}

    def new_lifecycle(self) -> Lifecycle:
        """Return a new `Lifecycle` that applies these options."""
        return self.lifecycle(RetryRule(self.policy, self.jitter), self.max_run_millis)

    def schedule(self) -> PlainSchedule | LaneSchedule:
        """Return the simplest schedule that supports these options."""
        return schedule_for(self.scheduler, ActiveLimits(self.limits, self.retry_budget, self.dispatch_limit))
