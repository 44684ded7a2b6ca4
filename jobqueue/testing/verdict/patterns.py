"""Learns from the runs without a fault which parts of an effect can vary.

Ids, times and random tokens differ from run to run anyway. So those runs are compared with each other, word by
word, and each effect becomes a pattern in which only the words that differ can vary.

If two runs store "receipt 17 for Ann" and "receipt 18 for Ann", the pattern accepts any word in place of the
number: that's a gap. The other words are steady. An instant is a timestamp, which must fit the run's clock.
comparison.py creates the `Patterns`, and calls `loosen` if they turn out too strict.
"""

import datetime
import re
from dataclasses import dataclass

from jobqueue.testing import guesses
from jobqueue.testing.outside.effects import LABEL, Effect, Field, Fields, Outcome, values_by_field
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.verdict.shared_tokens import is_shared

# As in 2024-01-01T09:30:00.5+01:00. The fraction and the zone are optional.
_INSTANT = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?"
_WORD = re.compile(
    "|".join(
        [
            _INSTANT,
            r"\d\d?:\d\d(?::\d\d)?",  # a time of day
            r"\d+\.\d+",
            r"[\w-]+",
            ".",  # any other character is a word by itself
        ]
    ),
    re.DOTALL,
)
_FRACTION_OF_A_SECOND = re.compile(r":\d\d\.\d*[1-9]")
_UNSET = (None, "")
_YEAR_SECONDS = 366 * 86_400
_NOW_SECONDS = 60  # an instant this close to a run is a reading of the clock
_SLACK_SECONDS = 2  # a timestamp can be rounded to seconds
_MOST_GAPS = 10  # with more, a text's pattern accepts any text

Words = set[tuple[int, str]]
"""Words of a text, each with its index."""


@dataclass(frozen=True, slots=True)
class _Varying:
    """A value that differs between runs without a fault.

    Attributes:
        text: a pattern for the whole value, with a group for each instant; None accepts any non-empty value.
        instants: the instants in the first run, in seconds.
    """

    text: re.Pattern[str] | None = None
    instants: tuple[float, ...] = ()


