"""A file that another program has open, as on Windows: jobkit waits for it, and never takes it for damaged."""

import errno
import json
import os
import sys
from pathlib import Path

import pytest

from exercises.checking import save
from exercises.course.progress import portable
from exercises.course.progress.progress_file import Progress
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import LESSON_COPIES_MARKER, PREVIOUS_TASK_FILE, AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.system.files import RETRIES, create_if_missing, read_bytes_with_retry, write_whole
from tests.exercises.classroom.classes import jobkit
from tests.other_program import FOREVER, MOVING, OPENING, OtherProgram
from tests.webui.lesson_copies import update_copies
from tests.webui.own_queue_tab import Tab
from webui.jupyter import copies
from webui.jupyter.workspace import write_workspace
from webui.workbench.editing import STARTER, ChangedElsewhereError, OpenAnswer

PART_ONE = find("your_own_queue")
PART_TWO = find("your_queue_grows")
ANSWER = AnswerFile.of(PART_ONE, Path())
PROGRESS = Path("answers/progress.json")


@pytest.fixture
def other(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    progress = Progress.read(Path())
    progress.missions["first"] = 3
    progress.write()
    write_whole(ANSWER.path, "mine = 1\n")
    return OtherProgram(monkeypatch)


def names():
    return sorted(path.name for path in Path("answers").iterdir())


@pytest.mark.parametrize("operations", [OPENING, MOVING])
def test_progress_is_saved_although_its_file_is_in_use_for_a_moment(other, operations):
    other.hold(PROGRESS, operations)
    progress = Progress.read(Path())
    progress.missions["second"] = 4
    assert save(progress) == []
    assert Progress.read(Path()).missions == {"first": 3, "second": 4}
    assert (other.waits, names()) == (3, [PROGRESS.name, ANSWER.path.name])


@pytest.mark.parametrize("error", [errno.EACCES, errno.EIO, errno.EMFILE, errno.EINVAL])
def test_progress_that_could_not_be_read_is_not_damaged_and_replaces_nothing(other, error):
    other.hold(PROGRESS, OPENING, FOREVER, error)
    progress = Progress.read(Path())
    other.release()
    assert progress.warning.startswith(f"{PROGRESS} can't be read right now: {os.strerror(error)}")
    assert save(progress) == [f"Your progress was not saved: {progress.warning}"]
    assert Progress.read(Path()).missions == {"first": 3}
    assert names() == [PROGRESS.name, ANSWER.path.name]


def test_unread_progress_is_not_taken_for_empty_by_a_command(other):
    other.hold(PROGRESS, OPENING, FOREVER)
    for command in ["hint"], ["check"], ["start"], ["progress", "--export", "copy.json"]:
        assert "can't be read right now" in jobkit(*command).output
    with pytest.raises(ExerciseError, match="can't be read right now"):
        portable.import_progress(Progress(Path()), PROGRESS)


def test_a_damaged_file_that_is_in_use_is_still_backed_up_and_replaced(other):
    PROGRESS.write_text("{")
    other.hold(PROGRESS, MOVING)
    (warning,) = save(Progress.read(Path()))
    assert "is damaged" in warning
    assert Path("answers/progress.broken-1.json").read_text() == "{"
    assert Progress.read(Path()).warning is None


def test_a_lasting_refusal_is_waited_for_once_until_the_file_has_been_free(other):
    for times_held in 1, 2:
        other.hold(PROGRESS, OPENING, FOREVER)
        assert all(Progress.read(Path()).read_problem for _ in range(5))
        assert other.waits == times_held * RETRIES
        other.release()
        assert not Progress.read(Path()).read_problem


def test_a_save_that_stays_refused_names_the_likely_cause_and_leaves_all_as_it_was(other, monkeypatch):
    other.hold(ANSWER.path, MOVING, FOREVER)
    with monkeypatch.context() as windows:
        windows.setattr(sys, "platform", "win32")
        with pytest.raises(PermissionError) as raised:
            write_whole(ANSWER.path, "new")
    assert f"another program may have {ANSWER.path.name} open" in str(raised.value)
    assert (ANSWER.path.read_text(), names()) == ("mine = 1\n", [PROGRESS.name, ANSWER.path.name])


def test_other_errors_are_not_waited_for(other):
    with pytest.raises(FileNotFoundError):
        read_bytes_with_retry(Path("missing"))
    assert other.waits == 0


@pytest.mark.parametrize("operations", [OPENING, MOVING])
def test_the_editor_saves_an_answer_that_is_in_use_for_a_moment(other, operations):
    other.hold(ANSWER.path, operations)
    answer = OpenAnswer(PART_ONE, ANSWER)
    answer.save("mine = 2\n", answer.version)
    assert (ANSWER.path.read_text(), other.waits) == ("mine = 2\n", 3)


def test_what_another_editor_saves_during_the_wait_is_not_overwritten(other):
    answer = OpenAnswer(PART_ONE, ANSWER)
    other.hold(ANSWER.path, MOVING)
    other.while_waiting = lambda: ANSWER.path.write_text("from elsewhere")
    with pytest.raises(ChangedElsewhereError):
        answer.save("mine = 2\n", answer.version)
    assert ANSWER.path.read_text() == "from elsewhere"


@pytest.mark.parametrize("held", [ANSWER.path, Path(PART_ONE.id)], ids=["answer", "versions"])
def test_a_reset_waits_for_what_it_moves(other, held):
    ANSWER.save_passing_version(1, b"passed")
    other.hold(held, MOVING)
    assert ANSWER.reset(PART_ONE).read_text() == "mine = 1\n"
    assert (ANSWER.list_passing_versions(), other.waits) == ({}, 3)


def test_a_step_back_outlives_a_read_error_and_its_end_waits_for_the_file(other):
    ANSWER.save_passing_version(3, b"passed")
    ANSWER.set_last_passed_task(1)
    other.hold(Path(PREVIOUS_TASK_FILE), OPENING, FOREVER, errno.EIO)
    assert ANSWER.get_last_passed_task() == 3
    with pytest.raises(OSError, match=os.strerror(errno.EIO)):
        ANSWER.advance_to(1)
    other.hold(Path(PREVIOUS_TASK_FILE), MOVING)
    assert ANSWER.get_last_passed_task() == 1
    ANSWER.advance_to(3)
    assert ANSWER.get_last_passed_task() == 3


def test_a_copy_is_not_outdated_because_its_original_is_unreadable(other):
    copy = ANSWER.get_sibling_answer(PART_TWO)
    copy.start(PART_TWO)
    other.hold(ANSWER.path, OPENING, FOREVER)
    assert not copy.is_an_outdated_copy(PART_TWO)
    other.release()
    ANSWER.path.write_text("mine = 2\n")
    assert copy.is_an_outdated_copy(PART_TWO)


def test_a_reset_does_not_take_an_unreadable_part_one_for_empty(other):
    part_two = ANSWER.get_sibling_answer(PART_TWO)
    write_whole(part_two.path, "mine = 2\n")
    other.hold(ANSWER.path, OPENING, FOREVER)
    result = jobkit("reset", "your_queue_grows")
    assert result.exit_code != 0
    assert "Permission denied" in result.output
    assert part_two.path.read_text() == "mine = 2\n"


def test_an_unreadable_part_one_does_not_block_a_part_two_that_is_begun(other):
    write_whole(ANSWER.get_sibling_answer(PART_TWO).path, "mine = 2\n")
    other.hold(ANSWER.path, OPENING, FOREVER)
    assert jobkit("start", "your_queue_grows").exit_code == 0


def test_the_editor_does_not_go_back_to_an_unreadable_part_one(other):
    part_two = ANSWER.get_sibling_answer(PART_TWO)
    write_whole(part_two.path, "mine = 2\n")
    other.hold(ANSWER.path, OPENING, FOREVER)
    with pytest.raises(PermissionError):
        OpenAnswer(PART_TWO, part_two).restore_earlier_text(STARTER, None)
    assert part_two.path.read_text() == "mine = 2\n"


def test_the_page_says_why_progress_is_missing_or_was_not_saved(other, tmp_path, monkeypatch):
    ANSWER.path.unlink()
    monkeypatch.setattr("webui.workbench.bench.Workbench.load_revision", lambda *_, **__: None)  # no check runs
    tab = Tab(tmp_path)
    other.hold(PROGRESS, MOVING, FOREVER)
    assert "Your progress was not saved" in tab.post("start")
    other.hold(PROGRESS, OPENING, FOREVER)
    assert "be read right now" in tab.post()

    other.release()
    progress = Progress.read(Path())
    progress.record_start(PART_ONE.id)
    progress.write()
    assert "Your progress was not saved" not in tab.post()


def test_unreadable_lessons_and_their_notes_are_not_taken_for_broken(other, tmp_path, monkeypatch):
    create_if_missing(Path("00_start.ipynb"), json.dumps({"cells": []}))
    monkeypatch.setattr(copies, "NOTEBOOKS", tmp_path)
    monkeypatch.setattr(
        copies, "_hash_file", lambda _: "hash"
    )  # `hold` would block the original of that name too
    lessons = Path("answers/lessons")
    copies.copy_lessons(lessons)
    notes = (lessons / LESSON_COPIES_MARKER).read_text()
    other.hold(Path("00_start.ipynb"), OPENING, FOREVER)
    assert update_copies(lessons) == []
    other.hold(Path(LESSON_COPIES_MARKER), OPENING, FOREVER)
    with pytest.raises(PermissionError):
        copies.copy_lessons(lessons)
    other.release()
    assert (lessons / LESSON_COPIES_MARKER).read_text() == notes


def test_unreadable_tabs_of_jupyter_are_not_reset(other):
    (file,) = write_workspace(Path(), "", "/").iterdir()
    file.write_text('{"data": {}}')
    other.hold(file, OPENING, tries=1, error=errno.EIO)
    write_workspace(Path(), "", "/")
    assert file.read_text() == '{"data": {}}'
