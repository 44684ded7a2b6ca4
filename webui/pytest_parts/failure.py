"""The text that pytest shows for a failed check.

`jobkit check` explains only one failed check, the result's `reported_check`. pytest shows every failure. So
that one gets the whole report, and each other gets a short one that points to it.
"""

from exercises.checking import CheckedAnswer, CheckResult
from exercises.grader.lines import Line, wrap_lines
from exercises.grader.reports import describe_check_failure, describe_failed_requirement


def build_failure_report(checked: CheckedAnswer, check: CheckResult) -> list[Line]:
    """Return the report on one failed check of an answer."""
    reported = checked.result.reported_check
    if reported is None or reported.name == check.name:
        from webui.cli.learn.board_link import format_answer_link  # noqa: PLC0415 - the HTTP client is slow to load

        return checked.report(format_answer_link(checked))

    return [
        *wrap_lines(describe_failed_requirement(check, checked.exercise), "quiet"),
        *wrap_lines(describe_check_failure(check)),
        Line(),
        *wrap_lines(f"Start with the check {reported.name}. {checked.explanation.sentence}"),
    ]
