"""Plays a recipe: forward by advancing its world, backward by replaying it.

Interventions after the present are kept, and happen again when the present comes to them.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from jobqueue.errors import JobQueueError
from jobqueue.simulation.saved_runs.recipe import LONGEST_STORY_MILLIS, Intervention, Recipe, advance, has_room

if TYPE_CHECKING:
    from jobqueue.simulation.world import World

Position = tuple[int, int]
"""A point in a playback: an instant, and the number of interventions applied, since several can share it."""


class Playback:
    """Moves forward and backward through a recipe, and holds the simulated world at the current position.

    After every call, the world equals `recipe.replay()`.
    """

    def __init__(self, recipe: Recipe) -> None:
        self._recipe = recipe.at_the_start()
        self._go_to(recipe)

    @property
    def recipe(self) -> Recipe:
        """The recipe at the present position."""
        return replace(self._recipe, at=self.world.now(), applied=self._applied)

    @property
    def position(self) -> Position:
        """The current position: the instant, and the number of interventions applied."""
        return self.world.now(), self._applied

    @property
    def ahead(self) -> tuple[Intervention, ...]:
        """The user's actions after the current position; playing forward applies them again."""
        return self._recipe.interventions[self._applied :]

    def next_at(self) -> int | None:
        """Return the next instant at which something happens by itself or by an intervention; None if never."""
        instants = [self.world.next_at()]
        if self.ahead:
            instants.append(self.ahead[0].at)
        return min((at for at in instants if at is not None and at <= LONGEST_STORY_MILLIS), default=None)

    # -- moving ------------------------------------------------------------------------------------------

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
        """Let everything happen up to and including an instant, the interventions too."""
        instant = min(instant, LONGEST_STORY_MILLIS)
        while self.ahead and self.ahead[0].at <= instant:
            advance(self.world, self.ahead[0].at)
            if self.world.now() < self.ahead[0].at:
                return  # the world has reached `MOST_ENTRIES`
            self._apply_next_intervention()
        advance(self.world, instant)

    def seek(self, instant: int) -> None:
        """Go to any instant, earlier or later, with all events and interventions at that instant applied."""
        instant = min(max(0, instant), LONGEST_STORY_MILLIS)
        if instant >= self.world.now():
            self.advance_to(instant)
        else:
            self._go_to(self._recipe.at_instant(instant))

    def _go_to(self, recipe: Recipe) -> None:
        self.world: World = recipe.replay()
        # A replay stops early at `MOST_ENTRIES`, and has then applied fewer interventions than the recipe says.
        self._applied = min(recipe.applied, recipe.made_by(self.world.now()))

    def _apply_next_intervention(self) -> None:
        self.ahead[0].apply(self.world)
        self._applied += 1

    # -- interfering -------------------------------------------------------------------------------------

    def do(self, verb: str, **arguments: Any) -> Any:
        """Do something at the present instant, and return what the world's operation of that name returns.

        If the call recorded anything, even a refusal, it's added to the recipe, and all later interventions are
        discarded. To keep those, copy the recipe first.

        Raises:
            JobQueueError, LookupError, ValueError: what the operation raises.
        """
        before = _entries_in(self.world)
        try:
            return getattr(self.world, verb)(**arguments)
        finally:
            if _entries_in(self.world) > before:
                made = Intervention.of(self.world.now(), verb, arguments)
                kept = self._recipe.interventions[: self._applied]
                self._recipe = replace(self._recipe, interventions=(*kept, made))
                self._applied += 1
                self.world.catch_up()


def _entries_in(world: "World") -> int:
    """Return the number of entries recorded in a world plus its twin, since either alone can change."""
    return len(world.chronicle) + (len(world.twin.chronicle) if world.twin else 0)


REFUSALS = (JobQueueError, LookupError, ValueError)
"""The exceptions that `Playback.do` raises when the world refuses an action."""
