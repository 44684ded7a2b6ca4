"""Where a guess could decide a student's points, the teacher is asked."""

from pathlib import PurePosixPath

import pytest

from exercises.classroom.grading.assigned_tasks import narrow_to_tasks
from exercises.classroom.grading.similarity import SubmittedAnswer, find_similar_answers
from exercises.classroom.grading.single import grade
from exercises.grader.judging.catalogue import find
from tests.exercises.classroom.classes import ANSWER, TENANTS, sorted_out
from tests.exercises.own_queue_stages import after_task

QUEUE = find("your_own_queue")
STARTER = QUEUE.text("starter.py")
SLIPS = {
    "view crashes": ("job.run_at, job.last_error)", "job.next_run_at, job.last_error)"),
    "view returns nothing": ("return JobView(", "JobView("),
    "view swaps two fields": ("job.status, job.attempts, job.run_at", "job.attempts, job.status, job.run_at"),
    "submit counts from 0": ("len(self.jobs) + 1", "len(self.jobs)"),
    "submit stores nothing": ("self.jobs[job.id] = job", "pass"),
    "__init__ has a typo": ("self.time = time", "self.tme = time"),
}


def edited(task, old, new):
    assert old in after_task(task)
    return after_task(task).replace(old, new)


def graded(text, tasks, exercise=QUEUE):
    return grade(narrow_to_tasks(exercise, tasks), PurePosixPath("mine.py"), text.encode(), 0)


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("tasks", [(1,), (2, 3), (4, 5, 6, 7)], ids=str)
@pytest.mark.parametrize("slip", SLIPS)
def test_a_slip_that_costs_most_points_is_flagged(slip, tasks):
    made = graded(edited(tasks[-1], *SLIPS[slip]), tasks)
    assert 2 * made.points < made.possible
    assert made.flag.startswith("A single mistake may have cost ")


@pytest.mark.slow
def test_a_costly_slip_is_flagged_even_if_the_basics_work():
    made = graded(edited(3, '"lease expired"', '"expired"'), (1, 2, 3))
    assert made.sum_task_points(1) == 8
    assert made.flag.startswith(f"A single mistake may have cost {made.possible - made.points} of 35 points.")


UNFLAGGED = {
    "the starter": (STARTER, (1,)),
    "later tasks aren't begun": (after_task(1), (1, 2, 3)),
    "the assigned tasks aren't begun": (after_task(1), (2, 3)),
    "the last tasks aren't begun": (after_task(3), (4, 5, 6, 7)),
    "a slip, but little is written": (edited(1, *SLIPS["view crashes"]), (1, 2, 3)),
    "a mistake that costs a few points": (edited(3, "now >= job.lease_until", "now > job.lease_until"), (2, 3)),
}


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("text", "tasks"), UNFLAGGED.values(), ids=UNFLAGGED)
def test_unfinished_work_and_ordinary_mistakes_are_not_flagged(text, tasks):
    made = graded(text, tasks)
    assert (made.passed, made.flag, made.problem) == (False, "", "")


@pytest.mark.slow
def test_tests_that_run_but_catch_little_are_not_flagged():
    text = "def test_it(make_queue):\n    queue, clock = make_queue()\n    assert queue.submit('mail')\n"
    made = graded(text, (), find("break_the_queue"))
    assert 2 * made.points < made.possible
    assert made.flag == ""


NAMELESS = "class JobQueue:\n    def submit(self, type):\n        return 'J1'\n"


@pytest.mark.parametrize(("only", "is_flagged"), [((), True), (["your_own_queue"], False)])
def test_a_queue_that_names_no_exercise_is_flagged_unless_the_teacher_names_one(only, is_flagged, tmp_path):
    found = sorted_out(tmp_path, {"ada/queue.py": NAMELESS, "bo/queue.py": NAMELESS}, only=only)
    flag = "ada/queue.py is graded as coding_round, but it may be the answer to your_own_queue."
    assert found.learners["ada"].flags == ([flag] if is_flagged else [])


@pytest.mark.parametrize(
    ("files", "named"),
    [
        ({"ada/cover.pdf": "", "ada/work.rar": ""}, "ada/work.rar"),
        ({"ada/cover.pdf": "", "ada/work.python": ANSWER}, "ada/work.python"),
        (
            {"ada/cover.pdf": "", "ada/ex09.py": TENANTS.text("starter.py"), "ada/work.docx": ""},
            "ada/work.docx",
        ),
    ],
)
def test_a_flag_names_the_file_that_may_hold_the_work(files, named, tmp_path):
    found = sorted_out(tmp_path, {**files, "bo/ex09.py": ANSWER})
    assert named in " ".join(found.learners["ada"].flags)


def similar(*sources):
    answers = [SubmittedAnswer((name,), source) for name, source in zip("abc", sources, strict=True)]
    return find_similar_answers(QUEUE, answers)


@pytest.mark.parametrize("text", [after_task(1), NAMELESS, "def ("])
def test_identical_files_are_similar_however_short(text):
    found = similar(text, text, f"{text}# mine")
    assert (found.whose, found.not_compared) == ({"a": "b", "b": "a"}, ["c"])
    assert [group.learners for group in found.groups] == [("a", "b")]


@pytest.mark.parametrize("text", [STARTER, f"{STARTER}# to do\n", ""])
def test_identical_files_without_work_are_not_similar(text):
    assert similar(text, text, text).whose == {}
