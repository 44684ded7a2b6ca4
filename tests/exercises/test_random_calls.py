"""A task's random calls: a wrong queue fails in its own task with a short replay, and a right one passes."""

from dataclasses import replace
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import Verdict
from exercises.harness.queues import players, staged_checks
from exercises.replay.comparing import can_replay
from tests.exercises import grown_queue_stages
from tests.exercises.graded_answers import SEED, patient
from tests.exercises.own_queue_stages import after_task, with_a_deque

pytestmark = pytest.mark.slow

CODING_ROUND, PART_ONE, PART_TWO = find("coding_round"), find("your_own_queue"), find("your_queue_grows")
MAX_STEPS = 25


def grade(source, exercise):
    return runner.run(
        patient(exercise), source.encode(), PurePosixPath("answer.py"), seed=SEED, is_learners=False
    )


def random_calls(exercise, *tasks):
    """Return the exercise with only the random checks of these tasks."""
    checks = [
        check
        for check in exercise.checks
        if check.name.startswith("any_") and check.is_random and check.task in tasks
    ]
    return replace(exercise, checks=tuple(replace(check, needs=()) for check in checks), misconceptions=())


def edited(source, old, new):
    assert old in source
    return source.replace(old, new)


EXPIRY = """            if job.status == JobStatus.RUNNING and now >= job.lease_until:
"""
PART_ONE_MISTAKES = {
    "the sweep stops at a finished job": (
        2,
        EXPIRY,
        "            if job.status == JobStatus.SUCCEEDED: break\n" + EXPIRY,
    ),
    "another job's token is accepted": (
        3,
        "token != job.token",
        "not any(j.token == token and j.status == JobStatus.RUNNING for j in self.jobs.values())",
    ),
    "the first error stays": (3, "job.last_error = error", "job.last_error = job.last_error or error"),
    "attempts stop at three": (2, "job.attempts += 1", "job.attempts = min(job.attempts + 1, 3)"),
    "an expiry waits the base backoff": (
        4,
        "2 ** (job.attempts - 1)",
        "2 ** (0 if error == 'lease expired' else job.attempts - 1)",
    ),
    "a dead letter is listed by its error": (
        5,
        "if job.status == JobStatus.DEAD]",
        "if job.status != JobStatus.PENDING and job.attempts == self.policy.max_attempts and job.last_error]",
    ),
    "priority and time share a number": (
        6,
        "(-job.priority, job.run_at)",
        "job.run_at - job.priority * 1_000_000",
    ),
    "a blank error is replaced": (
        7,
        '"failed" if error is None else error',
        '(error or "").strip(" ") and error or "failed"',
    ),
}


@pytest.mark.parametrize("mistake", PART_ONE_MISTAKES)
def test_in_part_one_a_mistake_fails_in_its_own_task(mistake):
    task, old, new = PART_ONE_MISTAKES[mistake]
    result = grade(edited(after_task(task), old, new), random_calls(PART_ONE, *range(1, task + 1)))
    assert result.open_task == task
    assert len(result.reported_check.trace) < MAX_STEPS
    assert can_replay(result.reported_check)


