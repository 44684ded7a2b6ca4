"""Runs the threads of unmodified code under a scheduler, so that a missing lock is found every time.

Threads are real, but only one of them runs at a time. The scheduler switches threads before an instruction that
can touch shared state, and where a thread blocks on a lock. So a schedule is plain data, the same schedule
gives the same run, and interleavings can be enumerated. This module serves the grader's race-test commands in
the answer's process; the package's `__init__` lists the other parts.

Limits:

* Only Python's own locks and queues are known. If a thread blocks in anything else, the run is undecided.
* A wait with a timeout is tried both ways. If only timing out goes wrong, the run is undecided too, because the
  timeout may well be long enough in practice.
* The standard library's Python code is assumed to be atomic, except where it copies or iterates over the
  answer's objects.
"""

from collections.abc import Callable, Mapping
from enum import Enum
from importlib import import_module
from types import BuiltinFunctionType, CodeType, FunctionType, MemberDescriptorType, ModuleType
from typing import Any

import jobqueue
from exercises.grader.races.patched_primitives import CONTROL, REPLACED, Control, Lock
from exercises.grader.races.play import Outcome, Play, Reply
from exercises.grader.races.points import Points
from exercises.grader.races.schedules import Bounds, Location, Schedule, read_id
from exercises.grader.races.search import Exploration, found_again, id_of
from exercises.grader.races.self_test import blind_spots

# Globals of these types carry nothing from one run into the next. `Play.tell` opens every `Lock` first.
CONSTANT = (
    int, str, bytes, float, type(None), frozenset, Lock, FunctionType, BuiltinFunctionType, ModuleType,
    property, staticmethod, classmethod, MemberDescriptorType, type, Enum,
)  # fmt: skip
# Their objects hold no state of a queue: type hints, `from __future__ import`, loggers and compiled patterns.
STATELESS_MODULES = frozenset({"typing", "__future__", "logging", "re"})


MOST_PLACES = 10  # in an id: more switches than that are never planned
PLAIN = frozenset((str, int, bool, type(None)))


def install() -> Control:
    """Install the patched locks, queues and clocks for the rest of this process. Return their `Control`."""
    for module, name, ours in REPLACED:
        setattr(module, name, ours)
    return CONTROL


class Floor:
    """Executes the grader's race-test commands on one loaded answer, in the answer's process.

    A command names one of the methods; see `LoadedAnswer._meet`. `begin` comes first. Then `more` searches, or
    `retell` and `find` replay one schedule.

    Args:
        code: The answer's compiled module.
        names: Returns the answer's globals; with True, from a fresh execution of the module.
        value: Converts a call's return value to plain values.
        error: Converts a call's exception to plain values.
    """

    # The code that was analysed last. One answer is loaded for check after check, so it's analysed once.
    _code: CodeType | None = None
    _points: Points

    def __init__(
        self,
        code: CodeType,
        names: Callable[[bool], Mapping[str, Any]],
        value: Callable[[Any], Reply],
        error: Callable[[BaseException], Reply],
    ) -> None:
        if Floor._code is not code:
            Floor._points = Points([code])
            Floor._code = code
        self._points = Floor._points
        self._names = names
        self._value = value
        self._error = error
        loaded = names(False)  # noqa: FBT003  not a fresh one
        # If the module keeps state, one run could change the next, so each run executes the file again.
        self._needs_fresh_module = self._points.rebinds(loaded) or _keeps_state(loaded)
        self._play: Play | None = None
        self._search: Exploration | None = None

    def begin(self, kind: str, args: list[Any], story: dict[str, Any], bounds: dict[str, int]) -> Reply:
        """Set up a race test for the commands that follow, and start its search if `bounds` are given."""

        def make() -> Any:
            names = self._names(self._needs_fresh_module)
            return names[kind](*(_argument(arg, names) for arg in args))

        blind = blind_spots()
        self._play = Play(make, story, self._points, value=self._value, lasts=_is_immutable, error=self._error)
        self._search = Exploration(self._play, Bounds(**bounds)) if bounds else None
        return {"kind": "begun", "blind": blind}

    def more(self, seconds: float) -> Reply:
        """Search more schedules for up to `seconds`, and return a reply with the new outcomes."""
        if self._search is None:
            raise ValueError("nothing to explore")
        progress = self._search.more(seconds)
        return {
            "kind": "explored",
            "outcomes": [_as_reply(outcome) for outcome in progress.outcomes],
            "tried": progress.tried,
            "finished": progress.done,
            "nested": progress.nested,
        }

    def retell(self, order: str, switches: list[tuple[str, int]]) -> Reply:
        """Run one schedule with line-by-line recording, and return a reply with its outcome and events."""
        if self._play is None:
            raise ValueError("no race test")
        steps = tuple((name, step) for name, step in switches)
        outcome = self._play.tell(Schedule(order, steps), watch=True)
        return {"kind": "retold", "outcome": _as_reply(outcome), "events": outcome.events, "id": id_of(outcome)}

    def find(self, name: str) -> Reply:
        """Replay the schedule with this id, or reply "lost" if the id doesn't fit the answer's code."""
        lost = {"kind": "lost", "place": name}
        parsed = read_id(name)
        if self._play is None or parsed is None:
            return lost
        order, locations = parsed
        if sorted(order) != sorted(self._play.names):
            return lost
        for location in locations:
            if location.thread not in self._play.names:
                return {"kind": "lost", "place": str(location)}
        if len(locations) > MOST_PLACES:
            return lost

        found = found_again(self._play, order, locations)
        if isinstance(found, Location):
            return {"kind": "lost", "place": str(found)}
        return self.retell(found.order, list(found.switches))


def _argument(arg: Any, answer: Mapping[str, Any]) -> Any:
    """Return a constructor argument: a plain value as it is, or the new object that a `Library` describes."""
    if not isinstance(arg, dict):
        return arg
    module, _, name = arg["name"].rpartition(".")
    if arg["answers_first"] and name in answer:
        return answer[name](*arg["args"])
    return getattr(import_module(module) if module else jobqueue, name)(*arg["args"])


def _as_reply(outcome: Outcome) -> Reply:
    schedule = outcome.schedule
    return {
        "order": schedule.order,
        "switches": [list(step) for step in schedule.switches],
        "calls": outcome.calls,
        "end": outcome.end,
        "number": outcome.number,
        "impatient": outcome.impatient,
    }


def _is_immutable(value: Any) -> bool:
    """Whether a value can never change: plain, or a frozen record of plain parts."""
    kind = type(value)
    if kind in PLAIN:
        return True
    params = getattr(kind, "__dataclass_params__", None)
    if params is None or not params.frozen:
        return False
    return all(type(getattr(value, name)) in PLAIN for name in kind.__dataclass_fields__)


def _keeps_state(names: Mapping[str, Any]) -> bool:
    """Return whether a module or its classes hold mutable state, so that each run needs a fresh copy."""
    own = [value for value in names.values() if isinstance(value, type) and value.__module__ == "answer"]
    spaces = [names, *(vars(kind) for kind in own if not issubclass(kind, Enum))]
    for space in spaces:
        for name, value in space.items():
            if not name.startswith("__") and not _is_constant(value):
                return True
    return False


def _is_constant(value: object) -> bool:
    if type(value) is tuple:
        return all(map(_is_constant, value))
    return isinstance(value, CONSTANT) or type(value).__module__ in STATELESS_MODULES
