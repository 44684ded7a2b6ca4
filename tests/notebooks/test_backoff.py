"""Lesson 04 tells the truth: about its scenarios, and in the numbers of its text."""

import lesson  # type: ignore[import-not-found]
import pytest

from jobqueue.simulation import find_scenario
from jobqueue.simulation.animation.animation import animation_of
from jobqueue.simulation.saved_runs.recipe import Recipe
from tests.notebooks.conftest import Session, code_cells, first_job

NAME = "04_backoff_and_jitter"


@pytest.mark.slow
def test_the_lesson_the_board_and_the_simulator_have_the_same_events(in_order) -> None:
    """Seq, instant, kind, job, worker, attempt and generation: equal in notebook, board and World."""
    backoff, board = find_scenario("backoff"), animation_of(Recipe("backoff"))
    assert len(in_order.names["log"]) == 18
    assert first_job(in_order.names["log"]) == first_job(lesson.scenario("backoff")) == first_job(board.log)
    assert in_order.names["policy"] == backoff.policy


@pytest.mark.slow
def test_ten_hours_with_a_cap_take_some_six_hundred_tries(in_order) -> None:
    """1 + 2 + 4 + ... + 32 s, and then a minute each: the 605th backoff reaches over ten hours."""
    assert in_order.shown["no-cap-run"][-1].splitlines() == [
        "With the cap, attempt 606 comes 3 s after the bank is back.",
        "Without, attempt 17 comes 8.2 hours after the bank is back.",
    ]


@pytest.mark.slow
def test_only_jitter_makes_the_waves_lower(in_order) -> None:
    """Without it all thousand share a second each time; the three kinds compare as the text says."""
    rows = {kind: retries for kind, (retries, _) in in_order.names["runs"].items()}
    assert [second for second, number in enumerate(rows["none"]) if number] == [4, 12, 28]
    assert {name: max(row) for name, row in rows.items()} == {
        "none": 1000,
        "full": 322,
        "full, another seed": 328,
        "equal": 510,
        "decorrelated": 148,
    }
    assert sum(rows["full"]) > sum(rows["none"]) > sum(rows["decorrelated"])
    assert rows["full"][0] > 0 == sum(rows["equal"][:2]) == sum(rows["decorrelated"][:4])
    assert min(rows["full"]) > 0
    recovery = {kind: sum(paid_at) for kind, (_, paid_at) in in_order.names["runs"].items()}
    assert recovery["equal"] > max(recovery[kind] for kind in ("full", "full, another seed", "decorrelated"))
    assert [second for second, number in enumerate(rows["equal"]) if number == 0] == [0, 1, 5, 6, 13, 14, 29]


@pytest.mark.parametrize(
    ("backoff", "attempt"),
    [(lambda _, n: 1000 * 2**n, 1), (lambda *_: 0, 1), (lambda _, n: 1000 * 2 ** (n - 1), 5)],
    ids=["doubled too soon", "none", "no cap"],
)
def test_each_change_that_the_text_proposes_breaks_the_backoff(in_order, backoff, attempt: int) -> None:
    """The story is long enough to reach the cap; the rule as it stands breaks nothing."""
    assert in_order.text("change-this").strip().endswith("✓ Every guarantee held.")
    changed = type("Changed", (in_order.names["Mine"],), {"backoff": backoff})
    _, broken = lesson.play(changed, in_order.names["outage"], in_order.names["policy"]).text.splitlines()
    assert broken.startswith("✗ J1 backs off for ")
    assert "breaks the guarantee “Backoff follows the policy”" in broken
    assert f"after attempt {attempt};" in broken


def test_with_jitter_the_busiest_second_is_not_just_the_last_one():
    cells = code_cells("04_backoff_and_jitter")
    session = Session()
    for name in ("imports", "many", "crowd"):
        session.run(name, cells[name])
    session.run("wave", cells["together-run"].replace("crowd()", "crowd(Jitter.full(4))"))
    session.run("counts", "print(max(alone), alone[-1])")
    busiest, last = session.shown["counts"][-1].split()
    assert busiest != last
    assert f"Your run's answer is “{busiest}”" in session.text("wave")
