"""A cell that runs twice, too early or in a new kernel says so; a learner's own mistake keeps its traceback.

Numbered steps keep their own order, so for those lessons this is about learners' older copies.
"""

import subprocess
import sys

import pytest
from lesson.cell_errors import describe_cell_order_problem, describe_wrong_order

from tests.notebooks.conftest import IDEAS, NAMES, NOTEBOOKS, Session, cells_without_steps, code_cells

ZOMBIES = cells_without_steps("03_zombies_and_fencing")
IN_MEMORY = [name for name in IDEAS if name[:2] not in {"06", "08", "09", "10"}]


def reasons(*sources):
    """Run cells in a new session, and return the explanation of each one that fails."""
    session, found = Session(), []
    for place, source in enumerate(sources):
        session.run(str(place), source)
        if str(place) in session.failed:
            found.append(describe_cell_order_problem(session.failed[str(place)], sources[: place + 1]))
    return found


def zombies(*ids):
    return [ZOMBIES[one] for one in ids]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", NAMES)
def test_top_to_bottom_is_never_the_wrong_order(name):
    cells = list(code_cells(name).values())
    assert [cell for place, cell in enumerate(cells) if describe_wrong_order(cells[: place + 1])] == []


def test_a_skipped_task_or_a_repeated_look_is_no_wrong_order_and_a_skipped_step_is():
    cells = cells_without_steps("04_backoff_and_jitter")
    story = ["imports", "fails", "work", *["second-fails"] * 2, "until-through"]
    assert describe_wrong_order([cells[cell] for cell in story]) is None
    assert describe_wrong_order([cells[cell] for cell in [*story, "crash", "behind-run", "outages"]]) is None
    story.remove("work")
    assert "out of order" in describe_wrong_order([cells[cell] for cell in story])


@pytest.mark.parametrize(
    ("name", "section", "old", "new", "is_wrong"),
    [
        ("07_priorities_and_fairness", ["cycle", "third-low", "third-low-run"], "24", "23", False),
        # Its function has a queue of its own.
        ("07_priorities_and_fairness", ["flood", "serve", "starved-run"], "(30)", "(20)", False),
        ("04_backoff_and_jitter", ["work", "until-through"], "500", "600", True),  # its job has moved on
    ],
)
def test_an_edited_section_can_run_again_unless_it_needs_the_queue_as_it_was(name, section, old, new, is_wrong):
    cells = cells_without_steps(name)
    edited, *below = (cells[cell] for cell in section)
    assert bool(describe_wrong_order([*cells.values(), edited.replace(old, new), *below])) is is_wrong


def test_the_clock_is_explained_in_seconds():
    assert reasons(*zombies("imports", "a-polls", "at-lease-end", "b-polls", "at-lease-end")) == [
        (
            "This cell expects to run at 30.0 s, but the clock is already at 31.0 s, "
            "because a cell ran twice or too early."
        )
    ]


def test_a_missing_name_is_explained_even_in_an_edited_cell():
    edited = ZOMBIES["reports"].replace("5000", "6000")
    assert reasons(ZOMBIES["imports"], edited) == [
        "This cell needs `policy` from a cell above, which hasn't run since Python started."
    ]
    assert "`lesson`" in reasons(ZOMBIES["invoices"])[0]


@pytest.mark.parametrize("mistake", ["print(my_queue)", "queue.complete('J9', 'J9:1')", "1 / 0"])
def test_a_learners_own_mistake_is_left_alone(mistake):
    before = zombies("imports", "a-polls")
    assert reasons(*before, mistake) == [None]
    assert reasons(*before, f"{ZOMBIES['a-polls']}\n{mistake}") == [None]


@pytest.mark.parametrize("name", IN_MEMORY)
@pytest.mark.slow
def test_every_cell_explains_itself_when_it_runs_twice_or_alone(name):
    imports, *cells = cells_without_steps(name).values()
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
