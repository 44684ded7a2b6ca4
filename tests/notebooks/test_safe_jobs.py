"""Lesson 08b tells the truth: about what holds, and what doesn't."""

import re
import subprocess
import sys

import lesson
import pytest

from jobqueue.testing import crash_test
from tests.notebooks.conftest import code_cells, prose, run
from tests.notebooks.edits import visible_cells
from tests.recipes.blocks import printed

pytestmark = pytest.mark.slow

NAME = "08b_is_your_job_safe"
KEY = ', key="order 17, payment 1"'


def test_a_stable_key_holds_also_for_a_reader_who_skips_the_three_ideas():
    report = run(NAME, ["imports", "test", "stable"]).shown["stable"][0]
    assert (report.story, report.stopped_at) == (None, None)


@pytest.mark.parametrize("cell", ["test", "after-run", "ask-run"])
def test_no_report_names_the_cure_before_the_lesson_does(cell, in_order):
    assert "unsafe when" in in_order.text(cell)
    assert "key" not in in_order.text(cell)


@pytest.mark.parametrize("idea", ["after", "ask", "key"])
def test_a_repaired_job_passes_without_a_warning(idea):
    cells = code_cells(NAME)
    session = run(NAME, ["imports", "test"])
    head = re.search(r"def .*", cells[f"{idea}-job"])[0]
    session.run("job", f"{head}\n    bank.charge(17{KEY})\n    cache.set('paid')")
    session.run("run", cells[f"{idea}-run"])
    session.run("reveal", cells[f"{idea}-reveal"])
    assert session.failed == {}
    assert re.search(r"Your run's answer is “(1 charge|none)”", session.text("reveal"))
    assert "Warning" not in session.text("run")


@pytest.mark.parametrize(("expected", "failure"), [("== 1", "2 receipts"), (">= 1", None)])
def test_a_receipt_arrives_at_least_once(expected, failure):
    session = run(NAME, ["imports"])
    session.run("mail", code_cells(NAME)["mail"].replace("== 1", expected))
    story = session.shown["mail"][0].story
    assert (story and str(story.failure)) == failure


def test_a_lock_is_free_at_the_instant_of_its_timeout():
    now = [0]
    cache = lesson.Cache(lambda: now[0])
    assert cache.lock("order", 10)
    now[0] = 9
    assert not cache.lock("order", 10)
    now[0] = 10
    assert cache.lock("order", 10)


def test_a_forgotten_key_charges_again(in_order):
    assert in_order.shown["forget"][-1] == "2 charges\n"


@pytest.mark.parametrize(
    ("has_lookup", "key", "is_forgotten", "is_safe"),
    [(True, "k", True, True), (True, "k", False, True), (False, "k", True, False), (True, None, False, False)],
)
def test_an_old_payment_needs_the_lookup_and_a_zombie_needs_the_key(has_lookup, key, is_forgotten, is_safe):
    def pay(bank):
        if not (has_lookup and bank.has_charged(17)):
            bank.charge(17, key)

    @crash_test
    def pays_once(trial):
        bank = trial.watch(lesson.Bank())
        report = trial.watch((reports := []).append, "report")
        trial.run(lambda: report(pay(bank)), retry=not is_forgotten)
        if not reports:  # a dead letter
            bank.forget_keys()
            trial.run(lambda: pay(bank))
        assert len(bank.charges) == 1

    assert (pays_once.report().story is None) is is_safe


def test_a_trace_marks_the_second_charge_and_cites_no_line_of_a_folded_cell(in_order):
    citing = [cell for cell in in_order.shown if re.search(r"line \d", in_order.text(cell))]
    assert citing == ["mail"]
    assert "mail" in visible_cells(NAME)
    assert "bank.charge(17) <-- again" in in_order.text("test")


FAKE = """
class FakeBank:
    def __init__(self):
        self.charges = {}

    def charge(self, order, key):
        self.charges.setdefault(key or len(self.charges), order)
"""


@pytest.mark.parametrize(("key", "verdict"), [("'payment 1'", "1 passed"), ("None", "unsafe when")])
def test_the_test_to_copy_tells_a_safe_task_from_an_unsafe_one(key, verdict, tmp_path):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/tasks.py").write_text(
        f"bank = None\ndef charge_order(order):\n    bank.charge(order, {key})"
    )
    (tmp_path / "test_shop.py").write_text(printed(prose(NAME), "@crash_test") + FAKE)
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload"]
    assert verdict in subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
