"""Reads the checks that are written as scripts in an exercise.toml, and runs them step by step on a driver.

    [2.leased_once]
    needs = ["happy_path"]
    promise = "A leased job is handed to nobody else while its lease runs."
    about = "While A works, B gets nothing, also in the last millisecond."
    story = '''
    submit -> J1; poll A 10_000 -> J1; poll B 10_000 -> None
    9_999: poll B 10_000 -> None
    '''

A table is named after the task's number and the check. A step is a method of the driver, its arguments, and the
expected result after `->`; `9_999:` first advances the clock to that millisecond. `value_of` and
`_extract_literals` parse the values. A check without a `story` is the function of the same name in checks.py.
"""

import ast
import re
import shlex
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from operator import itemgetter
from pathlib import Path
from typing import Any, NamedTuple, NoReturn

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.catalogue import stories
from exercises.grader.judging.check import Check, Story, check
from exercises.harness.random_scripts import Timed, shortest

CONSTANTS = {"None": None, "True": True, "False": False}
LOOKS = {"view", "history", "dead", "notes", "counts", "differ", "forged", "waiting", "balance", "best", "rest"}
"""The steps that only look at the answer's object, and change nothing."""

Make = Callable[..., Any]
"""A function that creates a driver. `checks` and `retell` pass it the `Case` first; `take` has that bound."""

Texts = Collection[tuple[str, int | str]]
"""The parameters and results that a starter types as `str`: (method, parameter index or name, or "gives")."""
FLOAT = "-> float"
"""In `Texts`, (method, FLOAT) says that the method returns a float."""

_QUOTED_OR_LITERAL = re.compile(
    r"""
    "(?:\\.|[^"])*" | '[^']*'   # quoted text, matched so that nothing inside it counts as a literal
    | (?<![^\s=])               # or, at the start of a word or after "=":
      (?P<literal>
          \[                                          # the start of a list
          | -?\d[\d_]*\.\d+ (?:e-?\d+)? (?=[\s;]|$)   # or a float that ends the word
      )
    """,
    re.VERBOSE,
)
_LIST_END = re.compile(r"\](?=[\s;]|$)")  # a bracket that ends a word
_PLACEHOLDER = "\ue000"  # a character for private use, so no word of a script begins with it


class _Literal(NamedTuple):
    """An unquoted float or list in a script."""

    value: Any
    text: str


@dataclass(frozen=True, slots=True)
class Step:
    """One call of a driver's method. `named` holds the expected result, as `gives` or by field name."""

    method: str
    args: tuple[Any, ...]
    named: dict[str, Any]


Numbered = tuple[int, Step]  # a step with its place in the whole script


def _instant_of(numbered: Numbered) -> int | None:
    _, step = numbered
    return step.args[0] if step.method == "at" else None


def _moved_to(numbered: Numbered, instant: int) -> Numbered:
    place, step = numbered
    if step.method == "at":
        step = replace(step, args=(instant,))
    return place, step


TIMED: Timed[Numbered] = Timed(_instant_of, _moved_to)
"""Lets `retell` shrink a script's times too. Only its `at` steps have one."""


def checks(folder: Path, make: Make, *code: Story, all_can_go: bool = False) -> tuple[Check, ...]:
    """Return the checks of an exercise.toml, in the order in which they are listed.

    Args:
        folder: The exercise's folder.
        make: Creates the driver for a script. A `begin` step passes it arguments, and starts a new driver.
        *code: The checks that are written as functions instead of scripts.
        all_can_go: Whether the driver computes the expected results itself, so that any step can be dropped to
            shrink a failing script. Otherwise only steps that change nothing can be dropped.
    """
    texts = _types_in(folder / "starter.py")
    functions = {function.__name__: function for function in code}
    found = []
    for task, entries in stories(folder).items():
        for name, entry in entries.items():
            found.append(_check(task, name, entry, make, functions, all_can_go=all_can_go, texts=texts))
    return tuple(found)


