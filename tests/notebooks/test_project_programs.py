"""The programs of the learner's project, as a learner runs them outside the lesson."""

# ruff: noqa: F811 - imported fixtures

import os
import re
import runpy
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import textwrap
from concurrent.futures import ThreadPoolExecutor
from contextlib import chdir, closing, contextmanager, suppress
from pathlib import Path

import lesson
import psutil
import pytest
from lesson.props.your_queue_for_real.relay import GIVEN

from exercises.harness.disk import Disk
from tests.cases import weekly
from tests.children import Child
from tests.notebooks.for_real import QUEUE, SOLUTION, WINS_SEVEN, answer, answers, edited  # noqa: F401
from tests.patience import PATIENCE, until

CLIENT = runpy.run_path(str(GIVEN / "client.py"))
queue = CLIENT["Remote"]("queue")
bank = CLIENT["Remote"]("bank")
# Without any installed package. On Windows, `sys.executable` is only a launcher.
PYTHON = [sys._base_executable, "-S", "-E"]
BANK_AS_ON_WINDOWS = "import bank, socket; vars(socket).pop('AF_UNIX', 0); bank.serve('bank', bank.Bank)"


@pytest.fixture
def project(answer, monkeypatch):  # noqa: ARG001 - the project's queue
    """A new project, which is also the current folder."""
    project = lesson.Project()
    monkeypatch.chdir(project.folder)
    return project


@contextmanager
def running(*arguments, ready="is ready"):
    """Run a program during the block, and yield a function that returns its output so far."""
    log = Path("output.log")

    def output():
        return log.read_text("utf-8", "replace")

    with log.open("wb") as file, Child([*PYTHON, *arguments], stdout=file, stderr=file) as program:
        until(lambda: ready in output() or program.poll() is not None)
        assert program.poll() is None, output()
        children = psutil.Process(program.pid).children()
        try:
            yield output
        finally:
            if os.name != "posix":  # a test has no console in which to press Ctrl+C
                for child in children:
                    child.kill()
    until(lambda: not any(child.is_running() for child in children))


def output_of(*arguments):
    ended = subprocess.run([*PYTHON, *arguments], capture_output=True, text=True, check=False, timeout=PATIENCE)
    return ended.stdout + ended.stderr


def edit(name, *pairs):
    Path(name).write_text(edited(Path(name).read_text("utf-8"), *pairs), "utf-8")


@pytest.mark.slow
@pytest.mark.usefixtures("project")
def test_fifty_simultaneous_callers_all_get_a_response():
    with running("server.py"), ThreadPoolExecutor(50) as callers:
        job_ids = set(callers.map(queue.submit, ["greeting"] * 200, ["Ann"] * 200))
    assert len(job_ids) == 200


@pytest.mark.usefixtures("project")
def test_without_unix_sockets_a_server_ignores_a_caller_without_the_secret(monkeypatch):
    monkeypatch.delattr(socket, "AF_UNIX", raising=False)
    with running("-c", BANK_AS_ON_WINDOWS) as output:
        port, secret = Path("bank.sock").read_bytes().split()
        for wrong in b"", secret[:-1], secret[:-1] + b"x":
            with socket.create_connection(("127.0.0.1", int(port)), PATIENCE) as caller:
                assert bank.payments() == []  # a silent caller blocks nobody
                caller.sendall(wrong + b'["pay", ["Ann", 40], {"key": "a long key"}]\n')
                with suppress(ConnectionResetError):
                    assert caller.recv(99) == b""
        assert bank.payments() == []
        assert len(output().splitlines()) == 1


def test_without_unix_sockets_each_start_listens_on_loopback_with_a_new_secret(tmp_path, monkeypatch):
    monkeypatch.delattr(socket, "AF_UNIX", raising=False)
    listen = runpy.run_path(str(GIVEN / "serving.py"))["listen"]
    first, first_secret = listen(tmp_path / "bank.sock")
    second, second_secret = listen(tmp_path / "bank.sock")
    with first, second:
        assert first.getsockname()[0] == "127.0.0.1"
        assert first_secret != second_secret


