"""Hooks Django's in-memory cache, so that each call is a step, as with a cache server in production.

It reads two private dicts of `LocMemCache`: the pickled values, and the times at which they expire.

A *step* is a call at which the crash test can inject a fault. `testbed` holds the state of one run of the test.
`testbed.step` wraps the real call and yields its `line` in the run's record, whose `tags` later choose the
advice. `testbed.auto` is true with `crash_test(auto=True)`: then the changed keys are compared between runs,
and the cache is restored after each run.
"""

import errno
import pickle
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from django.core.cache.backends.locmem import LocMemCache

from jobqueue.testing.auto.flattening import flat
from jobqueue.testing.outside.effects import Entry, Fields
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import CRASH, ERROR, FAULTS, ZOMBIE
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.fault_errors import FaultErrors, Raises
from jobqueue.testing.workers.wording import call_words, returned

CACHE = "cache"
_READS = ("get", "has_key")


def install(hooks: Hooks) -> None:
    """Hook the basic methods of `LocMemCache`, which all its other methods call."""
    for method in (*_READS, "add", "set", "touch", "incr", "delete", "clear"):
        hooks.wrap(LocMemCache, method, partial(_intercept_cache_call, method))


def _build_fault_errors() -> FaultErrors:
    """Return the exceptions that injected faults raise for a cache call.

    They are those of a Memcached client, and those of Redis if the project has imported it.
    """
    reset = ConnectionError(errno.ECONNRESET, "Connection reset by peer")
    errors: tuple[Raises, ...] = (reset, TimeoutError)
    if redis := sys.modules.get("redis"):
        errors += (redis.ConnectionError, redis.TimeoutError)
    return FaultErrors(on_error=reset, on_lost_reply=TimeoutError, either_way=errors)


def _intercept_cache_call(
    method: str, testbed: Testbed, real: Callable[..., Any], cache: Any, *args: Any, **kwargs: Any
) -> Any:
    """Run the cache's `method` as a step, and record the keys that it changes.

    `real` is the original method, and the arguments after it are the call's own.
    """
    values = cache._cache  # noqa: SLF001 - a cache can't list its keys
    timeouts = cache._expire_info  # noqa: SLF001
    if testbed.auto:  # even a read drops a key that has expired
        testbed.save_for_undo(id(values), partial(_save_dicts_for_undo, values, timeouts))

    name = f"{CACHE}.{method}"
    call_text = call_words(name, args[:1], {"key": kwargs["key"]} if "key" in kwargs else {})
    is_read = method in _READS
    # A read gets every fault but the lost reply, because for a read that is the same as an error.
    faults = (CRASH, ERROR, ZOMBIE) if is_read else FAULTS
    tags = [Tag.READ] if is_read else []
    with testbed.step(
        name, call_text, testbed.per_search(CACHE, _build_fault_errors), subject=CACHE, tags=tags, faults=faults
    ) as line:
        keys = list(values) if method == "clear" else _list_written_keys(cache, method, args, kwargs)
        with testbed.tracking_changes(line, [_build_cache_entry(values, timeouts, key) for key in keys]):
            result = real(cache, *args, **kwargs)
        line.outcome = returned(result)
        if method == "add":  # it sets a key only if that is missing, so jobs use it as a lock
            line.tags |= {Tag.TAKES_LOCK if result else Tag.FINDS_LOCK}
    return result


def _list_written_keys(cache: Any, method: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> list[str]:
    """Return the stored keys that a cache call can change, such as [":1:hits"] for `incr("hits")`.

    The list is empty for a read.
    """
    if method in _READS:
        return []
    key = kwargs.get("key", args[0] if args else None)
    return [cache.make_key(key, kwargs.get("version"))]


def _build_cache_entry(values: dict[str, bytes], timeouts: dict[str, float | None], key: str) -> Entry:
    """Return the `Entry` that reads one cache key, so that it can be compared before and after a call."""

    def read_fields() -> list[Fields]:
        return [flat(pickle.loads(values[key]), "value")] if key in values else []  # noqa: S301 - test data

    def build_no_op_undo() -> Callable[[], None]:
        return lambda: None  # `_save_dicts_for_undo` restores the whole cache

    label = key.split(":", 2)[-1]  # "hits" for "prefix:1:hits", where 1 is the version
    return Entry(
        CACHE,
        label,
        store=id(values),
        read=read_fields,
        save=build_no_op_undo,
        expires=lambda: timeouts.get(key) is not None,
    )


def _save_dicts_for_undo(*tables: dict[str, Any]) -> Callable[[], None]:
    """Copy these dicts, and return a function that restores their current items."""
    copies = [dict(table) for table in tables]

    def restore_dicts() -> None:
        for table, copy in zip(tables, copies, strict=True):
            table.clear()
            table.update(copy)

    return restore_dicts
