"""Decides whether a value differs between two runs only because a new row has another id.

judge.py plays one run in which new rows get unusual ids. Say ada's invoice is 167320 there, and her order links
to "/invoices/167320". In a run with a fault her invoice is 2. Then her order must link to "/invoices/2".

A *computed* value changes with an id without quoting it, such as "INV-1002" or a hash. Its formula is unknown,
so it can differ in any run whose rows have other ids.
"""

import re
from collections.abc import Callable, Iterator
from functools import partial

from jobqueue.testing.auto.verdict.matching import Expected, fits
from jobqueue.testing.auto.verdict.patterns import Patterns
from jobqueue.testing.auto.verdict.text_patterns import Varying
from jobqueue.testing.outside.effects import Effect, Field, Outcome

_NUMBER = re.compile(r"0*(\d+)")  # without the zeros that pad it


MatchingIds = dict[str, frozenset[str]]
"""For each unusual id, the ids that its row can have in another run."""


class UnusualIds:
    """Checks that values which contain a row's id refer to the right row, even if ids differ between runs.

    It learns which values contain an id from one run in which new rows get unusual ids.

    Args:
        runs: that run, then the usual runs without a fault.
        expected: that run's effects.
        patterns: what varies among all of `runs`.
        varying_anyway: the fields that vary among the usual runs too.

    Attributes:
        computed: the fields that have a computed value.
    """

    def __init__(
        self, runs: list[Outcome], expected: list[Expected], patterns: Patterns, varying_anyway: set[Field]
    ) -> None:
        unusual, usual, *_ = runs
        self._ids = {
            str(row_id) for row_id in unusual.ids if isinstance(row_id, int) and row_id not in usual.ids
        }
        self._expected = expected
        self._patterns = patterns
        self._varying_anyway = varying_anyway
        self.computed = self._find_id_derived_fields(usual)
        self._usual_ids = self._map_to_matching_ids(usual)

    def test_for(self, outcome: Outcome) -> Callable[[Expected, Effect], bool]:
        """Return a predicate that checks that an effect refers to the same rows as the expected effect.

        The predicate is for the effects of the run `outcome`.
        """
        matching = self._map_to_matching_ids(outcome)
        has_usual_ids = matching == self._usual_ids and all(len(ids) == 1 for ids in matching.values())
        return partial(self._has_matching_ids, matching, set() if has_usual_ids else self.computed)

    def _find_id_derived_fields(self, usual: Outcome) -> set[Field]:
        """Return the fields whose values change with a row's id without containing that id, such as a hash."""
        any_id = self._map_to_all_ids(usual)
        computed = set()
        for expected in self._expected:
            for name, unusual in expected.effect.labelled().items():
                if not self._varies_only_with_ids(expected, name):
                    continue
                values = (found.labelled()[name] for found in self._list_fitting_effects(expected, usual))
                if not any(_is_equal_except_for_ids(str(unusual), str(value), any_id) for value in values):
                    computed.add(Field(expected.effect.subject, name))
        return computed

    def _map_to_matching_ids(self, outcome: Outcome) -> MatchingIds:
        matching = self._map_to_all_ids(outcome)  # a row of an ignored table can match any id

        # Rows can differ only in the rows that they point to, so narrow the ids down until nothing changes.
        rows = [expected for expected in self._expected if expected.effect.row_id in self._ids]
        before = None
        while matching != before:
            before = dict(matching)
            for row in rows:
                matching[row.effect.row_id] &= {
                    found.row_id
                    for found in self._list_fitting_effects(row, outcome)
                    if self._has_matching_ids(matching, self.computed, row, found)
                }
        return matching

    def _has_matching_ids(
        self, matching: MatchingIds, can_differ: set[Field], expected: Expected, found: Effect
    ) -> bool:
        values = found.labelled()
        for name, unusual in expected.effect.labelled().items():
            if isinstance(expected.pattern[name], Varying):
                is_exact = (
                    self._varies_only_with_ids(expected, name) and Field(found.subject, name) not in can_differ
                )
                test = _is_equal_except_for_ids if is_exact else _contains_matching_ids
                if not test(str(unusual), str(values[name]), matching):
                    return False
        return True

    def _varies_only_with_ids(self, expected: Expected, name: str) -> bool:
        pattern = expected.pattern[name]
        if not isinstance(pattern, Varying) or pattern.instants:
            return False
        return Field(expected.effect.subject, name) not in self._varying_anyway

    def _map_to_all_ids(self, outcome: Outcome) -> MatchingIds:
        return dict.fromkeys(self._ids, frozenset(map(str, outcome.ids)))

    def _list_fitting_effects(self, expected: Expected, outcome: Outcome) -> Iterator[Effect]:
        return (found for found in outcome.effects if fits(expected, found, outcome, self._patterns))


def _is_equal_except_for_ids(unusual: str, found: str, matching: MatchingIds) -> bool:
    parts = _NUMBER.split(unusual)
    found_parts = _NUMBER.split(found)
    return len(parts) == len(found_parts) and all(
        found_part in matching.get(part, {part}) for part, found_part in zip(parts, found_parts, strict=True)
    )


def _contains_matching_ids(unusual: str, found: str, matching: MatchingIds) -> bool:
    numbers = set(_NUMBER.findall(found))
    return all(matching[number] & numbers for number in _NUMBER.findall(unusual) if number in matching)
