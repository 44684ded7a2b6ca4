"""Wrong answers that look right or are right by luck: each is found, and no right one fails in many runs."""

import logging
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path, PurePosixPath
from random import Random
from typing import TypeVar

import pytest

from exercises.ex03_tokens.checks import KIND, WIDTHS
from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.misconceptions import Misconception
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.process.workspace import Host, open_host
from exercises.grader.verify.grading_pool import MAX_PROCESS_SECONDS
from exercises.harness.oracle import Oracle
from exercises.harness.queues.queue_scripts import draw
from tests.cases import one_in
from tests.exercises import newcomers
from tests.exercises.graded_answers import (
    EXERCISE,
    FAIL_BODY,
    SHARED,
    SHOWN_PATH,
    SOLUTION,
    WHOLE,
    WRONG,
    grade,
    named,
    patient,
)
from tests.exercises.newcomers import changed

pytestmark = pytest.mark.slow

FAIL_WITHOUT_EXPIRY = """        job = self._jobs[job_id]
        if job.status is not Status.RUNNING or token != job.token:
            raise StaleTokenError(token)
        self._end_attempt(job, error)"""
LATE_FAIL_AT_THE_INSTANT = FAIL_WITHOUT_EXPIRY.replace(
    "        if",
    "        if self._clock.now() > job.lease_until:\n            self._expire_due()\n        if",
    1,
)
FAIL_REFUSES_ONE_TOKEN = FAIL_WITHOUT_EXPIRY.replace("self._jobs[job_id]", "self._job(job_id)").replace(
    "token != job.token", 'token == f"{job.id}:{job.generation - 1}"'
)
FIRST_PENDING = "next((job for job in self._jobs.values() if job.status is Status.PENDING), None)"
PENDING = "(job for job in self._jobs.values() if job.status is Status.PENDING)"
SUCCESS = "        job.status = Status.SUCCEEDED\n"
NEW_TEXT = 'f"{job.id}:{job.generation}"'
LUCKY = {
    "fail at and after the end": ((FAIL_BODY, FAIL_WITHOUT_EXPIRY), "fails_too_late"),
    "fail at the instant": ((FAIL_BODY, LATE_FAIL_AT_THE_INSTANT), "fails_too_late"),
    "fail refuses one token only": ((FAIL_BODY, FAIL_REFUSES_ONE_TOKEN), "fails_for_nobody_else"),
    "a refused fail leaves its error": (
        (FAIL_BODY, f"        self._job(job_id).last_error = error\n{FAIL_BODY}"),
        "fails_for_nobody_else",
    ),
    "a success clears the error": (
        (SUCCESS, SUCCESS + "        job.last_error = None\n"),
        "success_leaves_traces",
    ),
    "the third success is none": (
        (SUCCESS, "        job.status = Status.SUCCEEDED if job.attempts < 3 else Status.PENDING\n"),
        "two_zombies",
    ),
    "view is late by one": (
        (
            "        job = self._job(job_id)\n        return JobView(",
            """        job = self._jobs[job_id]
        if self._clock.now() > job.lease_until:
            self._expire_due()
        return JobView(""",
        ),
        "seen_at_the_instant",
    ),
    "one expiry per call": (
        (
            'self._end_attempt(job, "lease expired")',
            'self._end_attempt(job, "lease expired")\n                break',
        ),
        "all_that_are_over",
    ),
    "the fourth token is the first": ((NEW_TEXT, 'f"{job.id}:{job.generation % 4}"'), "many_hand_outs"),
    "never-tried jobs first": (
        (FIRST_PENDING, f"min({PENDING}, key=lambda one: one.attempts, default=None)"),
        "all_that_are_over",
    ),
    "the last of more than two": (
        (FIRST_PENDING, f"next(iter(list({PENDING})[:: -1 if len(self._jobs) > 2 else 1]), None)"),
        "in_order",
    ),
    "J10 before J2": ((FIRST_PENDING, f"min({PENDING}, key=lambda one: one.id, default=None)"), "in_order"),
    "no type at the second attempt": (
        ("job.token, job.type,", "job.token, job.type if job.attempts == 1 else '',"),
        "handed_out_again",
    ),
}


def walked(text: str) -> CheckResult:
    """What the walk finds when no other check speaks before it."""
    walk = replace(next(check for check in EXERCISE.checks if check.name == "any_story"), needs=())
    alone = replace(EXERCISE, checks=(walk,))
    return runner.run(alone, text.encode(), SHOWN_PATH, copies=False).checks[0]


@pytest.mark.parametrize("name", one_in(3, LUCKY))
def test_a_lucky_pass_is_found_by_a_named_check(name: str) -> None:
    """The check that is about the mistake fails, and the walk does not speak before it."""
    edit, check = LUCKY[name]
    result = grade(changed(SOLUTION, edit))
    assert check in result.list_checks_with_verdict(Verdict.FAIL)
    assert named(result, "any_story").verdict is Verdict.SKIPPED


@pytest.mark.parametrize("name", one_in(8, LUCKY))
def test_the_walk_finds_each_lucky_pass_alone(name: str) -> None:
    """It knows none of these mistakes; so there is hope for those that nobody thought of."""
    found = walked(changed(SOLUTION, LUCKY[name][0]))
    assert found.verdict is Verdict.FAIL


@pytest.mark.parametrize(
    "text", [SOLUTION, newcomers.BY_TABLE, newcomers.ON_READ], ids=["own", "table", "read"]
)
def test_the_walk_passes_every_right_answer(text: str) -> None:
    """However it is built."""
    assert walked(text).verdict is Verdict.PASS


