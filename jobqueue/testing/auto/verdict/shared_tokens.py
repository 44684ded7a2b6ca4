"""Checks that effects which share a random token still agree, such as an emailed code and the stored one.

A token is a word that differs between the runs without a fault. If a retry draws a new code, it can email one
and leave the other stored. Each effect then fits its own pattern, so comparison.py asks here about the pairs.

A `Field` is one column of a table, or one value of a service's calls. Its `subject` is that table or service.
`Values` maps each field to the set of its values in one run. With

    users.code  {"k3x9qa"}
    mail.body   {"Your code is k3x9qa"}

the two fields share one token. A run in which the email has "p7w2mz" shares none, which is a difference.
`outcome.ids` has the ids of the rows that a run has inserted.
"""

import hashlib
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations, permutations, product

from jobqueue.testing.outside.effects import Field, Outcome, Values, values_by_field
from jobqueue.testing.story import Difference, DifferenceKind

DISAGREES: DifferenceKind = "disagrees"

# A whole word that isn't part of a decimal number or of a time of day.
_TOKEN = re.compile(r"(?<![\w.:-])[\w-]{6,}(?![\w:-]|\.\d)")
_SHORT_TOKEN = re.compile(r"(?<![\w.:-])[\w-]{4,}(?![\w:-]|\.\d)")  # such as a PIN; enough for a warning
# Seconds since 1970 or finer, or a word with a date in it.
_TIMESTAMP = re.compile(r"\d{10,}|.*\d{4}-\d\d-\d\d.*")


class SharedTokens:
    """The pairs of fields that hold the same random token in every run without a fault.

    Args:
        outcomes: those runs.
        varying: the fields whose values differ between them.

    Attributes:
        subjects: the tables or services that those fields belong to.
    """

    def __init__(self, outcomes: Sequence[Outcome], varying: set[Field]) -> None:
        runs = [values_by_field(outcome.effects) for outcome in outcomes]
        self._fixed_words: dict[Field, set[str]] = {}  # those that every run has, so they aren't random
        for field in varying:
            self._fixed_words[field] = set.intersection(*(_extract_possible_tokens(run[field]) for run in runs))

        # Two counters can agree by chance, so ids don't count as tokens.
        ids: set[str] = set()
        for outcome in outcomes:
            ids.update(map(str, outcome.ids))
        with_tokens = sorted(field for field in varying if self._extract_random_tokens(runs[0], field) - ids)

        # For each pair of fields: how many tokens they share at least, in a run without a fault.
        self._usual_counts: dict[tuple[Field, Field], int] = {}
        for source, target in permutations(with_tokens, 2):
            if count := min(self._count_shared_tokens(run, source, target) for run in runs):
                self._usual_counts[source, target] = count
        self.subjects = {source.subject for source, _ in self._usual_counts}
        self.subjects |= {target.subject for _, target in self._usual_counts}

    def differences(self, run: Values) -> Iterator[Difference]:
        """Yield a `Difference` for the first pair of fields that shares fewer tokens than without a fault."""
        for (source, target), usual in self._usual_counts.items():
            if self._count_shared_tokens(run, source, target) < usual:
                message = f"different: {source} and {target} no longer hold the same random value"
                yield Difference(DISAGREES, source.subject, message)
                return

    def _extract_random_tokens(self, run: Values, field: Field) -> set[str]:
        """Return a field's words in this run, without those that every run without a fault has too."""
        return _extract_possible_tokens(run[field]) - self._fixed_words[field]

    def _count_shared_tokens(self, run: Values, source: Field, target: Field) -> int:
        """Return how many of the tokens in `source` also appear in `target`."""
        text = "\n".join(map(str, run[target]))
        return sum(1 for token in self._extract_random_tokens(run, source) if token in text)


def unrelated(outcome: Outcome, usual_runs: Sequence[Values]) -> Iterator[tuple[str, str]]:
    """Yield each pair of tables or services that both got new random values, but have none in common.

    Args:
        outcome: the run to look at.
        usual_runs: the values of the runs without a fault. A word that one of them has too isn't random.
    """
    ids = set(map(str, outcome.ids))
    tokens: dict[str, set[str]] = defaultdict(set)
    for field, values in values_by_field(outcome.effects).items():
        new_words = _extract_possible_tokens(values, _SHORT_TOKEN)
        for run in usual_runs:
            new_words -= _extract_possible_tokens(run.get(field, set()), _SHORT_TOKEN)
        # A word such as "order-17" only holds an id.
        tokens[field.subject] |= {word for word in new_words if re.sub(r"^\D*", "", word) not in ids}

    subjects = [subject for subject in tokens if tokens[subject]]
    for first, second in combinations(subjects, 2):
        if not any(
            _contains_token_or_hash(a, b) or _contains_token_or_hash(b, a)
            for a, b in product(tokens[first], tokens[second])
        ):
            yield first, second


def _contains_token_or_hash(token: str, word: str) -> bool:
    """Return whether `word` contains `token`, or is its SHA-256 hash."""
    return token in word or hashlib.sha256(token.encode()).hexdigest() == word


def is_shared(value: object, field: Field, run: Values) -> bool:
    """Return whether a value is long enough to be a random token, and also appears in another field."""
    return any(
        str(value) in _extract_possible_tokens(values) for other, values in run.items() if other != field
    )


def _extract_possible_tokens(values: set[object], pattern: re.Pattern[str] = _TOKEN) -> set[str]:
    """Return the words in these values that could be random tokens."""
    words: set[str] = set()
    for value in values:
        words.update(pattern.findall(str(value)))
    return {word for word in words if not _TIMESTAMP.fullmatch(word)}
