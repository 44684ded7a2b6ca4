"""Tries a retry on the next day, which finds a key or a marker that a job makes from the date or the hour.

search.py calls `check` after a search without a failure, if the job reads the clock. `plain` is the run without
faults. A crash is played twice: with midnight between the attempts, and without. Only the difference counts.
"""

import datetime
import time
from collections import Counter
from collections.abc import Iterator
from itertools import pairwise

from jobqueue.testing.player import Player
from jobqueue.testing.story import CRASH, Plan, Story

_JUST_BEFORE_SECONDS = 60
"""A run starts this many seconds before midnight. Its lease and its backoff take 90, so the retry is after."""

_WELL_BEFORE_SECONDS = 1500
"""For comparison, a run starts this many seconds before midnight, and retries within the same hour."""


def check(player: Player, plain: Story) -> None:
    """Warn if a crash causes more effects when midnight passes before the retry.

    It's only a warning, because the job may be meant to act once a day.
    """
    findings = player.findings
    where = ", ".join(findings.reads_clock_at)
    zones: list[datetime.tzinfo | None] = [datetime.UTC]
    if time.timezone or time.daylight:
        zones.append(None)  # local time

    for zone in zones:
        found = _usable_midnight(player, plain, zone)
        if found is None:
            findings.notes[f"The job reads the clock ({where}), but no retry after midnight was tried."] = None
            continue
        midnight, usual = found
        for plan in _crash_plans(plain):
            if extra := _extra_subjects(player, midnight, plan, usual):
                findings.warnings["midnight"] = (
                    f"If midnight passes before a retry, the job has an extra effect: {', '.join(extra)}. It "
                    f"reads the clock at {where}. Derive keys and names from the job's arguments, and pass the "
                    "date as an argument. If that effect does no harm, name it in ignore=[...]."
                )
                return


def _usable_midnight(
    player: Player, plain: Story, zone: datetime.tzinfo | None
) -> tuple[float, Counter[str]] | None:
    """Return a midnight just before which the job makes its usual steps, and how many effects it has then."""
    for midnight in _midnights(zone):
        story, effects = player.play_at(midnight - _JUST_BEFORE_SECONDS, ())
        if effects is not None and story.points == plain.points:
            return midnight, effects
    return None


def _midnights(zone: datetime.tzinfo | None) -> Iterator[float]:
    """Yield midnights to try, in seconds since 1970. The later ones are for a test whose data has fixed dates.

    All are past: in the future, the fixtures' tokens and keys would have expired.
    """
    now = datetime.datetime.fromtimestamp(time.time(), zone)
    today = now.replace(hour=0, minute=0, second=0, microsecond=0)
    yield today.replace(year=2024, month=1, day=1).timestamp()  # a Monday: week, month and year all change
    yield today.replace(day=1).timestamp()
    yield today.timestamp()


def _crash_plans(plain: Story) -> Iterator[Plan]:
    """Yield a plan for the crash after each step that changes something."""
    changing = {"COMMIT"} | {line.name for line in plain.steps if line.changed or line.key}
    for index, (previous, point) in enumerate(pairwise(plain.points), 1):
        if previous.name in changing and CRASH in point.moves:
            yield ((index, CRASH),)


def _extra_subjects(player: Player, midnight: float, plan: Plan, usual: Counter[str]) -> list[str]:
    """Return the tables or services that get extra effects only if midnight passes before the retry."""
    _, late = player.play_at(midnight - _JUST_BEFORE_SECONDS, plan)
    if late is None or not late - usual:
        return []
    _, early = player.play_at(
        midnight - _WELL_BEFORE_SECONDS, plan
    )  # a repeated mail or a lock is extra here too
    return [] if early is None else list(late - (early | usual))
