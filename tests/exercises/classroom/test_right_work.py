"""Right work keeps its points, however it was saved and whatever stands around it."""

import json
from pathlib import PurePosixPath
from textwrap import dedent

import pytest

from exercises.classroom.grading.single import grade
from exercises.classroom.nbgrader import build_notebook
from exercises.grader.classroom.notebook import points
from exercises.grader.judging import catalogue, runner
from tests.exercises.classroom.classes import RIGHT, WRONG, downloaded, jobkit, table_in
from tests.small_exercise import EXERCISE, SOLUTION

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]

PATH = PurePosixPath("ex60.py")


@pytest.mark.parametrize(("opening", "encoding"), [("", "utf-8-sig"), ("# coding: cp1252\n", "cp1252")])
def test_an_answer_is_read_as_python_reads_it(opening, encoding):
    content = f"{opening}{RIGHT}assert len('Zoë') == 3\n".replace("\n", "\r\n").encode(encoding)
    assert runner.run(EXERCISE, content, PATH).passed
    graded = grade(EXERCISE, PATH, content, seed=1)
    assert (graded.passed, graded.note) == (True, "")


def test_a_student_whose_file_python_cannot_read_is_flagged(tmp_path):
    text = f"{RIGHT}# Zoë\n"
    files = {
        "ada/ex60.py": text.encode("utf-16"),
        "bo/ex60.py": text.encode("cp1252"),
        "cy/ex60.py": RIGHT.encode("utf-16-le"),
        "di/mine.py": text.encode("utf-16"),
        "ed/ex60.py": f"import tools\n{RIGHT}",
        "ed/tools.py": "# Zoë\n".encode("cp1252"),
        "flo/ex60.py": EXERCISE.text("starter.py"),
        "flo/mine.py": text.encode("utf-16"),
    }
    jobkit("grade", downloaded(tmp_path, files), "--out", tmp_path / "out")
    rows = table_in(tmp_path / "out" / "grades.csv")
    assert len(rows) == 6
    for row in rows:
        assert "Save it as UTF-8" in row["problems"], row


def test_debug_prints_cost_nothing_and_their_start_is_shown():
    def noisy(text):
        return text.replace("now = self.clock.now()\n", "now = self.clock.now(); print('now', 'x' * 300_000)\n")

    assert runner.run(EXERCISE, noisy(RIGHT).encode(), PATH).passed
    printed = runner.run(EXERCISE, noisy(WRONG).encode(), PATH).reported_check.printed
    assert printed == "now ".ljust(4_000, "x")


def test_a_helper_module_is_imported_fresh_for_each_check():
    answer = "from tools.ids import numbers\n" + RIGHT.replace(
        "self.count += 1", "self.count = next(numbers(self))"
    )
    helper = "import itertools\nfrom tools import seen\nseen.append(1)\nassert seen == [1]\n"
    helper += "def numbers(room):\n    return itertools.count(room.count + 1)\n"
    helpers = {"tools/__init__.py": "seen = []", "tools/ids.py": helper}
    assert runner.run(
        EXERCISE, f"{answer}import tools\ntools.seen.pop()".encode(), PATH, helpers=helpers
    ).passed


def test_jobkit_check_finds_a_helper_beside_the_answer(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "answers").mkdir()
    (tmp_path / "answers/ex60_tokens.py").write_text("from room import *", encoding="utf-8")
    (tmp_path / "answers/room.py").write_text(RIGHT, encoding="utf-8")
    assert jobkit("check", "ex60").exit_code == 0


def test_a_helper_module_cannot_do_what_an_answer_cannot():
    result = runner.run(EXERCISE, b"from room import *", PATH, helpers={"room.py": SOLUTION})
    assert result.points == 0
    assert result.checks[0].reason.startswith("room.py: This is the exercise's solution")


