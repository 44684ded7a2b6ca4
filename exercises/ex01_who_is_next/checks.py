"""Declares ex01's `WaitingRoom` for the grader, and its random check. The others are in exercise.toml."""

import random
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from exercises.grader.judging.case import Case
from exercises.harness.driver import NEW_ID, AnswerClass, Driver, Method
from exercises.harness.oracle import PENDING, RUNNING, Oracle
from exercises.harness.random_scripts import drawn, tell_drawn
from exercises.harness.scripts import checks

ACTS = {"submit": 5, "best": 3, "take": 4, "give back": 2}
STEPS = 60
CROWD = 24
CROWDED_ACTS = {"take": 4, "best": 2, "give back": 2, "submit": 1}
LARGEST_MADE_UP_INSTANT = 1_000_000
INSTANTS = (0, 500, 999, 1_000, 1_001)

# Python's own words, from 3.11 on. An error of another kind, or raised on purpose, means something else.
_NOTHING_TO_CHOOSE = (
    r"ValueError: (min|max)\(\) (arg is an empty sequence|iterable argument is empty)"
    r"|IndexError: ((list|tuple|deque|string) )?index out of range"
    r"|IndexError: (pop from (an )?empty (list|deque)|Cannot choose from an empty sequence)"
    r"|KeyError: '(pop from an empty set|popitem\(\): dictionary is empty)'"
    r"|TypeError: reduce\(\) of empty (sequence|iterable) with no initial value"
    r"|StopIteration"
)
_NONE_HAS_NONE = r"(AttributeError|TypeError): ('NoneType' object |cannot unpack non-iterable NoneType object)"


def _who(room: Driver, what: str, wanted: str | None, got: Any) -> None:
    """Fail with a specific label if an id is unknown, comes when none is ready, or is wrong at epoch times."""
    if isinstance(got, str) and (wanted is None or got not in room.jobs):
        how = "somebody" if got in room.jobs else "a stranger"
        room.case.broken(f"{what} {wanted!r}", f"{what} {got!r}", how)
    if wanted is not None and got != wanted and room.jobs[wanted]["run_at"] > LARGEST_MADE_UP_INSTANT:
        room.case.broken(f"{what} {wanted!r}", f"{what} {got!r}", "wrong on a real clock")


ROOM = AnswerClass(
    "WaitingRoom",
    shows_creation=True,
    methods=(
        Method("submit(priority=0, run_at=0)", "submit[, priority {priority}, run_at {run_at}]", NEW_ID),
        Method("best(now)", "best at {now}", "best job", judge=_who),
        Method("take(now)", "take at {now}", "job taken", judge=_who),
        Method("give_back(job_id, run_at)", "give back {job_id}, run_at {run_at}"),
    ),
    failures={"first of none": f"None, got ({_NOTHING_TO_CHOOSE})", "asks None": f"None, got {_NONE_HAS_NONE}"},
)
Step = tuple[str, int, int]


def any_story(case: Case) -> None:
    """Run random scripts of calls on the answer, and compare each result with the oracle's."""
    tell_drawn(case, (1, 2, 9), _draw, _tell)
    tell_drawn(case, (1, 2, 3), _draw_crowd, _tell)
    tell_drawn(case, (1, 2, 3), _draw_backlog, _tell)


def _draw(chance: random.Random) -> Iterator[Step]:
    return drawn(chance, ACTS, STEPS, lambda _: (chance.randint(-2, 2), chance.choice(INSTANTS)))


def _draw_crowd(chance: random.Random) -> Iterator[Step]:
    """Submit many jobs, which a broken heap can't keep in order by luck. Take them as time mostly goes on."""
    for _ in range(CROWD):
        yield "submit", chance.randint(-4, 4), chance.randrange(CROWD) * 100
    for now in range(0, CROWD * 100, 100):
        for _ in range(3):
            (act,) = chance.choices([*CROWDED_ACTS], [*CROWDED_ACTS.values()])
            if act == "take":
                yield act, 0, now
            else:
                yield act, chance.randint(-4, 4), max(0, now + chance.randint(-8, 8) * 100)
    for _ in range(CROWD):
        yield "take", 0, 2 * CROWD * 100


def _draw_backlog(chance: random.Random) -> Iterator[Step]:
    """Let as many jobs come as go, since a heap that only shrinks repairs itself from its end.

    Most have one priority and many an equal run_at, so that an answer with a line for each has long lines.
    """

    def arrival(act: str, now: int) -> Step:
        return act, chance.choice((0, 0, 0, 0, 1)), max(0, now + chance.randint(-12, 6) * 1_000)

    for _ in range(CROWD):
        yield arrival("submit", 8_000)
    for now in range(8_000, 23_000, 1_000):
        yield arrival("submit", now)
        yield "take", 0, now
        yield "take", 0, now
        yield arrival("give back", now)
    for _ in range(CROWD):
        yield "take", 0, 30_000


def _tell(case: Case, story: Sequence[Step]) -> None:
    room, oracle = Driver(ROOM, case), Oracle(leases=False)
    for act, number, instant in story:
        best, taken = oracle.best(instant), [job for job in oracle.jobs.values() if job.status == RUNNING]
        match act:
            case "submit":
                oracle.submit(0, number, instant)
                room.submit(priority=number, run_at=instant)
            case "best":
                room.best(instant, gives=best and best.id)
            case "take":
                room.take(instant, gives=best and best.id)
                if best:
                    best.status = RUNNING
            case "give back" if taken:
                back = taken[number % len(taken)]
                back.status, back.run_at = PENDING, instant
                room.give_back(back.id, instant)


CHECKS = checks(Path(__file__).parent, partial(Driver, ROOM), any_story)
