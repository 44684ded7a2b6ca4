"""What the tests of a class share: answers, and downloads packed in code."""

import csv
import io
import zipfile
from functools import cache

from click.testing import CliRunner

from exercises.classroom.downloads.download import read_download
from exercises.classroom.grading import worker_pool
from exercises.classroom.owners.submissions import sort_download_by_learner
from exercises.grader.judging import catalogue
from tests.small_exercise import EXERCISE
from webui.cli import main

EXERCISES = [*catalogue.catalogue(), EXERCISE]
# Answers to the small exercise, for tests that grade. They aren't similar to its own right answers.
RIGHT = """\
from collections import namedtuple

Lease = namedtuple("Lease", "job_id token type payload attempt lease_until worker_id")
JobView = namedtuple("JobView", "id status attempts last_error")

class StaleTokenError(RuntimeError):
    pass

class TokenQueue:
    def __init__(self, clock):
        self.clock, self.count = clock, 0
        self.work, self.state, self.tries, self.error, self.held = {}, {}, {}, {}, {}

    def submit(self, type, payload=""):
        self.count += 1
        name = "J" + str(self.count)
        self.work[name], self.state[name], self.tries[name] = (type, payload), "PENDING", 0
        return name

    def poll(self, worker_id, lease_millis):
        waiting = [name for name in self.work if self.view(name).status == "PENDING"]
        if waiting:
            name = waiting[0]
            self.state[name] = "RUNNING"
            self.tries[name] += 1
            token, until = f"{name}/{self.tries[name]}", self.clock.now() + lease_millis
            self.held[name] = Lease(name, token, *self.work[name], self.tries[name], until, worker_id)
            return self.held[name]

    def view(self, job_id):
        now = self.clock.now()
        if self.state[job_id] == "RUNNING" and self.held[job_id].lease_until <= now:
            self.state[job_id], self.error[job_id] = "PENDING", "lease expired"
        return JobView(job_id, self.state[job_id], self.tries[job_id], self.error.get(job_id))

    def complete(self, job_id, token):
        if self.view(job_id).status != "RUNNING" or self.held[job_id].token != token:
            raise StaleTokenError(token)
        self.state[job_id] = "SUCCEEDED"

    def fail(self, job_id, token, error):
        self.complete(job_id, token)
        self.state[job_id], self.error[job_id] = "PENDING", error
"""
WRONG = RIGHT.replace("<= now", "< now")
# Two answers to one of the kit's exercises, for tests that only sort files.
TENANTS = catalogue.find("tenants_and_cost")
ANSWER = """\
class TenantQueue:
    def __init__(self, quantum=0, max_running=0):
        self.waiting = []

    def poll(self, band="N"):
        return self.waiting.pop(0)
"""
OTHER = ANSWER.replace("pop(0)", "pop()")
# A right answer to the example that `jobkit new-exercise` writes.
RATE_LIMIT = """
class RateLimit:
    def __init__(self, limit):
        self.ends = [0] * limit

    def allow(self, now):
        is_free = self.ends[0] <= now
        if is_free:
            self.ends = self.ends[1:] + [now + 1000]
        return is_free
"""
# The name of a learner's file in each layout.
FILES = {
    "Canvas": lambda n, first, last: f"{''.join(filter(str.isalnum, last + first)).lower()}_{n}_9{n}_ex09.py",
    "Moodle": lambda n, first, last: f"{first} {last}_{n}_assignsubmission_file/ex09.py",
    "Brightspace": lambda n, first, last: f"5{n}-88 - {first} {last} - Mar 1, 2026 215 PM/ex09.py",
    "Blackboard": lambda n, *_: f"HW 1_u{n}_attempt_2026-03-01-12-00-00_ex09.py",
    "Gradescope": lambda n, *_: f"export/submission_9{n}/ex09.py",
    "plain": lambda n, first, last: f"CS 340/room {n % 3}/{last}, {first}/ex09.py",
}


def packed(files):
    """Return a zip file of texts by name. A text can come with its time; else it's noon of 2026-03-01."""
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for name, given in files.items():
            text, time = given if isinstance(given, tuple) else (given, (2026, 3, 1, 12, 0, 0))
            archive.writestr(zipfile.ZipInfo(name, time), text, zipfile.ZIP_DEFLATED)
    return content.getvalue()


def downloaded(folder, files):
    (folder / "class.zip").write_bytes(files if isinstance(files, bytes) else packed(files))
    return folder / "class.zip"


def sorted_out(folder, files, **options):
    return sort_download_by_learner(read_download(downloaded(folder, files)), EXERCISES, **options)


def list_isolation_options():
    """Return the options that `jobkit grade` needs on this machine."""
    return [] if _can_isolate(worker_pool.COMMAND) else ["--no-isolation"]


@cache
def _can_isolate(_command):
    """The answer depends on the grader's command, which some tests replace."""
    return not worker_pool.WorkerPool({}).obstacle


def jobkit(*words):
    if words[0] == "grade":
        words = (*words, *list_isolation_options())
    return CliRunner().invoke(main, [str(word) for word in words], catch_exceptions=False)


def table_in(path, **dialect):
    return list(csv.DictReader(io.StringIO(path.read_text(encoding="utf-8-sig")), **dialect))
