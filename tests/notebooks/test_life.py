"""Lesson 01 tells the truth: in its pictures, and in its quiz."""

import lesson  # type: ignore[import-not-found]

from jobqueue import JobQueue, ManualClock
from jobqueue.simulation import find_scenario

NAME = "01_life_of_a_job"


def test_the_pictures_have_the_facts_and_not_the_answer(in_order) -> None:
    """A doesn't have the job yet."""
    assert in_order.shown["one"][-2].text.replace("\xa0", " ").splitlines() == [
        "It's 1 s.",
        "The email (job J1): ready.",
    ]


def test_the_order_that_is_asked_for_at_the_end_is_the_queues() -> None:
    """The quiz about order has a typed answer; a queue gives the same."""
    clock = ManualClock()
    queue = JobQueue(clock, find_scenario("life_of_a_job").policy)
    for at, kind, priority in ((1000, "email", 0), (5000, "photo", 0), (9000, "invoice", 1)):
        clock.advance_to(at)
        queue.submit(kind, priority=priority)
    assert ", ".join(lease.type for lease in queue.poll_many("A", 1000, 3)) == lesson.quiz("01/three")[0].answer
