"""What the tests must do to its queues: pass on the right ones, fail on each flawed one."""

from pathlib import Path

from exercises.grader.judging.case import Case
from exercises.grader.judging.check import Check, check
from exercises.grader.judging.learner_tests import Trials
from exercises.grader.judging.queues_under_test import Flaw, subjects

SUBJECTS = subjects(Path(__file__).parent)
FIRST, *OTHERS = SUBJECTS.rights
TASKS = {"order": 3, "leases": 3, "tokens": 4, "retries": 5, "dead letters": 5}
KNOWN_TASK = 2
MISSED = "Find a sentence there that none of your tests covers, and add a test that asserts what it promises."


@check(
    task=1,
    points=1,
    promise="At least one of your tests must call a queue, and must pass on every correct queue.",
)
def one_sound_test(case: Case) -> None:
    """A test counts only if it calls the queue, and passes on every correct queue."""
    Trials(case, SUBJECTS).demands_a_sound_test()


@check(task=1, points=2, promise="None of your tests may fail on the correct queue.")
def right_queue(case: Case) -> None:
    """Your tests run on a correct queue. A test that fails here has a bug, or goes beyond the rules."""
    Trials(case, SUBJECTS).demands_passing(FIRST)


@check(
    task=1, points=2, promise="None of your tests may fail on a correct queue that is implemented differently."
)
def built_otherwise(case: Case) -> None:
    """Your tests run on two more correct queues. A test must require only what the rules promise."""
    Trials(case, SUBJECTS).demands_passing(*OTHERS)


def known(flaw: Flaw) -> Check:
    """Make the check that some test fails on the queue with this flaw, which the learner knows about."""

    def story(case: Case) -> None:
        Trials(case, SUBJECTS).demands_caught(flaw, KNOWN_TASK)

    promise = f"One of your tests fails on a queue {flaw.description}."
    about = SUBJECTS.families[flaw.family]
    return Check(flaw.id, promise, KNOWN_TASK, 1, (one_sound_test.name,), about, story)


def hidden(family: str, place: int) -> Check:
    """Make the check that the tests catch every variant of one hidden flaw of this family."""

    def story(case: Case) -> None:
        case.hide(family)
        case.hidden = f"your tests run on hidden queues that each break one rule about {family}"
        for variant in SUBJECTS.hidden(family)[place]:
            Trials(case, SUBJECTS).demands_caught(variant, TASKS[family])

    name = f"{family} {place + 1}".replace(" ", "_")
    promise = f"One of your tests fails on a queue that is wrong about {family}."
    about = f"{SUBJECTS.families[family]} {MISSED}"
    return Check(name, promise, TASKS[family], 1, (one_sound_test.name,), about, story, hidden=family)


KNOWN = tuple(known(flaw) for flaw in SUBJECTS.flaws if not flaw.hidden)
HIDDEN = tuple(hidden(family, place) for family in TASKS for place in range(len(SUBJECTS.hidden(family))))
