"""Makes wrong answers to part one, and replays their first failure."""

from dataclasses import replace
from pathlib import Path

from exercises.grader.judging import runner
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import Verdict
from exercises.grader.process.workspace import open_host
from exercises.replay.comparing import can_replay, record_replay
from tests.exercises.own_queue_stages import after_task

OWN_QUEUE = find("your_own_queue")
PATH = Path("answer.py")
SCRIPTED_CHECKS = tuple(check for check in OWN_QUEUE.checks if check.task < 8)


def changed(source, *edits):
    """Return the source with each old text replaced by the new text after it."""
    source = after_task(source) if isinstance(source, int) else source
    for old, new in zip(edits[::2], edits[1::2], strict=True):
        assert old in source
        source = source.replace(old, new)
    return source


def first_failure(source):
    with open_host() as host:
        results = runner.run_until_failure(replace(OWN_QUEUE, checks=SCRIPTED_CHECKS), source, PATH, host)
    return next(result for result in results if result.verdict is not Verdict.PASS)


def replay_of(source):
    check = first_failure(source)
    return record_replay(OWN_QUEUE, Answer(source, PATH), check) if can_replay(check) else None


# It keeps its pending and its running jobs in lists too.
WITH_LISTS = changed(
    5,
    "        self.hand_outs = 0\n",
    "        self.hand_outs = 0\n        self.waiting = []\n        self.busy = []\n",
    "        return job.id\n",
    "        self.waiting.append(job)\n        return job.id\n",
    "ready = [job for job in self.jobs.values()",
    "ready = [job for job in self.waiting",
    "        job.status = JobStatus.RUNNING\n",
    "        job.status = JobStatus.RUNNING\n        self.waiting.remove(job)\n        self.busy.append(job)\n",
    "        for job in self.jobs.values():\n",
    "        for job in list(self.busy):\n",
    "job.last_error = error\n",
    "job.last_error = error\n        self.busy.remove(job)\n        self.waiting.append(job)  # again\n",
)
