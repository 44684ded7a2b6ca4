"""Magics: `%%exercise` gives the same file and verdict as a terminal, and none costs points in a class."""

import errno
import importlib
import os
import re
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import nbformat
import pytest
from nbclient import NotebookClient

from exercises.cell_starter import for_a_cell
from exercises.course.progress.progress_file import Progress
from exercises.course.progress.standing import Standing
from exercises.grader.judging.catalogue import catalogue, find, folders
from exercises.grader.reports import tasks
from tests.exercises.own_queue_stages import after_task
from tests.notebooks.conftest import NOTEBOOKS, ROOT
from tests.small_exercise import EXERCISE, OWN_ANSWER, SOLUTION, STARTER, small_exercise  # noqa: F401 - a fixture
from webui.jupyter.copies import copy_lessons
from webui.jupyter.exercise_notebooks import EXAMPLES, write_exercise_notebooks

WRONG = OWN_ANSWER.replace("now >= job.lease_until", "now > job.lease_until")


pytestmark = pytest.mark.usefixtures("no_board", "known_passes", "small_exercise")


@pytest.fixture
def lessons(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """A folder with a copy of a lesson, below the answers as in the lab; Jupyter's own files are elsewhere."""
    for folder in ("CONFIG", "DATA", "RUNTIME"):
        monkeypatch.setenv(f"JUPYTER_{folder}_DIR", str(tmp_path / folder.lower()))
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join([str(ROOT), str(NOTEBOOKS)]))
    folder = tmp_path / "answers" / "lessons"  # type: ignore[assignment]
    folder.mkdir(parents=True)  # type: ignore[attr-defined]
    (folder / "lesson.ipynb").write_text("{}", encoding="utf-8")  # type: ignore[operator]
    return folder


def shown(lessons, *cells):
    """What each cell shows as text, in a fresh kernel."""
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(cell) for cell in cells])  # type: ignore[no-untyped-call]
    resources = {"metadata": {"path": str(lessons)}}
    NotebookClient(
        notebook,
        timeout=300,  # for a cell, and for the kernel's start, beside other tests
        startup_timeout=300,
        kernel_name="python3",
        shutdown_kernel="immediate",
        resources=resources,
    ).execute()
    reported = [[output["data"]["text/plain"] for output in cell.outputs] for cell in notebook.cells]
    return ["".join(one).rstrip() for one in reported]


def in_a_terminal(lessons):
    """What `jobkit check ex60` says in the folder above the answers."""
    command = [sys.executable, "-m", "webui.cli", "check", "ex60"]
    done = subprocess.run(command, cwd=lessons.parents[1], capture_output=True, encoding="utf-8", check=False)
    return done.stdout.rstrip(), done.returncode


@pytest.mark.long
def test_the_verdict_is_the_same_as_in_the_terminal(lessons) -> None:
    """Word for word, for a wrong answer and then for a right one; the file holds the cell."""
    file = lessons.parent / "ex60_tokens.py"
    _, first, wrong = shown(lessons, "import lesson", *[f"%%exercise ex60\n{WRONG}"] * 2)
    assert "Task 1 of 3 done" in first
    assert wrong.splitlines()[3].startswith("A lease must expire exactly at its lease_until")
    assert file.read_text(encoding="utf-8").strip() == WRONG.strip()
    said, code = in_a_terminal(lessons)
    said = re.sub(r"answers.*py:(\d+)", lambda found: f"line {int(found[1]) + 1} of this cell", said)
    assert (said.partition("Points ")[0], code) == (wrong.partition("Points ")[0], 1)
    _, right, twice = shown(lessons, "import lesson", *[f"%%exercise ex60\n{OWN_ANSWER}"] * 2)
    assert right.startswith("The previous ex60_tokens.py was saved as ex60_tokens.backup-1.py.")
    assert twice.splitlines()[2].startswith("All 12 checks pass.")
    said, code = in_a_terminal(lessons)
    assert (said.partition("Points ")[0], code) == (twice.partition("Points ")[0], 0)
    assert sorted(path.name for path in file.parent.glob("ex*.py")) == [
        "ex60_tokens.backup-1.py",
        "ex60_tokens.py",
    ]


