"""No guess or answer is lost while another program has its file open."""

import errno
from pathlib import Path

import pytest
from lesson import magic
from lesson.progress import load_chosen_options, note_guess, save_chosen_option

from exercises.course.progress.progress_file import Progress
from tests.other_program import FOREVER, OPENING, OtherProgram

PROGRESS = Path("answers/progress.json")


@pytest.fixture
def other(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Progress(PROGRESS, missions={"first": 3}).write()
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("lesson.progress._RECORDED_QUESTIONS", set())
    monkeypatch.setattr("lesson.progress._UNSAVED_GUESSES", {})
    return OtherProgram(monkeypatch)


def test_guesses_that_could_not_be_saved_are_reported_once_and_saved_later(other, capsys):
    other.hold(PROGRESS, OPENING, FOREVER)
    note_guess("life_of_a_job/a", is_right=False)
    note_guess("life_of_a_job/b", is_right=False)
    assert capsys.readouterr().err.count("isn't saved") == 1
    other.release()
    note_guess("life_of_a_job/c", is_right=False)
    progress = Progress.read(Path())
    assert (sorted(progress.course.missed), progress.missions) == (
        ["life_of_a_job/a", "life_of_a_job/b", "life_of_a_job/c"],
        {"first": 3},
    )

    progress.course.missed.clear()  # as `jobkit review` does
    progress.write()
    note_guess("life_of_a_job/d", is_right=False)
    assert Progress.read(Path()).course.missed == ["life_of_a_job/d"]


def test_unreadable_guesses_are_not_overwritten(other):
    save_chosen_option("life_of_a_job/a", "DEAD")
    other.hold(Path(".guesses.json"), OPENING, FOREVER)
    save_chosen_option("life_of_a_job/b", "DONE")
    assert load_chosen_options() == {}
    other.release()
    assert load_chosen_options() == {"life_of_a_job/a": "DEAD"}


PART_ONE = Path("answers/your_own_queue.py")
PART_TWO = Path("answers/your_queue_grows.py")


def test_an_unreadable_answer_does_not_get_its_cell_filled_with_a_fresh_copy(other):
    PART_ONE.write_text("part_one = 1\n")
    PART_TWO.write_text("part_two = 2\n")
    other.hold(PART_TWO, OPENING, tries=1, error=errno.EIO)
    shown = magic.exercise("your_queue_grows", "").text
    assert shown.startswith("[Errno 5]")


def test_a_failed_save_names_the_backup_that_it_has_made(other):
    PART_ONE.write_text("from_an_editor = 1\n")
    other.hold(PART_ONE, ["replace"], error=errno.EIO)
    shown = magic.exercise("your_own_queue", "from_a_cell = 2\n").text
    assert shown.endswith("was saved as your_own_queue.backup-1.py.")
