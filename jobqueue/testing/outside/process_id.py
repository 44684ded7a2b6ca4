"""Notices a job that reads its own process id back, as from a lock file.

Such a lock asks whether its holder is still alive. The simulated workers are threads with one process id, so a
crashed worker would seem alive. player.py therefore asks `line_that_read_pid`, and doesn't trust such a run.

probe.py sees whether the job ever asks for its id. Only then are its files and its steps' results searched.
"""

import inspect
import os
import re
from contextlib import suppress
from pathlib import Path

from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import in_job
from jobqueue.testing.workers.call_sites import users_line

_MAX_LOCK_FILE_BYTES = 1000


def line_that_read_pid(testbed: Testbed) -> str:
    """Return the source line at which a job read its own process id from a file or a response.

    Return "" if no job did.
    """
    if testbed.reads_pid_at or not testbed.findings.asks_for_pid:
        return testbed.reads_pid_at
    reads = (step for step in testbed.story.steps if _contains_own_pid(step.outcome))
    return next((step.where or step.name for step in reads), "")


def _contains_own_pid(text: str) -> bool:
    """Return whether a text contains this process's id as a separate number.

    A row count, as in "-> 17 rows", doesn't count.
    """
    return re.search(rf"(?<!\d){os.getpid()}(?!\d| row)", text) is not None


def notice_read(testbed: Testbed, file: object) -> None:
    """Record the source line if a job opens a file that contains its own process id.

    guards.py calls this.
    """
    if testbed.findings.asks_for_pid and in_job() and isinstance(file, str | Path):
        with hooks_off(), suppress(OSError):
            path = Path(file)
            is_small = path.is_file() and path.stat().st_size <= _MAX_LOCK_FILE_BYTES
            if is_small and _contains_own_pid(path.read_text("latin-1")):
                testbed.reads_pid_at = users_line(inspect.currentframe())
