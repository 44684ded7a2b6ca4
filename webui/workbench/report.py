"""Chooses what the page says about the one failure to work on. `report.html` prints it."""

from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from exercises.grader.judging.acts import ActKind, act_of
from exercises.grader.judging.records import SEEN_AT_THE_END, CheckResult, How, Result, SourceLine, Verdict
from exercises.grader.judging.runner import REFUTING
from exercises.grader.reports.explanation import Explanation, explain, setback_hint
from jobqueue.installation import with_programs
from webui.workbench.figures import Figure
from webui.workbench.status import TaskState, TaskStatus

LONGEST_HEADLINE = 200  # characters
MAX_UNFOLDED_LINES = 5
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
    report doesn't repeat what that headline or the `figure` shows. While the checks run, it has no cause and
    no hints. `first_shown` is the name of the check that this tab has shown first in that time.
    """

    check: CheckResult
    status: TaskStatus
    has_caption: bool = False
    figure: Figure | None = None
    first_shown: str = ""

    @property
    def result(self) -> Result:
        """The final result; until then, one of this check alone."""
        findings = self.status.findings
        return findings.checked.result if findings.checked else Result(findings.exercise.id, "", (self.check,))

    @property
    def why_another_check(self) -> str:
        """Why the report isn't about the check that the tab has shown first."""
        tasks = {check.name: check.task for check in self.status.findings.exercise.checks}
        banner_says_why = self.status.state in {TaskState.UNLOADABLE, TaskState.SETBACK}
        if self.first_shown == self.check.name or self.first_shown not in tasks or banner_says_why:
            return ""
        if self.check.task < tasks[self.first_shown]:
            earlier = f"Task {self.check.task} doesn't pass either, so fix that task first."
            return f"A moment ago, this page showed a failure in task {tasks[self.first_shown]}. {earlier}"
        return "A moment ago, this page showed a different failing check. Fix this one first."

    @cached_property
    def explanation(self) -> Explanation:
        """The sentences that the terminal has too."""
        return explain(self.check, self.result, self.status.findings.exercise, hints=self._gives_hints)

    @property
    def id(self) -> str:
        """An id that changes with the failure, so that the hints fold again."""
        diagnosis = self.result.hinted_diagnosis
        return f"report-{self.check.name}-{diagnosis.misconception if diagnosis else ''}"

    @property
    def classes(self) -> str:
        """The classes for the style sheet."""
        classes = ["report"]
        if self.status.is_to_write:
            classes.append("to-write")
        if self.result.setback_in:
            classes.append("setback")
        return " ".join(classes)

    @property
    def cause(self) -> str:
        """The cause in a sentence or two, as plain text with backticks. It stands for a folded report."""
        if self.status.is_to_write and not self.result.is_emptied:
            return self.headline if self.stub else self.to_do or self.headline
        explanation = self.explanation
        diagnosis = self.result.diagnosis
        if diagnosis and explanation.repaired:
            return f"Line {explanation.repaired[0].line.number}: {diagnosis.title}."
        if explanation.has_proof:
            return explanation.lead
        if explanation.hints and not self.check.cause:
            finding = explanation.lead
        elif self.result.is_emptied or explanation.states_values:
            finding = explanation.headline
        else:
            finding = what_happened(self.check)
        return f"{explanation.calls} {finding}".lstrip()

    # -- in the caption -----------------------------------------------------------------------------------

    @property
    def headline(self) -> str:
        """What happened in this run."""
        if not self.has_caption:
            return ""
        if self.result.is_emptied:
            return self.explanation.headline
        if self.stub:
            return f"You haven't implemented `{self.stub.function}` yet"
        return self.figure.headline if self.figure and self.figure.headline else what_happened(self.check)

    @property
    def is_a_mistake(self) -> bool:
        """Whether the check has shown written code to be wrong. Only the final result knows what is written."""
        is_final = self.status.findings.checked is not None
        return is_final and self.check.verdict in REFUTING and not self.status.is_to_write

    @property
    def goal(self) -> str:
        """The check's rule, with its label."""
        if self.status.state is TaskState.UNLOADABLE or self.status.is_to_write:
            return ""
        label = "Goal" if self.status.findings.exercise.kind == "tests" else "In the check"
        return f"{label}: {self.check.promise}"

    # -- about a task that is still to write ----------------------------------------------------------------

    @property
    def stub(self) -> SourceLine | None:
        """The starter's line that the check has stopped at. A scene's caption names that by itself."""
        is_plain_stub = not self.check.trace and not self.check.how and not self.result.is_unloadable
        return self.check.line if self.has_caption and self.status.is_to_write and is_plain_stub else None

    @property
    def introduction(self) -> str:
        """What the exercise is about, for a learner who has just come."""
        exercise = self.status.findings.exercise
        return exercise.summary if self.check.task == 1 and exercise.task_by_task else ""

    @property
    def to_do(self) -> str:
        """What is missing."""
        reason = self.check.reason or f"Your code doesn't pass this check yet: {self.check.promise}"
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
            return self.explanation.calls
        if headline == self.check.promise:
            headline = f"Broken rule: {headline}"
        return f"{self.explanation.calls} {headline}".lstrip()

    @property
    def has_short_lead(self) -> bool:
        """Whether the explanation's lead can stand without its details, which come after the hints."""
        return bool(self.explanation.hints) or not self.explanation.details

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
        return None if self.explanation.has_proof else self.check.blamed_line

    @property
    def highlights_line(self) -> bool:
        """Whether the editor marks `line`. A crash that the check itself causes there is no evidence."""
        faults = [index for index, step in enumerate(self.check.trace) if act_of(step).kind == ActKind.FAULT]
        return self.check.here not in faults or self.check.how == How.CRASHED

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
        if self.check.schedule or self.result.is_emptied or (self.figure and self.figure.shows_calls):
            return []
        failing = len(self.check.trace) - 1 if self.check.here is None else self.check.here
        return [(step, index == failing) for index, step in enumerate(self.check.trace)]

    @property
    def failing_step(self) -> str:
        """The call that has failed. Without a closer look, the final report lists it only among the calls."""
        is_known = self.check.note != SEEN_AT_THE_END
        if not self.result.closer_look and (self.status.findings.checked or not is_known):
            return ""
        return next((step for step, is_failing in self.calls if is_failing), "")

    @property
    def ended_at(self) -> SourceLine | None:
        """Where the last call returned or was rejected. That line is usually right, so it's folded away."""
        return self.check.line if self.check.has_returned or self.check.has_rejected else None

    @property
    def note(self) -> str:
        """What a script's trace doesn't show."""
        return "" if self.check.schedule else self.check.note

    @property
    def is_worth_another_try(self) -> bool:
        """Whether the same code can get another verdict."""
        return self.status.findings.checked is not None and self.check.verdict in _WORTH_ANOTHER_TRY

    @property
    def hints(self) -> list[Hint]:
        """The hints for the diagnosis, or else a task's first step."""
        result = self.result
        if result.is_emptied:
            return []
        if task := self.explanation.hinted_task:
            return [Hint(f"Hint for task {task.number}", setback_hint(task))]

        texts = tuple(map(with_programs, self.explanation.hints))
        if not self._gives_hints or result.is_unloadable:
            return []
        if not texts and self.explanation.undos:  # part two's first task has broken part one
            return [Hint("Hint: the broken rule", self.check.note or self.check.promise)]
        if not texts or self.status.is_to_write:
            return [
                Hint(
                    "Hint: where to start", self.status.findings.exercise.tasks[self.check.task - 1].first_step
                )
            ]

        hints = [Hint(f"Hint {number} of {len(texts)}", text) for number, text in enumerate(texts, start=1)]
        hints[-1] = hints[-1]._replace(otherwise=self.explanation.debugging)
        return hints

    @property
    def shows_edit(self) -> bool:
        """Whether to list the lines that have changed since an earlier pass."""
        return bool(self.explanation.since) and not self.status.is_to_write

    @property
    def unfolds_edit(self) -> bool:
        """Whether to show the first list of changes unfolded. Without a setback, new lines aren't suspect."""
        is_short = len(self.explanation.edit.lists[0].lines) <= MAX_UNFOLDED_LINES
        return bool(self.result.setback_in) and not self.explanation.undos and is_short

    @property
    def debugging(self) -> str:
        """How to look into the failure, unless the last hint says that."""
        return "" if self.status.is_to_write or self.explanation.hints else self.explanation.debugging

    @property
    def _gives_hints(self) -> bool:
        checked = self.status.findings.checked
        return checked is not None and checked.hints

    def _is_in_headline(self, text: str) -> bool:
        return text == self.headline and len(text) <= LONGEST_HEADLINE
