"""The page says when another editor has saved an older text over its code."""

import pytest
from playwright.sync_api import expect

from tests.browser.page_steps import own_board
from tests.worker.boards import own_data
from webui.serving.running_boards import with_key

pytestmark = pytest.mark.slow


def test_the_page_names_the_backup_that_brings_the_code_back(page, tmp_path, monkeypatch):
    for name, folder in own_data(tmp_path).items():
        monkeypatch.setenv(name, folder)
    answer = tmp_path / "answers/your_own_queue.py"
    with own_board(tmp_path) as board:
        page.goto(with_key(f"{board}build"))
        page.locator(".cm-content").press("Control+Home")
        older = answer.read_bytes()
        page.keyboard.insert_text("HERONS = 7\n")
        with page.expect_response("**/build/save"):
            page.keyboard.press("Control+Enter")

        answer.write_bytes(older)
        expect(page.locator("#code-problem")).to_contain_text("choose Backup 1")
        page.locator("#go-back").click()
        page.get_by_role("button", name="Backup 1").click()
        expect(page.locator("#code-problem")).to_be_empty()
        assert answer.read_bytes().startswith(b"HERONS = 7")
