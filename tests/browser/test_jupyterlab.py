"""JupyterLab in a real browser: a whole lesson, its questions, and the tile that opens the board."""

# ruff: noqa: F811 - imported fixtures

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

import nbformat
import pytest
from playwright.sync_api import expect

from exercises.course.progress.progress_file import Progress
from tests.browser.lab import choose_plain_jupyterlab, exposed_jupyterlab, jupyter, running_lab, wait_for_kernel  # noqa: F401 - fixtures
from tests.jupyter_servers import TOKEN, ask
from webui import create_app
from webui.jupyter.copies import copy_lessons
from webui.serving.server import listen, serve_in_background

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

pytestmark = pytest.mark.slow


def test_without_the_extension_the_board_is_shared(jupyter):
    assert "doesn't run your code" in ask(f"{jupyter}jobkit/build")[2]
    assert ask(f"{jupyter}api/jobkit/editor-key", b"")[0] == 404


def test_the_board_is_whole_below_jupyters_address(jupyter: str) -> None:
    """Gallery, style, a board, something done on it: all below /user/ada/jobkit/, none of it leads out."""
    status, _, gallery = ask(f"{jupyter}jobkit/course")
    assert status == 200, gallery[-800:]
    found = re.findall(r'(?:href|src|action)="([^"#]+)', gallery)
    assert len(found) > 30
    assert [address for address in found if not address.startswith("/user/ada/jobkit/")] == []
    assert ask(f"{jupyter}jobkit/static/tokens.css")[0] == 200
    status, where, page = ask(f"{jupyter}jobkit/scenarios/zombie")
    assert status == 200
    (base,) = re.findall(r'data-base="([^"]+)"', page)
    status, where, page = ask(
        f"{jupyter.rstrip('/').removesuffix('/user/ada')}{base}/crash", b"target=A&position=3"
    )
    assert status == 200
    assert where.startswith(f"{jupyter}jobkit/b/")
    assert "A crashes" in page


@pytest.mark.long
def test_the_tile_opens_a_board_that_plays(page: Page, jupyter: str, complaints: list[str]) -> None:
    """The tile opens a tab; there one steps, goes back and plays; every request stays below the prefix."""
    asked: list[str] = []
    wrong: list[str] = []
    page.on("request", lambda request: asked.append(request.url) if request.frame.parent_frame else None)
    page.on("pageerror", lambda error: wrong.append(str(error)))
    page.set_viewport_size({"width": 1600, "height": 900})
    page.goto(f"{jupyter}lab?token={TOKEN}")
    page.locator(".jp-LauncherCard", has_text="jobkit home").click()
    board = page.frame_locator(".jp-ServerProxy iframe")
    board.get_by_role("button", name="Freeze").first.click()
    board.get_by_text("Now wake A").wait_for()
    board.get_by_role("button", name="More").click()
    board.get_by_role("link", name="Stories").click()
    board.locator("main a[href$='/zombie']").click()
    board.locator("#stage.set [data-worker]").first.wait_for()
    stage = board.locator("#stage")
    board.locator("#next").click()
    expect(stage).to_have_attribute("data-position", "2")
    board.locator("[data-worker='B']").click()
    board.get_by_role("button", name="Crash").click()
    expect(board.locator("[data-worker='B']")).to_have_attribute("data-state", "crashed")
    board.locator("#tinkers").click()
    board.locator("[data-speed='20']").click()
    board.locator("#play").click()
    expect(stage).to_have_attribute("data-at", re.compile(r"\d{5}"))
    prefix = f"{jupyter}jobkit/"
    assert asked
    assert [url for url in asked if not url.startswith((prefix, urlsplit(prefix).path))] == []
    assert wrong == []
    # A frame that leaves the front page can cut off a tick, and htmx logs that.
    complaints[:] = [text for text in complaints if "i#ticker" not in text]


CELLS = [
    "import lesson",
    'lesson.predict("leases_and_expiry/held")',
    'lesson.reveal("leases_and_expiry/held", "nothing")',
    'lesson.drag(lambda jobs: lesson.Shown(f"Drawn: {jobs}", ""), "jobs", range(9))',
    '"The last cell ran."',
]


