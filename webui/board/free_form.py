"""The free lab's form: defines its rows and fields, and parses a submitted form into a `Recipe`. No Flask.

`typed` is a form as its texts, by field name. A field in a table is named like "task2_type": table, row,
parameter. The classes that check the settings raise errors like "cycle: ...", and the name before the colon
picks the field.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from jobqueue.simulation.missions.own import PARTS, own_name
from jobqueue.simulation.saved_runs.free_lab import (
    DURATIONS,
    FREE,
    MISHAPS,
    MOST_ROWS,
    OUTAGES,
    TASKS,
    WORKERS,
    FreeLab,
    is_hopeless,
    unpacked_worker,
)
from jobqueue.simulation.saved_runs.parameters import SOME_SEED, Parameter, Unit
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.saved_runs.rule_settings import OPTION_FIELDS, RETRIES, TURNS, RuleSettings
from jobqueue.simulation.scenario import Habits, Outage, Task
from webui.board.forms import Field, fields, read, typed_of

SEED = (
    Parameter(
        "seed",
        "Seed",
        "Another seed draws other random extras for the workers' times.",
        Unit.NUMBER,
        default=1,
        low=0,
        high=SOME_SEED,
    ),
)
OPENING = Recipe(
    FREE,
    seed=1,
    rules=RuleSettings(),
    free=FreeLab(
        tasks=(Task(0, "mail", times=5, every_millis=1000),),
        outages=(Outage("mail", 0, 18_000, "it does not answer"),),
    ),
)
"""The free lab's default settings: five jobs in an outage. Most succeed on a retry, and one dies."""


@dataclass(frozen=True, slots=True)
class Table:
    """A table of the free lab's form, such as jobs or workers. A row whose first field is empty is ignored.

    Args:
        name: what its fields' names begin with.
        title: what stands above it.
        row_title: what one row is called.
        empty: what an empty first field means.
        parameters: the fields of a row.
        rows: how many rows the form has.
        further: the advanced fields, which are folded away while they have their default values.
    """

    name: str
    title: str
    row_title: str
    empty: str
    parameters: tuple[Parameter, ...]
    rows: int
    further: frozenset[str] = frozenset()


_FURTHER_OF_JOBS = frozenset({"tenant", "cost", "delay_millis", "deadline_millis", "payload"})
_FURTHER_OF_WORKERS = frozenset(
    {"spread_millis", "renew_millis", "poll_millis", "first_poll_at", "after_millis", "lasts_millis", "mishaps"}
)
TABLES = (
    Table(
        "task", "Jobs", "Job group", "Rows without a type submit nothing.", TASKS, MOST_ROWS, _FURTHER_OF_JOBS
    ),
    Table(
        "worker",
        "Workers",
        "Worker",
        "Rows without a name are ignored.",
        (*WORKERS, *MISHAPS),
        MOST_ROWS,
        _FURTHER_OF_WORKERS,
    ),
    Table(
        "duration",
        "How long jobs take",
        "Duration",
        "Jobs of other types take what their worker takes.",
        DURATIONS,
        rows=3,
    ),
    Table("outage", "Outages", "Outage", "Rows without a type are ignored.", OUTAGES, rows=3),
)


@dataclass(frozen=True, slots=True)
class Row:
    """One row of the form, such as a worker. Its `further` fields are folded away unless `is_unusual`."""

    title: str
    fields: list[Field]
    further: list[Field]
    is_unusual: bool = False


@dataclass(frozen=True, slots=True)
class Section:
    """A section of the form: its title, its note on empty rows, its rows, and their default values."""

    name: str
    title: str
    empty: str
    rows: list[Row]
    usual: Mapping[str, str] | None = None

    @property
    def is_folded(self) -> bool | None:
        """Whether the section is folded because it has only default values; None if it can't be folded."""
        if self.usual is None:
            return None
        return all(_is_usual(field, self.usual) for row in self.rows for field in row.fields)

    @property
    def used(self) -> int:
        """The number of the last row with a value or an error, at least 1. Later rows can be folded."""
        filled = [
            number
            for number, row in enumerate(self.rows, 1)
            if row.fields[0].value or any(field.error for field in (*row.fields, *row.further))
        ]
        return max(filled, default=1)


