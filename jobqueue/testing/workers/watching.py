"""Turns a job's calls into steps. A step is one call to the outside world, at which a fault can be injected.

`trial.watch` wraps an object in `Watched`, a proxy that hands each call to a `Watcher`. The watcher asks
delivery.py whether the run's plan has a fault for this step, makes the call, and records it as a `Line`.
The hooks of libraries need no proxy: they reach `Watcher.record_step` through outside/world.py.

A call is a step only while `current` (attempt.py) holds an attempt. The test's own calls go straight through.
"""

import inspect
import operator
import threading
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass, is_dataclass
from enum import Enum
from functools import partial
from types import BuiltinMethodType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any

from jobqueue.arguments import error_text
from jobqueue.testing.guesses import Key, key_in
from jobqueue.testing.story import CRASH, ERROR, FAULTS, LOST_REPLY, UNAVAILABLE, ZOMBIE, Line
from jobqueue.testing.workers.attempt import Attempt, current, owner
from jobqueue.testing.workers.call_sites import place
from jobqueue.testing.workers.delivery import Delivery
from jobqueue.testing.workers.wording import call_words, returned, shown

Raises = type[BaseException] | BaseException | None

LOCKS = (type(threading.Lock()), type(threading.RLock()), threading.Semaphore)
COMPARED = "compared"
"""The tag of a watched call that goes on into a hooked library."""

TIMED = "timed"
"""The tag of a watched call that reads the simulated clock, as a lock with a timeout does."""

_FUNCTION_TYPES = {FunctionType, MethodType, BuiltinMethodType}
_LOST_REPLY_OUTCOME = "goes through; the reply is lost"
_MODULES_OF_DATA = {"builtins", "collections", "datetime", "decimal", "fractions", "pathlib", "uuid"}


@dataclass(frozen=True, slots=True)
class Watcher:
    """Turns the calls to one watched object into steps, and injects their faults.

    Args:
        delivery: runs the workers, and has the plan of faults.
        raises: what an error or a lost reply raises.
        root: the thing whose state shows whether a step changed something.
        lost: what a lost reply raises, if that isn't `raises`.
        tags: the tags of its steps.
        fake: the name of `root`, if that is a fake.
        ignore: the test's `ignore`, which can say that an argument is no idempotency key.
    """

    delivery: Delivery
    raises: Raises = None
    root: object = None
    lost: Raises = None
    tags: frozenset[str] = frozenset()
    fake: str = ""
    ignore: tuple[str, ...] = ()

    def step(
        self, attempt: Attempt, name: str, words: str, key: Key | None = None
    ) -> AbstractContextManager[Line]:
        """Return a context manager that records its block as a step, and injects the planned fault.

        An injected error is raised instead of running the block. A lost reply is raised after the block.
        """
        where = place(inspect.currentframe()) if self.delivery.explains else ""
        line = Line(words, name, where, tags=self.tags, fake=self.fake)
        if key is not None:
            line.key = key.value
            line.doubtful_key_name = "" if key.is_certain else key.name
        return self.record_step(attempt, line)

    @contextmanager
    def record_step(self, attempt: Attempt, line: Line, faults: tuple[str, ...] = FAULTS) -> Iterator[Line]:
        """Like `step`, but for a `Line` that the caller has built, and with only these faults possible.

        The block makes the real call. What happens to it depends on the planned fault:

            crash       `begin` raises `Killed`, so the block doesn't run
            zombie      `begin` waits until the worker wakes up, and then the block runs
            error       the block doesn't run, and the injected error is raised
            503         the block runs, and must make up the reply instead of calling
            lost reply  the block runs, and the injected error replaces its result or its exception
        """
        self.delivery.begin(attempt, line, faults)  # this sets `line.fault`
        if line.fault == ERROR and UNAVAILABLE not in line.tags:
            line.outcome = "raises; no effect"
            self.delivery.end(attempt, line)
            raise self._inject(line)

        state_before = state_of(self.root) if self.delivery.explains else None
        leave_step = self._enter_step(attempt, line)
        try:
            yield line
        except Exception as error:
            # The call's own exception is a reply too, so a lost reply hides it from the job.
            if line.fault != LOST_REPLY:
                line.outcome = f"raises {error_text(error)}"
                raise
        finally:
            leave_step()
            self._record_result(attempt, line, state_before)

        if line.fault == LOST_REPLY:
            raise self._inject(line)

    def _enter_step(self, attempt: Attempt, line: Line) -> Callable[[], None]:
        """Mark a step as in progress, and return the function that takes the marks away again.

        outside/world.py reads them to decide what a library's call during the step belongs to.
        """
        token = current.set(None)  # what the fake calls in turn belongs to this step
        outer_call = attempt.call
        attempt.call = line
        self.delivery.open_steps += 1

        def leave_step() -> None:
            current.reset(token)
            attempt.call = outer_call
            self.delivery.open_steps -= 1

        return leave_step

    def _record_result(self, attempt: Attempt, line: Line, state_before: object) -> None:
        """Finish a step's line, and add it to the story unless the worker has died during the step."""
        if self.delivery.explains and not line.changed:
            line.changed = state_of(self.root) != state_before
        if line.fault == LOST_REPLY:
            line.outcome = _LOST_REPLY_OUTCOME
        if not attempt.is_dead:
            self.delivery.end(attempt, line)

    def call(
        self, name: str, words: Callable[[], str], function: Callable[[], Any], key: Key | None = None
    ) -> Any:
        """Call a function and return its result. Inside a job the call is a step, and can get a fault.

        Args:
            name: what is called, such as "bank.charge".
            words: returns the call as a report shows it. It's only called for a step.
            function: makes the real call.
            key: the call's idempotency key, if it has one.
        """
        if (attempt := current.get()) is None:
            return function()
        with self.step(attempt, name, words(), key) as line:
            result = function()
            if line.fault == LOST_REPLY and inspect.isawaitable(result):
                return self._postpone_lost_reply(result, line)
            line.outcome = returned(result)
        return result

    async def call_async(
        self, name: str, words: Callable[[], str], function: Callable[[], Any], key: Key | None = None
    ) -> Any:
        """Like `call`, for an `async` function: the step happens when the job awaits it."""
        if (attempt := current.get()) is None:
            return await function()
        with self.step(attempt, name, words(), key) as line:
            result = await function()
            line.outcome = returned(result)
        return result

    def _postpone_lost_reply(self, work: Awaitable[object], line: Line) -> Awaitable[None]:
        """Return an awaitable that does `work`, and only then raises the lost reply's error.

        A plain function can return a coroutine, whose effect happens when the job awaits it. Raising at the end
        of the step would prevent that effect. So the fault is taken off the line, where `record_step` looks for
        it, and put back after the work.
        """

        async def lose_reply() -> None:
            await work
            line.fault = LOST_REPLY
            raise self._inject(line)

        line.fault = None
        line.outcome = _LOST_REPLY_OUTCOME
        return lose_reply()

    def _inject(self, line: Line) -> BaseException:
        """Return the error to raise for a step's fault, and remember that it's ours."""
        error = self._exception(line)
        if (attempt := owner.get()) is not None:
            attempt.injected.append(error)
        return error

    def _exception(self, line: Line) -> BaseException:
        """Return the configured exception for a step's fault, or else a built-in one."""
        raises = self.raises if self.lost is None or line.fault == ERROR else self.lost
        if isinstance(raises, BaseException):
            return raises.with_traceback(None)  # the same object can have been raised before
        kind = raises or (ConnectionError if line.fault == ERROR else TimeoutError)
        try:
            return kind(line.name)
        except TypeError:  # many clients' exceptions want a request and a response, so skip `__init__`
            return kind.__new__(kind, line.name)


