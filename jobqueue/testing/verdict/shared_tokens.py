"""Checks that effects which share a random token still agree, such as a mailed code and the stored one."""

import hashlib
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations, permutations

from jobqueue.testing.story import Difference

Field = tuple[str, str]
"""An effect's subject, and the name of one of its values."""

Values = Mapping[Field, set[object]]
"""For each field, the set of values that it has in one run."""

DISAGREES = "disagrees"

_WORD = re.compile(r"(?<![\w.:-])[\w-]{6,}(?![\w:-]|\.\d)")
_TIME = re.compile(r"\d{10,}|.*\d{4}-\d\d-\d\d.*")
_CODE = re.compile(r"(?<![\w.:-])[\w-]{4,}(?![\w:-]|\.\d)")


class SharedTokens:
    """The pairs of fields that hold the same random token in every run without a fault.

    Args:
        runs: those runs.
        varying: the fields whose values differ between them.
        ids: each run's new row ids. Two counters can agree by chance, so ids don't count as tokens.

    Attributes:
        subjects: the tables or services that those fields belong to.
    """

    def __init__(self, runs: Sequence[Values], varying: set[Field], ids: list[set[object]]) -> None:
        self._fixed = {field: set.intersection(*(_words(run[field]) for run in runs)) for field in varying}
        counted = {str(one) for run in ids for one in run}
        fields = sorted(field for field in varying if self._tokens(runs[0], field) - counted)
        counts = {pair: min(self._shared(run, *pair) for run in runs) for pair in permutations(fields, 2)}
        self._pairs = {pair: count for pair, count in counts.items() if count}
        self.subjects = {subject for pair in self._pairs for subject, _ in pair}

    def differences(self, run: Values) -> Iterator[Difference]:
        """Yield a `Difference` for the first pair of fields that shares fewer tokens than without a fault."""
        for (one, other), count in self._pairs.items():
            if self._shared(run, one, other) < count:
                names = " and ".join(".".join(filter(None, field)) for field in (one, other))
                yield Difference(DISAGREES, one[0], f"different: {names} no longer hold the same random value")
                return

    def _tokens(self, run: Values, field: Field) -> set[str]:
        return _words(run[field]) - self._fixed[field]

    def _shared(self, run: Values, one: Field, other: Field) -> int:
        text = "\n".join(map(str, run[other]))
        return sum(token in text for token in self._tokens(run, one))


def unrelated(run: Values, usual: Sequence[Values], ids: set[object]) -> Iterator[tuple[str, str]]:
    """Yield each pair of tables or services that both got new random values, but have none in common.

    Args:
        run: the values of the run to look at.
        usual: those of the runs without a fault. A word that one of them has too isn't random.
        ids: the run's new row ids.
    """
    codes: dict[str, set[str]] = defaultdict(set)
    for field, values in run.items():
        words = _words(values, _CODE).difference(*(_words(one.get(field, set()), _CODE) for one in usual))
        codes[field[0]] |= {word for word in words if re.sub(r"^\D*", "", word) not in map(str, ids)}
    for one, other in combinations(filter(codes.get, codes), 2):
        if not any(_is_in(a, b) or _is_in(b, a) for a in codes[one] for b in codes[other]):
            yield one, other


def _is_in(code: str, word: str) -> bool:
    """Return whether `word` contains `code`, or is its SHA-256 hash."""
    return code in word or hashlib.sha256(code.encode()).hexdigest() == word


def is_shared(value: object, field: Field, run: Values) -> bool:
    """Return whether a value is long enough to be a random token, and also appears in another field."""
    return any(str(value) in _words(values) for other, values in run.items() if other != field)


def _words(values: set[object], pattern: re.Pattern[str] = _WORD) -> set[str]:
    return {word for value in values for word in pattern.findall(str(value)) if not _TIME.fullmatch(word)}
