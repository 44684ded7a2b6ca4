"""Checks that several exercises share. Each exercise binds them to its own driver.

A module creates one `SharedChecks`, and decorates its functions with that object's `check`; see
queues/whole_queue_races.py. An exercise's checks file then calls `bound_to` with the second argument.
"""

from collections.abc import Callable, Container
from functools import partial
from typing import Any

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check, check

Shared = Callable[[Case, Any], None]


class SharedChecks:
    """A list of checks whose functions take a second argument, which each exercise supplies."""

    def __init__(self) -> None:
        self._declared: list[tuple[Shared, tuple[str, ...], dict[str, Any]]] = []

    def check(self, *, needs: tuple[str, ...], **details: Any) -> Callable[[Shared], Shared]:
        """Add a function to the list; the arguments are those of the plain `check`."""

        def add(function: Shared) -> Shared:
            self._declared.append((function, needs, details))
            return function

        return add

    def bound_to(self, argument: Any, without: Container[str] = ()) -> tuple[Check, ...]:
        """Return the checks for one exercise, except for those named in `without`."""
        checks = []
        for function, needs, details in self._declared:
            if function.__name__ in without:
                continue
            # `check` takes a check's name and description from its function.
            run: Any = partial(_run, function, argument)
            run.__name__ = function.__name__
            run.__doc__ = function.__doc__
            remaining_needs = tuple(name for name in needs if name not in without)
            checks.append(check(needs=remaining_needs, **details)(run))
        return tuple(checks)


def _run(function: Shared, argument: Any, case: Case) -> None:
    function(case, argument)
