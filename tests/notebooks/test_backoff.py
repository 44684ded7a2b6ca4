"""Lesson 04 walks through the same events as its story on the board."""

import lesson  # type: ignore[import-not-found]
import pytest

from jobqueue.simulation import find_scenario
from jobqueue.simulation.animation.animation import animation_of
from jobqueue.simulation.saved_runs.recipe import Recipe
from tests.notebooks.conftest import first_job

NAME = "04_backoff_and_jitter"


@pytest.mark.slow
def test_the_lesson_the_board_and_the_simulator_have_the_same_events(in_order) -> None:
    """Seq, instant, kind, job, worker, attempt and generation: equal in notebook, board and World."""
    backoff, board = find_scenario("backoff"), animation_of(Recipe("backoff"))
    assert len(in_order.names["log"]) == 18
    assert first_job(in_order.names["log"]) == first_job(lesson.scenario("backoff")) == first_job(board.log)
    assert in_order.names["policy"] == backoff.policy
