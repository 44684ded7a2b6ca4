"""The overview's bar chart of scheduled jobs: how many become ready in each 5 s of the next minute."""

from collections.abc import Sequence
from dataclasses import dataclass

from webui.live.instants import format_duration

MAX_SCHEDULED_JOBS = 1000
"""A snapshot fetches the due times of at most this many jobs."""

# The chart in `templates/live/overview.html` is sized and labeled for these two.
CHART_MILLIS = 60_000
BARS = 12


@dataclass(frozen=True, slots=True)
class ScheduledChart:
    """The number of jobs in each bar, the soonest first, and a summary in words."""

    bars: list[int]
    summary: str


def build_scheduled_jobs_chart(due_times: Sequence[int], now: int) -> ScheduledChart | None:
    """Build the chart of scheduled jobs from their ascending due times, or None if there are none.

    >>> build_scheduled_jobs_chart([5_000, 61_000, 99_000], 1_000).summary
    'The next job is due in 4.0 s. 2 jobs are due in more than a minute.'
    >>> build_scheduled_jobs_chart([5_000] * MAX_SCHEDULED_JOBS, 1_000).summary
    'The next job is due in 4.0 s. Only the next 1000 jobs are counted.'
    """
    if not due_times:
        return None
    bars = [0] * BARS
    for due in due_times:
        wait = max(0, due - now)
        if wait < CHART_MILLIS:
            bars[wait * BARS // CHART_MILLIS] += 1
    later = len(due_times) - sum(bars)

    summary = f"The next job is due in {format_duration(due_times[0] - now)}."
    if len(due_times) >= MAX_SCHEDULED_JOBS:
        summary += f" Only the next {MAX_SCHEDULED_JOBS} jobs are counted."
    elif later:
        jobs_are = "job is" if later == 1 else "jobs are"
        summary += f" {later} {jobs_are} due in more than a minute."
    return ScheduledChart(bars, summary)
