"""The text that pytest shows for a failed check.

`jobkit check` explains only one failed check, the result's `reported_check`. pytest shows every failure. So
that one gets the whole report, and each other gets a short one that points to it.

`CheckedAnswer` is a learner's answer after grading: its exercise, and its result. The result's `diagnosis`
names a known mistake that explains the failures, and its `rivals` are others that fit just as well.
"""

from dataclasses import dataclass

from exercises.grader.checking import CheckedAnswer
from exercises.grader.judging.records import CheckResult, Result
from exercises.grader.lines import Line, wrap_lines
from exercises.grader.reports import report
from exercises.grader.reports.explanation import describe_diagnosis


def build_failure_report(checked: CheckedAnswer, check: CheckResult) -> list[Line]:
    """Return the report on one failed check of an answer."""
    result = checked.result
    reported = result.reported_check
    if reported is None or reported.name == check.name:
        from webui.cli.board_link import format_answer_link  # noqa: PLC0415 - the HTTP client is slow to load

        return checked.report(format_answer_link(checked))

    single_result = _SingleCheckResult(result.exercise, result.path, result.checks, chosen=check)
    lines = report.build_report(single_result, checked.exercise, hints=False, commands=False)
    advice = f"Start with the check {reported.name}."
    if result.diagnosis and not result.diagnosis.rivals:
        advice += f" {describe_diagnosis(result.diagnosis.title, is_proved=result.diagnosis.is_proved)}"
    return [*lines, *wrap_lines(advice)]


@dataclass(frozen=True, slots=True)
class _SingleCheckResult(Result):
    """A result that makes `report.build_report` explain a chosen check, in place of the usual one."""

    chosen: CheckResult | None = None

    @property
    def reported_check(self) -> CheckResult | None:
        """The check that the report explains."""
        return self.chosen