def test_on_a_full_disk_the_old_answer_stays_and_the_cell_says_so(lessons, monkeypatch) -> None:
    magic = importlib.import_module("lesson.magic")
    file = lessons.parent / "ex60_tokens.py"
    file.write_text("# from an editor", encoding="utf-8")
    monkeypatch.setattr(magic, "folder", lambda: lessons.parents[1])
    monkeypatch.setattr(Path, "write_bytes", Mock(side_effect=OSError(errno.ENOSPC, "No space left")))
    assert re.search(r"wasn't saved.*No space left.*ex60_tokens\.py", magic.exercise("ex60", OWN_ANSWER).text)
    assert list(file.parent.glob("ex60*")) == [file]
    assert file.read_text(encoding="utf-8") == "# from an editor"


def test_a_warning_of_the_check_is_shown_with_its_report(lessons, monkeypatch) -> None:
    magic = importlib.import_module("lesson.magic")
    monkeypatch.setattr(magic, "folder", lambda: lessons.parents[1])
    (lessons.parent / "progress.json").mkdir()
    report = magic.exercise("ex60", "def (").text
    assert "Python cannot read the file" in report
    assert "Your progress was not saved" in report


@pytest.mark.slow
def test_an_empty_cell_is_filled_and_an_unknown_name_is_answered_in_one_line(lessons) -> None:
    """The cell gets the starter, and no file is written for that; a wrong name gets a suggestion."""
    _, filled, said = shown(
        lessons, "%load_ext lesson_exercise", "%%exercise ex60", "%%exercise ex99_nothing\npass"
    )
    assert filled.startswith("The cell now has the starter. Fill in the missing code, then run the cell again.")
    assert "Task 1 of 3" in filled
    assert said.startswith("There is no exercise 'ex99_nothing'.")
    assert list(lessons.parent.iterdir()) == [lessons]


@pytest.mark.slow
def test_an_answer_from_the_terminal_is_checked_and_later_cells_can_call_it(lessons):
    file = lessons.parent / f"{EXERCISE.id}.py"
    solved = SOLUTION + "\nAUTHOR = 'Ada'\n"
    file.write_text(solved, encoding="utf-8")
    starter = f"%%exercise ex60\n{for_a_cell(STARTER)}"
    _, report, author, _ = shown(lessons, "import lesson", starter, "AUTHOR", starter)
    assert "checks pass" in report
    assert "The cell now has the starter" not in report
    assert "Compare your code" in report
    assert (author, file.read_text(encoding="utf-8")) == ("'Ada'", solved)


@pytest.fixture
def in_the_lab(lessons, monkeypatch):
    """The module of the magic, in the lab's folder of lessons."""
    copy_lessons(lessons)
    write_exercise_notebooks(lessons)
    monkeypatch.chdir(lessons)
    monkeypatch.syspath_prepend(str(NOTEBOOKS))
    return importlib.import_module("lesson.magic")


def test_an_exercises_notebook_has_the_task_and_never_replaces_work_from_the_terminal(lessons, in_the_lab):
    notebook = nbformat.read(lessons / "exercise-notebooks/ex60_tokens.ipynb", 4)
    nbformat.validate(notebook)
    assert notebook.cells[0].source.endswith(tasks.read_task_text(EXERCISE, 1))
    assert (
        nbformat.read(lessons / "exercise-notebooks/12_coding_round.ipynb", 4).cells[0].source
        == find("coding_round").text("task.md").strip()
    )
    line, _, starter = next(cell for cell in notebook.cells if cell.id == "answer").source.partition("\n")
    assert (line, starter) == ("%%exercise ex60", for_a_cell(STARTER).strip())
    (lessons.parent / "ex60_tokens.py").write_text(WRONG)
    assert WRONG in in_the_lab.exercise("ex60", starter).text
    assert (lessons.parent / "ex60_tokens.py").read_text() == WRONG
    (lessons / "exercise-notebooks/ex60_tokens.ipynb").write_text("mine")
    write_exercise_notebooks(lessons)
    assert (lessons / "exercise-notebooks/ex60_tokens.ipynb").read_text() == "mine"


