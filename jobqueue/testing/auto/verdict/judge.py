"""Decides whether a run's effects are right, for `crash_test(auto=True)`, which needs no assertions.

An effect is what a job leaves behind, such as a row or an email. Say a run without faults sends one request to
a bank, and a run with a crash sends two. That is a difference, and the judge writes it into the run's `Story`.

calibration.py creates the `Judge` from three runs without a fault, and player.py calls `judge` after each run.
comparison.py's `Reference` does the comparing. The judge plays further runs when it needs another reference.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from itertools import combinations
from typing import Protocol

from jobqueue.testing.auto.verdict import mails
from jobqueue.testing.auto.verdict.comparison import Reference
from jobqueue.testing.auto.verdict.difference_cures import cures_for_differences
from jobqueue.testing.outside.effects import MAIL, Outcome
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.testbed import RunOptions
from jobqueue.testing.story import CRASH, ERROR, LOST_REPLY, CrashTestError, Difference, Line, Story, faults_of

SHIFT_SECONDS = 61
"""How far one fault-free run's clock is set ahead: enough to change both seconds and minutes in a text."""

_MAX_LISTED_DIFFERENCES = 8
_FAULTS_THAT_END_A_JOB = {CRASH, ERROR, LOST_REPLY}  # a frozen worker still finishes


class Play(Protocol):
    """A callback with which the judge runs the test once more without faults."""

    def __call__(self, options: RunOptions, shift_seconds: int) -> Outcome:
        """Run the test without a fault, with the clock set ahead, and return its effects."""


