"""A beginner's slip gets its repair, but only where the exception and the file prove it."""

import re
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.instance_repairs import find_classes_used_as_objects
from exercises.syntax import parse
from tests.exercises.graded_answers import report_text, up_to
from tests.exercises.own_queue_stages import STARTER, after_task
from tests.exercises.sample_answers import changed

EXERCISE = up_to(find("your_own_queue"), "zombie_completes")
RIGHT = after_task(3)
LOOP = "for job in self.jobs.values():"
RUNNING = "job.status = JobStatus.RUNNING"
HOLDER_TEST = "if job.status != JobStatus.RUNNING or token != job.token:"
IS_DUE = "if job.status == JobStatus.RUNNING and now >= job.lease_until:"
SUBMIT = 'raise NotImplementedError("your_own_queue, task 1: submit")'


def grade(source):
    return runner.run(EXERCISE, source.encode(), PurePosixPath("answer.py"), seed=1)


def repair_of(source):
    """Return the id of the proved mistake and its repaired line; None if nothing is proved."""
    diagnosis = grade(source).diagnosis
    if diagnosis is None or not diagnosis.is_proved:
        return None
    return diagnosis.misconception, diagnosis.repaired[0].repaired


@pytest.mark.slow
@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("mistake", "right", "slip"),
    [
        ("member_without_its_enum", RUNNING, "job.status = RUNNING"),
        ("member_without_its_enum", "status: JobStatus = JobStatus.PENDING", "status: JobStatus = PENDING"),
        ("missing_self", "self.jobs[job.id] = job", "jobs[job.id] = job"),
        ("missing_self", "self.hand_outs += 1", "hand_outs += 1"),
        ("missing_self", "self.hand_outs = 0", "hand_outs = 0"),
        ("missing_self", "job = self._held(job_id, token)", "job = _held(job_id, token)"),
        ("missing_self", 'job.token = f"T{self.hand_outs}"', 'job.token = f"T{hand_outs}"'),
        ("method_without_self", "def _expire_due(self) -> int:", "def _expire_due() -> int:"),
        ("method_without_self", "def _find(self, job_id: str) -> Job:", "def _find(job_id: str) -> Job:"),
        ("missing_call", "now = self.time.now()", "now = self.time.now"),
        ("missing_call", "run_at = self.time.now()", "run_at = self.time.now"),
        ("missing_call", LOOP, "for job in self.jobs.values:"),
        ("missing_values", LOOP, "for job in self.jobs:"),
        ("missing_values", LOOP, "for job in self.jobs.items():"),
        ("curly_quotes", 'token: str = ""', "token: str = “”"),
        ("curly_quotes", 'token: str = ""', 'token: str = "”'),
        ("class_for_object", IS_DUE, IS_DUE.replace("job.lease_until", "Lease.lease_until")),
        ("class_for_object", IS_DUE, IS_DUE.replace("job.lease_until", "Job.lease_until")),
        ("class_for_object", HOLDER_TEST, HOLDER_TEST.replace("job.token", "Lease.token")),
        ("class_for_object", RUNNING, "Job.status = JobStatus.RUNNING"),
        ("class_for_object", "self.jobs[job.id] = job", "JobQueue.jobs[job.id] = job"),
        ("class_for_object", "run_at = self.time.now()", "run_at = TimeSource.now()"),
    ],
)
def test_a_slip_gets_the_right_line_back(mistake, right, slip):
    assert repair_of(changed(RIGHT, (right, slip))) == (mistake, right)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mistake", "right", "wrong"),
    [
        ("expires_without_a_lease", IS_DUE, "if now >= job.lease_until:"),
        ("expires_without_a_lease", IS_DUE, IS_DUE.replace("== JobStatus.RUNNING", "!= JobStatus.SUCCEEDED")),
        ("and_for_or", HOLDER_TEST, HOLDER_TEST.replace(" or ", " and ")),
        ("or_for_and", HOLDER_TEST, "if not (job.status == 'RUNNING' or token == job.token):"),
    ],
)
def test_a_mistake_in_the_tasks_own_idea_is_shown_without_its_repair(mistake, right, wrong):
    diagnosis = grade(changed(RIGHT, (right, wrong))).diagnosis
    (repair,) = diagnosis.repaired
    assert (diagnosis.misconception, repair.line.text, repair.repaired) == (mistake, wrong, "")
    assert "check passes if" in EXERCISE.find_mistake("compared_with_is").sentence
    assert "check passes if" not in diagnosis.sentence


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "slip", "repaired"),
    [
        (LOOP, "for id, job in self.jobs:", "for id, job in self.jobs.items():"),
        (LOOP, "for job in list(self.jobs):", "for job in list(self.jobs.values()):"),
        (
            RUNNING,
            "_, job.status = 'Zoë', RUNNING  # RUNNING",
            "_, job.status = 'Zoë', JobStatus.RUNNING  # RUNNING",
        ),
        (RUNNING, "job.status = (\n            RUNNING\n        )", "JobStatus.RUNNING"),
        (RUNNING, "job.status = \u2018RUNNING\u2019", "job.status = 'RUNNING'"),
        (
            "in self.jobs.values() if",
            "in self.jobs if",
            "ready = [job for job in self.jobs.values() if job.status == JobStatus.PENDING]",
        ),
        (RUNNING, "print(\u2018it\u2019s\u2019)", 'print("it\u2019s")'),
        (RUNNING, "print(“it\u2019s”)", 'print("it\u2019s")'),
    ],
)
def test_a_repair_keeps_the_learners_own_style(old, slip, repaired):
    assert repair_of(changed(RIGHT, (old, slip)))[1] == repaired


