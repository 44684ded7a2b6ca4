"""Names and module paths that earlier releases offered, and where they are now. No reader needs this file.

When you move or rename a public name, add it to `MOVED` or `RENAMED`. Their places are imported on use.
"""

import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from inspect import signature
from operator import attrgetter
from types import ModuleType
from typing import Any, TypeVar

from jobqueue.heartbeat import Heartbeat
from jobqueue.lifecycle import Lifecycle, _follow
from jobqueue.model import Job, Outcome
from jobqueue.retry import RetryPolicy, RetryRule

MOVED = {
    "": "",  # the packages: an old module is also an attribute of its package
    "scheduling": "",
    "stores": "",
    "arguments": "ids",
    "batches": "queue:JobQueue",
    "indexes": "memory",
    "lifecycle": "released model transitions tokens redrive",
    "model": "submission ids",
    "operations": "arguments",
    "operator": "queue:JobQueue arguments",
    "orders": "submission",
    "protocol": "client",
    "redrive": "queue:JobQueue",
    "replay": "queue",
    "requests": "submission",
    "retention": "options",
    "scheduling.aging": "scheduling.bands",
    "scheduling.bands": "model",
    "scheduling.line": "scheduling.indexed_heap",
    "scheduling.plain": "scheduling.strict",
    "steps": "recorder",
    "storage": "store stores.transaction",
    "stores.database": "stores.transaction",
    "stores.durable": "stores.durable_queue",
    "stores.fast_path": "stores.database stores.durable_queue",
    "stores.fast_statements": "stores.fast_path",
    "stores.figures": "stores.durable_store stores.job_counts",
    "stores.floors": "stores.postgres.floors",
    "stores.job_counts": "stores.postgres.counts",
    "stores.looks": "stores.prefetch",
    "stores.messages": "stores.postgres.messages",
    "stores.opening": "stores.urls",
    "stores.picking": "stores.picker",
    "stores.reading": "stores.durable_store stores.job_counts",
    "stores.schema": "stores.postgres.migrations",
    "stores.selection": "stores.picker stores.statements",
    "stores.session": "stores.transaction stores.notifications",
    "stores.sqlite_files": "stores.sqlite.files",
    "stores.statements": "stores.job_counts",
    "stores.table": "stores.durable_store",
    "table": "",
    "turn": "scheduling.limits",
    "views": "model",
    "wakeups": "notifier queue:JobQueue",
}
"""For each module below `jobqueue`, the places that now have names of it; `module:Class` for methods."""

RENAMED = {
    "batches.R": "queue:R",
    "batches.complete_each": "queue:JobQueue._complete_each",
    "batches.submit_each": "queue:JobQueue._submit_each",
    "events.Outbox": "events:EventDispatcher",
    "heartbeat.Held": "heartbeat:HeldLease",
    "heartbeat.Renewing": "queue:JobQueue",
    "indexes.Indexes": "memory:MemoryStore",
    "operations.Operations": "queue:JobQueue",
    "operator.accept_once": "queue:JobQueue._accept_once",
    "orders.Order": "submission:JobRequest",
    "orders.order": "submission:job_request",
    "replay.detail": "recorder:detail_of",
    "replay.refusal_detail": "recorder:_refusal_detail",
    "scheduling.limits.Gates": "scheduling.limits:ActiveLimits",
    "scheduling.line.Line": "scheduling.indexed_heap:IndexedHeap",
    "scheduling.schedule.GatedSchedule": "scheduling.schedule:LaneSchedule",
    "steps.Steps": "queue:JobQueue",
    "storage.Aim": "store:Access",
    "storage.LOOKING": "store:READING",
    "storage.Table": "store:Store",
    "storage.to_poll": "store:access_of_poll",
    "stores.database.POSTGRES": "stores.postgres.sql:POSTGRES",
    "stores.database.SQLITE": "stores.sqlite.sql:SQLITE",
    "stores.fast_path.FastQueue": "stores.durable_queue:DurableQueue",
    "stores.floors.SCHEMA": "stores.postgres.floors:FLOOR_TABLES",
    "stores.looks.look_for": "stores.prefetch:statement_for",
    "stores.picking.GatedPicker": "stores.picker:LanePicker",
    "stores.postgres.FRESH_MILLIS": "stores.postgres.connection:FRESH_MILLIS",
    "stores.postgres.PostgresDatabase": "stores.postgres.connection:PostgresDatabase",
    "stores.rows.Kept": "stores.rows:StoredJob",
    "stores.rows.Place": "stores.rows:Position",
    "stores.rows.kept_from": "stores.rows:stored_job_from",
    "stores.session.WaitingOutbox": "stores.notifications:WaitingDispatcher",
    "stores.sqlite.APPLICATION_ID": "stores.sqlite.connection:APPLICATION_ID",
    "stores.sqlite.SYNCHRONOUS": "stores.sqlite.connection:SYNCHRONOUS",
    "stores.sqlite.SqliteDatabase": "stores.sqlite.connection:SqliteDatabase",
    "stores.statements.SETTLED_AT_ONCE": "stores.statements:SWEPT_AT_ONCE",
    "stores.table.StoredTable": "stores.durable_store:DurableStore",
    "table.JobTable": "memory:MemoryStore",
    "views.attempt_of": "model:latest_attempt",
}

