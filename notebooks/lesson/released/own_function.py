"""Compares a function that a learner wrote in a cell with a real queue's behavior, for `lesson.own`."""

from collections.abc import Callable, Mapping
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from lesson.display import Shown, build_message_card
from lesson.puzzles import guard


@dataclass(frozen=True, slots=True)
class _Stopped:
    """Takes the place of a result if the learner's function didn't return."""

    stop: guard.Stop


def own(answer: Callable[..., Any], key: Callable[..., Any], cases: Mapping[str, tuple[Any, ...]]) -> Shown:
    """Compare a learner's function with the queue, case by case, and show the first one that differs.

    Args:
        answer: the learner's function. If it returns None for every case, it counts as not written yet.
        key: gets the correct result from a queue, and never returns None.
        cases: the arguments for both functions, by a short description of the case.
    """
    results = {name: _call_learner_function(answer, arguments) for name, arguments in cases.items()}
    if all(result is None for result in results.values()):
        return build_message_card(
            ["Not written yet. Fill in your function above, run its cell, and then run this one again."]
        )

    for number, (name, arguments) in enumerate(cases.items(), start=1):
        result = results[name]
        expected = key(*deepcopy(arguments))
        if type(result) is not type(expected) or result != expected:  # by `==` alone, 1 would pass for True
            call = f"{answer.__name__}({', '.join(map(repr, arguments))})"
            lines = [
                f"✗ Not yet. Case “{name}”:",
                f"Yours: {call} {_describe_result(result)}.",
                f"The real queue gives: {expected!r}.",
                f"That's case {number} of {len(cases)}.",
            ]
            return build_message_card(lines, right=False)
    return build_message_card([f"✓ All {len(cases)} cases match the queue. Well done."], right=True)


def _call_learner_function(answer: Callable[..., Any], arguments: tuple[Any, ...]) -> object:
    """Call the learner's function on a copy of the arguments, since it may change them."""
    try:
        return guard.call_learner_code(answer, *deepcopy(arguments))
    except guard.Stop as stop:
        return _Stopped(stop)


def _describe_result(result: object) -> str:
    if not isinstance(result, _Stopped):
        return f"returns {result!r}"
    if error := result.stop.__cause__:
        return f"stops with {type(error).__name__}: {error}"
    return f"doesn't return. {str(result.stop).rstrip('.')}"
