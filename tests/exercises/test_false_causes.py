"""A cause isn't offered if the trace or the code contradicts it, or if it's about a later task."""

import re
from dataclasses import replace
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.acts import Act, attach_step_fields
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.diagnosis import diagnose, is_repeated_token_failure
from exercises.grader.judging.misconceptions import Form, Misconception, RecordedVerdicts
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.process.workspace import open_host
from tests import small_exercise
from tests.exercises import grown_queue_stages
from tests.exercises.graded_answers import up_to
from tests.exercises.own_queue_stages import after_task
from tests.exercises.sample_answers import changed
from tests.small_exercise import EXERCISE

OWN_QUEUE = find("your_own_queue")


def grade(exercise, source, **options):
    with open_host() as host:
        grading = runner.Grading(exercise, Answer(source, PurePosixPath("answer.py")), host, seed=1, **options)
        list(grading.run())
        return replace(grading.result, diagnosis=grading.prove_mistake() or grading.guess_mistake())


def cause(result):
    return result.diagnosis and result.diagnosis.misconception


A_POLLS = "  0.0 s  A polls -> J1, token abc"
B_COMPLETES = "  1.0 s  B completes J1 with token abc -> accepted"
C_POLLS = "  2.0 s  C polls -> nothing"
RECORDED = "The promise.\n      1.0 s  B completes J1 with token T1 -> accepted   <-- here"


def mistake(name, report=""):
    form = Form((), "check", RecordedVerdicts({"check": "wrong"}, report))
    return Misconception(name, name, "", ("1", "2", "3"), (form,))


def failure(*trace, how="wrong", **fields):
    return CheckResult("check", 1, 1, "", Verdict.FAIL, how=how, trace=trace, **fields)


@pytest.mark.parametrize(
    ("failed", "is_named"),
    [
        (failure(A_POLLS), True),
        (failure(A_POLLS, B_COMPLETES), True),
        (failure(A_POLLS, B_COMPLETES, C_POLLS), False),
        (failure(A_POLLS, B_COMPLETES, C_POLLS, here=1), True),
        (failure(A_POLLS, B_COMPLETES, C_POLLS, hidden=True), True),
    ],
    ids=["sooner", "at that step", "later", "marked at that step", "in a random script"],
)
def test_a_mistake_is_not_named_if_the_answer_gets_past_its_step(failed, is_named):
    assert (diagnose([failed], [mistake("known", RECORDED)]) is not None) is is_named


def test_a_mistake_whose_step_has_passed_is_no_rival():
    found = diagnose([failure(B_COMPLETES, C_POLLS)], [mistake("refuted", RECORDED), mistake("other")])
    assert (found.misconception, found.rivals) == ("other", ())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("at + min(backoff", "at + min(backoff - 1", None),
        ("at + min(backoff", "min(backoff", "backoff_from_another_time"),
        (" and job.run_at <= now", "", "run_at_ignored"),
    ],
)
def test_a_retry_that_comes_too_early_gets_only_a_cause_that_fits_its_time(old, new, expected):
    assert cause(grade(up_to(OWN_QUEUE, "late_poll"), changed(after_task(4), (old, new)), begun=4)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("condition", "is_told"), [("job.run_at < now", True), ("job.run_at != now", False)])
def test_only_an_answer_with_a_strict_comparison_is_told_that_a_job_is_ready_late(condition, is_told):
    source = changed(after_task(1), ("== JobStatus.PENDING]", f"== JobStatus.PENDING and {condition}]"))
    assert (cause(grade(OWN_QUEUE, source)) == "ready_after_its_run_at") is is_told


@pytest.mark.parametrize(
    ("comparison", "is_late"),
    [
        ("heap[0][0] < now", True),
        ("self.time.now() > due", True),
        ("job.run_at >= t", True),
        ("t <= job.run_at", True),
        ("job.run_at <= now", False),
        ("job.run_at > now", False),
        ("now > job.lease_until", False),
        ("job.lease_until < self.time.now()", False),
    ],
)
def test_a_job_is_ready_late_only_by_a_comparison_that_excludes_now(comparison, is_late):
    assert OWN_QUEUE.find_mistake("ready_after_its_run_at").matches_code_patterns(comparison) is is_late


