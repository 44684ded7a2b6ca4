"""The default assertion of `auto`: a run with faults has the same effects as a run without faults.

Ids, times and random tokens differ from run to run anyway. So the runs without a fault are compared with each
other first, word by word, and each effect becomes a pattern in which only those words can vary.
"""

import datetime
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace

from jobqueue.testing import guesses
from jobqueue.testing.outside.effects import MAIL, TIMEOUT, Effect, Fields, Outcome, ignore_patterns
from jobqueue.testing.story import CrashTestError, Difference
from jobqueue.testing.verdict.shared_tokens import SharedTokens, is_shared, unrelated

_INSTANT = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?"
_WORD = re.compile(rf"{_INSTANT}|\d\d?:\d\d(?::\d\d)?|\d+\.\d+|[\w-]+|.", re.DOTALL)
_LABEL = ""  # the label's name among an effect's fields
_YEAR_SECONDS, _SLACK_SECONDS, _MOST_GAPS, _LONGEST_VALUE = 366 * 86_400, 2, 10, 60
_SLACK_BYTES = 8  # another time compresses to another length
_UNSET = (None, "")


class UnsteadyError(CrashTestError):
    """Raised if the runs without a fault differ in their effects, so there is nothing to compare with."""


@dataclass(frozen=True, slots=True)
class _Varying:
    """A value that differs between runs without a fault.

    Attributes:
        text: a pattern for the whole value, with a group for each instant; None accepts any non-empty value.
        instants: the instants in the first run, in seconds.
    """

    text: re.Pattern[str] | None = None
    instants: tuple[float, ...] = ()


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
        self._runs, self._first = runs, runs[0]
        self._values = [_by_field(run.effects) for run in runs]
        self._steady: dict[tuple[str, str], set[tuple[int, str]]] = {}
        self._scratch = self._first.scratch_sites - {effect.site for effect in self._first.effects} - {""}
        self._window = 0.0, 0.0
        self.noise: set[str] = set()
        self._loose: set[tuple[str, str]] = set()
        # Last resort for a field whose words don't line up, such as a random name: set or unset.
        for _ in range(2):
            self._patterns = [(effect, self._pattern(effect)) for effect in self._first.effects]
            found = [self._unmatched(run) for run in runs[1:]]
            self._loose |= {
                key
                for _, missing in found
                for effect in missing
                for key in self._steady
                if key[0] == effect.subject
            }
            if not any(extra or missing for extra, missing in found):
                self._shared = SharedTokens(self._values, set(self._steady), [set(run.ids) for run in runs])
                return
        words = next(one.words for extra, missing in found for one in _described(extra, missing, self))
        raise UnsteadyError(f"two runs without a fault have different effects ({words}).")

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
        tries = (self._unmatched(fewer) for fewer in self._without_repeats(outcome, faults))
        extra, missing = min(tries, key=lambda found: len(found[0]) + len(found[1]))
        lost = {effect.subject for effect in missing}
        # A dead worker leaves its lock and its temporary file behind. They do no harm if nothing is missing.
        extra = [one for one in extra if one.subject in lost or one.site not in self._scratch]
        return (
            list(_described(extra, missing, self))
            or list(self._mixed_up(outcome))
            or list(self._shared.differences(_by_field(outcome.effects)))
        )

    def unrelated_tokens(self, outcome: Outcome) -> Iterator[tuple[str, str]]:
        """Yield each pair of tables or services that got random values with no visible connection.

        Such values can still belong together, as a password and its hash do.
        """
        return unrelated(_by_field(outcome.effects), self._values, set(outcome.ids))

    def grown(self, outcome: Outcome) -> list[str]:
        """Return the tables or services that got clearly more binary data than in any run without a fault."""
        usual = [_binary_sizes(run.effects) for run in self._runs]
        sizes = _binary_sizes([effect for effect in outcome.effects if effect.site not in self._scratch])
        return [name for name, size in sizes.items() if size > max(one[name] for one in usual) + _SLACK_BYTES]

    def _without_repeats(self, outcome: Outcome, faults: int) -> Iterator[Outcome]:
        """Yield the outcome, then each variant of it with up to `faults` duplicate mails removed.

        No order of steps sends a mail exactly once, so that repeat can't be avoided.
        """
        yield outcome
        sent = Counter(_mail_key(effect) for effect in outcome.effects if effect.subject == MAIL)
        if not faults or sent.total() <= sum(effect.subject == MAIL for effect in self._first.effects):
            return
        for at, effect in enumerate(outcome.effects):
            if effect.subject == MAIL and sent[_mail_key(effect)] > 1:
                fewer = replace(outcome, effects=outcome.effects[:at] + outcome.effects[at + 1 :])
                yield from self._without_repeats(fewer, faults - 1)

    # -- patterns ----------------------------------------------------------------------------------------

    def _pattern(self, effect: Effect) -> Fields:
        return {name: self._expected((effect.subject, name), value) for name, value in _fields(effect).items()}

    def _expected(self, key: tuple[str, str], value: object) -> object:
        """Return the value if it's the same in every fault-free run, or else a `_Varying` pattern for it."""
        instant, is_in_all = self._instant(value), all(value in values[key] for values in self._values)
        if is_in_all and re.search(r":\d\d\.\d*[1-9]", str(value)):
            return value  # no clock gives the same fraction of a second in every run: it's the test's data
        if (
            instant is not None
            and abs(instant - self._first.started) < self._first.ended - self._first.started + 60
        ):
            self.noise.add(".".join(key))
            return _Varying(instants=(instant,))  # a database's clock isn't set ahead, and may count in seconds
        if value in _UNSET or is_in_all:
            return value
        if key not in self._steady:
            words = [
                {word for one in values[key] for word in enumerate(_WORD.findall(str(one)))}
                for values in self._values
            ]
            self._steady[key] = set.intersection(*words)
        is_number = isinstance(value, int | float)
        if is_number and instant is None and not self._is_id(key) and not self._is_token(key):
            # A store's values share one name, so that would ignore all of its keys.
            label = next(
                one.label
                for one in self._first.effects
                if one.subject == key[0] and value in _fields(one).values()
            )
            ignored = f"{key[0]} {label}" if key[0] in {"redis", "cache"} else ".".join(key)
            raise CrashTestError(
                f"{'.'.join(key)} differs between two runs without a fault. A number that varies could hide a "
                f'double effect. Use fixed test data, or pass ignore=["{ignored}"].'
            )
        # A row's label is its primary key, as in "id=17".
        self.noise.add(".".join(filter(None, (key[0], key[1] or re.sub(r"^(\w+)=.*|.*", r"\1", str(value))))))
        if instant is not None and key not in self._loose:
            return _Varying(instants=(instant,))
        return _Varying() if is_number or key in self._loose else _with_gaps(str(value), self._steady[key])

    def _is_id(self, key: tuple[str, str]) -> bool:
        """Return whether a field's name says that it's an id, or its varying numbers are all new rows' ids."""
        if guesses.ID_FIELD.search(key[1]):
            return True
        steady = set.intersection(*(values[key] for values in self._values))
        for run, values in zip(self._runs, self._values, strict=True):
            # All keys of a store share one field, so it can hold tokens and times too.
            numbers = [value for value in values[key] - steady if isinstance(value, int | float)]
            if any(number not in run.ids and self._instant(number) is None for number in numbers):
                return False
        return True

    def _is_token(self, key: tuple[str, str]) -> bool:
        """Return whether a field's varying numbers also appear in another field, like a code sent by mail."""
        steady = set.intersection(*(set(values[key]) for values in self._values))
        return all(is_shared(one, key, values) for values in self._values for one in values[key] - steady)

    def _instant(self, value: object) -> float | None:
        """Return a timestamp, given as text or a number, in seconds since 1970; None for any other value."""
        if isinstance(value, str):
            return _seconds(value) if re.fullmatch(_INSTANT, value) else None
        if isinstance(value, int | float):
            for seconds in (value, value / 1e3, value / 1e6, value / 1e9):
                if abs(seconds - self._first.started) < _YEAR_SECONDS:
                    return seconds
        return None

    # -- matching ----------------------------------------------------------------------------------------

    def _window_of(self, outcome: Outcome) -> tuple[float, float]:
        """Return the least and most seconds by which a clock reading can be later than in the first run."""
        first = self._first
        return outcome.started - first.ended - _SLACK_SECONDS, outcome.ended - first.started + _SLACK_SECONDS

    def unfitting(self, expected: Effect, found: Effect) -> list[str]:
        """Return the names of the fields in which `found` doesn't match `expected`, a fault-free effect."""
        pattern, fields = self._pattern(expected), _fields(found)
        return [
            name
            for name in {**pattern, **fields}
            if name not in pattern or name not in fields or not self._fits(pattern[name], fields[name])
        ]

    def _fits(self, expected: object, value: object) -> bool:
        if not isinstance(expected, _Varying):
            return expected == value
        if expected.text is None:
            instants = [self._instant(value)] * len(expected.instants)
        elif match := expected.text.fullmatch(str(value)):
            instants = list(map(_seconds, match.groups()))
        else:
            return False
        low, high = self._window
        pairs = zip(instants, expected.instants, strict=True)
        return value not in _UNSET and all(
            now == old or (now is not None and low <= now - old <= high) for now, old in pairs
        )

    def _unmatched(self, outcome: Outcome) -> tuple[list[Effect], list[Effect]]:
        """Pair as many effects as possible with patterns. Return the extra effects and the missing ones."""
        self._window = self._window_of(outcome)
        alike: dict[object, list[Effect]] = defaultdict(list)
        for effect in outcome.effects:
            alike[effect.subject, frozenset(_fields(effect).items())].append(effect)
        rest = []
        for effect, pattern in self._patterns:
            if same := alike.get((effect.subject, frozenset(pattern.items()))):
                same.pop()
            else:
                rest.append((effect, pattern))
        found = [(effect, _fields(effect)) for effects in alike.values() for effect in effects]
        taken: dict[int, int] = {}

        def place(at: int, tried: set[int]) -> bool:
            """Match pattern `at` to an effect, reassigning others if needed; return whether it worked."""
            effect, pattern = rest[at]
            for other in sorted(range(len(found)), key=taken.__contains__):
                candidate, fields = found[other]
                if other in tried or candidate.subject != effect.subject or fields.keys() != pattern.keys():
                    continue
                if all(self._fits(pattern[name], value) for name, value in fields.items()):
                    tried.add(other)
                    if other not in taken or place(taken[other], tried):
                        taken[other] = at
                        return True
            return False

        missing = [effect for at, (effect, _) in enumerate(rest) if not place(at, set())]
        return [effect for at, (effect, _) in enumerate(found) if at not in taken], missing

    def _mixed_up(self, outcome: Outcome) -> Iterator[Difference]:
        """Yield a difference for each field that has fewer distinct values than in any run without a fault.

        Ids and tokens change from run to run, so they can't be compared directly. Counting them still finds two
        rows that should have different ids but have the same one. Fields that hold times are skipped.
        """
        found = _by_field(outcome.effects)
        for key in self._steady:
            usual = min(len(values[key]) for values in self._values)
            has_clock = any(self._instant(one) or re.search(r"\d:\d\d", str(one)) for one in found[key])
            # Two tables can hand out the same id, and then one value stands for two rows.
            distinct = sum(max(1, outcome.ids[value]) for value in found[key])
            if distinct < usual and not has_clock:
                name = ".".join(filter(None, key))
                yield Difference(
                    "different",
                    key[0],
                    f"different: {name} has {usual} distinct values without a fault, here {len(found[key])}",
                )


