"""The proxies that `trial.watch` returns, which hand each of a job's calls to a `Watcher` (watching.py).

With `bank = trial.watch(Bank())`, the attribute `bank.charge` is another `Watched`, named "bank.charge".
Calling that in a job is a step. So are operators such as `cache["a"]`, assignments, and both ends of a `with`.
Plain data, such as `bank.charges`, is returned as it is.
"""

import inspect
import operator
from collections.abc import Callable, Iterable
from dataclasses import is_dataclass
from enum import Enum
from functools import partial
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from jobqueue.testing.guesses import key_in
from jobqueue.testing.workers.attempt import calls_are_steps
from jobqueue.testing.workers.proxy import Proxy, unwrapped
from jobqueue.testing.workers.watched_lock import LOCK_TYPES, WatchedLock
from jobqueue.testing.workers.watching import NamedProxy, Watcher
from jobqueue.testing.workers.wording import call_words, shown

_MODULES_OF_DATA = {"builtins", "collections", "datetime", "decimal", "fractions", "pathlib", "uuid"}


# -- what gets a proxy ------------------------------------------------------------------------------------


def watched(thing: object, name: str, watcher: Watcher) -> Any:
    """Wrap an object in a proxy that turns a job's calls to it into steps.

    An object that is already a proxy is returned unchanged.
    """
    if isinstance(thing, Proxy):
        return thing
    if isinstance(thing, LOCK_TYPES):
        return WatchedLock(thing, name, watcher)
    if hasattr(type(thing), "__next__"):
        return WatchedIterator(thing, name, watcher)
    return Watched(thing, name, watcher)


def _attribute_needs_proxy(name: str, value: object) -> bool:
    """Return whether an attribute of a watched object must be wrapped in a proxy too."""
    if name.startswith("__"):
        return False
    if callable(value):  # even outside a job: the test can hand `bank.charge` to one
        return not _is_plain_data(value)
    return _value_needs_proxy(value)


def _result_needs_proxy(called: object, result: object) -> bool:
    """Return whether the result of a watched call must be wrapped in a proxy too.

    Only a new instance, a context manager or a database's cursor can need a proxy.
    """
    is_context_manager = hasattr(result, "__enter__") or hasattr(result, "__aenter__")
    is_cursor = getattr(called, "__name__", "") == "cursor"
    return (isinstance(called, type) or is_context_manager or is_cursor) and _value_needs_proxy(result)


def _value_needs_proxy(value: object) -> bool:
    """Return whether a value must be wrapped in a proxy, because a job gets it and it isn't plain data.

    The test and the fakes get the real values.
    """
    return not _is_plain_data(value) and calls_are_steps()


def _is_plain_data(value: object) -> bool:
    """Return whether a value is plain data, such as a number, a list, a record or an exception class.

    Plain data needs no proxy.
    """
    if isinstance(value, type):
        return issubclass(value, BaseException | Enum)
    if callable(value) or isinstance(value, ModuleType):
        return False
    if isinstance(value, str | bytes | int | float | tuple | Enum):
        return True
    if is_dataclass(value):  # with methods, it's a fake
        return not any(
            callable(member) for name, member in vars(type(value)).items() if not name.startswith("_")
        )
    return type(value).__module__.partition(".")[0] in _MODULES_OF_DATA


# -- the proxies ------------------------------------------------------------------------------------------


def _build_operator_method(function: Callable[..., Any], template: str) -> Callable[..., Any]:
    """Build an operator method for `Watched`, such as `__getitem__`, that runs `function` as a step.

    For reports, `template` is filled with the proxy's name and then the operands: "{}[{}]" becomes
    "cache['a']". The step's name leaves the operands out, as in "cache[...]".
    """

    def method(self: NamedProxy, *args: object) -> Any:
        def words() -> str:
            return template.format(self._proxy_name, *map(shown, args))

        name = template.format(self._proxy_name, "...", "...")
        return self._proxy_watcher.call(name, words, partial(function, self._proxy_target, *args))

    return method


