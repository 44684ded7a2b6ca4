"""A mistake is named only if the evidence fits: a repair helps, or the code has what the words speak of."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.diagnosis import diagnose
from exercises.grader.judging.misconceptions import apply_replacements
from exercises.grader.judging.repairs import REPAIRS, apply_repairs
from tests.exercises.graded_answers import need_server_for, patient
from tests.exercises.sample_answers import as_written
from tests.small_exercise import OWN_ANSWER
from webui.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]

BY_IDENTITY = ("token != job.token", "token is not job.token")
ON_THE_CLASS = [
    ("        self._jobs: dict[str, _Job] = {}\n", ""),
    ("    def __init__", "    _jobs = {}\n\n    def __init__"),
]
POLLS_LOCK = "self.lock:\n            now = self._expire_due()\n            ready"
LEASE = "lease_until = now + lease_millis"


def named(short, *edits, file="solution.py"):
    exercise = patient(find(short))
    need_server_for(exercise)
    text = apply_replacements(exercise.text(file), edits, file)
    result = runner.run(exercise, text.encode(), Path("answer.py"), is_learners=False, seed=1)
    assert not result.passed
    return result.diagnosis and result.diagnosis.misconception


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("short", "edits", "mistake"),
    [
        ("ex60", [BY_IDENTITY], "compared_with_is"),
        ("coding_round", [BY_IDENTITY], "compared_with_is"),
        (
            "your_own_queue",
            [(POLLS_LOCK, POLLS_LOCK.replace("self.lock", "threading.Lock()"))],
            "new_lock_in_a_with",
        ),
        ("dead_letters_and_redrive", ON_THE_CLASS, "shared_by_the_class"),
        (
            "coding_round",
            [(old.replace("_jobs", "jobs"), new.replace("_jobs", "jobs")) for old, new in ON_THE_CLASS],
            "shared_by_the_class",
        ),
        ("coding_round", [(LEASE, "lease_until = (now + lease_millis) // 1000 * 1000")], "cut_to_seconds"),
        (
            "your_own_queue",
            [(f"job.{LEASE}", "job.lease_until = now + int(lease_millis / 1000) * 1000")],
            "cut_to_seconds",
        ),
        (
            "skip_locked",
            [("(worker_id, lease_millis, ", "(worker_id, lease_millis // 1000 * 1000, ")],
            "cut_to_seconds",
        ),
    ],
)
def test_a_mistake_of_any_exercise_is_named_when_its_repair_helps(short, edits, mistake):
    assert named(short, *edits) == mistake


@pytest.mark.weekly
@pytest.mark.parametrize(
    "keeps_order",
    ["bisect.insort(self._line, job, key=place)", "self._line.append(job); self._line.sort(key=place)"],
)
def test_a_retry_appended_to_a_sorted_list_is_named(keeps_order):
    edits = [
        ("import threading", "import bisect, threading\nplace = lambda j: (-j.priority, j.run_at, j.number)"),
        ("        self.lock = ", "        self._line = []\n        self.lock = "),
        ("            return job.id", f"            {keeps_order}\n            return job.id"),
        ("ready = [job for job in self.jobs.values()", "ready = [job for job in self._line"),
        (
            "min(ready, key=lambda job: (-job.priority, job.run_at, job.number))",
            "ready[0]; self._line.remove(job)",
        ),
        ("max_backoff_millis)\n", "max_backoff_millis)\n        self._line.append(job)\n"),
        ("job.run_at = self.time.now()\n", f"job.run_at = self.time.now()\n            {keeps_order}\n"),
    ]
    assert named("coding_round", *edits) == "appended_out_of_order"


def test_harmless_code_of_the_same_look_is_not_blamed_for_another_mistake():
    harmless = "    _log = []\n\n    def _note(self, a, b):\n        self._log.append((a is b, a // 1000))\n\n"
    edits = [
        ("now >= job.lease_until", "now > job.lease_until"),
        ("    def __init__", f"{harmless}    def __init__"),
    ]
    assert named("ex60", *edits) == "late_by_one"


def test_such_a_mistake_has_hints_and_is_remembered(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    CliRunner().invoke(main, ["start", "ex60"])
    Path("answers/ex60_tokens.py").write_text(OWN_ANSWER.replace(*BY_IDENTITY), encoding="utf-8")
    said = {command: CliRunner().invoke(main, [command]).output for command in ("check", "hint", "progress")}
    assert all("compared with is" in output.replace("`", "") for output in said.values())
    assert "Hint 1 of 3" in said["hint"]


@pytest.mark.parametrize(
    ("code", "is_told"),
    [
        ("sql = 'SET lease_until = NOW() + %s'", True),
        ("sql = 'SET lease_until = %s'", False),
        ("'''Not now().'''\nbegan = datetime.now()  # nor now()", False),
    ],
)
def test_a_file_without_now_is_never_told_about_now(code, is_told):
    exercise = find("skip_locked")
    failures = as_written(exercise, dict(exercise.find_mistake("dated_from_the_beginning").forms[0].fails))
    assert (diagnose(failures, exercise.misconceptions, code) is not None) == is_told


@pytest.mark.parametrize("line", ["buckets[end // 1000].append(job)", "buckets.setdefault(end // 1000, [])"])
def test_a_bucket_for_each_second_is_no_rounded_time(line):
    assert list(apply_repairs(line, REPAIRS)) == []


def test_a_repeated_container_is_repaired_and_a_repeated_number_is_not():
    source = "a = dict.fromkeys('HNL', [])\nb = [deque()] * 3\nc = dict.fromkeys('HNL', 0)"
    right = "a = {key: [] for key in 'HNL'}\nb = [deque() for _ in range(3)]\nc = dict.fromkeys('HNL', 0)"
    assert dict(apply_repairs(source, REPAIRS)) == {"one_container_repeated": right}


def test_a_learners_test_that_compares_with_is_gets_its_line_repaired():
    source = b"""
def test_pending(make_queue):
    queue, clock = make_queue()
    assert queue.view(queue.submit("mail")).status is "PENDING"
"""
    result = runner.run(patient(find("break_the_queue")), source, Path("answer.py"), seed=1)
    assert result.diagnosis.repaired[0].repaired.endswith("== 'PENDING'")
