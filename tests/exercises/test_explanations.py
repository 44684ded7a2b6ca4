"""A report states only what a repair has proved, shows the learner's own values, and has a next step."""

from dataclasses import replace
from pathlib import Path

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.copies import is_copy
from exercises.grader.judging.misconceptions import apply_replacements
from tests.exercises.graded_answers import need_server_for, patient, report_text, up_to
from tests.small_exercise import EXERCISE

pytestmark = pytest.mark.slow

DEBUGGER = "jobkit check ex60 --debug"
UP_TO_EXPIRY = up_to(EXERCISE, "says_why")
JOBS = "self._jobs: dict[str, _Job] = {}"


def report_on(*edits, exercise=UP_TO_EXPIRY, every=False):
    exercise = replace(patient(exercise), independent=())
    source = apply_replacements(exercise.text("solution.py"), edits, "solution.py")
    result = runner.run(exercise, source.encode(), Path("answer.py"), is_learners=False, seed=1)
    return " ".join(report_text(result, exercise, every=every).split())


def test_a_proved_slip_shows_its_line_and_no_harmless_one_of_its_kind():
    report = report_on(("job.last_error = error", "unused = 1,\n        job.last_error = error,"))
    assert "The mistake in your code: A trailing comma" in report
    assert "job.last_error = error, repaired job.last_error = error Next" in report
    assert "Got: last_error ('lease expired',)" in report
    assert "unused" not in report


def test_a_likeness_is_only_a_common_cause():
    report = report_on(('"lease expired")', '"expired")'))
    title = "An expired lease records the wrong error message"
    assert f"A common cause of this failure: {title}. Check whether" in report
    assert "mistake in your code" not in report
    assert "keeps state" not in report


def test_a_shared_default_is_proved_at_its_function():
    report = report_on(
        ("rest_millis: int)", "rest_millis, jobs={})"),
        (JOBS, "self._jobs = jobs"),
        exercise=find("dead_letters_and_redrive"),
    )
    assert "rest_millis, jobs={}) -> None:" in report


def test_a_trace_says_that_a_global_survives_from_other_runs():
    edits = [("class DeadLetterQueue:", "JOBS = {}\nclass DeadLetterQueue:"), (JOBS, "self._jobs = JOBS")]
    assert "keeps state from earlier runs" in report_on(*edits, exercise=find("dead_letters_and_redrive"))


def test_a_returned_error_is_shown_as_the_learner_wrote_it():
    report = report_on(("return job_id", "return StaleTokenError('late')"))
    assert "StaleTokenError('late')" in report
    assert "use `raise` instead of `return`" in report


@pytest.mark.parametrize("statement", ["raise MemoryError", "return job_idd", "return 7"])
def test_a_failure_without_a_diagnosis_has_its_rule_its_line_and_the_debugger(statement):
    report = report_on(("return job_id", statement), every=True)
    assert f"In the check: {EXERCISE.checks[0].promise}" in report
    assert statement in report
    assert DEBUGGER in report


@pytest.mark.parametrize(
    ("old", "new", "is_same"),
    [
        ("guard", "lock", True),
        ("first", "best", True),
        ("jobs", "rows", True),
        ("RLock", "Lock", False),
        ("min", "max", False),
        ("popleft", "pop", False),
    ],
)
def test_a_copy_can_rename_its_own_names_but_not_pythons(old, new, is_same):
    original = "def first(self, jobs):\n    self.guard = threading.RLock()\n    return min(jobs.popleft())"
    assert is_copy(original.replace(old, new), [original]) is is_same


def test_a_cut_script_is_described_by_its_rule_and_not_by_jobs_that_it_has_lost():
    exercise = runner.restrict_to_check(patient(find("coding_round")), "best_first")
    source = exercise.text("solution.py").replace("(-job.priority, job.run_at, job.number)", "job.number")
    (check,) = runner.run(exercise, source.encode(), Path("answer.py"), is_learners=False).checks
    assert "J7" not in " ".join(check.trace)
    assert check.about == (
        "poll() must pick a ready job by highest priority, then earliest run_at, then first submitted."
    )


@pytest.mark.parametrize(
    "block",
    [
        "{}[0]|unreached = 1",
        "{}[0]|return 'unreached'",
        "if not job_id:|    unreached = 1",
        "if not job_id:|    return 'unreached'",
        "if job_id:|    ran = 1|else:|    unreached = 1",
        "if job_id:|    ran = 1|else:|    return 'unreached'",
        "for _ in ():|    return 'unreached'",
        "try:|    ran = 1|except OSError:|    unreached = 1",
    ],
)
def test_a_call_is_not_said_to_end_at_a_line_that_did_not_run(block):
    code = f"with __import__('contextlib').suppress(KeyError):|{block}".replace("|", "\n            ")
    report = report_on(("return job_id", code), every=True)
    assert "returned at answer.py" in report
    assert "unreached" not in report


@pytest.mark.parametrize("error", ["StaleTokenError", "NotImplementedError"])
def test_an_example_that_raises_on_import_is_named(error):
    example = f"def refuse():\n    raise {error}\nrefuse()\nclass TokenQueue:"
    assert "calls this code when the file is imported: `refuse()`" in report_on(("class TokenQueue:", example))


def test_a_with_that_closes_the_connection_is_told_how_to_begin_a_transaction():
    exercise = patient(find("skip_locked"))
    need_server_for(exercise)
    source = exercise.text("solution.py").replace("_connection.transaction():", "_connection:")
    result = runner.run(exercise, source.encode(), Path("answer.py"), is_learners=False)
    assert "`with connection.transaction():`" in " ".join(report_text(result, exercise).split())
