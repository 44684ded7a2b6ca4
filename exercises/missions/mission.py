"""The records that define a mission, in which the learner picks moves until a flawed queue breaks a guarantee.

`leases.py`, `retries.py` and `fairness.py` have the built-in missions, and `play.py` carries out the moves. A
*lamp* is a guarantee, named after its indicator on the board. The *receiver* is where a job's work takes
effect, such as a customer's inbox.
"""

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

from jobqueue.retry import RetryPolicy
from jobqueue.simulation.guarantees.invariants import INVARIANTS, Invariant
from jobqueue.simulation.scenario import Flaw, Habits, Scenario, ScenarioOptions, Task

ONE_EFFECT = Invariant(
    "one_effect",
    "One effect for each job",
    "each job takes effect only once, however often it's delivered, because the receiver remembers job ids",
)


class Receiver:
    """A simulated outside system that lets each job id take effect only once."""

    def __init__(self) -> None:
        self.accepted: list[str] = []

    def accept(self, job_id: str) -> bool:
        """Record a job's effect unless it's a duplicate, and return whether it was recorded."""
        if job_id in self.accepted:
            return False
        self.accepted.append(job_id)
        return True


class ForgetfulReceiver(Receiver):
    """A receiver that doesn't check for duplicates, so that every delivery takes effect."""

    def accept(self, job_id: str) -> bool:
        """Record a job's effect even if it's a duplicate, and return True."""
        self.accepted.append(job_id)
        return True


LEASE_MILLIS = 10_000
"""The lease that every worker of a mission asks for."""

THREE_TRIES = RetryPolicy(3, 0, 0)
"""The retry policy of three attempts without backoff, so that no moves are spent on waiting."""

NO_OPTIONS = ScenarioOptions()

LAMPS = {lamp.name: lamp for lamp in (*INVARIANTS, ONE_EFFECT)}
"""The guarantees that a mission can ask the learner to break, by name."""

POLLING_VERBS = frozenset({"polls", "polls_for_two", "works"})
"""The verbs of the moves in which a worker asks the queue for a job."""

_TEXTS = {
    "polls": "{who} polls",
    "polls_for_two": "{who} polls for two jobs",
    "works": "{who} does the next job",
    "succeeds": "{who} reports success",
    "fails": "{who} reports a failure",
    "renews": "{who} renews its lease",
    "loses": "{who} does the work, but its report is lost",
    "crashes": "{who} crashes",
    "redrives": "An operator redrives {who}",
    "restarts": "The queue crashes and restarts",
}


MoveVerb = Literal[
    "polls",
    "polls_for_two",
    "works",
    "succeeds",
    "fails",
    "renews",
    "loses",
    "crashes",
    "redrives",
    "restarts",
    "passes",
    "submits",
]


@dataclass(frozen=True, slots=True)
class Move:
    """One action that the learner can take in a mission, such as "A polls" or "10 s pass".

    Args:
        verb: what happens: a key of `_TEXTS`, or "passes" (time), or "submits" (a job).
        who: the worker, the tenant, or the job that it is about.
        millis: how much time passes.
        task: what is submitted.
    """

    verb: MoveVerb
    who: str = ""
    millis: int = 0
    task: Task | None = None

    @property
    def text(self) -> str:
        """The move as a short sentence.

        >>> Move("polls", "A").text, Move("passes", millis=10_000).text, Move("passes", millis=5).text
        ('A polls', '10 s pass', '5 ms pass')
        """
        if self.verb == "passes":
            seconds = self.millis / 1000
            return f"{self.millis} ms pass" if seconds < 1 else f"{seconds:g} s pass"
        if self.task is not None:
            article = "an" if self.task.type[0] in "aeiou" else "a"
            return f"{self.who} submits {article} {self.task.type}"
        return _TEXTS[self.verb].format(who=self.who)

    @property
    def code(self) -> str:
        """The move as a slug for a URL.

        >>> Move("loses", "A").code
        'a-does-the-work-but-its-report-is-lost'
        """
        return re.sub(r"[^a-z0-9]+", "-", self.text.lower())


