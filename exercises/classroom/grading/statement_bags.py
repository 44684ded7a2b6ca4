"""Turns source code into a bag (a multiset) of statements, and finds the bags that largely overlap.

A statement is reduced to tokens, in which each name is replaced by a number. So `best = jobs[0]` and
`first = waiting[0]` are the same statement, and renaming or reordering changes no bag.
similarity.py uses this.
"""

import ast
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from exercises.syntax import UNREADABLE, parse

# Two bags are similar if this share of one is in the other. The kit's solutions share at most a third.
SIMILAR_SHARE = 0.8
IGNORED_NODE_FIELDS = {"ctx", "annotation", "type_comment", "kind"}  # fields of syntax nodes
IGNORED_STATEMENTS = (ast.ClassDef, ast.FunctionDef, ast.Import, ast.ImportFrom, ast.Pass)

Statement = tuple[str, ...]  # its tokens


class StatementOccurrence(NamedTuple):
    """One occurrence of a statement.

    Repeats are numbered from 0, so that a plain set can serve as a multiset.
    """

    statement: Statement
    occurrence: int


Bag = frozenset[StatementOccurrence]


def build_statement_bag(source: str, starter: Counter[Statement]) -> Bag:
    """Return the multiset of statements that an answer adds to the starter code."""
    numbered: list[StatementOccurrence] = []
    for statement, count in (count_statements(source) - starter).items():
        numbered += [StatementOccurrence(statement, occurrence) for occurrence in range(count)]
    return frozenset(numbered)


def count_tokens(bag: Bag) -> int:
    """Return the total number of tokens in a multiset of statements.

    This weight makes a long shared statement count for more than `return None`.
    """
    return sum(len(item.statement) for item in bag)


def find_similar_bags(bags: Collection[Bag]) -> dict[Bag, set[Bag]]:
    """Map each bag of statements to the bags that are similar to it, including itself."""
    bags_with: dict[StatementOccurrence, list[Bag]] = {}
    for bag in bags:
        for item in bag:
            bags_with.setdefault(item, []).append(bag)

    similar_to = {bag: {bag} for bag in bags}
    for bag in bags:
        min_overlap = SIMILAR_SHARE * count_tokens(bag)
        for other in _find_possibly_similar_bags(bag, bags_with) - similar_to[bag]:
            if count_tokens(bag & other) >= min_overlap:
                similar_to[bag].add(other)
                similar_to[other].add(bag)
    return similar_to


def _find_possibly_similar_bags(bag: Bag, bags_with: Mapping[StatementOccurrence, list[Bag]]) -> set[Bag]:
    """Return a small set of bags (multisets of statements) that includes all bags similar to `bag`.

    This avoids comparing every pair in a large class. It picks the rarest statements of `bag` until they hold
    more tokens than a similar bag may lack. Every similar bag must then contain one of those statements.
    `bags_with` maps each statement to the bags that contain it.
    """
    max_missing = (1 - SIMILAR_SHARE) * count_tokens(bag)
    candidates: set[Bag] = set()
    rare_weight = 0
    for item in sorted(bag, key=lambda item: len(bags_with[item])):
        if rare_weight > max_missing:
            break
        rare_weight += len(item.statement)
        candidates.update(bags_with[item])
    return candidates


def count_statements(source: str) -> Counter[Statement]:
    """Count how often each statement occurs in the source, including nested statements.

    The count is empty if the source can't be parsed.
    """
    try:
        statements = [node for node in ast.walk(parse(source)) if isinstance(node, ast.stmt)]
        return Counter(
            tuple(_tokenize_statement(statement, {}))
            for statement in statements
            if _is_substantive_statement(statement)
        )
    except UNREADABLE:
        return Counter()


def _is_substantive_statement(statement: ast.stmt) -> bool:
    is_docstring = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    is_declaration = isinstance(statement, ast.AnnAssign) and statement.value is None
    return not (is_docstring or is_declaration or isinstance(statement, IGNORED_STATEMENTS))


def _tokenize_statement(node: object, names: dict[str, str]) -> Iterator[str]:
    """Yield a statement's tokens, without those of its nested statements.

    Each name is replaced by a number.
    """
    match node:
        case ast.Constant(str()) | ast.JoinedStr():
            yield "text"
        case ast.Constant(value):
            yield repr(value)
        case ast.AnnAssign(target, _, ast.expr() as value):  # `x: int = 1` is the same as `x = 1`
            yield from _tokenize_statement(ast.Assign([target], value), names)
        case ast.AST():
            yield type(node).__name__
            for field, value in ast.iter_fields(node):
                children = value if isinstance(value, list) else [value]
                for child in children:
                    if field not in IGNORED_NODE_FIELDS and not isinstance(child, ast.stmt):
                        yield from _tokenize_statement(child, names)
        case str():  # a name; `names` has the number of each one so far
            yield names.setdefault(node, str(len(names)))
