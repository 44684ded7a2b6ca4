"""The buttons do what the playground and the lessons' "Play with it" cells say."""

import re

import lesson
import pytest

from tests.notebooks.conftest import code_cells, read, run, run_to
from webui import create_app
from webui.jupyter.proxy import LESSONS_VARIABLE
from webui.own.watch import Watch

LEASES, ZOMBIES, BACKOFF = LESSONS = "leases_and_expiry", "zombies_and_fencing", "backoff_and_jitter"
ZOMBIE = ["step", "freeze A", *["step"] * 10, "wake A", *["step"] * 3]
CRASH = ["step", "step", "crash A", "skip"]


@pytest.fixture
def press(monkeypatch):
    """Return a function that presses buttons on the latest board of a cell."""
    watches = []

    def board(queue, workers=0, handler=None, lease_millis=5000):
        watches.append(Watch(queue))
        watches[-1].set_up_workers(workers, handler, lease_millis)

    def press(moves):
        for move in moves:
            watches[-1].play(move)

    monkeypatch.setattr(lesson, "board", board)
    return press


def attempts(session, job_id):
    return [(attempt.worker_id, attempt.outcome) for attempt in session.names["queue"].history(job_id)]


def test_the_playground_runs_and_folds_nothing():
    assert run("playground").failed == {}
    assert not any(cell.metadata for cell in read("playground").cells)


def test_showing_the_board_again_keeps_the_learners_queue():
    """After a reload of the page, the set-up cell with the board's widget runs again by itself."""
    session = run("playground", ["start", "board", "submit", "board"])
    assert len(session.names["queue"].list_jobs()) == 2
    assert "lesson.board(" not in code_cells("playground")["start"]


def test_its_page_opens_it_in_jupyter(monkeypatch):
    monkeypatch.setenv(LESSONS_VARIABLE, "/lab/tree/")
    assert 'href="/lab/tree/playground.ipynb"' in create_app().test_client().get("/lessons/playground").text


def answer_in(cell_id):
    (text,) = [cell.source for cell in read("playground").cells if cell.id == cell_id]
    return re.search(r"```python\n(.*?)```", text, re.DOTALL)[1]


def solved(project, line):
    """Return a project's cell, with its folded answer in place of the line that begins so."""
    return re.sub(re.escape(line) + r".*\n", answer_in(f"{project}-answer"), code_cells("playground")[project])


@pytest.mark.parametrize("moves", [ZOMBIE, CRASH])
def test_a_zombie_or_a_crash_charges_twice_until_the_function_is_fixed(press, moves):
    session = run("playground", ["start", "shop"])
    press(moves)
    assert session.names["charges"] == [1071, 1071]

    fixed = answer_in("fix")
    session.run("shop", re.sub(r"def charge.*\n( .*\n)+", fixed, code_cells("playground")["shop"]))
    press(moves)
    assert session.names["charges"] == [1071]


def test_a_longer_backoff_gets_all_orders_through_the_outage(press):
    session = run("playground", ["outage"])
    press(["skip"] * 5)
    assert len(session.names["queue"].dead_letters()) == 10

    session.run("outage", solved("outage", "policy ="))
    press(["skip"] * 5)
    stats = session.names["queue"].stats()
    assert (stats.by_status["SUCCEEDED"], stats.attempts_started) == (10, 30)


@pytest.mark.parametrize(("moves", "receipts"), [(CRASH, 1), ([*["step"] * 4, "crash B", "skip"], 2)])
def test_a_key_prevents_a_second_receipt_job_but_not_a_second_run(press, moves, receipts):
    session = run("playground", ["receipt"])
    press(moves)
    assert len(session.names["receipts"]) == 2

    session.run("receipt", solved("receipt", 'queue.submit("receipt"'))
    press(moves)
    assert len(session.names["receipts"]) == receipts
    assert [job.status for job in session.names["queue"].list_jobs()] == ["SUCCEEDED"] * 2


def test_the_bakery_gets_its_photo_sooner_when_tenants_take_turns(press):
    session = run("playground", ["start"])
    fair = solved("share", "queue =")
    cells = {18.8: code_cells("playground")["share"], 4.8: fair, 10.4: fair.replace("priority=0", "priority=1")}
    for second, source in cells.items():
        session.run("share", source)
        press(["skip"] * 2)
        assert session.names["queue"].view("J7").result == f"bakery, at {second} s"


def test_b_gets_the_job_of_a_crashed_worker_and_a_short_lease_never_suffices(press):
    session = run_to(LEASES, "play")
    press(["step", "crash A", *["step"] * 10])
    assert attempts(session, "J3") == [("A", "expired"), ("B", "succeeded")]

    session.run("play", code_cells(LEASES)["play"].replace("5000", "2000"))
    press(["step"] * 40)
    assert {outcome for _, outcome in attempts(session, "J3")} == {"expired"}


def test_a_zombie_sends_a_second_invoice(press):
    session = run_to(ZOMBIES, "play")
    press(ZOMBIE)
    assert session.names["sent"] == ["order 1072"] * 2


def test_the_invoice_waits_out_its_backoff_after_the_bank_is_back(press):
    session = run_to(BACKOFF, "play")
    press(["step"] * 18)
    session.run("mine", "bank_is_down = False")
    press(["step"] * 3)
    assert attempts(session, "J2") == [("A", "expired"), *[("A", "failed")] * 3]
    press(["step"] * 10)
    assert attempts(session, "J2")[4:] == [("A", "succeeded")]
