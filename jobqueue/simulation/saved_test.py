"""Exports a recipe as a pytest file that replays the story and checks how every job ended.

A `Recipe` is the whole state of a simulation: its story, the user's *interventions*, such as crashing a worker,
and how far it's played. Its `rules` are set if the user has changed the queue's, and `free` if they have built
the story themselves, in the free lab.

The board offers the file as a download. Its test looks like this:

    world = World(SCENARIOS["zombie"])                                 # the setup
    world.advance_to(1000)                                             # the user's actions
    do(world.crash, worker="A")
    assert {job.id: fate(world, job.id) for job in world.jobs()} == {  # the expected results
        "J1": ("RUNNING", [("A", 0, None, None)]),
    }
"""

import re
from collections.abc import Iterable, Iterator
from textwrap import fill

import jobqueue
from jobqueue import Attempt, simulation
from jobqueue.simulation.python_source import LINE_WIDTH, code_of, literal
from jobqueue.simulation.saved_runs.playback import Playback
from jobqueue.simulation.saved_runs.recipe import Intervention, Recipe
from jobqueue.simulation.world import World

# The source of two helper functions for the exported file.
_DO_HELPER = '''
def do(operation, **arguments) -> None:
    """Repeat an action from the board. If the queue rejects it, continue, as the board did."""
    with suppress(JobQueueError, LookupError, ValueError):
        operation(**arguments)
'''
_FATE_HELPER = '''
def fate(world: World, job_id: str) -> tuple:
    """Return a job's status, and each attempt's worker, start time, end time and outcome."""
    attempts = world.queue.history(job_id)
    parts = [(a.worker_id, a.started_at, a.ended_at, a.outcome) for a in attempts]
    return world.queue.view(job_id).status, parts
'''


def as_test(recipe: Recipe) -> str:
    """Return the source of a test that replays the recipe and asserts each job's status and attempts."""
    playback = Playback(recipe)
    interventions = recipe.interventions[: playback.position.applied]  # those that have happened so far
    body = [
        *_generate_setup_lines(recipe),
        *_generate_replay_lines(interventions, playback.world.now()),
        *_generate_assert_lines(playback.world),
    ]
    test = "\n".join(
        [
            "",
            f"def test_{recipe.name}() -> None:",
            f'    """After {playback.world.now()} ms, the jobs are in the same state as on the board."""',
            *(f"    {line}" for line in body),
        ]
    )
    functions = [_DO_HELPER, _FATE_HELPER, test] if interventions else [_FATE_HELPER, test]
    code = "\n".join(functions)
    return "\n".join([*_generate_docstring_lines(recipe), *_generate_import_lines(code), code]) + "\n"


def _format_scenario_code(recipe: Recipe) -> str:
    """Return a Python expression that builds the recipe's scenario.

    The scenario is a built-in one, a built-in one with changed rules, or a free lab.
    """
    if recipe.free is not None:
        return code_of(recipe.scenario(), depth=2)
    if recipe.name in simulation.SCENARIOS:
        known = f'SCENARIOS["{recipe.name}"]'
    else:
        known = f'find_scenario("{recipe.name}")'
    if recipe.rules is None:
        return known
    policy = code_of(recipe.rules.policy(), depth=3)
    options = code_of(recipe.rules.options(), depth=3)
    return f"replace(\n        {known},\n        policy={policy},\n        options={options},\n    )"


def _generate_setup_lines(recipe: Recipe) -> Iterator[str]:
    story = _format_scenario_code(recipe)
    seed = "" if recipe.seed is None else f", seed={recipe.seed}"
    if "\n" in story:  # too long to be an argument
        yield f"story = {story}"
        story = "story"
    yield f"world = World({story}{seed})"
    yield "world.advance_to(0)"


def _generate_replay_lines(interventions: Iterable[Intervention], until: int) -> Iterator[str]:
    for intervention in interventions:
        arguments = "".join(f", {name}={literal(value)}" for name, value in intervention.arguments)
        yield f"world.advance_to({intervention.at})"
        yield f"do(world.{intervention.verb}{arguments})"
        yield "world.catch_up()"
    yield f"world.advance_to({until})"


def _generate_assert_lines(world: World) -> Iterator[str]:
    yield "assert {job.id: fate(world, job.id) for job in world.jobs()} == {"
    for job in world.jobs():
        attempts = [f"        {_format_attempt_tuple(attempt)}," for attempt in world.queue.history(job.id)]
        if attempts:
            yield from (f'    "{job.id}": ("{job.status.value}", [', *attempts, "    ]),")
        else:
            yield f'    "{job.id}": ("{job.status.value}", []),'
    yield "}"
    if broken := sorted({violation.invariant.name for violation in world.watch.violations}):
        names = ", ".join(map(literal, broken))
        yield f"assert {{broken.invariant.name for broken in world.watch.violations}} == {{{names}}}"
    effects = ", ".join(f'"{job_id}": {times}' for job_id, times in sorted(world.effects.items()))
    yield f"assert world.effects == {{{effects}}}  # how many times each job's work was done"


def _format_attempt_tuple(attempt: Attempt) -> str:
    outcome = None if attempt.outcome is None else attempt.outcome.value
    return f"({literal(attempt.worker_id)}, {attempt.started_at}, {attempt.ended_at}, {literal(outcome)})"


def _generate_docstring_lines(recipe: Recipe) -> Iterator[str]:
    scenario = recipe.scenario()
    # A quote or a backslash could end the generated docstring early.
    summary = f"{scenario.title}: {scenario.question}".replace("\\", "/").replace('"', "'")
    yield fill(f'"""{summary}', LINE_WIDTH)
    yield ""
    yield "Saved from the board. Run it with pytest; it only needs jobkit. Times are in milliseconds."
    yield '"""'
    yield ""


def _generate_import_lines(source: str) -> Iterator[str]:
    """Yield the import lines for the names that generated source code uses, from their public modules."""
    if "suppress(" in source:
        yield "from contextlib import suppress"
    if "replace(" in source:
        yield "from dataclasses import replace"
    if "suppress(" in source or "replace(" in source:
        yield ""
    names_by_module = {
        "jobqueue": jobqueue.__all__,
        "jobqueue.retry": ["JitterKind"],
        "jobqueue.simulation": simulation.__all__,
    }
    # Empty every string literal, so that a payload such as "World" doesn't count as a use of that name.
    code = re.sub(r'"(?:[^"\\]|\\.)*"', '""', source)
    for module, names in names_by_module.items():
        used = sorted(name for name in names if re.search(rf"\b{name}\b", code))
        if used:
            yield f"from {module} import {', '.join(used)}"
    yield ""
