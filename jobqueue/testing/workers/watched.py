"""The proxies that `trial.watch` returns, which hand each of a job's calls to a `Watcher` (watching.py).

With `bank = trial.watch(Bank())`, the attribute `bank.charge` is another `Watched`, named "bank.charge".
Calling that in a job is a step. So are operators such as `cache["a"]`, assignments, and both ends of a `with`.
Plain data, such as `bank.charges`, is returned as it is.
"""

import inspect
import operator
import threading
from collections.abc import Callable, Iterable
from dataclasses import is_dataclass
from enum import Enum
from functools import partial
from types import BuiltinMethodType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from jobqueue.testing.guesses import key_in
from jobqueue.testing.story import CRASH, ZOMBIE, Line
from jobqueue.testing.workers.attempt import stepping_attempt
from jobqueue.testing.workers.call_sites import place
from jobqueue.testing.workers.proxy import Proxy, unwrapped
from jobqueue.testing.workers.watching import Watcher
from jobqueue.testing.workers.wording import call_words, returned, shown

LOCKS = (type(threading.Lock()), type(threading.RLock()), threading.Semaphore)
_FUNCTION_TYPES = {FunctionType, MethodType, BuiltinMethodType}
_MODULES_OF_DATA = {"builtins", "collections", "datetime", "decimal", "fractions", "pathlib", "uuid"}


def watched(thing: object, name: str, watcher: Watcher) -> Any:
    """Wrap an object in the kind of proxy that fits it; a proxy stays as it is."""
    if isinstance(thing, Proxy):
        return thing
    if isinstance(thing, LOCKS):
        return WatchedLock(thing, name, watcher)
    if hasattr(type(thing), "__next__"):
        return WatchedIterator(thing, name, watcher)
    return Watched(thing, name, watcher)


class _NamedProxy(Proxy):
    """A proxy with the name that reports show for it, and the watcher that makes its steps."""

    _proxy_name: str
    _proxy_watcher: Watcher

    def __init__(self, target: object, name: str, watcher: Watcher) -> None:
        super().__init__(target)
        self.__dict__.update(_proxy_name=name, _proxy_watcher=watcher)  # an assignment would go to the target


def _as_step(function: Callable[..., Any], form: str) -> Callable[..., Any]:
    """Return an operator method for `Watched` that makes a step.

    `form` is its template in reports, filled with the proxy's name and then the operands: "{}[{}]" becomes
    "cache['a']". The step's name leaves the operands out, as in "cache[...]".
    """

    def method(self: _NamedProxy, *args: object) -> Any:
        def words() -> str:
            return form.format(self._proxy_name, *map(shown, args))

        name = form.format(self._proxy_name, "...", "...")
        return self._proxy_watcher.call(name, words, partial(function, self._proxy_target, *args))

    return method


