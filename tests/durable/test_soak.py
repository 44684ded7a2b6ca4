"""Many clients use one store at full speed, while workers freeze, die, fork or read the store's files.

Meanwhile, the rules keep changing. Nobody else stalls, and no job is lost.
"""

import os
import sqlite3
import subprocess
import sys
import threading
from collections import Counter
from contextlib import closing, suppress
from itertools import count, pairwise
from random import Random

import pytest
from psycopg.pq import TransactionStatus

from jobqueue import (
    DeficitRoundRobin,
    DispatchLimit,
    IllegalStateError,
    Jitter,
    Limits,
    RetryBudget,
    RetryPolicy,
    StrictPriority,
    SystemClock,
    WeightedBands,
    open_queue,
)
from jobqueue.stores.secondary_indexes import NEEDS
from jobqueue.stores.sqlite import file_locks
from tests.children import Child
from tests.contract.together import run_together
from tests.durable.connections import database, url_of  # noqa: F401 - a fixture
from tests.durable.stranger import no_deadlock
from tests.patience import PATIENCE, until
from tests.worker.boards import COMMAND, ROOT

pytestmark = pytest.mark.long

WORKERS, ROUNDS, AT_ONCE, FREEZES = 4, 60, 20, 8
LEASE_MILLIS = 1000
STALL_MILLIS = 10_000
"""A longer wait for a lock is a `StoreError`, which fails the test."""

# Each has values under which the soaks' jobs still get done.
CHANGING_RULES = {
    "scheduler": [
        StrictPriority(),
        WeightedBands(),
        WeightedBands("HNL", aging_millis=100),
        WeightedBands(tenants=DeficitRoundRobin(3)),
    ],
    "limits": [Limits(), Limits(max_running_per_tenant=16), Limits(max_queued=10**6)],
    "jitter": [None, Jitter.full()],
    "retry_budget": [None, RetryBudget(floor=16)],
    "dispatch_limit": [None, DispatchLimit(32, floor=16)],
    "max_run_millis": [None, 600_000],
    "keep_finished": [None, 10**6],
}


def draw_rule(dice, names=tuple(CHANGING_RULES)):
    name = dice.choice(names)
    return {name: dice.choice(CHANGING_RULES[name])}


class Soak:
    """The roles, and what they have done."""

    def __init__(self, change_a_rule):
        self._change_a_rule = change_a_rule
        self.ids = []
        self.completed = []
        self.freezes = 0
        self.is_over = threading.Event()
        self._one_is_frozen = threading.Lock()
        self._progress = threading.Condition()
        self._last_began_at = {"sweep": 0, "poll": 0}  # of the calls that have returned

    def produce(self, queue, dice):
        for round_ in count():
            if self.is_over.is_set() or (round_ >= ROUNDS and self.freezes >= FREEZES):
                return
            self._change_a_rule(dice)
            for tenant in dice.choices("abc", k=AT_ONCE):
                self.ids.append(queue.submit("mail", priority=dice.randint(-3, 1), tenant=tenant))
            with suppress(IllegalStateError):
                queue.cancel(dice.choice(self.ids[-AT_ONCE:]))
            queue.redrive_many([job.id for job in queue.dead_letters()], actor="ann", note="")

    def sweep(self, queue, _):
        while not self.is_over.is_set():
            self._watched("sweep", queue.sweep)

    def work(self, queue, dice):
        self._freeze_now_and_then(queue._database, dice)
        while not self.is_over.is_set():
            for lease in self._watched("poll", lambda: queue.poll_many("w", LEASE_MILLIS, 8)):
                report = dice.choice([queue.complete, queue.complete, queue.fail, queue.release, None])
                with suppress(IllegalStateError):  # the lease has expired
                    if report is not None:
                        report(lease.job_id, lease.token)
                    if report == queue.complete:
                        self.completed.append(lease.job_id)

    def _watched(self, name, call):
        began_at = SystemClock().now()
        answer = call()
        with self._progress:
            self._last_began_at[name] = max(self._last_began_at[name], began_at)
            self._progress.notify_all()
        return answer

    def _freeze_now_and_then(self, database, dice):  # noqa: F811 - not the fixture
        send = database._send_statements

        def send_and_maybe_freeze(*texts, **options):
            cursor = send(*texts, **options)
            is_in_transaction = cursor.connection.info.transaction_status is TransactionStatus.INTRANS
            is_time = is_in_transaction and self.freezes < FREEZES and dice.random() < 0.05
            if is_time and self._one_is_frozen.acquire(blocking=False):
                self._stand_still()
                self.freezes += 1
                self._one_is_frozen.release()
            return cursor

        database._send_statements = send_and_maybe_freeze

    def _stand_still(self):
        """Keep this worker's locks until its leases have expired, and others have polled and swept since."""
        expired_at = SystemClock().now() + LEASE_MILLIS
        with self._progress:
            others_went_on = self._progress.wait_for(
                lambda: min(self._last_began_at.values()) > expired_at, STALL_MILLIS / 1000
            )
        assert others_went_on, "the others pause while a worker is frozen"


