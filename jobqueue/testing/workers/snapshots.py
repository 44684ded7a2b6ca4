"""Copies the data that a fake holds, so that two copies show whether a call has changed the fake.

A test's fake can be any object or function, so this looks at whatever it holds. A fake bank with
`self.charges = [17]` has the state `[["17"]]`. After another charge it has `[["17", "17"]]`.
"""

import inspect
from collections import deque
from collections.abc import Mapping
from contextlib import suppress
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType

from jobqueue.testing.workers.delivery import Delivery
from jobqueue.testing.workers.proxy import Proxy
from jobqueue.testing.workers.wording import shown


def state_of(thing: object, depth: int = 5) -> object:
    """Return a snapshot of the data that a fake holds, to compare before and after a step.

    The copy is nested lists of texts. It stops at `depth`, which also ends cycles. It leaves out proxies,
    because reading one can be a step, and the `Delivery`, which changes at every step.
    """
    if depth == 0 or isinstance(thing, Proxy | Delivery | ModuleType):
        return None
    if isinstance(thing, Mapping):
        try:
            items = list(thing.items())
        except Exception:  # a real client's connection pool refuses to be listed
            return None
        return [(shown(key), state_of(value, depth - 1)) for key, value in items]
    if isinstance(thing, list | tuple | set | deque):
        return [state_of(value, depth - 1) for value in list(thing)]
    if parts := parts_of(thing):
        return [state_of(part, depth - 1) for part in parts]
    return shown(thing)


def parts_of(thing: object) -> list[object]:
    """Return the values of an object's attributes, or of the variables that a function uses."""
    if isinstance(thing, FunctionType):
        with suppress(ValueError):  # a variable isn't assigned yet
            variables = inspect.getclosurevars(thing)
            return [*variables.nonlocals.values(), *variables.globals.values()]
    if isinstance(thing, MethodType | BuiltinMethodType):
        return [thing.__self__]
    slots = [getattr(thing, name, None) for name in getattr(type(thing), "__slots__", ())]
    return [*getattr(thing, "__dict__", {}).values(), *slots]