class Watched(_NamedProxy):
    """An object or function whose calls are steps, also those through its attributes: `client.orders.add()`."""

    # Python looks operators up on the class, so `__getattr__` never sees them.
    __getitem__ = _as_step(operator.getitem, "{}[{}]")
    __setitem__ = _as_step(operator.setitem, "{}[{}] = {}")
    __delitem__ = _as_step(operator.delitem, "del {}[{}]")
    __contains__ = _as_step(operator.contains, "{1} in {0}")
    __iter__ = _as_step(iter, "iter({})")
    __len__ = _as_step(len, "len({})")

    def __getattr__(self, name: str) -> Any:
        """Return the target's attribute: watched if a job can make calls through it, and otherwise as it is."""
        value = super().__getattr__(name)
        if name.startswith("__"):
            return value
        name = f"{self._proxy_name}.{name}"
        if type(value) in _FUNCTION_TYPES:  # nearly every step comes this way
            return Watched(value, name, self._proxy_watcher)
        if _is_data(value):
            return value
        if not callable(value) and stepping_attempt.get() is None:  # the test's assertions get the real object
            return value
        return watched(value, name, self._proxy_watcher)

    def __setattr__(self, name: str, value: object) -> None:
        dotted_name = f"{self._proxy_name}.{name}"
        assign = partial(setattr, self._proxy_target, name, value)
        self._proxy_watcher.call(dotted_name, lambda: f"{dotted_name} = {shown(value)}", assign)

    def __call__(self, /, *args: object, **kwargs: object) -> Any:
        """Call the target as a step. If it returns a new instance or a context manager, watch that too."""
        name = self._proxy_name
        target = self._proxy_target
        watcher = self._proxy_watcher
        words = partial(call_words, name, args, kwargs)
        real_kwargs = {keyword: unwrapped(value) for keyword, value in kwargs.items()}
        function = partial(target, *map(unwrapped, args), **real_kwargs)
        key = None  # looking for an idempotency key is slow, so only a run that records details does it
        if watcher.delivery.explains and stepping_attempt.get():
            key = key_in(_named_values(target, args, kwargs), watcher.ignore)

        if _is_async(target):
            return watcher.call_async(name, words, function, key)
        result = watcher.call(name, words, function, key)
        if result is None:
            return None

        is_context_manager = hasattr(result, "__enter__") or hasattr(result, "__aenter__")
        if isinstance(target, type) or is_context_manager:
            return self._proxy_watch_result(result)
        return result

    def __get__(self, instance: object, _owner: object = None) -> Any:
        # Patched into a class, a function is a method and needs its `self`.
        is_method = instance is not None and type(self._proxy_target) is FunctionType
        return MethodType(self, instance) if is_method else self

    def __enter__(self) -> Any:
        name = f"with {self._proxy_name}"
        entered = self._proxy_watcher.call(name, lambda: name, self._proxy_target.__enter__)
        return self._proxy_watch_result(entered)

    def __exit__(self, *details: object) -> Any:
        name = f"end of with {self._proxy_name}"
        return self._proxy_watcher.call(name, lambda: name, partial(self._proxy_target.__exit__, *details))

    async def __aenter__(self) -> Any:
        name = f"with {self._proxy_name}"
        entered = await self._proxy_watcher.call_async(name, lambda: name, self._proxy_target.__aenter__)
        return self._proxy_watch_result(entered)

    async def __aexit__(self, *details: object) -> Any:
        name = f"end of with {self._proxy_name}"
        leave = partial(self._proxy_target.__aexit__, *details)
        return await self._proxy_watcher.call_async(name, lambda: name, leave)

    def _proxy_watch_result(self, value: object) -> object:
        """Watch what a call or a `with` gives a job, under this proxy's name, unless it's plain data."""
        if _is_data(value) or stepping_attempt.get() is None:
            return value
        return watched(value, self._proxy_name, self._proxy_watcher)


class WatchedIterator(Watched):
    """A watched iterator, such as a file. With `__next__` on `Watched`, every proxy would be an `Iterator`."""

    __next__ = _as_step(next, "next({})")


WatchedIterator.__name__ = "Watched"  # a report shows an argument of either class as <Watched>


class WatchedLock(_NamedProxy):
    """A lock of `threading`. A worker that finds it taken lets the other one run; a crash releases it."""

    def acquire(self, blocking: bool = True, timeout: float | None = -1) -> bool:  # noqa: FBT001, FBT002
        """Take the lock. In a job this is a step at which the worker can crash or freeze, but gets no error."""
        lock = self._proxy_target
        has_timeout = timeout not in {-1, None}
        attempt = stepping_attempt.get()
        if attempt is None:
            return bool(lock.acquire(blocking, timeout) if has_timeout else lock.acquire(blocking))

        delivery = self._proxy_watcher.delivery
        name = f"{self._proxy_name}.acquire"
        line = Line(f"{name}()", name, place(inspect.currentframe()))
        delivery.begin(attempt, line, (CRASH, ZOMBIE))
        # A real wait would hang, because only one worker runs at a time. With a timeout, it fails at once.
        may_wait = blocking and not has_timeout
        while not (is_acquired := lock.acquire(blocking=False)) and may_wait:
            if not delivery.wait_for_other(attempt):
                delivery.give_up(attempt, f"it waits forever for {self._proxy_name}, at {line.where}")
        if is_acquired:
            attempt.locks.append(lock)
        line.outcome = returned(is_acquired)
        delivery.end(attempt, line)
        return bool(is_acquired)

    def release(self) -> None:
        """Release the lock."""
        if (attempt := stepping_attempt.get()) and self._proxy_target in attempt.locks:
            attempt.locks.remove(self._proxy_target)
        self._proxy_target.release()

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()


def _named_values(
    function: Any, args: tuple[object, ...], kwargs: dict[str, object]
) -> list[tuple[object, object]]:
    """Return a call's arguments with their names, then the items of each dict among them, like `headers`."""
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


def _is_data(value: object) -> bool:
    """Return whether a value is plain data that needs no proxy: a number, list, record or exception class."""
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
