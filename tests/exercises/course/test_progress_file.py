"""What progress.json keeps of results, resets and damage, and where it leads next. No answer is run."""

import json
from dataclasses import asdict, replace

import pytest

from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.course.progress.progress_file import MAX_ID_CHARS, MAX_VERSION, VERSION, Progress
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.judging.records import CheckResult, Diagnosis, Result, Verdict
from tests.small_exercise import EXERCISE

OWN_QUEUE = find("your_own_queue")
IDS = [exercise.id for exercise in catalogue()]
PASS, FAIL = Verdict.PASS, Verdict.FAIL


@pytest.fixture
def progress(tmp_path):
    return Progress.read(tmp_path)


def result_of(*verdicts, reason=""):
    """Return a result of the small exercise with one check and one point for each task."""
    checks = [
        CheckResult(f"check_{task}", task, 1, "A promise.", verdict, reason=reason)
        for task, verdict in enumerate(verdicts, start=1)
    ]
    return Result(EXERCISE.id, "answer.py", tuple(checks))


def read_from(tmp_path, **fields):
    file = tmp_path / "progress.json"
    file.write_text(json.dumps({"version": VERSION, "exercises": {}} | fields), encoding="utf-8")
    return Progress.read_file(file)


def test_a_pass_and_the_best_score_outlast_a_worse_answer(progress):
    progress.record_result(result_of(PASS, FAIL), b"first")
    assert not progress.has_passed(EXERCISE.id)
    progress.record_result(result_of(PASS, PASS), b"second")
    progress.record_result(result_of(PASS, FAIL), b"third")

    state = progress.of(EXERCISE.id)
    assert (state.points, state.best, state.possible, state.passed) == (1, 2, 2, False)
    assert (state.check, state.verdict) == ("check_2", "fail")
    assert progress.has_passed(EXERCISE.id)


def test_an_answers_mark_is_the_one_that_earlier_releases_stored(progress):
    """With another, an upgrade would make each answer count as changed, and start its hints again."""
    progress.record_result(result_of(PASS), b"abc")
    assert progress.of(EXERCISE.id).answer == "ba7816bf8f01"


def test_a_pass_leaves_no_check_to_explain(progress):
    progress.record_result(result_of(PASS, FAIL), b"first")
    progress.record_result(result_of(PASS, PASS), b"second")
    state = progress.of(EXERCISE.id)
    assert (state.check, state.verdict, state.finding) == (None, "", [])


@pytest.mark.parametrize(("rivals", "stored"), [((), "late_by_one"), (("another",), None)])
def test_only_a_diagnosis_without_rivals_is_stored(progress, rivals, stored):
    diagnosis = Diagnosis("late_by_one", "A title", "A sentence.", "check_1", (), exact=True, rivals=rivals)
    progress.record_result(replace(result_of(FAIL), diagnosis=diagnosis), b"")
    state = progress.of(EXERCISE.id)
    assert state.misconception == stored
    assert state.met == (["check_1", stored] if stored else ["check_1"])


def test_a_typo_that_stops_the_whole_file_leaves_the_learner_at_their_task(progress):
    progress.record_result(result_of(PASS, FAIL), b"first")
    assert progress.current_task(EXERCISE) == 2
    progress.record_result(result_of(FAIL, FAIL, reason="The file has a syntax error."), b"second")
    assert progress.current_task(EXERCISE) == 2


def test_an_undecided_task_stays_so_until_it_passes(progress):
    progress.of(EXERCISE.id).undecided_tasks = [1, 2]
    progress.record_result(result_of(PASS, FAIL), b"")
    assert progress.of(EXERCISE.id).undecided_tasks == [2]


def test_an_older_file_finds_its_task_by_the_reported_check(progress):
    assert progress.current_task(EXERCISE) == 1
    last = EXERCISE.checks[-1]
    progress.of(EXERCISE.id).check = last.name
    assert progress.current_task(EXERCISE) == last.task


def test_a_task_is_built_once_the_learner_is_past_it(progress):
    progress.exercises[OWN_QUEUE.id] = ExerciseProgress(open_task=4, undecided_tasks=[2])
    assert [task for task in range(1, 9) if progress.has_built(task)] == [1, 3]


def test_the_last_step_is_open_between_the_pass_and_paying_once(progress):
    assert not progress.is_at_last_step()
    progress.of(OWN_QUEUE.id).passed = True
    assert progress.is_at_last_step()
    progress.of(OWN_QUEUE.id).has_paid_once = True
    assert not progress.is_at_last_step()


