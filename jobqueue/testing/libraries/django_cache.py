"""Django's in-memory cache: each call is a step, as it would be with the cache server in production."""

import pickle
from collections.abc import Callable
from functools import partial
from typing import Any

from django.core.cache.backends.locmem import LocMemCache

from jobqueue.testing.outside.effects import Entry, Fields, flat
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import CRASH, ERROR, FAULTS, ZOMBIE
from jobqueue.testing.workers.wording import call_words, returned

CACHE = "cache"
_READS = ("get", "has_key")


def install(hooks: Hooks) -> None:
    """Hook the methods that all others go through."""
    for method in (*_READS, "add", "set", "touch", "incr", "delete", "clear"):
        hooks.wrap(LocMemCache, method, partial(_call, method))


def _call(method: str, world: World, real: Callable[..., Any], cache: Any, *args: Any, **kwargs: Any) -> Any:
    values, timeouts = cache._cache, cache._expire_info  # noqa: SLF001 - a cache can't list its keys
    if world.auto:  # even a read drops a key that has expired
        world.remember(id(values), partial(_save, values, timeouts))
    name, reads = f"{CACHE}.{method}", method in _READS
    words = call_words(name, args[:1], {key: kwargs[key] for key in kwargs.keys() & {"key"}})
    faults, tags = (CRASH, ERROR, ZOMBIE) if reads else FAULTS, ["read"] * reads
    with world.step(name, words, (None, None), subject=CACHE, tags=tags, faults=faults) as line:
        given = kwargs.get("key", args[0] if args else None)
        keys = (
            list(values)
            if method == "clear"
            else []
            if reads
            else [cache.make_key(given, kwargs.get("version"))]
        )
        with world.changing(line, [_entry(values, timeouts, key) for key in keys]):
            result = real(cache, *args, **kwargs)
        line.outcome = returned(result)
        if method == "add":
            line.tags |= {"takes lock" if result else "finds lock"}
    return result


def _entry(values: dict[str, bytes], timeouts: dict[str, float | None], key: str) -> Entry:
    def read() -> list[Fields]:
        return [flat(pickle.loads(values[key]), "value")] if key in values else []  # noqa: S301 - the test's own

    label = key.split(":", 2)[-1]  # without the prefix and the version
    return Entry(CACHE, label, id(values), read, lambda: lambda: None, lambda: timeouts.get(key) is not None)


def _save(*tables: dict[str, Any]) -> Callable[[], None]:
    copies = [dict(table) for table in tables]

    def restore() -> None:
        for table, copy in zip(tables, copies, strict=True):
            table.clear()
            table.update(copy)

    return restore
