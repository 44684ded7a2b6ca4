"""Moves through a simulation as through a video: step, seek back and forth, and act at any point.

A `Recipe` is a story plus the user's *interventions*, such as "crash worker A at 3 s". A `Playback` holds the
`World` at one position of it. Going forward advances that world. A world can't run backwards, so going back
replays the recipe from its start in a new one. The board (`webui/board/boards.py`) is its main user.

>>> playback = Playback(Recipe("zombie"))
>>> playback.seek(1000)
>>> playback.do("crash", worker="A")
True
>>> playback.seek(0)  # the crash is kept, and happens again at 1 s
>>> playback.position, [intervention.verb for intervention in playback.ahead]
(Position(at=0, applied=0), ['crash'])
"""

from dataclasses import replace
from typing import Any, NamedTuple

from jobqueue.errors import JobQueueError
from jobqueue.simulation.saved_runs.recipe import LONGEST_STORY_MILLIS, Intervention, Recipe, advance, has_room
from jobqueue.simulation.world import World

REFUSALS = (JobQueueError, LookupError, ValueError)
"""The exceptions that `Playback.do` raises when the world refuses an action."""


class Position(NamedTuple):
    """A point in a playback. The instant isn't enough, since several interventions can share one."""

    at: int
    applied: int  # how many interventions have been applied


class Playback:
    """Moves forward and backward through a recipe. After every call, `world` equals `recipe.replay()`.

    It never goes past `LONGEST_STORY_MILLIS`, or on with a world that is full (see `recipe.has_room`).
    """

    def __init__(self, recipe: Recipe) -> None:
        self._start = recipe.at_the_start()  # the story with all interventions, applied or not
        self.world, self._applied = _replayed(recipe)

    @property
    def recipe(self) -> Recipe:
        """The recipe at the present position."""
        return replace(self._start, at=self.world.now(), applied=self._applied)

    @property
    def position(self) -> Position:
        """The current position: the instant, and the number of interventions applied."""
        return Position(self.world.now(), self._applied)

    @property
    def ahead(self) -> tuple[Intervention, ...]:
        """The user's actions after the current position; playing forward applies them again."""
        return self._start.interventions[self._applied :]

    def next_at(self) -> int | None:
        """Return the next instant at which something happens by itself or by an intervention; None if never."""
        instants = [self.world.next_at()]
        if self.ahead:
            instants.append(self.ahead[0].at)
        reachable = [at for at in instants if at is not None and at <= LONGEST_STORY_MILLIS]
        return min(reachable, default=None)

    def step(self) -> bool:
        """Advance to the next event or intervention; return False, without moving, if there is none."""
        at = self.next_at()
        if at is None or not has_room(self.world):
            return False
        has_own_event = self.world.next_at() == at
        advance(self.world, at)
        # The world's own event is a step by itself; an intervention at the same instant is the next one.
        if not has_own_event:
            self._apply_next_intervention()
        return True

    def advance_to(self, instant: int) -> None:
        """Go forward to an instant, with all events and interventions at that instant applied."""
        instant = min(instant, LONGEST_STORY_MILLIS)
        for intervention in self.ahead:
            if intervention.at > instant:
                break
            advance(self.world, intervention.at)
            if self.world.now() < intervention.at:  # the world became full on the way
                return
            self._apply_next_intervention()
        advance(self.world, instant)

    def seek(self, instant: int) -> None:
        """Go to any instant, earlier or later. Otherwise it's like `advance_to`."""
        instant = min(max(0, instant), LONGEST_STORY_MILLIS)
        if instant >= self.world.now():
            self.advance_to(instant)
        else:
            self.world, self._applied = _replayed(self._start.at_instant(instant))

    def _apply_next_intervention(self) -> None:
        self.ahead[0].apply(self.world)
        self._applied += 1

    def do(self, verb: str, **arguments: Any) -> Any:
        """Call the world's method named `verb` now, and return its result. `recipe.VERBS` lists the choices.

        If the call changes the world's record, it becomes an intervention, and replaces all that lay ahead. To
        keep those, copy the recipe first.

        Raises:
            JobQueueError, LookupError, ValueError: the world refuses the action.
        """
        entries_before = _count_entries(self.world)
        try:
            return getattr(self.world, verb)(**arguments)
        finally:
            # Also after an exception: the queue logs its refusals, so a replay has to repeat them.
            if _count_entries(self.world) > entries_before:
                self._record(Intervention.of(self.world.now(), verb, arguments))

    def _record(self, intervention: Intervention) -> None:
        """Add an intervention that was just carried out to the recipe, as its last."""
        earlier = self._start.interventions[: self._applied]
        self._start = replace(self._start, interventions=(*earlier, intervention))
        self._applied += 1
        self.world.catch_up()  # as `Intervention.apply` does in a replay


def _replayed(recipe: Recipe) -> tuple[World, int]:
    """Return a new world at the recipe's position, and how many interventions were applied to it."""
    world = recipe.replay()
    # A world that becomes full stops early, before the later interventions.
    return world, min(recipe.applied, recipe.made_by(world.now()))


def _count_entries(world: World) -> int:
    """Return the number of events and notes in a world and its twin. An action can change either alone."""
    in_twin = len(world.twin.chronicle) if world.twin else 0
    return len(world.chronicle) + in_twin
