"""What you write a job with: `Context`, `@handler` and two errors. Also finds the handlers of a module.

`@handler` stores job types in an attribute of the function: its mark. The second half of this file reads those
marks for `jobkit worker --handlers`, and warns about a handler that would never run. Skip it if you only write
jobs.
"""

import inspect
import json
import logging
import math
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from types import MethodType
from typing import Any, NoReturn, TypeVar, cast

from jobqueue.arguments import check_integer, check_name
from jobqueue.heartbeat import Heartbeat, HeldLease
from jobqueue.model import Lease

_logger = logging.getLogger(__name__)

_CHECK_EVERY_MILLIS = 50  # a lost lease sets no event, so `Context.wait` has to check for it
_MARK = "job_types"
NEVER_RUNS = "so its body would never run; remove the `yield`, or loop over it in a handler"


class PermanentError(Exception):
    """Raised by a handler if a retry would be useless: the job becomes a dead letter at once."""


class RetryAfter(Exception):  # noqa: N818 - it's a request, named after the HTTP header
    """Raised by a handler to be retried after exactly `millis`, in place of the backoff; for a 429, say.

    The attempt counts like any failed one, and the job's deadline still applies. A wait is often computed
    from a header, so a float is rounded up, and a negative wait is 0.
    """

    def __init__(self, millis: float) -> None:
        if isinstance(millis, float) and not math.isfinite(millis):
            raise ValueError(f"millis: {millis} is not a duration")
        whole = math.ceil(millis) if isinstance(millis, float) else millis
        self.millis = max(0, check_integer("millis", whole))
        super().__init__(self.millis)

    def __str__(self) -> str:
        return f"the handler asked for a retry in {self.millis} ms"


class Context:
    """What a handler gets: the job, and whether the worker still holds it."""

    def __init__(self, held: HeldLease, heart: Heartbeat) -> None:
        self._held = held
        self._heart = heart
        self._is_stopped = threading.Event()

    @property
    def lease(self) -> Lease:
        """The job's `Lease`, with its payload and checkpoint, as the queue last confirmed it."""
        return self._held.lease

    def json(self) -> Any:
        """Return the payload, parsed as JSON.

        Raises:
            PermanentError: the payload isn't JSON, which no retry can change.
        """
        try:
            return json.loads(self.lease.payload, parse_constant=_refuse_constant)
        except (ValueError, RecursionError) as error:
            raise PermanentError(f"the payload isn't JSON: {error}") from error

    @property
    def cancelled(self) -> bool:
        """Whether the handler should stop: its lease may be lost, or its timeout or the grace period ended."""
        return self._is_stopped.is_set() or self._heart.is_lost(self._held)

    def checkpoint(self, text: str) -> bool:
        """Store text that later attempts find in `lease.checkpoint`; return False if that failed."""
        return self._heart.keep(self._held, text)

    def wait(self, millis: int) -> bool:
        """Wait for `millis` and return False, or return True as soon as `cancelled` is true."""
        while millis > 0 and not self.cancelled:
            self._is_stopped.wait(min(_CHECK_EVERY_MILLIS, millis) / 1000)
            millis -= _CHECK_EVERY_MILLIS
        return self.cancelled

    def stop(self) -> None:
        """Set `cancelled`; the worker calls this when its grace period or the timeout is over."""
        self._is_stopped.set()


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not a JSON number")


# -- finding handlers --------------------------------------------------------------------------------------

Handler = Callable[[Context], object]

H = TypeVar("H", bound=Handler)

Marks = list[tuple[str, Handler]]

# The list that `recording_marks` is filling; None outside its block.
_recorded: ContextVar[Marks | None] = ContextVar("marks", default=None)


def handler(*types: str) -> Callable[[H], H]:
    """Mark a function, or any other callable, as the handler of these types, for `jobkit worker --handlers`.

    >>> @handler("greet")
    ... def greet(context: Context) -> str:
    ...     return f"Hello, {context.lease.payload}!"
    """
    names = [check_name("type", type_) for type_ in types]

    def mark(function: H) -> H:
        known = _marked_types(function)
        # A bound method has the attributes of its function, which all instances share.
        # So it's marked through a wrapper, and so is a callable that can't have attributes.
        if isinstance(function, MethodType) or not isinstance(getattr(function, "__dict__", None), dict):
            function = cast("H", partial(function))
        vars(function)[_MARK] = [*known, *names]
        if (marks := _recorded.get()) is not None:
            marks.extend((name, function) for name in names)
        return function

    return mark


@contextmanager
def recording_marks() -> Iterator[Marks]:
    """Yield a list that collects each (type, callable) that `@handler` marks during the block."""
    marks: Marks = []
    before = _recorded.set(marks)
    try:
        yield marks
    finally:
        _recorded.reset(before)


