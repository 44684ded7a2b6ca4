"""`Board`: a simulation with its forks and the displayed step. Its URL holds all of that state.

Each change returns a new `Board`, with a URL of its own, so the server stores nothing. A request reads one
`Board` and hands it to every presenter, so its story, scene, queue and world are each built once, on first use.
No Flask.

The words of this file:

    recipe, branch  a scenario and the user's interventions in it; the page calls a branch a fork
    intervention    one action of the user, such as a crash; `applied` counts those that have been made
    story           the animation of the played branch, and of the branch beside it if there is one
    beat            what one queue does in one step of the story
    step            a tuple of the played branch's beat and the other branch's; None where a queue does nothing
    position        how many steps have been shown
    instant, `at`   a time in milliseconds; several steps can share one
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from werkzeug.utils import cached_property  # in Python 3.11, functools' own makes all threads share one lock

from jobqueue import JobQueue, JobQueueError
from jobqueue.simulation import World
from jobqueue.simulation.animation.animation import Animation, animation_of
from jobqueue.simulation.animation.scene import Scene
from jobqueue.simulation.saved_runs.free_lab import MOST_JOBS
from jobqueue.simulation.saved_runs.link import LONGEST_CODE, MOST_RECIPES, decode, encode
from jobqueue.simulation.saved_runs.playback import REFUSALS, Playback
from jobqueue.simulation.saved_runs.recipe import LONGEST_STORY_MILLIS, MOST_INTERVENTIONS, Recipe
from jobqueue.simulation.saved_runs.rule_settings import RuleSettings
from jobqueue.simulation.units import in_seconds, seconds


class RefusedError(Exception):
    """An action on a simulation was refused; the message is shown on the page."""


@dataclass(frozen=True)
class Board:
    """A simulation as one request sees it: its forks (branches), and the step that is displayed.

    Args:
        recipes: its branches; the first is the one that is played.
        beside: the number of the branch that is shown beside it; 0 for none.
        position: how many steps are shown.
        at: the instant that is shown, which may be later than the last step's.
    """

    recipes: tuple[Recipe, ...]
    beside: int = 0
    position: int = 0
    at: int = 0

    @classmethod
    def of(cls, recipes: tuple[Recipe, ...], query: Mapping[str, str]) -> "Board":
        """Return the `Board` for these recipes and a URL's query parameters. Invalid parameters are ignored."""
        beside = number_of(query.get("beside", ""))
        # The position is in the query, so the recipes are rewound: `code` is then the same at every step.
        starts = tuple(recipe.at_the_start() for recipe in recipes)
        board = cls(starts, beside if beside < len(recipes) else 0)
        story = board.story

        position = number_of(query.get("position", ""), default=-1)
        if position < 0:  # a link without a position says in its recipe how far it was played
            played = recipes[0]
            has_begun = played.at > 0 or played.applied > 0
            position = _steps_until(story, played.at, played.applied) if has_begun else 0
        position = min(position, len(story.steps))

        # The instant lies between this step and the next.
        earliest = story.at(position)
        latest = story.at(position + 1) if position < len(story.steps) else max(earliest, LONGEST_STORY_MILLIS)
        at = min(max(number_of(query.get("at", "")), earliest), latest)
        return board.moved_to(position, at)

    @classmethod
    def from_code(cls, code: str, query: Mapping[str, str]) -> "Board":
        """Return the `Board` that a URL's code and query parameters describe.

        Raises:
            BadLinkError: the code can't be decoded.
        """
        return cls.of(decode(code), query)

    # -- what presenters read ----------------------------------------------------------------------------

    @cached_property
    def story(self) -> Animation:
        """The animation of the played branch, together with the compared branch if there is one."""
        return animation_of(self.recipes[0], self.recipes[self.beside] if self.beside else None)

    @cached_property
    def scene(self) -> Scene:
        """The jobs and workers as they are drawn at the displayed step."""
        return self.story.scene(self.position)

    @cached_property
    def queue(self) -> JobQueue:
        """The queue at the position that is shown, rebuilt from the story's events."""
        try:
            return self.story.queue(self.position, self.at)
        except (JobQueueError, KeyError):
            if self.story.scenario.flaw is None:
                raise
            # A flawed queue can record what no rule can repeat, such as a second lease on a running job.
            return self.world.queue

    @cached_property
    def world(self) -> World:
        """The simulated world at the displayed step. It takes a replay, so prefer `scene` or `queue`."""
        return self.here.replay()

    @cached_property
    def code(self) -> str:
        """The branches encoded for the URL, without the displayed step."""
        return encode(self.recipes)

    @cached_property
    def query(self) -> dict[str, str]:
        """The URL's query parameters: the displayed step, its instant, and the compared branch."""
        pairs = {"position": str(self.position)}
        if self.at != self.story.at(self.position):
            pairs["at"] = str(self.at)
        if self.beside:
            pairs["beside"] = str(self.beside)
        return pairs

    @cached_property
    def here(self) -> Recipe:
        """The recipe of the played branch, stopped at the displayed step. Replays and actions start from it."""
        recipe = self.recipes[0]
        applied = self.story.applied(self.position)
        # A recipe must have applied all interventions before its instant, and none after it. The story's count
        # can be outside that range: the step can be the other branch's, and an intervention can have no step.
        fewest, most = recipe.made_before(self.at), recipe.made_by(self.at)
        applied = min(max(applied, fewest), most)
        return replace(recipe, at=self.at, applied=applied)

    @cached_property
    def after_instant(self) -> "Board":
        """This simulation, advanced to the step at which a replay of `here` really stops.

        A replay plays an instant up to the next intervention, so it can be some steps ahead of the display.
        """
        reached = (self.at, self.here.applied)
        position = 0
        for number, (own_beat, *_) in enumerate(self.story.steps, 1):
            if own_beat and (own_beat.at, own_beat.applied) <= reached:
                position = number
        return self.moved_to(position, self.at)

    # -- changes: each returns another board -------------------------------------------------------------

    def do(self, verb: str, arguments: Mapping[str, Any]) -> "Board":
        """Return the simulation after the action `verb` is applied at the displayed step.

        If there were later interventions, they are kept in a separate branch.

        Raises:
            RefusedError: the action isn't possible, or a limit is reached.
        """
        here = self.here
        if here.applied >= MOST_INTERVENTIONS:
            raise RefusedError(f"You have interfered {MOST_INTERVENTIONS} times, which is the limit.")
        if verb == "submit" and len(self.scene.jobs) >= MOST_JOBS:
            raise RefusedError(f"This simulation has {MOST_JOBS} jobs, which is the limit. Start again.")

        playback = Playback(here.without_ahead())
        try:
            is_done = playback.do(verb, **arguments) is not False  # only False says that nothing changed
        except (TypeError, *REFUSALS) as refusal:
            if playback.recipe.applied == here.applied:  # it never reached the queue
                raise RefusedError(f"Refused: {in_seconds(str(refusal))}.") from refusal
            is_done = True  # the queue has recorded its refusal, and the story shows that
        if not is_done:
            target = next(iter(arguments.values()))  # the worker, the job or the type
            raise RefusedError(_why_unchanged(playback, verb, target))

        made = playback.recipe.at_the_start()
        has_later_interventions = len(here.interventions) > here.applied
        if has_later_interventions:  # the old branch stays, so all others move down by one
            return self._with_branches((made, *self.recipes), beside=self.beside + 1 if self.beside else 0)
        return self._with_branches((made, *self.recipes[1:]), beside=self.beside)

    def fork(self) -> "Board":
        """Return the simulation forked at the displayed step, with the old branch shown for comparison."""
        forked = self.here.without_ahead().at_the_start()
        board = self._with_branches((forked, *self.recipes), beside=1)

        # A position also counts the steps of the branch beside this one, and that's another branch now.
        # So find the position at which the played branch has shown as many beats as before.
        beats_shown = len(self.story.beats(self.position))
        own_positions = [number for number, (own_beat, *_) in enumerate(board.story.steps, 1) if own_beat]
        return board.moved_to(max(own_positions[:beats_shown], default=0), board.at)

    def fork_with_rules(self, rules: RuleSettings) -> "Board":
        """Return the simulation restarted in a fork with other rules, with the old branch beside it."""
        if rules == RuleSettings.of(self.recipes[0].scenario()):
            raise RefusedError("These are the rules that this fork has already.")
        board = self._with_branches((replace(self.recipes[0], rules=rules), *self.recipes), beside=1)
        return board.moved_to(position=0, at=0)

    def switch(self, number: int) -> "Board":
        """Return the simulation with branch `number` played at the same instant, and this branch beside it."""
        self._check_number(number)
        recipes = list(self.recipes)
        recipes.insert(0, recipes.pop(number))
        return Board(tuple(recipes), beside=1).at_instant(self.at)

    def compare(self, number: int) -> "Board":
        """Return the simulation with branch `number` shown beside the played one; 0 ends the comparison."""
        if number:
            self._check_number(number)
        return replace(self, beside=number).at_instant(self.at)

    def drop(self, number: int) -> "Board":
        """Return the simulation without branch `number`."""
        self._check_number(number)
        recipes = (*self.recipes[:number], *self.recipes[number + 1 :])
        return Board(recipes).at_instant(self.at)

    def _check_number(self, number: int) -> None:
        if not 1 <= number < len(self.recipes):
            raise RefusedError("There is no such fork.")

    def at_instant(self, at: int) -> "Board":
        """Return the simulation moved to the last step at or before an instant."""
        story = self.story
        position = sum(story.at(number) <= at for number in range(1, len(story.steps) + 1))
        return self.moved_to(position, at)

    def moved_to(self, position: int, at: int) -> "Board":
        """Return the simulation at another step and instant, reusing the animation that is already built."""
        board = replace(self, position=position, at=at)
        vars(board)["story"] = self.story  # where `cached_property` looks first
        return board

    def _with_branches(self, recipes: tuple[Recipe, ...], beside: int) -> "Board":
        """Return a `Board` with these branches, positioned just before its first new step."""
        if len(recipes) > MOST_RECIPES:
            raise RefusedError(f"A simulation has at most {MOST_RECIPES} forks. Delete one first.")
        if len(encode(recipes)) > LONGEST_CODE:
            raise RefusedError("This simulation's address can't hold more. Delete a fork or start again.")
        board = replace(self, recipes=recipes, beside=beside)
        position = _steps_until(board.story, self.at, self.here.applied)
        if position == 0:  # the new story has no step up to here, so keep the position if it's that long
            position = min(self.position, len(board.story.steps))
        return board.moved_to(position, board.at)


def _steps_until(story: Animation, at: int, applied: int) -> int:
    """Return how many steps a story has up to the instant `at`, with `applied` interventions made.

    That's every step of an earlier instant, and those of this instant that don't need a further intervention.
    """
    positions = range(1, len(story.steps) + 1)
    return sum((story.at(position), story.applied(position)) <= (at, applied) for position in positions)


_MOST_DIGITS = 9


def number_of(typed: str, default: int = 0) -> int:
    """Parse a non-negative integer from user input; return `default` if the text isn't one.

    >>> number_of("12"), number_of("-1"), number_of("x", 7)
    (12, 0, 7)
    """
    return int(typed) if typed.isascii() and typed.isdigit() and len(typed) <= _MOST_DIGITS else default


def _why_unchanged(playback: Playback, verb: str, target: object) -> str:
    """Return the message for an action on a worker, a job or an outage that had no effect."""
    name = str(target)
    world = playback.world
    if name in world.workers:
        return f"{name} is {world.workers[name].state}, so nothing changes."
    if verb == "fail":
        return f"No worker is working on {name}, so nobody can report a failure."
    state = "is on already" if world.is_down(name) else "isn't on"
    return f"An outage of {name} {state}, at {seconds(world.now())}."