# -- the rules as functions that return the job's next version -------------------------------------------------

F = TypeVar("F", bound=Callable[..., Any])
_RULES = Lifecycle(RetryRule(RetryPolicy(1, 0, 0)))  # for the rules that use no policy


def _shown_as(rule: Callable[..., Any]) -> Callable[[F], F]:
    """Let `inspect.getsource` of a function show the rule behind it, as the lessons of that release do."""

    def mark(function: F) -> F:
        vars(function).update(__signature__=signature(function), __wrapped__=rule)
        return function

    return mark


def follow(job: Job, verb: str, **changes: Any) -> Job:
    """Return the job after one arrow of the state diagram."""
    return replace(job, status=_follow(verb, job), **changes)


@_shown_as(Lifecycle.leased)
def leased(job: Job, now: int, worker_id: str, lease_millis: int, max_run_millis: int | None = None) -> Job:
    """Return the job after `Lifecycle.leased`."""
    return replace(job, **Lifecycle(_RULES.retry, max_run_millis).leased(job, now, worker_id, lease_millis))


@_shown_as(Lifecycle.renewed)
def renewed(
    job: Job, now: int, lease_millis: int, checkpoint: str | None = None, max_run_millis: int | None = None
) -> Job:
    """Return the job after `Lifecycle.renewed`."""
    return replace(job, **Lifecycle(_RULES.retry, max_run_millis).renewed(job, now, lease_millis, checkpoint))


@_shown_as(Lifecycle.failed)
def failed(
    job: Job,
    at: int,
    error: str,
    rule: RetryRule,
    outcome: Outcome = Outcome.FAILED,
    *,
    permanent: bool = False,
) -> Job:
    """Return the job after `Lifecycle.failed`."""
    return replace(job, **Lifecycle(rule).failed(job, at, error, outcome, permanent=permanent))


@_shown_as(Lifecycle.expired)
def expired(job: Job, rule: RetryRule) -> Job:
    """Return the job after `Lifecycle.expired`."""
    return replace(job, **Lifecycle(rule).expired(job, job.lease_until or 0))


def _applying(rule: Callable[..., Any]) -> Callable[..., Job]:
    """Return a rule whose arguments are the same as ever, as a function that returns the changed job."""

    def apply(job: Job, *args: Any, **options: Any) -> Job:
        return replace(job, **rule(job, *args, **options))

    vars(apply)["__wrapped__"] = rule
    return apply


brought_back = _applying(_RULES.redriven)
cancelled = _applying(_RULES.cancelled)
completed = _applying(_RULES.completed)
missed = _applying(_RULES.missed)
released = _applying(_RULES.released)
to_bury = _applying(_RULES.to_bury)
to_retry = _applying(_RULES.to_retry)
check_token, due_at = _RULES.check_token, _RULES.due_at

_MEMBERS = (
    (Job, "era", property(lambda job: job.redrive_count)),
    (Heartbeat, "hold", Heartbeat.add),
)

# -- finding old names -----------------------------------------------------------------------------------------

_OLD_MODULES = {f"jobqueue.{module}".rstrip(".") for module in MOVED}
_OLD_MODULES |= {f"jobqueue.{name.rpartition('.')[0]}" for name in RENAMED}


def _resolved(place: str) -> Any:
    module, _, name = place.partition(":")
    found = import_module(f"jobqueue.{module}")
    return attrgetter(name)(found) if name else found


def _old_name(module: str, name: str) -> Any:
    """Return what a module's name stood for; this is the module's `__getattr__`."""
    short = module.removeprefix("jobqueue").removeprefix(".")
    if f"{short}.{name}" in RENAMED:
        return _resolved(RENAMED[f"{short}.{name}"])
    if f"{module}.{name}" in _OLD_MODULES:
        return import_module(f"{module}.{name}")
    for place in () if name.startswith("_") else MOVED.get(short, "").split():
        if name in (names := vars(_resolved(place))):
            return names[name]
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def _add_old_names(module: ModuleType) -> None:
    vars(module)["__getattr__"] = partial(_old_name, module.__name__)


class _SourceLoader(SourceFileLoader):
    """Loads a module that still has a file, and adds its old names."""

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        _add_old_names(module)


class _OldModules:
    """Finds the modules that have old names, and makes those that have no file any more."""

    def find_spec(self, name: str, path: Sequence[str] | None, _target: object = None) -> ModuleSpec | None:
        if name not in _OLD_MODULES:
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is None:
            return ModuleSpec(name, self)  # type: ignore[arg-type]  # importlib.abc is slow to import
        if isinstance(spec.loader, SourceFileLoader):
            spec.loader = _SourceLoader(name, spec.loader.path)
        return spec

    def create_module(self, _spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        _add_old_names(module)


def keep_old_names() -> None:
    """Give the modules that are loaded their old names, and all others once they are imported."""
    for name in _OLD_MODULES & sys.modules.keys():
        _add_old_names(sys.modules[name])
    for owner, name, member in _MEMBERS:
        setattr(owner, name, member)
    sys.meta_path.insert(0, _OldModules())
