"""Decodes a simulation that a learner set up with release 0.12.0 or earlier, so that its link or file plays.

Each table below validates one kind of row in such a link. `FreeLab` holds the values, and turns them into a
`Scenario`. It also encodes them again, because each action in the simulation leads to a new link.

A `Task` is one or more jobs to submit, `Habits` are one worker's settings, and a `Mishap` is its planned
failure. The imported `packed` turns one such record into a dict of its non-default values, and `unpacked`
checks such a dict and fills in the defaults.
"""

from dataclasses import dataclass
from typing import Any

from exercises.stories.saved_runs.parameters import Parameter, Unit, packed, require_list, unpacked
from exercises.stories.saved_runs.rule_settings import RuleSettings
from jobqueue.simulation.scenario import Habits, Mishap, MishapKind, Outage, Scenario, Task

FREE = "free_lab"
"""The name that such a link has in place of a scenario's name."""

MAX_JOBS = 60
MAX_ROWS = 6
_MAX_NAME_CHARS = 40
# With 0 for either, a story would never get past one instant.
_MIN_WORK_MILLIS = 10
_MIN_POLL_MILLIS = 250

# Each row is: name, unit, default, and then the range of a number or of a text's length.
# The names are the keys in saved links and files, so they can't change.
TASKS = (
    Parameter("type", Unit.TEXT, "mail", 1, _MAX_NAME_CHARS),
    Parameter("times", Unit.NUMBER, 1, 1, MAX_JOBS),
    Parameter("at", Unit.SECONDS, 0),
    Parameter("every_millis", Unit.SECONDS, 0),
    Parameter("priority", Unit.NUMBER, 0, -1000, 1000),
    Parameter("tenant", Unit.TEXT, "default", 1, _MAX_NAME_CHARS),
    Parameter("cost", Unit.NUMBER, 1, 1, 1_000_000),
    Parameter("delay_millis", Unit.SECONDS, 0),
    Parameter("deadline_millis", Unit.SECONDS, None, 1),
    Parameter("payload", Unit.TEXT, "", 0, 200),
)

WORKERS = (
    Parameter("name", Unit.TEXT, "A", 1, 20),
    Parameter("work_millis", Unit.SECONDS, 3000, _MIN_WORK_MILLIS),
    Parameter("spread_millis", Unit.SECONDS, 0),
    Parameter("lease_millis", Unit.SECONDS, 10_000, 100),
    Parameter("renew_millis", Unit.SECONDS, None, 50),
    Parameter("poll_millis", Unit.SECONDS, 1000, _MIN_POLL_MILLIS),
    Parameter("first_poll_at", Unit.SECONDS, 0),
)

_MISHAP_CHOICES = (("", ""), *((kind.value, kind.value) for kind in MishapKind))

MISHAPS = (
    Parameter("kind", Unit.CHOICE, "", choices=_MISHAP_CHOICES),
    Parameter("after_millis", Unit.SECONDS, 1000),
    Parameter("lasts_millis", Unit.SECONDS, None, 1),
    Parameter("mishaps", Unit.NUMBER, 1, 1, 1000),
)

OUTAGES = (
    Parameter("type", Unit.TEXT, "mail", 1, _MAX_NAME_CHARS),
    Parameter("begins_at", Unit.SECONDS, 0),
    Parameter("ends_at", Unit.SECONDS, 10_000),
    Parameter("error", Unit.TEXT, "it does not answer", 1, 80),
)

DURATIONS = (
    Parameter("type", Unit.TEXT, "film", 1, _MAX_NAME_CHARS),
    Parameter("millis", Unit.SECONDS, 3000, _MIN_WORK_MILLIS),
)


