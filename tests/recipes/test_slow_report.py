"""The recipe and the starting values of docs/before-you-ship.md, as they're printed."""

import asyncio
import json
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module

import pytest

from jobqueue import ManualClock, Worker, open_queue
from jobqueue.stores.rule_record import DEFAULTS
from tests.patience import PATIENCE, until
from tests.recipes.blocks import page, printed
from tests.recipes.processes import free_ports
from tests.systems import need_library, need_program

PAGE = page("docs/before-you-ship.md")
POLICY = DEFAULTS.policy
PORT = re.search(r"flask run --port (\d+)", PAGE)[1]
MINUTE = 60_000


@pytest.fixture
def copied(tmp_path):
    for name in ("reports.py", "app.py", "api.py"):
        (tmp_path / name).write_text(printed(PAGE, f"# {name}"), encoding="utf-8")


@pytest.fixture
def clock():
    return ManualClock()


@pytest.fixture
def app(copied, clock, tmp_path, monkeypatch):  # noqa: ARG001 - the files have to be there
    """The printed app, with a queue whose clock the test moves."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    module = import_module("app")
    module.reports.queue.close()
    with open_queue("sqlite:///app.db", clock) as queue:
        module.reports.queue = module.queue = queue
        module.client = module.app.test_client()
        handlers = {"report": module.reports.make_report}
        module.worker = Worker(queue, handlers, worker_id="w", lease_millis=30_000)
        yield module
    for name in ("app", "api", "reports"):
        sys.modules.pop(name, None)


def click(app, year=2025, key="form-1"):
    """Ask for a report, and return the address of its status."""
    return app.app.test_client().post(f"/years/{year}/reports", query_string={"key": key}).json["status"]


@pytest.mark.slow
@pytest.mark.usefixtures("copied")
def test_the_commands_make_a_report_and_download_it(processes):
    need_program("curl")
    (port,) = free_ports(1)
    flask, worker = printed(PAGE, "flask run").replace(PORT, port).splitlines()
    start, status, download = printed(PAGE, "curl -X POST").replace(PORT, port).splitlines()

    def ask(line):
        return processes.run("sh", "-c", f"{line} --silent")

    processes.wait_for(processes.start("sh", "-c", flask), "Running on")
    assert json.loads(ask(start)) == {"status": "/reports/J1"}
    assert json.loads(ask(status)) == {"state": "waiting", "percent": 0}
    processes.start("sh", "-c", worker)
    until(lambda: json.loads(ask(status)) == {"state": "done", "percent": 100}, PATIENCE)
    assert ask(download).split()[::11] == ["2025-01,100", "2025-12,1200"]


def test_many_clicks_at_once_make_one_report(app):
    with ThreadPoolExecutor(8) as pool:
        statuses = list(pool.map(lambda _: click(app), range(8)))
    assert statuses == ["/reports/J1"] * 8
    assert [job.id for job in app.queue.list_jobs()] == ["J1"]


def test_another_form_year_or_user_gets_another_report(app):
    statuses = [click(app), click(app, key="form-2"), click(app, year=2024)]
    app.user = lambda: "other"
    assert [*statuses, click(app)] == ["/reports/J1", "/reports/J2", "/reports/J3", "/reports/J4"]
    assert app.client.post("/years/2025/reports?key=").status_code == 400


def test_a_key_never_names_a_file(app):
    click(app, key="../app.py\x00'")
    app.worker.run_once()
    assert [path.name for path in app.reports.FOLDER.iterdir()] == ["1.csv"]


@pytest.mark.parametrize(("last_month", "percent"), [(4, 33), (12, 100)])
def test_a_running_report_shows_its_progress_and_can_be_stopped(app, last_month, percent):
    status, seen = click(app), []

    def sales(_year, month):
        seen.append(app.client.get(status).json)
        if month == last_month:
            app.client.post(f"{status}/stop")
        return month, 0

    app.reports.sales = sales
    app.worker.run_once()
    assert (len(seen), seen[3]) == (last_month, {"state": "running", "percent": 25})
    assert app.client.get(status).json == {"state": "stopped", "percent": percent}
    assert app.client.get(f"{status}/file").status_code == 404
    assert app.queue.dead_letters() == []


def test_a_permanent_error_fails_at_once(app):
    status = click(app, year=1999)
    app.worker.run_once()
    assert app.client.get(status).json == {"state": "failed", "percent": 0}
    assert app.client.get(f"{status}/file").status_code == 404


@pytest.mark.parametrize(("year", "state"), [(1999, "failed"), (2025, "done")])
def test_a_stop_does_not_change_a_report_that_has_ended(app, year, state):
    status = click(app, year=year)
    app.worker.run_once()
    assert app.client.post(f"{status}/stop").json["state"] == state


def test_a_waiting_report_can_be_stopped(app):
    status = click(app)
    app.client.post(f"{status}/stop")
    app.worker.run_once()
    assert app.client.get(status).json == {"state": "stopped", "percent": 0}


def test_both_servers_leave_the_board_its_port():
    assert PORT != "8000"
    assert f"uvicorn api:api --port {PORT}" in PAGE


def test_a_report_keeps_its_state_when_its_job_is_pruned(app):
    statuses = [click(app), click(app, year=1999)]
    for _ in statuses:
        app.worker.run_once()
    assert app.queue.prune(keep=0, dead=True) == 2
    assert [app.client.get(status).json["state"] for status in statuses] == ["done", "failed"]


def test_a_users_id_can_be_a_number(app):
    app.user = lambda: 17
    assert [click(app), click(app)] == ["/reports/J1"] * 2
    assert app.client.get("/reports/J1").json == {"state": "waiting", "percent": 0}


def test_crashes_in_every_attempt_end_as_failed(app, clock):
    status, states = click(app), []
    while app.queue.poll("crashes", 30_000):
        clock.advance(11 * MINUTE)
        states.append(app.client.get(status).json["state"])
    assert states == ["waiting"] * 19 + ["failed"]


def test_a_failed_attempt_leaves_no_half_of_a_report(app, clock, monkeypatch):
    status = click(app)
    with monkeypatch.context() as patch:
        patch.setattr(app.reports, "sales", lambda _year, month: None if month == 7 else (month, 0))
        app.worker.run_once()  # the writer fails at the seventh row
    assert [path.suffix for path in app.reports.FOLDER.iterdir()] == [".draft"]
    clock.advance(10_000)
    app.worker.run_once()
    with app.client.get(f"{status}/file") as answer:
        assert len(answer.text.split()) == 12


def test_only_the_owner_gets_or_stops_a_report(app):
    status = click(app)
    app.user = lambda: "other"
    assert app.client.post(f"{status}/stop").status_code == 404
    app.worker.run_once()
    addresses = [status, f"{status}/file", "/reports/J2", "/reports/nonsense"]
    assert [app.client.get(address).status_code for address in addresses] == [404] * 4
    assert app.reports.find("demo", "J1")["file"] == "1.csv"


@pytest.mark.slow
def test_the_route_for_fastapi_starts_one_report(app):
    httpx = need_library("httpx")
    need_library("fastapi")

    async def send(method, *addresses):
        transport = httpx.ASGITransport(import_module("api").api)
        async with httpx.AsyncClient(transport=transport, base_url="http://localhost") as client:
            return [await client.request(method, address) for address in addresses]

    good = "/years/2025/reports?key=form-1"
    requests = send("POST", good, good, "/years/2025/reports?key=", "/years/10000/reports?key=form-1")
    with ThreadPoolExecutor(1) as pool:  # after a browser test, this thread has Playwright's event loop
        answers = pool.submit(asyncio.run, requests).result()
    assert [answer.status_code for answer in answers] == [202, 202, 422, 422]
    assert answers[0].json() == answers[1].json() == {"status": "/reports/J1"}
    app.worker.run_once()
    with ThreadPoolExecutor(1) as pool:
        done, unknown = pool.submit(asyncio.run, send("GET", "/reports/J1", "/reports/J9")).result()
    assert done.json() == {"state": "done", "percent": 100}
    assert unknown.status_code == 404


def test_the_starting_values_survive_the_outage_that_they_name():
    base = POLICY.base_backoff_millis // 1000
    cap = POLICY.max_backoff_millis // 1000
    assert f"{POLICY.max_attempts} attempts, with a backoff of {base} s that doubles up to {cap} s" in PAGE
    waited = sum(map(POLICY.backoff_millis, range(1, POLICY.max_attempts)))
    assert waited > 90 * MINUTE
    assert f"starts {waited // MINUTE} minutes after the first" in PAGE
