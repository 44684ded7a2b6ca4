"""Chooses what the page says about the one failure to work on. `report.html` prints it."""

from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from exercises.grader.checking import Checked
from exercises.grader.judging.records import CheckResult, SourceLine, Verdict
from exercises.grader.judging.runner import REFUTING
from exercises.grader.reports.explanation import Explanation, explain
from webui.workbench.figures import Figure
from webui.workbench.status import TaskStatus

LONGEST_HEADLINE = 200  # characters
_WORTH_ANOTHER_TRY = {Verdict.INCONCLUSIVE, Verdict.STOPPED, Verdict.GRADER_FAULT}


class Hint(NamedTuple):
    """A folded hint. The last one for a diagnosis says what to do if that is wrong."""

    title: str
    text: str
    otherwise: str = ""


def what_happened(check: CheckResult) -> str:
    """Return the headline for a check that didn't pass. Unlike its promise, that describes this run."""
    if check.cause:
        return check.cause
    if check.expected:
        return f"Expected: {check.expected.removesuffix('.')}. Got: {check.got.removesuffix('.')}."
    if check.reason:
        return check.reason
    return "A check with hidden inputs fails." if check.hidden else "A check fails."


@dataclass(frozen=True)
class Report:
    """The report on a `check`. Any part of it can be empty.

    On a page without a scene, the report `has_caption`: its `headline` stands above the picture, and the
    report doesn't repeat what that headline or the `figure` shows.
    """

    check: CheckResult
    checked: Checked
    status: TaskStatus
    has_caption: bool = False
    figure: Figure | None = None

    @cached_property
    def explanation(self) -> Explanation:
        """The sentences that the terminal has too."""
        return explain(self.check, self.checked.result, self.checked.exercise, hints=self.checked.hints)

    @property
    def id(self) -> str:
        """An id that changes with the failure, so that the hints fold again."""
        diagnosis = self.checked.result.diagnosis
        return f"report-{self.check.name}-{diagnosis.misconception if diagnosis else ''}"

    @property
    def classes(self) -> str:
        """The classes for the style sheet."""
        classes = ["report"]
        if self.status.is_to_write:
            classes.append("to-write")
        if self.checked.result.setback_in:
            classes.append("setback")
        return " ".join(classes)

    # -- in the caption -----------------------------------------------------------------------------------

    @property
    def headline(self) -> str:
        """What happened in this run."""
        if not self.has_caption:
            return ""
        if self.stub:
            return f"Your {self.stub.function} is still to write"
        return self.figure.headline if self.figure and self.figure.headline else what_happened(self.check)

    @property
    def is_a_mistake(self) -> bool:
        """Whether the check has shown written code to be wrong."""
        return self.check.verdict in REFUTING and not self.status.is_to_write

    @property
    def goal(self) -> str:
        """The check's rule, with its label."""
        if self.checked.result.is_unloadable or self.status.is_to_write:
            return ""
        return f"{'Goal' if self.checked.exercise.kind == 'tests' else 'In the check'}: {self.check.promise}"

    # -- about a task that is still to write ----------------------------------------------------------------

    @property
    def stub(self) -> SourceLine | None:
        """The starter's line that the check has stopped at. A scene's caption names that by itself."""
        is_plain_stub = not self.check.trace and not self.check.how and not self.checked.result.is_unloadable
        return self.check.line if self.has_caption and self.status.is_to_write and is_plain_stub else None

    @property
    def introduction(self) -> str:
        """What the exercise is about, for a learner who has just come."""
        exercise = self.checked.exercise
        return exercise.summary if self.check.task == 1 and exercise.task_by_task else ""

    @property
    def to_do(self) -> str:
        """What is missing."""
        reason = self.check.reason or f"Your code doesn't do this yet: {self.check.promise}"
        return "" if self._is_in_headline(reason) else reason

    @property
    def can_be_a_slip(self) -> bool:
        """Whether another Run would take the failure for a mistake, and name its cause."""
        return self.check.verdict is Verdict.FAIL and self.has_caption

    # -- about a failure ----------------------------------------------------------------------------------

    @property
    def failure(self) -> str:
        """What went wrong, in bold."""
        headline = self.explanation.headline
        if self.has_caption:
            return ""
        return f"Fails: {headline}" if headline == self.check.promise else headline

    @property
    def details(self) -> str:
        """What went wrong, unless the caption or the values say that."""
        happened = what_happened(self.check)
        has_only_values = self.check.expected and not self.check.cause
        return "" if not self.has_caption or has_only_values or self._is_in_headline(happened) else happened

    @property
    def line(self) -> SourceLine | None:
        """The line to blame. A line that has merely run isn't one."""
        if self.status.is_to_write:
            return None if self.check.trace else self.check.line
        is_blamed = self.check.line_label == "your line" and not self.explanation.repaired
        return self.check.line if is_blamed else None

    @property
    def shows_values(self) -> bool:
        """Whether to print the expected and the actual value, because no headline has them."""
        if not self.check.expected:
            return False
        if self.has_caption:
            return bool(self.check.cause) or not self._is_in_headline(what_happened(self.check))
        return not self.explanation.states_values

    @property
    def calls(self) -> list[tuple[str, bool]]:
        """The check's steps, each with whether it's the failing one. A race or a figure draws them instead."""
        if self.check.schedule or (self.figure and self.figure.shows_calls):
            return []
        failing = len(self.check.trace) - 1 if self.check.here is None else self.check.here
        return [(step, index == failing) for index, step in enumerate(self.check.trace)]

    @property
    def failing_step(self) -> str:
        """The call that the closer look is about."""
        if not self.checked.result.closer_look:
            return ""
        return next((step for step, is_failing in self.calls if is_failing), "")

    @property
    def returned_at(self) -> SourceLine | None:
        """Where the last call returned."""
        return self.check.line if self.check.has_returned else None

    @property
    def note(self) -> str:
        """What a script's trace doesn't show."""
        return "" if self.check.schedule else self.check.note

    @property
    def is_worth_another_try(self) -> bool:
        """Whether the same code can get another verdict."""
        return self.check.verdict in _WORTH_ANOTHER_TRY

    @property
    def hints(self) -> list[Hint]:
        """The hints for the diagnosis, or else a task's first step."""
        result = self.checked.result
        task = self.explanation.hinted_task
        # A learner who stays on a passed task's page to try something hasn't read the next task.
        is_task_unread = task is not None and task.number > self.status.task.number
        if task and not is_task_unread and (not self.has_caption or task == self.status.task):
            return [Hint(f"Hint for task {task.number}", task.first_step)]

        texts = self.explanation.hints
        is_bare_setback = result.setback_in and not (texts or is_task_unread or self.has_caption)
        if not self.checked.hints or result.is_unloadable or is_bare_setback:
            return []
        if not texts or self.status.is_to_write:
            return [Hint("Hint: a first step", self.checked.exercise.tasks[self.check.task - 1].first_step)]

        hints = [Hint(f"Hint {number} of {len(texts)}", text) for number, text in enumerate(texts, start=1)]
        hints[-1] = hints[-1]._replace(otherwise=self.explanation.debugging)
        return hints

    @property
    def shows_edit(self) -> bool:
        """Whether to list the lines that have changed since an earlier pass."""
        return bool(self.explanation.since) and not self.status.is_to_write

    @property
    def debugging(self) -> str:
        """How to look into the failure, unless the last hint says that."""
        return "" if self.status.is_to_write or self.explanation.hints else self.explanation.debugging

    def _is_in_headline(self, text: str) -> bool:
        return text == self.headline and len(text) <= LONGEST_HEADLINE
