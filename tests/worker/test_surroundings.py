"""A worker's process among others: closed and full pipes, a held GIL, and the signals of a supervisor."""

import ctypes
import os
import signal
import threading
from contextlib import suppress

import pytest

from jobqueue import JobQueue, RetryPolicy, SystemClock, Worker, open_queue
from tests.children import Child
from tests.patience import PATIENCE, until
from tests.worker.boards import COMMAND, ROOT, says, worker_process
from webui.cli import backlog as backlogs

pytestmark = pytest.mark.skipif(os.name == "nt", reason="Windows has no such signals and pipes")


@pytest.fixture
def start(tmp_path):
    """Return a function that submits jobs and starts a worker, with Python's usual buffers."""
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTHONUNBUFFERED": ""}
    processes = []

    def started(source, jobs, *, shell="", **pipes):
        (tmp_path / "tasks.py").write_text(source, encoding="utf-8")
        queue.submit_many(["mail"] * jobs)
        flags = ["worker", "--handlers", "tasks", "--db", "sqlite:///jobs.db", "--grace", "0"]
        command = ["sh", "-c", f'exec "$@" {shell}', "sh", *(one for one in COMMAND if one != "-u"), *flags]
        processes.append(Child(command, cwd=tmp_path, env=environment, **pipes))
        return queue, processes[-1]

    with open_queue(f"sqlite:///{tmp_path}/jobs.db") as queue:
        yield started
    for process in processes:
        process.kill()
        process.wait()


@pytest.fixture
def pipe():
    ends = os.pipe()
    yield ends
    for end in ends:
        os.close(end)


def fill(descriptor):
    os.set_blocking(descriptor, False)
    for size in (4096, 1):
        with suppress(BlockingIOError):
            while True:
                os.write(descriptor, b"\n" * size)
    os.set_blocking(descriptor, True)


TALKS = """
import subprocess, sys
def mail(_):
    sys.stdin.read()
    for stream in (sys.stdout, sys.stderr):
        print("text", file=stream, flush=True)
        stream.buffer.write(b"bytes")
        stream.close()
    subprocess.run("echo child && echo child >&2", shell=True, check=True)
handlers = {"mail": mail}
"""


@pytest.mark.slow
@pytest.mark.parametrize("shell", ["<&- >&- 2>&-", "</dev/null"], ids=["closed", "the reader is gone"])
def test_closed_streams_cost_no_attempt(start, pipe, shell):
    os.dup2(pipe[1], pipe[0])  # it closes the reading end, and keeps its number for the fixture
    queue, process = start(TALKS, 2, shell=shell, stdout=pipe[1], stderr=pipe[1])
    until(lambda: queue.history("J2") and queue.history("J2")[0].outcome)
    assert [queue.view(job_id).last_error for job_id in ("J1", "J2")] == [None, None]
    process.terminate()
    assert process.wait(PATIENCE) == 0


WRAPS_THE_BUFFER = """
import io, sys
def mail(context):
    print("sent", context.lease.job_id, file=io.TextIOWrapper(sys.stdout.buffer, "utf-8"), flush=True)
handlers = {"mail": mail}
"""


@pytest.mark.slow
def test_a_handlers_own_wrapper_leaves_stdout_open_for_later_jobs(start, tmp_path):
    with (tmp_path / "log").open("w") as log:
        queue, process = start(WRAPS_THE_BUFFER, 2, stdout=log, stderr=log)
    assert until(lambda: queue.history("J2") and queue.history("J2")[0].outcome) == "succeeded"
    process.terminate()
    assert process.wait(PATIENCE) == 0
    printed = (tmp_path / "log").read_text()
    assert "sent J2" in printed
    assert "J2 done" in printed


LOOKS_AT_STREAMS = """
import logging, sys
logging.basicConfig(stream=sys.__stderr__)
def mail(_):
    are_pythons = sys.stdout is sys.__stdout__ and sys.stderr is sys.__stderr__
    raise RuntimeError(f"{sys.stdout.name} {sys.stderr.buffer.name} {are_pythons}")
handlers = {"mail": mail}
"""


