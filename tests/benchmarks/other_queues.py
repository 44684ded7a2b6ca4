"""jobkit beside other queues, on the same jobs: `python tests/benchmarks/other_queues.py [PART]...`.

The benchmarks are in `comparison/`. Each part prints its table as soon as it has run, and adds its figures to
`report`, which is what --json writes.

A `Benchmark` is one benchmark that several queues run in turn. The module `races` makes them, and
`run_benchmark` measures one.
"""

import json
import sys
import tempfile
from pathlib import Path
from typing import Any, TextIO

import click

from jobqueue.installation import install_command
from webui.cli.terminal import say, say_lines

sys.path.insert(0, str(Path(__file__).parents[2]))
from tests.benchmarks.comparison import races, tables
from tests.benchmarks.comparison.growth import format_bar_chart, growth
from tests.benchmarks.comparison.latency import measure_all_latencies
from tests.benchmarks.comparison.race import Benchmark, run_benchmark
from tests.benchmarks.comparison.simulation import measure_simulator_speeds

PARTS = ("memory", "sqlite", "worker", "postgres", "latency", "growth", "simulation")
_PARTS_ON_POSTGRES = frozenset({"postgres", "latency", "growth"})
_SIMULATED_MILLIS_PER_JOB = 10
"""Scales the simulator's benchmark with --jobs: it simulates this many milliseconds for each job."""
_MAX_LATENCY_SAMPLES = 60
"""How many latencies of an idle worker are enough for a 95th percentile."""


@click.command(epilog="To measure the other queues too, install them: pip install --group bench")
@click.argument("parts", nargs=-1, type=click.Choice(PARTS))
@click.option(
    "--jobs",
    default=300,
    show_default=True,
    type=click.IntRange(2, 100_000),
    help="How many jobs to run in each round.",
)
@click.option(
    "--rounds", default=7, show_default=True, type=click.IntRange(1, 1000), help="How many rounds to measure."
)
@click.option(
    "--postgres",
    "server",
    metavar="URL",
    help="The PostgreSQL server to use. By default, a new one is started.",
)
@click.option(
    "--json", "file", type=click.File("w", "utf-8", lazy=False), help="Also write the results to this file."
)
def bench(parts: tuple[str, ...], jobs: int, rounds: int, server: str | None, file: TextIO | None) -> None:
    """Compare jobkit's speed with that of other queues, on the same jobs.

    The column "jobkit's speed" shows the median of all rounds: 2.00 x means that jobkit is twice as fast. A
    queue gets no result if it loses a job, runs a job twice, or runs jobs out of order.
    """
    parts = parts or PARTS
    report: dict[str, Any] = {**races.collect_machine_info(), "jobs": jobs, "rounds": rounds}
    say(", ".join(f"{name} {value}" for name, value in report.items()))
    report |= {"races": [], "growth": {}}
    if server is None and any(part in _PARTS_ON_POSTGRES for part in parts):
        server = _start_postgres()

    try:
        with (
            tempfile.TemporaryDirectory(prefix="jobkit-bench-") as folder,
            races.open_database_factory(server) as new_db,
        ):
            for race in races.races(parts, jobs, Path(folder), new_db):
                report["races"].append(_run_benchmark(race, rounds))
            if "latency" in parts:
                report["latency"] = measure_all_latencies(
                    races.create_latency_queue_urls(Path(folder), new_db), min(jobs, _MAX_LATENCY_SAMPLES)
                )
                say_lines("\n" + tables.format_latency_table(report["latency"]))
            if "growth" in parts:
                for title, rates in growth(races.build_sqlite_url_factory(Path(folder)), new_db, jobs, rounds):
                    report["growth"][title] = rates
                    say_lines(f"\n{format_bar_chart(title, rates)}")
            if "simulation" in parts:
                report["simulation"] = measure_simulator_speeds(jobs * _SIMULATED_MILLIS_PER_JOB, rounds)
                say_lines("\n" + tables.format_speed_table(report["simulation"]))
    except ConnectionError as error:
        raise click.ClickException(str(error)) from error
    if file is not None:
        file.write(json.dumps(report, indent=1) + "\n")


def _start_postgres() -> str | None:
    """Start PostgreSQL and return its URL.

    If PostgreSQL isn't installed, print a note and return None.
    """
    url = races.start_postgres_server()
    if url is None:
        say(
            "Skipping PostgreSQL, because there is no server. Pass --postgres URL, or install one: "
            f"{install_command('postgres')}"
        )
    return url


def _run_benchmark(race: Benchmark, rounds: int) -> dict[str, Any]:
    """Run one benchmark on several queues, print its table, and return its part of the report."""
    results = run_benchmark(race, rounds)
    rows = [tables.build_report_row(result, first=results[0], jobs=race.jobs) for result in results]
    say_lines("\n" + tables.format_results_table(race.title, rows))
    return {"title": race.title, "jobs": race.jobs, "queues": rows}


if __name__ == "__main__":
    bench()
