"""Defines `Recipe`, which holds a simulation's story, the user's actions, and how far it has been played.

    Recipe("zombie", interventions=(Intervention(1000, "crash", (("worker", "A"),)),)).at_instant(5000)

Replaying a recipe always gives the same world, so nothing else needs to be kept, sent or compared. `link.py`
stores recipes, and `playback.py` moves through one.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache

from exercises.stories import find_scenario
from exercises.stories.saved_runs.free_lab import FREE, MAX_JOBS, FreeLab
from exercises.stories.saved_runs.parameters import HOUR, MAX_SEED, Parameter, Unit
from exercises.stories.saved_runs.rule_settings import RuleSettings
from jobqueue.errors import JobQueueError
from jobqueue.simulation.scenario import Scenario
from jobqueue.simulation.world import World

MAX_INTERVENTIONS = 300
MAX_ENTRIES = 2000
"""A simulation stops once it has recorded this many events and notes."""
MAX_STORY_MILLIS = 2 * HOUR
MAX_PAYLOAD_CHARS = 1000
_MAX_PRIORITY = 2**53 - 1

# Each row is: name, unit, default, and then the range of a number or of a text's length.
_JOB = (Parameter("job_id", Unit.TEXT, "", 1, 20),)
_WORKER = (Parameter("worker", Unit.TEXT, "", 1, 20),)
_TYPE = (Parameter("type", Unit.TEXT, "", 1, 200),)

VERBS: Mapping[str, tuple[Parameter, ...]] = {
    "crash": _WORKER,
    "restart": _WORKER,
    "freeze": _WORKER,
    "thaw": _WORKER,
    "cancel": _JOB,
    "redrive": _JOB,
    "fail": _JOB,
    "pause_type": _TYPE,
    "resume_type": _TYPE,
    "take_down": _TYPE,
    "bring_up": _TYPE,
    "submit": (
        *_TYPE,
        Parameter("payload", Unit.TEXT, "", 0, MAX_PAYLOAD_CHARS),
        Parameter("priority", Unit.NUMBER, 0, -_MAX_PRIORITY, _MAX_PRIORITY),
        Parameter("delay_millis", Unit.SECONDS, 0),
        Parameter("tenant", Unit.TEXT, "default", 1, 200),
        Parameter("cost", Unit.NUMBER, 1, 1, 1_000_000),
        Parameter("deadline_millis", Unit.SECONDS, None, 1),
    ),
}
"""The actions that a user can take, by the name of the `World` method, each with its parameters."""


@dataclass(frozen=True, slots=True)
class Intervention:
    """An action that a user took at an instant, after the simulation's own events of that instant.

    `arguments` has the (name, value) pairs that differ from their defaults, in the order of `VERBS`.
    """

    at: int
    verb: str
    arguments: tuple[tuple[str, str | int | None], ...] = ()

    @classmethod
    def of(cls, at: int, verb: str, arguments: Mapping[str, str | int | None]) -> "Intervention":
        """Build an `Intervention` for a call of the `World` method `verb`, without validating it.

        Arguments that equal their defaults are left out.
        """
        changed = []
        for parameter in VERBS[verb]:
            value = arguments.get(parameter.name, parameter.default)
            if value != parameter.default:
                changed.append((parameter.name, value))
        return cls(at, verb, tuple(changed))

    def apply(self, world: World) -> None:
        """Repeat the user's action in a world.

        If the world rejects the action, the error is ignored, since the action was rejected the first time too.
        """
        with suppress(JobQueueError, LookupError, ValueError):
            getattr(world, self.verb)(**dict(self.arguments))
        world.catch_up()


@dataclass(frozen=True, slots=True)
class Recipe:
    """Everything needed to reproduce a run: its scenario, the user's interventions, and the position.

    Args:
        name: the scenario's name, or `FREE`.
        seed: the random seed for working times; None for the scenario's own.
        rules: the queue's retry policy and options; None for the scenario's own.
        free: the jobs and workers, if the name is `FREE`.
        interventions: the user's actions, oldest first.
        at: the instant up to which the story has been played.
        applied: how many of the interventions have been applied so far.
    """

    name: str
    seed: int | None = None
    rules: RuleSettings | None = None
    free: FreeLab | None = None
    interventions: tuple[Intervention, ...] = ()
    at: int = 0
    applied: int = 0

    def __post_init__(self) -> None:
        """Validate the recipe's ranges and limits, and the order and number of its interventions."""
        if not 0 <= self.at <= MAX_STORY_MILLIS:
            raise ValueError(f"at: {self.at} is not between 0 and {MAX_STORY_MILLIS}")
        if self.seed is not None and not 0 <= self.seed <= MAX_SEED:
            raise ValueError(f"seed: {self.seed} is not between 0 and {MAX_SEED}")
        if (self.name == FREE) != (self.free is not None):
            raise ValueError(f"free: {FREE} needs these settings, and no other scenario can have them")
        if len(self.interventions) > MAX_INTERVENTIONS:
            raise ValueError(f"interventions: more than {MAX_INTERVENTIONS}")
        verbs = [intervention.verb for intervention in self.interventions]
        if verbs.count("submit") > MAX_JOBS:
            raise ValueError(f"interventions: more than {MAX_JOBS} jobs submitted")
        instants = [intervention.at for intervention in self.interventions]
        if instants != sorted(instants):
            raise ValueError("interventions: must be in chronological order")
        if not self.made_before(self.at) <= self.applied <= self.made_by(self.at):
            raise ValueError(f"applied: {self.applied} interventions cannot have been made at {self.at}")

    def made_before(self, instant: int) -> int:
        """Return how many of the user's actions happened before an instant."""
        return sum(1 for intervention in self.interventions if intervention.at < instant)

    def made_by(self, instant: int) -> int:
        """Return how many of the user's actions happened at or before an instant."""
        return sum(1 for intervention in self.interventions if intervention.at <= instant)

    def scenario(self) -> Scenario:
        """Return the `Scenario` that this recipe plays, with any changed rules.

        Raises:
            LookupError: there is no scenario of that name.
        """
        return _build_scenario(self.name, self.rules, self.free)

    def at_instant(self, instant: int) -> "Recipe":
        """Return a copy positioned at an instant, with the user's actions up to then applied."""
        return replace(self, at=instant, applied=self.made_by(instant))

    def at_the_start(self) -> "Recipe":
        """Return a copy of the recipe, rewound to its start."""
        return replace(self, at=0, applied=0)

    def without_ahead(self) -> "Recipe":
        """Return a copy of the recipe without the user's actions that haven't been applied yet."""
        return replace(self, interventions=self.interventions[: self.applied])

    def replay(self) -> World:
        """Return a new `World` that has been played up to the recipe's position.

        The same recipe always gives the same world.
        """
        world = World(self.scenario(), self.seed)
        advance(world, 0)
        for intervention in self.interventions[: self.applied]:
            advance(world, intervention.at)
            if world.now() < intervention.at:
                return world  # it reached `MAX_ENTRIES` on the way
            intervention.apply(world)
        advance(world, self.at)
        return world


def advance(world: World, instant: int) -> None:
    """Advance a world to an instant, one event at a time.

    Stop early if the world has recorded `MAX_ENTRIES` events and notes.
    """
    while has_room(world):
        at = world.next_at()
        if at is None or at >= instant:
            world.advance_to(max(instant, world.now()))
            return
        world.advance_to(at)


def has_room(world: World) -> bool:
    """Return whether a world has recorded fewer than `MAX_ENTRIES` events and notes.

    If the world has a twin, the same must be true of the twin.
    """
    if world.twin is not None and not has_room(world.twin):
        return False
    return len(world.chronicle) < MAX_ENTRIES


@lru_cache(maxsize=256)
def _build_scenario(name: str, rules: RuleSettings | None, free: FreeLab | None) -> Scenario:
    if free is not None:
        return free.scenario(rules or RuleSettings())
    scenario = find_scenario(name)
    return scenario if rules is None else replace(scenario, policy=rules.policy(), options=rules.options())
