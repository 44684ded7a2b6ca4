"""The free lab, a simulation that you set up with your own jobs, workers and outages.

Each table below describes one kind of row in the lab's form (`webui/board/free_form.py`), and validates that
row when it comes from a link. `FreeLab` holds the values, and turns them into a `Scenario`.

A `Task` is one or more jobs to submit, `Habits` are one worker's settings, and a `Mishap` is its planned
failure. The imported `packed` turns one such record into a dict of its non-default values, and `unpacked`
checks such a dict and fills in the defaults.
"""

# ruff: noqa: E501 - a table reads best with one row a line

from dataclasses import dataclass
from typing import Any

from jobqueue.simulation.saved_runs.parameters import Parameter, Unit, packed, require_list, unpacked
from jobqueue.simulation.saved_runs.rule_settings import RuleSettings
from jobqueue.simulation.scenario import Habits, Mishap, MishapKind, Outage, Scenario, Task

FREE = "free_lab"
"""The free lab's name, in place of a scenario's name."""

MAX_JOBS = 60
MAX_ROWS = 6
_MAX_NAME_CHARS = 40
# With 0 for either, a story would never get past one instant.
_MIN_WORK_MILLIS = 10
_MIN_POLL_MILLIS = 250

# Each row is: name, label, help, unit, default, and then the range of a number or of a text's length.
# The names are the keys in saved links and files, so they can't change.
TASKS = (
    Parameter("type", "Type", "The kind of work. Pauses, outages, durations and the retry budget apply per type.", Unit.TEXT, "mail", 1, _MAX_NAME_CHARS),
    Parameter("times", "Number", "How many of these jobs to submit.", Unit.NUMBER, 1, 1, MAX_JOBS),
    Parameter("at", "From", "When the first job is submitted.", Unit.SECONDS, 0),
    Parameter("every_millis", "One every", "The time between two submits. With 0, all jobs are submitted together.", Unit.SECONDS, 0),
    Parameter("priority", "Priority", "Higher priorities go first. Above 0 is band H, 0 is band N, and below 0 is band L.", Unit.NUMBER, 0, -1000, 1000),
    Parameter("tenant", "Tenant", "The customer that the job belongs to.", Unit.TEXT, "default", 1, _MAX_NAME_CHARS),
    Parameter("cost", "Cost", "How many credits the job costs its tenant, if you set a quantum.", Unit.NUMBER, 1, 1, 1_000_000),
    Parameter("delay_millis", "Delay", "How long the job waits after it's submitted before it's ready.", Unit.SECONDS, 0),
    Parameter("deadline_millis", "Deadline", "The job must start within this time after it's submitted. Leave empty for no deadline.", Unit.SECONDS, None, 1),
    Parameter("payload", "Payload", "The text that the worker gets.", Unit.TEXT, "", 0, 200),
)  # fmt: skip

WORKERS = (
    Parameter("name", "Name", "The worker's name.", Unit.TEXT, "A", 1, 20),
    Parameter("work_millis", "Time per job", "How long this worker needs for a job, unless you set a duration for the job's type.", Unit.SECONDS, 3000, _MIN_WORK_MILLIS),
    Parameter("spread_millis", "Random extra", "Each job takes a random extra time, up to this much. The seed determines how much.", Unit.SECONDS, 0),
    Parameter("lease_millis", "Lease", "The lease length that the worker asks for.", Unit.SECONDS, 10_000, 100),
    Parameter("renew_millis", "Renews every", "How often the worker renews its lease. Leave empty for no renewals.", Unit.SECONDS, None, 50),
    Parameter("poll_millis", "Polls every", "How long the worker waits after an empty poll.", Unit.SECONDS, 1000, _MIN_POLL_MILLIS),
    Parameter("first_poll_at", "Starts at", "When the worker polls for the first time.", Unit.SECONDS, 0),
)  # fmt: skip

_MISHAP_CHOICES = (("", "nothing"), *((kind.value, kind.value) for kind in MishapKind))

