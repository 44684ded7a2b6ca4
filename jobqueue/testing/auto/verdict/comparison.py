"""The assertion of `crash_test(auto=True)`: a run with faults has the same effects as a run without faults.

judge.py builds a `Reference` from the runs without a fault, and asks for each later run's `differences`:

1. patterns.py makes a pattern of each expected effect, in which ids, times and tokens can vary.
2. matching.py pairs the run's effects with those patterns.
3. This file excuses what no job can avoid: one repeated email for each fault, and a dead worker's leftovers.
4. differences.py describes the remaining differences.

    effect   something that a job leaves behind, such as a row or an email, with its values in `fields`
    subject  an effect's table or service; a *field* is one value of its effects, such as "orders.total"
    site     the source line that created an effect, if that could be temporary; otherwise ""
    outcome  all effects of one run; `outcome.ids` counts, for each new row's id, the tables that have it
    token    a random value, such as a code in an email, that differs from run to run
"""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

from jobqueue.testing.auto.verdict.differences import describe
from jobqueue.testing.auto.verdict.matching import Expected, Unmatched, match
from jobqueue.testing.auto.verdict.patterns import Patterns
from jobqueue.testing.auto.verdict.row_ids import UnusualIds
from jobqueue.testing.auto.verdict.shared_tokens import SharedTokens, unrelated
from jobqueue.testing.outside.effects import MAIL, TIMEOUT, Effect, Outcome, values_by_field
from jobqueue.testing.story import CrashTestError, Difference

_SLACK_BYTES = 8  # compressed data that holds a timestamp varies a little in size


class UnsteadyError(CrashTestError):
    """Raised if the runs without a fault differ in their effects, so there is nothing to compare with."""


class Reference:
    """The expected effects, learned from runs without a fault, against which faulty runs are compared.

    Args:
        runs: those runs. The clock must be set ahead in one of them, but not in the first.

    Attributes:
        partly_compared: the fields that are compared only in part, as "table.column".
        unusual_ids: set by `with_other_ids`.

    Raises:
        CrashTestError: the runs differ in more than ids, times and tokens.
    """

    def __init__(self, runs: list[Outcome]) -> None:
        self.unusual_ids: UnusualIds | None = None
        self._runs = runs
        self._first_run = runs[0]
        self._patterns = Patterns(runs)
        self._expected = _learn_expected_effects(runs, self._patterns)
        # After `_learn_expected_effects`, since the patterns know only the fields of the effects that they have
        # seen.
        self._shared_tokens = SharedTokens(runs, varying=set(self._patterns.varying_fields))
        self.partly_compared = self._patterns.partly_compared

        # The lines that only make things which are gone when the job ends.
        lasting_sites = {effect.site for effect in self._first_run.effects}
        self._scratch_sites = self._first_run.scratch_sites - lasting_sites - {""}

    def with_other_ids(self, run: Outcome) -> "Reference":
        """Return a new reference that accepts any id for a newly inserted row.

        `run` is a fault-free run in which new rows got unusual ids. It shows which values contain those ids.
        """
        runs = [run, *self._runs]
        reference = Reference(runs)
        varying_anyway = set(self._patterns.varying_fields)
        reference.unusual_ids = UnusualIds(runs, reference._expected, reference._patterns, varying_anyway)
        return reference

    def notes_on_limits(self) -> Iterator[str]:
        """Yield notes for the report about values that the test can't compare.

        These are the length of a timeout, a random code in an email, and values that are computed from an id.
        """
        if any(TIMEOUT in effect.fields for effect in self._first_run.effects):
            yield "The test compared whether each key has a timeout, but not how long the timeout is."
        if MAIL in self._shared_tokens.subjects:
            yield (
                "At least one email must contain the stored random code. A duplicate email may contain a "
                "different code."
            )
        if self.unusual_ids and self.unusual_ids.computed:
            fields = ", ".join(sorted(map(str, self.unusual_ids.computed)))
            yield (
                "When a fault changed a row's id, the test couldn't check these values, which are computed "
                f"from the id: {fields}."
            )

    def differences(self, outcome: Outcome, fault_count: int) -> list[Difference]:
        """Return how a run's effects differ from the expected ones.

        One duplicate email is allowed for each fault.
        """
        variants = self._list_fewer_email_variants(outcome, fault_count)
        # The variant that fits best counts.
        extra, missing = min(map(self._find_unmatched_effects, variants), key=Unmatched.size)

        # A dead worker leaves its lock and its temporary file behind. They do no harm if nothing is missing.
        lacking = {effect.subject for effect in missing}
        extra = [
            effect for effect in extra if effect.subject in lacking or effect.site not in self._scratch_sites
        ]
        return (
            list(describe(Unmatched(extra, missing), outcome, self._patterns))
            or list(self._compare_distinct_counts(outcome))
            or list(self._shared_tokens.differences(values_by_field(outcome.effects)))
        )

    def repeats_mail(self, outcome: Outcome) -> bool:
        """Return whether a run has sent more emails than a run without faults."""
        return len(_list_emails(outcome)) > len(_list_emails(self._first_run))

    def unrelated_tokens(self, outcome: Outcome) -> Iterator[tuple[str, str]]:
        """Yield each pair of tables or services that got random values with no visible connection.

        Such values can still belong together, as a password and its hash do.
        """
        return unrelated(outcome, self._patterns.values_by_run)

    def subjects_with_more_bytes(self, outcome: Outcome) -> list[str]:
        """Return the tables or services that got clearly more binary data than in any run without a fault."""
        largest: Counter[str] = Counter()
        for run in self._runs:
            largest |= _count_binary_bytes(run.effects)
        sizes = _count_binary_bytes(
            [effect for effect in outcome.effects if effect.site not in self._scratch_sites]
        )
        return [subject for subject, size in sizes.items() if size > largest[subject] + _SLACK_BYTES]

    def _list_fewer_email_variants(self, outcome: Outcome, fault_count: int) -> Iterator[Outcome]:
        """Yield the outcome, and then each variant of it with up to `fault_count` duplicate emails removed.

        No order of steps sends an email exactly once, so a job can't avoid such a duplicate.
        """
        yield outcome
        if not fault_count or not self.repeats_mail(outcome):
            return
        times_sent = Counter(map(_get_recipient_and_subject, _list_emails(outcome)))
        for index, effect in enumerate(outcome.effects):
            if effect.subject == MAIL and times_sent[_get_recipient_and_subject(effect)] > 1:
                others = outcome.effects[:index] + outcome.effects[index + 1 :]
                yield from self._list_fewer_email_variants(replace(outcome, effects=others), fault_count - 1)

    def _find_unmatched_effects(self, outcome: Outcome) -> Unmatched:
        if self.unusual_ids is None:
            return match(self._expected, outcome, self._patterns)
        has_matching_ids = self.unusual_ids.test_for(outcome)
        return match(self._expected, outcome, self._patterns, has_matching_ids)

    def _compare_distinct_counts(self, outcome: Outcome) -> Iterator[Difference]:
        """Yield a difference for each field that has fewer distinct values than in any run without a fault.

        Ids and tokens change from run to run, so they can't be compared directly. Counting them still finds two
        rows that should have different ids but have the same one. Fields that hold times are skipped.
        """
        found = values_by_field(outcome.effects)
        for field in self._patterns.varying_fields:
            values = found[field]
            # A timestamp, or a time of day such as 9:30.
            if any(self._patterns.instant(value) or re.search(r"\d:\d\d", str(value)) for value in values):
                continue
            usual = min(len(run[field]) for run in self._patterns.values_by_run)
            # Two tables can assign the same id, and then one value stands for two rows.
            distinct = sum(max(1, outcome.ids[value]) for value in values)
            if distinct < usual:
                message = (
                    f"different: {field} has {usual} distinct values without a fault, but {len(values)} in "
                    "this run"
                )
                yield Difference("different", field.subject, message)


