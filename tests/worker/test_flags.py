"""The flags that set a live queue's rules."""

import click
import pytest
from click.testing import CliRunner

from jobqueue import ManualClock
from webui.cli import main
from webui.live.opening import open_live_queue, strip_url_secrets
from webui.live.rule_flags import add_rule_flags


@pytest.mark.parametrize(
    ("flags", "rules"),
    [
        ("", {}),
        ("--max-attempts 2", {"max_attempts": 2}),
        ("--backoff 0.25 --max-backoff 3", {"base_backoff_millis": 250, "max_backoff_millis": 3000}),
        ("--backoff 0", {"base_backoff_millis": 0}),
        ("--aging 60", {"aging_millis": 60_000}),
        (
            "--aging 0 --timeout 0 --order strict",
            {"aging_millis": None, "max_run_millis": None, "order": "strict"},
        ),
        ("--timeout 0.0001", {"max_run_millis": 1}),
        ("--timeout 1.5 --order fair", {"max_run_millis": 1500, "order": "fair"}),
    ],
)
def test_flags_become_rules(flags, rules):
    command = click.command()(add_rule_flags(lambda rules: rules))
    assert command.main(flags.split(), standalone_mode=False) == rules


@pytest.mark.parametrize("command", ["worker", "board"])
@pytest.mark.parametrize(
    "flags",
    [
        "--max-attempts 0",
        "--backoff nan",
        "--timeout -1",
        "--timeout inf",
        "--aging -1",
        "--aging 60 --order strict",
        "--backoff 5 --max-backoff 1",
    ],
)
def test_a_bad_value_is_refused_by_its_flag(command, flags):
    result = CliRunner().invoke(main, [command, "--db", "memory:", *flags.split()])
    assert result.exit_code == 2
    assert flags.split()[0] in result.output


def test_seconds_with_a_unit_are_refused_with_an_example():
    result = CliRunner().invoke(main, ["worker", "--db", "memory:"], env={"JOBKIT_TIMEOUT": "30s"})
    assert "seconds without a unit, such as 30 or 0.5, found '30s'" in result.output


@pytest.mark.parametrize(
    "url",
    ["postgresql://ada:se?c#ret@db:5433/shop", "postgres://?host=db&port=5433&dbname=shop&password=secret"],
)
def test_a_store_is_named_without_its_password(url):
    pytest.importorskip("psycopg")
    assert strip_url_secrets(url) == "postgresql://db:5433/shop"


def test_a_worker_over_http_leaves_the_rules_to_the_board():
    result = CliRunner().invoke(
        main,
        ["worker", "--url", "http://127.0.0.1:9/", "--token", "t", "--max-attempts", "2"],
    )
    assert result.exit_code == 2
    assert "pass the option to `jobkit board`" in result.output


@pytest.mark.parametrize(("rules", "order"), [({}, "HHHLH"), ({"order": "strict"}, "HHHHL")])
def test_the_order_is_fair_or_strict(rules, order):
    queue = open_live_queue("memory:", rules)
    queue.submit_many([{"type": band, "priority": 1 if band == "H" else -1} for band in "LHHHH"])
    assert "".join(lease.type for lease in queue.poll_many("w", 1000, 5)) == order


@pytest.mark.parametrize(("aging_millis", "first"), [(None, "urgent"), (60_000, "old")])
def test_jobs_age_only_with_the_flag(monkeypatch, aging_millis, first):
    clock = ManualClock()
    monkeypatch.setattr("jobqueue.stores.urls.SystemClock", lambda: clock)
    queue = open_live_queue("memory:", {"aging_millis": aging_millis})
    queue.submit("old")
    clock.advance(60_000)
    queue.submit("urgent", priority=100)
    assert queue.poll("w", 1000).type == first
