"""Lesson 08b tells the truth: about what holds, what its changes break, and its slider."""

import re
import subprocess
import sys

import lesson
import pytest

from tests.notebooks.conftest import code_cells, prose, run
from tests.recipes.blocks import printed

pytestmark = pytest.mark.slow

NAME = "08b_is_your_job_safe"
KEY = ', key="order 17, payment 1"'


@pytest.mark.parametrize("cell", ["stable", "change-this", "look-up"])
def test_a_stable_key_and_one_transaction_hold(cell, in_order):
    report = in_order.shown[cell][0]
    assert (report.story, report.stopped_at) == (None, None)


@pytest.mark.parametrize("cell", ["test", "after-run", "ask-run"])
def test_no_report_names_the_cure_before_the_lesson_does(cell, in_order):
    assert "unsafe when" in in_order.text(cell)
    assert "key" not in in_order.text(cell)


@pytest.mark.parametrize("idea", ["after", "ask", "key", "before", "lock"])
def test_a_repaired_job_passes_without_a_warning(idea):
    cells = code_cells(NAME)
    session = run(NAME, ["imports", "test"])
    head = re.search(r"def .*", cells[f"{idea}-job"])[0]
    session.run("job", f"{head}\n    bank.charge(17{KEY})\n    cache.set('paid')")
    session.run("run", cells[f"{idea}-run"])
    assert session.failed == {}
    assert re.search(r"Your run's answer is “(1 charge|none)”", session.text("run"))
    assert "Warning" not in session.text("run")


def test_the_slider_trades_a_zombie_for_a_blocked_retry(in_order):
    short, hour, week = (in_order.names["with_timeout"](words).text for words in in_order.names["timeouts"])
    assert "unsafe when a worker freezes" in short
    assert "unsafe when a worker freezes" in hour
    assert "unsafe when a worker crashes" in week
    assert "never completes" in week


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


def test_a_record_that_is_read_too_late_cures_nothing(in_order):
    assert str(in_order.shown["forget"][0].story.failure) == "charges: 2, rows: 1"


@pytest.mark.parametrize(
    ("old", "new", "failures"),
    [("", "", [False, False]), ("not bank.has_charged(17)", "True", [True, False]), (KEY, "", [False, True])],
    ids=["as printed", "without the lookup", "without the key"],
)
def test_the_cure_needs_the_lookup_for_a_late_redrive_and_the_key_for_a_zombie(old, new, failures):
    session = run(NAME, ["imports", "change-this", "forget"])
    session.run("late", code_cells(NAME)["look-up"].replace(old, new))
    session.run("soon", "pay = pay_once\none_charge_one_row.report()")
    assert [session.shown[cell][0].story is not None for cell in ("late", "soon")] == failures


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