class Patterns:
    """Makes a pattern of each effect of the first run without a fault, and matches other effects against it.

    Args:
        runs: the runs without a fault. The clock must be set ahead in one of them, but not in the first.

    Attributes:
        values: each run's values.
        steady_words: for each field that varies, the words that it has in all runs.
        noise: the fields that are compared only in part, as "table.column".
    """

    def __init__(self, runs: list[Outcome]) -> None:
        self._runs = runs
        self._first = runs[0]
        self.values = [values_by_field(run.effects) for run in runs]
        self.steady_words: dict[Field, Words] = {}
        self.noise: set[str] = set()
        self._loose: set[Field] = set()

    def of(self, effect: Effect) -> Fields:
        """Return an effect's fields and its label, with a pattern in place of each value that varies.

        Raises:
            CrashTestError: a number varies that is no id, time or token.
        """
        return {
            name: self._expected(Field(effect.subject, name), value)
            for name, value in effect.labelled().items()
        }

    def loosen(self, subjects: set[str]) -> None:
        """From now on, let the varying fields of these tables or services have any value that isn't empty."""
        self._loose.update(field for field in self.steady_words if field.subject in subjects)

    def fits(self, expected: object, value: object, outcome: Outcome) -> bool:
        """Return whether a value from the run `outcome` matches a field of a pattern."""
        if not isinstance(expected, _Varying):
            return expected == value
        if value in _UNSET:
            return False

        if expected.text is None:
            instants = [self.instant(value) for _ in expected.instants]
        elif match := expected.text.fullmatch(str(value)):
            instants = [_seconds(text) for text in match.groups()]
        else:
            return False
        pairs = zip(instants, expected.instants, strict=True)
        return all(self._is_same_moment(instant, usual, outcome) for instant, usual in pairs)

    def instant(self, value: object) -> float | None:
        """Return a timestamp, given as text or a number, in seconds since 1970; None for any other value."""
        if isinstance(value, str):
            return _seconds(value) if re.fullmatch(_INSTANT, value) else None
        if isinstance(value, int | float):
            # It's a timestamp if, as seconds, milli-, micro- or nanoseconds, it's within a year of the run.
            for seconds in (value, value / 1e3, value / 1e6, value / 1e9):
                if abs(seconds - self._first.started) < _YEAR_SECONDS:
                    return seconds
        return None

    def _is_same_moment(self, instant: float | None, usual: float, outcome: Outcome) -> bool:
        """Return whether an instant is the first run's, or is later by as much as `outcome`'s clock can be."""
        if instant is None:
            return False
        # Each instant was read some time during its run, which bounds how far apart the two can be.
        least = outcome.started - self._first.ended - _SLACK_SECONDS
        most = outcome.ended - self._first.started + _SLACK_SECONDS
        return instant == usual or least <= instant - usual <= most

    def _expected(self, field: Field, value: object) -> object:
        """Return the value if it's the same in every fault-free run, or else a `_Varying` pattern for it."""
        is_in_all_runs = all(value in values[field] for values in self.values)
        if is_in_all_runs and _FRACTION_OF_A_SECOND.search(str(value)):
            return value  # no clock gives the same fraction of a second in every run: it's the test's data

        instant = self.instant(value)
        run_seconds = self._first.ended - self._first.started
        if instant is not None and abs(instant - self._first.started) < run_seconds + _NOW_SECONDS:
            # Even if it's the same in all runs: a database's clock isn't set ahead, and may count in seconds.
            self.noise.add(f"{field.subject}.{field.name}")
            return _Varying(instants=(instant,))

        if value in _UNSET or is_in_all_runs:
            return value
        return self._varying(field, value, instant)

    def _varying(self, field: Field, value: object, instant: float | None) -> _Varying:
        """Return the pattern for a value that some run without a fault lacks."""
        if field not in self.steady_words:
            self.steady_words[field] = set.intersection(*(_words(values[field]) for values in self.values))

        is_number = isinstance(value, int | float)
        if is_number and instant is None and not self._is_id(field) and not self._is_token(field):
            raise self._varying_number_error(field, value)

        # A row's label is its primary key, as in "id=17".
        key_column = re.match(r"(\w+)=", str(value)) if field.name == LABEL else None
        self.noise.add(f"{field.subject}.{key_column[1]}" if key_column else str(field))

        if field in self._loose:
            return _Varying()
        if instant is not None:
            return _Varying(instants=(instant,))
        if is_number:
            return _Varying()
        return _with_gaps(str(value), self.steady_words[field])

    def _varying_number_error(self, field: Field, value: object) -> CrashTestError:
        name = f"{field.subject}.{field.name}"
        ignored = name
        if field.subject in {"redis", "cache"}:  # a store's values share one name, which would ignore all keys
            effects = [effect for effect in self._first.effects if effect.subject == field.subject]
            key = next(effect.label for effect in effects if value in effect.labelled().values())
            ignored = f"{field.subject} {key}"
        return CrashTestError(
            f"{name} differs between two runs without a fault. A number that varies could hide a "
            f'double effect. Use fixed test data, or pass ignore=["{ignored}"].'
        )

    def _is_id(self, field: Field) -> bool:
        """Return whether a field's name says that it's an id, or its varying numbers are all new rows' ids."""
        if guesses.ID_FIELD.search(field.name):
            return True
        steady = self._steady_values(field)
        for run, values in zip(self._runs, self.values, strict=True):
            # All keys of a store share one field, so it can hold tokens and times too.
            numbers = [value for value in values[field] - steady if isinstance(value, int | float)]
            if any(number not in run.ids and self.instant(number) is None for number in numbers):
                return False
        return True

    def _is_token(self, field: Field) -> bool:
        """Return whether a field's varying numbers also appear in another field, like a code sent by mail."""
        steady = self._steady_values(field)
        for values in self.values:
            if not all(is_shared(value, field, values) for value in values[field] - steady):
                return False
        return True

    def _steady_values(self, field: Field) -> set[object]:
        return set.intersection(*(values[field] for values in self.values))


def _words(values: set[object]) -> Words:
    words: Words = set()
    for value in values:
        words.update(enumerate(_WORD.findall(str(value))))
    return words


def _with_gaps(text: str, steady: Words) -> _Varying:
    """Return a pattern for a text, with a wildcard for each word that isn't in `steady`.

    A text with too many wildcards has no structure worth checking, so its pattern accepts any text.
    """
    parts = []
    instants = []
    gaps = 0
    for index, word in enumerate(_WORD.findall(text)):
        if re.fullmatch(_INSTANT, word) and (seconds := _seconds(word)) is not None:
            parts.append(f"({_INSTANT})")
            instants.append(seconds)
        elif (index, word) in steady:
            parts.append(re.escape(word))
        elif word.isalpha():  # a random name can have more words next time
            parts.append(".+?")
            gaps += 2  # it counts double, because this wildcard accepts the most
        else:
            parts.append(r"[\w:.+/=-]+?")
            if not word.isdigit():  # a number doesn't count
                gaps += 1

    if gaps > _MOST_GAPS:
        return _Varying()
    return _Varying(re.compile("".join(parts)), tuple(instants))


def _seconds(text: str) -> float | None:
    """Return an ISO timestamp in seconds since 1970, in UTC if it has no zone; None if it's invalid."""
    try:
        instant = datetime.datetime.fromisoformat(text)
    except ValueError:
        return None
    return instant.replace(tzinfo=instant.tzinfo or datetime.UTC).timestamp()
