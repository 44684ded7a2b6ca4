"""The job that every system runs, and what each process of a run knows about its experiment.

The driver gives each process its name, the experiment, the settings and the broker's URL in the environment.
They're read on import, and are empty outside a run. The files are in the current folder, which is the run's.

The *driver* is the process that starts the workers, and kills or freezes them. The *journal* is a file to which
all processes add what they do. `STORY` names the experiment, and three of them change the job:

    "poison"  the job kills its own process
    "slow"    it takes longer than the system's timeout
    "zombie"  its first worker is frozen just before the effect, and wakes up later
"""

import json
import os
import signal
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from webui.compare import journal
from webui.compare.systems import LONG_SECONDS

READY_TO_FREEZE_FILE = "at-the-effect"
"""A file that the zombie creates when it's ready to be frozen."""
_RUN_CONFIG: dict[str, Any] = json.loads(os.environ.get("JOBKIT_RUN", "{}"))
WHO: str = _RUN_CONFIG.get("who", "")
STORY: str = _RUN_CONFIG.get("story", "")
BROKER: str = _RUN_CONFIG.get("broker", "")
SETTINGS: dict[str, Any] = _RUN_CONFIG.get("settings", {})


class Status(NamedTuple):
    """The job's status, as the queue system under test reports it.

    Attributes:
        word: the job's state, in the system's own words.
        is_kept: whether the system still has the job, to run it or to wait for its report.
        is_failed: whether the system shows the job as failed, so that somebody can find it.
        result: the result that it has stored, which is the name of a worker.
    """

    word: str
    is_kept: bool
    is_failed: bool = False
    result: str | None = None


def note(kind: journal.EntryKind, detail: object = None) -> None:
    """Append an entry to the experiment's journal, with this process's name."""
    journal.append_entry(Path(), WHO, kind, detail)


def work(should_stop: Callable[[], bool] = lambda: False) -> str:
    """Run the test job, which sleeps and then records an effect, and return the worker's name.

    `should_stop` returns whether the worker has lost its lease, for a system that can tell.
    """
    note("start")
    try:
        if STORY == "poison":
            time.sleep(0.2)
            note("dies")
            os.kill(os.getpid(), signal.SIGKILL)
        # Sleep in short slices, because a time limit can only interrupt a thread between two calls.
        seconds = LONG_SECONDS if STORY == "slow" else 1
        for _ in range(10 * seconds):
            time.sleep(0.1)
    except BaseException as error:
        note("stops", type(error).__name__)
        raise
    if should_stop():
        note("stops", "it has lost the lease")
        return WHO
    if STORY == "zombie":
        _wait_to_be_frozen()
    note("effect")
    return WHO


def _wait_to_be_frozen() -> None:
    """Block until the experiment's driver process has suspended and resumed this worker.

    Only the job's first attempt blocks. The job calls this just before its side effect.
    """
    try:
        Path(READY_TO_FREEZE_FILE).touch(exist_ok=False)  # only the first attempt can create it
    except FileExistsError:
        return
    while not any(entry.kind == "thawed" for entry in journal.read_entries(Path())):
        time.sleep(0.02)