def _learn_expected_effects(runs: list[Outcome], patterns: Patterns) -> list[Expected]:
    """Return the first run's effects, each with a pattern that all runs fit.

    Raise `UnsteadyError` if the runs differ too much for that.
    """
    expected = [Expected(effect, patterns.pattern_for(effect)) for effect in runs[0].effects]
    leftovers = [match(expected, run, patterns) for run in runs[1:]]
    if not any(unmatched.size() for unmatched in leftovers):
        return expected

    # Some words don't line up between the runs, as with a random name. Try again with looser patterns.
    for unmatched in leftovers:
        patterns.loosen({effect.subject for effect in unmatched.missing})
    expected = [Expected(effect, patterns.pattern_for(effect)) for effect in runs[0].effects]
    for run in runs[1:]:
        unmatched = match(expected, run, patterns)
        if unmatched.size():
            patterns.loosen({effect.subject for effect in unmatched.missing})
            difference = next(describe(unmatched, run, patterns))
            raise UnsteadyError(f"two runs without a fault have different effects ({difference.words}).")
    return expected


def _count_binary_bytes(effects: list[Effect]) -> Counter[str]:
    """Return how many bytes of binary data the effects hold, for each table or service.

    `text_of` in auto/flattening.py has turned such data into "binary-<hash>-<size>".
    """
    sizes = Counter[str]()
    for effect in effects:
        for value in effect.fields.values():
            if isinstance(value, str) and (binary := re.fullmatch(r"binary-\w{16}-(?P<size>\d+)", value)):
                sizes[effect.subject] += int(binary["size"])
    return sizes


def _list_emails(outcome: Outcome) -> list[Effect]:
    return [effect for effect in outcome.effects if effect.subject == MAIL]


def _get_recipient_and_subject(email: Effect) -> tuple[object, object]:
    """Return the recipient and the subject, which an email shares with its duplicates.

    The bodies aren't compared, because they can hold different random tokens.
    """
    return email.fields.get("to"), email.fields.get("subject")
