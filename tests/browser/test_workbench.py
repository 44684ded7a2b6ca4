"""The page "Build your own queue" in a browser: beside an editor, and pinned in JupyterLab."""

import pytest
from playwright.sync_api import expect

from exercises.course import IDEAS, OWN_QUEUE
from exercises.course.progress.progress_file import Progress
from tests.browser.conftest import ALL_LOOKS, check_access, served
from tests.browser.lab import running_lab
from tests.browser.page_steps import own_board
from tests.exercises.own_queue_stages import after_task
from tests.patience import until
from webui.jupyter.copies import copy_lessons
from webui.jupyter.course_bar import render_course_bar
from webui.jupyter.exercise_notebooks import write_exercise_notebooks
from webui.serving.running_boards import with_key

pytestmark = pytest.mark.slow


@pytest.fixture
def own_site(tmp_path, page):
    with served({"WORK_FOLDER": str(tmp_path)}) as address:
        yield address
        page.goto("about:blank")  # or its ticks would fail


@pytest.mark.pages("workbench/page.html")
def test_a_learner_breaks_their_queue_writes_the_rule_and_sees_it_hold(page, own_site, tmp_path):
    answer = tmp_path / "answers/your_own_queue.py"
    caption = page.locator("#caption")
    page.set_viewport_size({"width": 683, "height": 768})
    # As in a frame of JupyterLab, where the page has no editor.
    page.route("**/editor/editor.js", lambda route: route.fulfill(content_type="text/javascript"))
    page.goto(f"{own_site}/build")
    page.get_by_role("button", name="Create my file").click()
    expect(caption).to_contain_text("You haven't implemented submit yet")
    expect(caption).to_contain_text("Open answers/your_own_queue.py in your editor")

    answer.write_text(after_task(1), encoding="utf-8")
    page.get_by_role("link", name="Next task").click()
    page.get_by_text("Hint: where to start").click()
    page.get_by_role("button", name="Crash A").click()
    expect(caption).to_contain_text("J1 is stuck")
    expect(page.locator(".hint")).to_have_attribute("open", "")
    for part in "#frame", "#task", "#checks":
        expect(page.locator(part)).to_be_in_viewport(ratio=1)
    page.get_by_role("button", name="Follow invoice J1").click()
    expect(page.locator("#calls")).to_contain_text("view J1 RUNNING")

    answer.write_text(after_task(2), encoding="utf-8")
    expect(page.locator("#verdict")).to_contain_text("Task 2 passes")
    page.get_by_role("button", name="Crash A").click()
    expect(caption).to_contain_text("Your queue took job J1 back")
    check_access(page, [*ALL_LOOKS, ("light", 683)])
    page.get_by_role("link", name="Continue to task 3").click()
    expect(page.get_by_role("button", name="Freeze A")).to_be_visible()


def test_a_slow_board_is_not_called_unreachable_until_a_request_fails(page, own_site, complaints):
    held = []
    page.goto(f"{own_site}/build")
    page.route("**/build/moves*", lambda route: held.append(route), times=2)  # noqa: PLW0108
    until(lambda: page.title() and held)
    expect(page.get_by_text("Waiting for the server")).to_be_visible()

    held.pop().abort()
    until(lambda: page.title() and held)
    expect(page.get_by_text("The jobkit server isn't responding")).to_be_visible()

    held.pop().continue_()
    expect(page.locator("#lost")).to_be_attached()
    expect(page.locator("#lost")).to_be_hidden()
    complaints.clear()


@pytest.mark.pages("workbench/elsewhere.html")
def test_a_shared_board_leads_to_the_tasks_text(page):
    page.goto("/build")
    page.get_by_role("link", name="Read the tasks").click()
    expect(page.get_by_role("heading", name="Task 8: the lock")).to_be_visible()


@pytest.mark.weekly
def test_the_notebook_pins_the_page_and_a_run_of_the_cell_restarts_it(new_context, own_site, tmp_path):
    lessons = tmp_path / "answers/lessons"
    copy_lessons(lessons)
    write_exercise_notebooks(lessons)
    page = new_context(viewport={"width": 1366, "height": 768}).new_page()
    with running_lab(f"{own_site}/", lessons, tmp_path) as links:
        page.goto(
            links.lessons.replace("/lab?", "/doc/tree/lessons/exercise-notebooks/01_your_own_queue.ipynb?")
        )
        page.get_by_text("(ipykernel) | Idle").wait_for()
        page.locator(".cm-content", has_text="lesson.build()").click()
        page.keyboard.press("Shift+Enter")
        pinned = page.frame_locator(".jobkit-pinned[data-state=live] iframe")
        pinned.get_by_role("heading", name="Task 1").wait_for()

        page.locator(".cm-line", has_text="%%exercise your_own_queue").click()
        page.keyboard.press("Control+a")
        page.keyboard.insert_text(f"%%exercise your_own_queue\n{after_task(1)}")
        page.keyboard.press("Control+Enter")
        pinned.get_by_role("button", name="Start workers").click()
        expect(pinned.locator("#caption")).to_contain_text("Your queue runs")
        expect(page.get_by_text("Saved. The pinned page")).to_be_attached()
        page.close()


def test_on_a_phone_the_tasks_share_one_row_and_the_picture_has_no_shadow(page, own_site):
    page.set_viewport_size({"width": 390, "height": 844})
    page.goto(f"{own_site}/build?task=1")
    assert page.locator("#step-play").bounding_box()["y"] == page.locator("#step-2").bounding_box()["y"]
    expect(page.locator("#result #frame")).to_have_css("box-shadow", "none")


@pytest.mark.parametrize("width", [1366, 1024])
def test_all_of_part_one_fits_in_the_bar_which_looks_the_same_in_jupyter(page, tmp_path, width):
    progress = Progress.read(tmp_path)
    progress.course.finished = list(IDEAS)
    progress.of(OWN_QUEUE).has_passed = True
    progress.of(OWN_QUEUE).passed = True
    progress.of(OWN_QUEUE).has_paid_once = True
    progress.write()
    sheets = "".join(f'<link rel="stylesheet" href="/static/{name}.css">' for name in ("tokens", "course_bar"))
    bar = render_course_bar("zombies_and_fencing", tmp_path, "/", str, str)
    jupyter = f'<!DOCTYPE html><meta charset="utf-8">{sheets}<body style="margin: 0">{bar}'
    page.route("**/jupyter", lambda route: route.fulfill(body=jupyter, content_type="text/html"))
    page.set_viewport_size({"width": width, "height": 650})

    boxes = []
    with own_board(tmp_path) as board:
        for address in "build?task=3", "jupyter":
            page.goto(with_key(board + address))
            page.evaluate("document.fonts.ready")
            expect(page.locator("#steps a", has_text="✓")).to_have_count(16)
            assert page.locator("#heading").bounding_box()["height"] == 44
            assert page.locator("h1").evaluate("title => title.scrollWidth <= title.clientWidth")
            boxes.append(page.locator("#steps").bounding_box())
    assert boxes[0] == pytest.approx(boxes[1], abs=4)  # the current step is bold