@pytest.mark.weekly
def test_shift_enter_goes_on_and_arrows_drag(page: Page, browser: Browser, jupyter: str) -> None:
    """One Shift+Enter runs the next cell, after an answer by mouse or by keyboard, and after a slider.

    Saved, and opened with a new kernel, the notebook shows its question and its picture.
    """
    code: dict[str, Any] = {"cell_type": "code", "metadata": {}, "execution_count": None, "outputs": []}
    metadata = {"kernelspec": {"name": "python3", "display_name": "Python 3"}}
    content = {"nbformat": 4, "nbformat_minor": 4, "metadata": metadata}
    content["cells"] = [code | {"source": source} for source in CELLS]
    notebook = {"type": "notebook", "content": content}
    access = {"Authorization": f"token {TOKEN}"}
    assert page.request.put(f"{jupyter}api/contents/keys.ipynb", headers=access, data=notebook).ok
    page.goto(f"{jupyter}doc/tree/keys.ipynb?token={TOKEN}")
    page.get_by_text("(ipykernel) | Idle").wait_for()
    page.locator(".jp-Cell").first.click()
    page.keyboard.press("Shift+Enter")
    page.keyboard.press("Shift+Enter")
    page.get_by_role("button", name="the invoice").click()
    page.get_by_text("You guessed “the invoice”. Now run the next cell.").wait_for()
    expect(page.locator(".jp-Cell.jp-mod-active")).to_contain_text("lesson.reveal")
    page.keyboard.press("Shift+Enter")
    page.get_by_text("The answer is “nothing”. You guessed “the invoice”.").wait_for()

    for key in ("ArrowUp", "Shift+Tab", "Space"):
        page.keyboard.press(key)
    page.get_by_text("You guessed “nothing”. Now run the next cell.").wait_for()
    page.keyboard.press("Shift+Enter")
    page.get_by_text("The answer is “nothing”. That's what you guessed.").wait_for()

    page.keyboard.press("Shift+Enter")
    page.locator(".jobkit").get_by_text("Drawn: 4").wait_for()
    for key in ("Shift+Tab", "Shift+Tab", "ArrowRight", "ArrowRight"):
        page.keyboard.press(key)
    page.get_by_text("Drawn: 6").wait_for()
    page.keyboard.press("Shift+Enter")
    page.get_by_text("'The last cell ran.'").wait_for()

    expect(page.locator(".jobkit-still:visible")).to_have_count(0)
    with page.expect_response(lambda answer: answer.request.method == "PUT" and "keys.ipynb" in answer.url):
        page.keyboard.press("ControlOrMeta+s")
    page.goto("about:blank")
    for session in page.request.get(f"{jupyter}api/sessions", headers=access).json():
        page.request.delete(f"{jupyter}api/sessions/{session['id']}", headers=access)
    with browser.new_page() as later:  # not `page`, which must have no errors: ipywidgets logs the lost models
        later.goto(f"{jupyter}doc/tree/keys.ipynb?token={TOKEN}")
        dead = later.get_by_text("Error displaying widget").first
        dead.wait_for(state="attached")
        expect(dead).to_be_hidden()
        expect(later.locator(".jobkit-still:visible")).to_contain_text(["What does B get?", "Drawn: 4"])


def check_the_column(page):
    cell = page.locator(".jp-CodeCell:visible").first
    expect(cell).to_have_css("width", "896px")
    assert cell.bounding_box()["x"] == (1366 - 896) / 2
    expect(cell.locator(".cm-content")).to_have_css("white-space", "break-spaces")

    cell.evaluate("cell => cell.insertAdjacentHTML('beforeend', '<iframe src=/missions/first_life>')")
    expect(cell).to_have_css("width", "1152px")

    page.keyboard.press("Shift+R")  # outputs beside their cells
    expect(cell).to_have_css("max-width", "none")


def check_the_fonts_and_the_icon(page):
    code = page.locator(".jp-CodeCell:visible .cm-line").first
    expect(code).to_have_css("font-family", re.compile(r'^"Mono Kit"'))
    expect(code).to_have_css("font-variant-ligatures", "no-contextual")
    expect(page.locator(".jp-RenderedMarkdown").first).to_have_css("font-family", re.compile(r'^"Inter Kit"'))
    for font in ("13px Mono Kit", "13px Inter Kit", "italic 13px Inter Kit"):
        assert page.evaluate("async font => (await document.fonts.load(font)).length", font) == 1
    icon = page.locator("link.idle.favicon").evaluate("link => link.href")
    assert page.request.get(icon).headers["content-type"] == "image/svg+xml"

    # This is how JupyterLab applies a font from its settings.
    page.evaluate("document.documentElement.style.setProperty('--jp-code-font-family', 'serif')")
    expect(code).to_have_css("font-family", "serif")


def open_the_file_browser(page):
    def saves_it(response):
        return "api/workspaces" in response.url and '"current":"filebrowser"' in (
            response.request.post_data or ""
        )

    with page.expect_response(saves_it):
        page.get_by_role("tab", name="File Browser").click()


