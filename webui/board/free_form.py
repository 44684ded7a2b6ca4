"""The free lab's form: its tables and fields, and their values for a `Recipe`. `free_parser.py` reads it back.

`form` maps each field's name to its text, and `errors` maps a field's name to its error message. A field in a
table is named after its table, row and parameter, such as "task2_type". The parameters themselves are in
`jobqueue/simulation/saved_runs/`, and `templates/free.html` renders the sections.

The *free lab* is the page on which a user builds a simulation, and a `Recipe` holds such a simulation. A `Task`
is a group of jobs to submit, and `Habits` describe one worker. The `MISSION_PARTS` have their own place on
the page.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from jobqueue.simulation.missions.own import MISSION_PARTS
from jobqueue.simulation.saved_runs.free_lab import (
    DURATIONS,
    FREE,
    MAX_ROWS,
    MISHAPS,
    OUTAGES,
    TASKS,
    WORKERS,
    FreeLab,
)
from jobqueue.simulation.saved_runs.parameters import MAX_SEED, Parameter, Unit
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.saved_runs.rule_settings import OPTION_FIELDS, RETRIES, TURNS, RuleSettings
from jobqueue.simulation.scenario import Habits, Outage, Task
from webui.board.forms import Field, build_fields, format_as_form

SEED = (
    Parameter(
        "seed",
        "Seed",
        "The seed determines the random extra time that workers take for each job.",
        Unit.NUMBER,
        default=1,
        low=0,
        high=MAX_SEED,
    ),
)
DEFAULT_RECIPE = Recipe(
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
class FormTable:
    """A table of the form, such as the jobs or the workers. A row whose first field is empty is ignored."""

    name: str  # the start of its field names
    title: str
    row_title: str
    note: str  # what an empty first field means
    parameters: tuple[Parameter, ...]  # the fields of a row
    row_count: int
    advanced: tuple[str, ...] = ()  # the parameters that are collapsed while they have their defaults
    can_fold: bool = False  # whether the whole table is collapsed while it has its defaults

    @property
    def prefixes(self) -> list[str]:
        """The prefix of the field names in each row, such as "task2_"."""
        return [f"{self.name}{number}_" for number in range(1, self.row_count + 1)]


TABLES = (
    FormTable(
        name="task",
        title="Jobs",
        row_title="Job group",
        note="Rows without a type are ignored.",
        parameters=TASKS,
        row_count=MAX_ROWS,
        advanced=("tenant", "cost", "delay_millis", "deadline_millis", "payload"),
    ),
    FormTable(
        name="worker",
        title="Workers",
        row_title="Worker",
        note="Rows without a name are ignored.",
        parameters=(*WORKERS, *MISHAPS),
        row_count=MAX_ROWS,
        advanced=(
            "spread_millis",
            "renew_millis",
            "poll_millis",
            "first_poll_at",
            "after_millis",
            "lasts_millis",
            "mishaps",
        ),
    ),
    FormTable(
        name="duration",
        title="How long jobs take",
        row_title="Duration",
        note="If a job's type isn't listed here, the worker's own time per job applies.",
        parameters=DURATIONS,
        row_count=3,
        can_fold=True,
    ),
    FormTable(
        name="outage",
        title="Outages",
        row_title="Outage",
        note="Rows without a type are ignored.",
        parameters=OUTAGES,
        row_count=3,
        can_fold=True,
    ),
)

_SINGLE_ROW_SECTIONS = {"Failures and retries": RETRIES, "Who is next": TURNS, "Random seed": SEED}


@dataclass(frozen=True, slots=True)
class FormRow:
    """One row of the form, such as a worker's settings.

    Its `advanced` fields are collapsed unless `is_unusual`.
    """

    title: str
    fields: list[Field]
    advanced: list[Field]
    is_unusual: bool = False


@dataclass(frozen=True, slots=True)
class FormSection:
    """A table or a group of settings, ready to render.

    The section is collapsed if `can_fold` and `has_defaults` are both true.
    """

    title: str
    note: str
    rows: list[FormRow]
    can_fold: bool
    has_defaults: bool

    @property
    def used_rows(self) -> int:
        """The number of the last row that has a value or an error, at least 1.

        The page can collapse the later rows.
        """
        used = 1
        for number, row in enumerate(self.rows, 1):
            if row.fields[0].value or any(field.error for field in (*row.fields, *row.advanced)):
                used = number
        return used


def format_recipe_as_form(recipe: Recipe | None) -> dict[str, str]:
    """Return the texts of the form's fields for a saved simulation, by field name.

    If `recipe` is None, return the default texts.
    """
    lab = (recipe and recipe.free) or FreeLab()
    rules = (recipe and recipe.rules) or RuleSettings()
    seed = 1 if recipe is None or recipe.seed is None else recipe.seed
    form = {
        "seed": str(seed),
        **format_as_form(rules, OPTION_FIELDS),
        **{part.name: part.default for part in MISSION_PARTS},
    }

    records: dict[str, Sequence[object]] = {
        "task": lab.tasks,
        "worker": [_build_worker_row_values(habits) for habits in lab.workers],
        "duration": [{"type": type, "millis": millis} for type, millis in lab.durations],
        "outage": lab.outages,
    }
    for table in TABLES:
        unused_row = {parameter.name: parameter.default for parameter in table.parameters}
        unused_row[table.parameters[0].name] = ""
        remaining = iter(records[table.name])
        for prefix in table.prefixes:
            form |= format_as_form(next(remaining, unused_row), table.parameters, prefix)
    return form


def _build_worker_row_values(habits: Habits) -> dict[str, object]:
    """Return a worker's settings and its planned failure as the values of one form row."""
    values = {parameter.name: getattr(habits, parameter.name) for parameter in WORKERS}
    values |= {parameter.name: parameter.default for parameter in MISHAPS}
    if mishap := habits.mishap:
        values["kind"] = mishap.kind.value
        values["after_millis"] = mishap.after_millis
        values["lasts_millis"] = mishap.lasts_millis
        values["mishaps"] = mishap.times
    return values


