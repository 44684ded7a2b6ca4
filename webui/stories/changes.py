"""What a user can do to a simulation: intervene in it, or restart it with other rules.

`actions.py` calls these functions. Each takes a `Board` and returns a new one, or raises `RefusedError`.

    recipe         a scenario and the user's interventions in it
    applied        how many of a recipe's interventions have been made; `without_ahead` drops the later ones
    recipe_so_far  the played recipe, stopped at the displayed step; `at_the_start` rewinds a recipe
    position, at   how many steps are shown, and the instant that is shown, in milliseconds
"""

from collections.abc import Mapping
from dataclasses import replace

from exercises.stories.saved_runs.free_lab import MAX_JOBS
from exercises.stories.saved_runs.link import MAX_CODE_CHARS, encode
from exercises.stories.saved_runs.playback import REJECTION_ERRORS, Playback
from exercises.stories.saved_runs.recipe import MAX_INTERVENTIONS, Recipe
from exercises.stories.saved_runs.rule_settings import RuleSettings
from jobqueue.display.units import in_seconds, seconds
from jobqueue.errors import get_wording
from jobqueue.simulation import World
from webui.stories.boards import Board


class RefusedError(Exception):
    """A change isn't possible, or would exceed a limit. The page shows the message."""


def apply_user_action(board: Board, verb: str, arguments: Mapping[str, object]) -> Board:
    """Apply a user's action to the simulation at the displayed step.

    `verb` names a method of `World`, such as "crash".

    The user's later actions are dropped, since they may no longer be possible. The result is positioned just
    before its first new step.
    """
    so_far = board.recipe_so_far
    if so_far.applied >= MAX_INTERVENTIONS:
        raise RefusedError(f"You've made {MAX_INTERVENTIONS} changes, which is the limit.")
    if verb == "submit" and len(board.stage_state.jobs) >= MAX_JOBS:
        raise RefusedError(f"This simulation has {MAX_JOBS} jobs, which is the limit. Start again.")

    changed = _replace_played_recipe(board, _add_intervention(so_far, verb, arguments))
    position = changed.count_steps_until(board.at, so_far.applied)
    if position == 0:  # the new story has no step up to here, so keep the position if it's that long
        position = min(board.position, len(changed.story.steps))
    return replace(changed, position=position, at=board.at)


def _add_intervention(so_far: Recipe, verb: str, arguments: Mapping[str, object]) -> Recipe:
    """Return a copy of the recipe that includes the user's action, rewound to its start.

    The recipe is replayed first, to try the action. Raise `RefusedError` if the action is invalid or changes
    nothing.
    """
    playback = Playback(so_far.without_ahead())
    try:
        result = playback.do(verb, **arguments)
    except (TypeError, *REJECTION_ERRORS) as error:
        # If the queue itself rejected the action, that is a recorded event, and the story shows it.
        has_reached_queue = playback.recipe.applied != so_far.applied
        if not has_reached_queue:
            raise RefusedError(f"Rejected: {in_seconds(get_wording(error))}.") from error
    else:
        if result is False:  # a method of `World` returns False if it changed nothing, but None is a success
            target = str(next(iter(arguments.values())))  # the first argument is what the action applies to
            raise RefusedError(_describe_ineffective_action(playback.world, verb, target))
    return playback.recipe.at_the_start()


def _describe_ineffective_action(world: World, verb: str, target: str) -> str:
    """Return the error message for an action that had no effect.

    `target` is a worker, a job or a job type.
    """
    if target in world.workers:
        return f"{target} is {world.workers[target].state}, so nothing changes."
    if verb == "fail":
        return f"No worker is working on {target}, so nobody can report a failure."
    # Any other target is the job type of an outage that was to begin or to end.
    state = "is already an" if world.is_down(target) else "is no"
    return f"At {seconds(world.now())}, there {state} outage for {target} jobs."


def change_rules(board: Board, rules: RuleSettings) -> Board:
    """Restart the simulation with other rules, and the same actions of the user."""
    played = board.recipes[0]
    if rules == RuleSettings.of(played.scenario()):
        raise RefusedError("This story already has these rules.")
    return _replace_played_recipe(board, replace(played, rules=rules))


def _replace_played_recipe(board: Board, recipe: Recipe) -> Board:
    """Return a board that plays this recipe instead, positioned before its first step."""
    recipes = (recipe, *board.recipes[1:])
    if len(encode(recipes)) > MAX_CODE_CHARS:
        raise RefusedError("The simulation's link would be too long. Start again.")
    return Board.at_start(recipes, board.beside)
