"""Answers that many threads share (ex06), and the whole queue with its hidden families (ex07)."""

import logging
import re
from pathlib import Path, PurePosixPath

import pytest

from exercises.grader import ExerciseError
from exercises.grader.judging import runner
from exercises.grader.judging.records import Verdict
from exercises.grader.reports import report
from tests.exercises.graded_answers import (
    SHARED,
    WHOLE,
    built,
    grade_patiently,
    meeting,
    named,
    patient,
    report_text,
)

pytestmark = pytest.mark.slow


@pytest.mark.long
def test_a_run_is_replayed_by_its_id() -> None:
    """Only that check, only that way to meet, and the same finding."""
    text = built(SHARED, "poll_without_lock")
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
    text, path = SHARED.text("solution.py").encode(), Path("answers/ex06_exactly_one_worker.py")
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
    with pytest.raises(ExerciseError, match="isn't the id of a run in ex06"):
        runner.replay(SHARED, text, path, "nobody/AB")


def test_a_deadlock_of_any_two_methods_is_replayed_by_its_id() -> None:
    """The id begins with the circumstance and the two."""
    text = built(SHARED, "two_locks_in_two_orders")
    found = named(grade_patiently(SHARED.id, text, "no_deadlock"), "no_deadlock")
    assert (found.how, found.schedule.partition("/")[0]) == ("deadlock", "busy:poll+complete")
    path = PurePosixPath(f"answers/{SHARED.id}.py")
    again = runner.replay(SHARED, text.encode(), path, f"no_deadlock/{found.schedule}").checks[0]
    assert (again.verdict, again.trace, again.got) == (Verdict.FAIL, found.trace, found.got)


@pytest.mark.long
def test_slots_make_no_right_answer_slow_and_hide_no_race() -> None:
    """What they make is a place in each object, and nothing that objects share."""
    slots = 'class SharedQueue:\n    __slots__ = ("_lock", "_jobs", "_tokens")\n'
    right = SHARED.text("solution.py").replace("class SharedQueue:\n", slots, 1)
    assert grade_patiently(SHARED.id, right).passed
    wrong = built(SHARED, "token_counter_unlocked").replace("class SharedQueue:\n", slots, 1)
    assert slots in wrong
    assert named(grade_patiently(SHARED.id, wrong), "two_jobs_two_workers").verdict is Verdict.FAIL


def test_a_pass_says_what_was_tried_and_how_far() -> None:
    """Numbers of schedules by switches, and of how many."""
    note = meeting(SHARED.text("solution.py")).note
    assert note.startswith("tried ")
    assert "interleavings: 2 without an interruption, " in note
    assert note.endswith(" random ones with more")


SPY = """        print("submitted", type, priority, run_at_millis)
        with self._lock:
            run_at"""


def test_a_hidden_family_that_fails_is_named_and_nothing_else_is_reported() -> None:
    """No step of the story, no number of it, not even what the answer prints."""
    text = built(WHOLE, "renewal_may_shorten").replace("        with self._lock:\n            run_at", SPY, 1)
    result = grade_patiently(WHOLE.id, text, "renewals")
    check = named(result, "renewals")
    assert check.verdict is Verdict.FAIL
    assert (check.trace, check.expected, check.got, check.printed, check.line) == (
        ("a hidden script of the family 'renewals'",),
        "",
        "",
        "",
        None,
    )
    words = report_text(result, WHOLE)
    assert "Hidden family 'renewals'" in words
    assert "submitted" not in words
    assert "checks pass" not in words
    assert not result.passed


def test_what_only_the_last_hidden_family_finds_is_reported_as_a_short_story() -> None:
    """There is no other way to learn of it. The story is cut to what matters, and its instants are plain."""
    longer = "            job.lease_until = max(job.lease_until, now + lease_millis)\n"
    text = WHOLE.text("solution.py").replace(longer, f"{longer}            job.last_error = None\n")
    check = named(grade_patiently(WHOLE.id, text, "anything"), "anything")
    assert (check.verdict, check.got) == (Verdict.FAIL, "last_error None")
    steps = [step for step in check.trace if not step.endswith("time passes")]
    assert len(steps) <= 6
    assert re.search(r"renews J\d for .* -> accepted$", steps[-2])


def test_a_story_of_many_calls_is_cut_to_those_that_matter() -> None:
    """The example tries ten refusals, and one is wrong."""
    check = named(grade_patiently(WHOLE.id, built(WHOLE, "retry_of_anything"), "refused"), "refused")
    assert [step.strip() for step in check.trace] == [
        "0.0 s  JobQueue(clock, max_attempts=3, base_backoff=1_000, max_backoff=60_000)",
        "0.0 s  submit mail, priority 0 -> J1",
        "0.0 s  retry_dead J1 -> accepted",
    ]


@pytest.mark.long
def test_the_numbers_of_hidden_families_are_drawn_anew_and_logged(caplog: pytest.LogCaptureFixture) -> None:
    """Two checks have two seeds, unless somebody gives one."""
    path, text = PurePosixPath("answers/ex07_whole_queue.py"), WHOLE.text("solution.py").encode()
    with caplog.at_level(logging.INFO, logger="exercises.grader.judging.case"):
        for seed in (None, None, 7):
            assert runner.run(patient(WHOLE), text, path, copies=False, seed=seed).passed
    seeds = [message.rpartition(" ")[2] for message in caplog.messages if "family order" in message]
    assert len(seeds) == 3
    assert seeds[0] != seeds[1]
    assert seeds[2] == "7"


@pytest.mark.long
@pytest.mark.parametrize("name", ["poll_without_lock", "two_locks_in_two_orders", "token_counter_unlocked"])
def test_a_second_run_finds_the_same(name: str) -> None:
    """To the letter, with the id of the run."""
    text = built(SHARED, name).encode()
    path = PurePosixPath(f"answers/{SHARED.id}.py")
    assert runner.run(patient(SHARED), text, path, copies=False) == grade_patiently(SHARED.id, text.decode())
