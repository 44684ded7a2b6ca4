"""Looks up a roster's entries by keys, such as the spellings of their names that name_keys.py makes."""

from collections.abc import Callable, Iterable
from itertools import chain

from exercises.classroom.rosters.roster_entry import RosterEntry

RosterIndex = dict[str, set[RosterEntry]]
"""A roster's entries, by each key that they have."""


def index_entries(
    entries: Iterable[RosterEntry], keys_of: Callable[[RosterEntry], Iterable[str]]
) -> RosterIndex:
    """Build an index that maps each key to the roster entries that have it."""
    index: RosterIndex = {}
    for entry in entries:
        for key in keys_of(entry):
            index.setdefault(key, set()).add(entry)
    return index


def look_up_entries(index: RosterIndex, wanted_keys: Iterable[str]) -> frozenset[RosterEntry]:
    """Return the entries that have any of these keys."""
    return frozenset(chain.from_iterable(index.get(key, ()) for key in wanted_keys))
