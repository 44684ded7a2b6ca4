"""“Is your job safe?” tells the truth: about what holds, and what doesn't."""

import re
import subprocess
import sys

import lesson
import pytest

from jobqueue.testing import crash_test
from tests.notebooks.conftest import code_cells, prose, run
from tests.recipes.blocks import printed

pytestmark = pytest.mark.slow

NAME = "is_your_job_safe"
FIRST_COMMIT = ".rowcount\n    db.commit()\n"


def choose(cell, old="", new=""):
    """Run a cell that lets the learner choose a crash, with one edit. Return its session."""
    source = code_cells(NAME)[cell]
    assert old in source
    session = run(NAME, ["imports"])
    session.run(cell, source.replace(old, new))
    return session


@pytest.mark.parametrize(
    ("cell", "old", "new", "stocks", "summary"),
    [
        ("first", "", "", [7, 7, 4], "goes wrong at 1 of the 3"),
        ("first", "mugs=3", "mugs=8", [2, 2, -6], "goes wrong at 1 of the 3"),
        ("two-commits-run", "", "", [7, 7, 10, 10, 7], "goes wrong at 2 of the 5"),
        ("two-commits-run", FIRST_COMMIT, ".rowcount\n", [7, 7, 7, 7], "safe at all 4"),
        ("two-commits-run", "OR IGNORE ", "", [7, 7, 10, 10, 7], "goes wrong at 3 of the 5"),
    ],
)
def test_each_crash_point_shows_the_stock_that_its_run_leaves(cell, old, new, stocks, summary):
    choice = choose(cell, old, new).shown[cell][0]
    pictures = [choice.draw(point).text for point in choice.values]
    assert [int(re.search(r"in the end: (-?\d+)", text)[1]) for text in pictures] == stocks
    assert all(summary in text for text in pictures)


def test_a_crash_shows_what_was_saved_by_then_and_marks_only_a_write_that_counts_twice():
    choice = choose("first").shown["first"][0]
    before_commit, after_commit = (choice.draw(point) for point in choice.values[1:])
    assert "Saved when A crashes: 10 mugs\nSaved in the end: 7 mugs | ✓ right" in before_commit.text
    assert "Saved when A crashes: 7 mugs\nSaved in the end: 4 mugs | ✗ 3 mugs too few" in after_commit.text
    assert [picture.html.count("&lt;-- again") for picture in (before_commit, after_commit)] == [0, 1]
    assert [picture.html.count(' fm-wrong"') for picture in (before_commit, after_commit)] == [0, 3]


def test_a_job_that_never_completes_is_wrong_even_with_the_right_stock():
    choice = choose("two-commits-run", "OR IGNORE ", "").shown["two-commits-run"][0]
    picture = choice.draw(choice.values[-1])
    assert "7 mugs | keys: order 17 | ✗ the job never completes" in picture.text
    assert re.findall(r"attempt (\d+)", picture.text) == ["2", "3"]
    assert "until the job has used up its attempts" in picture.html


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("    db.commit()\n", "", "leaves 10 mugs instead of 7. A change is only saved by"),
        ("UPDATE stock", "UPDATE stok", "OperationalError: no such table: stok"),
        ("db.commit()", "while True: db.commit()", "endless loop"),
        ("mugs=3", "mugs=11", "mugs: .* 10"),
    ],
)
def test_a_mistake_in_a_job_is_explained(old, new, words):
    assert re.search(words, str(choose("first", old, new).failed["first"]))


def test_the_table_says_what_each_statement_did():
    choice = choose("two-commits-run").shown["two-commits-run"][0]
    assert choice.values[1:3] == ["after call 1, the INSERT", "after call 2, db.commit()"]
    table = " ".join(choice.draw(choice.values[3]).text.split())
    assert "INSERT adds “order 17” db.commit() UPDATE mugs: 10 → 7 crashes before db.commit" in table
    assert "attempt 2 INSERT -> 0 rows" in table


def test_a_write_that_is_harmless_to_repeat_is_not_marked():
    choice = choose("first", "mugs = mugs - ?", "mugs = 10 - ?").shown["first"][0]
    picture = choice.draw(choice.values[-1]).text
    assert "UPDATE mugs: 7 → 7" in picture
    assert "again" not in picture


def test_a_stock_below_zero_shows_every_missing_mug():
    choice = choose("first", "mugs=3", "mugs=8").shown["first"][0]
    assert choice.draw(choice.values[-1]).html.count(' fm-wrong"') == 8


@pytest.mark.parametrize(
    ("code", "row"),
    [
        ("db.execute('SELECT * FROM stock')", "SELECT finds 7"),
        ("db.row_factory = lambda *_: 0; db.execute('SELECT * FROM stock').fetchone()", "SELECT finds 7"),
        (
            "a = db.execute('SELECT * FROM stock'); db.execute('SELECT * FROM done'); a.fetchone()",
            "finds nothing",
        ),
        ("db.cursor().execute('SELECT * FROM stock')", "execute('SELECT * FROM stock')"),
    ],
)
def test_a_select_shows_its_rows_or_else_its_sql(code, row):
    choice = choose("first", "db.commit()", f"db.commit(); {code}").shown["first"][0]
    assert row in choice.draw(choice.values[0]).text


def test_a_job_prints_once():
    session = choose("first", "db.commit()", "db.commit(); print('hi')")
    assert session.shown["first"][-1] == "hi\n"


def test_a_known_key_adds_no_row(in_order):
    assert re.findall(r"added: (\d)", in_order.text("keys")) == ["1", "1", "0"]


def test_an_import_without_a_crash_saves_each_page_once():
    session = choose("checkpoint", "page == 3", "page == 7")
    assert session.failed == {}
    assert re.findall(r"(\d) saves page (\d)", session.text("checkpoint")) == [("1", page) for page in "1234"]


def test_a_forgotten_key_charges_again(in_order):
    assert in_order.shown["forget"][-1] == "2 charges\n"


@pytest.mark.parametrize(
    ("has_lookup", "key", "is_forgotten", "is_safe"),
    [(True, "k", True, True), (True, "k", False, True), (False, "k", True, False), (True, None, False, False)],
)
def test_an_old_payment_needs_the_lookup_and_a_zombie_needs_the_key(has_lookup, key, is_forgotten, is_safe):
    class Bank(lesson.Bank):
        def has_charged(self):
            return bool(self.charges)

    def pay(bank):
        if not (has_lookup and bank.has_charged()):
            bank.charge(17, key)

    @crash_test
    def pays_once(trial):
        bank = trial.watch(Bank())
        report = trial.watch((reports := []).append, "report")
        trial.run(lambda: report(pay(bank)), retry=not is_forgotten)
        if not reports:  # a dead letter
            bank.forget_keys()
            trial.run(lambda: pay(bank))
        assert len(bank.charges) == 1

    assert (pays_once.report().story is None) is is_safe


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
