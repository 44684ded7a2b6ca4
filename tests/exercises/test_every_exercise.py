"""What is true of every exercise: hapless and unfinished answers get a fair verdict; all words are there."""

import re
from collections import namedtuple
from collections.abc import Callable
from dataclasses import replace
from enum import Enum
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import Exercise, catalogue, read_check_tables
from exercises.grader.judging.learner_test_runs import MAX_TESTS
from exercises.grader.judging.records import Result, Verdict
from exercises.grader.judging.stubs import has_code_for_task
from exercises.grader.process.remote_objects import MAX_CALLS
from exercises.grader.reports import report
from exercises.grader.wire import pack, unpack
from exercises.harness.jobs.importing import MAX_READS
from exercises.harness.scripts import steps_of
from jobqueue.testing.workers.run_queue import DEFAULT_MAX_ATTEMPTS
from tests.cases import one_in
from tests.exercises.graded_answers import need_server_for, report_text
from tests.small_exercise import EXERCISE, after_task, with_mistake

pytestmark = pytest.mark.slow

EXERCISES = catalogue()
every = pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.short)


def grade(exercise: Exercise, text: str) -> Result:
    """Check a text as a learner's own, with the tests' own server where it needs one."""
    need_server_for(exercise)
    return runner.run(exercise, text.encode(), PurePosixPath(f"answers/{exercise.id}.py"))


def commented(text: str) -> str:
    """Every line behind a #."""
    return "".join(f"# {line}\n" for line in text.splitlines())


OF_EACH_KIND = {exercise.kind: exercise for exercise in EXERCISES}
of_each_kind = pytest.mark.parametrize("exercise", OF_EACH_KIND.values(), ids=OF_EACH_KIND)


@of_each_kind
@pytest.mark.parametrize("text_of", [lambda _: "", lambda one: commented(one.text("solution.py"))])
def test_nothing_written_is_nothing_attempted(exercise: Exercise, text_of: Callable[[Exercise], str]) -> None:
    """An empty file, and one in which everything is commented out; `verify` looks at the starter."""
    result = grade(exercise, text_of(exercise))
    assert {check.verdict for check in result.checks} <= {Verdict.NOT_ATTEMPTED, Verdict.SKIPPED}
    assert (result.points, result.passed) == (0, False)


@every
def test_the_kits_own_answers_are_nobodys_work(exercise: Exercise) -> None:
    """Copied, with other comments, they earn nothing."""
    for path in [exercise.folder / "solution.py", *exercise.list_alternative_solutions()]:
        result = grade(exercise, "# my own\n" + path.read_text(encoding="utf-8"))
        assert {check.verdict for check in result.checks} == {Verdict.NOT_ATTEMPTED}
        assert "the exercise's solution" in result.checks[0].reason


@of_each_kind
def test_what_python_cannot_read_is_reported_as_that(exercise: Exercise) -> None:
    """Once, with the line."""
    result = grade(exercise, "def broken(:\n")
    assert {check.verdict for check in result.checks} == {Verdict.FAIL}
    assert "Python cannot read the file" in result.checks[0].reason
    assert result.diagnosis is None


@pytest.mark.sampled(5)
@every
def test_methods_that_return_none_earn_little_and_are_told_what_was_expected(exercise: Exercise) -> None:
    """The holes are filled with nothing: failures, no crash of the grader."""
    text = re.sub(r"raise NotImplementedError\(.*\)", "return None", exercise.text("starter.py"))
    result = grade(exercise, text)
    assert Verdict.GRADER_FAULT not in {check.verdict for check in result.checks}
    assert result.points <= exercise.points // 3
    reported = result.reported_check
    assert reported is not None
    if reported.verdict is Verdict.FAIL:
        assert reported.expected
        assert reported.got
    else:  # a starter without classes: there was nothing to fill
        assert reported.verdict is Verdict.NOT_ATTEMPTED


@every
def test_the_task_has_a_story_an_example_and_its_limits(exercise: Exercise) -> None:
    """And the answer's own words name the exercise."""
    task = exercise.text("task.md")
    assert exercise.task_by_task == (exercise.short not in {"break_the_queue", "coding_round"})
    middle = ["## Task 1: "] if exercise.task_by_task else ["## A worked example", "## Tasks"]
    assert task.startswith("# ")
    for part in (*middle, "## Out of scope"):
        assert part in task
    assert exercise.why
    assert exercise.summary.endswith(".")
    assert all(task.first_step for task in exercise.tasks)