@pytest.mark.parametrize(
    ("scheduler", "do_rules_change"),
    [(WeightedBands(aging_millis=100), False), (StrictPriority(), False), (WeightedBands(), True)],
    ids=["fair with aging", "strict", "changing rules"],
)
def test_nobody_stalls_beside_frozen_workers_and_histories_are_in_order(postgres, scheduler, do_rules_change):
    def change_a_rule(dice):
        # Under a limit on running jobs, a frozen poll can hold up the others.
        names = ["scheduler", "scheduler", "jitter", "max_run_millis", "keep_finished"]
        if do_rules_change:
            postgres.open(busy_timeout_millis=STALL_MILLIS, **draw_rule(dice, names)).close()

    options = {"scheduler": scheduler, "busy_timeout_millis": STALL_MILLIS, "connections": 1}
    queues = [postgres.open(SystemClock(), RetryPolicy(3, 0, 0), **options) for _ in range(WORKERS + 2)]
    for need in NEEDS:  # to make an index stops the writers
        queues[0]._session.indexes.provide(need)
    soak = Soak(change_a_rule)
    roles = [soak.produce, soak.sweep, *[soak.work] * WORKERS]

    def play(number):
        try:
            roles[number](queues[number], Random(number))  # noqa: S311 - no secret
        finally:
            soak.is_over.set()

    with no_deadlock(queues):
        run_together(len(queues), play, timeout=300)
    ids, completed = soak.ids, soak.completed
    histories = {job_id: queues[0].history(job_id) for job_id in ids}
    overlaps = [
        (job_id, after.generation)
        for job_id, history in histories.items()
        for before, after in pairwise(history)
        if after.started_at < before.ended_at
    ]
    assert overlaps == []
    successes = [job_id for job_id in ids for attempt in histories[job_id] if attempt.outcome == "succeeded"]
    assert Counter(successes) == Counter(completed) == Counter({*completed})
    assert {attempt.outcome for history in histories.values() for attempt in history} >= {"released", "expired"}


