"""Decides which exercises a browser can check, and which of a teacher's files a site publishes for that."""

import json
import tomllib
from typing import Any

from exercises.grader.judging.catalogue import Exercise, list_check_files

_NO_SOLUTION = "# Your teacher's solution isn't published on this site.\n"
_BLANKED_SOLUTION_KEYS: dict[str, object] = {
    "old": [],
    "new": [],
    "report": "",
    "equivalent": [],
    "renamed": {},
}
"""The keys of mutants.toml and verdicts.toml that hold lines of the solution, each with an empty value."""


def missing_feature(exercise: Exercise) -> str:
    """Return the name of a feature that the exercise needs and a browser lacks, or "" if there is none."""
    if exercise.server:
        return "a PostgreSQL server"
    if exercise.races_last or exercise.waives_races:
        return ""
    checks = "".join(exercise.text(path.name) for path in list_check_files(exercise.folder))
    uses_crash_test = "exercises.harness.jobs" in checks  # which runs each attempt in a thread
    return "threads" if exercise.threads or uses_crash_test else ""


def read_publishable_files(exercise: Exercise) -> dict[str, str]:
    """Return the text of each file that checks and hints need, by file name, with the solution removed."""
    names = [
        "task.md",
        "starter.py",
        "exercise.toml",
        *(path.name for path in list_check_files(exercise.folder)),
    ]
    files = {name: exercise.text(name) for name in names}
    files["solution.py"] = _NO_SOLUTION
    for name in ("mutants.toml", "verdicts.toml"):
        path = exercise.folder / name
        if path.is_file():
            table = tomllib.loads(path.read_text(encoding="utf-8-sig"))
            files[name] = "\n".join(_format_toml_pairs(table))
    return files


def _format_toml_pairs(table: dict[str, Any]) -> list[str]:
    return [
        f"{_format_toml_value(key)} = {_format_toml_value(_BLANKED_SOLUTION_KEYS.get(key, value))}"
        for key, value in table.items()
    ]


def _format_toml_value(value: object) -> str:
    if isinstance(value, dict):
        return f"{{{', '.join(_format_toml_pairs(value))}}}"
    if isinstance(value, list):
        return f"[{', '.join(map(_format_toml_value, value))}]"
    return json.dumps(value, ensure_ascii=False)
