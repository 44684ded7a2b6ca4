"""The WSGI entry point, and the worker command as it's run for real."""

import os
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from itertools import cycle
from types import SimpleNamespace

import pytest
from werkzeug.test import Client

from jobqueue import JobQueue, ManualClock, RetryPolicy, StoreError, open_queue
from jobqueue.client import QueueClient
from tests.children import Child
from tests.databases import need_postgres, restart_server
from tests.patience import PATIENCE, until
from tests.systems import need_program
from tests.worker.boards import COMMAND, ROOT, lasting_port, untimed
from webui import wsgi
from webui.cli.queue.untaken_types import UntakenTypeMonitor
from webui.cli.queue.worker_log import WorkerLog
from webui.middleware.auth import Role
from webui.middleware.token_files import format_token_table

POSIX = pytest.mark.skipif(os.name == "nt", reason="Windows has no fork")
TOKENS = {Role.PRODUCER: "producer-token", Role.WORKER: "worker-token"}


@pytest.fixture
def environment(tmp_path):
    lines = [
        format_token_table(str(role), role, frozenset({"default"}), token) for role, token in TOKENS.items()
    ]
    (tmp_path / "tokens.toml").write_text("\n".join(lines))
    return {"JOBKIT_DB": f"sqlite:///{tmp_path}/jobs.db", "JOBKIT_TOKEN_FILE": str(tmp_path / "tokens.toml")}


@pytest.fixture
def start(tmp_path):
    """Return a function that starts a process in a group of its own, which ends with the test."""
    with ExitStack() as stack:

        def end(process):
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

        def started(*command, **variables):
            log = stack.enter_context((tmp_path / "log").open("a"))
            env = os.environ | {"PYTHONPATH": str(ROOT)} | variables
            process = Child(command, cwd=tmp_path, env=env, stdout=log, stderr=log, start_new_session=True)
            stack.callback(end, process)
            return process

        yield started


@pytest.mark.parametrize(
    ("changed", "words"),
    [
        ({"JOBKIT_DB": ""}, "JOBKIT_DB isn't set"),
        ({"JOBKIT_TOKEN_FILE": ""}, "JOBKIT_TOKEN_FILE isn't set"),
        ({"JOBKIT_DB": "memory:"}, "each process would have its own queue"),
        ({"JOBKIT_MAX_ATTEMPTS": "0"}, "JOBKIT_MAX_ATTEMPTS"),
    ],
)
def test_a_wrong_environment_is_named(environment, monkeypatch, changed, words):
    for name, value in (environment | changed).items():
        monkeypatch.setenv(name, value)
    with pytest.raises(ValueError, match=words):
        wsgi.create_app_from_environment()


def test_the_environment_sets_the_queue_its_rules_and_the_prefix(environment, monkeypatch):
    for name, value in (environment | {"JOBKIT_MAX_ATTEMPTS": "2", "JOBKIT_PREFIX": "/q"}).items():
        monkeypatch.setenv(name, value)
    sweepers = []
    monkeypatch.setattr("webui.live.health.Health.start", lambda health: sweepers.append(health))  # noqa: PLW0108
    client, headers = Client(wsgi.create_app_from_environment()), {"Authorization": "Bearer producer-token"}
    assert client.post("/q/api/v1/jobs", json={"type": "mail"}).status_code == 401
    assert client.post("/q/api/v1/jobs", json={"type": "mail"}, headers=headers).status_code == 201
    assert client.get("/q/api/v1/jobs/J1", headers=headers).json["maxAttempts"] == 2
    (health,) = sweepers
    health._queue.close()


TASKS = """
import os, time
def work(context):
    time.sleep(0.05)
    return {"token": context.lease.token}
handlers = {"mail": work}
"""