def _with_gaps(text: str, steady: set[tuple[int, str]]) -> _Varying:
    """Return a pattern for a text, with wildcards for the words whose (index, word) isn't in `steady`."""
    parts, instants, gaps = [], [], 0
    for at, word in enumerate(_WORD.findall(text)):
        if re.fullmatch(_INSTANT, word) and (seconds := _seconds(word)) is not None:
            parts.append(f"({_INSTANT})")
            instants.append(seconds)
        elif (at, word) in steady:
            parts.append(re.escape(word))
        elif word.isalpha():  # a random name can have more words next time
            parts.append(".+?")
            gaps += 2
        else:
            parts.append(r"[\w:.+/=-]+?")
            gaps += not word.isdigit()
    return _Varying() if gaps > _MOST_GAPS else _Varying(re.compile("".join(parts)), tuple(instants))


def _seconds(text: str) -> float | None:
    try:
        instant = datetime.datetime.fromisoformat(text)
    except ValueError:
        return None
    return instant.replace(tzinfo=instant.tzinfo or datetime.UTC).timestamp()


def _fields(effect: Effect) -> Fields:
    return {_LABEL: effect.label, **effect.fields}


def _by_field(effects: list[Effect]) -> dict[tuple[str, str], set[object]]:
    values: dict[tuple[str, str], set[object]] = defaultdict(set)
    for effect in effects:
        for name, value in _fields(effect).items():
            values[effect.subject, name].add(value)
    return values