class BadFormError(ValueError):
    """The submitted form has invalid values; `errors` has a message for each such field."""

    def __init__(self, errors: Mapping[str, str]) -> None:
        super().__init__(f"{len(errors)} fields need another look")
        self.errors = dict(errors)


def typed_recipe(recipe: Recipe | None) -> dict[str, str]:
    """Return a free lab's settings as form texts, by field name; the defaults if `recipe` is None."""
    free = (recipe and recipe.free) or FreeLab()
    rules = (recipe and recipe.rules) or RuleSettings()
    seed = 1 if recipe is None or recipe.seed is None else recipe.seed
    typed = {"seed": str(seed), **typed_of(rules, OPTION_FIELDS), **{part.name: part.default for part in PARTS}}
    rows: dict[str, Sequence[Any]] = {
        "task": free.tasks,
        "worker": [_worker_values(habits) for habits in free.workers],
        "duration": [{"type": type, "millis": millis} for type, millis in free.durations],
        "outage": free.outages,
    }
    for table in TABLES:
        first_field, *_ = table.parameters
        unused = {parameter.name: parameter.default for parameter in table.parameters} | {first_field.name: ""}
        records = rows[table.name]
        for number in range(1, table.rows + 1):
            record = records[number - 1] if number <= len(records) else unused
            typed |= typed_of(record, table.parameters, f"{table.name}{number}_")
    return typed


def search_fields(typed: Mapping[str, str], errors: Mapping[str, str]) -> list[Field]:
    """Return the search's form fields, which choose the queue's flaw and the guarantee to break."""
    return fields(PARTS, typed, errors)


def read_search(typed: Mapping[str, str]) -> str:
    """Parse the form into the name of a custom mission: the lab's settings, a flaw and a guarantee to break.

    Raises:
        BadFormError: a field is invalid.
    """
    recipe = read_recipe(typed)
    errors: dict[str, str] = {}
    chosen = read(PARTS, typed, errors)
    if errors:
        raise BadFormError(errors)
    try:
        return own_name(recipe, **chosen)
    except ValueError as wrong:
        field, _, why = str(wrong).partition(": ")
        raise BadFormError({field: why}) from wrong


def first_error(typed: Mapping[str, str], errors: Mapping[str, str]) -> str:
    """Return the first error as a sentence that names its field."""
    for section in sections(typed, errors):
        for row in section.rows:
            for field in (*row.fields, *row.further):
                if field.error:
                    return f"{row.title or section.title}, {field.label}: {field.error.removesuffix('.')}."
    return "A field needs another look."


def sections(typed: Mapping[str, str], errors: Mapping[str, str]) -> list[Section]:
    """Return all sections of the form, with the submitted values and their errors."""
    usual = typed_recipe(None)
    others = (
        ("retries", "Failures and retries", RETRIES),
        ("turns", "Who is next", TURNS),
        ("dice", "Random seed", SEED),
    )
    return [
        *(_section(table, typed, errors, usual) for table in TABLES),
        *(
            Section(name, title, "", [Row("", fields(parameters, typed, errors), [])], usual)
            for name, title, parameters in others
        ),
    ]


_RARE = frozenset({"duration", "outage"})
"""The tables that are folded away while they have only their default values."""


def _section(
    table: Table, typed: Mapping[str, str], errors: Mapping[str, str], usual: Mapping[str, str]
) -> Section:
    shown = [parameter for parameter in table.parameters if parameter.name not in table.further]
    folded = [parameter for parameter in table.parameters if parameter.name in table.further]
    rows = []
    for number in range(1, table.rows + 1):
        prefix = f"{table.name}{number}_"
        further = fields(folded, typed, errors, prefix)
        is_unusual = not all(_is_usual(field, usual) for field in further)
        rows.append(
            Row(f"{table.row_title} {number}", fields(shown, typed, errors, prefix), further, is_unusual)
        )
    return Section(table.name, table.title, table.empty, rows, usual if table.name in _RARE else None)


