"""Finds the fakes that the rest of a test can't read, so that no assertion can be about them.

    trial.run(job)
    assert bank.total == 100    # this can read `bank`, but not `mailer`

Without `auto`, trial.py calls `unread_fakes` after `trial.run`, and fakes.py uses the result for a warning.
This file takes the names in the test's remaining bytecode, and follows their values to every object that they
hold. A fake is unread if it shares no object with those. With too many objects to follow, every fake counts as
read.
"""

import dis
import gc
from collections import deque
from collections.abc import Iterable
from types import BuiltinFunctionType, FrameType, FunctionType, ModuleType
from typing import Any

from jobqueue.testing.workers.call_sites import is_users
from jobqueue.testing.workers.snapshots import parts_of

_MAX_VISITED_OBJECTS = 5000


def unread_fakes(fakes: dict[str, object], frames: Iterable[FrameType]) -> set[str]:
    """Return the names of the fakes that the code still to run in these frames can't read."""
    names: set[str] = set()
    values = []
    for frame in frames:
        names |= _list_names_used_later(frame)
        variables = {**frame.f_globals, **frame.f_locals}
        values += [variables[name] for name in names & variables.keys()]

    if "story" in names:  # `trial.story` has the calls of every fake
        return set()
    readable = _find_reachable_object_ids(values, names)
    if readable is None:
        return set()

    unread = set()
    for name, fake in fakes.items():
        held = _find_reachable_object_ids([fake], names)
        if held and held.isdisjoint(readable):
            unread.add(name)
    return unread


def _list_names_used_later(frame: FrameType) -> set[str]:
    """Return the names and the strings in the instructions that follow a frame's current one."""
    names: set[str] = set()
    for instruction in dis.get_instructions(frame.f_code):
        if instruction.offset > frame.f_lasti:
            used = instruction.argval if isinstance(instruction.argval, tuple) else (instruction.argval,)
            names.update(name for name in used if isinstance(name, str))
    return names


def _find_reachable_object_ids(start: list[object], names: set[str]) -> set[int] | None:
    """Return the ids of the objects with data that are reachable from `start`.

    Return None if there are too many objects to follow.

    In a module or a class, it follows only the attributes listed in `names`.
    """
    names = set(names)  # each of the user's functions adds those that it uses
    found: set[int] = set()
    visited: set[int] = set()
    waiting = deque(start)
    while waiting:
        obj: Any = waiting.popleft()
        obj_type = type(obj)
        if id(obj) in visited or obj is None or obj_type in {str, bytes, int, float, bool}:
            continue
        visited.add(id(obj))

        if issubclass(obj_type, ModuleType | type):
            waiting += [value for name, value in vars(obj).items() if name in names]
        elif str(obj_type.__module__).startswith("jobqueue.testing"):  # the trial leads to every fake
            # So of our own objects, follow only a proxy, to its target (workers/proxy.py).
            waiting.append(getattr(obj, "_proxy_target", None))
        elif obj_type is FunctionType and not is_users(obj.__code__.co_filename):
            # A library's function, such as a decorator's wrapper, can hold a fake in its closure.
            waiting += obj.__closure__ or ()
        elif obj_type is FunctionType:
            found.add(id(obj))
            names.update(obj.__code__.co_names)
            waiting += parts_of(obj)
        elif obj_type is not BuiltinFunctionType or not isinstance(obj.__self__, ModuleType):
            # Any other object, except a module's built-in function such as `len`.
            found.add(id(obj))
            waiting += gc.get_referents(obj)

        if len(visited) > _MAX_VISITED_OBJECTS:
            return None
    return found