@pytest.mark.slow
@pytest.mark.parametrize(
    "rest",
    [
        "time.now())\n        return 'J1'",
        "time.now())",
        "time.now(), PENDING)",
        "time.now + 0)",
        "time.now())\n        return self.jobs.last",
    ],
    ids=["a stub", "no return", "a name in that line", "a call in that line", "an error in the next line"],
)
def test_a_slip_is_named_although_more_is_wrong(rest):
    mistake, line = repair_of(
        changed(STARTER, (SUBMIT, f"self.jobs['J1'] = Job('J1', type, payload, 0, {rest}"))
    )
    assert mistake == "missing_self"
    assert "self.time.now" in line


@pytest.mark.slow
@pytest.mark.parametrize(
    "other",
    [("now >= job.lease_until:", "now >= job.lease_until or job.nothing:"), (RUNNING, "job.status = BUSY")],
)
def test_a_slip_in_a_loop_is_named_although_the_same_call_then_raises_another_error(other):
    assert repair_of(changed(RIGHT, (LOOP, "for job in self.jobs.values:"), other)) == ("missing_call", LOOP)


IS_OVER = "    def is_over(self):\n        return self.status != JobStatus.RUNNING\n\n\nclass JobQueue"
IS_STALE = "token != job.token"


@pytest.mark.slow
@pytest.mark.parametrize(
    "test",
    [
        f"if job.is_over or {IS_STALE}:",
        f"if job.is_over != False or {IS_STALE}:",
        f"if True if job.is_over else {IS_STALE}:",
        f"if [job for _ in 'x' if job.is_over] or {IS_STALE}:",
    ],
)
def test_a_method_that_is_tested_but_never_called_gets_its_parentheses(test):
    source = changed(RIGHT, ("\nclass JobQueue", IS_OVER), (HOLDER_TEST, test))
    assert repair_of(source) == ("missing_call", test.replace("is_over", "is_over()"))


@pytest.mark.slow
def test_an_uncalled_strip_is_repaired_but_no_field_or_property_beside_it():
    source = changed(
        after_task(7),
        ("not type.strip()", "not type.strip"),
        ("self.hand_outs = 0", "self.hand_outs = 0\n        self.items = not self.is_new or not self.items"),
        (
            "    def view(",
            "    items = ()\n    @property\n    def is_new(self): return True\n    def view(",
        ),
    )
    diagnosis = runner.run(
        find("your_own_queue"), source.encode(), PurePosixPath("answer.py"), seed=1
    ).diagnosis
    assert diagnosis.misconception == "missing_call"
    assert "not type.strip()" in diagnosis.repaired[0].repaired


@pytest.mark.slow
def test_a_policy_that_is_read_from_its_class_is_named_although_a_later_step_fails_too():
    source = changed(after_task(4).replace("self.policy.", "RetryPolicy."), ("attempts += 1", "attempts = 1"))
    assert repair_of(source) == (
        "class_for_object",
        "backoff = self.policy.base_backoff_millis * 2 ** (job.attempts - 1)",
    )


@pytest.mark.parametrize(
    ("code", "meant"),
    [
        ("def f(self): return Policy.most", ["self.rules"]),
        ("def f(self, other, job): return Job.attempts", ["job"]),
        ("def f(self, b, j: Job): return Job.attempts", ["j"]),
        ("def f(self, policy, j): return policy.most, j.attempts, Job.attempts", ["j"]),
        ("def f(self, policy, j): return j.attempts, Policy.most", ["policy"]),
        ("def f(self, text): return text.strip(), Job.attempts", []),
        ("def f(self, job): return Job.count, Job.new(), Job.LIMIT", []),
        ("def f(self, job): return job.attempts, Elsewhere.attempts", []),
        ("def f(): return Queue.rules, Policy.most", []),
    ],
)
def test_the_object_for_a_class_is_found_by_annotation_name_or_use(code, meant):
    source = f"""
class Policy:
    most: int
class Job:
    attempts: int
    count = 0
    @classmethod
    def new(cls): ...
class Queue:
    def __init__(self, given: Policy):
        self.rules = given
    {code}
"""
    assert [found.meant for found in find_classes_used_as_objects(parse(source))] == meant