@pytest.mark.weekly
def test_jobkit_lab_is_calm_until_the_learner_changes_it_and_has_the_board(browser, tmp_path, monkeypatch):
    """The second start finds the layout that JupyterLab has saved, custom CSS, and a board on another port."""
    own_settings = tmp_path / "own settings"
    own_settings.mkdir()
    monkeypatch.setenv("JUPYTER_CONFIG_DIR", str(own_settings))
    lessons = tmp_path / "answers" / "lessons"
    copy_lessons(lessons)
    for start in ("first", "second"):
        with (
            listen("127.0.0.1", 0) as sock,
            serve_in_background(create_app(), sock),
            running_lab(f"http://127.0.0.1:{sock.getsockname()[1]}/", lessons, tmp_path) as links,
            browser.new_page(viewport={"width": 1366, "height": 768}) as page,
        ):
            choose_plain_jupyterlab(page.context)
            page.goto(links.lessons.replace("/lab?", "/lab/tree/lessons/00_start_here.ipynb?"))
            page.get_by_text("(ipykernel) | Idle").wait_for()
            if start == "first":
                expect(page.locator("#filebrowser")).to_be_hidden()
                check_the_fonts_and_the_icon(page)
                check_the_column(page)
                open_the_file_browser(page)
                (own_settings / "jupyter_lab_config.py").write_text("c.LabApp.custom_css = True")
            else:
                expect(page.locator("#filebrowser")).to_be_visible()
                expect(page.locator(".jp-Cell").first).to_have_css("max-width", "none")

            page.get_by_role("tab", name="jobkit home").click()
            board = page.frame_locator(".jp-ServerProxy iframe")
            expect(board.get_by_role("link", name="Start the course").first).to_be_visible()


@pytest.mark.weekly
@pytest.mark.usefixtures("exposed_jupyterlab")
def test_a_learner_runs_a_lesson_guesses_solves_its_puzzle_and_finishes(browser, tmp_path):
    """The learner presses Shift+Enter in each cell of a lesson, in plain JupyterLab."""
    lessons = tmp_path / "answers" / "lessons"
    copy_lessons(lessons)
    name = "03_zombies_and_fencing.ipynb"
    cells = {cell.id: cell for cell in nbformat.read(lessons / name, as_version=4).cells}
    solution = re.search(r"(?s)```python\n(.*?)```", cells["hints"].source)[1]

    def run_active_cell(cell_id):
        cell = page.locator(f'.jp-Notebook:visible [data-windowed-list-index="{list(cells).index(cell_id)}"]')
        expect(cell).to_have_class(re.compile("jp-mod-active"))
        page.keyboard.press("Shift+Enter")
        if cells[cell_id].metadata.get("jupyter"):  # folded code has no number
            cell.locator(".jp-OutputArea-output:visible").first.wait_for()
        elif cells[cell_id].cell_type == "code":
            expect(cell.locator(".jp-InputPrompt")).to_have_text(re.compile(r"\d"))
        expect(cell.locator("[data-mime-type$='.stderr'], [data-mime-type$='.error']")).to_have_count(0)
        return cell

    with (
        listen("127.0.0.1", 0) as sock,
        serve_in_background(create_app(), sock),
        running_lab(f"http://127.0.0.1:{sock.getsockname()[1]}/", lessons, tmp_path) as links,
        browser.new_page(viewport={"width": 1366, "height": 768}) as page,
    ):
        choose_plain_jupyterlab(page.context)
        page.goto(links.lessons.replace("/lab?", f"/lab/tree/lessons/{name}?"))
        page.get_by_role("heading", name="Zombies and fencing").click()
        wait_for_kernel(page, name)
        for cell_id in cells:
            cell = run_active_cell(cell_id)
            if cell_id == "invoices":
                cell.get_by_role("button", name="1", exact=True).click()
                cell.get_by_text("Now run the next cell.").wait_for()
            elif cell_id == "invoices-reveal":
                expect(cell).to_contain_text("The answer is “2”. You guessed “1”.")
                board = page.frame_locator(".jobkit-pinned iframe")
                expect(board.get_by_text("The customer got 2 invoices.")).to_be_visible()
            elif cell_id == "puzzle":
                expect(cell).to_contain_text("✗")
                cell.locator(".cm-content").click()
                page.keyboard.press("ControlOrMeta+a")
                page.keyboard.insert_text(solution + cells["puzzle"].source.splitlines()[-1])
                expect(run_active_cell("puzzle")).to_contain_text("Solved!")

    course = Progress.read(tmp_path).course
    assert course.finished == ["zombies_and_fencing"]
    assert course.missed == ["zombies_and_fencing/invoices"]
