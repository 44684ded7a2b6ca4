"""A learner's own queue is compared with the kit's; the small one that they change keeps the same rules."""

import re
from xml.etree import ElementTree as ET

import lesson  # type: ignore[import-not-found]
import pytest

from tests.notebooks.conftest import Session

CASES = {"nothing left": (5, 5), "some left": (9, 5), "a list": ([4], 1)}


def left(until, now):
    """What is right here: how much is left; of a list, how many."""
    return len(until) if isinstance(until, list) else until - now


def shown(answer):
    return lesson.own(answer, left, CASES).text


def test_an_empty_function_is_not_written_yet() -> None:
    """A starter that returns None everywhere is neither right nor wrong."""
    assert shown(lambda *_: ...).startswith("✗ Not yet.")
    assert shown(lambda *_: None) == (
        "Not written yet. Fill in your function above, run its cell, and then run this one again."
    )


def test_a_right_function_is_praised() -> None:
    """All cases as the queue says: the number of cases is shown."""
    assert shown(left) == "✓ All 3 cases match the queue. Well done."


def test_the_first_difference_is_shown() -> None:
    """The case, the call, both results, and how many were right before."""

    def mine(*_):
        return 0

    assert shown(mine) == (
        "✗ Not yet. Case “some left”:\nYours: mine(9, 5) returns 0.\n"
        "The real queue gives: 4.\nThat's case 2 of 3."
    )


def test_an_exception_is_a_sentence() -> None:
    """For a function that raises, the report says where and with what, and there is no traceback."""
    said = shown(lambda until, now: 1 // (until - now)).splitlines()
    assert said[0] == "✗ Not yet. Case “nothing left”:"
    assert "stops with ZeroDivisionError" in said[1]


def test_none_in_one_case_is_a_wrong_answer() -> None:
    """Only a function that returns None for all cases is not written; one hole is a difference."""
    assert "returns None" in shown(lambda until, now: 0 if until == now else None)


@pytest.mark.parametrize("wrong", [0.0, False, "0"])
def test_an_equal_value_of_another_type_is_no_match(wrong) -> None:
    """0.0, False and "0" are not the integer 0: an instant is an int."""
    assert f"returns {wrong!r}" in shown(lambda *_: wrong)


def test_arguments_can_be_changed_without_harm() -> None:
    """Each side gets its own copy, so that a function that sorts or pops its list spoils nothing."""

    def popping(until, now):
        return 1 if isinstance(until, list) and until.pop() else left(until, now)

    assert shown(popping) == shown(popping) == "✓ All 3 cases match the queue. Well done."
    assert CASES["a list"] == ([4], 1)


def test_what_is_shown_is_text() -> None:
    """Whatever a function returns is shown on the page and never run."""
    html = lesson.own(lambda *_: "<script>", left, CASES).html
    assert "<script" not in html
    ET.fromstring(html)  # noqa: S314 - our own


NIGHT = [(0, "submit"), (0, "submit"), (0, "poll", "A", 5000), (0, "poll", "B", 9000)]

NIGHT += [(5000, "sweep"), (60_000, "poll", "C", 5000), (61_000, "poll", "C", 5000)]


def reported(*acts):
    queue = lesson.TinyQueue()
    for now, call, *arguments in acts:
        getattr(queue, call)(now, *arguments)
    return [(at, kind, job, worker, generation) for _, at, kind, job, worker, _, generation in facts(queue.log)]


def facts(source):
    return [tuple(fact) for fact in lesson.facts(source)]


def expected(name: str):
    events = facts(lesson.scenario(name).log)
    return [(at, kind, job, worker, generation) for _, at, kind, job, worker, _, generation in events]


def test_leases_that_one_call_finds_expired_end_at_their_own_instants() -> None:
    queue = lesson.TinyQueue()
    for worker, lease_millis in (("A", 10_000), ("B", 2000)):
        queue.submit(0)
        queue.poll(0, worker, lease_millis)
    assert queue.poll(10_000, "C", 5000) == "J2:2"
    assert [job.run_at for job in queue.jobs] == [11_000, 3000]


def test_unchanged_it_does_what_the_queue_does() -> None:
    """It tells the events of a late poll and of a zombie at the queue's instants, with the queue's tokens."""
    late = reported(
        (0, "submit"), (0, "poll", "A", 5000), (60_000, "poll", "B", 5000), (63_000, "complete", "B", "J1:2")
    )
    assert late == expected("late_poll")
    zombie = reported(
        *[
            (0, "submit"),
            (0, "poll", "A", 30_000),
            (31_000, "poll", "B", 30_000),
            (35_000, "complete", "A", "J1:1"),
        ],
        *[(36_000, "submit"), (36_000, "poll", "A", 30_000), (39_000, "complete", "A", "J2:1")],
        (41_000, "complete", "B", "J1:2"),
    )
    assert zombie == expected("zombie")


@pytest.mark.parametrize(
    ("rule", "wrong", "broken"),
    [
        ("is_over", lambda _, job, now: now > job.lease_until, "still shows as RUNNING"),
        ("failed_at", lambda _, job, now: now, "the queue recorded the expiry at 60.0 s"),  # noqa: ARG005
        ("backoff", lambda _, attempt: 1000 * 2**attempt, "2.0 s"),
        ("is_dead", lambda *_: True, "attempt"),
    ],
)
def test_a_changed_rule_breaks_a_guarantee(rule: str, wrong, broken: str) -> None:
    """The lamps name what is broken; the rules as they are break nothing."""
    assert lesson.play(lesson.TinyQueue, NIGHT).text.endswith("✓ Every guarantee held.")
    changed = type("Mine", (lesson.TinyQueue,), {rule: wrong})
    assert broken in lesson.play(changed, NIGHT).text.partition("✗")[2]


@pytest.mark.parametrize(
    ("rule", "nonsense", "said"),
    [
        ("backoff", lambda _, attempt: 0.5 * attempt, "returned 0.5, not a whole number"),
        ("rank", lambda *_: None, "TypeError"),
        ("is_over", lambda _, job, now: now >= job.until, "no attribute 'until'"),
    ],
)
def test_a_rule_that_makes_no_sense_is_a_sentence(rule: str, nonsense, said: str) -> None:
    """Somebody is editing it: the report says when the queue stops and why, and there is no traceback."""
    changed = type("Mine", (lesson.TinyQueue,), {rule: nonsense})
    first, _ = lesson.play(changed, NIGHT).text.splitlines()
    assert re.fullmatch(rf"✗ At \d+\.\d s the queue stops with .*{said}.*", first)


@pytest.mark.parametrize(
    ("body", "words"), [("while True: pass", "an endless loop"), ("time.sleep(3600)", "you can't sleep here")]
)
@pytest.mark.parametrize(
    "call",
    [
        "lesson.own(mine, max, {'any': (1, 2)})",
        "lesson.play(type('Mine', (lesson.TinyQueue,), {'rank': mine}), [(0, 'submit'), (0, 'poll', 'A', 9)])",
    ],
)
def test_an_endless_loop_or_a_sleep_is_stopped_with_its_line(call, body, words):
    session = Session()
    session.run("cell", f"import time, lesson\ndef mine(*_):\n    {body}\n{call}")
    assert f"Line 3, “{body}”" in session.text("cell")
    assert words in session.text("cell")
