"""Rewords a crash test's report for lesson 08c.

The crash test runs the web request and the relay as jobs of its own, on workers of its own. The lesson has
another queue with other jobs, so this report leaves those names out.
"""

from dataclasses import fields, replace
from typing import Self

from jobqueue.testing import Report
from jobqueue.testing.story import (
    COMPLETES,
    CRASHES_BEFORE_REPORT,
    FREEZES,
    REJECTED,
    TAKES,
    ZOMBIE,
    Story,
    faults_of,
)

_COLUMNS = {"A": "request", "B": "relay", "C": "relay 2"}
_REWORDINGS = {
    COMPLETES: "is done",
    REJECTED: "is done",
    CRASHES_BEFORE_REPORT: "crashes",
    FREEZES: "freezes",
}


class ProducerReport(Report):
    """A crash test's report on a web request and its outbox relay, with a column for each.

    It omits the usual advice, which would give away the lesson's fix.
    """

    @classmethod
    def from_report(cls, report: Report) -> Self:
        """Return a copy of a crash test's report, reworded for lesson 08c."""
        if report.story:
            report = replace(report, story=_reword_crash_trace(report.story))
        return cls(**{field.name: getattr(report, field.name) for field in fields(report)})

    def _headline(self, who: str = "it") -> str:
        return super()._headline(who)

    def _coverage(self) -> str:
        return (
            "No matter which step crashed, froze or failed, every saved order got exactly one job. Each run "
            "places a single order, and doesn't check the job's payload."
        )

    def _paragraphs_after_failure(self, story: Story) -> list[str]:  # noqa: ARG002 - as in `Report`
        return []


def _reword_crash_trace(story: Story) -> Story:
    """Return a copy of a crash test's trace, reworded for a web request and its outbox relay.

    Each line is assigned to the column of the program that ran it.
    """
    has_two_relays = ZOMBIE in faults_of(story.plan)  # a frozen relay continues beside its replacement
    lines = []
    for line in story.lines:
        text = _REWORDINGS.get(line.words, line.words)
        if line.words.startswith(TAKES) and not line.name:
            text = "starts" if line.attempt == 1 else "starts again"

        if line.job == story.lines[0].job:
            worker = "A"
        elif has_two_relays and line.attempt > 1:
            worker = "C"
        else:
            worker = "B"
        lines.append(replace(line, worker=worker, words=text))
    return replace(story, lines=lines, titles=_COLUMNS)