TASKS = """
import os, shutil, sys
from jobqueue import open_queue

queue = open_queue(os.environ["JOBKIT_DB"])
acknowledged = os.open("acknowledged", os.O_WRONLY | os.O_APPEND | os.O_CREAT)

def order(context):
    payload = f"for-{context.lease.token}"
    os.write(acknowledged, f"{queue.submit('receipt', payload)} {payload}\\n".encode())

def backup(context):
    try:
        shutil.make_archive(f"backup-{os.getpid()}", "zip", "data")
    except PermissionError:
        return "rejected"
    return "zipped"

def render(context):
    child = os.fork()
    if child == 0:
        order(context)
        sys.exit()
    assert os.waitpid(child, 0)[1] == 0

handlers = {"order": order, "backup": backup, "render": render, "receipt": lambda _: None}
"""


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the second set of locks")
@pytest.mark.parametrize(("store", "has_locks"), [("sqlite", True), ("sqlite", False), ("postgres", True)])
def test_no_job_is_lost_while_workers_zip_the_stores_folder_fork_and_are_killed(
    store, has_locks, tmp_path, request, monkeypatch
):
    monkeypatch.setattr(file_locks, "IS_SUPPORTED", has_locks)
    set_locks = f"from jobqueue.stores.sqlite import file_locks; file_locks.IS_SUPPORTED = {has_locks}"
    (tmp_path / "tasks.py").write_text(set_locks + TASKS)
    (tmp_path / "data").mkdir()
    path = tmp_path / "data" / "jobs.db"
    url = f"sqlite:///{path}" if store == "sqlite" else url_of(request.getfixturevalue("database"))

    def start_worker():
        flags = ["--handlers", "tasks", "--threads", "4", "--lease", "5", "--max-attempts", "20"]
        environment = os.environ | {"PYTHONPATH": str(ROOT), "JOBKIT_DB": url}
        return Child([*COMMAND, "worker", *flags], cwd=tmp_path, env=environment, stdout=subprocess.DEVNULL)

    def count_unfinished():
        with open_queue(url) as queue:  # like each producer, it leaves the workers alone with the files
            counts = queue.stats().by_status
        return counts["PENDING"] + counts["RUNNING"]

    workers = [start_worker(), start_worker()]
    payloads = {}
    dice = Random(0)  # noqa: S311 - no secret
    for round_ in range(150):
        with open_queue(url, **draw_rule(dice)) as queue:
            for job_type in ["backup", "render", *["order"] * 18]:
                payloads[queue.submit(job_type, f"round-{round_}")] = f"round-{round_}"
        until(lambda: count_unfinished() < 60)
        assert [worker.poll() for worker in workers] == [None, None]
        if round_ % 15 == 14:
            workers.pop(0).kill()
            workers.append(start_worker())
    until(lambda: count_unfinished() == 0)
    for worker in workers:
        worker.terminate()
        worker.wait(PATIENCE)

    receipts = [line.split() for line in (tmp_path / "acknowledged").read_text().splitlines()]
    assert len(dict(receipts)) == len(receipts) >= 150 * 19
    payloads.update(receipts)
    with open_queue(url) as queue:
        assert {job_id: queue.payload(job_id) for job_id in payloads} == payloads
        outcomes = Counter(attempt.outcome for job_id in payloads for attempt in queue.history(job_id))
        backups = {job.result for job in queue.list_jobs(type="backup", limit=150)}
    assert (outcomes["succeeded"], outcomes["failed"]) == (len(payloads), 0)
    assert backups == {"zipped" if has_locks else "rejected"}
    if store == "sqlite":
        assert list(path.parent.iterdir()) == [path]
        with closing(sqlite3.connect(path)) as connection:
            assert connection.execute("PRAGMA integrity_check").fetchall() == [("ok",)]


CHARGES = """
import os

starts = os.open("starts", os.O_WRONLY | os.O_APPEND | os.O_CREAT)

def charge(context):
    os.write(starts, f"{context.lease.job_id}\\n".encode())
    raise TimeoutError

handlers = {"charge": charge}
"""


@pytest.mark.parametrize("store", ["sqlite", "postgres"])
def test_each_job_starts_as_often_as_the_rules_of_its_time_allow(store, tmp_path, request):
    """Workers without flags stay up, while one program keeps changing the attempts, and another the rest."""
    (tmp_path / "tasks.py").write_text(CHARGES)
    url = f"sqlite:///{tmp_path}/jobs.db" if store == "sqlite" else url_of(request.getfixturevalue("database"))
    environment = os.environ | {"PYTHONPATH": str(ROOT), "JOBKIT_DB": url}
    command = [*COMMAND, "worker", "--handlers", "tasks", "--threads", "4"]
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    allowed = {}
    dice = Random(0)  # noqa: S311 - no secret

    def change_a_rule_and_see_all_dead():
        with open_queue(url, **draw_rule(dice)) as other:
            return other.stats().by_status["DEAD"] == len(allowed)

    open_queue(url).close()
    with (
        Child(command, cwd=tmp_path, env=environment, **quiet),
        Child(command, cwd=tmp_path, env=environment, **quiet),
    ):
        for _ in range(100):
            max_attempts = dice.randint(1, 4)
            with open_queue(url, policy=RetryPolicy(max_attempts, 0, 0)) as queue:
                jobs = [
                    {"type": "charge", "priority": dice.randint(-1, 1), "tenant": tenant}
                    for tenant in "abc" * 7
                ]
                allowed |= dict.fromkeys(queue.submit_many(jobs), max_attempts)
            until(change_a_rule_and_see_all_dead)
    assert Counter((tmp_path / "starts").read_text().split()) == allowed
