"""A task's `earns` fixes its points, so that adding a check changes no score."""

from dataclasses import replace
from pathlib import PurePosixPath

import pytest

from exercises.classroom.grading.assigned_tasks import narrow_to_tasks
from exercises.classroom.grading.record import CheckMark, Grade
from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import BadExerciseError, find, load
from exercises.grader.judging.records import Verdict
from exercises.grader.reports.report import build_report
from tests.exercises.classroom.classes import downloaded, jobkit, table_in
from tests.exercises.graded_answers import SEED, patient
from tests.exercises.own_queue_stages import after_task, with_a_deque

EARNS = "{ ends_on_time = 3, refusals_are_free = 1 }"


def load_rate_limit(folder, earns=EARNS, *, before=""):
    """Load the template of a teacher's exercise, with this table in its task, and more settings before it."""
    assert jobkit("new-exercise", "Rate limit", "--exercises", folder).exit_code == 0
    settings = folder / "ex51_rate_limit/exercise.toml"
    text = settings.read_text(encoding="utf-8").replace("[[tasks]]\n", f"[[tasks]]\nearns = {earns}\n")
    settings.write_text(f"{before}\n{text}", encoding="utf-8")
    return load(settings.parent)


def test_the_named_checks_get_their_points_and_the_others_get_none(tmp_path):
    assert {check.name: check.points for check in load_rate_limit(tmp_path).checks} == {
        "happy_path": 0,
        "keeps_the_limit": 0,
        "ends_on_time": 3,
        "refusals_are_free": 1,
    }


@pytest.mark.parametrize(
    ("earns", "said"),
    [
        ("{ ends_on_time = 3, refusals_are_free = 2 }", "task 1 is worth 4 points, but its checks add up to 5"),
        ("{}", "task 1 is worth 4 points, but its checks add up to 0"),
        ("{ ends_in_time = 4 }", "task 1 has 'ends_in_time' in `earns`, but that isn't the name of one of its"),
        ("{ ends_on_time = 4 }", "refusals_are_free is worth 0 points, so an answer could fail it"),
        ('{ ends_on_time = "4" }', "task 1: `earns` must be a table with a whole number"),
        ("{ ends_on_time = 5, refusals_are_free = -1 }", "whole number of points, at least 1"),
        ("{ ends_on_time = 3, refusals_are_free = true }", "whole number of points, at least 1"),
        ('["ends_on_time"]', "whole number of points, at least 1"),
    ],
)
def test_a_flaw_in_the_table_is_named(tmp_path, earns, said):
    with pytest.raises(BadExerciseError, match=said):
        load_rate_limit(tmp_path, earns)


def test_an_independent_check_does_not_vouch_for_the_checks_that_it_needs(tmp_path):
    with pytest.raises(BadExerciseError, match="happy_path is worth 0 points"):
        load_rate_limit(tmp_path, before='independent = ["keeps_the_limit"]')


PART_ONE = find("your_own_queue")
FINISHED = after_task(8)
TYPO_IN_VIEW = ("job.run_at, job.last_error)", "job.runat, job.last_error)")
ONE_JOB_FOR_EVERYBODY = ("job.status = JobStatus.RUNNING", "pass")
# By the task whose rule it breaks, an edit of the finished queue that few calls show.
OBSCURE_SLIPS = {
    "sorted_ids": (1, "(-job.priority, job.run_at)", "(-job.priority, job.run_at, job.id)"),
    "break_at_live": (
        2,
        '"lease expired")\n',
        '"lease expired")\n            elif job.status == JobStatus.RUNNING:\n                break\n',
    ),
    "any_live_token": (3, "token != job.token", "token not in [other.token for other in self.jobs.values()]"),
    "error_kept_first": (3, "job.last_error = error", "job.last_error = job.last_error or error"),
    "expiry_base_only": (4, "(job.attempts - 1)", '(0 if error == "lease expired" else job.attempts - 1)'),
    "attempts_is": (5, "job.attempts >= self", "job.attempts is self"),
    "weighted_key": (6, "(-job.priority, job.run_at)", "job.run_at - job.priority * 1_000_000"),
}