def test_each_damaged_file_is_kept_under_the_next_number(tmp_path):
    file = tmp_path / "progress.json"
    for damage in "abc":
        file.write_text(damage, encoding="utf-8")
        progress = Progress.read_file(file)
        progress.write()
        progress.write()
    kept = {path.name: path.read_text(encoding="utf-8") for path in tmp_path.glob("*.broken-*")}
    assert kept == {"progress.broken-1.json": "a", "progress.broken-2.json": "b", "progress.broken-3.json": "c"}


def test_a_file_that_cannot_be_read_is_named_with_the_reason(tmp_path):
    (tmp_path / "progress.json").mkdir()
    assert Progress.read_file(tmp_path / "progress.json").ignored == ["all (it isn't a regular file)"]


@pytest.mark.parametrize(
    ("version", "is_damaged"),
    [(0, True), (1, False), (MAX_VERSION, False), (MAX_VERSION + 1, True), (True, True)],
)
def test_an_impossible_version_is_damage(tmp_path, version, is_damaged):
    assert bool(read_from(tmp_path, version=version).ignored) == is_damaged


def test_a_file_of_a_newer_kit_is_never_replaced(tmp_path):
    progress = read_from(tmp_path, version=VERSION + 1)
    before = progress.path.read_bytes()
    with pytest.raises(ExerciseError, match="newer jobkit"):
        progress.write()
    assert progress.path.read_bytes() == before


def test_a_name_that_is_too_long_is_ignored_and_the_rest_is_read(tmp_path):
    longest, too_long = "x" * MAX_ID_CHARS, "x" * (MAX_ID_CHARS + 1)
    assert read_from(tmp_path, last=longest).last == longest

    exercises = {too_long: {}, longest: asdict(ExerciseProgress(points=-1, best=2))}
    progress = read_from(tmp_path, last=too_long, missions=[], course=[], exercises=exercises)
    assert (progress.last, list(progress.exercises), progress.of(longest).best) == (None, [longest], 2)
    assert progress.ignored == [
        "last",
        "missions",
        "the course",
        "an exercise with a long name",
        f"points of {longest}",
    ]


def test_of_version_1_only_the_scores_are_read(tmp_path):
    progress = read_from(tmp_path, version=1, exercises={EXERCISE.id: {"best": 3, "check": "gone"}})
    assert progress.of(EXERCISE.id) == ExerciseProgress(best=3)


@pytest.mark.parametrize(
    ("path", "after", "still_open", "following"),
    [
        (
            "all",
            "tenants_and_cost",
            ["dead_letters_and_redrive", "durable_claim", "skip_locked"],
            "durable_claim",
        ),
        ("all", "tenants_and_cost", ["dead_letters_and_redrive"], "dead_letters_and_redrive"),
        ("all", "tenants_and_cost", ["tenants_and_cost", "your_own_queue", "your_queue_grows"], None),
        ("all", "coding_round", ["dead_letters_and_redrive"], None),  # a coding round repeats the earlier ones
        ("all", "your_own_queue", ["dead_letters_and_redrive"], "dead_letters_and_redrive"),
        ("safe", "dead_letters_and_redrive", ["tenants_and_cost", "charge_and_receipt"], "charge_and_receipt"),
        (
            "safe",
            "dead_letters_and_redrive",
            ["tenants_and_cost", "skip_locked"],
            "tenants_and_cost",
        ),  # neither is on that path
    ],
)
def test_the_next_exercise_is_an_open_one_and_on_the_path_if_possible(
    progress, path, after, still_open, following
):
    progress.course.path = path
    for exercise in catalogue():
        progress.of(exercise.id).has_passed = exercise.short not in still_open
    found = progress.next_open_id([exercise.id for exercise in catalogue()], find(after))
    assert (find(found).short if found else None) == following


def test_the_closing_words_fit_what_was_finished(progress):
    progress.record_start(EXERCISE.id)
    assert progress.closing_words(IDS).startswith("That was the last exercise.")
    progress.record_start(OWN_QUEUE.id)
    assert progress.closing_words(IDS).startswith("Your queue is finished.")
    for name in IDS:
        progress.of(name).has_passed = True
    assert progress.closing_words(IDS) == "All exercises are done."