@pytest.mark.slow
def test_the_streams_are_still_pythons_own_and_a_traceback_is_printed_once(start, tmp_path):
    with (tmp_path / "log").open("w") as log:
        queue, process = start(LOOKS_AT_STREAMS, 1, stdout=log, stderr=log)
    assert until(lambda: queue.view("J1").last_error) == "RuntimeError: <stdout> <stderr> True"
    process.terminate()
    assert process.wait(PATIENCE) == 0
    failures = [attempt for attempt in queue.history("J1") if attempt.outcome == "failed"]
    assert (tmp_path / "log").read_text().count("raise RuntimeError") == len(failures)


PRINTS_AT_LAST = """
def mail(context):
    if context.lease.job_id == "J3":
        open("begun", "w").close()
        {}
handlers = {{"mail": mail}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(("last", "status"), [("pass", "SUCCEEDED"), ("print(flush=True)", "PENDING")])
def test_with_a_full_pipe_a_worker_does_its_jobs_and_ends_on_sigterm(tmp_path, start, pipe, last, status):
    fill(pipe[1])
    queue, process = start(PRINTS_AT_LAST.format(last), 3, stdout=pipe[1], stderr=pipe[1])
    until((tmp_path / "begun").exists)
    process.terminate()
    assert process.wait(PATIENCE) == 0
    assert [queue.view(f"J{number}").status for number in (1, 2, 3)] == ["SUCCEEDED", "SUCCEEDED", status]


def test_lines_wait_for_their_reader_and_too_many_are_counted(pipe, monkeypatch):
    monkeypatch.setattr(backlogs, "MAX_WAITING_LINES", 3)
    fill(pipe[1])
    printed, is_read = [], threading.Event()
    backlog = backlogs.LogBacklog(lambda count: printed.append(f"{count} dropped"))
    with open(pipe[1], "w", encoding="utf-8", closefd=False) as stream:
        for line in range(5):
            backlog.print_or_enqueue(stream, 1, lambda line=line: is_read.wait(20) and printed.append(line))
    assert printed == []
    is_read.set()
    backlog.wait_until_printed()
    assert printed == [0, 1, 2, "2 dropped"]


@pytest.mark.slow
def test_a_handler_that_holds_the_gil_past_its_lease_is_named_as_the_cause(caplog):
    queue = JobQueue(SystemClock(), RetryPolicy(1, 0, 0))
    queue.submit("solve")
    Worker(queue, {"solve": lambda _: ctypes.PyDLL(None).sleep(1)}, worker_id="w", lease_millis=900).run_once()
    (warning,) = caplog.messages
    assert warning.startswith("J1 lost its lease: the process was stalled for ")
    assert "GIL" in warning


WITH_A_CHILD = """
import subprocess
@handler("mail")
def mail(_):
    subprocess.run("echo begun; cat go", shell=True, check=True)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("signals_children", "outcome"),
    [(False, "succeeded"), (True, "failed")],
    ids=["KillMode=mixed, or Docker", "systemd's default"],
)
def test_a_supervisors_stop_loses_no_job(tmp_path, signals_children, outcome):
    """The handler waits for a child process, which ends when the test lets it."""
    os.mkfifo(tmp_path / "go")
    own_group = [COMMAND[0], "-c", "import os, sys; os.setsid(); os.execv(sys.argv[1], sys.argv[1:])"]
    with worker_process(tmp_path, WITH_A_CHILD, "--batch", "2", before=own_group) as (queue, process):
        queue.submit_many(["mail", "mail"])
        says(process, "begun")
        with (tmp_path / "go").open("w"):
            (os.killpg if signals_children else os.kill)(process.pid, signal.SIGTERM)
            says(process, "J2 released")
        assert process.wait(PATIENCE) == 0
        assert [attempt.outcome for attempt in queue.history("J1")] == [outcome]
        assert queue.view("J1").status == ("PENDING" if signals_children else "SUCCEEDED")
        assert (queue.view("J2").status, queue.view("J2").attempts) == ("PENDING", 0)
