"""The default assertion of `auto`: a run with faults has the same effects as a run without faults.

judge.py builds a `Reference` from the runs without a fault. Each effect of the first one becomes a pattern, in
which ids, times and tokens can vary (patterns.py). A run passes if its effects pair up with those patterns.
An effect's subject is its table or service, and its site is the line that created it (outside/effects.py).
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import NamedTuple

from jobqueue.testing.outside.effects import (
    LABEL,
    MAIL,
    TIMEOUT,
    Effect,
    Fields,
    Outcome,
    ignore_patterns,
    values_by_field,
)
from jobqueue.testing.story import CrashTestError, Difference
from jobqueue.testing.verdict.patterns import Patterns
from jobqueue.testing.verdict.shared_tokens import SharedTokens, unrelated

_LONGEST_VALUE = 60
_MOST_CANDIDATES = 50  # among this many extra effects, a report looks for the one that a missing effect became
_SLACK_BYTES = 8  # another time compresses to another length


class UnsteadyError(CrashTestError):
    """Raised if the runs without a fault differ in their effects, so there is nothing to compare with."""


class _Unmatched(NamedTuple):
    """The effects of a run that fit no pattern, and the expected effects that it lacks."""

    extra: list[Effect]
    missing: list[Effect]

    def size(self) -> int:
        return len(self.extra) + len(self.missing)


class Reference:
    """The expected effects, learned from runs without a fault, against which faulty runs are compared.

    Args:
        runs: those runs. The clock must be set ahead in one of them, but not in the first.

    Attributes:
        noise: the fields that are compared only in part, as "table.column".

    Raises:
        CrashTestError: the runs differ in more than ids, times and tokens.
    """

    def __init__(self, runs: list[Outcome]) -> None:
        self._runs = runs
        self._first = runs[0]
        self._patterns = Patterns(runs)
        self._expected: list[tuple[Effect, Fields]] = []  # the first run's effects, each with its pattern
        self.noise = self._patterns.noise

        # The lines that only make things which are gone when the job ends.
        lasting_sites = {effect.site for effect in self._first.effects}
        self._scratch_sites = self._first.scratch_sites - lasting_sites - {""}

        # If some run doesn't fit, `_learn` has loosened the patterns. A run that still doesn't is an error.
        if self._learn():
            for run, unmatched in self._learn():
                difference = next(self._described(unmatched, run))
                raise UnsteadyError(f"two runs without a fault have different effects ({difference.words}).")
        self._shared = SharedTokens(runs, set(self._patterns.steady_words))

    def _learn(self) -> list[tuple[Outcome, _Unmatched]]:
        """Make the patterns, and return the other runs without a fault that don't match them.

        If a run lacks an effect, the varying fields of that table or service are loose from now on.
        """
        patterns = self._patterns
        self._expected = [(effect, patterns.of(effect)) for effect in self._first.effects]
        misfits = []
        for run in self._runs[1:]:
            unmatched = self._unmatched(run)
            if unmatched.size():
                misfits.append((run, unmatched))
            subjects = {effect.subject for effect in unmatched.missing}
            patterns.loose.update(field for field in patterns.steady_words if field.subject in subjects)
        return misfits

    def limits(self) -> Iterator[str]:
        """Yield notes for the report on what isn't compared: a key's timeout, or a repeated mail's token."""
        if any(TIMEOUT in effect.fields for effect in self._first.effects):
            yield "It compared whether a key has a timeout, but not how long that is."
        if MAIL in self._shared.subjects:
            yield "One mail must hold the token that is stored. A repeated mail can hold one that isn't."

    def differences(self, outcome: Outcome, faults: int) -> list[Difference]:
        """Return how a run's effects differ from the expected ones.

        `faults` is the number of faults in the run. One duplicate mail is allowed for each.
        """
        variants = self._without_repeats(outcome, faults)
        # The variant that fits best counts.
        extra, missing = min(map(self._unmatched, variants), key=_Unmatched.size)

        # A dead worker leaves its lock and its temporary file behind. They do no harm if nothing is missing.
        lacking = {effect.subject for effect in missing}
        extra = [
            effect for effect in extra if effect.subject in lacking or effect.site not in self._scratch_sites
        ]
        return (
            list(self._described(_Unmatched(extra, missing), outcome))
            or list(self._too_few_distinct_values(outcome))
            or list(self._shared.differences(values_by_field(outcome.effects)))
        )

    def repeats_mail(self, outcome: Outcome) -> bool:
        """Return whether a run has sent more mails than a run without faults."""
        return len(_mails(outcome)) > len(_mails(self._first))

    def unrelated_tokens(self, outcome: Outcome) -> Iterator[tuple[str, str]]:
        """Yield each pair of tables or services that got random values with no visible connection.

        Such values can still belong together, as a password and its hash do.
        """
        return unrelated(outcome, self._patterns.values)

    def grown(self, outcome: Outcome) -> list[str]:
        """Return the tables or services that got clearly more binary data than in any run without a fault."""
        largest: Counter[str] = Counter()
        for run in self._runs:
            largest |= _binary_sizes(run.effects)
        sizes = _binary_sizes([effect for effect in outcome.effects if effect.site not in self._scratch_sites])
        return [subject for subject, size in sizes.items() if size > largest[subject] + _SLACK_BYTES]

    def _without_repeats(self, outcome: Outcome, faults: int) -> Iterator[Outcome]:
        """Yield the outcome, then each variant of it with up to `faults` duplicate mails removed.

        No order of steps sends a mail exactly once, so that repeat can't be avoided.
        """
        yield outcome
        if not faults or not self.repeats_mail(outcome):
            return
        times_sent = Counter(map(_mail_key, _mails(outcome)))
        for index, effect in enumerate(outcome.effects):
            if effect.subject == MAIL and times_sent[_mail_key(effect)] > 1:
                others = outcome.effects[:index] + outcome.effects[index + 1 :]
                yield from self._without_repeats(replace(outcome, effects=others), faults - 1)

    def _unmatched(self, outcome: Outcome) -> _Unmatched:
        """Pair as many of a run's effects as possible with the expected ones, and return the rest."""
        # Most effects have nothing that varies, and a look-up pairs those quickly.
        equal_effects: dict[object, list[Effect]] = defaultdict(list)
        for effect in outcome.effects:
            equal_effects[effect.subject, frozenset(effect.labelled().items())].append(effect)
        expected = []
        for effect, pattern in self._expected:
            if equal := equal_effects.get((effect.subject, frozenset(pattern.items()))):
                equal.pop()
            else:
                expected.append((effect, pattern))

        # The rest need their patterns matched.
        found: list[Effect] = []
        for effects in equal_effects.values():
            found += effects
        found_fields = [effect.labelled() for effect in found]

        def fits(expected_index: int, found_index: int) -> bool:
            effect, pattern = expected[expected_index]
            fields = found_fields[found_index]
            if found[found_index].subject != effect.subject or fields.keys() != pattern.keys():
                return False
            return all(self._patterns.fits(pattern[name], value, outcome) for name, value in fields.items())

        pairs = _maximum_matching(len(expected), len(found), fits)
        paired = set(pairs.values())
        return _Unmatched(
            extra=[effect for index, effect in enumerate(found) if index not in pairs],
            missing=[effect for index, (effect, _) in enumerate(expected) if index not in paired],
        )

    def _too_few_distinct_values(self, outcome: Outcome) -> Iterator[Difference]:
        """Yield a difference for each field that has fewer distinct values than in any run without a fault.

        Ids and tokens change from run to run, so they can't be compared directly. Counting them still finds two
        rows that should have different ids but have the same one. Fields that hold times are skipped.
        """
        found = values_by_field(outcome.effects)
        for field in self._patterns.steady_words:
            values = found[field]
            # A timestamp, or a time of day such as 9:30.
            if any(self._patterns.instant(value) or re.search(r"\d:\d\d", str(value)) for value in values):
                continue
            usual = min(len(run[field]) for run in self._patterns.values)
            # Two tables can hand out the same id, and then one value stands for two rows.
            distinct = sum(max(1, outcome.ids[value]) for value in values)
            if distinct < usual:
                words = f"different: {field} has {usual} distinct values without a fault, here {len(values)}"
                yield Difference("different", field.subject, words)

    def _described(self, unmatched: _Unmatched, outcome: Outcome) -> Iterator[Difference]:
        """Yield a `Difference` for each extra or missing effect.

        An extra and a missing effect on the same row, key or path are reported together, as "different".
        """
        extra = list(unmatched.extra)
        for expected in unmatched.missing:
            closest = self._closest(expected, extra[:_MOST_CANDIDATES], outcome)
            if closest is None:
                yield _extra_or_missing("missing", expected)
            else:
                extra.remove(closest)
                yield _different(closest, expected, self._mismatched_fields(expected, closest, outcome))
        for effect in extra:
            yield _extra_or_missing("extra", effect)

    def _closest(self, expected: Effect, candidates: list[Effect], outcome: Outcome) -> Effect | None:
        """Return the candidate on the same row, key or path that differs least from `expected`."""
        near = [
            effect
            for effect in candidates
            if effect.subject == expected.subject
            and LABEL not in self._mismatched_fields(expected, effect, outcome)
        ]
        return min(
            near, key=lambda effect: len(self._mismatched_fields(expected, effect, outcome)), default=None
        )

    def _mismatched_fields(self, expected: Effect, found: Effect, outcome: Outcome) -> list[str]:
        """Return the names of the fields in which `found` doesn't match `expected`, a fault-free effect."""
        pattern = self._patterns.of(expected)
        fields = found.labelled()
        names = []
        for name in {**pattern, **fields}:
            is_in_both = name in pattern and name in fields
            if not is_in_both or not self._patterns.fits(pattern[name], fields[name], outcome):
                names.append(name)
        return names


