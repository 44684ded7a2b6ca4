"""Effects are paired with their patterns, however many there are."""

import sys

import pytest

from jobqueue.testing.auto.verdict.matching import _find_maximum_matching

pytestmark = pytest.mark.slow


def test_a_chain_of_exchanges_can_be_longer_than_the_recursion_limit():
    last = sys.getrecursionlimit() + 1

    def fits(pattern, effect):
        return effect == 0 if pattern == last else effect in {pattern, pattern + 1}

    moved_on = {pattern + 1: pattern for pattern in range(last)}
    assert _find_maximum_matching(last + 1, last + 1, fits) == {0: last, **moved_on}
