"""`--queue shop:queue`: the commands run a project's own queue, or say why they can't."""

import re
import sys
from contextlib import nullcontext

import pytest
from click.testing import CliRunner

from tests.systems import need_library
from webui import wsgi
from webui.cli import main
from webui.cli.serve import BoardLinks
from webui.middleware.auth import Role
from webui.middleware.token_files import format_token_table

SHOP = """
from jobqueue import *
queue = open_queue("sqlite:///jobs.db", jitter=Jitter.full(), max_run_millis=9000, limits=Limits(max_queued=7))
in_memory = JobQueue()
manual = JobQueue(ManualClock())
text = "sqlite:///jobs.db"
def make(): return queue
def forgets(): pass
def unreachable(): return open_queue("sqlite:///missing/jobs.db")
def unsupported(): return open_queue("oracle://bo:hunter@db/shop")
async def later(): return queue
@handler("greet")
def greet(context): pass
class Unused:
    @handler("unnamed")
    def method(self, context): pass
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that runs a command beside shop.py. A worker stops as soon as it has started."""
    (tmp_path / "shop.py").write_text(SHOP)
    (tmp_path / "shop_tasks.py").write_text("handlers = {'fax': print}")
    (tmp_path / "shop_bare.py").write_text("from shop import queue")
    (tmp_path / "shop_broken.py").write_text("1 / 0")
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr("webui.cli.queue.worker._run_worker", lambda *_: 0)
    monkeypatch.setattr("webui.cli.queue.worker.call_on_stop_signals", lambda _: None)
    yield lambda line, **env: CliRunner().invoke(main, line.split(), env=env)
    if "shop" in sys.modules:
        sys.modules["shop"].queue.close()
    for module in ("shop", "shop_tasks", "shop_bare"):
        sys.modules.pop(module, None)


@pytest.mark.parametrize(
    "flags",
    [
        "shop:queue",
        "shop:make",
        "shop.py:make()",
        "shop:queue --max-attempts 20 --aging 0 --order fair --timeout 9",
        "shop:queue --timeout 8.999",
    ],
)
def test_a_worker_takes_the_modules_handlers_and_says_its_rules(run, flags, caplog):
    result = run(f"worker --queue {flags}")
    assert result.exit_code == 0, result.output
    for words in ("works on greet from shop", "jobs.db", "jitter={", "max_queued=7"):
        assert words in result.output
    assert "retry_budget" not in result.output
    assert "'unnamed', but won't run" in caplog.text


def test_handlers_can_come_from_another_module(run):
    assert (
        "works on fax from shop:queue" in run("worker --handlers shop_tasks", JOBKIT_QUEUE="shop:queue").output
    )


@pytest.mark.parametrize("flags", ["shop_bare:queue --handlers shop", "shop:queue --handlers shop.py"])
def test_a_lost_handler_is_named_whichever_flag_imports_it(run, flags, caplog):
    assert run(f"worker --queue {flags}").exit_code == 0
    assert "'unnamed', but won't run" in caplog.text
    assert "'greet'" not in caplog.text


def test_demo_load_and_status_take_the_flag_but_not_the_variable(run):
    assert "Submitted 9 jobs" in run("demo-load --jobs 9 --queue shop:queue").output, "it saves no limit"
    assert "9 pending" in run("status --queue shop:queue").output
    for command in ("status", "demo-load --jobs 1"):
        assert run(f"{command} --db sqlite:///jobs.db", JOBKIT_QUEUE="nowhere:queue").exit_code == 0
        assert "combined with --db" in run(f"{command} --db memory: --queue shop:queue").output


def test_a_board_without_a_live_queue_ignores_the_variable(run, monkeypatch):
    monkeypatch.setattr("webui.cli.queue.board.serve_board", lambda *_, **__: nullcontext(BoardLinks("", "")))
    monkeypatch.setattr("webui.cli.queue.board.wait_for_ctrl_c", lambda: None)
    assert run("board --prefix /jobkit", JOBKIT_QUEUE="nowhere:queue").exit_code == 0


def test_a_server_warns_if_it_cannot_find_gunicorns_worker(caplog):
    need_library("gunicorn.workers.base")
    wsgi.configure_for_gunicorn(None)
    assert "gunicorn's worker wasn't found" in caplog.text


def test_a_worker_over_http_leaves_the_variable_to_the_board_but_never_runs_the_demo(run):
    line = "worker --url http://board.invalid/ --token t"
    assert "works on fax from http" in run(f"{line} --handlers shop_tasks", JOBKIT_QUEUE="shop:queue").output
    assert "JOBKIT_QUEUE: your queue opens its own database" in run(line, JOBKIT_QUEUE="shop:queue").output
    assert "--handlers MODULE" in run(line, JOBKIT_QUEUE="shop:queue").output