def _binary_sizes(effects: list[Effect]) -> Counter[str]:
    """Return how many bytes of binary data the effects hold, for each table or service."""
    sizes = Counter[str]()
    for effect in effects:
        for value in effect.fields.values():
            if isinstance(value, str) and (found := re.fullmatch(r"binary-\w{16}-(\d+)", value)):
                sizes[effect.subject] += int(found[1])
    return sizes


def _mail_key(effect: Effect) -> tuple[object, object]:
    return effect.fields.get("to"), effect.fields.get("subject")


def _described(extra: list[Effect], missing: list[Effect], reference: Reference) -> Iterator[Difference]:
    """Yield a `Difference` for each extra or missing effect.

    An extra and a missing effect on the same row, key or path are reported together, as "different".
    """
    extra = list(extra)
    for expected in missing:
        near = [
            (reference.unfitting(expected, one), one) for one in extra[:50] if one.subject == expected.subject
        ]
        near = [(names, one) for names, one in near if _LABEL not in names]
        if not near:
            yield Difference(
                "missing", expected.subject, f"missing: {_words(expected)}", (), ignore_patterns(expected)
            )
            continue
        names, found = min(near, key=lambda pair: len(pair[0]))
        extra.remove(found)
        changes = [f"{name} is {_value(found, name)}, not {_value(expected, name)}" for name in names]
        values = tuple((found.fields.get(name), expected.fields.get(name)) for name in names)
        yield Difference(
            "different",
            found.subject,
            f"different: {_name(found)}: {'; '.join(changes)}",
            values,
            ignore_patterns(found, names),
        )
    for found in extra:
        yield Difference("extra", found.subject, f"extra: {_words(found)}", (), ignore_patterns(found))


def _name(effect: Effect) -> str:
    label = (
        effect.label if len(effect.label) <= _LONGEST_VALUE else f"...{effect.label[-_LONGEST_VALUE // 2 :]}"
    )
    return f"{effect.subject} {label}".strip()


def _words(effect: Effect) -> str:
    values = [f"{name}={_value(effect, name)}" for name in effect.fields]
    return f"{_name(effect)} ({', '.join(values)})" if values else _name(effect)


def _value(effect: Effect, name: str) -> str:
    if name not in effect.fields:
        return "untouched"
    text = repr(effect.fields[name])
    return text if len(text) <= _LONGEST_VALUE else f"{text[: _LONGEST_VALUE - 3]}..."
