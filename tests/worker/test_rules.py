"""The commands follow the store's rules, print them, and change only what their flags name."""

import signal
import socket
import sys

import pytest
from click.testing import CliRunner

from jobqueue import Limits, RetryPolicy, open_queue
from tests.worker.boards import Board, ends_with, said_at_start, says
from webui.cli import main

APPLICATION = {"max_attempts": 7, "base_backoff_millis": 5000, "max_backoff_millis": 5000}


@pytest.fixture
def url(tmp_path, monkeypatch):
    """Return the URL of a store with the application's rules. A worker stops as soon as it has started."""
    url = f"sqlite:///{tmp_path}/jobs.db"
    open_queue(url, rules=APPLICATION).close()
    (tmp_path / "old.py").write_text(f"import jobqueue\nqueue = jobqueue.open_queue({url!r}, keep_finished=0)")
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("JOBKIT_DB", url)
    monkeypatch.setattr("webui.cli.queue.worker._run_worker", lambda *_: 0)
    monkeypatch.setattr("webui.cli.queue.worker.call_on_stop_signals", lambda _: None)
    yield url
    sys.modules.pop("old", None)


@pytest.mark.parametrize(
    ("command", "changes"),
    [
        ("status", {}),
        ("status --queue old:queue", {}),
        ("demo-load --jobs 1", {}),
        ("demo-load --jobs 1 --queue old:queue", {}),
        ("worker", {}),
        ("worker --timeout 5 --lease 9", {}),
        ("worker --max-attempts 3", {"max_attempts": 3}),
        ("worker --aging 2", {"aging_millis": 2000}),
    ],
    ids=str,
)
def test_a_command_changes_only_what_its_flags_name(url, command, changes):
    result = CliRunner().invoke(main, command.split())
    assert result.exit_code == 0, result.output
    with open_queue(url) as queue:
        assert queue._rules.record == APPLICATION | changes


def test_a_board_that_cannot_listen_changes_nothing(url):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        result = CliRunner().invoke(main, f"board --max-attempts 2 --port {taken.getsockname()[1]}".split())
    assert "Choose another with --port" in result.output
    with open_queue(url) as queue:
        assert queue.max_attempts == 7


@pytest.mark.usefixtures("url")
def test_a_worker_prints_the_stores_rules():
    output = CliRunner().invoke(main, ["worker", "--order", "strict"]).output
    assert (
        ": rules: max_attempts=7, base_backoff_millis=5000, max_backoff_millis=5000, order=strict\n" in output
    )


@pytest.mark.slow
def test_a_board_and_a_worker_that_are_running_log_a_change(tmp_path):
    url = f"sqlite:///{tmp_path}/jobs.db"
    board = Board(tmp_path, url, "--timeout", "60")
    try:
        second = board.start("board", "--db", url)
        (rules,) = (line for line in said_at_start(second) if line.startswith("Rules:"))
        assert rules.endswith("order=fair, max_run_millis=60000\n"), "not the board's own limit"

        worker = board.worker(over_http=False)
        open_queue(url, limits=Limits(max_running_per_tenant=1)).close()
        for process in (worker, second):
            says(process, "the queue's rules have changed: max_running_per_tenant from none to 1")
    finally:
        board.stop()


@pytest.mark.slow
def test_a_worker_over_http_releases_no_started_job_once_the_rules_allow_one_attempt(tmp_path):
    url = f"sqlite:///{tmp_path}/jobs.db"
    (tmp_path / "charges.py").write_text(
        "def charge(context):\n"
        "    if context.lease.payload:\n"
        "        print('charging', flush=True)\n"
        "        context.wait(600_000)\n"
        "        raise InterruptedError\n"
        "handlers = {'charge': charge}"
    )
    board = Board(tmp_path, url)
    try:
        worker = board.worker("--handlers", "charges", "--grace", "0")
        board.producer.submit("charge")
        says(worker, "J1 done")
        with open_queue(url, policy=RetryPolicy(1)) as queue:
            queue.submit("charge", "slow")
            says(worker, "charging")
            ends_with(worker, signal.SIGTERM)
            assert queue.view("J2").status == "DEAD"
    finally:
        board.stop()