@dataclass(frozen=True, slots=True)
class FreeLab:
    """The learner's settings, apart from the queue's rules and the seed.

    Args:
        tasks: which jobs are submitted, and when.
        workers: the workers and their habits.
        outages: what is down, and when.
        durations: how long jobs of a type take, as (type, milliseconds).
    """

    tasks: tuple[Task, ...] = (Task(0, "mail", times=4),)
    workers: tuple[Habits, ...] = (Habits("A"), Habits("B"))
    outages: tuple[Outage, ...] = ()
    durations: tuple[tuple[str, int], ...] = ()

    def __post_init__(self) -> None:
        """Reject contradictory settings, and settings that exceed a simulation's size limits."""
        if any(len(rows) > MAX_ROWS for rows in (self.tasks, self.workers, self.outages, self.durations)):
            raise ValueError(f"rows: at most {MAX_ROWS} of each kind")
        jobs = sum(task.times for task in self.tasks)
        if jobs > MAX_JOBS:
            raise ValueError(f"times: {jobs} jobs in total, but a simulation holds at most {MAX_JOBS}")
        if any(_is_hopeless(task.delay_millis, task.deadline_millis) for task in self.tasks):
            raise ValueError("deadline_millis: a job's deadline must be later than its delay")
        names = [habits.name for habits in self.workers]
        if len(set(names)) < len(names):
            raise ValueError("name: two workers have the same name")
        for outage in self.outages:
            if outage.ends_at <= outage.begins_at:
                raise ValueError("ends_at: an outage must end after it starts")

    def scenario(self, rules: RuleSettings) -> Scenario:
        """Build a `Scenario` from these settings and the given queue rules."""
        return Scenario(
            name=FREE,
            title="A saved simulation",
            question="What happens to these jobs?",
            story="This simulation has its own jobs, workers, outages and rules.",
            watch=(),
            policy=rules.policy(),
            workers=self.workers,
            tasks=self.tasks,
            outages=self.outages,
            options=rules.options(),
            work_millis=dict(self.durations),
        )

    def packed(self) -> dict[str, Any]:
        """Return these settings as JSON-compatible values, for a link or a file."""
        tables = {
            "tasks": [packed(task, TASKS) for task in self.tasks],
            "workers": [_serialize_worker(habits) for habits in self.workers],
            "outages": [packed(outage, OUTAGES) for outage in self.outages],
            "durations": [list(pair) for pair in self.durations],
        }
        return {name: rows for name, rows in tables.items() if rows}

    @classmethod
    def unpacked(cls, values: object) -> "FreeLab":
        """Build a `FreeLab` from the JSON-compatible values that `packed` returns.

        Raises:
            ValueError: the values don't describe valid settings.
        """
        tables = ("tasks", "workers", "outages", "durations")
        if not isinstance(values, dict) or not values.keys() <= set(tables):
            raise ValueError("free: expected only tasks, workers, outages and durations")
        rows = {name: require_list(values.get(name, []), MAX_ROWS) for name in tables}
        return cls(
            tasks=tuple(Task(**unpacked(row, TASKS)) for row in rows["tasks"]),
            workers=tuple(_parse_worker_row(row) for row in rows["workers"]),
            outages=tuple(Outage(**unpacked(row, OUTAGES)) for row in rows["outages"]),
            durations=tuple(_parse_duration_row(row) for row in rows["durations"]),
        )


def _is_hopeless(delay_millis: int, deadline_millis: int | None) -> bool:
    """Return whether a job's deadline would pass before its delay lets it start.

    No queue accepts such a job.
    """
    return deadline_millis is not None and deadline_millis <= delay_millis


def _parse_duration_row(row: object) -> tuple[str, int]:
    if not isinstance(row, list) or len(row) != len(DURATIONS):
        raise ValueError("a duration must be a job type and a number of milliseconds")
    type_, millis = (parameter.check(value) for parameter, value in zip(DURATIONS, row, strict=True))
    return type_, millis


def _serialize_worker(habits: Habits) -> dict[str, Any]:
    """Return a worker's settings and planned failure as one flat dict, without default values."""
    row = packed(habits, WORKERS)
    mishap = habits.mishap
    if mishap is None:
        return row
    values = {
        "kind": mishap.kind.value,
        "after_millis": mishap.after_millis,
        "lasts_millis": mishap.lasts_millis,
        "mishaps": mishap.times,
    }
    for parameter in MISHAPS:
        if values[parameter.name] != parameter.default:
            row[parameter.name] = values[parameter.name]
    return row


def _parse_worker_row(row: object) -> Habits:
    """Build a worker's `Habits` from the plain values that a link or a file stores for it.

    Raises:
        ValueError: a value isn't allowed.
    """
    values = unpacked(row, (*WORKERS, *MISHAPS))
    mishap = None
    if values["kind"]:
        mishap = Mishap(
            kind=MishapKind(values["kind"]),
            after_millis=values["after_millis"],
            lasts_millis=values["lasts_millis"],
            times=values["mishaps"],
        )
    habits = {parameter.name: values[parameter.name] for parameter in WORKERS}
    return Habits(**habits, mishap=mishap)
