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
expected result after `->`; `9_999:` first advances the clock to that millisecond. `value_of` and `_literals`
parse the values. A check without a `story` is the function of the same name in checks.py.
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
from typing import Any, NoReturn

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.catalogue import stories
from exercises.grader.judging.check import Check, Story, check
from exercises.harness.random_scripts import Timed, shortest

CONSTANTS = {"None": None, "True": True, "False": False}
Make = Callable[..., Any]
FLOAT = "-> float"
Texts = Collection[tuple[str, int | str]]
"""The parameters and results that a starter types as `str`: (method, parameter index or name, or "gives")."""
_VALUE = re.compile(
    r""""(?:\\.|[^"])*"|'[^']*'|(?<![^\s=])(?P<start>\[|-?\d[\d_]*\.\d+(?:e-?\d+)?(?=[\s;]|$))"""
)


@dataclass(frozen=True, slots=True)
class Step:
    """One call of a driver's method. `named` holds the expected result, as `gives` or by field name."""

    method: str
    args: tuple[Any, ...]
    named: dict[str, Any]


Numbered = tuple[int, Step]  # a step with its place in the whole script
TIMED: Timed[Numbered] = Timed(
    lambda one: one[1].args[0] if one[1].method == "at" else None,
    lambda one, now: (one[0], one[1] if one[1].method != "at" else replace(one[1], args=(now,))),
)


LOOKS = {"view", "history", "dead", "notes", "counts", "differ", "forged", "waiting", "balance", "best", "rest"}


def checks(folder: Path, make: Make, *code: Story, all_can_go: bool = False) -> tuple[Check, ...]:
    """Return the checks of an exercise.toml, in the order in which they are listed.

    Args:
        folder: The exercise's folder.
        make: Creates the driver for a script. A `begin` step passes it arguments, and starts a new driver.
        *code: The checks that are written as functions instead of scripts.
        all_can_go: Whether the driver computes the expected results itself, so that any step can be dropped to
            shrink a failing script. Otherwise only steps that change nothing can be dropped.
    """
    texts = _texts_in(folder / "starter.py")
    return tuple(
        _check(task, name, entry, make, {one.__name__: one for one in code}, all_can_go=all_can_go, texts=texts)
        for task, names in stories(folder).items()
        for name, entry in names.items()
    )


def _check(
    task: int,
    name: str,
    entry: dict[str, Any],
    make: Make,
    code: dict[str, Story],
    *,
    all_can_go: bool,
    texts: Texts,
) -> Check:
    if "story" in entry:
        steps = list(steps_of(entry["story"], texts))

        def story(case: Case) -> None:
            try:
                take(partial(make, case), steps)
            except Broken as broken:
                retell(case, make, steps, broken, all_can_go=all_can_go)
    else:
        story = partial(code[name])  # of its own, so that its name and words can be the table's
    story.__name__, story.__doc__ = name, entry["about"]
    more = {"points": entry.get("points", 1), "needs": tuple(entry.get("needs", ()))}
    return check(task=task, promise=entry["promise"], hidden=entry.get("hidden", ""), **more)(story)


def retell(
    case: Case,
    make: Make,
    steps: list[Step],
    broken: Broken,
    timed: Timed[Numbered] | None = None,
    *,
    all_can_go: bool = True,
) -> NoReturn:
    """Shrink a failing script to the shortest that fails in the same way, and fail the check with it."""
    stay = (
        [] if all_can_go else [(place, step) for place, step in enumerate(steps) if not _changes_nothing(step)]
    )

    def tell(case: Case, kept: Iterable[Numbered]) -> None:
        with suppress(KeyError):  # it speaks of a job or a worker that is not there
            take(partial(make, case), [step for _, step in sorted([*stay, *kept], key=itemgetter(0))])

    free = [one for one in enumerate(steps) if one not in stay]
    _, ended, trace = shortest(case, free, tell, broken, timed, same=True)
    case.retell(trace)
    raise ended