def build_sections(form: Mapping[str, str], errors: Mapping[str, str]) -> list[FormSection]:
    """Return all sections of the form, with the submitted values and their errors."""
    defaults = format_recipe_as_form(None)
    result = [_build_table_section(table, form, errors, defaults) for table in TABLES]
    for title, parameters in _SINGLE_ROW_SECTIONS.items():
        row = FormRow(title="", fields=build_fields(parameters, form, errors), advanced=[])
        result.append(
            FormSection(
                title, "", [row], can_fold=True, has_defaults=_have_default_values(row.fields, defaults)
            )
        )
    return result


def _build_table_section(
    table: FormTable, form: Mapping[str, str], errors: Mapping[str, str], defaults: Mapping[str, str]
) -> FormSection:
    basic = [parameter for parameter in table.parameters if parameter.name not in table.advanced]
    advanced = [parameter for parameter in table.parameters if parameter.name in table.advanced]
    rows = []
    for number, prefix in enumerate(table.prefixes, 1):
        advanced_fields = build_fields(advanced, form, errors, prefix)
        row = FormRow(
            title=f"{table.row_title} {number}",
            fields=build_fields(basic, form, errors, prefix),
            advanced=advanced_fields,
            is_unusual=not _have_default_values(advanced_fields, defaults),
        )
        rows.append(row)
    has_defaults = all(_have_default_values(row.fields, defaults) for row in rows)
    return FormSection(table.title, table.note, rows, table.can_fold, has_defaults)


def _have_default_values(form_fields: Iterable[Field], defaults: Mapping[str, str]) -> bool:
    return all(field.value == defaults[field.name] and not field.error for field in form_fields)


def describe_first_error(form: Mapping[str, str], errors: Mapping[str, str]) -> str:
    """Return the first error on the page as a sentence that names its field."""
    for section in build_sections(form, errors):
        for row in section.rows:
            for field in (*row.fields, *row.advanced):
                if field.error:
                    return f"{row.title or section.title}, {field.label}: {field.error.removesuffix('.')}."
    return "A field has an invalid value."