ALIKE = [
    (exercise, task.number, name)
    for exercise in catalogue()
    for task in exercise.tasks
    for name in task.looks_like
]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("exercise", "task", "name"), one_in(5, ALIKE), ids=[f"{one.short}-task-{task}" for one, task, _ in ALIKE]
)
def test_what_looks_like_doing_nothing_is_no_mistake(exercise: Exercise, task: int, name: str) -> None:
    """The report names the task, tells a story of what it adds, and says how to begin; nobody is accused."""
    need_server_for(exercise)
    wrong = next(one for one in exercise.misconceptions if one.id == name)
    text = wrong.applied_to(exercise.text("solution.py"))
    stubs = re.findall(r'task (\d): (\w+)"', exercise.text("starter.py"))
    if later := [method for number, method in stubs if int(number) >= task]:
        assert grade(exercise, text).diagnosis.misconception == name, "with these written, it's a slip"
        text = re.sub(rf"(?<=def )({'|'.join(later)})\(|(?<=self\.)({'|'.join(later)})\(", r"own_\g<0>", text)
    if (exercise.short, task) in {
        ("charge_and_receipt", 2),
        ("resumable_import", 3),
    }:  # these still have the last task's code
        assert grade(exercise, text).diagnosis.misconception == name, "with that written, it's a slip"
        text = text.partition("    mail.send")[0]
        text = re.sub(r"context\.(lease\.checkpoint|cancelled)", "False", text)
    if has_code_for_task(exercise, text, task):  # what is left of the solution shows that the task is begun
        assert grade(exercise, text).diagnosis.misconception == name, "with that written, it's a slip"
        exercise = replace(exercise, tasks=tuple(replace(each, code_has="") for each in exercise.tasks))
    result = grade(exercise, text)
    reported = report_text(result, exercise)
    assert result.diagnosis is None
    assert not result.list_checks_with_verdict(Verdict.FAIL)
    assert f"\nNext: task {task}, {exercise.tasks[task - 1].title}.\n" in reported
    assert "A first step:" in reported
    assert wrong.title not in reported
    assert len(reported.splitlines()) <= report.MAX_REPORT_LINES


def test_the_first_task_alone_is_followed_by_the_second() -> None:
    """Also where later parts are holes. What was begun and is wrong stays a mistake."""
    assert "Next: task 2, " in report_text(grade(EXERCISE, after_task(1)), EXERCISE)
    late = grade(EXERCISE, with_mistake("late_by_one"))
    assert late.diagnosis is not None
    assert late.diagnosis.misconception == "late_by_one"


@every
def test_a_task_states_the_limits_that_an_answer_can_meet(exercise):
    stated, limits = " ".join(exercise.text("task.md").partition("## Limits")[2].split()), exercise.limits
    wanted = [
        f"than {limits.call_seconds:g} s",
        f"than {limits.total_seconds:g} s",
        f"{limits.memory_megabytes} MB",
    ]
    wanted += {
        "break_the_queue": [f"{MAX_CALLS:,} calls", f"{MAX_TESTS} tests"],
        "resumable_import": [f"{MAX_READS} pages", f"{DEFAULT_MAX_ATTEMPTS} attempts"],
    }.get(exercise.short, [])
    assert [words for words in wanted if words not in stated] == []


@pytest.mark.parametrize("values", ["names", "lower case", "numbers"])
def test_a_status_can_be_any_enum_with_the_right_names(values):
    status = Enum("Status", {"DEAD": {"names": "DEAD", "lower case": "dead", "numbers": 4}[values]})
    view = namedtuple("View", "status")  # noqa: PYI024
    assert unpack(pack(view(status.DEAD))).fields == {"status": "DEAD"}


@every
def test_no_script_passes_a_blank_type_or_worker(exercise):
    """The kit's own queue refuses them, so an answer can, too. The coding round asks for that, separately."""
    scripts = [
        entry.get("story", "")
        for task in read_check_tables(exercise.folder).values()
        for entry in task.values()
    ]
    calls = [
        step for script in scripts for step in steps_of(script) if step.method in {"submit", "poll", "claim"}
    ]
    place = (
        1 if exercise.short == "idempotent_submit_and_receiver" else 0
    )  # there the first is a request key, which can be empty
    assert [step for step in calls if step.args[place:] and not str(step.args[place]).strip()] == []
