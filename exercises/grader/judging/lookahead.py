"""Runs the checks of the learner's task before their turn, so that a page can show a failure early.

The final results don't change: a result that was found early counts only in its check's turn, and so does the
time that it took.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import replace

from exercises.grader.judging.answer_session import AnswerSession
from exercises.grader.judging.check_loop import CheckLoop, TimedResult, run_early
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.judging.second_process import SecondProcess

HEAD_START_SECONDS = 2.0
"""How long only the learner's task is checked. Then earlier tasks get equal time, as they can be broken too."""


def run_checks_with_lookahead(
    session: AnswerSession, focus: int, second: SecondProcess
) -> Iterator[CheckResult]:
    """Yield each check's result in the exercise's order.

    The checks of the task `focus` also run before their turn, until one of them doesn't pass. Those results are
    yielded at that time too, marked with `is_early`.
    """
    exercise = session.exercise
    # Random calls also fail for a mistake of an earlier task, whose own checks show it better.
    waiting = deque(check for check in exercise.checks if check.task == focus and not check.is_random)
    if exercise.kind == "tests":  # the checks of a learner's tests share their findings, so their order matters
        waiting.clear()
    early: dict[str, TimedResult] = {}  # by the check's name
    early_seconds = 0.0

    loop = CheckLoop(session)
    for check in exercise.checks:
        if not loop.would_run(check):
            yield loop.run(check)
            continue

        while waiting and check.task < focus and early_seconds < HEAD_START_SECONDS + session.used_seconds:
            later_check = waiting.popleft()
            ahead = second.take_pass(later_check) or run_early(session, later_check)
            early[ahead.result.name] = ahead
            early_seconds += ahead.seconds
            if ahead.result.verdict is not Verdict.PASS:
                waiting.clear()
            yield replace(ahead.result, is_early=True)

        known = early.get(check.name) or second.take_pass(check)
        if known and known.seconds < session.seconds_left():
            session.used_seconds += known.seconds
            loop.results.append(known.result)
            yield known.result
        else:
            yield loop.run(check)
