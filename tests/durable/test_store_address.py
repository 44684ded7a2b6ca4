"""The commands and the live pages say which store they use, and when they've created it."""

import os
import sys
from contextlib import nullcontext
from pathlib import Path
from uuid import uuid4

import pytest
from click.testing import CliRunner

from jobqueue import open_queue
from jobqueue.stores.database import CREATED
from jobqueue.stores.urls import database_at
from tests.systems import need_library
from webui.app import create_app
from webui.cli import main
from webui.cli.serve import BoardLinks
from webui.live.access import COOKIE
from webui.live.opening import format_store_address, strip_url_secrets
from webui.live.service import Service
from webui.middleware.auth import Role
from webui.middleware.token_files import format_token_table, read_tokens


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that runs a command in an empty folder, and stops it as soon as it has started."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("webui.cli.queue.worker._run_worker", lambda *_: 0)
    monkeypatch.setattr("webui.cli.queue.worker.call_on_stop_signals", lambda _: None)
    monkeypatch.setattr(
        "webui.cli.queue.board.serve_board",
        lambda *_, **__: nullcontext(BoardLinks("http://board/", "http://board/")),
    )
    monkeypatch.setattr("webui.cli.serve.wait_for_stop", lambda: None)
    for module in ("webui.cli.queue.board", "webui.live.service"):
        monkeypatch.setattr(f"{module}.get_default_token_path", lambda: tmp_path / "tokens.toml")
    return lambda line: CliRunner().invoke(main, line.split(), catch_exceptions=False).output


@pytest.mark.parametrize("command", ["worker", "board"])
def test_a_command_names_the_file_and_says_only_once_that_it_is_new(run, tmp_path, command):
    path = tmp_path.resolve() / "job.db"
    assert f"created a new, empty queue in {path}\n" in run(f"{command} --db sqlite:///job.db")
    again = run(f"{command} --db sqlite:///job.db")
    assert str(path) in again
    assert "created a new" not in again


def test_a_worker_reports_a_file_that_its_handlers_module_has_created(run, tmp_path, monkeypatch):
    source = "import jobqueue\njobqueue.open_queue('sqlite:///jobs.db').close()\nhandlers = {'fax': print}"
    (tmp_path / "opening_tasks.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    output = run("worker --handlers opening_tasks --db sqlite:///jobs.db")
    del sys.modules["opening_tasks"]
    assert f"created a new, empty queue in {tmp_path.resolve() / 'jobs.db'}" in output


def test_status_names_a_missing_file_by_its_full_path(run, tmp_path):
    assert f"{tmp_path.resolve() / 'job.db'}: there is no such file" in run("status --db sqlite:///job.db")


def test_a_store_counts_as_created_only_at_its_first_opening(sqlite):
    earlier = len(CREATED)
    queues = [sqlite.open(), sqlite.open()]
    assert CREATED[earlier:] == [format_store_address(queues[0])]


@pytest.mark.slow
def test_a_schema_counts_as_created_only_at_its_first_opening(postgres):
    psycopg = need_library("psycopg")
    earlier = len(CREATED)
    schema = f"new_{uuid4().hex}"
    for _ in range(2):
        open_queue(postgres.url, schema=schema).close()
    with psycopg.connect(postgres.url) as connection:
        connection.execute(f"DROP SCHEMA {schema} CASCADE")
    assert CREATED[earlier:] == [f"{strip_url_secrets(postgres.url)} (schema {schema})"]


@pytest.mark.parametrize(
    ("url", "ending"),
    [
        ("postgresql://ada:hunter@db:5433/shop", "postgresql://db:5433/shop (schema jobkit)"),
        ("postgresql://db/shop?password=hunter&sslpassword=hunter", "postgresql://db/shop (schema jobkit)"),
        ("postgresql://ada:hun/ter@db/shop", "postgresql://... (schema jobkit)"),
        ("postgresql://host=db password=hunter", "postgresql://... (schema jobkit)"),
        ("sqlite:///host=db password=hunter", "host=db password=***"),
        ("sqlite:///postgresql://ada:/hun ter@db", "ada:***@db"),
        ("sqlite:///C:\\Users\\ada@corp\\jobs.db", "C:\\Users\\ada@corp\\jobs.db"),
    ],
)
def test_an_address_has_no_password(url, ending):
    if url.startswith("postgres"):
        need_library("psycopg")
    address = database_at(url, {}).address
    assert address.endswith(ending)
    assert "hun" not in address.removeprefix(str(Path.cwd()))


@pytest.mark.parametrize(
    "name", ["jobs.db?timeout=5", "jobs.db?password=hunter", "jobs.db?", " jobs.db", "jobs.db ", "jobs.db\r"]
)
def test_more_than_the_files_name_is_rejected_and_opens_no_second_store(tmp_path, name):
    with pytest.raises(ValueError, match=r"^url: .*jobs\.db.*; remove") as rejection:
        open_queue(f"sqlite:///{tmp_path}/{name}")
    assert "hunter" not in str(rejection.value)
    assert "rename" not in str(rejection.value)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.skipif(os.name == "nt", reason="Windows allows no ? in a name")
def test_the_rejection_says_how_to_reach_a_store_with_such_a_name(tmp_path):
    (tmp_path / "jobs.db?timeout=5").touch()
    with pytest.raises(ValueError, match=r"A file with exactly this name exists.*rename it"):
        open_queue(f"sqlite:///{tmp_path}/jobs.db?timeout=5")


@pytest.mark.skipif(os.name == "nt", reason="Windows allows no ? in a name")
def test_a_folders_name_can_have_a_question_mark(tmp_path):
    (tmp_path / "why? ").mkdir()
    with open_queue(f"sqlite:///{tmp_path}/why? /my jobs.db") as queue:
        assert queue.submit("mail") == "J1"


@pytest.mark.parametrize(("tenants", "is_shown"), [(None, True), (frozenset({"acme"}), False)])
def test_only_an_operator_of_all_tenants_sees_the_store(place, tmp_path, tenants, is_shown):
    token = "t" * 40
    (tmp_path / "tokens.toml").write_text(format_token_table("ops", Role.OPERATOR, tenants, token))
    queue = place.open()
    client = create_app(service=Service(queue, read_tokens(tmp_path / "tokens.toml"))).test_client()
    client.set_cookie(COOKIE, token)
    for page in ("/live/", "/live/jobs", "/live/dead"):
        assert (format_store_address(queue) in client.get(page, follow_redirects=True).text) is is_shown


@pytest.mark.parametrize(("tenants", "is_shown"), [(None, True), (frozenset({"acme"}), False)])
def test_an_outage_names_the_store_only_to_a_token_for_all_tenants(sqlite, tmp_path, tenants, is_shown):
    token = "t" * 40
    (tmp_path / "tokens.toml").write_text(format_token_table("ops", Role.OPERATOR, tenants, token))
    queue = sqlite.open()
    client = create_app(service=Service(queue, read_tokens(tmp_path / "tokens.toml"))).test_client()
    queue.close()
    Path(format_store_address(queue)).unlink()
    response = client.get("/api/v1/jobs", headers={"Authorization": f"Bearer {token}"})
    assert (response.status_code, format_store_address(queue) in response.json["detail"]) == (503, is_shown)