def _maximum_matching(patterns: int, effects: int, fits: Callable[[int, int], bool]) -> dict[int, int]:
    """Pair as many patterns as possible with an effect each, by their indexes. Return each effect's pattern.

    An effect can fit several patterns, so the first fit isn't always right. This is bipartite matching: a
    pattern takes an effect from an earlier pattern if that one can find another.
    """
    pattern_of: dict[int, int] = {}

    def find_effect(pattern: int, tried: set[int]) -> bool:
        free_first = sorted(range(effects), key=lambda effect: effect in pattern_of)
        for effect in free_first:
            if effect in tried or not fits(pattern, effect):
                continue
            tried.add(effect)
            if effect not in pattern_of or find_effect(pattern_of[effect], tried):
                pattern_of[effect] = pattern
                return True
        return False

    for pattern in range(patterns):
        find_effect(pattern, set())
    return pattern_of


def _binary_sizes(effects: list[Effect]) -> Counter[str]:
    """Return how many bytes of binary data the effects hold, for each table or service.

    `text_of` in outside/effects.py has turned such data into "binary-<hash>-<size>".
    """
    sizes = Counter[str]()
    for effect in effects:
        for value in effect.fields.values():
            if isinstance(value, str) and (binary := re.fullmatch(r"binary-\w{16}-(?P<size>\d+)", value)):
                sizes[effect.subject] += int(binary["size"])
    return sizes


