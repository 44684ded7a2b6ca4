"""Keeps teachers' copies of the ex17 of release 0.3.0 working.

The current checks use two_threads.py instead.
"""

from exercises.grader.judging.case import Case
from exercises.grader.judging.race_checks import holds
from exercises.grader.races.race_test import Call, Judge, Library, RaceTest
from exercises.harness.driver import AnswerClass
from exercises.harness.queues.two_threads import RUNNING_CLOCK, describer

RUNS = RUNNING_CLOCK


def follow(
    case: Case,
    queue: AnswerClass,
    judge: Judge,
    *threads: tuple[Call, ...],
    before: tuple[Call, ...] = (),
    after: tuple[Call, ...] = (),
    make: tuple[Library, int, int, int] = (RUNS, 1, 0, 0),
) -> None:
    """Run the calls of A and B concurrently, and require `judge` to accept every interleaving.

    `make` has the queue's clock, its maximum attempts, and the base and the cap of its backoff.
    """
    arguments: tuple[Library | int, ...] = make
    if queue.settings_class:
        clock, *policy = make
        arguments = clock, Library(queue.settings_class, tuple(policy), answers_first=True)
    calls = dict(zip("AB", threads, strict=True))
    holds(case, RaceTest(queue.name, calls, before, after, describer(queue), arguments), judge)