MISHAPS = (
    Parameter("kind", "Planned failure", "What goes wrong during the worker's first jobs.", Unit.CHOICE, "", choices=_MISHAP_CHOICES),
    Parameter("after_millis", "after", "How far into the job the worker crashes or freezes.", Unit.SECONDS, 1000),
    Parameter("lasts_millis", "for", "How long until the worker restarts or wakes up. If empty, it never does.", Unit.SECONDS, None, 1),
    Parameter("mishaps", "number of jobs", "How many jobs this failure affects.", Unit.NUMBER, 1, 1, 1000),
)  # fmt: skip

OUTAGES = (
    Parameter("type", "Type", "Every job of this type fails during the outage.", Unit.TEXT, "mail", 1, _MAX_NAME_CHARS),
    Parameter("begins_at", "Down from", "When the outage starts.", Unit.SECONDS, 0),
    Parameter("ends_at", "until", "When the outage ends.", Unit.SECONDS, 10_000),
    Parameter("error", "Error", "The error that workers report.", Unit.TEXT, "it does not answer", 1, 80),
)  # fmt: skip

DURATIONS = (
    Parameter("type", "Type", "Every job of this type takes the same time, whichever worker does it.", Unit.TEXT, "film", 1, _MAX_NAME_CHARS),
    Parameter("millis", "takes", "How long each of these jobs takes.", Unit.SECONDS, 3000, _MIN_WORK_MILLIS),
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class FreeLab:
    """The free lab's settings, apart from the queue's rules and the seed.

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
        """Reject contradictory settings, and settings that exceed a simulation's size limits.

        Each message starts with a setting's name, by which `webui/board/free_parser.py` finds the form's field.
        """
        if any(len(rows) > MAX_ROWS for rows in (self.tasks, self.workers, self.outages, self.durations)):
            raise ValueError(f"rows: at most {MAX_ROWS} of each kind")
        jobs = sum(task.times for task in self.tasks)
        if jobs > MAX_JOBS:
            raise ValueError(f"times: {jobs} jobs in total, but a simulation holds at most {MAX_JOBS}")
        if any(is_hopeless(task.delay_millis, task.deadline_millis) for task in self.tasks):
            raise ValueError("deadline_millis: a job's deadline must be later than its delay")
        names = [habits.name for habits in self.workers]
        if len(set(names)) < len(names):
            raise ValueError("name: two workers have the same name")
        for outage in self.outages:
            if outage.ends_at <= outage.begins_at:
                raise ValueError("ends_at: an outage must end after it starts")

    def scenario(self, rules: RuleSettings) -> Scenario:
        """Build a `Scenario` from the lab's settings and the given queue rules."""
        return Scenario(
            name=FREE,
            title="Free lab",
            question="What would happen if ...?",
            story="You set everything here: jobs, workers, outages, and the queue's rules.",
            watch=(),
            policy=rules.policy(),
            workers=self.workers,
            tasks=self.tasks,
            outages=self.outages,
            options=rules.options(),
            work_millis=dict(self.durations),
        )

    def packed(self) -> dict[str, Any]:
        """Return the lab's settings as JSON-compatible values, for a link or a file."""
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
            ValueError: the values don't describe a valid lab.
        """
        tables = ("tasks", "workers", "outages", "durations")
        if not isinstance(values, dict) or not values.keys() <= set(tables):
            raise ValueError("a free lab has tasks, workers, outages and durations")
        rows = {name: require_list(values.get(name, []), MAX_ROWS) for name in tables}
        return cls(
            tasks=tuple(Task(**unpacked(row, TASKS)) for row in rows["tasks"]),
            workers=tuple(unpacked_worker(row) for row in rows["workers"]),
            outages=tuple(Outage(**unpacked(row, OUTAGES)) for row in rows["outages"]),
            durations=tuple(_parse_duration_row(row) for row in rows["durations"]),
        )


def is_hopeless(delay_millis: int, deadline_millis: int | None) -> bool:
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


def unpacked_worker(row: object) -> Habits:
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
