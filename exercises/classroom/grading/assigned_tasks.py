"""Parses `--tasks` and narrows an exercise to those tasks, for `jobkit grade` and the autograder."""

import re
from collections.abc import Collection, Sequence
from dataclasses import replace

from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import Exercise

NUMBER_OR_RANGE = re.compile(r" *([0-9]{1,3}) *(?:[-\u2013] *([0-9]{1,3}) *)?")


def parse_task_numbers(text: str) -> tuple[int, ...]:
    """Return the numbers in the value of --tasks, in order.

    >>> parse_task_numbers("2"), parse_task_numbers("1-3"), parse_task_numbers("5,1-2")
    ((2,), (1, 2, 3), (1, 2, 5))

    Raises:
        ExerciseError: It isn't a number, a range, or a list of those.
    """
    numbers: set[int] = set()
    for part in text.split(","):
        match = NUMBER_OR_RANGE.fullmatch(part)
        in_part = range(int(match[1]), int(match[2] or match[1]) + 1) if match else ()
        if not in_part:
            raise ExerciseError(f"--tasks takes a number, a range or a list, like 2, 1-3 or 1,3, not {text!r}.")
        numbers.update(in_part)
    return tuple(sorted(numbers))


def format_tasks_label(numbers: Sequence[int]) -> str:
    """Format sorted task numbers as a label for a message or a title.

    >>> format_tasks_label([2]), format_tasks_label([1, 2, 3]), format_tasks_label([1, 3])
    ('task 2', 'tasks 1-3', 'tasks 1,3')
    """
    if len(numbers) == 1:
        return f"task {numbers[0]}"
    if numbers[-1] - numbers[0] == len(numbers) - 1:
        return f"tasks {numbers[0]}-{numbers[-1]}"
    return f"tasks {','.join(map(str, numbers))}"


def format_assignment_name(exercise: Exercise) -> str:
    """Return a name like "your_own_queue tasks 1-3", or "your_own_queue" for a whole exercise."""
    return (
        f"{exercise.short} {format_tasks_label(exercise.only_tasks)}" if exercise.only_tasks else exercise.short
    )


def narrow_to_tasks(exercise: Exercise, numbers: Collection[int]) -> Exercise:
    """Return a copy of an exercise that has only the tasks with these numbers.

    The remaining checks lose their dependencies on checks of other tasks.

    Without numbers, return the whole exercise.

    Raises:
        ExerciseError: The exercise has no such task.
    """
    if not numbers:
        return exercise
    existing = [task.number for task in exercise.tasks]
    if unknown := set(numbers).difference(existing):
        raise ExerciseError(
            f"{exercise.short} has no task {min(unknown)}. It has {format_tasks_label(existing)}."
        )

    assigned = [check for check in exercise.checks if check.task in numbers]
    names = {check.name for check in assigned}
    checks = []
    for check in assigned:
        needs = tuple(name for name in check.needs if name in names)
        checks.append(replace(check, needs=needs))

    only_tasks = tuple(sorted(numbers))
    return replace(
        exercise,
        title=f"{exercise.title}, {format_tasks_label(only_tasks)}",
        tasks=tuple(task for task in exercise.tasks if task.number in numbers),
        checks=tuple(checks),
        only_tasks=only_tasks,
    )