def _changes_nothing(step: Step) -> bool:
    gives = step.named.get("gives", "")
    return (
        step.method in LOOKS or gives is None or "refused" in (gives if isinstance(gives, tuple) else (gives,))
    )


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
        instant, colon, rest = line.strip().partition(": ")
        if colon and instant.replace("_", "").lstrip("-").isdigit():
            yield Step("at", (int(instant),), {})
            line = rest  # noqa: PLW2901
        words: list[str] = []
        marked, literals = _literals(line)
        for word in _words(marked):
            if word == ";":
                yield _step(words, literals, texts)
                words = []
            else:
                words.append(word)


def _texts_in(starter: Path) -> Texts:
    """Return the parameters and results that the starter types as `str`. For these, 1.10 or [a] stays a string.

    A result typed as `float` is listed too, under `FLOAT`, so that a script's 0 matches 0.0.
    """
    found: set[tuple[str, int | str]] = set()
    with suppress(OSError, SyntaxError):  # `jobkit verify` says what is wrong with the starter
        for node in ast.walk(ast.parse(starter.read_text(encoding="utf-8"))):
            if isinstance(node, ast.FunctionDef):
                declared: list[tuple[int | str, ast.expr | None]] = [("gives", node.returns)]
                for place, one in enumerate(node.args.args[1:]):
                    declared += [(place, one.annotation), (one.arg, one.annotation)]
                if node.returns and ast.unparse(node.returns) in {"float", "float | None"}:
                    found.add((node.name, FLOAT))
                found |= {
                    (node.name, at)
                    for at, kind in declared
                    if kind and ast.unparse(kind) in {"str", "str | None"}
                }
    return found


def _literals(line: str) -> tuple[str, dict[str, tuple[Any, str]]]:
    """Replace unquoted floats and lists by placeholders. Return the line, and each one's value and text."""
    literals: dict[str, tuple[Any, str]] = {}
    place = 0
    while found := _VALUE.search(line, place):
        start, place = found.span()
        ends = [place] if found["start"] != "[" else [end.end() for end in re.finditer(r"\](?=[\s;]|$)", line)]
        for end in ends if found["start"] else ():
            with suppress(SyntaxError, ValueError):
                mark = f"\ue000{len(literals)}"
                literals[mark] = _literal(ast.parse(line[start:end], mode="eval").body), line[start:end]
                line, place = line[:start] + mark + line[end:], start + len(mark)
                break
    return line, literals


def _literal(node: ast.expr) -> Any:
    """Read a Python value; in a list, a bare word is text."""
    if isinstance(node, ast.List | ast.Tuple):  # an answer's tuple arrives as a list
        return [_literal(item) for item in node.elts]
    return node.id if isinstance(node, ast.Name) else ast.literal_eval(node)


def _words(line: str) -> list[str]:
    lexer = shlex.shlex(line, posix=True, punctuation_chars=";")
    lexer.whitespace_split, lexer.commenters = True, ""
    return [*lexer, ";"]


def _step(words: list[str], literals: dict[str, tuple[Any, str]], texts: Texts) -> Step:
    method, *words = words

    def read(word: str, place: int | str) -> Any:
        return literals[word][(method, place) in texts] if word in literals else value_of(word)

    given, wanted = (
        (words[: words.index("->")], words[words.index("->") + 1 :]) if "->" in words else (words, [])
    )
    pairs = [word.partition("=") for word in given + wanted]
    named = {name: read(value, name) for name, equals, value in pairs if equals}
    args = tuple(read(word, place) for place, word in enumerate(word for word in given if "=" not in word))
    gives = tuple(read(word, "gives") for word in wanted if "=" not in word)
    if (method, FLOAT) in texts:
        gives = tuple(float(one) if type(one) is int else one for one in gives)
    if "->" in words and (gives or not wanted):
        named = {"gives": gives[0] if len(gives) == 1 else gives, **named}
    return Step(method, args, named)


def value_of(word: str) -> Any:
    """Parse a word of a script as None, True, False or an integer; return any other word as a string."""
    if word in CONSTANTS:
        return CONSTANTS[word]
    return int(word) if word.replace("_", "").lstrip("-").isdigit() else word
