"""The manual's systemd unit agrees with the worker. The tests start and signal it in systemd's place."""

import re
import shlex
import signal
import sys
from configparser import ConfigParser

import pytest

from jobqueue import Limits, open_queue
from tests.patience import PATIENCE
from tests.recipes.blocks import page, printed

pytestmark = pytest.mark.slow

PAGE = page("docs/running.md")
TASKS = """
import subprocess
import time

def convert(context):
    script = "echo converting; until [ -e signalled ]; do sleep 0.1; done; sleep 1"
    subprocess.run(script, shell=True, check=True)

def hang(context):
    context.checkpoint("page 2")
    print("hanging")
    time.sleep(600)

handlers = {"convert": convert, "hang": hang}
"""


@pytest.fixture
def service():
    unit = ConfigParser()
    unit.read_string(printed(PAGE, "ExecStart"))
    return unit["Service"]


def start(processes, service, tasks):
    """Run ExecStart, with the test's folder as the working directory."""
    (processes.folder / "tasks.py").write_text(tasks)
    (processes.folder / ".venv").symlink_to(sys.prefix)
    command = service["ExecStart"].replace(service["WorkingDirectory"], ".")
    variables = [service["Environment"], re.search("`(JOBKIT_DB=.*?)`", PAGE)[1]]
    return processes.start(*shlex.split(command), **dict(variable.split("=") for variable in variables))


def test_a_stop_finishes_one_job_and_releases_the_other_before_the_timeout(processes, service):
    with open_queue(f"sqlite:///{processes.folder}/jobs.db", limits=Limits(max_running_per_tenant=5)) as queue:
        short, endless = queue.submit_many(["convert", "hang"])
        worker = start(processes, service, TASKS)
        processes.wait_for(worker, "max_running_per_tenant=5")
        processes.wait_for(worker, "converting")
        processes.wait_for(worker, "hanging")

        assert service["KillMode"] == "mixed"  # only the main process gets the signal
        worker.send_signal(signal.Signals[service["KillSignal"]])
        (processes.folder / "signalled").touch()

        assert worker.wait(service.getint("TimeoutStopSec")) == 0
        assert queue.view(short).status == "SUCCEEDED"
        lease = queue.poll("next", 30_000)
        assert (lease.job_id, lease.attempt, lease.checkpoint) == (endless, 1, "page 2")


def test_a_store_that_cannot_be_opened_is_exit_code_1(processes, service):
    (processes.folder / "jobs.db").mkdir()
    assert start(processes, service, TASKS).wait(PATIENCE) == 1


def test_a_failed_import_is_exit_code_2(processes, service):
    assert start(processes, service, "raise OSError").wait(PATIENCE) == 2