@pytest.mark.parametrize(
    "below",
    [
        "queue = TokenQueue(None)\nprint(queue.submit(input()))",
        "import sys\nsys.exit(0)",
        "def main():\n    while True:\n        input()\nmain()",
        "import a_plotting_library",
        "name = TokenQueue(None).poll('A', 1)\nassert name",
    ],
)
def test_code_around_a_right_class_costs_nothing_and_is_noted(below):
    needed = "STEP = {}\nSTEP.update(size=1)\n" + RIGHT.replace("+= 1", "+= STEP['size']")
    made = grade(EXERCISE, PATH, f"{needed}\n{below}\n".encode(), 0)
    assert (made.points, made.flag) == (12, "")
    assert made.note.startswith("Graded without its print calls and the code around the answer. As handed in: ")


def test_no_break_spaces_cost_nothing():
    made = grade(EXERCISE, PATH, RIGHT.replace("    ", "\u00a0" * 4).encode(), 0)
    assert (made.points, made.note.startswith("Graded with non-breaking spaces replaced")) == (12, True)


def test_prints_that_use_up_the_time_cost_nothing():
    noisy = RIGHT.replace("lease_millis):\n", "lease_millis):\n        print('x' * 20_000_000)\n")
    assert grade(EXERCISE, PATH, noisy.encode(), 0).points == 12


def with_line_in_init(line):
    return RIGHT.replace("clock, 0\n", f"clock, 0; {line}\n")


def notebook_of(*texts):
    return json.dumps({"cells": [{"cell_type": "code", "source": text} for text in texts]})


def test_what_is_left_from_debugging_costs_nothing_in_the_gradebook(tmp_path):
    files = {
        "ada/ex60.py": with_line_in_init("display(self); breakpoint(); import pdb; pdb.set_trace()"),
        "bo/ex60.ipynb": notebook_of(f"%%exercise ex60\n{with_line_in_init('display(self); breakpoint()')}"),
        "cy/ex60.ipynb": notebook_of(
            "import pdb\nfrom IPython.display import display",
            with_line_in_init("display(self); pdb.set_trace()"),
            "pdb.set_trace()\ndisplay(TokenQueue(None))",
        ),
        "di/ex60.py": f"import tools\n{with_line_in_init('tools.look(self)')}",
        "di/tools.py": "import pdb\ndef look(room):\n    display(room)\n    pdb.set_trace()\n",
    }
    export = tmp_path / "export.csv"
    export.write_text("Student,ID,ex60 (7)\nada,1,\nbo,2,\ncy,3,\ndi,4,\n", encoding="utf-8")
    said = jobkit("grade", downloaded(tmp_path, files), "--gradebook", export, "--out", tmp_path / "out")
    assert said.exit_code == 0, said.output
    assert [row["ex60 (7)"] for row in table_in(tmp_path / "out/gradebook.csv")] == ["12"] * 4


def test_trimming_neither_mends_a_mistake_nor_moves_its_line():
    plain, trimmed = (grade(EXERCISE, PATH, f"{top}\n{WRONG}".encode(), 0) for top in ("", "input()"))
    assert 0 < trimmed.points < 12
    assert trimmed.checks == plain.checks


def test_a_file_that_does_not_load_says_why_and_a_missing_module_is_flagged():
    broken = grade(EXERCISE, PATH, f"{RIGHT}def (".encode(), 0)
    assert (
        broken.points,
        "a newer version may accept the file" in broken.flag,
        "SyntaxError" in broken.note,
    ) == (
        0,
        True,
        True,
    )
    needy = grade(EXERCISE, PATH, f"from lost import one\n{RIGHT.replace('+= 1', '+= one')}".encode(), 0)
    assert (
        needy.flag
        == "The code needs a module or a file that is missing here: ModuleNotFoundError: No module named 'lost'"
    )


def handed_in(exercise, marked, before=(), after=()):
    """Grade the exercise's notebook with these texts in answer cells, and in cells of the learner's own."""
    cells = build_notebook(exercise)["cells"]
    own = [[{"cell_type": "code", "source": text} for text in texts] for texts in (before, after)]
    cells[2:3] = [*own[0], *({**cells[2], "source": text} for text in marked), *own[1]]
    return grade(exercise, PurePosixPath("a.ipynb"), json.dumps({"cells": cells}).encode(), 0)