@POSIX
@pytest.mark.slow
def test_nothing_is_lost_or_completed_twice_when_a_server_dies_and_the_database_restarts(
    environment, start, tmp_path
):
    """Two gunicorn servers, a worker over HTTP at each, and one that opens PostgreSQL itself."""
    psycopg, gunicorn, base = pytest.importorskip("psycopg"), need_program("gunicorn"), need_postgres()
    name = f"production_{os.getpid()}"
    with psycopg.connect(base, autocommit=True) as connection:
        connection.execute(f"CREATE DATABASE {name}")
    db = f"{base}{'&' if '?' in base else '?'}dbname={name}"
    rules = {"JOBKIT_DB": db, "JOBKIT_MAX_ATTEMPTS": "50", "JOBKIT_BACKOFF": "0"}
    (tmp_path / "tasks.py").write_text(TASKS)
    work = [*COMMAND, "worker", "--handlers", "tasks", "--lease", "3", "--threads", "2"]
    servers, producers, workers = [], [], []
    for number, more in enumerate(([], ["--preload"])):
        port = lasting_port()
        flags = ["--threads", "8", "--bind", f"127.0.0.1:{port}", *more]
        servers.append(
            start(gunicorn, *flags, "webui.wsgi:application", **environment | rules, HOME=str(tmp_path))
        )
        producers.append(QueueClient(f"http://127.0.0.1:{port}/", TOKENS[Role.PRODUCER]))
        until(lambda: _answer(producers[-1].list_jobs) is not None)
        over_http = ["--url", f"http://127.0.0.1:{port}/", "--token", TOKENS[Role.WORKER]]
        workers.append(start(*work, *over_http, "--id", f"http-{number}", **rules))
    workers.append(start(*work, "--db", db, "--id", "direct", **rules))
    turns, ids = cycle(producers), []

    def submit():
        key = f"k{len(ids)}"
        ids.append(until(lambda: _answer(lambda: next(turns).submit_once(key, "mail"))).job_id)

    with open_queue(db) as queue:

        def submit_until_done_by(*names):
            """Keep jobs coming until each of these workers has completed one of them."""
            first = len(ids)

            def holders():
                submit(), submit(), submit()
                attempts = [attempt for job_id in ids[first:] for attempt in queue.history(job_id)]
                return {attempt.worker_id for attempt in attempts if attempt.outcome == "succeeded"}

            until(lambda: holders() >= {*names})

        submit_until_done_by("direct", "http-0", "http-1")
        os.killpg(servers[0].pid, signal.SIGKILL)
        submit_until_done_by("direct", "http-1")
        restart_server()
        submit_until_done_by("direct", "http-1")
        until(lambda: queue.stats().by_status["SUCCEEDED"] == len(ids))
        assert sum(queue.stats().by_status.values()) == len({*ids}) == len(ids)
        for job_id in ids:
            (done,) = [attempt for attempt in queue.history(job_id) if attempt.outcome == "succeeded"]
            assert queue.view(job_id).result == f'{{"token":"{job_id}:{done.generation}"}}'
    for worker in workers:
        worker.terminate()
    assert [worker.wait(PATIENCE) for worker in workers] == [0, 0, 0]
    assert (tmp_path / "log").read_text().count("http-0: unanswered") <= 3, "an outage is said once a minute"
    with psycopg.connect(base, autocommit=True) as connection:
        connection.execute(f"DROP DATABASE {name} WITH (FORCE)")


def _answer(call):
    with suppress(StoreError):
        return call()
    return None


@POSIX
@pytest.mark.slow
def test_a_handlers_child_processes_end_on_sigterm(start, environment, tmp_path):
    (tmp_path / "tasks.py").write_text(
        "import multiprocessing, time\n"
        "def work(context):\n"
        "    child = multiprocessing.get_context('fork').Process(target=time.sleep, args=(60,))\n"
        "    child.start(), child.terminate(), child.join(20)\n"
        "    return child.exitcode\n"
        "handlers = {'mail': work}\n"
    )
    with open_queue(environment["JOBKIT_DB"]) as queue:
        queue.submit("mail")
        worker = start(*COMMAND, "worker", "--handlers", "tasks", "--db", environment["JOBKIT_DB"])
        assert until(lambda: queue.view("J1").result) == str(-signal.SIGTERM)
    worker.terminate()
    assert worker.wait(PATIENCE) == 0


# The sleeps outlast `PATIENCE`, so no process ends by itself while the test waits.
BUSY_TASKS = """
import asyncio, concurrent.futures as futures, multiprocessing, pathlib, subprocess, sys, threading, time
def nap(name):
    pathlib.Path(name).touch()
    time.sleep(1000)
def in_executor(kind):
    def work(context):
        with kind(1) as pool:
            pool.submit(nap, context.lease.type).result()
    return work
def in_pool(context):
    with multiprocessing.Pool(1) as pool:
        pool.apply(nap, ["pool"])
def in_process(context):
    child = multiprocessing.get_context("spawn").Process(target=nap, args=["process"])
    child.start(), child.join()
handlers = {
    "threads": in_executor(futures.ThreadPoolExecutor),
    "processes": in_executor(futures.ProcessPoolExecutor),
    "pool": in_pool,
    "process": in_process,
    "to_thread": lambda _: asyncio.to_thread(nap, "to_thread"),
    "shell": lambda _: subprocess.run("sleep 1000 & touch shell; wait", shell=True),
    "left_thread": lambda _: threading.Thread(target=nap, args=["left_thread"], daemon=False).start(),
    "left_process": lambda _: multiprocessing.Process(target=nap, args=["left_process"]).start(),
}
"""