def test_what_the_walk_shows_is_the_shortest_story() -> None:
    """Five calls tell of a success that clears the error; no step more, and the seed stands above."""
    found = walked(changed(SOLUTION, LUCKY["a success clears the error"][0]))
    head, *steps = found.trace
    assert head == "(random script with seed 2; of its 54 steps, these 5 are enough to fail)"
    reported = " ".join(step for step in steps if "time passes" not in step)
    calls = re.findall(r"submit|polls|completes|fails|view", reported)
    assert calls == ["submit", "polls", "polls", "completes", "view"]
    assert found.got == "last_error None"


def test_the_same_answer_gets_the_same_story_again() -> None:
    """Whoever runs the check once more finds the same trace."""
    text = changed(SOLUTION, LUCKY["the fourth token is the first"][0])
    assert walked(text) == walked(text)


def test_seeds_and_sizes_of_the_stories_are_logged(caplog: pytest.LogCaptureFixture) -> None:
    """A story can be drawn again by its seed alone."""
    with caplog.at_level(logging.INFO, logger="exercises.harness.random_scripts"):
        walked(SOLUTION)
    assert [text.partition(": a script of ")[0] for text in caplog.messages] == [
        f"seed {n}" for n in (*WIDTHS, 0)
    ]
    assert draw(KIND, 3, 40, Random(7)) == draw(KIND, 3, 40, Random(7)) != draw(KIND, 3, 40, Random(8))  # noqa: S311


def test_the_drawn_stories_come_to_what_is_delicate() -> None:
    """Five hand-outs and more; real and made-up tokens for both reports; ends of leases and around them."""
    stories = [draw(KIND, width, 40, Random(seed)) for seed, width in WIDTHS.items()]  # noqa: S311
    assert all(sum(step.act == "poll" for step in story) >= 5 for story in stories)
    assert max(sum(step.act == "submit" for step in story) for story in stories) >= 12
    for act in ("complete", "fail"):
        shown = [step.token_from for story in stories for step in story if step.act == act]
        assert None in shown
        assert any(token is not None for token in shown)
    for story in stories:
        ends = {step.at + step.lease_millis for step in story if step.act == "poll"}
        assert any(step.at in ends for step in story)
        assert any(step.at + 1 in ends for step in story)


def test_the_model_keeps_the_worked_example_of_the_task() -> None:
    """The oracle itself is held against the times that the task text gives."""
    model = Oracle(keeps_place=True)
    job = model.submit(0)
    assert model.poll(0, 10_000, 1) is job
    model.expire_due(9_999)
    assert job.status == "RUNNING"
    model.expire_due(10_000)
    assert (job.status, job.last_error) == ("PENDING", "lease expired")
    assert model.poll(12_000, 10_000, 2) is job
    assert [model.complete(13_000, 1, 1), model.complete(14_000, 1, 2), model.complete(15_000, 1, 2)] == [
        False,
        True,
        False,
    ]
    assert (job.status, job.attempts) == ("SUCCEEDED", 2)


Found = TypeVar("Found")
RUNS = 20  # of a right answer: one to six seconds each
RUNS_OF_A_MISTAKE = 40  # of which there are many; all of this takes some five minutes on two free processors
MEETING = {check.name for check in WHOLE.checks if check.task == 3}  # where threads meet in the whole queue
RACY = [(one, wrong) for one, wrong in WRONG if one is SHARED or wrong.killed_by in MEETING]
RIGHT = [
    (exercise, path)
    for exercise in (SHARED, WHOLE)
    for path in (exercise.folder / "solution.py", *exercise.list_alternative_solutions())
]


@pytest.mark.long
@pytest.mark.parametrize(("exercise", "wrong"), RACY, ids=[f"{one.short} {wrong.id}" for one, wrong in RACY])
def test_no_racy_answer_passes_once_in_many_runs(exercise: Exercise, wrong: Misconception) -> None:
    """The finding is not only made each time, it is the same each time."""
    text = wrong.applied_to(exercise.text("solution.py")).encode()
    alone = _only(exercise, {wrong.killed_by})
    found = set(_many(RUNS_OF_A_MISTAKE, lambda at: _finding(alone, text, at)))
    assert len(found) == 1
    assert found.pop()[0] is Verdict.FAIL


@pytest.mark.long
@pytest.mark.parametrize(("exercise", "path"), RIGHT, ids=[f"{one.short} {path.name}" for one, path in RIGHT])
def test_no_right_answer_fails_once_in_many_runs(exercise: Exercise, path: Path) -> None:
    """Whatever it is built of."""
    text = path.read_bytes()
    meeting = patient(exercise) if exercise is SHARED else _only(exercise, MEETING)
    run = partial(runner.run, meeting, text, PurePosixPath("x.py"), copies=False)
    for result in _many(RUNS, lambda at: run(at=at)):
        assert result.passed, result.finding


def _many(runs: int, once: Callable[[Host], Found]) -> Iterator[Found]:
    """Do something so many times; the texts are the kit's own, so one process may serve many runs."""
    with open_host() as place:
        for _ in range(runs):
            yield once(place)
            if place.process is not None and place.process.used_seconds > MAX_PROCESS_SECONDS:
                place.end()


def _finding(exercise: Exercise, text: bytes, at: Host) -> tuple[Verdict, str, tuple[str, ...], str]:
    check = runner.run(exercise, text, PurePosixPath("answers/x.py"), copies=False, at=at).checks[0]
    return check.verdict, check.how, check.trace, check.schedule


def _only(exercise: Exercise, names: set[str]) -> Exercise:
    checks = tuple(replace(check, needs=()) for check in exercise.checks if check.name in names)
    return replace(patient(exercise), checks=checks)
