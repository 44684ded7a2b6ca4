"""A notebook is graded as the learner meant it: which cell counts, and what the other cells change."""

import json
import sys
from pathlib import PurePosixPath

import pytest

from exercises.classroom.answer_code.answer_cells import Notebook, find_newest_answer, read_notebook_answer
from exercises.classroom.answer_code.cell_choice import choose_answer
from exercises.classroom.answer_code.cells import BadNotebookError
from exercises.classroom.answer_code.magics import convert_cell_to_python
from exercises.classroom.answer_code.other_cells import extend_with_other_cells, find_misplaced_answer_cell
from exercises.classroom.grading.single import grade
from exercises.classroom.nbgrader import build_notebook
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.judging.copies import dump_normalized_tree
from tests.exercises.classroom.classes import RIGHT, WRONG, sorted_out
from tests.small_exercise import EXERCISE, SOLUTION, STARTER
from webui.jupyter.exercise_notebooks import write_exercise_notebooks

pytestmark = pytest.mark.slow

MAGIC = "%%exercise ex60\n"
TRY_OUT = "queue = TokenQueue(None)\nprint(queue.submit('mail'))\n"


def code(text, count=None, ran_at=None):
    outputs = [{"output_type": "display_data", "metadata": {"jobkit": {"ran_at": ran_at}}}] if ran_at else []
    return {"cell_type": "code", "source": text, "execution_count": count, "outputs": outputs}


def timed(text, count, minute):
    return code(text, count) | {
        "metadata": {"execution": {"iopub.execute_input": f"2026-03-01T12:{minute}:00Z"}}
    }


def heading(text):
    return {"cell_type": "markdown", "source": text}


def saved(*cells):
    return json.dumps({"cells": [code(one) if isinstance(one, str) else one for one in cells]}).encode()


def graded(*cells, exercise=EXERCISE):
    return grade(exercise, PurePosixPath("a.ipynb"), saved(*cells), 0)


CHOICES = {
    "above the starter": ([code(RIGHT, 2), MAGIC + STARTER], 1),
    "the starter was run last": ([code(MAGIC + RIGHT, 2), code(MAGIC + STARTER + TRY_OUT, 5)], 1),
    "an older release's starter": ([RIGHT, MAGIC + STARTER.replace("task 1", "part 1")], 1),
    "an older try below": ([code(MAGIC + RIGHT, 7), code(MAGIC + WRONG, 3)], 1),
    "a try that was never run": ([code(MAGIC + RIGHT, 2), MAGIC + WRONG], 1),
    "a copy to test, run last": ([code(MAGIC + RIGHT, 2), code(WRONG + TRY_OUT, 9)], 1),
    "finished in a cell of one's own": ([code(MAGIC + WRONG, 2), code(RIGHT, 3)], 2),
    "the worse one was checked last": ([code(MAGIC + RIGHT, 3), code(MAGIC + WRONG, 7)], None),
    "times beat counts": ([code(MAGIC + RIGHT, 2, ran_at=2_000), code(MAGIC + WRONG, 9, ran_at=1_000)], 1),
    "Jupyter's own times": ([timed(RIGHT, 2, 30), timed(WRONG, 2, 10)], 1),
    "outputs cleared": ([MAGIC + RIGHT, MAGIC + WRONG], None),
    "Run All": ([code(MAGIC + RIGHT, 1), code(TRY_OUT, 2), code(MAGIC + WRONG, 3)], None),
    "the better one ran after a restart": ([code(MAGIC + WRONG, 9), code(MAGIC + RIGHT, 2)], None),
    "the worse one has the later time": ([timed(RIGHT, 2, 10), timed(WRONG, 7, 30)], None),
    "equal points": ([code(MAGIC + WRONG, 3), code(f"{MAGIC}{WRONG}# again", 7)], 2),
    "counts of two kernels": ([code(MAGIC + RIGHT, 2), code(MAGIC + WRONG, 9), code("1", 2)], None),
    "the better one was never run": ([code(MAGIC + WRONG, 2), MAGIC + RIGHT], None),
    "the better one was never checked": ([code(MAGIC + WRONG, 9), code(RIGHT, 2)], None),
}


