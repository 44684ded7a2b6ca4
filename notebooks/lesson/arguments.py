"""Explains which argument was wrong when a `lesson` helper fails.

The helper's type hints define the valid arguments. They're read only after the helper has failed, so a call
that works with another type, such as a list of events in place of a log, is never rejected.
"""

import inspect
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import wraps
from importlib import import_module
from types import NoneType, UnionType
from typing import Any, get_args, get_origin

from jobqueue import JobQueue, JobView, Lease, ManualClock
from lesson.cell_errors import LessonError

_NOUNS: dict[object, str] = {
    NoneType: "None",
    int: "a number",
    float: "a number",
    str: "a string",
    type: "a class",
    Callable: "a function",
    Mapping: "a dict",
    Sequence: "a list",
    Collection: "a list",
    Iterable: "a list",
    JobQueue: "a queue",
}


def explain_wrong_arguments(helper: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a helper so that a failure caused by a wrong argument raises a `TypeError` that explains it."""

    @wraps(helper)
    def call_helper(*args: object, **kwargs: object) -> object:
        try:
            return helper(*args, **kwargs)
        except Exception as error:
            mistake = None if isinstance(error, LessonError) else _describe_wrong_argument(helper, args, kwargs)
            if mistake is None:
                raise
            raise TypeError(f"lesson.{helper.__name__}: {mistake}") from error

    return call_helper


def _describe_wrong_argument(
    helper: Callable[..., Any], args: Sequence[object], kwargs: Mapping[str, object]
) -> str | None:
    """Return a sentence about the first wrong argument, or None if all arguments match the type hints."""
    signature = inspect.signature(helper)
    try:
        arguments = signature.bind(*args, **kwargs).arguments
    except TypeError as error:
        return f"{error}. It takes {', '.join(signature.parameters) or 'no arguments'}"

    for name, given in arguments.items():
        parameter = signature.parameters[name]
        allowed_types = _list_allowed_classes(parameter.annotation)
        values = [given]
        if parameter.kind is parameter.VAR_POSITIONAL:
            values = given
        elif parameter.kind is parameter.VAR_KEYWORD:
            values = given.values()

        for value in values:
            if not isinstance(value, allowed_types):
                wanted = " or ".join(
                    dict.fromkeys(_format_type_name(kind) for kind in allowed_types if kind is not NoneType)
                )
                found = _format_type_name(Callable if inspect.isroutine(value) else type(value))
                return (
                    f"`{name}` must be {wanted}, but it's {found}{_suggest_argument_fix(value, allowed_types)}"
                )
    return None


def _list_allowed_classes(hint: Any) -> tuple[type, ...]:
    """Return the classes that a type hint allows."""
    if isinstance(hint, str):  # a class of the crash test, which the lessons import only when they need it
        return (getattr(import_module("jobqueue.testing"), hint, object),)
    if hint is Any:
        return (object,)
    choices = get_args(hint) if isinstance(hint, UnionType) else (hint,)
    kinds = tuple(get_origin(choice) or choice for choice in choices)
    return (*kinds, int, float) if int in kinds or float in kinds else kinds


def _format_type_name(kind: Any) -> str:
    """Return a type's everyday name with its article, such as "a number" for `int`."""
    article = "an" if kind.__name__[0] in "AEIOUaeiou" else "a"
    return _NOUNS.get(kind, f"{article} {kind.__name__}")


def _suggest_argument_fix(value: object, allowed_types: Collection[object]) -> str:
    """Return a hint to append to the error message if `value` is a common mistake, or else ""."""
    if Callable in allowed_types or type in allowed_types:
        return ". Pass only its name, without quotes or parentheses"
    if JobQueue in allowed_types and hasattr(value, "poll") and not isinstance(value, type):
        return " of your own, which lacks the kit's event log. To see what it does, call lesson.board(queue)"
    if callable(value):
        return ". To call it, add parentheses"
    if isinstance(value, ManualClock) and int in allowed_types:
        return ". Pass clock.now() instead"
    if isinstance(value, Lease | JobView) and str in allowed_types:
        return '. A job\'s id looks like "J1"'
    return ""
