"""`other_queues.py`: it measures only what did its work, and says so of the rest. No time is asserted."""

from __future__ import annotations

import json
import sys
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import pytest
from click.testing import CliRunner

from tests.benchmarks.comparison.kit import JobkitAdapter, build_jobkit_contestant
from tests.benchmarks.comparison.race import Benchmark, Contestant, run_benchmark
from tests.benchmarks.comparison.tables import build_report_row, format_results_table
from tests.benchmarks.other_queues import bench

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


@contextmanager
def _losing(_: str) -> Iterator[Any]:
    """Open a queue that never hands out the first job."""

    class Losing:
        def submit(self, payloads, _batch: int) -> None:
            self.jobs = list(payloads)

        def drain_queue(self, _batch: int):
            return self.jobs[1:]

    yield Losing()


def test_a_queue_that_loses_a_job_gets_no_figures() -> None:
    """Nor does one that isn't installed; the others are measured all the same."""
    entries = [
        build_jobkit_contestant(),
        Contestant("forgetful", _losing),
        Contestant("absent", _losing, "jobkit-no-such-package"),
    ]
    results = run_benchmark(Benchmark("In memory", entries, lambda: "memory:", jobs=3), rounds=2)
    rows = [build_report_row(result, results[0], 3) for result in results]
    assert [row.get("fault") for row in rows] == [
        None,
        "1 lost, 0 done twice",
        "not installed: jobkit-no-such-package",
    ]
    assert rows[0]["work_ratio"] == 1
    assert len(results[0].work) == 2, "the warm-up round doesn't count"
    assert "1 lost" in format_results_table("In memory", rows).splitlines()[3]


@pytest.mark.slow
def test_the_command_prints_tables_and_writes_json(tmp_path: Path) -> None:
    """A tiny run in memory and on SQLite."""
    file = tmp_path / "bench.json"
    result = CliRunner().invoke(
        bench, ["memory", "sqlite", "simulation", "--jobs", "2", "--rounds", "1", "--json", str(file)]
    )
    assert result.exit_code == 0, result.output
    found = json.loads(file.read_text())
    races = found["races"]
    speed = found["simulation"]["jobkit, the whole queue"]
    assert (sys.platform == "win32" and speed == "too short to time: raise --jobs") or speed > 0
    assert [race["title"] for race in races][:2] == ["In memory", "SQLite, synchronous = FULL"]
    for race in races:
        assert race["title"] in result.output
        assert "fault" not in race["queues"][0]


def test_batches_and_single_calls_do_the_same_jobs() -> None:
    """What is measured as a batch is the same work."""
    with build_jobkit_contestant().opens("memory:") as subject:
        assert isinstance(subject, JobkitAdapter)
        for batch in (1, 3):
            subject.submit(["a", "b", "c", "d"], batch)
            assert subject.drain_queue(batch) == ["a", "b", "c", "d"]


@pytest.mark.slow
def test_the_worker_command_is_measured_as_a_process(tmp_path: Path) -> None:
    """It does each job once and in order, with either scheduler."""
    file = tmp_path / "bench.json"
    result = CliRunner().invoke(bench, ["worker", "--jobs", "3", "--rounds", "1", "--json", str(file)])
    assert result.exit_code == 0, result.output
    assert [race["queues"][0]["work_ratio"] for race in json.loads(file.read_text())["races"]] == [1, 1]


def test_a_server_that_cannot_be_reached_is_reported_without_its_password(tmp_path):
    result = CliRunner().invoke(
        bench, ["postgres", "--postgres", f"postgresql://bo:hunter@/shop?host={tmp_path}"]
    )
    assert "Error" in result.output
    assert "hunter" not in result.output
