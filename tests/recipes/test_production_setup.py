"""The manual's production set-up, as printed: shop.py, two gunicorn servers and nginx with TLS, on PostgreSQL.

Only ports, the certificate's folder and the database's URL are replaced.
"""

import json
import re
import signal
import ssl
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing, suppress
from http.client import HTTPSConnection

import pytest

from jobqueue import Limits, open_queue
from tests.databases import need_postgres
from tests.patience import PATIENCE, until
from tests.recipes.blocks import page, printed
from tests.recipes.shell import Shell, make_tokens
from tests.systems import need_library, need_program
from tests.worker.boards import lasting_port

pytestmark = [pytest.mark.slow, pytest.mark.store]

RUNNING = page("docs/running.md")
API, PAGES = "--workers 2", "--workers 1"
WORKER = printed(RUNNING, "ExecStart").partition(".venv/bin/")[2].splitlines()[0]
NGINX = """
daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http {
    access_log off; client_body_temp_path temp; proxy_temp_path temp;
    fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
    include jobkit.conf;
}
"""
CERTIFICATE = """openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout jobs.key
    -out jobs.crt -subj /CN=jobs -addext subjectAltName=IP:127.0.0.1"""


class Site:
    """The running set-up. `flags` are added to gunicorn's."""

    def __init__(self, processes, database, flags="", *, preloads=True):
        need_program("gunicorn"), need_program("openssl")
        self.processes = processes
        self.flags = flags
        self.preloads = preloads
        folder = processes.folder
        processes.environment |= {"URL": database, "SSL_CERT_FILE": str(folder / "jobs.crt")}
        (folder / "shop.py").write_text(printed(RUNNING, "# shop.py"))
        (folder / "tasks.py").write_text(printed(RUNNING, "# tasks.py"))
        processes.run("sh", "-ec", 'JOBKIT_DB="$URL" python -c "import shop"')  # the application starts
        self.tokens, _ = make_tokens(Shell(processes))
        said = Shell(processes).run("jobkit token --name calm --role producer --tenants calm >> tokens.toml")
        self.tokens["calm"] = said.split()[-1]

        self.ports = {}
        self.servers = {}
        for server in (API, PAGES):
            self.ports[server] = lasting_port()
            self.serve(server)

        processes.run(*CERTIFICATE.split())
        self.tls = ssl.create_default_context(cafile=folder / "jobs.crt")
        self.port = lasting_port()
        self.url = f"https://127.0.0.1:{self.port}"
        block = printed(RUNNING, "proxy_pass").replace("listen 443", f"listen 127.0.0.1:{self.port}")
        block = block.replace(":8000", f":{self.ports[API]}").replace(":8001", f":{self.ports[PAGES]}")
        (folder / "jobkit.conf").write_text(block.replace("/etc/ssl", str(folder)))
        (folder / "nginx.conf").write_text(NGINX)
        self.start_nginx()

    def start(self, line):
        export = printed(RUNNING, API).splitlines()[1].replace("postgresql://jobs@db/shop", '"$URL"')
        return self.processes.start("sh", "-ec", f"{export}\nexec {line}")

    def serve(self, server):
        line = re.sub(":800[01]", f":{self.ports[server]}", printed(RUNNING, server).splitlines()[-1])
        if not self.preloads:
            line = line.replace(" --preload", "")
        self.servers[server] = self.start(f"{line} {self.flags}")
        for words in ("Listening at", "max_queued_per_tenant=1000"):
            self.processes.wait_for(self.servers[server], words)

    def start_nginx(self):
        self.nginx = self.start(f'{need_program("nginx")} -e stderr -p "$PWD" -c nginx.conf')

        def is_healthy():
            assert self.nginx.poll() is None, self.processes.said(self.nginx)
            with suppress(OSError):
                return self.send("/healthz").status == 200

        until(is_healthy, PATIENCE)

    def send(self, path, body=None, **headers):
        """Return the response, which stays open until the test ends."""
        connection = HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=PATIENCE)
        self.processes.enter_context(closing(connection))
        headers |= {"Content-Type": "application/x-www-form-urlencoded"}
        connection.request("GET" if body is None else "POST", path, body, headers)
        return self.processes.enter_context(connection.getresponse())

    def call(self, who, path, **fields):
        answer = self.send(f"/api/v1{path}", json.dumps(fields), Authorization=f"Bearer {self.tokens[who]}")
        return answer.status, json.load(answer)

    def stream(self):
        return self.send("/live/stream", Cookie=f"jobkit_token={self.tokens['O']}")


