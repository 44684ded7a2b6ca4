"""Lists the keys that exercise.toml and mutants.toml can have, and checks the types of their values."""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, NamedTuple

from exercises.grader import BadExerciseError
from exercises.grader.judging.misconceptions import Table


class _Type(NamedTuple):
    description: str  # completes the phrase "must be ..."
    accepts: Callable[[Any], bool]


def _list_of(item: _Type, description: str) -> _Type:
    return _Type(description, lambda value: isinstance(value, list) and all(map(item.accepts, value)))


def _table_of(item: _Type, description: str) -> _Type:
    return _Type(description, lambda value: isinstance(value, dict) and all(map(item.accepts, value.values())))


def _keys(names: str, wanted: _Type) -> dict[str, _Type]:
    return dict.fromkeys(names.split(), wanted)


STRING = _Type("a string in quotes", lambda value: isinstance(value, str))
BOOLEAN = _Type("true or false, without quotes", lambda value: isinstance(value, bool))
INTEGER = _Type("a whole number without quotes", lambda value: type(value) is int)  # a bool is an int too
NUMBER = _Type("a number without quotes", lambda value: type(value) in {int, float})
POINTS = _Type("at least 1", lambda value: INTEGER.accepts(value) and value >= 1)
TABLE = _Type("a table, whose heading has single brackets", lambda value: isinstance(value, dict))
TABLES = _list_of(TABLE, "a list of tables, each headed with double brackets")
STRINGS = _list_of(STRING, 'a list of strings, like ["a", "b"]')
EDITS = _Type("a string or a list of strings", lambda value: STRING.accepts(value) or STRINGS.accepts(value))
NAMED_STRINGS = _table_of(STRING, "a table of strings")
CHECKS = _table_of(TABLE, "a table of checks, each headed like [1.happy_path]")

SETTINGS_KEYS = {
    **_keys("title summary happy_path scenario why kind worked_example builds_on grows_from", STRING),
    **_keys("task_by_task stays_on_task threads server fixed_traces races_last waives_races", BOOLEAN),
    **_keys("limits interview", TABLE),
    "has_last_step": BOOLEAN,
    "tasks": TABLES,
    "independent": STRINGS,
    "scenarios": NAMED_STRINGS,
    "minutes": INTEGER,
}
LIMITS_KEYS = _keys("call_seconds total_seconds", NUMBER) | _keys("memory_megabytes output_kilobytes", INTEGER)
TASK_KEYS = {
    **_keys("number points", INTEGER),
    **_keys("title first_step method shows outcome or_shows code_has", STRING),
    **_keys("looks_like uses", STRINGS),
    "earns": _table_of(POINTS, "a table with a whole number of points, at least 1, like { happy_path = 2 }"),
}
CHECK_KEYS = _keys("promise about story", STRING) | {"points": INTEGER, "needs": STRINGS}
MUTANTS_KEYS = _keys("mutant equivalent", TABLES) | {"inherited": _table_of(STRINGS, "a table of lists of ids")}
FORM_KEYS = _keys("old new", EDITS) | {"killed_by": STRING}
MUTANT_KEYS = {
    **_keys("id title sentence words scenario code_has code_lacks got", STRING),
    **FORM_KEYS,
    "hints": STRINGS,
    "form": TABLES,
    "also_in_tasks": _list_of(INTEGER, "a list of whole numbers"),
}


def check_keys(exercise_name: str, settings: Table, mutants: Table) -> list[str]:
    """Check the values in an exercise.toml and its mutants.toml, and return a message for each unknown key.

    Raises:
        BadExerciseError: A value has the wrong type.
    """
    unknown = []
    for where, table, known in _walk_tables(settings, mutants):
        for key, value in table.items():
            if key not in known:
                unknown.append(f"{where} has the unknown key `{key}`. The keys are {', '.join(known)}")
            elif not known[key].accepts(value):
                raise BadExerciseError(f"{exercise_name}: {where}: `{key}` must be {known[key].description}")
    return unknown


def _walk_tables(settings: Table, mutants: Table) -> Iterator[tuple[str, Table, Mapping[str, _Type]]]:
    """Yield each table's place, contents and known keys. The caller checks a table before those inside it."""
    task_numbers = [key for key in settings if key.isdecimal()]
    yield "exercise.toml", settings, SETTINGS_KEYS | dict.fromkeys(task_numbers, CHECKS)
    yield "exercise.toml: [limits]", settings.get("limits", {}), LIMITS_KEYS
    interview_keys = {"checklist": STRINGS, "follow_ups": NAMED_STRINGS}
    yield "exercise.toml: [interview]", settings.get("interview", {}), interview_keys
    for position, task in enumerate(settings.get("tasks", []), 1):
        yield f"exercise.toml: task {position}", task, TASK_KEYS
    for number in task_numbers:
        for name, check in settings[number].items():
            yield f"exercise.toml: [{number}.{name}]", check, CHECK_KEYS

    yield "mutants.toml", mutants, MUTANTS_KEYS
    for position, mutant in enumerate(mutants.get("mutant", []), 1):
        yield f"mutants.toml: mutant {position}", mutant, MUTANT_KEYS
        for form in mutant.get("form", []):
            yield f"mutants.toml: a form of mutant {position}", form, FORM_KEYS
    for equivalent in mutants.get("equivalent", []):
        yield "mutants.toml: [[equivalent]]", equivalent, _keys("change reason", STRING)