def _check(
    task: int,
    name: str,
    entry: dict[str, Any],
    make: Make,
    functions: dict[str, Story],
    *,
    all_can_go: bool,
    texts: Texts,
) -> Check:
    """Return the check for one table of an exercise.toml."""
    if "story" in entry:
        steps = list(steps_of(entry["story"], texts))

        def story(case: Case) -> None:
            try:
                take(partial(make, case), steps)
            except Broken as broken:
                retell(case, make, steps, broken, all_can_go=all_can_go)
    else:
        story = partial(functions[name])  # a wrapper, so that the function keeps its own name and docstring
    # `check` takes a check's name and description from its function.
    story.__name__ = name
    story.__doc__ = entry["about"]

    as_check = check(
        task=task,
        promise=entry["promise"],
        hidden=entry.get("hidden", ""),
        points=entry.get("points", 1),
        needs=tuple(entry.get("needs", ())),
    )
    return as_check(story)


def retell(
    case: Case,
    make: Make,
    steps: list[Step],
    broken: Broken,
    timed: Timed[Numbered] | None = None,
    *,
    all_can_go: bool = True,
) -> NoReturn:
    """Shrink a failing script to the shortest that fails in the same way, and fail the check with it.

    Each step is paired with its place, so that the kept steps and the required ones can be merged in order.
    `checks` explains `make` and `all_can_go`. With `timed`, the gaps between the steps shrink too.
    """
    droppable: list[Numbered] = []
    required: list[Numbered] = []
    for place, step in enumerate(steps):
        if all_can_go or _changes_nothing(step):
            droppable.append((place, step))
        else:
            required.append((place, step))

    def run_with(case: Case, kept: Iterable[Numbered]) -> None:
        in_order = sorted([*required, *kept], key=itemgetter(0))
        with suppress(KeyError):  # a step names a job or a worker that only a dropped step brought in
            take(partial(make, case), [step for _, step in in_order])

    _, failure, trace = shortest(case, droppable, run_with, broken, timed, same=True)
    case.retell(trace)
    raise failure


def _changes_nothing(step: Step) -> bool:
    """Return whether a step only looks, gets nothing, or is refused."""
    gives = step.named.get("gives", "")
    results = gives if isinstance(gives, tuple) else (gives,)
    return step.method in LOOKS or gives is None or "refused" in results


def take(make: Make, steps: Iterable[Step]) -> Any:
    """Run a script's steps in order on a driver from `make`, and return the driver."""
    driver = None
    for step in steps:
        if step.method == "begin":
            driver = make(*step.args, **step.named)
        else:
            driver = driver or make()
            getattr(driver, step.method)(*step.args, **step.named)
    return driver


def steps_of(story: str, texts: Texts = ()) -> Iterator[Step]:
    r"""Parse the text of a script, and yield its steps.

    >>> for step in steps_of('9_999: poll A 10_000 -> J1 attempt=2\nfail A "disk full"; dead ->'): print(step)
    Step(method='at', args=(9999,), named={})
    Step(method='poll', args=('A', 10000), named={'gives': 'J1', 'attempt': 2})
    Step(method='fail', args=('A', 'disk full'), named={})
    Step(method='dead', args=(), named={'gives': ()})
    """
    for line in story.strip().splitlines():
        calls = line
        instant, colon, rest = line.strip().partition(": ")
        if colon and _is_integer(instant):
            yield Step("at", (int(instant),), {})
            calls = rest

        calls, literals = _extract_literals(calls)
        words: list[str] = []
        for word in [*_split(calls), ";"]:  # the added ";" ends the line's last step
            if word == ";":
                yield _step(words, literals, texts)
                words = []
            else:
                words.append(word)


def _types_in(starter: Path) -> Texts:
    """Return the parameters and results that the starter types as `str`. For these, 1.10 or [a] stays a string.

    A result typed as `float` is listed too, under `FLOAT`, so that a script's 0 matches 0.0.
    """
    found: set[tuple[str, int | str]] = set()
    with suppress(OSError, SyntaxError):  # `jobkit verify` says what is wrong with the starter
        for node in ast.walk(ast.parse(starter.read_text(encoding="utf-8"))):
            if isinstance(node, ast.FunctionDef):
                found.update(_types_of(node))
    return found


