"""A cell that runs twice, too early or in a new kernel says so; a learner's own mistake keeps its traceback.

Numbered steps keep their own order, so this is about the lessons without them.
"""

import subprocess
import sys

import pytest
from lesson.cell_errors import describe_cell_order_problem, describe_wrong_order

from tests.notebooks.conftest import IDEAS, NAMES, NOTEBOOKS, WITH_STEPS, Session, code_cells

CELLS = {
    "imports": "import lesson\nfrom jobqueue import JobQueue, ManualClock, RetryPolicy",
    "submit": 'policy = RetryPolicy(3, 0, 0)\nqueue = JobQueue(ManualClock(), policy)\njob = queue.submit("a")',
    "guess": '# Guess: what happens?\nlesson.predict("life_of_a_job/taken")',
    "poll": 'lease = queue.poll("A", lease_millis=10_000)',
    "complete": "queue.complete(job, lease.token)",
    "picture": "lesson.timeline(queue)",
    "define": "def backoff(attempt):\n    return 1000 * 2 ** (attempt - 1)",
    "use": "print(backoff(3))",
    "task": 'desk = JobQueue(ManualClock(), policy)\ndesk.submit("login code", deadline_millis=6000)',
}
"""A lesson without numbered steps."""
IN_MEMORY = [
    name
    for name in IDEAS
    if name not in WITH_STEPS
    and name not in {"exactly_one_worker", "durability_and_idempotency", "skip_locked", "capacity_and_overload"}
]


def reasons(*sources):
    """Run cells in a new session, and return the explanation of each one that fails."""
    session, found = Session(), []
    for place, source in enumerate(sources):
        session.run(str(place), source)
        if str(place) in session.failed:
            found.append(describe_cell_order_problem(session.failed[str(place)], sources[: place + 1]))
    return found


@pytest.fixture
def pick(monkeypatch):
    """Make `CELLS` the only lesson, and return a function that picks its cells by their ids."""
    monkeypatch.setattr("lesson.cell_errors._load_all_lesson_cells", lambda: [list(CELLS.values())])
    return lambda *ids: [CELLS[cell_id] for cell_id in ids]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", NAMES)
def test_top_to_bottom_is_never_the_wrong_order(name):
    cells = list(code_cells(name).values())
    assert [cell for place, cell in enumerate(cells) if describe_wrong_order(cells[: place + 1])] == []


def test_a_skipped_task_or_a_repeated_look_is_no_wrong_order_and_a_skipped_step_is(pick):
    story = ["imports", "submit", "guess", "guess", "poll", "complete", "define"]
    assert describe_wrong_order(pick(*story)) is None
    story.remove("poll")
    assert "out of order" in describe_wrong_order(pick(*story))


@pytest.mark.parametrize("nothing", ["# queue.complete(job, lease.token)", "pass"])
def test_a_step_that_was_commented_out_is_no_wrong_order(pick, nothing):
    assert describe_wrong_order([*pick("imports", "submit", "poll"), nothing, *pick("define")]) is None


@pytest.mark.parametrize(
    ("section", "old", "new", "is_wrong"),
    [
        (["define", "use"], "1000", "2000", False),
        (["poll", "complete"], "10_000", "20_000", True),  # its job has moved on
    ],
)
def test_an_edited_section_can_run_again_unless_it_needs_the_queue_as_it_was(pick, section, old, new, is_wrong):
    above = list(CELLS.values())[:-1]
    edited, *below = pick(*section)
    assert bool(describe_wrong_order([*above, edited.replace(old, new), *below])) is is_wrong


def test_the_clock_is_explained_in_seconds():
    start = "import lesson\nfrom jobqueue import ManualClock\nclock = ManualClock()"
    wait = "clock.advance_to(30_000)"
    assert reasons(start, wait, "clock.advance(1000)", wait) == [
        (
            "This cell expects to run at 30.0 s, but the clock is already at 31.0 s, "
            "because a cell ran twice or too early."
        )
    ]


def test_a_missing_name_is_explained_even_in_an_edited_cell(pick):
    edited = CELLS["task"].replace("6000", "7000")
    assert reasons(*pick("imports"), edited) == [
        "This cell needs `policy` from a cell above, which hasn't run since Python started."
    ]
    assert "`lesson`" in reasons(*pick("picture"))[0]


@pytest.mark.parametrize("mistake", ["print(my_queue)", "queue.complete('J9', 'J9:1')", "1 / 0"])
def test_a_learners_own_mistake_is_left_alone(pick, mistake):
    before = pick("imports", "submit")
    assert reasons(*before, mistake) == [None]
    assert reasons(*before, f"{CELLS['submit']}\n{mistake}") == [None]


@pytest.mark.parametrize("name", IN_MEMORY)
@pytest.mark.slow
def test_every_cell_explains_itself_when_it_runs_twice_or_alone(name):
    imports, *cells = code_cells(name).values()
    found = reasons(imports, *(source for source in cells for _ in range(2)))
    found += [why for source in cells for why in reasons(imports, source)]
    assert found
    assert None not in found


SHELL = """
from IPython.core.interactiveshell import InteractiveShell
shell = InteractiveShell.instance(colors="nocolor")
shell.safe_execfile("lesson/startup.py", shell.user_ns, raise_exceptions=True)
for cell in ("lesson.quiz()", "1 / 0"):
    assert not shell.run_cell(cell, store_history=True).success
shell.run_cell("%%exercise nothing\\npass")
"""


@pytest.mark.slow
def test_a_new_shell_explains_before_anything_is_imported(tmp_path, monkeypatch):
    """The cell still fails, so that Run All stops there."""
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path))
    monkeypatch.setenv("PYTHONIOENCODING", "utf-8")
    said = subprocess.check_output([sys.executable, "-c", SHELL], cwd=NOTEBOOKS, encoding="utf-8")
    assert "This cell needs `lesson` from a cell above" in said
    assert "NameError" not in said
    assert "ZeroDivisionError: division by zero" in said
    assert "There is no exercise 'nothing'" in said
