"""A stopping worker says what it waits for, and only a second Ctrl-C ends that wait."""

import os
import re
import signal
from types import SimpleNamespace

import pytest

from jobqueue import Worker
from tests.worker.boards import ends_with, says, worker_process
from webui.cli.queue import worker_stop
from webui.cli.queue.worker_stop import StopSignalHandler

CTRL_C, TERM = signal.SIGINT, signal.SIGTERM
POSIX = pytest.mark.skipif(os.name == "nt", reason="on Windows a signal ends a process at once")


@pytest.mark.parametrize(
    ("signals", "seconds_apart", "millis_left", "lines"),
    [
        ([CTRL_C], 1, 10_000, 1),
        ([CTRL_C, CTRL_C], 1, 0, 2),
        ([CTRL_C, CTRL_C, CTRL_C, TERM], 1, 0, 2),
        ([CTRL_C, CTRL_C], 0.01, 10_000, 1),
        ([CTRL_C, TERM], 1, 10_000, 1),
        ([TERM, TERM, TERM], 1, 10_000, 1),
        ([TERM, CTRL_C], 1, 10_000, 2),
        ([TERM, CTRL_C, CTRL_C], 1, 0, 3),
    ],
)
def test_only_a_second_ctrl_c_ends_the_grace_period(  # noqa: PLR0917
    queue, clock, monkeypatch, signals, seconds_apart, millis_left, lines
):
    worker = Worker(queue, {"mail": print}, worker_id="w", lease_millis=1000, time=clock)
    stop = StopSignalHandler(worker, log=None)
    for turn, number in enumerate(signals):
        monkeypatch.setattr(worker_stop, "monotonic", lambda turn=turn: turn * seconds_apart)
        stop.on_signal(number)
    assert worker._stop.is_set()
    assert worker.waiting_for() == ([], millis_left)
    assert stop._changes.qsize() == lines


@pytest.mark.parametrize(
    ("jobs", "millis", "words"),
    [(0, 1000, None), (1, 0, None), (1, 2500, "2.5 s for J1 (mail); "), (12, 1000, "J10 (mail) and 2 more; ")],
)
def test_the_log_names_up_to_ten_jobs_while_they_have_time(queue, jobs, millis, words):
    queue.submit_many(["mail"] * jobs)
    leases, said = queue.poll_many("w", 1000, 99), []
    stop = StopSignalHandler(
        SimpleNamespace(waiting_for=lambda: (leases, millis)), SimpleNamespace(say=said.append)
    )
    stop._log_unfinished_jobs()
    assert [words in line for line in said] == ([True] if words else [])


TASKS = """
import time
@handler("polite")
def polite(context):
    print("begun", flush=True)
    context.wait(3_600_000)
    raise RuntimeError("stopped early")
@handler("deaf")
def deaf(context):
    print("begun", flush=True)
    time.sleep(3600)
"""


@POSIX
@pytest.mark.slow
@pytest.mark.parametrize("has_sigterm", [False, True])
def test_a_second_ctrl_c_releases_the_jobs_as_the_grace_periods_end_would(tmp_path, has_sigterm):
    with worker_process(tmp_path, TASKS, "--threads", "2", "--grace", "3600") as (queue, process):
        for job_type in ("polite", "deaf"):
            queue.submit(job_type)
            says(process, "begun")
        if has_sigterm:
            process.send_signal(TERM)
            assert "press Ctrl-C twice" in says(process, "stopping")
        process.send_signal(CTRL_C)
        line = says(process, "stopping")
        assert re.search(r"waiting up to 3\d{3}\.\d s for J1 \(polite\), J2 \(deaf\); press Ctrl-C again", line)
        code, output = ends_with(process, CTRL_C)
        assert code == 0
        assert "stopping now" in output
        assert [(job.status, job.attempts) for job in queue.list_jobs()] == [("PENDING", 0)] * 2


@POSIX
@pytest.mark.slow
def test_an_idle_worker_only_says_that_it_has_stopped(tmp_path):
    with worker_process(tmp_path, TASKS) as (_, process):
        says(process, "w: rules: ")
        assert ends_with(process, CTRL_C) == (0, "w: stopped\n")