def _is_usual(field: Field, usual: Mapping[str, str]) -> bool:
    return field.value == usual[field.name] and not field.error


def read_recipe(typed: Mapping[str, str]) -> Recipe:
    """Parse the submitted form into the `Recipe` of a simulation.

    Raises:
        BadFormError: a field is invalid.
    """
    errors: dict[str, str] = {}
    rows = {table.name: list(_read_rows(table, typed, errors)) for table in TABLES}
    seed = read(SEED, typed, errors)
    rules = read_rules(typed, errors)
    if errors or rules is None:
        raise BadFormError(errors)
    try:
        free = FreeLab(
            tuple(Task(**row) for _, row in rows["task"]),
            tuple(unpacked_worker(row) for _, row in rows["worker"]),
            tuple(Outage(**row) for _, row in rows["outage"]),
            tuple((row["type"], row["millis"]) for _, row in rows["duration"]),
        )
    except ValueError as wrong:
        _, _, why = str(wrong).partition(": ")
        raise BadFormError({_field_to_blame(wrong, rows): why or str(wrong)}) from wrong
    return Recipe(FREE, seed["seed"], rules, free)


def read_rules(typed: Mapping[str, str], errors: dict[str, str]) -> RuleSettings | None:
    """Parse the form's queue rules. If a field is invalid, add a message to `errors` and return None."""
    before = len(errors)
    values = read(OPTION_FIELDS, typed, errors)
    if len(errors) > before:
        return None
    try:
        return RuleSettings(**values)
    except ValueError as wrong:
        field = _FIELD_OF_CONFLICT.get(str(wrong).partition(":")[0], "max_attempts")
        errors[field] = str(wrong).partition(": ")[2]
        return None


_FIELD_OF_CONFLICT = {
    "base_backoff_millis": "max_backoff_millis",
    "cycle": "cycle",
    "ceiling": "dispatch_floor",
}
"""For a conflict between rules: the form field to show the error at, by the name that starts the error."""


def _read_rows(
    table: Table, typed: Mapping[str, str], errors: dict[str, str]
) -> Iterable[tuple[str, dict[str, Any]]]:
    """Yield the prefix and the parsed values of each row whose first field is filled in."""
    for number in range(1, table.rows + 1):
        prefix = f"{table.name}{number}_"
        if typed.get(prefix + table.parameters[0].name, "").strip():
            yield prefix, read(table.parameters, typed, errors, prefix)


def _field_to_blame(wrong: ValueError, rows: Mapping[str, list[tuple[str, dict[str, Any]]]]) -> str:
    """Return the form field at which to show an error about a whole table: usually one in its last row."""
    name = str(wrong).partition(":")[0]
    if name == "deadline_millis":  # this one is about a single row
        hopeless = (prefix for prefix, row in rows["task"] if is_hopeless(row["delay_millis"], row[name]))
        return next(hopeless) + name
    table = {"times": "task", "name": "worker", "ends_at": "outage"}.get(name, "task")
    prefix = f"{table}1_"
    if rows[table]:
        prefix, _ = rows[table][-1]
    return f"{prefix}{name}"


def _worker_values(habits: Habits) -> dict[str, Any]:
    """Return a worker's habits and its planned failure as the values of one row."""
    values = {parameter.name: getattr(habits, parameter.name) for parameter in WORKERS}
    values |= {parameter.name: parameter.default for parameter in MISHAPS}
    if habits.mishap is not None:
        mishap = habits.mishap
        values |= {"kind": mishap.kind.value, "after_millis": mishap.after_millis}
        values |= {"lasts_millis": mishap.lasts_millis, "mishaps": mishap.times}
    return values
