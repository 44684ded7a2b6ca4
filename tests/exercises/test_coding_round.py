"""coding_round passes every right reading of its task, and shows the interviewer's part after a pass."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.misconceptions import apply_replacements
from exercises.grader.judging.records import Verdict
from exercises.grader.reports import interview
from exercises.harness.queues.workloads import Workload
from tests.exercises.graded_answers import patient, up_to
from webui.cli import main

pytestmark = pytest.mark.slow

CODING_ROUND = patient(find("coding_round"))
SOLUTION = CODING_ROUND.text("solution.py")
HEAPS = find("your_own_queue").text("alternatives/three_heaps.py")
PATH = Path("answers/coding_round.py")
FIRST_LINES = {
    "submit": "job = _Job(len(self._jobs) + 1",
    "view": "return self._find(job_id).view()",
    "dead_letters": "return [job.view() for",
    "retry_dead": "job = self._find(job_id, JobStatus.DEAD)",
    "cancel": "self._find(job_id, JobStatus.PENDING).status",
}


def changed(text, *edits):
    return apply_replacements(text, edits, "the answer")


def not_passed(text, last="many_jobs"):
    result = runner.run(up_to(CODING_ROUND, last), text.encode(), PATH, is_learners=False, seed=1)
    return [check.name for check in result.checks if check.verdict is not Verdict.PASS]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("method", FIRST_LINES)
def test_each_other_method_can_expire_leases_while_the_rest_do_not(method):
    line = FIRST_LINES[method]
    assert not_passed(changed(HEAPS, (line, f"self._expire()\n            {line}"))) == []


def test_a_method_that_does_not_expire_leases_cannot_cancel_a_running_job():
    cancel = FIRST_LINES["cancel"]
    overdue = "job_id in [id for until, id, _ in self._leases if until <= self._time.now()]"
    careless = f"self._find(job_id, None if {overdue} else JobStatus.PENDING).status"
    assert "cancelled" in not_passed(changed(HEAPS, (cancel, careless)), "cancelled")


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "edits",
    [
        [("class RetryPolicy:", "class Unused:"), ("policy: RetryPolicy", "policy")],
        [
            (
                "    def __post_init__",
                "    def most(self):\n        return self.max_attempts\n\n    def __post_init__",
            ),
            ("self.policy.max_attempts", "self.policy.most()"),
        ],
    ],
    ids=["the kit's", "the answer's"],
)
def test_the_policy_is_of_the_answers_own_class_if_it_has_one(edits):
    assert not_passed(changed(SOLUTION, *edits), "one_job_two_workers") == []


def test_a_complete_that_reads_the_clock_before_the_lock_fails_where_nothing_else_expires_the_lease():
    race = next(one for one in CODING_ROUND.checks if one.name == "report_after_waiting")
    alone = replace(CODING_ROUND, checks=(replace(race, needs=()),), misconceptions=())
    complete = """    def complete(self, job_id, token):
        now = self._time.now()
        with self._lock:
            if now >= self._leases[0][0]:
                raise IllegalStateError(token)
            self._jobs[job_id].status = JobStatus.SUCCEEDED

    def unused("""
    early = changed(HEAPS, ("    def complete(", complete))
    (result,) = runner.run(alone, early.encode(), PATH, is_learners=False, seed=1).checks
    assert (result.verdict, result.got) == (Verdict.FAIL, "A is accepted")


@pytest.fixture
def small_queues(monkeypatch):
    monkeypatch.setattr(interview, "SIZES", (50, 500))


def steps(text):
    counted, problem = interview.measure_steps_per_poll(CODING_ROUND, text.encode(), PATH, {})
    assert problem == ""
    return [*counted.values()]


@pytest.mark.usefixtures("small_queues")
def test_the_steps_of_a_poll_tell_a_heap_from_a_scan_even_inside_a_built_in():
    few, many = steps(HEAPS)
    assert [few, many] == steps(HEAPS)
    assert many < 2 * few
    few, many = steps(changed(HEAPS, ("while self._ready:", "while sorted(self._ready):")))
    assert many > 5 * few


def test_some_jobs_for_later_outrank_all_ready_ones_so_that_one_heap_is_seen_to_grow(monkeypatch):
    queue = Mock()
    monkeypatch.setattr(Workload, "_create_queue", lambda *_: queue)
    monkeypatch.setattr("sys.setprofile", Mock())
    monkeypatch.setattr("sys.settrace", Mock())
    Workload().steps_per_poll(100)
    jobs = [call.args[2:] for call in queue.submit.call_args_list]
    best_ready = max(priority for priority, run_at in jobs if run_at is None)
    assert sum(priority > best_ready for priority, _ in jobs) > 1


@pytest.mark.usefixtures("small_queues")
def test_an_answer_that_cannot_be_counted_is_told_why():
    full = changed(SOLUTION, ("if not type.strip():", "if len(self.jobs) > 200:"))
    said = "\n".join(
        line.text for line in interview.build_interview_lines(CODING_ROUND, full.encode(), PATH, {})
    )
    assert "500 jobs waiting      not counted" in said
    assert "Your code raised ValueError: a job needs a type" in said
    assert "poison message" in said


@pytest.mark.usefixtures("small_queues")
def test_work_inside_sqlite_is_not_counted_and_not_praised():
    query = "import sqlite3; db = sqlite3.connect(':memory:'); db.execute('SELECT 1'); db.close()"
    in_sqlite = changed(
        HEAPS, ("            while self._ready:", f"            {query}\n            while self._ready:")
    )
    said = " ".join(
        line.text.strip()
        for line in interview.build_interview_lines(CODING_ROUND, in_sqlite.encode(), PATH, {})
    )
    assert "inside SQLite, where steps can't be counted" in said
    assert "hardly grows" not in said


@pytest.mark.usefixtures("small_queues")
def test_the_interviewer_waits_between_each_question_and_its_model_answer():
    said = []
    for line in interview.build_interview_lines(
        CODING_ROUND, HEAPS.encode(), PATH, {}, wait=lambda: said.append("waits")
    ):
        said.append(line.text.strip())  # noqa: PERF401  the waits come in between
    questions = [said[place - 1] for place, text in enumerate(said) if text == "waits"]
    assert questions == [
        f"{number}. {asked}" for number, asked in enumerate(CODING_ROUND.interview.follow_ups, start=1)
    ]


@pytest.mark.weekly
def test_the_interviewers_part_comes_after_a_pass_and_not_before(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    CliRunner().invoke(main, ["start", "coding_round"])
    assert "interviewer" not in CliRunner().invoke(main, ["check"]).output
    PATH.write_text(HEAPS.replace("the type is blank", "no type"), encoding="utf-8")
    checked = CliRunner().invoke(main, ["check", "--in-cell"])
    before, _, part = checked.output.partition("The interviewer's part (no points)")
    assert checked.exit_code == 0
    assert f"{CODING_ROUND.points} of {CODING_ROUND.points} points" in before
    for words in (
        "10,000 jobs waiting",
        "The work hardly grows",
        "Check your design",
        "exactly once",
        "renew in part two",
    ):
        assert words in part
