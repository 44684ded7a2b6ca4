"""Decodes a mission that a learner made with release 0.12.0 or earlier, so that its link still plays.

Such a mission is encoded entirely in its name, such as `own.by_id.one_worker.5.1-...`. The parts are "own", the
flaw, the guarantee to break (`promise`), the search's bound, and the jobs and rules from `link.encode`.
"""

from collections.abc import Iterable
from dataclasses import replace

from exercises.missions.mission import LAMPS, LEASE_MILLIS, Mission, Move
from exercises.stories import SCENARIOS
from exercises.stories.saved_runs.link import decode
from jobqueue.scheduling import StrictPriority
from jobqueue.simulation.scenario import Promises, Scenario, Task

OWN = "own"
MAX_JOBS = 12
_MAX_WORKERS = 3
_BOUNDS = ("3", "4", "5", "6", "7", "8")
_FAIRNESS_PROMISES = frozenset({"bands_get_slots", "tenants_take_turns"})

FLAWS = {
    name.removeprefix("flawed_"): scenario
    for name, scenario in SCENARIOS.items()
    if scenario.flaw is not None and scenario.flaw.lamp and name != "flawed_credit"
}
"""The flawed scenarios that a custom mission can use, by name.

"flawed_credit" is left out, because it takes dozens of moves to break a guarantee.
"""


def own_mission(name: str) -> Mission:
    """Build a learner's own mission from the settings encoded in its name.

    Raises:
        LookupError: a part of the name is missing or invalid.
    """
    try:
        _, flaw_name, promise, bound, code = name.split(".")
        scenario = decode(code)[0].scenario()
        _check_parts(scenario, flaw_name, promise, bound)
    except ValueError as error:
        raise LookupError(f"{name[:60]!a} isn't a mission: {error}") from error

    flawed_story = FLAWS[flaw_name]
    flaw = flawed_story.flaw
    assert flaw is not None, "FLAWS has no others"  # noqa: S101 - for the type checker
    # A link names a move by its text, so two moves with the same text count as one.
    moves_by_text = {move.text: move for move in _list_relevant_moves(scenario, promise, flaw_name)}
    return Mission(
        name=name,
        title=f"Your own: {flawed_story.title}",
        goal=f"Break this promise: {LAMPS[promise].title}.",
        story=f"This mission has its own jobs and settings, and one wrong rule: “{flawed_story.title}”.",
        nudge="",
        flaw=replace(flaw, lamp=promise, breaks=f"{flaw.breaks}."),
        moves=tuple(moves_by_text.values()),
        jobs=tuple(sorted(_expand_repeated_tasks(scenario.tasks), key=lambda task: task.at)),
        missing="",
        elsewhere="",
        lesson=flawed_story.lesson,
        exercise=flawed_story.exercise,
        policy=scenario.policy,
        options=scenario.options,
        bound=int(bound),
    )


def _check_parts(scenario: Scenario, flaw: str, promise: str, bound: str) -> None:
    """Raise `ValueError` if a part of a mission's name is invalid or conflicts with another."""
    if flaw not in FLAWS or promise not in LAMPS or bound not in _BOUNDS:
        raise ValueError("its flaw, its promise or its number of moves is unknown")
    if sum(task.times for task in scenario.tasks) > MAX_JOBS:
        raise ValueError(f"it has more than {MAX_JOBS} jobs")

    needed = FLAWS[flaw].options  # what the flaw's own story needs, for the flaw to matter
    if needed.scheduler != StrictPriority() and scenario.options.scheduler == StrictPriority():
        raise ValueError("its flaw needs a cycle of bands")
    if needed.limits is not None and scenario.options.limits is None:
        raise ValueError("its flaw needs a limit")
    if not LAMPS[promise].applies_to(Promises.of(scenario)):
        raise ValueError("a queue with its rules doesn't make that promise")


def _expand_repeated_tasks(tasks: Iterable[Task]) -> Iterable[Task]:
    """Expand each repeated task into single tasks, one per job, each with its own submit instant."""
    for task in tasks:
        for number in range(task.times):
            yield replace(task, at=task.at + number * task.every_millis, times=1)


def _list_relevant_moves(scenario: Scenario, promise: str, flaw: str) -> list[Move]:
    """Return only the moves that can matter for a guarantee, since each extra move slows the search."""
    workers = [habits.name for habits in scenario.workers[:_MAX_WORKERS]] or ["A"]
    first = workers[0]

    if promise in _FAIRNESS_PROMISES:
        return [Move("works", first), *(_build_submit_move(task) for task in scenario.tasks)]

    polls = [Move("polls", name) for name in workers]
    if promise == "limits_hold":
        return [*polls, Move("polls_for_two", workers[-1]), Move("succeeds", first)]

    reports = [Move(verb, first) for verb in ("succeeds", "fails", "renews")]
    moves = [*polls, *reports, Move("passes", millis=LEASE_MILLIS)]
    if flaw == "check_then_act":
        moves.append(Move("passes", millis=20))  # longer than its race's gap, `flawed.tokens.GAP_MILLIS`
    if "redrive" in flaw or promise == "attempts_count":
        moves.append(Move("redrives", "J1"))
    return moves


def _build_submit_move(task: Task) -> Move:
    """Return a move that submits one more job with the same settings as `task`."""
    who = "The producer" if task.tenant == "default" else task.tenant
    return Move("submits", who, task=replace(task, at=0, times=1, every_millis=0))