@pytest.mark.slow
def test_a_report_has_a_hint_button_and_then_the_next_step(lessons, in_the_lab, monkeypatch):
    widgets = []
    monkeypatch.setenv("JOBKIT_WIDGETS", "1")
    monkeypatch.setattr("lesson.exercise_report.show_widget", lambda widget, *_: widgets.append(widget))
    in_the_lab.exercise("ex60", WRONG)._ipython_display_()
    report, button, hints = widgets[0].children
    assert "Look at" in report.value
    assert "jobkit check" not in report.value
    button.click()
    assert "Hint 1 of 3" in hints.value

    redrive = find("dead_letters_and_redrive")
    passed = in_the_lab.exercise("dead_letters_and_redrive", redrive.text("solution.py") + "MINE = True\n")
    assert re.search(r'Next: <a href="08_priorities_and_fairness\.ipynb">', passed.html)
    assert Progress.read(lessons.parents[1]).exercises[redrive.id].has_passed
    assert (
        f'href="exercise-notebooks/{redrive.folder.name}.ipynb"'
        in importlib.import_module("lesson").finish("redrive").html
    )


@pytest.mark.slow
def test_a_passed_task_of_the_own_queue_links_to_the_next_lesson(lessons, in_the_lab):
    Progress(
        lessons.parent / "progress.json", course=Standing(finished=["start_here", "life_of_a_job"])
    ).write()
    assert 'href="02_leases_and_expiry.ipynb"' in in_the_lab.exercise("your_own_queue", after_task(1)).html


@pytest.mark.slow
def test_a_passed_task_3_links_to_pay_once_and_then_to_the_next_lesson(lessons, in_the_lab, monkeypatch):
    monkeypatch.setattr("webui.cli.learn.board_link.board_with", lambda *_: "/board")
    Progress(
        lessons.parent / "progress.json", course=Standing(finished=["leases_and_expiry", "zombies_and_fencing"])
    ).write()
    assert "Pay once”:" not in in_the_lab.exercise("your_own_queue", after_task(2)).text
    report = in_the_lab.exercise("your_own_queue", after_task(3))
    assert re.findall(r'href="(.*?)"', report.html) == ["/board/build?task=pay", "04_backoff_and_jitter.ipynb"]
    assert "After that: the lesson “Backoff and jitter”" in report.text


@pytest.mark.slow
def test_the_finished_own_queue_offers_pay_once_and_without_a_board_links_to_the_lesson(in_the_lab):
    report = in_the_lab.exercise("your_own_queue", f"{after_task(8)}\nMINE = True\n")
    assert "Next, “Pay once”: jobkit check pay_once" in report.text
    assert re.findall(r'href="(.*?)"', report.html) == ["07_heartbeats.ipynb"]
    assert "Compare your code" not in report.html + report.text


@pytest.mark.slow
def test_a_cell_with_a_new_pay_shows_its_verdict(in_the_lab):
    in_the_lab.exercise("your_own_queue", after_task(3))
    cell = f"{after_task(3)}\ndef pay(bank, lease):\n    bank.pay(lease, key=lease.id)\n"
    said = in_the_lab.exercise("your_own_queue", cell).text
    assert "“Pay once” fails: Your `pay` raised `AttributeError`." in said
    assert f"Look at line {len(cell.splitlines()) + 1} of this cell" in said
    assert (
        "“Pay once” passes"
        in in_the_lab.exercise("your_own_queue", cell.replace("lease.id", "lease.job_id")).text
    )


@pytest.mark.slow
def test_the_cell_of_part_two_gets_a_copy_of_part_one_once_there_is_one(lessons, in_the_lab, monkeypatch):
    assert "has none of your code" in in_the_lab.exercise("your_queue_grows", "").text
    assert not list(lessons.parent.glob("your_queue_grows*"))

    in_the_lab.exercise("your_own_queue", f"{after_task(1)}# mine\n")
    assert in_the_lab.exercise("your_queue_grows", find("your_queue_grows").text("starter.py")).text.endswith(
        "# mine\n"
    )

    shell = Mock()
    monkeypatch.setattr("lesson.kernel.find_ipython_shell", lambda: shell)
    assert "doesn't pass your_own_queue yet" in in_the_lab.exercise("your_queue_grows", "").text
    assert re.fullmatch(r"(?s)%%exercise your_queue_grows\n.*# mine\n", shell.set_next_input.call_args.args[0])


def test_an_empty_cell_gets_an_answer_in_its_declared_encoding(lessons, in_the_lab):
    (lessons.parent / "ex60_tokens.py").write_bytes("# coding: cp1252\r\nname = 'Zoë'\r\n".encode("cp1252"))
    assert in_the_lab.exercise("ex60", "").text.endswith("\n\n# coding: utf-8\nname = 'Zoë'\n")


