"""Which copy of the course the board below Jupyter uses."""

import os
import shutil
import sys
from tempfile import NamedTemporaryFile

import pytest

from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answers import LESSON_PACKAGE
from exercises.system.files import write_whole
from tests.exercises.own_queue_stages import STARTER
from tests.patience import until
from webui.jupyter.course_folders import FIRST_LESSON, choose_work_folder, find_lessons_folder

ANSWER = "answers/your_own_queue.py"


def clone(folder, *, answer=None, file=ANSWER, points=0, finished=()):
    write_whole(folder / "notebooks" / LESSON_PACKAGE, "")
    write_whole(folder / "notebooks" / FIRST_LESSON, "{}")
    if answer is not None:
        write_whole(folder / file, answer)
    if points or finished:
        progress = Progress.read(folder)
        progress.of("your_own_queue").best = points
        progress.of("your_own_queue").possible = 81
        progress.course.finished = list(finished)
        progress.write()


def chosen(home):
    return choose_work_folder(home).relative_to(home).as_posix(), find_lessons_folder(home)


@pytest.mark.parametrize("other_name", [".", "a", "z"])
@pytest.mark.parametrize(
    ("mine", "other"),
    [
        ({"answer": "mine"}, {}),
        ({"answer": "mine"}, {"answer": STARTER, "finished": ["start_here", "life_of_a_job"]}),
        ({"answer": "mine", "file": "answers/your_own_queue.backup-1.py"}, {"answer": STARTER}),
        ({"answer": "mine", "file": "answers/ex51_from_a_teacher.py"}, {"answer": STARTER}),
        ({"answer": "mine", "points": 5}, {"answer": "a try", "points": 4, "finished": ["start_here"]}),
        ({"finished": ["start_here"]}, {"answer": STARTER}),
        ({"answer": STARTER}, {}),
    ],
)
def test_the_clone_with_the_work_is_chosen(tmp_path, mine, other, other_name):
    clone(tmp_path / other_name, **other)
    clone(tmp_path / "kit", **mine)
    assert chosen(tmp_path) == ("kit", "kit/notebooks/")


@pytest.mark.parametrize("stray", [".", "Downloads", "lessons", "kit"])
def test_a_stray_lesson_loses_to_a_course_even_before_any_work(tmp_path, stray):
    clone(tmp_path / "kit")
    write_whole(tmp_path / stray / FIRST_LESSON, "{}")
    assert chosen(tmp_path) == ("kit", "kit/notebooks/")
    (tmp_path / "kit" / "notebooks" / FIRST_LESSON).unlink()
    assert chosen(tmp_path) == ("kit", "kit/notebooks/")


@pytest.mark.parametrize("copy", ["a", "z"])
def test_a_backup_takes_over_only_when_the_original_answers_are_gone(tmp_path, copy):
    clone(tmp_path / "kit", answer="mine")
    task = tmp_path / "kit" / "answers" / "your_own_queue.md"
    task.touch()

    def file_clock_has_moved():
        with NamedTemporaryFile(dir=tmp_path) as now:  # a new file: on Windows, st_ctime is the creation time
            return os.fstat(now.fileno()).st_ctime > task.stat().st_ctime

    until(file_clock_has_moved)
    shutil.copytree(tmp_path / "kit", tmp_path / copy)
    if (
        sys.platform == "win32"
        and (tmp_path / copy / "answers" / task.name).stat().st_ctime == task.stat().st_ctime
    ):
        pytest.skip("Wine reports the modification time, which a copy keeps, as the creation time")
    clone(tmp_path / copy, finished=["start_here"])
    write_whole(tmp_path / "kit" / ANSWER, "mine, and more")
    assert chosen(tmp_path) == ("kit", "kit/notebooks/")
    shutil.rmtree(tmp_path / "kit" / "answers")
    assert chosen(tmp_path) == (copy, f"{copy}/notebooks/")


@pytest.mark.parametrize(("answer", "work"), [("mine", "."), (STARTER, "kit")], ids=["edited", "starter"])
def test_an_answer_from_before_the_lessons_arrived_stays_in_the_editor(tmp_path, answer, work):
    write_whole(tmp_path / ANSWER, answer)
    assert chosen(tmp_path) == (".", None)
    clone(tmp_path / "kit")
    assert chosen(tmp_path) == (work, "kit/notebooks/")
    write_whole(tmp_path / FIRST_LESSON, "{}")
    assert chosen(tmp_path) == (work, "kit/notebooks/")


def test_a_teachers_read_only_clone_is_passed_over(tmp_path, monkeypatch):
    clone(tmp_path / "class", answer="solved", points=81)
    clone(tmp_path / "kit")
    monkeypatch.setattr(os, "access", lambda path, _mode: "class" not in path.parts)  # root can write anywhere
    assert chosen(tmp_path) == ("kit", "kit/notebooks/")
