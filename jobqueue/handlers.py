"""The tools for writing a handler: `Context`, `@handler`, and two errors that control retries.

A handler is a function that takes a `Context`. If it returns, its job is completed; if it raises, the attempt
fails. `@handler` only stores the job types in an attribute of the function, its "mark". `handler_lookup.py`
finds the marked functions of a module for `jobkit worker --handlers`.
"""

import json
import math
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from types import MethodType
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar, cast

from jobqueue.arguments import check_integer, check_name
from jobqueue.model import Lease

if TYPE_CHECKING:  # the worker imports this module
    from jobqueue.worker.heartbeat import Heartbeat, HeldLease

_CHECK_EVERY_MILLIS = 50  # a lost lease sets no event, so `Context.wait` has to check for it
_MARK_ATTRIBUTE = "job_types"  # the attribute that `@handler` sets
# Ends the error messages about a handler that is a generator, in `handler_lookup.py` and `handler_calls.py`.
NEVER_RUNS = "so its body would never run; remove the `yield`, or loop over it in a handler"


class PermanentError(Exception):
    """Raise this in a handler if a retry wouldn't help. The job becomes a dead letter immediately."""


class RetryAfter(Exception):  # noqa: N818 - it's a request, named after the HTTP header
    """Raise this in a handler to retry after exactly `millis`, for example after an HTTP 429 response.

    The delay replaces the backoff. The attempt counts as a failure, and the job's deadline still applies. A
    float is rounded up, and a negative delay becomes 0.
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
    """A handler's argument. It has the job's lease, and tells the handler when to stop."""

    def __init__(self, held: "HeldLease", heart: "Heartbeat") -> None:
        self._held = held
        self._heart = heart  # renews the worker's leases, and so knows when one is lost
        self._is_stopped = threading.Event()

    @property
    def lease(self) -> Lease:
        """The job's `Lease`, with its payload and checkpoint, as the queue last confirmed it."""
        return self._held.lease

    def json(self) -> Any:
        """Return the payload, parsed as JSON.

        Raises:
            PermanentError: the payload isn't valid JSON, so a retry wouldn't help.
        """
        try:
            return json.loads(self.lease.payload, parse_constant=_reject_json_constant)
        except (ValueError, RecursionError) as error:
            raise PermanentError(f"the payload isn't JSON: {error}") from error

    @property
    def cancelled(self) -> bool:
        """Whether the handler should stop.

        It's true if the lease may be lost, or if the handler's timeout or the worker's grace period has ended.
        """
        return self._is_stopped.is_set() or self._heart.is_lost(self._held)

    def checkpoint(self, text: str) -> bool:
        """Save a string that later attempts can read from `lease.checkpoint`. Return False if saving fails."""
        return self._heart.keep(self._held, text)

    def wait(self, millis: int) -> bool:
        """Wait for `millis` and return False, or return True as soon as `cancelled` is true."""
        while millis > 0 and not self.cancelled:
            self._is_stopped.wait(min(_CHECK_EVERY_MILLIS, millis) / 1000)
            millis -= _CHECK_EVERY_MILLIS
        return self.cancelled

    def stop(self) -> None:
        """Set `cancelled`. The worker calls this when its grace period or the handler's timeout is over."""
        self._is_stopped.set()


def _reject_json_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not a JSON number")


# -- marking handlers --------------------------------------------------------------------------------------

Handler = Callable[[Context], object]

H = TypeVar("H", bound=Handler)

Marks = list[tuple[str, Handler]]

# The list that `recording_marks` is filling; None outside its block.
_recorded: ContextVar[Marks | None] = ContextVar("marks", default=None)


def handler(*types: str) -> Callable[[H], H]:
    """Mark a callable as the handler for these job types, so that `jobkit worker --handlers` finds it.

    >>> @handler("greet")
    ... def greet(context: Context) -> str:
    ...     return f"Hello, {context.lease.payload}!"
    """
    names = [check_name("type", type_) for type_ in types]

    def mark(function: H) -> H:
        known = marked_types(function)
        # A bound method has the attributes of its function, which all instances share.
        # So it's marked through a wrapper, and so is a callable that can't have attributes.
        if isinstance(function, MethodType) or not isinstance(getattr(function, "__dict__", None), dict):
            function = cast("H", partial(function))
        vars(function)[_MARK_ATTRIBUTE] = [*known, *names]
        if (marks := _recorded.get()) is not None:
            marks.extend((name, function) for name in names)
        return function

    return mark


@contextmanager
def recording_marks() -> Iterator[Marks]:
    """Yield a list that collects each (type, callable) that `@handler` marks during the block."""
    marks: Marks = []
    reset_token = _recorded.set(marks)
    try:
        yield marks
    finally:
        _recorded.reset(reset_token)


def marked_types(value: object) -> list[str]:
    """Return the job types that `@handler` has marked a value with.

    It bypasses `__getattr__`, which would make a lazy proxy load its target.
    """
    with suppress(Exception):  # most values have no `__dict__`
        marked = value.__func__ if type(value) is MethodType else value
        names = object.__getattribute__(marked, "__dict__").get(_MARK_ATTRIBUTE)
        if callable(value) and type(names) is list:
            return names
    return []
