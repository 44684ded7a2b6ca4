"""Lessons 02, 02b and 03 tell the truth: about leases, heartbeats, zombies, and the queues that they break."""

import lesson  # type: ignore[import-not-found]
import pytest

from jobqueue import JobQueue, ManualClock
from jobqueue.simulation import find_scenario
from jobqueue.simulation.animation.animation import animation_of
from jobqueue.simulation.saved_runs.recipe import Recipe
from tests.notebooks.conftest import code_cells, finished, first_job
from tests.notebooks.edits import run_all


@pytest.fixture(scope="module")
def expiring():
    """Lesson 02, run from top to bottom."""
    return finished("02_leases_and_expiry")


@pytest.fixture(scope="module")
def renewing():
    """Lesson 02b, run from top to bottom."""
    return finished("02b_heartbeats")


@pytest.fixture(scope="module")
def fencing():
    """Lesson 03, run from top to bottom."""
    return finished("03_zombies_and_fencing")


def printed(session, cell_id):
    return session.shown[cell_id][-1].splitlines()


def test_a_report_is_in_time_until_the_instant_before_the_end(expiring) -> None:
    """A millisecond before the lease's end a report is accepted, at the end it is refused."""
    assert printed(expiring, "instant-run") == ["A's report at 5000 ms is refused"]
    cells = code_cells("02_leases_and_expiry")
    cells["at-the-end"] = cells["at-the-end"].replace("a.lease_until", "a.lease_until - 1")
    assert run_all(cells)["instant-run"].strip().endswith("A's report at 4999 ms is accepted")


def test_renewals_reach_from_now(renewing) -> None:
    """Five seconds from the last renewal."""
    assert printed(renewing, "renewal-run") == ["Renewed at 2000 until 7000"]


def test_a_third_of_the_lease_survives_a_lost_heartbeat(renewing) -> None:
    """With a heartbeat each second or two A keeps its job, with a slower one it doesn't."""
    kept = [renewing.names["one_is_lost"](1000 * every).text for every in range(1, 7)]
    assert [text.endswith("A keeps the job.") for text in kept] == [True, True, False, False, False, False]


def test_a_hung_handler_loses_its_job(renewing) -> None:
    """B gets the job at its first poll after max_run_millis and a backoff."""
    assert renewing.shown["longest"][0] == "at 32000 ms"


def test_the_questions_at_the_end_are_answered_by_a_queue() -> None:
    """The quizzes about reviving and shorter renewals have typed answers; a queue gives the same."""
    revive, shorter = lesson.quiz("02b/revive", "02b/shorter")
    clock = ManualClock()
    queue = JobQueue(clock, lesson.scenario("late_poll").scenario.policy)
    queue.submit("mail")
    token = queue.poll("A", 5000).token  # type: ignore[union-attr]
    clock.advance_to(5001)
    assert revive.answer == "The queue refuses"
    assert lesson.attempt(queue.renew, "J1", token, 5000).startswith("refused")
    clock.advance_to(9000)
    token = queue.poll("B", 11_000).token  # type: ignore[union-attr]
    clock.advance_to(12_000)
    assert shorter.answer == lesson.seconds(queue.renew("J1", token, 5000).lease_until)


def test_lesson_03_the_board_and_the_simulator_have_the_same_events(fencing) -> None:
    """Seq, instant, kind, job, worker, attempt and generation: equal in notebook, board and World."""
    zombie, board = find_scenario("zombie"), animation_of(Recipe("zombie"))
    world = fencing.names["lesson"].scenario("zombie")
    assert len(fencing.names["log"]) == 7
    assert first_job(fencing.names["log"]) == first_job(world) == first_job(board.log)
    assert fencing.names["policy"] == zombie.policy
