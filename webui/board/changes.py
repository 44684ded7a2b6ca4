"""What a user can do to a simulation: intervene in it, and fork, switch, compare or delete its branches.

`actions.py` calls these functions. Each takes a `Board` and returns a new one, or raises `RefusedError`. The
played branch always has index 0, so a new fork goes to the front and the others move back by one.

    recipe         one branch: a scenario and the user's interventions in it; the page calls a branch a fork
    applied        how many of a recipe's interventions have been made; `without_ahead` drops the later ones
    recipe_so_far  the played branch's recipe, stopped at the displayed step; `at_the_start` rewinds a recipe
    beside         the index of the branch that is shown beside the played one; 0 for none
    story          the animation of those one or two branches
    step           one frame of the story: a *beat* for each branch, or None where a branch does nothing
    position, at   how many steps are shown, and the instant that is shown, in milliseconds
"""

from collections.abc import Mapping
from dataclasses import replace

from jobqueue.errors import get_wording
from jobqueue.simulation import World
from jobqueue.simulation.saved_runs.free_lab import MAX_JOBS
from jobqueue.simulation.saved_runs.link import MAX_CODE_CHARS, MAX_RECIPES, encode
from jobqueue.simulation.saved_runs.playback import REJECTION_ERRORS, Playback
from jobqueue.simulation.saved_runs.recipe import MAX_INTERVENTIONS, Recipe
from jobqueue.simulation.saved_runs.rule_settings import RuleSettings
from jobqueue.simulation.units import in_seconds, seconds
from webui.board.boards import Board


class RefusedError(Exception):
    """A change isn't possible, or would exceed a limit. The page shows the message."""


def apply_user_action(board: Board, verb: str, arguments: Mapping[str, object]) -> Board:
    """Apply a user's action to the simulation at the displayed step.

    `verb` names a method of `World`, such as "crash".

    If the played branch has later user actions, it is kept as a fork, so that they aren't lost.
    """
    so_far = board.recipe_so_far
    if so_far.applied >= MAX_INTERVENTIONS:
        raise RefusedError(f"You've made {MAX_INTERVENTIONS} changes, which is the limit.")
    if verb == "submit" and len(board.stage_state.jobs) >= MAX_JOBS:
        raise RefusedError(f"This simulation has {MAX_JOBS} jobs, which is the limit. Start again.")
    changed = _add_intervention(so_far, verb, arguments)

    has_later_interventions = len(so_far.interventions) > so_far.applied
    if has_later_interventions:
        beside = board.beside + 1 if board.beside else 0  # the same branch, which has moved back by one
        return _replace_branches(board, (changed, *board.recipes), beside=beside)
    return _replace_branches(board, (changed, *board.recipes[1:]), beside=board.beside)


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


def fork_branch(board: Board) -> Board:
    """Fork the simulation at the displayed step, and show the old branch beside the new one."""
    branch = board.recipe_so_far.without_ahead().at_the_start()
    forked = _replace_branches(board, (branch, *board.recipes), beside=1)

    # A position also counts the steps of the branch beside the played one, and forking replaces that branch.
    # So find the position at which the played branch has shown as many beats as before.
    beats_shown = len(board.story.beats(board.position))
    positions = list(forked.story.first_queue_beats())
    return replace(forked, position=max(positions[:beats_shown], default=0))


def fork_with_rules(board: Board, rules: RuleSettings) -> Board:
    """Restart the simulation in a new branch with other rules, and show the old branch beside it."""
    played = board.recipes[0]
    if rules == RuleSettings.of(played.scenario()):
        raise RefusedError("This fork already has these rules.")
    recipes = (replace(played, rules=rules), *board.recipes)
    _check_link_limits(recipes)
    return Board.at_start(recipes, beside=1)


def switch_branch(board: Board, index: int) -> Board:
    """Make the branch at `index` the played one, at the same simulated time.

    The previously played branch is shown beside it.
    """
    _require_unplayed_branch(board, index)
    recipes = (board.recipes[index], *_omit_branch(board.recipes, index))
    return Board.at_start(recipes, beside=1).seek_to_time(board.at)


def compare_with_branch(board: Board, index: int) -> Board:
    """Show the branch at `index` beside the branch that is being played.

    Index 0 ends the comparison.
    """
    if index:
        _require_unplayed_branch(board, index)
    return Board.at_start(board.recipes, beside=index).seek_to_time(board.at)


def delete_branch(board: Board, index: int) -> Board:
    """Delete the branch at `index`, which must not be the branch that is being played."""
    _require_unplayed_branch(board, index)
    return Board.at_start(_omit_branch(board.recipes, index)).seek_to_time(board.at)


def _replace_branches(board: Board, recipes: tuple[Recipe, ...], beside: int) -> Board:
    """Return a copy of the board with other branches, at the same simulated time.

    The copy is positioned just before its first new step.
    """
    _check_link_limits(recipes)
    changed = Board.at_start(recipes, beside)
    position = changed.count_steps_until(board.at, board.recipe_so_far.applied)
    if position == 0:  # the new story has no step up to here, so keep the position if it's that long
        position = min(board.position, len(changed.story.steps))
    return replace(changed, position=position, at=board.at)


def _omit_branch(recipes: tuple[Recipe, ...], index: int) -> tuple[Recipe, ...]:
    return (*recipes[:index], *recipes[index + 1 :])


def _check_link_limits(recipes: tuple[Recipe, ...]) -> None:
    if len(recipes) > MAX_RECIPES:
        raise RefusedError(f"A simulation can have at most {MAX_RECIPES} forks. Delete a fork first.")
    if len(encode(recipes)) > MAX_CODE_CHARS:
        raise RefusedError("The simulation's link would be too long. Delete a fork or start again.")


def _require_unplayed_branch(board: Board, index: int) -> None:
    if not 1 <= index < len(board.recipes):
        raise RefusedError("There is no such fork.")
