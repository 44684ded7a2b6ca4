"""Finds the jobs inside a learner's queue, without calling any of its methods.

This runs in the answer's process. A *job* here is any object or dict that has a `status` and an id.
"""

import json
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from enum import Enum
from typing import Any

MAX_DEPTH = 4  # enough for a job in a tuple in a heap in a helper object
MAX_VALUES = 2_000
MAX_TEXT_CHARS = 200


class JobFinder:
    """Reads the jobs of one queue.

    >>> from types import SimpleNamespace
    >>> JobFinder(SimpleNamespace(_jobs={"J1": {"status": "PENDING"}})).read_jobs()
    {'J1': ('self._jobs["J1"]', {'status': 'PENDING'})}
    """

    def __init__(self, queue: object) -> None:
        self._queue = queue

    def read_jobs(self) -> dict[str, tuple[str, dict[str, Any]]]:
        """Return each job's place, as a Python expression, and its fields, by the job's id."""
        return {job_id: (place, read_fields(job)) for job_id, (place, job) in self.find_jobs().items()}

    def read_containers(self) -> dict[str, tuple[list[str], bool]]:
        """Return the queue's other lists, sets and dicts in which each item stands for a job, by name.

        For each, return the jobs' ids, and whether its items hold more than a job or an id.
        """
        jobs = self.find_jobs()
        containers = {}
        for name, value in read_fields(self._queue).items():
            is_store = any(place.startswith(f"self.{name}[") for place, _ in jobs.values())
            if isinstance(value, list | deque | set | dict) and not is_store:
                items = list(value.items() if isinstance(value, dict) else value)
                ids = [_find_id(item, jobs) for item in items]
                has_more = any(isinstance(item, tuple) for item in items)
                if all(ids):
                    containers[name] = (sorted(ids) if isinstance(value, set) else ids, has_more)
        return containers

    def outline_attributes(self) -> dict[str, str]:
        """Describe the queue's numbers and collections, well enough to notice that a restart has lost them."""
        outlines = {}
        for name, value in read_fields(self._queue).items():
            if isinstance(value, int):
                outlines[name] = str(value)
            elif isinstance(value, dict):
                outlines[name] = f"keys {list(value)}"[:MAX_TEXT_CHARS]
            elif isinstance(value, list | deque | set):
                outlines[name] = f"{len(value)} items"
        return outlines

    def find_jobs(self) -> dict[str, tuple[str, object]]:
        """Return each job's place and object. If it's in several places, the nearest to the queue counts."""
        jobs: dict[str, tuple[str, object]] = {}
        values: list[tuple[str, object, object, int]] = [("self", None, self._queue, 0)]
        for place, key, value, depth in values:  # the list grows meanwhile
            fields = read_fields(value)
            ids = [name for name in (fields.get("id"), key) if isinstance(name, str)]
            if ids and "status" in fields:
                jobs.setdefault(ids[0], (place, value))
            elif depth < MAX_DEPTH and len(values) < MAX_VALUES:
                values += [(place + step, key, part, depth + 1) for step, key, part in _list_parts(value)]
        return jobs


class StoreReader:
    """Reads the store that a queue saves its jobs to.

    >>> StoreReader({"J1": '{"status": "DEAD"}', "count": 1}).read_entries()
    [('store["J1"]', 'J1', {'status': 'DEAD'}, ''), ('store["count"]', '', {}, '1')]
    """

    def __init__(self, store: Mapping[str, Any]) -> None:
        self._store = store

    def read_entries(self) -> list[tuple[str, str, dict[str, Any], str]]:
        """Return the values of a `StoreEntry` for each job in the store, and for each key without a job."""
        entries = []
        for key, value in self._store.items():
            decoded = value
            with suppress(TypeError, ValueError):
                decoded = json.loads(value)
            jobs = JobFinder({key: decoded}).read_jobs()
            for job_id, (place, fields) in jobs.items():
                entries.append((place.replace("self", "store", 1), job_id, fields, ""))
            if not jobs:
                entries.append((f'store["{key}"]', "", {}, repr(value)[:MAX_TEXT_CHARS]))
        return entries


def _find_id(item: object, jobs: dict[str, tuple[str, object]]) -> str:
    """Return the id of the job that an item stands for, or "". The items of a heap or a dict are tuples."""
    # A dict's value comes first, because its key can be any string, even another job's id.
    for part in (item, *reversed(item)) if isinstance(item, tuple) else (item,):
        for job_id, (_, job) in jobs.items():
            if part is job or (isinstance(part, str) and part == job_id):
                return job_id
    return ""


def _list_parts(value: object) -> Iterator[tuple[str, object, object]]:
    """Yield the Python text that leads to each part of a value, the part's key in a dict, and the part."""
    if isinstance(value, dict):
        for key, part in dict.items(value):
            yield f'["{key}"]' if isinstance(key, str) else f"[{key}]", key, part
    elif isinstance(value, list | tuple | deque):
        for index, part in enumerate(value):
            yield f"[{index}]", None, part
    else:
        for name, part in read_fields(value).items():
            yield f".{name}", None, part


def read_fields(value: Any) -> dict[str, Any]:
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
