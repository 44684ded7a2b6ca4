"""The rules as functions that return a changed copy of the job, as earlier releases offered them.

Today a rule is a method of `Lifecycle`, and returns only the changes. Learners' copies of old lessons call
`lifecycle.leased(job, ...)` and the like, and `released.py` leads those names here. The kit itself uses none.
"""

from collections.abc import Callable
from dataclasses import replace
from inspect import signature
from typing import Any, TypeVar

from jobqueue.lifecycle import Lifecycle, _follow_transition
from jobqueue.model import Job, Outcome
from jobqueue.retry import RetryPolicy, RetryRule

F = TypeVar("F", bound=Callable[..., Any])
_RULES = Lifecycle(RetryRule(RetryPolicy(1, 0, 0)))  # for the rules that use no policy


def _borrow_source_code(rule: Callable[..., Any]) -> Callable[[F], F]:
    """Return a decorator that makes `inspect.getsource` show `rule` in place of the decorated function.

    Learners' copies of old lessons print the source of these functions.
    """

    def decorate(function: F) -> F:
        # `getsource` follows `__wrapped__`. So would `signature`, unless the function has its own.
        vars(function).update(__signature__=signature(function), __wrapped__=rule)
        return function

    return decorate


def follow(job: Job, verb: str, **changes: Any) -> Job:
    """Return a copy of the job after one state transition."""
    return replace(job, status=_follow_transition(verb, job), **changes)


@_borrow_source_code(Lifecycle.leased)
def leased(job: Job, now: int, worker_id: str, lease_millis: int, max_run_millis: int | None = None) -> Job:
    """Return a copy of the job after its delivery to a worker, by the rule `Lifecycle.leased`."""
    return replace(job, **Lifecycle(_RULES.retry, max_run_millis).leased(job, now, worker_id, lease_millis))


@_borrow_source_code(Lifecycle.renewed)
def renewed(
    job: Job, now: int, lease_millis: int, checkpoint: str | None = None, max_run_millis: int | None = None
) -> Job:
    """Return a copy of the job with its lease extended, by the rule `Lifecycle.renewed`."""
    return replace(job, **Lifecycle(_RULES.retry, max_run_millis).renewed(job, now, lease_millis, checkpoint))


@_borrow_source_code(Lifecycle.failed)
def failed(
    job: Job,
    at: int,
    error: str,
    rule: RetryRule,
    outcome: Outcome = Outcome.FAILED,
    *,
    permanent: bool = False,
) -> Job:
    """Return a copy of the job after a failed attempt, by the rule `Lifecycle.failed`."""
    return replace(job, **Lifecycle(rule).failed(job, at, error, outcome, permanent=permanent))


@_borrow_source_code(Lifecycle.expired)
def expired(job: Job, rule: RetryRule) -> Job:
    """Return a copy of the job after its lease has expired, by the rule `Lifecycle.expired`."""
    return replace(job, **Lifecycle(rule).expired(job, job.lease_until or 0))


def _wrap_rule_to_return_job(rule: Callable[..., Any]) -> Callable[..., Job]:
    """Wrap a rule that returns changes as a function that returns a changed copy of the job."""

    def apply(job: Job, *args: Any, **options: Any) -> Job:
        return replace(job, **rule(job, *args, **options))

    vars(apply)["__wrapped__"] = rule
    return apply


brought_back = _wrap_rule_to_return_job(_RULES.redriven)
cancelled = _wrap_rule_to_return_job(_RULES.cancelled)
completed = _wrap_rule_to_return_job(_RULES.completed)
missed = _wrap_rule_to_return_job(_RULES.missed)
released = _wrap_rule_to_return_job(_RULES.released)
to_bury = _wrap_rule_to_return_job(_RULES.to_bury)
to_retry = _wrap_rule_to_return_job(_RULES.to_retry)
check_token = _RULES.check_token
due_at = _RULES.due_at