def test_an_operator_signs_in_and_out_and_other_sites_are_refused(processes, database):
    site = Site(processes, database)
    form = f"token={site.tokens['O']}"
    assert site.send("/live/sign-in", form, Origin="https://other.example").status == 403
    named = {"Host": "jobs.example.com", "Origin": "https://jobs.example.com"}
    answer = site.send("/live/sign-in", form, **named)
    assert (answer.status, answer.headers["Location"]) == (303, "/live/")
    cookie, *attributes = answer.headers["Set-Cookie"].split("; ")
    assert "Secure" in attributes
    assert b"Sign out" in site.send("/live/", Cookie=cookie, **named).read()
    assert "Max-Age=0" in site.send("/live/sign-out", "", Cookie=cookie, **named).headers["Set-Cookie"]

    # Other users can serve the same loopback host on another port.
    on_loopback = site.send("/live/sign-in", form, Origin=site.url).headers["Location"]
    assert on_loopback.startswith("/session-")
    assert b"Sign out" in site.send(on_loopback, Cookie=cookie).read()


@pytest.mark.sampled(1)
@pytest.mark.parametrize("preloads", [False, True])
def test_open_requests_leave_threads_free_and_end_with_the_server(processes, database, preloads):
    """A request that held up the stop would be killed before its 30 s are over, and get nginx's 502."""
    site = Site(processes, database, "--workers 1 --graceful-timeout 15", preloads=preloads)
    streams = [site.stream() for _ in range(9)]
    assert [stream.status for stream in streams] == [200] * 8 + [503]
    with ThreadPoolExecutor(34) as threads:
        fields = {"capabilities": ["rare"], "waitMillis": 30_000}
        claims = [threads.submit(site.call, "W", "/leases/claim", **fields) for _ in range(34)]
        until(lambda: sum(claim.done() for claim in claims) >= 18, PATIENCE)
        assert site.call("P", "/jobs", type="mail")[0] == 201
        assert sum(not claim.done() for claim in claims) == 16
        for server in site.servers.values():
            server.terminate()
        assert [claim.result() for claim in claims] == [(200, {"leases": []})] * 34
    assert [server.wait(PATIENCE) for server in site.servers.values()] == [0, 0]
    assert "Worker exiting" in processes.said(site.servers[PAGES])
    assert "SIGKILL" not in processes.said(site.servers[PAGES])


@pytest.mark.weekly
def test_a_child_ends_its_streams_and_exits_when_its_master_dies(processes, database):
    site = Site(processes, database, "--graceful-timeout 600")
    stream = site.stream()
    site.servers[PAGES].kill()
    until(lambda: not stream.readline())
    until(lambda: "Worker exiting" in processes.said(site.servers[PAGES]))
    site.serve(PAGES)
    assert site.stream().status == 200


@pytest.mark.weekly
def test_the_servers_survive_children_that_restart_during_an_outage(processes, database):
    site = Site(processes, database)
    assert site.send("/live/sign-in").status == 200
    name = database.rpartition("dbname=")[2]
    admin = processes.enter_context(need_library("psycopg").connect(need_postgres(), autocommit=True))
    admin.execute(f"ALTER DATABASE {name} ALLOW_CONNECTIONS false")
    admin.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %s", [name])

    children = []
    for server in site.servers.values():
        children += need_library("psutil").Process(server.pid).children()
    for child in children:
        child.kill()
    until(lambda: not any(child.is_running() for child in children), PATIENCE)
    assert site.call("P", "/jobs", type="mail")[0] == 503
    assert site.send("/live/sign-in").status == 200

    admin.execute(f"ALTER DATABASE {name} ALLOW_CONNECTIONS true")
    until(lambda: site.call("P", "/jobs", type="mail")[0] == 201, PATIENCE)


def test_more_blocked_submits_than_threads_delay_no_renewal_and_no_health_check(processes, database):
    site = Site(processes, database, "--workers 1")
    queue = processes.enter_context(open_queue(database, limits=Limits(max_queued_per_tenant=1000)))
    site.call("calm", "/jobs", type="mail")
    site.call("W", "/leases/claim", capabilities=["mail"], leaseMillis=600_000)
    with ThreadPoolExecutor(40) as threads, need_library("psycopg").connect(database) as application:
        queue.submit("mail", connection=application)
        submits = [threads.submit(site.call, "P", "/jobs", type="mail") for _ in range(40)]
        until(lambda: sum(submit.done() for submit in submits) >= 12)
        assert site.call("W", "/jobs/J1/renew", generation=1, leaseMillis=600_000)[0] == 200
        assert site.send("/healthz").status == 200
        assert "earlier submits are still waiting" in str(
            [submit.result() for submit in submits if submit.done()]
        )
    assert {submit.result()[0] for submit in submits} == {201, 503}


