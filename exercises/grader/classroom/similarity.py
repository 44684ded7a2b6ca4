"""Finds answers that resemble a classmate's or the kit's, even if renamed, reordered or padded.

Answers are compared as bags (multisets) of statements, without the names that their authors chose. The
starter's statements don't count. A match is no proof, and changes no points.
"""

import ast
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import islice

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.syntax import UNREADABLE, parse

ALIKE = 0.8  # of the shorter answer is in the longer one; the kit's right answers share at most a third
SMALLEST = 0.6  # of the kit's shortest solution: an answer that is hardly begun is part of any other
FEWEST_TOKENS = 60  # about five statements: strangers write so few in the same way
KIT = "the kit's solution"
MOST_NAMED = 3  # classmates in one message
NOT_COMPARED = {"ctx", "annotation", "type_comment", "kind"}  # fields of syntax nodes
NOT_WORK = (ast.ClassDef, ast.FunctionDef, ast.Import, ast.ImportFrom, ast.Pass)

Statement = tuple[str, ...]  # its tokens; see `_tokens`
Item = tuple[Statement, int]  # a statement that comes twice is in a bag with 0 and with 1
Bag = frozenset[Item]


@dataclass(frozen=True, slots=True)
class Answer:
    """An answer's source, and the learners who handed it in together."""

    learners: tuple[str, ...]
    source: str


@dataclass(frozen=True, slots=True)
class Group:
    """Learners whose answers are similar, directly or through another answer of the group."""

    learners: tuple[str, ...]
    has_the_kits: bool  # whether one of the kit's solutions is among them


@dataclass(frozen=True, slots=True)
class Similarities:
    """The similar answers to one exercise.

    Args:
        whose: For each learner with a similar answer, whose work it resembles, in words.
        groups: The same learners, in groups.
    """

    whose: dict[str, str]
    groups: list[Group]


def similar(exercise: Exercise, answers: Iterable[Answer]) -> Similarities:
    """Find the answers that resemble a classmate's or the kit's."""
    starter = _statements(exercise.text("starter.py"))
    paths = (exercise.folder / "solution.py", *exercise.alternatives())
    kits = {_bag(path.read_text(encoding="utf-8"), starter) for path in paths}
    least_weight = max(SMALLEST * min(map(_weight, kits)), FEWEST_TOKENS)

    by_bag: dict[Bag, list[Answer]] = {}
    for answer in answers:
        bag = _bag(answer.source, starter)
        if _weight(bag) >= least_weight:
            by_bag.setdefault(bag, []).append(answer)

    alike = _alike({*by_bag, *kits})
    return Similarities(_describe_matches(by_bag, alike, kits), _groups(by_bag, alike, kits))


def _bag(source: str, starter: Counter[Statement]) -> Bag:
    """Return the statements that an answer adds to the starter's."""
    numbered: list[Item] = []
    for statement, count in (_statements(source) - starter).items():
        numbered += [(statement, number) for number in range(count)]
    return frozenset(numbered)


def _describe_matches(
    by_bag: Mapping[Bag, list[Answer]], alike: Mapping[Bag, set[Bag]], kits: set[Bag]
) -> dict[str, str]:
    """Return whose work each learner's answer resembles, like "the kit's solution, Ada, Bo, Cy and 2 more"."""
    whose: dict[str, str] = {}
    for bag, answers in by_bag.items():
        everybody = _learners(alike[bag], by_bag)
        kit = [KIT] if alike[bag] & kits else []
        for answer in answers:
            classmates = (name for name in everybody if name not in answer.learners)
            names = ", ".join([*kit, *islice(classmates, MOST_NAMED)])
            unnamed = len(everybody) - len(answer.learners) - MOST_NAMED
            if unnamed > 0:
                names += f" and {unnamed} more"
            if names:
                whose |= dict.fromkeys(answer.learners, names)
    return whose


def _groups(by_bag: Mapping[Bag, list[Answer]], alike: Mapping[Bag, set[Bag]], kits: set[Bag]) -> list[Group]:
    """Return the groups of learners whose answers are connected by similarity."""
    groups = []
    grouped: set[Bag] = set()
    for bag in by_bag:
        if bag in grouped:
            continue
        members = _connected(bag, alike)
        grouped |= members

        # A team's members share one answer, and that alone is no copy.
        answer_count = sum(len(by_bag.get(member, ())) for member in members)
        if answer_count > 1 or members & kits:
            groups.append(Group(tuple(_learners(members, by_bag)), has_the_kits=bool(members & kits)))
    return sorted(groups, key=lambda group: group.learners)


def _connected(first: Bag, alike: Mapping[Bag, set[Bag]]) -> set[Bag]:
    """Return a bag, the bags that are similar to it, those that are similar to them, and so on."""
    reached = {first}
    to_visit = [first]
    while to_visit:
        new = alike[to_visit.pop()] - reached
        reached |= new
        to_visit += new
    return reached


def _learners(bags: Iterable[Bag], by_bag: Mapping[Bag, list[Answer]]) -> list[str]:
    learners: list[str] = []
    for bag in bags:
        for answer in by_bag.get(bag, ()):
            learners += answer.learners
    return sorted(learners)


def _alike(bags: Collection[Bag]) -> dict[Bag, set[Bag]]:
    """Return for each bag of statements the bags that are similar to it, itself included."""
    holders: dict[Item, list[Bag]] = {}
    for bag in bags:
        for item in bag:
            holders.setdefault(item, []).append(bag)

    alike = {bag: {bag} for bag in bags}
    for bag in bags:
        weight = _weight(bag)

        # A similar bag can lack at most 1 - ALIKE of this one's weight. So among statements that weigh more
        # than that, it holds at least one. Taking the rarest statements leaves few bags to compare.
        candidates: set[Bag] = set()
        rare_weight = 0
        for statement, number in sorted(bag, key=lambda item: len(holders[item])):
            if rare_weight > (1 - ALIKE) * weight:
                break
            rare_weight += len(statement)
            candidates.update(holders[statement, number])

        for other in candidates - alike[bag]:
            if _weight(bag & other) >= ALIKE * weight:
                alike[bag].add(other)
                alike[other].add(bag)
    return alike


def _weight(bag: Bag) -> int:
    """Return the number of tokens in a bag, so that a long shared statement weighs more than `return None`."""
    return sum(len(statement) for statement, _ in bag)


def _statements(source: str) -> Counter[Statement]:
    try:
        statements = [node for node in ast.walk(parse(source)) if isinstance(node, ast.stmt)]
        return Counter(tuple(_tokens(statement, {})) for statement in statements if _does_something(statement))
    except UNREADABLE:
        return Counter()


def _does_something(statement: ast.stmt) -> bool:
    is_docstring = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    is_declaration = isinstance(statement, ast.AnnAssign) and statement.value is None
    return not (is_docstring or is_declaration or isinstance(statement, NOT_WORK))


def _tokens(node: object, names: dict[str, str]) -> Iterator[str]:
    """Yield a statement's tokens, without its nested statements. Each name is replaced by a number."""
    match node:
        case ast.Constant(str()) | ast.JoinedStr():
            yield "text"
        case ast.Constant(value):
            yield repr(value)
        case ast.AnnAssign(target, _, ast.expr() as value):
            yield from _tokens(ast.Assign([target], value), names)
        case ast.AST():
            yield type(node).__name__
            for field, value in ast.iter_fields(node):
                children = value if isinstance(value, list) else [value]
                for child in children:
                    if field not in NOT_COMPARED and not isinstance(child, ast.stmt):
                        yield from _tokens(child, names)
        case str():
            yield names.setdefault(node, str(len(names)))