def missed_marks(marks: Marks, names: Mapping[str, Any]) -> list[str]:
    """Return a warning for each `@handler` callable that won't run because no module name refers to it."""
    named = _named_in(names)
    warnings = []
    for type_, function in marks:
        reached = []  # the module's handlers for this type, and the functions that they wrap
        for its_type, named_function in named:
            if its_type == type_:
                reached += _layers(named_function)
        # If it's the only one marked for its type, a handler that isn't it is taken to be its wrapper.
        has_rivals = any(its_type == type_ and other is not function for its_type, other in marks)
        if not reached or (has_rivals and function not in reached):
            warnings.append(
                f"{_name_of(function)} is marked for type {type_!a}, but won't run: the module has no name for "
                "it. Put @handler above other decorators, give each function its own name, import one from "
                "another module by name, and list a method in the mapping `handlers`."
            )
    return warnings


def _layers(function: Handler) -> list[Handler]:
    """Return a callable, and from the outside in, those that it wraps with `functools.wraps`."""
    layers = [function]
    while (inner := inspect.getattr_static(layers[-1], "__wrapped__", None)) and inner not in layers:
        layers.append(inner)
    return layers


def _marked_types(value: object) -> list[str]:
    """Return the job types that `@handler` has marked a value with.

    It bypasses `__getattr__`, which would make a lazy proxy load its target.
    """
    with suppress(Exception):  # most values have no `__dict__`
        marked = value.__func__ if type(value) is MethodType else value
        names = object.__getattribute__(marked, "__dict__").get(_MARK)
        if callable(value) and type(names) is list:
            return names
    return []


def handlers_in(names: Mapping[str, Any]) -> dict[str, Handler]:
    """Return the handlers of a module, by type: those in its mapping `handlers`, and the marked callables.

    Of two for one type the later one wins, with a warning; the mapping counts as the first.

    Args:
        names: what the module defines, as `vars(module)` has it.

    >>> list(handlers_in({"greet": handler("hello")(lambda context: None)}))
    ['hello']
    """
    return by_type(_named_in(names))


def listed_in(names: Mapping[str, Any]) -> list[tuple[str, Handler]] | None:
    """Return the pairs in a module's `handlers`, a mapping or a list of pairs; None if it is neither."""
    listed = names.get("handlers", {})
    with suppress(TypeError, ValueError):
        if isinstance(listed, Mapping | list | tuple):
            return list(dict(listed).items())
    return [] if listed is None or inspect.ismodule(listed) else None  # `logging` has a module called that


def _named_in(names: Mapping[str, Any]) -> list[tuple[str, Handler]]:
    """Return the (type, handler) pairs in a module's namespace: its `handlers`, then marked callables."""
    marked = [value for value in names.values() if _marked_types(value)]
    pairs = listed_in(names) or []
    for value in marked:
        # `functools.wraps` copies marks. If the module also names the original, and the wrapper has types of
        # its own, the wrapper handles only those.
        copied = []
        for inner in _layers(value)[1:]:
            if inner in marked:
                copied += _marked_types(inner)
        own = [type_ for type_ in _marked_types(value) if type_ not in copied]
        pairs += [(type_, value) for type_ in own or _marked_types(value)]
    return pairs


def by_type(handlers: Mapping[str, Handler] | Iterable[Handler | tuple[str, Handler]]) -> dict[str, Handler]:
    """Return a dict from type to handler, given a mapping, pairs, or `@handler` callables.

    If a type has two handlers, the last one wins, with a warning.
    """
    found: dict[str, Handler] = {}
    for item in handlers.items() if isinstance(handlers, Mapping) else handlers:
        pairs: list[Any] = [(type_, item) for type_ in _marked_types(item)] if callable(item) else [item]
        if not pairs:
            raise TypeError(f"handlers: {_name_of(item)} has no type; mark it with @handler")
        for type_, function in pairs:
            check_name("a type", type_)
            if not callable(function):
                raise TypeError(f"handlers[{type_!a}] is no function")
            if inspect.isgeneratorfunction(body := _body_of(function)) or inspect.isasyncgenfunction(body):
                raise TypeError(f"{_name_of(function)} is a generator function, {NEVER_RUNS}")
            if found.get(type_, function) != function:
                _logger.warning("%s", _two_handlers(type_, found[type_], function))
            found[type_] = function
    return found


def _two_handlers(type_: str, loser: Handler, winner: Handler) -> str:
    """Return the warning for a type with two handlers, of which `winner` runs."""
    if loser in _layers(winner):
        return f"type {type_!a} has two handlers, {_name_of(loser)} and a wrapper of it; the wrapper runs"
    if winner in _layers(loser):
        return (
            f"type {type_!a} has two handlers, {_name_of(winner)} and a wrapper of it; the wrapper won't run. "
            "Put @handler only on the one that should run"
        )
    return f"type {type_!a} has two handlers; {_name_of(winner)} runs, and {_name_of(loser)} doesn't"


def _body_of(function: Handler) -> object:
    """Return the function behind a handler: unwrap any `partial`, and take `__call__` of a callable object."""
    while isinstance(function, partial):
        function = function.func
    return function if inspect.isroutine(function) else type(function).__call__


def _name_of(function: object) -> str:
    name = getattr(function, "__qualname__", None)
    return repr(function) if name is None else f"{function.__module__}.{name}"
