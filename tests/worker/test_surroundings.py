"""A worker's process among others: closed and full pipes, a held GIL, and the signals of a supervisor."""

import ctypes
import os
import signal
import subprocess
import sys
import threading
from contextlib import suppress

import pytest

from jobqueue import JobQueue, RetryPolicy, SystemClock, Worker, open_queue
from tests.children import Child, in_a_child
from tests.patience import PATIENCE, until
from tests.worker.boards import COMMAND, ROOT, says, worker_process
from webui.cli.queue import backlog as backlogs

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


@pytest.mark.filterwarnings("ignore:This process:DeprecationWarning")
def test_a_forked_child_can_log_although_another_thread_was_logging():
    backlog = backlogs.LogBacklog(print)
    holder = threading.Thread(target=backlog._change.acquire)
    holder.start()
    holder.join()
    with in_a_child(lambda: backlog.print_or_enqueue(sys.stdout, 1, print)):
        pass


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


FORKS = """
import asyncio, os, sys
def work(parent_part):
    child = os.fork()
    if child:
        return parent_part(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    left_open = open("written", "a")
    left_open.write("once")
    {ending}
def plain(_):
    return work(str)
async def asynchronous(_):
    exit_code = work(str)
    # This needs the event loop's wake-up socket, which a child must leave alone.
    return exit_code and await asyncio.to_thread(str, exit_code)
handlers = dict(mail={handler})
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("handler", "ending", "exit_code", "printed"),
    [
        ("plain", "sys.exit()", "0", ""),
        ("plain", "print('bye'); sys.exit(3)", "3", "bye"),
        ("plain", "sys.exit('no fonts')", "1", "no fonts"),
        ("plain", "1 / 0", "1", "ZeroDivisionError"),
        ("plain", "return", "0", ""),
        ("asynchronous", "sys.exit(3)", "3", ""),
        ("asynchronous", "return", "0", ""),
    ],
)
def test_a_handlers_forked_child_ends_without_a_report(start, tmp_path, *, handler, ending, exit_code, printed):
    source = FORKS.format(handler=handler, ending=ending)
    queue, process = start(source, 1, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    until(lambda: queue.view("J1").status == "SUCCEEDED" or queue.view("J1").last_error)
    assert (queue.view("J1").result, queue.view("J1").attempts) == (exit_code, 1)
    assert (tmp_path / "written").read_text() == "once"
    process.terminate()
    assert printed in process.communicate(timeout=PATIENCE)[0]


HARMS_ITS_STORE = """
import os, shutil, sqlite3
def corrupt():
    with sqlite3.connect("jobs.db") as own:
        own.execute("PRAGMA writable_schema = ON")
        own.execute("UPDATE sqlite_master SET sql = 'garbage' WHERE name = 'jobs'")
        own.execute("PRAGMA schema_version = 9999")
def mail(_):
    {harm}
handlers = dict(mail=mail)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("harm", "reason"),
    [
        ("corrupt()", "malformed"),
        ("shutil.copy('jobs.db', 'copy'); os.replace('copy', 'jobs.db')", "jobs.db was replaced"),
        ("os.remove('jobs.db-wal')", "jobs.db-wal was deleted"),
        pytest.param(
            "os.remove('jobs.db')",
            "jobs.db was deleted",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="elsewhere it could have been moved"),
        ),
    ],
)
def test_a_worker_stops_with_status_1_if_its_store_is_damaged(start, harm, reason):
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    _, process = start(HARMS_ITS_STORE.format(harm=harm), 1, **pipes)
    log, error = process.communicate(timeout=PATIENCE)
    assert process.returncode == 1
    assert error.startswith("Error: the worker has stopped, because its store has become unusable")
    assert reason in error
    assert "keeps trying" not in log


@pytest.mark.slow
def test_a_worker_waits_for_a_store_that_was_only_moved(start, tmp_path):
    source = HARMS_ITS_STORE.format(harm="os.rename('jobs.db', 'away')")
    _, process = start(source, 1, stdout=subprocess.PIPE, text=True)
    assert says(process, "the worker keeps trying")
    (tmp_path / "away").rename(tmp_path / "jobs.db")
    assert says(process, "J1 done")
    process.terminate()
    process.communicate(timeout=PATIENCE)
    assert process.returncode == 0


def test_a_worker_in_a_program_keeps_trying_on_a_damaged_store(tmp_path, make_worker):
    steps = []

    def stop_at_the_third_failure(step, *_):
        steps.append(step)
        if len(steps) == 3:
            worker.stop()

    with open_queue(f"sqlite:///{tmp_path}/jobs.db") as queue:
        (tmp_path / "jobs.db-wal").unlink()
        worker = make_worker(lambda _: None, of=queue, tell=stop_at_the_third_failure)
        worker.run()
    assert steps == ["unanswered"] * 3


NO_MORE_THREADS = """
import threading
start = threading.Thread.start
def start_a_few(thread):
    if threading.active_count() > {count}:
        raise RuntimeError("can't start new thread")
    start(thread)
threading.Thread.start = start_a_few
handlers = dict(mail=print)
"""


@pytest.mark.slow
@pytest.mark.parametrize("count", [0, 2, 4])
def test_a_worker_says_that_its_threads_have_run_out(start, count):
    _, process = start(NO_MORE_THREADS.format(count=count), 0, stderr=subprocess.PIPE, text=True)
    _, error = process.communicate(timeout=PATIENCE)
    assert process.returncode == 1
    assert error.startswith("Error: the system allows this worker no more threads.")
