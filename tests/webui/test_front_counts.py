"""The front page counts each job that was submitted once, under its status."""

import random
from collections import Counter

import pytest

from jobqueue import EventKind, ManualClock
from tests.webui.front_visitor import Visitor
from webui import create_app
from webui.front.simulation import MAX_FINISHED_JOBS
from webui.front.troubles import TROUBLES
from webui.front.world import FrontWorld

WORD_AFTER = {
    EventKind.SUBMITTED: "pending",
    EventKind.RETRY_SCHEDULED: "pending",
    EventKind.RELEASED: "pending",
    EventKind.REDRIVEN: "pending",
    EventKind.LEASED: "running",
    EventKind.COMPLETED: "done",
    EventKind.DEAD_LETTERED: "dead",
    EventKind.CANCELLED: "cancelled",
}


@pytest.fixture
def visitor(monkeypatch):
    """A visitor whose world notes what last happened to each job, from the events alone."""
    on_event = FrontWorld.on_event

    def note_event(world, event):
        on_event(world, event)
        if event.kind in WORD_AFTER:
            vars(world.queue).setdefault("word_by_job", {})[event.job_id] = WORD_AFTER[event.kind]

    monkeypatch.setattr(FrontWorld, "on_event", note_event)
    app = create_app({"TESTING": True})
    app.extensions["visitors"].real_time = ManualClock()
    return Visitor(app)


def check_counts(visitor):
    assert Counter(visitor.counts) == Counter(visitor.world.queue.word_by_job.values())


@pytest.mark.parametrize("card", TROUBLES)
def test_the_counts_are_true_in_a_cards_first_run_and_in_its_replay(visitor, card):
    visitor.press(f"next {card}")
    while not visitor.comparison:
        asked = [move for move in visitor.nudged if not move.startswith("restart")]
        visitor.post(asked[0] if asked else "tick", after=1000)
        check_counts(visitor)


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 7))])
def test_the_counts_are_true_whatever_is_pressed(visitor, seed):
    dice = random.Random(seed)  # noqa: S311 - a walk, no secret
    visitor.press(f"next {dice.choice(list(TROUBLES))}")
    for _ in range(80):
        moves = [move for move in visitor.moves if not move.startswith("next")]
        buttons = [move for move in moves if not move.startswith("show J")]
        endings = [move for move in moves if move.startswith(("cancel", "redrive", "wake"))]
        visitor.press(dice.choice(dice.choice([moves, buttons, endings or buttons])))
        check_counts(visitor)
        visitor.wait(dice.choice([0, 1, 6, 20]))
        check_counts(visitor)


def test_jobs_that_the_queue_has_deleted_still_count(visitor):
    visitor.press("next slow", "rate 5")
    visitor.wait(100)
    visitor.press("cancel", "bank off")
    visitor.wait(300)
    assert min(visitor.counts[word] for word in ("done", "dead", "cancelled")) > MAX_FINISHED_JOBS
    check_counts(visitor)


def test_a_cancelled_job_that_a_zombie_completes_counts_as_done(visitor):
    visitor.press("next zombie", "rate 0", "freeze B", "freeze C", "freeze A")
    job_id = visitor.world.workers["A"].lease.job_id
    visitor.wait(6)
    visitor.post(f"cancel {job_id}")
    assert visitor.counts["cancelled"] == 1
    visitor.press("wake A")
    visitor.wait(4)
    assert visitor.world.queue.view(job_id).status == "SUCCEEDED"
    check_counts(visitor)
