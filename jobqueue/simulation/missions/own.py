"""Missions that learners build in the free lab, from its jobs and settings, a flaw, and a guarantee to break.

Such a mission is encoded entirely in its name, such as `own.by_id.one_worker.5.1-...`, so a link can share it.
The parts are "own", the flaw, the guarantee (`promise`), the search's bound, and the free lab as `link.encode`
writes it.
"""

from collections.abc import Iterable
from dataclasses import replace

from jobqueue.scheduling import StrictPriority
from jobqueue.simulation import SCENARIOS
from jobqueue.simulation.guarantees.invariants import INVARIANTS
from jobqueue.simulation.missions.mission import LAMPS, LEASE_MILLIS, Mission, Move
from jobqueue.simulation.saved_runs.free_lab import FREE, FreeLab
from jobqueue.simulation.saved_runs.link import decode, encode
from jobqueue.simulation.saved_runs.parameters import Parameter, Unit
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.saved_runs.rule_settings import RuleSettings
from jobqueue.simulation.scenario import Promises, Scenario, Task

OWN = "own"
MAX_JOBS = 12
_MAX_WORKERS = 3
_FAIRNESS_PROMISES = frozenset({"bands_get_slots", "tenants_take_turns"})

FLAWS = {
    name.removeprefix("flawed_"): scenario
    for name, scenario in SCENARIOS.items()
    if scenario.flaw is not None and scenario.flaw.lamp and name != "flawed_credit"
}
"""The flawed scenarios that a custom mission can use, by name.

"flawed_credit" is left out, because it takes dozens of moves to break a guarantee.
"""

MISSION_PARTS = (
    Parameter(
        "flaw",
        "Wrong rule",
        "The one bug that this queue has.",
        Unit.CHOICE,
        "by_id",
        choices=tuple((name, scenario.title) for name, scenario in FLAWS.items()),
    ),
    Parameter(
        "promise",
        "Promise to break",
        (
            "A promise about turns needs a cycle of bands in the lab's settings, and a promise about limits "
            "needs a limit."
        ),
        Unit.CHOICE,
        "current_lease",
        choices=tuple((lamp.name, lamp.title) for lamp in INVARIANTS),
    ),
    Parameter(
        "bound",
        "Moves",
        "How many moves the search looks ahead. With fewer jobs, it can look further.",
        Unit.CHOICE,
        "5",
        choices=tuple((str(bound), str(bound)) for bound in range(3, 9)),
    ),
)
"""The form fields of a learner's own mission, in addition to the free lab's settings."""


def example_of(flaw: str) -> str:
    """Return the encoded name of a small example mission that has this flaw and can be won."""
    wrong = FLAWS[flaw].flaw
    promise = "" if wrong is None else wrong.lamp
    tasks = [Task(0, "mail")]
    rules = RuleSettings(max_attempts=2, base_backoff_millis=0, max_backoff_millis=0)
    # Some promises can't be broken with one plain job.
    if promise == "rests":  # the one about backoff
        rules = RuleSettings(max_attempts=3, base_backoff_millis=3000, max_backoff_millis=4000)
    elif promise == "limits_hold":
        rules = replace(rules, max_running_per_tenant=2)
        tasks = [Task(0, "mail", times=4)]
    elif promise in _FAIRNESS_PROMISES:
        rules = replace(rules, cycle="HN")
        tasks = [Task(0, "payment", priority=1, tenant=tenant, times=2) for tenant in ("acme", "bo")]
        tasks += [Task(0, "mail", tenant=tenant) for tenant in ("acme", "bo")]
    recipe = Recipe(FREE, seed=1, rules=rules, free=FreeLab(tuple(tasks)))
    return own_name(recipe, flaw, promise, bound="6")


def own_name(recipe: Recipe, flaw: str, promise: str, bound: str) -> str:
    """Validate the parts of a learner's own mission, and return the name that encodes them.

    Raises:
        ValueError: a part is invalid or conflicts with another. The message begins with that part's name.
    """
    chosen = {"flaw": flaw, "promise": promise, "bound": bound}
    for part in MISSION_PARTS:
        part.check(chosen[part.name])
    scenario = recipe.scenario()
    needed = FLAWS[flaw].options  # what the flaw's own story needs, for the flaw to matter
    jobs = sum(task.times for task in scenario.tasks)
    if jobs > MAX_JOBS:
        raise ValueError(f"bound: {jobs} jobs are too many for the search, which can handle at most {MAX_JOBS}")
    if needed.scheduler != StrictPriority() and scenario.options.scheduler == StrictPriority():
        raise ValueError("flaw: this rule is about turns, so set a cycle of bands below, such as HN")
    if needed.limits is not None and scenario.options.limits is None:
        raise ValueError(
            "flaw: this rule is about limits, so set a limit below, such as 2 running jobs per tenant"
        )
    if not LAMPS[promise].applies_to(Promises.of(scenario)):
        advice = next(part.help for part in MISSION_PARTS if part.name == "promise")
        raise ValueError(f"promise: a queue with these rules doesn't promise that. {advice}")
    return ".".join((OWN, flaw, promise, bound, encode((recipe.at_the_start(),))))


def parts_of(name: str) -> tuple[Recipe, dict[str, str]]:
    """Decode the name of a learner-made mission into its `Recipe` and a dict of its other settings.

    Those are the queue's flaw, the guarantee to break ("promise"), and the search's move limit ("bound").

    Raises:
        LookupError: a part is missing or invalid.
    """
    # A missing part stays "", so that the checks below reject it with their own message.
    given = dict(zip(("own", "flaw", "promise", "bound", "code"), name.split("."), strict=False))
    parts = {part.name: given.get(part.name, "") for part in MISSION_PARTS}
    try:
        recipe = decode(given.get("code", ""))[0]
        own_name(recipe, **parts)  # only for its checks
    except ValueError as error:
        raise LookupError(f"{name[:60]!a} isn't a mission: {error}") from error
    return recipe, parts


def own_mission(name: str) -> Mission:
    """Build a learner's own mission from the settings encoded in its name.

    Raises:
        LookupError: a part of the name is missing or invalid.
    """
    recipe, parts = parts_of(name)
    scenario = recipe.scenario()
    flawed_story = FLAWS[parts["flaw"]]
    promise = parts["promise"]
    flaw = flawed_story.flaw
    assert flaw is not None, "FLAWS has no others"  # noqa: S101 - for the type checker
    # A link names a move by its text, so two moves with the same text count as one.
    moves_by_text = {move.text: move for move in _list_relevant_moves(scenario, promise, parts["flaw"])}
    return Mission(
        name=name,
        title=f"Your own: {flawed_story.title}",
        goal=f"Break this promise: {LAMPS[promise].title}.",
        story=(
            "This mission uses your jobs and settings from the free lab, with one wrong rule: "
            f"“{flawed_story.title}”."
        ),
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
        bound=int(parts["bound"]),
    )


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