@pytest.mark.parametrize(("cells", "counts"), CHOICES.values(), ids=CHOICES)
def test_which_cell_counts(cells, counts):
    found = Notebook(EXERCISE, saved(*cells))
    choice = choose_answer(found, {one: 12 if "<= now" in one.source else 9 for one in found.answers})
    assert (None if choice.flag else choice.answer.cell.number) == counts


@pytest.mark.parametrize(("points", "count", "is_flagged"), [(9, 5, True), (9, 1, True), (12, 5, False)])
def test_another_answer_that_cannot_run_needs_a_look_unless_nothing_is_lost(points, count, is_flagged):
    found = Notebook(EXERCISE, saved(code(MAGIC + WRONG, 3), code(f"{RIGHT}def (", count)))
    checked, broken = found.answers
    choice = choose_answer(found, {checked: points, broken: 0}, ungraded=[broken])
    assert (choice.answer, bool(choice.flag)) == (checked, is_flagged)


def test_the_grade_says_which_cell_it_is_for():
    made = graded(code(MAGIC + RIGHT, 7), code(MAGIC + WRONG, 3))
    assert (made.points, made.flag) == (12, "")
    assert made.note.startswith("Graded cell 1, which was run last; cell 2 would get ")


def test_cells_that_try_the_answer_out_change_nothing():
    made = graded(
        f"{MAGIC}import heapq\n{RIGHT.replace('self.count += 1', 'self.count += 1; heapq.heapify([])')}",
        "import sys; sys.path.append('..'); from ex60_tokens import TokenQueue",
        "from answers.ex60_tokens import *\nfrom jobqueue import *",
        f"heapq = 'abc'\n{TRY_OUT}",
        "TokenQueue.__repr__ = lambda self: 'a queue'",
    )
    assert (made.points, made.flag, made.problem, made.note) == (12, "", "", "")


def test_a_class_in_a_cell_of_its_own_gets_what_it_needs_and_no_try_out():
    made = graded("ONE = 1", RIGHT.replace("+= 1", "+= ONE"), f"ONE = 2\n{TRY_OUT}", "from ex60 import *")
    assert (made.points, made.flag, made.problem) == (12, "", "")


@pytest.mark.parametrize(
    "cell",
    [{"cell_type": "raw", "source": RIGHT}, RIGHT.replace("TokenQueue", "Mine")],
    ids=["raw", "renamed"],
)
def test_work_beside_the_untouched_starter_needs_a_look(cell):
    assert (
        graded(MAGIC + STARTER, cell).flag
        == "The file is the unchanged starter code. The answer may be in cell 2."
    )


@pytest.mark.parametrize(
    ("name", "text", "defined"),
    [
        ("ex60", MAGIC + RIGHT, "TokenQueue"),
        ("ex60", f"```python\n{RIGHT}```", "TokenQueue"),
        ("break_the_queue", "def test_order(make_queue): ...", "test_order"),
    ],
    ids=["answer cell", "fenced", "tests"],
)
@pytest.mark.usefixtures("small_exercise")
def test_an_answer_in_a_markdown_cell_is_named_as_that(name, text, defined):
    problem = graded("import heapq", heading(text), exercise=find(name)).problem
    assert problem.startswith(f"{defined} is in cell 2, which is a Markdown cell and not code.")


def test_a_markdown_answer_is_named_beside_the_starter_and_in_a_notebook_without_a_name(tmp_path):
    words = "in cell 2, which is a Markdown cell and not code."
    assert graded(MAGIC + STARTER, heading(RIGHT)).flag.endswith(words)
    found = sorted_out(tmp_path, {"ada/Untitled.ipynb": saved("1", heading(RIGHT)), "bo/ex60.py": RIGHT})
    assert found.learners["ada"].flags == [f"Handed in, not graded: ada/Untitled.ipynb: TokenQueue is {words}"]


def test_no_notebook_that_the_kit_hands_out_looks_like_work(tmp_path):
    write_exercise_notebooks(tmp_path)
    folder = tmp_path / "exercise-notebooks"
    for exercise in catalogue():
        starter_shape = dump_normalized_tree(exercise.text("starter.py"))
        for content in (
            (folder / f"{exercise.folder.name}.ipynb").read_bytes(),
            json.dumps(build_notebook(exercise)),
        ):
            found = Notebook(exercise, content)
            assert [dump_normalized_tree(answer.source) for answer in found.answers] == [starter_shape]
            assert (find_misplaced_answer_cell(found), extend_with_other_cells(found, found.answers[0])) == (
                None,
                None,
            ), exercise.id