class Proxy:
    """A transparent proxy that forwards attribute access to its target; subclasses intercept parts."""

    # Long names: each of them hides an attribute of the target.
    _proxy_target: Any
    _proxy_name: str
    _proxy_watcher: Watcher
    _proxy_unwraps_as_argument = False
    """Whether a watched call that gets this proxy as an argument passes on the target instead."""

    def __init__(self, target: object, name: str, watcher: Watcher) -> None:
        # Not by assignment: `__setattr__` would pass them on.
        self.__dict__.update(_proxy_target=target, _proxy_name=name, _proxy_watcher=watcher)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return type(self._proxy_target)  # for the job's `isinstance`

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_proxy_"):  # `copy` asks before there is a target
            raise AttributeError(name)
        return getattr(self._proxy_target, name)

    def __setattr__(self, name: str, value: object) -> None:
        setattr(self._proxy_target, name, value)

    def __eq__(self, other: object) -> bool:
        return bool(self._proxy_target == (other._proxy_target if isinstance(other, Proxy) else other))

    def __hash__(self) -> int:
        return hash(self._proxy_target)

    def __bool__(self) -> bool:
        return bool(self._proxy_target)

    def __repr__(self) -> str:
        return repr(self._proxy_target)

    def __str__(self) -> str:
        return str(self._proxy_target)


def _as_step(function: Callable[..., Any], form: str) -> Callable[..., Any]:
    """Return an operator method for `Watched` that makes a step.

    `form` is its template in reports, filled with the proxy's name and then the operands: "{}[{}]" becomes
    "cache['a']". The step's name leaves the operands out, as in "cache[...]".
    """

    def method(self: Proxy, *args: object) -> Any:
        def words() -> str:
            return form.format(self._proxy_name, *map(shown, args))

        name = form.format(self._proxy_name, "...", "...")
        return self._proxy_watcher.call(name, words, partial(function, self._proxy_target, *args))

    return method


