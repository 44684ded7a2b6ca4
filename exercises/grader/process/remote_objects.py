"""Lets an answer call selected methods of objects that live in the grader's process.

This is the grader's side; `remote_proxies` is the answer's. Only plain values and the names of errors cross the
pipe, so an answer cannot look inside a queue that it tests.

An exercise in which the learner writes tests uses it: the answer gets a factory, and calls the objects it
makes. A request's `value` is [the object's number, args, keyword args], with None as the factory's number:

    request   {"name": "make_queue", "value": [None, [], {}]}
    response  {"remote": [[0, ["submit", "poll"]], [1, ["advance", "now"]]]}   each new object and its methods
    request   {"name": "submit", "value": [0, ["mail"], {}]}
    response  {"value": "J1"}, or {"error": "ValueError", "message": "..."}
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from exercises.grader.process.answer_process import Stopped
from exercises.grader.wire import Opaque, pack, unpack

MAX_CALLS = 20_000
MAX_MESSAGE_CHARS = 500


@dataclass(frozen=True, slots=True)
class RemoteCallRecord:
    """The record of one call from the learner's code to an object in the grader's process.

    It has the call's `value`, or its `error` if the call raised.
    """

    at: int  # the time of the call on the queue's clock, in milliseconds
    method: str
    args: tuple[Any, ...]
    value: Any = None
    error: str = ""


class _ExposedObject(NamedTuple):
    target: object
    methods: tuple[str, ...]  # those that the answer can call


class _Exchange(NamedTuple):
    request: dict[str, Any]
    response: dict[str, Any]


class RemoteObjects:
    """Serves an answer's calls to a factory in the grader's process and to its objects, and records them."""

    def __init__(self, make: Callable[..., tuple[Any, ...]], methods: Mapping[int, tuple[str, ...]]) -> None:
        """Expose a factory to the answer.

        Args:
            make: The factory. It returns a tuple of objects, the last of which is their clock.
            methods: For each index in that tuple, the names of the methods that the answer can call.
        """
        self._make = make
        self._methods = methods
        self._objects: list[_ExposedObject] = []  # by number
        self._clock: Any = None  # of the objects that were made last; it dates each call
        self.asked: list[RemoteCallRecord] = []
        self._exchanges: list[_Exchange] = []  # for `replay_until_difference`

    def replay_until_difference(
        self, make: Callable[..., tuple[Any, ...]]
    ) -> tuple[RemoteCallRecord, ...] | None:
        """Replay the recorded calls on another factory's objects, and compare the results.

        Return the calls up to the first different result, or None if all results are the same. With None, the
        answer can't tell the two factories apart, so it needn't be run again.
        """
        other = RemoteObjects(make, self._methods)
        for exchange in self._exchanges:
            if other.serve(exchange.request) != exchange.response:
                return tuple(other.asked)
        return None

    def serve(self, request: dict[str, Any]) -> dict[str, Any]:
        """Execute one call that the answer requests, record it, and return the response to send back.

        Raises:
            Stopped: The answer has made more than `MAX_CALLS` calls.
        """
        if len(self._exchanges) >= MAX_CALLS:
            raise Stopped(f"Your code made more than {MAX_CALLS:,} calls and was stopped.")
        response = self._build_response(request)
        self._exchanges.append(_Exchange(request, response))
        return response

    def _build_response(self, request: dict[str, Any]) -> dict[str, Any]:
        try:
            number, args, options = unpack(request["value"])
            _require_plain_values([*args, *options.values()])
            if number is None:
                return {"do": "answer", "remote": self._make_objects(args, options)}
            return {"do": "answer", "value": self._call(number, request["name"], args, options)}
        except Exception as error:  # whatever a call raises is for the answer to catch
            message = str(error)[:MAX_MESSAGE_CHARS]
            return {"do": "answer", "error": type(error).__name__, "message": message}

    def _make_objects(self, args: list[Any], options: dict[str, Any]) -> list[tuple[int, tuple[str, ...]]]:
        """Call the factory, and return the number and the callable methods of each new object."""
        made = self._make(*args, **options)
        self._clock = made[-1]
        numbered = []
        for index, target in enumerate(made):
            methods = self._methods[index]
            numbered.append((len(self._objects), methods))
            self._objects.append(_ExposedObject(target, methods))
        return numbered

    def _call(self, number: int, name: str, args: list[Any], options: dict[str, Any]) -> Any:
        target, methods = self._objects[number]
        if name not in methods:
            raise AttributeError(f"there is no {name}; the methods are {', '.join(methods)}")
        at = self._clock.now()
        all_args = (*args, *options.values())
        try:
            value = pack(getattr(target, name)(*args, **options))
        except Exception as error:
            self.asked.append(RemoteCallRecord(at, name, all_args, error=type(error).__name__))
            raise
        self.asked.append(RemoteCallRecord(at, name, all_args, unpack(value)))
        return value


def _require_plain_values(values: list[object]) -> None:
    for value in values:
        if isinstance(value, Opaque):
            raise TypeError(f"only plain values can be passed, not {value}")