@pytest.mark.parametrize(
    ("name", "parts"),
    [
        (
            "idempotent_submit_and_receiver",
            ["class KeyedQueue:\n    size = 1", "class Receiver:\n    size = 2"],
        ),
        ("break_the_queue", ["def test_a(make_queue):\n    assert 1", "def test_b(make_queue):\n    assert 2"]),
    ],
)
def test_an_answer_can_have_a_cell_for_each_part(name, parts):
    exercise = find(name)
    answer = read_notebook_answer(exercise, saved(*parts, f"%%exercise {name}\n{exercise.text('starter.py')}"))
    assert answer.endswith("\n".join(parts))


@pytest.mark.parametrize(
    "top", [MAGIC, f"# mine\nimport heapq\n{MAGIC}", f"%load_ext lesson_exercise\n{MAGIC}"]
)
def test_magics_that_were_pasted_into_a_script_cost_nothing(top):
    made = grade(EXERCISE, PurePosixPath("ex60.py"), f"{top}{RIGHT}".encode(), 0)
    assert (made.points, made.flag) == (12, "")


@pytest.mark.parametrize(
    ("cell", "python"),
    [
        ("\n%%time\nx = 1\n", "\n\nx = 1\n"),
        ("  %%capture\n\n%%exercise ex60\nx = 1\n", "\n\n\nx = 1\n"),
        ("\n\n!ls\nx = 1\n", "\n\nNone\nx = 1\n"),
        ("%time import heapq\nx = %time 1\n", "import heapq\nx = 1\n"),
        ("a, b = %time --no-raise-error 1, 2\n", "a, b = 1, 2\n"),
        ("!ls\nfrom __future__ import annotations\n", "\nfrom __future__ import annotations\n"),
        ("x = (7\n%time + 1)\n", "x = (7\n%time + 1)\n"),
    ],
)
def test_magics_take_no_python_with_them(cell: str, python: str) -> None:
    """Each line keeps its number, too."""
    assert convert_cell_to_python(cell) == python


def test_magics_without_ipython_are_not_the_learners_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    """The notebook gets no grade, instead of no points."""
    monkeypatch.setitem(sys.modules, "IPython.core.inputtransformer2", None)
    assert convert_cell_to_python("%%time\nx = (\n") == "\nx = (\n"
    with pytest.raises(BadNotebookError, match="pip install ipython"):
        convert_cell_to_python("!ls\nx = 1\n")


OLD = "class TokenQueue: ..."


@pytest.mark.parametrize(
    "later", [f"%%script false\n{OLD}", f"'''\n{OLD}'''", "class TokenQueue(TokenQueue): ..."]
)
def test_a_cell_that_only_looks_like_an_answer_displaces_none(later: str) -> None:
    """The answer is found even if all of it is indented, which Jupyter allows."""
    assert find_newest_answer(EXERCISE, [" class TokenQueue: pass\n", later]) == "class TokenQueue: pass\n"


@pytest.mark.parametrize("is_filled_in", [True, False])
def test_the_marked_answer_cell_wins_over_a_later_definition(is_filled_in: bool) -> None:
    """The later cell counts only while the marked one still has the starter."""
    cells, later = build_notebook(EXERCISE)["cells"], SOLUTION
    if is_filled_in:
        next(cell for cell in cells if cell["id"] == "answer")["source"] = OLD
    content = json.dumps({"cells": [*cells, {"cell_type": "code", "source": later}]})
    assert read_notebook_answer(EXERCISE, content.encode()) == (OLD if is_filled_in else later)


@pytest.mark.parametrize(
    ("line", "doubted"),
    [("get_ipython()", True), ("__init__ = lambda *_: heapq", True), ("__init__ = lambda *_: typo", False)],
)
def test_a_cell_that_needs_its_notebook_goes_to_the_teacher(line: str, doubted: bool) -> None:
    """A name that no other cell has either is a mistake like any other."""
    cells = [{"cell_type": "code", "source": one} for one in ("import heapq", f"class TokenQueue: {line}")]
    found = grade(EXERCISE, PurePosixPath("a.ipynb"), json.dumps({"cells": cells}).encode(), 0)
    assert ("doesn't run by itself" in found.problem) == doubted