@pytest.mark.skipif(os.name != "posix", reason="Python on Windows has no Unix sockets")
@pytest.mark.usefixtures("project")
def test_only_its_owner_can_open_a_unix_socket():
    with running("bank.py"):
        assert Path("bank.sock").is_socket()
        assert Path("bank.sock").stat().st_mode & 0o077 == 0


def test_the_store_does_what_the_store_of_the_checks_does(tmp_path):
    def use(store):
        store.update({"J2": [2], "J10": [10], "": 0, "Łuk\0": 1, "007": 7, "7": None})
        store["J2"].append("only in a copy")
        del store[""]
        store.sync()
        with pytest.raises(KeyError):
            del store["J3"]
        return store.pop("7"), store.get("J3", 3), "J2" in store, len(store), list(store.items())

    store = runpy.run_path(str(GIVEN / "store.py"))["Store"](str(tmp_path / "queue.db"))
    with closing(store.db):
        # A class gets `__annotations__` as soon as anything reads it, such as an earlier test.
        missing = set(dir(Disk([]))) - set(dir(store)) - {"__annotations__"}
        assert missing == {"image", "_bytes"}  # the grader's own
        assert use(store) == use(Disk([]))


QUEUES_WITH_FULL_POINTS = {
    "the solution": [],
    "syncs": [
        "self.store[job.id] = job",
        "self.store[job.id] = job; type(self.store) is dict or self.store.sync()",
    ],
    "closes": ["    def _save(", "    def __del__(self): getattr(self.store, 'close', int)()\n    def _save("],
    "error as an enum": [
        '"lease expired"',
        "Why.LATE",
        "def band_of",
        "class Why(StrEnum): LATE = 'lease expired'\ndef band_of",
    ],
    "plain enum": ["StrEnum", "Enum", '= "RUNNING"', "= 2"],
    "lowercase statuses": ['= "RUNNING"', '= "running"', '= "DEAD"', '= "dead"'],
    "no policy class": ["RetryPolicy", "Unused"],
    "view expires": [
        "job = self._find(job_id)\n            return",
        "self._expire_due(); job = self._find(job_id); return",
    ],
}


def set_time(millis):
    Path("now").write_text(str(millis))


@pytest.mark.sampled(1)
@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("kind", QUEUES_WITH_FULL_POINTS)
def test_the_server_prints_each_event_once_with_any_correct_queue(answer, kind):
    answer.write_text(edited(QUEUE, *QUEUES_WITH_FULL_POINTS[kind]), encoding="utf-8")
    with chdir(answer.parents[1]):
        lesson.Project()
    edit("clocks.py", "time.time_ns() // 1_000_000", "int(open('now').read())")
    edit("server.py", "(10, 100, 200)", "(2, 0, 0)")
    set_time(0)
    with running("server.py"):
        queue.submit("greeting", "Ann")
        queue.poll("A", 10)

    set_time(10)
    with running("server.py") as output:
        lease = queue.poll(worker_id="B", lease_millis=10)
        queue.fail(error="oops \ud800", job_id="J1", token=lease.token)  # no encoding has that character
        queue.retry_dead("J1")
        queue.fail("J1", queue.poll("A", 10).token, "lease expired")
        queue.renew("J1", queue.poll("A", 10).token, 10)
        set_time(20)
        with pytest.raises(CLIENT["IllegalStateError"]):
            queue.fail("J1", "T", "too late")
        assert queue.view("J1").status == "DEAD"
        assert output_of("shop.py").startswith("J1 (greeting) is dead: lease expired\n")  # without the bank
        queue.retry_dead("J1")
        lease = queue.poll("A", 10)
        with pytest.raises(RuntimeError, match="UnknownJobError"):
            queue.view("J404")
        queue.complete("J1", lease.token)
        assert queue.poll("A", 10) is None
    assert re.findall(r"(?m)^(?:J1|Rejected).*", output()) == [
        "J1's lease expired.",
        "J1 (greeting) is leased to B, attempt 2.",
        r"J1 failed: oops \ud800",
        r"J1 is dead: oops \ud800",
        "J1 (greeting) is leased to A, attempt 1.",
        "J1 failed: lease expired",
        "J1 (greeting) is leased to A, attempt 2.",
        "J1's lease expired.",
        "J1 is dead: lease expired",
        "Rejected fail: T is not the token of a current lease on J1",
        "J1 (greeting) is leased to A, attempt 1.",
        "J1 is completed.",
    ]


