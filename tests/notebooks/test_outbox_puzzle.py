"""The puzzle about an outbox's relay accepts any right answer, and shows why a wrong one fails."""

from types import SimpleNamespace

import pytest
from lesson import kernel
from lesson.puzzles.judging import load_sample_solutions

from tests.notebooks.conftest import run
from tests.notebooks.puzzling import SOLVED, edited, verdict

SELECT = "SELECT id, order_id FROM outbox"
KEY = 'f"row {row_id}"'
SUBMIT = f'queue.submit_once({KEY}, "receipt", str(order))'
DELETE = 'db.execute("DELETE FROM outbox WHERE id = ?", [row_id])'
SUBMIT_ALL = f"for row_id, order in rows:\n    {SUBMIT}"
READ_AND_SUBMIT_ALL = f'rows = db.execute("{SELECT}").fetchall()\n{SUBMIT_ALL}'
EMPTY = 'db.execute("DELETE FROM outbox")\ndb.commit()'


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("old", "new"),
    [
        (SELECT, f"{SELECT} ORDER BY id LIMIT 1"),
        (SELECT, "DELETE FROM outbox WHERE id = (SELECT min(id) FROM outbox) RETURNING id, order_id"),
        (f"{SUBMIT}\n        {DELETE}", f"{DELETE}\n        {SUBMIT}"),
        ("        db.commit()", "    db.commit()"),
        (KEY, 'f"{order}/{row_id}"'),
        (SUBMIT, 'queue.submit_once(request_key=str(row_id), type="receipt", payload=str(order))'),
        ("", f'db.execute("BEGIN IMMEDIATE")\n{READ_AND_SUBMIT_ALL}\n{EMPTY}'),  # no request can add a row
    ],
)
def test_a_right_answer_wins(old, new):
    assert SOLVED in verdict("outbox", edited("outbox", old, new))


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("", "pass", "even without a fault. Order 17 had 1 outbox row, but got no job"),
        ("db.commit()", "pass", "still has a row in the outbox"),
        ('"receipt"', '"refund"', "a job of the type 'refund'"),
        ("str(order)", "str(row_id)", "A job has the payload “1”, but it must be an outbox row's order_id"),
        ("str(order)", 'f"order {order}"', "A job has the payload “order 17”"),
        ("str(order))", "str(order), connection=db)", "a separate system, so connection=db can't work here"),
        (SELECT, "SELECT id, id FROM orders", "the payload “16”, but it must be an outbox row's order_id"),
        (KEY, '"receipt"', "the same request key for two different orders"),
        (KEY, "row_id", "TypeError"),
        (KEY, "__import__('uuid').uuid4().hex", "but after a restart it sent"),
        (KEY, 'f"job {len(queue.list_jobs())}"', "crashes\n✗ Order 17 had 1 outbox row, but got 2 jobs"),
        (KEY, 'f"{order} {rows.index((row_id, order))}"', "again\n✗ Order 17 had 3 outbox rows"),
        ("id = ?", "id <= ?", "after row 2\n✗ Order 17 had 1 outbox row, but got no job"),
        ('id = ?", [row_id]', 'order_id = ?", [order]', "again\n✗ Order 17 had 3 outbox rows, but got 2 jobs"),
        (SUBMIT, f"try: {SUBMIT}\n        except Exception: pass", "errors and a zombie\n✗"),
        ("", f"while True:\n    rows = db.execute('{SELECT}').fetchall()", "endless loop"),
    ],
)
def test_a_wrong_answer_loses_and_hears_why(old, new, words):
    text = verdict("outbox", edited("outbox", old, new))
    assert words in text
    assert SOLVED not in text


@pytest.mark.parametrize(
    ("above", "prefix", "words"),
    [
        ("", "hash(str(row_id))", "but after a restart it sent"),
        (
            "import functools, random\nrun = functools.cache(random.random)",
            "run()",
            "but after a restart it sent",
        ),
        ("", "hash(row_id)", SOLVED),
        ("import enum\nKind = enum.Enum('Kind', 'ROW', module='__main__')", "Kind.ROW.name", SOLVED),
    ],
)
@pytest.mark.sampled(2)
def test_a_key_wins_only_if_it_is_the_same_after_a_restart(above, prefix, words):
    code = edited("outbox", KEY, f'f"{{{prefix}}} {{row_id}}"')
    assert words in verdict("outbox", f"{above}\n{code}")


def test_a_restart_erases_a_set_of_submitted_rows():
    submit = 'row_id in sent or queue.submit("receipt", str(order)); sent.add(row_id)'
    assert "but got 2 jobs" in verdict("outbox", "sent = set()\n" + edited("outbox", SUBMIT, submit))


@pytest.mark.parametrize(
    ("new", "words"),
    [
        (SUBMIT.replace("{row_id}", "{row_id} {int(time.time())}"), "but after a restart it sent"),
        (f"started = time.time(); {SUBMIT}", SOLVED),
    ],
)
@pytest.mark.sampled(1)
def test_a_relay_can_read_the_clock_but_not_for_its_keys(new, words, monkeypatch):
    waited = []
    monkeypatch.setattr("lesson.puzzles.submitting_safely.time", SimpleNamespace(sleep=waited.append))
    session = run("submitting_safely", ["imports"])
    session.names["time"] = SimpleNamespace(time=lambda: sum(waited))
    session.run("puzzle", f'{edited("outbox", SUBMIT, new)}\nlesson.puzzle("outbox", relay)')
    assert words in session.text("puzzle")


def test_the_statement_that_deletes_an_unread_row_is_marked():
    text = " ".join(verdict("outbox", edited("outbox", "", f"{READ_AND_SUBMIT_ALL}\n{EMPTY}")).split())
    assert "SELECT finds 1 row" in text
    assert "DELETE row 1; row 2 <-- row 1 has only just arrived" in text


@pytest.mark.slow
def test_the_status_line_is_cleared_when_a_late_round_fails(monkeypatch):
    events = []
    monkeypatch.setattr(kernel._StatusLine, "show", lambda _line, text: events.append(text))
    monkeypatch.setattr(kernel._StatusLine, "clear", lambda _line: events.append("cleared"))
    assert "✗" in verdict("outbox", load_sample_solutions("outbox")["Use the order as the key"])
    assert events[-2].startswith("Round 3")
    assert events[-1] == "cleared"