class Judge:
    """Compares the effects of each run with faults to those of the runs without a fault.

    A producer is a job that is never retried, so a fault can make it fail. The run is then also correct if it
    matches a fault-free run without that producer: all or nothing.

    Attributes:
        subjects: the tables and services that a run without faults changes.
    """

    def __init__(self, runs: list[Outcome], plain: Story, play: Play, findings: Findings) -> None:
        self._runs = runs
        self._plain = plain  # the steps of a run without faults
        self._play_without_fault = play
        self._findings = findings
        self._reference = Reference(runs)
        self._references_without: dict[frozenset[int], Reference | None] = {}
        self.subjects = list(dict.fromkeys(effect.subject for effect in runs[0].effects))
        findings.notes = (
            dict.fromkeys(self._list_report_notes()) | findings.notes
        )  # an ordered set, with ours first

    def _list_report_notes(self) -> Iterator[str]:
        """Yield the sentences that tell the report's reader which effects were compared."""
        if self.subjects:
            yield f"These effects were compared with a run without faults: {', '.join(self.subjects)}."
        if self._findings.ignore:
            yield f"Ignored: {', '.join(self._findings.ignore)}."
        if self._reference.partly_compared:
            fields = ", ".join(sorted(self._reference.partly_compared))
            yield f"In these fields, ids, times and random codes may differ between runs: {fields}."
        if MAIL in self.subjects:
            yield "The test allows one duplicate email for each fault."
        yield from self._reference.notes_on_limits()

    def judge(self, story: Story, outcome: Outcome, producers: list[int]) -> None:
        """Compare a run's effects with the expected ones, and record any mismatch in `story`.

        A mismatch sets `story.differences` and `story.fixes`, and `story.failure` unless that is already set.

        Args:
            story: a run with faults.
            outcome: its effects.
            producers: the numbers of its jobs that run only once.
        """
        fault_count = len(faults_of(story.plan))
        differences = self._list_differences(outcome, fault_count)
        if not differences:
            self._warn_about_passing_run(story, outcome)
            return
        for reference in self._iter_other_acceptable_effects(story, producers):
            if not reference.differences(outcome, fault_count):
                return

        story.differences = differences
        story.fixes = cures_for_differences(story, self._plain)
        if story.failure is None:
            story.failure = AssertionError(_build_failure_message(differences))

    def _list_differences(self, outcome: Outcome, fault_count: int) -> list[Difference]:
        """Return how a run's effects differ from the expected ones.

        A new row may have a different id than usual, if the values that refer to the row have that id too.
        """
        differences = self._reference.differences(outcome, fault_count)
        usual, *others = map(_list_numeric_row_ids, self._runs)
        # Then even a value that is as usual can be wrong: it can point to a row that a retry has replaced.
        has_other_ids = all(rows == usual for rows in others) and _list_numeric_row_ids(outcome) != usual
        if not (differences or has_other_ids) or self._expected_effects_with_any_ids is None:
            return differences

        beyond_ids = self._expected_effects_with_any_ids.differences(outcome, fault_count)
        if not beyond_ids:
            self._findings.notes |= dict.fromkeys(self._expected_effects_with_any_ids.notes_on_limits())
            return []
        # The messages in `beyond_ids` would quote the unusual ids, which the user has never seen.
        subjects = dict.fromkeys(difference.subject for difference in beyond_ids)
        return differences or [
            Difference(
                "different", subject, f"different: {subject} contains an id that points to the wrong row"
            )
            for subject in subjects
        ]

    @cached_property
    def _expected_effects_with_any_ids(self) -> Reference | None:
        """The expected effects with new rows' ids allowed to vary, or None if that isn't needed or possible.

        SQLite can assign the same ids in each run without a fault, and other ids when a fault reorders the
        jobs. One extra run with other ids shows which values are ids.
        """
        ids_in_all_runs = set.intersection(*(set(run.ids) for run in self._runs))
        if not any(isinstance(row_id, int) for row_id in ids_in_all_runs):
            return None
        with suppress(CrashTestError):  # more than the ids has changed
            run = self._play_without_fault(RunOptions(uses_unusual_ids=True), shift_seconds=0)
            return self._reference.with_other_ids(run)
        return None

    def _warn_about_passing_run(self, story: Story, outcome: Outcome) -> None:
        """Warn if a passing run repeats an email, or if values that aren't compared may hide a bug."""
        if self._reference.repeats_mail(outcome):
            mails.warn_if_avoidable(story, self._findings)

        last_writes = {step.subject or step.name: step for step in story.steps if step.changed}
        self._warn_if_binary_data_grew(outcome, last_writes)
        self._warn_of_mixed_random_values(outcome, last_writes)

    def _warn_if_binary_data_grew(self, outcome: Outcome, last_writes: dict[str, Line]) -> None:
        """Warn if binary data has grown, as an archive does when a retry appends to it again."""
        for subject in self._reference.subjects_with_more_bytes(outcome):
            if subject != MAIL and subject in last_writes:
                self._findings.warn(
                    f"After a fault, the binary data that the job writes at {last_writes[subject].where} is "
                    "larger. The test can't compare this data, because it varies from run to run. Open the "
                    "data in your test, and assert that its content is right.",
                    about=f"grown {subject}",
                )

    def _warn_of_mixed_random_values(self, outcome: Outcome, last_writes: dict[str, Line]) -> None:
        """Warn if two tables or services got their random values from different attempts at one job."""
        drawn_at = self._findings.draws_token_at
        if not drawn_at:
            return
        for subjects in self._reference.unrelated_tokens(outcome):
            first, second = (last_writes.get(subject) for subject in subjects)
            if first and second and first.job == second.job and first.attempt != second.attempt:
                self._findings.warn(
                    f"After a fault, {' and '.join(subjects)} get their random values ({drawn_at}) from "
                    "different attempts. If those values belong together, like a password and its hash, they "
                    "may not match. Store the value first, and make a retry read it back.",
                    about=drawn_at,
                )

    def _iter_other_acceptable_effects(self, story: Story, producers: list[int]) -> Iterator[Reference]:
        """Yield the expected effects of fault-free runs that leave out some of the failed producers.

        A producer is a job that is never retried. A run that matches any of these references is also correct.
        """
        failed_jobs = {line.job for line in story.lines if line.fault in _FAULTS_THAT_END_A_JOB}
        failed_indexes = [index for index, job in enumerate(producers) if job in failed_jobs]
        for size in range(1, len(failed_indexes) + 1):
            for left_out in combinations(failed_indexes, size):
                if reference := self._get_expected_effects_without_jobs(frozenset(left_out)):
                    yield reference

    def _get_expected_effects_without_jobs(self, left_out: frozenset[int]) -> Reference | None:
        """Return the expected effects of fault-free runs that skip the producer jobs in `left_out`.

        Return None if the other jobs can't run without them. The result is cached.
        """
        if left_out not in self._references_without:
            options = RunOptions(left_out_producers=left_out)
            try:
                # As for the usual reference: three runs, with the clock set ahead in one.
                runs = [self._play_without_fault(options, shift) for shift in (0, SHIFT_SECONDS, 0)]
                self._references_without[left_out] = Reference(runs)
            except CrashTestError:
                self._references_without[left_out] = None
        return self._references_without[left_out]


def _list_numeric_row_ids(outcome: Outcome) -> set[tuple[str, str]]:
    """Return the table and the id of each new row whose id is a number."""
    return {(effect.subject, effect.row_id) for effect in outcome.effects if effect.row_id.isdigit()}


def _build_failure_message(differences: list[Difference]) -> str:
    lines = ["Compared with a run without faults:"]
    lines += [difference.words for difference in differences[:_MAX_LISTED_DIFFERENCES]]
    if len(differences) > _MAX_LISTED_DIFFERENCES:
        lines.append(f"and {len(differences) - _MAX_LISTED_DIFFERENCES} more")
    return "\n  ".join(lines)
