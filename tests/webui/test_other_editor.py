"""Code that the page has saved survives a save from another editor."""

import pytest

from exercises.grader.judging.answers import MAX_PAGE_SAVES, AnswerFile
from tests.exercises.own_queue_stages import STARTER
from tests.webui.exercise_tab import Page
from webui.workbench.bench import Workbench

FIRST = STARTER + "\ndef count_herons():\n    birds = 7\n    return birds\n"
SECOND = FIRST + "\ndef count_terns():\n    terns = 3\n    return terns\n"


@pytest.fixture
def page(tmp_path, monkeypatch):
    """Return a page that has saved `FIRST`, and then `SECOND`."""
    monkeypatch.setattr(Workbench, "load_revision", lambda *_, **__: None)  # these tests need no verdict
    page = Page(tmp_path, "your_own_queue")
    save(page, FIRST)
    save(page, SECOND)
    return page


def save(page, text):
    return page.edit("save", text=text, base=page.edit("open")["version"])


def read_backups(page):
    return [path.read_text(encoding="utf-8") for path in sorted(page.file.parent.glob("*.backup-*"))]


@pytest.mark.parametrize(
    "older",
    [STARTER, FIRST, FIRST + "# a new comment\n", FIRST.replace("\n", "\r\n"), ""],
    ids=["starter", "previous", "previous with an edit", "other line ends", "empty"],
)
def test_an_older_text_makes_one_backup_and_a_notice_until_the_code_is_back(page, older):
    page.file.write_bytes(older.encode())
    for _ in range(2):
        assert "choose Backup 1" in page.edit("open")["notice"]
    assert read_backups(page) == [SECOND]

    restored = page.edit("go-back", name="backup-1")
    assert (restored["text"], restored["notice"]) == (SECOND, "")


def test_a_save_is_recovered_after_the_board_has_restarted(page, tmp_path):
    page.file.write_text(FIRST, encoding="utf-8")
    assert "choose Backup 1" in Page(tmp_path, "your_own_queue").edit("open")["notice"]
    assert read_backups(page) == [SECOND]


def test_edits_that_build_on_the_pages_text_make_no_backup(page):
    for text in (
        SECOND + "# more\n",
        SECOND.replace("terns = 3", "terns = 4"),
        SECOND.replace("    birds = 7\n", ""),
        SECOND.replace("\n", "\r\n"),
    ):
        page.file.write_bytes(text.encode())
        assert page.edit("open")["notice"] == ""
    assert read_backups(page) == []

    page.file.write_text(FIRST, encoding="utf-8")
    page.edit("open")
    assert read_backups(page) == [SECOND]


def test_few_saves_are_kept_but_a_text_from_before_them_counts_as_older(page, tmp_path):
    text = SECOND
    for number in range(MAX_PAGE_SAVES + 5):
        text += f"step_{number} = {number}\n"
        save(page, text)
    assert len(AnswerFile.of(page.exercise, tmp_path).list_page_saves()) == MAX_PAGE_SAVES

    page.file.write_text(STARTER, encoding="utf-8")
    page.edit("open")
    assert read_backups(page) == [text]