@pytest.mark.weekly
@pytest.mark.parametrize(("most", "count"), [(4, 8), (32, 12)])
def test_submits_outlast_a_lock_of_two_seconds(processes, database, most, count):
    site = Site(processes, database, f"--workers 1 --threads {most}")
    queue = processes.enter_context(open_queue(database, limits=Limits(max_queued_per_tenant=1000)))
    site.call("P", "/jobs", type="mail")
    with ThreadPoolExecutor(count) as threads, need_library("psycopg").connect(database) as application:
        queue.submit("mail", connection=application)
        submits = [threads.submit(site.call, "P", "/jobs", type="mail") for _ in range(count)]
        assert not wait(submits, timeout=2).done
    assert {submit.result()[0] for submit in submits} == {201}


TASKS = """
import os, time
def report(context):
    time.sleep(0.3)
    is_unlucky = context.lease.job_id.endswith("7") and not os.path.exists("healthy")
    if os.path.exists("outage") or (is_unlucky and context.lease.attempt == 1):
        raise ConnectionError
    return context.lease.token
handlers = {"report": report}
"""
# As each hand-out commits, the database itself notes what is running.
WITNESS = """
CREATE TABLE public.seen (of_tenant int, of_type int, retries int, number serial);
CREATE FUNCTION public.note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO public.seen
    SELECT count(*) FILTER (WHERE tenant = NEW.tenant), count(*) FILTER (WHERE type = NEW.type),
        count(*) FILTER (WHERE type = NEW.type AND attempts > 1)
    FROM jobkit.jobs WHERE status = 'RUNNING';
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER note AFTER UPDATE ON jobkit.jobs INITIALLY DEFERRED FOR EACH ROW
WHEN (NEW.generation > OLD.generation) EXECUTE FUNCTION public.note();
"""


def watch(processes, database):
    """Write the fleet's handler. Return a queue to look at, and a connection that has the table `seen`."""
    queue = processes.enter_context(open_queue(database))
    witness = processes.enter_context(need_library("psycopg").connect(database, autocommit=True))
    queue.stats(), queue.list_jobs()  # the indexes
    witness.execute(WITNESS)
    (processes.folder / "reports.py").write_text(TASKS)
    return queue, witness


class Fleet:
    """Workers for the type "report", and two tenants that keep them busy."""

    NAMES = ("direct-1", "direct-2", "http-1", "http-2")

    def __init__(self, site, queue):
        self.site = site
        self.queue = queue
        self.workers = {}
        self.reports = []

    def start(self, name, threads=4, lease=3):
        over_http = f"jobkit worker --url {self.site.url} --token {self.site.tokens['W']}"
        line = over_http if name.startswith("http") else WORKER
        flags = f"--handlers reports --lease {lease} --id {name} --threads {threads}"
        self.workers[name] = self.site.start(f"{line} {flags}")

    def keep_busy_until(self, condition):
        def submit_and_check():
            # First attempts, which no retry budget holds back.
            if sum(job.attempts == 0 for job in self.queue.list_jobs(status="PENDING", type="report")) < 20:
                jobs = [{"type": "report", "priority": n % 3 - 1, "cost": n + 1} for n in range(10)]
                for who in ("P", "calm"):
                    _, answer = self.site.call(who, "/jobs/batch", jobs=jobs)
                    self.reports += [row["jobId"] for row in answer["rows"]]
            return condition()

        until(submit_and_check, PATIENCE)

    def wait_until_working(self, name):
        self.keep_busy_until(
            lambda: any(job.worker_id.startswith(name) for job in self.queue.list_jobs(status="RUNNING"))
        )

    def wait_until_all_work_at_once(self):
        def count_working():
            return len({job.worker_id for job in self.queue.list_jobs(status="RUNNING", type="report")})

        self.keep_busy_until(lambda: count_working() == len(self.workers))


