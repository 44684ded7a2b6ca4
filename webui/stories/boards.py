"""`Board`: a simulation, and the step that is displayed.

A board's whole state is in its URL, `/b/<code>?position=7&at=5000`, so the server stores nothing. A
route reads one `Board` from the URL and hands it to everything that renders the page. Its stage, queue and
world are each built once, on first use. A `Board` is immutable: `changes.py` returns changed copies.

A link or a file from release 0.12.0 or earlier can hold several recipes. The first one is played, and the query
`beside=1` shows the second one beside it.

The terms of this file:

    recipe          a scenario and the user's interventions in it
    intervention    one action of the user, such as a crash; `applied` counts those that have been made
    story           the animation of the played recipe, and of the recipe beside it if there is one
    step            one frame of the story: a `Beat` for each queue, or None where a queue does nothing
    position        how many steps have been shown
    `at`, instant   a time in milliseconds; several steps can share one
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from werkzeug.utils import cached_property  # in Python 3.11, functools' own makes all threads share one lock

from exercises.stories.saved_runs.link import decode, encode
from exercises.stories.saved_runs.recipe import MAX_STORY_MILLIS, Recipe
from jobqueue import JobQueue, JobQueueError
from jobqueue.simulation import World
from webui.stories.animation.animation import Animation, animation_of
from webui.stories.animation.stage_state import StageState
from webui.stories.forms import parse_query_number


@dataclass(frozen=True)
class Board:
    """A simulation and its displayed step, as one request's URL describes it.

    Create one with `at_start`, `from_query` or `from_code`.

    Attributes:
        recipes: usually one; the first is the one that is played.
        beside: the index of the recipe that is shown beside the played one; 0 for none.
        story: the animation of those one or two recipes.
        position: how many steps are shown.
        at: the instant that is shown, which may be later than the last shown step's.
    """

    recipes: tuple[Recipe, ...]
    beside: int
    story: Animation = field(compare=False, repr=False)
    position: int = 0
    at: int = 0

    @classmethod
    def at_start(cls, recipes: tuple[Recipe, ...], beside: int = 0) -> "Board":
        """Return a board for these recipes, positioned before its first step."""
        story = animation_of(recipes[0], recipes[beside] if beside else None)
        return cls(recipes, beside, story)

    @classmethod
    def from_query(cls, recipes: tuple[Recipe, ...], query: Mapping[str, str]) -> "Board":
        """Return a board for these recipes, at the position that a URL's query parameters name.

        Invalid parameters are ignored.
        """
        beside = parse_query_number(query.get("beside", "")) or 0
        # The position is in the query, so the recipes are rewound: `code` is then the same at every step.
        rewound = tuple(recipe.at_the_start() for recipe in recipes)
        board = cls.at_start(rewound, beside if beside < len(recipes) else 0)

        position = parse_query_number(query.get("position", ""))
        if position is None:  # a link without a position says in its recipe how far it was played
            played = recipes[0]
            has_begun = played.at > 0 or played.applied > 0
            position = board.count_steps_until(played.at, played.applied) if has_begun else 0
        return _clamp_to_story(board, position, at=parse_query_number(query.get("at", "")) or 0)

    @classmethod
    def from_code(cls, code: str, query: Mapping[str, str]) -> "Board":
        """Return the board that a URL describes. Raise `BadLinkError` if its code can't be decoded."""
        return cls.from_query(decode(code), query)

    # -- its URL -----------------------------------------------------------------------------------------

    @cached_property
    def code(self) -> str:
        """The simulation's recipes, encoded as a string for the URL's path."""
        return encode(self.recipes)

    @cached_property
    def query(self) -> dict[str, str]:
        """The URL's query parameters for the displayed step, its time, and the compared recipe."""
        query = {"position": str(self.position)}
        if self.at != self.story.at(self.position):
            query["at"] = str(self.at)
        if self.beside:
            query["beside"] = str(self.beside)
        return query

    # -- the played recipe at the displayed step ---------------------------------------------------------

    @cached_property
    def stage_state(self) -> StageState:
        """The state of the jobs and workers at the displayed step, for drawing."""
        return self.story.stage_state(self.position)

    @cached_property
    def queue(self) -> JobQueue:
        """The queue at the displayed step, rebuilt from the story's events."""
        try:
            return self.story.queue(self.position, self.at)
        except (JobQueueError, KeyError):
            if self.story.scenario.flaw is None:
                raise
            # A flawed queue can log events that a correct one rejects, such as a second lease on a running job.
            return self.world.queue

    @cached_property
    def world(self) -> World:
        """The running simulation, with its queue, clock and workers, at the displayed step.

        Building it replays the simulation, so prefer `stage_state` or `queue`.
        """
        return self.recipe_so_far.replay()

    @cached_property
    def recipe_so_far(self) -> Recipe:
        """The scenario and the user's actions up to the displayed step, as a replayable `Recipe`.

        Replays and changes start from this recipe.
        """
        recipe = self.recipes[0]
        # A recipe must have applied all interventions before its instant, and none after it. The story's count
        # can be outside that range: the step can be the other queue's, and an intervention can have no step.
        applied = self.story.applied(self.position)
        applied = max(applied, recipe.made_before(self.at))
        applied = min(applied, recipe.made_by(self.at))
        return replace(recipe, at=self.at, applied=applied)

    # -- other steps of the same story -------------------------------------------------------------------

    @cached_property
    def at_replay_end(self) -> "Board":
        """A copy of this board, moved to the step at which a replay up to the displayed step really stops.

        A replay can't stop between any two steps. It executes all steps of the displayed instant up to the next
        user action, so it can be some steps ahead of the display.
        """
        replay_end = (self.at, self.recipe_so_far.applied)
        replayed = [
            position
            for position, beat in self.story.first_queue_beats().items()
            if (beat.at, beat.user_actions) <= replay_end
        ]
        return replace(self, position=max(replayed, default=0))

    def count_steps_until(self, at: int, applied: int) -> int:
        """Count the animation's steps up to the time `at`, when `applied` user actions have been made.

        Steps before `at` all count. A step exactly at `at` counts unless it follows a later user action.
        """
        story = self.story
        positions = range(1, len(story.steps) + 1)
        return sum((story.at(position), story.applied(position)) <= (at, applied) for position in positions)


def _clamp_to_story(board: Board, position: int, at: int) -> Board:
    """Return a copy of the board at `position` and the time `at`, both clamped to valid values.

    The position stays within the story, and the time stays between that step and the next.
    """
    step_count = len(board.story.steps)
    position = min(position, step_count)
    earliest = board.story.at(position)
    latest = board.story.at(position + 1) if position < step_count else max(earliest, MAX_STORY_MILLIS)
    return replace(board, position=position, at=min(max(at, earliest), latest))
