"""Decides whether a value differs between two runs only because a new row has another id.

judge.py plays one run in which new rows get unusual ids. Say ada's invoice is 100003 there, and her order links
to "/invoices/100003". In a run with a fault her invoice is 2. Then her order must link to "/invoices/2".
"""

import re
from collections.abc import Callable
from dataclasses import dataclass

from jobqueue.testing.outside.effects import Effect, Field, Outcome
from jobqueue.testing.verdict.matching import Expected, fits
from jobqueue.testing.verdict.patterns import Patterns
from jobqueue.testing.verdict.text_patterns import Varying

_NUMBER = re.compile(r"0*(\d+)")  # without the zeros that pad it


@dataclass(frozen=True, slots=True)
class UnusualIds:
    """The ids that only the run with unusual ids has, and the fields that vary in the usual runs too."""

    ids: set[str]
    varying_anyway: set[Field]

    def test_for(
        self, outcome: Outcome, all_expected: list[Expected], patterns: Patterns
    ) -> Callable[[Expected, Effect], bool]:
        """Return a test of whether an effect of `outcome` has the ids of the rows that the expected one has."""
        # For each unusual id, the ids that its row can have here. A row of an ignored table can be any.
        matching = dict.fromkeys(self.ids, frozenset(map(str, outcome.ids)))

        def has_matching_ids(expected: Expected, found: Effect) -> bool:
            values = found.labelled()
            for name, unusual in expected.effect.labelled().items():
                pattern = expected.pattern[name]
                if isinstance(pattern, Varying):
                    more_varies = pattern.instants or Field(found.subject, name) in self.varying_anyway
                    test = _has_the_ids if more_varies else _is_same_but_for_ids
                    if not test(str(unusual), str(values[name]), matching):
                        return False
            return True

        # Rows can differ only in the rows that they point to, so narrow the ids down until nothing changes.
        rows = [expected for expected in all_expected if expected.effect.row_id in self.ids]
        before = None
        while matching != before:
            before = dict(matching)
            for row in rows:
                alike = (found for found in outcome.effects if fits(row, found, outcome, patterns))
                matching[row.effect.row_id] &= {found.row_id for found in alike if has_matching_ids(row, found)}
        return has_matching_ids


def _is_same_but_for_ids(unusual: str, found: str, matching: dict[str, frozenset[str]]) -> bool:
    parts = _NUMBER.split(unusual)
    found_parts = _NUMBER.split(found)
    return len(parts) == len(found_parts) and all(
        found_part in matching.get(part, {part}) for part, found_part in zip(parts, found_parts, strict=True)
    )


def _has_the_ids(unusual: str, found: str, matching: dict[str, frozenset[str]]) -> bool:
    numbers = set(_NUMBER.findall(found))
    return all(matching[number] & numbers for number in _NUMBER.findall(unusual) if number in matching)
