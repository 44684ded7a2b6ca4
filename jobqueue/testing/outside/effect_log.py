"""Collects the effects that the hooks report during one run, and merges repeats that change nothing.

A request that is repeated with the same idempotency key is one effect. So is a Redis key that is set twice:
only its last value counts. Rows and files don't come here, because they are read when the jobs have ended.
testbed.py has one `EffectLog` for each run.
"""

from collections.abc import Hashable
from itertools import chain
from typing import NamedTuple

from jobqueue.testing.outside.effects import Effect, Entry, Fields, Outcome


class _OriginalValue(NamedTuple):
    """The value of a store's key before a job first changed it.

    If the key is new, `created_at` is the source line that created it.
    """

    value: list[Fields]
    created_at: str


class EffectLog:
    """The effects that the jobs have had so far in one run, such as requests and changed keys."""

    def __init__(self) -> None:
        self._effects: dict[Hashable, list[Effect]] = {}  # by the key, URL or call that they belong to
        self._originals: dict[Hashable, _OriginalValue] = {}
        self._scratch_sites: set[str] = set()  # the lines that created a key that is gone again

    def add(self, effect: Effect, key: Hashable, *, replaces: bool) -> bool:
        """Add an effect, and return whether the log changed.

        Of the effects with the same `key`, only the first counts, or with `replaces` the last. If `key` is
        None, every effect counts.
        """
        if key is None:
            key = object()  # a unique key, so that the effect always counts
        if key in self._effects and not replaces:
            return False
        is_change = self._effects.get(key) != [effect]
        self._effects[key] = [effect]
        return is_change

    def add_change(self, entry: Entry, old: list[Fields], new: list[Fields], where: str) -> None:
        """Record that the source line `where` changed a store's key from `old` to `new`.

        A missing key has the value [].
        """
        key = entry.store, entry.label
        original = self._originals.setdefault(key, _OriginalValue(old, created_at="" if old else where))
        if not new:
            self._scratch_sites.add(original.created_at)
        if new == original.value:
            self._effects[key] = []
            return

        # Only a key that expires can be a harmless leftover, such as a dead worker's lock.
        site = original.created_at if entry.expires() else ""
        parts = new or [{"deleted": True}]
        self._effects[key] = [Effect(entry.subject, entry.label, part, site) for part in parts]

    def outcome(self) -> Outcome:
        """Return the effects so far as a new `Outcome`."""
        effects = list(chain.from_iterable(self._effects.values()))
        return Outcome(effects, scratch_sites=set(self._scratch_sites))
