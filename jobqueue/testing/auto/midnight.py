"""Tries a retry on the next day, to find an idempotency key or a marker that a job makes from the date.

A key such as f"report-{date.today()}" passes every other run, but changes if midnight falls between two
attempts. So each crash is played twice, with midnight before the retry and without, and the two are compared.

exploration.py calls `check` if the job reads the clock and no run failed. `plain` is the run without faults.
"""

import datetime
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

from jobqueue.testing.auto.runner import AutoRunner
from jobqueue.testing.outside.testbed import RunOptions
from jobqueue.testing.story import CRASH, CrashTestError, Plan, Story

_JUST_BEFORE_SECONDS = 60
"""A run starts this many seconds before midnight. Its lease and its backoff take 90, so the retry is after."""

_WELL_BEFORE_SECONDS = 1500
"""For comparison, a run starts this many seconds before midnight, and retries within the same hour."""


class _Midnight(NamedTuple):
    """A midnight in seconds since 1970, and the effects of a run without faults just before it."""

    seconds: float
    usual_effects: Counter[str]


class _DatedRun(NamedTuple):
    """A run with its clock set to another date, and its number of effects on each table or service."""

    story: Story
    effects: Counter[str]


def check(runner: AutoRunner, plain: Story) -> None:
    """Warn if a crashed job has extra effects when midnight passes before its retry.

    It's only a warning, because the job may be meant to act once a day.
    """
    findings = runner.findings
    where = ", ".join(findings.reads_clock_at)
    zones: list[datetime.tzinfo | None] = [datetime.UTC]
    if time.timezone or time.daylight:
        zones.append(None)  # local time

    for zone in zones:
        midnight = _find_midnight_with_same_steps(runner, plain, zone)
        if midnight is None:
            findings.note(
                f"The job reads the clock ({where}), but the test couldn't try a retry after midnight."
            )
            continue
        for plan in _iter_crash_plans(plain):
            if extra := _list_services_with_extra_effects(runner, midnight, plan):
                findings.warnings["midnight"] = (
                    f"If midnight passes before a retry, the job has an extra effect: {', '.join(extra)}. The "
                    f"job reads the clock at {where}. Derive keys and names from the job's arguments, and "
                    "pass the date as an argument. If the extra effect does no harm, name it in ignore=[...]."
                )
                return


def _find_midnight_with_same_steps(
    runner: AutoRunner, plain: Story, zone: datetime.tzinfo | None
) -> _Midnight | None:
    """Find a past midnight at which the job makes the same steps as in the run without faults.

    The job is tried just before each midnight. Return None if no midnight fits.
    """
    for midnight in _iter_past_midnights(zone):
        run = _run_test_with_clock_at(runner, midnight - _JUST_BEFORE_SECONDS, ())
        if run is not None and run.story.points == plain.points:
            return _Midnight(midnight, usual_effects=run.effects)
    return None


def _iter_past_midnights(zone: datetime.tzinfo | None) -> Iterator[float]:
    """Yield past midnights to set the clock to, in seconds since 1970.

    The more recent midnights are for a test whose data has fixed dates. None is in the future, where the
    fixtures' tokens and keys would have expired.
    """
    now = datetime.datetime.fromtimestamp(time.time(), zone)
    today = now.replace(hour=0, minute=0, second=0, microsecond=0)
    yield today.replace(year=2024, month=1, day=1).timestamp()  # a Monday: week, month and year all change
    yield today.replace(day=1).timestamp()
    yield today.timestamp()


def _iter_crash_plans(plain: Story) -> Iterator[Plan]:
    """Yield one plan for each step that changes something, with a crash right after that step."""
    changing = {"COMMIT"} | {line.name for line in plain.steps if line.changed or line.key}
    for index, (previous, point) in enumerate(pairwise(plain.points), 1):
        if previous.name in changing and CRASH in point.moves:
            yield ((index, CRASH),)


def _list_services_with_extra_effects(runner: AutoRunner, midnight: _Midnight, plan: Plan) -> list[str]:
    """Return the tables or services that get extra effects only if midnight passes before the retry."""
    across = _run_test_with_clock_at(runner, midnight.seconds - _JUST_BEFORE_SECONDS, plan)
    if across is None or across.effects <= midnight.usual_effects:
        return []

    # A repeated email or a dead worker's lock is extra on the same day too, so midnight isn't its cause.
    same_day = _run_test_with_clock_at(runner, midnight.seconds - _WELL_BEFORE_SECONDS, plan)
    if same_day is None:
        return []
    return list(across.effects - (same_day.effects | midnight.usual_effects))


def _run_test_with_clock_at(runner: AutoRunner, start_seconds: float, plan: Plan) -> _DatedRun | None:
    """Run the test with its clock starting at `start_seconds`. Return None if the jobs didn't finish."""
    runner.clocks.patch_calendar()
    # This run isn't judged, so its notes and warnings must stay out of the report.
    testbed = runner.new_testbed(plan, RunOptions(), findings=replace(runner.findings, notes={}, warnings={}))
    try:
        outcome = runner.run(testbed, shift_seconds=round(start_seconds - time.time()))
    except CrashTestError:
        if not testbed.is_restored:  # then no later run could be trusted
            raise
        return None
    if not testbed.has_outcome:
        return None
    return _DatedRun(testbed.story, Counter(effect.subject for effect in outcome.effects))