def test_an_answer_that_python_cannot_read_gets_advice_and_is_backed_up(lessons, in_the_lab):
    content = "name = 'Zoë'\r\n".encode("utf-16")
    (lessons.parent / "ex60_tokens.py").write_bytes(content)
    assert "Save it as UTF-8" in in_the_lab.exercise("ex60", "").text
    in_the_lab.exercise("ex60", "# coding: cp1252\nname = 'Zoë'\n")
    assert (lessons.parent / "ex60_tokens.backup-1.py").read_bytes() == content
    assert (lessons.parent / "ex60_tokens.py").read_text("utf-8") == "# coding: utf-8\nname = 'Zoë'\n"


@pytest.mark.slow
def test_an_answer_is_defined_in_the_kernel_unless_it_was_stopped_or_the_name_is_imported(lessons):
    own = "class JobQueue: ...\n\ndef mine(): return JobQueue.__module__\n"
    *_, kept, names, _, changed, stopped, unchanged = shown(
        lessons,
        "import lesson\nfrom jobqueue import JobQueue",
        f"%%exercise ex60\n{STARTER}\n{own}",
        "TokenQueue.__name__, JobQueue.__module__, mine()",
        f"%%exercise ex60\n{STARTER}\ndef mine(): return 2\n\nif __name__ == '__main__':\n    demo = 3",
        "mine(), demo",
        f"%%exercise ex60\n{STARTER}\ndef mine(): return 4\n\nwhile True: pass",
        "mine()",
    )
    assert "imported versions of these names, not your own: JobQueue." in kept
    assert (names, changed, unchanged) == ("('TokenQueue', 'jobqueue.queue', '__main__')", "(2, 3)", "2")
    assert stopped.startswith("Your code could hang, so it wasn't run in the notebook")


@pytest.mark.slow
def test_a_report_cites_the_cells_own_line_and_explains_an_import_in_another_cell(lessons):
    cell = "\n# Ada\n%%exercise ex60\nclass TokenQueue:\n    def __init__(self, clock): heapq.heapify([])"
    _, said, text = shown(lessons, "import heapq, lesson", cell, "len('''\n%%exercise ex60\n''')")
    assert "Import or define heapq in this cell too." in said
    assert "line 5 of this cell, in __init__" in said
    assert text == "17"


@pytest.mark.parametrize("short", [one.short for one in catalogue() if not one.task_by_task])
def test_the_worked_example_prints_on_the_solution_what_its_comments_say(short, capsys):
    names = {"__name__": __name__}
    exec(find(short).text("solution.py"), names)  # noqa: S102 - the kit's own
    own = {name: value for name, value in names.items() if getattr(value, "__module__", "") == __name__}
    exec(EXAMPLES[short], names)  # noqa: S102 - the same
    expected = "; ".join(re.findall(r"print\(.*\)  # (.*)", EXAMPLES[short]))
    assert "; ".join(capsys.readouterr().out.splitlines()) == expected
    assert {name: names[name] for name in own} == own


def test_in_the_lab_the_answer_lies_where_the_terminal_looks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The lab's copies of the lessons are in answers/lessons; a second `answers` in there would help nobody."""
    monkeypatch.syspath_prepend(str(NOTEBOOKS))
    from lesson.workplace import folder  # type: ignore[import-not-found]  # noqa: PLC0415  it stands beside the lessons

    for below, expected in (
        ("answers/lessons", tmp_path),
        ("answers", tmp_path),
        ("elsewhere", tmp_path / "elsewhere"),
    ):
        (tmp_path / below).mkdir(parents=True, exist_ok=True)
        monkeypatch.chdir(tmp_path / below)
        assert folder() == expected


@pytest.mark.parametrize("folder", folders(), ids=lambda folder: folder.name)
def test_a_cell_mentions_no_command_and_no_file_beside_it(folder):
    starter = (folder / "starter.py").read_text(encoding="utf-8")
    cell = for_a_cell(starter)
    assert re.findall(r"jobkit check|\.md\b|beside (?:this file|it)", cell) == []
    assert cell.split('"""')[2:] == starter.split('"""')[2:]
