"""Lesson 08b tells the truth: about what holds, what its changes break, and its slider."""

import pytest

from tests.notebooks.conftest import code_cells, run

NAME = "08b_is_your_job_safe"


@pytest.mark.parametrize("cell", ["stable", "change-this"])
def test_a_stable_key_and_one_transaction_hold(cell, in_order):
    report = in_order.shown[cell][0]
    assert (report.story, report.stopped_at) == (None, None)


def test_the_slider_trades_a_zombie_for_a_blocked_retry(in_order):
    short, hour, week = (in_order.names["with_timeout"](words).text for words in in_order.names["timeouts"])
    assert "unsafe when a worker freezes" in short
    assert "unsafe when a worker freezes" in hour
    assert "unsafe when a worker crashes" in week
    assert "never completes" in week


@pytest.mark.parametrize(
    ("cell", "old", "new", "failure"),
    [
        (
            "change-this",
            'db.execute("INSERT INTO',
            'db.commit(); db.execute("INSERT INTO',
            "charges: 1, rows: 0",
        ),
        ("change-this", ', key="order 17"', "", "charges: 2, rows: 1"),
        ("mail", "== 1", "== 1", "2 receipts"),
        ("mail", "== 1", ">= 1", None),
    ],
)
def test_the_changes_that_the_text_suggests(cell, old, new, failure):
    session = run(NAME, ["imports"])
    session.run(cell, code_cells(NAME)[cell].replace(old, new))
    story = session.shown[cell][0].story
    assert (story and str(story.failure)) == failure
