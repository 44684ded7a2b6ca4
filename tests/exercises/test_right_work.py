"""Right work keeps its points, however it was saved and whatever stands around it."""

from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import catalogue, runner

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
PATH = PurePosixPath("ex01.py")


@pytest.mark.parametrize("encoding", ["cp1252", "utf-8-sig", "utf-16", "utf-16-be"])
def test_an_answer_is_read_as_windows_saves_it(encoding):
    text = f"{RIGHT}# Zoë, première tâche\n".replace("\n", "\r\n")
    assert runner.run(EX01, text.encode(encoding), PATH).passed


def test_debug_prints_cost_nothing_and_their_start_is_shown():
    def noisy(text):
        return text.replace("best(self, now):\n", "best(self, now):\n        print('at', now, 'x' * 300_000)\n")

    assert runner.run(EX01, noisy(RIGHT).encode(), PATH).passed
    printed = runner.run(EX01, noisy(WRONG).encode(), PATH).reported_check.printed
    assert printed == "at 5000 ".ljust(4_000, "x")


def test_a_helper_module_is_imported_fresh_for_each_check():
    answer = "from tools.ids import numbers\n" + RIGHT.replace(
        "self.count += 1", "self.count = next(numbers(self))"
    )
    helper = "import itertools\nfrom tools import seen\nseen.append(1)\nassert seen == [1]\n"
    helper += "def numbers(room):\n    return itertools.count(room.count + 1)\n"
    helpers = {"tools/__init__.py": "seen = []", "tools/ids.py": helper}
    assert runner.run(EX01, f"{answer}import tools\ntools.seen.pop()".encode(), PATH, helpers=helpers).passed


def test_a_helper_module_cannot_do_what_an_answer_cannot():
    result = runner.run(EX01, b"from room import *", PATH, helpers={"room.py": EX01.text("solution.py")})
    assert result.points == 0
    assert result.checks[0].reason.startswith("room.py: This is the kit's own solution")
