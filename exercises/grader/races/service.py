"""Executes the grader's race-test commands in the answer's process.

The race finder runs the threads of unmodified code under a scheduler, so that a missing lock is found every
time. Threads are real, but only one of them runs at a time. The scheduler switches threads before an
instruction that can touch shared state, and where a thread blocks on a lock. So a schedule is plain data, the
same schedule gives the same run, and interleavings can be enumerated.

Limits:

* Only Python's own locks and queues are known. If a thread blocks in anything else, the run is undecided.
* A wait with a timeout is tried both ways. If only timing out goes wrong, the run is undecided too, because the
  timeout may well be long enough in practice.
* The standard library's Python code is assumed to be atomic, except where it copies or iterates over the
  answer's objects.
"""

from collections.abc import Callable, Mapping
from functools import partial
from importlib import import_module
from types import CodeType
from typing import Any

import jobqueue
from exercises.grader.races.module_state import has_mutable_global_state
from exercises.grader.races.play import Outcome, PackedCall, RaceRunner, Reply
from exercises.grader.races.points import Points
from exercises.grader.races.schedule_ids import (
    StepLocation,
    find_schedule,
    format_schedule_id,
    parse_schedule_id,
)
from exercises.grader.races.schedules import Bounds, Schedule, Step
from exercises.grader.races.search import Exploration
from exercises.grader.races.self_test import list_undetected_accesses

MAX_SWITCHES_IN_ID = 10  # more than that are never planned
PLAIN_TYPES = frozenset((str, int, bool, type(None)))

# The points of the latest answer, by the id of its code. One answer is loaded again for each check.
_latest_points: dict[int, Points] = {}


class RaceService:
    """Executes the grader's race-test commands for one loaded answer.

    Each public method is a command.

    `judging/race_search.py` sends the method's name, and reads the reply. `begin` comes first. Then `more`
    searches, or `retell` and `find` replay one schedule. `replies.py` lists the keys of replies.

    Args:
        code: The answer's compiled module.
        module_globals: The globals of the module as it's loaded now.
        execute_again: Executes the module afresh, and returns its new globals.
        value_reply: Converts a call's return value to a reply.
        error_reply: Converts a call's exception to a reply.
    """

    def __init__(
        self,
        code: CodeType,
        module_globals: Mapping[str, Any],
        execute_again: Callable[[], Mapping[str, Any]],
        value_reply: Callable[[Any], Reply],
        error_reply: Callable[[BaseException], Reply],
    ) -> None:
        self._points = _get_switch_points(code)
        self._module_globals = module_globals
        self._execute_again = execute_again
        self._value_reply = value_reply
        self._error_reply = error_reply
        self._needs_fresh_module = has_mutable_global_state(module_globals, self._points.reassigned)
        self._construct: Callable[[], object] = object  # the shared object's class, with this run's arguments
        # `begin` sets these two.
        self._runner: RaceRunner | None = None
        self._search: Exploration | None = None

    def begin(
        self,
        class_name: str,
        args: list[Any],
        calls: dict[str, list[PackedCall]],
        bounds: dict[str, Any],
        options: dict[str, Any] | None = None,
    ) -> Reply:
        """Set up a race test. `bounds` has the fields of `Bounds`, or is empty if only a replay will follow."""
        blind = list_undetected_accesses()
        self._runner = RaceRunner(
            make=partial(self._make_shared_object, class_name, args, options or {}),
            make_again=lambda: self._construct(),  # noqa: PLW0108  each run replaces it
            calls=calls,
            points=self._points,
            value_reply=self._value_reply,
            is_immutable=_is_immutable,
            error_reply=self._error_reply,
        )
        self._search = Exploration(self._runner, Bounds(**bounds)) if bounds else None
        return {"kind": "begun", "blind": blind}

    def more(self, seconds: float) -> Reply:
        """Search more schedules for up to `seconds`, and return a reply with the new outcomes."""
        if self._search is None:
            raise ValueError("nothing to explore")
        progress = self._search.more(seconds)
        return {
            "kind": "explored",
            "outcomes": [_build_outcome_reply(outcome) for outcome in progress.outcomes],
            "tried": progress.tried,
            "finished": progress.done,
            "nested": progress.nested,
        }

    def retell(self, order: str, switches: list[tuple[str, int]]) -> Reply:
        """Run one schedule with line-by-line recording, and return a reply with its outcome and events."""
        if self._runner is None:
            raise ValueError("no race test")
        schedule = Schedule(order, tuple(Step(thread, number) for thread, number in switches))
        outcome = self._runner.run(schedule, watch=True)
        return {
            "kind": "retold",
            "outcome": _build_outcome_reply(outcome),
            "events": outcome.events,
            "id": format_schedule_id(outcome),
        }

    def find(self, schedule_id: str) -> Reply:
        """Replay the thread schedule with this id, and return a reply with its outcome and events.

        If the id doesn't match the learner's code, the reply has the part of the id that doesn't.
        """
        parsed = parse_schedule_id(schedule_id)
        if self._runner is None or parsed is None or sorted(parsed.order) != sorted(self._runner.threads):
            return {"kind": "lost", "place": schedule_id}
        for location in parsed.locations:
            if location.thread not in self._runner.threads:
                return {"kind": "lost", "place": str(location)}
        if len(parsed.locations) > MAX_SWITCHES_IN_ID:
            return {"kind": "lost", "place": schedule_id}

        found = find_schedule(self._runner, parsed.order, parsed.locations)
        if isinstance(found, StepLocation):
            return {"kind": "lost", "place": str(found)}
        return self.retell(found.order, list(found.switches))

    def _make_shared_object(self, class_name: str, args: list[Any], options: dict[str, Any]) -> object:
        module_globals = self._execute_again() if self._needs_fresh_module else self._module_globals
        self._construct = partial(
            module_globals[class_name],
            *(_build_constructor_argument(arg, module_globals) for arg in args),
            **{name: _build_constructor_argument(arg, module_globals) for name, arg in options.items()},
        )
        return self._construct()


def _get_switch_points(code: CodeType) -> Points:
    if id(code) not in _latest_points:
        _latest_points.clear()
        _latest_points[id(code)] = Points([code])  # this keeps the code alive, so its id isn't reused
    return _latest_points[id(code)]


def _build_constructor_argument(arg: object, module_globals: Mapping[str, Any]) -> object:
    """Return a constructor argument, creating the object first if `arg` describes one.

    Such an `arg` is a dict with the fields of a `race_test.Library`.
    """
    if not isinstance(arg, dict):
        return arg
    module_name, _, class_name = arg["name"].rpartition(".")
    if arg["answers_first"] and class_name in module_globals:
        return module_globals[class_name](*arg["args"])
    module = import_module(module_name) if module_name else jobqueue
    return getattr(module, class_name)(*arg["args"])


def _build_outcome_reply(outcome: Outcome) -> Reply:
    """Convert an outcome to the JSON form that `race_test.Seen.read` parses."""
    return {
        "order": outcome.schedule.order,
        "switches": [list(step) for step in outcome.schedule.switches],
        "calls": outcome.calls,
        "end": outcome.end,
        "number": outcome.number,
        "impatient": outcome.impatient,
    }


def _is_immutable(value: Any) -> bool:
    """Return whether a value is a str, int, bool or None, or a frozen dataclass of such fields."""
    cls = type(value)
    if cls in PLAIN_TYPES:
        return True
    params = getattr(cls, "__dataclass_params__", None)
    if params is None or not params.frozen:
        return False
    return all(type(getattr(value, name)) in PLAIN_TYPES for name in cls.__dataclass_fields__)
