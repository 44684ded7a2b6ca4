"""Learns from the runs without a fault which values of an effect can vary, and how.

Ids, times and random tokens differ from run to run anyway. So each effect becomes a pattern: its fields, with a
`Varying` in place of each such value.

    the same in all runs         must be equal
    a timestamp (an "instant")   must fit the run's clock
    an id or a numeric token     can be any value
    any other number             is an error, because it could hide a double effect
    a text                       must keep its steady words (text_patterns.py)

comparison.py creates the `Patterns`, and calls `loosen` if they turn out too strict.
"""

import re

from jobqueue.testing import guesses
from jobqueue.testing.auto.verdict.shared_tokens import is_shared
from jobqueue.testing.auto.verdict.text_patterns import INSTANT, Varying, Words, seconds_of, with_gaps, words_of
from jobqueue.testing.outside.effects import LABEL, Effect, Field, Fields, Outcome, values_by_field
from jobqueue.testing.story import CrashTestError

_FRACTION_OF_A_SECOND = re.compile(r":\d\d\.\d*[1-9]")  # as in 09:30:00.25
_UNSET = (None, "")
_YEAR_SECONDS = 366 * 86_400
_MAX_CLOCK_DISTANCE_SECONDS = 60  # a timestamp this close to a run was read from the clock
_SLACK_SECONDS = 2  # a timestamp can be rounded to seconds


