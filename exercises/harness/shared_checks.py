"""Checks that several exercises share, each with its own driver.

A module creates one `SharedChecks`, and decorates its functions with that object's `check`; see
queues/whole_queue_races.py. An exercise's checks file then calls `bound_to` with the second argument.
"""

from collections.abc import Callable, Container
from functools import wraps
from typing import Any, NamedTuple

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check, check

Shared = Callable[[Case, Any], None]  # a check's function, with the second argument


class _DeclaredCheck(NamedTuple):
    function: Shared
    needs: tuple[str, ...]
    details: dict[str, Any]  # the other arguments of `check`


class SharedChecks:
    """A list of checks whose functions take a second argument, which each exercise supplies."""

    def __init__(self) -> None:
        self._declared: list[_DeclaredCheck] = []

    def check(self, *, needs: tuple[str, ...], **details: Any) -> Callable[[Shared], Shared]:
        """Return a decorator that registers a function as a shared check.

        The arguments are those of the grader's `check`.
        """

        def register_check(function: Shared) -> Shared:
            self._declared.append(_DeclaredCheck(function, needs, details))
            return function

        return register_check

    def bound_to(self, argument: object, without: Container[str] = ()) -> tuple[Check, ...]:
        """Return the checks with `argument` as their second argument, except those in `without`."""
        checks = []
        for declared in self._declared:
            if declared.function.__name__ not in without:
                needs = tuple(name for name in declared.needs if name not in without)
                as_check = check(needs=needs, **declared.details)
                checks.append(as_check(_bind_second_argument(declared.function, argument)))
        return tuple(checks)


def _bind_second_argument(function: Shared, argument: object) -> Callable[[Case], None]:
    @wraps(function)  # `check` takes a check's name and description from its function
    def run(case: Case) -> None:
        function(case, argument)

    return run
