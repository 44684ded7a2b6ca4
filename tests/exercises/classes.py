"""What the tests of a class share: answers to ex01, and downloads packed in code."""

import csv
import io
import zipfile
from functools import cache

from click.testing import CliRunner

from exercises.grader.classroom.downloads.download import read_download
from exercises.grader.classroom.grading import worker_pool
from exercises.grader.classroom.owners.submissions import sort_download_by_learner
from exercises.grader.judging import catalogue
from webui.cli import main

EXERCISES = catalogue.catalogue()
EX01 = catalogue.find("ex01")
RIGHT = """\
class WaitingRoom:
    def __init__(self):
        self.count = 0
        self.waiting, self.known = {}, {}

    def submit(self, priority=0, run_at=0):
        self.count += 1
        name = "J" + str(self.count)
        self.known[name] = (-priority, self.count)
        self.give_back(name, run_at)
        return name

    def best(self, now):
        for key, name in sorted((key, name) for name, key in self.waiting.items()):
            if key[1] <= now:
                return name
        return None

    def take(self, now):
        name = self.best(now)
        self.waiting.pop(name, None)
        return name

    def give_back(self, job_id, run_at):
        urgency, place = self.known[job_id]
        self.waiting[job_id] = (urgency, run_at, place)
"""
WRONG = RIGHT.replace("<= now", "< now")
STARTER = EX01.text("starter.py")
# The name of a learner's file in each layout.
FILES = {
    "Canvas": lambda n, first, last: f"{''.join(filter(str.isalnum, last + first)).lower()}_{n}_9{n}_ex01.py",
    "Moodle": lambda n, first, last: f"{first} {last}_{n}_assignsubmission_file/ex01.py",
    "Brightspace": lambda n, first, last: f"5{n}-88 - {first} {last} - Mar 1, 2026 215 PM/ex01.py",
    "Blackboard": lambda n, *_: f"HW 1_u{n}_attempt_2026-03-01-12-00-00_ex01.py",
    "Gradescope": lambda n, *_: f"export/submission_9{n}/ex01.py",
    "plain": lambda n, first, last: f"CS 340/room {n % 3}/{last}, {first}/ex01.py",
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