class Patterns:
    """Builds and matches patterns that allow an effect's ids, times and random tokens to vary between runs.

    The patterns are made from the effects of the first run without a fault.

    Args:
        runs: the runs without a fault. The clock must be set ahead in one of them, but not in the first.

    Attributes:
        values_by_run: each run's values, by field.
        partly_compared: the fields that are compared only in part, as "table.column".
    """

    def __init__(self, runs: list[Outcome]) -> None:
        self._runs = runs
        self._first_run = runs[0]
        self.values_by_run = [values_by_field(run.effects) for run in runs]
        self._steady_words: dict[Field, Words] = {}  # for each field that varies, the words in all runs
        self.partly_compared: set[str] = set()
        self._loose_fields: set[Field] = set()

    @property
    def varying_fields(self) -> list[Field]:
        """The fields that differ between the runs, among those that `pattern_for` has seen so far."""
        return list(self._steady_words)

    def pattern_for(self, effect: Effect) -> Fields:
        """Return an effect's fields and its label, with a pattern in place of each value that varies.

        This also adds to `varying_fields` and `partly_compared`.

        Raises:
            CrashTestError: a number varies that isn't an id, a time or a token.
        """
        return {
            name: self._build_value_pattern(Field(effect.subject, name), value)
            for name, value in effect.labelled().items()
        }

    def loosen(self, subjects: set[str]) -> None:
        """From now on, let the varying fields of these tables or services have any value that isn't empty."""
        self._loose_fields.update(field for field in self.varying_fields if field.subject in subjects)

    def fits(self, expected: object, value: object, outcome: Outcome) -> bool:
        """Return whether a value from the run `outcome` matches a field of a pattern."""
        if not isinstance(expected, Varying):
            return expected == value
        if value in _UNSET:
            return False

        if expected.text is None:
            instants = [self.instant(value)] if expected.instants else []  # the whole value can be one
        elif match := expected.text.fullmatch(str(value)):
            instants = [seconds_of(text) for text in match.groups()]
        else:
            return False
        pairs = zip(instants, expected.instants, strict=True)
        return all(self._is_timestamp_as_expected(instant, usual, outcome) for instant, usual in pairs)

    def instant(self, value: object) -> float | None:
        """Convert a textual or numeric timestamp to seconds since 1970, or return None for any other value."""
        if isinstance(value, str):
            return seconds_of(value) if re.fullmatch(INSTANT, value) else None
        if isinstance(value, int | float):
            # It's a timestamp if, as seconds, milli-, micro- or nanoseconds, it's within a year of the run.
            for seconds in (value, value / 1e3, value / 1e6, value / 1e9):
                if abs(seconds - self._first_run.started) < _YEAR_SECONDS:
                    return seconds
        return None

    def _is_timestamp_as_expected(self, instant: float | None, usual: float, outcome: Outcome) -> bool:
        """Return whether a timestamp equals `usual`, or differs only by the time between the two runs.

        `usual` is the timestamp from the first run without a fault.
        """
        if instant is None:
            return False
        # Each instant was read some time during its run, which bounds how far apart the two can be.
        min_offset = outcome.started - self._first_run.ended - _SLACK_SECONDS
        max_offset = outcome.ended - self._first_run.started + _SLACK_SECONDS
        return instant == usual or min_offset <= instant - usual <= max_offset

    def _build_value_pattern(self, field: Field, value: object) -> object:
        """Return the value if it's the same in every fault-free run, or else a `Varying` pattern for it."""
        is_in_all_runs = all(value in values[field] for values in self.values_by_run)
        if is_in_all_runs and _FRACTION_OF_A_SECOND.search(str(value)):
            return value  # no clock gives the same fraction of a second in every run: it's the test's data

        instant = self.instant(value)
        run_seconds = self._first_run.ended - self._first_run.started
        if (
            instant is not None
            and abs(instant - self._first_run.started) < run_seconds + _MAX_CLOCK_DISTANCE_SECONDS
        ):
            # Even if it's the same in all runs: a database's clock isn't set ahead, and may count in seconds.
            self.partly_compared.add(f"{field.subject}.{field.name}")
            return Varying(instants=(instant,))

        if value in _UNSET or is_in_all_runs:
            return value
        return self._build_varying_pattern(field, value, instant)

    def _build_varying_pattern(self, field: Field, value: object, instant: float | None) -> Varying:
        """Return the pattern for a value that isn't the same in all fault-free runs."""
        if field not in self._steady_words:
            self._steady_words[field] = set.intersection(
                *(words_of(values[field]) for values in self.values_by_run)
            )

        is_number = isinstance(value, int | float)
        if (
            is_number
            and instant is None
            and not self._is_id_field(field)
            and not self._is_random_token_field(field)
        ):
            raise self._build_varying_number_error(field, value)

        # A row's label is its primary key, as in "id=17".
        key_column = re.match(r"(\w+)=", str(value)) if field.name == LABEL else None
        self.partly_compared.add(f"{field.subject}.{key_column[1]}" if key_column else str(field))

        if field in self._loose_fields:
            return Varying()
        if instant is not None:
            return Varying(instants=(instant,))
        if is_number:
            return Varying()
        return with_gaps(str(value), self._steady_words[field])

    def _build_varying_number_error(self, field: Field, value: object) -> CrashTestError:
        name = f"{field.subject}.{field.name}"
        ignored = name
        if field.subject in {"redis", "cache"}:  # a store's values share one name, which would ignore all keys
            effects = [effect for effect in self._first_run.effects if effect.subject == field.subject]
            key = next(effect.label for effect in effects if value in effect.labelled().values())
            ignored = f"{field.subject} {key}"
        return CrashTestError(
            f"{name} differs between two runs without a fault. If a number varies anyway, the test can't tell "
            f'whether an effect happened twice. Use fixed test data, or pass ignore=["{ignored}"].'
        )

    def _is_id_field(self, field: Field) -> bool:
        """Return whether a field holds ids.

        It does if its name says so, or if its varying numbers are all ids of new rows.
        """
        if guesses.ID_FIELD.search(field.name):
            return True
        steady = self._find_values_in_all_runs(field)
        for run, values in zip(self._runs, self.values_by_run, strict=True):
            # All keys of a store share one field, so it can hold tokens and times too.
            numbers = [value for value in values[field] - steady if isinstance(value, int | float)]
            if any(number not in run.ids and self.instant(number) is None for number in numbers):
                return False
        return True

    def _is_random_token_field(self, field: Field) -> bool:
        """Return whether a field's varying numbers also appear in another field, like an emailed code."""
        steady = self._find_values_in_all_runs(field)
        for values in self.values_by_run:
            if not all(is_shared(value, field, values) for value in values[field] - steady):
                return False
        return True

    def _find_values_in_all_runs(self, field: Field) -> set[object]:
        return set.intersection(*(values[field] for values in self.values_by_run))