@pytest.mark.slow
def test_a_mistake_of_a_later_task_is_named_only_once_that_task_is_reached():
    known = EXERCISE.find_mistake("by_id_and_running")  # a check of task 2 shows it best
    source = known.applied_to(small_exercise.after_task(1))
    of_task_2 = replace(EXERCISE, misconceptions=(known,))
    assert cause(grade(of_task_2, source, begun=1)) is None
    assert cause(grade(of_task_2, source, begun=2)) == known.id

    of_both_tasks = replace(EXERCISE, misconceptions=(replace(known, also_in_tasks=(1,)),))
    assert cause(grade(of_both_tasks, source, begun=1)) == known.id


# By exercise and task, the words that this task introduces.
NEW_WORDS = {
    "charge_and_receipt": {2: "commit|database", 3: "mail|receipt"},
    "resumable_import": {3: "checkpoint", 4: "cancel"},
    "newest_wins": {2: "etag|zombie|if_match", 3: "delete|deletion|tombstone"},
    "your_own_queue": {
        2: "expir",
        3: "token|zombie",
        4: "backoff|back\\w* off",
        5: "dead|redriv",
        6: "priorit|cancel",
    },
    "your_queue_grows": {2: "band|cycle", 3: "tenant", 4: "jitter", 5: "key", 6: "store|power cut"},
}


@pytest.mark.parametrize("short", NEW_WORDS)
def test_a_mistakes_words_are_not_about_a_later_task_unless_the_code_shows_it(short):
    exercise = find(short)
    task_of = {check.name: check.task for check in exercise.checks}
    for known in exercise.misconceptions:
        first_task = min(task_of[form.killed_by] for form in known.forms)
        words = " ".join([known.title, known.sentence, *known.hints])
        for task, pattern in NEW_WORDS[short].items():
            if task > first_task and not known.code_has:
                assert not re.search(pattern, words, re.IGNORECASE), known.id


WITH_REPEATED_TOKEN = attach_step_fields(B_COMPLETES, Act("completes J1", has_repeated_token=True))


@pytest.mark.parametrize(
    ("failed", "is_repeated"),
    [
        (failure(how="token again, later"), True),
        (failure(A_POLLS, WITH_REPEATED_TOKEN, how="accepted"), True),
        (failure(A_POLLS, B_COMPLETES, how="accepted"), False),
        (failure(A_POLLS, WITH_REPEATED_TOKEN, how="wrong status"), False),
        (failure(WITH_REPEATED_TOKEN, "  1.0 s  cancel J1 -> accepted", how="accepted"), False),
    ],
)
def test_a_repeated_token_counts_only_if_the_failure_is_about_it(failed, is_repeated):
    assert is_repeated_token_failure(failed) is is_repeated


@pytest.mark.slow
@pytest.mark.parametrize(
    ("short", "check", "source", "right", "wrong"),
    [
        (
            "your_own_queue",
            "dies_again",
            after_task(5),
            'f"T{self.hand_outs}"',
            'f"{job.id}-{job.attempts}-{now}"',
        ),
        (
            "your_queue_grows",
            "tokens_stay_new",
            grown_queue_stages.after_task(6),
            "uuid.uuid4().hex",
            "str(now)",
        ),
    ],
    ids=["after a redrive", "after a restart"],
)
def test_a_token_that_repeats_gets_its_cause_and_a_hint(short, check, source, right, wrong):
    exercise = runner.restrict_to_check(find(short), check)
    exercise = replace(exercise, misconceptions=exercise.misconceptions[:1])
    diagnosis = grade(exercise, changed(source, (right, wrong))).diagnosis
    assert diagnosis.title == "The same token was issued twice"
    assert diagnosis.hints[0].startswith("Look at how you build a token.")
