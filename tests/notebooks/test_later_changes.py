"""Each edit that lessons 08b to 13 name under "Change it" has the answer that they give.

The edits of lessons 00 and 01b need real processes, and are tested with those lessons.
"""

import pytest

from tests.databases import need_postgres
from tests.notebooks.edits import Edit, check_change_it

pytestmark = pytest.mark.slow

LEDGER = 'db.execute("INSERT INTO ledger VALUES (100)")\n\n\n@crash_test'
CHARGE = 'def pay(bank, db):\n    bank.charge(17, key="order 17, payment 1")'
SLOW = '"slow", safer=True, visibility_timeout=3'

CHANGE_IT = {
    "08b_is_your_job_safe": [
        Edit(LEDGER, f"db.commit(); {LEDGER}", "without its row", {"change-this": "charges: 1, rows: 0"}),
        Edit(
            CHARGE, "def pay(bank, db):\n    bank.charge(17)", "twice", {"change-this": "charges: 2, rows: 1"}
        ),
    ],
    "10_capacity_and_overload": [
        Edit(
            "work_millis = 200",
            "work_millis = 220",
            "About 800",
            {"nineteen": "220 ms", "nineteen-run": "about 800", "drag": "The load needs 22 workers"},
        ),
        Edit("arriving = 8", "arriving = 10", "Never", {"burst": "10 more", "burst-run": "100 still wait"}),
        Edit('"workers": 100', '"workers": 20', "recovers", {"storm": "20 workers", "storm-run": "Recovers."}),
    ],
    "11_running_it": [
        Edit("export_seconds = 20", "export_seconds = 60", "58 s", {"cures": "58.0 s 0.0 s 3.0 s 0.0 s"}),
        Edit(
            "queue.release",
            "queue.fail",
            "Nothing yet",
            {"release": "B's poll returned None: J1 is ready from"},
        ),
    ],
    "12_the_queue_you_use_at_work": [
        Edit(SLOW, '"slow", safer=True, visibility_timeout=60', "Once", {"change-this": "Done once"}),
        Edit(SLOW, '"crash", safer=True, visibility_timeout=60', "stuck", {"change-this": "Stuck"}),
    ],
    "13_the_design_round": [
        Edit(
            "max_queued_per_tenant=1000",
            "max_queued_per_tenant=50",
            "refused",
            {"change-this": "waiting  37 0"},
        ),
        Edit(
            "return tenant % 5",
            "return job % 5 if tenant == 0 else tenant % 5",
            "Nothing waits",
            {"change-this": "waiting  0 0 0 0 0\nSmall tenants waited up to 0.0 s. Submits refused: 0."},
        ),
    ],
}


@pytest.mark.parametrize("name", CHANGE_IT)
def test_each_named_edit_has_the_answer_that_the_lesson_gives(name):
    check_change_it(name, CHANGE_IT[name])


@pytest.mark.store
def test_the_claim_falls_apart_as_lesson_09_says(monkeypatch):
    monkeypatch.setenv("JOBKIT_PG_DSN", need_postgres())
    lock, waits = "LIMIT 1 FOR UPDATE SKIP LOCKED)", "waits for A's COMMIT, then"
    edits = [
        Edit(lock, "LIMIT 1 FOR UPDATE)", "takes job 2", {"change-this": f"{waits} 2"}),
        Edit(lock, "LIMIT 1)", "A and B both", {"change-this": f"{waits} 1"}),
        Edit(
            "SET status = 'RUNNING', worker = %s",
            "SET worker = %s",
            "B and C",
            {"change-this": "row 2  PENDING, worker C"},
        ),
    ]
    check_change_it("09_skip_locked", edits)
