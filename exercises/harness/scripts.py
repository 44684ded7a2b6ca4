"""Reads the checks that are written as scripts in an exercise.toml, and runs them step by step on a driver.

    [2.leased_once]
    needs = ["happy_path"]
    promise = "A leased job is handed to nobody else while its lease runs."
    about = "While A works, B gets nothing, also in the last millisecond."
    story = '''
    submit -> J1; poll A 10_000 -> J1; poll B 10_000 -> None
    9_999: poll B 10_000 -> None
    '''

A table is named after the task's number and the check. A step is a method of the driver, its arguments, and the
expected result after `->`; `9_999:` first advances the clock to that millisecond. `script_syntax.py`
has the details. A check without a `story` is the function of the same name in checks.py.
"""

import inspect
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, NoReturn

from exercises.grader import BadExerciseError
from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.catalogue import SETTINGS, read_check_tables
from exercises.grader.judging.check import Check, Story, check
from exercises.harness.random_scripts import shortest
from exercises.harness.script_syntax import Step, steps_of, type_hints_in

__all__ = ["Step", "checks", "steps_of", "take"]

READ_ONLY_STEPS = {"view", "history", "dead", "notes", "differ", "forged", "waiting", "balance"}
"""The steps that only read the answer's object."""

Make = Callable[..., Any]
"""A function that creates a driver. `checks` passes it the `Case` first; `take` has that bound."""


class Numbered(NamedTuple):
    """A step with its position in the whole script."""

    position: int
    step: Step


def checks(folder: Path, make: Make, *code: Story, all_can_go: bool = False) -> tuple[Check, ...]:
    """Return the checks of an exercise.toml, in the order in which they are listed.

    Args:
        folder: The exercise's folder.
        make: Creates the driver for a script. A `begin` step passes it arguments, and starts a new driver.
        *code: The checks that are written as functions instead of scripts.
        all_can_go: Whether the driver computes the expected results itself, so that any step can be dropped to
            shrink a failing script. Otherwise only steps that change nothing can be dropped.
    """
    type_hints = type_hints_in(folder / "starter.py")
    functions = {function.__name__: function for function in code}
    found = []
    for task, tables in read_check_tables(folder).items():
        for name, table in tables.items():
            where = f"{folder.name}: {SETTINGS}: [{task}.{name}]"
            if "story" in table:
                steps = list(steps_of(table["story"], type_hints))
                if any(step.method == "begin" and "gives" in step.named for step in steps):
                    raise BadExerciseError(f"{where}: `begin` only creates an object, so it can't have a `->`")
                run = _build_script_runner(make, steps, all_can_go=all_can_go)
            elif name in functions:
                run = functions[name]
            else:
                raise BadExerciseError(
                    f"{where} has no `story`, and checks.py doesn't pass a function called {name} to `checks`"
                )
            found.append(_build_check(name, task, table, run))
    return tuple(found)


def _build_script_runner(make: Make, steps: list[Step], *, all_can_go: bool) -> Story:
    """Return a check function that runs the steps, and shrinks the script if it fails."""

    def run(case: Case) -> None:
        try:
            take(partial(make, case), steps)
        except Broken as broken:
            _retell(case, make, steps, broken, all_can_go=all_can_go)

    return run


def _build_check(name: str, task: int, table: dict[str, Any], run: Story) -> Check:
    """Build a `Check` from its table in exercise.toml and the function that runs it."""
    as_check = check(
        task=task,
        promise=table["promise"],
        points=table.get("points", 1),
        needs=tuple(table.get("needs", ())),
    )
    first_line_of_about = inspect.cleandoc(table["about"]).partition("\n")[0]
    return replace(as_check(run), name=name, about=first_line_of_about)


def _retell(case: Case, make: Make, steps: list[Step], broken: Broken, *, all_can_go: bool) -> NoReturn:
    """Shrink a failing script to the shortest that fails in the same way, and fail the check with it.

    Each step is paired with its position, so that the kept steps and the required ones can be merged in order.
    `checks` explains `make` and `all_can_go`.
    """
    droppable: list[Numbered] = []
    required: list[Numbered] = []
    for position, step in enumerate(steps):
        if all_can_go or _is_read_only_step(step):
            droppable.append(Numbered(position, step))
        else:
            required.append(Numbered(position, step))

    def run_kept_steps(case: Case, kept: Iterable[Numbered]) -> None:
        in_order = sorted([*required, *kept], key=lambda numbered: numbered.position)
        with suppress(KeyError):  # a step names a job or a worker that only a dropped step introduced
            take(partial(make, case), [numbered.step for numbered in in_order])

    remaining, failure, _ = shortest(case, droppable, run_kept_steps, broken, same=True)
    case.is_cut = all_can_go and len(remaining) < len(droppable) and not case.hidden
    raise failure


def _is_read_only_step(step: Step) -> bool:
    """Return whether a step only reads, expects None, or expects to be rejected."""
    gives = step.named.get("gives", "")
    results = gives if isinstance(gives, tuple) else (gives,)
    return step.method in READ_ONLY_STEPS or gives is None or "refused" in results


def take(make: Make, steps: Iterable[Step]) -> Any:
    """Run a script's steps in order on a driver from `make`, and return the driver."""
    driver = None
    for step in steps:
        if step.method == "begin":
            driver = make(*step.args, **step.named)
        else:
            driver = driver or make()
            getattr(driver, step.method)(*step.args, **step.named)
    return driver