@pytest.mark.usefixtures("project")
def test_the_shop_lists_payments_while_the_queue_is_down():
    with running("bank.py"):
        bank.pay("Ann", 40)
        assert output_of("shop.py").startswith("Ann: $40\nThere was no response from the queue")


@pytest.mark.usefixtures("project")
def test_run_all_shows_why_a_server_does_not_start():
    Path("bank.py").write_text("1 / 0")
    output = output_of("run-all.py")
    assert "bank    | ZeroDivisionError" in output
    assert output.endswith("The bank couldn't start. Its error is above.\n")
    assert "no response from the queue" in output_of("shop.py", "Ann", "1")


@pytest.mark.usefixtures("project")
def test_run_all_works_before_the_puzzle_and_from_another_folder():
    with chdir(".."), running("my-queue/run-all.py", ready="Ctrl+C") as output:
        assert "Started simple_worker.py" in output()
    assert [path for path in Path().iterdir() if path.is_socket()] == []


@pytest.mark.slow
@pytest.mark.parametrize("worker", [SOLUTION, weekly(WINS_SEVEN)], ids=["wins eight", "wins seven"])
def test_the_readme_works_in_a_copy_without_jobkit(project, worker, tmp_path, monkeypatch):
    project.save_worker(worker)
    monkeypatch.chdir(shutil.copytree(project.folder, tmp_path / "somewhere else"))
    readme = Path("README.md").read_text("utf-8")
    start, submit, greet, list_all, redrive, test = map(
        shlex.split, re.findall(r"(?m)^    python3 (.*)", readme)
    )
    handler = re.search(r"(?m)^    if lease.*\n(     .*\n)+", readme)[0]
    dead_letter = re.search(r"(?m)^    (J2 .*\n)", readme)[1]

    assert output_of(*submit) == "There was no response from the queue. Is it running in this folder?\n"
    with running(*start, ready="Ctrl+C") as output:
        assert output_of(*start) == "The queue is already running in this folder. Stop it first.\n"
        assert output_of("server.py") == "The queue is already running in this folder.\n"
        assert output_of(*submit).startswith("Ann's invoice is J1")
        until(lambda: "J1 is completed." in output())

    edit("worker.py", "continue\n", "continue\n" + textwrap.indent(handler, "    "))
    with running(*start, ready="Ctrl+C") as output:
        assert output_of(*greet) == "J2\n"
        until(lambda: "J2 is dead" in output())
        assert output_of(*list_all) == dead_letter + "Ann: $40\n"

    edit("worker.py", "uppr", "upper")
    with running(*start, ready="Ctrl+C") as output:
        assert output_of(*redrive) == "Dead letters redriven: 1\n"
        until(lambda: "Hello, ANN" in output() and "J2 is completed." in output())
        assert output_of(*list_all) == "Ann: $40\n"
    assert output_of(*test).endswith("OK\n")


@pytest.mark.slow
@pytest.mark.skipif(os.name != "posix", reason="a test has no console in which to press Ctrl+C")
@pytest.mark.usefixtures("project")
def test_ctrl_c_that_reaches_the_programs_first_prints_no_traceback():
    with running("run-all.py", ready="Ctrl+C") as output:
        for process_id in re.findall(r"process id is (\d+)", output()):
            os.kill(int(process_id), signal.SIGINT)
        assert "Ann's invoice is J1" in output_of("shop.py", "Ann", "1")
        until(lambda: "J1 is completed." in output())
    assert "Traceback" not in output()
    assert "Stopped. Your jobs stay on disk." in output()
