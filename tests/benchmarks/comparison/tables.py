"""Turns the benchmarks' results into figures for the JSON report, and into Markdown tables for the terminal.

cli/bench.py calls these. In a benchmark of several queues, each is compared with the first, jobkit.
"""

from collections.abc import Mapping, Sequence
from statistics import median
from typing import NotRequired, TypedDict

from tests.benchmarks.comparison.latency import Latency
from tests.benchmarks.comparison.race import QueueTimings
from tests.benchmarks.comparison.simulation import JOBS_PER_MILLI


class ReportRow(TypedDict):
    """One queue's row in the JSON report. It has either a fault or the four numbers.

    A ratio of 2 means that the first queue was twice as fast as this one.
    """

    name: str
    version: str | None
    fault: NotRequired[str]
    submit_per_second: NotRequired[int]
    submit_ratio: NotRequired[float]
    work_per_second: NotRequired[int]
    work_ratio: NotRequired[float]


def build_report_row(result: QueueTimings, first: QueueTimings, jobs: int) -> ReportRow:
    """Return a queue's jobs per second and its ratios to the first queue, or its fault if it has one."""
    if result.fault or first.fault:
        fault = result.fault or f"{first.name}: {first.fault}"
        return ReportRow(name=result.name, version=result.version, fault=fault)
    return ReportRow(
        name=result.name,
        version=result.version,
        submit_per_second=round(jobs / median(result.submit)),
        submit_ratio=_compute_median_ratio(result.submit, first.submit),
        work_per_second=round(jobs / median(result.work)),
        work_ratio=_compute_median_ratio(result.work, first.work),
    )


def _compute_median_ratio(seconds: list[float], first_seconds: list[float]) -> float:
    """Return the median ratio of one queue's time to the first queue's time in the same round.

    A machine's load varies, so only times from the same round are comparable.
    """
    return round(median(own / first for own, first in zip(seconds, first_seconds, strict=True)), 2)


def format_results_table(title: str, rows: Sequence[ReportRow]) -> str:
    """Return the results of one benchmark as a Markdown table."""
    speed = f"{rows[0]['name']}'s speed"
    heads = [title, "submits/s", speed, "claims + completions/s", speed]
    return _format_markdown_table(heads, [_format_row_cells(row) for row in rows])


def _format_row_cells(row: ReportRow) -> list[str]:
    name = f"{row['name']} {row['version'] or ''}".strip()
    if "fault" in row:
        return [name, row["fault"], "", "", ""]
    return [
        name,
        f"{row['submit_per_second']:,}",
        f"{row['submit_ratio']:.2f} x",
        f"{row['work_per_second']:,}",
        f"{row['work_ratio']:.2f} x",
    ]


def format_latency_table(latencies: Mapping[str, Latency]) -> str:
    """Return the latencies as a table in Markdown."""
    rows = [[name, f"{latency.median:.1f} ms", f"{latency.p95:.1f} ms"] for name, latency in latencies.items()]
    return _format_markdown_table(["An idle worker starts a new job after", "median", "p95"], rows)


def format_speed_table(speeds: Mapping[str, float | str]) -> str:
    """Return the simulators' speeds as a Markdown table."""
    events = 3 * 1000 * JOBS_PER_MILLI  # in a simulated second: each job arrives, starts and ends
    rows = []
    for name, speed in speeds.items():
        if isinstance(speed, str):  # why it couldn't be measured
            rows.append([name, speed, ""])
        else:
            rows.append([name, f"{speed:.1f} x", f"{speed * events:,.0f}"])
    heads = ["10,000 jobs/s for 2,000 slots, simulated", "real time", "events/s"]
    return _format_markdown_table(heads, rows)


def _format_markdown_table(heads: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Format a Markdown table, with its first column aligned to the left and the others to the right.

    >>> print(_format_markdown_table(["a", "b"], [["long", "1"]]))
    | a    |   b |
    | ---- | --: |
    | long |   1 |
    """
    widths = [max(len("---"), *map(len, column)) for column in zip(heads, *rows, strict=True)]
    name_width, *figure_widths = widths
    rule = ["-" * name_width, *(":".rjust(width, "-") for width in figure_widths)]

    lines = []
    for name, *cells in (heads, rule, *rows):
        aligned = [cell.rjust(width) for cell, width in zip(cells, figure_widths, strict=True)]
        lines.append(f"| {' | '.join([name.ljust(name_width), *aligned])} |")
    return "\n".join(lines)
