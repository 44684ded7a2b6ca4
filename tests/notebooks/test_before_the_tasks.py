"""A lesson shows the rules that its task needs, and ends with the link to that task."""

import re

import pytest

from exercises.course import PART_ONE_LESSONS
from tests.notebooks.conftest import NAMES, WITH_STEPS, code_cells, prose, read, run, run_to
from tests.notebooks.edits import run_all, visible_cells

BEFORE_A_TASK = [idea.lesson for idea in PART_ONE_LESSONS if idea.tasks]

# By lesson and cell: what the kit's queue prints there. Each line is a rule that the lesson's task checks.
RULES = {
    "life_of_a_job": {
        "one": ["J1 is PENDING and ready from 1000 ms"],
        "taken-run": ["J1 is RUNNING with attempts = 1", "A has J1 until 13000 ms, with the token J1:1"],
        "b-polls": ["B gets None"],
        "done": ["J1 is SUCCEEDED"],
    },
    "leases_and_expiry": {
        "expiry": ["status: PENDING | attempts: 1 | last_error: lease expired"],
        "retry": ["status: SUCCEEDED | attempts: 2 | last_error: lease expired"],
        "instant-run": ["A's lease expires at 13500 ms", "A's report at 13500 ms is rejected"],
    },
    "zombies_and_fencing": {
        "b-polls": ["A has the token J1:1 and B has J1:2"],
        "other-token": ["J3:1 is rejected. The email is RUNNING, last_error: None"],
        "reports": [
            "J2:1 is accepted. The email is PENDING, last_error: the server is down",
            "J2:1 is rejected. The email is PENDING, last_error: the server is down",
        ],
        "retry": ["A's first generation was 1 and its retry has 2"],
    },
    "backoff_and_jitter": {
        "fails": ["Failed at 500 ms. Ready again at 1500 ms"],
        "too-early": ["At 1100 ms, A gets None"],
        "until-through": [
            "Attempt 2 starts after a backoff of 1000 ms",
            "Attempt 3 starts after a backoff of 2000 ms",
            "Attempt 4 starts after a backoff of 4000 ms",
            "Attempt 5 starts after a backoff of 8000 ms",
            "Attempt 6 starts after a backoff of 8000 ms",
            "At 26000 ms, the job is SUCCEEDED",
        ],
        "crash": [
            "It's now 31500 ms. The lease's expiry time is 31000 ms",
            "The invoice is ready again at 32000 ms",
        ],
        "behind-run": ["At 31500 ms, B gets the email"],
    },
    "dead_letters": {
        "waits": ["Dead letters: 1", "J1 | attempts: 3 | last_error: lease expired"],
        "redrive": ["PENDING | attempts: 0 | run_at: 15000"],
    },
    "priorities_and_fairness": {
        "order": ["A gets: login code", "A gets: overdue", "A gets: receipt", "A gets: news"]
    },
    "is_your_job_safe": {
        "checkpoint": [
            "Attempt 1 saves page 1",
            "Attempt 1 saves page 2",
            "Attempt 1 saves page 3",
            "Attempt 2 saves page 3",
            "Attempt 2 saves page 4",
        ],
    },
}


@pytest.mark.parametrize("name", RULES)
def test_the_rules_of_a_task_run_before_its_lesson_finishes(name):
    session = run(name, None if name in BEFORE_A_TASK else ["imports", *RULES[name]])
    assert {cell_id: session.shown[cell_id][-1].splitlines() for cell_id in RULES[name]} == RULES[name]


@pytest.mark.slow
def test_a_lock_taken_twice_hangs_and_an_rlock_does_not():
    session = run_to("exactly_one_worker", "finish")
    assert "A waits in line 7 for a lock that A took in line 11" in session.text("nested-run")
    assert session.text("rlock").startswith("✓ No race")


@pytest.mark.parametrize("name", BEFORE_A_TASK)
def test_a_lesson_is_short_and_ends_with_the_link_to_its_task(name):
    cells = read(name).cells
    assert len(cells) <= (36 if name in WITH_STEPS else 25)
    assert cells[-1].id == "finish"


@pytest.mark.parametrize("name", BEFORE_A_TASK)
def test_a_lesson_calls_no_method_of_the_policy_since_the_learners_has_none(name):
    assert re.findall(r"policy\.\w+\(", "\n".join(visible_cells(name).values())) == []


@pytest.mark.parametrize("name", NAMES)
def test_no_lesson_advises_to_run_all_cells_which_would_finish_it(name):
    assert "Run All Cells" not in prose(name)


def test_a_story_that_ends_early_does_not_advise_to_run_all_cells():
    cells = code_cells("running_it")
    cells["story"] = cells["story"].replace("clock.advance(30_000)", "clock.advance_to(0)")
    advice = run_all(cells)["story"]
    assert "Run All Above Selected Cell" in advice
    assert "Run All Cells" not in advice
