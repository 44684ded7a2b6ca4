"""Runs a check again under a debugger, for `pytest --pdb`, `pytest --trace` and an editor's "Debug test".

The grader runs an answer in another process, where no debugger can follow. So the check is repeated in this
one.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from exercises.checking import CheckedAnswer, CheckResult
from exercises.grader.debugging import CannotDebugError, DebugSession
from exercises.grader.lines import Line, wrap_lines
from exercises.grader.running import has_editor_debugger
from webui.cli.learn.debug import debug_check
from webui.cli.terminal import say, show


def wants_debugger(config: pytest.Config, *, has_passed: bool) -> bool:
    """Return whether the learner has asked to debug a check.

    --pdb applies only to a check that has failed.
    """
    if config.getoption("usepdb", default=False) and not has_passed:
        return True
    return bool(config.getoption("trace", default=False)) or has_editor_debugger()


def rerun_in_debugger(
    item: pytest.Item, checked: CheckedAnswer, check: CheckResult, report_lines: list[Line]
) -> None:
    """Print the report, and run the check again under the debugger.

    If the learner quits the debugger, pytest stops after this check.
    """
    session = DebugSession(checked.exercise, checked.answer, checked.text)
    with _suspend_capture(item.config):
        say()
        show(report_lines)
        try:
            plan = session.plan(check)
        except CannotDebugError as error:
            show(wrap_lines(str(error), "strong"))
            return
        if not debug_check(session, plan):
            # `pytest.exit` would drop this check's verdict, and the run would end with "16 passed".
            item.session.shouldstop = "Quitting debugger"


@contextmanager
def _suspend_capture(config: pytest.Config) -> Iterator[None]:
    """Suspend pytest's capture of input and output for the duration of the `with` block.

    `capsys.disabled` isn't enough, because it keeps capturing the input.
    """
    capture = config.pluginmanager.getplugin("capturemanager")
    if capture is not None:
        capture.suspend_global_capture(in_=True)
    try:
        yield
    finally:
        if capture is not None:
            capture.resume_global_capture()