def _types_of(method: ast.FunctionDef) -> Iterator[tuple[str, int | str]]:
    """Yield one method's entries of `Texts`."""
    if _is_typed_as(method.returns, "str"):
        yield method.name, "gives"
    if _is_typed_as(method.returns, "float"):
        yield method.name, FLOAT
    for index, parameter in enumerate(method.args.args[1:]):  # without `self`
        if _is_typed_as(parameter.annotation, "str"):
            yield method.name, index
            yield method.name, parameter.arg


def _is_typed_as(annotation: ast.expr | None, type_name: str) -> bool:
    return annotation is not None and ast.unparse(annotation) in {type_name, f"{type_name} | None"}


def _extract_literals(line: str) -> tuple[str, dict[str, _Literal]]:
    """Replace each unquoted float or list by a placeholder, which stays one word when the line is split.

    Return the new line, and the literals by their placeholders.
    """
    literals: dict[str, _Literal] = {}
    position = 0
    while match := _QUOTED_OR_LITERAL.search(line, position):
        position = match.end()
        literal = _literal_at(match)
        if literal is None:
            continue
        placeholder = f"{_PLACEHOLDER}{len(literals)}"
        literals[placeholder] = literal
        start = match.start()
        line = line[:start] + placeholder + line[start + len(literal.text) :]
        position = start + len(placeholder)
    return line, literals


def _literal_at(match: re.Match[str]) -> _Literal | None:
    """Return the float or list that begins at a match; None for quoted text, and for what isn't Python."""
    if not match["literal"]:
        return None
    line = match.string
    ends = [match.end()]
    if match["literal"] == "[":  # lists can nest, so it ends at the first bracket up to which it parses
        ends = [bracket.end() for bracket in _LIST_END.finditer(line, match.end())]
    for end in ends:
        text = line[match.start() : end]
        with suppress(SyntaxError, ValueError):
            return _Literal(_evaluate(ast.parse(text, mode="eval").body), text)
    return None


def _evaluate(node: ast.expr) -> Any:
    """Read a Python value; in a list, a bare word is text."""
    if isinstance(node, ast.List | ast.Tuple):  # an answer's tuple arrives as a list
        return [_evaluate(item) for item in node.elts]
    return node.id if isinstance(node, ast.Name) else ast.literal_eval(node)


def _split(line: str) -> list[str]:
    """Split a line into words as a shell does. A semicolon is a word of its own, and # starts no comment."""
    lexer = shlex.shlex(line, posix=True, punctuation_chars=";")
    lexer.whitespace_split = True
    lexer.commenters = ""
    return list(lexer)


def _step(words: list[str], literals: dict[str, _Literal], texts: Texts) -> Step:
    """Parse the words `method arguments -> results`. A `name=value` can stand on either side of the arrow."""
    method, *given = words
    wanted: list[str] = []
    has_arrow = "->" in given
    if has_arrow:
        arrow = given.index("->")
        wanted = given[arrow + 1 :]
        given = given[:arrow]

    def read(word: str, parameter: int | str) -> Any:
        """Return a word's value. A float or list stays text where the starter types it as `str`."""
        if word not in literals:
            return value_of(word)
        literal = literals[word]
        return literal.text if (method, parameter) in texts else literal.value

    named = {}
    for word in given + wanted:
        name, equals, value = word.partition("=")
        if equals:
            named[name] = read(value, name)

    positional = [word for word in given if "=" not in word]
    args = tuple(read(word, index) for index, word in enumerate(positional))

    results = tuple(read(word, "gives") for word in wanted if "=" not in word)
    if (method, FLOAT) in texts:
        results = tuple(float(result) if type(result) is int else result for result in results)
    expects_empty_result = has_arrow and not wanted  # as in `dead ->`
    if results or expects_empty_result:
        named = {"gives": results[0] if len(results) == 1 else results, **named}
    return Step(method, args, named)


def value_of(word: str) -> Any:
    """Parse a word of a script as None, True, False or an integer; return any other word as a string."""
    if word in CONSTANTS:
        return CONSTANTS[word]
    return int(word) if _is_integer(word) else word


def _is_integer(word: str) -> bool:
    return word.replace("_", "").lstrip("-").isdigit()
