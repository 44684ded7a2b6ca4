"""How the grader's tests grade a text as if a learner had written it; patiently, where threads share it."""

import os
import tempfile
from dataclasses import replace
from functools import cache
from pathlib import PurePosixPath

from exercises.checking import attempts
from exercises.grader.judging import catalogue, runner
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Result, Verdict
from exercises.grader.reports import report
from exercises.grader.verify.grading_pool import grade_answers
from tests.databases import need_postgres
from tests.small_exercise import EXERCISE

SHOWN_PATH = PurePosixPath("answers/ex60_tokens.py")  # the agreed words are the same on every system
LAST_TASK = ("failed_and_ready", "zombie_fails", "token_after_failure")  # they call `fail` whatever it does
# These call `fail` too, but only if the ones before have passed.
WAITING = ("no_time_between", "third_attempt")


def need_server_for(exercise: Exercise) -> None:
    """Skip a test of an exercise that needs a server where there is none; where CI is set, fail."""
    if exercise.server and "JOBKIT_PG_DSN" not in os.environ:
        of_this_test, tempfile.tempdir = tempfile.tempdir, None  # the server outlives the test that starts it
        try:
            os.environ["JOBKIT_PG_DSN"] = need_postgres()  # the tests' own server serves the grader as well
        finally:
            tempfile.tempdir = of_this_test


@cache
def grade(text: str) -> Result:
    """Check one text against the small exercise; a text that several tests look at is run once."""
    return runner.run(EXERCISE, text.encode(), SHOWN_PATH, is_learners=False)


def known(text: str) -> Result:
    """Read what the one grading pass has found about one of the small exercise's own texts."""
    return replace(grade_answers(EXERCISE, [text], 1)[0], path=str(SHOWN_PATH))


def report_text(result: Result, exercise: Exercise, watch: str | None = None, *, every: bool = False) -> str:
    """The report as text without colour."""
    return "".join(f"{line.text}\n" for line in report.build_report(result, exercise, watch, every=every))


def named(result: Result, name: str) -> CheckResult:
    """The outcome of one check."""
    return next(check for check in result.checks if check.name == name)


def verdicts(result: Result) -> dict[str, Verdict]:
    """All outcomes by check."""
    return {check.name: check.verdict for check in result.checks}


SHARED = catalogue.find("coding_round")  # its queue is shared between threads
SEED = 1


def up_to(exercise: Exercise, last: str) -> Exercise:
    """The exercise without the checks after one of them."""
    names = [check.name for check in exercise.checks]
    return replace(exercise, checks=exercise.checks[: names.index(last) + 1])


@cache
def grade_patiently(exercise_id: str, text: str, last: str = "") -> Result:
    """Check one text, with patience, up to one check; a text that several tests look at is run once."""
    exercise = patient(catalogue.find(exercise_id))
    path = PurePosixPath(f"answers/{exercise_id}.py")
    some = up_to(exercise, last) if last else exercise
    return runner.run(some, text.encode(), path, is_learners=False, seed=SEED)


def run_alone(text: str, name: str) -> CheckResult:
    """Run one check of coding_round, with patience."""
    exercise = runner.restrict_to_check(patient(SHARED), name)
    return runner.run(
        exercise, text.encode(), PurePosixPath("answers/coding_round.py"), is_learners=False
    ).checks[0]


MEETING = "one_job_two_workers"


def meeting(text: str) -> CheckResult:
    """What the first race finds in an answer to coding_round, without the checks that come before it."""
    return run_alone(text, MEETING)


def built(exercise: Exercise, name: str) -> str:
    """The solution with one misconception built in."""
    wrong = next(one for one in exercise.misconceptions if one.id == name)
    return wrong.applied_to(exercise.text("solution.py"))


def patient(exercise: Exercise) -> Exercise:
    """The exercise with more time for everything."""
    return replace(exercise, limits=replace(exercise.limits, call_seconds=20.0, total_seconds=60.0))


def replace_grading(monkeypatch, find_result):
    """Let `find_result(exercise, text, path)` stand in for the checks and the diagnosis of a learner's file."""

    class KnownGrading(runner.Grading):
        def run(self, _focus=0, **_):
            answer = self.session.answer
            self.found = find_result(self.session.exercise, answer.source.encode(), answer.path)
            self.result = replace(self.found, diagnosis=None)
            yield from ()

        def prove_mistake(self, *_):
            return self.found.diagnosis

        def guess_mistake(self):
            return None

    monkeypatch.setattr(attempts, "Grading", KnownGrading)
