"""The answer's side of `remote_objects`: proxies that pass each call on to the grader's process.

Runs in the answer's process, which sees names of methods and nothing behind them.

That module describes the requests and responses.
"""

import builtins
from _thread import allocate_lock
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import jobqueue
from exercises.grader.wire import Record, pack, unpack

Ask = Callable[[dict[str, Any]], dict[str, Any]]


class Proxy:
    """Stands for an object that is in the grader's process."""

    __slots__ = ("_call", "_names")

    def __init__(self, call: Callable[[str, Any, Any], Any], names: list[str]) -> None:
        self._call = call
        self._names = names

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if name not in self._names:
            raise AttributeError(f"there is no {name}; there is {', '.join(self._names)}")
        call = self._call
        return lambda *args, **options: call(name, args, options)

    def __dir__(self) -> list[str]:
        return list(self._names)


class RemoteProxies:
    """Creates proxies for objects in the grader's process, and forwards their method calls to the grader."""

    def __init__(self, ask: Ask) -> None:
        self._ask = ask
        self._lock = allocate_lock()  # an answer may call from several threads; replies must not change places

    def maker(self, name: str) -> Callable[..., tuple[Proxy, ...]]:
        """Return a function that makes remote objects and returns their proxies."""

        def make(*args: Any, **options: Any) -> tuple[Proxy, ...]:
            answer: tuple[Proxy, ...] = self._call(None, name, args, options)
            return answer

        return make

    def _call(self, number: int | None, name: str, args: Any, options: Any) -> Any:
        """Call a method of the remote object with this number; for None, call the factory."""
        with self._lock:
            answer = self._ask({"kind": "asks", "name": name, "value": pack([number, args, options])})
        if "error" in answer:
            raise _error(answer["error"], answer["message"])
        if "remote" in answer:
            return tuple(self._proxy(made, methods) for made, methods in answer["remote"])
        return _plain(unpack(answer["value"]))

    def _proxy(self, number: int, names: list[str]) -> Proxy:
        return Proxy(lambda name, args, options: self._call(number, name, args, options), names)


def _error(name: str, message: str) -> BaseException:
    """Rebuild an error of the kit or of Python from its name."""
    kind = getattr(jobqueue, name, getattr(builtins, name, RuntimeError))
    error: BaseException = kind(message)
    return error


def _plain(value: Any) -> Any:
    """Convert each `Record` in a value to a `SimpleNamespace`, which compares equal by its fields."""
    if isinstance(value, Record):
        return SimpleNamespace(**{name: _plain(field) for name, field in value.fields.items()})
    if isinstance(value, list):
        return [_plain(item) for item in value]
    return value
