"""The picture of any exercise but ex18."""

from dataclasses import dataclass

from exercises.grader.checking import Checked
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import Exercise


@dataclass(frozen=True)
class Figure:
    """A still picture of one run."""

    headline: str
    shows_calls: bool
    steps: tuple[str, ...]


def record_figure(exercise: Exercise, answer: Answer, checked: Checked, task: int) -> Figure | None:  # noqa: ARG001
    """Return the picture of the reported check; None if there is nothing to draw."""
    check = checked.result.reported_check
    if check is None or check.task > task or check.hidden or not check.trace:
        return None
    return Figure("", shows_calls=True, steps=check.trace)
