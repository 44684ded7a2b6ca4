"""Lesson 01 tells the truth: in its pictures, and about the function that a learner writes."""

import lesson  # type: ignore[import-not-found]
import pytest

from jobqueue import JobQueue, ManualClock
from jobqueue.simulation import find_scenario

NAME = "01_life_of_a_job"


def test_the_pictures_have_the_facts_and_not_the_answer(in_order) -> None:
    """Jobs are listed by arrival, and A has none of them yet."""
    assert in_order.shown["again"][0].picture.text.replace("\xa0", " ").splitlines() == [
        "It's 9 s.",
        (
            "The email (priority 0): ready from 0 s to 4 s; A fails from 4 s to 5 s; backs off from 5 s "
            "to 6 s; ready from 6 s to 9 s."
        ),
        "The photo (priority 0): ready from 1 s to 9 s.",
        "The invoice (priority 5): ready from 2 s to 3 s; A works from 3 s to 4 s; ✓ done.",
        "A polls: “A job, please.”",
    ]


def test_the_order_that_is_asked_for_at_the_end_is_the_queues() -> None:
    """The quiz about order has a typed answer; a queue gives the same."""
    clock = ManualClock()
    queue = JobQueue(clock, find_scenario("life_of_a_job").policy)
    for at, kind, priority in ((1000, "email", 0), (5000, "photo", 0), (9000, "invoice", 1)):
        clock.advance_to(at)
        queue.submit(kind, priority=priority)
    assert ", ".join(lease.type for lease in queue.poll_many("A", 1000, 3)) == lesson.quiz("01/three")[0].answer


def right(jobs, now):
    ready = [job for job in jobs if job[2] <= now]
    best = min(ready, key=lambda job: (-job[1], job[2], int(job[0][1:])), default=None)
    return best[0] if best else "nobody"


def wrongly(key, *, due=lambda run_at, now: run_at <= now):
    """A function with a misconception in it, in what it compares or in what it takes for ready."""

    def next_job(jobs, now):
        best = min((job for job in jobs if due(job[2], now)), key=key, default=None)
        return best[0] if best else "nobody"

    return next_job


def checked(in_order, answer):
    return lesson.own(answer, in_order.names["the_queue_says"], in_order.names["cases"]).text


def test_what_the_learner_writes_is_checked(in_order) -> None:
    """Empty it is not written yet; right it is praised."""
    assert in_order.text("own").startswith("Not written yet.")
    assert checked(in_order, right) == "✓ All 9 cases match the queue. Well done."


@pytest.mark.parametrize(
    ("answer", "case"),
    [
        (wrongly(lambda job: (-job[1], job[2], job[0])), "ten and more"),
        (wrongly(lambda job: (-job[1], int(job[0][1:]))), "the earlier run_at"),
        (wrongly(lambda job: (job[2], -job[1], int(job[0][1:]))), "priority before age"),
        (wrongly(lambda job: (-job[1], job[2])), "submitted at once"),
        (wrongly(lambda job: (-abs(job[1]), job[2], int(job[0][1:]))), "more than it seems"),
        (
            wrongly(
                lambda job: (-job[1], job[2], int(job[0][1:])),
                due=lambda run_at, now: run_at < now,
            ),
            "one job",
        ),
        (
            wrongly(lambda job: (-job[1], job[2], int(job[0][1:])), due=lambda *_: True),
            "due a millisecond later",
        ),
    ],
)
def test_each_misconception_has_its_case(answer, case, in_order) -> None:
    """Text ids, no run_at, age first, no tie-break, size for sign, `<` for `<=`, no delay: all are caught."""
    assert checked(in_order, answer).splitlines()[0] == f"✗ Not yet. Case “{case}”:"