def grade(source, exercise=PART_ONE):
    """Grade without a diagnosis, which takes time and changes no points."""
    exercise = replace(patient(exercise), misconceptions=())
    return runner.run(exercise, source.encode(), PurePosixPath("answer.py"), seed=SEED, is_learners=False)


def edited(source, old, new):
    assert source.count(old) == 1
    return source.replace(old, new)


def test_part_one_keeps_its_total_and_weighs_the_main_ideas_most():
    assert [task.points for task in PART_ONE.tasks] == [8, 13, 14, 12, 9, 7, 4, 14]
    assert PART_ONE.points == 81


@pytest.mark.weekly
@pytest.mark.parametrize("design", [after_task, with_a_deque])
@pytest.mark.parametrize("task", range(8))
def test_a_task_that_is_not_begun_earns_nothing(design, task):
    later_tasks = narrow_to_tasks(PART_ONE, range(task + 1, 9))
    assert grade(design(task), later_tasks).points == 0


@pytest.mark.slow
def test_a_typo_in_view_costs_no_more_than_a_missing_view_or_a_broken_poll():
    with_typo = grade(edited(after_task(1), *TYPO_IN_VIEW))
    without_view = grade(edited(after_task(1), "return JobView(", "raise NotImplementedError("))
    with_broken_poll = grade(edited(after_task(1), *ONE_JOB_FOR_EVERYBODY))
    assert (with_typo.points, without_view.points, with_broken_poll.points) == (2, 2, 2)


@pytest.mark.weekly
def test_a_typo_in_view_costs_no_more_than_a_broken_poll_in_a_finished_queue():
    with_typo = grade(edited(FINISHED, *TYPO_IN_VIEW))
    assert with_typo.points >= grade(edited(FINISHED, *ONE_JOB_FOR_EVERYBODY)).points


@pytest.mark.weekly
@pytest.mark.parametrize("slip", OBSCURE_SLIPS)
def test_a_finished_queue_with_one_obscure_slip_keeps_most_of_its_points(slip):
    task, old, new = OBSCURE_SLIPS[slip]
    result = grade(edited(FINISHED, old, new))
    assert result.open_task == task
    assert 60 <= result.points < 81


@pytest.mark.slow
def test_the_list_of_all_checks_shows_which_have_points():
    first_task = narrow_to_tasks(PART_ONE, [1])
    report = build_report(grade(after_task(1), first_task), first_task, every=True)
    lines = [" ".join(line.text.split()) for line in report]
    assert {"pass submitted (2 points)", "pass in order (1 point)", "pass view stays"} <= set(lines)


@pytest.mark.slow
def test_a_pass_without_points_does_not_hide_that_the_assigned_task_is_not_begun(tmp_path):
    download = downloaded(
        tmp_path, {"ada/your_own_queue.py": after_task(1), "bo/your_own_queue.py": after_task(2)}
    )
    said = jobkit("grade", download, "--only", "your_own_queue", "--tasks", "2", "--out", tmp_path / "out")
    assert said.exit_code == 0
    assert [row["points"] for row in table_in(tmp_path / "out/grades.csv")] == ["0", "13"]
    assert "The code doesn't implement task 2 yet." in said.output


def test_an_undecided_check_without_points_is_not_called_zero_undecided_points():
    undecided = CheckMark("no_deadlock", 8, "", Verdict.INCONCLUSIVE, 0, 0, ("The time ran out.",))
    graded = Grade(PART_ONE.id, PART_ONE.title, "your_own_queue.py", 79, 81, passed=False, checks=(undecided,))
    assert graded.undecided_message == (
        "The points of skipped checks are undecided (they wait for no_deadlock): The time ran out."
    )