RENEWAL = "job.lease_until = max(job.lease_until, now + lease_millis)"
HOLDER = "job = self._held(job_id, token)\n            job.lease_until"
CANCEL = ".status = JobStatus.CANCELLED"
REDRIVE = "job.attempts = 0\n"
CONTENT = "(first.type, first.payload) != (type, payload)"
READ = "self.jobs[job_id] = self.store[job_id]"
PART_TWO_MISTAKES = {
    "a renewal clears the error": (1, RENEWAL, f"{RENEWAL}; job.last_error = None"),
    "a rejected renewal extends the lease": (1, HOLDER, f"job = self._find(job_id); {RENEWAL}; {HOLDER}"),
    "a redrive resets the cycle": (2, REDRIVE, "job.attempts = 0; self.slot = 0\n"),
    "a delayed job moves the cycle": (
        2,
        "if not ready:",
        "if not ready:\n                self.slot += any(job.run_at > now for job in self.jobs.values())",
    ),
    "a long cycle is replaced": (
        2,
        "self.cycle = cycle",
        'self.cycle = cycle if len(cycle) <= 6 else "HHHNNL"',
    ),
    "a priority gives a tenant more turns": (
        3,
        "for job in ready}))",
        "for job in ready if job.priority == max(j.priority for j in ready)}))",
    ),
    "tenants count without a cycle": (
        3,
        "(-job.priority, job.run_at)",
        "(job.tenant, -job.priority, job.run_at)",
    ),
    "a cancel uses a turn": (
        3,
        CANCEL,
        f"{CANCEL}; job = self.jobs[job_id]; self.last_turn[band_of(job), job.tenant] = self.slot + 0.5",
    ),
    "a redrive uses a turn": (
        3,
        REDRIVE,
        "job.attempts = 0; self.last_turn[band_of(job), job.tenant] = self.slot + 0.5\n",
    ),
    "a cancel forgets a turn": (
        3,
        CANCEL,
        f"{CANCEL}; job = self.jobs[job_id]; self.last_turn.pop((band_of(job), job.tenant), 0)",
    ),
    "a redrive resets the turns": (3, REDRIVE, "job.attempts = 0; self.last_turn.clear()\n"),
    "a redrive gets jitter": (
        4,
        "job.run_at = self.time.now()",
        "job.run_at = self.time.now() + self.jitter * 7",
    ),
    "type and payload run together": (5, CONTENT, "first.type + first.payload != type + payload"),
    "a duplicate may have a blank type": (
        5,
        "if not type.strip():",
        "if not type.strip() and not self._requested(tenant, request_key):",
    ),
    "a duplicate uses a turn": (
        5,
        "return first.id",
        "self.last_turn[band_of(first), tenant] = self.slot + 0.5; return first.id",
    ),
    "a redrive drops the key": (5, REDRIVE, "job.attempts = 0; job.request_key = None\n"),
    "a restart moves a run_at of 0": (
        6,
        READ,
        f"{READ}; job = self.jobs[job_id]; job.run_at = job.run_at or time.now()",
    ),
}


@pytest.mark.sampled(3)
@pytest.mark.parametrize("mistake", PART_TWO_MISTAKES)
def test_in_part_two_a_mistake_fails_in_its_own_task(mistake):
    task, old, new = PART_TWO_MISTAKES[mistake]
    source = edited(grown_queue_stages.after_task(task), old, new)
    result = grade(source, random_calls(PART_TWO, *range(1, task + 1)))
    assert result.open_task == task
    assert len(result.reported_check.trace) < MAX_STEPS
    assert can_replay(result.reported_check)


def test_the_coding_round_shows_the_calls_of_a_random_failure():
    _, old, new = PART_ONE_MISTAKES["another job's token is accepted"]
    result = grade(edited(after_task(8), old, new), random_calls(CODING_ROUND, 2))
    assert (result.checks[0].verdict, result.reported_check.name) == (Verdict.PASS, "any_tokens")
    assert sum("polls" in step for step in result.reported_check.trace) == 2
    assert can_replay(result.reported_check)


@pytest.mark.parametrize("design", [after_task, with_a_deque])
@pytest.mark.parametrize("task", range(1, 8))
def test_a_queue_passes_the_tasks_that_it_has_and_no_earlier_task_minds(design, task):
    assert grade(design(task), random_calls(PART_ONE, *range(1, task + 1))).passed


@pytest.mark.weekly
@pytest.mark.parametrize("seed", range(1, 6))
def test_other_scripts_pass_right_queues_too(seed, monkeypatch):
    monkeypatch.setattr(staged_checks, "SEED", seed)
    for exercise in CODING_ROUND, PART_ONE, PART_TWO:
        for path in (exercise.folder / "solution.py", *exercise.list_alternative_solutions()):
            result = grade(path.read_text(encoding="utf-8"), random_calls(exercise, *range(1, 8)))
            assert result.passed, (path, result.finding)


@pytest.mark.parametrize("exercise", [PART_ONE, PART_TWO], ids=["part one", "part two"])
def test_the_model_judges_every_script_to_its_end(exercise, monkeypatch):
    """A call without a rule ends its script without a failure, which only shrinking may rely on."""
    monkeypatch.setattr(players, "NoRuleYet", ())  # so that nothing catches it
    assert grade(exercise.text("solution.py"), random_calls(exercise, *range(1, 8))).passed


def test_a_batch_that_is_too_large_for_a_reply_costs_no_points():
    source = edited(after_task(3), 'f"T{self.hand_outs}"', 'f"T{self.hand_outs}" + "x" * 5_000')
    assert grade(source, random_calls(PART_ONE, 3)).passed


def test_a_call_that_hangs_in_a_batch_is_shown():
    source = edited(
        after_task(3), "job.attempts += 1", "job.attempts += 1\n        while job.attempts == 4: pass"
    )
    exercise = random_calls(PART_ONE, 3)
    (check,) = runner.run(exercise, source.encode(), PurePosixPath("answer.py")).checks
    assert check.verdict is Verdict.STOPPED
    assert "polls" in check.trace[-1]
    assert "while job.attempts" in check.line.text