@pytest.mark.sampled(5)
@pytest.mark.parametrize("command", ["worker", "board"])
@pytest.mark.parametrize(
    ("flags", "words"),
    [
        ("emails", "--types emails"),
        ("postgresql://bo:hunter@db/shop", "use --db"),
        ("emails,fax.send", "--types emails,fax.send"),
        ("bo:hunter@db", "use --db"),
        ("jobs.db", "use --db"),
        ("memory:", "use --db"),
        ("shop", "mean shop:queue?"),
        ("shop.queue", "mean shop:queue,"),
        ("shop.py", "as in shop:queue"),
        ("shop:", "as in shop:queue"),
        ("shop::queue", "one colon"),
        ("shop:app.queue", "can't contain a dot"),
        ("shop:make('hunter')", "can't have arguments"),
        ("src/shop/jobs.py:queue", "not by its path"),
        ("nowhere:queue", "no module 'nowhere'"),
        ("shop_broken:queue", 'shop_broken.py", line 1'),
        ("shop:absent", "shop has no 'absent'"),
        ("shop:text", "of type str"),
        ("shop:forgets", "of type NoneType"),
        ("shop:greet", "calling shop:greet failed: TypeError"),
        ("shop:unsupported", "isn't a supported store"),
        ("shop:later", "is async"),
        ("shop:manual", "has a ManualClock"),
        ("shop:queue --db memory:", "combined with --db"),
        ("shop:queue --max-attempts 4", "--max-attempts is 4, but shop:queue has 20"),
        ("shop:queue --backoff 2", "--backoff is 2"),
        ("shop:queue --max-backoff 2", "--max-backoff is 2"),
        ("shop:queue --order strict", "--order is strict"),
        ("shop:queue --aging 2", "--aging is 2"),
        ("shop:queue --timeout 9.001", "--timeout is 9.001"),
    ],
)
def test_a_mistake_is_named(run, command, flags, words):
    result = run(f"{command} --queue {flags}")
    assert result.exit_code == 2
    assert words in result.output
    assert "hunter" not in result.output


@pytest.mark.parametrize(
    ("line", "exit_code", "words"),
    [
        ("worker --queue shop:in_memory", 2, "is in memory"),
        ("worker --queue shop_bare:queue", 2, "--handlers: shop_bare has no handlers"),
        ("worker --queue shop:queue --handlers shop --url http://board.invalid/", 2, "combined with --url"),
        ("worker --queue shop_bare:queue", 2, "pass --handlers MODULE"),
        ("worker --queue shop:unreachable", 1, "missing"),
        ("board --queue shop:queue --timeout 8", 2, "--timeout is 8"),
        ("board --queue shop:queue --prefix /q", 1, "needs --token-file"),
        ("board --max-attempts 3 --prefix /q", 2, "--max-attempts: with --prefix"),
        ("board --timeout 3 --prefix /q", 2, "--timeout: with --prefix"),
    ],
)
def test_what_only_one_command_refuses(run, line, exit_code, words):
    result = run(line)
    assert (result.exit_code, words in result.output) == (exit_code, True), result.output


@pytest.mark.usefixtures("run")
@pytest.mark.parametrize(("name", "words"), [("in_memory", "is in memory"), ("queue", "JOBKIT_BACKOFF is 3")])
def test_a_server_names_the_variable_at_fault(tmp_path, monkeypatch, name, words):
    (tmp_path / "tokens.toml").write_text(format_token_table("ops", Role.OPERATOR, None, "secret"))
    monkeypatch.setenv("JOBKIT_TOKEN_FILE", "tokens.toml")
    monkeypatch.setenv("JOBKIT_QUEUE", f"shop:{name}")
    monkeypatch.setenv("JOBKIT_BACKOFF", "3")
    with pytest.raises(ValueError, match=f"JOBKIT_QUEUE: .*{words}"):
        wsgi.create_app_from_environment()


@pytest.mark.parametrize("name", ["shop_broken:queue", "shop:unsupported"])
def test_a_traceback_keeps_its_lines(run, tmp_path, monkeypatch, capsys, name):
    (tmp_path / "tokens.toml").write_text(format_token_table("ops", Role.OPERATOR, None, "secret"))
    monkeypatch.setenv("JOBKIT_TOKEN_FILE", "tokens.toml")
    monkeypatch.setenv("JOBKIT_QUEUE", name)
    with pytest.raises(ValueError, match="JOBKIT_QUEUE"):
        wsgi.create_app_from_environment()

    for output in (capsys.readouterr().out, run("worker").output, run("board").output):
        assert re.search(r'^  File ".*shop\w*\.py", line \d+, in \S+$', output, re.MULTILINE), output
        assert "hunter" not in output
