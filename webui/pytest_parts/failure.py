"""The text that pytest shows for a failed check.

`jobkit check` explains only one failed check, the result's `reported_check`. pytest shows every failure. So
that one gets the whole report, and each other gets a short one that points to it.

`Checked` is a learner's answer after grading: its exercise, and its result. The result's `diagnosis` names a
known mistake that explains the failures, and its `rivals` are others that fit just as well.
"""

from dataclasses import dataclass

from exercises.grader.checking import Checked
from exercises.grader.judging.records import CheckResult, Result
from exercises.grader.lines import Line, wrapped
from exercises.grader.reports import report
from exercises.grader.reports.explanation import named_cause


def failure_report(checked: Checked, check: CheckResult) -> list[Line]:
    """Return the report on one failed check of an answer."""
    result = checked.result
    reported = result.reported_check
    if reported is None or reported.name == check.name:
        from webui.cli.board_link import watch_line_of  # noqa: PLC0415 - the HTTP client is slow to load

        return checked.report(watch_line_of(checked))

    single_result = _AboutOneCheck(result.exercise, result.path, result.checks, chosen=check)
    lines = report.lines(single_result, checked.exercise, hints=False, commands=False)
    advice = f"Start with the check {reported.name}."
    if result.diagnosis and not result.diagnosis.rivals:
        advice += f" {named_cause(result.diagnosis.title, is_proved=result.diagnosis.is_proved)}"
    return [*lines, *wrapped(advice)]


@dataclass(frozen=True, slots=True)
class _AboutOneCheck(Result):
    """A result that makes `report.lines` explain a chosen check, in place of the usual one."""

    chosen: CheckResult | None = None

    @property
    def reported_check(self) -> CheckResult | None:
        """The check that the report explains."""
        return self.chosen