class Watched(Proxy):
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
        if not callable(value) and current.get() is None:  # the test's assertions get the real object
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
        real_kwargs = {keyword: _unwrapped(value) for keyword, value in kwargs.items()}
        function = partial(target, *map(_unwrapped, args), **real_kwargs)
        key = None
        if watcher.delivery.explains and current.get():
            key = key_in(_named_values(target, args, kwargs), watcher.ignore)

        if _is_async(target):
            return watcher.call_async(name, words, function, key)
        result = watcher.call(name, words, function, key)
        if result is None:
            return None

        is_context_manager = hasattr(result, "__enter__") or hasattr(result, "__aenter__")
        if isinstance(target, type) or is_context_manager:
            return _watched_result(self, result)
        return result

    def __get__(self, instance: object, _owner: object = None) -> Any:
        # Patched into a class, a function is a method and needs its `self`.
        is_method = instance is not None and type(self._proxy_target) is FunctionType
        return MethodType(self, instance) if is_method else self

    def __enter__(self) -> Any:
        name = f"with {self._proxy_name}"
        entered = self._proxy_watcher.call(name, lambda: name, self._proxy_target.__enter__)
        return _watched_result(self, entered)

    def __exit__(self, *details: object) -> Any:
        name = f"end of with {self._proxy_name}"
        return self._proxy_watcher.call(name, lambda: name, partial(self._proxy_target.__exit__, *details))

    async def __aenter__(self) -> Any:
        name = f"with {self._proxy_name}"
        entered = await self._proxy_watcher.call_async(name, lambda: name, self._proxy_target.__aenter__)
        return _watched_result(self, entered)

    async def __aexit__(self, *details: object) -> Any:
        name = f"end of with {self._proxy_name}"
        leave = partial(self._proxy_target.__aexit__, *details)
        return await self._proxy_watcher.call_async(name, lambda: name, leave)


class WatchedLock(Proxy):
    """A lock of `threading`. A worker that finds it taken lets the other one run; a crash releases it."""

    def acquire(self, blocking: bool = True, timeout: float | None = -1) -> bool:  # noqa: FBT001, FBT002
        """Take the lock. In a job this is a step at which the worker can crash or freeze, but gets no error."""
        lock = self._proxy_target
        has_timeout = timeout not in {-1, None}
        attempt = current.get()
        if attempt is None:
            return bool(lock.acquire(blocking, timeout) if has_timeout else lock.acquire(blocking))

        delivery = self._proxy_watcher.delivery
        name = f"{self._proxy_name}.acquire"
        line = Line(f"{name}()", name, place(inspect.currentframe()))
        delivery.begin(attempt, line, (CRASH, ZOMBIE))
        # A real wait would hang, because only one worker runs at a time. With a timeout, it fails at once.
        while not (is_taken := lock.acquire(blocking=False)) and blocking and not has_timeout:
            if not delivery.wait_for_other(attempt):
                delivery.give_up(attempt, f"it waits forever for {self._proxy_name}, at {line.where}")
        if is_taken:
            attempt.locks.append(lock)
        line.outcome = returned(is_taken)
        delivery.end(attempt, line)
        return bool(is_taken)

    def release(self) -> None:
        """Release the lock."""
        if (attempt := current.get()) and self._proxy_target in attempt.locks:
            attempt.locks.remove(self._proxy_target)
        self._proxy_target.release()

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()


def watched(thing: object, name: str, watcher: Watcher) -> Any:
    """Wrap an object in a `WatchedLock` if it's a lock, or else in `Watched`; a proxy stays as it is."""
    if isinstance(thing, Proxy):
        return thing
    if isinstance(thing, LOCKS):
        return WatchedLock(thing, name, watcher)
    return Watched(thing, name, watcher)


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


def _unwrapped(argument: object) -> object:
    """Return an argument unchanged, unless it's a proxy that asks to be replaced by its target."""
    if isinstance(argument, Proxy) and argument._proxy_unwraps_as_argument:  # noqa: SLF001 - a helper of the class
        return argument._proxy_target  # noqa: SLF001
    return argument


def _watched_result(proxy: Proxy, value: object) -> object:
    """Return what a proxy's call or `with` gives a job, watched under the same name unless it's plain data."""
    if _is_data(value) or current.get() is None:
        return value
    return watched(value, proxy._proxy_name, proxy._proxy_watcher)  # noqa: SLF001 - a helper of the class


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


def state_of(thing: object, depth: int = 5) -> object:
    """Return a copy of the data that a fake holds, to compare before and after a step.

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
    """Return the values that an object holds: its attributes, or the variables that a function uses."""
    if isinstance(thing, FunctionType):
        with suppress(ValueError):  # a variable isn't assigned yet
            variables = inspect.getclosurevars(thing)
            return [*variables.nonlocals.values(), *variables.globals.values()]
    if isinstance(thing, MethodType | BuiltinMethodType):
        return [thing.__self__]
    slots = [getattr(thing, name, None) for name in getattr(type(thing), "__slots__", ())]
    return [*getattr(thing, "__dict__", {}).values(), *slots]
