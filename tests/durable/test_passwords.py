"""No message, traceback or log shows the password of a URL, however it's misspelled."""

import socket
import traceback

import pytest
from click.testing import CliRunner

from exercises.system import postgres_server
from jobqueue import StoreError, open_queue
from jobqueue.client import QueueClient
from jobqueue.wording import masked
from tests.systems import need_library
from webui.cli import main
from webui.live.opening import strip_url_secrets

# Each part of a password has "hunter" in it. HOST stands for a port of this test's that refuses connections.
URLS = (
    "postgresql://bo:hunter@HOST/shop",
    "postgresql+psycopg://bo:hunter@HOST/shop",
    "POSTGRESQL://bo:hunter@HOST/shop",
    " postgresql://bo:hunter@HOST/shop",
    "postgresql:/bo:hunter@HOST/shop",
    "bo:hunter@HOST/shop",
    "hunter",
    "bo:hunter@HOST/jobs.db",
    "password=hunter dbname=jobs.db",
    "host=/nowhere user=bo password=hunter hunter",
    "postgresql://bo:hunter%zz@HOST/shop",
    "postgresql://bo:hunter%ff@HOST/shop",
    "postgresql://bo:hunter hunter@HOST/shop",
    "postgresql://bo:hunter@hunter@HOST/shop",
    "postgresql://bo:hunter/hunter@HOST/shop",
    "postgresql://HOST/hunter@db/shop",
    "postgresql://bo:hunter#hunter?hunter@HOST/shop",
    "postgresql://bo:hunter/shop",
    "postgresql://bo%3Ahunter@HOST/shop",
    "postgresql://bo:hunter@[::1/shop",
    "postgresql://bo:hunter@HOST/shop?nonsense",
    "postgresql://HOST/shop?password=hunter&hunter",
    "postgresql://HOST/shop&password=hunter",
    "postgresql://HOST/shop&pass=hunter",
    "postgresql://HOST/shop:bo:hunter",
    "postgresql://bo;hunter@HOST/shop",
    "postgresql://HOST/shop?sslmode=require%20password%3Dhunter",
    "sqlite://bo:hunter@/jobs.db",
    "sqlite:///postgresql://bo:hunter@HOST/shop",
    "sqlite:///missing/jobs.db?password=hunter",
)


@pytest.fixture
def host(tmp_path, monkeypatch):
    need_library("psycopg")
    monkeypatch.chdir(tmp_path)
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{unused.getsockname()[1]}"


def shown(raised):
    return "".join(traceback.format_exception(raised.value))


@pytest.mark.parametrize("url", URLS)
def test_a_wrong_store_url_is_refused_without_its_password(url, host, monkeypatch):
    url = url.replace("HOST", host)
    with pytest.raises((ValueError, StoreError)) as raised:
        open_queue(url)
    assert "hunter" not in shown(raised)
    if url.startswith(("postgresql://", "sqlite:///")):
        assert "hunter" not in strip_url_secrets(url)
    monkeypatch.setenv("JOBKIT_PG_DSN", url)
    assert "hunter" not in postgres_server.describe_server_problem()


def test_the_reason_is_shown_if_the_url_is_well_formed(host):
    with pytest.raises(StoreError, match=host.partition(":")[2]):
        open_queue(f"postgresql://bo%40example.org:hunter@{host}/shop")


@pytest.mark.parametrize(
    "url", ["postgresql://bo:hunter@HOST/", "http://bo:hunter/x@HOST/", "http://bo:[hunter]@HOST/"]
)
def test_a_wrong_board_url_is_refused_without_its_password(url, host):
    with pytest.raises(ValueError, match="expected an address") as raised:
        QueueClient(url.replace("HOST", host), "token")
    assert "hunter" not in shown(raised)


def test_a_token_with_a_line_break_is_not_shown(host):
    token = "hunter\r"  # noqa: S105 - nobody's
    with pytest.raises(ValueError, match="line break") as raised:
        QueueClient(f"http://{host}/", token)
    assert "hunter" not in shown(raised)


@pytest.mark.parametrize(
    "arguments",
    [
        ["worker", "URL"],
        ["URL"],
        ["worker", "postgresql:///shop?pass=hunter"],
        ["worker", "db:5432:shop:bo:hunter"],
        ["worker", "--db", "postgresql:bo:hunter", "hunter@db/shop"],
        ["worker", "--db", "host=/nowhere", "password=hunter"],
        ["demo-load", "--jobs", "URL"],
    ],
    ids=" ".join,
)
def test_a_command_does_not_quote_a_password(arguments, host):
    url = f"postgresql://bo:hunter@{host}/shop"
    result = CliRunner().invoke(main, [url if one == "URL" else one for one in arguments])
    assert "Error" in result.output
    assert "hunter" not in result.output


def test_a_command_gives_the_whole_advice_on_a_wrong_url(host):
    result = CliRunner().invoke(main, ["demo-load", "--db", f"postgresql://bo:hunter%zz@{host}/shop"])
    assert "%40 for @" in result.output
    assert "@host:port/name" in result.output


def test_an_ordinary_extra_argument_is_shown():
    assert "(tasks.py)" in CliRunner().invoke(main, ["worker", "tasks.py"]).output


def test_a_named_password_with_an_at_sign_is_hidden_after_a_port():
    assert masked("postgresql://db:5432/shop?password=se@cret") == "postgresql://db:***@"


@pytest.mark.parametrize("command", ["status", "worker", "board"])
@pytest.mark.parametrize("path", ["jobs.db", "/srv/my shop/jobs.sqlite3", r"C:\shop\jobs.db"])
def test_a_path_is_refused_with_its_url(command, path):
    url = f'"sqlite:///{path}"' if " " in path else f"sqlite:///{path}"
    assert f"write {url}" in CliRunner().invoke(main, [command, "--db", path]).output


@pytest.mark.parametrize("path", ["~/my jobs.db", "my jobs.db"])
def test_the_suggested_url_works_when_pasted(path, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for home in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(home, str(tmp_path))
    open_queue("sqlite:///my jobs.db").close()
    refusal = CliRunner().invoke(main, ["status", "--db", path]).output
    suggested = refusal.partition("write ")[2].partition(" (expected")[0]
    assert CliRunner().invoke(main, f"status --db {suggested}").exit_code == 0