@dataclass(frozen=True, slots=True)
class Mission:
    """A puzzle in which the learner chooses moves to make a flawed queue break a guarantee.

    Args:
        name: its name on the command line and in URLs.
        title: its heading for people.
        goal: what the learner has to bring about, in one sentence.
        story: the situation at the start, in one or two sentences.
        flaw: the rule that is wrong, and the guarantee that must break.
        nudge: the first hint, which says what has to become true. The next hint is a move.
        moves: all possible moves; at each moment only those that make sense are offered.
        jobs: what is submitted before the first move.
        missing: the rule that the queue lacked, in one sentence.
        elsewhere: where such a fault has happened, in general words.
        lesson: the notebook about the same idea.
        exercise: the exercise about the same idea.
        policy: the queue's retry policy.
        options: the queue's other settings, such as its scheduler and limits.
        bound: how many moves the search looks ahead.
        part: what has the flaw, in one word.
    """

    name: str
    title: str
    goal: str
    story: str
    nudge: str
    flaw: Flaw
    moves: tuple[Move, ...]
    jobs: tuple[Task, ...]
    missing: str
    elsewhere: str
    lesson: str
    exercise: str
    policy: RetryPolicy = THREE_TRIES
    options: ScenarioOptions = NO_OPTIONS
    bound: int = 6
    part: str = "queue"

    @property
    def invariant(self) -> Invariant:
        """The guarantee that the learner must break to win."""
        return LAMPS[self.flaw.lamp]

    @property
    def workers(self) -> tuple[str, ...]:
        """The names of the workers that have a polling move, in alphabetical order."""
        return tuple(sorted({move.who for move in self.moves if move.verb in POLLING_VERBS}))

    def scenario(self) -> Scenario:
        """Return the mission's starting situation as a `Scenario`, for code that reads its settings."""
        workers = tuple(Habits(name, lease_millis=LEASE_MILLIS) for name in self.workers)
        return Scenario(
            name=self.name,
            title=self.title,
            question=self.goal,
            story=self.story,
            watch=(),
            policy=self.policy,
            workers=workers,
            tasks=self.jobs,
            options=self.options,
        )


def moves_of(mission: Mission, codes: str) -> tuple[Move, ...]:
    """Parse move codes joined by dots, as in a URL, into the mission's moves.

    Raises:
        LookupError: the mission has no such move.
    """
    moves_by_code = {move.code: move for move in mission.moves}
    try:
        return tuple(moves_by_code[code] for code in codes.split(".") if code)
    except KeyError as error:
        raise LookupError(f"this mission has no move {str(error)[:60]}") from None


def codes_of(moves: Iterable[Move]) -> str:
    """Join the moves' codes with dots, for a URL.

    `moves_of` parses the result.
    """
    return ".".join(move.code for move in moves)


_TEST_TEMPLATE = '''\
"""{title}: {goal}

Saved from a mission. Run it with pytest: it fails on the flawed queue and passes on the correct one.
"""

import pytest

from exercises.missions import Play, find_mission

MISSION = find_mission("{name}")
MOVES = [
{moves}
]


@pytest.mark.parametrize("right", [False, True], ids=["flawed", "right"])
def test_{function}(right: bool) -> None:
    """{promise}: {rule}."""
    play = Play(MISSION, right=right)
    known = {{move.text: move for move in MISSION.moves}}
    for text in MOVES:
        if known[text] in play.moves():  # on the correct queue, a move may not be possible
            play.make(known[text])
    assert play.violation is None, play.violation.sentence
'''


def short_name(mission: Mission) -> str:
    """Return a mission's name as a Python identifier.

    A learner's own mission "own.by_id.one_worker.5.1-..." (see `own.py`) becomes "own_by_id_one_worker".
    """
    return "_".join(mission.name.split(".")[:3])


def as_test(mission: Mission, moves: Iterable[Move]) -> str:
    """Return the source of a test that makes these moves and expects the mission's guarantee to hold."""
    return _TEST_TEMPLATE.format(
        name=mission.name,
        function=short_name(mission),
        title=mission.title,
        goal=mission.goal,
        moves="\n".join(f"    {json.dumps(move.text)}," for move in moves),
        promise=mission.invariant.title,
        rule=mission.invariant.rule,
    )
