"""Finds answers that resemble a classmate's or the kit's, even if renamed, reordered or padded.

class_run.py calls `find_similar_answers` for each exercise. Answers are compared as bags of statements (see
statement_bags.py), and the starter's statements don't count.
A match is no proof, and changes no points.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice

from exercises.classroom.answer_code.required_code import has_starter_shape, is_unchanged_starter
from exercises.classroom.grading.statement_bags import (
    Bag,
    StatementOccurrence,
    build_statement_bag,
    count_statements,
    count_tokens,
    find_similar_bags,
)
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.stubs import is_copy_without_new_methods

# Answers below either of these sizes only match identical ones. One that is hardly begun is part of any other.
MIN_SHARE_OF_SOLUTION = 0.6  # of the kit's shortest solution
MIN_TOKENS = 60  # about five statements; so few can be the same without copying
KIT = "the exercise's solution"  # which can be a teacher's
MAX_LISTED_CLASSMATES = 3  # classmates in one message


@dataclass(frozen=True, slots=True)
class SubmittedAnswer:
    """An answer's source, and the learners who handed it in together.

    `grown_from` is their answer to the earlier exercise that this exercise continues. It counts as their
    starter code.
    """

    learners: tuple[str, ...]
    source: str
    grown_from: str = ""


@dataclass(frozen=True, slots=True)
class SimilarityGroup:
    """Learners whose answers are similar, directly or through another answer of the group."""

    learners: tuple[str, ...]
    has_the_kits: bool  # whether one of the kit's solutions is among them


@dataclass(frozen=True, slots=True)
class Similarities:
    """The similar answers to one exercise.

    Args:
        whose: For each learner with a similar answer, whose work it resembles, in words.
        groups: The same learners, in groups.
        not_compared: The learners whose answers are too short to be compared, or can't be parsed.
    """

    whose: dict[str, str]
    groups: list[SimilarityGroup]
    not_compared: list[str]


def find_similar_answers(exercise: Exercise, answers: Sequence[SubmittedAnswer]) -> Similarities:
    """Find the answers that resemble a classmate's answer or one of the kit's solutions."""
    starter = count_statements(exercise.text("starter.py"))
    if (origin := exercise.origin) and not origin.is_handout:  # its part is compared there
        starter |= count_statements(origin.text("solution.py"))
    paths = exercise.list_solutions()
    solutions = {build_statement_bag(path.read_text(encoding="utf-8"), starter) for path in paths}
    min_weight = max(MIN_SHARE_OF_SOLUTION * min(map(count_tokens, solutions), default=0), MIN_TOKENS)

    answers_by_bag: dict[Bag, list[SubmittedAnswer]] = {}
    not_compared: list[str] = []
    copies = Counter(answer.source for answer in answers)
    for answer in answers:
        bag = build_statement_bag(answer.source, starter | count_statements(answer.grown_from))
        if count_tokens(bag) >= min_weight and not is_copy_without_new_methods(exercise, answer.source):
            answers_by_bag.setdefault(bag, []).append(answer)
        elif copies[answer.source] > 1 and _has_own_work(exercise, answer.source):
            whole_text = frozenset([StatementOccurrence((answer.source,), 0)])  # only the same text shares it
            answers_by_bag.setdefault(whole_text, []).append(answer)
        else:
            not_compared += answer.learners

    similar_to = find_similar_bags({*answers_by_bag, *solutions})
    return Similarities(
        _describe_similarity_by_learner(answers_by_bag, similar_to, solutions),
        _build_similarity_groups(answers_by_bag, similar_to, solutions),
        not_compared,
    )


def _has_own_work(exercise: Exercise, source: str) -> bool:
    tests = (has_starter_shape, is_unchanged_starter, is_copy_without_new_methods)
    return bool(source.strip()) and not any(is_starter(exercise, source) for is_starter in tests)


def _describe_similarity_by_learner(
    answers_by_bag: Mapping[Bag, list[SubmittedAnswer]], similar_to: Mapping[Bag, set[Bag]], solutions: set[Bag]
) -> dict[str, str]:
    """Return whose work each learner's answer resembles, like "Ada, Bo, Cy and 2 more"."""
    descriptions: dict[str, str] = {}
    for bag, answers in answers_by_bag.items():
        everybody = _list_learners(similar_to[bag], answers_by_bag)
        kit = [KIT] if similar_to[bag] & solutions else []
        for answer in answers:
            classmates = (name for name in everybody if name not in answer.learners)
            names = ", ".join([*kit, *islice(classmates, MAX_LISTED_CLASSMATES)])
            unnamed = len(everybody) - len(answer.learners) - MAX_LISTED_CLASSMATES
            if unnamed > 0:
                names += f" and {unnamed} more"
            if names:
                descriptions |= dict.fromkeys(answer.learners, names)
    return descriptions


def _build_similarity_groups(
    answers_by_bag: Mapping[Bag, list[SubmittedAnswer]], similar_to: Mapping[Bag, set[Bag]], solutions: set[Bag]
) -> list[SimilarityGroup]:
    """Return the groups of learners whose answers are connected by similarity."""
    groups = []
    grouped: set[Bag] = set()
    for bag in answers_by_bag:
        if bag in grouped:
            continue
        members = _find_transitively_similar_bags(bag, similar_to)
        grouped |= members

        # A team's members share one answer, and that alone is no copy.
        answer_count = sum(len(answers_by_bag.get(member, ())) for member in members)
        if answer_count > 1 or members & solutions:
            groups.append(
                SimilarityGroup(
                    tuple(_list_learners(members, answers_by_bag)), has_the_kits=bool(members & solutions)
                )
            )
    return sorted(groups, key=lambda group: group.learners)


def _find_transitively_similar_bags(first: Bag, similar_to: Mapping[Bag, set[Bag]]) -> set[Bag]:
    """Return `first` and all bags that are similar to it, directly or through other bags.

    A bag is the multiset of one answer's statements.
    """
    reached = {first}
    to_visit = [first]
    while to_visit:
        new = similar_to[to_visit.pop()] - reached
        reached |= new
        to_visit += new
    return reached


def _list_learners(bags: Iterable[Bag], answers_by_bag: Mapping[Bag, list[SubmittedAnswer]]) -> list[str]:
    learners: list[str] = []
    for bag in bags:
        for answer in answers_by_bag.get(bag, ()):
            learners += answer.learners
    return sorted(learners)
