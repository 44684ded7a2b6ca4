"""Finds the jobs inside a learner's queue, without calling any of its methods.

This runs in the answer's process. A *job* here is any object or dict that has a `status` and an id.
"""

from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from enum import Enum
from typing import Any

MAX_DEPTH = 4  # enough for a job in a tuple in a heap in a helper object
MAX_VALUES = 2_000


class JobFinder:
    """Reads the jobs of one queue.

    >>> from types import SimpleNamespace
    >>> JobFinder(SimpleNamespace(_jobs={"J1": {"status": "PENDING"}})).read_jobs()
    {'J1': ('self._jobs["J1"]', {'status': 'PENDING'})}
    """

    def __init__(self, queue: object) -> None:
        self._queue = queue

    def read_jobs(self) -> dict[str, tuple[str, dict[str, Any]]]:
        """Return each job's place, as a Python expression, and its fields, by the job's id.

        If a job is in several places, the one that is nearest to the queue counts.
        """
        jobs: dict[str, tuple[str, dict[str, Any]]] = {}
        values: list[tuple[str, object, object, int]] = [("self", None, self._queue, 0)]
        for place, key, value, depth in values:  # the list grows meanwhile
            fields = _read_fields(value)
            ids = [name for name in (fields.get("id"), key) if isinstance(name, str)]
            if ids and "status" in fields:
                jobs.setdefault(ids[0], (place, fields))
            elif depth < MAX_DEPTH and len(values) < MAX_VALUES:
                values += [(place + step, key, part, depth + 1) for step, key, part in _list_parts(value)]
        return jobs


def _list_parts(value: object) -> Iterator[tuple[str, object, object]]:
    """Yield the Python text that leads to each part of a value, the part's key in a dict, and the part."""
    if isinstance(value, dict):
        for key, part in dict.items(value):
            yield f'["{key}"]' if isinstance(key, str) else f"[{key}]", key, part
    elif isinstance(value, list | tuple | deque):
        for index, part in enumerate(value):
            yield f"[{index}]", None, part
    else:
        for name, part in _read_fields(value).items():
            yield f".{name}", None, part


def _read_fields(value: Any) -> dict[str, Any]:
    """Return an object's attributes or a dict's items, with each enum member replaced by its name."""
    fields = {}
    if isinstance(value, dict):
        fields = dict(value)
    elif isinstance(value, tuple):
        fields = dict(zip(getattr(value, "_fields", ()), value, strict=False))
    elif not callable(value):
        # `object.__getattribute__` skips a `__getattr__` of the learner's.
        with suppress(AttributeError):
            fields = dict(object.__getattribute__(value, "__dict__"))
        for name in getattr(type(value), "__slots__", ()):
            with suppress(AttributeError):
                fields[name] = object.__getattribute__(value, name)
    return {str(name): field.name if isinstance(field, Enum) else field for name, field in fields.items()}
