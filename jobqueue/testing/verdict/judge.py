"""With `auto`: decides whether a run's effects are right.

player.py creates the `Judge` once it has three runs without a fault, and then calls `judge` after each run.
comparison.py's `Reference` does the comparing. The judge plays further runs when it needs another reference.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from itertools import combinations
from typing import Protocol

from jobqueue.testing.outside.effects import MAIL, Outcome
from jobqueue.testing.outside.world import Findings
from jobqueue.testing.story import CRASH, ERROR, LOST_REPLY, CrashTestError, Story, faults_of
from jobqueue.testing.verdict import mails
from jobqueue.testing.verdict.comparison import Reference

SHIFT_SECONDS = 61
"""How far one fault-free run's clock is set ahead: enough to change both seconds and minutes in a text."""

_MOST_DIFFERENCES = 8


class Play(Protocol):
    """Runs the test without a fault."""

    def __call__(self, left_out: frozenset[int], shift_seconds: int, *, skips_ids: bool = False) -> Outcome:
        """Return the run's effects. The clock is `shift_seconds` ahead; `World` explains the rest."""


class Judge:
    """Compares the effects of each run with faults to those of the runs without a fault.

    A producer is a job that is never retried, so a fault can make it fail. The run is then also correct if it
    matches a fault-free run without that producer: all or nothing.

    Attributes:
        subjects: the tables and services that a run without faults changes.
    """

    def __init__(self, runs: list[Outcome], play: Play, findings: Findings) -> None:
        self._runs = runs
        self._play = play
        self._findings = findings
        self._usual = Reference(runs)
        self._by_left_out: dict[frozenset[int], Reference | None] = {}
        self.subjects = list(dict.fromkeys(effect.subject for effect in runs[0].effects))
        findings.notes = dict.fromkeys(self._notes()) | findings.notes  # ours come first

    def _notes(self) -> Iterator[str]:
        """Yield the report's sentences on what is compared."""
        if self.subjects:
            yield f"Compared with a run without faults: {', '.join(self.subjects)}."
        if self._findings.ignore:
            yield f"Ignored: {', '.join(self._findings.ignore)}."
        if self._usual.noise:
            fields = ", ".join(sorted(self._usual.noise))
            yield f"Ids, times and tokens vary, so it compared only part of: {fields}."
        if MAIL in self.subjects:
            yield "It allows each fault to repeat one mail."
        yield from self._usual.limits()

    def judge(self, story: Story, outcome: Outcome, producers: list[int]) -> None:
        """Compare a run's effects with the reference; if they differ, set its `differences` and `failure`.

        Args:
            story: a run with faults.
            outcome: its effects.
            producers: the numbers of its jobs that run only once.
        """
        faults = len(faults_of(story.plan))
        differences = self._usual.differences(outcome, faults)
        if not differences or (self._with_other_ids and not self._with_other_ids.differences(outcome, faults)):
            self._warn_of_doubts(story, outcome)
            return
        for reference in self._without_failed_producers(story, producers):
            if not reference.differences(outcome, faults):
                return

        story.differences = differences
        if story.failure is None:
            lines = ["Compared with a run without faults:"]
            lines += [difference.words for difference in differences[:_MOST_DIFFERENCES]]
            if len(differences) > _MOST_DIFFERENCES:
                lines.append(f"and {len(differences) - _MOST_DIFFERENCES} more")
            story.failure = AssertionError("\n  ".join(lines))

    @cached_property
    def _with_other_ids(self) -> Reference | None:
        """A reference in which the new rows' ids vary, if they are the same in all the usual runs.

        SQLite can hand out the same ids in each run without a fault, and others when a fault reorders the jobs.
        One run with other ids shows which values are ids.
        """
        ids_in_all_runs = set.intersection(*(set(run.ids) for run in self._runs))
        if not any(isinstance(row_id, int) for row_id in ids_in_all_runs):
            return None
        with suppress(CrashTestError):  # more than the ids has changed
            return Reference([self._play(left_out=frozenset(), shift_seconds=0, skips_ids=True), *self._runs])
        return None

    def _warn_of_doubts(self, story: Story, outcome: Outcome) -> None:
        """Warn if a run that passed repeats a mail, or if the values that aren't compared may hide harm."""
        if self._usual.repeats_mail(outcome):
            mails.warn_if_avoidable(story, self._findings)

        warnings = self._findings.warnings
        last_writes = {step.subject or step.name: step for step in story.steps if step.changed}
        for subject in self._usual.grown(outcome):
            if subject != MAIL and subject in last_writes:
                warnings.setdefault(
                    f"grown {subject}",
                    f"After a fault, the binary data that the job writes at {last_writes[subject].where} is "
                    "larger. It varies from run to run, so it isn't compared. Open it, and assert its content.",
                )

        drawn_at = self._findings.draws_token_at
        if not drawn_at:
            return
        for subjects in self._usual.unrelated_tokens(outcome):
            first, second = (last_writes.get(subject) for subject in subjects)
            if first and second and first.job == second.job and first.attempt != second.attempt:
                warnings.setdefault(
                    drawn_at,
                    f"After a fault, {' and '.join(subjects)} get their random values ({drawn_at}) from "
                    "different attempts. If those belong together, like a password and its hash, they may not "
                    "match. Store the value first, and let a retry read it back.",
                )

    def _without_failed_producers(self, story: Story, producers: list[int]) -> Iterator[Reference]:
        """Yield the other acceptable results: those of runs without some of the producers that failed."""
        struck_jobs = {line.job for line in story.lines if line.fault in {CRASH, ERROR, LOST_REPLY}}
        failed = [index for index, job in enumerate(producers) if job in struck_jobs]
        for size in range(1, len(failed) + 1):
            for left_out in combinations(failed, size):
                if reference := self._reference_without(frozenset(left_out)):
                    yield reference

    def _reference_without(self, left_out: frozenset[int]) -> Reference | None:
        """Return the reference for runs in which these producers do nothing; None if the others need them."""
        if left_out not in self._by_left_out:
            try:
                # As for the usual reference: three runs, with the clock set ahead in one.
                runs = [self._play(left_out, shift) for shift in (0, SHIFT_SECONDS, 0)]
                self._by_left_out[left_out] = Reference(runs)
            except CrashTestError:
                self._by_left_out[left_out] = None
        return self._by_left_out[left_out]
