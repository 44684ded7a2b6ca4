"""A race that fails can be replayed by its id, and one that passes says what was tried."""

from pathlib import Path, PurePosixPath

import pytest

from exercises.grader import ExerciseError
from exercises.grader.judging import runner
from exercises.grader.judging.records import Verdict
from exercises.grader.reports import report
from tests.exercises.graded_answers import (
    SEED,
    SHARED,
    built,
    grade_patiently,
    meeting,
    named,
    patient,
    run_alone,
)

pytestmark = pytest.mark.slow


@pytest.mark.long
def test_a_run_is_replayed_by_its_id() -> None:
    """Only that check, only that way to meet, and the same finding."""
    text = built(SHARED, "poll_unlocked")
    found = meeting(text)
    path = PurePosixPath(f"answers/{SHARED.id}.py")
    again = runner.replay(SHARED, text.encode(), path, f"one_job_two_workers/{found.schedule}").checks[0]
    assert (again.verdict, again.trace, again.got) == (Verdict.FAIL, found.trace, found.got)
    whole = runner.replay(SHARED, text.encode(), path, "one_job_two_workers/AB")
    assert whole.passed
    assert any("A polls" in step for step in whole.checks[0].trace)
    reported = [line.text for line in report.build_replay_report(whole)]
    assert reported[0] == "The check passes in this run."
    assert not any("<-- here" in text for text in reported)


def test_an_id_that_fits_nothing_is_explained() -> None:
    """A line to which no thread comes, and a name that no check has."""
    text, path = SHARED.text("solution.py").encode(), Path("answers/coding_round.py")
    lost = runner.replay(SHARED, text, path, "one_job_two_workers/AB-A9999").checks[0]
    assert (lost.verdict, "A9999" in lost.reason) == (Verdict.INCONCLUSIVE, True)
    assert lost.trace == ()
    for way in ("AB-C5", "ZZ-Z1", "AB" + "-A70" * 2_000, "poll+view/AB"):
        odd = runner.replay(SHARED, text, path, f"one_job_two_workers/{way}").checks[0]
        assert (odd.verdict, "does not fit" in odd.reason) == (Verdict.INCONCLUSIVE, True), way
    unknown = runner.replay(SHARED, text, path, "no_deadlock/AB-A93").checks[0]
    assert (unknown.verdict, "doesn't match any pair of calls" in unknown.reason) == (
        Verdict.INCONCLUSIVE,
        True,
    )
    with pytest.raises(ExerciseError, match="isn't the id of a run in coding_round"):
        runner.replay(SHARED, text, path, "nobody/AB")


def test_a_deadlock_of_any_two_methods_is_replayed_by_its_id() -> None:
    """The id begins with the circumstance and the two."""
    text = built(SHARED, "two_locks_in_two_orders")
    found = run_alone(text, "no_deadlock")
    assert (found.how, found.schedule.partition("/")[0]) == ("deadlock", "busy:complete+poll")
    path = PurePosixPath(f"answers/{SHARED.id}.py")
    again = runner.replay(SHARED, text.encode(), path, f"no_deadlock/{found.schedule}").checks[0]
    assert (again.verdict, again.trace, again.got) == (Verdict.FAIL, found.trace, found.got)


@pytest.mark.long
def test_slots_make_no_right_answer_slow_and_hide_no_race() -> None:
    """What they make is a place in each object, and nothing that objects share."""
    slots = 'class JobQueue:\n    __slots__ = ("time", "policy", "jobs", "lock")\n'
    right = SHARED.text("solution.py").replace("class JobQueue:\n", slots, 1)
    assert grade_patiently(SHARED.id, right).passed
    wrong = built(SHARED, "poll_unlocked").replace("class JobQueue:\n", slots, 1)
    assert slots in wrong
    assert meeting(wrong).verdict is Verdict.FAIL


def test_a_pass_says_what_was_tried_and_how_far() -> None:
    """Numbers of schedules by switches, and of how many."""
    note = meeting(SHARED.text("solution.py")).note
    assert note.startswith("tried ")
    assert "interleavings: 2 without an interruption, " in note
    assert note.endswith(" random ones with more")


def test_a_story_of_many_calls_is_cut_to_those_that_matter() -> None:
    """The example tries ten refusals, and one is wrong."""
    check = named(grade_patiently(SHARED.id, built(SHARED, "retry_of_anything"), "refused"), "refused")
    assert [step.strip() for step in check.trace] == [
        "0.0 s  JobQueue(clock, RetryPolicy(3, 1_000, 60_000))",
        "0.0 s  submit mail, priority 0 -> J1",
        "0.0 s  retry_dead J1 -> accepted",
    ]


@pytest.mark.long
@pytest.mark.parametrize("name", ["poll_unlocked", "two_locks_in_two_orders", "submit_in_two_steps"])
def test_a_second_run_finds_the_same(name: str) -> None:
    """To the letter, with the id of the run."""
    text = built(SHARED, name).encode()
    path = PurePosixPath(f"answers/{SHARED.id}.py")
    assert runner.run(patient(SHARED), text, path, is_learners=False, seed=SEED) == grade_patiently(
        SHARED.id, text.decode()
    )
