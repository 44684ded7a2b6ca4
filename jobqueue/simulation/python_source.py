"""Writes values as Python source code, for the test files that `saved_test.py` exports.

It handles what a scenario is made of: dataclasses, enums, tuples, mappings, strings and numbers.
"""

from dataclasses import MISSING, fields, is_dataclass
from enum import Enum
from typing import Any

LINE_WIDTH = 100
_INDENT = "    "
_KEYWORD_WIDTH = 12  # a value can follow "workers=" on its line


def code_of(value: Any, depth: int = 0) -> str:
    """Return Python source code that recreates a value.

    A dataclass becomes a constructor call with its non-default fields. If the code needs several lines, its
    items are indented `depth` levels, and its closing bracket one level less.

    >>> from jobqueue.simulation.scenario import Task
    >>> code_of(Task(0, "mail", times=3))
    'Task(at=0, type="mail", times=3)'
    """
    if isinstance(value, Enum):
        return f"{type(value).__name__}.{value.name}"
    if isinstance(value, tuple):
        items = [code_of(item, depth + 1) for item in value]
        # A tuple is written like a call without a name.
        return _format_call("", items, depth, trailing="," if len(items) == 1 else "")
    if hasattr(value, "items"):
        pairs = ", ".join(f"{literal(key)}: {code_of(item)}" for key, item in value.items())
        return "{" + pairs + "}"
    if is_dataclass(value):
        arguments = [
            f"{name}={code_of(item, depth + 1)}" for name, item in _get_non_default_fields(value).items()
        ]
        return _format_call(type(value).__name__, arguments, depth)
    return literal(value)


def _get_non_default_fields(record: Any) -> dict[str, object]:
    """Return the fields of a dataclass instance that have no default or differ from their default."""
    changed = {}
    for field in fields(record):
        value = getattr(record, field.name)
        default = field.default if field.default_factory is MISSING else field.default_factory()
        if value != default:
            changed[field.name] = value
    return changed


def _format_call(name: str, arguments: list[str], depth: int, trailing: str = "") -> str:
    """Return the source code of a call, on one line if it fits, or else with one argument per line."""
    indent = _INDENT * depth
    line = f"{name}({', '.join(arguments)}{trailing})"
    fits = len(indent + line) <= LINE_WIDTH - _KEYWORD_WIDTH and "\n" not in line
    if fits or not arguments:
        return line
    rows = "".join(f"{indent}{argument},\n" for argument in arguments)
    return f"{name}(\n{rows}{_INDENT * (depth - 1)})"


def literal(value: object) -> str:
    """Return a string, a number or None as a Python literal.

    Unlike `repr`, this always uses double quotes.
    """
    if not isinstance(value, str):
        return repr(value)
    # This escapes backslashes and all that isn't printable ASCII, but no quotes.
    escaped = value.encode("unicode_escape").decode()
    return '"' + escaped.replace('"', '\\"') + '"'
