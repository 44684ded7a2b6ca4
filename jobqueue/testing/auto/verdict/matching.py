"""Pairs a run's effects with the expected ones, whatever their order, and returns those that are left over.

An expected effect is one from a run without faults, with a pattern in which ids, times and tokens can vary
(patterns.py). Each can be paired only once, so an email that is sent twice leaves one "extra".
comparison.py calls `match`.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import chain
from typing import NamedTuple

from jobqueue.testing.auto.verdict.patterns import Patterns
from jobqueue.testing.outside.effects import Effect, Fields, Outcome


class Expected(NamedTuple):
    """An effect of a run without faults, and its pattern from `Patterns.pattern_for`."""

    effect: Effect
    pattern: Fields


class Unmatched(NamedTuple):
    """The effects of a run that fit no pattern, and the expected effects that it lacks."""

    extra: list[Effect]
    missing: list[Effect]

    def size(self) -> int:
        """Return the total number of extra and missing effects."""
        return len(self.extra) + len(self.missing)


def fits(expected: Expected, found: Effect, outcome: Outcome, patterns: Patterns) -> bool:
    """Return whether an effect of the run `outcome` fits an expected effect's pattern."""
    if found.subject != expected.effect.subject:
        return False
    fields = found.labelled()
    return fields.keys() == expected.pattern.keys() and all(
        patterns.fits(expected.pattern[name], value, outcome) for name, value in fields.items()
    )


def match(
    all_expected: list[Expected],
    outcome: Outcome,
    patterns: Patterns,
    has_matching_ids: Callable[[Expected, Effect], bool] = lambda *_: True,
) -> Unmatched:
    """Pair as many of a run's effects as possible with the expected ones, and return the unpaired effects."""
    expected, found = _remove_exact_matches(all_expected, outcome.effects)

    def can_pair(expected_index: int, found_index: int) -> bool:
        pair = expected[expected_index], found[found_index]
        return fits(*pair, outcome, patterns) and has_matching_ids(*pair)

    pairs = _find_maximum_matching(len(expected), len(found), can_pair)
    paired = set(pairs.values())
    return Unmatched(
        extra=[effect for index, effect in enumerate(found) if index not in pairs],
        missing=[effect for index, (effect, _) in enumerate(expected) if index not in paired],
    )


def _remove_exact_matches(expected: list[Expected], found: list[Effect]) -> tuple[list[Expected], list[Effect]]:
    """Return both lists without the effects that match exactly.

    A dict lookup finds those pairs quickly.
    """
    found_by_content: dict[object, list[Effect]] = defaultdict(list)
    for effect in found:
        found_by_content[effect.subject, frozenset(effect.labelled().items())].append(effect)

    still_expected = []
    for effect, pattern in expected:
        if equal := found_by_content.get((effect.subject, frozenset(pattern.items()))):
            equal.pop()
        else:
            still_expected.append(Expected(effect, pattern))
    return still_expected, list(chain.from_iterable(found_by_content.values()))


def _find_maximum_matching(
    pattern_count: int, effect_count: int, fits: Callable[[int, int], bool]
) -> dict[int, int]:
    """Pair as many patterns as possible with one effect each, and map each effect's index to its pattern's.

    `pattern_count` and `effect_count` give the ranges of the indexes that `fits` accepts.

    An effect can fit several patterns, so the first fit isn't always right. This is bipartite matching: a
    pattern takes an effect from an earlier pattern if that one can find another.
    """
    pattern_of: dict[int, int] = {}

    def yield_untried_matches(pattern: int, tried: set[int]) -> Iterator[int]:
        free_first = sorted(range(effect_count), key=lambda effect: effect in pattern_of)
        for effect in free_first:
            if effect not in tried and fits(pattern, effect):
                tried.add(effect)
                yield effect

    for pattern in range(pattern_count):
        tried: set[int] = set()
        # Each pattern on the stack has lost its effect to the one below. A large batch is too deep to recurse.
        stack = [(pattern, yield_untried_matches(pattern, tried))]
        wanted_by: dict[int, int] = {}
        while stack:
            seeker, its_candidates = stack[-1]
            effect = next(its_candidates, None)
            if effect is None:
                stack.pop()
                continue

            wanted_by[seeker] = effect
            if effect not in pattern_of:  # it's free, so each pattern on the stack gets what it wants
                pattern_of.update({wanted_by[waiting]: waiting for waiting, _ in stack})
                break
            owner = pattern_of[effect]
            stack.append((owner, yield_untried_matches(owner, tried)))
    return pattern_of