@POSIX
@pytest.mark.slow
@pytest.mark.parametrize(
    "types", ["threads processes pool process to_thread shell", "left_thread left_process"]
)
def test_a_stopped_worker_exits_and_leaves_no_process(start, environment, tmp_path, types):
    psutil = pytest.importorskip("psutil")
    (tmp_path / "tasks.py").write_text(BUSY_TASKS)
    worker = start(*COMMAND, "worker", "--handlers", "tasks", "--grace", "0.1", "--threads", "6", **environment)
    with open_queue(environment["JOBKIT_DB"]) as queue:
        for type_ in types.split():  # one at a time: a fork copies the locks that other threads hold
            queue.submit(type_)
            until((tmp_path / type_).exists)
    children = psutil.Process(worker.pid).children(recursive=True)
    worker.terminate()
    assert worker.wait(PATIENCE) == 0

    def has_ended(child):
        with suppress(psutil.NoSuchProcess):
            return child.status() == psutil.STATUS_ZOMBIE
        return True

    assert children
    until(lambda: all(map(has_ended, children)))
    assert f" from {environment['JOBKIT_DB']}; " in (tmp_path / "log").read_text()


def test_the_log_names_a_type_that_no_worker_takes_once(clock, capsys):
    queue = JobQueue(clock)
    untaken = UntakenTypeMonitor(queue, ["mail"], WorkerLog("w", queue))
    queue.submit_many(["taken", "mail", "maiil", "maiil", {"type": "later", "run_at_millis": 5}])
    untaken.check()
    queue.poll("other", 1000)
    for _ in range(2):
        untaken.check()
    (line,) = untimed(capsys.readouterr().out).splitlines()
    assert line.startswith("w: J3 is ready, but no worker has taken it")
    assert line.endswith("'maiil'. Did you mean 'mail'?")


@pytest.mark.parametrize(
    ("own", "waiting", "advice"),
    [("demo-mail", "mail", "pass --handlers MODULE."), ("mail", "demo-mail", "runs the demo's jobs.")],
)
def test_the_log_never_suggests_to_swap_a_real_type_and_a_demo_type(clock, capsys, own, waiting, advice):
    queue = JobQueue(clock)
    untaken = UntakenTypeMonitor(queue, [own], WorkerLog("w", queue))
    queue.submit(waiting)
    untaken.check(), untaken.check()
    assert capsys.readouterr().out.endswith(f"{advice}\n")


@pytest.mark.parametrize("is_over_http", [False, True])
def test_the_log_names_a_failing_type_only_after_a_minute_without_attempts(capsys, monkeypatch, is_over_http):
    clock = ManualClock()
    monkeypatch.setattr("webui.cli.queue.untaken_types.SystemClock", lambda: clock)
    queue = JobQueue(clock, RetryPolicy(5, 0, 0))
    source = SimpleNamespace(list_jobs=queue.list_jobs) if is_over_http else queue
    untaken = UntakenTypeMonitor(source, ["mail"], WorkerLog("w", queue))
    queue.submit_many(["report", "report"])
    untaken.check()
    queue.fail("J1", queue.poll("other", 1000).token)
    for millis, warnings in ((59_999, 0), (1, 1)):
        clock.advance(millis)
        untaken.check()
        untaken.check()
        assert capsys.readouterr().out.count("no worker has taken it") == warnings


def test_the_log_says_an_outage_once_and_its_end(capsys):
    log = WorkerLog("w", None)
    for word in ["unanswered"] * 5 + ["answered"]:
        log.tell(word, None, "down")
    assert untimed(capsys.readouterr().out).splitlines() == [
        "w: unanswered: down (the worker keeps trying)",
        "w: the queue is responding again",
    ]


def test_a_worker_starts_without_the_simulation_and_flask():
    code = (
        "import sys, webui.cli.queue.worker; sys.exit(bool({'jobqueue.simulation', 'flask'} & {*sys.modules}))"
    )
    assert subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=False).returncode == 0
