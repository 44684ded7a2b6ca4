"""Derives a task's state from the checks that have ended so far."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property

from exercises.checking import FAILING_VERDICTS, Check, CheckedAnswer, CheckResult, Verdict
from exercises.grader.judging.catalogue import Exercise, Task


class TaskState(StrEnum):
    """The state of a task's checks."""

    CHECKING = "checking"
    DIAGNOSING = "diagnosing"  # a check has failed, and the cause is known only after all checks
    UNLOADABLE = "unloadable"
    SETBACK = "setback"  # an edit has broken an earlier task
    BLOCKED = "blocked"  # an earlier task hasn't passed yet
    FAILING = "failing"
    UNDECIDED = "undecided"  # all checks pass, except race checks that this browser couldn't decide
    PASSED = "passed"


@dataclass(frozen=True)
class Findings:
    """What the checks have found in one version of the answer.

    Attributes:
        results: The results of the checks that have ended, by name.
        checked: The final result; None while the checks run.
        early_results: The results of checks that ran out of order. They can show a failure, but never a pass.
    """

    exercise: Exercise
    results: Mapping[str, CheckResult] = field(default_factory=dict)
    checked: CheckedAnswer | None = None
    early_results: Mapping[str, CheckResult] = field(default_factory=dict)

    def find_verdict(self, check: Check) -> Verdict | None:
        """Return a check's verdict; None if it hasn't ended."""
        result = self.results.get(check.name)
        return result.verdict if result else None

    @cached_property
    def inconclusive_race_checks(self) -> dict[str, CheckResult]:
        """The results of the race-condition checks that reached no verdict in this browser, by name."""
        return {name: result for name, result in self.results.items() if result.is_undecided_race}

    @cached_property
    def unpassed_tasks(self) -> set[int]:
        """The numbers of the tasks with at least one check that hasn't passed so far.

        A race-condition check that reached no verdict in this browser doesn't count.
        """
        checks = [check for check in self.exercise.checks if check.name not in self.inconclusive_race_checks]
        return {check.task for check in checks if self.find_verdict(check) is not Verdict.PASS}

    @property
    def undecided_tasks(self) -> set[int]:
        """The numbers of the tasks that pass, except that a race-condition check reached no verdict."""
        return {race.task for race in self.inconclusive_race_checks.values()} - self.unpassed_tasks

    @property
    def warnings(self) -> list[str]:
        """The warnings about saving the result."""
        return self.checked.warnings if self.checked else []

    @property
    def broken_task(self) -> int:
        """The number of the task that passed earlier but that an edit has broken, or 0 if there is none."""
        result = self.checked.result if self.checked else None
        return result.open_task if result and result.setback_in else 0

    def is_task_passing(self, task: int) -> bool:
        """Return whether a task's checks pass in this version.

        If the exercise goes task by task, the earlier tasks' checks must pass too.
        """
        if self.exercise.task_by_task:
            return all(task < number for number in self.unpassed_tasks)
        return task not in self.unpassed_tasks

    def has_failure_up_to_task(self, task: int) -> bool:
        """Return whether the checks have ended, and this task or an earlier one doesn't pass."""
        return self.checked is not None and any(number <= task for number in self.unpassed_tasks)

    @property
    def all_results(self) -> list[CheckResult]:
        """The result of each check that has ended, including those that ran out of order."""
        return list({**self.results, **self.early_results}.values())

    @property
    def has_check_stopped_at_limit(self) -> bool:
        """Whether any check was stopped because the learner's code hit a limit."""
        return any(result.verdict is Verdict.STOPPED for result in self.all_results)


@dataclass(frozen=True)
class TaskStatus:
    """The check results from the point of view of one task's page.

    `is_earlier` is true on the page of "Pay once", where `task` is an earlier task that the step needs.
    """

    task: Task
    findings: Findings
    is_earlier: bool = False

    @cached_property
    def state(self) -> TaskState:
        """The task's state, such as checking, failing or passed."""
        checked = self.findings.checked
        if self.passes:
            is_undecided = self.task.number in self.findings.undecided_tasks
            return TaskState.UNDECIDED if is_undecided else TaskState.PASSED
        if checked is None:
            return TaskState.DIAGNOSING if self.reported_failure else TaskState.CHECKING
        if checked.result.is_unloadable or checked.result.is_code_missing:
            return TaskState.UNLOADABLE
        if self.reported_failure and (self.reported_failure.task < self.task.number or self.is_earlier):
            return TaskState.SETBACK if checked.result.setback_in else TaskState.BLOCKED
        return TaskState.FAILING

    @property
    def passes(self) -> bool:
        """Whether the checks let the learner continue past this task.

        This is also true if a race-condition check reached no verdict. The page must not call such a task
        passed.
        """
        open_tasks = self.findings.unpassed_tasks
        return not open_tasks or (self.findings.exercise.task_by_task and self.task.number < min(open_tasks))

    @property
    def reported_failure(self) -> CheckResult | None:
        """The result of the check that the learner should fix first, or None.

        While the checks run, this is the first failure so far.
        """
        if self.passes:
            return None
        if self.findings.checked:
            return self.findings.checked.result.reported_check

        failures = [result for result in self.findings.all_results if result.verdict in FAILING_VERDICTS]
        if self.findings.exercise.task_by_task:
            failures = [result for result in failures if result.task <= self.task.number]
        return min(failures, key=lambda result: result.task, default=None)

    @property
    def is_task_unstarted(self) -> bool:
        """Whether the learner hasn't started the first unpassed task, so that its failures aren't mistakes."""
        checked = self.findings.checked
        return checked is not None and checked.progress.of(checked.exercise.id).verdict == Verdict.NOT_ATTEMPTED

    @property
    def next_task(self) -> Task | None:
        """The task on the next page; None if this page is the last."""
        exercise = self.findings.exercise
        later = [task for task in exercise.tasks if task.number > self.task.number]
        return later[0] if later and exercise.task_by_task else None

    @property
    def page_checks(self) -> list[Check]:
        """The checks that belong to this page."""
        exercise = self.findings.exercise
        return [
            check for check in exercise.checks if check.task == self.task.number or not exercise.task_by_task
        ]

    @property
    def passed_checks(self) -> list[Check]:
        """This page's checks that have passed."""
        return [check for check in self.page_checks if self.findings.find_verdict(check) is Verdict.PASS]

    @property
    def undecided_reason(self) -> str:
        """The reason why a race-condition check of this task reached no verdict in this browser, or ""."""
        if self.state is not TaskState.UNDECIDED:
            return ""
        return next(
            race.reason
            for race in self.findings.inconclusive_race_checks.values()
            if race.task == self.task.number
        )
