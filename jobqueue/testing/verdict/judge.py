"""With `auto`: decides whether a run's effects are right."""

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
    """

    def __init__(self, runs: list[Outcome], play: Play, findings: Findings) -> None:
        self._play, self._findings = play, findings
        self._runs = runs
        self._usual = Reference(runs)
        self._without: dict[frozenset[int], Reference | None] = {}
        self.subjects = list(dict.fromkeys(effect.subject for effect in runs[0].effects))
        notes = [
            f"Compared with a run without faults: {', '.join(self.subjects)}." * bool(self.subjects),
            f"Ignored: {', '.join(findings.ignore)}." * bool(findings.ignore),
            f"Ids, times and tokens vary, so it compared only part of: {', '.join(sorted(self._usual.noise))}."
            * bool(self._usual.noise),
            "It allows each fault to repeat one mail." * (MAIL in self.subjects),
            *self._usual.limits(),
        ]
        findings.notes = dict.fromkeys(filter(None, notes)) | findings.notes

    def judge(self, story: Story, outcome: Outcome, producers: list[int]) -> None:
        """Compare a run's effects with the reference; if they differ, set its `differences` and `failure`.

        Args:
            story: a run with faults.
            outcome: its effects.
            producers: the numbers of its jobs that run only once.
        """
        faults = len(faults_of(story.plan))
        differences = self._usual.differences(outcome, faults)
        if not differences:
            self._doubt(story, outcome)
            return
        if self._with_other_ids and not self._with_other_ids.differences(outcome, faults):
            self._doubt(story, outcome)
            return
        if any(not one.differences(outcome, faults) for one in self._others(story, producers)):
            return
        story.differences = differences
        if story.failure is None:
            words = [difference.words for difference in differences[:_MOST_DIFFERENCES]]
            words += [f"and {len(differences) - len(words)} more"] * (len(differences) > len(words))
            story.failure = AssertionError("\n  ".join(["Compared with a run without faults:", *words]))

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
            return Reference([self._play(frozenset(), 0, skips_ids=True), *self._runs])
        return None

    def _doubt(self, story: Story, outcome: Outcome) -> None:
        """Warn if a run that passed repeats a mail, or if the values that aren't compared may hide harm."""
        if _count_mails(outcome) > _count_mails(self._runs[0]):
            mails.warn_if_avoidable(story, self._findings)
        warnings, drawn_at = self._findings.warnings, self._findings.draws_token_at
        last = {line.subject or line.name: line for line in story.steps if line.changed}
        for subject in self._usual.grown(outcome):
            if subject != MAIL and subject in last:
                warnings.setdefault(
                    f"grown {subject}",
                    f"After a fault, the binary data that the job writes at {last[subject].where} is larger. "
                    "It varies from run to run, so it isn't compared. Open it, and assert its content.",
                )
        for pair in self._usual.unrelated_tokens(outcome) if drawn_at else ():
            one, other = map(last.get, pair)
            if one and other and one.job == other.job and one.attempt != other.attempt:
                warnings.setdefault(
                    drawn_at,
                    f"After a fault, {' and '.join(pair)} get their random values ({drawn_at}) from different "
                    "attempts. If those belong together, like a password and its hash, they may not match. "
                    "Store the value first, and let a retry read it back.",
                )

    def _others(self, story: Story, producers: list[int]) -> Iterator[Reference]:
        """Yield the other acceptable results: those of runs without one or more of the producers that failed.

        A producer is a job that is never retried. After a fault it's allowed to have had no effect.
        """
        struck = {line.job for line in story.lines if line.fault in {CRASH, ERROR, LOST_REPLY}}
        failed = [at for at, number in enumerate(producers) if number in struck]
        for left_out in (
            frozenset(some) for size in range(len(failed)) for some in combinations(failed, size + 1)
        ):
            if left_out not in self._without:
                self._without[left_out] = None
                with suppress(CrashTestError):  # the test's other jobs can't do without it
                    self._without[left_out] = Reference(
                        [self._play(left_out, shift) for shift in (0, SHIFT_SECONDS, 0)]
                    )
            if reference := self._without[left_out]:
                yield reference


def _count_mails(outcome: Outcome) -> int:
    return sum(effect.subject == MAIL for effect in outcome.effects)
