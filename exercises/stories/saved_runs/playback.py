"""Plays a simulation like a video, in which a user can step, seek and take actions at any point.

A `Recipe` is a story plus the user's *interventions*, such as "crash worker A at 3 s". A `Playback` holds the
`World` at one position of it. Going forward advances that world. A world can't run backwards, so going back
replays the recipe from its start in a new one. The board (`webui/stories/boards.py`) is its main user.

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

from exercises.stories.saved_runs.recipe import MAX_STORY_MILLIS, Intervention, Recipe, advance, has_room
from jobqueue.errors import JobQueueError
from jobqueue.simulation.world import World

REJECTION_ERRORS = (JobQueueError, LookupError, ValueError)
"""The exceptions that `Playback.do` raises when the world rejects an action."""


class Position(NamedTuple):
    """A point in a playback, as an instant and the number of user actions applied.

    The instant alone isn't enough, since several actions can happen at the same instant.
    """

    at: int
    applied: int  # how many interventions have been applied


class Playback:
    """Plays a saved simulation (a `Recipe`) forward and backward.

    After every call, `world` equals `recipe.replay()`. A playback never goes past `MAX_STORY_MILLIS`, and stops
    once the world has recorded too many events (see `recipe.has_room`).
    """

    def __init__(self, recipe: Recipe) -> None:
        self._start = recipe.at_the_start()  # the story with all interventions, applied or not
        self.world, self._applied = _replay_recipe(recipe)

    @property
    def recipe(self) -> Recipe:
        """The `Recipe` that reproduces the simulation at the current position."""
        return replace(self._start, at=self.world.now(), applied=self._applied)

    @property
    def position(self) -> Position:
        """The current position: the instant, and the number of interventions applied."""
        return Position(self.world.now(), self._applied)

    @property
    def ahead(self) -> tuple[Intervention, ...]:
        """The user's recorded actions after the current position.

        Playing forward applies them again.
        """
        return self._start.interventions[self._applied :]

    def next_at(self) -> int | None:
        """Return the instant of the next simulation event or recorded user action, or None."""
        instants = [self.world.next_at()]
        if self.ahead:
            instants.append(self.ahead[0].at)
        reachable = [at for at in instants if at is not None and at <= MAX_STORY_MILLIS]
        return min(reachable, default=None)

    def step(self) -> bool:
        """Advance to the next simulation event or recorded user action.

        Return False, without advancing, if there is none or the world has reached its event limit.
        """
        at = self.next_at()
        if at is None or not has_room(self.world):
            return False
        has_own_event = self.world.next_at() == at
        advance(self.world, at)
        # The world's own event is a step by itself; an intervention at the same instant is the next one.
        if not has_own_event:
            self._apply_next_user_action()
        return True

    def advance_to(self, instant: int) -> None:
        """Go forward to an instant, with all events and interventions at that instant applied."""
        instant = min(instant, MAX_STORY_MILLIS)
        for intervention in self.ahead:
            if intervention.at > instant:
                break
            advance(self.world, intervention.at)
            if self.world.now() < intervention.at:  # the world reached its event limit first
                return
            self._apply_next_user_action()
        advance(self.world, instant)

    def seek(self, instant: int) -> None:
        """Move to an earlier or later instant, with all events and user actions up to it applied."""
        instant = min(max(0, instant), MAX_STORY_MILLIS)
        if instant >= self.world.now():
            self.advance_to(instant)
        else:
            self.world, self._applied = _replay_recipe(self._start.at_instant(instant))

    def _apply_next_user_action(self) -> None:
        self.ahead[0].apply(self.world)
        self._applied += 1

    def do(self, verb: str, **arguments: Any) -> Any:
        """Call the `World` method named `verb` as a user action, and return its result.

        `recipe.VERBS` lists the verbs. If the call adds to the world's chronicle, it's recorded as an
        intervention, and the later interventions are discarded. To keep those, copy the recipe first.

        Raises:
            JobQueueError, LookupError, ValueError: the world rejects the action.
        """
        entries_before = _count_log_entries(self.world)
        try:
            return getattr(self.world, verb)(**arguments)
        finally:
            # Also after an exception: the queue logs rejected calls, so a replay has to repeat them.
            if _count_log_entries(self.world) > entries_before:
                self._record_user_action(Intervention.of(self.world.now(), verb, arguments))

    def _record_user_action(self, intervention: Intervention) -> None:
        """Record a user action that was just carried out, and discard any later recorded actions."""
        earlier = self._start.interventions[: self._applied]
        self._start = replace(self._start, interventions=(*earlier, intervention))
        self._applied += 1
        self.world.catch_up()  # as `Intervention.apply` does in a replay


def _replay_recipe(recipe: Recipe) -> tuple[World, int]:
    """Return a new world at the recipe's position, and how many interventions were applied to it."""
    world = recipe.replay()
    # A world that reaches its event limit stops early, before the later interventions.
    return world, min(recipe.applied, recipe.made_by(world.now()))


def _count_log_entries(world: World) -> int:
    """Return the total number of events and notes in a world and its comparison world (twin).

    Both are counted because an action can change just one of them.
    """
    in_twin = len(world.twin.chronicle) if world.twin else 0
    return len(world.chronicle) + in_twin