@pytest.mark.weekly
@pytest.mark.parametrize("size", [2, 8])
@pytest.mark.parametrize("way", ["direct", "http"])
def test_a_fleet_falls_to_the_floor_in_an_outage_and_every_worker_comes_back(processes, database, way, size):
    site = Site(processes, database, f"--workers {size}" if way == "http" else "")
    queue, witness = watch(processes, database)
    (processes.folder / "healthy").touch()
    fleet = Fleet(site, queue)
    for number in range(size):
        fleet.start(f"{way}-{number}", threads=8 // size, lease=30)
    fleet.wait_until_all_work_at_once()

    def latest_totals():
        return {total for (total,) in witness.execute("SELECT of_type FROM seen ORDER BY number DESC LIMIT 10")}

    (processes.folder / "outage").touch()
    fleet.keep_busy_until(lambda: latest_totals() == {1})
    (processes.folder / "outage").unlink()
    fleet.wait_until_all_work_at_once()
    fleet.keep_busy_until(lambda: 8 in latest_totals())
    assert witness.execute("SELECT max(of_type) FROM seen").fetchone() == (8,)


def hold_a_transaction_open(site, database):
    """Run a job, and renew its lease, while 80 submits fail behind an open transaction that rolls back."""
    with (
        open_queue(database, limits=Limits(max_queued_per_tenant=1000)) as queue,
        ThreadPoolExecutor(80) as threads,
        need_library("psycopg").connect(database) as application,
    ):
        job_id = queue.submit("export", tenant="bolt")
        lease = queue.poll("w", 15_000, types=["export"])
        queue.submit("export", connection=application)
        submits = [threads.submit(site.call, "calm", "/jobs", type="export") for _ in range(80)]

        def renew_and_check():
            assert site.call("W", f"/jobs/{job_id}/renew", generation=1, leaseMillis=15_000)[0] == 200
            assert site.send("/healthz").status == 200
            return not wait(submits, timeout=0.5).not_done

        until(renew_and_check)
        application.rollback()
        assert {submit.result()[0] for submit in submits} == {503}
        queue.complete(job_id, lease.token, lease.token)
    return job_id


@pytest.mark.weekly
def test_a_soak_with_a_flood_kills_and_restarts_loses_no_job_and_exceeds_no_limit(processes, database):
    site = Site(processes, database)
    queue, witness = watch(processes, database)

    mail = {"type": "mail", "payload": {"to": "bo"}}
    assert site.call("P", "/jobs/batch", jobs=[mail] * 999)[0] == 200
    assert [site.call(who, "/jobs", **mail)[0] for who in ("P", "P", "calm")] == [201, 429, 201]
    site.start(WORKER)
    until(lambda: queue.view("J200").status == "SUCCEEDED", PATIENCE)
    assert queue.view("J1001").status == "SUCCEEDED", "the calm tenant doesn't wait for the flood"

    def peaks():
        return witness.execute("SELECT max(of_tenant), max(of_type), max(retries) FROM seen").fetchone()

    fleet = Fleet(site, queue)
    for name in Fleet.NAMES:
        fleet.start(name)
    site.stream()
    for name in Fleet.NAMES:
        fleet.wait_until_working(name)
        processes.kill(fleet.workers[name])
        fleet.start(name)
    fleet.wait_until_working("http")
    fleet.reports.append(hold_a_transaction_open(site, database))
    for stop in (signal.SIGTERM, signal.SIGKILL):
        fleet.wait_until_working("http")
        for server, process in site.servers.items():
            process.send_signal(stop)
            process.wait(PATIENCE)
            processes.kill(process)
            site.serve(server)
    fleet.wait_until_working("http")
    processes.kill(site.nginx)
    site.start_nginx()
    fleet.keep_busy_until(lambda: peaks()[0] >= 5 and peaks()[1] >= 8)
    witness.execute(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
        "WHERE datname = current_database() AND application_name = 'jobkit'"
    )
    queue.close()
    (processes.folder / "healthy").touch()
    calm_from = len(fleet.reports)

    def successful_workers():
        new_jobs = fleet.reports[calm_from:]
        done = [job.id for job in queue.list_jobs(status="SUCCEEDED", type="report") if job.id in new_jobs]
        return {queue.history(job_id)[-1].worker_id for job_id in done}

    fleet.keep_busy_until(lambda: successful_workers() == set(Fleet.NAMES))

    until(lambda: queue.stats().by_status["SUCCEEDED"] == 1001 + len(fleet.reports), 2 * PATIENCE)
    assert queue.stats().attempts_expired > 0
    for job_id in fleet.reports:
        (done,) = (attempt for attempt in queue.history(job_id) if attempt.outcome == "succeeded")
        assert queue.view(job_id).result == f"{job_id}:{done.generation}"
    # Beside at most 7 first attempts, the budget allows 2 retries.
    assert peaks() in {(5, 8, 1), (5, 8, 2)}
