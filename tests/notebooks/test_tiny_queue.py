"""The small queue that a learner changes keeps the same rules as the kit's."""

import re

import lesson  # type: ignore[import-not-found]
import pytest

from tests.notebooks.conftest import Session, facts

NIGHT = [(0, "submit"), (0, "submit"), (0, "poll", "A", 5000), (0, "poll", "B", 9000)]

NIGHT += [(5000, "sweep"), (60_000, "poll", "C", 5000), (61_000, "poll", "C", 5000)]


def reported(*acts):
    queue = lesson.TinyQueue()
    for now, call, *arguments in acts:
        getattr(queue, call)(now, *arguments)
    return [(at, kind, job, worker, generation) for _, at, kind, job, worker, _, generation in facts(queue.log)]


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
def test_an_endless_loop_or_a_sleep_is_stopped_with_its_line(body, words):
    kind = "type('Mine', (lesson.TinyQueue,), {'rank': mine})"
    call = f"lesson.play({kind}, [(0, 'submit'), (0, 'poll', 'A', 9)])"
    session = Session()
    session.run("cell", f"import time, lesson\ndef mine(*_):\n    {body}\n{call}")
    assert f"Line 3, “{body}”" in session.text("cell")
    assert words in session.text("cell")
