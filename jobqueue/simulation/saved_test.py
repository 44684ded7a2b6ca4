"""Exports a recipe as a pytest file that replays the story and checks how every job ended.

The board offers the file as a download. It's built as text: `_DO` and `_FATE` are helpers that the file carries
with it, and `_setup`, `_steps` and `_expectations` yield the lines of the test's body.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import MISSING, fields, is_dataclass
from enum import Enum
from textwrap import fill
from typing import Any

import jobqueue
from jobqueue import Attempt, simulation
from jobqueue.simulation.saved_runs.playback import Playback
from jobqueue.simulation.saved_runs.recipe import Intervention, Recipe
from jobqueue.simulation.world import World

_WIDTH = 100
_ROOM_FOR_A_KEYWORD = 12  # a value can follow "workers=" on its line
_DO = '''
def do(operation, **arguments) -> None:
    """Do what was done on the board; what was refused there is refused here."""
    with suppress(JobQueueError, LookupError, ValueError):
        operation(**arguments)
'''
_FATE = '''
def fate(world: World, job_id: str) -> tuple:
    """Return how a job stands: its state, and who had it from when to when with which outcome."""
    attempts = world.queue.history(job_id)
    parts = [(a.worker_id, a.started_at, a.ended_at, a.outcome) for a in attempts]
    return world.queue.view(job_id).status, parts
'''


def as_test(recipe: Recipe) -> str:
    """Return the source of a test that replays the recipe and asserts each job's status and attempts."""
    playback = Playback(recipe)
    _, applied = playback.position
    interventions = recipe.interventions[:applied]
    body = [*_setup(recipe), *_steps(interventions, playback.world.now()), *_expectations(playback.world)]
    test = "\n".join(
        [
            "",
            f"def test_{recipe.name}() -> None:",
            f'    """Played to {playback.world.now()} ms, everything has come as it came on the board."""',
            *(f"    {line}" for line in body),
        ]
    )
    functions = [_DO, _FATE, test] if interventions else [_FATE, test]
    code = "\n".join(functions)
    return "\n".join([*_docstring(recipe), *_imports(code), code]) + "\n"


def _story(recipe: Recipe) -> str:
    """Return a Python expression for the recipe's scenario: built-in, with changed rules, or a free lab."""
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


def _setup(recipe: Recipe) -> Iterator[str]:
    story = _story(recipe)
    seed = "" if recipe.seed is None else f", seed={recipe.seed}"
    if "\n" in story:
        yield f"story = {story}"
        story = "story"
    yield f"world = World({story}{seed})"
    yield "world.advance_to(0)"


def _steps(interventions: Iterable[Intervention], until: int) -> Iterator[str]:
    for intervention in interventions:
        arguments = "".join(f", {name}={_quoted(value)}" for name, value in intervention.arguments)
        yield f"world.advance_to({intervention.at})"
        yield f"do(world.{intervention.verb}{arguments})"
        yield "world.catch_up()"
    yield f"world.advance_to({until})"


def _expectations(world: World) -> Iterator[str]:
    yield "assert {job.id: fate(world, job.id) for job in world.jobs()} == {"
    for job in world.jobs():
        attempts = [f"        {_attempt(attempt)}," for attempt in world.queue.history(job.id)]
        if attempts:
            yield from (f'    "{job.id}": ("{job.status.value}", [', *attempts, "    ]),")
        else:
            yield f'    "{job.id}": ("{job.status.value}", []),'
    yield "}"
    if broken := sorted({violation.invariant.name for violation in world.watch.violations}):
        names = ", ".join(map(_quoted, broken))
        yield f"assert {{broken.invariant.name for broken in world.watch.violations}} == {{{names}}}"
    effects = ", ".join(f'"{job_id}": {times}' for job_id, times in sorted(world.effects.items()))
    yield f"assert world.effects == {{{effects}}}  # how many times each job's work was done"


def _attempt(attempt: Attempt) -> str:
    outcome = attempt.outcome and attempt.outcome.value
    return f"({_quoted(attempt.worker_id)}, {attempt.started_at}, {attempt.ended_at}, {_quoted(outcome)})"


def _docstring(recipe: Recipe) -> Iterator[str]:
    scenario = recipe.scenario()
    # Neither a quote nor a backslash may end the text early.
    words = f"{scenario.title}: {scenario.question}".replace("\\", "/").replace('"', "'")
    yield fill(f'"""{words}', _WIDTH)
    yield ""
    yield "Saved from a board. It needs nothing but jobkit: run it with pytest. Instants are milliseconds."
    yield '"""'
    yield ""


def _imports(source: str) -> Iterator[str]:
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


def _quoted(value: object) -> str:
    """Return a value as a Python literal; a string gets double quotes and escapes for unusual characters."""
    if not isinstance(value, str):
        return repr(value)
    return '"' + "".join(map(_escaped, value)) + '"'


def _escaped(character: str) -> str:
    if character == '"':
        return '\\"'
    return character.encode("unicode_escape").decode()  # printable ASCII stays as it is, but for the backslash


def code_of(value: Any, depth: int = 0) -> str:
    """Return Python source for a value; a dataclass becomes a constructor call with its non-default fields.

    >>> from jobqueue.simulation.scenario import Task
    >>> code_of(Task(0, "mail", times=3))
    'Task(at=0, type="mail", times=3)'
    """
    if isinstance(value, Enum):
        return f"{type(value).__name__}.{value.name}"
    if isinstance(value, tuple):
        items = [code_of(item, depth + 1) for item in value]
        # A tuple is written like a call without a name.
        return _call("", items, depth, trailing="," if len(items) == 1 else "")
    if hasattr(value, "items"):
        return "{" + ", ".join(f"{_quoted(name)}: {code_of(item)}" for name, item in value.items()) + "}"
    if not is_dataclass(value):
        return _quoted(value)
    arguments = []
    for field in fields(value):
        actual = getattr(value, field.name)
        default = field.default if field.default_factory is MISSING else field.default_factory()
        if actual != default:
            arguments.append(f"{field.name}={code_of(actual, depth + 1)}")
    return _call(type(value).__name__, arguments, depth)


def _call(name: str, arguments: list[str], depth: int, trailing: str = "") -> str:
    """Return a call on one line if it fits, else one argument a line, indented `depth` levels."""
    indent = "    " * depth
    line = f"{name}({', '.join(arguments)}{trailing})"
    fits = len(indent + line) <= _WIDTH - _ROOM_FOR_A_KEYWORD and "\n" not in line
    if fits or not arguments:
        return line
    rows = "".join(f"{indent}{argument},\n" for argument in arguments)
    closing_indent = "    " * (depth - 1)
    return f"{name}(\n{rows}{closing_indent})"
