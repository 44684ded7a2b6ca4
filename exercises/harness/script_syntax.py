"""Parses the text of a script into the steps that `scripts.py` runs.

    9_999: poll A 10_000 -> J1 attempt=2; fail A "disk full"

A line can start with a time, and its steps are separated by semicolons. A step is a method, its arguments, and
the expected result after `->`. Words are split as in a shell. A word is None, True, False, an integer, a float,
a list such as [J1, J2], a dict such as {A: 1}, or else a string.

A list can contain spaces, so lists and floats are swapped for placeholders before the line is split. They stay
strings where the starter's type hints say `str`, so that a version number like 1.10 isn't changed to 1.1.
"""

import ast
import re
import shlex
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

CONSTANTS = {"None": None, "True": True, "False": False}

TypeHints = Collection[tuple[str, int | str]]
"""The type hints of a starter that matter in a script. For `def rate(self, name: str) -> float`, they are:

    ("rate", 0), ("rate", "name")   this parameter is a string, whether it's passed by position or by name
    ("rate", FLOAT)                 the result is a float, so that a script's 0 matches 0.0

A result that is a string would be ("rate", "gives").
"""
FLOAT = "-> float"

_QUOTED_OR_LITERAL = re.compile(
    r"""
    "(?:\\.|[^"])*" | '[^']*'   # quoted text, matched so that nothing inside it counts as a literal
    | (?<![^\s=])               # or, at the start of a word or after "=":
      (?P<literal>
          [\[{]                                       # the start of a list or a dict
          | -?\d[\d_]*\.\d+ (?:e-?\d+)? (?=[\s;]|$)   # or a float that ends the word
      )
    """,
    re.VERBOSE,
)
_LIST_END = re.compile(r"[\]}](?=[\s;]|$)")  # a bracket that ends a word
_PLACEHOLDER = "\ue000"  # a character for private use, so no word of a script begins with it


class _Literal(NamedTuple):
    """An unquoted float, list or dict in a script."""

    value: Any
    text: str


@dataclass(frozen=True, slots=True)
class Step:
    """One parsed step of a script, which calls a method of the driver.

    `named` holds the keyword arguments and the expected result, as `gives` or by field name.
    """

    method: str
    args: tuple[Any, ...]
    named: dict[str, Any]


def steps_of(story: str, texts: TypeHints = ()) -> Iterator[Step]:
    r"""Parse the text of a script, and yield its steps.

    `texts` holds the starter's type hints, from `type_hints_in`.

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
        for word in [*_split_words(calls), ";"]:  # the added ";" ends the line's last step
            if word == ";":
                yield _parse_step(words, literals, texts)
                words = []
            else:
                words.append(word)


def type_hints_in(starter: Path) -> TypeHints:
    """Return the `str` and `float` type hints of the methods in an exercise's starter file."""
    found: set[tuple[str, int | str]] = set()
    with suppress(OSError, SyntaxError):  # `jobkit verify` says what is wrong with the starter
        for node in ast.walk(ast.parse(starter.read_text(encoding="utf-8-sig"))):
            if isinstance(node, ast.FunctionDef):
                found.update(_read_method_type_hints(node))
    return found


def _read_method_type_hints(method: ast.FunctionDef) -> Iterator[tuple[str, int | str]]:
    """Yield the `TypeHints` entries for a method's `str` parameters and `str` or `float` result."""
    if _is_annotation_of_type(method.returns, "str"):
        yield method.name, "gives"
    if _is_annotation_of_type(method.returns, "float"):
        yield method.name, FLOAT
    for index, parameter in enumerate(method.args.args[1:]):  # without `self`
        if _is_annotation_of_type(parameter.annotation, "str"):
            yield method.name, index
            yield method.name, parameter.arg


def _is_annotation_of_type(annotation: ast.expr | None, type_name: str) -> bool:
    return annotation is not None and ast.unparse(annotation) in {type_name, f"{type_name} | None"}