class Watched(NamedProxy):
    """A proxy that turns each call to an object or a function into a step.

    That includes calls through its attributes, such as `client.orders.add()`.
    """

    # Python looks operators up on the class, so `__getattr__` never sees them.
    __getitem__ = _build_operator_method(operator.getitem, "{}[{}]")
    __setitem__ = _build_operator_method(operator.setitem, "{}[{}] = {}")
    __delitem__ = _build_operator_method(operator.delitem, "del {}[{}]")
    __contains__ = _build_operator_method(operator.contains, "{1} in {0}")
    __iter__ = _build_operator_method(iter, "iter({})")
    __len__ = _build_operator_method(len, "len({})")

    def __getattr__(self, name: str) -> Any:
        """Return the target's attribute, wrapped in a proxy if a job can make calls through it."""
        value = super().__getattr__(name)
        if _attribute_needs_proxy(name, value):
            return watched(value, f"{self._proxy_name}.{name}", self._proxy_watcher)
        return value

    def __setattr__(self, name: str, value: object) -> None:
        dotted_name = f"{self._proxy_name}.{name}"
        assign = partial(setattr, self._proxy_target, name, value)
        self._proxy_watcher.call(dotted_name, lambda: f"{dotted_name} = {shown(value)}", assign)

    def __call__(self, /, *args: object, **kwargs: object) -> Any:
        """Call the target as a step.

        If the result is a new instance, a context manager or a cursor, it's watched too.
        """
        name = self._proxy_name
        target = self._proxy_target
        watcher = self._proxy_watcher
        format_call = partial(call_words, name, args, kwargs)
        real_kwargs = {keyword: unwrapped(value) for keyword, value in kwargs.items()}
        function = partial(target, *map(unwrapped, args), **real_kwargs)
        key = None  # looking for an idempotency key is slow, so only a run that records details does it
        if watcher.delivery.records_details and calls_are_steps():
            key = key_in(_list_named_arguments(target, args, kwargs), watcher.ignore)

        if _is_async(target):
            return watcher.call_async(name, format_call, function, key)
        result = watcher.call(name, format_call, function, key)
        return watched(result, name, watcher) if _result_needs_proxy(target, result) else result

    def __get__(self, instance: object, _owner: object = None) -> Any:
        # Patched into a class, a function is a method and needs its `self`.
        is_method = instance is not None and type(self._proxy_target) is FunctionType
        return MethodType(self, instance) if is_method else self

    def __enter__(self) -> Any:
        name = f"with {self._proxy_name}"
        entered = self._proxy_watcher.call(name, lambda: name, self._proxy_target.__enter__)
        return self._proxy_wrap_enter_result(entered)

    def __exit__(self, *details: object) -> Any:
        name = f"end of with {self._proxy_name}"
        return self._proxy_watcher.call(name, lambda: name, partial(self._proxy_target.__exit__, *details))

    async def __aenter__(self) -> Any:
        name = f"with {self._proxy_name}"
        entered = await self._proxy_watcher.call_async(name, lambda: name, self._proxy_target.__aenter__)
        return self._proxy_wrap_enter_result(entered)

    async def __aexit__(self, *details: object) -> Any:
        name = f"end of with {self._proxy_name}"
        leave = partial(self._proxy_target.__aexit__, *details)
        return await self._proxy_watcher.call_async(name, lambda: name, leave)

    def _proxy_wrap_enter_result(self, value: object) -> object:
        """Return the result of the target's `__enter__`, wrapped in a proxy with this name if it needs one."""
        return watched(value, self._proxy_name, self._proxy_watcher) if _value_needs_proxy(value) else value


class WatchedIterator(Watched):
    """A proxy for an iterator, such as a file, that also turns `next` into a step.

    It's a separate class, because `__next__` on `Watched` would make every proxy an `Iterator`.
    """

    __next__ = _build_operator_method(next, "next({})")


WatchedIterator.__name__ = "Watched"  # a report shows an argument of either class as <Watched>


def _list_named_arguments(
    function: Any, args: tuple[object, ...], kwargs: dict[str, object]
) -> list[tuple[object, object]]:
    """Return a call's arguments as (name, value) pairs, followed by the items of any dict argument.

    An example of a dict argument is `headers`.
    """
    names: Iterable[object] = range(len(args))
    if type(function) in {FunctionType, MethodType}:
        names = inspect.signature(function).parameters
    named = [*zip(names, args, strict=False), *kwargs.items()]
    for argument in (*args, *kwargs.values()):
        if type(argument) is dict:
            named += argument.items()
    return named


def _is_async(function: object) -> bool:
    """Return whether a function or method is `async`, in a fraction of the time that `inspect` takes."""
    code = getattr(function, "__code__", None)
    return type(code) is CodeType and bool(code.co_flags & inspect.CO_COROUTINE)
