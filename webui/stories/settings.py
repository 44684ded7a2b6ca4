"""Describes all settings that affect a story's outcome, for the list in the Settings panel (`drawers.py`)."""

from exercises.stories.saved_runs.free_lab import FREE
from exercises.stories.saved_runs.recipe import Recipe
from jobqueue import DeficitRoundRobin, Limits, StrictPriority
from jobqueue.display.units import seconds
from jobqueue.simulation import Habits, Mishap, MishapKind, Scenario, ScenarioOptions, Task

SettingRow = tuple[str, str]
"""A label and its formatted value, such as ("attempts", "at most 3")."""


def list_setting_rows(recipe: Recipe) -> list[SettingRow]:
    """Return a label and a formatted value for each setting of a simulation."""
    scenario = recipe.scenario()
    if recipe.name != FREE:
        return _list_scenario_rows(scenario)
    rows = [(f"{task.times} x {task.type}", _describe_task(task)) for task in scenario.tasks]
    return [*rows, ("seed", str(recipe.seed)), *_list_scenario_rows(scenario)]


def _describe_task(task: Task) -> str:
    parts = [f"at {seconds(task.at)}"]
    if task.every_millis:
        parts.append(f"one every {seconds(task.every_millis)}")
    if task.priority:
        parts.append(f"priority {task.priority}")
    if task.tenant != "default":
        parts.append(f"for {task.tenant}")
    if task.cost != 1:
        parts.append(f"cost {task.cost}")
    if task.delay_millis:
        parts.append(f"due {seconds(task.delay_millis)} later")
    if task.deadline_millis is not None:
        parts.append(f"given up after {seconds(task.deadline_millis)}")
    return ", ".join(parts)


def _list_scenario_rows(scenario: Scenario) -> list[SettingRow]:
    """Return the rows that describe a scenario's retry policy, options, workers and outages."""
    policy = scenario.policy
    rows = [
        ("attempts", f"at most {policy.max_attempts}"),
        (
            "backoff",
            f"{seconds(policy.base_backoff_millis)}, doubling up to {seconds(policy.max_backoff_millis)}",
        ),
        *_list_option_rows(scenario.options),
        *((f"a {name} takes", seconds(millis)) for name, millis in scenario.work_millis.items()),
    ]
    if any(habits.spread_millis for habits in scenario.workers):  # nothing else is random
        rows.append(("seed", str(scenario.seed)))

    for habits in scenario.workers:
        rows.append((f"worker {habits.name}", _describe_worker(habits)))
        if habits.mishap is not None:
            rows.append((f"{habits.name}'s planned failure", _describe_failure(habits.mishap)))
    rows += [
        (f"{outage.type} is down", f"{seconds(outage.begins_at)} to {seconds(outage.ends_at)}")
        for outage in scenario.outages
    ]
    return rows


def _describe_worker(habits: Habits) -> str:
    work = seconds(habits.work_millis)
    if habits.spread_millis:
        work += f" to {seconds(habits.work_millis + habits.spread_millis)}"

    parts = [f"takes {work} per job", f"lease {seconds(habits.lease_millis)}"]
    if habits.renew_millis:
        parts.append(f"renews every {seconds(habits.renew_millis)}")
    parts.append(f"polls every {seconds(habits.poll_millis)}")
    if habits.first_poll_at:
        parts.append(f"starts at {seconds(habits.first_poll_at)}")
    return ", ".join(parts)


def _describe_failure(mishap: Mishap) -> str:
    """Describe how a worker is planned to fail, on which jobs, and for how long."""
    action = {
        MishapKind.CRASH: f"crashes {seconds(mishap.after_millis)} into",
        MishapKind.FREEZE: f"freezes {seconds(mishap.after_millis)} into",
        MishapKind.CRASH_BEFORE_REPORT: "crashes after the work, but before reporting",
        MishapKind.LOSE_REPORT: "loses the report of",
    }[mishap.kind]
    jobs = f"its first {mishap.times} jobs" if mishap.times > 1 else "its first job"
    if mishap.payload is not None:
        jobs = f"each job with {mishap.payload}"
    duration = "" if mishap.lasts_millis is None else f", for {seconds(mishap.lasts_millis)}"
    return f"{action} {jobs}{duration}"


def _list_option_rows(options: ScenarioOptions) -> list[SettingRow]:
    """Return the rows that describe the queue's options, apart from its retry policy."""
    rows = _list_scheduler_rows(options)
    if options.limits is not None:
        rows += _list_limit_rows(options.limits)
    if options.jitter is not None:
        rows.append(("jitter", f"{options.jitter.kind}, seed {options.jitter.seed}"))
    if options.retry_budget is not None:
        budget = options.retry_budget
        rows.append(("retry budget", f"{budget.floor} + {budget.percent} % of the running first attempts"))
    if options.dispatch_limit is not None:
        dispatch = options.dispatch_limit
        rows.append(
            ("dispatch limit", f"{dispatch.ceiling} running jobs per type, can drop to {dispatch.floor}")
        )
    if options.max_run_millis is not None:
        rows.append(("longest run", seconds(options.max_run_millis)))
    return rows


def _list_scheduler_rows(options: ScenarioOptions) -> list[SettingRow]:
    scheduler = options.scheduler
    if isinstance(scheduler, StrictPriority):
        return [("who is next", "highest priority, then earliest due, then first submitted")]

    rows = [("who is next", f"bands take turns in the cycle {scheduler.cycle}")]
    if isinstance(scheduler.tenants, DeficitRoundRobin):
        rows.append(("tenants", f"by cost, {scheduler.tenants.quantum} per turn"))
    else:
        rows.append(("tenants", "take turns"))
    if scheduler.aging_millis is not None:
        rows.append(("aging", f"a ready job moves up one band every {seconds(scheduler.aging_millis)}"))
    return rows


def _list_limit_rows(limits: Limits) -> list[SettingRow]:
    bands = limits.max_running_per_band or {}
    rows = [(f"band {band}", f"at most {limit} running") for band, limit in bands.items()]
    if limits.max_running_per_tenant is not None:
        rows.append(("each tenant", f"at most {limits.max_running_per_tenant} running"))
    if limits.max_queued is not None:
        rows.append(("the queue", f"at most {limits.max_queued} waiting"))
    if limits.max_queued_per_tenant is not None:
        rows.append(("each tenant's queue", f"at most {limits.max_queued_per_tenant} waiting"))
    return rows