def _extract_literals(line: str) -> tuple[str, dict[str, _Literal]]:
    """Replace each unquoted float or list by a placeholder, which stays one word when the line is split.

    Return the new line, and the literals by their placeholders.
    """
    literals: dict[str, _Literal] = {}
    position = 0
    while match := _QUOTED_OR_LITERAL.search(line, position):
        position = match.end()
        literal = _parse_literal(match)
        if literal is None:
            continue
        placeholder = f"{_PLACEHOLDER}{len(literals)}"
        literals[placeholder] = literal
        start = match.start()
        line = line[:start] + placeholder + line[start + len(literal.text) :]
        position = start + len(placeholder)
    return line, literals


def _parse_literal(match: re.Match[str]) -> _Literal | None:
    """Parse the float, list or dict that begins at a match.

    Return None for quoted text, and for text that isn't valid Python.
    """
    if not match["literal"]:
        return None
    line = match.string
    ends = [match.end()]
    if match["literal"] in "[{":  # they can nest, so it ends at the first bracket up to which it parses
        ends = [bracket.end() for bracket in _LIST_END.finditer(line, match.end())]
    for end in ends:
        text = line[match.start() : end]
        with suppress(SyntaxError, TypeError, ValueError):
            value = _evaluate_literal(ast.parse(text, mode="eval").body)
            return None if isinstance(value, set) else _Literal(value, text)  # "{1}" is a word like any other
    return None


def _evaluate_literal(node: ast.expr) -> Any:
    """Evaluate a Python literal, treating a bare word in a list or a dict as a string."""
    if isinstance(node, ast.List | ast.Tuple):  # an answer's tuple arrives as a list
        return [_evaluate_literal(item) for item in node.elts]
    if isinstance(node, ast.Dict):
        keys = [_evaluate_literal(key) for key in node.keys if key]  # `**` has none, and makes `zip` raise
        return dict(zip(keys, map(_evaluate_literal, node.values), strict=True))
    return node.id if isinstance(node, ast.Name) else ast.literal_eval(node)


def _split_words(line: str) -> list[str]:
    """Split a line into words as a shell does.

    A semicolon is a word of its own, and # starts no comment.
    """
    lexer = shlex.shlex(line, posix=True, punctuation_chars=";")
    lexer.whitespace_split = True
    lexer.commenters = ""
    return list(lexer)


def _parse_step(words: list[str], literals: dict[str, _Literal], hints: TypeHints) -> Step:
    """Parse the words `method arguments -> results` into a `Step`.

    A `name=value` can stand on either side of the arrow.
    """
    method, *given = words
    wanted: list[str] = []
    has_arrow = "->" in given
    if has_arrow:
        arrow = given.index("->")
        wanted = given[arrow + 1 :]
        given = given[:arrow]

    def parse_argument(word: str, parameter: int | str) -> Any:
        """Convert a word to its value, but keep a literal as text if its type hint is `str`."""
        if word not in literals:
            return _parse_word(word)
        literal = literals[word]
        if (method, parameter) not in hints:
            return literal.value
        return " ".join(_split_words(literal.text)) if isinstance(literal.value, dict) else literal.text

    named = {}
    for word in given + wanted:
        name, equals, value = word.partition("=")
        if equals:
            named[name] = parse_argument(value, name)

    positional = [word for word in given if "=" not in word]
    args = tuple(parse_argument(word, index) for index, word in enumerate(positional))

    results = tuple(parse_argument(word, "gives") for word in wanted if "=" not in word)
    if (method, FLOAT) in hints:
        results = tuple(float(result) if type(result) is int else result for result in results)
    expects_empty_result = has_arrow and not wanted  # as in `dead ->`
    if results or expects_empty_result:
        named = {"gives": results[0] if len(results) == 1 else results, **named}
    return Step(method, args, named)


def _parse_word(word: str) -> Any:
    """Parse a word of a script as None, True, False or an integer; return any other word as a string."""
    if word in CONSTANTS:
        return CONSTANTS[word]
    return int(word) if _is_integer(word) else word


def _is_integer(word: str) -> bool:
    return word.replace("_", "").lstrip("-").isdigit()