@pytest.mark.slow
def test_a_class_without_an_object_to_use_instead_gets_advice():
    advice = "Does your code use a class where"
    for value, is_advised in (("Lease.job_id", True), ("7", False)):
        report = report_text(grade(changed(STARTER, (SUBMIT, f"return {value}"))), EXERCISE)
        assert (advice in report) is is_advised


@pytest.mark.slow
@pytest.mark.parametrize(
    ("check", "edits", "error"),
    [
        ("refused", [], "UnknownJobError"),
        ("refused", [("raise UnknownJobError", "raise KeyError")], "KeyError"),
        ("zombie_completes", [], "IllegalStateError"),
    ],
    ids=["a crash in the caller", "the wrong error too", "an ignored result"],
)
def test_an_error_that_a_helper_returns_is_shown_at_its_own_line(check, edits, error):
    exercise = runner.restrict_to_check(find("your_own_queue"), check)
    source = changed(after_task(7), *edits).replace(f"raise {error}", f"return {error}")
    result = runner.run(exercise, source.encode(), PurePosixPath("answer.py"), seed=1)
    (repair,) = result.diagnosis.repaired
    assert repair.line.text.startswith(f"return {error}(")
    assert repair.repaired.startswith(f"raise {error}(")
    assert re.findall(r"answer\.py:(\d+)", report_text(result, exercise)) == [str(repair.line.number)]


NO_REPAIR = {
    "a class in a line that doesn't matter": [(RUNNING, "print(Job.attempts)")],
    "a function that creates an error": [
        (RUNNING, "def problem():\n            return ValueError()\n        job.status = JobStatus.DEAD")
    ],
    "a repair that breaks an earlier call": [
        ("return job.id", "return list(self.jobs)[-1]"),
        (RUNNING, "job.id.status = 1"),
    ],
    "no such member": [(RUNNING, "job.status = WORKING")],
    "a module's function": [("now = self.time.now()", "now = time.time()")],
    "a field of the job": [("job.attempts += 1", "attempts += 1")],
    "a field of both": [
        ("self.hand_outs = 0", "self.hand_outs = self.attempts = 0"),
        ("job.attempts +=", "attempts +="),
    ],
    "a local that is set later": [("self.hand_outs += 1", "print(hand_outs)\n        hand_outs = 1")],
    "an id for a job": [(RUNNING, "for _ in self.jobs:\n            pass\n        job.id.status = 1")],
    "a loop that needs its keys": [
        (LOOP, "for id in self.jobs:\n            id.status\n            job = self.jobs[id]")
    ],
    "curly quotes in a comment": [(LOOP, "for job in self.jobs.values()  # “all”")],
    "a reversed comparison": [(IS_DUE, "if now < job.lease_until:")],
    "a variable with a method's name": [("return job.id", "return submit")],
    "a loop that compares its keys": [
        (
            "return self.jobs[job_id]",
            "for job in self.jobs:\n            if job == job_id:\n                break\n        return job",
        )
    ],
    "another and": [(HOLDER_TEST, "if job.status != JobStatus.RUNNING and job.attempts != 0:")],
}


@pytest.mark.slow
@pytest.mark.sampled(3)
@pytest.mark.parametrize("name", NO_REPAIR)
def test_no_repair_is_offered_without_proof(name):
    source = changed(RIGHT, *NO_REPAIR[name])
    assert not grade(source).passed
    assert repair_of(source) is None


def test_a_report_shows_the_exception_and_a_repair_at_the_end_of_a_long_line():
    line = (
        "self.jobs['J1'] = Job('J1', type, payload, priority=priority, run_at=self.time.now(), status=PENDING)"
    )
    report = report_text(grade(changed(STARTER, (SUBMIT, line))), EXERCISE)
    assert "submit stops with an error. NameError" in report
    assert "The mistake in your code: An enum member is missing its class name" in report
    assert "status=JobStatus.PENDING)" in report


@pytest.mark.slow
def test_a_condition_of_several_lines_is_shown_whole_above_its_repair():
    slip = (
        "if (\n            job.status != JobStatus.RUNNING\n            or token is not job.token\n        ):"
    )
    (repair,) = grade(changed(RIGHT, (HOLDER_TEST, slip))).diagnosis.repaired
    assert (repair.line.text, repair.repaired) == (HOLDER_TEST.replace("token !=", "token is not"), HOLDER_TEST)