def _mails(outcome: Outcome) -> list[Effect]:
    return [effect for effect in outcome.effects if effect.subject == MAIL]


def _mail_key(mail: Effect) -> tuple[object, object]:
    """Return what a mail and its duplicate have in common. Their bodies can hold different tokens."""
    return mail.fields.get("to"), mail.fields.get("subject")


def _extra_or_missing(how: str, effect: Effect) -> Difference:
    words = f"{how}: {_name(effect)}"
    if effect.fields:
        values = ", ".join(f"{name}={_value(effect, name)}" for name in effect.fields)
        words += f" ({values})"
    return Difference(how, effect.subject, words, patterns=ignore_patterns(effect))


def _different(found: Effect, expected: Effect, names: list[str]) -> Difference:
    changes = "; ".join(f"{name} is {_value(found, name)}, not {_value(expected, name)}" for name in names)
    values = tuple((found.fields.get(name), expected.fields.get(name)) for name in names)
    words = f"different: {_name(found)}: {changes}"
    return Difference("different", found.subject, words, values, ignore_patterns(found, names))


def _name(effect: Effect) -> str:
    label = effect.label
    if len(label) > _LONGEST_VALUE:
        label = f"...{label[-_LONGEST_VALUE // 2 :]}"
    return f"{effect.subject} {label}".strip()


def _value(effect: Effect, name: str) -> str:
    if name not in effect.fields:
        return "untouched"
    text = repr(effect.fields[name])
    return text if len(text) <= _LONGEST_VALUE else f"{text[: _LONGEST_VALUE - 3]}..."
