"""Defines `Check` and the `@check` decorator, which describe one requirement of an exercise and its test.

An exercise's checks.py uses it like this. The function calls the learner's code through the `Case`, and passes
by returning:

    @check(promise="Ids count up from J1.", task=1, points=2)
    def first_id(case: Case) -> None:
        queue = case.make("Queue")
        case.same("job id", "J1", case.call("submit", queue, "submit", "mail"))
"""

import inspect
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

from exercises.grader.judging.case import Case

MAX_PROMISE_CHARS = 200  # the exercise page cuts a longer headline

Story = Callable[[Case], None]
"""The function of a check."""


@dataclass(frozen=True, slots=True)
class Check:
    """One requirement (`promise`) of an exercise, with its points and the function (`run`) that tests it.

    `needs` names the checks that must pass first; otherwise this check is skipped, not failed.
    `about` describes the check's scenario; it is the first line of the function's docstring.
    `hidden` is empty, unless the check's inputs are random for each run and never shown. Then it's a name for
    that family of inputs, which a report shows in their place.
    `is_random` means that the check tests the rules of earlier tasks too, with many seeded calls.
    """

    name: str
    promise: str
    task: int
    points: int
    needs: tuple[str, ...]
    about: str
    run: Story
    hidden: str = ""
    is_random: bool = False

    def describe(self, case: Case) -> str:
        """Return a sentence that says what the check tested in this run.

        That is normally the scenario in `self.about`. If the check's calls were cut short, it's the requirement
        in `self.promise`, because the scenario can mention jobs and steps that are gone.
        """
        return self.promise if case.is_cut else self.about


def check(
    *, promise: str, task: int, points: int, needs: tuple[Check | str, ...] = ()
) -> Callable[[Story], Check]:
    """Return a decorator that turns a function taking a `Case` into a `Check`.

    Args:
        promise: The requirement, in a sentence or two. The learner reads it first when the check fails.
        task: The number of the task that the check belongs to.
        points: The points for passing.
        needs: Checks that must pass first; by name if they are in another file.

    Raises:
        ValueError: The promise is empty or longer than `MAX_PROMISE_CHARS`, or `points` is less than 1.
    """
    if not promise or len(promise) > MAX_PROMISE_CHARS:
        raise ValueError(
            f"a promise must have 1 to {MAX_PROMISE_CHARS} characters, not {len(promise)}: {promise!r}"
        )
    if points < 1:
        raise ValueError(f"a check must be worth at least one point, not {points}")

    def build_check(function: Story) -> Check:
        about = (inspect.getdoc(function) or "").partition("\n")[0]
        return Check(
            name=function.__name__,
            promise=promise,
            task=task,
            points=points,
            needs=tuple(map(_get_check_name, needs)),
            about=about,
            run=function,
        )

    return build_check


def extend_check(checks: Iterable[Check], name: str, more: Story) -> tuple[Check, ...]:
    """Return the checks, with the named check extended to call `more` after its own function.

    That check's points stay the same.
    """
    by_name = {check.name: check for check in checks}
    first = by_name[name].run

    def run_both(case: Case) -> None:
        first(case)
        more(case)

    by_name[name] = replace(by_name[name], run=run_both)
    return tuple(by_name.values())


def _get_check_name(need: Check | str) -> str:
    return need if isinstance(need, str) else need.name
