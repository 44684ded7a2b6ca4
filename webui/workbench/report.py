"""Chooses the texts that explain the failure that the learner should fix first.

`report.html` displays them.
"""

import re
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from exercises.checking import (
    FAILING_VERDICTS,
    SEEN_AT_THE_END,
    ActKind,
    CheckResult,
    Explanation,
    How,
    Result,
    SourceLine,
    Verdict,
    get_step_fields,
)
from exercises.grader.reports import Wording, choose_general_advice, choose_wording, describe_check_failure
from jobqueue.installation import with_programs
from webui.workbench.figures import Figure
from webui.workbench.status import TaskState, TaskStatus

MAX_HEADLINE_CHARS = 200
_RETRYABLE_VERDICTS = {Verdict.INCONCLUSIVE, Verdict.STOPPED, Verdict.GRADER_FAULT}


class Hint(NamedTuple):
    """A hint that is hidden until the learner opens it.

    A diagnosis's last hint has `otherwise`, which says what to do if the diagnosis is wrong.
    """

    title: str
    text: str
    otherwise: str = ""


@dataclass(frozen=True)
class FailureReport:
    """The texts that explain one check that didn't pass.

    Any of them can be empty. On a page without a scene, `has_caption` is true: the `headline` appears above the
    picture, and the report doesn't repeat what that headline or the `figure` shows.

    While the checks run, the report has no hints, and no cause unless an `early` explanation proves one.
    `first_shown` names the first failing check that this browser tab showed during that time.
    """

    check: CheckResult
    status: TaskStatus
    has_caption: bool = False
    figure: Figure | None = None
    first_shown: str = ""
    early: Explanation | None = None

    @property
    def result(self) -> Result:
        """The result of all checks or, while they still run, a result that contains only this check."""
        findings = self.status.findings
        if findings.checked:
            return findings.checked.result
        return self.early.result if self.early else Result(findings.exercise.id, "", (self.check,))

    @property
    def changed_check_notice(self) -> str:
        """A notice that the page showed a different failing check a moment ago, or "" if none is needed."""
        tasks = {check.name: check.task for check in self.status.findings.exercise.checks}
        banner_says_why = self.status.state in {TaskState.UNLOADABLE, TaskState.SETBACK}
        if self.first_shown == self.check.name or self.first_shown not in tasks or banner_says_why:
            return ""
        if self.check.task < tasks[self.first_shown]:
            earlier = f"Task {self.check.task} doesn't pass either, so fix that task first."
            return f"A moment ago, this page showed a failure in task {tasks[self.first_shown]}. {earlier}"
        return "A moment ago, this page showed a different failing check. Fix this one first."

    @cached_property
    def wording(self) -> Wording:
        """The words for the failure, which the terminal's report also uses."""
        hints = self._are_hints_enabled or (self.early is not None and self.status.findings.checked is None)
        return choose_wording(self.check, self.result, self.status.findings.exercise, hints=hints)

    @property
    def id(self) -> str:
        """The report's HTML id.

        It changes with the failure, so that opened hints close again.
        """
        diagnosis = self.result.diagnosis
        return f"report-{self.check.name}-{diagnosis.misconception if diagnosis else ''}"

    @property
    def css_classes(self) -> str:
        """The CSS classes of the report's element."""
        return "report to-write" if self.status.is_task_unstarted else "report"

    @property
    def cause(self) -> str:
        """The failure's cause in a sentence or two, as plain text with backticks.

        The page shows it while the full report is collapsed.
        """
        if self.status.is_task_unstarted and not self.result.is_code_missing:
            return self.headline if self.stub_line else self.to_do_message or self.headline
        wording = self.wording
        diagnosis = self.result.diagnosis
        if diagnosis and wording.repaired:
            return f"Line {wording.repaired[0].line.number}: {diagnosis.title}."
        if wording.hints and not self.check.cause:
            return wording.lead
        if self.result.is_code_missing or wording.states_values:
            return wording.headline
        return describe_check_failure(self.check)

    # -- in the caption -----------------------------------------------------------------------------------

    @property
    def headline(self) -> str:
        """The caption's headline about what went wrong in this run, or "" if the report has no caption."""
        if not self.has_caption:
            return ""
        if self.result.is_code_missing:
            return self.wording.headline
        if self.stub_line:
            return f"You haven't implemented `{self.stub_line.function}` yet"
        return (
            self.figure.headline if self.figure and self.figure.headline else describe_check_failure(self.check)
        )

    @property
    def is_confirmed_mistake(self) -> bool:
        """Whether the check has found a mistake in code that the learner has written.

        This is false until all checks have ended, because only then is it known whether the task was started.
        """
        is_final = self.status.findings.checked is not None
        return is_final and self.check.verdict in FAILING_VERDICTS and not self.status.is_task_unstarted

    @property
    def checked_rule_text(self) -> str:
        """The rule that the check tests, after a label such as "Goal:"."""
        if self.status.state is TaskState.UNLOADABLE or self.status.is_task_unstarted:
            return ""
        label = "Goal" if self.status.findings.exercise.kind == "tests" else "In the check"
        return f"{label}: {self.check.promise}"

    # -- about a task that isn't started ------------------------------------------------------------------

    @property
    def stub_line(self) -> SourceLine | None:
        """The line of the unimplemented starter code at which the check stopped, or None.

        It's always None on a page with a scene, whose caption already names that line.
        """
        is_plain_stub = not self.check.trace and not self.check.how and not self.result.is_unloadable
        return self.check.line if self.has_caption and self.status.is_task_unstarted and is_plain_stub else None

    @property
    def introduction(self) -> str:
        """The exercise's summary if this report is about task 1 and each task has its own page, or else ""."""
        exercise = self.status.findings.exercise
        return exercise.summary if self.check.task == 1 and exercise.task_by_task else ""

    @property
    def to_do_message(self) -> str:
        """A sentence about what the learner still has to implement, or "" if the headline already says it."""
        reason = self.check.reason or f"Your code doesn't pass this check yet: {self.check.promise}"
        if self._is_in_headline(reason):
            return ""
        return re.sub(r"\w+, task \d+: ", "", reason)  # as a stub's message starts

    @property
    def suggests_second_run(self) -> bool:
        """Whether to suggest pressing Run again.

        A second run would treat the failure as a mistake rather than an unstarted task, and name its cause.
        """
        return self.check.verdict is Verdict.FAIL and self.has_caption

    # -- about a failure ----------------------------------------------------------------------------------

    @property
    def failure_summary(self) -> str:
        """The description of the failure that the report shows in bold."""
        headline = "" if self.has_caption else self.wording.headline
        return f"Broken rule: {headline}" if headline == self.check.promise else headline

    @property
    def brief_summary(self) -> str:
        """What went wrong, in words that stay the same when the cause arrives."""
        return describe_check_failure(self.check)

    @property
    def advice(self) -> str:
        """The brief report's open hint: advice on this kind of failure, or else the check's rule."""
        if not self._are_hints_enabled or self.check.are_calls_hidden:
            return ""
        advice = choose_general_advice(self.check, self.status.findings.exercise)
        is_explained = self.check.cause or self.result.is_unloadable
        return advice if advice or is_explained else f"Hint: the check tests this rule. {self.check.promise}"

    @property
    def shows_opening_separately(self) -> bool:
        """Whether the report can show just the explanation's opening first, and any details after the hints."""
        return bool(self.wording.hints) or not self.wording.details

    @property
    def details(self) -> str:
        """The description of the failure, or "" if the caption or the expected and actual values cover it."""
        happened = describe_check_failure(self.check)
        has_only_values = self.check.expected and not self.check.cause
        return "" if not self.has_caption or has_only_values or self._is_in_headline(happened) else happened

    @property
    def line(self) -> SourceLine | None:
        """The line of the learner's code that the report points to, or None.

        A line isn't blamed merely because it ran.
        """
        if self.status.is_task_unstarted:
            return None if self.check.trace else self.check.line
        return None if self.wording.has_proof else self.check.blamed_line

    @property
    def highlights_line(self) -> bool:
        """Whether the editor highlights the report's `line`.

        A crash that the check itself injects at that line is no evidence of a mistake there.
        """
        faults = [
            index for index, step in enumerate(self.check.trace) if get_step_fields(step).kind == ActKind.FAULT
        ]
        return self.check.here not in faults or self.check.how == How.CRASHED

    @property
    def shows_expected_and_actual(self) -> bool:
        """Whether the report lists the expected and actual values, because its headline doesn't state them."""
        if not self.check.expected:
            return False
        if self.has_caption:
            return bool(self.check.cause) or not self._is_in_headline(describe_check_failure(self.check))
        return not self.wording.states_values

    @property
    def check_steps(self) -> list[tuple[str, bool]]:
        """The check's steps, each paired with whether it's the failing step.

        The list is empty if a race or a figure already shows the steps.
        """
        if (
            self.check.schedule
            or self.result.is_code_missing
            or (self.figure and self.figure.shows_all_check_calls)
        ):
            return []
        failing = len(self.check.trace) - 1 if self.check.here is None else self.check.here
        return [(step, index == failing) for index, step in enumerate(self.check.trace)]

    @property
    def failing_step(self) -> str:
        """The text of the failing call, or "" if the report doesn't show it separately.

        Except after a setback, the final report shows that call only in the list of calls.
        """
        is_known = self.check.note != SEEN_AT_THE_END
        if not self.result.setback and (self.status.findings.checked or not is_known):
            return ""
        return next((step for step, is_failing in self.check_steps if is_failing), "")

    @property
    def ended_at(self) -> SourceLine | None:
        """The line at which the check's last call returned or was rejected, or None.

        That line is usually correct, so the report shows it only in the collapsed list of calls.
        """
        return self.check.line if self.check.is_line_only_a_return or self.check.is_line_a_rejection else None

    @property
    def note(self) -> str:
        """The check's extra remark on its list of calls, or "" if the check tests a race condition."""
        return "" if self.check.schedule else self.check.note

    @property
    def may_differ_on_recheck(self) -> bool:
        """Whether checking the same code again could give a different verdict."""
        return self.status.findings.checked is not None and self.check.verdict in _RETRYABLE_VERDICTS

    @property
    def hints(self) -> list[Hint]:
        """The hints for the diagnosed mistake, or else the rule that an edit broke, or where to start."""
        result = self.result
        if result.is_code_missing or result.is_unloadable or not self._are_hints_enabled:
            return []

        texts = tuple(map(with_programs, self.wording.hints))
        if not texts and self.wording.broken_rule:
            checks = self.status.findings.exercise.checks
            is_random = any(check.is_random for check in checks if check.name == self.check.name)
            title = "What this check tests" if is_random else "Hint: the broken rule"  # it has no single rule
            return [Hint(title, self.wording.broken_rule)]
        if not texts or self.status.is_task_unstarted:
            return [
                Hint(
                    "Hint: where to start", self.status.findings.exercise.tasks[self.check.task - 1].first_step
                )
            ]

        hints = [Hint(f"Hint {number} of {len(texts)}", text) for number, text in enumerate(texts, start=1)]
        hints[-1] = hints[-1]._replace(otherwise=self.wording.debugging)
        return hints

    @property
    def debugging_advice(self) -> str:
        """Advice on how to debug the failure, or "" if the last hint includes it or the task isn't started."""
        return "" if self.status.is_task_unstarted or self.wording.hints else self.wording.debugging

    @property
    def _are_hints_enabled(self) -> bool:
        checked = self.status.findings.checked
        return checked is not None and checked.hints

    def _is_in_headline(self, text: str) -> bool:
        return text == self.headline and len(text) <= MAX_HEADLINE_CHARS
