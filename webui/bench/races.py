"""Lists the benchmarks of `jobkit bench`, and formats their results as tables and as JSON values.

`cli/bench.py` calls these. A race is one benchmark (`race.py`), and a place is the URL of a queue to run it on.
A row holds one queue's figures, as they appear in the JSON report.
"""

import os
import platform
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from itertools import count
from pathlib import Path
from statistics import median
from tempfile import mkdtemp
from typing import Any

from exercises import postgres_server
from webui.bench import consumers, memory, sqlite
from webui.bench.race import NewPlace, Race, Result
from webui.bench.simulation import JOBS_A_MILLI

BATCH_ON_SQLITE = 50
BATCH_ON_POSTGRES = 10
WORKERS = 4
_MORE_IN_MEMORY = 10
"""The in-memory benchmark runs this many times as many jobs, because each is so much faster."""


def races(parts: Sequence[str], jobs: int, folder: Path, new_database: NewPlace | None) -> Iterator[Race]:
    """Yield the benchmarks of the chosen parts: "memory", "sqlite", "worker" and "postgres"."""
    if "memory" in parts:
        yield Race("In memory", memory.CONTESTANTS, lambda: "memory:", jobs * _MORE_IN_MEMORY)
    if "sqlite" in parts:
        new_file = new_files(folder)
        for synchronous in ("full", "normal"):
            title = f"SQLite, synchronous = {synchronous.upper()}"
            yield Race(title, sqlite.contestants(synchronous), new_file, jobs)
        in_batches = sqlite.contestants("full", batches=True)
        title = f"SQLite, synchronous = FULL, batches of {BATCH_ON_SQLITE}"
        yield Race(title, in_batches, new_file, jobs, batch=BATCH_ON_SQLITE)
    if "worker" in parts:
        for order, flags in (("fair", ()), ("strict", ("--order", "strict"))):
            yield Race(f"A worker process, {order}", consumers.contestants(*flags), new_files(folder), jobs)
    if "postgres" in parts and new_database is not None:
        from webui.bench import postgres  # noqa: PLC0415 - needs the extra

        yield Race("PostgreSQL", postgres.ALL, new_database, jobs)
        title = f"PostgreSQL, batches of {BATCH_ON_POSTGRES}"
        yield Race(title, postgres.IN_BATCHES, new_database, jobs, batch=BATCH_ON_POSTGRES)
        title = f"PostgreSQL, {WORKERS} worker processes"
        yield Race(title, postgres.BY_SEVERAL, new_database, jobs, workers=WORKERS)


def new_files(folder: Path) -> NewPlace:
    """Return a function that gives the URL of a new SQLite file under `folder` on each call."""
    numbers = count(1)
    subfolder = Path(mkdtemp(dir=folder))
    return lambda: f"sqlite:///{(subfolder / f'{next(numbers)}.db').as_posix()}"


def places(folder: Path, new_database: NewPlace | None) -> dict[str, str]:
    """Return the URLs of the queues on which to measure an idle worker's latency, by name."""
    urls = {"in memory": "memory:", "SQLite": new_files(folder)()}
    if new_database is not None:
        urls["PostgreSQL"] = new_database()
    return urls


@contextmanager
def databases(server: str | None) -> Iterator[NewPlace | None]:
    """Yield a function that creates a temporary database on `server`, or None if there is no server."""
    if server is None:
        yield None
        return
    from webui.bench import postgres  # noqa: PLC0415 - needs the extra

    with postgres.databases(server) as new:
        yield new


def new_server() -> str | None:
    """Start a PostgreSQL server with its default settings, and return its URL; None if none is installed."""
    try:
        return postgres_server.new_server().get_uri()
    except postgres_server.NoServerError:
        return None


def machine() -> dict[str, Any]:
    """Return the date, the machine, its load average and the Python and SQLite versions, for the results."""
    load = os.getloadavg()[0] if hasattr(os, "getloadavg") else None
    return {
        "measured": datetime.now(UTC).isoformat(timespec="seconds"),
        "machine": f"{platform.system()} {platform.machine()}, {os.cpu_count()} cores",
        "load": None if load is None else round(load, 1),
        "python": platform.python_version(),
        "sqlite": sqlite.VERSION,
    }


def figures(result: Result, first: Result, jobs: int) -> dict[str, Any]:
    """Return a queue's jobs per second and its ratios to the first queue, or its fault if it has one."""
    row: dict[str, Any] = {"name": result.name, "version": result.version}
    if result.fault or first.fault:
        return {**row, "fault": result.fault or f"{first.name}: {first.fault}"}
    for part in ("submit", "work"):
        row[f"{part}_per_second"] = round(jobs / median(getattr(result, part)))
        row[f"{part}_ratio"] = round(result.ratio(first, part), 2)
    return row


def table(title: str, rows: Sequence[Mapping[str, Any]]) -> str:
    """Return the results of one benchmark as a Markdown table."""
    speed = f"{rows[0]['name']}'s speed"
    heads = [title, "submits/s", speed, "claims + completions/s", speed]
    body = []
    for row in rows:
        name = f"{row['name']} {row['version'] or ''}".strip()
        if "fault" in row:
            body.append([name, row["fault"], "", "", ""])
            continue
        cells = [name]
        for part in ("submit", "work"):
            cells += [f"{row[f'{part}_per_second']:,}", f"{row[f'{part}_ratio']:.2f} x"]
        body.append(cells)
    return _markdown_table(heads, body)


def latency_table(found: Mapping[str, tuple[float, float]]) -> str:
    """Return the latencies as a table in Markdown."""
    rows = [[name, f"{middle:.1f} ms", f"{high:.1f} ms"] for name, (middle, high) in found.items()]
    return _markdown_table(["An idle worker starts a new job after", "median", "p95"], rows)


def speed_table(found: Mapping[str, float | str]) -> str:
    """Return how fast simulations are, as a table in Markdown."""
    events = 3 * 1000 * JOBS_A_MILLI  # in a simulated second: each job arrives, starts and ends
    rows = []
    for name, speed in found.items():
        if isinstance(speed, str):  # why it couldn't be measured
            rows.append([name, speed, ""])
        else:
            rows.append([name, f"{speed:.1f} x", f"{speed * events:,.0f}"])
    heads = ["10,000 jobs/s for 2,000 slots, simulated", "real time", "events/s"]
    return _markdown_table(heads, rows)


def _markdown_table(heads: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Format a Markdown table, with its first column aligned to the left and the others to the right.

    >>> print(_markdown_table(["a", "b"], [["long", "1"]]))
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
