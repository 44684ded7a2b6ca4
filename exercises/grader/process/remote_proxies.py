"""The answer's side of `remote_objects`: proxies that pass each call on to the grader's process.

In a learner's test, `queue, clock = make_queue()` returns two proxies. `queue.submit("mail")` then sends a
request to the grader, and waits for the response. So the test sees the names of methods and nothing behind
them. `remote_objects.py` describes the requests and responses.
"""

import builtins
from _thread import allocate_lock
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any

import jobqueue
from exercises.grader.wire import Record, pack, unpack

Ask = Callable[[dict[str, Any]], dict[str, Any]]  # sends a request to the grader, and returns the response
RemoteCall = Callable[
    [str, tuple[Any, ...], dict[str, Any]], Any
]  # takes a method's name, args and keyword args


class Proxy:
    """A stand-in for an object that is in the grader's process."""

    __slots__ = ("_call", "_names")

    def __init__(self, call: RemoteCall, names: list[str]) -> None:
        self._call = call
        self._names = names

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if name not in self._names:
            raise AttributeError(f"there is no {name}; the methods are {', '.join(self._names)}")
        return lambda *args, **options: self._call(name, args, options)

    def __dir__(self) -> list[str]:
        return list(self._names)


class RemoteProxies:
    """Creates proxies for objects in the grader's process, and forwards their method calls to the grader."""

    def __init__(self, ask: Ask) -> None:
        self._ask = ask
        self._lock = allocate_lock()  # keeps responses in order if an answer calls from several threads

    def build_remote_factory(self, name: str) -> Callable[..., tuple[Proxy, ...]]:
        """Return a function that creates objects in the grader's process and returns their proxies."""

        def create_proxies(*args: Any, **options: Any) -> tuple[Proxy, ...]:
            proxies: tuple[Proxy, ...] = self._call(None, name, args, options)
            return proxies

        return create_proxies

    def _call(self, number: int | None, name: str, args: tuple[Any, ...], options: dict[str, Any]) -> Any:
        """Call a method of the remote object with this number, or call the factory if `number` is None."""
        with self._lock:
            response = self._ask({"kind": "asks", "name": name, "value": pack([number, args, options])})
        if "error" in response:
            raise _rebuild_error(response["error"], response["message"])
        if "remote" in response:
            return tuple(
                Proxy(partial(self._call, new_number), methods) for new_number, methods in response["remote"]
            )
        return _records_to_namespaces(unpack(response["value"]))


def _rebuild_error(name: str, message: str) -> BaseException:
    """Create a jobqueue or built-in exception from its class name and message."""
    error_class = getattr(jobqueue, name, getattr(builtins, name, RuntimeError))
    error: BaseException = error_class(message)
    return error


def _records_to_namespaces(value: Any) -> Any:
    """Convert each `Record` in a value to a `SimpleNamespace`, which compares equal by its fields."""
    if isinstance(value, Record):
        return SimpleNamespace(**{name: _records_to_namespaces(field) for name, field in value.fields.items()})
    if isinstance(value, list):
        return [_records_to_namespaces(item) for item in value]
    return value
