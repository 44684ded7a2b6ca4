"""SQLite hands out the same ids in each run without a fault, and other ones when a fault reorders the jobs."""

import sqlite3
import uuid
from collections import Counter
from dataclasses import replace
from functools import partial
from itertools import product

import pytest

from jobqueue.testing import crash_test
from jobqueue.testing.auto.verdict.comparison import Reference
from jobqueue.testing.outside.effects import Effect, Outcome

pytestmark = pytest.mark.slow

SCHEMA = """
    CREATE TABLE invoices (number INTEGER PRIMARY KEY, name UNIQUE);
    CREATE TABLE orders (name PRIMARY KEY, invoice, total);
    INSERT INTO orders VALUES ('ada', NULL, 0), ('bob', NULL, 0);
"""


def report_of(use_id, **options):
    """Let two jobs each insert an invoice, and then call `use_id` in the same transaction."""

    def body(trial):
        connect = trial.connect(lambda: sqlite3.connect(trial.folder / "shop.db"))
        connect().executescript(SCHEMA)

        def job(name):
            with connect() as db:
                db.execute("INSERT OR IGNORE INTO invoices (name) VALUES (?)", [name])
                (number,) = db.execute("SELECT number FROM invoices WHERE name = ?", [name]).fetchone()
                use_id(db, name, number)

        trial.run(partial(job, "ada"), partial(job, "bob"))

    return crash_test(body, auto=True, faults=["crash"], **options).report()


@pytest.mark.parametrize("form", [int, "/invoices/{}.pdf".format], ids=["number", "text"])
def test_an_id_in_another_table_is_no_difference(form):
    def link(db, name, number):
        db.execute("UPDATE orders SET invoice = ? WHERE name = ?", [form(number), name])

    report = report_of(link)
    assert (report.story, report.warnings) == (None, [])


@pytest.mark.parametrize("ignore", [[], ["invoices"]])
@pytest.mark.parametrize("form", ["INV-{number:04}", "{number} {token}"])
def test_an_id_can_be_padded_or_beside_a_token_or_of_an_ignored_table(form, ignore):
    def link(db, name, number):
        text = form.format(number=number, token=uuid.uuid4())
        db.execute("UPDATE orders SET invoice = ? WHERE name = ?", [text, name])

    assert report_of(link, ignore=ignore).story is None


COMPUTED = [
    lambda number: f"INV-{1000 + number}",
    lambda number: f"2026{number:05}",
    lambda number: f"{number % 7}/{number}.pdf",
    lambda number: f"shard-{number % 7}",
    lambda number: uuid.uuid5(uuid.NAMESPACE_URL, str(number)).hex,
]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("ignore", [[], ["invoices"]])
@pytest.mark.parametrize("form", COMPUTED)
def test_a_text_that_is_computed_from_an_id_passes_with_a_note(form, ignore):
    def link(db, name, number):
        db.execute("UPDATE orders SET invoice = ? WHERE name = ?", [form(number), name])

    report = report_of(link, ignore=ignore)
    assert report.story is None
    assert "couldn't check these values, which are computed from the id: orders.invoice." in " ".join(
        str(report).split()
    )


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("verb", "form"),
    [*product(["IGNORE", "REPLACE"], [int, "/invoices/{}.pdf".format]), *product(["IGNORE"], COMPUTED)],
)
def test_an_id_of_no_row_is_a_difference(verb, form):
    """On a retry, IGNORE leaves `lastrowid` at 0, and REPLACE deletes the row that the order points to."""

    def body(trial):
        connect = trial.connect(lambda: sqlite3.connect(trial.folder / "shop.db", isolation_level=None))
        connect().executescript(SCHEMA.replace("number", "id"))  # a column named id is never compared

        def job():
            db = connect()
            number = db.execute(f"INSERT OR {verb} INTO invoices (name) VALUES ('ada')").lastrowid
            db.execute("UPDATE orders SET invoice = ? WHERE invoice IS NULL", [form(number)])

        trial.run(job)

    story = crash_test(body, auto=True, faults=["crash"]).report().story
    assert {difference.subject for difference in story.differences} == {"orders"}


def test_the_id_of_another_row_is_a_difference():
    def run_with(invoices, links):
        rows = [Effect("invoices", "", {"name": name}, row_id=str(number)) for name, number in invoices.items()]
        rows += [Effect("orders", name, {"invoice": number}) for name, number in links.items()]
        return Outcome(rows, Counter(invoices.values()), started=1.7e9, ended=1.7e9)

    usual = {"ada": 1, "bob": 2}
    unusual = {"ada": 1000, "bob": 2000}
    swapped = {"ada": 2, "bob": 1}
    reference = Reference([run_with(usual, usual)] * 3).with_other_ids(run_with(unusual, unusual))
    assert reference.differences(run_with(swapped, swapped), fault_count=1) == []
    assert reference.differences(run_with(usual, swapped), fault_count=1) != []


def test_a_count_that_equals_an_id_is_still_compared():
    def link_and_count(db, name, number):
        db.execute("UPDATE orders SET invoice = ?, total = total + 1 WHERE name = ?", [number, name])

    assert "total is 2, not 1" in str(report_of(link_and_count))


def test_two_tables_can_hand_out_the_same_id():
    def run_with(order_id, invoice_id):
        log = [Effect("log", "", {"object_id": row_id}) for row_id in (order_id, invoice_id)]
        return Outcome(log, Counter([order_id, invoice_id]), started=1.7e9, ended=1.7e9)

    reference = Reference([run_with(1, 5), run_with(2, 6), run_with(3, 7)])
    assert reference.differences(run_with(8, 8), fault_count=1) == []
    mixed_up = replace(run_with(8, 8), ids=Counter([8, 9]))
    assert "2 distinct values" in reference.differences(mixed_up, fault_count=1)[0].words
