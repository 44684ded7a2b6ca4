"""Finds the handler of each job type, and notices a handler that would never run.

`jobkit worker --handlers shop` imports that module, and passes its names to `handlers_in`. A module can name
handlers in two ways, and both end in `by_type`, which `Worker` also uses for its argument:

    handlers = {"mail": send_mail}

    @handler("fax")
    def send_fax(context): ...

Most of the care here is for decorators. One that uses `functools.wraps` copies the types of `@handler` to its
wrapper. One that doesn't hides the handler from the module, which `missed_marks` reports.
"""

import inspect
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from jobqueue.arguments import check_name
from jobqueue.handlers import NEVER_RUNS, Handler, Marks, marked_types

Handlers = Mapping[str, Handler] | Iterable[Handler | tuple[str, Handler]]


def handlers_in(names: Mapping[str, Any]) -> dict[str, Handler]:
    """Return a module's handlers by job type, from its `handlers` mapping and its `@handler` callables.

    Args:
        names: what the module defines, as `vars(module)` has it.

    Raises:
        ValueError: a type has two different handlers.

    >>> from jobqueue import handler
    >>> list(handlers_in({"greet": handler("hello")(lambda context: None)}))
    ['hello']
    """
    return by_type(_list_module_handlers(names))


def listed_in(names: Mapping[str, Any]) -> list[tuple[str, Handler]] | None:
    """Return the (job type, handler) pairs in a module's `handlers` variable.

    Return None if that variable is invalid. It should be a mapping or a list of pairs.
    """
    listed = names.get("handlers", {})
    with suppress(TypeError, ValueError):
        if isinstance(listed, Mapping):
            return list(listed.items())
        if isinstance(listed, list | tuple):
            return [(type_, function) for type_, function in listed]
    if listed is None or inspect.ismodule(listed):  # `from logging import handlers` isn't a mistake
        return []
    return None


def _list_module_handlers(names: Mapping[str, Any]) -> list[tuple[str, Handler]]:
    """Return the (job type, handler) pairs that a module's namespace defines.

    Those in its `handlers` variable come first, and then its `@handler` callables.
    """
    marked = [value for value in names.values() if marked_types(value)]
    pairs = listed_in(names) or []
    for value in marked:
        # `functools.wraps` copies marks. If the module also names the original, and the wrapper has types of
        # its own, the wrapper handles only those.
        copied = []
        for inner in _list_wrapper_chain(value)[1:]:
            if inner in marked:
                copied += marked_types(inner)
        own = [type_ for type_ in marked_types(value) if type_ not in copied]
        pairs += [(type_, value) for type_ in own or marked_types(value)]
    return pairs


def by_type(handlers: Handlers) -> dict[str, Handler]:
    """Return a dict from type to handler, given a mapping, pairs, or `@handler` callables.

    Raise `ValueError` if a type has two different handlers.
    """
    found: dict[str, Handler] = {}
    for type_, function in _iter_type_handler_pairs(handlers):
        check_name("a type", type_)
        if not callable(function):
            raise TypeError(f"handlers[{type_!a}] is not callable")
        body = _get_underlying_function(function)
        if inspect.isgeneratorfunction(body) or inspect.isasyncgenfunction(body):
            raise TypeError(f"{_format_function_name(function)} is a generator function, {NEVER_RUNS}")
        earlier = found.setdefault(type_, function)
        # A bound method is a new object each time, and a proxy can claim to equal the function that it wraps.
        if earlier != function or type(earlier) is not type(function):
            raise ValueError(_describe_handler_conflict(type_, earlier, function))
    return found


def _iter_type_handler_pairs(handlers: Handlers) -> Iterator[tuple[str, Handler]]:
    """Yield a (job type, handler) pair for each type of each handler."""
    for item in handlers.items() if isinstance(handlers, Mapping) else handlers:
        if not callable(item):
            yield item
            continue
        types = marked_types(item)
        if not types:
            raise TypeError(f"handlers: {_format_function_name(item)} has no job type; mark it with @handler")
        for type_ in types:
            yield type_, item


def _describe_handler_conflict(type_: str, first: Handler, second: Handler) -> str:
    """Return the error message for a type with two handlers."""
    if first in _list_wrapper_chain(second) or second in _list_wrapper_chain(first):
        return (
            f"type {type_!a} has two handlers, {_format_function_name(first)} and a wrapper of it. If the "
            "wrapper should run, apply it as a decorator below @handler"
        )
    return (
        f"type {type_!a} has two handlers, {_format_function_name(first)} and {_format_function_name(second)}; "
        "remove one of them, or change its type"
    )


def _get_underlying_function(function: Handler) -> object:
    """Return the function that runs when a handler is called.

    This unwraps any `partial`, and takes the `__call__` method of a callable object.
    """
    while isinstance(function, partial):
        function = function.func
    return function if inspect.isroutine(function) else type(function).__call__


def _format_function_name(function: object) -> str:
    name = getattr(function, "__qualname__", None)
    return repr(function) if name is None else f"{function.__module__}.{name}"


def missed_marks(marks: Marks, names: Mapping[str, Any]) -> list[str]:
    """Return a warning for each `@handler` callable that won't run because no module name refers to it.

    Raise `ValueError` for one of the module's top-level functions. Any other, such as a method, can be
    meant for a different worker.
    """
    named = _list_module_handlers(names)
    warnings = []
    for type_, function in marks:
        reached = []  # the module's handlers for this type, and the functions that they wrap
        for other_type, named_function in named:
            if other_type == type_:
                reached += _list_wrapper_chain(named_function)
        # If no other callable is marked for this type, assume that the module's handler wraps this one.
        has_rivals = any(other_type == type_ and other is not function for other_type, other in marks)
        if reached and (function in reached or not has_rivals):
            continue
        name = _format_function_name(function)
        problem = f"{name} is marked for type {type_!a}, but won't run: no name in the module refers to it"
        if name.rpartition(".")[0] == names.get("__name__"):
            raise ValueError(
                f"{problem}. If it's a leftover, remove it. Otherwise, give it a name of its own or add it to "
                "the mapping `handlers`, and put @handler above other decorators"
            )
        warnings.append(
            f"{problem}. If it's in another module, import it by name. Otherwise, add it to the mapping "
            "`handlers`."
        )
    return warnings


def _list_wrapper_chain(function: Handler) -> list[Handler]:
    """Return a callable, followed by the callables that it wraps with `functools.wraps`, outermost first."""
    layers = [function]
    while (inner := inspect.getattr_static(layers[-1], "__wrapped__", None)) and inner not in layers:
        layers.append(inner)
    return layers
