"""The task's panel in a narrow window: it scrolls, and the divider resizes it against the editor."""

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import ALL_LOOKS, check_access
from tests.browser.page_steps import own_board
from tests.exercises.own_queue_stages import after_task
from tests.worker.boards import own_data
from webui.serving.running_boards import with_key

pytestmark = pytest.mark.slow

HALF_A_SCREEN = {"viewport": {"width": 683, "height": 768}}
PHONE = {"viewport": {"width": 390, "height": 664}, "has_touch": True}
SAYS_MORE = "getComputedStyle(document.getElementById('task'), '::after').content.includes('Scroll for more')"


@pytest.fixture
def board(tmp_path, monkeypatch):
    for name, folder in own_data(tmp_path).items():
        monkeypatch.setenv(name, folder)
    answer = tmp_path / "answers/your_own_queue.py"
    answer.parent.mkdir()
    answer.write_text(after_task(1), encoding="utf-8")
    with own_board(tmp_path) as address:
        yield address


@pytest.fixture(params=[HALF_A_SCREEN, PHONE], ids=["half a screen", "phone"])
def tab(request, new_context, board):
    page = new_context(**request.param).new_page()
    page.goto(with_key(f"{board}build?task=1"))
    page.locator(".cm-content").wait_for()
    yield page
    page.close()


def height_of(page, selector):
    return page.locator(selector).bounding_box()["height"]


def drag_divider(page, pixels):
    """Drag with a finger if the device has a touch screen, and else with the mouse."""
    box = page.locator("#divider").bounding_box()
    x = box["x"] + box["width"] / 2
    y = box["y"] + box["height"] / 2
    if not page.evaluate("navigator.maxTouchPoints"):
        page.mouse.move(x, y)
        page.mouse.down()
        page.mouse.move(x, y + pixels)
        page.mouse.up()
        return

    screen = page.context.new_cdp_session(page)
    screen.send("Input.dispatchTouchEvent", {"type": "touchStart", "touchPoints": [{"x": x, "y": y}]})
    screen.send("Input.dispatchTouchEvent", {"type": "touchMove", "touchPoints": [{"x": x, "y": y + pixels}]})
    screen.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})


@pytest.mark.weekly
def test_a_dragged_divider_stays_through_run_and_the_next_task(tab):
    task, editor = height_of(tab, "#task"), height_of(tab, "#code")
    drag_divider(tab, -80)
    assert height_of(tab, "#task") == pytest.approx(task - 80, abs=2)
    assert height_of(tab, "#code") > editor

    tab.locator("#task-rules").evaluate("rules => rules.scrollTo(0, 20)")
    revision = tab.locator("#playback:not([data-revision=''])").get_attribute("data-revision")
    tab.click("#run")
    expect(tab.locator("#playback")).not_to_have_attribute("data-revision", revision)
    expect(tab.locator("#task-rules")).to_have_js_property("scrollTop", 20)
    assert height_of(tab, "#task") == pytest.approx(task - 80, abs=2)

    tab.click("#step-2")
    expect(tab.locator("#task-title")).to_contain_text("Task 2")
    tab.locator(".cm-content").wait_for()
    expect(tab.locator("#task-rules")).to_have_js_property("scrollTop", 0)
    assert height_of(tab, "#task") == pytest.approx(task - 80, abs=2)


@pytest.mark.weekly
def test_the_keyboard_resizes_and_neither_side_vanishes(tab):
    divider = tab.get_by_role("separator", name="Height of the task")
    for limit, further, back in ("End", "ArrowDown", "ArrowUp"), ("Home", "ArrowUp", "ArrowDown"):
        divider.press(limit)
        at_the_limit = height_of(tab, "#task")
        divider.press(further)
        assert height_of(tab, "#task") == pytest.approx(at_the_limit, abs=1)
        assert min(height_of(tab, "#task-rules"), height_of(tab, "#editor")) > 60
        divider.press(back)
        assert abs(height_of(tab, "#task") - at_the_limit) > 20
    check_access(tab, ALL_LOOKS)


def test_a_note_shows_while_more_of_the_task_follows(tab):
    tab.locator("#divider").press("Home")
    tab.wait_for_function(f"() => {SAYS_MORE}")
    tab.locator("#task-rules").press("End")
    tab.wait_for_function(f"() => !{SAYS_MORE}")
    tab.get_by_role("tab", name="Reference").click()
    tab.wait_for_function(f"() => {SAYS_MORE}")
