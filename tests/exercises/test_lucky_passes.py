"""Wrong answers that look right or are right by luck: each is found, and no right one fails in many runs."""

import logging
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path, PurePosixPath
from random import Random
from typing import TypeVar

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import Exercise, find
from exercises.grader.judging.misconceptions import Misconception
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.process.workspace import Host, open_host
from exercises.grader.verify.grading_pool import MAX_PROCESS_SECONDS
from exercises.harness.oracle import Oracle
from exercises.harness.queues.queue_scripts import draw
from tests.cases import one_in
from tests.exercises.graded_answers import built, patient

STORIES = import_module(f"exercises.{find('durable_claim').folder.name}.checks_stories")
DRAWN, WIDTHS = STORIES.DRAWN, STORIES.WIDTHS

pytestmark = pytest.mark.slow

DURABLE = find("durable_claim")
WALK = runner.restrict_to_check(DURABLE, "any_story")


def walked(text: str) -> CheckResult:
    """What the walk finds when no other check speaks before it."""
    return runner.run(WALK, text.encode(), PurePosixPath("answer.py"), is_learners=False).checks[0]


@pytest.mark.parametrize(
    "name",
    one_in(
        3,
        [
            "by_id_only",
            "any_newer_generation",
            "late_by_one",
            "early_by_one",
            "dated_today",
            "first_error_stays",
        ],
    ),
)
def test_the_walk_finds_a_mistake_alone(name: str) -> None:
    """It knows none of these mistakes; so there is hope for those that nobody thought of."""
    assert walked(built(DURABLE, name)).verdict is Verdict.FAIL


def test_what_the_walk_shows_is_the_shortest_story() -> None:
    """No step more than the mistake needs, and the seed stands above."""
    found = walked(built(DURABLE, "first_error_stays"))
    head, *steps = found.trace
    assert head == "(random script with seed 1; of its 61 steps, these 5 are enough to fail)"
    calls = re.findall(r"submits|claims|completes|fails|view", " ".join(steps))
    assert calls == ["submits", "claims", "fails", "claims", "view"]
    assert found.got == "last_error 'None'"


def test_the_same_answer_gets_the_same_story_again() -> None:
    """Whoever runs the check once more finds the same trace."""
    text = built(DURABLE, "by_id_only")
    assert walked(text) == walked(text)


def test_seeds_and_sizes_of_the_stories_are_logged(caplog: pytest.LogCaptureFixture) -> None:
    """A story can be drawn again by its seed alone."""
    with caplog.at_level(logging.INFO, logger="exercises.harness.random_scripts"):
        assert walked(DURABLE.text("solution.py")).verdict is Verdict.PASS
    assert [text.partition(": a script of ")[0] for text in caplog.messages] == [
        f"seed {n}" for n in (*WIDTHS, 0)
    ]
    assert draw(DRAWN, 3, 40, Random(7)) == draw(DRAWN, 3, 40, Random(7)) != draw(DRAWN, 3, 40, Random(8))  # noqa: S311


def test_the_drawn_stories_come_to_what_is_delicate() -> None:
    """Five hand-outs and more; real and made-up tokens for both reports; ends of leases and around them."""
    stories = [draw(DRAWN, width, 40, Random(seed)) for seed, width in WIDTHS.items()]  # noqa: S311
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


def test_the_model_accepts_only_the_current_lease() -> None:
    """The oracle itself is held against a worked example."""
    model = Oracle()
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
THREADED = (find("coding_round"), find("your_own_queue"))


def list_races(exercise: Exercise) -> set[str]:
    """Return the names of the checks in which threads meet, which are those of the last task."""
    return {check.name for check in exercise.checks if check.task == exercise.tasks[-1].number}


RACY = [(one, wrong) for one in THREADED for wrong in one.misconceptions if wrong.killed_by in list_races(one)]
RIGHT = [
    (exercise, path)
    for exercise in THREADED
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
    meeting = _only(exercise, list_races(exercise))
    run = partial(runner.run, meeting, text, PurePosixPath("x.py"), is_learners=False)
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
    check = runner.run(exercise, text, PurePosixPath("answers/x.py"), is_learners=False, at=at).checks[0]
    return check.verdict, check.how, check.trace, check.schedule


def _only(exercise: Exercise, names: set[str]) -> Exercise:
    checks = tuple(replace(check, needs=()) for check in exercise.checks if check.name in names)
    return replace(patient(exercise), checks=checks)
