"""Builds the banner that shows the verdict above an exercise's result.

`banner.html` displays it.
"""

from enum import StrEnum
from typing import NamedTuple

from exercises.checking import Finding, Verdict
from webui.workbench.guidance import Situation
from webui.workbench.report import FailureReport
from webui.workbench.scenes import pay_once
from webui.workbench.scenes.world import Ending
from webui.workbench.status import TaskState, TaskStatus
from webui.workbench.steps import Finale, PayOnce


class BannerKind(StrEnum):
    """The kind of verdict that a banner shows.

    `desk.js` uses it to choose what to show beside the editor.
    """

    CHECKING = "checking"
    DIAGNOSING = "diagnosing"  # a check fails, but its task can still turn out to be unwritten
    PLAYING = "playing"  # a scene will give the verdict
    TO_DO = "to-do"
    UNDECIDED = "undecided"
    MISTAKE = "mistake"
    PASSED = "passed"


_SIGNS = {BannerKind.TO_DO: "○", BannerKind.UNDECIDED: "?", BannerKind.MISTAKE: "✕", BannerKind.PASSED: "✓"}
_HUES = {
    BannerKind.TO_DO: "ready",
    BannerKind.UNDECIDED: "wait",
    BannerKind.MISTAKE: "dead",
    BannerKind.PASSED: "ok",
}


class Banner(NamedTuple):
    """The verdict that is shown above an exercise's result.

    Attributes:
        detail: A few words below the title.
        cause: A failure's cause, which stays visible while the report is collapsed.
        failing_task: Another task to link to; 0 for none.
    """

    kind: BannerKind
    title: str
    detail: str = ""
    cause: str = ""
    failing_task: int = 0

    @property
    def is_final(self) -> bool:
        """Whether the verdict is final, so that a screen reader should announce it."""
        return self.kind in _SIGNS

    @property
    def sign(self) -> str:
        """The symbol before the title, such as "✓", or "" until the verdict is final."""
        return _SIGNS.get(self.kind, "")

    @property
    def hue(self) -> str:
        """The CSS class that colors the banner."""
        return _HUES.get(self.kind, "")


def choose_banner(situation: Situation, report: FailureReport | None, earned_tasks: set[int]) -> Banner:
    """Return the banner that shows the checks' verdict on an exercise's page.

    `earned_tasks` are the tasks that any version of the learner's answer has passed.
    """
    status = situation.status
    if status.state is TaskState.CHECKING:
        return Banner(BannerKind.CHECKING, "Checking…", _describe_progress(status))
    if status.state is TaskState.DIAGNOSING:
        return Banner(BannerKind.DIAGNOSING, "Not passing yet", "Looking for the cause…")
    if report:
        return _build_failure_banner(report, has_passed_earlier=report.check.task in earned_tasks)

    match situation.step:
        case PayOnce():
            banner = _build_pay_once_banner(situation)
        case Finale():
            banner = _build_finale_banner(situation)
        case _:
            banner = _build_pass_banner(situation)
    if broken := status.findings.broken_task:
        return banner._replace(detail=f"Task {broken} now fails.", failing_task=broken)
    return banner


def add_replay_to_banner(banner: Banner, finding: Finding) -> Banner:
    """Return the banner with a replay's sentence as its cause, or with the credit for a correct `submit`."""
    if finding.is_credit:
        return banner._replace(detail="✓ `submit` works so far")
    return banner._replace(cause=finding.sentence)


def _build_pass_banner(situation: Situation) -> Banner:
    status = situation.status
    if status.state is not TaskState.PASSED:
        return Banner(
            BannerKind.UNDECIDED, f"Task {status.task.number} is undecided", _format_pass_count(status)
        )
    all_pass = "" if status.next_task else situation.part.all_pass
    return Banner(
        BannerKind.PASSED, all_pass or f"Task {status.task.number} passes", _format_pass_count(status)
    )


def _describe_progress(status: TaskStatus) -> str:
    """Return a progress message for the current task, such as "2 of 5 checks have run"."""
    ended = {result.name for result in status.findings.all_results}
    count = sum(check.name in ended for check in status.page_checks)
    if status.is_earlier or count == len(status.page_checks):
        return "Checking the other tasks too"
    return f"{count} of {len(status.page_checks)} checks have run"


def _format_pass_count(status: TaskStatus) -> str:
    return f"{len(status.passed_checks)} of {len(status.page_checks)} checks pass"


def _classify_failure(report: FailureReport) -> BannerKind:
    if report.is_confirmed_mistake or report.result.setback_in or report.result.is_code_missing:
        return BannerKind.MISTAKE
    if report.status.is_task_unstarted or report.check.verdict is Verdict.NOT_ATTEMPTED:
        return BannerKind.TO_DO
    return BannerKind.UNDECIDED


def _build_failure_banner(report: FailureReport, *, has_passed_earlier: bool) -> Banner:
    status = report.status
    check = report.check
    kind = _classify_failure(report)
    cause = "" if kind is BannerKind.TO_DO else report.cause

    match status.state:
        case TaskState.UNLOADABLE if kind is not BannerKind.TO_DO:
            return Banner(kind, "Your file can't be checked", "", cause)
        case TaskState.SETBACK:
            return Banner(kind, f"Task {check.task} now fails", "It passed earlier.", cause, check.task)
        case TaskState.BLOCKED:
            detail = "It passed earlier." if has_passed_earlier else ""
            return Banner(kind, f"Task {check.task} must pass first", detail, cause, check.task)

    if kind is BannerKind.UNDECIDED:
        title = f"Task {check.task} is undecided"
    elif kind is BannerKind.MISTAKE:
        title = f"Task {check.task} now fails" if has_passed_earlier else f"Task {check.task} fails"
    elif check.verdict is Verdict.NOT_ATTEMPTED and check.line:
        title = f"Next, write `{check.line.function}`"
    else:
        title = f"Task {check.task}: to do"
    return Banner(kind, title, _format_pass_count(status), cause)


def _build_pay_once_banner(situation: Situation) -> Banner:
    playback = situation.playback
    count = f"{playback.frame.held} of {len(pay_once.CASES)} invoices paid once"
    if playback.has_succeeded:
        return Banner(BannerKind.PASSED, "Pay once passes", count)
    if not playback.is_over:
        return Banner(
            BannerKind.PLAYING, "Play to test your `pay`" if situation.has_written_pay else "Pay once", count
        )

    caption = playback.frame.caption
    if caption.ending is Ending.UNFINISHED or not situation.has_written_pay:
        return Banner(BannerKind.TO_DO, "Next, write `pay`", count)
    return Banner(BannerKind.MISTAKE, "Pay once fails", count, f"{caption.headline} {caption.text}")


def _build_finale_banner(situation: Situation) -> Banner:
    playback = situation.playback
    if playback.has_succeeded:
        return Banner(BannerKind.PASSED, "The day went well")
    if playback.has_failed:
        return Banner(BannerKind.MISTAKE, "The day went badly", cause=playback.frame.caption.headline)
    return Banner(BannerKind.PLAYING, "A bad day")