HEAD, TAIL = RIGHT[: RIGHT.index("    def complete")], RIGHT[RIGHT.index("    def complete") :]


@pytest.mark.parametrize(
    "cells",
    [
        {"marked": [HEAD, TAIL]},
        {"marked": [HEAD], "after": [TAIL]},
        {"marked": [], "after": [HEAD, TAIL, "TokenQueue(None).poll('A', 1)"]},
        {"marked": [RIGHT, RIGHT]},
        {"marked": [RIGHT.replace("+= 1", "+= ONE")], "before": ["!pip list", "ONE = 1\ninput()"]},
        {
            "marked": [HEAD],
            "after": [f"class TokenQueue(TokenQueue):\n{TAIL}", "TokenQueue(None).poll('A', 1)"],
        },
        {
            "marked": [],
            "after": [
                HEAD,
                dedent(TAIL),
                "TokenQueue.complete = complete\nsetattr(TokenQueue, 'fail', fail)",
            ],
        },
        {"marked": [RIGHT], "after": ["queue = TokenQueue(None)\nprint(queue.poll('A', 1))", WRONG]},
    ],
    ids=[
        "split",
        "goes on below",
        "own cells",
        "duplicated",
        "needs another cell",
        "subclass",
        "patched",
        "scratch",
    ],
)
def test_a_right_notebook_keeps_its_points(cells):
    made = handed_in(EXERCISE, **cells)
    assert (made.points, made.flag, made.problem) == (12, "", "")


def test_a_later_cell_that_spoils_the_answer_is_for_the_teacher():
    made = handed_in(EXERCISE, [RIGHT], after=["TokenQueue.poll = lambda *_: None"])
    assert (made.points, made.flag.startswith("The answer cell gets 12 points, but with the later cells")) == (
        12,
        True,
    )


@pytest.mark.parametrize("name", ["Tokenqueue", "token_queue"])
def test_a_class_whose_name_differs_in_case_is_graded_with_a_note(name):
    made = grade(EXERCISE, PATH, RIGHT.replace("TokenQueue", name).encode(), 0)
    assert (made.points, made.flag, made.note) == (
        12,
        "",
        f"The student's {name} was graded as if it were named TokenQueue.",
    )


@pytest.mark.parametrize(
    "text",
    [
        "",
        RIGHT.replace("TokenQueue", "Mine"),
        f"get_ipython().run_cell_magic('exercise', 'ex60', {RIGHT!r})",
        f"{EXERCISE.text('starter.py')}\nget_ipython().run_cell_magic('exercise', 'ex60', {RIGHT!r})",
        "import itertools\n" + RIGHT.replace("self.count += 1", "self.count += 1; itertools.of_a_later_python"),
    ],
    ids=["empty", "another name", "exported lesson", "exported with the starter", "newer library"],
)
def test_work_that_never_ran_gets_no_silent_zero(text):
    made = grade(EXERCISE, PATH, text.encode(), 0)
    assert (made.points, bool(made.flag or made.problem)) == (0, True)


def test_work_that_ran_and_failed_gets_its_zero():
    made = grade(EXERCISE, PATH, RIGHT.replace("return name", "return 7").encode(), 0)
    assert (made.points, made.problem) == (0, "")
    assert made.flag.startswith("A single mistake may have cost 12 of 12 points.")


def test_a_last_cell_with_only_a_part_of_the_class_is_for_the_teacher():
    assert "2 answer cells" in handed_in(EXERCISE, [], after=[RIGHT, HEAD]).flag


def test_two_different_answer_cells_are_for_the_teacher():
    made = handed_in(EXERCISE, [RIGHT, WRONG])
    assert (made.points, made.flag.startswith("The notebook has 2 answer cells, with 12 and ")) == (12, True)


def test_tests_can_have_names_of_their_own(capsys):
    test = "def test_mine(make_queue):\n    queue, _ = make_queue()\n    assert queue.submit('mail') == 'J1'\n"
    assert handed_in(catalogue.find("break_the_queue"), [test]).points == points("break_the_queue", [test]) > 0
    assert "No cell" not in capsys.readouterr().out
