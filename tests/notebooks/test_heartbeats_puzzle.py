"""The puzzle about when to renew a lease accepts any right answer, and shows why a wrong one fails."""

import pytest

from tests.notebooks.puzzling import SOLVED, edited, verdict

EVERY_3_S = "now - last_sent >= 3000"


def judge(body):
    return verdict("heartbeats", edited("heartbeats", "", body))


@pytest.mark.parametrize(
    "body",
    [
        "return now - last_sent >= 2000 and now - last_progress <= 15_000",
        "return now - last_sent >= 4000 and now - last_progress <= 30_000",
        "return now % 3000 == 0 and now - last_progress < 16_000",
        "import random\nreturn now - last_sent >= random.randint(3000, 4000) and now - last_progress < 20_000",
        f"if {EVERY_3_S} and now - last_progress < 20_000:\n    return True",
    ],
)
def test_a_right_answer_wins(body):
    assert SOLVED in judge(body)


@pytest.mark.parametrize(
    ("body", "words"),
    [
        (EVERY_3_S, "never returned True"),
        ("return now > 20_000", "slow query\n✗ The export was healthy, but A's lease expired at 10 s"),
        ("return now - last_sent >= 10_000", "exactly at the expiry time, which is already too late"),
        (f"return {EVERY_3_S} and last_progress > last_sent", "slow query\n✗ The export was healthy"),
        ("return now - last_sent >= 5000", "a lost heartbeat\n✗ The export was healthy"),
        # It survives a query that starts at 20 s, but not one that starts a second earlier.
        (f"return {EVERY_3_S} and now - last_progress <= 10_000", "a lost heartbeat\n✗ The export was healthy"),
        (f"return {EVERY_3_S} and now <= 58_000", "The work hung at 20 s, and B got the job 47 s later"),
        (f"return {EVERY_3_S} and now - last_progress <= 31_000", "B got the job 41 s later"),
        (f"return {EVERY_3_S} and (last_progress > 30_000 or now - last_progress < 20_000)", "hung at 31 s"),
        ("return now - last_progress <= 20_000", "A sent 59 heartbeats during a healthy export"),
        ("return now - last_sent", "returned 1000. It must return True or False"),
    ],
)
def test_a_wrong_answer_loses_and_hears_why(body, words):
    text = judge(body)
    assert words in text
    assert SOLVED not in text


def test_each_export_starts_with_fresh_variables():
    body = "calls.append(now)\nreturn len(calls) % 3 == 0 and len(calls) * 1000 - last_progress < 20_000"
    assert SOLVED in verdict("heartbeats", "calls = []\n" + edited("heartbeats", "", body))


def test_the_picture_does_not_say_that_a_hung_worker_works():
    text = judge("return True")
    assert "A's lease from 0\N{NO-BREAK SPACE}s to 120" in text
    assert "A works" not in text


@pytest.mark.parametrize(("patience", "is_blamed"), [(10_000, True), (99_000, False)])
def test_a_pause_in_the_heartbeats_is_named_only_if_there_was_one(patience, is_blamed):
    every = 3000 if is_blamed else 5000
    text = judge(f"return now - last_sent >= {every} and now - last_progress < {patience}")
    assert "The export was healthy" in text
    assert ("During the slow query, your function chose to send nothing" in text) is is_blamed


@pytest.mark.parametrize(
    ("every", "patience", "has_star"), [(4000, 15, True), (3000, 15, False), (4000, 16, False)]
)
def test_the_star_needs_few_heartbeats_and_a_quick_takeover(every, patience, has_star):
    text = judge(f"return now - last_sent >= {every} and now - last_progress <= {patience * 1000}")
    assert SOLVED in text
    assert ("earned the star" in text) is has_star
