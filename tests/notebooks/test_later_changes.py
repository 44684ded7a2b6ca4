"""Each edit that lesson 08b names under "Change it" has the answer that it gives.

The edits of lessons 00 and 01b need real processes, and are tested with those lessons. Those from 08c on are in
`test_sections.py`.
"""

import pytest

from tests.notebooks.edits import Edit, check_change_it

pytestmark = pytest.mark.slow

LEDGER = 'db.execute("INSERT INTO ledger VALUES (100)")\n\n\n@crash_test'
CHARGE = 'def pay(bank, db):\n    bank.charge(17, key="order 17, payment 1")'

CHANGE_IT = {
    "08b_is_your_job_safe": [
        Edit(LEDGER, f"db.commit(); {LEDGER}", "without its row", {"change-this": "charges: 1, rows: 0"}),
        Edit(
            CHARGE, "def pay(bank, db):\n    bank.charge(17)", "twice", {"change-this": "charges: 2, rows: 1"}
        ),
    ],
}


@pytest.mark.parametrize("name", CHANGE_IT)
def test_each_named_edit_has_the_answer_that_the_lesson_gives(name):
    check_change_it(name, CHANGE_IT[name])
